/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/queue.h"

#include "engine/groups/costs.h"
#include "engine/groups/held.h"
#include "engine/groups/reports.h"
#include "engine/groups/watches.h"

#include <string.h>

/* Beyond QUEUES_MAX, or when the budget is short, principals or topics share this many further
 * queues. When it is spent, they share a single one. */
#define QUEUES_MAX    65536
#define SHARED_QUEUES 1024

/* A shared queue serves many keys. If the group has at least MIXED_QUEUES_MIN queues, such a queue
 * may hold MIXED_WEIGHT times as many leases as the others while its jobs have different keys. */
#define MIXED_QUEUES_MIN 64
#define MIXED_WEIGHT     4

/* One old job holds down the ack floor. While that keeps this many idle queues, jobs are recorded
 * as finished, which takes far less than their queues. */
#define PINNED_MAX 256

#define LAST_QUEUE       "*all"
#define SHARED_NAME_SIZE 8

/* --- Finding the queue of an event ------------------------------------------------------------ */

/* The members that order a queue change only while it is out of line. */
static void
unschedule (HwJobQueue *self)
{
  for (guint i = 0; i < G_N_ELEMENTS (self->is_ready); i++)
    {
      if (self->is_ready[i])
        g_tree_remove (self->group->queues->ready[i], self);
      self->is_ready[i] = FALSE;
    }
  hw_link_move (&self->link, &self->list, NULL);
}

static void
move_to (HwJobQueue *self, GQueue *list)
{
  unschedule (self);
  hw_link_move (&self->link, &self->list, list);
}

/* In the name of a record, a shared queue has a space in place of its asterisk. */
static gboolean
is_key_of_shared (const char *key)
{
  return *key == ' ' && strlen (key) < SHARED_NAME_SIZE &&
         (g_str_equal (key, " all") ||
          g_ascii_string_to_unsigned (key + 1, 10, 0, SHARED_QUEUES - 1, NULL, NULL));
}

static char *
print_queue (const HwGroupRecord *record)
{
  return g_strdup_printf ("%" G_GUINT64_FORMAT, ((const HwJobQueue *) record)->dispatched_id);
}

/* A topic that looks like such a key gets an asterisk in front. */
static char *
print_key (const HwGroupRecord *record)
{
  const char *name = ((const HwJobQueue *) record)->name;

  return *name == '*' ? g_strconcat (" ", name + 1, NULL)
                      : g_strconcat (is_key_of_shared (name) ? "*" : "", name, NULL);
}

static gboolean
can_afford (HwGroup *group, const char *name, HwPriority priority)
{
  return hw_group_afford (group, HW_COST_QUEUES, 1, strlen (name), priority, NULL);
}

static const char *
get_key (const HwGroup *group, HwOrigin origin)
{
  return group->options.by == HW_BY_TOPIC ? origin.topic : origin.principal->name;
}

/* Version 0.3 has kept a topic like " 17" in the shared queue with that key. */
static const char *
name_shared (const char *key, char name[SHARED_NAME_SIZE])
{
  if (is_key_of_shared (key) && g_ascii_isdigit (key[1]))
    g_snprintf (name, SHARED_NAME_SIZE, "*%s", key + 1);
  else
    g_snprintf (name, SHARED_NAME_SIZE, "*%u", g_str_hash (key) % SHARED_QUEUES);
  return name;
}

/* A key stays with its shared queue for as long as that exists. Otherwise its jobs could overtake
 * each other, and a scan would compare them with the wrong dispatched id. */
HwJobQueue *
hw_job_queue_find (HwGroup *group, HwOrigin origin)
{
  const char *key = get_key (group, origin);
  HwJobQueue *queue = g_hash_table_lookup (group->queues->by_name, key);
  char shared[SHARED_NAME_SIZE];

  if (queue == NULL)
    queue = g_hash_table_lookup (group->queues->by_name, name_shared (key, shared));
  return queue != NULL ? queue : g_hash_table_lookup (group->queues->by_name, LAST_QUEUE);
}

