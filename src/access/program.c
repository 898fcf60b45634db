/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/program.h"

#include "access/proc.h"
#include "access/script.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* The most ancestors that are examined to find the program that runs `headway`. */
#define ANCESTORS_MAX 32

/* --- Interpreters ---------------------------------------------------------------------------- */

/**
 * Interpreter:
 * @name: of its file, without a version
 * @valued: letters of options that have a value
 * @code: letters of options whose value is the program text
 * @module: the letter of the option whose value is a module; 0: none
 * @words: (nullable): long options whose value is the next argument
 */
typedef struct
{
  const char *name;
  const char *valued;
  const char *code;
  char module;
  const char *const *words;
} Interpreter;

static const char *const java_words[] = { "-cp",         "-classpath",    "--class-path",
                                          "-p",          "--module-path", "--add-modules",
                                          "--add-opens", "--add-exports", NULL };
static const char *const node_words[] = { "--require", "--import", "--loader", "--conditions",
                                          NULL };
static const char *const shell_words[] = { "--rcfile", "--init-file", NULL };

static const Interpreter interpreters[] = {
  { "python", "WXQ", "c", 'm', NULL },   { "pypy", "WXQ", "c", 'm', NULL },
  { "perl", "I", "eE", 0, NULL },        { "ruby", "IrCE", "e", 0, NULL },
  { "node", "rC", "ep", 0, node_words }, { "nodejs", "rC", "ep", 0, node_words },
  { "bash", "oO", "c", 0, shell_words }, { "dash", "o", "c", 0, NULL },
  { "sh", "o", "c", 0, NULL },           { "zsh", "o", "c", 0, NULL },
  { "ksh", "o", "c", 0, NULL },          { "fish", "Cdo", "c", 0, NULL },
  { "php", "cdz", "r", 0, NULL },        { "lua", "l", "e", 0, NULL },
  { "gjs", "IC", "c", 0, NULL },         { "gjs-console", "IC", "c", 0, NULL },
  { "guile", "Ll", "c", 0, NULL },       { "tclsh", "", "", 0, NULL },
  { "java", "", "", 0, java_words },     { "mono", "", "", 0, NULL },
};

/* Whether @program is @name, with or without a version. */
static gboolean
is_version_of (const char *program, const char *name)
{
  gsize length = strlen (name);

  return strncmp (program, name, length) == 0 &&
         program[length + strspn (program + length, "0123456789.")] == '\0';
}

static const Interpreter *
find_interpreter (const char *program)
{
  for (guint i = 0; i < G_N_ELEMENTS (interpreters); i++)
    if (is_version_of (program, interpreters[i].name))
      return &interpreters[i];
  return NULL;
}

/* Reads options in one argument, such as `-um`. Returns: (nullable): the letter that ends them,
 * because the rest is its value. */
static const char *
find_valued (const Interpreter *self, const char *argument)
{
  for (const char *letter = argument + 1; *letter != '\0'; letter++)
    if (strchr (self->valued, *letter) != NULL || strchr (self->code, *letter) != NULL ||
        *letter == self->module)
      return letter;
  return NULL;
}

/* Returns: (nullable): the script or module that an interpreter runs; "" if its program text is
 * an argument, and NULL if it reads its standard input. */
static const char *
find_script (const Interpreter *self, const char *const *arguments)
{
  for (; *arguments != NULL; arguments++)
    {
      const char *argument = *arguments;
      gboolean is_word = self->words != NULL && g_strv_contains (self->words, argument);
      const char *letter = NULL;

      if (g_str_equal (argument, "--"))
        return arguments[1];
      if (*argument != '-')
        return argument;
      if (argument[1] == '\0')
        return NULL;
      if (g_str_equal (argument, "--eval") || g_str_equal (argument, "--print") ||
          g_str_equal (argument, "--command"))
        return "";
      if (!is_word && argument[1] != '-')
        letter = find_valued (self, argument);
      if (letter != NULL && strchr (self->code, *letter) != NULL)
        return "";
      if (letter != NULL && *letter == self->module)
        return letter[1] != '\0' ? letter + 1 : arguments[1];
      if ((is_word || (letter != NULL && letter[1] == '\0')) && *++arguments == NULL)
        return NULL;
    }
  return NULL;
}

/* --- One process ----------------------------------------------------------------------------- */

/* Returns: (transfer full): the strings that a file separates by NUL. */
static char **
read_arguments (int directory)
{
  g_autoptr (GString) text = hw_proc_read_file (directory, "cmdline");
  g_autoptr (GStrvBuilder) arguments = g_strv_builder_new ();

  for (gsize at = 0; text != NULL && at < text->len; at += strlen (text->str + at) + 1)
    g_strv_builder_add (arguments, text->str + at);
  return g_strv_builder_end (arguments);
}

/* Returns: (transfer full): the base name of the command in @argument, (nullable), which is the
 * argv[0] of a process. */
static char *
dup_command_name (const char *argument)
{
  /* A login shell has a `-` in front. */
  return g_path_get_basename (argument != NULL ? argument + (*argument == '-') : "");
}

