/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/held.h"

#include "engine/groups/changes.h"
#include "engine/groups/unmatched.h"

/* The bytes that an event takes in the database beside its envelope, and those of the further row
 * that it needs if the event before it has been deleted. */
#define EVENT_DISK 24
#define ROW_DISK   72

void
hw_groups_ref_event (HwGroups *self, const HwEvent *event)
{
  if (!hw_unfinished_ref (&self->unfinished, event) || event->id >= self->held->examined_id)
    return;
  self->held->n_events++;
  self->held->bytes += hw_event_get_size (event);
}

void
hw_groups_unref_event (HwGroups *self, guint64 id)
{
  gsize size;

  if (!hw_unfinished_unref (&self->unfinished, id, &size) || id >= self->held->examined_id)
    return;
  self->held->n_events--;
  self->held->bytes -= size;
  hw_groups_release_range (self, (HwIdRange){ id, id });
}

void
hw_groups_release_until (HwGroups *self, guint64 id)
{
  if (self->held->examined_id < id)
    hw_groups_release_range (self, (HwIdRange){ self->held->examined_id, id - 1 });
  self->held->examined_id = id;
}

void
hw_held_add (HwHeld *self, HwUnfinishedEvent event)
{
  self->examined_id = event.id + 1;
  self->n_events++;
  self->bytes += event.size;
}

void
hw_groups_reexamine (HwGroups *self)
{
  self->held->examined_id = 1;
  self->held->n_events = self->held->bytes = 0;
  hw_groups_wake (self);
}

HwCost
hw_measure_unfinished (guint64 n, guint64 bytes)
{
  return (HwCost){ .memory = (gint64) (n * sizeof (guint64)),
                   .disk = (gint64) (bytes + n * EVENT_DISK + MIN (n, 1) * ROW_DISK) };
}

/* The history of a dropping bus can be deleted at any time, so only its held events are charged. A
 * refusing bus is charged for all unfinished events and their rows in advance, because it has to
 * hold them when retention passes them later, and cannot refuse them then. */
void
hw_groups_charge (HwGroups *self)
{
  HwCost cost = self->refuses
                  ? hw_measure_unfinished (self->unfinished.n_events, self->unfinished.bytes)
                  : hw_measure_unfinished (self->held->n_events, self->held->bytes);

  cost.disk += (gint64) (self->refuses ? self->unfinished.n_runs : self->held->n_events) * ROW_DISK;
  cost.memory =
    (gint64) hw_unfinished_measure (&self->unfinished) + hw_ranking_measure (&self->ranking);
  cost.memory += hw_unmatched_measure (self->unmatched);
  cost.disk += hw_unmatched_measure (self->unmatched);
  self->log->jobs.unfinished_bytes = self->refuses ? self->unfinished.bytes - self->held->bytes : 0;
  hw_usage_charge (&self->log->usage, self->log->usage.creator,
                   hw_cost_subtract (cost, self->held->charged));
  self->held->charged = cost;
}

gboolean
hw_groups_afford (HwGroups *self, HwCost cost, HwPriority priority, GError **error)
{
  hw_groups_charge (self);
  return hw_usage_check (&self->log->usage, self->log->usage.creator, cost, priority, error);
}
