/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/group-counts.h"

#include "cli/dbus.h"

guint64
hw_cli_group_count_unfinished (GVariant *group)
{
  return hw_cli_dbus_get_number (group, "waiting") + hw_cli_dbus_get_number (group, "in-flight") +
         hw_cli_dbus_get_number (group, "retrying") + hw_cli_dbus_get_number (group, "failed");
}

guint64
hw_cli_groups_count_unfinished (GVariant *groups, const char *name)
{
  guint64 n_jobs = 0;

  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);

      if (name == NULL || hw_cli_dbus_has_text (group, "name", name))
        n_jobs += hw_cli_group_count_unfinished (group);
    }
  return n_jobs;
}

guint64
hw_cli_groups_sum (GVariant *groups, const char *name, const char *key)
{
  guint64 sum = 0;

  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);

      if (name == NULL || hw_cli_dbus_has_text (group, "name", name))
        sum += hw_cli_dbus_get_number (group, key);
    }
  return sum;
}
