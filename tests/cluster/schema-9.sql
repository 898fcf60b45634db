-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.5.0 wrote. Every later headwayd must open it; never edit it.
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
              substr(all_facts, fact_at, 16 * layout[i + 1]::int));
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
    RETURN (NOT (current_setting('headway.waits'::text, true) IS DISTINCT FROM 'on'::text));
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
    WHERE number = log AND era = b.era;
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
        WHERE bus = b.number AND role = who AND (bus, role, number) > (b.number, who, c.after) ORDER BY number LIMIT slice) i;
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
        who := least((SELECT min(role) FROM headway.inbox WHERE bus = b.number AND role > who),
                     (SELECT min(role) FROM headway.inbox_count WHERE bus = b.number AND role > who),
                     (SELECT min(role) FROM headway.full_inbox WHERE bus = b.number AND role > who));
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
CREATE FUNCTION headway.say(kind text, id bigint, number bigint, text text DEFAULT NULL::text, data text DEFAULT NULL::text) RETURNS headway.answer
    LANGUAGE sql STABLE
    RETURN ROW(kind, id, number, text, convert_to(data, 'UTF8'::name), NULL::bytea)::headway.answer;
CREATE FUNCTION headway.describe(b headway.bus) RETURNS headway.answer
    LANGUAGE sql STABLE
    RETURN headway.say('bus'::text, (b).last, (b).first, concat_ws(' '::text, (b).state, (b).epochs[1], (b).start, ((b).total - (b).first_total), (b).first_time, (b).options));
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
      SELECT greatest(seen, max(last)) INTO seen FROM headway.bus WHERE name = bus_name;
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
    RETURN (date_part('epoch'::text, now()) * (8)::double precision);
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
  UPDATE headway.inbox SET is_ready = true WHERE ready AND number = ANY (ARRAY(
    SELECT number FROM headway.inbox WHERE bus = log AND refused IS NULL AND NOT is_ready AND due <= now()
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
      UPDATE headway.inbox SET due = 'infinity' WHERE number = r.number;
      CONTINUE;
    ELSIF ready THEN
      IF skipped ? (who || ' ') THEN
        r := headway.find_passing_row(log, who, skipped);
      END IF;
      OPEN rows FOR SELECT * FROM (
        SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
          AND (due, number) >= (r.due, r.number) ORDER BY due, number LIMIT 4096) i WHERE NOT skipped ? (who || ' ' || topic);
    ELSE
      OPEN rows FOR SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND NOT is_ready AND principal = who COLLATE "C"
        ORDER BY due, number LIMIT 256;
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
    RETURN NEXT headway.say('newest', (SELECT max(number) FROM headway.inbox), 0);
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
    (SELECT refused IS NULL FROM headway.inbox i WHERE i.number = j.number)) IS NOT TRUE);
END $$;
CREATE FUNCTION headway.has_jobs(b headway.bus) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN EXISTS (SELECT FROM headway.record WHERE bus = b.number AND name <> '* floor' AND NOT is_deleted)
    OR EXISTS (SELECT FROM headway.held WHERE bus = b.number)
    OR EXISTS (SELECT FROM headway.inbox WHERE bus = b.number AND refused IS NULL AND is_ready)
    OR EXISTS (SELECT FROM headway.inbox WHERE bus = b.number AND refused IS NULL AND NOT is_ready)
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
CREATE FUNCTION headway.is_connected(s headway.session) RETURNS boolean
    LANGUAGE sql
    RETURN (((s).pid = pg_backend_pid()) OR (NOT pg_try_advisory_xact_lock_shared(hashtextextended((s).id, (0)::bigint))));
CREATE FUNCTION headway.is_alive(s headway.session) RETURNS boolean
    LANGUAGE sql
    RETURN (((s).expires > now()) AND headway.is_connected(s));
