/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/transaction.h"

G_BEGIN_DECLS

/**
 * HwAppends:
 *
 * Makes small commits cheaper by deferring their records.
 *
 * An append is a part of a transaction that only adds one row to its log. It writes neither the
 * head nor the idempotency keys of that log, which would take several more pages for each log.
 * Nothing is lost by that: the row carries the changes of the keys, and the head can be derived
 * from it at the next start.
 *
 * The next part of another kind writes the deferred records of its log. Only such a part deletes
 * rows, so no row is deleted before the records that derive from it are stored.
 *
 * The serial number of the database is that in the record HW_RECORD_SERIAL plus the number of rows
 * behind the stored heads. It grows by one for each append, and by one for each transaction that
 * writes records. Earlier releases compute the same sum at their start.
 */
typedef struct
{
  HwRecords *deferred;      /* owned: changes of records that are not in the database yet */
  GHashTable *rows_by_head; /* owned: name of a deferred head → rows behind the stored head */
  guint n_rows;             /* the sum of those */
  guint64 bytes;            /* of all appended rows since `n_rows` was last 0 */
} HwAppends;

void hw_appends_init (HwAppends *self);
void hw_appends_clear (HwAppends *self);

/* Marks the parts of @transaction that are appends, and adds the deferred records that are due.
 * Without @may_defer, it marks none and adds all; such a call may follow an earlier one for the
 * same transaction, whose marks then stay. Returns: the serial number after the commit, where
 * @serial is the present one.
 */
guint64 hw_appends_prepare (HwAppends *self,
                            HwTransaction *transaction,
                            guint64 serial,
                            gboolean may_defer);
/* @transaction is on the disk. */
void hw_appends_confirm (HwAppends *self, const HwTransaction *transaction);

/* Reads the records of @sqlite, and reconstructs the deferred ones from the rows that appends have
 * written. @appends: (nullable): receives the reconstructed changes, so that a later transaction
 * writes them. Returns: (transfer full) (nullable): all records, as if none had been deferred. */
HwRecords *hw_load_records (HwSqlite *sqlite, HwAppends *appends, GError **error);

G_END_DECLS
