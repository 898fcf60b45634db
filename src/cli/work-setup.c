/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/work-setup.h"

#include "cli/dbus.h"
#include "cli/user-unit.h"

#include <glib/gi18n.h>

/* --- The bus and the group ------------------------------------------------------------------- */

static gboolean
starts_now (const HwCliWorkOptions *options)
{
  return g_strcmp0 (options->from, "now") == 0;
}

/* Returns: (transfer floating): the options of CreateGroup() that the command line has. */
static GVariant *
collect_group_options (const HwCliWorkOptions *options)
{
  g_auto (GVariantDict) dict = G_VARIANT_DICT_INIT (NULL);
  g_auto (GStrv) types = hw_cli_split_lists (options->types);

  if (options->words[2] != NULL)
    g_variant_dict_insert (&dict, "topics", "^as", options->words + 2);
  if (types != NULL)
    g_variant_dict_insert (&dict, "types", "^as", types);
  if (options->from != NULL)
    g_variant_dict_insert (&dict, "from", "s", options->from);
  if (options->by != NULL)
    g_variant_dict_insert (&dict, "by", "s", options->by);
  if (options->is_ordered)
    g_variant_dict_insert (&dict, "ordered", "b", TRUE);
  if (options->attempts > 0)
    g_variant_dict_insert (&dict, "attempts", "u", (guint) options->attempts);
  if (options->retry_ms > 0)
    g_variant_dict_insert (&dict, "retry-ms", "u", (guint) options->retry_ms);
  return g_variant_dict_end (&dict);
}

/* A mistyped name creates a group, which runs all finished jobs again. */
static void
say_if_further_group (HeadwayClient *client, const HwCliWorkOptions *options, GVariant *bus)
{
  g_autoptr (GVariant) groups = headway_client_list_groups (client, options->words[0], NULL, NULL);
  g_autoptr (GString) others = g_string_new (NULL);
  guint64 first_id = hw_cli_dbus_get_number (bus, "first-event-id");
  guint64 n_events = first_id > 0 && !starts_now (options)
                       ? hw_cli_dbus_get_number (bus, "last-event-id") + 1 - first_id
                       : 0;

  for (gsize i = 0; groups != NULL && i < g_variant_n_children (groups); i++)
    {
      g_autoptr (GVariant) group = g_variant_get_child_value (groups, i);
      g_autofree char *name = hw_cli_dbus_dup_text (group, "name");

      if (g_str_equal (name, options->words[1]))
        return;
      g_string_append_printf (others, "%s%s", i > 0 ? ", " : "", name);
    }
  if (others->len == 0)
    return;
  hw_cli_say (_ ("creating group \"%s\" beside the existing groups of bus \"%s\": %s"),
              options->words[1], options->words[0], others->str);
  if (n_events > 0)
    hw_cli_say (options->words[2] != NULL || options->types != NULL
                  ? g_dngettext (GETTEXT_PACKAGE, "it will run the %s stored event if that matches",
                                 "it will run those of the %s stored events that match",
                                 (gulong) n_events)
                  : g_dngettext (GETTEXT_PACKAGE, "it will run the %s stored event",
                                 "it will run all %s stored events", (gulong) n_events),
                HW_CLI_NUMBER (n_events));
}

gboolean
hw_cli_work_prepare_bus (HeadwayClient *client, const HwCliWorkOptions *options, GError **error)
{
  g_autoptr (GError) absence = NULL;
  g_autoptr (GError) refusal = NULL;
  g_autoptr (GVariant) bus =
               headway_client_describe_bus (client, options->words[0], NULL, &absence);
  g_autoptr (GVariant) queue = g_variant_ref_sink (hw_cli_create_queue_options ());

  if (bus != NULL)
    say_if_further_group (client, options, bus);
  /* Patterns or --from=now suggest that the bus belongs to another program, which will create it.
   */
  if (options->words[2] != NULL || starts_now (options) ||
      !g_error_matches (absence, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS) ||
      headway_client_create_bus (client, options->words[0], queue, NULL, &refusal) ||
      g_error_matches (refusal, HEADWAY_ERROR, HEADWAY_ERROR_BUS_EXISTS) ||
      g_error_matches (refusal, HEADWAY_ERROR, HEADWAY_ERROR_NOT_AUTHORIZED))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&refusal));
  return FALSE;
}

/* What headwayd refuses would otherwise show only in the journal. */
static gboolean
create_group (HeadwayClient *client, const HwCliWorkOptions *options, GError **error)
{
  g_autoptr (GVariant) request = g_variant_ref_sink (collect_group_options (options));
  g_autoptr (GError) refusal = NULL;
  g_autoptr (GVariant) group =
               headway_client_create_group (client, options->words[0], options->words[1], request,
                                            NULL, &refusal);

  if (g_error_matches (refusal, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS))
    hw_cli_say_awaited (options->words[0]);
  else if (group == NULL)
    {
      g_propagate_error (error, g_steal_pointer (&refusal));
      return FALSE;
    }
  return TRUE;
}

/* --- The unit -------------------------------------------------------------------------------- */

/* Returns: (transfer full): the command line for the unit. */
static char **
dup_arguments (const HwCli *cli, const HwCliWorkOptions *options)
{
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  char **at = options->arguments;

  g_strv_builder_addv (builder, (const char **) cli->global_arguments);
  g_strv_builder_add_many (builder, *at++, "--unit", NULL);
  for (; !g_str_equal (*at, "--"); at++)
    if (!g_str_equal (*at, "--install") && !g_str_equal (*at, "--print-unit"))
      g_strv_builder_add (builder, *at);
  g_strv_builder_addv (builder, (const char **) at);
  return g_strv_builder_end (builder);
}

static int
install (HwCli *cli, const HwCliWorkOptions *options, const char *name, const char *text)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autofree char *quoted = strchr (name, '\\') != NULL ? g_shell_quote (name) : g_strdup (name);
  g_autoptr (GError) error = NULL;

  hw_cli_explain_patterns (options->words + 2);
  if (!hw_cli_unit_check_manager (&error) || !hw_cli_work_prepare_bus (client, options, &error) ||
      !create_group (client, options, &error) || !hw_cli_unit_install (name, text, &error))
    return hw_cli_fail (error);
  hw_cli_say (_ ("the worker is running, and starts at each login; to read its log, run: "
                 "journalctl --user-unit=%s"),
              quoted);
  return hw_cli_print_line (name);
}

int
hw_cli_work_manage_unit (HwCli *cli, const HwCliWorkOptions *options)
{
  g_autoptr (GError) error = NULL;
  g_autofree char *name = hw_cli_unit_dup_name (options->words[0], options->words[1], &error);
  g_auto (GStrv) arguments = NULL;
  g_autofree char *text = NULL;

  if (name == NULL)
    return hw_cli_fail (error);
  if (options->uninstall)
    return hw_cli_unit_uninstall (name, &error) ? HW_CLI_EXIT_OK : hw_cli_fail (error);
  arguments = dup_arguments (cli, options);
  text = hw_cli_unit_dup_text (options->words[0], options->words[1], arguments, &error);
  if (text == NULL)
    return hw_cli_fail (error);
  return options->install ? install (cli, options, name, text) : hw_cli_print (text, strlen (text));
}
