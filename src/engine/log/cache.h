/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/reader.h"

G_BEGIN_DECLS

/**
 * HwLogCache:
 *
 * Finds the events of a log by id, for an owner that serves several queues in turn and therefore
 * reads at several places of the log at once. An HwLogReader keeps only one piece of the log (the
 * events of one read from the store), so on its own it would read a whole piece for each event. All
 * caches of an engine share one memory limit.
 */
typedef struct
{
  HwLogReader reader;
  GHashTable *events;   /* owned, nullable: id → HwEvent (borrowed from `order`) */
  GQueue order;         /* HwEvent (owned), oldest entry first */
  GList link;           /* in `caches` of the log's HwPieces while `order` has events */
  gboolean is_by_topic; /* set this if the owner's queues are by topic instead of by principal */
  guint64 wanted_id;    /* the id that the current read was started for */
  guint n_queues;       /* the argument of hw_log_cache_get() for that read */
  /* The store lacks the events from this id up to, but not including, `found_id`. */
  guint64 lost_id;
  guint64 found_id;
  guint64 stride;    /* a descending read begins this far below the event that is wanted */
  guint64 sought_id; /* the id that the last descending read was looking for */
  gboolean was_used; /* since the last tick */
  void (*ready) (gpointer user_data);
  gpointer user_data; /* borrowed */
} HwLogCache;

/* @ready: is called when a read from the store has ended, so that the owner can call
 * hw_log_cache_get() again. */
void hw_log_cache_init (HwLogCache *self,
                        HwLog *log,
                        void (*ready) (gpointer user_data),
                        gpointer user_data);
/* Frees the events and cancels a read. The cache stays usable. */
void hw_log_cache_clear (HwLogCache *self);
/* Clears the cache if it has not been used since the previous call, and no read is in progress. */
void hw_log_cache_tick (HwLogCache *self);

/**
 * hw_log_cache_get:
 * @id: at most the last id of the log
 * @n_queues: how many queues the owner serves; each gets an equal part of the cache
 * @is_lost: (out): the log does not have the event
 *
 * Returns: (transfer none) (nullable): the event, which is valid until the next call. NULL if the
 * event is lost, or if the caller has to wait for `ready` and then ask again.
 */
HwEvent *hw_log_cache_get (HwLogCache *self, guint64 id, guint n_queues, gboolean *is_lost);

/* Like hw_log_cache_get(), for a caller that will ask for lower ids next. */
HwEvent *hw_log_cache_get_descending (HwLogCache *self, guint64 id, gboolean *is_lost);

/* If the last read has shown that @id lies in a gap of the store, returns the first id after that
 * gap. Otherwise returns @id. */
static inline guint64
hw_log_cache_skip_gap (const HwLogCache *self, guint64 id)
{
  return id >= self->lost_id && id < self->found_id ? self->found_id : id;
}

/* If the last read has shown that @id lies in a gap of the store, returns the id before the known
 * part of that gap. Otherwise returns @id. */
static inline guint64
hw_log_cache_skip_gap_down (const HwLogCache *self, guint64 id)
{
  return id >= self->lost_id && id < self->found_id ? self->lost_id - 1 : id;
}

G_END_DECLS
