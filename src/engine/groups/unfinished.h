/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/log.h"

/**
 * HwUnfinished:
 *
 * The events of a bus that some group has not finished, each with the number of those groups. It
 * knows their sizes and principals in about twelve bytes each, so that jobs can be counted, lost
 * and discarded while their events stay on disk. HwGroups embeds it.
 */
typedef struct
{
  GTree *chunks;        /* owned: first id → the struct in unfinished.c (owned) */
  GHashTable *backlogs; /* owned: HwPrincipal → the other struct there (owned) */
  GPtrArray *slots;     /* owned: the same by number, except in the free slots */
  GArray *free_slots;   /* owned, of guint */
  guint64 *buckets; /* owned, nullable until it is needed: the backlogs by a hash of the topic */
  guint64 n_events;
  guint64 n_runs;        /* of consecutive ids; one that crosses a chunk counts twice */
  guint64 bytes;         /* of their envelopes */
  HwHoldings principals; /* the backlogs by size */
} HwUnfinished;

typedef struct
{
  guint64 id;
  gsize size;
  HwPrincipal *principal; /* borrowed, while the event is unfinished */
} HwUnfinishedEvent;

void hw_unfinished_init (HwUnfinished *self);
void hw_unfinished_clear (HwUnfinished *self);

/* Both return whether that was the first or last reference. @size: (out). */
gboolean hw_unfinished_ref (HwUnfinished *self, const HwEvent *event);
gboolean hw_unfinished_unref (HwUnfinished *self, guint64 id, gsize *size);

/* Returns: the first event from @id on; its id is G_MAXUINT64 if there is none. */
HwUnfinishedEvent hw_unfinished_next (const HwUnfinished *self, guint64 id);
/* Returns: the id of the last event up to @id, or 0. */
guint64 hw_unfinished_previous (const HwUnfinished *self, guint64 id);
/* Goes down from @id over the events that have at least @n_refs references. Returns: the first id
 * that is not one of them, but at least @min_id. */
guint64 hw_unfinished_skip_down (const HwUnfinished *self,
                                 guint64 id,
                                 guint64 min_id,
                                 guint n_refs);
/* The bytes that the events of @principal count for keep-bytes, each with its newline. @principal:
 * (nullable): NULL for all. */
guint64 hw_unfinished_get_backlog (const HwUnfinished *self, const HwPrincipal *principal);
/* Topics that have the same hash share a bucket. */
#define HW_UNFINISHED_BUCKETS 4096
guint16 hw_unfinished_get_bucket (const HwEvent *event);
/* Returns: (transfer none): the backlog of each bucket. */
const guint64 *hw_unfinished_get_buckets (HwUnfinished *self);
/* Bytes of memory. */
guint64 hw_unfinished_measure (const HwUnfinished *self);
