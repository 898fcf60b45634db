/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/scheduler.h"

#include "base/links.h"

/* A round visits every queue that was in the ring at its start, once, from the front. The first
 * visit of a turn adds the quantum to the deficit of the queue. Then the queue sends events while
 * they fit its deficit. A visit ends in one of three ways:
 *
 *   the head exceeds the deficit             the turn is over, and the queue goes to the back;
 *   the head exceeds the rest of the budget  the queue is suspended: it keeps turn and position;
 *   the queue is empty                       it leaves the ring.
 *
 * Queues that keep their position stay in front of all queues whose turn is over. So after each
 * call the queue that comes next (decision 27) is in front already. */

void
hw_scheduler_add (HwScheduler *self, HwPrincipalQueue *queue)
{
  queue->deficit = 0;
  queue->is_in_turn = FALSE;
  hw_queue_push (&self->ring, &queue->link);
}

void
hw_scheduler_remove (HwScheduler *self, HwPrincipalQueue *queue)
{
  hw_queue_unlink (&self->ring, &queue->link);
}

/* FALSE: the call ends. A round in which only deficits held queues back leads to another one. */
static gboolean
begin_round (HwScheduler *self, HwSchedulerCall *call)
{
  if (self->ring.length == 0 || (call->is_begun && !call->has_round_emitted && call->has_suspended))
    return FALSE;
  call->is_begun = TRUE;
  call->has_round_emitted = call->has_visit_emitted = call->has_suspended = FALSE;
  call->visits_left = self->ring.length;
  call->at = self->ring.head;
  return TRUE;
}

static void
end_visit (HwSchedulerCall *call, GList *next)
{
  call->at = next;
  call->visits_left--;
  call->has_visit_emitted = FALSE;
}

static void
end_turn (HwScheduler *self, HwSchedulerCall *call, HwPrincipalQueue *queue)
{
  GList *next = queue->link.next;

  if (!call->has_visit_emitted)
    self->starved[queue->class]++;
  queue->is_in_turn = FALSE;
  hw_queue_unlink (&self->ring, &queue->link);
  hw_queue_push (&self->ring, &queue->link);
  end_visit (call, next);
}

HwPrincipalQueue *
hw_scheduler_next (HwScheduler *self, HwSchedulerCall *call)
{
  if (call->has_emitted && call->served >= call->budget)
    return NULL;
  while (call->visits_left > 0 || begin_round (self, call))
    {
      HwPrincipalQueue *queue = call->at->data;
      gsize cost = queue->cost;
      gsize charge = MAX (cost, call->least_charge);

      if (!queue->is_in_turn)
        {
          queue->deficit += call->quantum;
          queue->is_in_turn = TRUE;
        }
      if (charge > queue->deficit)
        end_turn (self, call, queue);
      else if (call->has_emitted && cost > call->budget - call->served)
        {
          call->has_suspended = TRUE;
          end_visit (call, queue->link.next);
        }
      else
        return queue;
    }
  return NULL;
}

void
hw_scheduler_emitted (HwScheduler *self, HwSchedulerCall *call, gsize cost, gboolean is_last)
{
  HwPrincipalQueue *queue = call->at->data;

  queue->deficit -= MAX (cost, call->least_charge);
  call->served += cost;
  call->has_emitted = call->has_round_emitted = call->has_visit_emitted = TRUE;
  if (!is_last)
    return;
  end_visit (call, queue->link.next);
  hw_scheduler_remove (self, queue);
}

HwSchedulerCall
hw_scheduler_begin (const HwScheduler *self,
                    guint64 quantum,
                    guint64 least_charge,
                    guint64 budget,
                    guint64 served,
                    gboolean has_emitted)
{
  if (budget < G_MAXUINT64)
    quantum = MAX (quantum, budget / MAX (self->ring.length, 1));
  return (HwSchedulerCall){
    .quantum = quantum,
    .least_charge = least_charge,
    .budget = budget,
    .served = served,
    .has_emitted = has_emitted,
  };
}

void
hw_scheduler_list_principals (const HwScheduler *self, const HwGap *gap, GArray *stats)
{
  gboolean is_gap_listed = gap == NULL || gap->principal == NULL;

  for (const GList *link = self->ring.head; link != NULL; link = link->next)
    {
      HwPrincipalStat stat = hw_principal_queue_get_stat (link->data);

      if (stat.principal == NULL)
        continue;
      if (!is_gap_listed && gap->principal == stat.principal)
        {
          stat.lost += gap->count;
          is_gap_listed = TRUE;
        }
      hw_principal_ref (stat.principal);
      g_array_append_val (stats, stat);
    }
  /* A principal may have lost all its events, and have no queue any more. */
  if (!is_gap_listed)
    {
      HwPrincipalStat stat = { .principal = hw_principal_ref (gap->principal), .lost = gap->count };

      g_array_append_val (stats, stat);
    }
}
