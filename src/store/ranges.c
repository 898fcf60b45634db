/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/ranges.h"

/* Ranges that overlap or touch compare as equal, so a lookup finds a range to merge with. */
static int
compare_ranges (gconstpointer a, gconstpointer b, gpointer user_data)
{
  const HwIdRange *first = a;
  const HwIdRange *second = b;

  return (first->first_id > second->last_id + 1) - (first->last_id + 1 < second->first_id);
}

HwRanges *
hw_ranges_new (void)
{
  return g_tree_new_full (compare_ranges, NULL, g_free, NULL);
}

void
hw_ranges_add (HwRanges *self, HwIdRange range)
{
  HwIdRange *other;

  while ((other = g_tree_lookup (self, &range)) != NULL)
    {
      range =
        (HwIdRange){ MIN (range.first_id, other->first_id), MAX (range.last_id, other->last_id) };
      g_tree_remove (self, other);
    }
  other = g_memdup2 (&range, sizeof range);
  g_tree_insert (self, other, other);
}

guint64
hw_ranges_get_first (HwRanges *self)
{
  GTreeNode *node = g_tree_node_first (self);

  return node != NULL ? ((const HwIdRange *) g_tree_node_value (node))->first_id : G_MAXUINT64;
}

void
hw_ranges_take (HwRanges *self, guint64 before_id, guint n, GArray *taken)
{
  for (; n > 0 && hw_ranges_get_first (self) < before_id; n--)
    {
      HwIdRange *first = g_tree_node_value (g_tree_node_first (self));
      HwIdRange part = { first->first_id, MIN (first->last_id, before_id - 1) };

      g_array_append_val (taken, part);
      /* Shrinking a range keeps the order of the tree, so its key may change in place. */
      if (part.last_id < first->last_id)
        first->first_id = before_id;
      else
        g_tree_remove (self, first);
    }
}
