/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/transaction.h"
#include "store/turns.h"

G_BEGIN_DECLS

/**
 * HwDurable:
 *
 * The logs of durable buses, as the main loop knows them. This struct decides which events and
 * which deletions go into the next transaction (decisions 100, 101, 109). The store embeds it.
 */
typedef struct
{
  HwRecords *changes; /* borrowed: the next transaction writes them */
  GHashTable
    *logs; /* owned: number → the struct in durable.c, also of closed buses with rows left */
  GHashTable *open;        /* owned: HwLog → the same struct */
  GPtrArray *active;       /* owned: those that may have work. A transaction looks at no others */
  GQueue deferred;         /* those whose sweep waits until a transaction has room for it */
  GHashTable *reserving;   /* owned: the set of those with records of a reserve */
  gboolean is_reserve_due; /* the next transaction completes the trims that have fed one */
  guint64 last_number;
  HwStoreState state;     /* as the logs know it */
  gint64 next_warning_us; /* that the file is full */
  HwTurns turns;
  GQueue writing;       /* HwTurnsEntry (owned): in the transaction that is under way */
  gboolean lacks_index; /* see HwTransaction, also for the next two */
  gboolean lacks_spare;
  gboolean can_delete;
  gboolean has_refused_events; /* in the last transaction, for lack of the spare file */
  gboolean is_deleting;        /* a purge or a close still has rows to delete */
  guint64 used_bytes;          /* of the database; 0 until a commit has succeeded */
  double inflation;            /* how much more that is than the logs are estimated to take */
} HwDurable;

/* @records: of the last run. Logs that hw_durable_add() does not claim are deleted. */
void hw_durable_init (HwDurable *self, HwRecords *records, HwRecords *changes);
void hw_durable_clear (HwDurable *self);

/* Gives @log the events of log @number, or a new number for 0. Returns: the number. */
guint64 hw_durable_add (HwDurable *self, HwLog *log, guint64 number);
/* Gives @log, which has just been added, the reserve that it has in @records. */
void hw_durable_load_reserve (HwDurable *self, HwLog *log, HwRecords *records);
/* Returns: 0 if @log has no events on the disk. */
guint64 hw_durable_get_number (HwDurable *self, HwLog *log);
/* FALSE once @log is retired or removed. */
gboolean hw_durable_takes_events (HwDurable *self, HwLog *log);
/* Deletes the events of @log, if there are any. */
void hw_durable_remove (HwDurable *self, HwLog *log);
/* Does the same once the readers of a closed bus have left. */
void hw_durable_retire (HwDurable *self, HwLog *log);
/* Leaves alone the logs of the last run that hw_durable_add() has not claimed. */
void hw_durable_keep_unclaimed (HwDurable *self);
/* Notes the buses that are being closed or still have readers. Those that follow do not count, or
 * they could put off a backup for ever. */
void hw_durable_note_closing (HwDurable *self);
/* Whether deleted events are still in the database. @counts_retired: also those of the noted
 * buses. */
gboolean hw_durable_is_sweeping (HwDurable *self, gboolean counts_retired);

/* As HwStoreInterface.put_held() and release(). */
void hw_durable_put_held (HwDurable *self, HwLog *log, guint64 id);
void hw_durable_release (HwDurable *self, HwLog *log, HwIdRange range);

/* Sets the first event and the stored size in @log, which has just become durable. */
void hw_durable_update_log (HwDurable *self, HwLog *log);
/* Lets the next transaction apply the retention of @log. */
void hw_durable_review (HwDurable *self, HwLog *log);

/* Lets the next transaction save all changes of reserves. */
void hw_durable_review_reserves (HwDurable *self);
/* Whether @log has more than its keep-bytes, which takes further transactions to trim. */
gboolean hw_durable_is_trimming (HwDurable *self, HwLog *log);

/* Puts waiting batches and due deletions into @transaction. */
void hw_durable_fill (HwDurable *self,
                      HwTransaction *transaction,
                      const HwBudget *budget,
                      gboolean has_records);
/* Returns: (transfer none): the part of @log in @transaction, which is being filled. */
HwPart *hw_durable_get_part (HwDurable *self, HwLog *log, HwTransaction *transaction);
/* The transaction has ended. Returns: the HwTurnsEntry of each batch that is on the disk now, or
 * was skipped or refused. After a failure the batches wait again. */
GQueue hw_durable_settle (HwDurable *self, const HwTransaction *transaction, HwStoreState state);

G_END_DECLS
