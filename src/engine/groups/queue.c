/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/private.h"

/* Beyond QUEUES_MAX, principals or topics share this many further queues. */
#define QUEUES_MAX    65536
#define SHARED_QUEUES 1024

/* The name of a shared queue begins with a space, which no topic or principal has. */
typedef char SharedName[8];

static int
compare_ids (gconstpointer a, gconstpointer b)
{
  guint64 first = *(const guint64 *) a;
  guint64 second = *(const guint64 *) b;

  return (first > second) - (first < second);
}

GTree *
hw_id_tree_new (void)
{
  return g_tree_new (compare_ids);
}

gpointer
hw_tree_peek (GTree *tree)
{
  GTreeNode *node = g_tree_node_first (tree);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* --- Finding the queue of an event ----------------------------------------------------------- */

static const char *
get_key (const HwGroup *group, const HwEvent *event)
{
  return group->options.by == HW_BY_TOPIC ? hw_event_get_topic (event) : event->principal->name;
}

static const char *
name_shared_queue (const char *key, SharedName name)
{
  g_snprintf (name, sizeof (SharedName), " %u", g_str_hash (key) % SHARED_QUEUES);
  return name;
}

/* A key stays with its shared queue for as long as that exists. Otherwise its jobs could overtake
 * each other, and a scan would compare them with the wrong mark. */
HwJobQueue *
hw_job_queue_find (const HwGroup *group, const HwEvent *event)
{
  const char *key = get_key (group, event);
  HwJobQueue *queue = g_hash_table_lookup (group->queues, key);
  SharedName name;

  return queue != NULL ? queue : g_hash_table_lookup (group->queues, name_shared_queue (key, name));
}

HwJobQueue *
hw_job_queue_choose (HwGroup *group, const HwEvent *event)
{
  HwJobQueue *queue = hw_job_queue_find (group, event);
  const char *key = get_key (group, event);
  SharedName name;

  if (queue != NULL)
    return queue;
  if (g_hash_table_size (group->queues) >= QUEUES_MAX)
    key = name_shared_queue (key, name);
  return hw_job_queue_ensure (group, key);
}

HwJobQueue *
hw_job_queue_ensure (HwGroup *group, const char *name)
{
  HwJobQueue *self = g_hash_table_lookup (group->queues, name);

  if (self != NULL)
    return self;
  self = g_new (HwJobQueue, 1);
  *self = (HwJobQueue){
    .group = group,
    .name = g_strdup (name),
    .waiting = hw_id_tree_new (),
    .turn = ++group->last_turn,
  };
  g_hash_table_insert (group->queues, self->name, self);
  hw_job_queue_schedule (self);
  hw_job_queue_touch (self);
  return self;
}

void
hw_job_queue_free (gpointer data)
{
  HwJobQueue *self = data;

  hw_job_queue_unschedule (self);
  if (self->dirty_link.data != NULL)
    g_queue_unlink (&self->group->dirty_queues, &self->dirty_link);
  hw_backlog_clear (&self->tail);
  g_clear_pointer (&self->principal, hw_principal_unref);
  g_tree_unref (self->waiting);
  g_free (self->name);
  g_free (self);
}

/* --- The order of service -------------------------------------------------------------------- */

/* Counting leases, not starts, keeps a queue of slow jobs from occupying all workers. */
int
hw_job_queue_compare (gconstpointer a, gconstpointer b)
{
  const HwJobQueue *first = a;
  const HwJobQueue *second = b;

  if (first->n_leases != second->n_leases)
    return first->n_leases < second->n_leases ? -1 : 1;
  return compare_ids (&first->turn, &second->turn);
}

void
hw_job_queue_unschedule (HwJobQueue *self)
{
  if (self->is_ready)
    g_tree_remove (self->group->ready, self);
  self->is_ready = FALSE;
  if (g_steal_pointer (&self->idle_link.data) != NULL)
    g_queue_unlink (&self->group->idle, &self->idle_link);
}

void
hw_job_queue_schedule (HwJobQueue *self)
{
  HwGroup *group = self->group;
  gboolean is_held_up = group->options.is_ordered && self->n_leases + self->n_retrying > 0;

  self->is_ready = !is_held_up && (self->tail.length > 0 || g_tree_nnodes (self->waiting) > 0);
  if (self->is_ready)
    g_tree_insert (group->ready, self, self);
  else if (self->n_jobs == 0 && self->tail.length == 0)
    {
      self->idle_link.data = self;
      g_queue_push_tail_link (&group->idle, &self->idle_link);
    }
  if (group->takes.length > 0)
    hw_groups_wake (group->groups);
}

/* --- The tail -------------------------------------------------------------------------------- */

void
hw_job_queue_push (HwJobQueue *self, const HwEvent *event)
{
  hw_backlog_push (&self->tail, (HwBacklogEntry){ event->id, hw_event_get_size (event),
                                                  hw_event_get_timestamp (event) / 1000 });
  self->group->n_in_tails++;
  if (self->tail.length == 1 || self->principal != event->principal)
    g_clear_pointer (&self->principal, hw_principal_unref);
  if (self->tail.length > 1)
    return;
  self->principal = hw_principal_ref (event->principal);
  g_tree_insert (self->group->tails, &self->tail.first.id, self);
  hw_job_queue_unschedule (self);
  hw_job_queue_schedule (self);
}

void
hw_job_queue_pop (HwJobQueue *self)
{
  self->mark = self->tail.first.id;
  g_tree_remove (self->group->tails, &self->mark);
  hw_backlog_pop (&self->tail);
  self->group->n_in_tails--;
  hw_job_queue_touch (self);
  if (self->tail.length > 0)
    {
      g_tree_insert (self->group->tails, &self->tail.first.id, self);
      return;
    }
  hw_job_queue_unschedule (self);
  hw_job_queue_schedule (self);
}

HwEvent *
hw_job_queue_load (HwJobQueue *self, gboolean *is_lost)
{
  HwGroup *group = self->group;
  HwEvent *event = hw_log_cache_get (&group->cache, self->tail.first.id,
                                     (guint) g_tree_nnodes (group->tails), is_lost);

  group->has_used_cache = TRUE;
  if (*is_lost)
    {
      hw_job_queue_pop (self);
      hw_group_count_lost (group, 1);
      hw_quota_recount (group->groups);
    }
  return event;
}
