/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headwayd`: reads the options, then runs a HwDaemon until SIGTERM or SIGINT. */
#include "config.h"

#include "base/program.h"
#include "daemon/daemon.h"
#include "daemon/preflight.h"
#include "daemon/settings.h"
#include "daemon/systemd.h"
#include "daemon/user.h"

#include <glib-unix.h>
#include <glib/gi18n.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#define EXIT_USAGE 2

static gboolean
on_signal (gpointer user_data)
{
  hw_daemon_stop (user_data);
  return G_SOURCE_CONTINUE;
}

static gboolean
on_reload (gpointer user_data)
{
  hw_daemon_reload (user_data);
  return G_SOURCE_CONTINUE;
}

/* Each reader needs a descriptor, and the soft limit is usually 1024. The hard limit is up to the
 * administrator. */
static void
raise_descriptor_limit (void)
{
  struct rlimit limit;

  if (getrlimit (RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur == limit.rlim_max)
    return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit (RLIMIT_NOFILE, &limit);
}

static int
fail (const GError *error, int status)
{
  hw_service_manager_tell_failure (error->message);
  return status;
}

static int
check_settings (const HwDaemonOptions *options)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwSettings) settings = hw_settings_load (&options->settings, &error);

  if (settings == NULL || !hw_preflight_check (options, settings, &error))
    return fail (error, 1);
  hw_settings_review_rules (settings);
  g_print (_ ("The settings are valid.\n"));
  return 0;
}

static int
run (int argc, char **argv)
{
  g_auto (HwDaemonOptions) options = { 0 };
  g_autoptr (HwDaemon) daemon = NULL;
  g_autoptr (GError) error = NULL;

  hw_program_begin ("headwayd");
  /* GLib sets up its number parser on first use. If two threads race for that, errno can be left
   * set, and a valid number is then rejected. */
  g_ascii_strtoull ("0", NULL, 10);
  /* Programs read the ready line from standard output, where GLib writes debug messages. */
  g_log_writer_default_set_use_stderr (TRUE);

  if (!hw_daemon_options_parse (&options, &argc, &argv, &error))
    return fail (error, error->domain == G_FILE_ERROR ? 1 : EXIT_USAGE);
  if (options.is_version)
    {
      g_print ("headwayd %s\n", PACKAGE_VERSION);
      return 0;
    }
  hw_service_manager_name_log (options.is_check);
  if (options.is_verbose)
    g_log_set_debug_enabled (TRUE);

  if (options.is_check)
    return check_settings (&options);

  raise_descriptor_limit ();
  if (!hw_user_become_owner (&options, &error))
    return fail (error, 1);
  daemon = hw_daemon_new (&options);
  g_unix_signal_add (SIGTERM, on_signal, daemon);
  g_unix_signal_add (SIGINT, on_signal, daemon);
  g_unix_signal_add (SIGHUP, on_reload, daemon);
  if (!hw_daemon_start (daemon, &error))
    return fail (error, 1);
  return hw_daemon_run (daemon);
}

/* A stop does not wait for threads that connect to the database, perform a TLS handshake or look up
 * a user. The exit handlers of libraries such as OpenSSL would free what those threads still use,
 * so they run only where a sanitizer or gcov needs them for its report. */
int
main (int argc, char **argv)
{
  int status = run (argc, argv);

  if (IS_INSTRUMENTED)
    return status;
  fflush (stdout);
  _exit (status);
}
