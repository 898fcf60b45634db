/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/identity.h"

#include <glib/gstdio.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

static const HwProcess somebody = { .uid = 7, .pid = 1, .fd = -1 };

/* A directory like that of a process in /proc. */
typedef struct
{
  char *path; /* owned */
} Fixture;

static void
put (Fixture *self, const char *name, const char *text, gssize length)
{
  g_autofree char *path = g_build_filename (self->path, name, NULL);

  g_assert_true (g_file_set_contents (path, text, length, NULL));
}

static void
set_up (Fixture *self, gconstpointer data)
{
  g_autofree char *root = NULL;

  self->path = g_dir_make_tmp ("headway-identity-XXXXXX", NULL);
  root = g_build_filename (self->path, "root", NULL);
  g_assert_cmpint (g_mkdir (root, 0700), ==, 0);
  put (self, "cgroup", "0::/user.slice/user-7.slice/user@7.service/app.slice/a.scope\n", -1);
}

static void
tear_down (Fixture *self, gconstpointer data)
{
  static const char *const names[] = {
    "root/.flatpak-info", "root",         "cgroup", "cmdline", "exe", "stat", "status",
    "mountinfo",          "attr/current", "attr",   "environ", "cwd", ""
  };

  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    {
      g_autofree char *path = g_build_filename (self->path, names[i], NULL);

      g_remove (path);
    }
  g_free (self->path);
}

static void
assert_name (Fixture *self, const HwProcess *process, gboolean is_session, const char *want)
{
  g_autofree char *file = NULL;
  g_auto (GStrv) names =
    hw_identity_read (self->path, process, is_session, "unit:own.service", &file);

  g_assert_cmpstr (names != NULL ? names[0] : NULL, ==, want);
}

/* @want: all names, with blanks between. */
static void
assert_names (Fixture *self, const HwProcess *process, gboolean is_session, const char *want)
{
  g_autofree char *file = NULL;
  g_auto (GStrv) names =
    hw_identity_read (self->path, process, is_session, "unit:own.service", &file);
  g_autofree char *line = g_strjoinv (" ", names);

  g_assert_cmpstr (line, ==, want);
}

/* @command: words that are separated by blanks. */
static void
assert_program (Fixture *self, const char *exe, const char *command, const char *want)
{
  g_autofree char *link = g_build_filename (self->path, "exe", NULL);
  g_autofree char *arguments = g_strdelimit (g_strdup (command), " ", '\0');

  g_remove (link);
  if (exe != NULL)
    g_assert_no_errno (symlink (exe, link));
  put (self, "cmdline", arguments, (gssize) strlen (command) + 1);
  assert_name (self, &somebody, TRUE, want);
}

static void
test_programs (Fixture *self, gconstpointer data)
{
  static const struct
  {
    const char *exe;
    const char *command;
    const char *name;
  } cases[] = {
    { "/usr/bin/player", "player --loud", "prog:player" },
    { "/usr/bin/player (deleted)", "x", "prog:player" },
    { "/opt/My Player", "x", "prog:My_Player" },
    { NULL, "/usr/bin/player a.ogg", "prog:player" },
    { NULL, "-bash", "prog:bash" },
    { "/usr/bin/python3.11", "python3 a.py", "prog:a.py" },
    { "/usr/bin/python3.11", "python3 -u -W ignore /x/a.py b.py", "prog:a.py" },
    { "/usr/bin/python3.11", "python3 -m b", "prog:b" },
    { "/usr/bin/python3.11", "python3 -um b.c d", "prog:b.c" },
    { "/usr/bin/python3.11", "python3 -mb", "prog:b" },
    { "/usr/bin/python3.11", "python3 -c a.py", "prog:python3.11" },
    { "/usr/bin/python3.11", "python3 - a.py", "prog:python3.11" },
    { "/usr/bin/python3.11", "python3", "prog:python3.11" },
    { "/usr/bin/python3.11", "python3 -W", "prog:python3.11" },
    { "/usr/bin/python3-config", "python3-config a.py", "prog:python3-config" },
    { "/usr/bin/bash", "bash -e /x/a.sh", "prog:a.sh" },
    { "/usr/bin/bash", "bash -ec a.sh", "prog:bash" },
    { "/usr/bin/perl", "perl -w -- a.pl", "prog:a.pl" },
    { "/usr/bin/node", "node --require b.js --inspect a.js", "prog:a.js" },
    { "/usr/bin/node", "node --eval a.js", "prog:node" },
    { "/usr/lib/jvm/bin/java", "java -Xmx1g -cp /x/b.jar org.a.Main", "prog:org.a.Main" },
    { "/usr/lib/jvm/bin/java", "java -jar /x/a.jar", "prog:a.jar" },
  };
  g_autofree char *large = g_strnfill (200, 'x');
  g_autofree char *cut = g_strconcat ("prog:", large + 200 - 123, NULL);

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    assert_program (self, cases[i].exe, cases[i].command, cases[i].name);
  assert_program (self, NULL, large, cut);
  assert_program (self, NULL, "", "uid:7");
}

