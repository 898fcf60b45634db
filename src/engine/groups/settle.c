/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What workers do with jobs that have been handed out. */
#include "config.h"

#include "engine/groups/forgotten.h"
#include "engine/groups/job.h"
#include "engine/groups/receipt.h"

#include <string.h>

/* @text: (nullable). */
static gboolean
check_json (const char *text, GError **error)
{
  if (text == NULL || hw_json_validate (text, strlen (text), HW_RESULT_DEPTH_MAX, NULL, error))
    return TRUE;
  g_prefix_error (error, "invalid result or progress: ");
  return FALSE;
}

/* @map: (nullable): an `a{ss}` from receipt to JSON. */
static gboolean
check_receipts (const char *const *receipts, GVariant *map, GError **error)
{
  for (gsize i = 0; map != NULL && i < g_variant_n_children (map); i++)
    {
      const char *key[2] = { NULL };
      const char *text;

      g_variant_get_child (map, i, "{&s&s}", key, &text);
      if (!check_json (text, error))
        return FALSE;
      if (!hw_receipts_check (key, NULL))
        return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                          "name number %" G_GSIZE_FORMAT
                          " of the results or the progress is not a receipt",
                          i + 1);
    }
  return receipts == NULL || hw_receipts_check (receipts, error);
}

static void
ack (HwGroup *self, const char *receipt, const char *result)
{
  if (!hw_job_ack (self, receipt, result))
    hw_group_ack_forgotten (self, receipt, result);
}

gboolean
hw_group_ack (HwGroup *self, const HwRequest *request, GError **error)
{
  if (!check_receipts (request->receipts, request->results, error) ||
      !check_json (request->result, error))
    return FALSE;
  for (gsize i = 0; request->results != NULL && i < g_variant_n_children (request->results); i++)
    {
      const char *receipt, *result;

      g_variant_get_child (request->results, i, "{&s&s}", &receipt, &result);
      ack (self, receipt, result);
    }
  for (guint i = 0; request->receipts != NULL && request->receipts[i] != NULL; i++)
    ack (self, request->receipts[i], request->result);
  return TRUE;
}

gboolean
hw_group_nack (HwGroup *self, const HwRequest *request, GError **error)
{
  if (!hw_receipts_check (request->receipts, error))
    return FALSE;
  if (request->is_release && !request->may_retry)
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "\"release\" returns a job to its group, so it cannot be combined with "
                      "\"retry\" set to false");
  for (guint i = 0; request->receipts[i] != NULL; i++)
    {
      HwJob *job = hw_job_find_lease (self, request->receipts[i]);

      if (job != NULL)
        hw_job_nack (job, request);
      else if (!request->is_release || request->delay_ms != HW_UNSET)
        hw_group_nack_forgotten (self, request->receipts[i], request);
    }
  return TRUE;
}

gboolean
hw_group_extend (HwGroup *self, HwGroupCall call, const char *worker, GError **error)
{
  const HwRequest *request = call.request;
  g_autoptr (GPtrArray) expired = g_ptr_array_new_null_terminated (1, NULL, TRUE);
  g_autoptr (GPtrArray) cancelled = g_ptr_array_new_null_terminated (1, NULL, TRUE);
  HwWorker *holder;

  if (!check_receipts (request->receipts, request->progress, error))
    return FALSE;
  holder = hw_worker_get (self, worker);
  hw_worker_set_label (holder, call.caller, request);
  for (const char *const *receipt = request->receipts; *receipt != NULL; receipt++)
    {
      HwJob *job = hw_job_find_lease (self, *receipt);

      if (job == NULL || job->is_cancelled)
        g_ptr_array_add (job == NULL ? expired : cancelled, (gpointer) *receipt);
      if (job != NULL)
        hw_job_extend (job, worker != NULL ? holder : NULL, request->lease_ms);
    }
  hw_worker_unref (holder);
  for (gsize i = 0; request->progress != NULL && i < g_variant_n_children (request->progress); i++)
    {
      const char *receipt, *text;
      HwJob *job;

      g_variant_get_child (request->progress, i, "{&s&s}", &receipt, &text);
      job = hw_job_find_lease (self, receipt);
      if (job != NULL && job->state == HW_JOB_IN_FLIGHT)
        hw_job_set_progress (job, text);
    }
  call.done (&(HwReply){ .expired = (const char **) expired->pdata,
                         .cancelled = (const char **) cancelled->pdata },
             NULL, call.user_data);
  return TRUE;
}

guint
hw_group_count_leases (const HwGroup *self, const char *worker)
{
  const HwWorker *holder = g_hash_table_lookup (self->workers->by_name, worker);

  return holder != NULL ? holder->jobs.length : 0;
}

void
hw_group_abandon (HwGroup *self, const char *worker, gboolean held_several, HwInstant now)
{
  HwWorker *holder = hw_worker_get (self, worker);
  HwJob *job;

  self->groups->tasks->now = now;
  while ((job = g_queue_peek_head (&holder->jobs)) != NULL)
    hw_job_abandon (job, held_several);
  hw_worker_unref (holder);
}
