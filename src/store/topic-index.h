/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/reads.h"
#include "store/sqlite.h"

G_BEGIN_DECLS

/* The index of topics in the database (decision 215). These functions block. */

/* A small segment has the rows that begin in one span of this many bytes of the log. Readers scan
 * what follows the last one, and a commit waits while one is made. */
#define HW_TOPIC_INDEX_SEGMENT_BYTES ((guint64) 128 * 1024)

/* Indexes the segments that @rows complete. Precondition: the transaction has written @rows.
 * @deferred_id: (inout): the end of a segment that is left to hw_topic_index_catch_up(), because it
 * takes much more work than @rows do; 0: none. */
gboolean hw_topic_index_extend (
  HwSqlite *sqlite, const HwHead *head, const GArray *rows, guint64 *deferred_id, GError **error);
gboolean hw_topic_index_catch_up (HwSqlite *sqlite,
                                  const HwHead *head,
                                  guint64 *deferred_id,
                                  GError **error);

/* Fills in `rows` and `searched_id` of @read, as far as the index and undamaged rows reach. */
gboolean hw_topic_index_search (HwSqlite *sqlite, HwRead *read, GError **error);

G_END_DECLS
