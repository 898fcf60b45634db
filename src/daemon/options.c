/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/options.h"

#include "base/units.h"
#include "daemon/state-directory.h"

#include <glib/gi18n.h>
#include <string.h>

#define SYSTEM_CONFIG_FILE "/etc/headway/headway.conf"

/* Options that need a check, as GOption writes them. */
typedef struct
{
  gboolean is_session;
  gboolean no_dbus;
  gboolean no_http;
  char *http_auth;
  char *idle_exit;
} Raw;

/* systemd may name several directories, separated by colons. The daemon uses the first. */
static char *
directory_from (const char *variable)
{
  const char *value = g_getenv (variable);

  if (value == NULL || *value == '\0')
    return NULL;
  return g_strndup (value, strcspn (value, ":"));
}

static gboolean
choose_state_directory (HwDaemonOptions *self, GError **error)
{
  g_autofree char *folder = directory_from ("STATE_DIRECTORY");

  if (self->state_dir != NULL || self->is_version || self->checked_backup != NULL)
    return TRUE;
  if (folder == NULL)
    folder =
      g_build_filename (self->is_system ? "/var/lib" : g_get_user_state_dir (), "headway", NULL);
  self->state_dir = self->is_system ? g_strdup (folder) : hw_state_directory_choose (folder, error);
  self->state_parent = self->is_system ? NULL : g_steal_pointer (&folder);
  return self->state_dir != NULL;
}

static void
choose_runtime_paths (HwDaemonOptions *self)
{
  if (self->runtime_dir == NULL)
    self->runtime_dir = directory_from ("RUNTIME_DIRECTORY");
  if (self->runtime_dir == NULL)
    self->runtime_dir = self->is_system
                          ? g_strdup ("/run/headway")
                          : g_build_filename (g_get_user_runtime_dir (), "headway", NULL);
  if (self->http_socket == NULL)
    self->http_socket = g_build_filename (self->runtime_dir, "http.sock", NULL);
}

static gboolean
bad_usage (GError **error, const char *text)
{
  g_set_error_literal (error, G_OPTION_ERROR, G_OPTION_ERROR_BAD_VALUE, text);
  return FALSE;
}

static gboolean
check_restore (const HwDaemonOptions *self, GError **error)
{
  const char *tokens = self->restored_tokens;

  if (self->is_check + (self->checked_backup != NULL) + (self->restored_file != NULL) > 1)
    return bad_usage (error, _ ("use only one of --check-config, --check-backup and --restore"));
  if ((tokens != NULL || self->allows_damage) && self->restored_file == NULL)
    return bad_usage (error, _ ("--tokens and --allow-damage can only be used with --restore"));
  if (tokens != NULL && strcmp (tokens, "present") != 0 && strcmp (tokens, "backup") != 0)
    return bad_usage (error, _ ("--tokens must be “present” or “backup”"));
  return TRUE;
}

static gboolean
check (HwDaemonOptions *self, const Raw *raw, GError **error)
{
  guint64 idle_exit = 0;

  if (raw->is_session && self->is_system)
    return bad_usage (error, _ ("--session and --system cannot be used together"));
  if (raw->http_auth != NULL && strcmp (raw->http_auth, "token") != 0 &&
      strcmp (raw->http_auth, "none") != 0)
    return bad_usage (error, _ ("--http-auth must be “token” or “none”"));
  if (raw->idle_exit != NULL &&
      !hw_unit_parse (raw->idle_exit, HW_UNIT_SECONDS, 0, G_MAXINT, &idle_exit, error))
    {
      g_prefix_error (error, "--idle-exit=%s: ", raw->idle_exit);
      return FALSE;
    }
  if (raw->no_http && (self->http_addresses != NULL || self->http_socket != NULL))
    return bad_usage (error, _ ("--no-http cannot be used with --http-address or --http-socket"));
  if (raw->no_dbus && (raw->no_http || self->may_replace || self->bus_address != NULL))
    return bad_usage (error,
                      _ ("--no-dbus cannot be used with --no-http, --replace or --bus-address"));
  self->has_http = !raw->no_http;
  self->has_auth = raw->http_auth == NULL || strcmp (raw->http_auth, "token") == 0;
  if (!self->has_auth && self->is_system)
    return bad_usage (
      error,
      _ ("--http-auth=none cannot be used with --system: every user would have full access"));
  if (self->token_file != NULL && (!self->has_auth || !self->has_http))
    return bad_usage (error, _ ("--token-file cannot be used with --no-http or --http-auth=none"));
  self->idle_exit_seconds = (guint) idle_exit;
  self->settings.is_strict = self->is_check;
  if (self->settings.file == NULL && self->is_system)
    {
      self->settings.file = g_strdup (SYSTEM_CONFIG_FILE);
      self->settings.is_optional = TRUE;
    }
  return TRUE;
}

