/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/event.h"
#include "lib/link.h"

G_BEGIN_DECLS

/**
 * HwGuard:
 *
 * What the publishing code knows of a running `pre` handler. headwayd cannot see whether a handler
 * waits for a publish of its connection, so the library marks those for which none does as
 * `independent` (decision 221). The handler owns its guard. The list of guards is process-wide,
 * because several clients can share a connection, and any thread may query it.
 */
typedef struct _HwGuard HwGuard;

/* Skips the requests for the publish with @key that the application has not seen yet. If
 * @needs_overlap, it does so only for a publish that arrived during another request. */
typedef void (*HwWaiveFunc) (gpointer handler, const char *key, gboolean needs_overlap);

/* The arguments are borrowed until hw_guard_free(). @patterns: (nullable). The handler runs in the
 * thread-default main context. */
HwGuard *hw_guard_new (GDBusConnection *connection,
                       const char *bus,
                       char **patterns,
                       gboolean is_strict,
                       gboolean is_required,
                       HwWaiveFunc waive,
                       gpointer handler);
void hw_guard_free (HwGuard *self);
/* For a request, which can outlive its handler. */
HwGuard *hw_guard_ref (HwGuard *self);
void hw_guard_unref (HwGuard *self);

/* These do nothing if @self is NULL. */

/* Whether the handler is registered with a headwayd that knows the option `independent`. */
void hw_guard_set_supported (HwGuard *self, gboolean is_supported);
/* Notes the calling thread, which need not be the one that has started the handler. */
void hw_guard_claim_thread (HwGuard *self);
/* Around the signal `request`. The request stays open as long as @invocation lives. */
void hw_guard_begin_request (HwGuard *self, GDBusMethodInvocation *invocation);
void hw_guard_end_request (HwGuard *self);
/* The calling thread works on a request, so the handler may wait for its blocking calls. */
void hw_guard_add_worker (HwGuard *self);

/* Whether the request @invocation is for the publish with @key; see HwWaiveFunc. */
gboolean hw_guards_is_request_for (GDBusMethodInvocation *invocation,
                                   const char *key,
                                   gboolean needs_overlap);

/* How a call that the current thread makes now relates to the handlers of its connection. */
typedef struct
{
  gboolean is_dependent;    /* a handler that is not strict may wait for it */
  gboolean delays_request;  /* any handler may, and that one has an open request */
  gboolean is_in_callback;  /* of the signal `request` */
  gboolean cannot_waive;    /* one of them is strict, or runs in another thread */
  gboolean blocks_required; /* it blocks the callback of a required one */
} HwGuardRelation;

/* No open request has this number. A publish that names it does not wait for the return of a
 * required handler. */
#define HW_CLOSED_REQUEST 1

HwGuardRelation hw_guards_relate (HwLink *link, gboolean is_blocking);
/* Whether the application has an open request for the publish with @key. @is_nested: only if that
 * publish may be part of the work on another request of a handler that is not strict, and headwayd
 * is too old to end that wait by itself. */
gboolean hw_guards_is_deciding (HwLink *link, const char *key, gboolean is_nested);
/* Lets the publish with @key skip the handlers of this thread, which is waiting for it. */
void hw_guards_waive (HwLink *link, const char *key);
/* Whether the connection has any `pre` handler. */
gboolean hw_guards_exist (HwLink *link);
/* Whether independent publishes to @bus have to be marked. */
gboolean hw_guards_want_mark (HwLink *link, const char *bus);
/* FALSE if no handler of the connection can be called for @topic. */
gboolean hw_guards_may_match (HwLink *link, const char *bus, const char *topic);
/* Adds `request` or `independent`, if needed, to the object of @draft at the end of @lines. */
void hw_guards_mark_line (
  HwLink *link, const char *bus, const HeadwayEvent *draft, gboolean is_blocking, GString *lines);
/* Adds `independent` to that object. */
void hw_guards_mark_independent (GString *lines);

G_END_DECLS
