/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/connect.h"

#include "base/error.h"
#include "cluster/schema-text.h"

#include <gio/gio.h>
#include <glib/gstdio.h>
#include <string.h>

/* The answer of headway.version() in schema.sql. */
#define SCHEMA_VERSION "5"

#define STATE_NO_RIGHT    "42501"
#define STATE_NO_FUNCTION "42883"

G_DEFINE_AUTOPTR_CLEANUP_FUNC (PQconninfoOption, PQconninfoFree)

/* A commit that is cancelled while it waits for the second server stays on the first one alone.
 * So the session turns all time limits off. It also forces the use of indexes, because plans are
 * made once, while the tables may still be empty. */
static const char session[] =
  "SET synchronous_commit = on; SET statement_timeout = 0; SET lock_timeout = 0;"
  "SET idle_session_timeout = 0; SET client_min_messages = warning;"
  "SET default_transaction_isolation = 'read committed';"
  "SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off;"
  "SET plan_cache_mode = force_generic_plan;"
  "SET client_connection_check_interval = 1000;"
  "SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5; SET tcp_user_timeout = 30000;"
  "SELECT CASE WHEN current_setting ('server_encoding') <> 'UTF8'"
  " THEN 'the database does not have the encoding UTF8; name another one in the setting cluster'"
  " WHEN current_setting ('synchronous_standby_names') = ''"
  " THEN 'the database waits for no second server: set its synchronous_standby_names'"
  " WHEN NOT EXISTS (SELECT FROM pg_stat_replication)"
  " THEN 'the second server that synchronous_standby_names asks for is not there' END";

/* Machines that start together take turns, because only one of them may make the schema. */
static const char find_schema[] =
  "BEGIN; SET LOCAL idle_in_transaction_session_timeout = 2000;"
  "SELECT pg_advisory_xact_lock (hashtext ('headway schema'));"
  "SELECT EXISTS (SELECT FROM pg_class WHERE relnamespace = to_regnamespace ('headway'))";

GError *
hw_cluster_error_new (const char *message)
{
  g_autofree char *valid = g_utf8_make_valid (message, -1);
  g_auto (GStrv) words = g_regex_split_simple ("\\s+", g_strstrip (valid), 0, 0);
  g_autofree char *line = g_strjoinv (" ", words);

  return g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, line);
}

/* @message: (nullable): of libpq. */
static gboolean
fail (GError **error, const char *advice, const char *message)
{
  g_autofree char *text = g_strjoin (": ", advice, message, NULL);

  g_propagate_error (error, hw_cluster_error_new (text));
  return FALSE;
}

/* --- Before the connection ------------------------------------------------------------------- */

/* libpq takes an option that the address lacks from the environment. */
static const char *
get_option (const PQconninfoOption *options, const char *keyword)
{
  const char *value;

  while (strcmp (options->keyword, keyword) != 0)
    options++;
  value = options->val != NULL ? options->val : g_getenv (options->envvar);
  return value != NULL ? value : "";
}

static gboolean
are_local (const char *hosts)
{
  g_auto (GStrv) names = g_strsplit (hosts, ",", -1);

  for (char **name = names; *name != NULL; name++)
    {
      g_autoptr (GInetAddress) address = g_inet_address_new_from_string (*name);
      gboolean is_socket = **name == '/' || **name == '@' || **name == '\0';

      if (address != NULL ? !g_inet_address_get_is_loopback (address)
                          : !is_socket && strcmp (*name, "localhost") != 0)
        return FALSE;
    }
  return TRUE;
}

static gboolean
check_address (const char *address, GError **error)
{
  /* The message of libpq could quote a password. */
  g_autoptr (PQconninfoOption) options = PQconninfoParse (address, NULL);
  const char *mode;

  if (options == NULL)
    return fail (error,
                 "the setting cluster is not a valid connection string; expected a form such as "
                 "postgresql://USER@HOST/DATABASE",
                 NULL);
  mode = get_option (options, "sslmode");
  if (g_str_equal (mode, "require") || g_str_has_prefix (mode, "verify-") ||
      (are_local (get_option (options, "host")) && are_local (get_option (options, "hostaddr")) &&
       *get_option (options, "service") == '\0'))
    return TRUE;
  return fail (error,
               "the setting cluster names a remote host without TLS; add sslmode=verify-full",
               NULL);
}

