/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/user-unit.h"

#include <errno.h>
#include <gio/gfiledescriptorbased.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <limits.h>
#include <unistd.h>

#define NAME_BYTES_MAX 255
#define LINE_BYTES_MAX 1000000 /* systemd reads lines of less than 1 MiB */
#define SLOW_MS        1000

/* With KillMode=mixed only the worker gets SIGTERM, so its jobs can finish. After= makes the worker
 * stop before headwayd, which has to receive their outcomes. Without OOMPolicy=, systemd would stop
 * the worker when the kernel kills one job for lack of memory.
 *
 * StartLimitIntervalSec=0 lets systemd restart the worker any number of times. It does so even
 * after a usage error (status 2), because that is how the worker exits if it cannot find the
 * command for its jobs, which may be on a file system that is mounted later. */
#define TEMPLATE                                                                                   \
  "[Unit]\n"                                                                                       \
  "Description=Headway worker for group %s of bus %s\n"                                            \
  "Documentation=man:headway(1)\n"                                                                 \
  "Wants=dbus.socket\n"                                                                            \
  "After=dbus.socket dbus.service headwayd.service\n"                                              \
  "StartLimitIntervalSec=0\n"                                                                      \
  "\n"                                                                                             \
  "[Service]\n"                                                                                    \
  "Type=exec\n"                                                                                    \
  "WorkingDirectory=%s\n"                                                                          \
  "Environment=%s\n"                                                                               \
  "ExecStart=%s\n"                                                                                 \
  "SyslogIdentifier=headway\n"                                                                     \
  "OOMPolicy=continue\n"                                                                           \
  "KillMode=mixed\n"                                                                               \
  "TimeoutStopSec=infinity\n"                                                                      \
  "Restart=on-failure\n"                                                                           \
  "RestartSec=5\n"                                                                                 \
  "\n"                                                                                             \
  "[Install]\n"                                                                                    \
  "WantedBy=default.target\n"

/* --- The text -------------------------------------------------------------------------------- */

/* A colon separates the bus from the group. Neither name can contain one, so different groups never
 * get the same unit name. "~" is the only character of those names that systemd does not allow in
 * the name of a unit, so it is escaped. */
char *
hw_cli_unit_dup_name (const char *bus, const char *group, GError **error)
{
  g_autoptr (GString) name = g_string_new (NULL);

  g_string_printf (name, "headway-work-%s:%s.service", bus, group);
  g_string_replace (name, "~", "\\x7e", 0);
  if (!g_regex_match_simple ("\\A[A-Za-z0-9._~-]+\\z", bus, 0, 0))
    hw_cli_refuse (error, _ ("\"%s\" is not a valid bus name"), bus);
  else if (name->len > NAME_BYTES_MAX)
    hw_cli_refuse (error, _ ("the name of the unit would be longer than %d bytes"), NAME_BYTES_MAX);
  else
    return g_strdup (name->str);
  return NULL;
}

/* Whether systemd accepts @text as UTF-8. Unlike GLib, it refuses the noncharacters of Unicode. */
static gboolean
is_valid_text (const char *text)
{
  if (!g_utf8_validate (text, -1, NULL))
    return FALSE;
  for (; *text != '\0'; text = g_utf8_next_char (text))
    {
      gunichar c = g_utf8_get_char (text);

      if ((c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffe) == 0xfffe)
        return FALSE;
    }
  return TRUE;
}

/* Appends @word, quoted as systemd.syntax(7) requires. @doubled: the characters that would begin a
 * specifier or a variable, and are escaped by doubling them. */
static void
append_word (GString *line, const char *word, const char *doubled)
{
  gboolean is_text = is_valid_text (word);
  gboolean is_plain =
    *word != '\0' && word[strspn (word, G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "-_./=:,")] == '\0';

  g_string_append (line, is_plain ? "" : "\"");
  for (const char *at = word; *at != '\0'; at++)
    if (g_ascii_iscntrl (*at) || (!is_text && (guchar) *at >= 0x80))
      g_string_append_printf (line, "\\x%02x", (guchar) *at);
    else if (*at == '"' || *at == '\\')
      g_string_append_c (g_string_append_c (line, '\\'), *at);
    else if (strchr (doubled, *at) != NULL)
      g_string_append_c (g_string_append_c (line, *at), *at);
    else
      g_string_append_c (line, *at);
  g_string_append (line, is_plain ? "" : "\"");
}

