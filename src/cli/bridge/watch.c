/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/bridge/watch.h"

#include "base/names.h"
#include "cli/cli.h"

#include <glib/gi18n.h>
#include <string.h>

/* Each mirror has up to two calls pending, so this stays within the 128 pending calls that the
 * system bus allows. */
#define SERVICES_MAX 60

struct _HwWatch
{
  GDBusConnection *connection; /* owned */
  char *pattern;               /* owned */
  gboolean activates;
  gboolean keeps_all;
  const HwMirrorListener *listener;
  HwWatchAbsent absent; /* nullable */
  gpointer user_data;
  GHashTable *mirrors;       /* owned: name (owned) → HwMirror (owned) */
  GCancellable *cancellable; /* owned */
  guint subscription;
};

typedef struct
{
  HwWatch *watch; /* borrowed; already freed if the call is cancelled */
  char *name;     /* owned */
} Lookup;

static gboolean
matches (const HwWatch *self, const char *name)
{
  if (g_str_has_suffix (self->pattern, ".*"))
    return strncmp (name, self->pattern, strlen (self->pattern) - 1) == 0;
  return g_str_equal (name, self->pattern);
}

static void
add_service (HwWatch *self, const char *name, const char *owner)
{
  if (g_hash_table_contains (self->mirrors, name))
    return;
  if (g_hash_table_size (self->mirrors) < SERVICES_MAX)
    g_hash_table_insert (self->mirrors, g_strdup (name),
                         hw_mirror_new (self->connection, name, owner, self->listener,
                                        self->user_data));
  else
    hw_cli_say (_ ("ignoring %s, because %s already matches %d services"), name, self->pattern,
                SERVICES_MAX);
}

static void
call_driver (HwWatch *self,
             const char *method,
             GVariant *arguments,
             const char *reply_type,
             GAsyncReadyCallback callback,
             gpointer user_data)
{
  g_dbus_connection_call (self->connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_PATH,
                          HW_DBUS_DRIVER_INTERFACE, method, arguments, G_VARIANT_TYPE (reply_type),
                          G_DBUS_CALL_FLAGS_NONE, -1, self->cancellable, callback, user_data);
}

static void
on_owner (GObject *connection, GAsyncResult *result, gpointer user_data)
{
  g_autofree Lookup *lookup = user_data;
  g_autofree char *name = lookup->name;
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_finish (G_DBUS_CONNECTION (connection), result, NULL);
  const char *owner;

  if (reply == NULL)
    return;
  g_variant_get (reply, "(&s)", &owner);
  add_service (lookup->watch, name, owner);
}

static void
report_absence (HwWatch *self)
{
  if (self->absent != NULL && g_hash_table_size (self->mirrors) == 0)
    self->absent (self->pattern, self->user_data);
}

static void
on_activated (GObject *connection, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_finish (G_DBUS_CONNECTION (connection), result, &error);

  if (reply == NULL && !g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CANCELLED))
    report_absence (user_data);
}

static void
on_names (GObject *connection, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_finish (G_DBUS_CONNECTION (connection), result, NULL);
  g_autofree const char **names = NULL;
  HwWatch *self = user_data;
  gboolean is_running = FALSE;

  if (reply == NULL)
    return;
  g_variant_get (reply, "(^a&s)", &names);
  for (guint i = 0; names[i] != NULL; i++)
    if (matches (self, names[i]))
      {
        Lookup *lookup = g_new (Lookup, 1);

        *lookup = (Lookup){ self, g_strdup (names[i]) };
        call_driver (self, "GetNameOwner", g_variant_new ("(s)", names[i]), "(s)", on_owner,
                     lookup);
        is_running = TRUE;
      }
  if (!is_running && self->activates)
    call_driver (self, "StartServiceByName", g_variant_new ("(su)", self->pattern, 0), "(u)",
                 on_activated, self);
  else if (!is_running)
    report_absence (self);
}

static void
on_owner_changed (GDBusConnection *connection,
                  const char *sender,
                  const char *path,
                  const char *interface,
                  const char *member,
                  GVariant *arguments,
                  gpointer user_data)
{
  static const char *const idle_names[] = { "org.freedesktop.hostname1",
                                            "org.freedesktop.timedate1", "org.freedesktop.locale1",
                                            NULL };
  HwWatch *self = user_data;
  const char *name, *owner;
  HwMirror *mirror;

  if (!g_variant_is_of_type (arguments, G_VARIANT_TYPE ("(sss)")))
    return;
  g_variant_get (arguments, "(&s&s&s)", &name, NULL, &owner);
  mirror = g_hash_table_lookup (self->mirrors, name);
  if (mirror != NULL && (self->keeps_all || g_strv_contains (idle_names, name)))
    hw_mirror_set_owner (mirror, owner);
  else
    g_hash_table_remove (self->mirrors, name);
  if (*owner != '\0' && matches (self, name))
    add_service (self, name, owner);
}

HwWatch *
hw_watch_new (GDBusConnection *connection,
              const char *pattern,
              gboolean activates,
              const HwMirrorListener *listener,
              gpointer user_data)
{
  gboolean is_prefix = g_str_has_suffix (pattern, ".*");
  g_autofree char *name = g_strndup (pattern, strlen (pattern) - (is_prefix ? 2 : 0));
  HwWatch *self = g_new0 (HwWatch, 1);

  self->connection = g_object_ref (connection);
  self->pattern = g_strdup (pattern);
  self->activates = activates && !is_prefix;
  self->listener = listener;
  self->user_data = user_data;
  self->mirrors =
    g_hash_table_new_full (g_str_hash, g_str_equal, g_free, (GDestroyNotify) hw_mirror_free);
  self->cancellable = g_cancellable_new ();
  self->subscription =
    g_dbus_connection_signal_subscribe (connection, HW_DBUS_DRIVER_NAME, HW_DBUS_DRIVER_INTERFACE,
                                        "NameOwnerChanged", HW_DBUS_DRIVER_PATH, name,
                                        is_prefix ? G_DBUS_SIGNAL_FLAGS_MATCH_ARG0_NAMESPACE
                                                  : G_DBUS_SIGNAL_FLAGS_NONE,
                                        on_owner_changed, self, NULL);
  call_driver (self, "ListNames", NULL, "(as)", on_names, self);
  return self;
}

void
hw_watch_set_absent_func (HwWatch *self, HwWatchAbsent absent)
{
  self->absent = absent;
}

void
hw_watch_keep_all (HwWatch *self)
{
  self->keeps_all = TRUE;
}

void
hw_watch_free (HwWatch *self)
{
  g_cancellable_cancel (self->cancellable);
  g_dbus_connection_signal_unsubscribe (self->connection, self->subscription);
  g_hash_table_unref (self->mirrors);
  g_object_unref (self->cancellable);
  g_object_unref (self->connection);
  g_free (self->pattern);
  g_free (self);
}
