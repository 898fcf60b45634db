/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/reconnect.h"

#include "base/reconnect.h"

void
hw_cli_reconnect_enable (HeadwayClient *client, const char *address_file)
{
  g_autoptr (GDBusConnection) connection = NULL;

  /* Read the property, because unlike headway_client_open_connection() it also returns a connection
   * that has just closed. */
  g_object_get (client, "connection", &connection, NULL);
  if (connection != NULL)
    g_object_set_data (G_OBJECT (connection), HW_RECONNECT_KEY,
                       (gpointer) g_intern_string (address_file));
}

gboolean
hw_cli_reconnect_try (HeadwayClient *client, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GDBusConnection) connection = headway_client_open_connection (client, NULL, &cause);

  if (connection != NULL || !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}
