/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/poller.h"

#include "base/error.h"

#include <errno.h>
#include <sys/epoll.h>
#include <unistd.h>

/* A dispatch takes at most so many ready sockets. The others come first in the next one. */
#define READY_MAX 64

typedef struct
{
  GSource source;
  guint n_polled;
  guint n_sockets;
  GQueue due;   /* HwPolled (borrowed), in turn */
  GTree *timed; /* owned: HwPolled (borrowed), by `due_us` */
  guint64 n_dispatches;
  int epoll_fd; /* owned; -1 without sockets */
  gpointer tag; /* of `epoll_fd`, nullable */
} Poller;

/* Belongs to the default main context, and exists while something is polled. */
static Poller *poller;

/* --- Turns ----------------------------------------------------------------------------------- */

static void
enqueue (HwPolled *self)
{
  if (self->link.data != NULL)
    return;
  self->link.data = self;
  g_queue_push_tail_link (&poller->due, &self->link);
}

static void
dequeue (HwPolled *self)
{
  if (g_steal_pointer (&self->link.data) != NULL)
    g_queue_unlink (&poller->due, &self->link);
}

static int
compare_due (gconstpointer a, gconstpointer b)
{
  const HwPolled *first = a, *second = b;

  if (first->due_us != second->due_us)
    return first->due_us < second->due_us ? -1 : 1;
  return (first > second) - (first < second);
}

void
hw_polled_set_due (HwPolled *self, gint64 due_us)
{
  if (self->due_us > 0)
    g_tree_remove (poller->timed, self);
  self->due_us = MAX (due_us, 0);
  if (due_us > 0)
    g_tree_insert (poller->timed, self, self);
  if (due_us == 0)
    enqueue (self);
  else
    dequeue (self);
}

/* Returns: the milliseconds until the next one is due, or -1. */
static int
enqueue_timed (Poller *self)
{
  GTreeNode *first;

  while ((first = g_tree_node_first (self->timed)) != NULL)
    {
      HwPolled *polled = g_tree_node_key (first);
      gint64 left_us = polled->due_us - g_source_get_time (&self->source);

      if (left_us > 0)
        return (int) MIN ((left_us + 999) / 1000, G_MAXINT);
      hw_polled_set_due (polled, 0);
    }
  return -1;
}

static gboolean
control (HwPolled *self, int operation, GIOCondition condition)
{
  /* epoll always reports a closed socket. EPOLLET lets it do that only once. */
  struct epoll_event event = { .events = condition == 0 ? EPOLLET : 0, .data.ptr = self };

  event.events |= (condition & G_IO_IN) != 0 ? EPOLLIN : 0;
  event.events |= (condition & G_IO_OUT) != 0 ? EPOLLOUT : 0;
  self->watched = self->registered = condition;
  return epoll_ctl (poller->epoll_fd, operation, self->fd, &event) == 0;
}

static void
enqueue_ready (Poller *self)
{
  struct epoll_event events[READY_MAX];
  int n = epoll_wait (self->epoll_fd, events, READY_MAX, 0);

  for (int i = 0; i < n; i++)
    {
      HwPolled *polled = events[i].data.ptr;

      /* If the socket is ready for what is still watched, the next dispatch learns of it. */
      if (polled->registered != polled->watched)
        {
          control (polled, EPOLL_CTL_MOD, polled->watched);
          continue;
        }
      polled->is_ready = TRUE;
      enqueue (polled);
    }
}

static gboolean
prepare (GSource *source, int *timeout)
{
  Poller *self = (Poller *) source;

  *timeout = enqueue_timed (self);
  return self->due.length > 0;
}

static void
run_due (Poller *self)
{
  guint64 number = ++self->n_dispatches;
  HwPolled *polled;

  while ((polled = g_queue_peek_head (&self->due)) != NULL && polled->last_dispatch != number)
    {
      polled->last_dispatch = number;
      dequeue (polled);
      polled->take_turn (polled->data);
    }
}

static gboolean
dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  Poller *self = (Poller *) source;

  if (self->tag != NULL && g_source_query_unix_fd (source, self->tag) != 0)
    enqueue_ready (self);
  run_due (self);
  return G_SOURCE_CONTINUE;
}

void
hw_poller_run_due (void)
{
  /* A turn may clear the last HwPolled. */
  g_autoptr (GSource) source = poller != NULL ? g_source_ref (&poller->source) : NULL;

  if (source != NULL)
    run_due ((Poller *) source);
}

/* --- Sockets --------------------------------------------------------------------------------- */

gboolean
hw_polled_set_socket (HwPolled *self, int fd, GError **error)
{
  if (poller->epoll_fd < 0 && (poller->epoll_fd = epoll_create1 (EPOLL_CLOEXEC)) >= 0)
    poller->tag = g_source_add_unix_fd (&poller->source, poller->epoll_fd, G_IO_IN);
  self->fd = fd;
  poller->n_sockets++;
  if (poller->epoll_fd >= 0 && control (self, EPOLL_CTL_ADD, G_IO_IN))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE, "cannot watch a socket: %s",
               g_strerror (errno));
  return FALSE;
}

static void
remove_socket (HwPolled *self)
{
  control (self, EPOLL_CTL_DEL, 0);
  if (--poller->n_sockets > 0 || poller->epoll_fd < 0)
    return;
  g_source_remove_unix_fd (&poller->source, g_steal_pointer (&poller->tag));
  close (g_steal_fd (&poller->epoll_fd));
}

/* A client that waits for an answer seldom sends anything, so epoll is told of a pause in reading
 * only when something does arrive. That saves two system calls for each request. */
void
hw_polled_watch (HwPolled *self, GIOCondition condition)
{
  if (condition == self->registered || (condition == 0 && self->registered == G_IO_IN))
    self->watched = condition;
  else
    control (self, EPOLL_CTL_MOD, condition);
}

gboolean
hw_polled_take_readable (HwPolled *self)
{
  gboolean was_ready = self->is_ready;

  self->is_ready = FALSE;
  return was_ready || (self->watched & G_IO_IN) == 0;
}

/* --- Construction ---------------------------------------------------------------------------- */

static Poller *
poller_new (void)
{
  static GSourceFuncs funcs = { .prepare = prepare, .dispatch = dispatch };
  Poller *self = (Poller *) g_source_new (&funcs, sizeof (Poller));

  self->timed = g_tree_new (compare_due);
  self->epoll_fd = -1;
  g_source_set_static_name (&self->source, "headway-poller");
  /* Without this, GLib takes the descriptor out of the loop for each dispatch. */
  g_source_set_can_recurse (&self->source, TRUE);
  g_source_attach (&self->source, NULL);
  return self;
}

static void
poller_free (Poller *self)
{
  g_tree_unref (self->timed);
  g_source_destroy (&self->source);
  g_source_unref (&self->source);
}

void
hw_polled_init (HwPolled *self, void (*take_turn) (gpointer data), gpointer data)
{
  if (poller == NULL)
    poller = poller_new ();
  poller->n_polled++;
  *self = (HwPolled){ .take_turn = take_turn, .data = data, .fd = -1 };
}

void
hw_polled_clear (HwPolled *self)
{
  hw_polled_set_due (self, -1);
  if (self->fd >= 0)
    remove_socket (self);
  if (--poller->n_polled == 0)
    g_clear_pointer (&poller, poller_free);
}
