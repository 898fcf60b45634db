/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* An inverted index of topics, for the ring and for the store (decision 215). A posting says that a
 * block of ids has an event with a certain key. Keys are hashes of a topic and of its prefixes, so
 * a block that is found may still lack a match. The store keeps postings, so their form is fixed.
 */

#define HW_BLOCK_IDS 16

/* A posting has only the low bits of its block, so a list of them spans at most this many ids. */
#define HW_POSTINGS_BLOCKS 2048
#define HW_POSTINGS_IDS    ((guint64) (HW_POSTINGS_BLOCKS - 1) * HW_BLOCK_IDS)

typedef struct
{
  guint64 words[HW_POSTINGS_BLOCKS / 64];
} HwBlockSet;

/* Returns: (transfer full) (nullable): a guint32 key for each of @patterns, which is also the least
 * posting that has it. NULL if there is no pattern, or one starts with `*`. */
GBytes *hw_postings_find_keys (const char *const *patterns);

/* Returns: (transfer full): an empty array of guint32. */
GArray *hw_postings_new (void);
void hw_postings_add (GArray *self, guint64 id, const char *topic);
/* Also removes duplicates. */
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
