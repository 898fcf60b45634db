/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/session.h"

#include "base/error.h"

#define STATE_NO_PRIVILEGE "42501"
#define STATE_LOCKED       "55P03"
#define STATE_RAISED       "P0001"

void
hw_session_free (HwSession *self)
{
  g_clear_pointer (&self->connection, PQfinish);
  g_free (self->identity);
  g_free (self);
}

GError *
hw_cluster_error_new (const char *message)
{
  g_autofree char *valid = g_utf8_make_valid (message, -1);
  /* libpq indents its guesses about the cause. */
  g_auto (GStrv) words = g_regex_split_simple ("(?:\\n\\tIs the server.*|\\s)+", valid, 0, 0);
  g_autofree char *line = g_strjoinv (" ", words);

  return g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, g_strstrip (line));
}

gboolean
hw_cluster_fail (GError **error, const char *advice, const char *message)
{
  g_autofree char *text = g_strjoin (": ", advice, message, NULL);

  g_propagate_error (error, hw_cluster_error_new (text));
  return FALSE;
}

char *
hw_session_ask (HwSession *self, const char *sql, GError **error)
{
  g_autoptr (PGresult) result = PQexec (self->connection, sql);
  const char *message = PQresultErrorField (result, PG_DIAG_MESSAGE_PRIMARY);
  const char *state = PQresultErrorField (result, PG_DIAG_SQLSTATE);

  if (PQresultStatus (result) == PGRES_COMMAND_OK || PQresultStatus (result) == PGRES_TUPLES_OK)
    return g_strdup (PQntuples (result) > 0 ? PQgetvalue (result, 0, 0) : "");
  if (g_strcmp0 (state, STATE_RAISED) == 0)
    hw_cluster_fail (error, message, NULL);
  else if (g_strcmp0 (state, STATE_LOCKED) == 0)
    hw_cluster_fail (error, "the schema headway is locked, for example by its migration", NULL);
  else if (g_strcmp0 (state, STATE_NO_PRIVILEGE) == 0)
    g_set_error (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
                 "the user in the setting cluster needs CREATE on the database, or must own the "
                 "schema headway: %s",
                 message);
  else
    hw_cluster_fail (error, "check the setting cluster",
                     message != NULL ? message : PQerrorMessage (self->connection));
  return NULL;
}
