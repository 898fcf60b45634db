/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/login-environment.h"

#include "cli/cli.h"

#include <glib/gi18n.h>
#include <glob.h>
#include <sys/stat.h>

#define SYSTEMD         "org.freedesktop.systemd1"
#define MANAGER_PATH    "/org/freedesktop/systemd1"
#define CALL_TIMEOUT_MS 5000
/* A request blocks the worker, so after a timeout the manager is not asked again for this long. */
#define PAUSE_US (30 * G_TIME_SPAN_SECOND)

static const char *const names[] = { "DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "SSH_AUTH_SOCK" };

struct _HwCliLoginEnvironment
{
  GDBusConnection *connection; /* owned, nullable */
  char **current;              /* owned, nullable: the environment of the manager */
  char **unset;                /* owned: UnsetEnvironment=; NULL until the unit has been read */
  gboolean follows[G_N_ELEMENTS (names)]; /* whether jobs get the manager's value */
  gboolean has_warned;
  gint64 pause_end_us;
};

/* --- The unit -------------------------------------------------------------------------------- */

static gboolean
is_set_in_files (const char *pattern, const char *name)
{
  g_autofree char *assignment = g_strdup_printf ("^[ \\t]*%s[ \\t]*=", name);
  gboolean is_set = FALSE;
  glob_t paths = { 0 };

  glob (pattern, 0, NULL, &paths);
  for (gsize i = 0; i < paths.gl_pathc && !is_set; i++)
    {
      g_autofree char *text = NULL;

      is_set = g_file_get_contents (paths.gl_pathv[i], &text, NULL, NULL) &&
               g_regex_match_simple (assignment, text, G_REGEX_MULTILINE | G_REGEX_RAW, 0);
    }
  globfree (&paths);
  return is_set;
}

static gboolean
is_set_by_unit (GVariant *service, const char *name)
{
  g_auto (GStrv) assignments = NULL;
  g_autoptr (GVariantIter) files = NULL;
  const char *pattern;

  g_variant_lookup (service, "Environment", "^as", &assignments);
  g_variant_lookup (service, "EnvironmentFiles", "a(sb)", &files);
  while (files != NULL && g_variant_iter_next (files, "(&sb)", &pattern, NULL))
    if (is_set_in_files (pattern, name))
      return TRUE;
  return g_environ_getenv (assignments, name) != NULL;
}

/* Whether the unit starts this program through another one, such as env, ssh-agent or xvfb-run. */
static gboolean
has_wrapper (GVariant *service)
{
  g_autoptr (GVariant) commands =
    g_variant_lookup_value (service, "ExecStart", G_VARIANT_TYPE ("a(sasbttttuii)"));
  g_autoptr (GVariant) command = NULL;
  g_autofree char *path = NULL;
  const char *program;
  struct stat started, own;

  if (commands == NULL || g_variant_n_children (commands) == 0)
    return TRUE;
  command = g_variant_get_child_value (commands, 0);
  g_variant_get_child (command, 0, "&s", &program);
  path = g_find_program_in_path (program);
  if (path == NULL || stat (path, &started) < 0 || stat ("/proc/self/exe", &own) < 0)
    return TRUE;
  return started.st_dev != own.st_dev || started.st_ino != own.st_ino;
}

/* Decides which variables follow the manager: those that neither the unit nor a wrapper has set.
 *
 * The only way to see what a wrapper has set is to compare our environment with the manager's. That
 * comparison is not made without a wrapper, because the desktop may have exported a variable just
 * after the unit started, which would also show as a difference. */
static void
read_unit (HwCliLoginEnvironment *self, GVariant *service)
{
  gboolean is_wrapped = has_wrapper (service);

  if (!g_variant_lookup (service, "UnsetEnvironment", "^as", &self->unset))
    self->unset = g_new0 (char *, 1);
  for (gsize i = 0; i < G_N_ELEMENTS (names); i++)
    {
      const char *name = names[i];

      if (is_wrapped && g_strcmp0 (g_getenv (name), g_environ_getenv (self->current, name)) != 0)
        continue;
      self->follows[i] = !is_set_by_unit (service, name);
    }
}

/* UnsetEnvironment= takes names, and also assignments, which remove a variable only if it has that
 * value. */
static gboolean
is_unset_by_unit (HwCliLoginEnvironment *self, const char *name, const char *value)
{
  g_autofree char *assignment = g_strconcat (name, "=", value, NULL);

  return g_strv_contains ((const char *const *) self->unset, name) ||
         g_strv_contains ((const char *const *) self->unset, assignment);
}

/* --- The manager ----------------------------------------------------------------------------- */

/* Connects to the user's message bus, where the manager is. The worker's own connection does not
 * serve, because it may lead to another message bus, or use HTTP. */
static gboolean
ensure_connection (HwCliLoginEnvironment *self, GError **error)
{
  const GDBusConnectionFlags flags =
    G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT | G_DBUS_CONNECTION_FLAGS_MESSAGE_BUS_CONNECTION;
  g_autofree char *folder = NULL;
  g_autofree char *address = NULL;
  g_autoptr (GIOStream) stream = NULL;
  GSocket *socket;

  if (self->connection != NULL && !g_dbus_connection_is_closed (self->connection))
    return TRUE;
  g_clear_object (&self->connection);
  folder = g_dbus_address_escape_value (g_get_user_runtime_dir ());
  address = g_strdup_printf ("unix:path=%s/bus", folder);
  stream = g_dbus_address_get_stream_sync (address, NULL, NULL, error);
  if (stream == NULL)
    return FALSE;
  /* Set a timeout on the socket, because GDBus has no time limit for the authentication. */
  socket = g_socket_connection_get_socket (G_SOCKET_CONNECTION (stream));
  g_socket_set_timeout (socket, CALL_TIMEOUT_MS / 1000);
  self->connection = g_dbus_connection_new_sync (stream, NULL, flags, NULL, NULL, error);
  g_socket_set_timeout (socket, 0);
  return self->connection != NULL;
}

/* Returns: (transfer full) (nullable): the only value of the reply. */
static GVariant *
call_properties (HwCliLoginEnvironment *self,
                 const char *path,
                 const char *method,
                 GVariant *parameters,
                 const char *reply_type,
                 GError **error)
{
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_sync (self->connection, SYSTEMD, path, "org.freedesktop.DBus.Properties",
                                 method, parameters, G_VARIANT_TYPE (reply_type),
                                 G_DBUS_CALL_FLAGS_NONE, CALL_TIMEOUT_MS, NULL, error);

  return reply != NULL ? g_variant_get_child_value (reply, 0) : NULL;
}

/* Fetches the environment of the manager, and reads the unit the first time. This must be repeated
 * for each job, because the manager sends no signal when its environment changes. */
static gboolean
refresh (HwCliLoginEnvironment *self, GError **error)
{
  g_autoptr (GVariant) boxed = NULL;
  g_autoptr (GVariant) environment = NULL;
  g_autoptr (GVariant) service = NULL;

  if (!ensure_connection (self, error))
    return FALSE;
  boxed = call_properties (self, MANAGER_PATH, "Get",
                           g_variant_new ("(ss)", SYSTEMD ".Manager", "Environment"), "(v)", error);
  if (boxed == NULL)
    return FALSE;
  environment = g_variant_get_variant (boxed);
  g_strfreev (self->current);
  self->current = g_variant_dup_strv (environment, NULL);
  if (self->unset != NULL)
    return TRUE;
  /* An empty interface name means all interfaces, so the call also works if the unit is a scope
   * instead of a service. */
  service = call_properties (self, MANAGER_PATH "/unit/self", "GetAll", g_variant_new ("(s)", ""),
                             "(a{sv})", error);
  if (service != NULL)
    read_unit (self, service);
  return service != NULL;
}

HwCliLoginEnvironment *
hw_cli_login_environment_new (void)
{
  HwCliLoginEnvironment *self;

  if (g_getenv ("MANAGERPID") == NULL)
    return NULL;
  self = g_new0 (HwCliLoginEnvironment, 1);
  /* Ignore an error here. The first job tries again, and reports it. */
  refresh (self, NULL);
  return self;
}

void
hw_cli_login_environment_free (HwCliLoginEnvironment *self)
{
  g_clear_object (&self->connection);
  g_strfreev (self->current);
  g_strfreev (self->unset);
  g_free (self);
}

static void
refresh_or_warn (HwCliLoginEnvironment *self)
{
  g_autoptr (GError) error = NULL;

  if (!refresh (self, &error) && !self->has_warned)
    hw_cli_say (_ ("cannot ask systemd for the current display and SSH agent, so jobs keep the "
                   "previous ones: %s"),
                error->message);
  self->has_warned = error != NULL;
  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
    self->pause_end_us = g_get_monotonic_time () + PAUSE_US;
}

char **
hw_cli_login_environment_apply (HwCliLoginEnvironment *self, char **environment)
{
  if (g_get_monotonic_time () >= self->pause_end_us)
    refresh_or_warn (self);
  for (gsize i = 0; i < G_N_ELEMENTS (names); i++)
    {
      const char *value = g_environ_getenv (self->current, names[i]);

      if (!self->follows[i])
        continue;
      if (value == NULL || is_unset_by_unit (self, names[i], value))
        environment = g_environ_unsetenv (environment, names[i]);
      else
        environment = g_environ_setenv (environment, names[i], value, TRUE);
    }
  return environment;
}
