/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/pump.h"

/* A driver looks again after so long while another thread is in the pump. */
#define OCCUPIED_MS 10

/* Counted by references, because a driver in another thread may outlive hw_pump_free(). */
struct _HwPump
{
  HwLink *link;          /* borrowed, outlives hw_pump_free() */
  GMainContext *context; /* owned */
  GRecMutex lock;
  GWeakRef owner;
  HwPumpFunc func;
  GMutex drivers_lock;
  GSList *drivers;        /* Driver (owned), one for each context of the application */
  GSource *closed_source; /* owned */
  GObject *session;       /* owned, nullable */
  gint64 used_us[2];      /* when each connection of the session last got a request */
  guint n_operations;
  int generation;
};

HwPump *
hw_pump_new (HwLink *link, gpointer owner, HwPumpFunc func)
{
  HwPump *self = g_atomic_rc_box_new0 (HwPump);

  self->link = link;
  /* Only a driver needs this flag, with which each new source costs two system calls. */
  self->context = g_main_context_new_with_flags (
    owner != NULL ? G_MAIN_CONTEXT_FLAGS_OWNERLESS_POLLING : G_MAIN_CONTEXT_FLAGS_NONE);
  self->func = func;
  self->generation = hw_process_get_generation ();
  g_mutex_init (&self->drivers_lock);
  g_rec_mutex_init (&self->lock);
  g_weak_ref_init (&self->owner, owner);
  self->closed_source = hw_pump_watch (self, link->closed, NULL, NULL);
  return self;
}

static void
clear (gpointer data)
{
  HwPump *self = data;

  g_main_context_unref (self->context);
  g_weak_ref_clear (&self->owner);
  g_mutex_clear (&self->drivers_lock);
  g_rec_mutex_clear (&self->lock);
}

static void
drain (HwPump *self)
{
  while (g_main_context_iteration (self->context, self->n_operations > 0) || self->n_operations > 0)
    continue;
}

void
hw_pump_free (HwPump *self)
{
  hw_pump_detach (self);
  if (hw_pump_is_inherited (self))
    return;
  hw_pump_enter (self);
  hw_source_clear (&self->closed_source);
  drain (self);
  g_clear_object (&self->session);
  drain (self);
  hw_pump_leave (self);
  g_atomic_rc_box_release_full (self, clear);
}

gboolean
hw_pump_is_inherited (HwPump *self)
{
  return self->generation != hw_process_get_generation ();
}

HwLink *
hw_pump_get_link (HwPump *self)
{
  return self->link;
}

GObject **
hw_pump_get_session (HwPump *self)
{
  return &self->session;
}

/* libsoup keeps two connections, and uses the second only while the first is busy. The monotonic
 * clock would not count a suspend. */
gint64
hw_pump_note_request (HwPump *self)
{
  gint64 *used_us = &self->used_us[self->n_operations > 0 ? 1 : 0];
  gint64 before_us = *used_us;

  *used_us = g_get_real_time ();
  return ABS (*used_us - before_us);
}

void
hw_pump_enter (HwPump *self)
{
  g_rec_mutex_lock (&self->lock);
  g_main_context_push_thread_default (self->context);
}

void
hw_pump_leave (HwPump *self)
{
  g_main_context_pop_thread_default (self->context);
  g_rec_mutex_unlock (&self->lock);
}

void
hw_pump_lock (HwPump *self)
{
  g_rec_mutex_lock (&self->lock);
}

gboolean
hw_pump_trylock (HwPump *self)
{
  return g_rec_mutex_trylock (&self->lock);
}

void
hw_pump_unlock (HwPump *self)
{
  g_rec_mutex_unlock (&self->lock);
}

/* --- Driving -------------------------------------------------------------------------------- */

/* A source in a context of the application. The driver waits for all that the pump waits for.
 *
 * GLib removes the descriptors of a source that cannot recurse for each dispatch, which costs two
 * system calls for each of them and another iteration. So a driver is marked as recursive, and
 * steps aside by itself if a callback does run a nested main loop. */
typedef struct
{
  GSource source;
  HwPump *pump;          /* owned */
  GMainContext *context; /* only compared */
  GThread *thread;       /* only compared, nullable: see hw_pump_confine(); under `drivers_lock` */
  GArray *wanted;        /* GPollFD (owned): the last answer of the pump's context */
  GArray *polled;        /* GPollFD (owned): added to the source */
  gint64 deadline_us;
  gboolean is_dispatching;
} Driver;

int
hw_context_query (GMainContext *context, GArray *fds)
{
  int priority, timeout_ms, room;

  g_main_context_acquire (context);
  g_main_context_prepare (context, &priority);
  do
    {
      room = (int) fds->len;
      g_array_set_size (fds, (guint) g_main_context_query (context, G_MAXINT, &timeout_ms,
                                                           (GPollFD *) fds->data, room));
    }
  while ((int) fds->len > room);
  g_main_context_release (context);
  return timeout_ms;
}

