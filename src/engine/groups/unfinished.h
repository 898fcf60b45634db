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
  GTree *chunks;        /* owned: first id → Chunk of unfinished.c (owned) */
  GHashTable *backlogs; /* owned: HwPrincipal → Backlog of unfinished.c (owned) */
  /* The same backlogs by slot number; the pointers in free slots are stale. */
  GPtrArray *slots;   /* owned */
  GArray *free_slots; /* owned, of guint */
  guint64 *buckets;   /* owned, nullable until it is needed: the backlogs by a hash of the topic */
  guint depth;        /* the segments of a topic that count for its bucket; 0 for all */
  gboolean has_had_depth;
  guint64 n_events;
  guint64 n_runs; /* the runs of consecutive ids; a run counts once in each chunk that it touches */
  guint64 bytes;  /* of their envelopes */
  HwHoldings principals; /* the backlogs by size */
} HwUnfinished;

typedef struct
{
  guint64 id;
  gsize size;
  HwPrincipal *principal; /* borrowed, while the event is unfinished */
  guint16 bucket;
} HwUnfinishedEvent;

void hw_unfinished_init (HwUnfinished *self);
void hw_unfinished_clear (HwUnfinished *self);

/* These two return whether the reference was the first or the last one to the event. @size: (out):
 * the size of the event. */
gboolean hw_unfinished_ref (HwUnfinished *self, const HwEvent *event);
gboolean hw_unfinished_unref (HwUnfinished *self, guint64 id, gsize *size);

/* Returns: the first event from @id on; its id is G_MAXUINT64 if there is none. */
HwUnfinishedEvent hw_unfinished_next (const HwUnfinished *self, guint64 id);
/* Returns: the id of the last event up to @id, or 0. */
guint64 hw_unfinished_previous (const HwUnfinished *self, guint64 id);
/* Skips downward from @id over consecutive events that have at least @n_refs references. Returns:
 * the first id that is not such an event, but at least @min_id. */
guint64 hw_unfinished_skip_down (const HwUnfinished *self,
                                 guint64 id,
                                 guint64 min_id,
                                 guint n_refs);
/* The bytes that the events of @principal count for keep-bytes, each with its newline. @principal:
 * (nullable): NULL for all. */
guint64 hw_unfinished_get_backlog (const HwUnfinished *self, const HwPrincipal *principal);
/* Topics that have the same hash share a bucket. */
#define HW_UNFINISHED_BUCKETS 4096
guint16 hw_unfinished_get_bucket (const char *topic, guint depth);
/* An event moves to its new bucket when it gets a further reference. */
void hw_unfinished_set_depth (HwUnfinished *self, guint depth);
/* Returns: the first @depth segments of @topic, in @buffer if it has more. @depth: 0 for all. */
const char *hw_topic_get_lane (const char *topic, guint depth, char buffer[HW_TOPIC_MAX + 1]);
/* Returns: (transfer none): the backlog of each bucket. */
const guint64 *hw_unfinished_get_buckets (HwUnfinished *self);
/* Returns: the bytes of memory that @self takes. */
guint64 hw_unfinished_measure (const HwUnfinished *self);
