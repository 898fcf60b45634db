/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/connect.h"

#include "cluster/migration.h"
#include "cluster/pooler.h"
#include "cluster/query.h"

#include <errno.h>
#include <gio/gio.h>
#include <glib/gstdio.h>
#include <string.h>

/* A commit that is cancelled while it waits for the second server stays on the first one alone.
 * So the session turns all time limits off. It also forces the use of indexes and of their order;
 * see the top of tables.sql. Only the set-up waits for no lock for long, because nothing ends the
 * thread of an attempt that was given up. */
static const char session_settings[] =
  "SET statement_timeout = 0; SET lock_timeout = 3000;"
  "SET idle_session_timeout = 0; SET client_min_messages = warning;"
  "SET default_transaction_isolation = 'read committed';"
  "SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off;"
  "SET enable_sort = off; SET enable_incremental_sort = off;"
  "SET plan_cache_mode = force_generic_plan;"
  "SET client_connection_check_interval = 1000;"
  "SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5; SET tcp_user_timeout = 30000;"
  "SET headway.news = ''; SET headway.cursors = '';"
  "SET headway.protocol = " G_STRINGIFY (
    HW_PROTOCOL) ";"
                 "SELECT CASE WHEN current_setting ('server_encoding') <> 'UTF8' THEN"
                 " 'the database does not have the encoding UTF8; name another one in the setting "
                 "cluster' END";

static const char one_copy[] = "SET synchronous_commit = local; SET headway.copies = 1";

/* Only the sender of a logical consumer is connected to a database. */
static const char two_copies[] =
  "SET synchronous_commit = on; SET headway.copies = 2;"
  "SELECT CASE WHEN current_setting ('synchronous_standby_names') = ''"
  " THEN 'the database has no synchronous standby, which cluster-copies=2 requires;"
  " to use a single server, set cluster-copies=1'"
  " WHEN NOT EXISTS (SELECT FROM pg_stat_replication JOIN pg_stat_activity a USING (pid)"
  "                  WHERE a.datid IS NULL)"
  " THEN 'the standby in synchronous_standby_names is not connected, and cluster-copies=2"
  " requires it' END";

void
hw_cluster_settings_copy (HwClusterSettings *to, const HwClusterSettings *from)
{
  *to = *from;
  to->address = g_strdup (from->address);
  to->password_file = g_strdup (from->password_file);
}

void
hw_cluster_settings_clear (HwClusterSettings *self)
{
  g_clear_pointer (&self->address, g_free);
  g_clear_pointer (&self->password_file, g_free);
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
    return hw_cluster_fail (
      error,
      "the setting cluster is not a valid connection string; expected a form such as "
      "postgresql://USER@HOST/DATABASE",
      NULL);
  mode = get_option (options, "sslmode");
  if (g_str_equal (mode, "require") || g_str_has_prefix (mode, "verify-") ||
      (are_local (get_option (options, "host")) && are_local (get_option (options, "hostaddr")) &&
       *get_option (options, "service") == '\0'))
    return TRUE;
  return hw_cluster_fail (
    error, "the setting cluster names a remote host without TLS; add sslmode=verify-full", NULL);
}

static gboolean
check_password_file (const char *path, GError **error)
{
  g_autofree char *problem = NULL;
  GStatBuf status;

  if (*path == '\0')
    return TRUE;
  if (g_access (path, R_OK) < 0 || g_stat (path, &status) < 0)
    problem = g_strdup_printf ("%s: %s", path, g_strerror (errno));
  else if ((status.st_mode & 0077) != 0)
    problem = g_strdup_printf ("%s has mode %04o", path, status.st_mode & 0777);
  return problem == NULL || hw_cluster_fail (error,
                                             "the setting cluster-password-file must name a file "
                                             "with mode 0600 that headwayd can read",
                                             problem);
}

/* --- The connection -------------------------------------------------------------------------- */

static gboolean
is_per_server (const PQconninfoOption *option)
{
  return option->val != NULL &&
         g_strv_contains ((const char *[]){ "host", "hostaddr", "port", NULL }, option->keyword);
}

/* Lists that do not fit together stay whole, so that libpq reports them. */
guint
hw_cluster_count_servers (const HwClusterSettings *settings)
{
  g_autoptr (PQconninfoOption) options = PQconninfoParse (settings->address, NULL);
  guint n_servers = 0;

  /* libpq lists the port after the hosts, and one port may serve them all. */
  for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
    {
      g_auto (GStrv) items = g_strsplit (is_per_server (at) ? at->val : "", ",", -1);
      guint n = g_strv_length (items);

      if (n == 0 || (n == 1 && g_str_equal (at->keyword, "port")))
        continue;
      if (n_servers > 0 ? n != n_servers : g_str_equal (at->keyword, "port"))
        return 1;
      n_servers = n;
    }
  return MAX (n_servers, 1);
}

static gboolean
check_connected (PGconn *connection, GError **error)
{
  const char *message = PQerrorMessage (connection);
  const char *advice = "check the setting cluster, and that its server is running";

  if (PQstatus (connection) == CONNECTION_OK)
    return TRUE;
  /* libpq has no codes for these failures. */
  if (strstr (message, "certificate") != NULL)
    advice = "check sslrootcert in the setting cluster";
  else if (strstr (message, "password") != NULL)
    advice = "check the setting cluster-password-file";
  return hw_cluster_fail (error, advice, message);
}

