/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Joins the queries of several buses into one call of run_shared() in shared.sql, and splits its
 * answer (decision 113). */
#pragma once

#include "cluster/query.h"

G_BEGIN_DECLS

/* @queries: (element-type HwQuery): appends, follows, and calls of enter() with the purpose
 * `return`. Returns: (transfer full). */
HwQuery *hw_shared_query_new (const GPtrArray *queries);

/* Returns: (transfer full) (nullable): the answer to the next of these queries. It is NULL or has
 * no rows if the query has to be repeated, because the database has skipped it or memory is short.
 * @row: (inout): 0 at first. */
PGresult *hw_shared_query_split (const PGresult *result, int *row);

G_END_DECLS