/* Returns: (transfer full): the current directory as an absolute path without "..", as
 * WorkingDirectory= requires. g_get_current_dir() prefers $PWD, which need not have that form, and
 * getcwd() is used in that case. */
static char *
dup_current_directory (void)
{
  g_autofree char *given = g_get_current_dir ();
  g_autofree char *normal = g_canonicalize_filename (given, "/");
  char real[PATH_MAX];

  return g_strdup (g_str_equal (given, normal) || getcwd (real, sizeof real) == NULL ? normal
                                                                                     : real);
}

/* Returns: (transfer full) (nullable): the value for WorkingDirectory=. That setting has no
 * quoting, so some paths have to be refused. */
static char *
dup_directory (GError **error)
{
  g_autofree char *current = dup_current_directory ();
  g_autoptr (GString) path = g_string_new (current);

  if (!is_valid_text (current) || strpbrk (current, "\n\r") != NULL)
    {
      hw_cli_refuse (error, _ ("systemd cannot run a unit in \"%s\"; change to another directory"),
                     current);
      return NULL;
    }
  g_string_replace (path, "%", "%%", 0);
  /* Protect the last character with a slash. At the end of a line, systemd would drop a space, and
   * take a backslash for a continuation. */
  if (g_ascii_isspace (path->str[path->len - 1]) || path->str[path->len - 1] == '\\')
    g_string_append_c (path, '/');
  return g_strdup (path->str);
}

/* Appends an assignment for Environment=, unless @value is NULL. Fails if the value is not valid
 * UTF-8, because systemd would ignore it however it is quoted. */
static gboolean
append_variable (GString *line, const char *name, const char *value, GError **error)
{
  g_autofree char *assignment = g_strconcat (name, "=", value, NULL);

  if (value == NULL)
    return TRUE;
  if (!is_valid_text (value))
    return hw_cli_refuse (error, _ ("systemd cannot pass on $%s, because it is not valid UTF-8"),
                          name);
  append_word (g_string_append (line, line->len > 0 ? " " : ""), assignment, "%");
  return TRUE;
}

/* Appends the executable for ExecStart=. systemd refuses control characters, quotes and
 * backslashes in the name of an executable, but not in an argument. It accepts "$" there, but does
 * not turn "$$" back into "$" as it does in an argument. So a path with any of these is passed to a
 * shell, which executes it. As a precaution, so is a path that is not valid UTF-8. */
static void
append_program (GString *line, const char *path)
{
  gboolean needs_shell =
    !is_valid_text (path) || g_regex_match_simple ("[[:cntrl:]\"'\\\\$]", path, G_REGEX_RAW, 0);

  if (needs_shell)
    append_word (g_string_append (line, "/bin/sh -c "), "exec \"$0\" \"$@\"", "$");
  append_word (g_string_append (line, needs_shell ? " " : ""), path, "%$");
}

char *
hw_cli_unit_dup_text (
  const char *bus, const char *group, char **arguments, const char *address, GError **error)
{
  g_autofree char *directory = dup_directory (error);
  g_autofree char *program = directory != NULL ? g_file_read_link ("/proc/self/exe", error) : NULL;
  g_autoptr (GString) environment = g_string_new (NULL);
  g_autoptr (GString) command = g_string_new (NULL);

  if (program == NULL || !append_variable (environment, "PATH", g_getenv ("PATH"), error) ||
      !append_variable (environment, "HEADWAY_ADDRESS", address, error))
    return NULL;
  append_program (command, program);
  for (; *arguments != NULL; arguments++)
    append_word (g_string_append_c (command, ' '), *arguments, "%$");
  if (MAX (command->len, environment->len) <= LINE_BYTES_MAX)
    return g_strdup_printf (TEMPLATE, group, bus, directory, environment->str, command->str);
  hw_cli_refuse (
    error, _ ("a line of the unit would have more than %d bytes; put the command into a script"),
    LINE_BYTES_MAX);
  return NULL;
}

/* --- The service manager --------------------------------------------------------------------- */

/* Whether @process is still running after SLOW_MS. This waits for the hangup of its standard error,
 * which is closed when it exits. */
