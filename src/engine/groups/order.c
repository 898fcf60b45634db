/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/order.h"

/* A shared queue serves many principals or topics. If the group has at least MIXED_QUEUES_MIN
 * queues, a shared queue may therefore hold MIXED_WEIGHT times as many leases as other queues, for
 * as long as its consecutive jobs have different keys. */
#define MIXED_QUEUES_MIN 64
#define MIXED_WEIGHT     4

/* After this many consecutive starts that overtake a less urgent job, one start ignores
 * priorities. */
#define PASSING_STARTS_MAX 8

/* --- Within a queue --------------------------------------------------------------------------- */

static int
compare_jobs (gconstpointer a, gconstpointer b)
{
  const HwJobFacts *first = a;
  const HwJobFacts *second = b;

  if (first->priority != second->priority)
    return second->priority - first->priority;
  return (first->id > second->id) - (first->id < second->id);
}

/* @tree: (nullable). Returns: (nullable): its most urgent job, or with @is_by_age its oldest. */
static HwJobFacts *
peek_waiting (GTree *tree, gboolean is_by_age)
{
  HwJobFacts *best = hw_tree_peek (tree);

  for (HwJobFacts *at = is_by_age ? best : NULL; at != NULL;)
    {
      GTreeNode *node = g_tree_lower_bound (tree, &(HwJobFacts){ .priority = at->priority - 1 });

      at = node != NULL ? g_tree_node_value (node) : NULL;
      best = at != NULL && at->id < best->id ? at : best;
    }
  return best;
}

static int
get_priority (HwNextJob next)
{
  g_assert (next.job != NULL || next.level != NULL);
  return next.job != NULL ? next.job->priority : next.level->priority;
}

/* Whether the postponed job @due starts before @other. Postponed jobs can become due in large
 * numbers and again and again, which would starve the other jobs. They therefore get at most every
 * second start, and also at most every second one of the starts that ignore priorities. */
static gboolean
is_turn_of_due (const HwJobQueue *self, const HwJobFacts *due, HwNextJob other, gboolean is_by_age)
{
  if (other.job == NULL && other.level == NULL)
    return TRUE;
  if (self->took_due || !is_by_age)
    return !self->took_due && due->priority >= get_priority (other);
  return !self->took_due_by_age &&
         due->id < (other.job != NULL ? other.job->id : other.level->backlog.first.id);
}

static HwNextJob
find_next (const HwJobQueue *self, gboolean is_by_age)
{
  HwNextJob next = { peek_waiting (self->waiting[HW_WAIT_PLAIN], is_by_age),
                     is_by_age ? hw_job_queue_find_oldest (self) : self->levels };
  HwJobFacts *due = peek_waiting (self->waiting[HW_WAIT_DUE], is_by_age);

  if (next.job != NULL && next.level != NULL &&
      (is_by_age ? next.level->backlog.first.id < next.job->id
                 : next.level->priority > next.job->priority))
    next.job = NULL;
  if (due != NULL && is_turn_of_due (self, due, next, is_by_age))
    next.job = due;
  return next.job != NULL ? (HwNextJob){ next.job } : next;
}

/* Returns: the lowest priority among the waiting jobs of the queue, or HW_JOB_PRIORITY_MAX if it
 * has none. */
static int
find_lowest (const HwJobQueue *self)
{
  int lowest = HW_JOB_PRIORITY_MAX;

  for (const HwJobLevel *at = self->levels; at != NULL; at = at->next)
    lowest = at->priority;
  for (guint i = 0; i < HW_N_WAITS; i++)
    if (self->waiting[i] != NULL)
      lowest =
        MIN (lowest,
             ((HwJobFacts *) g_tree_node_value (g_tree_node_last (self->waiting[i])))->priority);
  return lowest;
}

static gboolean
ignores_priorities (const HwGroup *group)
{
  return group->queues->n_passing_starts >= PASSING_STARTS_MAX;
}

HwNextJob
hw_order_peek_job (const HwJobQueue *queue, gboolean is_suspect)
{
  gboolean is_by_age = ignores_priorities (queue->group);

  return is_suspect ? (HwNextJob){ peek_waiting (queue->waiting[HW_WAIT_SUSPECT], is_by_age) }
                    : find_next (queue, is_by_age);
}