/* Changes the source only if it must, because each change wakes the application's context. */
static void
poll_wanted (Driver *self)
{
  GArray *polled = self->polled;

  for (guint i = 0; i < polled->len; i++)
    g_array_index (polled, GPollFD, i).revents = 0;
  if (polled->len == self->wanted->len &&
      (polled->len == 0 ||
       memcmp (polled->data, self->wanted->data, polled->len * sizeof (GPollFD)) == 0))
    return;
  for (guint i = 0; i < polled->len; i++)
    g_source_remove_poll (&self->source, &g_array_index (polled, GPollFD, i));
  self->polled = self->wanted;
  self->wanted = polled;
  for (guint i = 0; i < self->polled->len; i++)
    g_source_add_poll (&self->source, &g_array_index (self->polled, GPollFD, i));
}

static gboolean
driver_prepare (GSource *source, int *timeout_ms)
{
  Driver *self = (Driver *) source;

  if (self->is_dispatching)
    {
      *timeout_ms = -1;
      g_array_set_size (self->wanted, 0);
    }
  else if (hw_pump_is_inherited (self->pump))
    return TRUE;
  else if (g_rec_mutex_trylock (&self->pump->lock))
    {
      *timeout_ms = hw_context_query (self->pump->context, self->wanted);
      g_rec_mutex_unlock (&self->pump->lock);
    }
  else
    {
      *timeout_ms = OCCUPIED_MS;
      g_array_set_size (self->wanted, 0);
    }
  g_mutex_lock (&self->pump->drivers_lock);
  if (self->thread != NULL && self->thread != g_thread_self ())
    g_source_destroy (source);
  if (!g_source_is_destroyed (source))
    poll_wanted (self);
  g_mutex_unlock (&self->pump->drivers_lock);
  self->deadline_us =
    *timeout_ms < 0 ? G_MAXINT64 : g_get_monotonic_time () + *timeout_ms * G_TIME_SPAN_MILLISECOND;
  return *timeout_ms == 0;
}

static gboolean
driver_check (GSource *source)
{
  Driver *self = (Driver *) source;

  if (self->is_dispatching)
    return FALSE;
  for (guint i = 0; i < self->polled->len; i++)
    if (g_array_index (self->polled, GPollFD, i).revents != 0)
      return TRUE;
  return g_source_get_time (source) >= self->deadline_us;
}

static gboolean
drive (HwPump *pump)
{
  g_autoptr (GObject) owner = g_weak_ref_get (&pump->owner);

  /* The owner learns once that it is in a child, and ends or starts afresh. */
  if (hw_pump_is_inherited (pump))
    {
      if (owner != NULL)
        pump->func (owner);
      return G_SOURCE_REMOVE;
    }
  if (owner != NULL && g_rec_mutex_trylock (&pump->lock))
    {
      hw_pump_poll (pump);
      g_rec_mutex_unlock (&pump->lock);
      pump->func (owner);
    }
  return G_SOURCE_CONTINUE;
}

static gboolean
driver_dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  Driver *self = (Driver *) source;
  gboolean continues;

  self->is_dispatching = TRUE;
  continues = drive (self->pump);
  self->is_dispatching = FALSE;
  return continues;
}

static void
driver_finalize (GSource *source)
{
  Driver *self = (Driver *) source;

  g_array_unref (self->wanted);
  g_array_unref (self->polled);
  g_atomic_rc_box_release_full (self->pump, clear);
}

/* A driver dies with its context. Python makes a new context for most blocking calls. */
static void
forget_dead_drivers (HwPump *self)
{
  for (GSList *at = self->drivers; at != NULL; at = at->next)
    if (g_source_is_destroyed (at->data))
      g_clear_pointer (&at->data, g_source_unref);
  self->drivers = g_slist_remove_all (self->drivers, NULL);
}

gboolean
hw_pump_is_attached (HwPump *self)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->drivers_lock);

  forget_dead_drivers (self);
  return self->drivers != NULL;
}

void
hw_pump_attach (HwPump *self, int priority)
{
  static GSourceFuncs funcs = { driver_prepare, driver_check, driver_dispatch, driver_finalize };
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->drivers_lock);
  GMainContext *context = g_main_context_get_thread_default ();
  Driver *driver;

  forget_dead_drivers (self);
  for (GSList *at = self->drivers; at != NULL; at = at->next)
    if (((Driver *) at->data)->context == context)
      {
        ((Driver *) at->data)->thread = NULL;
        return;
      }
  driver = (Driver *) g_source_new (&funcs, sizeof *driver);
  driver->pump = g_atomic_rc_box_acquire (self);
  driver->context = context;
  driver->wanted = g_array_new (FALSE, TRUE, sizeof (GPollFD));
  driver->polled = g_array_new (FALSE, TRUE, sizeof (GPollFD));
  g_source_set_static_name (&driver->source, "Headway");
  g_source_set_priority (&driver->source, priority);
  g_source_set_can_recurse (&driver->source, TRUE);
  g_source_attach (&driver->source, context);
  self->drivers = g_slist_prepend (self->drivers, driver);
}

void
hw_pump_confine (HwPump *self)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->drivers_lock);

  for (GSList *at = self->drivers; at != NULL; at = at->next)
    ((Driver *) at->data)->thread = g_thread_self ();
}

