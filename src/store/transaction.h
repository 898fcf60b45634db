/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/sqlite.h"

G_BEGIN_DECLS

/* The share of one log in a transaction. */
typedef struct
{
  HwHead head;  /* with `rows`; retention moves its beginning */
  GArray *rows; /* owned, of HwRow */
  guint64 keep_bytes;
  gint64 expired_us;   /* rows up to this time go; 0: none */
  gboolean must_sweep; /* (inout): rows in front of the head may be left */
  gboolean is_deleted; /* the records of the log go with its last row */
} HwPart;

/**
 * HwTransaction:
 *
 * Changes that reach the disk together or not at all. The main loop fills a transaction, then the
 * store thread has it until the commit has ended.
 */
typedef struct
{
  HwRecords *records; /* owned */
  GPtrArray *parts;   /* owned, of HwPart */
  guint64 max_bytes;  /* of the database and its write-ahead log */

  /* A commit fills these in. */
  guint64 file_bytes; /* see hw_sqlite_measure() */
  guint64 used_bytes;
  gboolean may_use_ids; /* buses in memory may use their new ids, even if the commit has failed */
} HwTransaction;

HwTransaction *hw_transaction_new (void);
void hw_transaction_free (HwTransaction *self);
/* @part: has no `rows` yet. Returns: (transfer none): its copy. */
HwPart *hw_transaction_add_part (HwTransaction *self, HwPart part);

/* A transaction takes no further batch once its events weigh so much (decisions 101, 109). */
static inline gsize
hw_transaction_get_room (const HwTransaction *self)
{
  return MIN (4 * 1024 * 1024, self->max_bytes / 64);
}

/* Whether the log of @self is beyond its retention. */
gboolean hw_part_must_trim (const HwPart *self);

/* Writes rows and records, and applies retention. Blocks until all of it is on the disk. */
gboolean hw_transaction_commit (HwTransaction *self, HwSqlite *sqlite, GError **error);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwTransaction, hw_transaction_free)

G_END_DECLS
