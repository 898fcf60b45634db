/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/call.h"

G_BEGIN_DECLS

/**
 * HwLanes:
 *
 * The calls of one client. Each thread has a lane, in which its calls run one after the other,
 * blocking or not. So a publish that must wait is not overtaken, and holds up no other thread. The
 * lanes are a part of their HeadwayClient.
 */
typedef struct
{
  HwLink *link;    /* borrowed, outlives self */
  gpointer client; /* borrowed, outlives self */
  HwPumpFunc tidy; /* calls hw_lanes_tidy() for the client */
  GMutex lock;
  GSList *lanes;     /* owned */
  GHashTable *buses; /* owned, nullable: the names that publishes have used */

  /* Guards the members below. It is not `lock`, because they are also used in a pump, which is
   * locked after `lock`. */
  GMutex failed_lock;
  /* The asynchronous publishes that have failed, and whose results have not been asked for yet. */
  GQueue failed; /* the elements are borrowed */

  /* The failures that nobody will ask for, and that have not been logged yet. */
  guint n_unheard;
  GError *unheard_cause;    /* owned, nullable */
  gboolean has_own_unheard; /* not all of them were published for a report; see report.h */
  gint64 quiet_until_us;
} HwLanes;

/* @call: (transfer full). Returns: (transfer full): its result. */
GVariant *hw_lanes_run (HwLanes *self, HwCall *call, GCancellable *cancellable, GError **error);
/* @callback gets a GTask with that result. A normal exit of the process waits for a publish. */
void hw_lanes_run_async (HwLanes *self,
                         HwCall *call,
                         GCancellable *cancellable,
                         GAsyncReadyCallback callback,
                         gpointer user_data);
/* Returns: (transfer full): the result in @task. The failure of a publish is logged if this
 * function is never called for it, unless the application has cancelled the publish. */
GVariant *hw_lanes_finish (GTask *task, GError **error);
/* Waits for the asynchronous publishes, as an HwSenderFunc does. */
void hw_lanes_flush (HwLanes *self, gint64 start_us, gint64 patience_us);
/* Takes idle lanes out of the application's contexts, and frees them once the link is closed. */
void hw_lanes_tidy (HwLanes *self);
/* Precondition: the link is closed, and no call is left. */
void hw_lanes_clear (HwLanes *self);

G_END_DECLS