typedef struct
{
  char *name;            /* owned; NULL: unknown */
  char *file;            /* owned, nullable */
  gboolean lacks_script; /* an interpreter that runs no file, such as a shell at a prompt */
} Program;

static void
program_clear (Program *self)
{
  g_clear_pointer (&self->name, g_free);
  g_clear_pointer (&self->file, g_free);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Program, program_clear)

/* Returns the name and the file of the @script that a process runs. @script is relative to the
 * folder where the process started, which Linux does not record. The process may have changed its
 * working directory since, and PWD is right only if a shell has set it, so both folders are tried.
 * If they lead to different files, the file remains unknown. */
static Program
read_script (int directory, const char *script)
{
  g_autofree char *current = hw_proc_read_link (directory, "cwd");
  g_autofree char *initial =
    g_path_is_absolute (script) ? NULL : hw_proc_read_variable (directory, "PWD");
  g_autofree char *in_current = hw_script_find_file (current, script);
  g_autofree char *in_initial =
    g_strcmp0 (initial, current) != 0 ? hw_script_find_file (initial, script) : NULL;
  gboolean has_moved = in_current == NULL && in_initial != NULL;
  const char *folder = has_moved ? initial : current;
  g_autofree char *path = NULL;
  Program program = { 0 };

  if (folder != NULL && g_path_is_absolute (folder))
    path = g_canonicalize_filename (script, folder);
  program.name = g_path_get_basename (path != NULL ? path : script);
  if (has_moved)
    program.file = g_steal_pointer (&in_initial);
  else if (in_initial == NULL || g_strcmp0 (in_initial, in_current) == 0)
    program.file = g_steal_pointer (&in_current);
  return program;
}

static Program
read_program (int directory)
{
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *file = hw_proc_read_link (directory, "exe");
  g_autofree char *name = NULL;
  const Interpreter *interpreter;
  const char *script = NULL;

  /* Only arguments are open to everybody. */
  if (file == NULL && (arguments[0] == NULL || *arguments[0] == '\0'))
    return (Program){ 0 };
  name = dup_command_name (file != NULL ? file : arguments[0]);
  interpreter = find_interpreter (name);
  if (interpreter != NULL && arguments[0] != NULL)
    script = find_script (interpreter, (const char *const *) arguments + 1);
  if (script != NULL && *script != '\0')
    return read_script (directory, script);
  return (Program){ g_steal_pointer (&name), g_steal_pointer (&file), interpreter != NULL };
}

/* --- The program that runs `headway` --------------------------------------------------------- */

/* Whether a process only runs the command that it was given. This examines argv[0] instead of the
 * executable, because BusyBox and uutils have one executable for all their commands. */
static gboolean
is_wrapper (int directory)
{
  static const char *const wrappers[] = {
    "chrt",   "doas", "env",  "find",    "flock", "ionice",  "nice",  "nohup", "runuser", "setsid",
    "stdbuf", "su",   "sudo", "taskset", "time",  "timeout", "watch", "xargs", NULL,
  };
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *name = g_path_get_basename (arguments[0] != NULL ? arguments[0] : "");

  return g_strv_contains (wrappers, name);
}

