/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/caller.h"
#include "dbus/backlog.h"

G_BEGIN_DECLS

/**
 * HwDBusDepartures:
 *
 * Keeps the calls of programs that run one after another, as in a shell script, in their order. The
 * calls of a connection can still be in the backlog after it has disconnected, and the calls of a
 * new connection would take turns with them. So the first call of a connection waits, for a limited
 * time, for the connections of the same user that had left before it arrived. This structure is
 * embedded in HwDBusPeers, and is initialized with zeros.
 */
typedef struct
{
  guint64 count; /* of all departures so far */
  /* HwDBusStay (borrowed): connections that have left but still have calls, the earliest first. */
  GQueue departed;
  GQueue waiting; /* HwDBusStay (borrowed): connections whose first call is held back */
} HwDBusDepartures;

/* The stay of one connection, from the moment that headwayd first sees it until it disconnects.
 * The `count` of departures serves as the clock, so A had left before B arrived if `departure` of A
 * is at most `arrival` of B. This structure is embedded in HwDBusPeer. */
typedef struct
{
  HwDBusDepartures *all;  /* borrowed, outlives self */
  HwDBusQueue *queue;     /* borrowed, outlives self */
  const HwCaller *caller; /* borrowed, outlives self */
  guint64 arrival;        /* reset to 0, which is before all departures, when the wait ends */
  guint64 departure;      /* 0 until it has left */
  GList departed_link;
  GList waiting_link;
  guint timer; /* source that ends the wait; set while this is in `waiting` */
} HwDBusStay;

/* To be called when headwayd first sees the connection, which counts as its arrival. */
void hw_dbus_stay_init (HwDBusStay *self,
                        HwDBusDepartures *all,
                        HwDBusQueue *queue,
                        const HwCaller *caller);
/* Notes that the connection has left. Idempotent. */
void hw_dbus_stay_depart (HwDBusStay *self);
/* To be called once, when headwayd forgets the connection and has handled or dropped all its calls.
 * Wakes the queues that may have been waiting for those calls. */
void hw_dbus_stay_clear (HwDBusStay *self);

/* Returns: whether @call has to wait for a connection that has left. If so, its queue is woken when
 * that may have changed. Precondition: the caller has been identified. */
gboolean hw_dbus_stay_hold (HwDBusStay *self, const HwDBusBlob *call);

G_END_DECLS
