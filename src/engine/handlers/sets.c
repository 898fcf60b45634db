/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Finds the handlers that apply to a bus: its own, and those of the prefixes that include it. See
 * HwHandlerSet in dispatcher.h. */
#include "config.h"

#include "engine/handlers/private.h"

#include "base/names.h"
#include "engine/match/index.h"

#include <string.h>

HwHandlerSet *
hw_handler_set_ensure (HwDispatcher *dispatcher, HwBus *bus)
{
  HwHandlerSet *self = g_hash_table_lookup (dispatcher->sets, bus);

  if (self != NULL)
    return self;
  self = g_new0 (HwHandlerSet, 1);
  self->dispatcher = dispatcher;
  self->bus = g_object_ref (bus);
  self->all = g_ptr_array_new_with_free_func (g_object_unref);
  self->matches = g_ptr_array_new ();
  self->sources = g_ptr_array_new ();
  g_ptr_array_add (self->sources, self);
  for (guint i = 0; i < HW_N_PHASES; i++)
    self->indexes[i] = hw_topic_index_new ();
  g_hash_table_insert (dispatcher->sets, bus, self);
  if (hw_bus_is_prefix (bus->log->name))
    {
      g_hash_table_insert (dispatcher->prefixes, bus->log->name, self);
      dispatcher->generation++;
    }
  return self;
}

void
hw_handler_set_free (HwHandlerSet *self)
{
  if (g_hash_table_remove (self->dispatcher->prefixes, self->bus->log->name))
    self->dispatcher->generation++;
  for (guint i = 0; i < HW_N_PHASES; i++)
    hw_topic_index_free (self->indexes[i]);
  g_clear_pointer (&self->lines, g_hash_table_unref);
  g_clear_pointer (&self->accounts, g_hash_table_unref);
  g_clear_pointer (&self->backoffs, g_hash_table_unref);
  g_ptr_array_unref (self->sources);
  g_ptr_array_unref (self->matches);
  g_ptr_array_unref (self->all);
  g_object_unref (self->bus);
  g_free (self);
}

/* --- Prefixes ------------------------------------------------------------------------------- */

/* Each beginning of @name is looked up, so the time does not depend on the number of prefixes. */
static void
add_prefixes (HwDispatcher *dispatcher, const char *name, GPtrArray *sets)
{
  g_autoptr (GString) prefix = g_string_new ("*");
  gsize length = strcspn (name, "*");

  if (g_str_equal (name, HW_RESERVED_BUS))
    return;
  for (gsize i = 0; i <= length; i++)
    {
      HwHandlerSet *set = g_hash_table_lookup (dispatcher->prefixes, prefix->str);

      if (set != NULL && !g_str_equal (prefix->str, name))
        g_ptr_array_add (sets, set);
      g_string_insert_c (prefix, (gssize) i, name[i]);
    }
}

const GPtrArray *
hw_handler_set_get_sources (HwHandlerSet *self)
{
  if (self->generation != self->dispatcher->generation)
    {
      self->generation = self->dispatcher->generation;
      g_ptr_array_set_size (self->sources, 1);
      add_prefixes (self->dispatcher, self->bus->log->name, self->sources);
    }
  return self->sources;
}

HwHandlerSet *
hw_handler_set_find (HwDispatcher *dispatcher, HwBus *bus)
{
  HwHandlerSet *self = g_hash_table_lookup (dispatcher->sets, bus);

  if (G_LIKELY (self != NULL || bus->unmatched_at == dispatcher->generation))
    return self;
  self = hw_handler_set_ensure (dispatcher, bus);
  if (hw_handler_set_get_sources (self)->len > 1)
    return self;
  bus->unmatched_at = dispatcher->generation;
  g_hash_table_remove (dispatcher->sets, bus);
  return NULL;
}

gboolean
hw_handler_set_has_phase (HwHandlerSet *self, HwPhase phase)
{
  const GPtrArray *sources = hw_handler_set_get_sources (self);

  for (guint i = 0; i < sources->len; i++)
    if (hw_topic_index_size (((HwHandlerSet *) sources->pdata[i])->indexes[phase]) > 0)
      return TRUE;
  return FALSE;
}

gboolean
hw_handler_set_is_deciding (const HwHandlerSet *self, guint64 number_max)
{
  for (const GList *at = self->dispatcher->deciding.head; at != NULL; at = at->next)
    {
      const HwPendingLink *pending = (const HwPendingLink *) at;

      if (pending->number > number_max)
        break;
      if (hw_bus_is_within (pending->set->bus->log->name, self->bus->log->name))
        return TRUE;
    }
  return FALSE;
}

const GPtrArray *
hw_dispatcher_get_handlers (HwDispatcher *self, HwBus *bus)
{
  const HwHandlerSet *set = g_hash_table_lookup (self->sets, bus);

  return set != NULL ? set->all : NULL;
}

GPtrArray *
hw_dispatcher_list_handlers (HwDispatcher *self, HwBus *bus, const char *name)
{
  HwHandlerSet *own = g_hash_table_lookup (self->sets, bus);
  g_autoptr (GPtrArray) sets = g_ptr_array_new ();
  GPtrArray *handlers = g_ptr_array_new ();

  if (own != NULL)
    g_ptr_array_add (sets, own);
  add_prefixes (self, name, sets);
  for (guint i = 0; i < sets->len; i++)
    g_ptr_array_extend (handlers, ((HwHandlerSet *) sets->pdata[i])->all, NULL, NULL);
  return handlers;
}

/* --- Pairs of bus and principal ------------------------------------------------------------- */

HwPrincipal *
hw_handler_ref_principal (const HwHandler *self, const char *bus, HwPrincipal *principal)
{
  return self->is_for_prefix
           ? hw_principal_table_intern_pair (self->dispatcher->pairs, bus, principal)
           : hw_principal_ref (principal);
}

char *
hw_handler_dup_bus_name (const HwHandler *self, const HwPrincipal *principal)
{
  return self->is_for_prefix ? g_strndup (principal->name, strcspn (principal->name, "/"))
                             : g_strdup (self->bus->log->name);
}
