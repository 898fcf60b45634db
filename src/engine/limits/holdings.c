/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/holdings.h"

#include <stdlib.h>
#include <string.h>

#define CULPRITS_MAX 3

/* The n largest elements of a heap are in its first n levels. */
#define CANDIDATES ((1u << CULPRITS_MAX) - 1)

void
hw_holdings_clear (HwHoldings *self)
{
  g_clear_pointer (&self->heap, g_ptr_array_unref);
  g_clear_pointer (&self->named, g_hash_table_unref);
}

/* Moves @holding from the vacant @index to where its amount belongs. */
static void
sift (GPtrArray *heap, HwHolding *holding, guint index)
{
  HwHolding **all = (HwHolding **) heap->pdata;

  for (;;)
    {
      guint next = 2 * index + 1;

      if (next + 1 < heap->len && all[next + 1]->amount > all[next]->amount)
        next++;
      if (index > 0 && all[(index - 1) / 2]->amount < holding->amount)
        next = (index - 1) / 2;
      else if (next >= heap->len || all[next]->amount <= holding->amount)
        break;
      all[index] = all[next];
      all[index]->index = index;
      index = next;
    }
  all[index] = holding;
  holding->index = index;
}

void
hw_holdings_set (HwHoldings *self, HwHolding *holding, guint64 amount)
{
  HwHolding *moved = holding;

  if (amount == holding->amount)
    return;
  if (holding->amount == 0)
    {
      if (self->heap == NULL)
        self->heap = g_ptr_array_new ();
      holding->index = self->heap->len;
      g_ptr_array_add (self->heap, holding);
    }
  holding->amount = amount;
  /* When @holding leaves the heap, the last element takes its place, unless that is @holding. */
  if (amount == 0)
    moved = g_ptr_array_steal_index_fast (self->heap, self->heap->len - 1);
  if (moved->amount > 0)
    sift (self->heap, moved, holding->index);
}

const char *
hw_holdings_add (HwHoldings *self, const char *name, gint64 change)
{
  HwHolding *holding;

  if (self->named == NULL)
    self->named = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, g_free);
  holding = g_hash_table_lookup (self->named, name);
  if (holding == NULL)
    {
      gsize size = strlen (name) + 1;

      holding = g_malloc (sizeof *holding + size);
      *holding = (HwHolding){ memcpy (holding + 1, name, size) };
      g_hash_table_insert (self->named, holding + 1, holding);
    }
  hw_holdings_set (self, holding, holding->amount + (guint64) change);
  if (holding->amount > 0)
    return holding->name;
  g_hash_table_remove (self->named, name);
  return NULL;
}

static int
compare_amounts (const void *a, const void *b)
{
  const HwHolding *first = a, *second = b;

  if (first->amount == second->amount)
    return strcmp (first->name, second->name);
  return first->amount > second->amount ? -1 : 1;
}

static void
culprit_clear (gpointer data)
{
  HwCulprit *self = data;

  g_free (self->name);
  g_free (self->bus);
}

gboolean
hw_holdings_blame (
  const HwHoldings *self, HwCulpritKind kind, const char *bus, const char *unit, GError **error)
{
  HwErrorDetails *details = error != NULL ? hw_error_get_details (*error) : NULL;
  guint n = self->heap != NULL ? MIN (self->heap->len, CANDIDATES) : 0;
  HwHolding largest[CANDIDATES];

  if (details == NULL || details->culprits != NULL || n == 0)
    return FALSE;
  for (guint i = 0; i < n; i++)
    largest[i] = *(HwHolding *) self->heap->pdata[i];
  qsort (largest, n, sizeof *largest, compare_amounts);
  details->culprits = g_array_sized_new (FALSE, FALSE, sizeof (HwCulprit), CULPRITS_MAX);
  g_array_set_clear_func (details->culprits, culprit_clear);
  for (guint i = 0; i < MIN (n, CULPRITS_MAX); i++)
    {
      const HwCulprit culprit = { .kind = kind,
                                  .name = g_strdup (largest[i].name),
                                  .bus = g_strdup (kind == HW_CULPRIT_BUS ? largest[i].name : bus),
                                  .amount = largest[i].amount,
                                  .unit = unit };

      g_array_append_val (details->culprits, culprit);
    }
  return FALSE;
}
