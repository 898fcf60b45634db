/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

#include <string.h>

/* What workers and operators do with jobs that have been handed out. */

/* --- Receipts -------------------------------------------------------------------------------- */

typedef struct
{
  guint64 nonce;
  guint64 id;
  guint64 token;
} Receipt;

void
hw_job_write_receipt (const HwJob *self, char receipt[HW_RECEIPT_SIZE])
{
  g_snprintf (receipt, HW_RECEIPT_SIZE, "r%08x-%" G_GINT64_MODIFIER "x-%x",
              self->queue->group->nonce, self->id, self->token);
}

/* Reads @separator and a hexadecimal number, and moves @text past them. */
static gboolean
read_number (const char **text, char separator, guint64 *number)
{
  const char *start = *text + 1;

  if (**text != separator)
    return FALSE;
  for (*number = 0, (*text)++; g_ascii_isxdigit (**text) && *text - start < 16; (*text)++)
    *number = *number << 4 | (guint64) g_ascii_xdigit_value (**text);
  return *text > start;
}

static gboolean
parse_receipt (const char *text, Receipt *receipt)
{
  return read_number (&text, 'r', &receipt->nonce) && read_number (&text, '-', &receipt->id) &&
         read_number (&text, '-', &receipt->token) && *text == '\0';
}

/* @holds_lease: (out): the receipt is that of the attempt in flight. Returns: (nullable). */
static HwJob *
find_job (const HwGroup *group, const char *text, gboolean *holds_lease)
{
  Receipt receipt = { 0 };
  HwJob *job = NULL;

  if (parse_receipt (text, &receipt) && receipt.nonce == group->nonce)
    job = hw_job_find (group, receipt.id);
  *holds_lease = job != NULL && hw_job_has_lease (job) && job->token == receipt.token;
  return job;
}

HwJob *
hw_job_find_leased (const HwGroup *group, const char *receipt)
{
  gboolean holds_lease;
  HwJob *job = find_job (group, receipt, &holds_lease);

  return holds_lease ? job : NULL;
}

static gboolean
check_receipts (const char *const *receipts, GError **error)
{
  Receipt receipt;

  for (guint i = 0; receipts[i] != NULL; i++)
    if (!parse_receipt (receipts[i], &receipt))
      {
        g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                     "receipt number %u is not valid; pass the \"receipt\" of a job unchanged",
                     i + 1);
        return FALSE;
      }
  return TRUE;
}

/* --- Leases ---------------------------------------------------------------------------------- */

gboolean
hw_group_ack (HwGroup *self, const char *const *receipts, HwInstant now, GError **error)
{
  if (!check_receipts (receipts, error))
    return FALSE;
  self->groups->tasks->now = now;
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      gboolean holds_lease;
      HwJob *job = find_job (self, receipts[i], &holds_lease);

      if (job == NULL)
        continue;
      if (holds_lease || !self->options.is_ordered || !hw_job_has_lease (job))
        hw_job_finish (job);
      else if (job->state == HW_JOB_IN_FLIGHT)
        {
          hw_job_set_state (job, HW_JOB_OVERTAKEN);
          hw_group_count_done (self);
          if (job->event != NULL)
            hw_quota_refund (self->groups, job->event);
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
  if (!check_receipts (receipts, error) || !check_nack (options, error))
    return FALSE;
  self->groups->tasks->now = now;
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      HwJob *job = hw_job_find_leased (self, receipts[i]);

      if (job != NULL && options->is_release)
        hw_job_release (job);
      else if (job != NULL)
        {
          /* The worker has survived this job. */
          job->is_solo = FALSE;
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

  if (!check_receipts (receipts, error))
    return NULL;
  self->groups->tasks->now = now;
  expired = g_ptr_array_new ();
  holder = hw_worker_get (self, worker);
  for (guint i = 0; receipts[i] != NULL; i++)
    {
      HwJob *job = hw_job_find_leased (self, receipts[i]);

      if (job == NULL)
        {
          g_ptr_array_add (expired, (gpointer) receipts[i]);
          continue;
        }
      if (lease_ms != HW_UNSET)
        job->lease_ms = lease_ms;
      if (worker != NULL)
        hw_job_set_worker (job, holder);
      hw_job_set_state (job, job->state);
    }
  hw_worker_unref (holder);
  g_ptr_array_add (expired, NULL);
  return (const char **) g_ptr_array_free (expired, FALSE);
}

void
hw_group_abandon (HwGroup *self, const char *worker, HwInstant now)
{
  HwWorker *holder = hw_worker_get (self, worker);
  HwJob *job;

  self->groups->tasks->now = now;
  if (holder->jobs.length == 1)
    hw_job_fail (g_queue_peek_head (&holder->jobs),
                 &(HwNackOptions){ .reason = "worker_died", .delay_ms = HW_UNSET });
  /* Nobody knows which of several jobs is to blame. */
  while ((job = g_queue_peek_head (&holder->jobs)) != NULL)
    {
      job->is_solo = TRUE;
      hw_job_release (job);
    }
  hw_worker_unref (holder);
}

/* --- Dead letters ---------------------------------------------------------------------------- */

GArray *
hw_group_list_failed (HwGroup *self, guint64 after, guint limit, gboolean *has_more)
{
  GArray *letters = g_array_new (FALSE, FALSE, sizeof (HwDeadLetter));
  GTreeNode *node = g_tree_upper_bound (self->failed, &after);
  gsize bytes = 0;

  for (; node != NULL; node = g_tree_node_next (node))
    {
      const HwJob *job = g_tree_node_value (node);
      HwDeadLetter letter = { job->attempts, job->reason != NULL ? job->reason : "", job->time_ms,
                              job->event };

      /* It has failed during the scan, which has yet to find its event. */
      if (job->event == NULL)
        continue;
      bytes += hw_event_get_size (job->event) + strlen (letter.reason);
      if (letters->len > 0 && (letters->len >= limit || bytes > (gsize) HW_REPLY_BYTES))
        break;
      g_array_append_val (letters, letter);
    }
  *has_more = node != NULL;
  return letters;
}

/* Precondition: @action takes the job out of the dead letters. */
static guint64
for_each_failed (HwGroup *self, const guint64 *ids, gsize n_ids, void (*action) (HwJob *job))
{
  guint64 before = self->n_jobs[HW_JOB_FAILED];
  HwJob *job;

  while (ids == NULL && (job = hw_tree_peek (self->failed)) != NULL)
    action (job);
  for (gsize i = 0; ids != NULL && i < n_ids; i++)
    if ((job = g_tree_lookup (self->failed, &ids[i])) != NULL)
      action (job);
  return before - self->n_jobs[HW_JOB_FAILED];
}

static void
revive (HwJob *job)
{
  job->attempts = 0;
  hw_job_set_state (job, HW_JOB_WAITING);
}

guint64
hw_group_retry (HwGroup *self, const guint64 *ids, gsize n_ids, HwInstant now)
{
  self->groups->tasks->now = now;
  return for_each_failed (self, ids, n_ids, revive);
}

guint64
hw_group_discard (HwGroup *self, const guint64 *ids, gsize n_ids, HwInstant now)
{
  self->groups->tasks->now = now;
  return for_each_failed (self, ids, n_ids, hw_job_finish);
}
