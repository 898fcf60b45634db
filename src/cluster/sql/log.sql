-- SPDX-License-Identifier: LGPL-2.1-or-later
-- The log of a cluster bus: joining, appending, reading and retention, and moving a bus into or out of
-- the cluster. This file also has the helpers that the others use, the checks for a standby, and
-- sweep(), which deletes the expired rows of all tables.

CREATE OR REPLACE FUNCTION headway.version() RETURNS int LANGUAGE sql AS $$ SELECT 5 $$;

-- Builds a row of an answer; the type headway.answer in tables.sql lists the kinds.
CREATE OR REPLACE FUNCTION headway.say(kind text, id bigint, number bigint, text text = NULL, data text = NULL)
RETURNS headway.answer STABLE LANGUAGE sql AS $$
  SELECT (kind, id, number, text, convert_to(data, 'UTF8'), NULL)::headway.answer
$$;

CREATE OR REPLACE FUNCTION headway.describe(b headway.bus) RETURNS headway.answer STABLE LANGUAGE sql AS $$
  SELECT headway.say('bus', (b).last, (b).first, concat_ws(' ', (b).state, (b).epochs[1], (b).start,
                     (b).total - (b).first_total, (b).first_time, (b).options))
$$;

CREATE OR REPLACE FUNCTION headway.option(options text, name text) RETURNS bigint IMMUTABLE LANGUAGE sql AS $$
  SELECT split_part(split_part(options, ' ' || name || '=', 2), ' ', 1)::bigint
$$;

-- Whether the bus has when-full "refuse", which its options store as a number.
CREATE OR REPLACE FUNCTION headway.refuses(options text) RETURNS boolean IMMUTABLE LANGUAGE sql AS $$
  SELECT strpos(options, ' when-full=1') > 0
$$;

-- Whether the session belongs to a headwayd before 0.3, which has no leaders.
CREATE OR REPLACE FUNCTION headway.is_old() RETURNS boolean STABLE LANGUAGE sql AS $$
  SELECT current_setting('headway.leads', true) IS DISTINCT FROM 'on'
$$;

-- Returns the present time in eighths of a second; step 8 in tables.sql says what it is for.
CREATE OR REPLACE FUNCTION headway.era() RETURNS bigint STABLE LANGUAGE sql AS $$
  SELECT date_part('epoch', now()) * 8
$$;

-- Returns the number of the bus that has this name and epoch, preferring an open one, or NULL.
CREATE OR REPLACE FUNCTION headway.find(bus_name text, epoch text) RETURNS bigint STABLE LANGUAGE plpgsql AS $$
DECLARE
  log bigint;
BEGIN
  SELECT number INTO log FROM headway.bus WHERE name = bus_name AND state = 'open' AND epoch = ANY (epochs) ORDER BY era DESC LIMIT 1;
  IF NOT FOUND THEN
    SELECT max(number) FILTER (WHERE epoch = ANY (epochs)) INTO log FROM headway.bus WHERE name = bus_name;
  END IF;
  RETURN log;
END $$;

-- The open buses, and those that sweep() has still to finish.
CREATE OR REPLACE FUNCTION headway.list_buses() RETURNS SETOF headway.bus STABLE LANGUAGE plpgsql AS $$
BEGIN
  RETURN QUERY WITH RECURSIVE each(b) AS (
    (SELECT o FROM headway.bus o WHERE NOT is_swept ORDER BY number DESC, era DESC LIMIT 1)
    UNION ALL
    SELECT (SELECT o FROM headway.bus o WHERE NOT is_swept AND number < (b).number ORDER BY number DESC, era DESC LIMIT 1)
    FROM each WHERE (b).number IS NOT NULL)
  SELECT (b).* FROM each WHERE (b).number IS NOT NULL;
END $$;

-- Rows behind the id `after` and in front of `before`, up to about `bytes`.
CREATE OR REPLACE FUNCTION headway.read(log bigint, after bigint, before bigint, bytes bigint)
RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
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

