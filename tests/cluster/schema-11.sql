-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.10.0 wrote. Every later headwayd must open it; never edit it.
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
  -- A headwayd before 0.3 must not append to this bus. It is told that the bus has left, because an
  -- error would make it drop its connection for all buses.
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
  -- headwayd sends the notification after the commit; see query.c. Earlier versions rely on the
  -- pg_notify() below.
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
  -- A session from before a crash of this machine is no twin, because it has had no heartbeat since this
  -- one began.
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
    is_swept boolean DEFAULT false NOT NULL,
    alarm timestamp with time zone,
    last_used timestamp with time zone,
    has_expired boolean DEFAULT false NOT NULL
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
  -- The database may have lost uses along with the events.
  b.last_used := NULL;
  PERFORM pg_notify('headway', b.name);
  RETURN b;
END $$;
CREATE FUNCTION headway.begin_session(session text, node text, former text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  -- The server warns if a process ends after end_sessions() has found it and before it is signalled.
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
  b.last_used := NULL;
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
  -- A bus with a group has `hold` set, so its records are not scanned. That scan would pass all the
  -- deleted ones.
  b.has_records := b.hold IS NULL AND EXISTS (SELECT FROM headway.record WHERE bus = log AND name <> '* floor' AND NOT is_deleted);
  IF b IS DISTINCT FROM former OR b.state = 'importing' THEN
    UPDATE headway.bus SET hold = b.hold, hold_total = b.hold_total, backlogs = b.backlogs,
                           has_records = b.has_records, touched = now(), era = headway.era(), alarm = NULL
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
  -- An inbox that is nearly full is marked too, or measure_inbox() would sum its rows for each refused
  -- publish.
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
  buses headway.bus[] := ARRAY(SELECT b FROM headway.list_counted_buses() b WHERE state = 'open');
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
  is_implicit boolean := starts_with(wanted, 'implicit ');
BEGIN
  wanted := CASE WHEN is_implicit THEN substr(wanted, 10) ELSE wanted END;
  PERFORM headway.refuse_late(sender_name, step);
  PERFORM pg_advisory_xact_lock(hashtext('headway'), hashtext(bus_name));
  own := headway.find(bus_name, epoch);
  -- Ids continue across the buses of one name. So a swept bus with higher ids shows that the caller's
  -- bus was closed, and not lost.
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
      -- A publish brings an expired bus back with its options, which its application will ask for again.
      wanted := coalesce((SELECT (array_agg(CASE WHEN has_expired THEN options END ORDER BY last DESC, number DESC))[1]
                          FROM headway.bus WHERE is_implicit AND name = bus_name), wanted);
      -- The option `origin` is kept only if no earlier bus of this name is known.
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
  ELSIF purpose = 'create' THEN
    b.last_used := NULL;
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
  -- The number of the last mail from each sender, whose mail commits in order. A scan that starts after
  -- that number does not have to pass the deleted rows.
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
CREATE FUNCTION headway.expiry_clock() RETURNS timestamp with time zone
    LANGUAGE sql STABLE
    AS $$
  SELECT least(now(), looked + interval '2 min') - outages FROM headway.expiry
$$;
CREATE FUNCTION headway.expiry_time(b headway.bus, older timestamp with time zone) RETURNS timestamp with time zone
    LANGUAGE sql STABLE
    AS $$
  SELECT greatest((b).last_used, older) + headway.option((b).options, 'expire-seconds') * interval '1 s'
         + headway.use_precision((b).options) + interval '3 min'
$$;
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
      -- An old publish() that has waited for the migration to 0.4 still writes '-infinity' for a row
      -- that is not scheduled.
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
                   -- A row from a dump may have a transaction id in the future of this server. It gets
                   -- 3, the lowest normal id.
                   || concat(CASE WHEN r.xact < horizon THEN r.xact ELSE '3' END, ' ', r.priority)::bytea)::headway.answer;
      room := room - 2048 - octet_length(r.data);
      EXIT WHEN room <= 0;
    END LOOP;
    CLOSE rows;
    room := room - 512;
    -- This moves on to the next principal, because a space sorts before every character that a name may
    -- have.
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
  front headway.inbox;
BEGIN
  FOR n IN 1 .. 2048 LOOP
    SELECT * INTO head FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
      AND topic COLLATE "C" > coalesce(head.topic, '') ORDER BY topic COLLATE "C", due, number LIMIT 1;
    IF NOT FOUND THEN
      RETURN first;
    ELSIF NOT skipped ? (who || ' ' || head.topic) AND ((head.due, head.number) > (first.due, first.number)) IS NOT TRUE THEN
      first := head;
    END IF;
    IF n IN (8, 64, 512) THEN
      SELECT * INTO front FROM (
        SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
        ORDER BY due, number LIMIT 64 * n) i WHERE NOT skipped ? (who || ' ' || topic) LIMIT 1;
      IF FOUND THEN
        RETURN front;
      END IF;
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
    (SELECT o FROM headway.bus o WHERE NOT is_swept AND (alarm IS NULL OR state <> 'open') ORDER BY number DESC, era DESC LIMIT 1)
    UNION ALL
    SELECT (SELECT o FROM headway.bus o WHERE NOT is_swept AND (alarm IS NULL OR state <> 'open')
            AND number < (b).number ORDER BY number DESC, era DESC LIMIT 1)
    FROM each WHERE (b).number IS NOT NULL)
  SELECT (b).* FROM each WHERE (b).number IS NOT NULL;
END $$;
CREATE FUNCTION headway.list_counted_buses() RETURNS SETOF headway.bus
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := 0;
BEGIN
  LOOP
    log := least((SELECT bus FROM headway.inbox WHERE bus > log ORDER BY bus, role LIMIT 1),
                 (SELECT bus FROM headway.inbox_count WHERE bus > log ORDER BY bus LIMIT 1),
                 (SELECT bus FROM headway.full_inbox WHERE bus > log ORDER BY bus LIMIT 1));
    EXIT WHEN log IS NULL;
    RETURN QUERY SELECT * FROM (SELECT * FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1) b WHERE NOT is_swept;
  END LOOP;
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
    LANGUAGE sql
    AS $$
  SELECT * FROM headway.look(true, NULL)
