/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/id-set.h"

#include "base/trees.h"

struct _HwIdSet
{
  /* owned: HwIdRange (owned) → itself. A range may change in place while it overlaps no other,
   * because that keeps the order of the tree. */
  GTree *ranges;
  guint max_ranges;
};

/* Ranges that overlap compare as equal. */
static int
compare_ranges (gconstpointer a, gconstpointer b, gpointer user_data)
{
  const HwIdRange *first = a;
  const HwIdRange *second = b;

  return (first->first_id > second->last_id) - (first->last_id < second->first_id);
}

HwIdSet *
hw_id_set_new (guint max_ranges)
{
  HwIdSet *self = g_new (HwIdSet, 1);

  self->ranges = g_tree_new_full (compare_ranges, NULL, g_free, NULL);
  self->max_ranges = max_ranges;
  return self;
}

void
hw_id_set_free (HwIdSet *self)
{
  g_tree_unref (self->ranges);
  g_free (self);
}

const HwIdRange *
hw_id_set_find (const HwIdSet *self, guint64 id)
{
  GTreeNode *node = g_tree_lower_bound (self->ranges, &(HwIdRange){ id, id });

  return node != NULL ? g_tree_node_value (node) : NULL;
}

gboolean
hw_id_set_contains (const HwIdSet *self, guint64 id)
{
  return g_tree_lookup (self->ranges, &(HwIdRange){ id, id }) != NULL;
}

void
hw_id_set_add (HwIdSet *self, HwIdRange range)
{
  guint64 before_id = MAX (range.first_id, 1) - 1;
  guint64 after_id = MIN (range.last_id, G_MAXUINT64 - 1) + 1;
  HwIdRange *kept = (HwIdRange *) hw_id_set_find (self, before_id);
  const HwIdRange *next;

  if (kept == NULL || kept->first_id > after_id)
    {
      kept = g_memdup2 (&range, sizeof range);
      g_tree_insert (self->ranges, kept, kept);
      if ((guint) g_tree_nnodes (self->ranges) > self->max_ranges)
        g_tree_remove (self->ranges, hw_tree_peek (self->ranges));
      return;
    }
  /* `kept` is the lowest range that overlaps or touches @range, and absorbs all others that do. */
  while (kept->last_id < after_id && (next = hw_id_set_find (self, kept->last_id + 1)) != NULL &&
         next->first_id <= after_id)
    {
      range.last_id = MAX (range.last_id, next->last_id);
      g_tree_remove (self->ranges, next);
    }
  kept->first_id = MIN (kept->first_id, range.first_id);
  kept->last_id = MAX (kept->last_id, range.last_id);
}

void
hw_id_set_remove_up_to (HwIdSet *self, guint64 id)
{
  HwIdRange *lowest;

  while ((lowest = hw_tree_peek (self->ranges)) != NULL && lowest->last_id <= id)
    g_tree_remove (self->ranges, lowest);
  if (lowest != NULL && lowest->first_id <= id)
    lowest->first_id = id + 1;
}
