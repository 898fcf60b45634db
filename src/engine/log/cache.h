/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/reader.h"

G_BEGIN_DECLS

/**
 * HwLogCache:
 *
 * Finds events of a log by id, for an owner that serves several queues in turn and so reads at
 * several places at once. HwLogReader alone would read a whole piece for each such event. All
 * caches of an engine share one memory limit.
 */
typedef struct
{
  HwLogReader reader;
  GHashTable *events;   /* owned, nullable: id → HwEvent (borrowed from `order`) */
  GQueue order;         /* HwEvent (owned), oldest entry first */
  GList link;           /* in the HwPieces of the log while `order` has events */
  gboolean is_by_topic; /* set this if the owner has a queue for each topic, not principal */
  guint64 wanted_id;    /* of the read that is under way */
  guint n_queues;       /* likewise */
  guint64 lost_id;      /* the store lacks the events from here to before `found_id` */
  guint64 found_id;
  guint64 stride;    /* a descending read begins this far below the event that is wanted */
  guint64 sought_id; /* by the last of these */
  gboolean was_used; /* since the last tick */
  void (*ready) (gpointer user_data);
  gpointer user_data; /* borrowed */
} HwLogCache;

/* @ready: a read has ended, so hw_log_cache_get() is worth another call. */
void hw_log_cache_init (HwLogCache *self,
                        HwLog *log,
                        void (*ready) (gpointer user_data),
                        gpointer user_data);
/* Frees the events and cancels a read. The cache stays usable. */
void hw_log_cache_clear (HwLogCache *self);
/* Does that if the cache has been idle since the last call. */
void hw_log_cache_tick (HwLogCache *self);

/**
 * hw_log_cache_get:
 * @id: at most the last id of the log
 * @n_queues: how many queues the owner serves; each gets an equal part of the cache
 * @is_lost: (out): the log does not have the event
 *
 * Returns: (transfer none) (nullable): valid until the next call; NULL if it is lost, or until
 * `ready`.
 */
HwEvent *hw_log_cache_get (HwLogCache *self, guint64 id, guint n_queues, gboolean *is_lost);

/* The same for a caller that goes on with lower ids. */
HwEvent *hw_log_cache_get_descending (HwLogCache *self, guint64 id, gboolean *is_lost);

/* Returns: @id, or the first id after it that the store has, if the last read has shown a gap. */
static inline guint64
hw_log_cache_skip_gap (const HwLogCache *self, guint64 id)
{
  return id >= self->lost_id && id < self->found_id ? self->found_id : id;
}

/* Returns: @id, or the id before the part of its gap that the last read has shown. */
static inline guint64
hw_log_cache_skip_gap_down (const HwLogCache *self, guint64 id)
{
  return id >= self->lost_id && id < self->found_id ? self->lost_id - 1 : id;
}

G_END_DECLS
