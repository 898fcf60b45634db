-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.7.0 wrote. Every later headwayd must open it; never edit it.
-- tests/daemon/state/README.md says what it holds.
SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA headway;
CREATE TYPE headway.answer AS (
	kind text,
	id bigint,
	number bigint,
	text text,
	envelopes bytea,
	facts bytea
);
CREATE FUNCTION headway.allow(role name, bus text, may_name_principal boolean DEFAULT false) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  INSERT INTO headway.permission VALUES (quote_ident(role)::regrole, bus, may_name_principal)
  ON CONFLICT ON CONSTRAINT permission_pkey DO UPDATE SET may_name_principal = excluded.may_name_principal;
  EXECUTE format('GRANT USAGE ON SCHEMA headway TO %I', role);
  EXECUTE format('GRANT EXECUTE ON FUNCTION headway.publish, headway.publish_with_priority TO %I', role);
END $$;
CREATE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text, sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea, records jsonb, key_seconds integer, old_state text, new_state text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN QUERY SELECT * FROM headway.append(bus_name, epoch, after, sender_name, sent, n, layout, lines, all_facts,
                                            records, key_seconds, old_state, new_state, NULL);
END $$;
CREATE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text, sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea, records jsonb, key_seconds integer, old_state text, new_state text, all_topics bytea[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
  base bigint;
  previous headway.sender;
  accepted bigint;
  may_write boolean;
  bytes bigint;
  line_at int := 1;
  fact_at int := 1;
BEGIN
  SELECT * INTO STRICT b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1 FOR UPDATE;
  IF b.sender = sender_name THEN
    previous.sequence := b.sender_sequence;
    previous.after := b.sender_after;
  ELSE
    UPDATE headway.sender SET sequence = b.sender_sequence, after = b.sender_after, touched = now(), era = headway.era()
    WHERE ctid = (SELECT ctid FROM headway.sender WHERE bus = log AND name = b.sender ORDER BY era DESC LIMIT 1);
    IF NOT FOUND AND b.sender IS NOT NULL THEN
      INSERT INTO headway.sender VALUES (log, b.sender, b.sender_sequence, b.sender_after, now(), headway.era());
    END IF;
    SELECT * INTO previous FROM headway.sender WHERE bus = log AND name = sender_name ORDER BY era DESC LIMIT 1;
  END IF;
  -- `sent` is the sequence of this append. A higher one was sent before this one had its answer, and
  -- `extend` has put it directly behind.
  IF previous.sequence >= sent THEN
    accepted := previous.after + 1 - CASE WHEN previous.sequence > sent THEN n ELSE 0 END;
  END IF;
  may_write := accepted IS NULL AND b.state = old_state;
  -- An error would make that headwayd drop its connection for all buses.
  IF may_write AND headway.is_old() AND headway.refuses(b.options) THEN
    b.state := 'left';
    RETURN NEXT headway.describe(b);
    RETURN;
  END IF;
  IF may_write AND records ? 'term' AND NOT (headway.is_leader(b, records ->> 'term') AND headway.has_all(log, records)) THEN
    RETURN NEXT headway.say('stale', 0, 0);
    may_write := false;
  END IF;
  IF may_write AND records <> '{}' THEN
    RETURN QUERY SELECT a.* FROM headway.keys_of(records) given,
      LATERAL (SELECT * FROM headway.key WHERE bus = log AND name = given.name LIMIT 1) k,
      headway.say(CASE k.contents WHEN given.contents THEN 'repeated' ELSE 'reused' END,
                  k.id, given.id) a
      WHERE k.expires > now();
    may_write := NOT FOUND;
  END IF;
  IF may_write AND new_state = 'open' AND headway.refuses(b.options)
     AND b.total - b.hold_total >= 2 * headway.option(b.options, 'keep-bytes') THEN
    RETURN NEXT headway.say('full', 0, 0);
    may_write := false;
  ELSIF may_write AND new_state = 'open' AND headway.is_behind(b) AND headway.can_wait() THEN
    RETURN NEXT headway.say('behind', 0, 0);
    may_write := false;
  END IF;

  IF may_write THEN
    base := CASE b.state WHEN 'open' THEN b.last ELSE 0 END;
    FOR i IN 1 .. cardinality(layout) BY 6 LOOP
      bytes := layout[i + 4] + layout[i + 1] * (length((base + n)::text) - 1);
      b.total := b.total + bytes;
      INSERT INTO headway.commit
      VALUES (log, base + layout[i], layout[i + 1], layout[i + 2], layout[i + 3], bytes, b.total,
              substr(lines, line_at, layout[i + 5]::int),
              substr(all_facts, fact_at, 16 * layout[i + 1]::int), all_topics[i / 6 + 1]);
      line_at := line_at + layout[i + 5];
      fact_at := fact_at + 16 * layout[i + 1];
    END LOOP;
    IF records <> '{}' THEN
      PERFORM headway.put_records(log, base, records, key_seconds);
    END IF;
    accepted := b.last + 1;
    b.sender := sender_name;
    b.sender_sequence := sent;
    b.sender_after := b.last;
    b.last := base + n;
    b.state := new_state;
  END IF;
  -- headwayd sends the notification after the commit; see query.c. Earlier versions rely on this one.
  IF current_setting('headway.news', true) IS NOT NULL THEN
    PERFORM set_config('headway.news', bus_name || ' ' || b.last, false);
  ELSIF may_write THEN
    PERFORM pg_notify('headway', bus_name || ' ' || b.last);
  END IF;

  IF accepted IS NOT NULL THEN
    RETURN NEXT headway.say('accepted', accepted, 0);
  END IF;
  IF after + 1 < coalesce(accepted, b.last + 1) THEN
    RETURN QUERY SELECT * FROM headway.read(log, after, coalesce(accepted, b.last + 1), 1048576);
  END IF;
  RETURN NEXT headway.save(b, may_write);
  IF b.leader IS NOT NULL THEN
    RETURN QUERY SELECT * FROM headway.describe_leader(b);
  END IF;
END $$;
CREATE FUNCTION headway.await_standby() RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  names text := current_setting('synchronous_standby_names');
  wanted pg_lsn := pg_current_wal_flush_lsn();
  deadline timestamptz := clock_timestamp() + interval '2 s';
BEGIN
  PERFORM headway.check_standby_names();
  IF strpos(names, '*') = 0 AND NOT EXISTS (
    SELECT FROM pg_replication_slots s JOIN pg_stat_activity a ON a.pid = s.active_pid
    WHERE slot_type = 'logical' AND strpos(lower(names), lower(application_name)) > 0) THEN
    RETURN true;
  END IF;
  IF NOT pg_has_role('pg_read_all_stats', 'USAGE') THEN
    RAISE 'a logical consumer can match synchronous_standby_names, which cluster-copies=2 cannot '
          'count as a copy; list the standbys there by name, or grant pg_read_all_stats to %', user;
  END IF;
  WHILE NOT EXISTS (SELECT FROM pg_stat_get_wal_senders() w
                    WHERE flush_lsn >= wanted AND NOT EXISTS (
                      SELECT FROM pg_replication_slots WHERE active_pid = w.pid AND slot_type = 'logical')) LOOP
    IF clock_timestamp() > deadline THEN
      RAISE 'no standby has confirmed the commit, which cluster-copies=2 requires; '
            'a logical consumer does not count';
    END IF;
    PERFORM pg_sleep(0.001);
  END LOOP;
  RETURN true;
END $$;
CREATE FUNCTION headway.beat(session text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  UPDATE headway.session s SET expires = now() + interval '10 s' WHERE id = session AND headway.is_alive(s);
  IF FOUND THEN
    RETURN NEXT headway.say('alive', 0, 0);
  END IF;
  PERFORM set_config('client_min_messages', 'error', true);
  PERFORM headway.end_sessions(NULL);
  PERFORM set_config('client_min_messages', 'warning', true);
  -- A session from before a crash of the machine has not beaten since.
  RETURN QUERY SELECT a.* FROM headway.session s, headway.session o, headway.say('twin', 0, 0) a
    WHERE s.id = session AND o.id <> session AND o.node = s.node AND headway.is_alive(o) AND o.expires > s.started + interval '10 s';
  RETURN QUERY SELECT * FROM headway.count_inboxes();
END $$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE headway.bus (
    number bigint NOT NULL,
    name text NOT NULL,
    state text NOT NULL,
    epochs text[] NOT NULL,
    options text NOT NULL,
    start bigint NOT NULL,
    first bigint NOT NULL,
    last bigint NOT NULL,
    first_total bigint DEFAULT 0 NOT NULL,
    total bigint DEFAULT 0 NOT NULL,
    first_time bigint DEFAULT 0 NOT NULL,
    holder text,
    sender text,
    sender_sequence bigint,
    sender_after bigint,
    extend_max bigint,
    touched timestamp with time zone DEFAULT now() NOT NULL,
    leader text,
    term text,
    has_records boolean DEFAULT false NOT NULL,
    hold bigint,
    hold_total bigint,
    backlogs text,
    era bigint DEFAULT 0 NOT NULL,
    is_swept boolean DEFAULT false NOT NULL
)
WITH (fillfactor='20');
CREATE FUNCTION headway.begin_epoch(b headway.bus, seen bigint) RETURNS headway.bus
    LANGUAGE plpgsql
    AS $$
BEGIN
  b.epochs := gen_random_uuid()::text || b.epochs;
  b.last := greatest(seen, b.last, extract(epoch FROM now()) * 1e6);
  b.start := b.last;
  b.leader := NULL;
  b.term := NULL;
  PERFORM pg_notify('headway', b.name);
  RETURN b;
END $$;
CREATE FUNCTION headway.begin_session(session text, node text, former text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  -- The server warns if the process ends between the look and the signal.
  PERFORM set_config('client_min_messages', 'error', true);
  PERFORM headway.end_sessions(former);
  PERFORM set_config('client_min_messages', 'warning', true);
  PERFORM pg_advisory_lock(hashtextextended(session, 0));
  INSERT INTO headway.session
  SELECT session, node, pid, backend_start, now() + interval '10 s' FROM pg_stat_get_activity(pg_backend_pid());
END $$;
CREATE FUNCTION headway.can_wait() RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
  SELECT current_setting('headway.waits', true) IS NOT DISTINCT FROM 'on'
$$;
CREATE FUNCTION headway.change(bus_name text, epoch text, sender_name text, step bigint, node text, wanted text, new_state text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
BEGIN
  PERFORM headway.refuse_late(sender_name, step);
  SELECT * INTO b FROM headway.bus WHERE number = log FOR UPDATE;
  IF (CASE new_state WHEN 'closed' THEN b.state <> 'open' AND b.holder = node
                     ELSE b.state = 'open' END) IS NOT TRUE THEN
    RAISE 'bus "%" is closed', bus_name USING ERRCODE = 'HW002';
  END IF;
  IF new_state <> 'closed' AND headway.is_old() AND (headway.has_jobs(b) OR headway.refuses(b.options)) THEN
    RAISE 'bus "%" has jobs, so changing it needs Headway 0.3 on this machine', bus_name USING ERRCODE = 'HW001';
  ELSIF new_state = 'left' AND headway.has_jobs(b) THEN
    RAISE 'bus "%" cannot leave the cluster while it has groups, jobs beyond its retention, scheduled events '
          'or rows in its inbox', bus_name USING ERRCODE = 'HW003';
  END IF;
  b.state := new_state;
  b.holder := node;
  b.options := CASE new_state WHEN 'open' THEN wanted ELSE b.options END;
  PERFORM pg_notify('headway', bus_name);
  RETURN NEXT headway.save(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT a.* FROM
    (SELECT * FROM headway.key WHERE new_state = 'left' AND bus = log AND expires > now()
     ORDER BY id DESC LIMIT 65536) k,
    headway.say('record', 0, 0, 'key/' || lpad(k.id::text, 16, '0'), concat_ws(' ',
      split_part(k.name, ' ', 1), k.id, k.time, k.contents, split_part(k.name, ' ', 2))) a;
END $$;
CREATE FUNCTION headway.check_standby_names() RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  IF current_setting('synchronous_standby_names') = ''
     AND current_setting('headway.copies', true) IS DISTINCT FROM '1' THEN
    RAISE 'the database has no synchronous standby, which cluster-copies=2 requires; '
          'to use a single server, set cluster-copies=1';
  END IF;
END $$;
CREATE FUNCTION headway.claim(bus_name text, epoch text, session text, term text, is_needed boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN QUERY SELECT * FROM headway.claim(bus_name, epoch, session, term, is_needed, false);
END $$;
CREATE FUNCTION headway.claim(bus_name text, epoch text, session text, term text, is_needed boolean, knows_calendars boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  alive text[] := headway.live_sessions();
  b headway.bus;
BEGIN
  SELECT * INTO b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1;
  IF b.leader = session OR ((b.leader = ANY (alive)) IS NOT TRUE AND (is_needed OR b.hold IS NOT NULL OR headway.has_jobs(b))) THEN
    IF NOT knows_calendars THEN
      -- The lock waits for a last commit of the former leader.
      PERFORM FROM headway.bus WHERE number = log FOR UPDATE;
      IF EXISTS (SELECT FROM headway.record WHERE bus = log AND name LIKE ' at %' AND text LIKE 'cron %') THEN
        RETURN;
      END IF;
    END IF;
    UPDATE headway.bus o SET leader = session, term = claim.term
    WHERE number = log AND state = 'open' AND o.term IS NOT DISTINCT FROM b.term AND session = ANY (alive);
    PERFORM headway.unpack(log, 0, 9223372036854775807) WHERE FOUND;
    SELECT * INTO b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1;
  END IF;
  IF b.leader = ANY (headway.live_sessions()) THEN
    RETURN QUERY SELECT * FROM headway.describe_leader(b);
  END IF;
END $$;
CREATE FUNCTION headway.commit_jobs(bus_name text, epoch text, term text, records jsonb, needed bigint, new_hold bigint, released bigint[], backlogs text, reports jsonb) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
  former headway.bus;
BEGIN
  -- The lock is a write, so the commit waits for the standby even if nothing changes.
  SELECT * INTO b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1 FOR UPDATE;
  IF NOT headway.is_leader(b, term) THEN
    RETURN NEXT headway.say('stale', 0, 0);
    RETURN;
  END IF;
  former := b;
  PERFORM headway.put_bundles(log, records);
  PERFORM headway.put_jobs(log, records);
  IF new_hold IS NULL AND b.hold IS NOT NULL AND NOT headway.refuses(b.options) THEN
    needed := b.last + 1;
    b := headway.raise_hold(b, b.first);
    b.hold := NULL;
    b.hold_total := NULL;
  ELSIF new_hold > coalesce(b.hold, 0) THEN
    b := headway.raise_hold(b, greatest(new_hold, coalesce(b.hold, b.first)));
  END IF;
  DELETE FROM headway.held WHERE bus = log AND id < needed;
  FOR i IN 1 .. cardinality(released) BY 2 LOOP
    DELETE FROM headway.held WHERE bus = log AND id BETWEEN released[i] AND released[i + 1];
  END LOOP;
  INSERT INTO headway.held SELECT log, substr(key, 6)::bigint, value FROM jsonb_each_text(records)
  WHERE key LIKE 'held/%' ON CONFLICT DO NOTHING;
  b.backlogs := backlogs;
  -- A group keeps `hold` set, and a scan of its records would pass all that it has deleted.
  b.has_records := b.hold IS NULL AND EXISTS (SELECT FROM headway.record WHERE bus = log AND name <> '* floor' AND NOT is_deleted);
  IF b IS DISTINCT FROM former OR b.state = 'importing' THEN
    UPDATE headway.bus SET hold = b.hold, hold_total = b.hold_total, backlogs = b.backlogs,
                           has_records = b.has_records, touched = now(), era = headway.era()
    WHERE (number, era) >= (log, b.era) AND number <= log;
  END IF;
  IF reports <> '{}' THEN
    RETURN QUERY SELECT * FROM headway.put_reports(bus_name, reports);
  END IF;
END $$;
CREATE FUNCTION headway.count_inbox(b headway.bus, who text) RETURNS boolean
    LANGUAGE plpgsql
    SET enable_sort TO 'off'
    SET enable_incremental_sort TO 'off'
    AS $$
DECLARE
  slice constant int := 8192;
  keep bigint := headway.option(b.options, 'keep-bytes');
  c headway.inbox_count := coalesce((SELECT o FROM headway.inbox_count o WHERE bus = b.number AND role = who),
                                    (b.number, who, '{0,0,0,0}', 0, '{0,0,0,0}')::headway.inbox_count);
  n bigint;
BEGIN
  SELECT count(*), max(number), ARRAY[c.partial[1] + count(*) - count(refused),
                                      c.partial[2] + coalesce(sum(bytes) FILTER (WHERE refused IS NULL), 0),
                                      c.partial[3] + count(refused),
                                      c.partial[4] + coalesce(sum(bytes) FILTER (WHERE refused IS NOT NULL), 0)]
  INTO n, c.after, c.partial
  FROM (SELECT number, refused, headway.measure_row(topic, data) AS bytes FROM headway.inbox
        WHERE bus = b.number AND (role, number) > (who, c.after) AND role <= who ORDER BY role, number LIMIT slice) i;
  IF n < slice THEN
    c := (b.number, who, c.partial, 0, '{0,0,0,0}')::headway.inbox_count;
  ELSIF c.partial[1] + c.partial[3] > c.total[1] + c.total[3] THEN
    c.total := c.partial;
  END IF;
  IF c.total = '{0,0,0,0}' THEN
    DELETE FROM headway.inbox_count WHERE bus = b.number AND role = who;
  ELSE
    INSERT INTO headway.inbox_count AS o SELECT c.* ON CONFLICT (bus, role)
    DO UPDATE SET total = c.total, after = c.after, partial = c.partial WHERE o <> c;
  END IF;
  -- The second case spares each refused call of measure_inbox() a count of its own.
  IF c.total[2] > keep OR (c.total[2] > keep - keep / 8 AND keep - keep / 64 < (
      SELECT used FROM headway.inbox WHERE (bus, role) <= (b.number, who) ORDER BY bus DESC, role DESC, number DESC LIMIT 1)) THEN
    INSERT INTO headway.full_inbox VALUES (b.number, who) ON CONFLICT DO NOTHING;
  ELSE
    DELETE FROM headway.full_inbox WHERE bus = b.number AND role = who;
  END IF;
  RETURN n < slice;
END $$;
CREATE FUNCTION headway.count_inboxes() RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  buses headway.bus[] := ARRAY(SELECT b FROM headway.list_buses() b WHERE state = 'open');
  deadline timestamptz;
  b headway.bus;
  who text;
  todo jsonb[] := '{}';
  each jsonb;
BEGIN
  IF pg_try_advisory_xact_lock(hashtext('headway inbox')) THEN
    FOR i IN 1 .. cardinality(buses) LOOP
      b := buses[i];
      who := '';
      LOOP
        who := least((SELECT role FROM headway.inbox WHERE bus = b.number AND role > who ORDER BY role LIMIT 1),
                     (SELECT role FROM headway.inbox_count WHERE bus = b.number AND role > who ORDER BY role LIMIT 1),
                     (SELECT role FROM headway.full_inbox WHERE bus = b.number AND role > who ORDER BY role LIMIT 1));
        EXIT WHEN who IS NULL;
        todo := todo || jsonb_build_array(i, who);
      END LOOP;
    END LOOP;
    deadline := clock_timestamp() + interval '50 ms';
    todo := ARRAY(SELECT unnest(todo) ORDER BY random());
    FOR turn IN 1 .. 2147483647 LOOP
      each := todo[turn];
      EXIT WHEN each IS NULL OR clock_timestamp() > deadline;
      IF NOT headway.count_inbox(buses[(each -> 0)::int], each ->> 1) THEN
        todo := todo || each;
      END IF;
    END LOOP;
  END IF;
  RETURN QUERY SELECT a.* FROM unnest(buses) o,
    LATERAL (SELECT sum(total[1])::bigint AS waiting, sum(total[3])::bigint AS refused FROM headway.inbox_count WHERE bus = o.number) n,
    headway.say('inbox', n.waiting, n.refused, o.name) a WHERE n.waiting IS NOT NULL;
END $$;
CREATE FUNCTION headway.describe(b headway.bus) RETURNS headway.answer
    LANGUAGE sql STABLE
    AS $$
  SELECT headway.say('bus', (b).last, (b).first, concat_ws(' ', (b).state, (b).epochs[1], (b).start,
                     (b).total - (b).first_total, (b).first_time, (b).options))
$$;
CREATE FUNCTION headway.describe_leader(b headway.bus) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN QUERY SELECT a.* FROM (SELECT * FROM headway.session WHERE expires > now() ORDER BY expires) s,
    headway.say('leader', b.hold, 0, concat_ws(' ', s.id, b.term, s.node), b.backlogs) a
    WHERE s.id = b.leader AND b.state = 'open';
END $$;
CREATE FUNCTION headway.disallow(role name, bus text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole AND p.bus = disallow.bus;
  IF FOUND AND NOT EXISTS (SELECT FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole) THEN
    EXECUTE format('REVOKE EXECUTE ON FUNCTION headway.publish, headway.publish_with_priority FROM %I', role);
  END IF;
END $$;
CREATE FUNCTION headway.end_sessions(former text) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  s headway.session;
BEGIN
  FOR s IN SELECT * FROM headway.session o WHERE id = former OR NOT headway.is_alive(o) FOR UPDATE SKIP LOCKED LOOP
    BEGIN
      PERFORM pg_terminate_backend(pid) FROM pg_stat_get_activity(s.pid)
      WHERE backend_start = s.started AND pid <> pg_backend_pid() AND headway.is_connected(s);
    EXCEPTION WHEN insufficient_privilege THEN
      NULL;
    END;
    DELETE FROM headway.session WHERE id = s.id;
  END LOOP;
  IF FOUND THEN
    DELETE FROM headway.mail WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.mail WHERE recipient NOT IN (SELECT id FROM headway.session) FOR UPDATE SKIP LOCKED));
  END IF;
END $$;
CREATE FUNCTION headway.enter(bus_name text, epoch text, sender_name text, step bigint, node text, wanted text, purpose text, start_id bigint, seen bigint, seen_checksum bigint, with_values boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  own bigint;
  b headway.bus;
  moved bigint;
  is_lost boolean;
BEGIN
  PERFORM headway.refuse_late(sender_name, step);
  PERFORM pg_advisory_xact_lock(hashtext('headway'), hashtext(bus_name));
  own := headway.find(bus_name, epoch);
  -- Ids go on from one bus of a name to the next, which tells a bus that sweep() has removed from a lost one.
  IF own IS NULL AND purpose = 'return' THEN
    SELECT max(number) INTO own FROM headway.bus WHERE name = bus_name AND is_swept AND last > seen;
  END IF;
  UPDATE headway.bus SET state = 'closed'
  WHERE purpose = 'import' AND number = own AND state <> 'open';
  SELECT * INTO b FROM headway.bus
  WHERE name = bus_name AND state <> 'closed' FOR UPDATE;

  IF purpose = 'return' AND own IS NOT NULL THEN
    -- The machine goes on with a move into the cluster, or gives up one out of it.
    UPDATE headway.bus SET state = 'open' WHERE number = own AND holder = node
      AND state IN ('imported', 'left');
    PERFORM pg_notify('headway', bus_name) WHERE FOUND;
    SELECT * INTO b FROM headway.bus WHERE number = own FOR UPDATE;
  ELSIF b.number IS NULL THEN
    IF purpose = 'create' THEN
      -- The word `origin` says that no earlier bus of this name is known.
      SELECT greatest(seen, max(last)), CASE count(*) WHEN 0 THEN wanted ELSE split_part(wanted, ' origin=', 1) END
      INTO seen, wanted FROM headway.bus WHERE name = bus_name;
      start_id := seen;
    END IF;
    INSERT INTO headway.bus (name, state, epochs, options, start, first, last, holder)
    VALUES (bus_name, CASE purpose WHEN 'import' THEN 'importing' ELSE 'open' END, ARRAY[epoch],
            wanted, start_id, seen + 1, seen, node)
    RETURNING * INTO b;
    -- A bus that comes back keeps its senders, because one may still send an old append again.
    INSERT INTO headway.sender
    SELECT b.number, name, sequence, after, touched FROM headway.sender WHERE bus = own;
    SELECT sender, sender_sequence, sender_after INTO b.sender, b.sender_sequence, b.sender_after
    FROM headway.bus WHERE number = own;
  ELSIF b.state <> 'open' THEN
    RAISE 'machine % has not finished moving bus "%"; %', b.holder, bus_name,
      CASE b.state WHEN 'importing' THEN 'try again in a minute' ELSE 'start its headwayd' END
    USING ERRCODE = 'HW001';
  ELSIF purpose = 'import' THEN
    RAISE 'bus "%" already exists in the cluster; to join it, close the local bus and create it again', bus_name
    USING ERRCODE = 'HW001';
  END IF;

  IF headway.is_old() AND b.state = 'open' AND headway.refuses(b.options) THEN
    RAISE 'bus "%" has when-full "refuse", which needs Headway 0.3 on this machine', bus_name USING ERRCODE = 'HW001';
  END IF;

  -- A move out and back cuts the events into other rows, so their old checksums say nothing.
  SELECT coalesce(max(last), 0) INTO moved FROM headway.bus
  WHERE name = bus_name AND number < own AND epoch = ANY (epochs);
  -- The log is shorter than the machine knows it, or was gone, or has other events at that id.
  is_lost := seen > b.last OR (epoch = b.epochs[1] AND (own IS NULL OR (
    seen_checksum <> 0 AND seen >= b.first AND seen > moved AND NOT EXISTS (
      SELECT FROM headway.commit WHERE bus = own AND last = seen AND checksum = seen_checksum))));
  IF purpose = 'return' AND b.state = 'open' AND is_lost THEN
    b := headway.begin_epoch(b, seen);
  END IF;
  RETURN NEXT headway.save(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT a.* FROM headway.value v, headway.say('record', 0, 0, v.name, v.text) a
               WHERE with_values AND v.bus = b.number;
END $$;
CREATE FUNCTION headway.era() RETURNS bigint
    LANGUAGE sql STABLE
    AS $$
  SELECT date_part('epoch', now()) * 8
$$;
CREATE FUNCTION headway.exchange(session text, recipients text[], lengths integer[], bodies bytea, news text[], looks boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  at int := 1;
  room bigint := 4194304;
  m headway.mail;
  alive text[] := headway.live_sessions();
  peer text;
  -- The mail of one sender commits in order. Starting behind the last one passes no deleted rows.
  cursors jsonb := coalesce(nullif(current_setting('headway.cursors', true), ''), '{}');
  survey text := concat(headway.era() / 8, ARRAY(SELECT unnest(alive) ORDER BY 1));
BEGIN
  -- Nothing here needs to survive a crash, and NOTIFY holds a server-wide lock until the commit ends.
  PERFORM set_config('synchronous_commit', 'off', true);
  FOR i IN 1 .. cardinality(recipients) LOOP
    INSERT INTO headway.mail (recipient, sender, body)
    SELECT recipients[i], session, substr(bodies, at, lengths[i])
    WHERE recipients[i] = ANY (alive) OR EXISTS (SELECT FROM headway.session WHERE id = recipients[i]);
    PERFORM pg_notify('headway', '@' || recipients[i]);
    at := at + lengths[i];
  END LOOP;
  PERFORM pg_notify('headway', unnest(news));
  FOR peer IN SELECT id FROM (SELECT unnest(alive) UNION SELECT jsonb_object_keys(cursors)) each(id) WHERE id <> session
              ORDER BY cursors ->> id NULLS FIRST LOOP
    FOR m IN SELECT * FROM headway.mail WHERE recipient = session AND sender = peer
             AND number > coalesce(cursors ->> peer, '0')::xid8 ORDER BY number LOOP
      IF room <= 0 THEN
        RETURN NEXT headway.say('more', 0, 0);
        EXIT;
      END IF;
      DELETE FROM headway.mail WHERE recipient = session AND sender = peer AND number = m.number;
      RETURN NEXT ('mail', 0, 0, m.sender, m.body, NULL)::headway.answer;
      room := room - length(m.body);
      cursors := cursors || jsonb_build_object(peer, m.number::text);
    END LOOP;
    cursors := CASE WHEN peer = ANY (alive) OR room <= 0 THEN jsonb_build_object(peer, '0') || cursors ELSE cursors - peer END;
  END LOOP;
  PERFORM set_config('headway.cursors', cursors::text, false);
  IF looks THEN
    RETURN NEXT headway.say('looked', 0, 0);
    RETURN QUERY SELECT a.* FROM unnest(alive) id, headway.say('session', 0, 0, id) a;
    RETURN QUERY SELECT a.* FROM headway.list_inboxes() i,
      LATERAL (SELECT name, state FROM headway.bus WHERE number = i.log ORDER BY era DESC LIMIT 1) b, headway.say('wanted', 0, 0, b.name) a
      WHERE b.state = 'open' AND i.is_due;
  END IF;
  -- All buses are examined once a second, and when a session has ended.
  IF looks AND survey IS DISTINCT FROM current_setting('headway.survey', true) THEN
    PERFORM set_config('headway.survey', survey, false);
    RETURN QUERY SELECT a.* FROM headway.list_buses() b, headway.say('wanted', 0, 0, b.name) a
      WHERE b.state = 'open' AND (b.has_records OR b.hold IS NOT NULL) AND (b.leader = ANY (alive)) IS NOT TRUE;
  END IF;
END $$;
CREATE FUNCTION headway.fetch_inbox(bus_name text, epoch text, start text, data_max integer) RETURNS SETOF headway.answer
    LANGUAGE sql
    AS $$
  SELECT * FROM headway.fetch_inbox(bus_name, epoch, start, data_max, true, '{}')
$$;
CREATE FUNCTION headway.fetch_inbox(bus_name text, epoch text, start text, data_max integer, ready boolean, skipped jsonb) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    SET enable_sort TO 'off'
    SET enable_incremental_sort TO 'off'
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  who text := start;
  room bigint := 2097152;
  r headway.inbox;
  rows refcursor;
  horizon xid8;
BEGIN
  PERFORM set_config('synchronous_commit', 'off', true);
  UPDATE headway.inbox SET is_ready = true WHERE ready AND ctid = ANY (ARRAY(
    SELECT ctid FROM headway.inbox WHERE bus = log AND refused IS NULL AND NOT is_ready AND due <= now()
    ORDER BY due, number LIMIT 4096 FOR UPDATE SKIP LOCKED));
  LOOP
    IF ready THEN
      SELECT principal, due, number INTO r.principal, r.due, r.number FROM headway.inbox
      WHERE bus = log AND refused IS NULL AND is_ready AND principal >= who COLLATE "C" ORDER BY principal, due, number LIMIT 1;
    ELSE
      SELECT principal INTO r.principal FROM headway.inbox
      WHERE bus = log AND refused IS NULL AND NOT is_ready AND principal >= who COLLATE "C" ORDER BY principal LIMIT 1;
    END IF;
    EXIT WHEN NOT FOUND;
    who := r.principal;
    IF room <= 0 THEN
      RETURN NEXT headway.say('more', 0, 0, who);
      EXIT;
    ELSIF ready AND r.due = '-infinity' THEN
      -- A call of publish() that has waited for the migration to 0.4 marks a row without a time like this.
      UPDATE headway.inbox SET due = 'infinity'
      WHERE ctid = (SELECT ctid FROM headway.inbox WHERE number BETWEEN r.number AND r.number ORDER BY number);
      CONTINUE;
    ELSIF ready THEN
      IF skipped ? (who || ' ') THEN
        r := headway.find_passing_row(log, who, skipped);
      END IF;
      OPEN rows FOR SELECT * FROM (
        SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
          AND (due, number) >= (r.due, r.number) ORDER BY due, number LIMIT 4096) i WHERE NOT skipped ? (who || ' ' || topic);
    ELSE
      OPEN rows FOR SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND NOT is_ready
        AND principal COLLATE "C" BETWEEN who AND who ORDER BY principal, due, number LIMIT 256;
    END IF;
    SELECT pg_snapshot_xmax(pg_current_snapshot()) INTO horizon;
    FOR n IN 1 .. 256 LOOP
      FETCH rows INTO r;
      EXIT WHEN NOT FOUND;
      RETURN NEXT ('row', r.number, octet_length(r.data), concat_ws(' ', r.principal, r.type, r.topic),
                   CASE WHEN octet_length(r.data) <= data_max THEN convert_to(r.data, 'UTF8') END,
                   convert_to(concat(CASE WHEN NOT ready THEN ceil(extract(epoch FROM r.due) * 1000) || ' ' END, r.role),
                              'UTF8') || decode('00', 'hex')
                   -- A row from a dump has the transaction of another server, which can seem to be yet to come.
                   || concat(CASE WHEN r.xact < horizon THEN r.xact ELSE '3' END, ' ', r.priority)::bytea)::headway.answer;
      room := room - 2048 - octet_length(r.data);
      EXIT WHEN room <= 0;
    END LOOP;
    CLOSE rows;
    room := room - 512;
    -- No name of a principal comes between these two.
    who := who || ' ';
  END LOOP;
  IF room < 2097152 THEN
    RETURN NEXT headway.say('newest', (SELECT number FROM headway.inbox ORDER BY number DESC LIMIT 1), 0);
  END IF;
END $$;
CREATE FUNCTION headway.find(bus_name text, epoch text) RETURNS bigint
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint;
BEGIN
  SELECT number INTO log FROM headway.bus WHERE name = bus_name AND state = 'open' AND epoch = ANY (epochs) ORDER BY era DESC LIMIT 1;
  IF NOT FOUND THEN
    SELECT max(number) FILTER (WHERE epoch = ANY (epochs)) INTO log FROM headway.bus WHERE name = bus_name;
  END IF;
  RETURN log;
END $$;
CREATE TABLE headway.inbox (
    number bigint NOT NULL,
    bus bigint NOT NULL,
    role text NOT NULL,
    principal text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL,
    type text NOT NULL,
    data text NOT NULL,
    due timestamp with time zone DEFAULT 'infinity'::timestamp with time zone NOT NULL,
    is_ready boolean DEFAULT true NOT NULL,
    used bigint NOT NULL,
    refused timestamp with time zone,
    reason text,
    xact xid8 DEFAULT pg_current_xact_id(),
    priority smallint DEFAULT 0 NOT NULL
);
CREATE FUNCTION headway.find_passing_row(log bigint, who text, skipped jsonb) RETURNS headway.inbox
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  head headway.inbox;
  first headway.inbox;
BEGIN
  FOR n IN 1 .. 2048 LOOP
    SELECT * INTO head FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
      AND topic COLLATE "C" > coalesce(head.topic, '') ORDER BY topic COLLATE "C", due, number LIMIT 1;
    IF NOT FOUND THEN
      RETURN first;
    ELSIF NOT skipped ? (who || ' ' || head.topic) AND ((head.due, head.number) > (first.due, first.number)) IS NOT TRUE THEN
      first := head;
    END IF;
  END LOOP;
  RETURN (SELECT i FROM headway.inbox i WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
          AND NOT skipped ? (who || ' ' || topic) ORDER BY due, number LIMIT 1);
END $$;
CREATE FUNCTION headway.follow(bus_name text, epoch text, after bigint, before bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
BEGIN
  SELECT * INTO STRICT b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1;
  RETURN NEXT headway.describe(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT * FROM headway.read(log, after, before, 1048576);
END $$;
CREATE FUNCTION headway.has_all(log bigint, records jsonb) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM headway.jobs_of(records) j WHERE coalesce(
    (SELECT true FROM headway.record r WHERE r.bus = log AND r.name = j.name COLLATE "C" ORDER BY era DESC LIMIT 1),
    (SELECT refused IS NULL FROM headway.inbox i WHERE i.number BETWEEN j.number AND j.number ORDER BY i.number)) IS NOT TRUE);
END $$;
CREATE FUNCTION headway.has_jobs(b headway.bus) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN EXISTS (SELECT FROM headway.record WHERE bus = b.number AND name <> '* floor' AND NOT is_deleted)
    OR EXISTS (SELECT FROM headway.held WHERE bus = b.number)
    OR (SELECT true FROM headway.inbox WHERE bus = b.number AND refused IS NULL AND is_ready ORDER BY principal LIMIT 1) IS TRUE
    OR (SELECT true FROM headway.inbox WHERE bus = b.number AND refused IS NULL AND NOT is_ready ORDER BY principal LIMIT 1) IS TRUE
    OR coalesce(b.hold < b.first AND headway.refuses(b.options), false);
END $$;
CREATE TABLE headway.session (
    id text NOT NULL,
    node text NOT NULL,
    pid integer NOT NULL,
    started timestamp with time zone,
    expires timestamp with time zone NOT NULL
)
WITH (fillfactor='20');
CREATE FUNCTION headway.is_alive(s headway.session) RETURNS boolean
    LANGUAGE sql
    AS $$
  SELECT (s).expires > now() AND headway.is_connected(s)
$$;
CREATE FUNCTION headway.is_behind(b headway.bus) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT (b).state = 'open' AND NOT headway.refuses((b).options) AND (b).total - (b).hold_total
         > headway.option((b).options, 'keep-bytes') + greatest(headway.option((b).options, 'keep-bytes'), 16777216)
$$;
CREATE FUNCTION headway.is_connected(s headway.session) RETURNS boolean
    LANGUAGE sql
    AS $$
  SELECT (s).pid = pg_backend_pid() OR NOT pg_try_advisory_xact_lock_shared(hashtextextended((s).id, 0))
$$;
CREATE FUNCTION headway.is_leader(b headway.bus, term text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT coalesce(CASE (b).state WHEN 'open' THEN (b).term WHEN 'importing' THEN (b).sender END = term, false)
$$;
CREATE FUNCTION headway.is_old() RETURNS boolean
    LANGUAGE sql STABLE
    AS $$
  SELECT current_setting('headway.leads', true) IS DISTINCT FROM 'on'
$$;
CREATE FUNCTION headway.jobs_of(records jsonb) RETURNS TABLE(name text, number bigint, text text)
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT CASE WHEN key NOT LIKE 'group/ inbox %' THEN substr(key, 7) END,
         CASE WHEN key LIKE 'group/ inbox %' THEN substr(key, 14)::bigint END, value
  FROM jsonb_each_text(records) WHERE key LIKE 'group/%'
$$;
CREATE FUNCTION headway.keys_of(records jsonb) RETURNS TABLE(name text, id bigint, "time" bigint, contents text)
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT w[1] || ' ' || w[5], w[2]::bigint, w[3]::bigint, w[4]
  FROM jsonb_each_text(records) r, string_to_array(r.value, ' ') w WHERE r.key LIKE 'key/%'
$$;
CREATE FUNCTION headway.list_buses() RETURNS SETOF headway.bus
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN QUERY WITH RECURSIVE each(b) AS (
    (SELECT o FROM headway.bus o WHERE NOT is_swept ORDER BY number DESC, era DESC LIMIT 1)
    UNION ALL
    SELECT (SELECT o FROM headway.bus o WHERE NOT is_swept AND number < (b).number ORDER BY number DESC, era DESC LIMIT 1)
    FROM each WHERE (b).number IS NOT NULL)
  SELECT (b).* FROM each WHERE (b).number IS NOT NULL;
END $$;
CREATE FUNCTION headway.list_inboxes() RETURNS TABLE(log bigint, is_due boolean)
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    SET enable_incremental_sort TO 'off'
    AS $$
BEGIN
  log := 0;
  LOOP
    SELECT bus, true INTO log, is_due FROM headway.inbox WHERE bus > log AND refused IS NULL AND is_ready ORDER BY bus, principal LIMIT 1;
    EXIT WHEN NOT FOUND;
    RETURN NEXT;
  END LOOP;
  log := 0;
  LOOP
    SELECT bus, due <= now() INTO log, is_due FROM headway.inbox WHERE bus > log AND refused IS NULL AND NOT is_ready
    ORDER BY bus, due LIMIT 1;
    EXIT WHEN NOT FOUND;
    RETURN NEXT;
  END LOOP;
END $$;
CREATE FUNCTION headway.live_sessions() RETURNS text[]
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN ARRAY(SELECT id FROM headway.session s WHERE headway.is_alive(s) ORDER BY expires);
END $$;
CREATE FUNCTION headway.load(bus_name text, epoch text, after text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  room bigint := 1048576;
  r headway.record;
BEGIN
  FOR r IN SELECT * FROM headway.record WHERE bus = log AND name > after COLLATE "C" AND NOT is_deleted ORDER BY name LIMIT 2048 LOOP
    RETURN NEXT headway.say('record', 0, 0, r.name, r.text);
    room := room - octet_length(r.text);
    EXIT WHEN room <= 0;
  END LOOP;
END $$;
CREATE FUNCTION headway.look() RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  b headway.bus;
BEGIN
  IF pg_try_advisory_xact_lock(hashtext('headway')) THEN
    DELETE FROM headway.sender WHERE touched < now() - interval '1 day';
    -- Other machines have a minute to read a closed bus to its end.
    UPDATE headway.bus SET state = 'closed', first = last + 1, hold = NULL, backlogs = NULL
    WHERE number = ANY (ARRAY(SELECT number FROM headway.list_buses() WHERE state IN ('closed', 'importing')))
      AND state IN ('closed', 'importing') AND touched < now() - interval '1 min'
      AND (state, first, hold) IS DISTINCT FROM ('closed', last + 1, NULL);
    IF NOT headway.sweep() THEN
      RETURN NEXT headway.say('more', 0, 0);
    END IF;
    FOR b IN SELECT * FROM headway.list_buses() WHERE state = 'open' AND first <= last
             AND headway.option(options, 'keep-seconds') > 0 LOOP
      SELECT * INTO b FROM headway.bus WHERE (number, era) >= (b.number, b.era) AND number <= b.number
        AND state = 'open' FOR UPDATE SKIP LOCKED;
      PERFORM headway.save(b) WHERE FOUND;
    END LOOP;
  END IF;
  RETURN NEXT headway.say('leads', (SELECT tables FROM headway.revision), 0);
  RETURN QUERY SELECT a.* FROM headway.list_buses() o, headway.say('bus', o.last, o.first, o.name) a
               WHERE o.state = 'open';
END $$;
CREATE FUNCTION headway.measure_inbox(b headway.bus, who text, size bigint) RETURNS bigint
    LANGUAGE plpgsql STABLE
    SET enable_seqscan TO 'off'
    SET enable_sort TO 'off'
    SET jit TO 'off'
    AS $$
DECLARE
  keep bigint := headway.option(b.options, 'keep-bytes');
  bytes bigint;
BEGIN
  IF EXISTS (SELECT FROM headway.full_inbox WHERE bus = b.number AND role = who) THEN
    RETURN NULL;
  ELSIF current_setting('transaction_isolation') = 'serializable' THEN
    RETURN size;
  END IF;
  bytes := coalesce((SELECT CASE WHEN (bus, role) = (b.number, who) THEN used END FROM headway.inbox
                     WHERE (bus, role) <= (b.number, who) ORDER BY bus DESC, role DESC, number DESC LIMIT 1), 0);
  IF bytes + size > keep THEN
    SELECT coalesce(sum(headway.measure_row(topic, data)), 0) INTO bytes FROM headway.inbox
    WHERE bus = b.number AND role = who AND refused IS NULL;
    IF bytes + size > keep - keep / 8 THEN
      RETURN NULL;
    END IF;
  END IF;
  RETURN bytes + size;
END $$;
CREATE FUNCTION headway.measure_row(topic text, data text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT 256 + octet_length(topic) + octet_length(data)
$$;
CREATE FUNCTION headway.option(options text, name text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT split_part(split_part(options, ' ' || name || '=', 2), ' ', 1)::bigint
$$;
CREATE FUNCTION headway.publish(bus text, topic text, data jsonb, type text DEFAULT 'message'::text, principal text DEFAULT NULL::text, at timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
  PERFORM headway.publish_with_priority(bus, topic, data, 0, type, principal, at);
END $$;
CREATE FUNCTION headway.publish_with_priority(bus text, topic text, data jsonb, priority numeric, type text DEFAULT 'message'::text, principal text DEFAULT NULL::text, at timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    AS $_$
DECLARE
  own text := 'sql:' || session_user;
  may_name boolean := true;
  json text := coalesce(data::text, 'null');
  b headway.bus;
  bytes bigint;
BEGIN
  IF NOT pg_has_role(session_user, (SELECT relowner FROM pg_class WHERE oid = 'headway.inbox'::regclass), 'MEMBER') THEN
    SELECT may_name_principal INTO may_name FROM headway.permission p
    WHERE p.role = to_regrole(quote_ident(session_user)) AND p.bus = publish_with_priority.bus;
    IF NOT FOUND THEN
      RAISE insufficient_privilege USING MESSAGE = format('role "%s" may not publish to bus "%s"', session_user, bus),
        HINT = 'The owner of the schema headway grants that with headway.allow().';
    END IF;
  END IF;
  SELECT * INTO b FROM headway.bus WHERE name = publish_with_priority.bus AND state = 'open' ORDER BY era DESC LIMIT 1;
  IF NOT FOUND THEN
    RAISE undefined_object USING MESSAGE = format('there is no cluster bus "%s"', bus);
  END IF;
  IF (octet_length(topic) <= 256 AND topic !~ E'^headway[.]|[*\\u0001-\\u001f\\u007f-\\u009f]'
      AND topic ~ '^[^.]+([.][^.]+){0,19}$') IS NOT TRUE THEN
    RAISE invalid_parameter_value USING MESSAGE = format('invalid topic "%s"', left(topic, 64)),
      HINT = 'A topic has 1 to 20 segments between dots and at most 256 bytes, has neither "*" nor control '
             'characters, and does not start with "headway.".';
  END IF;
  IF (type COLLATE "C" ~ '^[A-Za-z0-9._:/-]{1,128}$' AND type NOT LIKE 'headway.%' AND type NOT IN (
      'state_resync_required', 'replay_complete', 'slow_client_warning', 'client_evicted', 'stream_error',
      'session_snapshot', 'gap', 'session_closed', 'position', 'closed', 'open', 'error')) IS NOT TRUE THEN
    RAISE invalid_parameter_value USING MESSAGE = format('invalid or reserved type "%s"', left(type, 64)),
      HINT = 'A type has 1 to 128 characters from A-Z a-z 0-9 . _ : / -.';
  END IF;
  principal := coalesce(principal, own);
  IF principal <> own AND (NOT may_name OR principal ~ '^(app|unit|prog|uid|token|sql):') THEN
    RAISE insufficient_privilege USING
      MESSAGE = format('role "%s" may not publish as principal "%s"', session_user, left(principal, 64));
  ELSIF principal COLLATE "C" !~ '^[A-Za-z0-9._:@/-]{1,128}$' THEN
    RAISE invalid_parameter_value USING MESSAGE = format('invalid principal "%s"', left(principal, 64)),
      HINT = 'A principal has 1 to 128 characters from A-Z a-z 0-9 . _ : @ / -.';
  END IF;
  IF priority NOT BETWEEN -9 AND 9 OR priority <> trunc(priority) THEN
    RAISE invalid_parameter_value USING MESSAGE = format('the priority is %s; expected a whole number from -9 to 9', left(priority::text, 64));
  END IF;
  IF at > now() + interval '366 days' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'an event can be scheduled at most a year (366 days) ahead';
  END IF;
  IF at >= to_timestamp(1e6) AND at < to_timestamp(1e7) THEN
    RAISE invalid_parameter_value USING MESSAGE = format('the time %s is in early 1970', at),
      HINT = 'A number of seconds was probably taken for milliseconds.';
  END IF;
  -- With the collation of a name, the index on the role would not serve.
  bytes := headway.measure_inbox(b, session_user::text COLLATE "default", headway.measure_row(topic, json));
  IF bytes IS NULL THEN
    RAISE program_limit_exceeded USING
      MESSAGE = format('the inbox of bus "%s" is full for role "%s"; the limit is about %s bytes (keep-bytes)',
                       bus, session_user, headway.option(b.options, 'keep-bytes'));
  END IF;
  INSERT INTO headway.inbox (bus, role, principal, topic, type, data, due, is_ready, used, priority)
  VALUES (b.number, session_user, principal, topic, type, json, CASE WHEN at > now() THEN at ELSE 'infinity' END,
          (at > now()) IS NOT TRUE, bytes, coalesce(priority, 0));
  IF lower(current_setting('headway.notify', true)) IN ('on', 'true', 'yes', '1') THEN
    PERFORM pg_notify('headway', '@');
  END IF;
END $_$;
CREATE FUNCTION headway.put_bundles(log bigint, records jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  name text;
  n bigint;
BEGIN
  FOR name IN SELECT key FROM jsonb_object_keys(records) key WHERE key LIKE 'bundle/%' OR key LIKE 'unpack/%' LOOP
    n := split_part(name, '/', 2);
    IF name LIKE 'unpack/%' THEN
      PERFORM headway.unpack(log, n, n);
    ELSIF records ->> name IS NULL THEN
      DELETE FROM headway.bundle WHERE bus = log AND number = n;
    ELSE
      INSERT INTO headway.bundle VALUES (log, n, split_part(name, '/', 3)::bigint, records ->> name);
    END IF;
  END LOOP;
END $$;
CREATE FUNCTION headway.put_jobs(log bigint, records jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  names text[]; texts text[]; ended text[]; published bigint[];
  places tid[];
  j record;
BEGIN
  SELECT array_agg(name) FILTER (WHERE name IS NOT NULL AND (text IS NOT NULL OR name LIKE '% queue %')),
         array_agg(text) FILTER (WHERE name IS NOT NULL AND (text IS NOT NULL OR name LIKE '% queue %')),
         array_agg(name) FILTER (WHERE text IS NULL AND name NOT LIKE '% queue %'),
         array_agg(number) FILTER (WHERE number IS NOT NULL AND text IS NULL)
  INTO names, texts, ended, published FROM headway.jobs_of(records);
  IF ended IS NOT NULL THEN
    -- With `name = ANY`, the planner may scan all records of the bus.
    DELETE FROM headway.record WHERE ctid = ANY (ARRAY(
      SELECT (SELECT ctid FROM headway.record WHERE bus = log AND name = each COLLATE "C" ORDER BY era DESC LIMIT 1)
      FROM unnest(ended) each));
  END IF;
  IF names IS NOT NULL THEN
    -- The lock of the bus keeps the names unique.
    WITH given AS MATERIALIZED (
      SELECT g.*, (SELECT ctid FROM headway.record WHERE bus = log AND name = g.name COLLATE "C" ORDER BY era DESC LIMIT 1) AS place
      FROM unnest(names, texts) g(name, text)),
    changed AS (UPDATE headway.record SET text = coalesce(given.text, ''), is_deleted = given.text IS NULL, era = headway.era()
                FROM given WHERE ctid = place AND place IS NOT NULL RETURNING given.name)
    INSERT INTO headway.record SELECT log, name, text, headway.era() FROM given
    WHERE text IS NOT NULL AND (place IS NULL OR name NOT IN (SELECT name FROM changed));
  END IF;
  IF published IS NOT NULL THEN
    -- An update by another machine would move a row. The lock prevents that, and the next statement sees earlier ones.
    places := ARRAY(SELECT ctid FROM headway.inbox WHERE number = ANY (published) ORDER BY number FOR UPDATE);
    DELETE FROM headway.inbox WHERE ctid = ANY (places);
  END IF;
  FOR j IN SELECT substr(key, 14)::bigint AS number, value FROM jsonb_each_text(records)
           WHERE key LIKE 'group/ inbox %' AND value IS NOT NULL LOOP
    places := ARRAY(SELECT ctid FROM headway.inbox WHERE number BETWEEN j.number AND j.number ORDER BY number FOR UPDATE);
    UPDATE headway.inbox SET refused = now(), reason = j.value WHERE ctid = ANY (places);
  END LOOP;
END $$;
CREATE FUNCTION headway.put_records(log bigint, base bigint, records jsonb, key_seconds integer) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  INSERT INTO headway.key
  SELECT log, name, base + id, time, contents, now() + key_seconds * interval '1 s'
  FROM headway.keys_of(records)
  ON CONFLICT (bus, name) DO UPDATE SET id = excluded.id, time = excluded.time,
    contents = excluded.contents, expires = excluded.expires;
  DELETE FROM headway.value WHERE ctid = ANY (ARRAY(
    SELECT (SELECT ctid FROM headway.value WHERE bus = log AND name = key) FROM jsonb_object_keys(records) key
    WHERE key LIKE 'value/%'));
  -- The envelope of a value begins with its id, which gets `base` added like all others.
  INSERT INTO headway.value
  SELECT log, r.key, '{"id":' || base + substr(split_part(r.value, ',', 1), 7)::bigint
                     || substr(r.value, strpos(r.value, ','))
  FROM jsonb_each_text(records) r WHERE r.key LIKE 'value/%' AND r.value IS NOT NULL;
  IF records ? 'term' THEN
    PERFORM headway.put_jobs(log, records);
  END IF;
END $$;
CREATE FUNCTION headway.put_reports(source text, reports jsonb) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  target record;
  is_cycle boolean;
  b headway.bus;
  bytes bigint;
BEGIN
  FOR target IN SELECT * FROM jsonb_each(reports) LOOP
    SELECT * INTO b FROM headway.bus WHERE name = target.key AND state <> 'closed' ORDER BY era DESC LIMIT 1;
    IF NOT FOUND THEN
      -- Without the addition, the primary key would have this order.
      SELECT * INTO b FROM headway.bus WHERE name = target.key ORDER BY number + 0 DESC LIMIT 1;
    END IF;
    is_cycle := headway.reports_to(target.key, source);
    bytes := headway.measure_inbox(b, '>' || source, (SELECT coalesce(sum(headway.measure_row(r ->> 1, r ->> 3)), 0)::bigint
                                           FROM jsonb_array_elements(target.value) r));
    INSERT INTO headway.inbox (bus, role, principal, topic, type, data, used)
    SELECT b.number, '>' || source, r ->> 0, r ->> 1, r ->> 2, r ->> 3, coalesce(bytes, headway.option(b.options, 'keep-bytes') + 1)
    FROM jsonb_array_elements(target.value) r WHERE b.number IS NOT NULL;
    RETURN NEXT headway.say('target', is_cycle::int, CASE WHEN is_cycle OR coalesce(b.state, 'closed') = 'closed' THEN 2
                                                          WHEN bytes IS NULL OR b.state <> 'open' THEN 1 ELSE 0 END, target.key);
  END LOOP;
END $$;
CREATE FUNCTION headway.raise_hold(b headway.bus, id bigint) RETURNS headway.bus
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM headway.commit WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM (SELECT ctid, total - bytes AS start FROM headway.commit
                      WHERE bus = b.number AND last >= b.hold AND last < least(id, b.first)
                      ORDER BY last LIMIT 16384) oldest
    WHERE start < b.hold_total + 16777216));
  b.hold := id;
  b.hold_total := coalesce((SELECT total - bytes FROM headway.commit
                            WHERE bus = b.number AND last >= id ORDER BY last LIMIT 1), b.total);
  RETURN b;
END $$;
CREATE FUNCTION headway.read(log bigint, after bigint, before bigint, bytes bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  c headway.commit;
BEGIN
  -- Rows in front of both only wait for sweep().
  after := greatest(after, (SELECT least(first, hold) - 1 FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1));
  FOR c IN SELECT * FROM headway.commit
           WHERE bus = log AND last > after AND last < before ORDER BY last LIMIT 1024 LOOP
    RETURN NEXT ('commit', c.last, c.checksum, NULL, c.envelopes, c.facts)::headway.answer;
    bytes := bytes - c.bytes;
    EXIT WHEN bytes <= 0;
  END LOOP;
END $$;
CREATE FUNCTION headway.read_held(bus_name text, epoch text, after bigint, before bigint, bytes bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  h headway.held;
BEGIN
  RETURN QUERY SELECT a.* FROM headway.describe((SELECT b FROM headway.bus b WHERE number = log ORDER BY era DESC LIMIT 1)) a
    WHERE log IS NOT NULL;
  FOR h IN SELECT * FROM headway.held WHERE bus = log AND id > after ORDER BY id LIMIT 1024 LOOP
    RETURN NEXT headway.say('held', h.id, 0, NULL, h.text);
    bytes := bytes - octet_length(h.text);
    EXIT WHEN bytes <= 0;
  END LOOP;
  IF h.id IS NULL THEN
    RETURN QUERY SELECT * FROM headway.read(log, after, before, bytes);
  END IF;
END $$;
CREATE FUNCTION headway.refuse_late(sender_name text, step bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  INSERT INTO headway.sender AS s VALUES (0, sender_name, step, NULL, now())
  ON CONFLICT (bus, name, era) DO UPDATE SET sequence = step, touched = now() WHERE s.sequence < step;
  IF NOT FOUND THEN
    RAISE 'headwayd has given up this session';
  END IF;
END $$;
CREATE FUNCTION headway.refuses(options text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT strpos(options, ' when-full=1') > 0
$$;
CREATE FUNCTION headway.reports_to(target text, source text) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN source IN (WITH RECURSIVE reached(name) AS (
    SELECT target
    UNION
    -- The patterns of a group could look like the option, but they come first.
    SELECT substring(r.text FROM '^.*''report-to'': <''([^'']+)''>') FROM reached,
      LATERAL (SELECT number FROM headway.bus WHERE name = reached.name AND state = 'open' ORDER BY era DESC LIMIT 1) b,
      LATERAL (SELECT text FROM headway.record WHERE bus = b.number AND strpos(name, ' ') = 0) r)
    SELECT name FROM reached WHERE name IS NOT NULL);
END $$;
CREATE FUNCTION headway.restored() RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  b headway.bus;
BEGIN
  -- A database that was just restored has no standby yet.
  PERFORM set_config('headway.copies', '1', true);
  FOR b IN SELECT * FROM headway.bus WHERE state = 'open' FOR UPDATE LOOP
    PERFORM headway.save(headway.begin_epoch(b, 0));
  END LOOP;
END $$;
CREATE FUNCTION headway.save(b headway.bus, has_appended boolean DEFAULT false) RETURNS headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  IF current_setting('synchronous_standby_names') = '' THEN
    PERFORM headway.check_standby_names();
  END IF;
  b := headway.trim(b);
  UPDATE headway.bus
  SET state = b.state, epochs = b.epochs, options = b.options, start = b.start, first = b.first,
      last = b.last, first_total = b.first_total, total = b.total, first_time = b.first_time,
      holder = b.holder, touched = now(), era = headway.era(), hold = b.hold, hold_total = b.hold_total,
      leader = CASE b.state WHEN 'open' THEN b.leader END, term = CASE b.state WHEN 'open' THEN b.term END,
      sender = b.sender, sender_sequence = b.sender_sequence, sender_after = b.sender_after,
      extend_max = CASE WHEN has_appended AND b.first <= b.last
                        THEN least(b.first_total, b.hold_total + headway.option(b.options, 'keep-bytes'))
                             + headway.option(b.options, 'keep-bytes') END
  WHERE (number, era) >= (b.number, b.era) AND number <= b.number;
  ASSERT FOUND;
  RETURN headway.describe(b);
END $$;
CREATE FUNCTION headway.say(kind text, id bigint, number bigint, text text DEFAULT NULL::text, data text DEFAULT NULL::text) RETURNS headway.answer
    LANGUAGE sql STABLE
    AS $$
  SELECT (kind, id, number, text, convert_to(data, 'UTF8'), NULL)::headway.answer
$$;
CREATE FUNCTION headway.search(bus_name text, epoch text, after bigint, until bigint, room bigint, patterns bytea[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  size int := 8;
  work bigint := 0;
  slice record;
  c headway.commit;
BEGIN
  IF after + 1 < (SELECT first FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1) THEN
    RETURN;
  END IF;
  until := coalesce((SELECT last FROM headway.commit WHERE bus = log AND last >= until ORDER BY last LIMIT 1), until);
  -- The slices grow, so that little is examined in vain if the first rows fill the answer.
  WHILE after < until AND room > 0 AND size <= 4096 AND work < 1048576 LOOP
    SELECT min(last - count) AS start, max(last) AS last, sum(count) AS count, count(*) AS rows,
           array_agg(ctid) FILTER (WHERE topics IS NULL OR topics LIKE ANY (patterns)) AS places
    INTO slice FROM (SELECT ctid, last, count, topics FROM headway.commit
                     WHERE bus = log AND last > after AND last <= until ORDER BY last LIMIT size) next;
    EXIT WHEN (slice.start <= after AND slice.start + slice.count = slice.last) IS NOT TRUE;
    -- read() is quicker for small rows that all match, as those from before the column `topics` do.
    EXIT WHEN work = 0 AND cardinality(slice.places) = size AND slice.count <= 8 * size;
    after := slice.last;
    FOR c IN SELECT o.* FROM unnest(slice.places) place, LATERAL (SELECT * FROM headway.commit WHERE ctid = place OFFSET 0) o LOOP
      RETURN NEXT ('commit', c.last, c.checksum, NULL, c.envelopes, c.facts)::headway.answer;
      -- If few rows match, headwayd will keep little of one that has many topics.
      room := room - c.bytes / CASE WHEN cardinality(slice.places) <= slice.rows / 4 AND length(c.topics) > 96 THEN 4 ELSE 1 END;
      IF room <= 0 THEN
        after := c.last;
        EXIT;
      END IF;
    END LOOP;
    work := work + slice.count * cardinality(patterns);
    size := size * 2;
  END LOOP;
  RETURN NEXT headway.say('searched', after, 0);
END $$;
CREATE FUNCTION headway.sweep() RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  deadline timestamptz := clock_timestamp() + interval '100 ms';
  b headway.bus;
  done bigint;
BEGIN
  LOOP
    DELETE FROM headway.key WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.key WHERE expires < now() LIMIT 4096 FOR UPDATE SKIP LOCKED));
    IF NOT FOUND THEN
      DELETE FROM headway.record WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM headway.record WHERE is_deleted AND era < headway.era() - 8 * 60 ORDER BY era LIMIT 1024
        FOR UPDATE SKIP LOCKED));
    END IF;
    EXIT WHEN NOT FOUND AND NOT headway.sweep_inbox();
    IF clock_timestamp() > deadline THEN
      RETURN false;
    END IF;
  END LOOP;
  FOR b IN SELECT * FROM headway.list_buses() LOOP
    done := 0;
    LOOP
      WITH deleted AS (DELETE FROM headway.commit WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM headway.commit WHERE bus = b.number AND last > done AND last < least(b.first, b.hold)
        ORDER BY last LIMIT 64)) RETURNING last)
      SELECT max(last) INTO done FROM deleted;
      EXIT WHEN done IS NULL;
      IF clock_timestamp() > deadline THEN
        RETURN false;
      END IF;
    END LOOP;
    CONTINUE WHEN b.state <> 'closed' OR b.touched >= now() - interval '1 min';
    LOOP
      DELETE FROM headway.value WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM headway.value WHERE bus = b.number LIMIT 1024));
      EXIT WHEN NOT FOUND AND NOT headway.sweep_jobs(b.number);
      IF clock_timestamp() > deadline THEN
        RETURN false;
      END IF;
    END LOOP;
    CONTINUE WHEN b.first <= b.last;
    UPDATE headway.bus SET is_swept = true WHERE number = b.number;
    DELETE FROM headway.inbox_count WHERE bus = b.number;
    DELETE FROM headway.full_inbox WHERE bus = b.number;
    -- The rows of an inbox that are set aside need the name of their bus.
    DELETE FROM headway.bus o WHERE name = b.name AND is_swept
      AND last < (SELECT max(last) FROM headway.bus WHERE name = b.name AND is_swept)
      AND (SELECT role FROM headway.inbox WHERE bus = o.number ORDER BY role LIMIT 1) IS NULL;
    IF clock_timestamp() > deadline THEN
      RETURN false;
    END IF;
  END LOOP;
  RETURN true;
END $$;
CREATE FUNCTION headway.sweep_inbox() RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  c record;
  freed bigint[];
BEGIN
  UPDATE headway.inbox SET refused = now(), reason = 'closed: the bus was closed, or has left the cluster'
  WHERE ctid = ANY (ARRAY(
    SELECT i.ctid FROM headway.list_inboxes() l,
    LATERAL (SELECT coalesce((SELECT state FROM headway.bus WHERE number = l.log ORDER BY era DESC LIMIT 1), 'closed') AS state OFFSET 0) b,
    LATERAL ((SELECT ctid FROM headway.inbox WHERE b.state = 'closed' AND bus = l.log AND refused IS NULL AND is_ready
              ORDER BY principal) UNION ALL
             (SELECT ctid FROM headway.inbox WHERE b.state = 'closed' AND bus = l.log AND refused IS NULL AND NOT is_ready
              ORDER BY principal)) i
    LIMIT 1024));
  IF NOT FOUND THEN
    DELETE FROM headway.inbox WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.inbox WHERE refused < now() - interval '7 days' LIMIT 1024));
  END IF;
  IF FOUND OR NOT pg_try_advisory_xact_lock(hashtext('headway inbox')) THEN
    RETURN FOUND;
  END IF;
  SELECT n.bus, role, n.total[4] - headway.option(b.options, 'keep-bytes') AS excess INTO c
  FROM headway.list_buses() b JOIN headway.inbox_count n ON n.bus = b.number WHERE n.total[4] > headway.option(b.options, 'keep-bytes');
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  WITH deleted AS (DELETE FROM headway.inbox WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM (SELECT ctid, sum(headway.measure_row(topic, data)) OVER (ORDER BY role, number) AS bytes FROM headway.inbox
                      WHERE bus = c.bus AND role BETWEEN c.role AND c.role AND refused IS NOT NULL
                      ORDER BY role, number LIMIT 4096) oldest
    WHERE bytes < c.excess)) RETURNING headway.measure_row(topic, data) AS bytes)
  SELECT ARRAY[count(*), coalesce(sum(bytes), c.excess)] INTO freed FROM deleted;
  -- A count in progress may have the deleted rows, and starts again.
  UPDATE headway.inbox_count SET total[3] = total[3] - freed[1], total[4] = total[4] - freed[2],
    after = CASE freed[1] WHEN 0 THEN after ELSE 0 END, partial = CASE freed[1] WHEN 0 THEN partial ELSE '{0,0,0,0}' END
  WHERE bus = c.bus AND role = c.role;
  RETURN true;
END $$;
CREATE FUNCTION headway.sweep_jobs(log bigint) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM headway.record WHERE ctid = ANY (ARRAY(SELECT ctid FROM headway.record WHERE bus = log LIMIT 1024));
  IF NOT FOUND THEN
    DELETE FROM headway.bundle WHERE bus = log;
    DELETE FROM headway.held WHERE ctid = ANY (ARRAY(SELECT ctid FROM headway.held WHERE bus = log LIMIT 1024));
  END IF;
  RETURN FOUND;
END $$;
CREATE FUNCTION headway."trim"(b headway.bus) RETURNS headway.bus
    LANGUAGE plpgsql
    AS $$
DECLARE
  keep bigint := headway.option(b.options, 'keep-bytes');
  expired bigint := coalesce(
    (extract(epoch FROM now()) - nullif(headway.option(b.options, 'keep-seconds'), 0)) * 1e6, 0);
  c record;
BEGIN
  IF b.hold IS NULL AND headway.refuses(b.options) THEN
    b.hold := b.first;
    b.hold_total := b.first_total;
  END IF;
  -- A bus that moves in learns only at the end which events its groups need.
  IF b.state = 'importing' OR b.first > b.last OR (b.total - b.first_total <= keep AND b.first_time > expired) THEN
    RETURN b;
  END IF;
  -- Removing a little more spares the next small commits this work.
  SELECT last - count + 1 AS first, total - bytes AS first_total, time INTO c FROM headway.commit
  WHERE bus = b.number AND last >= b.first AND time > expired
    AND b.total - total + bytes <= keep - least(keep / 64, 524288)
  ORDER BY last LIMIT 1;
  -- A lower limit can expire millions of rows at once. sweep() deletes those beyond the first 4 MiB.
  DELETE FROM headway.commit WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM (SELECT ctid, total - bytes AS start FROM headway.commit
                      WHERE bus = b.number AND last >= b.first AND last < least(c.first, b.last + 1, b.hold)
                      ORDER BY last LIMIT 16384) oldest
    WHERE start < b.first_total + 4194304));
  b.first := coalesce(c.first, b.last + 1);
  b.first_total := coalesce(c.first_total, b.total);
  b.first_time := coalesce(c.time, 0);
  -- The groups count the missing events as lost.
  IF headway.is_behind(b) AND NOT headway.can_wait() THEN
    b := headway.raise_hold(b, least(b.first, (
      SELECT last - count + 1 FROM headway.commit
      WHERE bus = b.number AND last >= b.hold AND b.total - total + bytes <= 2 * keep ORDER BY last LIMIT 1)));
  END IF;
  RETURN b;
END $$;
CREATE FUNCTION headway.unpack(log bigint, low bigint, high bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  kept jsonb;
BEGIN
  WITH parts AS (DELETE FROM headway.bundle WHERE bus = log AND number BETWEEN low AND high RETURNING number, records)
  SELECT jsonb_object_agg(key, text) INTO kept
  FROM (SELECT key, min(value) AS text FROM parts, json_each_text(records::json) GROUP BY number, key HAVING count(*) = 1) each;
  PERFORM headway.put_jobs(log, kept) WHERE kept IS NOT NULL;
END $$;
CREATE FUNCTION headway.version() RETURNS integer
    LANGUAGE sql
    AS $$ SELECT 5 $$;
CREATE TABLE headway.bundle (
    bus bigint NOT NULL,
    number bigint NOT NULL,
    part bigint NOT NULL,
    records text NOT NULL
);
ALTER TABLE ONLY headway.bundle ALTER COLUMN records SET STORAGE EXTERNAL;
ALTER TABLE headway.bus ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME headway.bus_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE headway.commit (
    bus bigint NOT NULL,
    last bigint NOT NULL,
    count integer,
    "time" bigint,
    checksum bigint,
    bytes bigint,
    total bigint,
    envelopes bytea,
    facts bytea,
    topics bytea
)
WITH (toast_tuple_target='8160');
ALTER TABLE ONLY headway.commit ALTER COLUMN envelopes SET STORAGE EXTERNAL;
ALTER TABLE ONLY headway.commit ALTER COLUMN facts SET STORAGE EXTERNAL;
ALTER TABLE ONLY headway.commit ALTER COLUMN topics SET STORAGE EXTERNAL;
CREATE TABLE headway.full_inbox (
    bus bigint NOT NULL,
    role text NOT NULL
);
CREATE TABLE headway.held (
    bus bigint NOT NULL,
    id bigint NOT NULL,
    text text NOT NULL
);
CREATE TABLE headway.inbox_count (
    bus bigint NOT NULL,
    role text NOT NULL,
    total bigint[] NOT NULL,
    after bigint NOT NULL,
    partial bigint[] NOT NULL
)
WITH (fillfactor='50');
ALTER TABLE headway.inbox ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME headway.inbox_number_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE headway.key (
    bus bigint NOT NULL,
    name text NOT NULL,
    id bigint,
    "time" bigint,
    contents text,
    expires timestamp with time zone
);
CREATE UNLOGGED TABLE headway.mail (
    recipient text NOT NULL,
    number xid8 DEFAULT pg_current_xact_id() NOT NULL,
    sender text NOT NULL,
    body bytea NOT NULL
);
ALTER TABLE ONLY headway.mail ALTER COLUMN body SET STORAGE EXTERNAL;
CREATE TABLE headway.permission (
    role regrole NOT NULL,
    bus text NOT NULL,
    may_name_principal boolean NOT NULL
);
CREATE TABLE headway.record (
    bus bigint NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    text text NOT NULL,
    era bigint DEFAULT 0 NOT NULL,
    is_deleted boolean DEFAULT false NOT NULL
)
WITH (fillfactor='70');
CREATE TABLE headway.revision (
    tables integer,
    functions integer
);
ALTER TABLE ONLY headway.revision REPLICA IDENTITY FULL;
CREATE TABLE headway.sender (
    bus bigint NOT NULL,
    name text NOT NULL,
    sequence bigint,
    after bigint,
    touched timestamp with time zone,
    era bigint DEFAULT 0 NOT NULL
)
WITH (fillfactor='20');
CREATE TABLE headway.value (
    bus bigint NOT NULL,
    name text NOT NULL,
    text text
);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'topics', 'open', '{ZVohYXxe-b413-41c5-b4df-d7b3732f7a96}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 15, 0, 1869, 4102444807999527, 'a', '912dbbf3-1f77-4656-ba9f-4938ab254bdf', 15, 14, NULL, '2100-01-01 00:01:37.984838+00', '1bc81999-b645-420c-927a-931f583d699a', 'a6d0a533-717f-44b1-b824-7de6c1965d2b', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 15)', 32819559184, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'states', 'open', '{ZVo00u7g-fdd9-4b1e-ae13-b58daecb185b}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 13, 0, 1607, 4102444806710944, 'a', '4afba1cd-f398-4adb-8c4d-2fbe4e6c135d', 13, 12, NULL, '2100-01-01 00:01:37.975127+00', '1bc81999-b645-420c-927a-931f583d699a', 'cb47d4f1-cf07-47d0-bfb8-f7931ca8906f', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 13)', 32819559184, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (3, 'timed', 'open', '{ZVohY8NA-2138-42df-a1fb-9fb1261f9263}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 2, 0, 247, 4102444808662607, 'a', 'a17a4098-f285-4c24-8532-f4efd0fd4a14', 2, 1, NULL, '2100-01-01 00:01:37.772554+00', '1bc81999-b645-420c-927a-931f583d699a', '5319e001-5afc-413d-a60e-56bf6442249b', true, NULL, NULL, NULL, 32819559182, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (4, 'urgent', 'open', '{ZVohYNYV-94f6-4384-99bb-c857b9314714}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 9, 0, 1221, 4102444808954561, 'a', 'f5443ff8-c466-4de6-b9fa-fd3fc7e83b73', 9, 8, NULL, '2100-01-01 00:01:37.991476+00', '1bc81999-b645-420c-927a-931f583d699a', '0711112f-1aaf-4cef-aa7d-a91e44d0d9e5', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 9)', 32819559184, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (5, 'calendar', 'open', '{ZVohYdMT-8ada-4ef9-9817-fef33a15e832}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:37.711693+00', '1bc81999-b645-420c-927a-931f583d699a', 'd68bed54-df32-4cc1-91c9-db2d456a3d74', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819559182, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (6, 'inbox', 'open', '{ZVohYun2-96be-4724-b1af-42ccefe338d3}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:37.725526+00', '1bc81999-b645-420c-927a-931f583d699a', '6f6027ea-19af-4666-99bc-4018d6682191', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819559182, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (8, 'ranked', 'open', '{ZVohYbjG-7dc0-476d-b8e8-31b4d26e5bb9}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:37.747068+00', '1bc81999-b645-420c-927a-931f583d699a', 'd3370902-951e-4cc4-90a7-0cda26fea810', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819559182, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (7, 'bundled', 'open', '{ZVohYp80-461a-400b-8268-1d8b6b787c5c}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 100, 0, 12588, 4102444809430593, 'a', '503db603-d0b8-4a3f-b074-7008d2a3590d', 2, 1, NULL, '2100-01-01 00:01:37.941269+00', '1bc81999-b645-420c-927a-931f583d699a', '2572dc15-b349-4417-9b9b-f38e9e17bbb5', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 100)', 32819559184, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (11, 'talks', 'open', '{ZVohYUYv-cc34-441c-8ebc-f6458e746365}', 'ring-size=1 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1 origin=2', 2, 3, 42, 0, 5253, 4102444894447744, 'a', '1a3ecbe7-8491-4789-946b-43cdd6831ba4', 40, 41, NULL, '2100-01-01 00:01:37.763572+00', NULL, NULL, false, NULL, NULL, NULL, 32819559182, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (9, 'again', 'closed', '{ZVohYEEG-1bf9-44b9-92c4-d4cb737069ca}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 3, 2, 0, 251, 4102444809672657, 'a', 'ac732af8-4c43-4c63-9d2b-45a3d94a7346', 2, 1, 1048576, '2100-01-01 00:00:09.695031+00', NULL, NULL, false, NULL, NULL, NULL, 32819558478, true);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (10, 'again', 'open', '{ZVohYTZE-d4dd-477a-99a4-ac7_ZVohYEEG}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 2, 3, 3, 0, 123, 4102444809742961, 'a', 'e3186ef6-0db1-4bea-9d41-783b3378b085', 1, 2, NULL, '2100-01-01 00:01:37.686361+00', NULL, NULL, false, NULL, NULL, NULL, 32819559181, false);
INSERT INTO headway.commit VALUES (1, 1, 1, 4102444806710944, 171352650, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363731307d7d0a', '\xa0266add26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 2, 1, 4102444806790807, 1070823415, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363739307d7d0a', '\x975e6bdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 3, 1, 4102444806845726, 2522409779, 123, 369, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363834357d7d0a', '\x1e356cdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 4, 1, 4102444806918632, 567780539, 123, 492, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363931387d7d0a', '\xe8516ddd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 5, 1, 4102444806978600, 3925071992, 123, 615, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363937387d7d0a', '\x283c6edd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 6, 1, 4102444807403729, 3178056528, 123, 738, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373430337d7d0a', '\xd1b874dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 7, 1, 4102444807482782, 4088800080, 123, 861, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373438327d7d0a', '\x9eed75dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 8, 1, 4102444807554627, 3578670229, 123, 984, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373535347d7d0a', '\x430677dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 9, 1, 4102444807687329, 722296821, 123, 1107, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373638377d7d0a', '\xa10c79dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 10, 1, 4102444807716954, 2821614957, 125, 1232, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373731367d7d0a', '\x5a8079dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 11, 1, 4102444807754688, 3611436661, 125, 1357, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373735347d7d0a', '\xc0137add26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 12, 1, 4102444807782834, 1228532716, 125, 1482, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373738327d7d0a', '\xb2817add26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 13, 1, 4102444807915189, 3373692913, 125, 1607, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373931357d7d0a', '\xb5867cdd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (2, 1, 1, 4102444807999527, 2111901357, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373939397d7d0a', '\x27d07ddd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (2, 2, 1, 4102444808072149, 775838039, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383037327d7d0a', '\xd5eb7edd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (2, 3, 1, 4102444808113320, 2075685596, 124, 370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383131337d7d0a', '\xa88c7fdd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (2, 4, 1, 4102444808126972, 28421554, 124, 494, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383132367d7d0a', '\xfcc17fdd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (2, 5, 1, 4102444808139283, 2081203660, 124, 618, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383133397d7d0a', '\x13f27fdd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (2, 6, 1, 4102444808171513, 1735008256, 127, 745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383137317d7d0a', '\xf96f80dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (2, 7, 1, 4102444808192085, 2836287920, 124, 869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383139327d7d0a', '\x55c080dd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (2, 8, 1, 4102444808211276, 719207537, 127, 996, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383231317d7d0a', '\x4c0b81dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (2, 9, 1, 4102444808224639, 3938736906, 126, 1122, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383232347d7d0a', '\x7f3f81dd26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (2, 10, 1, 4102444808235909, 3036528049, 124, 1246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383233357d7d0a', '\x856b81dd26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (2, 11, 1, 4102444808242598, 6604967, 124, 1370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383234327d7d0a', '\xa68581dd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (2, 12, 1, 4102444808259518, 1858844656, 127, 1497, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383235397d7d0a', '\xbec781dd26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (2, 13, 1, 4102444808305260, 3790885955, 124, 1621, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383330357d7d0a', '\x6c7a82dd26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (2, 14, 1, 4102444808327380, 1396871334, 124, 1745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383332377d7d0a', '\xd4d082dd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (2, 15, 1, 4102444808342992, 3869566644, 124, 1869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383334327d7d0a', '\xd00d83dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (3, 1, 1, 4102444808662607, 913686173, 118, 118, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226b65796564222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383636327d7d0a', '\x4fee87dd26930e000600000000004e00', '\x9ee5f8');
INSERT INTO headway.commit VALUES (3, 2, 1, 4102444808689342, 36107302, 129, 247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226c617374696e67222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383638397d7d0a', '\xbe5688dd26930e000800000010005900', '\x8ca8cf');
INSERT INTO headway.commit VALUES (4, 1, 1, 4102444808954561, 3974691527, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383935347d7d0a', '\xc1628cdd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 2, 1, 4102444808970570, 332753290, 141, 264, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a2d392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a2d392c2273657276657254696d657374616d70223a343130323434343830383937307d7d0a', '\x4aa18cdd26930e001500000008006400', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 3, 1, 4102444808994562, 87162496, 139, 403, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830383939347d7d0a', '\x02ff8cdd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 4, 1, 4102444809035116, 1326945611, 139, 542, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a392c2273657276657254696d657374616d70223a343130323434343830393033357d7d0a', '\x6c9d8ddd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 5, 1, 4102444809041584, 3098609864, 139, 681, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830393034317d7d0a', '\xb0b68ddd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 6, 1, 4102444809061328, 959351545, 139, 820, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830393036317d7d0a', '\xd0038edd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 7, 1, 4102444809086578, 526748813, 139, 959, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a322c2273657276657254696d657374616d70223a343130323434343830393038367d7d0a', '\x72668edd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 8, 1, 4102444809102582, 1853846931, 139, 1098, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830393130327d7d0a', '\xf6a48edd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 9, 1, 4102444809118532, 1067569247, 123, 1221, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393131387d7d0a', '\x44e38edd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (7, 1, 1, 4102444809430593, 1834485630, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393433307d7d0a', '\x41a693dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (7, 100, 99, 4102444809447066, 880096343, 12465, 12588, '\x28b52ffd60eb2e5d0800028e281c70b7e928e2f50684383424845240023e088c6cb29ba5e84a3fd61301efcdab8967ffdebc9a78e6efcdab8967fddebc9a78c6efcdab8967fbdebc9a78a6efcdab8967f9debc9a7886efcdab8967f7debc9a08b058b4ea9bab2adaa9a9849c4541c831902044829452983a0b4208caa823904801065430854392ca54c149c7c07024a98c5acad4e04887b31c4219850a47511052a6504a2c659c294419668a70942264a811905fff8f35f0a531125010f8ff3f41e011fc018131c618c658d88d31c6318631f18b638c638c31f18b718c638c31f18b611cc71863e217638cc71863e217638ce318c3c42fc618c738c6c42fc618c718c780f87fefbdeffbdef188a27e9a566c805403', '\x9ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0002000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e0003000000000053009ae693dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 3, 1, 4102444809742961, 107706105, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393734327d7d0a', '\x716a98dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 3, 1, 4102444894447744, 1096399686, 133, 133, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343434377d7d0a', '\x80e8a4e226930e000c00000000005d00', '\xa2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (11, 4, 1, 4102444894459642, 3458475593, 127, 260, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343435397d7d0a', '\xfa16a5e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 5, 1, 4102444894470476, 3544301262, 133, 393, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343437307d7d0a', '\x4c41a5e226930e000c00000000005d00', '\xb5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (11, 6, 1, 4102444894479009, 3941948199, 127, 520, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343437397d7d0a', '\xa162a5e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 7, 1, 4102444894489843, 4135690164, 133, 653, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343438397d7d0a', '\xf38ca5e226930e000c00000000005d00', '\x81c4cea9ffaeb5af89');
INSERT INTO headway.commit VALUES (11, 8, 1, 4102444894502454, 3693662971, 127, 780, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343530327d7d0a', '\x36bea5e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 9, 1, 4102444894512216, 92344246, 133, 913, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343531327d7d0a', '\x58e4a5e226930e000c00000000005d00', '\xb5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (11, 10, 1, 4102444894519000, 552732605, 128, 1041, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343531397d7d0a', '\xd8fea5e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 11, 1, 4102444894528352, 1998088973, 134, 1175, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343532387d7d0a', '\x6023a6e226930e000c00000000005d00', '\x9aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (11, 12, 1, 4102444894534947, 919690113, 128, 1303, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343533347d7d0a', '\x233da6e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 13, 1, 4102444894546503, 1045306292, 134, 1437, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343534367d7d0a', '\x476aa6e226930e000c00000000005d00', '\x89a3b8b5af89fab4f7');
INSERT INTO headway.commit VALUES (11, 14, 1, 4102444894551793, 4250124202, 128, 1565, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343535317d7d0a', '\xf17ea6e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 15, 1, 4102444894556503, 461922074, 134, 1699, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343535367d7d0a', '\x5791a6e226930e000c00000000005d00', '\x8dd491a8e9c1b5af89');
INSERT INTO headway.commit VALUES (11, 16, 1, 4102444894570371, 1758213024, 128, 1827, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343537307d7d0a', '\x83c7a6e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 17, 1, 4102444894580139, 2696307699, 134, 1961, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343538307d7d0a', '\xabeda6e226930e000c00000000005d00', '\xb5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (11, 18, 1, 4102444894588765, 90783541, 128, 2089, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343538387d7d0a', '\x5d0fa7e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 19, 1, 4102444894598500, 2564939594, 134, 2223, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343539387d7d0a', '\x6435a7e226930e000c00000000005d00', '\xa5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (11, 20, 1, 4102444894607203, 3261891946, 128, 2351, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343630377d7d0a', '\x6357a7e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 21, 1, 4102444894619202, 3324229810, 134, 2485, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343631397d7d0a', '\x4286a7e226930e000c00000000005d00', '\x95bf93b5af89dba086');
INSERT INTO headway.commit VALUES (11, 22, 1, 4102444894622901, 2174867910, 128, 2613, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343632327d7d0a', '\xb594a7e226930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 23, 1, 4102444894632143, 1647973297, 135, 2748, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343633327d7d0a', '\xcfb8a7e226930e000d00000000005d00', '\xa2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (11, 24, 1, 4102444894635202, 2450836088, 129, 2877, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343633357d7d0a', '\xc2c4a7e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 25, 1, 4102444894646932, 2325367296, 135, 3012, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343634367d7d0a', '\x94f2a7e226930e000d00000000005d00', '\xb5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (11, 26, 1, 4102444894654919, 11343647, 129, 3141, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343635347d7d0a', '\xc711a8e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 27, 1, 4102444894664050, 289435915, 135, 3276, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343636347d7d0a', '\x7235a8e226930e000d00000000005d00', '\x81c4cea9ffaeb5af89');
INSERT INTO headway.commit VALUES (11, 28, 1, 4102444894674437, 932312737, 129, 3405, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343637347d7d0a', '\x055ea8e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 29, 1, 4102444894690491, 4239132900, 135, 3540, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343639307d7d0a', '\xbb9ca8e226930e000d00000000005d00', '\xb5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (11, 30, 1, 4102444894698935, 3730748842, 129, 3669, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343639387d7d0a', '\xb7bda8e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 31, 1, 4102444894712204, 166503530, 135, 3804, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343731327d7d0a', '\x8cf1a8e226930e000d00000000005d00', '\x9aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (11, 32, 1, 4102444894718874, 3149033230, 129, 3933, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343731387d7d0a', '\x9a0ba9e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 33, 1, 4102444894728078, 3808010076, 135, 4068, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343732387d7d0a', '\x8e2fa9e226930e000d00000000005d00', '\x89a3b8b5af89fab4f7');
INSERT INTO headway.commit VALUES (11, 34, 1, 4102444894739017, 1856560008, 129, 4197, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343733397d7d0a', '\x495aa9e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 35, 1, 4102444894748173, 2626128129, 135, 4332, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343734387d7d0a', '\x0d7ea9e226930e000d00000000005d00', '\x8dd491a8e9c1b5af89');
INSERT INTO headway.commit VALUES (11, 36, 1, 4102444894750904, 2649374608, 129, 4461, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343735307d7d0a', '\xb888a9e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 37, 1, 4102444894762879, 1967322003, 135, 4596, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343736327d7d0a', '\x7fb7a9e226930e000d00000000005d00', '\xb5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (11, 38, 1, 4102444894774873, 2381142469, 129, 4725, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343737347d7d0a', '\x59e6a9e226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 39, 1, 4102444894781120, 3255155983, 135, 4860, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343738317d7d0a', '\xc0fea9e226930e000d00000000005d00', '\xa5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (11, 40, 1, 4102444894795028, 2263446542, 129, 4989, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343739357d7d0a', '\x1435aae226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (11, 41, 1, 4102444894807158, 2691503652, 135, 5124, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343830377d7d0a', '\x7664aae226930e000d00000000005d00', '\x95bf93b5af89dba086');
INSERT INTO headway.commit VALUES (11, 42, 1, 4102444894822994, 3613892285, 129, 5253, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343839343832327d7d0a', '\x52a2aae226930e000700000000005700', '\x94e3b6');
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (1, 6, 'postgres', 'sql:postgres', 'deep', 'message', '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]', 'infinity', true, 660, '2100-01-01 00:01:34.978654+00', 'invalid_json: data: expected at most 128 levels of nesting at byte 128, found ''[''', '1079', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (2, 6, 'postgres', 'sql:postgres', 'first', 'message', '"é"', 'infinity', true, 925, NULL, NULL, '1131', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (3, 6, 'postgres', 'shop', 'second', 'order', '{"a": 2}', 'infinity', true, 1195, NULL, NULL, '1131', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (4, 6, 'postgres', 'sql:postgres', 'later', 'message', '3', '2100-10-28 00:01:38.37614+00', false, 1457, NULL, NULL, '1131', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (5, 8, 'postgres', 'sql:postgres', 't', 'message', '-9', 'infinity', true, 259, NULL, NULL, '1131', -9);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (6, 8, 'postgres', 'sql:postgres', 't', 'message', '0', 'infinity', true, 517, NULL, NULL, '1131', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (7, 8, 'postgres', 'sql:postgres', 't', 'message', '5', 'infinity', true, 775, NULL, NULL, '1131', 5);
INSERT INTO headway.inbox_count VALUES (6, 'postgres', '{0,0,1,660}', 0, '{0,0,0,0}');
INSERT INTO headway.key VALUES (3, 'order/8 shop', 1, 4102444808662631, 'e9ee1122c1c22226', '2100-01-01 00:10:08.662821+00');
INSERT INTO headway.record VALUES (1, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 3>, ''retry-ms'': <uint32 0>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (10420838247838716384, 9544580534224679855), nothing)', 32819558453, false);
INSERT INTO headway.record VALUES (7, 'g job 41', '1 0 1 81043658 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (1, 'g+ head', '10420838247838716384 0 2047', 32819558453, false);
INSERT INTO headway.record VALUES (7, 'g job 42', '1 0 1 81043659 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 43', '1 0 1 81043660 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 44', '1 0 1 81043661 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 45', '1 0 1 81043662 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 46', '1 0 1 81043663 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 47', '1 0 1 81043664 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 48', '1 0 1 81043665 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 49', '1 0 1 81043666 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 50', '1 0 1 81043667 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (1, 'g job 8', '0 0 1 4203995794 0 4102444807635
once', 32819558461, false);
INSERT INTO headway.record VALUES (7, 'g job 51', '1 0 1 81043668 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (1, 'g result 4102444806833325', '2	1	4102444806790	prog:gen.py@a	t
{"\u00e9": [1, "two"]}', 32819558455, false);
INSERT INTO headway.record VALUES (7, 'g job 52', '1 0 1 81043669 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 53', '1 0 1 81043670 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 54', '1 0 1 81043671 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (1, 'g job 3', '3 0 1 4203995787 0 4102444806895	Traceback:in work()
broken é
line 2', 32819558455, false);
INSERT INTO headway.record VALUES (1, 'g head', '8 13 4 3 0 0 0 0 4102444807635838 1 0 0 0
ZVo00u7g-fdd9-4b1e-ae13-b58daecb185b', 32819559184, false);
INSERT INTO headway.record VALUES (1, 'late head', '12 13 1 0 0 0 0 0 0 0 0 0 0
ZVo00u7g-fdd9-4b1e-ae13-b58daecb185b', 32819559184, false);
INSERT INTO headway.record VALUES (2, 'g head', '13 15 2 7 0 0 0 0 4102444808519365 0 0 0 0
ZVohYXxe-b413-41c5-b4df-d7b3732f7a96', 32819559184, false);
INSERT INTO headway.record VALUES (1, 'g job 7', '1 8 1 4203995792 86400000 4102444807520	prog:gen.py@a	t	8060401703760010224
', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'g job 4', '2 0 1 4203995788 0 4102531206962
later', 32819558456, false);
INSERT INTO headway.record VALUES (1, 'g marks 0', '10c', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'late', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''now''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 12, ''uid:0'', (10620578335580785188, 1387008547131165506), nothing)', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'late+ head', '10620578335580785188 0 2047', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'g result 4102444807255970', '5	2	4102444806978+first	prog:gen.py@a	t
5', 32819558459, false);
INSERT INTO headway.record VALUES (1, 'g job 6', '1 0 1 4203995791 86400000 4102444807447	prog:gen.py@a	t	8060401703760010223
', 32819558460, false);
INSERT INTO headway.record VALUES (2, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <true>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (9460253323186397605, 5614608502431769154), nothing)', 32819558464, false);
INSERT INTO headway.record VALUES (1, 'g queue prog:gen.py@a', '8', 32819558461, false);
INSERT INTO headway.record VALUES (2, 'g+ head', '9460253323186397605 0 2047', 32819558464, false);
INSERT INTO headway.record VALUES (1, 'late queue prog:gen.py@a', '0', 32819558464, false);
INSERT INTO headway.record VALUES (2, 'g queue a', '2', 32819558465, false);
INSERT INTO headway.record VALUES (2, 'g job 2', '1 0 1 3300082674 86400000 4102444808100	prog:gen.py@a	a	8060401703760010234
', 32819558465, false);
INSERT INTO headway.record VALUES (2, 'g queue * 7', '7', 32819558468, false);
INSERT INTO headway.record VALUES (7, 'g job 55', '1 0 1 81043672 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 56', '1 0 1 81043673 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 57', '1 0 1 81043674 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 58', '1 0 1 81043675 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 59', '1 0 1 81043676 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (2, 'g queue c', '11', 32819558467, false);
INSERT INTO headway.record VALUES (7, 'g job 60', '1 0 1 81043677 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 61', '1 0 1 81043678 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 62', '1 0 1 81043679 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 63', '1 0 1 81043680 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 64', '1 0 1 81043681 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 65', '1 0 1 81043682 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 66', '1 0 1 81043683 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 67', '1 0 1 81043684 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (2, 'g queue b', '13', 32819558468, false);
INSERT INTO headway.record VALUES (2, 'g queue * all', '12', 32819558468, false);
INSERT INTO headway.record VALUES (2, 'g queue t9500', '8', 32819558468, false);
INSERT INTO headway.record VALUES (7, 'g job 68', '1 0 1 81043685 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 69', '1 0 1 81043686 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 70', '1 0 1 81043687 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (4, 'g head', '0 9 5 2 0 0 0 0 4102444809227360 0 0 0 0
ZVohYNYV-94f6-4384-99bb-c857b9314714', 32819559184, false);
INSERT INTO headway.record VALUES (4, 'lanes head', '0 9 8 1 0 0 0 0 4102444809306737 0 0 0 0
ZVohYNYV-94f6-4384-99bb-c857b9314714', 32819559184, false);
INSERT INTO headway.record VALUES (2, 'g job 11', '0 0 0 3300082680 0 4102444808363
', 32819558468, false);
INSERT INTO headway.record VALUES (2, 'g job 7', '0 0 0 3300082682 0 4102444808519
', 32819558469, false);
INSERT INTO headway.record VALUES (2, 'g job 8', '0 0 0 3300082683 0 4102444808519
', 32819558469, false);
INSERT INTO headway.record VALUES (2, 'g job 12', '0 0 0 3300082684 0 4102444808519
', 32819558469, false);
INSERT INTO headway.record VALUES (2, 'g job 13', '0 0 0 3300082685 0 4102444808519
', 32819558469, false);
INSERT INTO headway.record VALUES (3, ' at 1', '(4102531208703, ''once'', false, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":"\u00e9","topic":"once","principal":"shop","_meta":{"serverTimestamp":4102444808703}}
wI6I3SaTDgAMAAAAAABNAA==', 32819558470, false);
INSERT INTO headway.record VALUES (3, ' at 2', '(4102531209766, ''named'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"named","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444808766}}
eIOJ3SaTDgAGAAAAEABXAA==', 32819558470, false);
INSERT INTO headway.record VALUES (3, ' at 3', '86400000 (4102531210807, ''daily'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":3,"topic":"daily","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444808807}}
BSSK3SaTDgAGAAAAAABXAA==', 32819558471, false);
INSERT INTO headway.record VALUES (4, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (9552897085720108901, 7488104450299525015), nothing)', 32819558471, false);
INSERT INTO headway.record VALUES (4, 'lanes', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (11678022335012284788, 4677219849328918447), nothing)', 32819558471, false);
INSERT INTO headway.record VALUES (4, 'lanes+ head', '11678022335012284788 0 2047', 32819558471, false);
INSERT INTO headway.record VALUES (4, 'lanes queue a', '0', 32819558472, false);
INSERT INTO headway.record VALUES (4, 'g queue prog:gen.py@a', '0', 32819558474, false);
INSERT INTO headway.record VALUES (4, 'g+ head', '9552897085720108901 1 2047', 32819558474, false);
INSERT INTO headway.record VALUES (4, 'lanes queue b', '1', 32819558474, false);
INSERT INTO headway.record VALUES (7, 'g job 71', '1 0 1 81043688 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 72', '1 0 1 81043689 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 73', '1 0 1 81043690 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (4, 'g job 3', '2 32 0 112995767 0 4102531209187
busy', 32819558474, false);
INSERT INTO headway.record VALUES (4, 'g job 5', '1 0 1 112995768 86400000 4102444809201	prog:gen.py@a	a	8060401703760010257
', 32819558474, false);
INSERT INTO headway.record VALUES (7, 'g job 74', '1 0 1 81043691 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 75', '1 0 1 81043692 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (4, 'g marks 0', '4d2c', 32819558474, false);
INSERT INTO headway.record VALUES (7, 'g job 76', '1 0 1 81043693 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (4, 'lanes marks 0', '4d', 32819558475, false);
INSERT INTO headway.record VALUES (5, ' at 1', 'cron Asia/Tokyo 30 8 * * *
(4102529400000, ''morning'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":1,"topic":"morning","principal":"prog:gen.py@a","_meta":{"jobPriority":3,"serverTimestamp":4102444809335}}
izOS3SaTDgAZAAAACABpAA==', 32819558475, false);
INSERT INTO headway.record VALUES (5, ' at 2', 'cron UTC @yearly
(4133980800000, ''yearly'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"yearly","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444809366}}
gKyS3SaTDgAHAAAAAABYAA==', 32819558475, false);
INSERT INTO headway.record VALUES (7, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (10992461586117975948, 9034649039249312243), nothing)', 32819558475, false);
INSERT INTO headway.record VALUES (7, 'g job 77', '1 0 1 81043694 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g+ head', '10992461586117975948 0 2047', 32819558475, false);
INSERT INTO headway.record VALUES (7, 'g job 78', '1 0 1 81043695 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g queue prog:gen.py@a', '90', 32819558476, false);
INSERT INTO headway.record VALUES (6, 'g head', '0 0 0 0 0 0 0 0 1 0 0 0 0
ZVohYun2-96be-4724-b1af-42ccefe338d3', 32819559184, false);
INSERT INTO headway.record VALUES (8, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (5713244160132706212, 9781569032353392514), nothing)', 32819558476, false);
INSERT INTO headway.record VALUES (8, 'g+ head', '5713244160132706212 0 2047', 32819558476, false);
INSERT INTO headway.record VALUES (6, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (999495825057762785, 17082616540454583113), nothing)', 32819558477, false);
INSERT INTO headway.record VALUES (6, 'g+ head', '999495825057762785 0 2047', 32819558477, false);
INSERT INTO headway.record VALUES (7, 'g job 79', '1 0 1 81043696 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 80', '1 0 1 81043697 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 81', '1 0 1 81043698 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 82', '1 0 1 81043699 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 83', '1 0 1 81043700 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 84', '1 0 1 81043701 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 85', '1 0 1 81043702 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 86', '1 0 1 81043703 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 87', '1 0 1 81043704 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 88', '1 0 1 81043705 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g head', '90 100 10 40 0 0 0 0 4102444809478765 0 0 0 0
ZVohYp80-461a-400b-8268-1d8b6b787c5c', 32819559184, false);
INSERT INTO headway.record VALUES (8, 'g head', '0 0 0 0 0 0 0 0 0 0 0 0 0
ZVohYbjG-7dc0-476d-b8e8-31b4d26e5bb9', 32819559184, false);
INSERT INTO headway.record VALUES (7, 'g job 89', '1 0 1 81043706 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.record VALUES (7, 'g job 90', '1 0 1 81043707 86400000 4102444809478	prog:gen.py@a	t	8060401703760010266
', 32819559182, false);
INSERT INTO headway.revision VALUES (10, 8);
INSERT INTO headway.sender VALUES (0, '4afba1cd-f398-4adb-8c4d-2fbe4e6c135d', 1, NULL, '2100-01-01 00:00:06.330595+00', 0);
INSERT INTO headway.sender VALUES (0, '912dbbf3-1f77-4656-ba9f-4938ab254bdf', 1, NULL, '2100-01-01 00:00:06.386562+00', 0);
INSERT INTO headway.sender VALUES (0, 'a17a4098-f285-4c24-8532-f4efd0fd4a14', 1, NULL, '2100-01-01 00:00:06.412635+00', 0);
INSERT INTO headway.sender VALUES (0, 'f5443ff8-c466-4de6-b9fa-fd3fc7e83b73', 1, NULL, '2100-01-01 00:00:06.448262+00', 0);
INSERT INTO headway.sender VALUES (0, '1b0934d5-9062-4d08-8421-3cd0273d89f2', 1, NULL, '2100-01-01 00:00:06.495251+00', 0);
INSERT INTO headway.sender VALUES (0, '5f4e94bb-eb65-4e60-a0f8-b8246ce1496a', 1, NULL, '2100-01-01 00:00:06.550942+00', 0);
INSERT INTO headway.sender VALUES (0, '503db603-d0b8-4a3f-b074-7008d2a3590d', 1, NULL, '2100-01-01 00:00:06.567422+00', 0);
INSERT INTO headway.sender VALUES (0, '948973df-ba3b-4e37-9773-6148976d40f3', 1, NULL, '2100-01-01 00:00:06.593393+00', 0);
INSERT INTO headway.sender VALUES (0, 'ac732af8-4c43-4c63-9d2b-45a3d94a7346', 1, NULL, '2100-01-01 00:00:09.642859+00', 0);
INSERT INTO headway.sender VALUES (0, 'e3186ef6-0db1-4bea-9d41-783b3378b085', 1, NULL, '2100-01-01 00:00:09.715445+00', 0);
INSERT INTO headway.sender VALUES (0, '1a3ecbe7-8491-4789-946b-43cdd6831ba4', 1, NULL, '2100-01-01 00:01:34.426664+00', 0);
INSERT INTO headway.sender VALUES (0, '6a18868b-81ca-40bf-b1bc-23919cac359e', 1, NULL, '2100-01-01 00:01:37.686361+00', 0);
INSERT INTO headway.sender VALUES (0, '25b06a0a-6a75-4932-8bcd-00b6ce4d4752', 1, NULL, '2100-01-01 00:01:37.706991+00', 0);
INSERT INTO headway.sender VALUES (0, '43a5933a-9b90-4465-8561-44181cbb3f3c', 1, NULL, '2100-01-01 00:01:37.711693+00', 0);
INSERT INTO headway.sender VALUES (0, 'b41741ac-da5d-423e-97d6-7020133815a5', 1, NULL, '2100-01-01 00:01:37.725526+00', 0);
INSERT INTO headway.sender VALUES (0, '91f637e2-d05b-4ecc-8080-c6b7f489c980', 1, NULL, '2100-01-01 00:01:37.747068+00', 0);
INSERT INTO headway.sender VALUES (0, 'bbc02f46-f792-47bd-9fb8-b7569a1b2eed', 1, NULL, '2100-01-01 00:01:37.751787+00', 0);
INSERT INTO headway.sender VALUES (0, '55c134d2-d6a0-4149-b004-46b75ac7102a', 1, NULL, '2100-01-01 00:01:37.763572+00', 0);
INSERT INTO headway.sender VALUES (0, '6b235b14-34d2-4da7-a312-3124a14d6640', 1, NULL, '2100-01-01 00:01:37.772554+00', 0);
INSERT INTO headway.sender VALUES (0, '08c9bd05-91eb-4bdb-8d47-e4261d6c053f', 1, NULL, '2100-01-01 00:01:37.778591+00', 0);
INSERT INTO headway.sender VALUES (0, '38b61340-9d24-45e0-8a2b-07c8adf76110', 1, NULL, '2100-01-01 00:01:37.796678+00', 0);
INSERT INTO headway.session VALUES ('1bc81999-b645-420c-927a-931f583d699a', 'a', 20053, '2100-01-01 00:01:37.567282+00', '2100-01-01 00:01:47.626773+00');
INSERT INTO headway.value VALUES (3, 'value/lasting', '{"id":2,"v":1,"type":"message","data":2,"topic":"lasting","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444808689}}
vlaI3SaTDgAIAAAAEABZAA==
0');
SELECT pg_catalog.setval('headway.bus_number_seq', 11, true);
SELECT pg_catalog.setval('headway.inbox_number_seq', 7, true);
ALTER TABLE ONLY headway.bundle
    ADD CONSTRAINT bundle_pkey PRIMARY KEY (bus, number, part);
ALTER TABLE ONLY headway.bus
    ADD CONSTRAINT bus_pkey PRIMARY KEY (number, era);
ALTER TABLE ONLY headway.commit
    ADD CONSTRAINT commit_pkey PRIMARY KEY (bus, last);
ALTER TABLE ONLY headway.full_inbox
    ADD CONSTRAINT full_inbox_pkey PRIMARY KEY (bus, role);
ALTER TABLE ONLY headway.held
    ADD CONSTRAINT held_pkey PRIMARY KEY (bus, id);
ALTER TABLE ONLY headway.inbox_count
    ADD CONSTRAINT inbox_count_pkey PRIMARY KEY (bus, role);
ALTER TABLE ONLY headway.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (number);
ALTER TABLE ONLY headway.key
    ADD CONSTRAINT key_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.mail
    ADD CONSTRAINT mail_pkey PRIMARY KEY (recipient, sender, number);
ALTER TABLE ONLY headway.permission
    ADD CONSTRAINT permission_pkey PRIMARY KEY (role, bus);
ALTER TABLE ONLY headway.record
    ADD CONSTRAINT record_pkey PRIMARY KEY (bus, name, era);
ALTER TABLE ONLY headway.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (bus, name, era);
ALTER TABLE ONLY headway.session
    ADD CONSTRAINT session_pkey PRIMARY KEY (id);
ALTER TABLE ONLY headway.value
    ADD CONSTRAINT value_pkey PRIMARY KEY (bus, name);
CREATE INDEX bus_name_era_idx ON headway.bus USING btree (name, era);
CREATE INDEX bus_number_era_idx ON headway.bus USING btree (number, era) WHERE (NOT is_swept);
CREATE INDEX inbox_bus_due_number_idx ON headway.inbox USING btree (bus, due, number) WHERE ((refused IS NULL) AND (NOT is_ready));
CREATE INDEX inbox_bus_principal_due_number_idx ON headway.inbox USING btree (bus, principal, due, number) WHERE ((refused IS NULL) AND is_ready);
CREATE INDEX inbox_bus_principal_due_number_idx1 ON headway.inbox USING btree (bus, principal, due, number) WHERE ((refused IS NULL) AND (NOT is_ready));
CREATE INDEX inbox_bus_principal_topic_due_number_idx ON headway.inbox USING btree (bus, principal, topic COLLATE "C", due, number) WHERE ((refused IS NULL) AND is_ready);
CREATE INDEX inbox_bus_role_number_idx ON headway.inbox USING btree (bus, role, number);
CREATE INDEX inbox_refused_idx ON headway.inbox USING btree (refused) WHERE (refused IS NOT NULL);
CREATE INDEX key_expires_idx ON headway.key USING btree (expires);
CREATE INDEX record_bus_idx ON headway.record USING btree (bus) WHERE (strpos(name, ' '::text) = 0);
CREATE INDEX record_era_idx ON headway.record USING btree (era) WHERE is_deleted;
CREATE INDEX session_expires_idx ON headway.session USING btree (expires);
REVOKE ALL ON FUNCTION headway.allow(role name, bus text, may_name_principal boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION headway.disallow(role name, bus text) FROM PUBLIC;
REVOKE ALL ON FUNCTION headway.publish(bus text, topic text, data jsonb, type text, principal text, at timestamp with time zone) FROM PUBLIC;
REVOKE ALL ON FUNCTION headway.publish_with_priority(bus text, topic text, data jsonb, priority numeric, type text, principal text, at timestamp with time zone) FROM PUBLIC;
GRANT SELECT ON TABLE headway.revision TO PUBLIC;
