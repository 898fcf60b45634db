/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Adapters reach consumer groups and scheduled events only by the requests of base/operations.h.
 * A request is plain data and its reply comes by callback, so an adapter holds no part of a group
 * and need not know where or when the request is served. */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Where a reply goes. The adapter embeds it, and keeps it until the reply or the cancellation. */
typedef struct
{
  HwReplyFunc func;
  gpointer user_data; /* borrowed */
  HwJobTake *take;    /* private, as are the others */
  HwJobQuery *query;
  gpointer routed;
  HwEngine *engine;
} HwReplyTo;

/* Checks the permissions of @caller, serves @request, and replies exactly once, maybe before this
 * returns. @request: has passed the checks of its table; only needed during the call. */
void hw_engine_request (HwEngine *self,
                        const HwCaller *caller,
                        HwBus *bus,
                        const HwRequest *request,
                        HwInstant now,
                        HwReplyTo *reply_to);

/* Gives back the @jobs (HwLeasedJob) of a take. Jobs that the caller has never seen must not lose
 * an attempt. */
void hw_engine_release_jobs (HwEngine *self,
                             const HwCaller *caller,
                             HwBus *bus,
                             const char *group,
                             const GArray *jobs,
                             HwInstant now);

/* Like hw_engine_close(), but lets the groups of the bus send their waiting reports first. @done is
 * called exactly once, maybe before this returns. */
void hw_engine_request_close (HwEngine *self,
                              const HwCaller *caller,
                              HwBus *bus,
                              HwInstant now,
                              HwStoreDone done,
                              gpointer user_data);

/* Ends a long poll without a reply, and releases the jobs that were collected for it. Returns:
 * FALSE if none is waiting. */
gboolean hw_reply_to_cancel (HwReplyTo *self, HwInstant now);

/* The caller of any other request has left. The reply still comes, but a request that is waiting
 * for the leader of a cluster bus is not served. */
void hw_reply_to_leave (HwReplyTo *self);

/* The worker that has named @connection in its requests has died. Cancel its takes first. */
void hw_engine_abandon_jobs (HwEngine *self, const char *connection, HwInstant now);

/* The same for one bus. @held_several: it may have held jobs of other buses too. */
void hw_bus_abandon_jobs (HwBus *self,
                          const char *connection,
                          gboolean held_several,
                          HwInstant now);

G_END_DECLS
