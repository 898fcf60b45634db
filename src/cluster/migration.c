/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/migration.h"

#include "base/error.h"
#include "cluster/schema-text.h"

/* The three numbers that the top of schema.sql explains. */
#define PROTOCOL  5
#define TABLES    G_STRINGIFY (HW_SCHEMA_REVISION)
#define FUNCTIONS "8"

#define OTHER_DATABASE ", or name another database in the setting cluster"

/* This reads the catalog and not its caches, because another machine may just have changed it. */
static const char find_schema[] =
  "SELECT CASE WHEN count (c.oid) = 0 THEN 'missing'"
  " WHEN NOT EXISTS (SELECT FROM pg_proc WHERE pronamespace = min (n.oid) AND proname = 'version')"
  " THEN 'foreign' WHEN bool_or (c.relname = 'revision') THEN 'numbered' ELSE 'unnumbered' END"
  " FROM pg_namespace n JOIN pg_class c ON c.relnamespace = n.oid WHERE n.nspname = 'headway'";

/* Selects the revision of the tables if the schema needs an update, and otherwise 0. A schema in
 * which either number is higher than ours is left alone, so that the functions of a later version
 * are never replaced with older ones. */
static const char find_old_revision[] =
  "SELECT CASE WHEN tables <= " TABLES " AND functions <= " FUNCTIONS
  " AND (tables, functions) <> (" TABLES ", " FUNCTIONS ") THEN tables ELSE 0 END"
  " FROM headway.revision";

static gboolean
check_protocol (HwSession *session, GError **error)
{
  g_autofree char *text = hw_session_ask (session, "SELECT headway.version ()", error);
  guint64 version = text != NULL ? g_ascii_strtoull (text, NULL, 10) : 0;

  if (text == NULL || version == PROTOCOL)
    return text != NULL;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
               "the schema headway has version %s, from %s Headway, and this headwayd needs %d; "
               "use that version of Headway" OTHER_DATABASE,
               text, version > PROTOCOL ? "a newer" : "an older", PROTOCOL);
  return FALSE;
}

/* Runs schema.sql if @may_change is set. If an existing schema cannot be updated, the session goes
 * on with its old revision, so a user who may not change the schema need not wait for the
 * administrator. The revisions before 7 support everything except jobs, but revision 5 requires two
 * servers. @revision: of the schema; 0 if it is missing. */
static gboolean
run_script (HwSession *session, gboolean may_change, guint revision, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autofree char *done = may_change ? hw_session_ask (session, SCHEMA_TEXT, &cause) : NULL;

  if (done != NULL)
    return TRUE;
  if (revision == 0 && !may_change)
    return HW_REFUSE (error, HW_ERROR_NO_SUCH_BUS, "the database has no schema headway");
  if (revision == 0 || g_error_matches (cause, HW_ERROR, HW_ERROR_UNAVAILABLE))
    {
      g_propagate_error (error, g_steal_pointer (&cause));
      return FALSE;
    }
  if (session->copies == 1 && revision == 5)
    return hw_cluster_fail (error, "cluster-copies=1 needs a newer schema; " HW_MIGRATION_ADVICE,
                            NULL);
  if (cause != NULL && cause->code == HW_ERROR_BUSY)
    g_message ("the migration has given way, because %s", cause->message);
  session->revision = revision;
  if (PQtransactionStatus (session->connection) == PQTRANS_IDLE)
    return TRUE;
  done = hw_session_ask (session, "ROLLBACK", error);
  return done != NULL;
}

gboolean
hw_migration_run (HwSession *session, gboolean may_change, GError **error)
{
  g_autofree char *state = hw_session_ask (session, find_schema, error);
  g_autofree char *behind = NULL;

  session->revision = HW_SCHEMA_REVISION;
  if (state == NULL)
    return FALSE;
  if (g_str_equal (state, "missing"))
    return run_script (session, may_change, 0, error);
  if (g_str_equal (state, "foreign"))
    return hw_cluster_fail (
      error, "the schema headway was not created by Headway; rename it" OTHER_DATABASE, NULL);
  if (!check_protocol (session, error))
    return FALSE;
  if (g_str_equal (state, "unnumbered"))
    return run_script (session, may_change, 5, error);
  behind = hw_session_ask (session, find_old_revision, error);
  return behind != NULL &&
         (*behind == '0' ||
          run_script (session, may_change, (guint) g_ascii_strtoull (behind, NULL, 10), error));
}
