-- SPDX-License-Identifier: LGPL-2.1-or-later
-- Publishing from SQL. An application only inserts rows and locks no bus, so its open transactions hold
-- up nobody. The leader publishes a row in the transaction that deletes it (decision 214).
--
-- Plans are made once, usually while the inbox is empty, so the functions rule out all but the right index.

-- Returns about the bytes that the waiting rows of `who` take with one more of `size`, or NULL if that is
-- too much. Each row has that number, so they are only counted when it reaches keep-bytes. That misses
-- concurrent transactions, and reading the inbox would make serializable ones fail. For both,
-- count_inboxes() fills the table full_inbox.
CREATE OR REPLACE FUNCTION headway.measure_inbox(b headway.bus, who text, size bigint)
RETURNS bigint STABLE SET enable_seqscan = off SET enable_sort = off SET jit = off LANGUAGE plpgsql AS $$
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

CREATE OR REPLACE FUNCTION headway.measure_row(topic text, data text) RETURNS bigint IMMUTABLE
RETURN 256 + octet_length(topic) + octet_length(data);

CREATE OR REPLACE FUNCTION headway.publish(bus text, topic text, data jsonb, type text DEFAULT 'message',
                                           principal text DEFAULT NULL, at timestamptz DEFAULT NULL)
RETURNS void SECURITY DEFINER SET search_path = pg_catalog, pg_temp LANGUAGE plpgsql AS $$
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
  IF at >= to_timestamp(1e6) AND at < to_timestamp(1e7) THEN
    RAISE invalid_parameter_value USING MESSAGE = format('the time %s is in early 1970', at),
      HINT = 'A number of seconds was probably taken for milliseconds.';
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
END $$;

CREATE OR REPLACE FUNCTION headway.allow(role name, bus text, may_name_principal boolean DEFAULT false)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO headway.permission VALUES (quote_ident(role)::regrole, bus, may_name_principal)
  ON CONFLICT ON CONSTRAINT permission_pkey DO UPDATE SET may_name_principal = excluded.may_name_principal;
  EXECUTE format('GRANT USAGE ON SCHEMA headway TO %1$I; GRANT EXECUTE ON FUNCTION headway.publish TO %1$I', role);
END $$;

-- A role without any bus loses the function too. It keeps USAGE on the schema, which it may need otherwise.
CREATE OR REPLACE FUNCTION headway.disallow(role name, bus text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole AND p.bus = disallow.bus;
  IF FOUND AND NOT EXISTS (SELECT FROM headway.permission p WHERE p.role = quote_ident(disallow.role)::regrole) THEN
    EXECUTE format('REVOKE EXECUTE ON FUNCTION headway.publish FROM %I', role);
  END IF;
END $$;

REVOKE ALL ON FUNCTION headway.publish, headway.allow, headway.disallow FROM PUBLIC;

-- `reports` has a list of [PRINCIPAL, TOPIC, TYPE, DATA] for each bus, which may be empty. The answer
-- says whether each bus takes more.
--   target   `number` is 0 if it does, 1 if its inbox is full, and 2 if it is missing; `text` is its name
CREATE OR REPLACE FUNCTION headway.put_reports(source text, reports jsonb) RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- Reads one entry of the index for each bus that has rows.
CREATE OR REPLACE FUNCTION headway.find_due_inboxes() RETURNS SETOF bigint
STABLE SET enable_sort = off SET enable_incremental_sort = off LANGUAGE plpgsql AS $$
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

-- Counts at most a million rows of each bus. One of the machines also notes which roles have too many.
CREATE OR REPLACE FUNCTION headway.count_inboxes() RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- The first due rows of each principal from `start` on. Rows are only ever selected by their presence,
-- so a transaction that commits late is not skipped.
--   kind   id       number         text                          envelopes                  facts
--   row    number   bytes of data  PRINCIPAL TYPE TOPIC          data, unless it is larger  role
--   more                           the principal to go on with
CREATE OR REPLACE FUNCTION headway.fetch_inbox(bus_name text, epoch text, start text, data_max int)
RETURNS SETOF headway.answer SET enable_sort = off SET enable_incremental_sort = off LANGUAGE plpgsql AS $$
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

-- Sets aside a batch of the rows of closed buses, or deletes a batch of those that were set aside a week
-- ago, or before a further keep-bytes of their role. Returns whether there were any.
CREATE OR REPLACE FUNCTION headway.sweep_inbox() RETURNS boolean LANGUAGE plpgsql AS $$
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

-- A superuser may run this script on a schema that the user of headwayd owns. That user has to be able
-- to replace the functions, and publish() must not run as a superuser.
DO $$
DECLARE
  f record;
BEGIN
  FOR f IN SELECT p.oid::regprocedure AS name, c.relowner::regrole AS role FROM pg_proc p, pg_class c
           WHERE p.pronamespace = 'headway'::regnamespace AND c.oid = 'headway.bus'::regclass AND p.proowner <> c.relowner LOOP
    EXECUTE format('ALTER FUNCTION %s OWNER TO %s', f.name, f.role);
  END LOOP;
END $$;

COMMIT;
