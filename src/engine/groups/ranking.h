/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/trees.h"

/* A path has three keys: the account that has created the group, the principal of the job, and its
 * queue. For a result, the third key is its group. */
#define HW_RANKING_LEVELS 3

typedef struct
{
  gconstpointer keys[HW_RANKING_LEVELS]; /* only compared, never dereferenced */
} HwRankingPath;

typedef struct _HwRankingNode
{
  guint64 bytes;
  struct _HwRankingNode *parent; /* borrowed, nullable */
  gconstpointer key;
  GTree *members; /* owned: the nodes below it, the largest first; in a leaf, id → job */
  guint64 number; /* orders equally large nodes by age; in the root, the last number given out */
} HwRankingNode;

/**
 * HwRanking:
 *
 * Decides which held job is lost when there is no space for all: the oldest one of the largest
 * queue, of the largest principal, of the largest account. That divides the space equally at each
 * level, so nobody gains by having more groups or topics. HwGroups embeds it.
 */
typedef struct
{
  HwRankingNode root;
  GHashTable *nodes; /* owned: HwRankingNode (owned), by parent and key */
} HwRanking;

void hw_ranking_init (HwRanking *self);
void hw_ranking_clear (HwRanking *self);

/* Returns: the bytes of memory that the ranking takes. */
gint64 hw_ranking_measure (const HwRanking *self);

/* @job: a pointer to the id of the job, which is the first member of an HwJob. Returns:
 * (transfer none): the leaf that has the job. */
HwRankingNode *hw_ranking_add (HwRanking *self, HwRankingPath path, gpointer job, gsize size);
void hw_ranking_remove (HwRanking *self, HwRankingNode *leaf, gpointer job, gsize size);

/* Whether, at some level from @first_level on, another node would still be larger than the one on
 * @path after @size is added. A new job of that size would then not be the next to be lost. */
gboolean hw_ranking_has_larger (HwRanking *self, HwRankingPath path, gsize size, guint first_level);
/* Returns: (nullable): the job to lose among those whose path begins with the first @n_keys of
 * @path. */
gpointer hw_ranking_choose (HwRanking *self, HwRankingPath path, guint n_keys);