static void
test_command (Fixture *self, gconstpointer data)
{
  g_autofree char *parent = g_path_get_dirname (self->path);
  g_autofree char *process = g_build_filename (parent, "headway-identity-parent", NULL);
  Fixture caller = { .path = process };

  put (self, "stat", "8 (headway) S 999999 8", -1);
  assert_program (self, "/usr/bin/headway", "headway pub a b", "prog:headway");
  put (self, "stat", "8 (a) b) S headway-identity-parent 8", -1);
  g_assert_no_errno (g_mkdir (process, 0700));
  put (&caller, "cmdline", "python3\0a.py", 13);
  assert_program (self, "/usr/bin/headway", "headway pub a b", "prog:a.py");
  assert_program (self, "/usr/bin/player", "player", "prog:player");
  put (&caller, "cmdline", "bash", 5);
  assert_program (self, "/usr/bin/headway", "headway pub a b", "prog:headway");
  put (&caller, "cmdline", "make", 5);
  assert_program (self, "/usr/bin/headway", "headway pub a b", "prog:make");
  caller.path = g_steal_pointer (&process);
  tear_down (&caller, NULL);
}

/* @ancestors: their commands, from the parent upward, separated by `|`. */
static void
assert_command_below (Fixture *self, const char *ancestors, const char *want)
{
  g_auto (GStrv) commands = g_strsplit (ancestors, "|", -1);
  guint n = g_strv_length (commands);
  g_autofree Fixture *parents = g_new (Fixture, n);

  for (guint i = 0; i < n; i++)
    {
      gssize length = (gssize) strlen (commands[i]) + 1;
      g_autofree char *stat = NULL;

      set_up (&parents[i], NULL);
      put (&parents[i], "cmdline", g_strdelimit (commands[i], " ", '\0'), length);
      stat = g_strdup_printf ("8 (a) S %s 8", strrchr (parents[i].path, '/') + 1);
      put (i == 0 ? self : &parents[i - 1], "stat", stat, -1);
    }
  assert_program (self, "/usr/bin/headway", "headway pub a b", want);
  for (guint i = 0; i < n; i++)
    tear_down (&parents[i], NULL);
}