gboolean
hw_daemon_options_parse (HwDaemonOptions *self, int *argc, char ***argv, GError **error)
{
  Raw raw = { 0 };
  const GOptionEntry entries[] = {
    { "session", 0, 0, G_OPTION_ARG_NONE, &raw.is_session, N_ ("Use the session bus (default)"),
      NULL },
    { "system", 0, 0, G_OPTION_ARG_NONE, &self->is_system,
      N_ ("Use the system bus and serve all users"), NULL },
    { "bus-address", 0, 0, G_OPTION_ARG_STRING, &self->bus_address,
      N_ ("Use the message bus at ADDRESS"), N_ ("ADDRESS") },
    { "no-dbus", 0, 0, G_OPTION_ARG_NONE, &raw.no_dbus,
      N_ ("Serve only HTTP, without a message bus"), NULL },
    { "config", 0, 0, G_OPTION_ARG_FILENAME, &self->settings.file,
      N_ ("Read the settings from FILE instead of GSettings"), N_ ("FILE") },
    { "set", 0, 0, G_OPTION_ARG_FILENAME_ARRAY, &self->settings.overrides,
      N_ ("Override a setting (repeatable)"), N_ ("KEY=VALUE") },
    { "check-config", 0, 0, G_OPTION_ARG_NONE, &self->is_check,
      N_ ("Check the settings, access rules and options, then exit"), NULL },
    { "check-backup", 0, 0, G_OPTION_ARG_FILENAME, &self->checked_backup,
      N_ ("Check the backup in FILE and show what it holds, then exit"), N_ ("FILE") },
    { "restore", 0, 0, G_OPTION_ARG_FILENAME, &self->restored_file,
      N_ ("Replace the database with the backup in FILE, then exit"), N_ ("FILE") },
    { "tokens", 0, 0, G_OPTION_ARG_STRING, &self->restored_tokens,
      N_ ("With --restore, keep the “present” tokens or those of the “backup”"), "present|backup" },
    { "allow-damage", 0, 0, G_OPTION_ARG_NONE, &self->allows_damage,
      N_ ("With --restore, accept a backup in which some events are damaged"), NULL },
    { "http-address", 0, 0, G_OPTION_ARG_STRING_ARRAY, &self->http_addresses,
      N_ ("Listen for HTTP on HOST:PORT (repeatable; port 0 picks a free port)"),
      N_ ("HOST:PORT") },
    { "http-socket", 0, 0, G_OPTION_ARG_FILENAME, &self->http_socket,
      N_ ("Listen for HTTP on the Unix socket PATH"), N_ ("PATH") },
    { "no-http", 0, 0, G_OPTION_ARG_NONE, &raw.no_http, N_ ("Do not listen for HTTP"), NULL },
    { "http-auth", 0, 0, G_OPTION_ARG_STRING, &raw.http_auth,
      N_ ("Authentication over TCP: “token” (default), or “none” (loopback only)"),
      N_ ("token|none") },
    { "token-file", 0, 0, G_OPTION_ARG_FILENAME, &self->token_file,
      N_ ("Use the token in FILE instead of generating one"), N_ ("FILE") },
    { "state-dir", 0, 0, G_OPTION_ARG_FILENAME, &self->state_dir,
      N_ ("Store buses, tokens and durable events in DIR"), N_ ("DIR") },
    { "runtime-dir", 0, 0, G_OPTION_ARG_FILENAME, &self->runtime_dir,
      N_ ("Create the HTTP socket and the token file in DIR"), N_ ("DIR") },
    { "idle-exit", 0, 0, G_OPTION_ARG_STRING, &raw.idle_exit,
      N_ ("Exit after DURATION without clients, such as 600 or 10m (default 0: never)"),
      N_ ("DURATION") },
    { "replace", 0, 0, G_OPTION_ARG_NONE, &self->may_replace, N_ ("Replace a running instance"),
      NULL },
    { "verbose", 'v', 0, G_OPTION_ARG_NONE, &self->is_verbose, N_ ("Log debug messages"), NULL },
    { "version", 0, 0, G_OPTION_ARG_NONE, &self->is_version, N_ ("Show the version and exit"),
      NULL },
    { NULL }
  };
  g_autoptr (GOptionContext) context = g_option_context_new (NULL);
  gboolean is_good;

  g_option_context_set_translation_domain (context, GETTEXT_PACKAGE);
  g_option_context_set_summary (
    context, _ ("A fair, replayable event bus for the Linux desktop and server."));
  g_option_context_add_main_entries (context, entries, GETTEXT_PACKAGE);
  is_good = g_option_context_parse (context, argc, argv, error);
  /* A failure to parse leaves all arguments, and is still reported on the right message bus. */
  self->is_system |= g_strv_contains ((const char *const *) *argv, "--system");
  self->has_dbus = !raw.no_dbus && !g_strv_contains ((const char *const *) *argv, "--no-dbus");
  if (is_good && *argc > 1)
    {
      g_set_error (error, G_OPTION_ERROR, G_OPTION_ERROR_FAILED, _ ("unexpected argument “%s”"),
                   (*argv)[1]);
      is_good = FALSE;
    }
  is_good = is_good && check (self, &raw, error) && check_restore (self, error);
  g_free (raw.http_auth);
  g_free (raw.idle_exit);
  if (is_good)
    choose_runtime_paths (self);
  return is_good && choose_state_directory (self, error);
}