void
hw_pump_detach (HwPump *self)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->drivers_lock);

  for (GSList *at = self->drivers; at != NULL; at = at->next)
    hw_source_clear ((GSource **) &at->data);
  g_clear_slist (&self->drivers, NULL);
}

void
hw_pump_wake (HwPump *self)
{
  g_main_context_wakeup (self->context);
}

gboolean
hw_pump_poll (HwPump *self)
{
  gboolean has_dispatched;

  hw_pump_enter (self);
  has_dispatched = g_main_context_iteration (self->context, FALSE);
  hw_pump_leave (self);
  return has_dispatched;
}

void
hw_pump_wait (HwPump *self, GCancellable *cancellable, gint64 deadline_us)
{
  GSource *alarm = NULL;

  if (cancellable != NULL || deadline_us >= 0)
    {
      alarm = hw_pump_watch (self, cancellable, NULL, NULL);
      if (deadline_us >= 0)
        g_source_set_ready_time (alarm, deadline_us);
    }
  hw_pump_enter (self);
  while (!g_main_context_iteration (self->context, TRUE))
    continue;
  hw_pump_leave (self);
  hw_source_clear (&alarm);
}

/* --- Sources and operations ----------------------------------------------------------------- */

static gboolean
on_alarm (gpointer unused)
{
  return G_SOURCE_REMOVE;
}

GSource *
hw_pump_add (HwPump *self, GSource *source, GSourceFunc func, gpointer user_data)
{
  g_source_set_callback (source, func != NULL ? func : on_alarm, user_data, NULL);
  g_source_attach (source, self->context);
  return source;
}

GSource *
hw_pump_add_reader (HwPump *self, int fd, GUnixFDSourceFunc func, gpointer user_data)
{
  GSource *source = g_unix_fd_source_new (fd, G_IO_IN);

  /* This saves the same system calls as for a driver. */
  g_source_set_can_recurse (source, TRUE);
  return hw_pump_add (self, source, G_SOURCE_FUNC (func), user_data);
}

/* The source of g_cancellable_source_new() leaks if it goes while another thread cancels. */
typedef struct
{
  GSource source;
  GCancellable *cancellable; /* owned, nullable */
  gulong handler;
} Watch;

static gboolean
watch_prepare (GSource *source, int *timeout_ms)
{
  *timeout_ms = -1;
  return g_cancellable_is_cancelled (((Watch *) source)->cancellable);
}

static gboolean
watch_dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  return callback (user_data);
}

static void
watch_finalize (GSource *source)
{
  Watch *self = (Watch *) source;

  g_clear_signal_handler (&self->handler, self->cancellable);
  g_clear_object (&self->cancellable);
}

static void
drop_context (gpointer context, GClosure *closure)
{
  g_main_context_unref (context);
}

GSource *
hw_pump_watch (HwPump *self, GCancellable *cancellable, GSourceFunc func, gpointer user_data)
{
  static GSourceFuncs funcs = { watch_prepare, NULL, watch_dispatch, watch_finalize };
  Watch *watch = (Watch *) g_source_new (&funcs, sizeof *watch);

  if (g_set_object (&watch->cancellable, cancellable))
    watch->handler =
      g_signal_connect_data (cancellable, "cancelled", G_CALLBACK (g_main_context_wakeup),
                             g_main_context_ref (self->context), drop_context, G_CONNECT_SWAPPED);
  return hw_pump_add (self, &watch->source, func, user_data);
}

static gboolean
alarm_dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  g_source_set_ready_time (source, -1);
  callback (user_data);
  return G_SOURCE_CONTINUE;
}

GSource *
hw_pump_add_alarm (HwPump *self)
{
  static GSourceFuncs funcs = { .dispatch = alarm_dispatch };

  return hw_pump_add (self, g_source_new (&funcs, sizeof (GSource)), NULL, NULL);
}

void
hw_source_clear (GSource **source)
{
  if (*source != NULL)
    g_source_destroy (*source);
  g_clear_pointer (source, g_source_unref);
}

typedef struct
{
  HwPump *pump;              /* borrowed: hw_pump_free() waits for self */
  GCancellable *cancellable; /* owned */
  GAsyncReadyCallback callback;
  gpointer user_data; /* borrowed until the operation is cancelled */
} Operation;

gpointer
hw_pump_track (HwPump *self,
               GCancellable *cancellable,
               GAsyncReadyCallback callback,
               gpointer user_data)
{
  Operation operation = { self, g_object_ref (cancellable), callback, user_data };

  self->n_operations++;
  return g_memdup2 (&operation, sizeof operation);
}

void
hw_pump_on_ready (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autofree Operation *operation = user_data;

  operation->pump->n_operations--;
  if (!g_cancellable_is_cancelled (operation->cancellable))
    operation->callback (source, result, operation->user_data);
  g_object_unref (operation->cancellable);
}

void
hw_cancellable_clear (GCancellable **cancellable)
{
  g_cancellable_cancel (*cancellable);
  g_clear_object (cancellable);
}
