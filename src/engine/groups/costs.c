/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What groups cost in the budget. The owner of a group pays for its queues and jobs, and the
 * creator of the bus for the events, which all groups share. Costs are derived from the counters,
 * so they stay right when the options of the bus change. */
#include "config.h"

#include "engine/groups/private.h"

#include <string.h>

/* Bytes of memory, with the nodes of trees and the overhead of malloc(). */
#define GROUP_MEMORY   2048
#define QUEUE_MEMORY   320
#define JOB_MEMORY     272
#define TEXT_MEMORY    256
#define LEASE_MEMORY   128
#define BACKLOG_MEMORY 6
#define MARKS_MEMORY   176
#define RANK_MEMORY    176

/* Bytes of name and text of a record, beside the name of the group. */
#define HEAD_RECORD  160
#define QUEUE_RECORD 16
#define MARKS_RECORD 16
#define MARK_RECORD  2
#define JOB_RECORD   34
#define TEXT_RECORD  64

/* Bytes of an event in the file beside its envelope, and of the row that a gap before it takes. */
#define EVENT_DISK 24
#define ROW_DISK   72

static HwCost
add (HwCost a, HwCost b)
{
  return hw_cost_subtract (a, hw_cost_subtract ((HwCost){ 0 }, b));
}

/* The filter and the options each have the patterns once more. */
HwCost
hw_measure_definition (GVariant *definition)
{
  gsize size = g_variant_get_size (definition);

  return (HwCost){ .memory = GROUP_MEMORY + HW_BACKLOG_MIN * BACKLOG_MEMORY + 4 * (gint64) size,
                   .disk = hw_measure_records (1, HEAD_RECORD),
                   .bus_disk = hw_measure_records (1, HEAD_RECORD + size) };
}

HwCost
hw_measure_backlog (guint64 n_jobs)
{
  return (HwCost){ .memory = (gint64) n_jobs * BACKLOG_MEMORY };
}

HwCost
hw_group_measure_queues (const HwGroup *self, guint64 n, guint64 bytes)
{
  return (HwCost){ .memory = (gint64) (n * QUEUE_MEMORY + bytes),
                   .disk =
                     hw_measure_records (n, n * (QUEUE_RECORD + strlen (self->name)) + bytes) };
}

HwCost
hw_group_measure_jobs (const HwGroup *self, guint64 n, guint64 bytes)
{
  return (HwCost){ .memory = (gint64) (n * JOB_MEMORY + bytes),
                   .disk = hw_measure_records (n, n * (JOB_RECORD + strlen (self->name)) + bytes) };
}

HwCost
hw_group_measure_texts (const HwGroup *self, guint64 n, guint64 bytes)
{
  return (HwCost){ .memory = (gint64) (n * TEXT_MEMORY + bytes),
                   .disk =
                     hw_measure_records (n, n * (TEXT_RECORD + strlen (self->name)) + bytes) };
}

/* A bus that drops cannot lose a job in flight, so the lease makes it hold the event. */
HwCost
hw_group_measure_leases (const HwGroup *self, guint64 n, guint64 bytes)
{
  const HwGroups *groups = self->groups;
  gint64 in_memory = groups->is_durable && !groups->is_leaving_disk ? 0 : (gint64) bytes;

  return (HwCost){ .memory = (gint64) n * LEASE_MEMORY + in_memory,
                   .events = groups->is_durable ? 0 : in_memory,
                   .disk = groups->refuses ? 0 : (gint64) bytes };
}

HwCost
hw_measure_unfinished (guint64 n, guint64 bytes)
{
  return (HwCost){ .memory = (gint64) (n * sizeof (guint64)),
                   .disk = (gint64) (bytes + n * EVENT_DISK + MIN (n, 1) * ROW_DISK) };
}

HwCost
hw_group_measure_marks (const HwGroup *self, guint64 n_chunks, guint64 n_marks)
{
  return (HwCost){ .memory = (gint64) n_chunks * MARKS_MEMORY,
                   .disk =
                     hw_measure_records (n_chunks, n_chunks * (MARKS_RECORD + strlen (self->name)) +
                                                     n_marks * MARK_RECORD) };
}

