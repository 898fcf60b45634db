/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headwayd`: reads the options, then runs a HwDaemon until SIGTERM or SIGINT. */
#include "config.h"

#include "base/dconf.h"
#include "base/names.h"
#include "base/program.h"
#include "daemon/daemon.h"
#include "daemon/name-holder.h"
#include "daemon/preflight.h"
#include "daemon/recovery.h"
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

/* dbus-daemon does not learn that a unit has failed, and would let its callers wait for minutes. No
 * message bus tells them the reason. The callers of a system bus may be anybody. */
static void
refuse_waiting_calls (const HwDaemonOptions *options, const GError *error)
{
  g_autofree char *address = hw_daemon_options_dup_bus_address (options, NULL);
  const char *reason = options->is_system ? "the journal has the reason" : error->message;

  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_BUSY))
    reason = HW_DBUS_RUNS_ELSEWHERE;
  if (address != NULL)
    hw_name_holder_report_failure (address, HW_DBUS_NAME, reason);
}

static int
fail (const HwDaemonOptions *options, const GError *error, int status)
{
  gboolean is_activated =
    hw_service_manager_is_present () || g_getenv ("DBUS_STARTER_ADDRESS") != NULL;

  hw_service_manager_tell_failure (error->message);
  if (is_activated && options->has_dbus && !hw_daemon_options_is_one_shot (options))
    refuse_waiting_calls (options, error);
  return status;
}

/* A file that only root can read may be a draft, so only the usual one has to be readable for the
 * service. */
static HwSettings *
load_as_service (const HwDaemonOptions *options, GError **error)
{
  g_autoptr (HwSettings) settings = NULL;

  if (!hw_user_act_as_owner (options, error))
    return NULL;
  if (options->settings.is_optional || !hw_user_is_denied (options->settings.file) ||
      seteuid (getuid ()) < 0)
    return hw_settings_load (&options->settings, error);
  settings = hw_settings_load (&options->settings, error);
  return settings != NULL && hw_user_act_as_owner (options, error) ? g_steal_pointer (&settings)
                                                                   : NULL;
}

static int
check_settings (const HwDaemonOptions *options)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwSettings) settings = options->is_system
                                      ? load_as_service (options, &error)
                                      : hw_settings_load (&options->settings, &error);

  if (settings == NULL || !hw_preflight_check (options, settings, &error) ||
      (geteuid () != getuid () && !hw_preflight_check_password (settings, &error)))
    {
      if (geteuid () != getuid ())
        g_prefix_error (&error, _ ("as user %u, the owner of %s: "), (guint) geteuid (),
                        options->state_dir);
      return fail (options, error, 1);
    }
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
  hw_dconf_outlive_message_bus (G_TYPE_DBUS_CONNECTION);
  /* GLib sets up its number parser on first use. If two threads race for that, errno can be left
   * set, and a valid number is then rejected. */
  g_ascii_strtoull ("0", NULL, 10);
  /* Programs read the ready line from standard output, where GLib writes debug messages. */
  g_log_writer_default_set_use_stderr (TRUE);

  if (!hw_daemon_options_parse (&options, &argc, &argv, &error))
    return fail (&options, error, error->domain == G_FILE_ERROR ? 1 : EXIT_USAGE);
  if (options.is_version)
    {
      g_print ("headwayd %s\n", PACKAGE_VERSION);
      return 0;
    }
  hw_service_manager_name_log (hw_daemon_options_is_one_shot (&options));
  if (options.is_verbose)
    g_log_set_debug_enabled (TRUE);

  if (options.is_check)
    return check_settings (&options);
  if (options.checked_backup != NULL)
    return hw_recovery_check (options.checked_backup, &error) ? 0 : fail (&options, error, 1);
  if (options.restored_file != NULL)
    return hw_recovery_restore (&options, &error) ? 0 : fail (&options, error, 1);

  raise_descriptor_limit ();
  if (!hw_user_become_owner (&options, &error))
    return fail (&options, error, 1);
  daemon = hw_daemon_new (&options);
  g_unix_signal_add (SIGTERM, on_signal, daemon);
  g_unix_signal_add (SIGINT, on_signal, daemon);
  g_unix_signal_add (SIGHUP, on_reload, daemon);
  if (hw_daemon_start (daemon, &error))
    return hw_daemon_run (daemon);
  /* The next start must find the state directory unlocked. */
  g_clear_object (&daemon);
  return fail (&options, error, 1);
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
