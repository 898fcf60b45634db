/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/address.h"

#include "cli/jobs/reconnect.h"

static char *
dup_path (HwRunQueue *queue)
{
  return g_build_filename (queue->folder, "worker.address", NULL);
}

/* Returns: (transfer full) (nullable). */
static char *
dup_announced (HwRunQueue *queue)
{
  g_autofree char *path = dup_path (queue);
  char *address = NULL;

  g_file_get_contents (path, &address, NULL, NULL);
  return address;
}

/* Returns: (transfer full) (nullable). */
static char *
dup_own (const HwCli *cli)
{
  if (cli->http_url != NULL)
    return g_strdup (cli->http_url);
  if (cli->bus_address != NULL)
    return g_strdup (cli->bus_address);
  return g_dbus_address_get_for_bus_sync (G_BUS_TYPE_SESSION, NULL, NULL);
}

/* Errors are ignored, because a failed write, as on a full disk, must not keep a worker from
 * starting. */
void
hw_run_address_announce (HwRunQueue *queue)
{
  g_autofree char *path = dup_path (queue);
  g_autofree char *own = dup_own (queue->cli);
  g_autofree char *announced = dup_announced (queue);

  if (own != NULL && g_strcmp0 (own, announced) != 0)
    g_file_set_contents_full (path, own, -1,
                              G_FILE_SET_CONTENTS_CONSISTENT | G_FILE_SET_CONTENTS_ONLY_EXISTING,
                              0600, NULL);
}

void
hw_run_address_follow (HwRunQueue *queue)
{
  g_autofree char *path = dup_path (queue);

  hw_cli_reconnect_enable (queue->client, path);
}

gboolean
hw_run_address_probe_stale (HwRunQueue *queue)
{
  g_autofree char *announced = NULL;

  if (queue->cli->http_url == NULL)
    return !hw_cli_reconnect_try (queue->client, NULL);
  announced = dup_announced (queue);
  return announced != NULL && !g_str_equal (announced, queue->cli->http_url);
}

void
hw_run_address_hand_over (HwRunQueue *queue, char **command)
{
  g_autofree char *address = dup_announced (queue);
  g_auto (GStrv) environment = NULL;
  g_autoptr (GError) error = NULL;

  if (address == NULL)
    return;
  environment = g_environ_setenv (g_get_environ (), "HEADWAY_ADDRESS", address, TRUE);
  if (!g_spawn_sync (NULL, command, environment, G_SPAWN_DEFAULT, NULL, NULL, NULL, NULL, NULL,
                     &error))
    hw_cli_say ("%s", error->message);
}