static HwJobQueue *
ensure (HwGroup *group, const char *name)
{
  static const HwGroupRecordKind kind = { "queue", print_queue, print_key };
  HwJobQueue *self = g_hash_table_lookup (group->queues->by_name, name);

  if (self != NULL)
    return self;
  self = g_new (HwJobQueue, 1);
  *self = (HwJobQueue){
    { .kind = &kind }, group, g_strdup (name), .turn = ++group->queues->last_turn, .link.data = self
  };
  group->queues->n_shared += *name == '*';
  hw_group_add_trouble (group, HW_TROUBLE_SHARED_QUEUES, *name == '*', NULL);
  hw_costs_add (group->costs, HW_COST_QUEUES, 1, (gint64) strlen (name));
  g_hash_table_insert (group->queues->by_name, self->name, self);
  hw_job_queue_schedule (self);
  hw_group_touch_record (self->group, &self->record);
  return self;
}

HwJobQueue *
hw_job_queue_choose (HwGroup *group, HwOrigin origin)
{
  HwJobQueue *queue = hw_job_queue_find (group, origin);
  const char *key = get_key (group, origin);
  char shared[SHARED_NAME_SIZE];

  if (queue != NULL)
    return queue;
  name_shared (key, shared);
  if (g_hash_table_size (group->queues->by_name) < QUEUES_MAX &&
      can_afford (group, key, HW_PRIORITY_OPTIONAL))
    return ensure (group, key);
  return ensure (group, can_afford (group, shared, HW_PRIORITY_NORMAL) ? shared : LAST_QUEUE);
}

HwJobQueue *
hw_job_queue_ensure (HwGroup *group, const char *key)
{
  g_autofree char *shared = is_key_of_shared (key) ? g_strconcat ("*", key + 1, NULL) : NULL;

  return ensure (group, shared != NULL ? shared : *key == '*' ? key + 1 : key);
}

void
hw_job_queue_load (HwJobQueue *self, guint64 dispatched_id)
{
  self->dispatched_id = self->unrecorded_id = dispatched_id;
  hw_group_load_record (self->group, &self->record);
}

void
hw_queues_load (HwQueues *self, guint64 ack_floor)
{
  self->ack_floor = ack_floor;
}

static void
remove_queue (HwJobQueue *self)
{
  HwGroup *group = self->group;

  hw_group_delete_record (group, &self->record);
  unschedule (self);
  if (group->queues->longest == self)
    group->queues->longest = NULL;
  g_hash_table_remove (group->queues->by_name, self->name);
  hw_costs_add (group->costs, HW_COST_QUEUES, -1, -(gint64) strlen (self->name));
  group->queues->n_shared -= *self->name == '*';
  g_free (self->name);
  g_free (self);
}

gboolean
hw_group_remove_queue (HwGroup *self)
{
  GQueue *list = self->queues->idle.length > 0 ? &self->queues->idle : &self->queues->pinned;

  if (list->length == 0)
    return FALSE;
  remove_queue (g_queue_peek_head (list));
  return TRUE;
}

gboolean
hw_group_compact (HwGroup *self, guint64 next_id)
{
  HwQueues *queues = self->queues;
  HwJobQueue *queue = hw_tree_peek (queues->backlogs);

  queues->ack_floor = (queue != NULL ? queue->backlog.first.id : next_id) - 1;
  for (guint i = 0; i < HW_SLICE_JOBS; i++)
    {
      queue = g_queue_peek_head (queues->idle.length > 0 ? &queues->idle : &queues->pinned);
      if (queue != NULL && queue->unrecorded_id <= queues->ack_floor)
        remove_queue (queue);
      else if (queue != NULL && queue->list == &queues->idle)
        move_to (queue, &queues->pinned);
      else
        return FALSE;
    }
  return TRUE;
}

/* --- The order of service --------------------------------------------------------------------- */

/* Counting leases, not starts, keeps a queue of slow jobs from occupying all workers. */
int
hw_job_queue_compare (gconstpointer a, gconstpointer b)
{
  const HwJobQueue *first = a;
  const HwJobQueue *second = b;
  guint first_leases = first->n_leases / (first->mixed_id != 0 ? MIXED_WEIGHT : 1);
  guint second_leases = second->n_leases / (second->mixed_id != 0 ? MIXED_WEIGHT : 1);

  if (first_leases != second_leases)
    return first_leases < second_leases ? -1 : 1;
  if (first->turn != second->turn)
    return first->turn < second->turn ? -1 : 1;
  return (first->mixed_id > second->mixed_id) - (first->mixed_id < second->mixed_id);
}

