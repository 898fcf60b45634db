/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/**
 * HwRowCache:
 *
 * Caches the events of recently parsed rows, so that several readers of the same rows parse them
 * only once. A row is looked up by its content, so retention, a repair or a failover cannot make an
 * entry wrong. A struct of zeros is an empty cache.
 */
typedef struct
{
  GHashTable *entries; /* owned, nullable: a set of Entry (owned) */
  GQueue order;        /* the same, least recently used first */
  gsize weight;
} HwRowCache;

/* Frees all entries. The cache can still be used afterwards. */
void hw_row_cache_clear (HwRowCache *self);

/* Like hw_rows_load() for the @rows of @log, but reuses the events of cached rows. @keeps: whether
 * to add the other rows to the cache. */
GPtrArray *hw_row_cache_load (HwRowCache *self,
                              const HwLog *log,
                              const GArray *rows,
                              gboolean keeps);

G_END_DECLS
