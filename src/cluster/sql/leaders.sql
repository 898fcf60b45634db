-- SPDX-License-Identifier: LGPL-2.1-or-later
-- One machine runs the groups and the schedule of a bus. These functions elect it, fence and store its
-- writes, and carry the requests of the other machines (decisions 210 to 213).

-- A connection holds a lock for its session, which tells at once that it has ended, also behind a pooler.
CREATE OR REPLACE FUNCTION headway.is_connected(s headway.session) RETURNS boolean
RETURN (s).pid = pg_backend_pid() OR NOT pg_try_advisory_xact_lock_shared(hashtextextended((s).id, 0));

CREATE OR REPLACE FUNCTION headway.is_alive(s headway.session) RETURNS boolean
RETURN (s).expires > now() AND headway.is_connected(s);

CREATE OR REPLACE FUNCTION headway.live_sessions() RETURNS text[] LANGUAGE plpgsql AS $$
BEGIN
  RETURN ARRAY(SELECT id FROM headway.session s WHERE headway.is_alive(s) ORDER BY id);
END $$;

-- A frozen machine may hold the lock of a bus, so its server process is terminated.
CREATE OR REPLACE FUNCTION headway.end_sessions(former text) RETURNS void LANGUAGE plpgsql AS $$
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

-- `former` is the previous session of that headwayd, whose buses thereby lose their leader.
CREATE OR REPLACE FUNCTION headway.begin_session(session text, node text, former text)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
BEGIN
  -- The server warns if the process ends between the look and the signal.
  PERFORM set_config('client_min_messages', 'error', true);
  PERFORM headway.end_sessions(former);
  PERFORM set_config('client_min_messages', 'warning', true);
  PERFORM pg_advisory_lock(hashtextextended(session, 0));
  INSERT INTO headway.session
  SELECT session, node, pid, backend_start, now() + interval '10 s' FROM pg_stat_get_activity(pg_backend_pid());
END $$;

-- The heartbeat. It locks no bus.
--   kind     id             number          text
--   alive                                   without this row, the session is over
--   inbox    waiting rows   rows set aside  name of the bus
CREATE OR REPLACE FUNCTION headway.beat(session text) RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- Sends and receives mail, and notifies all machines of `news`. `lengths` cuts `bodies` into one piece
-- for each recipient. With `looks`, it also tells which sessions and buses need attention.
--   mail      `text` is the sender, and `envelopes` the body
--   more      mail is left
--   looked    the next two kinds are complete
--   session   `text` is a session that is alive
--   wanted    `text` is a bus that lacks a leader, or has rows in its inbox that are due
CREATE OR REPLACE FUNCTION headway.exchange(session text, recipients text[], lengths int[], bodies bytea,
                                            news text[], looks boolean)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

--   kind     id     text                 envelopes
--   leader   hold   SESSION TERM NODE    backlogs
CREATE OR REPLACE FUNCTION headway.describe_leader(b headway.bus) RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
BEGIN
  RETURN QUERY SELECT a.* FROM headway.session s,
    headway.say('leader', b.hold, 0, concat_ws(' ', s.id, b.term, s.node), b.backlogs) a
    WHERE s.id = b.leader AND b.state = 'open';
END $$;

-- The record `* floor` belongs to no group.
CREATE OR REPLACE FUNCTION headway.has_jobs(b headway.bus) RETURNS boolean STABLE LANGUAGE plpgsql AS $$
BEGIN
  RETURN EXISTS (SELECT FROM headway.record WHERE bus = b.number AND name <> '* floor')
    OR EXISTS (SELECT FROM headway.held WHERE bus = b.number)
    OR EXISTS (SELECT FROM headway.inbox WHERE bus = b.number AND refused IS NULL)
    OR coalesce(b.hold < b.first AND headway.refuses(b.options), false);
END $$;

-- Makes `session` the leader with a new term, unless another one is alive. Without `is_needed`, a bus
-- that has no jobs stays without a leader.
CREATE OR REPLACE FUNCTION headway.claim(bus_name text, epoch text, session text, term text, is_needed boolean)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- The fence. The caller has locked the bus. During a move into the cluster, the machine that copies
-- the log takes the place of the leader.
CREATE OR REPLACE FUNCTION headway.is_leader(b headway.bus, term text) RETURNS boolean IMMUTABLE
RETURN coalesce(CASE (b).state WHEN 'open' THEN (b).term WHEN 'importing' THEN (b).sender END = term, false);

-- The next records behind the name `after`. No row is the end.
CREATE OR REPLACE FUNCTION headway.load(bus_name text, epoch text, after text)
RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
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

-- Like read(), but with the held events, as rows of the kind `held`.
CREATE OR REPLACE FUNCTION headway.read_held(bus_name text, epoch text, after bigint, before bigint, bytes bigint)
RETURNS SETOF headway.answer STABLE LANGUAGE plpgsql AS $$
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

-- In `records`, the key `group/ inbox NUMBER` stands for a row of the inbox, and any other `group/NAME`
-- for a record.
CREATE OR REPLACE FUNCTION headway.jobs_of(records jsonb)
RETURNS TABLE (name text, number bigint, text text) IMMUTABLE LANGUAGE sql AS $$
  SELECT CASE WHEN key NOT LIKE 'group/ inbox %' THEN substr(key, 7) END,
         CASE WHEN key LIKE 'group/ inbox %' THEN substr(key, 14)::bigint END, value
  FROM jsonb_each_text(records) WHERE key LIKE 'group/%'
$$;

-- Whether all that an append ends is still there, so that nothing is published twice.
CREATE OR REPLACE FUNCTION headway.has_all(log bigint, records jsonb) RETURNS boolean STABLE LANGUAGE plpgsql AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM headway.jobs_of(records) j WHERE coalesce(
    (SELECT true FROM headway.record r WHERE r.bus = log AND r.name = j.name COLLATE "C"),
    (SELECT refused IS NULL FROM headway.inbox i WHERE i.number = j.number)) IS NOT TRUE);
END $$;

-- A null deletes. A text for a row of the inbox is the reason why it is set aside.
CREATE OR REPLACE FUNCTION headway.put_jobs(log bigint, records jsonb) RETURNS void LANGUAGE plpgsql AS $$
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

-- The commit of a leader. The held events in front of `needed` go, and so do those in `released`, which
-- has pairs of ids. The keys `held/ID` of `records` add the needed events in front of `new_hold`. Both
-- numbers are NULL if the bus has no groups. For `reports` and the answer, see put_reports().
CREATE OR REPLACE FUNCTION headway.commit_jobs(bus_name text, epoch text, term text, records jsonb, needed bigint,
                                               new_hold bigint, released bigint[], backlogs text, reports jsonb)
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- Removes a batch of what a closed bus has left. Returns whether there was any.
CREATE OR REPLACE FUNCTION headway.sweep_jobs(log bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM headway.record WHERE ctid = ANY (ARRAY(SELECT ctid FROM headway.record WHERE bus = log LIMIT 1024));
  IF NOT FOUND THEN
    DELETE FROM headway.held WHERE ctid = ANY (ARRAY(SELECT ctid FROM headway.held WHERE bus = log LIMIT 1024));
  END IF;
  RETURN FOUND;
END $$;