/* Shared queues that simply took turns would drift apart in the log, until each job needs a read of
 * the disk. So while their keys keep changing, they have a common turn, in which the one that is
 * furthest behind goes first. */
void
hw_job_queue_end_turn (HwJobQueue *self, const HwEvent *event)
{
  HwGroup *group = self->group;
  guint hash = !hw_job_queue_is_own (self) && group->options.max_running_per_queue == 0 &&
                   g_hash_table_size (group->queues->by_name) >= MIXED_QUEUES_MIN
                 ? g_str_hash (get_key (group, hw_origin_of_event (event)))
                 : 0;

  unschedule (self);
  self->mixed_id = hash != 0 && hash != self->key_hash ? event->id : 0;
  self->key_hash = hash;
  if (self->mixed_id == 0)
    {
      self->turn = ++group->queues->last_turn;
      return;
    }
  if (group->queues->n_mixed_starts == 0)
    {
      group->queues->mixed_turn = ++group->queues->last_turn;
      group->queues->n_mixed_starts =
        2 * MIN ((guint) g_tree_nnodes (group->queues->ready[FALSE]), SHARED_QUEUES) + 1;
    }
  group->queues->n_mixed_starts--;
  self->turn = group->queues->mixed_turn;
}

void
hw_job_queue_count (HwJobQueue *self, gpointer job, HwJobState state, gboolean is_suspect, int sign)
{
  GTree **tree = &self->waiting[is_suspect];

  unschedule (self);
  self->n_jobs += sign;
  self->n_retrying += state == HW_JOB_RETRYING ? sign : 0;
  self->n_leases += state == HW_JOB_IN_FLIGHT || state == HW_JOB_ACKED_LATE ? sign : 0;
  if (state != HW_JOB_WAITING)
    return;
  if (*tree == NULL)
    *tree = hw_id_tree_new (NULL);
  hw_tree_set (*tree, job, job, sign > 0);
  if (g_tree_nnodes (*tree) == 0)
    g_clear_pointer (tree, g_tree_unref);
}

void
hw_job_queue_schedule (HwJobQueue *self)
{
  HwGroup *group = self->group;
  const guint64 *first = hw_tree_peek (self->waiting[FALSE]);
  const guint64 *suspect = hw_tree_peek (self->waiting[TRUE]);
  gboolean is_ordered = group->options.is_ordered;

  if (self->name == NULL)
    return;
  unschedule (self);
  if (!is_ordered || self->n_leases + self->n_retrying == 0)
    {
      self->is_ready[TRUE] = suspect != NULL && (!is_ordered || first == NULL || *suspect < *first);
      self->is_ready[FALSE] =
        (first != NULL || self->backlog.length > 0) && !(is_ordered && self->is_ready[TRUE]);
    }
  for (guint i = 0; i < G_N_ELEMENTS (self->is_ready); i++)
    if (self->is_ready[i])
      g_tree_insert (group->queues->ready[i], self, self);
  if (self->n_jobs == 0 && self->backlog.length == 0)
    move_to (self, &group->queues->idle);
  if (group->n_takes > 0)
    hw_groups_wake (group->groups);
}

void
hw_job_queue_yield (HwJobQueue *self)
{
  if (self->list == &self->group->queues->parked)
    return;
  unschedule (self);
  self->turn = ++self->group->queues->last_turn;
  hw_job_queue_schedule (self);
}

void
hw_job_queue_park (HwJobQueue *self)
{
  move_to (self, &self->group->queues->parked);
}

/* --- The backlog ------------------------------------------------------------------------------ */

/* A dead letter may have outlived the queue whose dispatched id had covered it. */
void
hw_job_queue_note_end (HwJobQueue *self, guint64 id, HwJobEnd end)
{
  const HwQueues *queues = self->group->queues;
  HwNeed need = HW_NEED_NONE;

  if (end == HW_END_CANCELLED || id > MAX (self->dispatched_id, queues->ack_floor))
    need = HW_NEED_REQUIRED;
  else if (queues->pinned.length >= PINNED_MAX && id > queues->ack_floor &&
           self->unrecorded_id <= queues->ack_floor)
    need = HW_NEED_WANTED;
  if (!hw_group_record_end (self->group, id, end, need))
    self->unrecorded_id = MAX (self->unrecorded_id, id);
}

