/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/forgotten.h"

#include "engine/groups/costs.h"
#include "engine/groups/reports.h"
#include "engine/groups/results.h"
#include "engine/groups/scan.h"
#include "engine/groups/take.h"

#include <string.h>

/* Bytes that an acknowledgment takes in its tree, beside its result. */
#define ACK_OVERHEAD 96
/* Beyond these bytes, a group keeps acknowledgments only while the budget has much room. */
#define ASSURED_BYTES ((gsize) 1024 * 1024)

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

/* Nothing happens if the job is finished already. @result: (nullable). */
static void
finish_if_waiting (HwGroup *self, guint64 id, HwOrigin origin, const char *result)
{
  HwJobQueue *queue = hw_job_queue_find (self, origin);

  if (queue != NULL && queue->backlog.length > 0 && id >= queue->backlog.first.id &&
      hw_finished_get (self->finished, id) == HW_END_NONE)
    finish (queue, id, origin, result);
}

static void
keep (HwGroup *self, guint64 id, const char *result)
{
  gsize length = strlen (result), size = length + ACK_OVERHEAD;
  HwPriority priority =
    self->kept_ack_bytes + size <= ASSURED_BYTES ? HW_PRIORITY_LEASE : HW_PRIORITY_OPTIONAL;
  Ack *ack;

  if (g_tree_lookup (self->kept_acks, &id) != NULL ||
      !hw_group_afford (self, HW_COST_UNSTORED, 0, size, priority, NULL))
    return;
  ack = g_malloc (sizeof *ack + length + 1);
  ack->id = id;
  memcpy (ack->result, result, length + 1);
  g_tree_insert (self->kept_acks, &ack->id, ack);
  self->kept_ack_bytes += size;
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, (gint64) size);
  hw_groups_wake (self->groups);
}

static const char *
get_result (const Ack *ack)
{
  return *ack->result != '\0' ? ack->result : NULL;
}

static void
drop (HwGroup *self, const Ack *ack)
{
  gsize size = strlen (ack->result) + ACK_OVERHEAD;

  self->kept_ack_bytes -= size;
  hw_costs_add (self->costs, HW_COST_UNSTORED, 0, -(gint64) size);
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

  if (id <= self->queues->ack_floor || id > self->groups->log->last_id ||
      hw_finished_get (self->finished, id) != HW_END_NONE || (is_scanned && unfinished.id != id))
    return;
  if (!is_scanned || (event == NULL && needs_event))
    keep (self, id, result != NULL ? result : "");
  else
    finish_if_waiting (self, id, origin, result);
}

gboolean
hw_job_queue_apply_ack (HwJobQueue *self, const HwEvent *event)
{
  HwGroup *group = self->group;
  const Ack *ack = g_tree_lookup (group->kept_acks, &event->id);
  gboolean is_finished;

  if (ack == NULL)
    return FALSE;
  is_finished = finish (self, ack->id, hw_origin_of_event (event), get_result (ack));
  drop (group, ack);
  return is_finished;
}

gboolean
hw_group_apply_acks (HwGroup *self, guint *n_applied)
{
  const Ack *ack;

  for (; *n_applied < HW_SLICE_JOBS && (ack = hw_tree_peek (self->kept_acks)) != NULL; ++*n_applied)
    {
      gboolean is_lost;
      const HwEvent *event = hw_log_cache_get (&self->takes->cache, ack->id, 1, &is_lost);

      if (event == NULL && !is_lost)
        return FALSE;
      if (event != NULL)
        finish_if_waiting (self, ack->id, hw_origin_of_event (event), get_result (ack));
      drop (self, ack);
    }
  return TRUE;
}
