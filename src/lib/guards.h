/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps a program that has a `pre` handler from deadlocking when it publishes. Such a publish must
 * skip the handler if the handler is waiting for the publish to return. */
#pragma once

#include "lib/event.h"
#include "lib/link.h"

G_BEGIN_DECLS

/**
 * HwGuard:
 *
 * What the publishing code knows of a running `pre` handler. headwayd cannot see whether a handler
 * is waiting for a publish from its own connection. So the library marks a publish as `independent`
 * if no handler waits for it (decision 221). The handler owns its guard. The list of guards is
 * process-wide, because several clients can share a connection, and any thread may query it.
 */
typedef struct _HwGuard HwGuard;

/* Makes @handler skip its requests for the publish with @key, as far as the application has not
 * seen them yet. With @needs_overlap, it does so only if the publish arrived during another
 * request. */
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
/* Notes that the calling thread works on a request, so that the handler may be waiting for the
 * blocking calls of that thread. */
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
  /* A handler that may be waiting for the call is strict, runs in another thread, or is registered
   * with a headwayd that does not know `independent`. */
  gboolean cannot_waive;
  gboolean blocks_required; /* the call blocks the callback of a required handler */
} HwGuardRelation;

/* No open request has this number. A publish that blocks the callback of a required handler names
 * it. If headwayd has restarted meanwhile, the publish is then denied at once, instead of waiting
 * for a handler that cannot register again until its callback returns. */
#define HW_CLOSED_REQUEST 1

HwGuardRelation hw_guards_relate (HwLink *link, gboolean is_blocking);
/* Whether the application has an open request for the publish with @key. With @is_nested, this is
 * true only if that publish may be part of the work on another request of a handler that is not
 * strict, and headwayd is too old to resolve that deadlock by itself. */
gboolean hw_guards_is_deciding (HwLink *link, const char *key, gboolean is_nested);
/* Lets the publish with @key skip the handlers that run in this thread. They cannot check it,
 * because the thread is blocked until the publish returns. */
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
