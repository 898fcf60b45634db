-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.3.0 wrote. Every later headwayd must open it; never edit it.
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
    AS $_$
BEGIN
  INSERT INTO headway.permission VALUES (quote_ident(role)::regrole, bus, may_name_principal)
  ON CONFLICT ON CONSTRAINT permission_pkey DO UPDATE SET may_name_principal = excluded.may_name_principal;
  EXECUTE format('GRANT USAGE ON SCHEMA headway TO %1$I; GRANT EXECUTE ON FUNCTION headway.publish TO %1$I', role);
END $_$;
CREATE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text, sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea, records jsonb, key_seconds integer, old_state text, new_state text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
  base bigint;
  accepted bigint;
  may_write boolean;
  bytes bigint;
  line_at int := 1;
  fact_at int := 1;
BEGIN
  SELECT * INTO STRICT b FROM headway.bus WHERE number = log FOR UPDATE;
  IF b.sender IS NOT NULL THEN
    INSERT INTO headway.sender VALUES (log, b.sender, b.sender_sequence, b.sender_after, now())
    ON CONFLICT (bus, name) DO UPDATE
    SET sequence = excluded.sequence, after = excluded.after, touched = now();
  END IF;
  -- `sent` is the sequence of this append. A higher one was sent before this one had its answer, and
  -- `extend` has put it directly behind.
  SELECT s.after + 1 - CASE WHEN sequence > sent THEN n ELSE 0 END INTO accepted FROM headway.sender s
  WHERE bus = log AND name = sender_name AND sequence >= sent;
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
    backlogs text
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
DECLARE
  log bigint := headway.find(bus_name, epoch);
  alive text[] := headway.live_sessions();
  b headway.bus;
BEGIN
  SELECT * INTO b FROM headway.bus WHERE number = log;
  IF b.leader = session OR ((b.leader = ANY (alive)) IS NOT TRUE AND (is_needed OR b.hold IS NOT NULL OR headway.has_jobs(b))) THEN
    UPDATE headway.bus o SET leader = session, term = claim.term
    WHERE number = log AND state = 'open' AND o.term IS NOT DISTINCT FROM b.term AND session = ANY (alive);
    SELECT * INTO b FROM headway.bus WHERE number = log;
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
  SELECT * INTO b FROM headway.bus WHERE number = log FOR UPDATE;
  IF NOT headway.is_leader(b, term) THEN
    RETURN NEXT headway.say('stale', 0, 0);
    RETURN;
  END IF;
  former := b;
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
  b.has_records := b.hold IS NULL AND EXISTS (SELECT FROM headway.record WHERE bus = log AND name <> '* floor');
  IF b IS DISTINCT FROM former OR b.state = 'importing' THEN
    UPDATE headway.bus SET hold = b.hold, hold_total = b.hold_total, backlogs = b.backlogs,
                           has_records = b.has_records, touched = now() WHERE number = log;
  END IF;
  IF reports <> '{}' THEN
    RETURN QUERY SELECT * FROM headway.put_reports(bus_name, reports);
  END IF;
END $$;
CREATE FUNCTION headway.count_inboxes() RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  notes boolean := pg_try_advisory_xact_lock(hashtext('headway inbox'));
  log bigint := 0;
  n record;
BEGIN
  LOOP
    log := least((SELECT min(bus) FROM headway.inbox WHERE bus > log), (SELECT min(bus) FROM headway.full_inbox WHERE bus > log));
    EXIT WHEN log IS NULL;
    SELECT b.name, b.state, sum(r.waiting)::bigint AS waiting, sum(r.refused)::bigint AS refused,
           coalesce(array_agg(r.role) FILTER (WHERE r.bytes > headway.option(b.options, 'keep-bytes')), '{}') AS roles INTO n
    FROM headway.bus b LEFT JOIN (
      SELECT role, count(*) - count(refused) AS waiting, count(refused) AS refused, sum(bytes) FILTER (WHERE refused IS NULL) AS bytes
      FROM (SELECT role, refused, headway.measure_row(topic, data) AS bytes FROM headway.inbox WHERE bus = log LIMIT 1000000) i
      GROUP BY role) r ON true
    WHERE b.number = log GROUP BY b.number;
    IF notes THEN
      DELETE FROM headway.full_inbox WHERE bus = log AND role <> ALL (n.roles);
      INSERT INTO headway.full_inbox SELECT log, unnest(n.roles) ON CONFLICT DO NOTHING;
    END IF;
    IF n.state = 'open' THEN
      RETURN NEXT headway.say('inbox', n.waiting, n.refused, n.name);
    END IF;
  END LOOP;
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
  RETURN QUERY SELECT a.* FROM headway.session s,
    headway.say('leader', b.hold, 0, concat_ws(' ', s.id, b.term, s.node), b.backlogs) a
    WHERE s.id = b.leader AND b.state = 'open';
