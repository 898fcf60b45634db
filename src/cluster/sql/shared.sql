-- SPDX-License-Identifier: LGPL-2.1-or-later
-- The calls of several buses in one statement, and so in one commit (decision 113).

-- Locks the row of a bus if that needs no wait. Returns false if it would, or if the bus is not open. For
-- enter(), the bus may also be closed, unless its name has a newer bus, for whose lock enter() would wait.
CREATE OR REPLACE FUNCTION headway.try_lock(bus_name text, epoch text, enters boolean) RETURNS boolean LANGUAGE plpgsql AS $$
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

-- Makes one call of run_shared(), or returns no row if the call has to be made alone. `raw` has its
-- arguments, of which only the events are not text. After try_lock(), none of these functions raises a
-- refusal, which would undo the calls of the other buses.
CREATE OR REPLACE FUNCTION headway.try_call(callee text, raw bytea[], topics bytea[])
RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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

-- Calls append(), follow() or enter() with the purpose `return`, each for another bus. A call has 15
-- elements of `calls`: the name of the function, 13 arguments, and the number of further elements, which
-- are the last argument of append(). The answer of each call ends with a row of the kind `end`.
--
-- A call without other rows was skipped, as were those without any. The function stops after 1 MiB of
-- answers or 100 ms, because it holds locks, and the other queries of its machine wait meanwhile.
CREATE OR REPLACE FUNCTION headway.run_shared(calls bytea[]) RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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
