/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves the requests of base/operations.h, which are the only way for adapters to reach consumer
 * groups and scheduled events. A request is plain data, and its reply comes by callback. So an
 * adapter holds no part of a group, and need not know where or when the request is served. */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Says where the reply to a request goes. The adapter embeds this struct, and keeps it until the
 * reply has come or the request is cancelled. */
typedef struct
{
  HwReplyFunc func;
  gpointer user_data; /* borrowed */
  HwJobTake *take;    /* this and the following members are private */
  HwJobQuery *query;
  gpointer routed;
  HwEngine *engine;
} HwReplyTo;

/* Checks the permissions of @caller, serves @request, and replies exactly once, maybe before this
 * returns. @request must have passed the checks of its row in base/operations.c, and is needed only
 * during the call. JOIN_GROUP is served by join.h instead, because its bus need not exist. */
void hw_engine_request (HwEngine *self,
                        const HwCaller *caller,
                        HwBus *bus,
                        const HwRequest *request,
                        HwInstant now,
                        HwReplyTo *reply_to);

/* FALSE with INVALID_NAME unless @name is valid for a group. */
gboolean hw_group_name_check (const char *name, GError **error);

/* Completes and checks the options of a group in @request. @options: (out). */
gboolean hw_request_get_group_options (const HwRequest *request,
                                       HwGroupOptions *options,
                                       GError **error);

/* Releases the @jobs (HwLeasedJob) of a take whose reply has not reached the caller. The caller has
 * never seen these jobs, so they do not lose an attempt. */
void hw_engine_release_jobs (HwEngine *self,
                             const HwCaller *caller,
                             HwBus *bus,
                             const char *group,
                             const GArray *jobs,
                             HwInstant now);

/* Whether @group has reports to send, and the store of its bus works. */
gboolean hw_bus_has_waiting_reports (const HwBus *self, const HwGroup *group, HwInstant now);

/* Ends a long poll without a reply, and releases the jobs that were collected for it. Returns:
 * FALSE if no long poll is waiting. */
gboolean hw_reply_to_cancel (HwReplyTo *self, HwInstant now);

/* Notes that the caller of a request other than a long poll has left. The reply still comes. A
 * request that cannot be sent to the leader of a cluster bus within a second is then dropped,
 * unless it takes, extends or settles jobs. */
void hw_reply_to_leave (HwReplyTo *self);

/* Takes the jobs away from a worker that has died, which had named @connection in its requests.
 * Cancel its waiting takes first. */
void hw_engine_abandon_jobs (HwEngine *self, const char *connection, HwInstant now);

/* Like hw_engine_abandon_jobs(), for one bus. @held_several: the worker may have held jobs of other
 * buses too. */
void hw_bus_abandon_jobs (HwBus *self,
                          const char *connection,
                          gboolean held_several,
                          HwInstant now);

G_END_DECLS
