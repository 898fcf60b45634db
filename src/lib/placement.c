/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/placement.h"

#include "lib/error.h"

#include <pthread.h>

#define WAIT_US     G_TIME_SPAN_SECOND
#define RETRY_US    (100 * G_TIME_SPAN_MILLISECOND)
#define LOOKUPS_MAX 16 /* of one client at a time */

/* Counted by references: the subscription, the list `queued` and a lookup have one each. */
struct _HwPlacement
{
  HwLink *link;          /* borrowed; hw_placements_clear() waits for the lookups */
  HwFeedOptions options; /* only what decides about the right to subscribe */

  /* `lock` guards the members below. */
  GList node; /* in `open` while the state says so, and then in `queued` until `gate` opens */
  HwPlacementState state;
  HwBusEnd end;
  gboolean is_subscribing;
  gboolean was_followed; /* a publish has relied on `is_subscribing` */
  gboolean has_lookup;
  gint64 deadline_us;
  GCancellable *gate; /* owned, nullable */
};

/* One lock serves all clients, so that fork() can take it. */
static GMutex lock;
static GCond thread_ended;
static guint n_threads;

/* --- fork() --------------------------------------------------------------------------------- */

/* A lookup takes locks of the link, of GLib and of the loader, which would stay locked in the
 * child. The wait has a limit, because a lookup may be waiting for the thread that forks. */
static void
before_fork (void)
{
  gint64 deadline_us = g_get_monotonic_time () + 2 * WAIT_US;

  g_mutex_lock (&lock);
  while (n_threads > 0 && g_cond_wait_until (&thread_ended, &lock, deadline_us))
    continue;
}

static void
after_fork_in_parent (void)
{
  g_mutex_unlock (&lock);
}

static void
after_fork_in_child (void)
{
  n_threads = 0;
  g_mutex_unlock (&lock);
}

__attribute__ ((constructor)) static void
watch_forks (void)
{
  pthread_atfork (before_fork, after_fork_in_parent, after_fork_in_child);
}

/* --- The queue ------------------------------------------------------------------------------ */

static gpointer look_up (gpointer data);

static void
clear (gpointer data)
{
  HwPlacement *self = data;

  g_free (self->options.bus);
  g_strfreev (self->options.patterns);
  g_strfreev (self->options.types);
  g_clear_object (&self->gate);
}

/* Takes the lock. In a child, the publishes that were waiting and their lookups are gone. */
static HwPlacements *
lock_placements (HwLink *link)
{
  HwPlacements *all = &link->placements;

  g_mutex_lock (&lock);
  if (all->generation == hw_process_get_generation ())
    return all;
  all->generation = hw_process_get_generation ();
  all->n_lookups = all->n_threads = 0;
  for (GList *node; (node = g_queue_pop_head_link (&all->queued)) != NULL;)
    if (((HwPlacement *) node->data)->state == HW_PLACEMENT_QUEUED)
      ((HwPlacement *) node->data)->state = HW_PLACEMENT_MISSED;
  return all;
}

/* One answer serves all subscriptions to the bus that the same publish has queued. */
static gboolean
can_share_lookup (gconstpointer first, gconstpointer second)
{
  const HwPlacement *a = first, *b = second;

  return a->deadline_us == b->deadline_us && g_str_equal (a->options.bus, b->options.bus);
}

/* Starts the lookups that have room, opens the gates that are due, and releases the lock. Gates
 * open in the order of the queue, so a publish has to wait only for the last one. */
