/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/**
 * HwRowCache:
 *
 * The events of recently parsed rows, for the other readers that need them. A row is found by its
 * content, so retention, a repair or a failover cannot make an entry wrong. Starts as all zeros.
 */
typedef struct
{
  GHashTable *entries; /* owned, nullable: a set of Entry (owned) */
  GQueue order;        /* the same, least recently used first */
  gsize weight;
} HwRowCache;

/* The cache stays usable. */
void hw_row_cache_clear (HwRowCache *self);

/* As hw_rows_load(), for @rows of @log. @keeps: whether to add the rows that the cache lacks. */
GPtrArray *hw_row_cache_load (HwRowCache *self,
                              const HwLog *log,
                              const GArray *rows,
                              gboolean keeps);

G_END_DECLS