static gboolean
check_password_file (const char *path, GError **error)
{
  GStatBuf status;

  return *path == '\0' ||
         (g_access (path, R_OK) == 0 && g_stat (path, &status) == 0 &&
          (status.st_mode & 0077) == 0) ||
         fail (error,
               "the setting cluster-password-file must name a file with mode 0600 that headwayd "
               "can read",
               path);
}

static gboolean
check_connected (PGconn *connection, GError **error)
{
  const char *message = PQerrorMessage (connection);
  const char *advice = "check the setting cluster";

  if (PQstatus (connection) == CONNECTION_OK)
    return TRUE;
  /* libpq has no codes for these failures. */
  if (strstr (message, "certificate") != NULL)
    advice = "check sslrootcert in the setting cluster";
  else if (strstr (message, "password") != NULL)
    advice = "check the setting cluster-password-file";
  return fail (error, advice, message);
}

/* --- The database ---------------------------------------------------------------------------- */

/* Returns: (transfer full) (nullable): the first value that @sql selects, or "". */
static char *
ask (PGconn *connection, const char *sql, GError **error)
{
  g_autoptr (PGresult) result = PQexec (connection, sql);
  const char *state = PQresultErrorField (result, PG_DIAG_SQLSTATE);
  const char *message = PQresultErrorField (result, PG_DIAG_MESSAGE_PRIMARY);

  if (PQresultStatus (result) == PGRES_COMMAND_OK || PQresultStatus (result) == PGRES_TUPLES_OK)
    return g_strdup (PQntuples (result) > 0 ? PQgetvalue (result, 0, 0) : "");
  if (g_strcmp0 (state, STATE_NO_RIGHT) == 0)
    fail (error,
          "the user in the setting cluster needs CREATE on the database, or must own the schema "
          "headway",
          message);
  else if (g_strcmp0 (state, STATE_NO_FUNCTION) == 0)
    fail (
      error,
      "the schema headway was not created by Headway; name another database in the setting cluster",
      NULL);
  else
    fail (error, "check the setting cluster",
          message != NULL ? message : PQerrorMessage (connection));
  return NULL;
}

static gboolean
set_up_session (PGconn *connection, GError **error)
{
  g_autofree char *fault = ask (connection, session, error);

  return fault != NULL && (*fault == '\0' || fail (error, fault, NULL));
}

static gboolean
set_up_schema (PGconn *connection, GError **error)
{
  g_autofree char *exists = ask (connection, find_schema, error);
  g_autofree char *sql = NULL;
  g_autofree char *version = NULL;

  if (exists == NULL)
    return FALSE;
  sql = g_strconcat (*exists == 't' ? "" : SCHEMA_TEXT,
                     "COMMIT; LISTEN headway; SELECT headway.version ()", NULL);
  version = ask (connection, sql, error);
  return version != NULL && (g_str_equal (version, SCHEMA_VERSION) ||
                             fail (error,
                                   "the schema headway was made by an older or newer Headway; use "
                                   "that version, or name another database in the setting cluster",
                                   NULL));
}

PGconn *
hw_cluster_connect (const char *address, const char *password_file, GError **error)
{
  /* The address overrides the options above it. Their timeouts find a dead link within seconds. */
  const char *const options[][2] = {
    { "connect_timeout", "2" },
    { "tcp_user_timeout", "3000" },
    { "keepalives_idle", "1" },
    { "keepalives_interval", "1" },
    { "target_session_attrs", "read-write" },
    { "application_name", "headwayd" },
    { "passfile", password_file },
    { "dbname", address },
    { "client_encoding", "UTF8" },
    { NULL, NULL },
  };
  const char *keywords[G_N_ELEMENTS (options)], *values[G_N_ELEMENTS (options)];
  g_autoptr (PGconn) connection = NULL;

  if (!check_address (address, error) || !check_password_file (password_file, error))
    return NULL;
  for (guint i = 0; i < G_N_ELEMENTS (options); i++)
    {
      keywords[i] = options[i][0];
      values[i] = options[i][1];
    }
  connection = PQconnectdbParams (keywords, values, TRUE);
  if (!check_connected (connection, error) || !set_up_session (connection, error) ||
      !set_up_schema (connection, error))
    return NULL;
  return g_steal_pointer (&connection);
}