END $$;
CREATE FUNCTION headway.disallow(role name, bus text) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole AND p.bus = disallow.bus;
  IF FOUND AND NOT EXISTS (SELECT FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole) THEN
    EXECUTE format('REVOKE EXECUTE ON FUNCTION headway.publish FROM %I', role);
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
  DELETE FROM headway.mail WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM headway.mail WHERE recipient NOT IN (SELECT id FROM headway.session) FOR UPDATE SKIP LOCKED));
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
CREATE FUNCTION headway.exchange(session text, recipients text[], lengths integer[], bodies bytea, news text[], looks boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  at int := 1;
  room bigint := 4194304;
  m headway.mail;
  alive text[];
BEGIN
  -- Nothing here needs to survive a crash, and NOTIFY holds a server-wide lock until the commit ends.
  PERFORM set_config('synchronous_commit', 'off', true);
  FOR i IN 1 .. cardinality(recipients) LOOP
    INSERT INTO headway.mail (recipient, sender, body) VALUES (recipients[i], session, substr(bodies, at, lengths[i]));
    PERFORM pg_notify('headway', '@' || recipients[i]);
    at := at + lengths[i];
  END LOOP;
  PERFORM pg_notify('headway', unnest(news));
  FOR m IN SELECT * FROM headway.mail WHERE recipient = session ORDER BY number LOOP
    IF room <= 0 THEN
      RETURN NEXT headway.say('more', 0, 0);
      EXIT;
    END IF;
    DELETE FROM headway.mail WHERE recipient = session AND number = m.number;
    RETURN NEXT ('mail', 0, 0, m.sender, m.body, NULL)::headway.answer;
    room := room - length(m.body);
  END LOOP;
  IF looks THEN
    alive := headway.live_sessions();
    RETURN NEXT headway.say('looked', 0, 0);
    RETURN QUERY SELECT a.* FROM unnest(alive) id, headway.say('session', 0, 0, id) a;
    RETURN QUERY SELECT a.* FROM headway.bus b, headway.say('wanted', 0, 0, b.name) a
      WHERE b.state = 'open' AND (b.number IN (SELECT headway.find_due_inboxes())
        OR ((b.has_records OR b.hold IS NOT NULL) AND (b.leader = ANY (alive)) IS NOT TRUE));
  END IF;
END $$;
CREATE FUNCTION headway.fetch_inbox(bus_name text, epoch text, start text, data_max integer) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    SET enable_sort TO 'off'
    SET enable_incremental_sort TO 'off'
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  who text;
  room bigint := 2097152;
  r headway.inbox;
BEGIN
  PERFORM set_config('synchronous_commit', 'off', true);
  UPDATE headway.inbox SET is_ready = true WHERE number = ANY (ARRAY(
    SELECT number FROM headway.inbox WHERE bus = log AND refused IS NULL AND due > '-infinity' AND due <= now() AND NOT is_ready
    ORDER BY due, number LIMIT 4096 FOR UPDATE SKIP LOCKED));
  who := (SELECT principal FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal >= start COLLATE "C"
          ORDER BY principal LIMIT 1);
  WHILE who IS NOT NULL LOOP
    IF room <= 0 THEN
      RETURN NEXT headway.say('more', 0, 0, who);
      EXIT;
    END IF;
    FOR r IN SELECT * FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal = who COLLATE "C"
             ORDER BY due, number LIMIT 256 LOOP
      RETURN NEXT ('row', r.number, octet_length(r.data), concat_ws(' ', r.principal, r.type, r.topic),
                   CASE WHEN octet_length(r.data) <= data_max THEN convert_to(r.data, 'UTF8') END,
                   convert_to(r.role, 'UTF8'))::headway.answer;
      room := room - 2048 - octet_length(r.data);
      EXIT WHEN room <= 0;
    END LOOP;
    room := room - 512;
    who := (SELECT principal FROM headway.inbox WHERE bus = log AND refused IS NULL AND is_ready AND principal > who COLLATE "C"
            ORDER BY principal LIMIT 1);
  END LOOP;
END $$;
CREATE FUNCTION headway.find(bus_name text, epoch text) RETURNS bigint
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN (SELECT max(number) FILTER (WHERE epoch = ANY (epochs))
          FROM headway.bus WHERE name = bus_name);
END $$;
CREATE FUNCTION headway.find_due_inboxes() RETURNS SETOF bigint
    LANGUAGE plpgsql STABLE
    SET enable_sort TO 'off'
    SET enable_incremental_sort TO 'off'
    AS $$
DECLARE
  log bigint := 0;
  earliest timestamptz;
BEGIN
  LOOP
    SELECT bus, due INTO log, earliest FROM headway.inbox WHERE bus > log AND refused IS NULL ORDER BY bus, due LIMIT 1;
    EXIT WHEN NOT FOUND;
    IF earliest <= now() THEN
      RETURN NEXT log;
    END IF;
  END LOOP;
END $$;
CREATE FUNCTION headway.follow(bus_name text, epoch text, after bigint, before bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
BEGIN
  SELECT * INTO STRICT b FROM headway.bus WHERE number = log;
  RETURN NEXT headway.describe(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT * FROM headway.read(log, after, before, 1048576);
END $$;
CREATE FUNCTION headway.has_all(log bigint, records jsonb) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM headway.jobs_of(records) j WHERE coalesce(
    (SELECT true FROM headway.record r WHERE r.bus = log AND r.name = j.name COLLATE "C"),
    (SELECT refused IS NULL FROM headway.inbox i WHERE i.number = j.number)) IS NOT TRUE);
END $$;
CREATE FUNCTION headway.has_jobs(b headway.bus) RETURNS boolean
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN EXISTS (SELECT FROM headway.record WHERE bus = b.number AND name <> '* floor')
    OR EXISTS (SELECT FROM headway.held WHERE bus = b.number)
    OR EXISTS (SELECT FROM headway.inbox WHERE bus = b.number AND refused IS NULL)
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
CREATE FUNCTION headway.live_sessions() RETURNS text[]
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN ARRAY(SELECT id FROM headway.session s WHERE headway.is_alive(s) ORDER BY id);
END $$;
CREATE FUNCTION headway.load(bus_name text, epoch text, after text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  room bigint := 1048576;
  r headway.record;
BEGIN
  FOR r IN SELECT * FROM headway.record WHERE bus = log AND name > after COLLATE "C" ORDER BY name LIMIT 2048 LOOP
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
    WHERE state IN ('closed', 'importing') AND touched < now() - interval '1 min';
    IF NOT headway.sweep() THEN
      RETURN NEXT headway.say('more', 0, 0);
    END IF;
    FOR b IN SELECT * FROM headway.bus WHERE state = 'open' AND first <= last
             AND headway.option(options, 'keep-seconds') > 0 FOR UPDATE SKIP LOCKED LOOP
      PERFORM headway.save(b);
    END LOOP;
  END IF;
  RETURN NEXT headway.say('leads', 0, 0);
  RETURN QUERY SELECT a.* FROM headway.bus o, headway.say('bus', o.last, o.first, o.name) a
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
CREATE FUNCTION headway.option(options text, name text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    RETURN (split_part(split_part(options, ((' '::text || name) || '='::text), 2), ' '::text, 1))::bigint;
CREATE FUNCTION headway.publish(bus text, topic text, data jsonb, type text DEFAULT 'message'::text, principal text DEFAULT NULL::text, at timestamp with time zone DEFAULT NULL::timestamp with time zone) RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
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
    WHERE p.role = to_regrole(quote_ident(session_user)) AND p.bus = publish.bus;
    IF NOT FOUND THEN
      RAISE insufficient_privilege USING MESSAGE = format('role "%s" may not publish to bus "%s"', session_user, bus),
        HINT = 'The owner of the schema headway grants that with headway.allow().';
    END IF;
  END IF;
  SELECT * INTO b FROM headway.bus WHERE name = publish.bus AND state = 'open';
  IF NOT FOUND THEN
    RAISE undefined_object USING MESSAGE = format('there is no cluster bus "%s"', bus);
  END IF;
  IF (octet_length(topic) <= 256 AND topic !~ '^headway[.]|[*\u0001-\u001f\u007f-\u009f]'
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
  IF at > now() + interval '366 days' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'an event can be scheduled at most a year (366 days) ahead';
  END IF;
  bytes := headway.measure_inbox(b, session_user, headway.measure_row(topic, json));
  IF bytes IS NULL THEN
    RAISE program_limit_exceeded USING
      MESSAGE = format('the inbox of bus "%s" is full for role "%s"; the limit is about %s bytes (keep-bytes)',
                       bus, session_user, headway.option(b.options, 'keep-bytes'));
  END IF;
  INSERT INTO headway.inbox (bus, role, principal, topic, type, data, due, is_ready, used)
  VALUES (b.number, session_user, principal, topic, type, json, CASE WHEN at > now() THEN at ELSE '-infinity' END,
          (at > now()) IS NOT TRUE, bytes);
  IF lower(current_setting('headway.notify', true)) IN ('on', 'true', 'yes', '1') THEN
    PERFORM pg_notify('headway', '@');
  END IF;
END $_$;
CREATE FUNCTION headway.put_jobs(log bigint, records jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
  names text[]; texts text[]; ended text[]; published bigint[];
  j record;
BEGIN
  SELECT array_agg(name) FILTER (WHERE name IS NOT NULL AND text IS NOT NULL),
         array_agg(text) FILTER (WHERE name IS NOT NULL AND text IS NOT NULL),
         array_agg(name) FILTER (WHERE name IS NOT NULL AND text IS NULL),
         array_agg(number) FILTER (WHERE number IS NOT NULL AND text IS NULL)
  INTO names, texts, ended, published FROM headway.jobs_of(records);
  IF ended IS NOT NULL THEN
    -- With `name = ANY`, the planner may scan all records of the bus.
    DELETE FROM headway.record WHERE ctid = ANY (ARRAY(
      SELECT (SELECT ctid FROM headway.record WHERE bus = log AND name = each COLLATE "C") FROM unnest(ended) each));
  END IF;
  IF names IS NOT NULL THEN
    INSERT INTO headway.record SELECT log, unnest(names), unnest(texts) ON CONFLICT (bus, name) DO UPDATE SET text = excluded.text;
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
  b headway.bus;
  bytes bigint;
BEGIN
  FOR target IN SELECT * FROM jsonb_each(reports) LOOP
    SELECT * INTO b FROM headway.bus WHERE name = target.key ORDER BY number DESC LIMIT 1;
    bytes := headway.measure_inbox(b, '>' || source, (SELECT coalesce(sum(headway.measure_row(r ->> 1, r ->> 3)), 0)::bigint
                                           FROM jsonb_array_elements(target.value) r));
    INSERT INTO headway.inbox (bus, role, principal, topic, type, data, used)
    SELECT b.number, '>' || source, r ->> 0, r ->> 1, r ->> 2, r ->> 3, coalesce(bytes, headway.option(b.options, 'keep-bytes') + 1)
    FROM jsonb_array_elements(target.value) r WHERE b.number IS NOT NULL;
    RETURN NEXT headway.say('target', 0, CASE WHEN coalesce(b.state, 'closed') = 'closed' THEN 2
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
  after := greatest(after, (SELECT least(first, hold) - 1 FROM headway.bus WHERE number = log));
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
  RETURN QUERY SELECT a.* FROM headway.bus b, headway.describe(b) a WHERE b.number = log;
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
  ON CONFLICT (bus, name) DO UPDATE SET sequence = step, touched = now() WHERE s.sequence < step;
  IF NOT FOUND THEN
    RAISE 'headwayd has given up this session';
  END IF;
END $$;
CREATE FUNCTION headway.refuses(options text) RETURNS boolean
    LANGUAGE sql IMMUTABLE
    RETURN (strpos(options, ' when-full=1'::text) > 0);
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
      holder = b.holder, touched = now(), hold = b.hold, hold_total = b.hold_total,
      leader = CASE b.state WHEN 'open' THEN b.leader END, term = CASE b.state WHEN 'open' THEN b.term END,
      sender = b.sender, sender_sequence = b.sender_sequence, sender_after = b.sender_after,
      extend_max = CASE WHEN has_appended AND b.first <= b.last
                        THEN least(b.first_total, b.hold_total + headway.option(b.options, 'keep-bytes'))
                             + headway.option(b.options, 'keep-bytes') END
  WHERE number = b.number;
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
    EXIT WHEN NOT FOUND AND NOT headway.sweep_inbox();
    IF clock_timestamp() > deadline THEN
      RETURN false;
    END IF;
  END LOOP;
  FOR b IN SELECT * FROM headway.bus WHERE touched <> 'infinity' LOOP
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
    UPDATE headway.bus SET touched = 'infinity' WHERE number = b.number;
  END LOOP;
  RETURN true;
END $$;
CREATE FUNCTION headway.sweep_inbox() RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
  UPDATE headway.inbox SET refused = now(), reason = 'closed: the bus was closed, or has left the cluster'
  WHERE number = ANY (ARRAY(
    SELECT i.number FROM headway.find_due_inboxes() log JOIN headway.bus b ON b.number = log AND b.state = 'closed',
    LATERAL (SELECT number FROM headway.inbox WHERE bus = log AND refused IS NULL LIMIT 1024) i LIMIT 1024));
  IF NOT FOUND THEN
    DELETE FROM headway.inbox WHERE number = ANY (ARRAY(
      SELECT number FROM headway.inbox WHERE refused < now() - interval '7 days' LIMIT 1024));
  END IF;
  IF NOT FOUND THEN
    DELETE FROM headway.inbox WHERE number = ANY (ARRAY(
      SELECT i.number FROM headway.bus b JOIN (
        SELECT number, bus, sum(headway.measure_row(topic, data)) OVER (
          PARTITION BY bus, role ORDER BY number DESC ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS later
        FROM headway.inbox WHERE refused > '-infinity') i ON i.bus = b.number
      WHERE later > headway.option(b.options, 'keep-bytes') LIMIT 16384));
  END IF;
  RETURN FOUND;
END $$;
CREATE FUNCTION headway.sweep_jobs(log bigint) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
BEGIN
  DELETE FROM headway.record WHERE ctid = ANY (ARRAY(SELECT ctid FROM headway.record WHERE bus = log LIMIT 1024));
  IF NOT FOUND THEN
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
  -- This bounds a bus whose leader is away. The groups count the missing events as lost.
  -- One that is there needs the time of a few large appends to choose which jobs to keep.
  IF b.state = 'open' AND b.total - b.hold_total > 2 * keep AND NOT headway.refuses(b.options)
     AND (b.total - b.hold_total > keep + 16777216 OR (b.leader = ANY (headway.live_sessions())) IS NOT TRUE) THEN
    b := headway.raise_hold(b, least(b.first, (
      SELECT last - count + 1 FROM headway.commit
      WHERE bus = b.number AND last >= b.hold AND b.total - total + bytes <= 2 * keep ORDER BY last LIMIT 1)));
  END IF;
  RETURN b;
END $$;
CREATE FUNCTION headway.version() RETURNS integer
    LANGUAGE sql
    RETURN 5;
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
CREATE TABLE headway.inbox (
    number bigint NOT NULL,
    bus bigint NOT NULL,
    role text NOT NULL,
    principal text NOT NULL COLLATE pg_catalog."C",
    topic text NOT NULL,
    type text NOT NULL,
    data text NOT NULL,
    due timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    is_ready boolean DEFAULT true NOT NULL,
    used bigint NOT NULL,
    refused timestamp with time zone,
    reason text
);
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
    text text NOT NULL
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
    touched timestamp with time zone
)
WITH (fillfactor='20');
CREATE TABLE headway.value (
    bus bigint NOT NULL,
    name text NOT NULL,
    text text
);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'states', 'open', '{f7c30986-f5fc-4824-a530-518adf485599}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 13, 0, 1599, 4102444802468861, 'a', 'f2eff59c-89d4-4121-b7c9-d2a78e8b8d77', 13, 12, 1048576, '2026-12-29 01:10:39.688377+00', '15801d8f-b4d9-4137-a0b6-031df3f5dd63', '5c941caa-a9b3-4f0d-85f1-3e1e8581bf38', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 2)');
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'topics', 'open', '{0d59a2d8-5674-417f-9900-295e856de6a6}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 15, 0, 1875, 4102444802732952, 'a', '3d264a39-e4c0-4869-b597-1a0c8a4bf5af', 15, 14, 1048576, '2026-12-29 01:10:39.739252+00', '15801d8f-b4d9-4137-a0b6-031df3f5dd63', 'a6c77116-b05f-4a8c-9aa1-438b3283402b', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 1)');
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (3, 'timed', 'open', '{abe616e8-46b2-4e9a-9aa3-3603ed2306fd}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0', 0, 1, 2, 0, 247, 4102444802907487, 'a', '3ac4f811-41b0-423a-a9e5-3c8bb6678397', 2, 1, 1048576, '2026-12-29 01:10:39.948758+00', '15801d8f-b4d9-4137-a0b6-031df3f5dd63', '943e7c2c-2cad-43bd-aa77-0661404c0d3b', true, NULL, NULL, NULL);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (4, 'inbox', 'open', '{328ecf95-d0b8-47cd-a219-6e5f960c1d29}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2026-12-29 01:10:40.189291+00', '15801d8f-b4d9-4137-a0b6-031df3f5dd63', 'b94a1fde-591b-478d-9a34-3c9fb7ef12c7', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)');
INSERT INTO headway.commit VALUES (1, 1, 1, 4102444802468861, 219197205, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323436387d7d0a', '\xfd6b29dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 2, 1, 4102444802484503, 4163954758, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323438347d7d0a', '\x17a929dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 3, 1, 4102444802496881, 1331909540, 123, 369, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323439367d7d0a', '\x71d929dd26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 4, 1, 4102444802508390, 371236592, 123, 492, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323530387d7d0a', '\x66062add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 5, 1, 4102444802523049, 149012032, 123, 615, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323532337d7d0a', '\xa93f2add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 6, 1, 4102444802540204, 489594428, 123, 738, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323534307d7d0a', '\xac822add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 7, 1, 4102444802544414, 181718153, 123, 861, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323534347d7d0a', '\x1e932add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 8, 1, 4102444802556089, 3320844653, 123, 984, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323535367d7d0a', '\xb9c02add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 9, 1, 4102444802562756, 2341018609, 123, 1107, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323536327d7d0a', '\xc4da2add26930e000200000000005300');
INSERT INTO headway.commit VALUES (1, 10, 1, 4102444802571899, 54168204, 125, 1232, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323537317d7d0a', '\x7bfe2add26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 11, 1, 4102444802577178, 4081278290, 125, 1357, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323537377d7d0a', '\x1a132bdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 12, 1, 4102444802587591, 769184172, 125, 1482, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323538377d7d0a', '\xc73b2bdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (1, 13, 1, 4102444802688257, 3141927575, 117, 1599, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2274222c227072696e636970616c223a226f74686572222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323638387d7d0a', '\x01c52cdd26930e000300000000004b00');
INSERT INTO headway.commit VALUES (2, 1, 1, 4102444802732952, 218303221, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323733327d7d0a', '\x98732ddd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 2, 1, 4102444802742022, 810938199, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323734327d7d0a', '\x06972ddd26930e000200000000005300');
INSERT INTO headway.commit VALUES (2, 3, 1, 4102444802752224, 3664853872, 124, 370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323735327d7d0a', '\xe0be2ddd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 4, 1, 4102444802761927, 3152957716, 124, 494, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323736317d7d0a', '\xc7e42ddd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 5, 1, 4102444802772273, 1134689992, 124, 618, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323737327d7d0a', '\x310d2edd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 6, 1, 4102444802786605, 195084559, 127, 745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323738367d7d0a', '\x2d452edd26930e000600000000005700');
INSERT INTO headway.commit VALUES (2, 7, 1, 4102444802791670, 3137588395, 124, 869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323739317d7d0a', '\xf6582edd26930e000300000000005400');
INSERT INTO headway.commit VALUES (2, 8, 1, 4102444802803633, 23981923, 127, 996, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323830337d7d0a', '\xb1872edd26930e000600000000005700');
INSERT INTO headway.commit VALUES (2, 9, 1, 4102444802816228, 1775956984, 126, 1122, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323831367d7d0a', '\xe4b82edd26930e000500000000005600');
INSERT INTO headway.commit VALUES (2, 10, 1, 4102444802824492, 2766896833, 125, 1247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323832347d7d0a', '\x2cd92edd26930e000300000000005300');
INSERT INTO headway.commit VALUES (2, 11, 1, 4102444802834647, 2766024159, 125, 1372, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323833347d7d0a', '\xd7002fdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (2, 12, 1, 4102444802844218, 2643037230, 128, 1500, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323834347d7d0a', '\x3a262fdd26930e000600000000005600');
INSERT INTO headway.commit VALUES (2, 13, 1, 4102444802851540, 389830488, 125, 1625, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323835317d7d0a', '\xd4422fdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (2, 14, 1, 4102444802862822, 2241201355, 125, 1750, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323836327d7d0a', '\xe66e2fdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (2, 15, 1, 4102444802869475, 1883913103, 125, 1875, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323836397d7d0a', '\xe3882fdd26930e000300000000005300');
INSERT INTO headway.commit VALUES (3, 1, 1, 4102444802907487, 681483437, 118, 118, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226b65796564222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323930377d7d0a', '\x5f1d30dd26930e000600000000004e00');
INSERT INTO headway.commit VALUES (3, 2, 1, 4102444802925153, 1727691313, 129, 247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226c617374696e67222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323932357d7d0a', '\x616230dd26930e000800000010005900');


INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (1, 4, 'postgres', 'sql:postgres', 'deep', 'message', '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]', '-infinity', true, 860, '2026-12-29 01:10:40.189291+00', 'invalid_json: data: expected at most 128 levels of nesting at byte 128, found ''[''');
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (2, 4, 'postgres', 'sql:postgres', 'first', 'message', '"é"', '-infinity', true, 1125, NULL, NULL);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (3, 4, 'postgres', 'shop', 'second', 'order', '{"a": 2}', '-infinity', true, 1395, NULL, NULL);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (4, 4, 'postgres', 'sql:postgres', 'later', 'message', '3', '2027-10-25 01:10:42.037634+00', false, 1657, NULL, NULL);
INSERT INTO headway.key VALUES (3, 'order/8 shop', 1, 4102444802907507, 'e9ee1122c1c22226', '2026-12-29 01:20:39.907604+00');


INSERT INTO headway.record VALUES (1, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 3>, ''retry-ms'': <uint32 0>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (6474825677960606929, 4662072588614473898), nothing)');
INSERT INTO headway.record VALUES (1, 'g job 6', '1 0 1 3450122508 86400000 4102444802591	prog:gen.py@a	t	3746647428653716569
');
INSERT INTO headway.record VALUES (1, 'g queue prog:gen.py@a', '8');
INSERT INTO headway.record VALUES (1, 'g result 4102444802606197', '2	1	4102444802484	prog:gen.py@a	t
{"\u00e9": [1, "two"]}');
INSERT INTO headway.record VALUES (1, 'g job 3', '3 0 1 0 0 4102444802610
broken "é"
line 2');
INSERT INTO headway.record VALUES (1, 'g job 4', '2 0 1 0 0 4102531202612
later');
INSERT INTO headway.record VALUES (1, 'g result 4102444802631651', '5	2	4102444802523	prog:gen.py@a	t
5');
INSERT INTO headway.record VALUES (1, 'g job 7', '1 8 1 3450122509 86400000 4102444802591	prog:gen.py@a	t	3746647428653716569
');
INSERT INTO headway.record VALUES (1, 'g marks 0', '10c');
INSERT INTO headway.record VALUES (1, 'g job 8', '0 0 1 0 0 4102444802653
once');
INSERT INTO headway.record VALUES (1, 'late', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''now''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 12, ''uid:0'', (5086912473957624273, 9006456395646362334), nothing)');
INSERT INTO headway.record VALUES (1, 'g head', '8 13 4 3 0 0 0 0 4102444802653845 1 0 0 0
f7c30986-f5fc-4824-a530-518adf485599');
INSERT INTO headway.record VALUES (1, 'late head', '12 13 1 0 0 0 0 0 0 0 0 0 0
f7c30986-f5fc-4824-a530-518adf485599');
INSERT INTO headway.record VALUES (1, 'g queue other', '0');
INSERT INTO headway.record VALUES (1, 'late queue other', '0');
INSERT INTO headway.record VALUES (2, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <true>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (4852596728908994264, 2583690907320665472), nothing)');
INSERT INTO headway.record VALUES (2, 'g job 2', '1 0 1 3028774694 86400000 4102444802891	prog:gen.py@a	a	3746647428653716585
');
INSERT INTO headway.record VALUES (2, 'g queue a', '2');
INSERT INTO headway.record VALUES (2, 'g queue  7', '6');
INSERT INTO headway.record VALUES (2, 'g queue  all', '10');
INSERT INTO headway.record VALUES (2, 'g head', '6 15 7 7 0 0 0 0 4102444802891234 0 0 0 0
0d59a2d8-5674-417f-9900-295e856de6a6');
INSERT INTO headway.record VALUES (3, ' at 1', '(4102531202942, ''once'', false, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":"\u00e9","topic":"once","principal":"shop","_meta":{"serverTimestamp":4102444802942}}
SaQw3SaTDgAMAAAAAABNAA==');
INSERT INTO headway.record VALUES (3, ' at 2', '(4102531203955, ''named'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"named","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802955}}
ANow3SaTDgAGAAAAEABXAA==');
INSERT INTO headway.record VALUES (3, ' at 3', '86400000 (4102531204963, ''daily'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":3,"topic":"daily","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802963}}
Q/cw3SaTDgAGAAAAAABXAA==');
INSERT INTO headway.revision VALUES (7, 2);
INSERT INTO headway.sender VALUES (0, 'f2eff59c-89d4-4121-b7c9-d2a78e8b8d77', 1, NULL, '2026-12-29 01:10:39.407497+00');
INSERT INTO headway.sender VALUES (1, 'f2eff59c-89d4-4121-b7c9-d2a78e8b8d77', 12, 11, '2026-12-29 01:10:39.688377+00');
INSERT INTO headway.sender VALUES (0, '3d264a39-e4c0-4869-b597-1a0c8a4bf5af', 1, NULL, '2026-12-29 01:10:39.694348+00');
INSERT INTO headway.sender VALUES (0, '3ac4f811-41b0-423a-a9e5-3c8bb6678397', 1, NULL, '2026-12-29 01:10:39.901802+00');
INSERT INTO headway.sender VALUES (3, '3ac4f811-41b0-423a-a9e5-3c8bb6678397', 1, 0, '2026-12-29 01:10:39.925277+00');
INSERT INTO headway.sender VALUES (0, '70cf58a2-9d50-4efd-8198-de1f6fa505da', 1, NULL, '2026-12-29 01:10:39.971204+00');
INSERT INTO headway.session VALUES ('15801d8f-b4d9-4137-a0b6-031df3f5dd63', 'a', 30202, '2026-12-29 01:10:39.112678+00', '2026-12-29 01:10:51.521652+00');
INSERT INTO headway.value VALUES (3, 'value/lasting', '{"id":2,"v":1,"type":"message","data":2,"topic":"lasting","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802925}}
YWIw3SaTDgAIAAAAEABZAA==
0');
SELECT pg_catalog.setval('headway.bus_number_seq', 4, true);
SELECT pg_catalog.setval('headway.inbox_number_seq', 4, true);
ALTER TABLE ONLY headway.bus
    ADD CONSTRAINT bus_pkey PRIMARY KEY (number);
ALTER TABLE ONLY headway.commit
    ADD CONSTRAINT commit_pkey PRIMARY KEY (bus, last);
ALTER TABLE ONLY headway.full_inbox
    ADD CONSTRAINT full_inbox_pkey PRIMARY KEY (bus, role);
ALTER TABLE ONLY headway.held
    ADD CONSTRAINT held_pkey PRIMARY KEY (bus, id);
ALTER TABLE ONLY headway.inbox
    ADD CONSTRAINT inbox_pkey PRIMARY KEY (number);
ALTER TABLE ONLY headway.key
    ADD CONSTRAINT key_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.mail
    ADD CONSTRAINT mail_pkey PRIMARY KEY (recipient, number);
ALTER TABLE ONLY headway.permission
    ADD CONSTRAINT permission_pkey PRIMARY KEY (role, bus);
ALTER TABLE ONLY headway.record
    ADD CONSTRAINT record_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.session
    ADD CONSTRAINT session_pkey PRIMARY KEY (id);
ALTER TABLE ONLY headway.value
    ADD CONSTRAINT value_pkey PRIMARY KEY (bus, name);
CREATE INDEX bus_name_idx ON headway.bus USING btree (name);
CREATE INDEX inbox_bus_due_number_idx ON headway.inbox USING btree (bus, due, number) WHERE (refused IS NULL);
CREATE INDEX inbox_bus_principal_due_number_idx ON headway.inbox USING btree (bus, principal, due, number) WHERE ((refused IS NULL) AND is_ready);
CREATE INDEX inbox_bus_role_number_idx ON headway.inbox USING btree (bus, role, number);
CREATE INDEX inbox_refused_idx ON headway.inbox USING btree (refused) WHERE (refused IS NOT NULL);
CREATE INDEX key_expires_idx ON headway.key USING btree (expires);
REVOKE ALL ON FUNCTION headway.allow(role name, bus text, may_name_principal boolean) FROM PUBLIC;
REVOKE ALL ON FUNCTION headway.disallow(role name, bus text) FROM PUBLIC;
REVOKE ALL ON FUNCTION headway.publish(bus text, topic text, data jsonb, type text, principal text, at timestamp with time zone) FROM PUBLIC;
GRANT SELECT ON TABLE headway.revision TO PUBLIC;
