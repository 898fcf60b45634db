/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/principal.h"

#include "engine/event/topic.h"

#include <string.h>

static HwPrincipal *
principal_new (HwPrincipalTable *table, const char *name, HwPrincipalClass class)
{
  gsize size = strlen (name) + 1;
  HwPrincipal *self = g_malloc (sizeof *self + size);

  self->ref_count = 1;
  self->class = class;
  self->table = table;
  self->restored_us = G_MININT64;
  memcpy (self->name, name, size);
  return self;
}

void
hw_principal_unref (HwPrincipal *self)
{
  g_return_if_fail (self != NULL);

  if (--self->ref_count > 0)
    return;
  if (self->table != NULL && self->table->last == self)
    self->table->last = NULL;
  if (self->table != NULL && self->class != HW_PRINCIPAL_SYSTEM)
    g_hash_table_remove (self->table->principals, self->name);
  g_free (self);
}

HwPrincipalTable *
hw_principal_table_new (void)
{
  HwPrincipalTable *self = g_new0 (HwPrincipalTable, 1);

  self->ref_count = 1;
  self->principals = g_hash_table_new (g_str_hash, g_str_equal);
  self->system = principal_new (self, "", HW_PRINCIPAL_SYSTEM);
  return self;
}

HwPrincipalTable *
hw_principal_table_ref (HwPrincipalTable *self)
{
  self->ref_count++;
  return self;
}

void
hw_principal_table_unref (HwPrincipalTable *self)
{
  GHashTableIter iter;
  gpointer value;

  if (--self->ref_count > 0)
    return;
  /* Events may outlive the table, and their principals must not reach back into it. */
  g_hash_table_iter_init (&iter, self->principals);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    ((HwPrincipal *) value)->table = NULL;
  self->system->table = NULL;
  g_hash_table_unref (self->principals);
  hw_principal_unref (self->system);
  g_free (self);
}

HwPrincipal *
hw_principal_table_intern (HwPrincipalTable *self, const char *name, GError **error)
{
  HwPrincipal *principal;
  gboolean is_agent;

  if (self->last != NULL && strcmp (self->last->name, name) == 0)
    return hw_principal_ref (self->last);
  principal = g_hash_table_lookup (self->principals, name);
  if (principal != NULL)
    {
      self->last = principal;
      return hw_principal_ref (principal);
    }
  if (!hw_principal_check (name, strlen (name), error))
    return NULL;

  is_agent = g_str_has_prefix (name, "agent.") || g_str_has_prefix (name, "agent:");
  principal = principal_new (self, name, is_agent ? HW_PRINCIPAL_AGENT : HW_PRINCIPAL_USER);
  g_hash_table_insert (self->principals, principal->name, principal);
  return principal;
}

HwPrincipal *
hw_principal_table_intern_pair (HwPrincipalTable *self,
                                const char *bus,
                                const HwPrincipal *principal)
{
  g_autofree char *name = g_strconcat (bus, "/", principal->name, NULL);
  HwPrincipal *pair = g_hash_table_lookup (self->principals, name);

  if (pair != NULL)
    return hw_principal_ref (pair);
  pair = principal_new (self, name, HW_PRINCIPAL_USER);
  g_hash_table_insert (self->principals, pair->name, pair);
  return pair;
}

HwPrincipal *
hw_principal_table_restore (HwPrincipalTable *self, const char *name)
{
  return *name != '\0' ? hw_principal_table_intern (self, name, NULL)
                       : hw_principal_ref (self->system);
}
