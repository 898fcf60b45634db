/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/event.h"

G_BEGIN_DECLS

/* A place stands for a queued event or for a gap, until the reader gets it. */
typedef struct
{
  GList link; /* `data` is the place itself */
  guint64 id; /* of the event; of a gap the first that was lost */
} HwPlace;

/* Why events were lost: a closed set, because metrics use it too (decision 47). */
typedef enum
{
  HW_GAP_BUDGET,           /* over the bytes of the route */
  HW_GAP_COUNT_CAP,        /* over the events of a principal or of the route */
  HW_GAP_OVERSIZE,         /* the event alone is over the bytes of the route */
  HW_GAP_LAGGED,           /* a `broadcast` reader fell out of its window */
  HW_GAP_RING,             /* the log no longer has what a reader without a queue still needs */
  HW_GAP_FULL,             /* the queue of a handler, or of a reader that is evicted */
  HW_GAP_RESTART,          /* the bus began anew, without its old events */
  HW_GAP_DAMAGED,          /* the disk no longer gives back what was written */
  HW_GAP_RETENTION,        /* the events were beyond keep-bytes or keep-seconds */
  HW_GAP_UNKNOWN_POSITION, /* the bus never had the position of the reader: no range is known */
  HW_N_GAP_REASONS
} HwGapReason;

/* By HwGapReason. */
extern const char *const hw_gap_reason_names[];

/**
 * HwGap:
 *
 * A gap counts events that were lost in one place, until their reader hears of them.
 * The owner of the gap knows where it stands among the events: a route, a position, a handler.
 */
typedef struct
{
  HwPlace place; /* has the first id that was lost */
  guint64 last_id;
  guint64 count;          /* 0: unknown */
  guint64 bytes;          /* cost; 0: unknown */
  guint64 opened_at;      /* id of the newer event for which the first one was dropped */
  HwPrincipal *principal; /* owned, nullable: NULL where there are several */
  HwGapReason reason;     /* of the first loss */
  gboolean is_filtered;   /* `count` is an upper bound: it includes events that the filter hides */
  gboolean is_brief;      /* says nothing of bytes, instead of 0 */
  gboolean resets_values; /* all retained values follow */
} HwGap;

/* @opened_at: id of the event that was being published when @event was lost. */
HwGap *hw_gap_new (HwGapReason reason, const HwEvent *event, guint64 opened_at);
void hw_gap_free (HwGap *self);
/* Counts one more loss. The caller keeps the first id, because a route moves the place with it. */
void hw_gap_add (HwGap *self, const HwEvent *event);
/* Adds the numbers of @other. The reason becomes that of the older gap. */
void hw_gap_absorb (HwGap *self, const HwGap *other);
/* @gap, @other: (transfer full) (nullable). Returns: (transfer full) (nullable): one gap for both.
 */
HwGap *hw_gap_merge (HwGap *gap, HwGap *other);

/* Returns: (transfer full): the synthetic event `gap`, of at most HW_NOTICE_SIZE_MAX bytes. */
HwEvent *hw_gap_to_event (const HwGap *self, HwPrincipal *system, HwInstant now);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwGap, hw_gap_free)

G_END_DECLS
