/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/makers.h"

#include "access/rules.h"

#include <unistd.h>

/* Alone, it says that the first check is done. With a name, it says that this was confirmed. */
#define CONFIRMED "confirmed:"

static gboolean
contains (char **names, const char *name)
{
  return g_strv_contains ((const char *const *) names, name);
}

static gboolean
is_confirmed (const HwStanding *maker, const char *name)
{
  g_autofree char *mark = g_strconcat (CONFIRMED, name, NULL);

  return contains (maker->names, mark);
}

static void
add_mark (HwStanding *maker, const char *name)
{
  guint n = g_strv_length (maker->names);

  if (is_confirmed (maker, name))
    return;
  maker->names = g_renew (char *, maker->names, n + 2);
  maker->names[n] = g_strconcat (CONFIRMED, name, NULL);
  maker->names[n + 1] = NULL;
}

/* The account of a service with DynamicUser exists only while that runs. */
void
hw_maker_enter (const HwStanding *maker, GHashTable *table)
{
  if (!g_str_has_prefix (maker->names[0], "unit:") &&
      !hw_rules_is_owner ((const char *const *) maker->names, (guint32) getuid ()))
    g_hash_table_insert (table, g_strjoinv ("\n", maker->names), NULL);
}

gboolean
hw_maker_update (HwStanding *maker, GHashTable *table, gboolean *is_first)
{
  g_autofree char *key = g_strjoinv ("\n", maker->names);
  g_autoptr (GStrvBuilder) kept = g_strv_builder_new ();
  g_auto (GStrv) former = NULL;
  char **present = g_hash_table_lookup (table, key);
  gboolean has_lost = FALSE;

  *is_first = present != NULL && !is_confirmed (maker, "");
  if (present == NULL)
    return FALSE;
  for (char **name = present; *is_first && *name != NULL; name++)
    add_mark (maker, *name);
  add_mark (maker, "");
  for (char **name = maker->names; *name != NULL; name++)
    if (contains (present, *name) || !is_confirmed (maker, *name))
      g_strv_builder_add (kept, *name);
    else
      has_lost = TRUE;
  former = g_steal_pointer (&maker->remaining_names);
  maker->remaining_names = has_lost ? g_strv_builder_end (kept) : NULL;
  return former == NULL || !has_lost ? (former != NULL) != has_lost
                                     : !g_strv_equal ((const char *const *) former,
                                                      (const char *const *) maker->remaining_names);
}

void
hw_maker_inherit (HwStanding *maker, const HwStanding *former)
{
  g_autoptr (GStrvBuilder) kept = g_strv_builder_new ();
  gboolean has_lost = FALSE;

  for (guint i = 0; maker->names[i] != NULL; i++)
    {
      const char *name = maker->names[i];

      if (is_confirmed (former, name))
        add_mark (maker, name);
      if (former->remaining_names == NULL || contains (former->remaining_names, name) ||
          !contains (former->names, name))
        g_strv_builder_add (kept, name);
      else
        has_lost = TRUE;
    }
  maker->remaining_names = has_lost ? g_strv_builder_end (kept) : NULL;
}
