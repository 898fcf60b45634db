-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.11.0 wrote. Every later headwayd must open it; never edit it.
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
CREATE TYPE headway.given_key AS (
	name text,
	id bigint,
	"time" bigint,
	contents text
);
CREATE TYPE headway.append_call AS (
	place bigint,
	name text,
	epoch text,
	after bigint,
	sender text,
	sequence bigint,
	n bigint,
	layout bigint[],
	lines bytea,
	facts bytea,
	records text,
	keys headway.given_key[],
	key_seconds bigint,
	old_state text,
	new_state text,
	topics bytea[]
);
CREATE TYPE headway.enter_call AS (
	place bigint,
	name text,
	epoch text,
	sender text,
	step bigint,
	node text,
	wanted text,
	purpose text,
	start_id bigint,
	seen bigint,
	seen_checksum bigint,
	with_values bigint
);
CREATE TYPE headway.follow_call AS (
	place bigint,
	name text,
	epoch text,
	after bigint,
	before bigint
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
CREATE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text, sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea, records jsonb, key_seconds integer, old_state text, new_state text, all_topics bytea[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  others text := '{}';
  keys headway.given_key[];
  a headway.answer;
BEGIN
  IF records <> '{}' THEN
    SELECT coalesce(jsonb_object_agg(key, value) FILTER (WHERE key NOT LIKE 'key/%'), '{}'),
           array_agg((w[1] || ' ' || w[5], w[2], w[3], w[4])::headway.given_key) FILTER (WHERE key LIKE 'key/%')
    INTO others, keys FROM jsonb_each_text(records), string_to_array(CASE WHEN key LIKE 'key/%' THEN value END, ' ') w;
  END IF;
  FOR a IN SELECT * FROM headway.append_one(ROW(0, bus_name, epoch, after, sender_name, sent, n, layout, lines, all_facts,
                                                others, keys, key_seconds, old_state, new_state, all_topics)) LOOP
    RETURN NEXT a;
    IF a.kind = 'bus' THEN
      PERFORM set_config('headway.news', bus_name || ' ' || a.id, false);
    END IF;
  END LOOP;
END $$;
CREATE FUNCTION headway.append_all(calls headway.append_call[], wait_ms bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STRICT
    AS $$
DECLARE
  this_era bigint := headway.era();
  now_us bigint := date_part('epoch', now()) * 1000000;
  deadline timestamptz;
  room bigint := 1048576;
  has_keys boolean;
  known bigint[] := '{}'; -- the places of the calls with a key that the bus has
  done bigint[] := '{}';  -- and of the plain ones
  logs bigint[];          -- for each of these places, the number of its bus
  news text[] := '{}';
  setting text;
  r record;
  rest headway.append_call;
  a headway.answer;
BEGIN
  IF current_setting('synchronous_standby_names') = '' AND current_setting('headway.copies') <> '1' THEN
    PERFORM headway.check_standby_names();
  END IF;
  -- The keys have statements of their own, so that publishers without keys do not pay for setting them up. A
  -- key that another machine adds after this check comes with an event, so the append is then not plain.
  FOREACH rest IN ARRAY calls LOOP
    has_keys := cardinality(rest.keys) > 0;
    EXIT WHEN has_keys;
  END LOOP;
  IF has_keys THEN
    known := ARRAY(
      SELECT place FROM (SELECT place, name, unnest(keys) AS k,
                                (SELECT number FROM headway.bus WHERE name = c.name AND state = 'open' ORDER BY era DESC LIMIT 1) AS log
                         FROM unnest(calls) c) given
      WHERE (SELECT true FROM headway.key WHERE bus = log AND name = (k).name));
  END IF;
  FOR r IN
    WITH plain AS (
      -- A new era costs an entry in each index, so it begins only after 32 versions or two seconds.
      UPDATE headway.bus b
      SET last = b.last + c.n, total = b.total + c.bytes, sender_sequence = c.sequence, sender_after = b.last,
          era = CASE WHEN c.sequence % 32 = 0 OR b.era < this_era - 16 THEN this_era ELSE b.era END
      FROM (SELECT place, epoch, after, sender, sequence, n, layout, lines, facts, topics,
                   layout[5] + n * (length((after + n)::text) - 1) AS bytes,
                   (SELECT ctid FROM headway.bus WHERE name = c.name AND state = 'open'
                    ORDER BY era DESC LIMIT 1 FOR UPDATE SKIP LOCKED) AS locked
            FROM unnest(calls) c
            WHERE cardinality(layout) = 6 AND records = '{}' AND new_state = 'open' AND place <> ALL (known) OFFSET 0) c
      WHERE b.ctid = c.locked AND b.epochs[1] = c.epoch AND b.last = c.after
        AND b.sender = c.sender AND b.sender_sequence < c.sequence AND b.total + c.bytes <= b.extend_max
        AND (b.first_time > now_us - nullif(headway.option(b.options, 'keep-seconds'), 0) * 1000000) IS NOT FALSE
      RETURNING headway.describe(b) AS bus, b.leader, b.name, b.number, b.total, b.last,
                c.place, c.after, c.bytes, c.layout, c.lines, c.facts, c.topics
    ), new_rows AS (
      INSERT INTO headway.commit
      SELECT number, last, layout[2], layout[3], layout[4], bytes, total, lines, facts, topics[1] FROM plain
    )
    SELECT place, after, last, name, number, leader, bus FROM plain
  LOOP
    RETURN NEXT headway.say('call', r.place, 0);
    RETURN NEXT headway.say('accepted', r.after + 1, 0);
    RETURN NEXT r.bus;
    IF r.leader IS NOT NULL THEN
      RETURN QUERY SELECT * FROM headway.describe_leader((SELECT b FROM headway.bus b WHERE number = r.number ORDER BY era DESC LIMIT 1));
    END IF;
    done := done || r.place;
    logs[r.place] := r.number;
    news := news || (r.name || ' ' || r.last);
  END LOOP;
  IF has_keys THEN
    INSERT INTO headway.key
    SELECT logs[place], (k).name, after + (k).id, (k).time, (k).contents, now() + key_seconds * interval '1 s'
    FROM (SELECT place, after, key_seconds, unnest(keys) AS k FROM unnest(calls) WHERE logs[place] IS NOT NULL) given;
  END IF;
  IF cardinality(done) < cardinality(calls) THEN
    FOR rest IN SELECT * FROM unnest(calls) WHERE place <> ALL (done) LOOP
      EXIT WHEN room <= 0 OR clock_timestamp() > deadline;
      -- The time counts from the first call, so that each statement makes at least one.
      deadline := coalesce(deadline, clock_timestamp() + interval '100 ms');
      RETURN NEXT headway.say('call', rest.place, 0);
      IF NOT headway.lock_bus(rest.name, rest.epoch, false, wait_ms) THEN
        RETURN NEXT headway.say('locked', 0, 0);
        CONTINUE;
      END IF;
      FOR a IN SELECT * FROM headway.append_one(rest) LOOP
        RETURN NEXT a;
        room := room - coalesce(length(a.envelopes), 0);
        IF a.kind = 'bus' THEN
          news := news || (rest.name || ' ' || a.id);
        END IF;
      END LOOP;
    END LOOP;
  END IF;
  -- headwayd sends these notifications after the commit; see query.c. Unlike PERFORM, an assignment
  -- needs no executor.
  setting := set_config('headway.news', news::text, false);
END $$;
CREATE FUNCTION headway.append_one(c headway.append_call) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(c.name, c.epoch);
  records jsonb := c.records;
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
  IF b.sender = c.sender THEN
    previous.sequence := b.sender_sequence;
    previous.after := b.sender_after;
  ELSE
    UPDATE headway.sender SET sequence = b.sender_sequence, after = b.sender_after, touched = now(), era = headway.era()
    WHERE ctid = (SELECT ctid FROM headway.sender WHERE bus = log AND name = b.sender ORDER BY era DESC LIMIT 1);
    IF NOT FOUND AND b.sender IS NOT NULL THEN
      INSERT INTO headway.sender VALUES (log, b.sender, b.sender_sequence, b.sender_after, now(), headway.era());
    END IF;
    SELECT * INTO previous FROM headway.sender WHERE bus = log AND name = c.sender ORDER BY era DESC LIMIT 1;
  END IF;
  -- A headwayd of 0.10 may have sent a higher sequence before this one had its answer. That append is then
  -- directly behind this one.
  IF previous.sequence >= c.sequence THEN
    accepted := previous.after + 1 - CASE WHEN previous.sequence > c.sequence THEN c.n ELSE 0 END;
  END IF;
  may_write := accepted IS NULL AND b.state = c.old_state;
  IF may_write AND records ? 'term' AND NOT (headway.is_leader(b, records ->> 'term') AND headway.has_all(log, records)) THEN
    RETURN NEXT headway.say('stale', 0, 0);
    may_write := false;
  END IF;
  IF may_write AND cardinality(c.keys) > 0 THEN
    RETURN QUERY SELECT a.* FROM unnest(c.keys) given,
      LATERAL (SELECT * FROM headway.key WHERE bus = log AND name = given.name LIMIT 1) k,
      headway.say(CASE k.contents WHEN given.contents THEN 'repeated' ELSE 'reused' END,
                  k.id, given.id) a
      WHERE k.expires > now();
    may_write := NOT FOUND;
  END IF;
  IF may_write AND c.new_state = 'open' AND headway.refuses(b.options)
     AND b.total - b.hold_total >= 2 * headway.option(b.options, 'keep-bytes') THEN
    RETURN NEXT headway.say('full', 0, 0);
    may_write := false;
  ELSIF may_write AND c.new_state = 'open' AND headway.is_behind(b) THEN
    RETURN NEXT headway.say('behind', 0, 0);
    may_write := false;
  END IF;
  IF may_write THEN
    base := CASE b.state WHEN 'open' THEN b.last ELSE 0 END;
    FOR i IN 1 .. cardinality(c.layout) BY 6 LOOP
      bytes := c.layout[i + 4] + c.layout[i + 1] * (length((base + c.n)::text) - 1);
      b.total := b.total + bytes;
      INSERT INTO headway.commit
      VALUES (log, base + c.layout[i], c.layout[i + 1], c.layout[i + 2], c.layout[i + 3], bytes, b.total,
              substr(c.lines, line_at, c.layout[i + 5]::int),
              substr(c.facts, fact_at, 16 * c.layout[i + 1]::int), c.topics[i / 6 + 1]);
      line_at := line_at + c.layout[i + 5];
      fact_at := fact_at + 16 * c.layout[i + 1];
    END LOOP;
    IF cardinality(c.keys) > 0 THEN
      INSERT INTO headway.key
      SELECT log, name, base + id, time, contents, now() + c.key_seconds * interval '1 s' FROM unnest(c.keys)
      ON CONFLICT (bus, name) DO UPDATE SET id = excluded.id, time = excluded.time,
        contents = excluded.contents, expires = excluded.expires;
    END IF;
    IF records <> '{}' THEN
      PERFORM headway.put_records(log, base, records);
    END IF;
    accepted := b.last + 1;
    b.sender := c.sender;
    b.sender_sequence := c.sequence;
    b.sender_after := b.last;
    b.last := base + c.n;
    b.state := c.new_state;
    b.holder := CASE WHEN b.state <> 'closed' THEN b.holder END;
  END IF;
  IF accepted IS NOT NULL THEN
    RETURN NEXT headway.say('accepted', accepted, 0);
  END IF;
  IF c.after + 1 < coalesce(accepted, b.last + 1) THEN
    RETURN QUERY SELECT * FROM headway.read(log, c.after, coalesce(accepted, b.last + 1), 1048576);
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
  IF new_state = 'left' AND headway.has_jobs(b) THEN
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
CREATE FUNCTION headway.claim(bus_name text, epoch text, session text, term text, is_needed boolean, knows_calendars boolean) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
BEGIN
  RETURN QUERY SELECT * FROM headway.claim(bus_name, epoch, session, term, is_needed, 2147483647::bigint);
END $$;
CREATE FUNCTION headway.claim(bus_name text, epoch text, session text, term text, is_needed boolean, wait_ms bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  alive text[] := headway.live_sessions();
  b headway.bus;
BEGIN
  SELECT * INTO b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1;
  IF b.leader = session OR ((b.leader = ANY (alive)) IS NOT TRUE AND (is_needed OR b.hold IS NOT NULL OR headway.has_jobs(b))) THEN
    IF NOT headway.lock_bus(bus_name, epoch, false, wait_ms) THEN
      RETURN NEXT headway.say('locked', 0, 0);
      RETURN;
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
  b.has_records := b.hold IS NULL AND EXISTS (SELECT FROM headway.record WHERE bus = log AND name NOT IN ('* floor', '* former') AND NOT is_deleted);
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
    -- `+ 0` keeps the planner from scanning the primary key instead of the index on `name`.
    SELECT max(number + 0) INTO own FROM headway.bus WHERE name = bus_name AND is_swept AND last > seen;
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
      -- A publish brings a closed bus back with its options, which its application will ask for again.
      wanted := coalesce((SELECT (array_agg(options ORDER BY last DESC, number + 0 DESC))[1]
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
  -- A move out and back cuts the events into other rows, so their old checksums say nothing.
  SELECT coalesce(max(last), 0) INTO moved FROM headway.bus
  WHERE name = bus_name AND number + 0 < own AND epoch = ANY (epochs);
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
CREATE FUNCTION headway.enter_all(calls headway.enter_call[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STRICT
    AS $$
DECLARE
  deadline timestamptz := clock_timestamp() + interval '100 ms';
  room bigint := 1048576;
  c headway.enter_call;
  a headway.answer;
BEGIN
  PERFORM set_config('headway.news', '{}', false);
  FOREACH c IN ARRAY calls LOOP
    EXIT WHEN room <= 0 OR clock_timestamp() > deadline;
    CONTINUE WHEN headway.find(c.name, c.epoch) IS NULL;
    RETURN NEXT headway.say('call', c.place, 0);
    IF NOT headway.lock_bus(c.name, c.epoch, true, 0) THEN
      RETURN NEXT headway.say('locked', 0, 0);
      CONTINUE;
    END IF;
    FOR a IN SELECT * FROM headway.enter(c.name, c.epoch, c.sender, c.step, c.node, c.wanted, c.purpose,
                                         c.start_id, c.seen, c.seen_checksum, c.with_values <> 0) LOOP
      RETURN NEXT a;
      room := room - coalesce(length(a.envelopes), 0);
    END LOOP;
  END LOOP;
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
CREATE FUNCTION headway.expiry_time(b headway.bus) RETURNS timestamp with time zone
    LANGUAGE sql STABLE
    AS $$
  SELECT (b).last_used + headway.option((b).options, 'expire-seconds') * interval '1 s'
         + headway.use_precision((b).options) + interval '3 min'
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
CREATE FUNCTION headway.follow_all(calls headway.follow_call[]) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE STRICT
    AS $$
DECLARE
  room bigint := 1048576;
  previous bigint := -1;
  r record;
BEGIN
  FOR r IN
    SELECT c.place, c.name, o.bus, o.led, n.*
    FROM unnest(calls) c
    LEFT JOIN LATERAL (
      SELECT number, greatest(c.after, least(first, hold) - 1) AS after, headway.describe(b) AS bus,
             CASE WHEN leader IS NOT NULL THEN b END AS led
      FROM headway.bus b WHERE name = c.name AND c.epoch = ANY (epochs) AND (state = 'open' OR number = headway.find(c.name, c.epoch))
      ORDER BY era DESC LIMIT 1) o ON true
    LEFT JOIN LATERAL (
      SELECT ('commit', last, checksum, NULL, envelopes, facts)::headway.answer AS commit, bytes FROM headway.commit
      WHERE bus = o.number AND last > o.after AND last < c.before ORDER BY last LIMIT 1024) n ON true
  LOOP
    IF r.place <> previous THEN
      IF r.bus IS NULL THEN
        RAISE 'bus "%" is missing from the table headway.bus', r.name;
      END IF;
      previous := r.place;
      RETURN NEXT headway.say('call', r.place, 0);
      RETURN NEXT r.bus;
      IF r.led IS DISTINCT FROM NULL THEN
        RETURN QUERY SELECT * FROM headway.describe_leader(r.led);
      END IF;
    END IF;
    CONTINUE WHEN r.bytes IS NULL;
    RETURN NEXT r.commit;
    room := room - r.bytes;
    EXIT WHEN room <= 0;
  END LOOP;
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
  RETURN EXISTS (SELECT FROM headway.record WHERE bus = b.number AND name NOT IN ('* floor', '* former') AND NOT is_deleted)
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
CREATE FUNCTION headway.jobs_of(records jsonb) RETURNS TABLE(name text, number bigint, text text)
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT CASE WHEN key NOT LIKE 'group/ inbox %' THEN substr(key, 7) END,
         CASE WHEN key LIKE 'group/ inbox %' THEN substr(key, 14)::bigint END, value
  FROM jsonb_each_text(records) WHERE key LIKE 'group/%'
$$;
CREATE FUNCTION headway.list_buses(below bigint DEFAULT '9223372036854775807'::bigint, most integer DEFAULT NULL::integer) RETURNS SETOF headway.bus
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN QUERY WITH RECURSIVE each(b) AS (
    (SELECT o FROM headway.bus o WHERE NOT is_swept AND (alarm IS NULL OR state <> 'open')
     AND number < below ORDER BY number DESC, era DESC LIMIT 1)
    UNION ALL
    SELECT (SELECT o FROM headway.bus o WHERE NOT is_swept AND (alarm IS NULL OR state <> 'open')
            AND number < (b).number ORDER BY number DESC, era DESC LIMIT 1)
    FROM each WHERE (b).number IS NOT NULL)
  SELECT (b).* FROM each WHERE (b).number IS NOT NULL LIMIT most;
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
CREATE FUNCTION headway.lock_bus(bus_name text, epoch text, enters boolean, wait_ms bigint) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  is_held boolean := false;
BEGIN
  -- The first attempt needs no subtransaction.
  IF NOT enters THEN
    PERFORM FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1 FOR UPDATE SKIP LOCKED;
    is_held := FOUND OR log IS NULL;
  ELSIF pg_try_advisory_xact_lock(hashtext('headway'), hashtext(bus_name)) THEN
    SELECT count(*) = (SELECT count(*) FROM headway.bus WHERE name = bus_name AND (state <> 'closed' OR number = log)) INTO is_held
    FROM (SELECT FROM headway.bus WHERE name = bus_name AND (state <> 'closed' OR number = log) FOR UPDATE SKIP LOCKED) held;
  END IF;
  IF is_held OR wait_ms = 0 THEN
    RETURN is_held;
  END IF;
  BEGIN
    PERFORM set_config('lock_timeout', wait_ms::text, true);
    IF enters THEN
      PERFORM pg_advisory_xact_lock(hashtext('headway'), hashtext(bus_name));
      PERFORM FROM headway.bus WHERE name = bus_name AND (state <> 'closed' OR number = log) FOR UPDATE;
    ELSE
      PERFORM FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1 FOR UPDATE;
    END IF;
    SET LOCAL lock_timeout = 0;
    RETURN true;
  -- PostgreSQL can report the timeout as a cancellation if it strikes between two waits for one row.
  EXCEPTION WHEN lock_not_available OR query_canceled THEN
    RETURN false;
  END;
END $$;
CREATE FUNCTION headway.look(lists_resting boolean, used text) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  has_lock boolean := pg_try_advisory_xact_lock(hashtext('headway'));
  e headway.expiry;
  b headway.bus;
  below bigint := nullif(current_setting('headway.reviewed', true), '');
  is_done boolean := true;
BEGIN
  PERFORM set_config('headway.reviewed', '', false);
  -- This makes a running machine connect again, and so notice that a later release has migrated the schema.
  IF nullif(current_setting('headway.protocol', true), '')::int < headway.version() THEN
    RAISE 'the schema headway is from a newer Headway';
  END IF;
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
  END IF;
  RETURN QUERY SELECT * FROM headway.note_uses(string_to_array(used, ' '));
  IF has_lock AND below IS NULL THEN
    -- Other machines have a minute to read a closed bus to its end.
    UPDATE headway.bus SET state = 'closed', first = last + 1, hold = NULL, backlogs = NULL WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.bus WHERE number = ANY (ARRAY(SELECT number FROM headway.list_buses() WHERE state IN ('closed', 'importing')))
        AND state IN ('closed', 'importing') AND touched < now() - interval '1 min'
        AND (state, first, hold) IS DISTINCT FROM ('closed', last + 1, NULL) FOR UPDATE SKIP LOCKED));
    UPDATE headway.bus SET alarm = NULL WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.bus WHERE alarm <= now() AND state = 'open' ORDER BY alarm LIMIT 256 FOR UPDATE SKIP LOCKED));
    is_done := headway.sweep();
    FOR b IN SELECT * FROM headway.list_buses() o WHERE state = 'open' AND headway.retention_time(o) <= now() LOOP
      SELECT * INTO b FROM headway.bus WHERE (number, era) >= (b.number, b.era) AND number <= b.number
        AND state = 'open' FOR UPDATE SKIP LOCKED;
      PERFORM headway.save(b) WHERE FOUND;
    END LOOP;
  END IF;
  IF has_lock AND is_done THEN
    RETURN QUERY SELECT * FROM headway.review(e.paused_until, coalesce(below, 9223372036854775807));
    PERFORM FROM headway.bus WHERE alarm <= now() AND state = 'open' ORDER BY alarm LIMIT 1 FOR UPDATE SKIP LOCKED;
    is_done := NOT FOUND AND current_setting('headway.reviewed') = '';
  END IF;
  IF NOT is_done THEN
    RETURN NEXT headway.say('more', 0, 0);
  END IF;
  -- If only the times below are written, the machine need not wait for a standby.
  IF pg_current_xact_id_if_assigned() IS NULL THEN
    PERFORM set_config('synchronous_commit', 'off', true);
  END IF;
  IF has_lock THEN
    UPDATE headway.expiry SET looked = now(), outages = e.outages, paused_until = e.paused_until;
  END IF;
  IF below IS NULL OR lists_resting THEN
    RETURN QUERY SELECT a.* FROM headway.list_buses() o, headway.say('bus', o.last, o.first, o.name) a WHERE o.state = 'open';
  END IF;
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
CREATE FUNCTION headway.put_records(log bigint, base bigint, records jsonb) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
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
CREATE FUNCTION headway.review(paused_until timestamp with time zone, below bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  clock timestamptz := headway.expiry_clock();
  room int := 256;
  seen headway.bus;
  b headway.bus;
  may_rest boolean;
  is_overdue boolean;
BEGIN
  FOR seen IN SELECT * FROM headway.list_buses(below, room) LOOP
    room := room - 1;
    CONTINUE WHEN seen.state <> 'open';
    may_rest := seen.hold IS NULL AND NOT seen.has_records AND seen.era < headway.era() - 8 * 60;
    is_overdue := seen.last_used IS NOT NULL AND headway.expiry_time(seen) <= clock AND paused_until <= now();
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
      UPDATE headway.bus SET state = 'closed', has_expired = true, holder = NULL, last = last + 1, first = last + 2, first_total = total,
        hold = NULL, backlogs = NULL, leader = NULL, term = NULL, extend_max = NULL, touched = now(), era = headway.era()
      WHERE (number, era) >= (b.number, b.era) AND number <= b.number;
      PERFORM pg_notify('headway', b.name);
      RETURN NEXT headway.say('expired', b.last + 1, b.last + 2, b.name);
    ELSE
      IF is_overdue OR b.last_used IS NULL THEN
        b.last_used := clock;
      END IF;
      IF may_rest THEN
        b.alarm := least(headway.retention_time(b), 'infinity', CASE WHEN headway.use_precision(b.options) IS NOT NULL
                         THEN greatest(headway.expiry_time(b) + (now() - clock), paused_until) END);
      END IF;
      -- A plain append would neither wake the bus nor count as a use, so the next append has to be a whole one.
      UPDATE headway.bus SET last_used = b.last_used, alarm = b.alarm, extend_max = NULL
      WHERE (number, era) >= (b.number, b.era) AND number <= b.number;
    END IF;
  END LOOP;
  IF room = 0 THEN
    PERFORM set_config('headway.reviewed', seen.number::text, false);
  END IF;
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
    UPDATE headway.bus SET is_swept = true WHERE ctid = (SELECT ctid FROM headway.bus WHERE number = b.number FOR UPDATE SKIP LOCKED);
    CONTINUE WHEN NOT FOUND;
    DELETE FROM headway.inbox_count WHERE bus = b.number;
    DELETE FROM headway.full_inbox WHERE bus = b.number;
    -- The rows of an inbox that are set aside need the name of their bus.
    DELETE FROM headway.bus WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM headway.bus o WHERE name = b.name AND is_swept
        AND last < (SELECT max(last) FROM headway.bus WHERE name = b.name AND is_swept)
        AND (SELECT role FROM headway.inbox WHERE bus = o.number ORDER BY role LIMIT 1) IS NULL FOR UPDATE SKIP LOCKED));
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
  ELSIF headway.find(a[1], a[2]) IS NULL OR NOT headway.lock_bus(a[1], a[2], callee = 'enter', 0) THEN
    RETURN;
  ELSIF callee = 'enter' THEN
    RETURN QUERY SELECT * FROM headway.enter(a[1], a[2], a[3], a[4]::bigint, a[5], a[6], a[7], a[8]::bigint,
                                             a[9]::bigint, a[10]::bigint, a[11]::boolean);
  ELSE
    RETURN QUERY SELECT * FROM headway.append(a[1], a[2], a[3]::bigint, a[4], a[5]::bigint, a[6]::bigint, a[7]::bigint[],
                                              raw[8], raw[9], a[10]::jsonb, a[11]::int, a[12], a[13], topics);
  END IF;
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
INSERT INTO headway.bundle VALUES (19, 5, 5, '{"group/g job 1":"1 0 1 3309666903 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 10":"1 0 1 3309666912 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 11":"1 0 1 3309666913 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 12":"1 0 1 3309666914 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 13":"1 0 1 3309666915 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 14":"1 0 1 3309666916 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 15":"1 0 1 3309666917 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 16":"1 0 1 3309666918 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 17":"1 0 1 3309666919 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 18":"1 0 1 3309666920 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 19":"1 0 1 3309666921 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 2":"1 0 1 3309666904 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 20":"1 0 1 3309666922 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 21":"1 0 1 3309666923 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 22":"1 0 1 3309666924 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 23":"1 0 1 3309666925 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 24":"1 0 1 3309666926 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 25":"1 0 1 3309666927 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 26":"1 0 1 3309666928 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 27":"1 0 1 3309666929 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 28":"1 0 1 3309666930 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 29":"1 0 1 3309666931 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 3":"1 0 1 3309666905 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 30":"1 0 1 3309666932 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 31":"1 0 1 3309666933 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 32":"1 0 1 3309666934 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 33":"1 0 1 3309666935 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 34":"1 0 1 3309666936 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 35":"1 0 1 3309666937 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 36":"1 0 1 3309666938 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 37":"1 0 1 3309666939 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 38":"1 0 1 3309666940 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 39":"1 0 1 3309666941 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 4":"1 0 1 3309666906 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 40":"1 0 1 3309666942 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 41":"1 0 1 3309666943 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 42":"1 0 1 3309666944 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 43":"1 0 1 3309666945 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 44":"1 0 1 3309666946 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 45":"1 0 1 3309666947 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 46":"1 0 1 3309666948 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 47":"1 0 1 3309666949 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 48":"1 0 1 3309666950 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 49":"1 0 1 3309666951 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 5":"1 0 1 3309666907 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 50":"1 0 1 3309666952 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 51":"1 0 1 3309666953 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 52":"1 0 1 3309666954 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 53":"1 0 1 3309666955 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 54":"1 0 1 3309666956 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 55":"1 0 1 3309666957 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 56":"1 0 1 3309666958 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 57":"1 0 1 3309666959 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 58":"1 0 1 3309666960 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 59":"1 0 1 3309666961 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 6":"1 0 1 3309666908 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 60":"1 0 1 3309666962 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 61":"1 0 1 3309666963 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 62":"1 0 1 3309666964 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 63":"1 0 1 3309666965 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 64":"1 0 1 3309666966 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 65":"1 0 1 3309666967 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 66":"1 0 1 3309666968 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 67":"1 0 1 3309666969 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 68":"1 0 1 3309666970 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 69":"1 0 1 3309666971 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 7":"1 0 1 3309666909 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 70":"1 0 1 3309666972 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 71":"1 0 1 3309666973 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 72":"1 0 1 3309666974 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 73":"1 0 1 3309666975 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 74":"1 0 1 3309666976 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 75":"1 0 1 3309666977 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 76":"1 0 1 3309666978 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 77":"1 0 1 3309666979 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 78":"1 0 1 3309666980 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 79":"1 0 1 3309666981 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 8":"1 0 1 3309666910 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 80":"1 0 1 3309666982 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 81":"1 0 1 3309666983 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 82":"1 0 1 3309666984 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 83":"1 0 1 3309666985 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 84":"1 0 1 3309666986 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 85":"1 0 1 3309666987 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 86":"1 0 1 3309666988 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 87":"1 0 1 3309666989 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 88":"1 0 1 3309666990 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 89":"1 0 1 3309666991 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 9":"1 0 1 3309666911 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n","group/g job 90":"1 0 1 3309666992 3600000 4102444877669\tprog:gen.py@a\tt\t2082627766179506304\n"}');
INSERT INTO headway.bundle VALUES (19, 5, 6, '{"group/g job 1":null,"group/g job 10":null,"group/g job 11":null,"group/g job 12":null,"group/g job 13":null,"group/g job 14":null,"group/g job 15":null,"group/g job 16":null,"group/g job 17":null,"group/g job 18":null,"group/g job 19":null,"group/g job 2":null,"group/g job 20":null,"group/g job 21":null,"group/g job 22":null,"group/g job 23":null,"group/g job 24":null,"group/g job 25":null,"group/g job 26":null,"group/g job 27":null,"group/g job 28":null,"group/g job 29":null,"group/g job 3":null,"group/g job 30":null,"group/g job 31":null,"group/g job 32":null,"group/g job 33":null,"group/g job 34":null,"group/g job 35":null,"group/g job 36":null,"group/g job 37":null,"group/g job 38":null,"group/g job 39":null,"group/g job 4":null,"group/g job 40":null,"group/g job 5":null,"group/g job 6":null,"group/g job 7":null,"group/g job 8":null,"group/g job 9":null}');
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'resting', 'open', '{JlA000bm-34dc-4447-b960-6fe50664be4f}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=604800 ring-eviction=1', 0, 1, 2, 0, 246, 4102444208564437, 'b', '6b75317f-d10b-4191-b998-0fc0beb47f8d', 2, 1, NULL, '2099-12-31 23:50:08.564901+00', NULL, NULL, false, NULL, NULL, NULL, 32819553669, false, '2100-01-08 00:55:29.530193+00', '2099-12-31 23:52:29.530193+00', false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'gone', 'closed', '{JlAjQMbz-210d-4358-a536-0ee973f00716}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=1 ring-eviction=1', 0, 4, 3, 246, 246, 4102444208666099, NULL, '1a8451dd-49a2-4386-abd7-2793668cb19b', 2, 1, NULL, '2099-12-31 23:56:59.410665+00', NULL, NULL, false, NULL, NULL, NULL, 32819556955, true, NULL, '2099-12-31 23:52:29.530193+00', true);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (3, 'states', 'open', '{W0TjQPJq-afdb-43ca-9b63-5782db86e161}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 13, 0, 1607, 4102444800869077, 'a', '6a10c76d-77b3-4366-9a3f-536372779cb6', 13, 12, NULL, '2100-01-01 00:01:15.07068+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '8d548864-a814-471b-af0e-4a0339da6b51', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 13)', 32819559001, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (4, 'topics', 'open', '{W0TjQsdy-0a64-4239-84c9-4b955b937e58}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 15, 0, 1869, 4102444801809288, 'a', '24418f40-46db-4be7-8fb0-5e768ced6c51', 15, 14, NULL, '2100-01-01 00:01:15.082821+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', 'bbb2826c-f5e5-49fc-8843-3c0917d46668', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 15)', 32819559001, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (5, 'timed', 'open', '{W0TjQePq-758f-41c9-8e4e-5d01506cfb81}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 2, 0, 247, 4102444802673201, 'a', '75935693-5354-4c21-9667-0ab397f273c4', 2, 1, NULL, '2100-01-01 00:01:14.78814+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', 'b529f0c7-2ac1-4f45-9af3-4115b3c10935', true, NULL, NULL, NULL, 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (6, 'urgent', 'open', '{W0TjQgVb-b50f-4489-8f6a-2c302a548283}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 9, 0, 1221, 4102444803013069, 'a', '02e6b10e-2271-4801-b4d1-4dee55204180', 9, 8, NULL, '2100-01-01 00:01:15.094992+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', 'b2962aa5-290b-454a-89d6-46fa12df1e39', false, 1, 0, '(0, {}, {}, ''its jobs are not finished'', nothing, 9)', 32819559001, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (7, 'calendar', 'open', '{W0TjQWqO-0dfd-4abf-b61a-3f6501bf3802}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:14.721225+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '4f1879ea-4821-4890-b395-c1e65aaf7b6c', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (8, 'inbox', 'open', '{W0TjQe5M-e5dd-43c8-8e36-b506cd5f5ad6}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:14.731393+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', 'cca99452-6117-4336-ae36-77ae54a32a0b', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (9, 'session', 'open', '{W0TjQCcm-a294-49aa-8874-dfd03566267a}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=604800 ring-eviction=1', 0, 1, 1, 0, 123, 4102444803890053, 'a', 'a2ffde78-f13a-44c7-a2b6-3c03c18ff68a', 1, 0, NULL, '2100-01-01 00:01:14.674687+00', NULL, NULL, false, NULL, NULL, NULL, 32819558997, false, NULL, '2100-01-01 00:01:04.066302+00', false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (10, 'chained', 'open', '{W0TjQ4cZ-4112-4b35-9fe9-f1738a6ebc8a}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 5, 0, 570, 4102444803946861, 'a', '6ca1d4fb-efe1-42d7-a01c-e327f82bc768', 5, 4, NULL, '2100-01-01 00:01:14.674687+00', NULL, NULL, false, NULL, NULL, NULL, 32819558997, false, NULL, '2100-01-01 00:01:04.066302+00', false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (11, 'ranked', 'open', '{W0TjQont-ab23-45dc-9168-6bacd4799690}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:14.764561+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '0e60ccbe-383c-46c4-be4e-8d2dfcdf483c', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 0)', 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (12, 'again', 'closed', '{W0TjQDcr-74d5-405f-a2dd-0a167b6fe6fa}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 3, 2, 0, 251, 4102444804210957, NULL, 'd8138736-4a0b-458e-92f7-fdef39de7d1f', 2, 1, 1048576, '2100-01-01 00:00:04.247419+00', NULL, NULL, false, NULL, NULL, NULL, 32819558434, true, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (13, 'again', 'open', '{W0TjQ679-0193-43ca-8475-62e_W0TjQDcr}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 2, 3, 3, 0, 123, 4102444804296534, 'a', '28e40e97-409c-42b4-9eb6-6d552a779c07', 1, 2, NULL, '2100-01-01 00:01:14.674687+00', NULL, NULL, false, NULL, NULL, NULL, 32819558997, false, NULL, '2100-01-01 00:01:04.501437+00', false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (14, 'lossy', 'open', '{W0TjQqQ0-4b5c-4685-ab9e-f17e8ac5b424}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 8, 10, 900864, 1801237, 4102444805624086, 'a', '56cbcc0e-4e5d-44af-abdc-76c675f6b42a', 10, 9, NULL, '2100-01-01 00:01:14.743355+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '7b2c6eec-c430-4520-8610-cf879868aef1', false, 8, 900864, NULL, 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (15, 'picky', 'open', '{W0TjQ3FB-3e54-4632-86d9-67b1c0d4788d}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 7, 0, 891, 4102444806814089, 'a', 'e1cbc442-2584-4548-819d-2b4ab5df4fc0', 7, 6, NULL, '2100-01-01 00:01:15.034796+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', 'e076d06c-6a44-4190-b75f-6d23772e1a6d', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 7)', 32819559000, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (17, 'ended', 'closed', '{W0TjQAHm-d101-4754-8675-7723ac592e12}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=604800 when-full=0 expire-seconds=0 ring-eviction=1', 0, 3, 2, 0, 251, 4102444807337779, NULL, '1f17ae57-fa46-4416-8a02-44a7159fd431', 2, 1, 1048576, '2100-01-01 00:00:07.355677+00', NULL, NULL, false, NULL, NULL, NULL, 32819558459, true, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (18, 'talks', 'open', '{syCjQ4h8-bfcb-49b0-ba35-1d2c16a4887c}', 'ring-size=1 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1 origin=2', 2, 3, 42, 0, 5253, 4102444873231341, 'c', '21dfb6c5-9a4e-4ed9-8532-a4c84387616d', 40, 41, NULL, '2100-01-01 00:01:14.674687+00', NULL, NULL, false, NULL, NULL, NULL, 32819558997, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (16, 'tokens', 'open', '{W0TjQqHQ-a856-4ae7-b3ce-f5faa7d28f2e}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=0 expire-seconds=0 ring-eviction=1', 0, 1, 0, 0, 0, 0, 'a', NULL, NULL, NULL, NULL, '2100-01-01 00:01:14.799321+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '9796f324-d502-4722-805f-9e4dd4864b94', true, NULL, NULL, NULL, 32819558998, false, NULL, NULL, false);
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (19, 'bundled', 'open', '{W0TjQJiC-2df4-4ef6-af77-c8fe5708501c}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=1048576 keep-seconds=0 when-full=1 expire-seconds=0 ring-eviction=1', 0, 1, 100, 0, 12590, 4102444877600381, 'a', '2e340db6-8084-45c8-8491-b6179c5ed12e', 2, 1, 1048576, '2100-01-01 00:01:17.624452+00', '6092a8f9-ea7d-49d7-9833-717eb18a9299', '1119d224-d59e-4174-8d39-5f2d9da69811', false, 1, 0, '(0, {}, nothing, ''its jobs are not finished'', nothing, 1)', 32819559021, false, NULL, NULL, false);
INSERT INTO headway.commit VALUES (1, 1, 1, 4102444208564437, 896010852, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794062222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343230383536347d7d0a', '\xd528c3b926930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (1, 2, 1, 4102444208609257, 1312378350, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794062222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343230383630397d7d0a', '\xe9d7c3b926930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 1, 1, 4102444800869077, 2834046598, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303836397d7d0a', '\xd50211dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 2, 1, 4102444800935671, 3481225262, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303933357d7d0a', '\xf70612dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 3, 1, 4102444800978837, 3956100009, 123, 369, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830303937387d7d0a', '\x95af12dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 4, 1, 4102444801004786, 2146789153, 123, 492, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313030347d7d0a', '\xf21413dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 5, 1, 4102444801043691, 1953896603, 123, 615, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313034337d7d0a', '\xebac13dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 6, 1, 4102444801064371, 3052552580, 123, 738, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313036347d7d0a', '\xb3fd13dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 7, 1, 4102444801090858, 4274094539, 123, 861, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313039307d7d0a', '\x2a6514dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 8, 1, 4102444801114657, 914433511, 123, 984, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313131347d7d0a', '\x21c214dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 9, 1, 4102444801137541, 1203184113, 123, 1107, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313133377d7d0a', '\x851b15dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 10, 1, 4102444801168002, 3933274797, 125, 1232, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313136387d7d0a', '\x829215dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 11, 1, 4102444801187409, 4186459640, 125, 1357, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313138377d7d0a', '\x51de15dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 12, 1, 4102444801207271, 1416040314, 125, 1482, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313230377d7d0a', '\xe72b16dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (3, 13, 1, 4102444801294541, 2836983963, 125, 1607, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313239347d7d0a', '\xcd8017dd26930e000300000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (4, 1, 1, 4102444801809288, 96697997, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313830397d7d0a', '\x885b1fdd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 2, 1, 4102444801847767, 3913035068, 123, 246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313834377d7d0a', '\xd7f11fdd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (4, 3, 1, 4102444801899368, 1749350920, 124, 370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313839397d7d0a', '\x68bb20dd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (4, 4, 1, 4102444801933401, 3172962064, 124, 494, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222078222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313933337d7d0a', '\x594021dd26930e000300000000005400', '\x92f884');
INSERT INTO headway.commit VALUES (4, 5, 1, 4102444801956322, 2307845541, 124, 618, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313935367d7d0a', '\xe29921dd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (4, 6, 1, 4102444801987736, 1831702234, 127, 745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830313938377d7d0a', '\x981422dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (4, 7, 1, 4102444802018974, 2168917211, 124, 869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a222037222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323031387d7d0a', '\x9e8e22dd26930e000300000000005400', '\xc9c8b2');
INSERT INTO headway.commit VALUES (4, 8, 1, 4102444802062873, 1204458096, 127, 996, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a227439353030222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323036327d7d0a', '\x193a23dd26930e000600000000005700', '\xa0ceb7');
INSERT INTO headway.commit VALUES (4, 9, 1, 4102444802094877, 3888205471, 126, 1122, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323039347d7d0a', '\x1db723dd26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (4, 10, 1, 4102444802126901, 3986241669, 124, 1246, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323132367d7d0a', '\x353424dd26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 11, 1, 4102444802486926, 2828543881, 124, 1370, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323438367d7d0a', '\x8eb229dd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (4, 12, 1, 4102444802516864, 1415038754, 127, 1497, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2220616c6c222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323531367d7d0a', '\x80272add26930e000500000000005600', '\xdaaca5');
INSERT INTO headway.commit VALUES (4, 13, 1, 4102444802535079, 2654756732, 124, 1621, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323533357d7d0a', '\xa76e2add26930e000200000000005300', '\xb9ae86');
INSERT INTO headway.commit VALUES (4, 14, 1, 4102444802580580, 3918601739, 124, 1745, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2263222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323538307d7d0a', '\x64202bdd26930e000200000000005300', '\xbda0a1');
INSERT INTO headway.commit VALUES (4, 15, 1, 4102444802614060, 1002719538, 124, 1869, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323631347d7d0a', '\x2ca32bdd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (5, 1, 1, 4102444802673201, 393109359, 118, 118, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226b65796564222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323637337d7d0a', '\x318a2cdd26930e000600000000004e00', '\x9ee5f8');
INSERT INTO headway.commit VALUES (5, 2, 1, 4102444802703930, 3428544532, 129, 247, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226c617374696e67222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830323730337d7d0a', '\x3a022ddd26930e000800000010005900', '\x8ca8cf');
INSERT INTO headway.commit VALUES (6, 1, 1, 4102444803013069, 3790985862, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830333031337d7d0a', '\xcdb931dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 2, 1, 4102444803036742, 375633, 141, 264, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a2d392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a2d392c2273657276657254696d657374616d70223a343130323434343830333033367d7d0a', '\x461632dd26930e001500000008006400', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 3, 1, 4102444803065134, 3322184682, 139, 403, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830333036357d7d0a', '\x2e8532dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 4, 1, 4102444803081794, 2883106290, 139, 542, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a392c2273657276657254696d657374616d70223a343130323434343830333038317d7d0a', '\x42c632dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 5, 1, 4102444803098817, 4170215137, 139, 681, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830333039387d7d0a', '\xc10833dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 6, 1, 4102444803120092, 3453641083, 139, 820, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830333132307d7d0a', '\xdc5b33dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 7, 1, 4102444803134528, 2029692304, 139, 959, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a322c2273657276657254696d657374616d70223a343130323434343830333133347d7d0a', '\x409433dd26930e001300000008006300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (6, 8, 1, 4102444803148927, 1439887514, 139, 1098, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a2262222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b226a6f625072696f72697479223a352c2273657276657254696d657374616d70223a343130323434343830333134387d7d0a', '\x7fcc33dd26930e001300000008006300', '\xb9ae86');
INSERT INTO headway.commit VALUES (6, 9, 1, 4102444803157259, 1850762930, 123, 1221, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2261222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830333135377d7d0a', '\x0bed33dd26930e000200000000005300', '\xdbcdc9');
INSERT INTO headway.commit VALUES (9, 1, 1, 4102444803890053, 2518034557, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830333839307d7d0a', '\x851b3fdd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 1, 1, 4102444803946861, 4013516011, 114, 114, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830333934367d7d0a', '\x6df93fdd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 2, 1, 4102444803983075, 1911726037, 114, 228, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830333938337d7d0a', '\xe38640dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 3, 1, 4102444804019519, 3240237213, 114, 342, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830343031397d7d0a', '\x3f1541dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 4, 1, 4102444804046201, 3504134866, 114, 456, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830343034367d7d0a', '\x797d41dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (10, 5, 1, 4102444804074848, 552835230, 114, 570, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830343037347d7d0a', '\x60ed41dd26930e000200000000004a00', '\xdaa182');
INSERT INTO headway.commit VALUES (13, 3, 1, 4102444804296534, 979512683, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830343239367d7d0a', '\x564f45dd26930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (14, 8, 1, 4102444805624086, 2423645551, 300124, 1200988, '\x28b52ffda05c9404008c010084027b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a22780100a8fecf411902001078bd020062451319704bdbf0285c6bd63a88162d4452b1a0ca6f3a2197aacf0d388024b143189882991d23b0fb2a6c24951e38159cc81b77ec548897a381b18195e9d2c1fb7b0257d152de97f7ef48f7e8972f02010003141d0801', '\x169159dd26930e00e393040000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (14, 9, 1, 4102444805972331, 4031932147, 300124, 1501112, '\x28b52ffda05c9404008c010084027b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a22780100a8fecf411902001078c502006285131a704bdbf0285c6bb639902d9ad8a5d22f82285127a20250814213c7b2a04141700866864ec0eebbb0955c7ae054702a6fdcb173216e8e06c6029054a712dedf13b89a10e5bd79ff9e7493bef922010003141d0801', '\x6be15edd26930e00e393040000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (14, 10, 1, 4102444806319883, 4232359659, 300125, 1801237, '\x28b52ffda05c9404008c010084027b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a22780100a8fecf411902001078c502006285131a704bdbf0285c6bb639902d9ad8a5d22fd2fff02bf6557de88b09c7b21490607008661638c8eebbb0955c7ae054702a6fdcb173216e8e06c6029054a712dedf13b89a10e5bd79ff9e7493bef922010003141d0801', '\x0b2f64dd26930e00e393040000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (15, 1, 1, 4102444806814089, 27480556, 128, 128, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226d61696c2e61222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363831347d7d0a', '\x89b96bdd26930e000700000000005800', '\xb5c2c8f3cbda');
INSERT INTO headway.commit VALUES (15, 2, 1, 4102444806843724, 4023740219, 127, 255, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a22736d732e61222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363834337d7d0a', '\x4c2d6cdd26930e000600000000005700', '\xafe6a1e2dbe4');
INSERT INTO headway.commit VALUES (15, 3, 1, 4102444806859012, 1249876608, 128, 383, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a226d61696c2e62222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363835397d7d0a', '\x04696cdd26930e000700000000005800', '\xd4af83f3cbda');
INSERT INTO headway.commit VALUES (15, 4, 1, 4102444806879139, 4278704935, 125, 508, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a22666178222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363837397d7d0a', '\xa3b76cdd26930e000400000000005500', '\x93a280');
INSERT INTO headway.commit VALUES (15, 5, 1, 4102444806889611, 327401749, 128, 636, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a226d61696c2e63222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363838397d7d0a', '\x8be06cdd26930e000700000000005800', '\x86a28ff3cbda');
INSERT INTO headway.commit VALUES (15, 6, 1, 4102444806901897, 3148668508, 128, 764, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a226d61696c2e64222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363930317d7d0a', '\x89106ddd26930e000700000000005800', '\xf3cbdaf6989f');
INSERT INTO headway.commit VALUES (15, 7, 1, 4102444806911677, 2039158458, 127, 891, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a22736d732e62222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343830363931317d7d0a', '\xbd366ddd26930e000600000000005700', '\x8c8198afe6a1');
INSERT INTO headway.commit VALUES (18, 3, 1, 4102444873231341, 587923067, 133, 133, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333233317d7d0a', '\xed2b61e126930e000c00000000005d00', '\xa2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (18, 4, 1, 4102444873256257, 637963631, 127, 260, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333235367d7d0a', '\x418d61e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 5, 1, 4102444873271617, 2314234442, 133, 393, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333237317d7d0a', '\x41c961e126930e000c00000000005d00', '\xb5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (18, 6, 1, 4102444873291509, 4284092021, 127, 520, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333239317d7d0a', '\xf51662e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 7, 1, 4102444873305276, 4168507795, 133, 653, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333330357d7d0a', '\xbc4c62e126930e000c00000000005d00', '\x81c4cea9ffaeb5af89');
INSERT INTO headway.commit VALUES (18, 8, 1, 4102444873326187, 4096014336, 127, 780, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333332367d7d0a', '\x6b9e62e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 9, 1, 4102444873341122, 734203990, 133, 913, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333334317d7d0a', '\xc2d862e126930e000c00000000005d00', '\xb5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (18, 10, 1, 4102444873355903, 1219893671, 128, 1041, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333335357d7d0a', '\x7f1263e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 11, 1, 4102444873391004, 2462412149, 134, 1175, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333339317d7d0a', '\x9c9b63e126930e000c00000000005d00', '\x9aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (18, 12, 1, 4102444873401789, 873170109, 128, 1303, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333430317d7d0a', '\xbdc563e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 13, 1, 4102444873414283, 2891360858, 134, 1437, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333431347d7d0a', '\x8bf663e126930e000c00000000005d00', '\x89a3b8b5af89fab4f7');
INSERT INTO headway.commit VALUES (18, 14, 1, 4102444873423914, 1345606000, 128, 1565, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333432337d7d0a', '\x2a1c64e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 15, 1, 4102444873438896, 1509746992, 134, 1699, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333433387d7d0a', '\xb05664e126930e000c00000000005d00', '\x8dd491a8e9c1b5af89');
INSERT INTO headway.commit VALUES (18, 16, 1, 4102444873446162, 2711010869, 128, 1827, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333434367d7d0a', '\x127364e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 17, 1, 4102444873463170, 2098043854, 134, 1961, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333436337d7d0a', '\x82b564e126930e000c00000000005d00', '\xb5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (18, 18, 1, 4102444873473509, 2061941764, 128, 2089, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333437337d7d0a', '\xe5dd64e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 19, 1, 4102444873493058, 3562991144, 134, 2223, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333439337d7d0a', '\x422a65e126930e000c00000000005d00', '\xa5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (18, 20, 1, 4102444873503376, 294393718, 128, 2351, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333530337d7d0a', '\x905265e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 21, 1, 4102444873517051, 308781861, 134, 2485, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333531377d7d0a', '\xfb8765e126930e000c00000000005d00', '\x95bf93b5af89dba086');
INSERT INTO headway.commit VALUES (18, 22, 1, 4102444873530012, 2141082189, 128, 2613, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333533307d7d0a', '\x9cba65e126930e000600000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 23, 1, 4102444873538340, 1574107658, 135, 2748, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a22636861742e302e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333533387d7d0a', '\x24db65e126930e000d00000000005d00', '\xa2abffb5af89b6e5f0');
INSERT INTO headway.commit VALUES (18, 24, 1, 4102444873549254, 3117114728, 129, 2877, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31302c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333534397d7d0a', '\xc60566e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 25, 1, 4102444873562986, 152870081, 135, 3012, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a22636861742e312e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333536327d7d0a', '\x6a3b66e126930e000d00000000005d00', '\xb5af89c88ab1dedbfc');
INSERT INTO headway.commit VALUES (18, 26, 1, 4102444873591899, 1373001205, 129, 3141, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31312c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333539317d7d0a', '\x5bac66e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 27, 1, 4102444873606907, 1778552359, 135, 3276, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a22636861742e322e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333630367d7d0a', '\xfbe666e126930e000d00000000005d00', '\x81c4cea9ffaeb5af89');
INSERT INTO headway.commit VALUES (18, 28, 1, 4102444873626840, 1123592446, 129, 3405, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31322c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333632367d7d0a', '\xd83467e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 29, 1, 4102444873641265, 3794791196, 135, 3540, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a22636861742e332e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333634317d7d0a', '\x316d67e126930e000d00000000005d00', '\xb5af89ec96eafaf2bb');
INSERT INTO headway.commit VALUES (18, 30, 1, 4102444873661158, 496791893, 129, 3669, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31332c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333636317d7d0a', '\xe6ba67e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 31, 1, 4102444873673163, 1604932519, 135, 3804, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a22636861742e342e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333637337d7d0a', '\xcbe967e126930e000d00000000005d00', '\x9aba86b5af89d6a3ca');
INSERT INTO headway.commit VALUES (18, 32, 1, 4102444873683056, 1855544570, 129, 3933, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31342c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333638337d7d0a', '\x701068e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 33, 1, 4102444873696688, 128849305, 135, 4068, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a22636861742e352e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333639367d7d0a', '\xb04568e126930e000d00000000005d00', '\x89a3b8b5af89fab4f7');
INSERT INTO headway.commit VALUES (18, 34, 1, 4102444873718957, 3116382009, 129, 4197, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31352c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333731387d7d0a', '\xad9c68e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 35, 1, 4102444873732580, 3384305976, 135, 4332, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a22636861742e362e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333733327d7d0a', '\xe4d168e126930e000d00000000005d00', '\x8dd491a8e9c1b5af89');
INSERT INTO headway.commit VALUES (18, 36, 1, 4102444873747946, 222494102, 129, 4461, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31362c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333734377d7d0a', '\xea0d69e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 37, 1, 4102444873762190, 1680073557, 135, 4596, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a22636861742e372e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333736327d7d0a', '\x8e4569e126930e000d00000000005d00', '\xb5af89be85fbc98ec7');
INSERT INTO headway.commit VALUES (18, 38, 1, 4102444873774916, 223466786, 129, 4725, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31372c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333737347d7d0a', '\x447769e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 39, 1, 4102444873787005, 2136385053, 135, 4860, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a22636861742e382e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333738377d7d0a', '\x7da669e126930e000d00000000005d00', '\xa5b8dab5af89c4ada2');
INSERT INTO headway.commit VALUES (18, 40, 1, 4102444873797986, 3871041955, 129, 4989, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31382c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333739377d7d0a', '\x62d169e126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (18, 41, 1, 4102444873819025, 859797120, 135, 5124, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a22636861742e392e776f7264222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333831397d7d0a', '\x91236ae126930e000d00000000005d00', '\x95bf93b5af89dba086');
INSERT INTO headway.commit VALUES (18, 42, 1, 4102444873829831, 2707962176, 129, 5253, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a31392c22746f706963223a226f74686572222c227072696e636970616c223a2270726f673a67656e2e70794063222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837333832397d7d0a', '\xc74d6ae126930e000700000000005700', '\x94e3b6');
INSERT INTO headway.commit VALUES (19, 1, 1, 4102444877600381, 214263534, 123, 123, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a67656e2e70794061222c225f6d657461223a7b2273657276657254696d657374616d70223a343130323434343837373630307d7d0a', '\x7dd6a3e126930e000200000000005300', '\xdaa182');
INSERT INTO headway.commit VALUES (19, 100, 99, 4102444877624143, 1413759374, 12467, 12590, '\x28b52ffd60ed2e65080072ce291d70376d0328e221cc1aa1c6bc34a680047c00dd22db4b6bf5bed28f354587a8798f9ac443a8798f9ac46bd4bc474de2316adea326f11635ef5193780735ef5193788a9af7a8493c839af7a849bc44cd7bd4241ea2e63d6a00160bcd656e55cd434d67876ac93a8c01642190955c91aeda3a085eae04122cc0b00aa97040d8d30b1433060603612f6f4f1f18ecd05e325d354578f92aa82459c7d3174bb4174c47bc5c3ac1b82263a811a05fff3f03f075e612f8ff7f058147f007c2cdc538c638c6d8f18d718c318cb1e38b718c318eb1e38b718c31c6b1e38b718c31c638c717e318638cb1e317e318638cb1e31be318638cb1e38be318638c61e7f8bff77aefbd4783ed7d80ac02', '\x4f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0002000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e0003000000000053004f33a4e126930e000400000000005300', '\xdaa182');
INSERT INTO headway.expiry VALUES ('2100-01-01 00:01:14.622957+00', '00:00:00', '2099-12-31 23:50:07.680959+00');
INSERT INTO headway.held VALUES (14, 1, '{"id":1,"v":1,"type":"message","data":1,"topic":"t","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444804432}}
GGJH3SaTDgACAAAAAABTAA==');
INSERT INTO headway.held VALUES (14, 2, '{"id":2,"v":1,"type":"message","data":2,"topic":"t","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444804466}}
XuVH3SaTDgACAAAAAABTAA==');
INSERT INTO headway.held VALUES (14, 3, '{"id":3,"v":1,"type":"message","data":3,"topic":"t","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444804498}}
GmNI3SaTDgACAAAAAABTAA==');
INSERT INTO headway.held VALUES (14, 4, '{"id":4,"v":1,"type":"message","data":4,"topic":"t","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444804509}}
pY9I3SaTDgACAAAAAABTAA==');
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (1, 8, 'postgres', 'sql:postgres', 'deep', 'message', '[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]', 'infinity', true, 860, '2100-01-01 00:00:03.785027+00', 'invalid_json: data: expected at most 128 levels of nesting at byte 128, found ''[''', '914', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (2, 8, 'postgres', 'sql:postgres', 'first', 'message', '"é"', 'infinity', true, 1125, NULL, NULL, '1538', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (3, 8, 'postgres', 'shop', 'second', 'order', '{"a": 2}', 'infinity', true, 1395, NULL, NULL, '1538', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (4, 8, 'postgres', 'sql:postgres', 'later', 'message', '3', '2100-10-28 00:01:17.870678+00', false, 1657, NULL, NULL, '1538', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (5, 11, 'postgres', 'sql:postgres', 't', 'message', '-9', 'infinity', true, 259, NULL, NULL, '1538', -9);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (6, 11, 'postgres', 'sql:postgres', 't', 'message', '0', 'infinity', true, 517, NULL, NULL, '1538', 0);
INSERT INTO headway.inbox OVERRIDING SYSTEM VALUE VALUES (7, 11, 'postgres', 'sql:postgres', 't', 'message', '5', 'infinity', true, 775, NULL, NULL, '1538', 5);
INSERT INTO headway.inbox_count VALUES (8, 'postgres', '{0,0,1,860}', 0, '{0,0,0,0}');
INSERT INTO headway.key VALUES (5, 'order/8 shop', 1, 4102444802673234, 'e9ee1122c1c22226', '2100-01-01 00:10:02.673381+00');
INSERT INTO headway.key VALUES (10, 'answer.0 shop', 1, 4102444803946923, '834849d0bd53b1d5', '2100-01-01 00:10:03.947213+00');
INSERT INTO headway.key VALUES (10, 'answer.1 shop', 2, 4102444803983128, 'be279d57b64135bf', '2100-01-01 00:10:03.983375+00');
INSERT INTO headway.key VALUES (10, 'answer.2 shop', 3, 4102444804019610, '402fda1b91e89750', '2100-01-01 00:10:04.019954+00');
INSERT INTO headway.key VALUES (10, 'answer.3 shop', 4, 4102444804046276, '084207d9009812b3', '2100-01-01 00:10:04.046462+00');
INSERT INTO headway.key VALUES (10, 'answer.4 shop', 5, 4102444804074909, '18f9709e9ab19ac3', '2100-01-01 00:10:04.077153+00');
INSERT INTO headway.record VALUES (3, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 3>, ''retry-ms'': <uint32 0>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (5565567552181383558, 3842581547504605637), nothing)', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'g job 6', '1 0 1 1333687726 3600000 4102444801359	prog:gen.py@a	t	3506982136148716584
', 32819558999, false);
INSERT INTO headway.record VALUES (3, 'g+ head', '5565567552181383558 0 2047', 32819558406, false);
INSERT INTO headway.record VALUES (3, 'g head', '8 13 4 3 0 0 0 0 4102444801496756 1 0 0 0
W0TjQPJq-afdb-43ca-9b63-5782db86e161', 32819559001, false);
INSERT INTO headway.record VALUES (3, 'late head', '12 13 1 0 0 0 0 0 0 0 0 0 0
W0TjQPJq-afdb-43ca-9b63-5782db86e161', 32819559001, false);
INSERT INTO headway.record VALUES (3, 'late', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''now''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 12, ''uid:0'', (1526666623241122949, 17111218229613345763), nothing)', 32819558410, false);
INSERT INTO headway.record VALUES (4, 'g head', '10 15 5 7 0 0 0 0 4102444802398149 0 0 0 0
W0TjQsdy-0a64-4239-84c9-4b955b937e58', 32819559001, false);
INSERT INTO headway.record VALUES (3, 'late+ head', '1526666623241122949 0 2047', 32819558410, false);
INSERT INTO headway.record VALUES (3, 'late queue prog:gen.py@a', '0', 32819558411, false);
INSERT INTO headway.record VALUES (19, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (843849671779918643, 12432197004222064779), nothing)', 32819559021, false);
INSERT INTO headway.record VALUES (3, 'g queue prog:gen.py@a', '8', 32819558411, false);
INSERT INTO headway.record VALUES (19, 'g+ head', '843849671779918643 0 2047', 32819559021, false);
INSERT INTO headway.record VALUES (3, 'g result 4102444801389213', '2	1	4102444800935	prog:gen.py@a	t
{"\u00e9": [1, "two"]}', 32819558411, false);
INSERT INTO headway.record VALUES (3, 'g job 3', '3 0 1 1333687723 0 4102444801424	Traceback:in work()
broken é
line 2', 32819558411, false);
INSERT INTO headway.record VALUES (3, 'g job 4', '2 0 1 1333687724 0 4102531201459
later', 32819558412, false);
INSERT INTO headway.record VALUES (19, 'g queue prog:gen.py@a', '90', 32819559021, false);
INSERT INTO headway.record VALUES (19, 'g head', '90 100 10 40 0 0 0 0 4102444877669723 0 0 0 0
W0TjQJiC-2df4-4ef6-af77-c8fe5708501c', 32819559022, false);
INSERT INTO headway.record VALUES (3, 'g result 4102444801519693', '5	2	4102444801043+first	prog:gen.py@a	t
5', 32819558412, false);
INSERT INTO headway.record VALUES (3, 'g job 8', '0 0 1 1333687728 0 4102531201557
once', 32819558413, false);
INSERT INTO headway.record VALUES (3, 'g job 7', '1 8 1 1333687727 3600000 4102444801359	prog:gen.py@a	t	3506982136148716584
', 32819558413, false);
INSERT INTO headway.record VALUES (3, 'g marks 0', '10c', 32819558413, false);
INSERT INTO headway.record VALUES (4, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <true>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (3068280146376912726, 5575203395731702388), nothing)', 32819558414, false);
INSERT INTO headway.record VALUES (4, 'g+ head', '3068280146376912726 0 2047', 32819558414, false);
INSERT INTO headway.record VALUES (4, 'g queue a', '2', 32819558419, false);
INSERT INTO headway.record VALUES (6, 'g head', '0 9 5 2 0 0 0 0 4102444803194794 0 0 0 0
W0TjQgVb-b50f-4489-8f6a-2c302a548283', 32819559001, false);
INSERT INTO headway.record VALUES (6, 'lanes head', '0 9 7 1 0 0 0 0 4102444803315535 0 0 0 0
W0TjQgVb-b50f-4489-8f6a-2c302a548283', 32819559001, false);
INSERT INTO headway.record VALUES (4, 'g queue * 7', '7', 32819558419, false);
INSERT INTO headway.record VALUES (4, 'g queue t9500', '8', 32819558419, false);
INSERT INTO headway.record VALUES (4, 'g job 2', '1 0 1 586805938 3600000 4102444802398	prog:gen.py@a	a	3506982136148716603
', 32819558419, false);
INSERT INTO headway.record VALUES (4, 'g job 7', '0 0 0 586805940 0 4102444802398
', 32819558420, false);
INSERT INTO headway.record VALUES (4, 'g job 8', '0 0 0 586805941 0 4102444802398
', 32819558420, false);
INSERT INTO headway.record VALUES (4, 'g queue * all', '0', 32819558420, false);
INSERT INTO headway.record VALUES (4, 'g queue c', '0', 32819558420, false);
INSERT INTO headway.record VALUES (4, 'g queue b', '0', 32819558421, false);
INSERT INTO headway.record VALUES (5, ' at 1', '(4102531202729, ''once'', false, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":"\u00e9","topic":"once","principal":"shop","_meta":{"serverTimestamp":4102444802729}}
7GQt3SaTDgAMAAAAAABNAA==', 32819558422, false);
INSERT INTO headway.record VALUES (5, ' at 2', '(4102531203777, ''named'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"named","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802777}}
0B8u3SaTDgAGAAAAEABXAA==', 32819558422, false);
INSERT INTO headway.record VALUES (5, ' at 3', '86400000 (4102531204804, ''daily'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":3,"topic":"daily","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802804}}
OYou3SaTDgAGAAAAAABXAA==', 32819558422, false);
INSERT INTO headway.record VALUES (6, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (6950883778545116306, 11611017310355277943), nothing)', 32819558423, false);
INSERT INTO headway.record VALUES (6, 'lanes', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''topic''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (10374873987736747750, 6511486398484367480), nothing)', 32819558424, false);
INSERT INTO headway.record VALUES (6, 'lanes+ head', '10374873987736747750 0 2047', 32819558424, false);
INSERT INTO headway.record VALUES (6, 'g queue prog:gen.py@a', '0', 32819558426, false);
INSERT INTO headway.record VALUES (6, 'g+ head', '6950883778545116306 1 2047', 32819558426, false);
INSERT INTO headway.record VALUES (6, 'lanes queue a', '0', 32819558427, false);
INSERT INTO headway.record VALUES (6, 'lanes queue b', '1', 32819558427, false);
INSERT INTO headway.record VALUES (14, 'g head', '7 10 3 0 3 0 3 0 4102444804547337 0 0 0 0
W0TjQqQ0-4b5c-4685-ab9e-f17e8ac5b424', 32819559000, false);
INSERT INTO headway.record VALUES (6, 'g job 5', '1 0 1 1209820977 3600000 4102444803194	prog:gen.py@a	a	3506982136148716612
', 32819558426, false);
INSERT INTO headway.record VALUES (11, 'g head', '0 0 0 0 0 0 0 0 0 0 0 0 0
W0TjQont-ab23-45dc-9168-6bacd4799690', 32819559000, false);
INSERT INTO headway.record VALUES (6, 'g job 3', '2 32 0 1209820976 0 4102531203247
busy', 32819558426, false);
INSERT INTO headway.record VALUES (6, 'g marks 0', '4d2c', 32819558426, false);
INSERT INTO headway.record VALUES (6, 'lanes marks 0', '4d', 32819558427, false);
INSERT INTO headway.record VALUES (6, 'lanes job 3', '0 0 0 3810226047 0 4102444803315
', 32819558427, false);
INSERT INTO headway.record VALUES (7, ' at 1', 'cron Asia/Tokyo 30 8 * * *
(4102529400000, ''morning'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":1,"topic":"morning","principal":"prog:gen.py@a","_meta":{"jobPriority":3,"serverTimestamp":4102444803404}}
nLI33SaTDgAZAAAACABpAA==', 32819558427, false);
INSERT INTO headway.record VALUES (7, ' at 2', 'cron UTC @yearly
(4133980800000, ''yearly'', true, 0, 0, true, ''uid:0'', ''uid:0'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"yearly","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444803450}}
kmY43SaTDgAHAAAAAABYAA==', 32819558428, false);
INSERT INTO headway.record VALUES (11, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (13304448076573867366, 14084173029871394294), nothing)', 32819558433, false);
INSERT INTO headway.record VALUES (11, 'g+ head', '13304448076573867366 0 2047', 32819558433, false);
INSERT INTO headway.record VALUES (14, 'g', '({''topics'': <@as []>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (1242154395273991578, 6569607086913208430), nothing)', 32819558435, false);
INSERT INTO headway.record VALUES (14, 'g+ head', '1242154395273991578 0 2047', 32819558435, false);
INSERT INTO headway.record VALUES (14, 'g job 1', '1 1 1 367884271 3600000 4102444804547	prog:gen.py@a	t	3506982136148716625
', 32819558445, false);
INSERT INTO headway.record VALUES (14, 'g job 2', '3 1 1 367884272 0 4102444804583
broken', 32819558445, false);
INSERT INTO headway.record VALUES (14, 'g job 3', '0 1 0 0 0 0
', 32819558445, false);
INSERT INTO headway.record VALUES (14, 'g job 4', '0 1 0 0 0 0
', 32819558445, false);
INSERT INTO headway.record VALUES (14, 'g marks 0', '5lll', 32819558451, false);
INSERT INTO headway.record VALUES (14, 'g queue prog:gen.py@a', '7', 32819558451, false);
INSERT INTO headway.record VALUES (15, 'mail', '({''topics'': <[''mail.*'']>, ''types'': <@as []>, ''from'': <''oldest''>, ''by'': <''principal''>, ''ordered'': <false>, ''attempts'': <uint32 8>, ''retry-ms'': <uint32 1000>, ''paused'': <false>, ''max-running'': <uint32 0>, ''max-running-per-queue'': <uint32 0>, ''rate'': <''''>, ''timeout-ms'': <uint32 0>, ''newest-only'': <false>, ''report-to'': <''''>}, 0, 0, 0, ''uid:0'', (11525402577137274743, 4631662755742911230), nothing)', 32819558454, false);
INSERT INTO headway.record VALUES (15, 'mail head', '5 7 1 2 0 0 0 0 4102444806956748 0 0 0 0
W0TjQ3FB-3e54-4632-86d9-67b1c0d4788d', 32819559000, false);
INSERT INTO headway.record VALUES (15, 'mail queue prog:gen.py@a', '5', 32819558456, false);
INSERT INTO headway.record VALUES (15, 'mail job 5', '3 0 1 2940961108 0 4102444806982
broken', 32819558456, false);
INSERT INTO headway.record VALUES (15, 'mail+ head', '11525402577137274743 1 2047', 32819558456, false);
INSERT INTO headway.record VALUES (15, 'mail marks 0', '3c', 32819558456, false);
INSERT INTO headway.record VALUES (15, '* floor', '1', 32819558457, false);
INSERT INTO headway.record VALUES (15, '* former', 'old', 32819558457, false);
INSERT INTO headway.record VALUES (16, ' at 1', '(4102531207185, ''app'', false, 2118229797, 2118229797, false, ''token:app/e9326dd711df5'', ''token:app/e9326dd711df5'', 0, nothing)
{"id":0,"v":1,"type":"message","data":0,"topic":"app","principal":"token:app@a","_meta":{"serverTimestamp":4102444807185}}
Y2Vx3SaTDgAEAAAAAABTAA==', 32819558458, false);
INSERT INTO headway.record VALUES (16, ' at 2', '(4102531208210, ''web'', false, 2127206909, 2127206909, false, ''token:web'', ''token:web/declared'', 0, nothing)
{"id":0,"v":1,"type":"message","data":1,"topic":"web","principal":"token:web","_meta":{"serverTimestamp":4102444807210}}
y8Rx3SaTDgAEAAAAAABRAA==', 32819558458, false);
INSERT INTO headway.record VALUES (16, ' at 3', '(4102531209257, ''revoked'', false, 2114206247, 2114206247, false, ''token:revoked/e9326dd723278'', ''token:revoked/e9326dd723278'', 0, nothing)
{"id":0,"v":1,"type":"message","data":2,"topic":"revoked","principal":"token:revoked@a","_meta":{"serverTimestamp":4102444807257}}
bX9y3SaTDgAIAAAAAABbAA==', 32819558458, false);
INSERT INTO headway.revision VALUES (12, 11);
INSERT INTO headway.sender VALUES (0, '6b75317f-d10b-4191-b998-0fc0beb47f8d', 1, NULL, '2099-12-31 23:50:08.510692+00', 0);
INSERT INTO headway.sender VALUES (0, '1a8451dd-49a2-4386-abd7-2793668cb19b', 1, NULL, '2099-12-31 23:50:08.632644+00', 0);
INSERT INTO headway.sender VALUES (0, '6a10c76d-77b3-4366-9a3f-536372779cb6', 1, NULL, '2100-01-01 00:00:00.64289+00', 0);
INSERT INTO headway.sender VALUES (0, '24418f40-46db-4be7-8fb0-5e768ced6c51', 1, NULL, '2100-01-01 00:00:01.68669+00', 0);
INSERT INTO headway.sender VALUES (0, '75935693-5354-4c21-9667-0ab397f273c4', 1, NULL, '2100-01-01 00:00:02.646788+00', 0);
INSERT INTO headway.sender VALUES (0, '02e6b10e-2271-4801-b4d1-4dee55204180', 1, NULL, '2100-01-01 00:00:02.851396+00', 0);
INSERT INTO headway.sender VALUES (0, '1c472623-9f01-45c5-bc1c-86d5d70f981c', 1, NULL, '2100-01-01 00:00:03.387757+00', 0);
INSERT INTO headway.sender VALUES (0, '6fe170df-fbab-4959-a366-691eeb0db064', 1, NULL, '2100-01-01 00:00:03.492975+00', 0);
INSERT INTO headway.sender VALUES (0, 'a2ffde78-f13a-44c7-a2b6-3c03c18ff68a', 1, NULL, '2100-01-01 00:00:03.865387+00', 0);
INSERT INTO headway.sender VALUES (0, '6ca1d4fb-efe1-42d7-a01c-e327f82bc768', 1, NULL, '2100-01-01 00:00:03.926495+00', 0);
INSERT INTO headway.sender VALUES (0, '62a6ac42-e8ee-4670-a77c-3fef98efb1d6', 1, NULL, '2100-01-01 00:00:04.099463+00', 0);
INSERT INTO headway.sender VALUES (0, 'd8138736-4a0b-458e-92f7-fdef39de7d1f', 1, NULL, '2100-01-01 00:00:04.184006+00', 0);
INSERT INTO headway.sender VALUES (0, '28e40e97-409c-42b4-9eb6-6d552a779c07', 1, NULL, '2100-01-01 00:00:04.273188+00', 0);
INSERT INTO headway.sender VALUES (0, '56cbcc0e-4e5d-44af-abdc-76c675f6b42a', 1, NULL, '2100-01-01 00:00:04.339164+00', 0);
INSERT INTO headway.sender VALUES (0, 'e1cbc442-2584-4548-819d-2b4ab5df4fc0', 1, NULL, '2100-01-01 00:00:06.675628+00', 0);
INSERT INTO headway.sender VALUES (0, '56d1be97-c119-4409-aeb1-459013149349', 1, NULL, '2100-01-01 00:00:07.134712+00', 0);
INSERT INTO headway.sender VALUES (0, '1f17ae57-fa46-4416-8a02-44a7159fd431', 1, NULL, '2100-01-01 00:00:07.316776+00', 0);
INSERT INTO headway.sender VALUES (0, '21dfb6c5-9a4e-4ed9-8532-a4c84387616d', 1, NULL, '2100-01-01 00:01:13.202778+00', 0);
INSERT INTO headway.sender VALUES (0, '4016f0ea-fe45-47d0-8036-60e32c0b3a2c', 1, NULL, '2100-01-01 00:01:14.027464+00', 0);
INSERT INTO headway.sender VALUES (0, 'c397a4bc-7d76-4360-a139-1125aa54fd7d', 1, NULL, '2100-01-01 00:01:14.674687+00', 0);
INSERT INTO headway.sender VALUES (0, '08dfc2e8-88f9-4009-9e01-117ac8f79c78', 1, NULL, '2100-01-01 00:01:14.674687+00', 0);
INSERT INTO headway.sender VALUES (0, '9282b1b5-5c8a-496c-ad41-11a2002e9ad3', 1, NULL, '2100-01-01 00:01:14.674687+00', 0);
INSERT INTO headway.sender VALUES (0, '2284a995-8e40-4b06-ae6a-48d21e89356a', 1, NULL, '2100-01-01 00:01:14.674687+00', 0);
INSERT INTO headway.sender VALUES (0, '0f3837b4-f5b0-4d0f-b5b0-7eb3b593d336', 1, NULL, '2100-01-01 00:01:14.721225+00', 0);
INSERT INTO headway.sender VALUES (0, 'c78f4516-19a4-4ca6-b2f4-307a783e4b52', 1, NULL, '2100-01-01 00:01:14.731393+00', 0);
INSERT INTO headway.sender VALUES (0, '0d9e7608-c445-4804-bbff-b909b5d788ea', 1, NULL, '2100-01-01 00:01:14.743355+00', 0);
INSERT INTO headway.sender VALUES (0, '8a37b35d-c56a-4fe0-8986-a8b39983e333', 1, NULL, '2100-01-01 00:01:14.752442+00', 0);
INSERT INTO headway.sender VALUES (0, '70057dfa-bc1c-480a-b47b-855eab455dc5', 1, NULL, '2100-01-01 00:01:14.764561+00', 0);
INSERT INTO headway.sender VALUES (0, '201315f5-d690-4b15-b65f-91fe1447a5af', 1, NULL, '2100-01-01 00:01:14.776085+00', 0);
INSERT INTO headway.sender VALUES (0, 'f4c6bfa7-8a73-407e-9de0-ba88fa986464', 1, NULL, '2100-01-01 00:01:14.78814+00', 0);
INSERT INTO headway.sender VALUES (0, '3ba82079-86e4-480c-a0b5-5e4cc4854f0c', 1, NULL, '2100-01-01 00:01:14.799321+00', 0);
INSERT INTO headway.sender VALUES (0, 'e69bbf85-f144-4019-bcc4-cfa255249487', 1, NULL, '2100-01-01 00:01:14.807206+00', 0);
INSERT INTO headway.sender VALUES (0, '64696744-f9a7-4e6e-8f0c-10f931e1aa2e', 1, NULL, '2100-01-01 00:01:14.817522+00', 0);
INSERT INTO headway.sender VALUES (0, '2e340db6-8084-45c8-8491-b6179c5ed12e', 1, NULL, '2100-01-01 00:01:17.533244+00', 0);
INSERT INTO headway.session VALUES ('6092a8f9-ea7d-49d7-9833-717eb18a9299', 'a', 15878, '2100-01-01 00:01:14.53658+00', '2100-01-01 00:01:26.744763+00');
INSERT INTO headway.value VALUES (5, 'value/lasting', '{"id":2,"v":1,"type":"message","data":2,"topic":"lasting","principal":"prog:gen.py@a","_meta":{"serverTimestamp":4102444802703}}
OgIt3SaTDgAIAAAAEABZAA==
0');
SELECT pg_catalog.setval('headway.bus_number_seq', 19, true);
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
