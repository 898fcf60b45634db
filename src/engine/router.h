/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The interface through which requests reach the leader of a cluster bus, which is the one machine
 * that runs the groups and the schedule of that bus. The engine passes all requests for those to
 * the router, which has them served by the leader's engine. If this machine is the leader, its
 * engine gets the request a second time, with a caller from hw_caller_import(). */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* The argument `data` of these functions is the engine's `router_data`. */
typedef struct
{
  /* Sends @request to the leader, and calls @done exactly once. Returns: (nullable): a handle for
   * `cancel` and `leave`, valid until @done is called. Only if the result is NULL can @done have
   * been called already. */
  gpointer (*request) (gpointer data,
                       const HwCaller *caller,
                       HwBus *bus,
                       const HwRequest *request,
                       HwReplyFunc done,
                       gpointer user_data);
  /* Cancels a request: its `done` is not called any more, and the jobs of a take are released. */
  void (*cancel) (gpointer data, gpointer call);
  /* Like hw_engine_schedule(). */
  void (*schedule) (gpointer data, const HwCaller *caller, HwBus *bus, HwBatch *batch);
  /* Like hw_engine_abandon_jobs(). */
  void (*abandon) (gpointer data, const char *connection);
  /* Is called when permissions have changed, and when headwayd stops. */
  void (*review) (gpointer data);
  /* Delivers the reports in @batch, (transfer full), from a group of @source to the bus @target. */
  void (*report) (gpointer data, HwBus *source, const char *target, HwBatch *batch);
  /* Like hw_reply_to_leave(). */
  void (*leave) (gpointer call);
} HwRouter;

/* Whether a request of @caller has to go through the router. An imported caller has already come
 * through it. */
static inline gboolean
hw_router_is_needed (const HwBus *bus, const HwCaller *caller)
{
  return hw_log_is_in_cluster (bus->log) && !hw_standing_is_imported (caller->standing);
}

G_END_DECLS