/* Returns: a descriptor for the directory in `/proc` of the parent of a process, or -1. */
static int
open_parent (int directory)
{
  g_auto (GStrv) stat = hw_proc_read_stat (directory);
  g_autofree char *path = NULL;

  if (stat == NULL || g_strv_length (stat) <= HW_PROC_STAT_PARENT)
    return -1;
  path = g_strconcat ("../", stat[HW_PROC_STAT_PARENT], NULL);
  return openat (directory, path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static gboolean
is_shell (const char *argument)
{
  static const char *const shells[] = { "ash",  "bash",  "csh", "dash", "fish", "ksh",
                                        "mksh", "rbash", "sh",  "tcsh", "yash", "zsh" };
  g_autofree char *name = dup_command_name (argument);

  for (guint i = 0; i < G_N_ELEMENTS (shells); i++)
    if (is_version_of (name, shells[i]))
      return TRUE;
  return FALSE;
}

/* Whether a process is a shell with `-c`. Such a shell may replace itself with its last command,
 * which then has another parent than the earlier commands. open_runner() skips these shells, so
 * that all the commands get the same name. */
static gboolean
is_command_shell (int directory)
{
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *name = dup_command_name (arguments[0]);
  char **rest = g_str_equal (name, "busybox") ? arguments + 1 : arguments;

  if (*rest == NULL || !is_shell (*rest))
    return FALSE;
  for (rest++; *rest != NULL && (**rest == '-' || **rest == '+'); rest++)
    {
      gboolean is_long = g_str_has_prefix (*rest, "--");
      gboolean has_value =
        is_long ? g_strv_contains (shell_words, *rest) : strpbrk (*rest, "oO") != NULL;

      if (is_long ? g_str_has_prefix (*rest, "--command") : strchr (*rest, 'c') != NULL)
        return TRUE;
      if (g_str_equal (*rest, "--"))
        return FALSE;
      if (has_value && rest[1] != NULL)
        rest++;
    }
  return FALSE;
}

/* Whether a process is an interpreter that a wrapper has started with the program text in an
 * argument, as in `xargs perl -e`. Such an interpreter has no script to take a name from, so
 * open_runner() goes on to the program that runs the wrapper. */
static gboolean
is_code_of_wrapper (int directory)
{
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *name = dup_command_name (arguments[0]);
  const Interpreter *interpreter = find_interpreter (name);
  gboolean is_wrapped;
  int parent;

  if (interpreter == NULL ||
      g_strcmp0 (find_script (interpreter, (const char *const *) arguments + 1), "") != 0)
    return FALSE;
  parent = open_parent (directory);
  if (parent < 0)
    return FALSE;
  is_wrapped = is_wrapper (parent);
  close (parent);
  return is_wrapped;
}

/* Returns: a descriptor for the directory in `/proc` of the nearest ancestor that does more than
 * pass a command on, or -1. */
static int
open_runner (int directory)
{
  int fd = open_parent (directory);

  for (guint i = 1; i < ANCESTORS_MAX && fd >= 0; i++)
    {
      int child = fd;

      if (!is_wrapper (fd) && !is_command_shell (fd) && !is_code_of_wrapper (fd))
        break;
      fd = open_parent (child);
      close (child);
    }
  return fd;
}

/* Whether a process is a daemon that starts commands for a person, such as sshd or cron. These
 * daemons belong to root, so their executable is hidden and only their title can be read, such as
 * `sshd: alice@pts/3` or `/usr/sbin/CRON`. */
static gboolean
is_launcher (int directory)
{
  static const char *const launchers[] = { "anacron", "atd",          "cron", "crond",
                                           "sshd",    "sshd-session", NULL };
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *title = g_ascii_strdown (arguments[0] != NULL ? arguments[0] : "", -1);
  g_autofree char *name = NULL;

  title[strcspn (title, ": ")] = '\0';
  name = g_path_get_basename (title);
  return g_strv_contains (launchers, name);
}

static gboolean
is_user_manager (int directory)
{
  g_auto (GStrv) arguments = read_arguments (directory);
  g_autofree char *name = dup_command_name (arguments[0]);

  return g_str_equal (name, "systemd") &&
         g_strv_contains ((const char *const *) arguments, "--user");
}

/* Returns: (transfer full) (nullable): the innermost systemd unit that contains a process. */
static char *
read_user_unit (int directory)
{
  g_autofree char *path = hw_proc_read_cgroup (directory);
  g_auto (GStrv) steps = g_strsplit (path != NULL ? path : "", "/", -1);
  const char *unit = NULL;

  /* systemd puts `_` before a unit name that could collide with a file of the kernel in the cgroup
   * tree, such as `cpu.service`. */
  for (guint i = 0; steps[i] != NULL; i++)
    if (hw_proc_is_unit (steps[i]))
      unit = steps[i] + (*steps[i] == '_');
  return g_strdup (unit);
}

/* Returns the program that runs the `headway` process in @directory. If that is the user's systemd,
 * the name is that of the unit of the process. The name is NULL if the program is unknown, or is a
 * daemon such as sshd or cron, which says nothing about who is publishing. */
static Program
read_runner (int directory)
{
  Program runner = { 0 };
  int fd = open_runner (directory);

  if (fd < 0)
    return runner;
  if (is_user_manager (fd))
    runner.name = read_user_unit (directory);
  if (runner.name == NULL && !is_launcher (fd))
    runner = read_program (fd);
  close (fd);
  return runner;
}

/* Makes a principal name from the @value of HEADWAY_PROGRAM. Bytes outside ASCII are written in
 * hexadecimal, because replacing each with `_` would make different non-Latin names equal. */
static char *
make_chosen_name (const char *value)
{
  g_autoptr (GString) name = g_string_new (NULL);

  for (const guchar *at = (const guchar *) value; *at != '\0'; at++)
    g_string_append_printf (name, *at < 0x80 ? "%c" : "_%02x", *at);
  return hw_proc_make_name (g_str_has_prefix (value, "prog:") ? "" : "prog:", name->str);
}

char *
hw_program_read_name (int directory, char **file)
{
  g_autofree char *chosen = hw_proc_read_variable (directory, "HEADWAY_PROGRAM");
  g_auto (Program) own = { 0 };
  g_auto (Program) runner = { 0 };
  Program *program;

  *file = NULL;
  if (chosen != NULL)
    return make_chosen_name (chosen);
  own = read_program (directory);
  /* The command `headway` speaks for the program that runs it, or else all who use it would be one
   * principal. At a prompt it speaks for itself. */
  if (g_strcmp0 (own.name, "headway") == 0)
    runner = read_runner (directory);
  program = runner.name != NULL && !runner.lacks_script ? &runner : &own;
  *file = g_steal_pointer (&program->file);
  return program->name != NULL ? hw_proc_make_name ("prog:", program->name) : NULL;
}
