/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/forgotten.h"

#include "engine/groups/costs.h"
#include "engine/groups/reports.h"
#include "engine/groups/results.h"
#include "engine/groups/scan.h"

#include <string.h>

/* Bytes that an acknowledgment takes in its tree, beside its result. */
#define ACK_OVERHEAD 96

typedef struct
{
  guint64 id;
  char result[]; /* empty if there is none */
} Ack;

/* In an ordered queue the job has to run again if an earlier one does, or it would overtake that.
 */
static gboolean
finish (HwJobQueue *queue, guint64 id, HwOrigin origin, const char *result)
{
  HwGroup *group = queue->group;
  const HwJobFacts facts = { id, origin, 1 };

  if (group->options.is_ordered &&
      (id != queue->backlog.first.id || queue->n_leases + queue->n_retrying > 0 ||
       queue->waiting[FALSE] != NULL || queue->waiting[TRUE] != NULL))
    return FALSE;
  if (result != NULL)
    hw_group_add_result (group, &facts, result, NULL);
  hw_group_report (group, &facts, HW_REPORT_DONE, result);
  hw_job_queue_end (queue, id, HW_END_DONE);
  return TRUE;
}

static void
keep (HwGroup *self, guint64 id, const char *result)
{
  gsize length = strlen (result);
  Ack *ack;

  if (g_tree_lookup (self->kept_acks, &id) != NULL ||
      !hw_group_afford (self, HW_COST_UNSTORED, 0, length + ACK_OVERHEAD, HW_PRIORITY_LEASE, NULL))
    return;
  ack = g_malloc (sizeof *ack + length + 1);
  ack->id = id;
  memcpy (ack->result, result, length + 1);
  g_tree_insert (self->kept_acks, &ack->id, ack);
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, (gint64) length + ACK_OVERHEAD);
}

static void
drop (HwGroup *self, const Ack *ack)
{
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, -(gint64) strlen (ack->result) - ACK_OVERHEAD);
  g_tree_remove (self->kept_acks, &(guint64){ ack->id });
}

void
hw_group_ack_forgotten (HwGroup *self, guint64 id, const char *result)
{
  HwUnfinishedEvent unfinished = hw_unfinished_next (&self->groups->unfinished, id);
  const HwEvent *event = hw_log_lookup (self->groups->log, id);
  gboolean is_scanned = id < self->position->next_id;
  HwOrigin origin = event != NULL ? hw_origin_of_event (event) : (HwOrigin){ unfinished.principal };
  /* A report needs the topic. */
  gboolean needs_event = self->options.by == HW_BY_TOPIC || hw_group_reports (self);
  HwJobQueue *queue;

  if (id <= self->queues->ack_floor || id > self->groups->log->last_id ||
      hw_finished_get (self->finished, id) != HW_END_NONE || (is_scanned && unfinished.id != id))
    return;
  if (!is_scanned || (event == NULL && needs_event))
    {
      keep (self, id, result != NULL ? result : "");
      return;
    }
  queue = hw_job_queue_find (self, origin);
  if (queue != NULL && queue->backlog.length > 0 && id >= queue->backlog.first.id)
    finish (queue, id, origin, result);
}

gboolean
hw_job_queue_apply_ack (HwJobQueue *self, const HwEvent *event)
{
  HwGroup *group = self->group;
  const Ack *ack = g_tree_lookup (group->kept_acks, &event->id);
  gboolean is_finished;

  if (ack == NULL)
    return FALSE;
  is_finished =
    finish (self, ack->id, hw_origin_of_event (event), *ack->result != '\0' ? ack->result : NULL);
  drop (group, ack);
  return is_finished;
}

void
hw_group_drop_acks (HwGroup *self, guint64 last_id)
{
  const Ack *ack;

  while ((ack = hw_tree_peek (self->kept_acks)) != NULL && ack->id <= last_id)
    drop (self, ack);
}
