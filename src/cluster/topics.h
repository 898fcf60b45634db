/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/* The column `topics` of headway.commit, with which PostgreSQL skips the rows that a reader does
 * not want. It has three bytes for each distinct key (see postings.h) of the events in its row, so
 * at most 21 bytes for each event. The database keeps these values, so their form is fixed.
 *
 * The encoders return an argument in the binary format of PostgreSQL. (transfer full) */

/* The column for a row with @events, as a bytea. */
GString *hw_topics_encode_row (const GPtrArray *events);
/* The column for each of @rows, as a bytea[]. @events: those of all rows, in order. The rows
 * beyond their end get NULL, because hw_rows_load() stops at a line that it cannot read. */
GString *hw_topics_encode_rows (const GArray *rows, const GPtrArray *events);
/* A pattern for LIKE for each of @keys, as a bytea[]. */
GString *hw_topics_encode_patterns (GBytes *keys);

/* Appends to @rows the events of @row that have one of @keys, which spares the reader the loading
 * of the others. It may append some of those too. Returns: the bytes of the appended lines. */
gsize hw_topics_select (GArray *rows, const HwRow *row, GBytes *keys);

G_END_DECLS