/* --- Among queues ----------------------------------------------------------------------------- */

/* Counting leases, not starts, keeps a queue of slow jobs from occupying all workers. */
static int
compare_turns (const HwJobQueue *first, const HwJobQueue *second)
{
  guint first_leases = first->n_leases / (first->mixed_id != 0 ? MIXED_WEIGHT : 1);
  guint second_leases = second->n_leases / (second->mixed_id != 0 ? MIXED_WEIGHT : 1);

  if (first_leases != second_leases)
    return first_leases < second_leases ? -1 : 1;
  if (first->turn != second->turn)
    return first->turn < second->turn ? -1 : 1;
  return (first->mixed_id > second->mixed_id) - (first->mixed_id < second->mixed_id);
}

static int
compare_queues (gconstpointer a, gconstpointer b, gpointer is_suspect)
{
  const HwJobQueue *first = a;
  const HwJobQueue *second = b;
  int order = second->rank[is_suspect != NULL] - first->rank[is_suspect != NULL];

  return order != 0 ? order : compare_turns (first, second);
}

GTree *
hw_order_new_tree (gboolean is_suspect)
{
  return g_tree_new_with_data (compare_queues, GINT_TO_POINTER (is_suspect));
}

/* Returns: (nullable): the first ready queue with a lower rank than @self. */
static HwJobQueue *
find_next_rank (const HwJobQueue *self, gboolean is_suspect)
{
  HwJobQueue first = { 0 };
  GTreeNode *node;

  first.rank[is_suspect] = (gint8) (self->rank[is_suspect] - 1);
  node = g_tree_lower_bound (self->group->queues->ready[is_suspect], &first);
  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* The first queue of each rank has the fewest leases in that rank. If it is at
 * `max-running-per-queue`, all queues of the rank are, and the search goes on with the next
 * rank. */
HwJobQueue *
hw_order_peek (const HwGroup *group, gboolean is_suspect)
{
  HwJobQueue *best = hw_tree_peek (group->queues->ready[is_suspect]);
  guint limit = group->options.max_running_per_queue;

  for (HwJobQueue *at = best; at != NULL; at = find_next_rank (at, is_suspect))
    {
      if (!ignores_priorities (group) && (limit == 0 || at->n_leases < limit))
        return at;
      best = compare_turns (at, best) < 0 ? at : best;
    }
  return best;
}

gboolean
hw_order_prefers_suspect (const HwJobQueue *suspect, const HwJobQueue *other)
{
  const HwGroup *group = suspect->group;
  guint limit = group->options.max_running_per_queue;
  int order = 0;

  if ((suspect == other || group->options.by == HW_BY_TOPIC) && !ignores_priorities (group) &&
      (limit == 0 || MAX (suspect->n_leases, other->n_leases) < limit))
    order = get_priority (hw_order_peek_job (suspect, TRUE)) -
            get_priority (hw_order_peek_job (other, FALSE));
  return order != 0 ? order > 0 : compare_turns (other, suspect) >= 0;
}

/* --- Changes ---------------------------------------------------------------------------------- */

static void
count_lowest (const HwJobQueue *self, int sign)
{
  if (self->group->options.by == HW_BY_TOPIC && (self->is_ready[FALSE] || self->is_ready[TRUE]))
    self->group->queues->n_by_lowest[self->lowest + HW_JOB_PRIORITY_MAX] += sign;
}

/* Removes the queue from the ready trees and from its list. The members that the trees sort by may
 * change only after this. */
static void
unschedule (HwJobQueue *self)
{
  count_lowest (self, -1);
  for (guint i = 0; i < G_N_ELEMENTS (self->is_ready); i++)
    {
      if (self->is_ready[i])
        g_tree_remove (self->group->queues->ready[i], self);
      self->is_ready[i] = FALSE;
    }
  hw_link_move (&self->link, &self->list, NULL);
}

void
hw_job_queue_move (HwJobQueue *self, GQueue *list)
{
  unschedule (self);
  hw_link_move (&self->link, &self->list, list);
}

static void
count_start (HwGroup *group, int priority)
{
  HwQueues *queues = group->queues;
  guint n_passed = 0;

  for (int i = 0; i < priority + HW_JOB_PRIORITY_MAX; i++)
    n_passed += queues->n_by_lowest[i];
  queues->n_passing_starts =
    n_passed > 0 && !ignores_priorities (group) ? queues->n_passing_starts + 1 : 0;
}

/* If shared queues simply took turns, their positions in the log would drift apart until each job
 * needed a disk read of its own. So the shared queues whose consecutive jobs have different keys
 * get one common turn, in which the queue that is furthest behind in the log goes first. */
void
hw_job_queue_end_turn (HwJobQueue *self, const HwJobFacts *job, const HwEvent *event)
{
  HwGroup *group = self->group;
  char buffer[HW_TOPIC_MAX + 1];
  guint hash = !hw_job_queue_is_own (self) && group->options.max_running_per_queue == 0 &&
                   g_hash_table_size (group->queues->by_name) >= MIXED_QUEUES_MIN
                 ? g_str_hash (hw_job_queue_get_key (group, hw_origin_of_event (event), buffer))
                 : 0;

  if (ignores_priorities (group))
    self->took_due_by_age = job->is_postponed;
  if (group->options.by == HW_BY_TOPIC)
    count_start (group, job->priority);
  unschedule (self);
  self->took_due = job->is_postponed;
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
        2 * MIN ((guint) g_tree_nnodes (group->queues->ready[FALSE]), HW_SHARED_QUEUES) + 1;
    }
  group->queues->n_mixed_starts--;
  self->turn = group->queues->mixed_turn;
}