/* Precondition: the address is valid. */
static PGconn *
open_connection (const HwClusterSettings *settings, guint server, GError **error)
{
  /* The address overrides these. Their timeouts find a dead link within seconds. */
  const char *const defaults[][2] = {
    { "connect_timeout", "2" },
    { "tcp_user_timeout", "3000" },
    { "keepalives_idle", "1" },
    { "keepalives_interval", "1" },
    { "target_session_attrs", "read-write" },
    { "application_name", settings->is_heartbeat ? "headwayd heartbeat" : "headwayd" },
    { "passfile", settings->password_file },
  };
  g_autoptr (PQconninfoOption) options = PQconninfoParse (settings->address, NULL);
  g_autoptr (GPtrArray) keywords = g_ptr_array_new_null_terminated (0, NULL, TRUE);
  g_autoptr (GPtrArray) values = g_ptr_array_new_null_terminated (0, g_free, TRUE);
  gboolean is_split = hw_cluster_count_servers (settings) > 1;
  g_autoptr (PGconn) connection = NULL;

  for (guint i = 0; i < G_N_ELEMENTS (defaults); i++)
    {
      g_ptr_array_add (keywords, (char *) defaults[i][0]);
      g_ptr_array_add (values, g_strdup (defaults[i][1]));
    }
  /* libpq ignores an option whose value is NULL or empty. */
  for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
    {
      g_auto (GStrv) items = g_strsplit (is_split && is_per_server (at) ? at->val : "", ",", -1);
      const char *value = g_strv_length (items) > 1 ? items[server] : at->val;

      g_ptr_array_add (keywords, at->keyword);
      g_ptr_array_add (values,
                       g_strdup (g_str_equal (at->keyword, "client_encoding") ? "UTF8" : value));
    }
  connection = PQconnectdbParams ((const char *const *) keywords->pdata,
                                  (const char *const *) values->pdata, FALSE);
  return check_connected (connection, error) ? g_steal_pointer (&connection) : NULL;
}

/* This runs before the first SET, which could otherwise reach the other clients of a pool. */
static gboolean
check_pooler (HwSession *session, const HwClusterSettings *settings, guint server, GError **error)
{
  g_autofree char *pid = hw_session_ask (session, "SELECT pg_backend_pid ()", error);
  g_autoptr (PGconn) other = NULL;

  if (pid == NULL)
    return FALSE;
  session->pid = (int) g_ascii_strtoll (pid, NULL, 10);
  if (session->pid == PQbackendPID (session->connection))
    return TRUE;
  other = open_connection (settings, server, error);
  return other != NULL && hw_pooler_check (session, other, error);
}

/* --- The database ---------------------------------------------------------------------------- */

/* @sql: selects nothing, or what is wrong. */
static gboolean
run_checked (HwSession *session, const char *sql, GError **error)
{
  g_autofree char *fault = hw_session_ask (session, sql, error);

  return fault != NULL && (*fault == '\0' || hw_cluster_fail (error, fault, NULL));
}

/* The name of a WAL file starts with the timeline. Some managed services do not tell it. */
static guint64
ask_timeline (HwSession *session)
{
  g_autofree char *text =
    hw_session_ask (session, "SELECT left (pg_walfile_name (pg_current_wal_lsn ()), 8)", NULL);

  return text != NULL ? g_ascii_strtoull (text, NULL, 16) : 0;
}

/* Returns: (transfer full) (nullable): NULL if the server does not tell it. */
static char *
ask_identity (HwSession *session)
{
  return hw_session_ask (session,
                         "SELECT concat_ws (' ', system_identifier, oid,"
                         " to_regnamespace ('headway')::oid) FROM pg_control_system (), pg_database"
                         " WHERE datname = current_database ()",
                         NULL);
}

static gboolean
set_up (HwSession *session, const HwClusterSettings *settings, GError **error)
{
  PGconn *connection = session->connection;

  if (!run_checked (session, session_settings, error) ||
      !run_checked (session, session->copies == 1 ? one_copy : two_copies, error) ||
      !hw_migration_run (session, settings->may_create && !settings->is_heartbeat,
                         settings->may_migrate, error) ||
      (!settings->is_heartbeat && !run_checked (session, "LISTEN headway", error)))
    return FALSE;
  session->timeline = ask_timeline (session);
  session->identity = ask_identity (session);
  return (hw_query_prepare (session) && run_checked (session, "SET lock_timeout = 0", NULL) &&
          PQsetnonblocking (connection, TRUE) == 0 && PQenterPipelineMode (connection)) ||
         hw_cluster_fail (error, "check the setting cluster", PQerrorMessage (connection));
}

HwSession *
hw_cluster_connect (const HwClusterSettings *settings,
                    guint server,
                    gboolean *is_primary,
                    GError **error)
{
  g_autoptr (HwSession) session = g_new0 (HwSession, 1);

  session->copies = settings->copies;
  if (check_address (settings->address, error) &&
      check_password_file (settings->password_file, error))
    session->connection = open_connection (settings, server, error);
  *is_primary = session->connection != NULL;
  if (!*is_primary || !check_pooler (session, settings, server, error) ||
      !set_up (session, settings, error))
    return NULL;
  return g_steal_pointer (&session);
}
