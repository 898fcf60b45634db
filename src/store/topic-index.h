/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/reads.h"
#include "store/sqlite.h"

G_BEGIN_DECLS

/* The index of topics in the database (decision 215). These functions block. */

/* Indexes the segments that @rows complete. Precondition: the transaction has written @rows. */
gboolean hw_topic_index_extend (HwSqlite *sqlite,
                                const HwHead *head,
                                const GArray *rows,
                                GError **error);

/* Fills in `rows` and `searched_id` of @read, as far as the index and undamaged rows reach. */
gboolean hw_topic_index_search (HwSqlite *sqlite, HwRead *read, GError **error);

G_END_DECLS
