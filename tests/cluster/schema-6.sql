-- SPDX-License-Identifier: LGPL-2.1-or-later
-- pg_dump of a database that 0.2.0 wrote. Every later headwayd must open it; never edit it.
-- It has the same buses as schema-5.sql.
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
  IF may_write AND records <> '{}' THEN
    RETURN QUERY SELECT a.* FROM headway.keys_of(records) given,
      LATERAL (SELECT * FROM headway.key WHERE bus = log AND name = given.name LIMIT 1) k,
      headway.say(CASE k.contents WHEN given.contents THEN 'repeated' ELSE 'reused' END,
                  k.id, given.id) a
      WHERE k.expires > now();
    may_write := NOT FOUND;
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
    touched timestamp with time zone DEFAULT now() NOT NULL
)
WITH (fillfactor='20');
CREATE FUNCTION headway.begin_epoch(b headway.bus, seen bigint) RETURNS headway.bus
    LANGUAGE plpgsql
    AS $$
BEGIN
  b.epochs := gen_random_uuid()::text || b.epochs;
  b.last := greatest(seen, b.last, extract(epoch FROM now()) * 1e6);
  b.start := b.last;
  PERFORM pg_notify('headway', b.name);
  RETURN b;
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
  b.state := new_state;
  b.holder := node;
  b.options := CASE new_state WHEN 'open' THEN wanted ELSE b.options END;
  PERFORM pg_notify('headway', bus_name);
  RETURN NEXT headway.save(b);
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
CREATE FUNCTION headway.say(kind text, id bigint, number bigint, text text DEFAULT NULL::text, data text DEFAULT NULL::text) RETURNS headway.answer
    LANGUAGE sql STABLE
    RETURN ROW(kind, id, number, text, convert_to(data, 'UTF8'::name), NULL::bytea)::headway.answer;
CREATE FUNCTION headway.describe(b headway.bus) RETURNS headway.answer
    LANGUAGE sql STABLE
    RETURN headway.say('bus'::text, (b).last, (b).first, concat_ws(' '::text, (b).state, (b).epochs[1], (b).start, ((b).total - (b).first_total), (b).first_time, (b).options));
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
  RETURN QUERY SELECT a.* FROM headway.value v, headway.say('record', 0, 0, v.name, v.text) a
               WHERE with_values AND v.bus = b.number;
END $$;
CREATE FUNCTION headway.find(bus_name text, epoch text) RETURNS bigint
    LANGUAGE plpgsql STABLE
    AS $$
BEGIN
  RETURN (SELECT max(number) FILTER (WHERE epoch = ANY (epochs))
          FROM headway.bus WHERE name = bus_name);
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
  RETURN QUERY SELECT * FROM headway.read(log, after, before, 1048576);
END $$;
CREATE FUNCTION headway.keys_of(records jsonb) RETURNS TABLE(name text, id bigint, "time" bigint, contents text)
    LANGUAGE sql IMMUTABLE
    AS $$
  SELECT w[1] || ' ' || w[5], w[2]::bigint, w[3]::bigint, w[4]
  FROM jsonb_each_text(records) r, string_to_array(r.value, ' ') w WHERE r.key LIKE 'key/%'
$$;
CREATE FUNCTION headway.look() RETURNS SETOF headway.answer
    LANGUAGE plpgsql
    AS $$
DECLARE
  b headway.bus;
BEGIN
  IF pg_try_advisory_xact_lock(hashtext('headway')) THEN
    DELETE FROM headway.sender WHERE touched < now() - interval '1 day';
    -- Other machines have a minute to read a closed bus to its end.
    UPDATE headway.bus SET state = 'closed', first = last + 1
    WHERE state IN ('closed', 'importing') AND touched < now() - interval '1 min';
    IF NOT headway.sweep() THEN
      RETURN NEXT headway.say('more', 0, 0);
    END IF;
    FOR b IN SELECT * FROM headway.bus WHERE state = 'open' AND first <= last
             AND headway.option(options, 'keep-seconds') > 0 FOR UPDATE SKIP LOCKED LOOP
      PERFORM headway.save(b);
    END LOOP;
  END IF;
  RETURN QUERY SELECT a.* FROM headway.bus o, headway.say('bus', o.last, o.first, o.name) a
               WHERE o.state = 'open';