static void
test_shells (Fixture *self, gconstpointer data)
{
  static const char *const cases[][2] = {
    { "sh -c -- x|python3 a.py", "prog:a.py" },
    { "/bin/bash +x -euo pipefail -c x|make", "prog:make" },
    { "-bash --rcfile a -lc x|su|ash -c x|busybox sh -c x|make", "prog:make" },
    { "fish --command=x|tcsh -fc x|ksh93 -c x|make", "prog:make" },
    { "sh -c x|env|sh -c x|env|sh -c x|env|sh -c x|env|sh -c x|env|make", "prog:make" },
    { "sh a.sh -c x|make", "prog:a.sh" },
    { "bash --norc|xterm", "prog:headway" },
    { "sh -c x|-bash|systemd --user", "prog:headway" },
    { "sh -c x", "prog:headway" },
    { "sh -o|make", "prog:headway" },
    { "python3 -c x|make", "prog:headway" },
    { "python3 -c x|timeout 1|make", "prog:make" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    assert_command_below (self, cases[i][0], cases[i][1]);
}

static void
test_user_units (Fixture *self, gconstpointer data)
{
  put (self, "cgroup", "0::/user.slice/user-7.slice/user@7.service/a.slice/b@1.service/c\n", -1);
  assert_command_below (self, "/lib/systemd/systemd --user", "prog:b@1.service");
  assert_command_below (self, "sh -c x|flock|systemd --deserialize 9 --user", "prog:b@1.service");
  assert_command_below (self, "sh a.sh|systemd --user", "prog:a.sh");
  assert_command_below (self, "systemd --system", "prog:systemd");
  assert_name (self, &somebody, FALSE, "uid:7");
  put (self, "cgroup", "0::/user.slice/user-7.slice/user@7.service/_cpu.service\n", -1);
  assert_command_below (self, "systemd --user", "prog:cpu.service");
  put (self, "cgroup", "0::/\n", -1);
  assert_command_below (self, "systemd --user", "prog:systemd");
}

static void
test_folder (Fixture *self, gconstpointer data)
{
  g_autofree char *link = g_build_filename (self->path, "cwd", NULL);

  g_assert_no_errno (symlink ("/nonexistent/shop/src", link));
  assert_program (self, "/usr/bin/node", "node .", "prog:src");
  assert_program (self, "/usr/bin/node", "node ./", "prog:src");
  assert_program (self, "/usr/bin/node", "node ..", "prog:shop");
  assert_program (self, "/usr/bin/node", "node /a/b/.", "prog:b");
  assert_program (self, "/usr/bin/node", "node ./index.js", "prog:index.js");
}

/* @entries: separated by `|`. */
static void
put_environment (Fixture *self, const char *entries)
{
  g_autofree char *bytes = g_strdelimit (g_strdup (entries), "|", '\0');

  put (self, "environ", bytes, (gssize) strlen (entries) + 1);
}

static void
test_variable (Fixture *self, gconstpointer data)
{
  g_autofree char *large = g_strnfill (100000, 'x');
  g_autofree char *late = g_strconcat ("A=", large, "|HEADWAY_PROGRAM=", large, NULL);
  g_autofree char *cut = g_strdup_printf ("prog:%.123s", large);

  put (self, "cmdline", "p", 2);
  put_environment (self, "MY_HEADWAY_PROGRAM=a|HEADWAY_PROGRAMS=b|HEADWAY_PROGRAM=");
  assert_name (self, &somebody, TRUE, "prog:p");
  put_environment (self, late);
  assert_name (self, &somebody, TRUE, cut);
  put_environment (self, "HEADWAY_PROGRAM=prog:backup");
  assert_name (self, &somebody, TRUE, "prog:backup");
  put_environment (self, "HEADWAY_PROGRAM=my job\n\xff|A=1");
  assert_names (self, &somebody, TRUE, "prog:my_job__ff uid:7");
  assert_name (self, &somebody, FALSE, "uid:7");
  put (self, "cgroup", "0::/system.slice/a.service\n", -1);
  assert_name (self, &somebody, TRUE, "unit:a.service");
  put (self, "root/.flatpak-info", "[Application]\nname=org.example.Player\n", -1);
  assert_names (self, &somebody, TRUE, "app:org.example.Player");
}

static void
test_units (Fixture *self, gconstpointer data)
{
  static const struct
  {
    const char *cgroup;
    const char *in_system;
    const char *in_session;
  } cases[] = {
    { "0::/system.slice/sensord.service\n", "unit:sensord.service", "unit:sensord.service" },
    { "0::/system.slice/system-a.slice/a@1.service/below\n", "unit:a@1.service",
      "unit:a@1.service" },
    { "9:name=systemd:/system.slice/a.service\n1:cpu:/b.service\n0::/\n", "unit:a.service",
      "unit:a.service" },
    { "1:name=systemd:/\n0::/system.slice/a.service\n", "unit:a.service", "unit:a.service" },
    /* A container on a host with both versions of cgroups. */
    { "1:name=systemd:/docker/c\n0::/system.slice/containerd.service\n", "uid:7", "prog:p" },
    { "0::/system.slice/own.service\n", "unit:own.service", "prog:p" },
    { "0::/user.slice/user-7.slice/session-2.scope\n", "uid:7", "prog:p" },
    /* Each user can give such a name to a unit of his own. */
    { "0::/user.slice/user-7.slice/user@7.service/app.slice/snap.player.ui-1.scope\n", NULL,
      "app:snap.player" },
    { "0::/system.slice/a.service/snap.player.ui.service\n", NULL, "app:snap.player" },
    { "0::/system.slice/snap.player.daemon.service\n", "app:snap.player", "app:snap.player" },
    { "0::/\n", "uid:7", "prog:p" },
    { "", "uid:7", "prog:p" },
  };

  put (self, "cmdline", "p", 2);
  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      put (self, "cgroup", cases[i].cgroup, -1);
      assert_name (self, &somebody, FALSE, cases[i].in_system);
      assert_name (self, &somebody, TRUE, cases[i].in_session);
    }
}

static void
test_jobs_of_cron (Fixture *self, gconstpointer data)
{
  static const char *const units[] = { "cron", "crond", "cronie", "anacron", "atd" };
  const HwProcess own = { .uid = getuid (), .pid = 1, .fd = -1 };
  const HwProcess other = { .uid = getuid () + 1, .pid = 1, .fd = -1 };

  assert_command_below (self, "sshd:_alice@pts/3", "prog:headway");
  assert_command_below (self, "sshd-session:_alice@notty", "prog:headway");
  assert_command_below (self, "/bin/sh -c x|/usr/sbin/CRON -f", "prog:headway");
  assert_command_below (self, "sh job.sh|/usr/sbin/atd -f", "prog:job.sh");
  for (guint i = 0; i < G_N_ELEMENTS (units); i++)
    {
      g_autofree char *cgroup = g_strdup_printf ("0::/system.slice/%s.service\n", units[i]);
      g_autofree char *name = g_strdup_printf ("unit:%s.service", units[i]);

      put (self, "cgroup", cgroup, -1);
      assert_name (self, &own, TRUE, "prog:headway");
      assert_name (self, &own, FALSE, name);
      assert_name (self, &other, TRUE, name);
    }
}

static void
test_hidden_with_own_root (Fixture *self, gconstpointer data)
{
  static const char sandbox[] = "900 800 0:999 /newroot / rw - tmpfs tmpfs rw\n";
  g_autofree char *path = g_build_filename (self->path, "root", NULL);
  g_autofree char *own = NULL;
  g_autoptr (GString) text = NULL;

  g_assert_true (g_file_get_contents ("/proc/self/mountinfo", &own, NULL, NULL));
  put (self, "cmdline", "p", 2);
  g_assert_no_errno (g_rmdir (path));
  text = g_string_new (own);
  while (text->len < 100000)
    g_string_append (text, "901 800 0:998 / /other rw - tmpfs tmpfs rw\n");
  put (self, "mountinfo", text->str, -1);
  assert_name (self, &somebody, TRUE, "prog:p");
  /* Another root counts wherever it stands, and so does a table that is too long to read. */
  put (self, "mountinfo", g_string_append (text, sandbox)->str, -1);
  assert_name (self, &somebody, TRUE, NULL);
  put (self, "mountinfo", g_string_append (g_string_assign (text, sandbox), own)->str, -1);
  assert_name (self, &somebody, TRUE, NULL);
  g_string_assign (text, own);
  while (text->len < 5000000)
    g_string_append (text, "901 800 0:998 / /other rw - tmpfs tmpfs rw\n");
  put (self, "mountinfo", text->str, -1);
  assert_name (self, &somebody, TRUE, NULL);
}

static void
test_classic_snap (Fixture *self, gconstpointer data)
{
  g_autofree char *attr = g_build_filename (self->path, "attr", NULL);
  g_autofree char *own = NULL;

  g_assert_true (g_file_get_contents ("/proc/self/mountinfo", &own, NULL, NULL));
  g_assert_no_errno (g_mkdir (attr, 0700));
  put (self, "cmdline", "p", 2);
  put (self, "cgroup",
       "0::/user.slice/user-7.slice/user@7.service/app.slice/snap.code.code-1.scope\n", -1);
  put (self, "mountinfo", own, -1);
  put (self, "attr/current", "snap.code.code (complain)\n", -1);
  assert_names (self, &somebody, TRUE, "prog:p uid:7");
  assert_name (self, &somebody, FALSE, "uid:7");

  /* Either sign of confinement is enough, and so is a root directory that cannot be seen. */
  put (self, "attr/current", "snap.code.code (enforce)\n", -1);
  assert_names (self, &somebody, TRUE, "app:snap.code");
  put (self, "attr/current", "unconfined\n", -1);
  put (self, "mountinfo", "900 800 7:999 / / ro,nodev - squashfs /dev/loop999 ro\n", -1);
  assert_names (self, &somebody, TRUE, "app:snap.code");
  put (self, "mountinfo", "", -1);
  assert_names (self, &somebody, TRUE, "app:snap.code");
  assert_name (self, &somebody, FALSE, NULL);

  /* Rules for the services of a classic snap use its name. */
  put (self, "mountinfo", own, -1);
  put (self, "cgroup", "0::/system.slice/snap.code.daemon.service\n", -1);
  assert_names (self, &somebody, FALSE, "app:snap.code");
}

static void
test_flatpak (Fixture *self, gconstpointer data)
{
  put (self, "cmdline", "p", 2);
  put (self, "root/.flatpak-info", "[Application]\nname=org.example.Player\n", -1);
  assert_name (self, &somebody, TRUE, "app:org.example.Player");
  assert_name (self, &somebody, FALSE, "uid:7");
  /* Without a name the process may be any application. */
  put (self, "root/.flatpak-info", "[Application]\n", -1);
  assert_name (self, &somebody, TRUE, NULL);
}

static void
test_hidden_root (Fixture *self, gconstpointer data)
{
  const HwProcess on_bus = { .uid = 7, .pid = 1, .fd = -1, .may_hide = TRUE };
  const HwProcess root = { .uid = 0, .pid = 1, .fd = -1 };
  g_autofree char *path = g_build_filename (self->path, "root", NULL);

  put (self, "cmdline", "p", 2);
  g_assert_cmpint (g_rmdir (path), ==, 0);
  assert_name (self, &somebody, TRUE, NULL);
  assert_name (self, &somebody, FALSE, "uid:7");
  assert_name (self, &on_bus, TRUE, "prog:p");
  assert_name (self, &root, TRUE, "prog:p");
}

/* A caller who makes headwayd run out of descriptors gets no other name by that. */
static void
test_no_descriptor_left (Fixture *self, gconstpointer data)
{
  const HwProcess on_bus = { .uid = 7, .pid = 1, .fd = -1, .may_hide = TRUE };
  struct rlimit usual, none;
  int next = dup (0);

  put (self, "root/.flatpak-info", "[Application]\nname=org.example.Player\n", -1);
  g_assert_no_errno (close (next));
  g_assert_no_errno (getrlimit (RLIMIT_NOFILE, &usual));
  for (int n = 0; n < 2; n++)
    {
      none = (struct rlimit){ (rlim_t) (next + n), usual.rlim_max };
      g_assert_no_errno (setrlimit (RLIMIT_NOFILE, &none));
      assert_name (self, &on_bus, TRUE, NULL);
      assert_name (self, &on_bus, FALSE, NULL);
    }
  g_assert_no_errno (setrlimit (RLIMIT_NOFILE, &usual));
}

static void
test_names_for_rules (Fixture *self, gconstpointer data)
{
  const HwProcess process = { .uid = 0, .pid = 1, .fd = -1 };

  put (self, "cmdline", "p", 2);
  put (self, "status", "Name:\tp\nUid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\nGroups:\t \n", -1);
  assert_names (self, &process, FALSE, "uid:0 user:root group:root");
  assert_names (self, &somebody, TRUE, "prog:p uid:7");
  put (self, "cgroup", "0::/system.slice/sensord.service\n", -1);
  assert_names (self, &process, FALSE, "unit:sensord.service uid:0 user:root group:root");
  /* The user of a sandboxed application lends it no rights. */
  put (self, "root/.flatpak-info", "[Application]\nname=org.example.Player\n", -1);
  assert_names (self, &somebody, TRUE, "app:org.example.Player");
}

/* --- Real processes ------------------------------------------------------------------------- */

typedef struct
{
  char *name; /* owned, nullable */
  guint n_found;
} Answer;

static void
on_found (HwStanding *standing, gpointer user_data)
{
  Answer *answer = user_data;

  answer->name = standing != NULL ? g_strdup (standing->names[0]) : NULL;
  answer->n_found++;
}

static void
assert_found (const HwProcess *process, gboolean is_session, const char *want)
{
  Answer answer = { 0 };

  hw_identity_find (process, is_session, on_found, &answer);
  g_assert_cmpuint (answer.n_found, ==, 0);
  while (answer.n_found == 0)
    g_main_context_iteration (NULL, TRUE);
  g_assert_cmpstr (answer.name, ==, want);
  g_free (answer.name);
}

static void
test_real_process (void)
{
  HwProcess process = { .uid = getuid (), .pid = getpid (), .fd = -1 };
  int pair[2];

  process.seen_us = hw_identity_now_us ();
  assert_found (&process, TRUE, "prog:test-access-identity");
  g_assert_no_errno (socketpair (AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair));
  process = hw_identity_of_socket (pair[0]);
  g_assert_cmpuint (process.uid, ==, getuid ());
  assert_found (&process, TRUE, "prog:test-access-identity");
  close (pair[0]);
  close (pair[1]);
}

/* Returns: (transfer full) (nullable): the name of a process that has ended: where snapd is, it may
 * have been a snap. */
static char *
name_ended (guint32 uid)
{
  return g_file_test ("/run/snapd.socket", G_FILE_TEST_EXISTS) ? NULL
                                                               : g_strdup_printf ("uid:%u", uid);
}

static void
test_number_given_again (void)
{
  HwProcess process = { getuid (), getpid (), .fd = -1, .seen_us = 1, .may_hide = TRUE };
  g_autofree char *own = name_ended (getuid ());
  g_autofree char *other = name_ended (12345);

  /* This process started after the call. */
  assert_found (&process, TRUE, own);
  assert_found (&process, FALSE, NULL);
  process = (HwProcess){ 12345, getpid (), .fd = -1, .may_hide = TRUE };
  process.seen_us = hw_identity_now_us ();
  assert_found (&process, TRUE, other);
}

static void
test_ended_process (void)
{
  HwProcess process = { .uid = getuid (), .fd = -1, .may_hide = TRUE };
  g_autofree char *own = name_ended (getuid ());
  g_autofree char *flatpaks = g_build_filename (g_get_user_runtime_dir (), ".flatpak", NULL);

  process.pid = fork ();
  if (process.pid == 0)
    _exit (0);
  g_assert_cmpint (waitpid (process.pid, NULL, 0), ==, process.pid);
  process.seen_us = hw_identity_now_us ();
  assert_found (&process, TRUE, own);
  assert_found (&process, FALSE, NULL);
  /* A Flatpak has run, and the process may have been one. */
  g_assert_cmpint (g_mkdir (flatpaks, 0700), ==, 0);
  assert_found (&process, TRUE, NULL);
  g_assert_cmpint (g_rmdir (flatpaks), ==, 0);
  process.may_hide = FALSE;
  assert_found (&process, TRUE, NULL);
}

static void
test_ended_with_only_a_pidfd (void)
{
  HwProcess process = { .uid = getuid (), .may_hide = TRUE };
  pid_t child = fork ();

  if (child == 0)
    _exit (0);
  process.fd = (int) syscall (SYS_pidfd_open, child, 0);
  g_assert_cmpint (waitpid (child, NULL, 0), ==, child);
  if (process.fd < 0)
    g_test_skip ("this kernel gives no pidfd");
  else
    assert_found (&process, FALSE, NULL);
}

/* A filter stays for the life of its process, so the test runs in another one. */
static void
test_ended_without_pidfd (void)
{
  struct sock_filter steps[] = {
    BPF_STMT (BPF_LD | BPF_W | BPF_ABS, offsetof (struct seccomp_data, nr)),
    BPF_JUMP (BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 0, 1),
    BPF_STMT (BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
    BPF_STMT (BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  const struct sock_fprog filter = { G_N_ELEMENTS (steps), steps };
  const HwProcess gone = { .uid = getuid (), .pid = G_MAXINT32, .fd = -1 };

  if (!g_test_subprocess ())
    {
      g_test_trap_subprocess (NULL, 0, G_TEST_SUBPROCESS_INHERIT_STDERR);
      g_test_trap_assert_passed ();
      return;
    }
  g_assert_no_errno (prctl (PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0));
  g_assert_no_errno (prctl (PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter));
  assert_found (&gone, TRUE, NULL);
}

static void
test_other_namespace (void)
{
  const HwProcess process = { .uid = 7, .fd = -1 };

  assert_found (&process, TRUE, "uid:7");
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, G_TEST_OPTION_ISOLATE_DIRS, NULL);
  g_test_add ("/identity/program-or-its-script", Fixture, NULL, set_up, test_programs, tear_down);
  g_test_add ("/identity/headway-speaks-for-who-runs-it", Fixture, NULL, set_up, test_command,
              tear_down);
  g_test_add ("/identity/headway-looks-through-shells", Fixture, NULL, set_up, test_shells,
              tear_down);
  g_test_add ("/identity/headway-in-a-user-unit", Fixture, NULL, set_up, test_user_units,
              tear_down);
  g_test_add ("/identity/folder-as-script", Fixture, NULL, set_up, test_folder, tear_down);
  g_test_add ("/identity/variable-replaces-only-prog", Fixture, NULL, set_up, test_variable,
              tear_down);
  g_test_add ("/identity/classic-snap-is-no-sandbox", Fixture, NULL, set_up, test_classic_snap,
              tear_down);
  g_test_add ("/identity/snap-or-system-unit", Fixture, NULL, set_up, test_units, tear_down);
  g_test_add ("/identity/jobs-of-cron-at-and-ssh", Fixture, NULL, set_up, test_jobs_of_cron,
              tear_down);
  g_test_add ("/identity/a-hidden-root-must-be-our-own", Fixture, NULL, set_up,
              test_hidden_with_own_root, tear_down);
  g_test_add ("/identity/flatpak-has-one-name", Fixture, NULL, set_up, test_flatpak, tear_down);
  g_test_add ("/identity/who-hides-his-root-has-no-name", Fixture, NULL, set_up, test_hidden_root,
              tear_down);
  g_test_add ("/identity/without-a-descriptor-nobody-has-a-name", Fixture, NULL, set_up,
              test_no_descriptor_left, tear_down);
  g_test_add ("/identity/names-that-rules-can-have", Fixture, NULL, set_up, test_names_for_rules,
              tear_down);
  g_test_add_func ("/identity/real-process", test_real_process);
  g_test_add_func ("/identity/number-that-was-given-again", test_number_given_again);
  g_test_add_func ("/identity/process-that-has-ended", test_ended_process);
  g_test_add_func ("/identity/ended-process-with-only-a-pidfd", test_ended_with_only_a_pidfd);
  g_test_add_func ("/identity/process-of-another-namespace", test_other_namespace);
  g_test_add_func ("/identity/an-ended-process-has-no-name-without-pidfds-either",
                   test_ended_without_pidfd);
  return g_test_run ();
}
