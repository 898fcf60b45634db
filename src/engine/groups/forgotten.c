/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/forgotten.h"

#include "engine/groups/caches.h"
#include "engine/groups/costs.h"
#include "engine/groups/job.h"
#include "engine/groups/levels.h"
#include "engine/groups/reasons.h"
#include "engine/groups/receipt.h"
#include "engine/groups/reports.h"
#include "engine/groups/results.h"
#include "engine/groups/scan.h"
#include "engine/groups/take.h"

#include <string.h>

/* Bytes that an outcome takes in its tree, beside its text. */
#define OUTCOME_OVERHEAD 120
/* Once its outcomes take this many bytes, a group keeps more only while the budget has much
 * room. */
#define ASSURED_BYTES ((gsize) 1024 * 1024)
/* A nack is applied only to a job among this many first entries of its backlog. A job that had
 * started can lie deeper only after a restore. */
#define NACK_DEPTH 1024

typedef struct
{
  guint64 id;
  guint32 token;
  gboolean is_nack;
  gboolean may_retry;
  gboolean is_release;
  guint delay_ms;
  gsize size;  /* the bytes that are charged for it */
  char text[]; /* the result or the reason, and after its NUL the stack; each may be empty */
} Outcome;

/* Parses @text, and checks that it is a genuine receipt from before the last restart. The group
 * cannot have forgotten an attempt that it has started since then. */
static gboolean
parse_earlier_receipt (const HwGroup *self, const char *text, HwReceipt *receipt)
{
  return hw_receipt_parse (receipt, text) &&
         !hw_jobs_have_issued (self->jobs, (guint32) receipt->token) &&
         receipt->signature == hw_receipt_sign (self->key, receipt->id, receipt->token);
}

static gboolean
may_be_unfinished (const HwGroup *self, guint64 id)
{
  return hw_job_find (self, id) != NULL ||
         (id > self->queues->ack_floor && id <= self->groups->log->last_id &&
          hw_finished_get (self->finished, id) == HW_END_NONE &&
          (id >= self->position->next_id ||
           hw_unfinished_next (&self->groups->unfinished, id).id == id));
}

/* Whether the waiting job @id may end without running again. In an ordered queue it has to run
 * again if an earlier job does, because it would otherwise overtake that job. */
static gboolean
may_end (const HwJobLevel *level, guint64 id)
{
  const HwJobQueue *queue = level->queue;

  return !queue->group->options.is_ordered ||
         (id == level->backlog.first.id && queue->n_leases + queue->n_retrying == 0 &&
          queue->waiting[HW_WAIT_PLAIN] == NULL && queue->waiting[HW_WAIT_SUSPECT] == NULL);
}

/* Returns: (nullable): the level in which the job of @event waits, if it may end there. */
static HwJobLevel *
find_level (HwGroup *self, const HwEvent *event)
{
  const HwJobQueue *queue = hw_job_queue_find (self, hw_origin_of_event (event));
  HwJobLevel *level = queue != NULL ? hw_job_queue_find_level (queue, event) : NULL;

  return level != NULL && event->id >= level->backlog.first.id &&
             hw_finished_get (self->finished, event->id) == HW_END_NONE &&
             may_end (level, event->id)
           ? level
           : NULL;
}

/* Ends the job of @event, which waits in @level, as done. @result: (nullable). */
static void
finish (HwJobLevel *level, const HwEvent *event, const char *result)
{
  HwGroup *group = level->queue->group;
  const HwJobFacts facts = { event->id, hw_origin_of_event (event), 1 };

  if (result != NULL)
    hw_group_add_result (group, &facts, result, NULL);
  hw_group_report (group, &facts, HW_REPORT_DONE, result);
  hw_job_level_end (level, event->id, HW_END_DONE);
}

/* --- Kept outcomes ---------------------------------------------------------------------------- */

static const char *
get_text (const Outcome *outcome)
{
  return *outcome->text != '\0' ? outcome->text : NULL;
}

static void
drop (HwGroup *self, const Outcome *outcome)
{
  self->outcome_bytes -= outcome->size;
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, -(gint64) outcome->size);
  g_tree_remove (self->outcomes, &(guint64){ outcome->id });
}