-- Like read(), but skips the rows whose topics match none of `patterns`. It ends with the row that has the id
-- `until`, or earlier: before it would pass a missing id, or hold up the other queries of its machine.
CREATE OR REPLACE FUNCTION headway.search(bus_name text, epoch text, after bigint, until bigint, room bigint, patterns bytea[])
RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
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

-- The news of a bus for a machine that has it up to `after`.
CREATE OR REPLACE FUNCTION headway.follow(bus_name text, epoch text, after bigint, before bigint)
RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
DECLARE
  log bigint := headway.find(bus_name, epoch);
  b headway.bus;
BEGIN
  SELECT * INTO STRICT b FROM headway.bus WHERE number = log ORDER BY era DESC LIMIT 1;
  RETURN NEXT headway.describe(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT * FROM headway.read(log, after, before, 1048576);
END $$;

-- Raises `hold` to `id`, and deletes rows that nobody needs any more. The caller saves the result.
CREATE OR REPLACE FUNCTION headway.raise_hold(b headway.bus, id bigint) RETURNS headway.bus LANGUAGE plpgsql AS $$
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

-- Whether a bus that drops old events when it is full has too many that its leader has not examined. The
-- leader needs the time of a few large appends to choose which jobs to keep.
CREATE OR REPLACE FUNCTION headway.is_behind(b headway.bus) RETURNS boolean IMMUTABLE LANGUAGE sql AS $$
  SELECT (b).state = 'open' AND NOT headway.refuses((b).options) AND (b).total - (b).hold_total
         > headway.option((b).options, 'keep-bytes') + greatest(headway.option((b).options, 'keep-bytes'), 16777216)
$$;

-- Whether the session belongs to a headwayd that repeats an append after the answer `behind`.
CREATE OR REPLACE FUNCTION headway.can_wait() RETURNS boolean STABLE LANGUAGE sql AS $$
  SELECT current_setting('headway.waits', true) IS NOT DISTINCT FROM 'on'
$$;

-- Applies keep-bytes and keep-seconds. The caller has locked the bus, and saves the result.
CREATE OR REPLACE FUNCTION headway.trim(b headway.bus) RETURNS headway.bus LANGUAGE plpgsql AS $$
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

-- Raises an error unless the session can get the copies that it asks for. The setting headway.copies
-- is that of headwayd; versions that do not have it always want two.
CREATE OR REPLACE FUNCTION headway.check_standby_names() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('synchronous_standby_names') = ''
     AND current_setting('headway.copies', true) IS DISTINCT FROM '1' THEN
    RAISE 'the database has no synchronous standby, which cluster-copies=2 requires; '
          'to use a single server, set cluster-copies=1';
  END IF;
END $$;

-- headwayd calls this after a commit whose wait for replication may have ended without a standby
-- confirming it: because synchronous_standby_names was cleared, or a logical consumer answered. Returns
-- true, or raises an error.
CREATE OR REPLACE FUNCTION headway.await_standby() RETURNS boolean LANGUAGE plpgsql AS $$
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

-- Each function that locks a bus ends here, even if nothing has changed. Its commit then waits for
-- the second server, which thereby has all that the answer tells. Only an append allows `extend`, so
-- that statement need not look at epoch and options.
CREATE OR REPLACE FUNCTION headway.save(b headway.bus, has_appended boolean = false)
RETURNS headway.answer LANGUAGE plpgsql AS $$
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

-- No machine has seen an id above the time in microseconds. The caller saves the result.
CREATE OR REPLACE FUNCTION headway.begin_epoch(b headway.bus, seen bigint)
RETURNS headway.bus LANGUAGE plpgsql AS $$
BEGIN
  b.epochs := gen_random_uuid()::text || b.epochs;
  b.last := greatest(seen, b.last, extract(epoch FROM now()) * 1e6);
  b.start := b.last;
  b.leader := NULL;
  b.term := NULL;
  PERFORM pg_notify('headway', b.name);
  RETURN b;
END $$;

-- An administrator calls this after he has restored a backup of the database.
CREATE OR REPLACE FUNCTION headway.restored() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  b headway.bus;
BEGIN
  -- A database that was just restored has no standby yet.
  PERFORM set_config('headway.copies', '1', true);
  FOR b IN SELECT * FROM headway.bus WHERE state = 'open' FOR UPDATE LOOP
    PERFORM headway.save(headway.begin_epoch(b, 0));
  END LOOP;
END $$;

-- A session that headwayd has given up may still run its last query, and so undo a later step of a
-- move. `step` counts the calls of enter() and change() of one sender.
CREATE OR REPLACE FUNCTION headway.refuse_late(sender_name text, step bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO headway.sender AS s VALUES (0, sender_name, step, NULL, now())
  ON CONFLICT (bus, name, era) DO UPDATE SET sequence = step, touched = now() WHERE s.sequence < step;
  IF NOT FOUND THEN
    RAISE 'headwayd has given up this session';
  END IF;
END $$;

-- A machine begins to use a bus. `purpose` is `create`, `import`, or `return` after a break. The
-- machine has used the ids up to `seen`; `seen_checksum` is that of its last row, or 0.
CREATE OR REPLACE FUNCTION headway.enter(bus_name text, epoch text, sender_name text, step bigint, node text,
                              wanted text, purpose text,
                              start_id bigint, seen bigint, seen_checksum bigint, with_values boolean)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
DECLARE
  own bigint;
  b headway.bus;
  moved bigint;
  is_lost boolean;
BEGIN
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
  END IF;
  RETURN NEXT headway.save(b);
  RETURN QUERY SELECT * FROM headway.describe_leader(b);
  RETURN QUERY SELECT a.* FROM headway.value v, headway.say('record', 0, 0, v.name, v.text) a
               WHERE with_values AND v.bus = b.number;
END $$;

-- The keys among the records of an append: `KEY ID TIME CONTENTS PRINCIPAL`.
CREATE OR REPLACE FUNCTION headway.keys_of(records jsonb)
RETURNS TABLE (name text, id bigint, "time" bigint, contents text) IMMUTABLE LANGUAGE sql AS $$
  SELECT w[1] || ' ' || w[5], w[2]::bigint, w[3]::bigint, w[4]
  FROM jsonb_each_text(records) r, string_to_array(r.value, ' ') w WHERE r.key LIKE 'key/%'
$$;

CREATE OR REPLACE FUNCTION headway.put_records(log bigint, base bigint, records jsonb, key_seconds int)
RETURNS void LANGUAGE plpgsql AS $$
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

-- Appends events, all or none. Their ids count from 1 up to `n`, and the database adds its last id;
-- in an import they are the real ones. `layout` cuts `lines` and `all_facts` into rows, with six
-- numbers for each: last id, count, time, checksum, plain bytes, bytes in `lines`. If the append
-- publishes scheduled events or rows of the inbox, `records` names those, so that they are removed, and
-- has the `term` of the leader. `all_topics` has an element for each row.
CREATE OR REPLACE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text,
                               sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea,
                               records jsonb, key_seconds int, old_state text, new_state text, all_topics bytea[])
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- For versions before 0.6.
CREATE OR REPLACE FUNCTION headway.append(bus_name text, epoch text, after bigint, sender_name text,
                               sent bigint, n bigint, layout bigint[], lines bytea, all_facts bytea,
                               records jsonb, key_seconds int, old_state text, new_state text)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
BEGIN
  RETURN QUERY SELECT * FROM headway.append(bus_name, epoch, after, sender_name, sent, n, layout, lines, all_facts,
                                            records, key_seconds, old_state, new_state, NULL);
END $$;

-- Gives a bus other options or another state. A machine that takes the bus out gets its keys.
CREATE OR REPLACE FUNCTION headway.change(bus_name text, epoch text, sender_name text, step bigint, node text,
                               wanted text, new_state text)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- Deletes expired rows in batches. Returns false if some are left after 100 ms, because the other
-- queries of the calling machine wait meanwhile.
CREATE OR REPLACE FUNCTION headway.sweep() RETURNS boolean LANGUAGE plpgsql AS $$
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

-- Each machine calls this every 30 s, in case it has missed a notification: `text` is the name of a
-- bus. The machine that gets the lock also deletes all that has expired.
CREATE OR REPLACE FUNCTION headway.look() RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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
