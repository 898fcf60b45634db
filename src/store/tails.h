/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/reads.h"

G_BEGIN_DECLS

/* What the appends of one log have deferred; see HwAppends. */
typedef struct
{
  HwHead head;   /* with all appends */
  GArray *rows;  /* owned, of HwRow: the staged ones, merged. They follow all rows in `commits` */
  GString *keys; /* owned: the changes of keys, see HwLogRecords */
  guint64 position; /* of the first append */
  guint n_appends;
  gsize bytes;     /* of their lines */
  gsize weight;    /* its memory, without the spare capacity of its strings */
  gboolean is_due; /* the present transaction files it */
  GList link;
} HwTail;

/* The tails of all logs. HwAppends embeds this struct. */
typedef struct
{
  GHashTable *by_number; /* owned: number of a log → HwTail (owned) */
  GQueue by_age;         /* HwTail (borrowed) */
  guint64 n_appends;     /* the sum over all tails, as is the next */
  gsize weight;
} HwTails;

void hw_tails_init (HwTails *self);
void hw_tails_clear (HwTails *self);

/* Returns: (transfer none) (nullable). */
static inline HwTail *
hw_tails_lookup (const HwTails *self, guint64 number)
{
  return g_hash_table_lookup (self->by_number, &number);
}

/* Notes the append of @row with @keys, (nullable), at @position. @head: includes @row. Returns:
 * (transfer none): the tail of its log. */
HwTail *hw_tails_add (
  HwTails *self, const HwHead *head, const HwRow *row, const GString *keys, guint64 position);
/* Keeps a copy of @row, which has just been added to @tail. @span_us: see hw_row_merge(). */
void hw_tails_stage (HwTails *self, HwTail *tail, const HwRow *row, gint64 span_us);
void hw_tails_remove (HwTails *self, HwTail *tail);

/* Continues @read, for which the table `commits` has no row, in the tail of its log. */
void hw_tails_read (const HwTails *self, HwRead *read);

G_END_DECLS
