/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* An inverted index of topics, for the ring and for the store (decision 215). Ids are grouped into
 * blocks of HW_BLOCK_IDS. A posting is a guint32 with a key in its high bits and a block in its low
 * bits, and says that this block has an event with this key. Keys are hashes of a topic and of its
 * prefixes, so a block that is found may still lack a matching event. The store keeps postings on
 * disk and the cluster keeps keys, so neither this format nor the way in which keys are computed
 * may change. Otherwise searches would skip stored events that match. */

#define HW_BLOCK_IDS 16

/* A posting has only the low bits of its block number, so one list of postings can cover at most
 * HW_POSTINGS_IDS consecutive ids. That leaves one block spare, because the ids may begin in the
 * middle of a block. */
#define HW_POSTINGS_BLOCKS 2048
#define HW_POSTINGS_IDS    ((guint64) (HW_POSTINGS_BLOCKS - 1) * HW_BLOCK_IDS)

/* A set of blocks, with one bit for each block number modulo HW_POSTINGS_BLOCKS. */
typedef struct
{
  guint64 words[HW_POSTINGS_BLOCKS / 64];
} HwBlockSet;

/* Returns: (transfer full) (nullable): sorted guint32 keys, of which every event that matches
 * @patterns has at least one. A pattern gives the key of its whole text or, if it has a `*`, of the
 * longest indexed prefix before that. The block bits of a key are 0. The result is NULL if the
 * index cannot help, because there is no pattern or a pattern starts with `*`. */
GBytes *hw_postings_find_keys (const char *const *patterns);

/* Returns: (transfer full): an empty array of guint32. */
GArray *hw_postings_new (void);
void hw_postings_add (GArray *self, guint64 id, const char *topic);
/* Sorts the postings, and removes duplicates. */
void hw_postings_sort (GArray *self);
/* Returns: the index of the first posting that is not below @key. Precondition: @self is sorted. */
guint hw_postings_bisect (const GArray *self, guint32 key);
/* Adds the blocks that have @key to @blocks. Precondition: @self is sorted. */
void hw_postings_select (const GArray *self, guint32 key, HwBlockSet *blocks);
/* Returns: the first block from @block on that has one of @keys, or HW_POSTINGS_BLOCKS.
 * Precondition: @self is sorted, and its block numbers have not wrapped around. The reserve ensures
 * that by numbering its blocks from 0 instead of passing event ids to hw_postings_add(). */
guint hw_postings_find_block (const GArray *self, GBytes *keys, guint block);

/* Returns: the first id from @id on that is in one of the blocks, or else @last_id + 1. */
guint64 hw_block_set_next (const HwBlockSet *self, guint64 id, guint64 last_id);

G_END_DECLS
