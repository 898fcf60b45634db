/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/makers.h"

#include "access/rules.h"

#include <unistd.h>

/* @names: (nullable). */
static gboolean
contains (char **names, const char *name)
{
  return names != NULL && g_strv_contains ((const char *const *) names, name);
}

/* Returns: (transfer full) (nullable): the names of @maker without those that are in @losable but
 * not in @present; NULL if that leaves all. */
static char **
dup_remaining (const HwStanding *maker, char **losable, char **present)
{
  g_autoptr (GStrvBuilder) kept = g_strv_builder_new ();
  gboolean has_lost = FALSE;

  for (char **name = maker->names; *name != NULL; name++)
    if (contains (present, *name) || !contains (losable, *name))
      g_strv_builder_add (kept, *name);
    else
      has_lost = TRUE;
  return has_lost ? g_strv_builder_end (kept) : NULL;
}

/* The account of a service with DynamicUser exists only while that runs. */
gboolean
hw_maker_is_exempt (const HwStanding *maker)
{
  return g_str_has_prefix (maker->names[0], "unit:") ||
         hw_rules_is_owner ((const char *const *) maker->names, (guint32) getuid ());
}

void
hw_maker_enter (const HwStanding *maker, GHashTable *table)
{
  if (!hw_maker_is_exempt (maker))
    g_hash_table_insert (table, g_strjoinv ("\n", maker->names), NULL);
}

gboolean
hw_maker_update (HwStanding *maker, GHashTable *table, gboolean *is_first)
{
  g_autofree char *key = g_strjoinv ("\n", maker->names);
  char **present = g_hash_table_lookup (table, key);
  g_auto (GStrv) former = NULL;

  maker->awaits_check &= !g_hash_table_contains (table, key);
  *is_first = present != NULL && maker->confirmed_names == NULL;
  if (present == NULL)
    return FALSE;
  if (*is_first)
    maker->confirmed_names = g_strdupv (present);
  former = maker->remaining_names;
  maker->remaining_names = dup_remaining (maker, maker->confirmed_names, present);
  if (former == NULL || maker->remaining_names == NULL)
    return former != maker->remaining_names;
  return !g_strv_equal ((const char *const *) former, (const char *const *) maker->remaining_names);
}

/* A process of the maker may have got further names since. Those that it shows can be lost too. */
void
hw_maker_inherit (HwStanding *maker, const HwStanding *former)
{
  g_autoptr (GStrvBuilder) confirmed = g_strv_builder_new ();

  if (former->confirmed_names == NULL || hw_maker_is_exempt (maker))
    return;
  for (char **name = maker->names; *name != NULL; name++)
    if (contains (former->confirmed_names, *name) ||
        (g_str_has_prefix (*name, "group:") && !contains (former->names, *name)))
      g_strv_builder_add (confirmed, *name);
  maker->confirmed_names = g_strv_builder_end (confirmed);
  if (former->remaining_names != NULL)
    maker->remaining_names = dup_remaining (maker, former->names, former->remaining_names);
}