CREATE FUNCTION headway.option(options text, name text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    RETURN (split_part(split_part(options, ((' '::text || name) || '='::text), 2), ' '::text, 1))::bigint;
CREATE FUNCTION headway.refuses(options text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (strpos(options, ' when-full=1'::text) > 0);
CREATE FUNCTION headway.is_behind(b headway.bus) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (((b).state = 'open'::text) AND (NOT headway.refuses((b).options)) AND (((b).total - (b).hold_total) > (headway.option((b).options, 'keep-bytes'::text) + GREATEST(headway.option((b).options, 'keep-bytes'::text), (16777216)::bigint))));
CREATE FUNCTION headway.is_leader(b headway.bus, term text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN COALESCE((CASE (b).state WHEN 'open'::text THEN (b).term WHEN 'importing'::text THEN (b).sender ELSE NULL::text END = term), false);
CREATE FUNCTION headway.is_old() RETURNS boolean
    LANGUAGE sql STABLE
    RETURN (current_setting('headway.leads'::text, true) IS DISTINCT FROM 'on'::text);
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
      SELECT * INTO b FROM headway.bus WHERE number = b.number AND era >= b.era AND state = 'open' FOR UPDATE SKIP LOCKED;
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
    RETURN ((256 + octet_length(topic)) + octet_length(data));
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
    DELETE FROM headway.inbox WHERE number = ANY (published);
  END IF;
  FOR j IN SELECT substr(key, 14)::bigint AS number, value FROM jsonb_each_text(records)
           WHERE key LIKE 'group/ inbox %' AND value IS NOT NULL LOOP
    UPDATE headway.inbox SET refused = now(), reason = j.value WHERE number = j.number;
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
  DELETE FROM headway.value WHERE bus = log AND name = ANY (ARRAY(SELECT jsonb_object_keys(records)));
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
      SELECT * INTO b FROM headway.bus WHERE name = target.key ORDER BY number DESC LIMIT 1;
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
  WHERE number = b.number AND era = b.era;
  ASSERT FOUND;
  RETURN headway.describe(b);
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
      AND NOT EXISTS (SELECT FROM headway.inbox WHERE bus = o.number);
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
  WHERE number = ANY (ARRAY(
    SELECT i.number FROM headway.list_inboxes() l,
    LATERAL (SELECT coalesce((SELECT state FROM headway.bus WHERE number = l.log ORDER BY era DESC LIMIT 1), 'closed') AS state OFFSET 0) b,
    LATERAL (SELECT number FROM headway.inbox WHERE b.state = 'closed' AND bus = l.log AND refused IS NULL AND is_ready UNION ALL
             SELECT number FROM headway.inbox WHERE b.state = 'closed' AND bus = l.log AND refused IS NULL AND NOT is_ready) i
    LIMIT 1024));
  IF NOT FOUND THEN
    DELETE FROM headway.inbox WHERE number = ANY (ARRAY(
      SELECT number FROM headway.inbox WHERE refused < now() - interval '7 days' LIMIT 1024));
  END IF;
  IF FOUND OR NOT pg_try_advisory_xact_lock(hashtext('headway inbox')) THEN
    RETURN FOUND;
  END IF;
  SELECT n.bus, role, n.total[4] - headway.option(b.options, 'keep-bytes') AS excess INTO c
  FROM headway.list_buses() b JOIN headway.inbox_count n ON n.bus = b.number WHERE n.total[4] > headway.option(b.options, 'keep-bytes');
  IF NOT FOUND THEN
    RETURN false;
  END IF;
  WITH deleted AS (DELETE FROM headway.inbox WHERE number = ANY (ARRAY(
    SELECT number FROM (SELECT number, sum(headway.measure_row(topic, data)) OVER (ORDER BY number) AS bytes FROM headway.inbox
                        WHERE bus = c.bus AND role = c.role AND refused IS NOT NULL ORDER BY number LIMIT 4096) oldest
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
    RETURN 5;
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
    facts bytea
)
WITH (toast_tuple_target='8160');
ALTER TABLE ONLY headway.commit ALTER COLUMN envelopes SET STORAGE EXTERNAL;
ALTER TABLE ONLY headway.commit ALTER COLUMN facts SET STORAGE EXTERNAL;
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
INSERT INTO headway.bundle VALUES (1, 6, 6, '{"group/g job 1":"1 0 1 2130280073 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 2":"1 0 1 2130280074 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 3":"1 0 1 2130280075 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 4":"1 0 1 2130280076 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 5":"1 0 1 2130280077 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 6":"1 0 1 2130280078 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 7":"1 0 1 2130280079 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n","group/g job 8":"1 0 1 2130280080 86400000 4102444808242\tprog:gen.py@a\tt\t1430643055396675645\n"}');
INSERT INTO headway.bundle VALUES (1, 6, 7, '{"group/g job 1":null}');
INSERT INTO headway.bundle VALUES (1, 6, 8, '{"group/g job 2":null}');
INSERT INTO headway.bundle VALUES (1, 6, 9, '{"group/g job 3":null}');
INSERT INTO headway.bundle VALUES (1, 6, 10, '{"group/g job 4":null}');
INSERT INTO headway.bundle VALUES (1, 6, 11, '{"group/g job 5":null}');
INSERT INTO headway.bundle VALUES (1, 6, 14, '{"group/g job 8":null}');
INSERT INTO headway.bundle VALUES (1, 6, 17, '{"group/g job 7":null}');
INSERT INTO headway.bundle VALUES (7, 4, 4, '{"group/g job 1":"1 0 1 1827476939 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 10":"1 0 1 1827476948 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 11":"1 0 1 1827476949 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 12":"1 0 1 1827476950 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 13":"1 0 1 1827476951 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 14":"1 0 1 1827476952 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 15":"1 0 1 1827476953 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 16":"1 0 1 1827476954 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 17":"1 0 1 1827476955 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 18":"1 0 1 1827476956 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 19":"1 0 1 1827476957 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 2":"1 0 1 1827476940 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 20":"1 0 1 1827476958 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 21":"1 0 1 1827476959 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 22":"1 0 1 1827476960 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 23":"1 0 1 1827476961 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 24":"1 0 1 1827476962 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 25":"1 0 1 1827476963 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 26":"1 0 1 1827476964 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 27":"1 0 1 1827476965 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 28":"1 0 1 1827476966 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 29":"1 0 1 1827476967 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 3":"1 0 1 1827476941 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 30":"1 0 1 1827476968 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 31":"1 0 1 1827476969 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 32":"1 0 1 1827476970 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 33":"1 0 1 1827476971 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 34":"1 0 1 1827476972 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 35":"1 0 1 1827476973 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 36":"1 0 1 1827476974 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 37":"1 0 1 1827476975 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 38":"1 0 1 1827476976 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 39":"1 0 1 1827476977 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 4":"1 0 1 1827476942 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 40":"1 0 1 1827476978 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 41":"1 0 1 1827476979 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 42":"1 0 1 1827476980 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 43":"1 0 1 1827476981 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 44":"1 0 1 1827476982 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 45":"1 0 1 1827476983 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 46":"1 0 1 1827476984 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 47":"1 0 1 1827476985 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 48":"1 0 1 1827476986 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 49":"1 0 1 1827476987 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 5":"1 0 1 1827476943 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 50":"1 0 1 1827476988 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 51":"1 0 1 1827476989 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 52":"1 0 1 1827476990 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 53":"1 0 1 1827476991 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 54":"1 0 1 1827476992 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 55":"1 0 1 1827476993 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 56":"1 0 1 1827476994 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 57":"1 0 1 1827476995 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 58":"1 0 1 1827476996 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 59":"1 0 1 1827476997 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 6":"1 0 1 1827476944 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 60":"1 0 1 1827476998 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 61":"1 0 1 1827476999 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 62":"1 0 1 1827477000 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 63":"1 0 1 1827477001 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 64":"1 0 1 1827477002 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 65":"1 0 1 1827477003 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 66":"1 0 1 1827477004 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 67":"1 0 1 1827477005 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 68":"1 0 1 1827477006 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 69":"1 0 1 1827477007 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 7":"1 0 1 1827476945 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 70":"1 0 1 1827477008 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 71":"1 0 1 1827477009 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 72":"1 0 1 1827477010 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 73":"1 0 1 1827477011 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 74":"1 0 1 1827477012 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 75":"1 0 1 1827477013 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 76":"1 0 1 1827477014 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 77":"1 0 1 1827477015 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 78":"1 0 1 1827477016 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 79":"1 0 1 1827477017 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 8":"1 0 1 1827476946 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 80":"1 0 1 1827477018 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 81":"1 0 1 1827477019 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 82":"1 0 1 1827477020 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 83":"1 0 1 1827477021 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 84":"1 0 1 1827477022 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 85":"1 0 1 1827477023 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 86":"1 0 1 1827477024 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 87":"1 0 1 1827477025 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 88":"1 0 1 1827477026 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 89":"1 0 1 1827477027 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 9":"1 0 1 1827476947 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n","group/g job 90":"1 0 1 1827477028 86400000 4102444811579\tprog:gen.py@a\tt\t1430643055396675683\n"}');
INSERT INTO headway.bundle VALUES (7, 4, 5, '{"group/g job 1":null,"group/g job 10":null,"group/g job 11":null,"group/g job 12":null,"group/g job 13":null,"group/g job 14":null,"group/g job 15":null,"group/g job 16":null,"group/g job 17":null,"group/g job 18":null,"group/g job 19":null,"group/g job 2":null,"group/g job 20":null,"group/g job 21":null,"group/g job 22":null,"group/g job 23":null,"group/g job 24":null,"group/g job 25":null,"group/g job 26":null,"group/g job 27":null,"group/g job 28":null,"group/g job 29":null,"group/g job 3":null,"group/g job 30":null,"group/g job 31":null,"group/g job 32":null,"group/g job 33":null,"group/g job 34":null,"group/g job 35":null,"group/g job 36":null,"group/g job 37":null,"group/g job 38":null,"group/g job 39":null,"group/g job 4":null,"group/g job 40":null,"group/g job 5":null,"group/g job 6":null,"group/g job 7":null,"group/g job 8":null,"group/g job 9":null}');
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'states', 'open', '{8d9a0e2b-0869-4465-9c98-0b4d08a3664d}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 13, 0, 1607, 4102444807957502, 'a', '6e929375-7af8-46b8-b54d-c49f9e6858f9', 13, 12, 1048576, '2100-01-01 00:00:08.233214+00', '59660781-9b76-49a9-b209-19d9711bfb5a', '575d536c-ccf3-4225-9850-6c056c1d7538', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 1)', 32819558466, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'topics', 'open', '{bbfb63e5-10bd-4051-8f05-35ea0fd15261}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 15, 0, 1869, 4102444808933861, 'a', '25b0e023-3429-4f61-9489-faba0766a378', 15, 14, 1048576, '2100-01-01 00:00:09.161223+00', '59660781-9b76-49a9-b209-19d9711bfb5a', '277a89fe-2310-4732-9b4e-cb281bfc26ca', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 1)', 32819558477, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (3, 'timed', 'open', '{8d62e031-94a6-4192-b4b2-732ea76c4e8e}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0', 0, 1, 2, 0, 247, 4102444809690589, 'a', 'd5538040-e28d-44cd-8a4b-cc00f0f535c5', 2, 1, 1048576, '2100-01-01 00:00:09.750949+00', '59660781-9b76-49a9-b209-19d9711bfb5a', 'ce67f38d-8622-485c-9e52-9ba60bc6c4fa', true, NULL, NULL, NULL, 32819558478, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (4, 'urgent', 'open', '{520e4254-dca9-4ae5-89e3-724b3910c075}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 9, 0, 1221, 4102444810043328, 'a', 'e73f92be-ffad-438b-a37c-5016311a287b', 9, 8, 1048576, '2100-01-01 00:00:10.07302+00', '59660781-9b76-49a9-b209-19d9711bfb5a', 'd62e7b4d-55be-4940-833b-d07fcc313b07', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 2)', 32819558482, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (5, 'calendar', 'open', '{6523a11d-8d4d-437c-8705-9550875eae75}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:10.671795+00', '59660781-9b76-49a9-b209-19d9711bfb5a', '391dc8ec-f341-440b-8b35-be39945eb66b', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558485, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (6, 'inbox', 'open', '{d57ca5f9-2f0b-4079-b1a4-1951223bfd46}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:10.96081+00', '59660781-9b76-49a9-b209-19d9711bfb5a', 'cc4d911d-72d6-45b5-badc-3b8073bc228a', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558488, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (7, 'bundled', 'open', '{ba85b65b-3161-4248-bd0f-dd91ea7cc314}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 100, 0, 12590, 4102444811063959, 'a', '7944cf9d-6011-4bba-8ffc-75162d0362de', 1, 0, 1048576, '2100-01-01 00:00:11.075599+00', '59660781-9b76-49a9-b209-19d9711bfb5a', '823f2872-da6a-40fc-87ba-eb5d72f05ece', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 32)', 32819558489, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (8, 'ranked', 'open', '{9465b3ac-26d5-4316-a418-f6e8f200d845}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:12.658019+00', '59660781-9b76-49a9-b209-19d9711bfb5a', '562881b2-71e1-4394-8b6f-c201be9c61ba', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558501, false);
INSERT INTO headway.commit VALUES (1, 1, 1, 4102444807957502, 3202370649, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373935377d7d0a', '\xfe2b7ddd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 2, 1, 4102444807991071, 1254829691, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830373939317d7d0a', '\x1faf7ddd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 3, 1, 4102444808022860, 3022376390, 123, 369, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383032327d7d0a', '\x4c2b7edd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 4, 1, 4102444808034179, 244220110, 123, 492, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383033347d7d0a', '\x83577edd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 5, 1, 4102444808053774, 2603465831, 123, 615, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383035337d7d0a', '\x0ea47edd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 6, 1, 4102444808070819, 3097065708, 123, 738, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383037307d7d0a', '\xa3e67edd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 7, 1, 4102444808093416, 2886315414, 123, 861, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383039337d7d0a', '\xe83e7fdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 8, 1, 4102444808110863, 1694432971, 123, 984, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383131307d7d0a', '\x0f837fdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 9, 1, 4102444808134327, 3967665590, 123, 1107, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383133347d7d0a', '\xb7de7fdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 10, 1, 4102444808149870, 1796307176, 125, 1232, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383134397d7d0a', '\x6e1b80dd26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 11, 1, 4102444808170851, 1268001735, 125, 1357, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383137307d7d0a', '\x636d80dd26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 12, 1, 4102444808182312, 572308527, 125, 1482, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383138327d7d0a', '\x289a80dd26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 13, 1, 4102444808229407, 3169905026, 125, 1607, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383232397d7d0a', '\x1f5281dd26930e000300000000005300');
INSERT INTO headway.commit VALUES (2, 1, 1, 4102444808933861, 2708844162, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830383933337d7d0a', '\xe5118cdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 2, 1, 4102444809007664, 1272193595, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393030377d7d0a', '\x30328ddd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 3, 1, 4102444809045691, 344650293, 124, 370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393034357d7d0a', '\xbbc68ddd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 4, 1, 4102444809113003, 1309684158, 124, 494, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393131337d7d0a', '\xabcd8edd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 5, 1, 4102444809157434, 2467811177, 124, 618, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393135377d7d0a', '\x3a7b8fdd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 6, 1, 4102444809170347, 2900988468, 127, 745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393137307d7d0a', '\xabad8fdd26930e000600000000005700');
INSERT INTO headway.commit VALUES (2, 7, 1, 4102444809189322, 2866220527, 124, 869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393138397d7d0a', '\xcaf78fdd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 8, 1, 4102444809218349, 3476885039, 127, 996, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393231387d7d0a', '\x2d6990dd26930e000600000000005700');
INSERT INTO headway.commit VALUES (2, 9, 1, 4102444809230459, 3528427963, 126, 1122, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393233307d7d0a', '\x7b9890dd26930e000500000000005600');
INSERT INTO headway.commit VALUES (2, 10, 1, 4102444809237920, 1593202276, 124, 1246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393233377d7d0a', '\xa0b590dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 11, 1, 4102444809590715, 3533754594, 124, 1370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393539307d7d0a', '\xbb1796dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 12, 1, 4102444809610619, 641534059, 127, 1497, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393631307d7d0a', '\x7b6596dd26930e000500000000005600');
INSERT INTO headway.commit VALUES (2, 13, 1, 4102444809622373, 3961581863, 124, 1621, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393632327d7d0a', '\x659396dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 14, 1, 4102444809640460, 1801935449, 124, 1745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393634307d7d0a', '\x0cda96dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 15, 1, 4102444809661715, 3517158658, 124, 1869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393636317d7d0a', '\x132d97dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (3, 1, 1, 4102444809690589, 1731516251, 118, 118, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226b65796564222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393639307d7d0a', '\xdd9d97dd26930e000600000000004e00');
INSERT INTO headway.commit VALUES (3, 2, 1, 4102444809717252, 2630906328, 129, 247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226c617374696e67222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830393731377d7d0a', '\x040698dd26930e000800000010005900');
INSERT INTO headway.commit VALUES (4, 1, 1, 4102444810043328, 2209352462, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343831303034337d7d0a', '\xc0ff9cdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (4, 2, 1, 4102444810060713, 2953741191, 141, 264, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a2d392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a2d392c2273657276657254696d657374616d70223a343130323434343831303036307d7d0a', '\xa9439ddd26930e001500000008006400');
INSERT INTO headway.commit VALUES (4, 3, 1, 4102444810078374, 3542907320, 139, 403, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343831303037387d7d0a', '\xa6889ddd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 4, 1, 4102444810150439, 1765690939, 139, 542, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a392c2273657276657254696d657374616d70223a343130323434343831303135307d7d0a', '\x27a29edd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 5, 1, 4102444810162581, 1351686479, 139, 681, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343831303136327d7d0a', '\x95d19edd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 6, 1, 4102444810175959, 3244342198, 139, 820, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343831303137357d7d0a', '\xd7059fdd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 7, 1, 4102444810182865, 771333935, 139, 959, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a322c2273657276657254696d657374616d70223a343130323434343831303138327d7d0a', '\xd1209fdd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 8, 1, 4102444810197262, 1523754770, 139, 1098, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343831303139377d7d0a', '\x0e599fdd26930e001300000008006300');
INSERT INTO headway.commit VALUES (4, 9, 1, 4102444810205097, 577749342, 123, 1221, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343831303230357d7d0a', '\xa9779fdd26930e000200000000005300');
INSERT INTO headway.commit VALUES (7, 100, 100, 4102444811063959, 2283355502, 12590, 12590, '\x28b52ffd60662f9d0800824d271c7037ed28e221cc1aa14650085340023e806637d94d46c35ffdd71301ffffffffffeeeeeeeeeeddddddddddccccccccccbbbbbbbbbbaaaaaaaaaa9999999999888888888877777777f7debc9a78008b45b271e7aa8ac6a931759c95a0230d200881a0c414c6ce420781153b020915604005533820ca8c151c95068684282bb6ccd820a9c33aeb10ac182a9c24418719432ab1ac9c318415c31821992265a821f8fd7fd6c033521e124810f8ff5f41e011fc0182318e31c631c6388e318e618c638c718c611c638c638c718c711c6318c718e318633cc618c718e318631cc7188731c631c638c6313ebc4db0368bb309c666f135c1d62cae26989a6df134c9d2bcf7deefbdd70d1357ea9369c501686a', '\x9792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0002000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e0003000000000053009792acdd26930e000300000000005300');


INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (1, 6, 'postgres', 'sql:postgres', 'deep', 'message', '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]', 'infinity', true, 660, '2100-01-01 00:00:10.96081+00', 'invalid_json: data: expected at most 128 levels of nesting at byte 128, found ''[''', '887', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (2, 6, 'postgres', 'sql:postgres', 'first', 'message', '"é"', 'infinity', true, 925, NULL, NULL, '929', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (3, 6, 'postgres', 'shop', 'second', 'order', '{"a": 2}', 'infinity', true, 1195, NULL, NULL, '929', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (4, 6, 'postgres', 'sql:postgres', 'later', 'message', '3', '2100-10-28 00:00:13.957227+00', false, 1457, NULL, NULL, '929', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (5, 8, 'postgres', 'sql:postgres', 't', 'message', '-9', 'infinity', true, 259, NULL, NULL, '929', -9);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (6, 8, 'postgres', 'sql:postgres', 't', 'message', '0', 'infinity', true, 517, NULL, NULL, '929', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (7, 8, 'postgres', 'sql:postgres', 't', 'message', '5', 'infinity', true, 775, NULL, NULL, '929', 5);
INSERT INTO headway.inbox_count VALUES (6, 'postgres', '{0,0,1,660}', 0, '{0,0,0,0}');
INSERT INTO headway.key VALUES (3, 'order/8 shop', 1, 4102444809690610, 'e9ee1122c1c22226', '2100-01-01 00:10:09.690731+00');


INSERT INTO headway.record VALUES (1, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 3>, ''retry-ms'': <uint32 0>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (11892924070044365622, 9903426226702455603), nothing)', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'g+ head', '11892924070044365622 0 2047', 32819558463, false);
INSERT INTO headway.record VALUES (1, 'late', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''now''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 12, ''uid:0'', (3164064745674200185, 12723216974158342188), nothing)', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'late+ head', '3164064745674200185 0 2047', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'late head', '12 13 1 0 0 0 0 0 0 0 0 0 0
8d9a0e2b-0869-4465-9c98-0b4d08a3664d', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'g queue prog:gen.py@a', '8', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'late queue prog:gen.py@a', '0', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'g result 4102444808286194', '2	1	4102444807991	prog:gen.py@a	t
{"\u00e9": [1, "two"]}', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'g job 3', '3 0 1 2130280075 0 4102444808305	Traceback:in work()
broken "é"
line 2', 32819558466, false);
INSERT INTO headway.record VALUES (1, 'g job 4', '2 0 1 2130280076 0 4102531208322
later', 32819558467, false);
INSERT INTO headway.record VALUES (2, 'g queue a', '2', 32819558472, false);
INSERT INTO headway.record VALUES (1, 'g result 4102444808421741', '5	2	4102444808053+first	prog:gen.py@a	t
5', 32819558467, false);
INSERT INTO headway.record VALUES (1, 'g job 8', '0 0 1 2130280082 0 4102444808765
once', 32819558470, false);
INSERT INTO headway.record VALUES (1, 'g head', '8 13 4 3 0 0 0 0 4102444808765678 1 0 0 0
8d9a0e2b-0869-4465-9c98-0b4d08a3664d', 32819558470, false);
INSERT INTO headway.record VALUES (1, 'g job 7', '1 8 1 2130280079 86400000 4102444808242	prog:gen.py@a	t	1430643055396675645
', 32819558470, false);
INSERT INTO headway.record VALUES (1, 'g marks 0', '10c', 32819558470, false);
INSERT INTO headway.record VALUES (2, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <true>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (1771365629933954097, 3122491554524592258), nothing)', 32819558471, false);
INSERT INTO headway.record VALUES (2, 'g+ head', '1771365629933954097 0 2047', 32819558471, false);
INSERT INTO headway.record VALUES (2, 'g head', '6 15 7 7 0 0 0 0 4102444809559740 0 0 0 0
bbfb63e5-10bd-4051-8f05-35ea0fd15261', 32819558479, false);
INSERT INTO headway.record VALUES (2, 'g job 2', '1 0 1 2000589046 86400000 4102444809033	prog:gen.py@a	a	1430643055396675660
', 32819558472, false);
INSERT INTO headway.record VALUES (2, 'g queue  x', '', 32819558473, true);
INSERT INTO headway.record VALUES (2, 'g queue b', '10', 32819558476, false);
INSERT INTO headway.record VALUES (2, 'g queue * 7', '5', 32819558476, false);
INSERT INTO headway.record VALUES (2, 'g queue * all', '9', 32819558476, false);
INSERT INTO headway.record VALUES (2, 'g queue t9500', '6', 32819558476, false);
INSERT INTO headway.record VALUES (2, 'g queue c', '0', 32819558477, false);
INSERT INTO headway.record VALUES (3, ' at 1', '(4102531209734, ''once'', false, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":"\u00e9","topic":"once","principal":"shop","_meta":{"serverTimestamp":4102444809734}}
10iY3SaTDgAMAAAAAABNAA==', 32819558478, false);
INSERT INTO headway.record VALUES (3, ' at 2', '(4102531210765, ''named'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"named","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444809765}}
6cKY3SaTDgAGAAAAEABXAA==', 32819558478, false);
INSERT INTO headway.record VALUES (3, ' at 3', '86400000 (4102531211789, ''daily'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":3,"topic":"daily","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444809789}}
ESKZ3SaTDgAGAAAAAABXAA==', 32819558478, false);
INSERT INTO headway.record VALUES (4, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (13669640070077759499, 917317458790385285), nothing)', 32819558480, false);
INSERT INTO headway.record VALUES (4, 'lanes', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (7424026329009606422, 16288412389129759025), nothing)', 32819558480, false);
INSERT INTO headway.record VALUES (4, 'lanes+ head', '7424026329009606422 0 2047', 32819558480, false);
INSERT INTO headway.record VALUES (4, 'lanes queue a', '0', 32819558481, false);
INSERT INTO headway.record VALUES (4, 'lanes queue b', '1', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'lanes head', '0 9 8 1 0 0 0 0 4102444810572472 0 0 0 0
520e4254-dca9-4ae5-89e3-724b3910c075', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g queue prog:gen.py@a', '0', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g head', '0 9 5 2 0 0 0 0 4102444810598379 0 0 0 0
520e4254-dca9-4ae5-89e3-724b3910c075', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g+ head', '13669640070077759499 1 2047', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g marks 0', '4d2c', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'lanes marks 0', '4d', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g job 5', '1 0 1 4029525959 86400000 4102444810598	prog:gen.py@a	a	1430643055396675676
', 32819558485, false);
INSERT INTO headway.record VALUES (4, 'g job 3', '2 32 0 4029525958 0 4102531210606
busy', 32819558485, false);
INSERT INTO headway.record VALUES (5, ' at 1', 'cron Asia/Tokyo 30 8 * * *
(4102529400000, ''morning'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":1,"topic":"morning","principal":"prog:gen.py@a","_meta":{"jobPriority":3,"serverTimestamp":4102444810652}}
5Eum3SaTDgAZAAAACABpAA==', 32819558485, false);
INSERT INTO headway.record VALUES (5, ' at 2', 'cron UTC @yearly
(4133980800000, ''yearly'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"yearly","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444810697}}
cPum3SaTDgAHAAAAAABYAA==', 32819558486, false);
INSERT INTO headway.record VALUES (7, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (8954052838423575150, 12435680692684815130), nothing)', 32819558488, false);
INSERT INTO headway.record VALUES (7, 'g+ head', '8954052838423575150 0 2047', 32819558488, false);
INSERT INTO headway.record VALUES (7, 'g queue prog:gen.py@a', '90', 32819558493, false);
INSERT INTO headway.record VALUES (7, 'g head', '90 100 10 40 0 0 0 0 4102444811579921 0 0 0 0
ba85b65b-3161-4248-bd0f-dd91ea7cc314', 32819558501, false);
INSERT INTO headway.record VALUES (8, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (2143745021322616864, 5152966631364943957), nothing)', 32819558501, false);
INSERT INTO headway.record VALUES (8, 'g head', '0 0 0 0 0 0 0 0 0 0 0 0 0
9465b3ac-26d5-4316-a418-f6e8f200d845', 32819558501, false);
INSERT INTO headway.record VALUES (8, 'g+ head', '2143745021322616864 0 2047', 32819558501, false);
INSERT INTO headway.revision VALUES (9, 6);
INSERT INTO headway.sender VALUES (0, '6e929375-7af8-46b8-b54d-c49f9e6858f9', 1, NULL, '2100-01-01 00:00:07.845433+00', 0);
INSERT INTO headway.sender VALUES (0, '25b0e023-3429-4f61-9489-faba0766a378', 1, NULL, '2100-01-01 00:00:08.842773+00', 0);
INSERT INTO headway.sender VALUES (0, 'd5538040-e28d-44cd-8a4b-cc00f0f535c5', 1, NULL, '2100-01-01 00:00:09.674439+00', 0);
INSERT INTO headway.sender VALUES (0, 'e73f92be-ffad-438b-a37c-5016311a287b', 1, NULL, '2100-01-01 00:00:09.937336+00', 0);
INSERT INTO headway.sender VALUES (0, 'd9f6126d-0986-494e-ba3d-ff7bdc49559f', 1, NULL, '2100-01-01 00:00:10.643179+00', 0);
INSERT INTO headway.sender VALUES (0, 'e0b3f91a-fb14-47a4-a027-aa8becf8de6d', 1, NULL, '2100-01-01 00:00:10.728244+00', 0);
INSERT INTO headway.sender VALUES (0, '7944cf9d-6011-4bba-8ffc-75162d0362de', 1, NULL, '2100-01-01 00:00:11.01867+00', 0);
INSERT INTO headway.sender VALUES (0, '236c4c5a-478d-4c74-8448-e09025e09908', 1, NULL, '2100-01-01 00:00:12.612705+00', 0);
INSERT INTO headway.session VALUES ('59660781-9b76-49a9-b209-19d9711bfb5a', 'a', 20107, '2100-01-01 00:00:07.014657+00', '2100-01-01 00:00:22.063915+00');
INSERT INTO headway.value VALUES (3, 'value/lasting', '{"id":2,"v":1,"type":"message","data":2,"topic":"lasting","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444809717}}
BAaY3SaTDgAIAAAAEABZAA==
0');
SELECT pg_catalog.setval('headway.bus_number_seq', 8, true);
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