$$;
CREATE FUNCTION headway.look(lists_resting boolean, used text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  has_lock boolean := pg_try_advisory_xact_lock(hashtext('headway'));
  e headway.expiry;
  b headway.bus;
  woken int;
  is_done boolean;
BEGIN
  IF has_lock THEN
    SELECT * INTO STRICT e FROM headway.expiry;
    -- After an outage, machines and their clients get ten minutes to come back. The sum is kept in seconds,
    -- because the length of a day depends on the time zone.
    IF e.looked < now() - interval '2 min' THEN
      e.outages := e.outages + (extract(epoch FROM now() - e.looked) - 120) * interval '1 s';
      e.paused_until := now() + interval '10 min';
    END IF;
    -- This reads the rows of all buses, so it runs only once an hour.
    IF date_trunc('hour', e.looked) <> date_trunc('hour', now()) THEN
      DELETE FROM headway.sender WHERE touched < now() - interval '1 day';
    END IF;
    -- Other machines have a minute to read a closed bus to its end.
    UPDATE headway.bus SET state = 'closed', first = last + 1, hold = NULL, backlogs = NULL
    WHERE number = ANY (ARRAY(SELECT number FROM headway.list_buses() WHERE state IN ('closed', 'importing')))
      AND state IN ('closed', 'importing') AND touched < now() - interval '1 min'
      AND (state, first, hold) IS DISTINCT FROM ('closed', last + 1, NULL);
  END IF;
  RETURN QUERY SELECT * FROM headway.note_uses(string_to_array(used, ' '));
  IF has_lock THEN
    UPDATE headway.bus SET alarm = NULL WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.bus WHERE alarm <= now() AND state = 'open' ORDER BY alarm LIMIT 256 FOR UPDATE SKIP LOCKED));
    GET DIAGNOSTICS woken = ROW_COUNT;
    is_done := headway.sweep();
    FOR b IN SELECT * FROM headway.list_buses() o WHERE state = 'open' AND headway.retention_time(o) <= now() LOOP
      SELECT * INTO b FROM headway.bus WHERE (number, era) >= (b.number, b.era) AND number <= b.number
        AND state = 'open' FOR UPDATE SKIP LOCKED;
      PERFORM headway.save(b) WHERE FOUND;
    END LOOP;
    IF is_done THEN
      is_done := headway.review(greatest(e.paused_until, CASE WHEN used IS NULL THEN now() + interval '10 min' END));
    END IF;
    IF NOT is_done OR woken = 256 THEN
      RETURN NEXT headway.say('more', 0, 0);
    END IF;
  END IF;
  -- If only the times below are written, the machine need not wait for a standby.
  IF pg_current_xact_id_if_assigned() IS NULL THEN
    PERFORM set_config('synchronous_commit', 'off', true);
  END IF;
  IF has_lock THEN
    UPDATE headway.expiry SET looked = now(), outages = e.outages, paused_until = e.paused_until;
  END IF;
  IF used IS NULL THEN
    UPDATE headway.older_look SET looked = headway.expiry_clock() WHERE ctid = (SELECT ctid FROM headway.older_look FOR UPDATE SKIP LOCKED);
  END IF;
  RETURN NEXT headway.say('leads', (SELECT tables FROM headway.revision), 0);
  -- The caller ignores its own notifications, so it is told of the buses that this call has closed.
  RETURN QUERY SELECT a.* FROM headway.list_buses() o,
                 headway.say(CASE o.state WHEN 'open' THEN 'bus' ELSE 'expired' END, o.last, o.first, o.name) a
               WHERE o.state = 'open' OR (o.has_expired AND o.touched = now());
  IF lists_resting THEN
    RETURN QUERY SELECT a.* FROM headway.bus o, headway.say('bus', o.last, o.first, o.name) a
                 WHERE o.alarm IS NOT NULL AND o.state = 'open' ORDER BY o.alarm;
  END IF;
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
CREATE FUNCTION headway.note_uses(names text[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  clock timestamptz := headway.expiry_clock();
  o record;
BEGIN
  FOR o IN SELECT b.* FROM unnest(names) w, LATERAL (
             SELECT ctid, name, last_used, options FROM headway.bus WHERE name = w AND state = 'open' ORDER BY era DESC LIMIT 1) b
           WHERE last_used < clock - headway.use_precision(options) LOOP
    UPDATE headway.bus SET last_used = clock WHERE ctid = (SELECT ctid FROM headway.bus WHERE ctid = o.ctid FOR UPDATE SKIP LOCKED);
    IF NOT FOUND THEN
      RETURN NEXT headway.say('locked', 0, 0, o.name);
    END IF;
  END LOOP;
END $$;
CREATE FUNCTION headway.option(options text, name text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT nullif(split_part(split_part(options, ' ' || name || '=', 2), ' ', 1), '')::bigint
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
  -- session_user has the type `name`, whose collation does not match the index on `role`.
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
    -- An update by another machine would change the ctid of a row. Locking the rows prevents that, and
    -- the DELETE is a statement of its own so that it sees the updates that came before the lock.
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
      -- `+ 0` keeps the planner from scanning the primary key instead of the index on `name`.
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
  -- The rows below both `first` and `hold` have expired, and only wait for sweep() to delete them.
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
    -- This matches the last 'report-to', because the patterns of a group come earlier and could contain
    -- that text.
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
CREATE FUNCTION headway.retention_time(b headway.bus) RETURNS timestamp with time zone
    LANGUAGE sql STABLE
    AS $$
  SELECT CASE WHEN (b).first <= (b).last
              THEN to_timestamp((b).first_time / 1e6 + nullif(headway.option((b).options, 'keep-seconds'), 0)) END
$$;
CREATE FUNCTION headway.review(paused_until timestamp with time zone) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  clock timestamptz := headway.expiry_clock();
  older timestamptz := (SELECT looked FROM headway.older_look);
  room int := 256;
  seen headway.bus;
  b headway.bus;
  may_rest boolean;
  is_overdue boolean;
BEGIN
  paused_until := greatest(paused_until, older + interval '10 min' + (now() - clock));
  FOR seen IN SELECT * FROM headway.list_buses() WHERE state = 'open' LOOP
    may_rest := seen.hold IS NULL AND NOT seen.has_records AND seen.era < headway.era() - 8 * 60;
    is_overdue := seen.last_used IS NOT NULL AND headway.expiry_time(seen, older) <= clock AND paused_until <= now();
    -- A bus that is being appended to is left alone. One that stays awake for another reason, such as its
    -- retention, needs the time of its last use now.
    CONTINUE WHEN (may_rest OR is_overdue OR (seen.last_used IS NULL AND headway.use_precision(seen.options) IS NOT NULL
                                              AND (seen.extend_max IS NULL OR seen.era < headway.era() - 8 * 60))) IS NOT TRUE;
    SELECT * INTO b FROM headway.bus WHERE number BETWEEN seen.number AND seen.number AND era = seen.era
    ORDER BY number FOR UPDATE SKIP LOCKED;
    CONTINUE WHEN b IS DISTINCT FROM seen;
    -- In a queue without a group, each event is a job that waits for the first group.
    IF is_overdue AND NOT (headway.has_jobs(b) OR (headway.refuses(b.options) AND b.first <= b.last)) THEN
      -- Any other close takes an id for the event session_closed, and positions, enter() and sweep() rely on
      -- that. So this one takes an id too, whose event is gone at once with all the others.
      UPDATE headway.bus SET state = 'closed', has_expired = true, last = last + 1, first = last + 2, first_total = total,
        hold = NULL, backlogs = NULL, leader = NULL, term = NULL, extend_max = NULL, touched = now(), era = headway.era()
      WHERE (number, era) >= (b.number, b.era) AND number <= b.number;
      PERFORM pg_notify('headway', b.name);
    ELSE
      IF is_overdue OR b.last_used IS NULL THEN
        b.last_used := clock;
      END IF;
      IF may_rest THEN
        b.alarm := least(headway.retention_time(b), 'infinity', CASE WHEN headway.use_precision(b.options) IS NOT NULL
                         THEN greatest(headway.expiry_time(b, older) + (now() - clock), paused_until) END);
      END IF;
      -- `extend` would neither wake the bus nor count as a use, so the next append has to be a whole one.
      UPDATE headway.bus SET last_used = b.last_used, alarm = b.alarm, extend_max = NULL
      WHERE (number, era) >= (b.number, b.era) AND number <= b.number;
    END IF;
    room := room - 1;
    EXIT WHEN room = 0;
  END LOOP;
  RETURN room > 0;
END $$;
CREATE FUNCTION headway.run_shared(calls bytea[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  deadline timestamptz := clock_timestamp() + interval '100 ms';
  room bigint := 1048576;
  place int := 1;
  callee text;
  n_topics int;
  news text[] := '{}';
  r headway.answer;
BEGIN
  WHILE place < cardinality(calls) AND room > 0 AND clock_timestamp() < deadline LOOP
    -- The result of convert_from() has the collation "C". As an argument, it would pass that on to all
    -- functions below, which then could not use the index of names.
    callee := convert_from(calls[place], 'UTF8');
    n_topics := convert_from(calls[place + 14], 'UTF8');
    FOR r IN SELECT * FROM headway.try_call(callee, calls[place + 1 : place + 13], calls[place + 15 : place + 14 + n_topics]) LOOP
      RETURN NEXT r;
      room := room - coalesce(length(r.envelopes), 0);
    END LOOP;
    IF FOUND AND callee = 'append' THEN
      news := news || current_setting('headway.news');
    END IF;
    RETURN NEXT headway.say('end', 0, 0);
    place := place + 15 + n_topics;
  END LOOP;
  -- headwayd sends these notifications after the commit; see query.c.
  PERFORM set_config('headway.news', news::text, false);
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
      alarm = NULL, last_used = CASE WHEN NOT has_appended THEN b.last_used END,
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
      -- If few rows match, headwayd will keep little of a row that has many topics, so it counts as
      -- smaller.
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
  -- Closed buses come first, because the open ones could use up the time of every call.
  FOR b IN SELECT * FROM headway.list_buses() ORDER BY state = 'open' LOOP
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
  FROM headway.list_counted_buses() b JOIN headway.inbox_count n ON n.bus = b.number WHERE n.total[4] > headway.option(b.options, 'keep-bytes');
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
  -- An import is not trimmed, because only its end tells which events the groups of the bus need.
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
  -- This headwayd cannot wait for the leader, so the oldest events that were kept for the groups are
  -- dropped. The groups count them as lost.
  IF headway.is_behind(b) AND NOT headway.can_wait() THEN
    b := headway.raise_hold(b, least(b.first, (
      SELECT last - count + 1 FROM headway.commit
      WHERE bus = b.number AND last >= b.hold AND b.total - total + bytes <= 2 * keep ORDER BY last LIMIT 1)));
  END IF;
  RETURN b;
END $$;
CREATE FUNCTION headway.try_call(callee text, raw bytea[], topics bytea[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  a text[];
BEGIN
  FOR i IN 1 .. cardinality(raw) LOOP
    a[i] := CASE WHEN callee <> 'append' OR i NOT IN (8, 9) THEN convert_from(raw[i], 'UTF8') END;
  END LOOP;
  IF callee = 'follow' THEN
    RETURN QUERY SELECT * FROM headway.follow(a[1], a[2], a[3]::bigint, a[4]::bigint);
  ELSIF NOT headway.try_lock(a[1], a[2], callee = 'enter') THEN
    RETURN;
  ELSIF callee = 'enter' THEN
    RETURN QUERY SELECT * FROM headway.enter(a[1], a[2], a[3], a[4]::bigint, a[5], a[6], a[7], a[8]::bigint,
                                             a[9]::bigint, a[10]::bigint, a[11]::boolean);
  ELSE
    RETURN QUERY SELECT * FROM headway.append(a[1], a[2], a[3]::bigint, a[4], a[5]::bigint, a[6]::bigint, a[7]::bigint[],
                                              raw[8], raw[9], a[10]::jsonb, a[11]::int, a[12], a[13], topics);
  END IF;
END $$;
CREATE FUNCTION headway.try_lock(bus_name text, epoch text, enters boolean) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  found_state text;
BEGIN
  IF enters AND NOT pg_try_advisory_xact_lock(hashtext('headway'), hashtext(bus_name)) THEN
    RETURN false;
  END IF;
  SELECT state INTO found_state FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1 FOR UPDATE SKIP LOCKED;
  IF enters AND found_state = 'closed' THEN
    RETURN NOT EXISTS (SELECT FROM headway.bus WHERE name = bus_name AND state <> 'closed');
  END IF;
  RETURN found_state IS NOT DISTINCT FROM 'open';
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
CREATE FUNCTION headway.use_precision(options text) RETURNS interval
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT nullif(least(coalesce(headway.option(options, 'expire-seconds'), 0), 57600), 0) * interval '1 s' / 16
$$;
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
CREATE TABLE headway.expiry (
    looked timestamp with time zone,
    outages interval,
    paused_until timestamp with time zone
);
ALTER TABLE ONLY headway.expiry REPLICA IDENTITY FULL;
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
CREATE TABLE headway.older_look (
    looked timestamp with time zone
);
ALTER TABLE ONLY headway.older_look REPLICA IDENTITY FULL;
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
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'resting', 'open', '{PMx00vgL-3e30-4f8b-afde-9aba57c2102d}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=604800 ring-eviction=1', 0, 1, 2, 0, 246, 4102444202176699, 'b', '79038d8a-702e-4395-8501-d89f0e1be552', 2, 1, NULL, '2099-12-31 23:50:02.176848+00', NULL, NULL, false, NULL, NULL, NULL, 32819553618, false, '2100-01-08 00:54:40.332538+00', '2099-12-31 23:51:40.332538+00', false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'gone', 'closed', '{PMxty5b6-8739-4515-8611-593c91132ea0}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=1 ring-eviction=1', 0, 4, 3, 246, 246, 4102444202200871, 'b', '53f0a7ab-45ad-490e-8fb3-fbd73bc68406', 2, 1, NULL, '2099-12-31 23:55:00.422425+00', NULL, NULL, false, NULL, NULL, NULL, 32819556003, true, NULL, '2099-12-31 23:51:40.332538+00', true);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (4, 'topics', 'open', '{SR6tyAkR-7237-4fbf-9aa0-6821133de478}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 15, 0, 1869, 4102444800890976, 'a', '96a66344-2129-47b7-89ea-917a3bad2876', 15, 14, NULL, '2100-01-01 00:00:06.678345+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', '4db0da7a-1d8b-469e-b191-4f1848e3400d', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 15)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (3, 'states', 'open', '{SR600wwO-81cc-4f8d-969f-135bf87ecc7d}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 13, 0, 1607, 4102444800747730, 'a', 'a351b7f7-cf93-48ea-b663-16833201891c', 13, 12, NULL, '2100-01-01 00:00:06.669617+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', 'fd5a47ff-f101-4919-adda-9802afecaf2e', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 13)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (5, 'timed', 'open', '{SR6ty0zz-3d79-412c-8b93-7509412a041d}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 2, 0, 247, 4102444801018984, 'a', 'a17e12ad-507f-4cd2-9f8a-257bb44d525a', 2, 1, NULL, '2100-01-01 00:00:06.637744+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', '57c49c87-be0e-4928-ba75-60e38ad896a8', true, NULL, NULL, NULL, 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (7, 'calendar', 'open', '{SR6tytN7-0197-4026-a32b-3ca5b0117e47}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:06.632451+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', 'b2bd2542-f1d6-4800-909a-87a1ee8be302', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (6, 'urgent', 'open', '{SR6tyx8H-1422-41fd-9f16-6df27af0eb4e}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 9, 0, 1221, 4102444801083036, 'a', '5eccda38-e0e2-46c5-83e0-62025e1958df', 9, 8, NULL, '2100-01-01 00:00:06.676656+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', '81d864c2-7145-48c8-8a75-453feef4f66d', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 9)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (10, 'session', 'open', '{SR6tyIyc-a1b4-424f-bd44-81a98a6c0fbb}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=604800 ring-eviction=1', 0, 1, 1, 0, 123, 4102444801224911, 'a', '1c0c024b-956c-48c4-a7c7-ecbef8a040fb', 1, 0, NULL, '2100-01-01 00:00:06.623436+00', NULL, NULL, false, NULL, NULL, NULL, 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (9, 'bundled', 'open', '{SR6tysmP-12cc-43d0-b9a4-aa25686f5cfa}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 100, 0, 12592, 4102444801199911, 'a', 'af1e9bf1-a213-4bca-8a15-74ce3b97310f', 1, 0, NULL, '2100-01-01 00:00:06.630845+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', 'c8a3984f-216b-482a-8536-90bfea8fc0da', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 100)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (8, 'inbox', 'open', '{SR6tyyZn-fcf0-4cfd-b8be-5a1412c12934}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:06.633677+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', '227f86bb-b63f-4e5b-ab94-3e5b41274141', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (11, 'chained', 'open', '{SR6typlz-647c-4d4c-bcd3-e8f3fbbdc52f}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 5, 0, 570, 4102444801233685, 'a', '0ccd08f7-81b0-4352-a1a3-36f9ca61c187', 5, 4, NULL, '2100-01-01 00:00:06.623436+00', NULL, NULL, false, NULL, NULL, NULL, 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (12, 'ranked', 'open', '{SR6tyOQE-59b9-4c6c-84be-e27cf288318a}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:00:06.634755+00', '201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', '44685498-7f62-4d33-9400-0767f7b07e7a', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (13, 'again', 'closed', '{SR6tyb6R-a3b8-4690-9643-b4a039393fc5}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 2, 0, 251, 4102444801281191, 'a', 'cc16521e-6724-4ed6-b5c4-fd78b6b0830d', 2, 1, 1048576, '2100-01-01 00:00:01.287512+00', NULL, NULL, false, NULL, NULL, NULL, 32819558410, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (14, 'again', 'open', '{SR6tyER2-03af-4828-a5ad-a8a_SR6tyb6R}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 2, 3, 3, 0, 123, 4102444801301050, 'a', 'fbc7cb03-2cba-46fa-ae47-f942d557ca63', 1, 2, NULL, '2100-01-01 00:00:06.623436+00', NULL, NULL, false, NULL, NULL, NULL, 32819558453, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (15, 'talks', 'open', '{SR6tyYT5-726d-463f-9031-bfdc2f91c664}', 'ring-size=1 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1 origin=2', 2, 3, 42, 0, 5254, 4102444806104098, 'a', '3bcb34f9-f9cd-4709-a6ff-f7613cb7ce2c', 20, 40, NULL, '2100-01-01 00:00:06.623436+00', NULL, NULL, false, NULL, NULL, NULL, 32819558453, false, NULL, NULL, false);
INSERT INTO headway.commit VALUES (1, 1, 1, 4102444202176699, 2720298865, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794062222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343230323137367d7d0a', '\xbbb061b926930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 2, 1, 4102444202188146, 2922186503, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794062222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343230323138387d7d0a', '\x72dd61b926930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 1, 1, 4102444800747730, 911253197, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303734377d7d0a', '\xd2280fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 2, 1, 4102444800760170, 447584575, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303736307d7d0a', '\x6a590fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 3, 1, 4102444800766110, 3109572430, 123, 369, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303736367d7d0a', '\x9e700fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 4, 1, 4102444800769175, 1138476138, 123, 492, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303736397d7d0a', '\x977c0fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 5, 1, 4102444800771752, 2671219873, 123, 615, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303737317d7d0a', '\xa8860fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 6, 1, 4102444800774682, 415933926, 123, 738, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303737347d7d0a', '\x1a920fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 7, 1, 4102444800779017, 2598576929, 123, 861, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303737397d7d0a', '\x09a30fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 8, 1, 4102444800781909, 1807211356, 123, 984, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303738317d7d0a', '\x55ae0fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 9, 1, 4102444800784935, 1479415594, 123, 1107, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303738347d7d0a', '\x27ba0fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 10, 1, 4102444800787012, 3081616967, 125, 1232, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303738377d7d0a', '\x44c20fdd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 11, 1, 4102444800789856, 3071832440, 125, 1357, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303738397d7d0a', '\x60cd0fdd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 12, 1, 4102444800793278, 1555990454, 125, 1482, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303739337d7d0a', '\xbeda0fdd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 13, 1, 4102444800802186, 3880609415, 125, 1607, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303830327d7d0a', '\x8afd0fdd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (4, 1, 1, 4102444800890976, 275592064, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303839307d7d0a', '\x605811dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 2, 1, 4102444800902892, 2702285284, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303930327d7d0a', '\xec8611dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 3, 1, 4102444800913647, 3755068393, 124, 370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303931337d7d0a', '\xefb011dd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (4, 4, 1, 4102444800925950, 3862601698, 124, 494, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303932357d7d0a', '\xfee011dd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (4, 5, 1, 4102444800941268, 1683824932, 124, 618, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303934317d7d0a', '\xd41c12dd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (4, 6, 1, 4102444800951584, 2565749694, 127, 745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303935317d7d0a', '\x204512dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (4, 7, 1, 4102444800964741, 90212659, 124, 869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303936347d7d0a', '\x857812dd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (4, 8, 1, 4102444800968276, 2233092744, 127, 996, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303936387d7d0a', '\x548612dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (4, 9, 1, 4102444800971024, 3386183406, 126, 1122, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303937317d7d0a', '\x109112dd26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (4, 10, 1, 4102444800975480, 3354986276, 124, 1246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303937357d7d0a', '\x78a212dd26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 11, 1, 4102444800995036, 3888919676, 124, 1370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303939357d7d0a', '\xdcee12dd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (4, 12, 1, 4102444800997544, 1954806367, 127, 1497, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303939377d7d0a', '\xa8f812dd26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (4, 13, 1, 4102444801001916, 4141882389, 124, 1621, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313030317d7d0a', '\xbc0913dd26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 14, 1, 4102444801005539, 3030968407, 124, 1745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313030357d7d0a', '\xe31713dd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (4, 15, 1, 4102444801009896, 3088446706, 124, 1869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313030397d7d0a', '\xe82813dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (5, 1, 1, 4102444801018984, 2580794272, 118, 118, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226b65796564222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313031387d7d0a', '\x684c13dd26930e000600000000004e00', '\x9ee5f8');
INSERT INTO headway.commit VALUES (5, 2, 1, 4102444801030632, 2687620565, 129, 247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226c617374696e67222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313033307d7d0a', '\xe87913dd26930e000800000010005900', '\x8ca8cf');
INSERT INTO headway.commit VALUES (6, 1, 1, 4102444801083036, 2246976845, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313038337d7d0a', '\x9c4614dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 2, 1, 4102444801086951, 3103114847, 141, 264, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a2d392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a2d392c2273657276657254696d657374616d70223a343130323434343830313038367d7d0a', '\xe75514dd26930e001500000008006400', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 3, 1, 4102444801090025, 1880362780, 139, 403, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830313039307d7d0a', '\xe96114dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 4, 1, 4102444801095192, 471146128, 139, 542, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a392c2273657276657254696d657374616d70223a343130323434343830313039357d7d0a', '\x187614dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 5, 1, 4102444801098540, 1093278591, 139, 681, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830313039387d7d0a', '\x2c8314dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 6, 1, 4102444801101985, 2246215369, 139, 820, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830313130317d7d0a', '\xa19014dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 7, 1, 4102444801107135, 681898830, 139, 959, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a322c2273657276657254696d657374616d70223a343130323434343830313130377d7d0a', '\xbfa414dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 8, 1, 4102444801110533, 3236915984, 139, 1098, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830313131307d7d0a', '\x05b214dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 9, 1, 4102444801112675, 1305889287, 123, 1221, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313131327d7d0a', '\x63ba14dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (9, 100, 100, 4102444801199911, 834232763, 12592, 12592, '\x28b52ffd60682f7d080022ce281c70b7e928e2f50684383424845240023e088c6cb29ba5e84a3fd6130176efcdab8967ffdebc9a78e6efcdab8967fddebc9a78c6efcdab8967fbdebc9a78a6efcdab8967f9debc9a7886efcdab8967f7debc9a08b058fcdf99ab2adaa9a9849c4541c831902044829452983a0b4208caa823904801065430854392ca54c149c7c07024a98c5acad4e04887b31c4219850a47511052a6504a2c659c294419668a70942265a811905fff8f35e0a5610e125010f8ff3f41e011fc01c2cdc5188631c631f085638c311c63c637c618632cc6c637c618c638c6c6570c638c718c19df18638cb1181bdf186318633136be318c31c631667c638c31c6625c8cfffbbeefbdf7a51323eacb69c5066c35', '\x270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000200000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000300000000005300270f16dd26930e000400000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 1, 1, 4102444801224911, 3651624075, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313232347d7d0a', '\xcf7016dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 1, 1, 4102444801233685, 714078526, 114, 114, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313233337d7d0a', '\x159316dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 2, 1, 4102444801239032, 1202560169, 114, 228, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313233397d7d0a', '\xf8a716dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 3, 1, 4102444801241925, 3910056306, 114, 342, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313234317d7d0a', '\x45b316dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 4, 1, 4102444801246118, 1383609085, 114, 456, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313234367d7d0a', '\xa6c316dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (11, 5, 1, 4102444801251598, 1193022968, 114, 570, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313235317d7d0a', '\x0ed916dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (13, 1, 1, 4102444801281191, 1830059796, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313238317d7d0a', '\xa74c17dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (13, 2, 1, 4102444801286916, 3504128904, 128, 251, '\x7b226964223a302c2276223a312c2274797065223a2273657373696f6e5f636c6f736564222c2264617461223a7b2273657373696f6e4964223a22616761696e222c22726561736f6e223a22636c6f736564227d2c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313238367d7d0a', '\x046317dd26930e003500000004002b00', '\xcf9590');
INSERT INTO headway.commit VALUES (14, 3, 1, 4102444801301050, 247088106, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313330317d7d0a', '\x3a9a17dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (15, 4, 2, 4102444806104098, 2864969443, 260, 260, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130347d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130347d7d0a', '\x22e460dd26930e000c00000000005d0022e460dd26930e000600000000005700', '\x94e3b6a2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (15, 6, 2, 4102444806106462, 587783833, 260, 520, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130367d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130367d7d0a', '\x5eed60dd26930e000c00000000005d005eed60dd26930e000600000000005700', '\x94e3b6b5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (15, 8, 2, 4102444806108074, 1055003220, 260, 780, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130387d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130387d7d0a', '\xaaf360dd26930e000c00000000005d00aaf360dd26930e000600000000005700', '\x81c4ce94e3b6a9ffaeb5af89');
INSERT INTO headway.commit VALUES (15, 10, 2, 4102444806109493, 560014881, 262, 1042, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130397d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363130397d7d0a', '\x35f960dd26930e000c00000000005d0035f960dd26930e000600000000005700', '\x94e3b6b5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (15, 12, 2, 4102444806110998, 352302383, 262, 1304, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131307d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131307d7d0a', '\x16ff60dd26930e000c00000000005d0016ff60dd26930e000600000000005700', '\x94e3b69aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (15, 14, 2, 4102444806112450, 850369072, 262, 1566, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131327d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131327d7d0a', '\xc20461dd26930e000c00000000005d00c20461dd26930e000600000000005700', '\x89a3b894e3b6b5af89fab4f7');
INSERT INTO headway.commit VALUES (15, 16, 2, 4102444806113762, 1018644034, 262, 1828, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131337d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131337d7d0a', '\xe20961dd26930e000c00000000005d00e20961dd26930e000600000000005700', '\x8dd49194e3b6a8e9c1b5af89');
INSERT INTO headway.commit VALUES (15, 18, 2, 4102444806115282, 3140698047, 262, 2090, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131357d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131357d7d0a', '\xd20f61dd26930e000c00000000005d00d20f61dd26930e000600000000005700', '\x94e3b6b5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (15, 20, 2, 4102444806116939, 2833480521, 262, 2352, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131367d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131367d7d0a', '\x4b1661dd26930e000c00000000005d004b1661dd26930e000600000000005700', '\x94e3b6a5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (15, 22, 2, 4102444806118582, 1992297577, 262, 2614, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131387d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363131387d7d0a', '\xb61c61dd26930e000c00000000005d00b61c61dd26930e000600000000005700', '\x94e3b695bf93b5af89dba086');
INSERT INTO headway.commit VALUES (15, 24, 2, 4102444806120171, 3123796614, 264, 2878, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132307d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132307d7d0a', '\xeb2261dd26930e000d00000000005d00eb2261dd26930e000700000000005700', '\x94e3b6a2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (15, 26, 2, 4102444806121669, 1441321508, 264, 3142, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132317d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132317d7d0a', '\xc52861dd26930e000d00000000005d00c52861dd26930e000700000000005700', '\x94e3b6b5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (15, 28, 2, 4102444806123138, 205936083, 264, 3406, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132337d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132337d7d0a', '\x822e61dd26930e000d00000000005d00822e61dd26930e000700000000005700', '\x81c4ce94e3b6a9ffaeb5af89');
INSERT INTO headway.commit VALUES (15, 30, 2, 4102444806124732, 776088191, 264, 3670, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132347d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132347d7d0a', '\xbc3461dd26930e000d00000000005d00bc3461dd26930e000700000000005700', '\x94e3b6b5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (15, 32, 2, 4102444806126232, 3383224901, 264, 3934, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132367d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132367d7d0a', '\x983a61dd26930e000d00000000005d00983a61dd26930e000700000000005700', '\x94e3b69aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (15, 34, 2, 4102444806127969, 585846708, 264, 4198, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132377d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132377d7d0a', '\x614161dd26930e000d00000000005d00614161dd26930e000700000000005700', '\x89a3b894e3b6b5af89fab4f7');
INSERT INTO headway.commit VALUES (15, 36, 2, 4102444806129455, 1459526510, 264, 4462, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132397d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363132397d7d0a', '\x2f4761dd26930e000d00000000005d002f4761dd26930e000700000000005700', '\x8dd49194e3b6a8e9c1b5af89');
INSERT INTO headway.commit VALUES (15, 38, 2, 4102444806130865, 1126003268, 264, 4726, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133307d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133307d7d0a', '\xb14c61dd26930e000d00000000005d00b14c61dd26930e000700000000005700', '\x94e3b6b5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (15, 40, 2, 4102444806132385, 2275685097, 264, 4990, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133327d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133327d7d0a', '\xa15261dd26930e000d00000000005d00a15261dd26930e000700000000005700', '\x94e3b6a5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (15, 42, 2, 4102444806134061, 3957693567, 264, 5254, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133347d7d0a7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363133347d7d0a', '\x2d5961dd26930e000d00000000005d002d5961dd26930e000700000000005700', '\x94e3b695bf93b5af89dba086');
INSERT INTO headway.expiry VALUES ('2100-01-01 00:00:06.610936+00', '00:00:00', '2099-12-31 23:50:01.963551+00');
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (1, 8, 'postgres', 'sql:postgres', 'deep', 'message', '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]', 'infinity', true, 660, '2100-01-01 00:00:06.218438+00', 'invalid_json: data: expected at most 128 levels of nesting at byte 128, found ''[''', '1026', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (2, 8, 'postgres', 'sql:postgres', 'first', 'message', '"é"', 'infinity', true, 925, NULL, NULL, '1075', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (3, 8, 'postgres', 'shop', 'second', 'order', '{"a": 2}', 'infinity', true, 1195, NULL, NULL, '1075', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (4, 8, 'postgres', 'sql:postgres', 'later', 'message', '3', '2100-10-28 00:00:06.847788+00', false, 1457, NULL, NULL, '1075', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (5, 12, 'postgres', 'sql:postgres', 't', 'message', '-9', 'infinity', true, 259, NULL, NULL, '1075', -9);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (6, 12, 'postgres', 'sql:postgres', 't', 'message', '0', 'infinity', true, 517, NULL, NULL, '1075', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (7, 12, 'postgres', 'sql:postgres', 't', 'message', '5', 'infinity', true, 775, NULL, NULL, '1075', 5);
INSERT INTO headway.key VALUES (5, 'order/8 shop', 1, 4102444801019009, 'e9ee1122c1c22226', '2100-01-01 00:10:01.019106+00');
INSERT INTO headway.key VALUES (11, 'answer.0 shop', 1, 4102444801233712, '834849d0bd53b1d5', '2100-01-01 00:10:01.233842+00');
INSERT INTO headway.key VALUES (11, 'answer.1 shop', 2, 4102444801239064, 'be279d57b64135bf', '2100-01-01 00:10:01.239158+00');
INSERT INTO headway.key VALUES (11, 'answer.2 shop', 3, 4102444801241954, '402fda1b91e89750', '2100-01-01 00:10:01.242045+00');
INSERT INTO headway.key VALUES (11, 'answer.3 shop', 4, 4102444801246151, '084207d9009812b3', '2100-01-01 00:10:01.246536+00');
INSERT INTO headway.key VALUES (11, 'answer.4 shop', 5, 4102444801251631, '18f9709e9ab19ac3', '2100-01-01 00:10:01.251997+00');
INSERT INTO headway.older_look VALUES ('-infinity');
INSERT INTO headway.record VALUES (3, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 3>, ''retry-ms'': <uint32 0>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (15361498880119363815, 1742533719503151355), nothing)', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'g+ head', '15361498880119363815 0 2047', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'g head', '8 13 4 3 0 0 0 0 4102444800835524 1 0 0 0
SR600wwO-81cc-4f8d-969f-135bf87ecc7d', 32819558453, false);
INSERT INTO headway.record VALUES (3, 'late', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''now''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 12, ''uid:0'', (8248667299132690211, 3701059217437468748), nothing)', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'late+ head', '8248667299132690211 0 2047', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'late head', '12 13 1 0 0 0 0 0 0 0 0 0 0
SR600wwO-81cc-4f8d-969f-135bf87ecc7d', 32819558453, false);
INSERT INTO headway.record VALUES (3, 'late queue prog:gen.py@a', '0', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'g result 4102444800816460', '2	1	4102444800760	prog:gen.py@a	t
{"\u00e9": [1, "two"]}', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g job 3', '3 0 1 3345495146 0 4102444800820	Traceback:in work()
broken é
line 2', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g job 4', '2 0 1 3345495147 0 4102531200825
later', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g queue prog:gen.py@a', '8', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g job 6', '1 0 1 3345495150 3600000 4102444800835	prog:gen.py@a	t	2573753755740553325
', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g result 4102444800840398', '5	2	4102444800771+first	prog:gen.py@a	t
5', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g job 7', '1 8 1 3345495151 3600000 4102444800835	prog:gen.py@a	t	2573753755740553325
', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g job 8', '0 0 1 3345495152 0 4102531200862
once', 32819558407, false);
INSERT INTO headway.record VALUES (3, 'g marks 0', '10c', 32819558407, false);
INSERT INTO headway.record VALUES (4, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <true>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (1032413417435551975, 16571133287014024820), nothing)', 32819558407, false);
INSERT INTO headway.record VALUES (4, 'g+ head', '1032413417435551975 0 2047', 32819558407, false);
INSERT INTO headway.record VALUES (4, 'g head', '10 15 5 7 0 0 0 0 4102444800980145 0 0 0 0
SR6tyAkR-7237-4fbf-9aa0-6821133de478', 32819558453, false);
INSERT INTO headway.record VALUES (4, 'g job 7', '0 0 0 3759991992 0 4102444800980
', 32819558408, false);
INSERT INTO headway.record VALUES (4, 'g job 8', '0 0 0 3759991993 0 4102444800980
', 32819558408, false);
INSERT INTO headway.record VALUES (6, 'g job 3', '2 32 0 2503960503 0 4102531201126
busy', 32819558409, false);
INSERT INTO headway.record VALUES (4, 'g queue a', '2', 32819558407, false);
INSERT INTO headway.record VALUES (4, 'g job 2', '1 0 1 3759991987 3600000 4102444800909	prog:gen.py@a	a	2573753755740553334
', 32819558407, false);
INSERT INTO headway.record VALUES (4, 'g queue * all', '0', 32819558408, false);
INSERT INTO headway.record VALUES (4, 'g queue c', '0', 32819558408, false);
INSERT INTO headway.record VALUES (4, 'g queue b', '0', 32819558408, false);
INSERT INTO headway.record VALUES (5, ' at 1', '(4102531201035, ''once'', false, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":"\u00e9","topic":"once","principal":"shop","_meta":{"serverTimestamp":4102444801035}}
g4wT3SaTDgAMAAAAAABNAA==', 32819558408, false);
INSERT INTO headway.record VALUES (4, 'g queue  x', '', 32819558408, true);
INSERT INTO headway.record VALUES (5, ' at 2', '(4102531202046, ''named'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"named","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444801046}}
mbcT3SaTDgAGAAAAEABXAA==', 32819558408, false);
INSERT INTO headway.record VALUES (5, ' at 3', '86400000 (4102531203053, ''daily'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":3,"topic":"daily","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444801053}}
5tET3SaTDgAGAAAAAABXAA==', 32819558408, false);
INSERT INTO headway.record VALUES (6, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (3322098838604914193, 16178986897996107859), nothing)', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'lanes', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (8091439051557693599, 17431776816137165931), nothing)', 32819558409, false);
INSERT INTO headway.record VALUES (4, 'g queue * 7', '7', 32819558408, false);
INSERT INTO headway.record VALUES (4, 'g queue t9500', '8', 32819558408, false);
INSERT INTO headway.record VALUES (6, 'lanes+ head', '8091439051557693599 0 2047', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'g+ head', '3322098838604914193 1 2047', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'g queue prog:gen.py@a', '0', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'lanes queue a', '0', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'lanes queue b', '1', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'g head', '0 9 5 2 0 0 0 0 4102444801116683 0 0 0 0
SR6tyx8H-1422-41fd-9f16-6df27af0eb4e', 32819558453, false);
INSERT INTO headway.record VALUES (6, 'lanes head', '0 9 7 1 0 0 0 0 4102444801141066 0 0 0 0
SR6tyx8H-1422-41fd-9f16-6df27af0eb4e', 32819558453, false);
INSERT INTO headway.record VALUES (6, 'g job 5', '1 0 1 2503960504 3600000 4102444801116	prog:gen.py@a	a	2573753755740553351
', 32819558409, false);
INSERT INTO headway.record VALUES (12, 'g head', '0 0 0 0 0 0 0 0 1 0 0 0 0
SR6tyOQE-59b9-4c6c-84be-e27cf288318a', 32819558454, false);
INSERT INTO headway.record VALUES (6, 'g marks 0', '4d2c', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'lanes marks 0', '4d', 32819558409, false);
INSERT INTO headway.record VALUES (6, 'lanes job 3', '0 0 0 3257110812 0 4102444801141
', 32819558409, false);
INSERT INTO headway.record VALUES (7, ' at 1', 'cron Asia/Tokyo 30 8 * * *
(4102529400000, ''morning'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":1,"topic":"morning","principal":"prog:gen.py@a","_meta":{"jobPriority":3,"serverTimestamp":4102444801157}}
8mgV3SaTDgAZAAAACABpAA==', 32819558409, false);
INSERT INTO headway.record VALUES (7, ' at 2', 'cron UTC @yearly
(4133980800000, ''yearly'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"yearly","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444801171}}
x58V3SaTDgAHAAAAAABYAA==', 32819558409, false);
INSERT INTO headway.record VALUES (9, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (3813864967117145781, 18379752419761024904), nothing)', 32819558410, false);
INSERT INTO headway.record VALUES (9, 'g+ head', '3813864967117145781 0 2047', 32819558410, false);
INSERT INTO headway.record VALUES (9, 'g queue prog:gen.py@a', '90', 32819558410, false);
INSERT INTO headway.record VALUES (12, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (10513478198577463468, 4691648411787051700), nothing)', 32819558410, false);
INSERT INTO headway.record VALUES (12, 'g+ head', '10513478198577463468 0 2047', 32819558410, false);
INSERT INTO headway.record VALUES (9, 'g job 41', '1 0 1 218353723 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 42', '1 0 1 218353724 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 43', '1 0 1 218353725 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 44', '1 0 1 218353726 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 45', '1 0 1 218353727 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 46', '1 0 1 218353728 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 47', '1 0 1 218353729 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 48', '1 0 1 218353730 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 49', '1 0 1 218353731 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 50', '1 0 1 218353732 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 51', '1 0 1 218353733 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 52', '1 0 1 218353734 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 53', '1 0 1 218353735 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 54', '1 0 1 218353736 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 55', '1 0 1 218353737 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g head', '90 100 10 40 0 0 0 0 4102444801213779 0 0 0 0
SR6tysmP-12cc-43d0-b9a4-aa25686f5cfa', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 56', '1 0 1 218353738 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 57', '1 0 1 218353739 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 58', '1 0 1 218353740 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 59', '1 0 1 218353741 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 60', '1 0 1 218353742 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 61', '1 0 1 218353743 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 62', '1 0 1 218353744 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 63', '1 0 1 218353745 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 64', '1 0 1 218353746 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 65', '1 0 1 218353747 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 66', '1 0 1 218353748 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 67', '1 0 1 218353749 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 68', '1 0 1 218353750 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 69', '1 0 1 218353751 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 70', '1 0 1 218353752 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 71', '1 0 1 218353753 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 72', '1 0 1 218353754 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 73', '1 0 1 218353755 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 74', '1 0 1 218353756 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 75', '1 0 1 218353757 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 76', '1 0 1 218353758 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 77', '1 0 1 218353759 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 78', '1 0 1 218353760 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 79', '1 0 1 218353761 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 80', '1 0 1 218353762 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 81', '1 0 1 218353763 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 82', '1 0 1 218353764 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 83', '1 0 1 218353765 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 84', '1 0 1 218353766 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 85', '1 0 1 218353767 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 86', '1 0 1 218353768 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 87', '1 0 1 218353769 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 88', '1 0 1 218353770 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 89', '1 0 1 218353771 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.record VALUES (9, 'g job 90', '1 0 1 218353772 3600000 4102444801213	prog:gen.py@a	t	2573753755740553364
', 32819558453, false);
INSERT INTO headway.revision VALUES (11, 9);
INSERT INTO headway.sender VALUES (0, '79038d8a-702e-4395-8501-d89f0e1be552', 1, NULL, '2099-12-31 23:50:02.13842+00', 0);
INSERT INTO headway.sender VALUES (0, '53f0a7ab-45ad-490e-8fb3-fbd73bc68406', 1, NULL, '2099-12-31 23:50:02.196522+00', 0);
INSERT INTO headway.sender VALUES (0, 'a351b7f7-cf93-48ea-b663-16833201891c', 1, NULL, '2100-01-01 00:00:00.71287+00', 0);
INSERT INTO headway.sender VALUES (0, '96a66344-2129-47b7-89ea-917a3bad2876', 1, NULL, '2100-01-01 00:00:00.878966+00', 0);
INSERT INTO headway.sender VALUES (0, 'a17e12ad-507f-4cd2-9f8a-257bb44d525a', 1, NULL, '2100-01-01 00:00:01.01331+00', 0);
INSERT INTO headway.sender VALUES (0, '5eccda38-e0e2-46c5-83e0-62025e1958df', 1, NULL, '2100-01-01 00:00:01.059722+00', 0);
INSERT INTO headway.sender VALUES (0, '1ee3c346-4e43-4a5a-a936-56d3d49c69fe', 1, NULL, '2100-01-01 00:00:01.152324+00', 0);
INSERT INTO headway.sender VALUES (0, '348de8b4-5f5f-45f1-a39c-a4f050799e58', 1, NULL, '2100-01-01 00:00:01.177045+00', 0);
INSERT INTO headway.sender VALUES (0, 'af1e9bf1-a213-4bca-8a15-74ce3b97310f', 1, NULL, '2100-01-01 00:00:01.184964+00', 0);
INSERT INTO headway.sender VALUES (0, '1c0c024b-956c-48c4-a7c7-ecbef8a040fb', 1, NULL, '2100-01-01 00:00:01.220129+00', 0);
INSERT INTO headway.sender VALUES (0, '0ccd08f7-81b0-4352-a1a3-36f9ca61c187', 1, NULL, '2100-01-01 00:00:01.229941+00', 0);
INSERT INTO headway.sender VALUES (0, 'bf826e0e-1c07-4675-ad1d-a1be93a7ded8', 1, NULL, '2100-01-01 00:00:01.25653+00', 0);
INSERT INTO headway.sender VALUES (0, 'cc16521e-6724-4ed6-b5c4-fd78b6b0830d', 1, NULL, '2100-01-01 00:00:01.276767+00', 0);
INSERT INTO headway.sender VALUES (0, 'fbc7cb03-2cba-46fa-ae47-f942d557ca63', 1, NULL, '2100-01-01 00:00:01.297073+00', 0);
INSERT INTO headway.sender VALUES (0, '3bcb34f9-f9cd-4709-a6ff-f7613cb7ce2c', 1, NULL, '2100-01-01 00:00:06.101119+00', 0);
INSERT INTO headway.sender VALUES (0, '301ef04e-b7fd-4707-9b11-86357a6d43ef', 1, NULL, '2100-01-01 00:00:06.623436+00', 0);
INSERT INTO headway.sender VALUES (0, 'f6cd26ce-fd3b-4fbf-a41d-65fcdbf23764', 1, NULL, '2100-01-01 00:00:06.623436+00', 0);
INSERT INTO headway.sender VALUES (0, 'a3cffec7-36d8-4bdb-b156-9c64a455095e', 1, NULL, '2100-01-01 00:00:06.623436+00', 0);
INSERT INTO headway.sender VALUES (0, 'ec74742c-d49d-488e-832e-c61da5ebac94', 1, NULL, '2100-01-01 00:00:06.623436+00', 0);
INSERT INTO headway.sender VALUES (0, 'a8a398a8-bb0c-466b-9461-4fd6183a2e0a', 1, NULL, '2100-01-01 00:00:06.630845+00', 0);
INSERT INTO headway.sender VALUES (0, '522b2d4f-97c2-4354-bb5e-1815763d5af5', 1, NULL, '2100-01-01 00:00:06.632451+00', 0);
INSERT INTO headway.sender VALUES (0, '6b2145e5-b0b6-4367-9f67-4c6da023fe9d', 1, NULL, '2100-01-01 00:00:06.633677+00', 0);
INSERT INTO headway.sender VALUES (0, 'f3ef8c31-86c1-4284-ba30-c35f2219d07d', 1, NULL, '2100-01-01 00:00:06.634755+00', 0);
INSERT INTO headway.sender VALUES (0, '3e173764-e238-4250-8a52-44e2d85d678d', 1, NULL, '2100-01-01 00:00:06.636205+00', 0);
INSERT INTO headway.sender VALUES (0, 'ec92a201-ad04-42a5-8467-ddb058626370', 1, NULL, '2100-01-01 00:00:06.637744+00', 0);
INSERT INTO headway.sender VALUES (0, 'edaf32bf-3051-446c-8170-d793a7341573', 1, NULL, '2100-01-01 00:00:06.639276+00', 0);
INSERT INTO headway.sender VALUES (0, '9ee849f4-4741-40c6-9fcd-b5df0b18e8bf', 1, NULL, '2100-01-01 00:00:06.640659+00', 0);
INSERT INTO headway.session VALUES ('201653a4-e8e2-4807-be6a-4d3c6ef4c8e5', 'a', 17746, '2100-01-01 00:00:06.592839+00', '2100-01-01 00:00:16.606479+00');
INSERT INTO headway.value VALUES (5, 'value/lasting', '{"id":2,"v":1,"type":"message","data":2,"topic":"lasting","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444801030}}
6HkT3SaTDgAIAAAAEABZAA==
0');
SELECT pg_catalog.setval('headway.bus_number_seq', 15, true);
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
CREATE INDEX bus_alarm_idx ON headway.bus USING btree (alarm) WHERE ((alarm IS NOT NULL) AND (state = 'open'::text));
CREATE INDEX bus_name_era_idx ON headway.bus USING btree (name, era);
CREATE INDEX bus_number_era_idx ON headway.bus USING btree (number, era) WHERE ((NOT is_swept) AND ((alarm IS NULL) OR (state <> 'open'::text)));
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