static void
keep (HwGroup *self, const Outcome *outcome, const char *text, const char *stack)
{
  gsize length = strlen (text) + strlen (stack), size = length + OUTCOME_OVERHEAD;
  HwPriority priority =
    self->outcome_bytes + size <= ASSURED_BYTES ? HW_PRIORITY_LEASE : HW_PRIORITY_OPTIONAL;
  Outcome *kept = g_tree_lookup (self->outcomes, &outcome->id);

  /* An ack replaces any kept nack, and a nack replaces only a nack that allows a retry. A kept ack
   * is never replaced. */
  if ((kept != NULL && (!kept->is_nack || (outcome->is_nack && !kept->may_retry))) ||
      !hw_group_afford (self, HW_COST_UNSTORED, 0, size, priority, NULL))
    return;
  if (kept != NULL)
    drop (self, kept);
  kept = g_malloc (sizeof *kept + length + 2);
  *kept = *outcome;
  kept->size = size;
  g_stpcpy (g_stpcpy (kept->text, text) + 1, stack);
  g_tree_insert (self->outcomes, &kept->id, kept);
  self->outcome_bytes += size;
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, (gint64) size);
  hw_groups_wake (self->groups);
}

/* Applies @outcome, or takes one step toward that. A nack needs an HwJob, and only the first entry
 * of a backlog can become one. So each call turns one entry into an HwJob, until it reaches the job
 * of the nack. Returns: TRUE if the outcome has been applied or cannot be, and FALSE if another
 * call is needed. */
static gboolean
apply_step (HwGroup *self, const Outcome *outcome, const HwEvent *event)
{
  HwJob *job = hw_job_find (self, outcome->id);
  HwJobLevel *level = job == NULL ? find_level (self, event) : NULL;
  const HwRequest nack = { .reason = get_text (outcome),
                           .stack = outcome->text + strlen (outcome->text) + 1,
                           .may_retry = outcome->may_retry,
                           .is_release = outcome->is_release,
                           .delay_ms = outcome->delay_ms };

  if (job != NULL && outcome->is_nack)
    hw_job_nack_forgotten (job, hw_origin_of_event (event), outcome->token, &nack);
  else if (job != NULL)
    hw_job_ack_forgotten (job, hw_origin_of_event (event), get_text (outcome));
  else if (level != NULL && !outcome->is_nack)
    finish (level, event, get_text (outcome));
  else if (level != NULL && hw_backlog_has_within (&level->backlog, outcome->id, NACK_DEPTH) &&
           hw_group_afford (self, HW_COST_JOBS, 1, 0,
                            level->backlog.first.id == outcome->id ? HW_PRIORITY_JOB
                                                                   : HW_PRIORITY_OPTIONAL,
                            NULL))
    {
      hw_job_touch (hw_job_new (level));
      return FALSE;
    }
  return TRUE;
}

gboolean
hw_group_apply_outcomes (HwGroup *self, guint *n_steps)
{
  const Outcome *next;

  for (; *n_steps < HW_SLICE_JOBS && (next = hw_tree_peek (self->outcomes)) != NULL; ++*n_steps)
    {
      gboolean is_lost;
      const HwEvent *event = hw_group_get_event (self, next->id, 0, 1, &is_lost);

      if (event == NULL && !is_lost)
        return FALSE;
      if (event == NULL || apply_step (self, next, event))
        drop (self, next);
    }
  return TRUE;
}

gboolean
hw_job_level_apply_ack (HwJobLevel *self, const HwEvent *event)
{
  HwGroup *group = self->queue->group;
  const Outcome *outcome = g_tree_lookup (group->outcomes, &event->id);

  if (outcome == NULL || outcome->is_nack || !may_end (self, event->id))
    return FALSE;
  finish (self, event, get_text (outcome));
  drop (group, outcome);
  return TRUE;
}

/* --- Requests --------------------------------------------------------------------------------- */

void
hw_group_ack_forgotten (HwGroup *self, const char *text, const char *result)
{
  HwReceipt receipt;

  if (parse_earlier_receipt (self, text, &receipt) && may_be_unfinished (self, receipt.id))
    keep (self, &(Outcome){ receipt.id }, result != NULL ? result : "", "");
}

void
hw_group_nack_forgotten (HwGroup *self, const char *text, const HwRequest *request)
{
  g_autofree char *reason = NULL;
  g_autofree char *stack = NULL;
  const HwJob *job;
  HwReceipt receipt;

  if (!parse_earlier_receipt (self, text, &receipt) || !may_be_unfinished (self, receipt.id))
    return;
  job = hw_job_find (self, receipt.id);
  if (job != NULL && !hw_job_has_forgotten (job, (guint32) receipt.token))
    return;
  reason = hw_reasons_fit_reason (self, request->reason);
  stack = hw_reasons_fit_stack (self, request->stack);
  keep (self,
        &(Outcome){ .id = receipt.id,
                    .token = (guint32) receipt.token,
                    .is_nack = TRUE,
                    .may_retry = request->may_retry,
                    .is_release = request->is_release,
                    .delay_ms = request->delay_ms },
        reason, stack);
}
