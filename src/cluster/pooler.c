/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Either of two observations proves that a client has a server process of its own:
 *
 * 1. It receives a notification while it is idle.
 *
 * 2. The pool is full, and its queries overtake the query of a second client. A pooler in
 * transaction mode would serve the waiting client first. */
#include "config.h"

#include "cluster/pooler.h"

#include <string.h>

#define NOTIFICATION_US G_USEC_PER_SEC
#define ROUND_US        (400 * G_TIME_SPAN_MILLISECOND)
#define ROUNDS          3
#define UNLISTEN_TRIES  8

#define SELECT_PID "SELECT pg_backend_pid ()"

/* Returns: FALSE if @until_us has passed, or the connection is lost. */
static gboolean
await_input (PGconn *connection, gint64 until_us)
{
  GPollFD fd = { .fd = PQsocket (connection), .events = G_IO_IN };
  gint64 left_us = until_us - g_get_monotonic_time ();

  if (left_us > 0)
    g_poll (&fd, 1, (int) (left_us / 1000) + 1);
  return PQconsumeInput (connection) && left_us > 0;
}

static gboolean
await_answer (PGconn *connection)
{
  gint64 until_us = g_get_monotonic_time () + ROUND_US;

  while (PQisBusy (connection) && await_input (connection, until_us))
    continue;
  return !PQisBusy (connection) || PQstatus (connection) != CONNECTION_OK;
}

/* Consumes all pending notifications. Returns: whether one of them has @payload. */
static gboolean
consume_notifications (PGconn *connection, const char *payload)
{
  gboolean has_it = FALSE;

  for (PGnotify *each; (each = PQnotifies (connection)) != NULL; PQfreemem (each))
    has_it |= strcmp (each->extra, payload) == 0;
  return has_it;
}

static gboolean
refuse (GError **error)
{
  return hw_cluster_fail (error,
                          "the setting cluster names a pooler in transaction mode, which loses "
                          "notifications and session settings; connect to PostgreSQL directly, or "
                          "use pool_mode=session",
                          NULL);
}

/* @sql: ends with SELECT_PID. Returns: that pid, or 0 with @error. */
static int
ask_pid (HwSession *session, const char *sql, GError **error)
{
  g_autofree char *pid = hw_session_ask (session, sql, error);

  return pid != NULL ? (int) g_ascii_strtoll (pid, NULL, 10) : 0;
}

static gboolean
hears_while_idle (HwSession *session, HwSession *other, GError **error)
{
  g_autofree char *payload = g_uuid_string_random ();
  g_autofree char *notify = g_strdup_printf ("NOTIFY headway_probe, '%s'", payload);
  int listener = ask_pid (session, "LISTEN headway_probe;" SELECT_PID, error);
  g_autofree char *notified = listener != 0 ? hw_session_ask (other, notify, error) : NULL;
  gint64 until_us = g_get_monotonic_time () + NOTIFICATION_US;
  gboolean has_heard = FALSE;
  int pid = -1;

  while (notified != NULL && !has_heard && await_input (session->connection, until_us))
    has_heard = consume_notifications (session->connection, payload);
  has_heard |= consume_notifications (session->connection, payload);
  /* UNLISTEN has to reach the server process that is listening. In transaction mode, that may take
   * several tries. */
  for (guint i = 0; i < UNLISTEN_TRIES && listener != 0 && pid != listener && pid != 0; i++)
    pid = ask_pid (session, "UNLISTEN headway_probe;" SELECT_PID, notified != NULL ? error : NULL);
  consume_notifications (session->connection, payload);
  return notified != NULL && pid != 0 && (has_heard || refuse (error));
}

gboolean
hw_pooler_check (HwSession *session, PGconn *other, GError **error)
{
  g_autoptr (PGresult) result = NULL;

  if (!PQsendQuery (other, SELECT_PID))
    return hw_cluster_fail (error, "check the setting cluster", PQerrorMessage (other));
  for (guint round = 0; !await_answer (other); round++)
    {
      int pid;

      if (round == ROUNDS)
        return TRUE;
      pid = ask_pid (session, SELECT_PID, error);
      if (pid != session->pid)
        return pid != 0 && refuse (error);
    }
  result = PQgetResult (other);
  if (PQresultStatus (result) != PGRES_TUPLES_OK)
    return hw_cluster_fail (error, "check the setting cluster", PQerrorMessage (other));
  if (g_ascii_strtoll (PQgetvalue (result, 0, 0), NULL, 10) == session->pid)
    return refuse (error);
  return hears_while_idle (session, &(HwSession){ other }, error);
}
