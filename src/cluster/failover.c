/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/failover.h"

#include <string.h>

/* Once one server is usable, the other attempts get this long to find one with a newer timeline. */
#define GRACE_MS 500

/* The attempt to connect to one server. Its thread writes the results. */
typedef struct
{
  HwClusterSettings settings;
  guint server;
  HwSession *session; /* owned, nullable */
  GError *error;      /* owned, nullable */
  gboolean is_primary;
} Attempt;

/* The data of the whole task, which only the main loop touches. */
typedef struct
{
  guint n_running;
  guint grace_id;
  gboolean has_returned;
  HwSession *best; /* owned, nullable */
  guint best_server;
  GError *error; /* owned, nullable: why no server was usable so far */
  gboolean is_error_of_primary;
} Race;

static void
attempt_free (gpointer data)
{
  Attempt *attempt = data;

  hw_cluster_settings_clear (&attempt->settings);
  g_clear_pointer (&attempt->session, hw_session_free);
  g_clear_error (&attempt->error);
  g_free (attempt);
}

static void
race_free (gpointer data)
{
  Race *race = data;

  g_clear_pointer (&race->best, hw_session_free);
  g_clear_error (&race->error);
  g_free (race);
}

static void
run_attempt (GTask *task, gpointer source, gpointer data, GCancellable *cancellable)
{
  Attempt *attempt = data;

  attempt->session =
    hw_cluster_connect (&attempt->settings, attempt->server, &attempt->is_primary, &attempt->error);
  g_task_return_boolean (task, TRUE);
}

static void
finish (GTask *task)
{
  Race *race = g_task_get_task_data (task);

  race->has_returned = TRUE;
  g_clear_handle_id (&race->grace_id, g_source_remove);
  if (race->best != NULL)
    g_task_return_pointer (task, g_steal_pointer (&race->best), (GDestroyNotify) hw_session_free);
  else
    g_task_return_error (task, g_steal_pointer (&race->error));
}

static gboolean
on_grace_over (gpointer task)
{
  ((Race *) g_task_get_task_data (task))->grace_id = 0;
  finish (task);
  return G_SOURCE_REMOVE;
}

/* Keeps the session of @attempt if it is the best so far. All machines must choose the same server,
 * so among equal timelines the first server in the setting wins. */
static void
take_session (Race *race, Attempt *attempt)
{
  guint64 timeline = attempt->session->timeline;

  if (race->best != NULL &&
      (timeline < race->best->timeline ||
       (timeline == race->best->timeline && attempt->server > race->best_server)))
    return;
  g_clear_pointer (&race->best, hw_session_free);
  race->best = g_steal_pointer (&attempt->session);
  race->best_server = attempt->server;
}

/* Keeps the most useful error. A problem with a primary matters more than the news that the other
 * servers are standbys or down. Without a primary, the distinct messages are joined. */
static void
take_error (Race *race, Attempt *attempt)
{
  if (race->error == NULL || (attempt->is_primary && !race->is_error_of_primary))
    {
      g_clear_error (&race->error);
      race->error = g_steal_pointer (&attempt->error);
      race->is_error_of_primary = attempt->is_primary;
    }
  else if (!race->is_error_of_primary &&
           strstr (race->error->message, attempt->error->message) == NULL)
    g_prefix_error (&race->error, "%s; ", attempt->error->message);
}

static void
on_attempt_done (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GTask) task = user_data;
  Race *race = g_task_get_task_data (task);
  Attempt *attempt = g_task_get_task_data (G_TASK (result));

  if (race->has_returned)
    return;
  if (attempt->session != NULL)
    take_session (race, attempt);
  else
    take_error (race, attempt);
  if (--race->n_running == 0)
    finish (task);
  /* The timeout needs no reference, because an attempt that is still running keeps the task
   * alive. */
  else if (race->best != NULL && race->grace_id == 0)
    race->grace_id = g_timeout_add (GRACE_MS, on_grace_over, task);
}

void
hw_failover_connect_async (const HwClusterSettings *settings,
                           GCancellable *cancellable,
                           GAsyncReadyCallback callback,
                           gpointer user_data)
{
  g_autoptr (GTask) task = g_task_new (NULL, cancellable, callback, user_data);
  Race *race = g_new0 (Race, 1);

  race->n_running = hw_cluster_count_servers (settings);
  g_task_set_task_data (task, race, race_free);
  for (guint i = 0; i < race->n_running; i++)
    {
      g_autoptr (GTask) thread = g_task_new (NULL, NULL, on_attempt_done, g_object_ref (task));
      Attempt *attempt = g_new0 (Attempt, 1);

      hw_cluster_settings_copy (&attempt->settings, settings);
      attempt->server = i;
      g_task_set_task_data (thread, attempt, attempt_free);
      g_task_run_in_thread (thread, run_attempt);
    }
}

HwSession *
hw_failover_connect_finish (GAsyncResult *result, GError **error)
{
  return g_task_propagate_pointer (G_TASK (result), error);
}