static gboolean
is_slow (GSubprocess *process)
{
  GInputStream *errors = g_subprocess_get_stderr_pipe (process);
  GPollFD pipe = { g_file_descriptor_based_get_fd (G_FILE_DESCRIPTOR_BASED (errors)), G_IO_HUP };

  return g_poll (&pipe, 1, SLOW_MS) == 0;
}

/* @name: (nullable). @notice: (nullable): is printed if this takes long. */
static gboolean
await_systemctl (const char *verb, const char *name, const char *notice, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GSubprocess) process =
    g_subprocess_new (G_SUBPROCESS_FLAGS_STDERR_PIPE, &cause, "systemctl", "--user", "--quiet",
                      verb, name, NULL);
  g_autofree char *errors = NULL;

  if (process != NULL && notice != NULL && is_slow (process))
    hw_cli_say ("%s", notice);
  if (process != NULL &&
      g_subprocess_communicate_utf8 (process, NULL, NULL, NULL, &errors, &cause) &&
      g_subprocess_wait_check (process, NULL, &cause))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED, "systemctl --user %s: %s", verb,
               errors != NULL && *errors != '\0' ? g_strstrip (errors) : cause->message);
  return FALSE;
}

static gboolean
run_systemctl (const char *verb, const char *name, GError **error)
{
  return await_systemctl (verb, name, NULL, error);
}

static char *
dup_path (const char *name)
{
  return g_build_filename (g_get_user_config_dir (), "systemd", "user", name, NULL);
}

static gboolean
set_file_error (const char *path, GError **error)
{
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED, "%s: %s", path, g_strerror (errno));
  return FALSE;
}

gboolean
hw_cli_unit_check_manager (GError **error)
{
  return run_systemctl ("daemon-reload", NULL, error);
}

gboolean
hw_cli_unit_is_manager_stopping (void)
{
  g_autofree char *state = NULL;

  return g_spawn_command_line_sync ("systemctl --user is-system-running", &state, NULL, NULL,
                                    NULL) &&
         g_str_equal (state, "stopping\n");
}

gboolean
hw_cli_unit_install (const char *name, const char *text, const char *notice, GError **error)
{
  g_autofree char *path = dup_path (name);
  g_autofree char *folder = g_path_get_dirname (path);

  if (g_mkdir_with_parents (folder, 0755) < 0)
    return set_file_error (folder, error);
  /* Only the user may read the file, because the command line may hold secrets. GLib may keep the
   * mode of a file that it replaces, so change the mode of the old file first. */
  if (g_chmod (path, 0600) < 0 && errno != ENOENT)
    return set_file_error (path, error);
  if (!g_file_set_contents_full (path, text, -1,
                                 G_FILE_SET_CONTENTS_CONSISTENT | G_FILE_SET_CONTENTS_DURABLE, 0600,
                                 error))
    return FALSE;
  /* `systemctl enable` also makes systemd reload its units. */
  if (run_systemctl ("enable", name, error) && await_systemctl ("restart", name, notice, error))
    return TRUE;
  g_prefix_error (error, _ ("%s was written, but may not be running: "), path);
  return FALSE;
}

/* Runs `systemctl @verb` to stop or disable a unit. That fails for a unit that systemd could not
 * load, so a failure counts only if `systemctl @query` says that the unit is still active or
 * enabled. */
static gboolean
leave_state (
  const char *verb, const char *query, const char *name, const char *notice, GError **error)
{
  g_autoptr (GError) cause = NULL;

  if (await_systemctl (verb, name, notice, &cause) || !run_systemctl (query, name, NULL))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

gboolean
hw_cli_unit_uninstall (const char *name, const char *notice, GError **error)
{
  g_autofree char *path = dup_path (name);

  if (g_access (path, F_OK) < 0 && errno == ENOENT)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED, _ ("%s is not installed"), name);
      return FALSE;
    }
  if (!hw_cli_unit_check_manager (error) ||
      !leave_state ("stop", "is-active", name, notice, error) ||
      !leave_state ("disable", "is-enabled", name, NULL, error))
    return FALSE;
  if (g_unlink (path) < 0)
    return set_file_error (path, error);
  /* systemd would keep listing a failed unit. Ignore an error, because in the normal case the unit
   * is no longer loaded. */
  run_systemctl ("reset-failed", name, NULL);
  return run_systemctl ("daemon-reload", NULL, error);
}
