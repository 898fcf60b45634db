/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"

G_BEGIN_DECLS

/**
 * HwTally:
 *
 * A tally holds the numbers of a bus that the bus itself does not keep. The engine has one for each
 * bus, which begins as zeros. Only stats.c touches the members.
 */
typedef struct
{
  GHashTable *publishers; /* owned, nullable: a record for each HwPrincipal of the last minute */
  guint64 events;         /* since the last report */
  guint64 bytes;          /* their cost */
  GQueue departed;        /* owned records of the last readers that left with a loss */
  guint64 departed_lost;  /* events that all former readers have lost */
} HwTally;

void hw_tally_add_event (HwTally *self, const HwEvent *event);
/* Notes that a publish of @principal was refused or delayed, because it exceeded a rate. */
void hw_tally_add_limit (HwTally *self, HwPrincipal *principal);
/* Keeps the loss of a reader that ends, so that people still see it afterwards. */
void hw_tally_add_departure (HwTally *self, HwSubscription *subscription);
void hw_tally_forget_publishers (HwTally *self);
void hw_tally_clear (HwTally *self);

/**
 * HwStats:
 *
 * HwStats writes the events of the bus `headway` (docs/http-api.md), in rounds: one report for each
 * bus, then the totals. The engine owns it while that bus has readers (decision 185).
 */
typedef struct _HwStats HwStats;

/* @bus: gets the events. Both arguments are borrowed, and outlive the result. */
HwStats *hw_stats_new (HwBus *bus, HwDispatcher *dispatcher, HwInstant now);
void hw_stats_free (HwStats *self);

/* FALSE: too little time has passed to tell rates, and no round begins. */
gboolean hw_stats_begin_round (HwStats *self, HwInstant now);
/* Publishes the report about @bus, and lets @tally count anew. @n_waiting and @n_refused count
 * its scheduled events in these two states. */
void hw_stats_report (HwStats *self, HwBus *bus, HwTally *tally, guint n_waiting, guint n_refused);
/* Has the next totals list @bus, which does not exist yet, with those who wait for it. */
void hw_stats_note_awaited (HwStats *self, HwBus *bus);
/* Has the next totals tell the longest backlog on D-Bus. @principal: (nullable). */
void hw_stats_note_backlog (HwStats *self, HwPrincipal *principal, guint n_calls);
void hw_stats_end_round (HwStats *self);

G_END_DECLS