gboolean
hw_daemon_options_is_one_shot (const HwDaemonOptions *self)
{
  return self->is_check || self->checked_backup != NULL || self->restored_file != NULL;
}

char *
hw_daemon_options_dup_bus_address (const HwDaemonOptions *self, GError **error)
{
  if (self->bus_address != NULL)
    return g_strdup (self->bus_address);
  return g_dbus_address_get_for_bus_sync (self->is_system ? G_BUS_TYPE_SYSTEM : G_BUS_TYPE_SESSION,
                                          NULL, error);
}

char **
hw_daemon_options_list_addresses (const HwDaemonOptions *self, const HwSettings *settings)
{
  if (!self->has_http)
    return g_new0 (char *, 1);
  return self->http_addresses != NULL ? g_strdupv (self->http_addresses)
                                      : hw_settings_get_strv (settings, "http-addresses");
}

gboolean
hw_daemon_options_has_address (const HwDaemonOptions *self,
                               const HwSettings *settings,
                               const char *scheme)
{
  g_auto (GStrv) addresses = hw_daemon_options_list_addresses (self, settings);

  for (guint i = 0; addresses[i] != NULL; i++)
    if (g_str_has_prefix (addresses[i], scheme))
      return TRUE;
  return FALSE;
}

void
hw_daemon_options_clear (HwDaemonOptions *self)
{
  g_free (self->bus_address);
  g_free (self->settings.file);
  g_strfreev (self->http_addresses);
  g_free (self->http_socket);
  g_strfreev (self->settings.overrides);
  g_free (self->token_file);
  g_free (self->checked_backup);
  g_free (self->restored_file);
  g_free (self->restored_tokens);
  g_free (self->state_parent);
  g_free (self->state_dir);
  g_free (self->runtime_dir);
}
