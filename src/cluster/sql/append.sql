-- SPDX-License-Identifier: LGPL-2.1-or-later
-- The general form of an append to one bus. append_all() in shared.sql calls it for those that are not plain.

CREATE OR REPLACE FUNCTION headway.put_records(log bigint, base bigint, records jsonb) RETURNS void LANGUAGE plpgsql AS $$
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

-- Appends events, all or none. The database adds its last id to their ids. If the append publishes
-- scheduled events or rows of the inbox, `records` names those, so that they are removed.
CREATE OR REPLACE FUNCTION headway.append_one(c headway.append_call) RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$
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
  -- An append with a lower sequence comes from a connection that headwayd has given up, so nobody reads its answer.
  IF previous.sequence >= c.sequence THEN
    accepted := previous.after + 1;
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
