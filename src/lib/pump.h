/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/link.h"
#include "lib/process.h"

#include <glib-unix.h>

G_BEGIN_DECLS

/**
 * HwPump:
 *
 * A main context of the library's own, in which one object does all its input and output (decision
 * 170). A blocking function iterates the pump. For signals and `_async()` functions the
 * application's main context does so, through one source. No code of the application ever runs
 * inside a pump, so it cannot disturb an operation that is half done.
 */
typedef struct _HwPump HwPump;

/* Runs in the application's main context, after each iteration that this context has driven. */
typedef void (*HwPumpFunc) (gpointer owner);

/* @link: outlives the pump, and wakes it when it closes. @owner: a GObject, held weakly; NULL
 * for a pump that is never attached. */
HwPump *hw_pump_new (HwLink *link, gpointer owner, HwPumpFunc func);
/* Lets cancelled operations end. Precondition: all are cancelled, and the pump is not iterating. */
void hw_pump_free (HwPump *self);

/* Whether the pump was made before a fork(), in the parent. Its owner must then leave everything
 * in the pump alone; hw_pump_free() only detaches it. */
gboolean hw_pump_is_inherited (HwPump *self);

HwLink *hw_pump_get_link (HwPump *self);
/* The place for a session of libsoup, which belongs to one main context. The pump drops it. */
GObject **hw_pump_get_session (HwPump *self);
/* Call this before tracking a request of that session. Returns: for how many microseconds its
 * connection has been idle at most. */
gint64 hw_pump_note_request (HwPump *self);

/* Between these two the pump is the thread's default context, and no other thread is in it. */
void hw_pump_enter (HwPump *self);
void hw_pump_leave (HwPump *self);

/* The same without changing the default context, for an owner that shares its state with a thread
 * of the library. The lock is recursive. */
void hw_pump_lock (HwPump *self);
gboolean hw_pump_trylock (HwPump *self);
void hw_pump_unlock (HwPump *self);

/* --- Driving -------------------------------------------------------------------------------- */

/* Lets the thread's default context drive the pump. Idempotent. */
void hw_pump_attach (HwPump *self, int priority);
gboolean hw_pump_is_attached (HwPump *self);
void hw_pump_detach (HwPump *self);
/* For an owner that has no call pending: detaches the pump from a context as soon as another thread
 * runs that context, because the owner would then be used by two threads. hw_pump_attach() undoes
 * this for its context. */
void hw_pump_confine (HwPump *self);
/* Causes one more iteration. */
void hw_pump_wake (HwPump *self);
/* Iterates once, without waiting. FALSE: no source was ready. */
gboolean hw_pump_poll (HwPump *self);
/* Iterates once. Waits for work, for @cancellable (nullable), or until @deadline_us (-1: none). */
void hw_pump_wait (HwPump *self, GCancellable *cancellable, gint64 deadline_us);

/* Fills @fds (GPollFD) with what @context waits for. Returns: how long it may sleep in ms, or -1.
 */
int hw_context_query (GMainContext *context, GArray *fds);

/* --- Sources and operations ----------------------------------------------------------------- */

/* @source: (transfer full). @func: (nullable): without one the source only wakes the pump, once.
 * Returns: (transfer full): @source, for hw_source_clear(). */
GSource *hw_pump_add (HwPump *self, GSource *source, GSourceFunc func, gpointer user_data);
/* The same with a source that is ready while @fd is readable. @func must not iterate the pump. */
GSource *hw_pump_add_reader (HwPump *self, int fd, GUnixFDSourceFunc func, gpointer user_data);
/* The same with a source that is ready once @cancellable (nullable) is cancelled. */
GSource *hw_pump_watch (HwPump *self,
                        GCancellable *cancellable,
                        GSourceFunc func,
                        gpointer user_data);
/* A source that any thread can use to wake the pump, with g_source_set_ready_time(). It may
 * be given a callback. */
GSource *hw_pump_add_alarm (HwPump *self);
void hw_source_clear (GSource **source);

/* Returns the user data for an operation whose callback is hw_pump_on_ready(). @callback is left
 * out once @cancellable is cancelled, so @user_data may be freed then. */
gpointer hw_pump_track (HwPump *self,
                        GCancellable *cancellable,
                        GAsyncReadyCallback callback,
                        gpointer user_data);
void hw_pump_on_ready (GObject *source, GAsyncResult *result, gpointer user_data);
/* Cancels and drops *@cancellable (nullable). */
void hw_cancellable_clear (GCancellable **cancellable);

G_END_DECLS