static HwWaitKind
get_wait_kind (const HwJobQueue *self, const HwJobFacts *job, gboolean is_suspect)
{
  if (is_suspect)
    return HW_WAIT_SUSPECT;
  if (job->is_postponed && !self->group->options.is_ordered)
    return HW_WAIT_DUE;
  return HW_WAIT_PLAIN;
}

void
hw_job_queue_count (
  HwJobQueue *self, HwJobFacts *job, HwJobState state, gboolean is_suspect, int sign)
{
  GTree **tree = &self->waiting[get_wait_kind (self, job, is_suspect)];

  unschedule (self);
  self->n_jobs += sign;
  self->n_retrying += state == HW_JOB_RETRYING ? sign : 0;
  self->n_leases += state == HW_JOB_IN_FLIGHT || state == HW_JOB_ACKED_LATE ? sign : 0;
  if (state != HW_JOB_WAITING)
    return;
  if (*tree == NULL)
    *tree = g_tree_new (compare_jobs);
  hw_tree_set (*tree, job, job, sign > 0);
  if (g_tree_nnodes (*tree) == 0)
    g_clear_pointer (tree, g_tree_unref);
}

void
hw_job_queue_schedule (HwJobQueue *self)
{
  HwGroup *group = self->group;
  const HwJobFacts *first = hw_tree_peek (self->waiting[HW_WAIT_PLAIN]);
  const HwJobFacts *suspect = hw_tree_peek (self->waiting[HW_WAIT_SUSPECT]);
  gboolean is_ordered = group->options.is_ordered;

  if (self->name == NULL)
    return;
  unschedule (self);
  if (!is_ordered || self->n_leases + self->n_retrying == 0)
    {
      self->is_ready[TRUE] =
        suspect != NULL && (!is_ordered || first == NULL || suspect->id < first->id);
      self->is_ready[FALSE] =
        (first != NULL || self->levels != NULL || self->waiting[HW_WAIT_DUE] != NULL) &&
        !(is_ordered && self->is_ready[TRUE]);
    }
  if (group->options.by == HW_BY_TOPIC)
    {
      self->rank[FALSE] =
        (gint8) (self->is_ready[FALSE] ? get_priority (find_next (self, FALSE)) : 0);
      self->rank[TRUE] = (gint8) (suspect != NULL ? suspect->priority : 0);
      self->lowest = (gint8) find_lowest (self);
      count_lowest (self, 1);
    }
  for (guint i = 0; i < G_N_ELEMENTS (self->is_ready); i++)
    if (self->is_ready[i])
      g_tree_insert (group->queues->ready[i], self, self);
  if (self->n_jobs == 0 && self->levels == NULL)
    hw_job_queue_move (self, &group->queues->idle);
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
