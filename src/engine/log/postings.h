/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* An inverted index of topics, for the ring and for the store (decision 215). Ids are grouped into
 * blocks of HW_BLOCK_IDS. A posting is a guint32 with a key in its high bits and a block in its low
 * bits, and says that this block has an event with this key. Keys are hashes of a topic and of its
 * prefixes, so a block that is found may still lack a matching event. The store keeps postings on
 * disk, so their format must not change. */

#define HW_BLOCK_IDS 16

/* A posting has only the low bits of its block number, so one list of postings can cover at most
 * HW_POSTINGS_IDS ids. */
#define HW_POSTINGS_BLOCKS 2048
#define HW_POSTINGS_IDS    ((guint64) (HW_POSTINGS_BLOCKS - 1) * HW_BLOCK_IDS)

typedef struct
{
  guint64 words[HW_POSTINGS_BLOCKS / 64];
} HwBlockSet;

/* Returns: (transfer full) (nullable): a guint32 key for each of @patterns. A key is also the
 * smallest posting with that key. The result is NULL if the index cannot help, because there is no
 * pattern or a pattern starts with `*`. */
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
 * Precondition: @self is sorted, and its ids begin at 0. */
guint hw_postings_find_block (const GArray *self, GBytes *keys, guint block);

/* Returns: the first id from @id on that is in one of the blocks, or else @last_id + 1. */
guint64 hw_block_set_next (const HwBlockSet *self, guint64 id, guint64 last_id);

G_END_DECLS
