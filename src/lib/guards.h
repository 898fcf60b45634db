/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps a program that has a `pre` handler from deadlocking when it publishes. Such a publish must
 * skip the handler if the handler is waiting for the publish to return.
 *
 * A "request" is one call of a handler by headwayd. It is open until it is answered. While a
 * connection has an open request, headwayd lets the publishes of that connection skip its handlers.
 * Two options of a publish refine this (decision 221):
 *
 * `independent` promises that no handler waits for the publish, so a handler that is free checks it
 * as usual. headwayd cannot see this by itself, so the library sets the option wherever it holds.
 *
 * `request` names the open request that the publish is made for, by its number. Only such a publish
 * skips a "strict" handler.
 *
 * In this file, @key is the idempotency key of a publish. headwayd repeats it in the requests for
 * an independent publish, which lets the library recognize them. */
#pragma once

#include "lib/event.h"
#include "lib/link.h"

G_BEGIN_DECLS

/**
 * HwGuard:
 *
 * What the publishing code knows of a running `pre` handler, whether or not that handler ever
 * denies events. The handler owns its guard. The list of guards is process-wide, because several
 * clients can share a connection, and any thread may query it.
 */
typedef struct _HwGuard HwGuard;

/* Waives the requests for the publish with @key that @handler has queued but not yet passed to the
 * application: it answers them so that headwayd skips the handler. With @needs_overlap, it does so
 * only if the connection had an open request when the publish reached headwayd. */
typedef void (*HwWaiveFunc) (gpointer handler, const char *key, gboolean needs_overlap);

/* The arguments are borrowed until hw_guard_free(). @patterns: (nullable). @is_strict and
 * @is_required are the properties of HeadwayHandler. The handler runs in the thread-default main
 * context. */
HwGuard *hw_guard_new (GDBusConnection *connection,
                       const char *bus,
                       char **patterns,
                       gboolean is_strict,
                       gboolean is_required,
                       HwWaiveFunc waive,
                       gpointer handler);
void hw_guard_free (HwGuard *self);
/* A request holds a reference, because it can outlive its handler. */
HwGuard *hw_guard_ref (HwGuard *self);
void hw_guard_unref (HwGuard *self);

/* The functions below that take @self do nothing if it is NULL. */

/* Notes whether the handler is registered with a headwayd that knows the option `independent`. */
void hw_guard_set_supported (HwGuard *self, gboolean is_supported);
/* Notes that the handler runs in the calling thread, which need not be the thread that started
 * it. */
void hw_guard_claim_thread (HwGuard *self);
/* Call these before and after emitting the signal `request`. The request counts as open for as long
 * as @invocation lives. */
void hw_guard_begin_request (HwGuard *self, GDBusMethodInvocation *invocation);
void hw_guard_end_request (HwGuard *self);
/* Notes that the calling thread has used a HeadwayRequest. The handler is then assumed to wait for
 * the blocking calls of that thread, even after that request is answered. */
void hw_guard_add_worker (HwGuard *self);

/* Whether the request @invocation is for the publish with @key; see HwWaiveFunc. */
gboolean hw_guards_is_request_for (GDBusMethodInvocation *invocation,
                                   const char *key,
                                   gboolean needs_overlap);

/* How a call that the current thread makes now relates to the handlers of its connection. */
typedef struct
{
  gboolean is_dependent;   /* a handler that is not strict may be waiting for the call */
  gboolean delays_request; /* a handler that may be waiting for the call has an open request */
  gboolean is_in_callback; /* the call is made from a callback of the signal `request` */
  /* hw_guards_waive() cannot help, because a handler that may be waiting for the call is strict,
   * runs in another thread, or is registered with a headwayd that does not know `independent`. */
  gboolean cannot_waive;
  gboolean blocks_required; /* the call blocks the callback of a required handler */
} HwGuardRelation;

/* A value for the option `request` that no open request has. A publish uses it if it blocks the
 * callback of a required handler and names no request itself.
 *
 * After a restart, headwayd makes publishes wait for a required handler to register again, which
 * this handler cannot do until its callback returns. A publish with the option `request` is denied
 * at once instead. */
#define HW_CLOSED_REQUEST 1

/* @is_blocking: the thread will wait for the result of the call. */
HwGuardRelation hw_guards_relate (HwLink *link, gboolean is_blocking);
/* Whether the application has an open request for the publish with @key, so that it is too late to
 * waive that request. With @is_nested, this is true only if the publish may be part of the work on
 * another open request of a handler that is not strict, and headwayd is older than 0.7, so that it
 * does not resolve that deadlock by itself. */
gboolean hw_guards_is_deciding (HwLink *link, const char *key, gboolean is_nested);
/* For a thread whose call is queued behind the publish with @key. The handlers that run in this
 * thread may be unable to check that publish until the call returns, so this calls the HwWaiveFunc
 * of those that are not strict. */
void hw_guards_waive (HwLink *link, const char *key);
/* Whether the connection has any `pre` handler. */
gboolean hw_guards_exist (HwLink *link);
/* Whether a publish to @bus that no handler waits for has to be marked as `independent`. */
gboolean hw_guards_want_mark (HwLink *link, const char *bus);
/* Returns: FALSE if no handler of the connection can be called for @topic. */
gboolean hw_guards_may_match (HwLink *link, const char *bus, const char *topic);
/* Adds the member `request` or `independent`, if needed, to the JSON object for @draft, which is at
 * the end of @lines. */
void hw_guards_mark_line (
  HwLink *link, const char *bus, const HeadwayEvent *draft, gboolean is_blocking, GString *lines);
/* Adds the member `independent` to the JSON object at the end of @lines. */
void hw_guards_mark_independent (GString *lines);

G_END_DECLS