static void
unlock_placements (HwPlacements *all)
{
  g_autoptr (GPtrArray) running = g_ptr_array_new ();
  HwPlacement *head;

  for (GList *at = all->queued.head; at != NULL && all->n_lookups < LOOKUPS_MAX; at = at->next)
    {
      HwPlacement *placement = at->data;

      /* A second lookup would only take a place under the subscriber limit of the bus. */
      if (placement->state != HW_PLACEMENT_QUEUED ||
          g_ptr_array_find_with_equal_func (running, placement, can_share_lookup, NULL))
        continue;
      if (placement->has_lookup)
        {
          g_ptr_array_add (running, placement);
          continue;
        }
      if (g_get_monotonic_time () >= placement->deadline_us)
        {
          placement->state = HW_PLACEMENT_MISSED;
          continue;
        }
      placement->has_lookup = TRUE;
      g_ptr_array_add (running, placement);
      all->n_lookups++;
      all->n_threads++;
      n_threads++;
      g_thread_unref (
        hw_process_start_thread ("headway-place", look_up, g_atomic_rc_box_acquire (placement)));
    }
  while ((head = g_queue_peek_head (&all->queued)) != NULL && head->state != HW_PLACEMENT_QUEUED)
    {
      g_queue_pop_head_link (&all->queued);
      g_cancellable_cancel (head->gate);
      g_atomic_rc_box_release_full (head, clear);
    }
  g_atomic_int_set (&all->n_pending, (int) (all->open.length + all->queued.length));
  g_mutex_unlock (&lock);
}

/* The first outcome counts. Precondition: the lock is held. */
static void
settle (HwPlacement *self, HwPlacementState outcome)
{
  if (self->state == HW_PLACEMENT_OPEN)
    g_queue_unlink (&self->link->placements.open, &self->node);
  if (self->state == HW_PLACEMENT_OPEN || self->state == HW_PLACEMENT_QUEUED)
    self->state = outcome;
}

/* --- Lookups -------------------------------------------------------------------------------- */

static gboolean
may_wait (HwPlacement *self, gint64 deadline_us)
{
  return g_get_monotonic_time () < deadline_us && hw_link_check (self->link, NULL) &&
         !g_cancellable_is_cancelled (self->gate);
}

/* Subscribes, because no other call tells the end of a bus to everyone who may read it, and has an
 * epoch for a bus that does not exist yet.
 * Returns: (transfer full): the last feed that was tried. */
static HwFeed *
subscribe (HwPlacement *self, HwPump *pump)
{
  const HwReadCursor cursor = { 0 };

  for (gboolean may_start = TRUE;; may_start = FALSE)
    {
      HwFeed *feed = hw_feed_new (pump, &self->options, &cursor, may_start);
      gint64 retry_us;

      while (!feed->is_over && *feed->epoch == '\0' && may_wait (self, self->deadline_us))
        {
          /* Over HTTP, the epoch of a bus that does not exist yet comes with the first notice. */
          if (feed->is_open && feed->events.length == 0)
            feed->read (feed);
          hw_pump_wait (pump, self->gate, self->deadline_us);
        }
      if (feed->is_open || feed->error == NULL || !hw_failure_is_transient (feed->error))
        return feed;
      retry_us = MAX (RETRY_US, feed->retry_ms * G_TIME_SPAN_MILLISECOND);
      retry_us = MIN (g_get_monotonic_time () + retry_us, self->deadline_us);
      while (may_wait (self, retry_us))
        hw_pump_wait (pump, self->gate, retry_us);
      if (!may_wait (self, self->deadline_us))
        return feed;
      hw_feed_free (feed);
    }
}

/* @end: (nullable): NULL if the lookup has failed. */
static void
end_lookup (HwPlacement *self, const HwBusEnd *end)
{
  HwPlacements *all = lock_placements (self->link);

  for (GList *at = all->queued.head; at != NULL && end != NULL; at = at->next)
    {
      HwPlacement *other = at->data;

      if (other->state == HW_PLACEMENT_QUEUED && can_share_lookup (other, self))
        {
          other->end = *end;
          other->state = HW_PLACEMENT_FOUND;
        }
    }
  settle (self, HW_PLACEMENT_MISSED);
  all->n_lookups--;
  unlock_placements (all);
}

