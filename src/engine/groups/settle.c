/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

/* What workers do with jobs that have been handed out. */

gboolean
hw_group_ack (HwGroup *self, const char *const *receipts, HwInstant now, GError **error)
{
  if (!hw_receipts_check (receipts, error))
    return FALSE;
  self->groups->tasks->now = now;
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      gboolean holds_lease;
      HwJob *job = hw_receipt_find_job (self, receipts[i], &holds_lease);

      if (job == NULL)
        continue;
      if (holds_lease || !self->options.is_ordered || !hw_job_has_lease (job))
        hw_job_finish (job);
      else if (job->state == HW_JOB_IN_FLIGHT)
        {
          hw_job_set_state (job, HW_JOB_ACKED_LATE);
          hw_group_count_done (self);
        }
    }
  return TRUE;
}

static gboolean
check_nack (const HwNackOptions *options, GError **error)
{
  if (options->is_release && (options->is_final || options->delay_ms != HW_UNSET))
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "\"release\" returns a job at once, so it cannot be combined with a "
                           "delay or with \"retry\" set to false");
      return FALSE;
    }
  return TRUE;
}

gboolean
hw_group_nack (HwGroup *self,
               const char *const *receipts,
               const HwNackOptions *options,
               HwInstant now,
               GError **error)
{
  if (!hw_receipts_check (receipts, error) || !check_nack (options, error))
    return FALSE;
  self->groups->tasks->now = now;
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      HwJob *job = hw_receipt_find_lease (self, receipts[i]);

      if (job != NULL && options->is_release)
        hw_job_release (job);
      else if (job != NULL)
        {
          /* The worker has survived this job. */
          job->is_suspect = FALSE;
          hw_job_fail (job, options);
        }
    }
  return TRUE;
}

const char **
hw_group_extend (HwGroup *self,
                 const char *const *receipts,
                 guint lease_ms,
                 const char *worker,
                 HwInstant now,
                 GError **error)
{
  GPtrArray *expired;
  HwWorker *holder;

  if (!hw_receipts_check (receipts, error))
    return NULL;
  self->groups->tasks->now = now;
  expired = g_ptr_array_new ();
  holder = hw_worker_get (self, worker);
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      HwJob *job = hw_receipt_find_lease (self, receipts[i]);

      if (job == NULL)
        {
          g_ptr_array_add (expired, (gpointer) receipts[i]);
          continue;
        }
      if (worker != NULL)
        hw_job_set_worker (job, holder);
      hw_job_extend (job, lease_ms);
    }
  hw_worker_unref (holder);
  g_ptr_array_add (expired, NULL);
  return (const char **) g_ptr_array_free (expired, FALSE);
}

guint
hw_group_count_leases (const HwGroup *self, const char *worker)
{
  const HwWorker *holder = g_hash_table_lookup (self->workers, worker);

  return holder != NULL ? holder->jobs.length : 0;
}

void
hw_group_abandon (HwGroup *self, const char *worker, gboolean held_several, HwInstant now)
{
  HwWorker *holder = hw_worker_get (self, worker);
  HwJob *job;

  self->groups->tasks->now = now;
  while ((job = g_queue_peek_head (&holder->jobs)) != NULL)
    {
      /* Nobody knows which of several jobs is to blame, unless one was there the last time too. */
      if (!held_several || job->is_suspect)
        hw_job_fail (job, &(HwNackOptions){ .reason = "worker_died", .delay_ms = HW_UNSET });
      else
        {
          job->is_suspect = TRUE;
          hw_job_release (job);
        }
    }
  hw_worker_unref (holder);
}
