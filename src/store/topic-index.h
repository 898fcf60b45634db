/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/reads.h"
#include "store/sqlite.h"

G_BEGIN_DECLS

/* The index of topics in the database, which lets a reader with patterns skip the rows that cannot
 * match (decision 215). It consists of segments, each with the postings of consecutive events.
 * These functions block. */

/* The bytes of a log are divided into spans of this size, and a small segment covers the rows that
 * begin in one span. The size bounds both the unindexed tail of the log, which readers have to
 * scan, and the time for which writing a segment delays a commit. */
#define HW_TOPIC_INDEX_SEGMENT_BYTES ((guint64) 128 * 1024)

/* Writes the segments that @rows complete. Precondition: the transaction has written @rows.
 *
 * If @rows are small, indexing a segment would be much more work than writing them, so it is left
 * to hw_topic_index_catch_up(). @deferred_id: (inout): the last id of that segment; 0: none. */
gboolean hw_topic_index_extend (
  HwSqlite *sqlite, const HwHead *head, const GArray *rows, guint64 *deferred_id, GError **error);
/* Writes the segment that hw_topic_index_extend() has deferred, if any, and resets @deferred_id. */
gboolean hw_topic_index_catch_up (HwSqlite *sqlite,
                                  const HwHead *head,
                                  guint64 *deferred_id,
                                  GError **error);

/* Fills in `rows` and `searched_id` of @read, as far as the index and undamaged rows reach. */
gboolean hw_topic_index_search (HwSqlite *sqlite, HwRead *read, GError **error);

G_END_DECLS