static gpointer
look_up (gpointer data)
{
  HwPlacement *self = data;
  HwPlacements *all = &self->link->placements;
  HwPump *pump = hw_pump_new (self->link, NULL, NULL);
  HwFeed *feed = subscribe (self, pump);
  HwBusEnd end = { .is_awaited = feed->is_awaited, .last_id = feed->last_id };
  gboolean is_found = feed->is_open;

  g_strlcpy (end.epoch, feed->epoch, sizeof end.epoch);
  /* An open feed counts against the subscriber limit. Closing any other may wait for headwayd. */
  if (is_found)
    g_clear_pointer (&feed, hw_feed_free);
  end_lookup (self, is_found ? &end : NULL);
  g_clear_pointer (&feed, hw_feed_free);
  hw_pump_free (pump);
  g_atomic_rc_box_release_full (self, clear);

  g_mutex_lock (&lock);
  all->n_threads--;
  n_threads--;
  g_cond_broadcast (&thread_ended);
  g_mutex_unlock (&lock);
  return NULL;
}

/* --- For publishes -------------------------------------------------------------------------- */

static GCancellable *
queue_open_placements (HwLink *link, gboolean follows_calls)
{
  /* Connecting may start a message bus, which must not inherit the signal mask of a lookup. */
  g_autoptr (GDBusConnection) connection = hw_link_connect (link, NULL, NULL);
  gint64 deadline_us = g_get_monotonic_time () + WAIT_US;
  HwPlacements *all = lock_placements (link);
  GCancellable *gate = NULL;

  for (GList *at = all->open.head, *next; at != NULL; at = next)
    {
      HwPlacement *placement = at->data;

      next = at->next;
      if (follows_calls && placement->is_subscribing)
        {
          placement->was_followed = TRUE;
          continue;
        }
      settle (g_atomic_rc_box_acquire (placement), HW_PLACEMENT_QUEUED);
      placement->deadline_us = deadline_us;
      placement->gate = g_cancellable_new ();
      g_queue_push_tail_link (&all->queued, at);
    }
  if (all->queued.tail != NULL)
    gate = g_object_ref (((HwPlacement *) all->queued.tail->data)->gate);
  unlock_placements (all);
  return gate;
}

GCancellable *
hw_placements_prepare_publish (HwLink *link, gboolean follows_calls)
{
  if (G_LIKELY (g_atomic_int_get (&link->placements.n_pending) == 0))
    return NULL;
  return queue_open_placements (link, follows_calls);
}

void
hw_placements_clear (HwLink *link)
{
  HwPlacements *all = lock_placements (link);

  while (all->n_threads > 0)
    g_cond_wait (&thread_ended, &lock);
  unlock_placements (all);
}

/* --- For subscriptions ---------------------------------------------------------------------- */

HwPlacement *
hw_placement_new (HwLink *link, const HwFeedOptions *options)
{
  HwPlacement *self = g_atomic_rc_box_new0 (HwPlacement);
  HwPlacements *all = lock_placements (link);

  self->link = link;
  self->options = (HwFeedOptions){
    .bus = g_strdup (options->bus),
    .patterns = g_strdupv (options->patterns),
    .types = g_strdupv (options->types),
    .follow = TRUE,
  };
  self->node.data = self;
  g_queue_push_tail_link (&all->open, &self->node);
  unlock_placements (all);
  return self;
}

HwPlacementState
hw_placement_get (HwPlacement *self, HwBusEnd *end)
{
  HwPlacements *all = lock_placements (self->link);
  HwPlacementState state = self->state;

  *end = self->end;
  unlock_placements (all);
  return state;
}

HwPlacementState
hw_placement_finish (HwPlacement *self, HwBusEnd *end)
{
  HwPlacements *all = lock_placements (self->link);

  settle (self, HW_PLACEMENT_UNNEEDED);
  unlock_placements (all);
  return hw_placement_get (self, end);
}

void
hw_placement_set_subscribing (HwPlacement *self, gboolean is_subscribing)
{
  HwPlacements *all = lock_placements (self->link);

  self->is_subscribing = is_subscribing;
  if (!is_subscribing && self->was_followed)
    settle (self, HW_PLACEMENT_MISSED);
  unlock_placements (all);
}

void
hw_placement_free (HwPlacement *self)
{
  HwBusEnd end;

  hw_placement_finish (self, &end);
  g_atomic_rc_box_release_full (self, clear);
}
