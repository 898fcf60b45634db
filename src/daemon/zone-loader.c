/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/zone-loader.h"

#include "base/clock.h"
#include "base/zone.h"

#include <gio/gio.h>

typedef struct
{
  HwZoneDone done;
  gpointer user_data; /* borrowed */
} Request;

static void
load_in_thread (GTask *task, gpointer source, gpointer name, GCancellable *cancellable)
{
  g_task_return_pointer (task, hw_zone_load (name), NULL);
}

static void
on_loaded (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autofree Request *request = user_data;

  request->done (g_task_propagate_pointer (G_TASK (result), NULL), hw_clock_now (),
                 request->user_data);
}

void
hw_zone_loader_start (const char *name, HwZoneDone done, gpointer user_data)
{
  const Request request = { done, user_data };
  g_autoptr (GTask) task = g_task_new (NULL, NULL, on_loaded, g_memdup2 (&request, sizeof request));

  g_task_set_task_data (task, g_strdup (name), g_free);
  g_task_run_in_thread (task, load_in_thread);
}