static void
recharge (HwGroups *groups, guint32 account, HwCost *charged, HwCost cost)
{
  hw_usage_charge (&groups->log->usage, account, hw_cost_subtract (cost, *charged));
  *charged = cost;
}

void
hw_group_charge (HwGroup *self)
{
  HwCost cost = hw_measure_definition (self->definition);

  cost =
    add (cost, hw_measure_backlog (MAX (self->n_in_backlogs + self->n_skipped, HW_BACKLOG_MIN) -
                                   HW_BACKLOG_MIN));
  cost =
    add (cost, hw_group_measure_marks (self, (guint) g_tree_nnodes (self->marks), self->n_marks));
  cost = add (cost, hw_group_measure_texts (self,
                                            (guint) (g_tree_nnodes (self->results) +
                                                     g_tree_nnodes (self->outbox.waiting)),
                                            self->result_bytes + self->report_bytes));
  cost.memory += (gint64) self->unstored_bytes;
  cost = add (cost, hw_group_measure_queues (self, g_hash_table_size (self->queues), 0));
  cost =
    add (cost, hw_group_measure_jobs (self, (guint) g_tree_nnodes (self->jobs), self->text_bytes));
  cost =
    add (cost, hw_group_measure_leases (self, self->n_jobs[HW_JOB_IN_FLIGHT], self->leased_bytes));
  recharge (self->groups, self->owner.account, &self->charged, cost);
}

/* The history of a bus that drops can be deleted, so only its held events count. A queue pays for
 * their rows in advance, because it cannot refuse what retention does later. */
void
hw_groups_charge (HwGroups *self)
{
  HwCost cost = self->refuses
                  ? hw_measure_unfinished (self->unfinished.n_events, self->unfinished.bytes)
                  : hw_measure_unfinished (self->n_held, self->held_bytes);

  cost.disk += (gint64) (self->refuses ? self->unfinished.n_runs : self->n_held) * ROW_DISK;
  cost.memory = (gint64) (hw_unfinished_measure (&self->unfinished) +
                          (guint64) (g_hash_table_size (self->ranking.nodes) +
                                     g_hash_table_size (self->result_ranking.nodes)) *
                            RANK_MEMORY);
  self->log->unfinished_bytes = self->refuses ? self->unfinished.bytes - self->held_bytes : 0;
  recharge (self, self->log->usage.creator, &self->charged, cost);
}

gboolean
hw_group_afford (HwGroup *self, HwCost cost, HwPriority priority, GError **error)
{
  hw_group_charge (self);
  return hw_usage_check (&self->groups->log->usage, self->owner.account, cost, priority, error);
}

gboolean
hw_groups_afford (HwGroups *self, HwCost cost, HwPriority priority, GError **error)
{
  hw_groups_charge (self);
  return hw_usage_check (&self->log->usage, self->log->usage.creator, cost, priority, error);
}

gboolean
hw_groups_check_move_into_memory (HwGroups *self, GError **error)
{
  HwCost cost = { 0 };

  for (guint i = 0; i < self->list->len; i++)
    cost.memory += (gint64) ((const HwGroup *) self->list->pdata[i])->leased_bytes;
  for (guint i = 0; i < self->list->len; i++)
    if (((const HwGroup *) self->list->pdata[i])->leased_bytes > 0 &&
        !hw_group_afford (self->list->pdata[i], cost, HW_PRIORITY_NORMAL, error))
      {
        g_prefix_error (error, "the jobs in flight do not fit into memory: ");
        return FALSE;
      }
  return TRUE;
}

void
hw_groups_expect (HwGroups *self, const HwBusOptions *options)
{
  self->is_leaving_disk = self->is_durable && options->storage == HW_STORAGE_MEMORY;
  for (guint i = 0; i < self->list->len; i++)
    hw_group_charge (self->list->pdata[i]);
}