void
hw_job_queue_push (HwJobQueue *self, const HwEvent *event)
{
  HwGroup *group = self->group;

  hw_backlog_push (&self->backlog, (HwBacklogEntry){ event->id, hw_event_get_size (event),
                                                     hw_event_get_timestamp (event) / 1000 });
  hw_groups_ref_event (group->groups, event);
  hw_group_add_count (group, HW_JOB_IN_BACKLOG, 1);
  hw_costs_add (group->costs, HW_COST_BACKLOG, 1, 0);
  if (group->queues->longest == NULL ||
      self->backlog.length > group->queues->longest->backlog.length)
    group->queues->longest = self;
  if (self->backlog.length > 1)
    return;
  g_tree_insert (group->queues->backlogs, &self->backlog.first.id, self);
  hw_job_queue_schedule (self);
}

/* Pops the first entry of @backlog, which is or was that of @self, if its job has ended. */
static gboolean
skip_cancelled (HwJobQueue *self, HwBacklog *backlog)
{
  HwGroup *group = self->group;

  if (self->n_skipped == 0 || hw_finished_get (group->finished, backlog->first.id) == HW_END_NONE)
    return FALSE;
  hw_finished_pin (group->finished, backlog->first.id, -1);
  self->n_skipped--;
  hw_costs_add (group->costs, HW_COST_BACKLOG, -1, 0);
  hw_backlog_pop (backlog);
  return TRUE;
}

void
hw_job_queue_pop (HwJobQueue *self)
{
  self->dispatched_id = self->backlog.first.id;
  g_tree_remove (self->group->queues->backlogs, &self->dispatched_id);
  hw_backlog_pop (&self->backlog);
  while (skip_cancelled (self, &self->backlog))
    continue;
  hw_group_add_count (self->group, HW_JOB_IN_BACKLOG, -1);
  hw_costs_add (self->group->costs, HW_COST_BACKLOG, -1, 0);
  hw_group_touch_record (self->group, &self->record);
  if (self->backlog.length > 0)
    g_tree_insert (self->group->queues->backlogs, &self->backlog.first.id, self);
  else
    hw_job_queue_schedule (self);
}

void
hw_job_queue_drop (HwJobQueue *self, gboolean is_lost)
{
  hw_job_queue_pop (self);
  hw_groups_unref_event (self->group->groups, self->dispatched_id);
  if (!is_lost)
    return;
  hw_group_add_count (self->group, HW_JOB_LOST, 1);
  hw_job_queue_note_end (self, self->dispatched_id, HW_END_LOST);
  hw_group_notify (self->group, self->dispatched_id, HW_STATUS_UNKNOWN);
}

/* The first entry stays, and so does the key of `backlogs` that points to it. */
static void
compact_backlog (HwJobQueue *self)
{
  HwBacklog old = self->backlog;

  self->backlog = (HwBacklog){ 0 };
  while (old.length > 0)
    if (!skip_cancelled (self, &old))
      {
        hw_backlog_push (&self->backlog, old.first);
        hw_backlog_pop (&old);
      }
}

/* A backlog cannot lose an entry in its middle, so such an entry is skipped later. */
void
hw_job_queue_end (HwJobQueue *self, guint64 id, HwJobEnd end)
{
  HwGroup *group = self->group;

  hw_job_queue_note_end (self, id, end);
  if (id == self->backlog.first.id)
    hw_job_queue_drop (self, FALSE);
  else
    {
      hw_finished_pin (group->finished, id, 1);
      self->n_skipped++;
      hw_group_add_count (group, HW_JOB_IN_BACKLOG, -1);
      hw_groups_unref_event (group->groups, id);
      if (self->n_skipped > self->backlog.length / 2)
        compact_backlog (self);
    }
  hw_group_add_count (group, end == HW_END_DONE ? HW_JOB_DONE : HW_JOB_CANCELLED, 1);
  hw_group_notify (group, id, hw_job_end_get_status (end));
}

void
hw_job_queue_cancel (HwJobQueue *self, guint64 id, const char *topic)
{
  HwOrigin origin = { hw_unfinished_next (&self->group->groups->unfinished, id).principal, topic };

  hw_group_report (self->group, &(HwJobFacts){ id, origin }, HW_REPORT_CANCELLED, NULL);
  hw_job_queue_end (self, id, HW_END_CANCELLED);
}
