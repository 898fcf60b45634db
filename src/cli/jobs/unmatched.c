/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/unmatched.h"

#include "base/names.h"
#include "cli/dbus.h"
#include "cli/jobs/group-options.h"

#include <glib/gi18n.h>

GVariant *
hw_cli_list_queue_groups (HwCli *cli, const char *bus)
{
  g_autoptr (GVariant) info =
    headway_client_describe_bus (hw_cli_get_client (cli), bus, NULL, NULL);
  g_autofree char *when_full = info != NULL ? hw_cli_dbus_dup_text (info, "when-full") : NULL;
  g_autofree char *storage = info != NULL ? hw_cli_dbus_dup_text (info, "storage") : NULL;
  gboolean is_in_cluster = g_strcmp0 (storage, "cluster") == 0;
  g_autoptr (GVariant) groups = NULL;

  /* Do not list the groups of a cluster bus without a leader. It accepts events, but would keep
   * this request waiting. */
  if (g_strcmp0 (when_full, "refuse") == 0 &&
      (!is_in_cluster || g_variant_lookup (info, "leader", "&s", NULL)))
    groups = hw_cli_peek_groups (hw_cli_get_client (cli), bus);
  return groups != NULL && g_variant_n_children (groups) > 0 ? g_steal_pointer (&groups) : NULL;
}

static gboolean
takes (GVariant *group, const char *topic, const char *type)
{
  g_autofree const char **patterns = NULL;
  g_autofree const char **types = NULL;

  g_variant_lookup (group, "topics", "^a&s", &patterns);
  g_variant_lookup (group, "types", "^a&s", &types);
  return hw_patterns_match (patterns, topic) &&
         (type == NULL || types == NULL || *types == NULL || g_strv_contains (types, type));
}

/* @type: (nullable): NULL compares only the topic. */
static gboolean
groups_take (GVariant *groups, const char *topic, const char *type)
{
  for (gsize i = 0; i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);

      if (takes (group, topic, type))
        return TRUE;
    }
  return FALSE;
}

/* headwayd lists only the groups in which the caller may work. So the list is certain to be
 * complete only if the caller may work on all topics of @bus. */
static gboolean
sees_all_groups (HwCli *cli, const char *bus)
{
  g_autoptr (GVariant) reply =
    hw_cli_call_manager (cli, "Explain", g_variant_new ("(ssss)", "", "work", bus, ""), NULL);
  gboolean is_allowed = FALSE;

  if (reply != NULL)
    g_variant_get (reply, "(b&s)", &is_allowed, NULL);
  return is_allowed;
}

void
hw_cli_warn_if_unmatched (HwCli *cli, const char *bus, GVariant **groups, HeadwayEvent *event)
{
  const char *type =
    headway_event_get_event_type (event) != NULL ? headway_event_get_event_type (event) : "message";
  const char *topic =
    headway_event_get_topic (event) != NULL ? headway_event_get_topic (event) : type;

  /* A queue refuses a topic that no group takes, so the caller gets an error instead. */
  if (*groups == NULL || groups_take (*groups, topic, type) || !groups_take (*groups, topic, NULL))
    return;
  if (sees_all_groups (cli, bus))
    hw_cli_say (_ ("no group of queue \"%s\" takes the topic \"%s\" with the type \"%s\", so such "
                   "an event is not a job; see \"headway group list %s --json\""),
                bus, topic, type, bus);
  g_clear_pointer (groups, g_variant_unref);
}
