/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/transaction.h"

G_BEGIN_DECLS

/**
 * HwAppends:
 *
 * Makes small commits cheaper by deferring their records.
 *
 * An append is a transaction that adds one row to one log, and changes no records except the
 * idempotency keys of that log. It writes only its row, which halves the number of pages to sync.
 * Nothing is lost by that: the row carries the changes of the keys, and the head of the log and the
 * serial number of the database can be derived from it at the next start.
 *
 * The next transaction of another kind writes the deferred records. Only such a transaction deletes
 * rows, so no row is deleted before the records that derive from it are stored.
 */
typedef struct
{
  HwRecords *deferred; /* owned: changes of records that are not in the database yet */
  /* The number of appends since the records were last written. */
  guint n_rows;
} HwAppends;

void hw_appends_init (HwAppends *self);
void hw_appends_clear (HwAppends *self);

/* Marks @transaction as an append if @may_append is set and the transaction qualifies. Otherwise
 * adds all deferred records to the transaction, together with its serial number @serial. */
void hw_appends_prepare (HwAppends *self,
                         HwTransaction *transaction,
                         guint64 serial,
                         gboolean may_append);
/* @transaction is on the disk. */
void hw_appends_confirm (HwAppends *self, const HwTransaction *transaction);

/* Reads the records of @sqlite, and reconstructs the deferred ones from the rows that appends have
 * written. @appends: (nullable): receives the reconstructed changes, so that a later transaction
 * writes them. Returns: (transfer full) (nullable): all records, as if none had been deferred. */
HwRecords *hw_load_records (HwSqlite *sqlite, HwAppends *appends, GError **error);

G_END_DECLS
