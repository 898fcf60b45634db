/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The groups and the schedule of a cluster bus run on one machine, its leader. The engine passes
 * all requests for them to a router, which has the engine of the leader serve them. That may be
 * this one, which then gets the request again with a caller from hw_caller_import(). */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* Each function gets the `router_data` of the engine first. */
typedef struct
{
  /* Calls @done exactly once, never before it returns unless the result is NULL. Returns:
   * (nullable): for `cancel`, until then. */
  gpointer (*request) (gpointer data,
                       const HwCaller *caller,
                       HwBus *bus,
                       const HwRequest *request,
                       HwReplyFunc done,
                       gpointer user_data);
  /* `done` is not called any more, and the jobs of a take are released. */
  void (*cancel) (gpointer data, gpointer call);
  /* Like hw_engine_schedule(). */
  void (*schedule) (gpointer data, const HwCaller *caller, HwBus *bus, HwBatch *batch);
  /* Like hw_engine_abandon_jobs(). */
  void (*abandon) (gpointer data, const char *connection);
  /* Permissions have changed, or headwayd stops. */
  void (*review) (gpointer data);
  /* Takes the reports of a group of @source, (transfer full), for the bus @target. */
  void (*report) (gpointer data, HwBus *source, const char *target, HwBatch *batch);
  /* Like hw_reply_to_leave(). */
  void (*leave) (gpointer call);
} HwRouter;

/* Whether the router has to serve @caller. */
static inline gboolean
hw_router_is_needed (const HwBus *bus, const HwCaller *caller)
{
  return hw_log_is_in_cluster (bus->log) && !hw_standing_is_imported (caller->standing);
}

G_END_DECLS
