/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/work-setup.h"

#include "cli/dbus.h"
#include "cli/jobs/user-unit.h"

#include <glib/gi18n.h>
#include <glib/gstdio.h>

/* The content of the state file after the group was deleted. It cannot be mistaken for an epoch,
 * which never has parentheses. */
#define DELETED "(deleted)"

/* --- The state file -------------------------------------------------------------------------- */

static char *
dup_state_path (const HwCliWorkOptions *options)
{
  g_autofree char *bus = g_uri_escape_string (options->words[0], NULL, FALSE);

  return g_strdup_printf ("%s/headway-work/%s:%s", g_get_user_state_dir (), bus, options->words[1]);
}

static void
write_state (const HwCliWorkOptions *options, const char *state)
{
  g_autofree char *path = dup_state_path (options);
  g_autofree char *folder = g_path_get_dirname (path);
  g_autoptr (GError) error = NULL;

  g_mkdir_with_parents (folder, 0700);
  if (!g_file_set_contents (path, state, -1, &error))
    hw_cli_say ("%s", error->message);
}

static void
remove_state (const HwCliWorkOptions *options)
{
  g_autofree char *path = dup_state_path (options);

  g_unlink (path);
}

/* Returns: (transfer full) (nullable). */
static char *
dup_epoch (HeadwayClient *client, const HwCliWorkOptions *options)
{
  g_autoptr (GVariant) bus = headway_client_describe_bus (client, options->words[0], NULL, NULL);

  return bus != NULL ? hw_cli_dbus_dup_text (bus, "epoch") : NULL;
}

void
hw_cli_work_remember_group (HeadwayClient *client, const HwCliWorkOptions *options)
{
  g_autofree char *epoch = dup_epoch (client, options);

  if (epoch != NULL)
    write_state (options, epoch);
}

gboolean
hw_cli_work_check_group (HeadwayClient *client, const HwCliWorkOptions *options, GError **error)
{
  g_autofree char *path = dup_state_path (options);
  g_autofree char *state = NULL;
  g_autofree char *epoch = NULL;
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) group = NULL;

  if (g_file_get_contents (path, &state, NULL, &cause))
    group =
      headway_client_describe_group (client, options->words[0], options->words[1], NULL, &cause);
  if (group != NULL || g_error_matches (cause, G_FILE_ERROR, G_FILE_ERROR_NOENT) ||
      g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NOT_AUTHORIZED))
    return TRUE;
  if (g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP) ||
      g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS))
    {
      epoch = dup_epoch (client, options);
      if (g_strcmp0 (state, DELETED) != 0 && g_strcmp0 (state, epoch) != 0)
        return TRUE;
      write_state (options, DELETED);
      cause->code = HEADWAY_ERROR_NO_SUCH_GROUP;
    }
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

/* --- The unit -------------------------------------------------------------------------------- */

/* Creates the group before the unit is installed, so that the user sees a refusal by headwayd.
 * Otherwise it would show only in the journal. */
static gboolean
create_group (HeadwayClient *client, const HwCliWorkOptions *options, GError **error)
{
  g_autoptr (GError) refusal = NULL;
  g_autoptr (GVariant) group = hw_cli_group_join (client, options->words[0], options->words[1],
                                                  options->group_options, &refusal);

  if (g_error_matches (refusal, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS))
    hw_cli_say_awaited (options->words[0]);
  else if (group == NULL)
    {
      g_propagate_error (error, g_steal_pointer (&refusal));
      return FALSE;
    }
  remove_state (options);
  hw_cli_work_remember_group (client, options);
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

static char *
dup_stop_notice (const HwCliWorkOptions *options)
{
  return g_strdup_printf (_ (
                            "waiting for running jobs to finish; to stop them, run: headway cancel "
                            "%s --group=%s --state=running"),
                          options->words[0], options->words[1]);
}

/* Prints @error and points to a system unit, because the account of a service usually has no
 * service manager of its own. */
static int
fail_with_alternative (const GError *error)
{
  int status = hw_cli_fail (error);

  hw_cli_say (
    _ (
      "--install makes a user unit; for a system unit, see \"A worker as a system service\" in %s"),
    HW_CLI_DOCDIR "/server.md");
  return status;
}

static int
install (HwCli *cli, const HwCliWorkOptions *options, const char *name, const char *text)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autofree char *quoted = strchr (name, '\\') != NULL ? g_shell_quote (name) : g_strdup (name);
  g_autofree char *notice = dup_stop_notice (options);
  g_autoptr (GError) error = NULL;

  hw_cli_explain_patterns (options->words + 2);
  if (!hw_cli_unit_check_manager (&error))
    return fail_with_alternative (error);
  if (!create_group (client, options, &error))
    return hw_cli_fail (error);
  if (!hw_cli_unit_install (name, text, notice, &error))
    return cli->use_system ? fail_with_alternative (error) : hw_cli_fail (error);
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
    {
      g_autofree char *notice = dup_stop_notice (options);

      if (!hw_cli_unit_uninstall (name, notice, &error))
        return hw_cli_fail (error);
      remove_state (options);
      return HW_CLI_EXIT_OK;
    }
  arguments = dup_arguments (cli, options);
  text =
    hw_cli_unit_dup_text (options->words[0], options->words[1], arguments, cli->address, &error);
  if (text == NULL)
    return hw_cli_fail (error);
  return options->install ? install (cli, options, name, text) : hw_cli_print (text, strlen (text));
}