END $$;
CREATE FUNCTION headway.option(options text, name text) RETURNS bigint
    LANGUAGE sql IMMUTABLE
    RETURN (split_part(split_part(options, ((' '::text || name) || '='::text), 2), ' '::text, 1))::bigint;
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
END $$;
CREATE FUNCTION headway.read(log bigint, after bigint, before bigint, bytes bigint) RETURNS SETOF headway.answer
    LANGUAGE plpgsql STABLE
    AS $$
DECLARE
  c headway.commit;
BEGIN
  -- Rows in front of `first` only wait for sweep().
  after := greatest(after, (SELECT first - 1 FROM headway.bus WHERE number = log));
  FOR c IN SELECT * FROM headway.commit
           WHERE bus = log AND last > after AND last < before ORDER BY last LIMIT 1024 LOOP
    RETURN NEXT ('commit', c.last, c.checksum, NULL, c.envelopes, c.facts)::headway.answer;
    bytes := bytes - c.bytes;
    EXIT WHEN bytes <= 0;
  END LOOP;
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
      holder = b.holder, touched = now(),
      sender = b.sender, sender_sequence = b.sender_sequence, sender_after = b.sender_after,
      extend_max = CASE WHEN has_appended AND b.first <= b.last
                        THEN b.first_total + headway.option(b.options, 'keep-bytes') END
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
    EXIT WHEN NOT FOUND;
    IF clock_timestamp() > deadline THEN
      RETURN false;
    END IF;
  END LOOP;
  FOR b IN SELECT * FROM headway.bus WHERE touched <> 'infinity' LOOP
    done := 0;
    LOOP
      WITH deleted AS (DELETE FROM headway.commit WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM headway.commit WHERE bus = b.number AND last > done AND last < b.first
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
      EXIT WHEN NOT FOUND;
      IF clock_timestamp() > deadline THEN
        RETURN false;
      END IF;
    END LOOP;
    UPDATE headway.bus SET touched = 'infinity' WHERE number = b.number;
  END LOOP;
  RETURN true;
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
  IF b.first > b.last OR (b.total - b.first_total <= keep AND b.first_time > expired) THEN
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
                      WHERE bus = b.number AND last >= b.first AND last < coalesce(c.first, b.last + 1)
                      ORDER BY last LIMIT 16384) oldest
    WHERE start < b.first_total + 4194304));
  b.first := coalesce(c.first, b.last + 1);
  b.first_total := coalesce(c.first_total, b.total);
  b.first_time := coalesce(c.time, 0);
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
CREATE TABLE headway.key (
    bus bigint NOT NULL,
    name text NOT NULL,
    id bigint,
    "time" bigint,
    contents text,
    expires timestamp with time zone
);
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
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (1, 'jobs', 'open', '{1c359de7-00bf-4b56-9fad-bfdeb6f96204}', 'ring-size=77 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=33554432 keep-seconds=0 when-full=0', 0, 1, 3, 0, 3365, 1798272431020944, 'a', '166f2df7-662b-4ce0-a256-42c2814e0316', 3, 2, 33554432, '2026-12-26 08:07:11.058551+00');
INSERT INTO headway.bus OVERRIDING SYSTEM VALUE VALUES (2, 'closed', 'closed', '{cbf661d8-3394-41e6-a633-95df4835b55f}', 'ring-size=65536 ring-max-bytes=33554432 max-subscribers=16384 max-queued-bytes=2097152 channel-capacity=1024 replay-budget-bytes=0 storage=2 keep-bytes=33554432 keep-seconds=0 when-full=0', 0, 1, 2, 0, 253, 1798272431170590, 'a', '20dac232-7a00-4e49-a9be-4fe357065080', 2, 1, 33554432, '2026-12-26 08:07:11.229568+00');
INSERT INTO headway.commit VALUES (1, 1, 1, 1798272431020944, 3709618269, 125, 125, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a22426c7565222c22746f706963223a22747261636b222c227072696e636970616c223a22706c61796572222c225f6d657461223a7b2273657276657254696d657374616d70223a313739383237323433313032307d7d0a', '\x90db75ed846306000b00000010005000');
INSERT INTO headway.commit VALUES (1, 2, 1, 1798272431056549, 1445854233, 114, 239, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2273686f70222c225f6d657461223a7b2273657276657254696d657374616d70223a313739383237323433313035367d7d0a', '\xa56676ed846306000200000000004a00');
INSERT INTO headway.commit VALUES (1, 3, 1, 1798272431075036, 933632425, 3126, 3365, '\x28b52ffd60360b850300f2c7191c608b330685fdb2fbd4e121accaa61b320c9d095f4d6df1420c4212e780692228072218244a52302808be2c9f53b6104d9fa66e09cfa72cb13a0fd106a0a558306c9cb6e38cdcb53456dbd56f7c59ebbcd5d078be64566b93ce291bd78dde0ac19fd581336b290100a09d0fca', '\xdcae76ed84630600bb0b000000005500');
INSERT INTO headway.commit VALUES (2, 1, 1, 1798272431170590, 2158539241, 124, 124, '\x7b226964223a302c2276223a312c2274797065223a226d657373616765222c2264617461223a312c22746f706963223a2274222c227072696e636970616c223a2270726f673a686561647761794061222c225f6d657461223a7b2273657276657254696d657374616d70223a313739383237323433313137307d7d0a', '\x1e2478ed846306000200000000005400');
INSERT INTO headway.commit VALUES (2, 2, 1, 1798272431229404, 2800077442, 129, 253, '\x7b226964223a302c2276223a312c2274797065223a2273657373696f6e5f636c6f736564222c2264617461223a7b2273657373696f6e4964223a22636c6f736564222c22726561736f6e223a22636c6f736564227d2c225f6d657461223a7b2273657276657254696d657374616d70223a313739383237323433313232397d7d0a', '\xdc0979ed846306003600000004002b00');
INSERT INTO headway.key VALUES (1, 'k shop', 2, 1798272431056568, 'be279d57b64135bf', '2026-12-26 08:17:11.058551+00');
INSERT INTO headway.revision VALUES (6, 1);
INSERT INTO headway.sender VALUES (0, '166f2df7-662b-4ce0-a256-42c2814e0316', 1, NULL, '2026-12-26 08:07:10.978331+00');
INSERT INTO headway.sender VALUES (1, '166f2df7-662b-4ce0-a256-42c2814e0316', 1, 0, '2026-12-26 08:07:11.058551+00');
INSERT INTO headway.sender VALUES (0, '20dac232-7a00-4e49-a9be-4fe357065080', 1, NULL, '2026-12-26 08:07:11.119958+00');
INSERT INTO headway.sender VALUES (2, '20dac232-7a00-4e49-a9be-4fe357065080', 1, 0, '2026-12-26 08:07:11.229568+00');
INSERT INTO headway.value VALUES (1, 'value/track', '{"id":1,"v":1,"type":"message","data":"Blue","topic":"track","principal":"player","_meta":{"serverTimestamp":1798272431020}}
kNt17YRjBgALAAAAEABQAA==');
SELECT pg_catalog.setval('headway.bus_number_seq', 2, true);
ALTER TABLE ONLY headway.bus
    ADD CONSTRAINT bus_pkey PRIMARY KEY (number);
ALTER TABLE ONLY headway.commit
    ADD CONSTRAINT commit_pkey PRIMARY KEY (bus, last);
ALTER TABLE ONLY headway.key
    ADD CONSTRAINT key_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (bus, name);
ALTER TABLE ONLY headway.value
    ADD CONSTRAINT value_pkey PRIMARY KEY (bus, name);
CREATE INDEX bus_name_idx ON headway.bus USING btree (name);
CREATE INDEX key_expires_idx ON headway.key USING btree (expires);
