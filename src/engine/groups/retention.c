/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/private.h"

/* What happens to unfinished jobs when retention reaches their events. They are copied out of the
 * log while there is room. When there is none, the principal with the most bytes loses first, and
 * of its queues the largest. That divides the room equally among all who need more than their part.
 */

/* Copies may take this fraction of the byte limit of a bus that drops. */
#define ROOM_DIVISOR 4

#define JOBS_PER_TURN 4096

/* The copies of one principal. */
typedef struct
{
  guint64 bytes;
  HwPrincipal *principal; /* borrowed from the events */
  GHashTable *shares;     /* owned: HwJobQueue → HwCopyShare (owned) */
  GTree *by_size;         /* owned: the same, the largest first */
} Owner;

/* The copies of one principal in one queue. */
struct _HwCopyShare
{
  guint64 bytes;
  Owner *owner; /* borrowed */
  GTree *jobs;  /* owned: id → HwJob (borrowed) */
};

/* --- Accounting ------------------------------------------------------------------------------ */

/* Both structs begin with their bytes. */
static int
compare_sizes (gconstpointer a, gconstpointer b)
{
  guint64 first = *(const guint64 *) a;
  guint64 second = *(const guint64 *) b;

  if (first != second)
    return first > second ? -1 : 1;
  return ((guintptr) a > (guintptr) b) - ((guintptr) a < (guintptr) b);
}

static void
resize (GTree *by_size, guint64 *bytes, gint64 change)
{
  g_tree_remove (by_size, bytes);
  *bytes += (guint64) change;
  if (*bytes > 0)
    g_tree_insert (by_size, bytes, bytes);
}

static void
share_free (gpointer data)
{
  HwCopyShare *self = data;

  g_tree_unref (self->jobs);
  g_free (self);
}

static void
owner_free (gpointer data)
{
  Owner *self = data;

  g_hash_table_unref (self->shares);
  g_tree_unref (self->by_size);
  g_free (self);
}

void
hw_copies_init (HwCopies *self)
{
  self->owners = g_hash_table_new_full (NULL, NULL, NULL, owner_free);
  self->by_size = g_tree_new (compare_sizes);
}

void
hw_copies_clear (HwCopies *self)
{
  g_clear_pointer (&self->owners, g_hash_table_unref);
  g_clear_pointer (&self->by_size, g_tree_unref);
}

static void
account (HwCopies *self, HwCopyShare *share, gint64 change)
{
  resize (share->owner->by_size, &share->bytes, change);
  resize (self->by_size, &share->owner->bytes, change);
  self->bytes += (guint64) change;
}

void
hw_copies_charge (HwCopies *self, HwJob *job)
{
  Owner *owner = g_hash_table_lookup (self->owners, job->event->principal);

  if (owner == NULL)
    {
      owner = g_new (Owner, 1);
      *owner =
        (Owner){ 0, job->event->principal, g_hash_table_new_full (NULL, NULL, NULL, share_free),
                 g_tree_new (compare_sizes) };
      g_hash_table_insert (self->owners, owner->principal, owner);
    }
  job->share = g_hash_table_lookup (owner->shares, job->queue);
  if (job->share == NULL)
    {
      job->share = g_new (HwCopyShare, 1);
      *job->share = (HwCopyShare){ 0, owner, hw_id_tree_new () };
      g_hash_table_insert (owner->shares, job->queue, job->share);
    }
  g_tree_insert (job->share->jobs, &job->id, job);
  account (self, job->share, (gint64) hw_event_get_size (job->event));
}

void
hw_copies_refund (HwCopies *self, HwJob *job)
{
  HwCopyShare *share = g_steal_pointer (&job->share);
  Owner *owner = share->owner;

  g_tree_remove (share->jobs, &job->id);
  account (self, share, -(gint64) hw_event_get_size (job->event));
  if (share->bytes == 0)
    g_hash_table_remove (owner->shares, job->queue);
  if (owner->bytes == 0)
    g_hash_table_remove (self->owners, owner->principal);
}

/* --- The room -------------------------------------------------------------------------------- */

/* On a bus that refuses, the backlog quota bounds the copies. */
static guint64
get_room (const HwGroups *self)
{
  const HwBusOptions *options = &self->log->options;

  if (options->when_full == HW_WHEN_FULL_REFUSE)
    return G_MAXUINT64;
  return (self->is_durable ? options->keep_bytes : options->ring_max_bytes) / ROOM_DIVISOR;
}

static guint64
get_bytes (gconstpointer owner_or_share)
{
  return owner_or_share != NULL ? *(const guint64 *) owner_or_share : 0;
}

/* Whether a further copy fits, if necessary at the expense of a larger share. */
static gboolean
has_room (const HwJobQueue *queue, const HwPrincipal *principal, guint64 size)
{
  const HwGroups *groups = queue->group->groups;
  const Owner *owner;

  if (groups->copies.bytes + size <= get_room (groups))
    return TRUE;
  owner = g_hash_table_lookup (groups->copies.owners, principal);
  if (get_bytes (owner) + size < get_bytes (hw_tree_peek (groups->copies.by_size)))
    return TRUE;
  return owner != NULL && get_bytes (g_hash_table_lookup (owner->shares, queue)) + size <
                            get_bytes (hw_tree_peek (owner->by_size));
}

guint64
hw_groups_measure (const HwGroups *self)
{
  return get_room (self) < G_MAXUINT64 ? self->copies.bytes : 0;
}

gboolean
hw_groups_shed (HwGroups *self)
{
  const Owner *owner;
  const HwCopyShare *share;

  if (hw_groups_measure (self) == 0)
    return FALSE;
  owner = hw_tree_peek (self->copies.by_size);
  share = hw_tree_peek (owner->by_size);
  hw_job_lose (hw_tree_peek (share->jobs));
  return TRUE;
}

void
hw_groups_fit_copies (HwGroups *self)
{
  while (self->copies.bytes > get_room (self))
    hw_groups_shed (self);
}

/* --- Evacuation ------------------------------------------------------------------------------ */

static void
evacuate_job (HwJob *job)
{
  HwGroups *groups = job->queue->group->groups;

  if (job->event != NULL && (hw_job_has_lease (job) || has_room (job->queue, job->event->principal,
                                                                 hw_event_get_size (job->event))))
    hw_job_make_copy (job);
  else
    hw_job_lose (job);
  hw_groups_fit_copies (groups);
}

/* Returns: FALSE if the event has to come from the disk first. */
static gboolean
evacuate_first (HwJobQueue *queue)
{
  gboolean is_lost;
  HwEvent *event;
  HwJob *job;

  /* Most jobs of a flood end here, without a read. */
  if (queue->principal != NULL && !has_room (queue, queue->principal, queue->tail.first.size))
    {
      hw_job_queue_pop (queue);
      hw_group_count_lost (queue->group, 1);
      return TRUE;
    }
  event = hw_job_queue_load (queue, &is_lost);
  if (event == NULL)
    return is_lost;
  job = hw_job_new (queue, event->id, event);
  hw_job_queue_pop (queue);
  evacuate_job (job);
  return TRUE;
}

gboolean
hw_group_evacuate (HwGroup *self, guint64 first_id)
{
  for (guint i = 0; i < JOBS_PER_TURN; i++)
    {
      HwJob *job = hw_tree_peek (self->logged);
      HwJobQueue *queue = hw_tree_peek (self->tails);

      if (job != NULL && job->id < first_id)
        evacuate_job (job);
      else if (queue == NULL || queue->tail.first.id >= first_id || !evacuate_first (queue))
        return FALSE;
    }
  return TRUE;
}
