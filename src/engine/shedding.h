/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Chooses the rings that give up events when memory-max-bytes is exceeded. */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/* A bus that was used this recently counts as being in use. The tick notes a lasting use, such as a
 * subscriber, only once a second. */
#define HW_RECENT_US (2 * G_TIME_SPAN_SECOND)

/* The entry of one bus's ring in an HwShedding. The owner of the ring embeds it. While all members
 * but `bus` are zero, the ring is not in the HwShedding. */
typedef struct
{
  HwBus *bus; /* borrowed */
  guint64 bytes;
  guint32 account;
  gboolean is_running; /* the bus has had an event recently */
  HwTimer by_size;
  HwTimer by_age;
} HwRingPlace;

/**
 * HwShedding:
 *
 * Decides which rings give up events when all rings together take too much memory (decision 156).
 *
 * The events are taken from the account that has the most. Its large rings are shortened first.
 * Then its other rings are emptied, beginning with the ring that has been unused longest, and tiny
 * rings last. A ring with consumer groups is never chosen to be emptied, because it loses jobs once
 * it is empty. It is only shortened, towards `small_bytes`; events held for jobs count in its size.
 *
 * The rings are kept in heaps, so that no decision has to examine all of them. The heaps are
 * HwTimers, with a size or an age in place of the time. The user of this struct embeds it.
 */
typedef struct
{
  GHashTable *accounts; /* owned: account → Account, see shedding.c */
  guint64 (*measure) (const HwBus *bus);
  guint64 bytes;       /* of all rings */
  guint64 large_bytes; /* this and the next are set by hw_shedding_set_limit() */
  guint64 small_bytes;
} HwShedding;

void hw_shedding_init (HwShedding *self, guint64 (*measure) (const HwBus *bus));
void hw_shedding_clear (HwShedding *self);
/* Derives `large_bytes`, above which a ring is large, and `small_bytes`, up to which it is small.
 * An account that has only small rings gives up nothing. A small ring can still be emptied if its
 * account has larger ones too. */
void hw_shedding_set_limit (HwShedding *self, guint64 max_bytes, guint n_buses);

/* Adds a ring, or brings its place up to date. */
void hw_shedding_put (HwShedding *self, HwRingPlace *ring, gint64 now_us);
void hw_shedding_remove (HwShedding *self, HwRingPlace *ring);

/* Returns: the weight of @account, which ranks it among the accounts that could give up events.
 * That is its bytes beyond `small_bytes` for each ring, or the bytes of its largest ring beyond
 * `small_bytes` if those are more. */
guint64 hw_shedding_weigh (const HwShedding *self, guint32 account);
/* Returns: (transfer full): the weights of all accounts. */
HwLedger *hw_shedding_weigh_all (const HwShedding *self);
/* Returns: the largest weight of any account. @account: (out): that account, unless the result is
 * 0. */
guint64 hw_shedding_find_heaviest (const HwShedding *self, guint32 *account);

/* Frees a part of @excess bytes in one ring of @account. Precondition: the weight of the account is
 * not 0. @freed: (out). Returns: (transfer none): the ring that has given up events. */
HwRingPlace *hw_shedding_take (
  HwShedding *self, guint32 account, guint64 excess, gint64 now_us, guint64 *freed);

G_END_DECLS
