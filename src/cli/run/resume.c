/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/run/resume.h"

#include "cli/dbus.h"
#include "cli/run/launcher.h"

#define JOBS_PER_CALL 4096

gboolean
hw_run_prepare_retry (HwCli *cli, const char *bus, GVariant *selector, GError **error)
{
  g_autoptr (GVariant) given = g_variant_ref_sink (selector);
  g_autoptr (HwRunQueue) queue = hw_run_queue_find (cli, bus);
  guint64 after_id = 0;

  for (gsize n_jobs = JOBS_PER_CALL; queue != NULL && n_jobs == JOBS_PER_CALL;)
    {
      g_auto (GVariantDict) page = G_VARIANT_DICT_INIT (given);
      g_autoptr (GVariant) jobs = NULL;

      g_variant_dict_remove (&page, "all");
      g_variant_dict_insert (&page, "after", "s", HW_CLI_NUMBER (after_id));
      g_variant_dict_insert (&page, "limit", "u", JOBS_PER_CALL);
      g_variant_dict_insert_value (&page, "states", g_variant_new_parsed ("['failed']"));
      jobs = headway_client_list_jobs (queue->client, bus, g_variant_dict_end (&page), NULL, error);
      if (jobs == NULL)
        return FALSE;
      n_jobs = g_variant_n_children (jobs);
      for (gsize i = 0; i < n_jobs; i++)
        {
          g_autoptr (GVariant) listed = g_variant_get_child_value (jobs, i);
          g_autoptr (HwRunJob) job = hw_run_queue_load_listed (queue, listed);

          after_id = hw_cli_dbus_get_number (listed, "id");
          if (job != NULL && !hw_run_job_confirm (job, error))
            return FALSE;
        }
    }
  return TRUE;
}

gboolean
hw_run_resume_queue (HwRunQueue *queue, GError **error)
{
  int is_busy = hw_run_queue_is_busy (queue, NULL, error);

  return is_busy == 0 || (is_busy > 0 && hw_run_launch_worker (queue, error));
}

gboolean
hw_run_resume (HwCli *cli, const char *bus, GError **error)
{
  g_autoptr (HwRunQueue) queue = hw_run_queue_find (cli, bus);

  return queue == NULL || hw_run_resume_queue (queue, error);
}

int
hw_run_resume_all (HwCli *cli)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) folders = hw_run_list_folders (&error);
  int status = folders != NULL ? HW_CLI_EXIT_OK : hw_cli_fail (error);

  for (guint i = 0; folders != NULL && i < folders->len; i++)
    {
      g_autofree char *name = hw_run_dup_name_of_folder (folders->pdata[i]);
      HwRunQueue queue = { cli, hw_cli_get_client (cli), name, folders->pdata[i] };
      g_autoptr (GError) cause = NULL;

      if (!hw_run_queue_is_closed (&queue) && !hw_run_resume_queue (&queue, &cause) &&
          !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP))
        status = hw_cli_fail (cause);
    }
  return status;
}
