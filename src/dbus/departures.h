/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/caller.h"
#include "dbus/backlog.h"

G_BEGIN_DECLS

/**
 * HwDBusDepartures:
 *
 * Keeps a program that has ended from being overtaken by the next one, as in a shell script. The
 * calls of a connection can still be in the backlog when it has left, and a new connection would
 * get its turn among them. So the first call of a connection waits, for a limited time, for the
 * connections of its user that had left before it arrived. Embedded in HwDBusPeers, and zeroed at
 * first.
 */
typedef struct
{
  guint64 count;   /* of all departures so far */
  GQueue departed; /* HwDBusStay (borrowed): those that still have calls, the earliest first */
  GQueue waiting;  /* HwDBusStay (borrowed): those whose first call is held */
} HwDBusDepartures;

/* When one connection came and left, by the count of departures. Embedded in HwDBusPeer. */
typedef struct
{
  HwDBusDepartures *all;  /* borrowed, outlives self */
  HwDBusQueue *queue;     /* borrowed, outlives self */
  const HwCaller *caller; /* borrowed, outlives self */
  guint64 arrival;        /* 0 once its calls need not wait any more */
  guint64 departure;      /* 0 until it has left */
  GList departed_link;
  GList waiting_link;
  guint timer; /* source: ends the wait; it is in `waiting` while this is set */
} HwDBusStay;

/* Precondition: the connection has just arrived. */
void hw_dbus_stay_init (HwDBusStay *self,
                        HwDBusDepartures *all,
                        HwDBusQueue *queue,
                        const HwCaller *caller);
/* Notes that the connection has left. Idempotent. */
void hw_dbus_stay_depart (HwDBusStay *self);
/* Wakes the queues that may have waited for the calls of this connection, which has none any more.
 */
void hw_dbus_stay_clear (HwDBusStay *self);

/* Returns: whether @call has to wait. If so, its queue is woken when that may have changed.
 * Precondition: the caller is known. */
gboolean hw_dbus_stay_hold (HwDBusStay *self, const HwDBusBlob *call);

G_END_DECLS
