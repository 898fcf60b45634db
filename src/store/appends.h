/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/transaction.h"

G_BEGIN_DECLS

/**
 * HwAppends:
 *
 * An append is a transaction that adds one row and changes no records but the idempotency keys of
 * that log. It writes only its row, which halves the pages to sync. The row carries the changes of
 * the keys, and head and serial number follow from it.
 *
 * The next transaction of another kind writes the deferred records. Only such a transaction deletes
 * rows, so no row goes before its records are stored.
 */
typedef struct
{
  HwRecords *deferred; /* owned: changes that the tables of records lack */
  guint n_rows;
} HwAppends;

void hw_appends_init (HwAppends *self);
void hw_appends_clear (HwAppends *self);

/* Makes @transaction an append if @may_append and it can be one. Otherwise adds the deferred
 * records and @serial to it. */
void hw_appends_prepare (HwAppends *self,
                         HwTransaction *transaction,
                         guint64 serial,
                         gboolean may_append);
/* @transaction is on the disk. */
void hw_appends_confirm (HwAppends *self, const HwTransaction *transaction);

/* Returns: (transfer full) (nullable): the records of @sqlite, as if no transaction had deferred
 * any. @appends: (nullable): receives those that were deferred. */
HwRecords *hw_load_records (HwSqlite *sqlite, HwAppends *appends, GError **error);

G_END_DECLS
