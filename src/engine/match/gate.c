/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/match/gate.h"

#include "base/error.h"
#include "engine/event/topic.h"

#include <string.h>

static guint
gate_hash (gconstpointer key)
{
  const HwGate *gate = key;

  return g_str_hash (gate->owner) * 31 + g_str_hash (gate->name);
}

static gboolean
gate_equal (gconstpointer a, gconstpointer b)
{
  const HwGate *first = a;
  const HwGate *second = b;

  return strcmp (first->name, second->name) == 0 && strcmp (first->owner, second->owner) == 0;
}

static HwGate *
gate_new (const char *name)
{
  gsize size = strlen (name) + 1;
  HwGate *self = g_malloc0 (sizeof *self + size);

  self->ref_count = 1;
  memcpy (self->name, name, size);
  return self;
}

HwGate *
hw_gate_ref (HwGate *self)
{
  self->ref_count++;
  return self;
}

void
hw_gate_unref (HwGate *self)
{
  if (--self->ref_count > 0)
    return;
  if (self->table != NULL)
    g_hash_table_remove (self->table->gates, self);
  g_free (self->owner);
  g_free (self);
}

gboolean
hw_gate_swap (HwGate *from, HwGate *to, GError **error)
{
  if (to != NULL && from == to)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "gate \"%s\" cannot be swapped for itself", to->name);
      return FALSE;
    }
  /* Readers would miss events that passed while the gate was retired, and never hear of that. */
  if (to != NULL && to->state == HW_GATE_RETIRED)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "gate \"%s\" is retired and cannot be opened again", to->name);
      return FALSE;
    }
  if (to != NULL)
    to->state = HW_GATE_OPEN;
  if (from != NULL)
    from->state = HW_GATE_RETIRED;
  return TRUE;
}

HwGateTable *
hw_gate_table_new (void)
{
  HwGateTable *self = g_new0 (HwGateTable, 1);

  self->gates = g_hash_table_new (gate_hash, gate_equal);
  return self;
}

void
hw_gate_table_free (HwGateTable *self)
{
  GHashTableIter iter;
  gpointer gate;

  g_hash_table_iter_init (&iter, self->gates);
  while (g_hash_table_iter_next (&iter, &gate, NULL))
    ((HwGate *) gate)->table = NULL;
  g_hash_table_unref (self->gates);
  g_free (self);
}

/* A gate that only serves as a key of a look-up. */
static HwGate *
new_key (const char *owner, const char *name)
{
  HwGate *key = gate_new (name);

  key->owner = g_strdup (owner);
  return key;
}

HwGate *
hw_gate_table_ensure (HwGateTable *self, const char *owner, const char *name, GError **error)
{
  g_autoptr (HwGate) gate = NULL;
  HwGate *found;

  if (!hw_client_check (name, strlen (name), error))
    {
      g_prefix_error_literal (error, "gate: ");
      return NULL;
    }
  gate = new_key (owner, name);
  found = g_hash_table_lookup (self->gates, gate);
  if (found != NULL)
    return hw_gate_ref (found);
  gate->table = self;
  g_hash_table_add (self->gates, gate);
  return g_steal_pointer (&gate);
}

HwGate *
hw_gate_table_lookup (HwGateTable *self, const char *owner, const char *name, GError **error)
{
  g_autoptr (HwGate) key = new_key (owner, name);
  HwGate *found = g_hash_table_lookup (self->gates, key);

  if (found == NULL)
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "none of your subscriptions has the gate \"%s\"", name);
  return found;
}
