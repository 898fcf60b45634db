/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Helpers for GTree, most of them for trees whose keys are event ids. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Orders two pointers to guint64. */
static inline int
hw_id_compare (gconstpointer a, gconstpointer b)
{
  guint64 first = *(const guint64 *) a;
  guint64 second = *(const guint64 *) b;

  return (first > second) - (first < second);
}

/* A tree whose keys point to ids. @destroy: (nullable): frees a value. */
static inline GTree *
hw_id_tree_new (GDestroyNotify destroy)
{
  return g_tree_new_full ((GCompareDataFunc) (void (*) (void)) hw_id_compare, NULL, NULL, destroy);
}

/* Returns: (nullable): the value with the lowest id from @id on. */
static inline gpointer
hw_id_tree_next (GTree *tree, guint64 id)
{
  GTreeNode *node = g_tree_lower_bound (tree, &id);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* Returns: (nullable): the value with the highest id up to @id. */
static inline gpointer
hw_id_tree_previous (GTree *tree, guint64 id)
{
  GTreeNode *above = g_tree_upper_bound (tree, &id);
  GTreeNode *node = above != NULL ? g_tree_node_previous (above) : g_tree_node_last (tree);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* Returns: (nullable): the value of the first node. @tree: (nullable). */
static inline gpointer
hw_tree_peek (GTree *tree)
{
  GTreeNode *node = tree != NULL ? g_tree_node_first (tree) : NULL;

  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* Inserts @key with @value if @is_member is set, and removes it otherwise. */
static inline void
hw_tree_set (GTree *tree, gpointer key, gpointer value, gboolean is_member)
{
  if (is_member)
    g_tree_insert (tree, key, value);
  else
    g_tree_remove (tree, key);
}

G_END_DECLS
