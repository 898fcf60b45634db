/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/log.h"

G_BEGIN_DECLS

/**
 * HwLogReader:
 *
 * Finds the events of a log for one subscription. Those that the ring has dropped come from the
 * store, a piece at a time. The store reads the next piece while the reader takes the present one.
 * So a reader costs two pieces, however far it is behind. The subscription owns it.
 */
typedef struct
{
  HwLog *log;            /* borrowed */
  GPtrArray *piece;      /* owned, nullable: of HwEvent, by id */
  GPtrArray *next_piece; /* owned, nullable */
  HwIdRange covered;     /* `piece` has all wanted events of these ids */
  HwIdRange next_covered;
  GList link;          /* in the HwPieces of the log while `data` is set */
  guint read;          /* of the store; 0: none is under way */
  gboolean is_waiting; /* for that read */
  guint64 asked_id;    /* the first event that it is to bring */
  guint64 end_id;      /* the last id of the log when it began */
  guint64 first_id;    /* the store has lost the wanted events below this id */
  guint64 damaged_id;  /* the last id that hw_log_reader_next() skipped as damaged; 0: none */
  /* Set this after hw_log_reader_init() to ignore retention. The reader then gets every event that
   * the store still has (see HwLogJobs), and only `first_id` says which ones are gone. */
  gboolean reads_held;
  /* Borrowed, nullable. Set this to read the reserve too, as far back as no event that matches
   * these patterns is lost. With `accepts_holes`, the reader gets all of the reserve. */
  const char *const *patterns;
  gboolean accepts_holes;
  void (*ready) (gpointer user_data);
  gpointer user_data; /* borrowed */
} HwLogReader;

/* @ready: an event that could not be had is there now, or gone from the log. */
void hw_log_reader_init (HwLogReader *self,
                         HwLog *log,
                         void (*ready) (gpointer user_data),
                         gpointer user_data);
void hw_log_reader_clear (HwLogReader *self);

static inline gboolean
hw_log_reader_reads_reserve (const HwLogReader *self)
{
  return self->patterns != NULL && self->log->losses != NULL &&
         (self->log->first_id == 0 || self->log->options.storage == HW_STORAGE_DURABLE);
}

/* Returns: the first id from @id on after which this reader has lost nothing. That can rise with
 * every change of the log. */
guint64 hw_log_reader_skip_losses (const HwLogReader *self, guint64 id);
/* Returns: the same, or an earlier reserved event for a reader that accepts holes. */
guint64 hw_log_reader_find_start (const HwLogReader *self, guint64 id);
/* Returns: the first id from @id on that is not in a hole before the history. */
guint64 hw_log_reader_skip_hole (const HwLogReader *self, guint64 id);
/* Whether @event is a former value whose successor may be lost. The reader would take it for the
 * present one, so it counts as lost too. */
gboolean hw_log_reader_is_stale (const HwLogReader *self, const HwEvent *event);

/* Precondition: the log has event @id. Returns: (transfer none) (nullable): NULL until `ready`, or
 * if the event turns out to be beyond keep-seconds. */
HwEvent *hw_log_reader_get (HwLogReader *self, guint64 id);
/* Returns the first event from @id on that the log has, and moves @id behind it. NULL until
 * `ready`, or with @id above the last id. */
HwEvent *hw_log_reader_next (HwLogReader *self, guint64 *id);

/* Moves @id over events that have none of @keys, (nullable), at most to @until_id + 1; see
 * postings.h. All calls of a reader must pass the same keys. Returns: whether @id has moved, which
 * costs at least one of @looks. If not, the caller gets the event as usual, or waits. For a reader
 * that accepts holes, @id can move over losses. */
gboolean hw_log_reader_skip (
  HwLogReader *self, GBytes *keys, guint64 *id, guint64 until_id, guint *looks);

/* For callers that must copy every event. FALSE with UNAVAILABLE: the reader has skipped damaged
 * events, or is waiting for a store that cannot read. */
gboolean hw_log_reader_check (const HwLogReader *self, GError **error);

static inline gboolean
hw_log_reader_is_waiting (const HwLogReader *self)
{
  return self->is_waiting;
}

G_END_DECLS
