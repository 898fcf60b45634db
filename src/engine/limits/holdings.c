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
  g_clear_pointer (&self->ranks.heap, g_ptr_array_unref);
  g_clear_pointer (&self->named, g_hash_table_unref);
}

void
hw_holdings_set (HwHoldings *self, HwHolding *holding, guint64 amount)
{
  if (amount == holding->amount)
    return;
  holding->amount = amount;
  holding->rank.owner = holding;
  if (amount > 0)
    hw_timers_set (&self->ranks, &holding->rank, -(gint64) amount);
  else
    hw_timers_unset (&self->ranks, &holding->rank);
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
  const GPtrArray *heap = self->ranks.heap;
  guint n = heap != NULL ? MIN (heap->len, CANDIDATES) : 0;
  HwHolding largest[CANDIDATES];

  if (details == NULL || details->culprits != NULL || n == 0)
    return FALSE;
  for (guint i = 0; i < n; i++)
    largest[i] = *(HwHolding *) ((HwTimer *) heap->pdata[i])->owner;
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
