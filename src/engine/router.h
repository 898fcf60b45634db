/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The interface through which requests reach the leader of a cluster bus, which is the one machine
 * that runs the groups and the schedule of that bus. The engine passes all requests for those to
 * the router, which has them served by the leader's engine. If this machine is the leader, its
 * engine gets the request a second time, with a caller from hw_caller_import(). */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* The argument `data` of these functions is `router_data` of HwEngineCluster. */
typedef struct
{
  /* Sends @request to the leader, and calls @done exactly once. Returns: (nullable): a handle for
   * `cancel` and `leave`, which is valid until @done is called; NULL if the request has failed at
   * once, and @done has been called already. */
  gpointer (*request) (gpointer data,
                       const HwCaller *caller,
                       HwBus *bus,
                       const HwRequest *request,
                       HwReplyFunc done,
                       gpointer user_data);
  /* Cancels a request, whose `done` is then not called. Jobs that the leader has already leased for
   * it are released. */
  void (*cancel) (gpointer data, gpointer call);
  /* Has the leader add the event in @batch, (transfer full), to the schedule of @bus. */
  void (*schedule) (gpointer data, const HwCaller *caller, HwBus *bus, HwBatch *batch);
  /* Has the leaders take the jobs away from the workers of @connection, which have died. */
  void (*abandon) (gpointer data, const char *connection);
  /* Fails the long polls whose callers now have other permissions than the leader was told. While
   * headwayd stops, it also asks the leaders to answer the remaining long polls at once. */
  void (*review) (gpointer data);
  /* Delivers @batch, (transfer full), to the bus @target. The batch has the job reports (option
   * `report-to`) of a group of the cluster bus @source, which this machine leads. */
  void (*report) (gpointer data, HwBus *source, const char *target, HwBatch *batch);
  /* Notes that the caller of a request has left; see hw_reply_to_leave(). Unlike after `cancel`,
   * its `done` is still called. */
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
