/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"
#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* Receive(), Drain() and Fetch() wait for events in the same way, which this file knows. */

/* A call waits no longer: gdbus and busctl give up at 25 s. */
#define HW_DBUS_WAIT_MAX_MS 20000

typedef struct _HwDBusReceive HwDBusReceive;

/* The call has been answered, and @self is about to be freed. @is_closed: there was nothing left to
 * read, now or ever. */
typedef void (*HwDBusReceiveDone) (HwDBusReceive *self, gboolean is_closed, gpointer user_data);

/**
 * HwDBusReceive:
 *
 * A HwDBusReceive is a call of Receive() or Drain() (decisions 12, 20). The call takes the events
 * that wait. If there are none, the call waits for the first, and collects until the present
 * dispatch ends. The owner keeps the call until HwDBusReceiveDone, which comes exactly once.
 *
 * @call: (transfer full)
 * @max_events: from 1
 * @max_cost: budget of Drain(), from 1; G_MAXUINT64 for none
 * @timeout_ms: 0 … HW_DBUS_WAIT_MAX_MS
 */
HwDBusReceive *hw_dbus_receive_new (HwSubscription *subscription,
                                    HwDBusCall *call,
                                    guint max_events,
                                    guint64 max_cost,
                                    guint timeout_ms,
                                    HwDBusReceiveDone done,
                                    gpointer user_data);

/* Reads; its peer is charged if it must wait. May be done before this returns. */
void hw_dbus_receive_start (HwDBusReceive *self);

/* The subscription's side, from within a publish: see HwSinkClass. Never done from here. */
gboolean hw_dbus_receive_put (HwDBusReceive *self, HwEvent *event, guint64 resume_id);
void hw_dbus_receive_wake (HwDBusReceive *self);

/* Answers at once: with what has been collected, else Closed. */
void hw_dbus_receive_end (HwDBusReceive *self);

typedef struct _HwDBusFetch HwDBusFetch;

/**
 * HwDBusFetch:
 *
 * A HwDBusFetch is a call of Fetch(). The call makes a subscription that nobody counts or lists,
 * and receives from it once. A lasting subscription would be of no use to `gdbus call`, whose
 * connection ends after each call.
 *
 * hw_dbus_fetch_start() answers @call, (transfer full), now or later. While the call is pending it
 * stands in @pending, which outlives it.
 */
void hw_dbus_fetch_start (HwDBusCall *call, HwBus *bus, GQueue *pending);

/* Answers all of @pending: with what has been collected, else Closed. */
void hw_dbus_fetch_end_all (GQueue *pending);

G_END_DECLS
