/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* A bus that was used this recently counts as being in use. The tick notes a lasting use, such as a
 * subscriber, only once a second. */
#define HW_RECENT_US (2 * G_TIME_SPAN_SECOND)

/* The place of one ring in an HwShedding. Its owner embeds it. All zeros but `bus`: it has none. */
typedef struct
{
  HwBus *bus; /* borrowed */
  guint64 bytes;
  guint32 account;
  gboolean is_running; /* it has had an event recently */
  HwTimer by_size;
  HwTimer by_age;
} HwRingPlace;

/**
 * HwShedding:
 *
 * Decides which rings give up events when there are too many (decision 156). The account with the
 * most pays. Its large rings are shortened first. Then its other rings are emptied, beginning with
 * the one that has been unused longest, and tiny ones last. A ring with consumer groups is only
 * ever shortened, because it loses jobs once it is empty.
 *
 * The rings are kept in heaps, so that no decision looks at all of them. Embedded in its user.
 */
typedef struct
{
  GHashTable *accounts; /* owned: account → the struct in shedding.c */
  guint64 (*measure) (const HwBus *bus);
  guint64 bytes;       /* of all rings */
  guint64 large_bytes; /* see hw_shedding_set_limit() */
  guint64 small_bytes;
} HwShedding;

void hw_shedding_init (HwShedding *self, guint64 (*measure) (const HwBus *bus));
void hw_shedding_clear (HwShedding *self);
/* Derives which rings are large, and how much each bus may have for free. */
void hw_shedding_set_limit (HwShedding *self, guint64 max_bytes, guint n_buses);

/* Adds a ring, or brings its place up to date. */
void hw_shedding_put (HwShedding *self, HwRingPlace *ring, gint64 now_us);
void hw_shedding_remove (HwShedding *self, HwRingPlace *ring);

/* Returns: the bytes that @account can be made to give up. */
guint64 hw_shedding_weigh (const HwShedding *self, guint32 account);
/* Returns: (transfer full): that for all accounts. */
HwLedger *hw_shedding_weigh_all (const HwShedding *self);
/* Returns: the largest of them, which is that of @account then. */
guint64 hw_shedding_find_heaviest (const HwShedding *self, guint32 *account);

/* Takes a part of @excess from one ring of @account. Precondition: it has a weight. Returns:
 * (transfer none): that ring. @freed: (out). */
HwRingPlace *hw_shedding_take (
  HwShedding *self, guint32 account, guint64 excess, gint64 now_us, guint64 *freed);

G_END_DECLS
