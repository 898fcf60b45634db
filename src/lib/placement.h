/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A subscription to new events gets whatever its own client publishes after it was created, even
 * if it connects only later. So before a publish leaves, the client looks up the end of the bus for
 * each such subscription that has no position yet. This concerns all buses, because a reply often
 * comes on another bus than its request.
 *
 * The lookups run in threads of the library. A subscription belongs to one thread, which may be the
 * one that is blocked in the publish, and a main loop that is slow must not use up the time limit.
 *
 * Any thread may call these functions. */
#pragma once

#include "lib/feed.h"

G_BEGIN_DECLS

typedef enum
{
  HW_PLACEMENT_OPEN,     /* no publish has needed a position yet */
  HW_PLACEMENT_QUEUED,   /* a publish is waiting for it */
  HW_PLACEMENT_FOUND,    /* the subscription has to start at that position */
  HW_PLACEMENT_MISSED,   /* a publish has left without it */
  HW_PLACEMENT_UNNEEDED, /* the subscription has found its start by itself */
} HwPlacementState;

/* The end of a bus at one moment; see the same members of HwFeed. */
typedef struct
{
  gboolean is_awaited;
  guint64 last_id;
  char epoch[HW_EPOCH_SHORT + 1];
} HwBusEnd;

/**
 * HwPlacement:
 *
 * The search for the position at which one subscription starts. The subscription owns it from its
 * construction until headwayd has accepted its first feed.
 */
typedef struct _HwPlacement HwPlacement;

/* @link: outlives the result. */
HwPlacement *hw_placement_new (HwLink *link, const HwFeedOptions *options);
void hw_placement_free (HwPlacement *self);

/* @end: (out): valid if the result is HW_PLACEMENT_FOUND. */
HwPlacementState hw_placement_get (HwPlacement *self, HwBusEnd *end);
/* The same, but first ends the search, so that the result is final. */
HwPlacementState hw_placement_finish (HwPlacement *self, HwBusEnd *end);
/* Tells whether the subscription has a Subscribe() under way on the client's D-Bus connection. A
 * later call cannot overtake that, and so needs no lookup. */
void hw_placement_set_subscribing (HwPlacement *self, gboolean is_subscribing);

/* Call this for each publish. @follows_calls: it cannot overtake the earlier D-Bus calls of its
 * client. Returns: (transfer full) (nullable): a gate that is cancelled when the publish may leave,
 * which is after a second at the latest. */
GCancellable *hw_placements_prepare_publish (HwLink *link, gboolean follows_calls);
/* Waits for the threads that use @link. Precondition: it is closed, and has no subscription. */
void hw_placements_clear (HwLink *link);

G_END_DECLS
