-- SPDX-License-Identifier: LGPL-2.1-or-later
-- The end of schema.sql, which gives its new functions and types the privileges of the existing ones.

DO $$
DECLARE
  owner regrole := (SELECT relowner FROM pg_class WHERE oid = 'headway.bus'::regclass);
  callers text := (SELECT string_agg(CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, ', ')
                   FROM pg_proc, aclexplode(coalesce(proacl, acldefault('f', proowner))) WHERE oid = 'headway.enter'::regproc);
  o record;
BEGIN
  -- Whoever may join a bus may call the new functions, except for those that have their own grants.
  FOR o IN SELECT oid::regprocedure AS name FROM pg_proc
           WHERE pronamespace = 'headway'::regnamespace AND oid <> ALL (current_setting('headway.functions')::oid[])
             AND proname NOT IN ('publish', 'publish_with_priority', 'allow', 'disallow') LOOP
    EXECUTE format('REVOKE EXECUTE ON FUNCTION %s FROM PUBLIC', o.name);
    EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', o.name, coalesce(callers, owner::text));
  END LOOP;

  -- A superuser may run this script on a schema that the user of headwayd owns. That user has to be able
  -- to change the functions and types, and publish() must not run as a superuser.
  FOR o IN SELECT 'FUNCTION ' || oid::regprocedure AS name FROM pg_proc
           WHERE pronamespace = 'headway'::regnamespace AND proowner <> owner
           UNION ALL
           SELECT 'TYPE ' || reltype::regtype FROM pg_class
           WHERE relnamespace = 'headway'::regnamespace AND relkind = 'c' AND relowner <> owner LOOP
    EXECUTE format('ALTER %s OWNER TO %s', o.name, owner);
  END LOOP;
END $$;

COMMIT;
