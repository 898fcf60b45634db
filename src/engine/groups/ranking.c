/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/ranking.h"

#define NODE_MEMORY 176

static int
compare_sizes (gconstpointer a, gconstpointer b)
{
  const HwRankingNode *first = a;
  const HwRankingNode *second = b;

  if (first->bytes != second->bytes)
    return first->bytes > second->bytes ? -1 : 1;
  return (first->number > second->number) - (first->number < second->number);
}

static guint
node_hash (gconstpointer data)
{
  const HwRankingNode *self = data;

  return g_direct_hash (self->parent) * 31 + g_direct_hash (self->key);
}

static gboolean
node_equal (gconstpointer a, gconstpointer b)
{
  const HwRankingNode *first = a;
  const HwRankingNode *second = b;

  return first->parent == second->parent && first->key == second->key;
}

static void
node_free (gpointer data)
{
  g_tree_unref (((HwRankingNode *) data)->members);
  g_free (data);
}

void
hw_ranking_init (HwRanking *self)
{
  self->root = (HwRankingNode){ .members = g_tree_new (compare_sizes) };
  self->nodes = g_hash_table_new_full (node_hash, node_equal, node_free, NULL);
}

void
hw_ranking_clear (HwRanking *self)
{
  g_tree_unref (self->root.members);
  g_hash_table_unref (self->nodes);
}

gint64
hw_ranking_measure (const HwRanking *self)
{
  return (gint64) g_hash_table_size (self->nodes) * NODE_MEMORY;
}

/* Returns: (nullable). */
static HwRankingNode *
find_child (HwRanking *self, HwRankingNode *parent, gconstpointer key)
{
  return g_hash_table_lookup (self->nodes, &(HwRankingNode){ 0, parent, key });
}

/* Adds @change, which may be negative, to @node and its ancestors, and frees those that become
 * empty. */
static void
change_size (HwRanking *self, HwRankingNode *node, gint64 change)
{
  for (HwRankingNode *parent; (parent = node->parent) != NULL; node = parent)
    {
      g_tree_remove (parent->members, node);
      node->bytes += (guint64) change;
      if (node->bytes > 0)
        g_tree_insert (parent->members, node, node);
      else
        g_hash_table_remove (self->nodes, node);
    }
}

HwRankingNode *
hw_ranking_add (HwRanking *self, HwRankingPath path, gpointer job, gsize size)
{
  HwRankingNode *node = &self->root;

  for (guint level = 0; level < HW_RANKING_LEVELS; level++)
    {
      HwRankingNode *parent = node;

      node = find_child (self, parent, path.keys[level]);
      if (node != NULL)
        continue;
      node = g_new (HwRankingNode, 1);
      *node = (HwRankingNode){ .parent = parent,
                               .key = path.keys[level],
                               .members = level + 1 < HW_RANKING_LEVELS ? g_tree_new (compare_sizes)
                                                                        : hw_id_tree_new (NULL),
                               .number = ++self->root.number };
      g_hash_table_add (self->nodes, node);
    }
  g_tree_insert (node->members, job, job);
  change_size (self, node, (gint64) size);
  return node;
}

void
hw_ranking_remove (HwRanking *self, HwRankingNode *leaf, gpointer job, gsize size)
{
  g_tree_remove (leaf->members, job);
  change_size (self, leaf, -(gint64) size);
}

gboolean
hw_ranking_has_larger (HwRanking *self, HwRankingPath path, gsize size, guint first_level)
{
  HwRankingNode *node = &self->root;

  for (guint level = 0; level < HW_RANKING_LEVELS && node != NULL; level++)
    {
      const HwRankingNode *largest = hw_tree_peek (node->members);

      node = find_child (self, node, path.keys[level]);
      if (level >= first_level && largest != NULL &&
          (node != NULL ? node->bytes : 0) + size < largest->bytes)
        return TRUE;
    }
  return FALSE;
}

gpointer
hw_ranking_choose (HwRanking *self, HwRankingPath path, guint n_keys)
{
  HwRankingNode *node = &self->root;

  for (guint level = 0; level < HW_RANKING_LEVELS && node != NULL; level++)
    node =
      level < n_keys ? find_child (self, node, path.keys[level]) : hw_tree_peek (node->members);
  return node != NULL ? hw_tree_peek (node->members) : NULL;
}
