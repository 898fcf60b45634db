/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/work-setup.h"

#include "cli/user-unit.h"

#include <glib/gi18n.h>

/* What headwayd refuses would otherwise show only in the journal. */
static gboolean
create_group (HeadwayClient *client, const HwCliWorkOptions *options, GError **error)
{
  g_autoptr (GError) refusal = NULL;
  g_autoptr (GVariant) group =
               headway_client_create_group (client, options->words[0], options->words[1],
                                            options->group_options, NULL, &refusal);

  if (g_error_matches (refusal, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS))
    hw_cli_say_awaited (options->words[0]);
  else if (group == NULL)
    {
      g_propagate_error (error, g_steal_pointer (&refusal));
      return FALSE;
    }
  return TRUE;
}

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
  if (!hw_cli_unit_check_manager (&error) ||
      !hw_cli_group_prepare_bus (client, options->words[0], options->words[1],
                                 options->group_options, &error) ||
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
  text =
    hw_cli_unit_dup_text (options->words[0], options->words[1], arguments, cli->address, &error);
  if (text == NULL)
    return hw_cli_fail (error);
  return options->install ? install (cli, options, name, text) : hw_cli_print (text, strlen (text));
}
