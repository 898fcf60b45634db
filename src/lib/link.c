/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/link.h"

#include "base/address.h"
#include "base/encoding.h"
#include "base/file.h"
#include "base/reconnect.h"
#include "lib/activation.h"
#include "lib/error.h"
#include "lib/flatpak.h"
#include "lib/process.h"

#include <glib/gi18n-lib.h>
#include <stdlib.h>
#include <unistd.h>

/* A program that uses Headway only if it is installed must not hang in each publish. This is still
 * enough for a headwayd that is being started together with the program. */
static constexpr guint UNINSTALLED_RETRY_MS = 5000;

void
hw_link_init (HwLink *self)
{
  g_mutex_init (&self->lock);
  self->closed = g_cancellable_new ();
  self->advice = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  self->generation = hw_process_get_generation ();
}

/* The token is meant for that address, so it must not go to one that the application has chosen. */
void
hw_link_read_environment (HwLink *self)
{
  const char *address = secure_getenv ("HEADWAY_ADDRESS");

  if (self->uri != NULL || self->connection != NULL || address == NULL || *address == '\0')
    return;
  self->is_from_environment = TRUE;
  self->uri = hw_address_dup_http_uri (address);
  if (self->uri == NULL)
    self->uri = g_strdup (address);
  if (self->token == NULL && self->token_file == NULL)
    self->token = g_strdup (secure_getenv ("HEADWAY_TOKEN"));
}

guint
hw_link_get_retry_ms (HwLink *self)
{
  g_autofree char *folder = NULL;

  if (!g_atomic_int_get (&self->is_unknown_to_bus) || g_atomic_int_get (&self->was_reached))
    return self->retry_ms;
  folder = g_build_filename (g_get_user_runtime_dir (), "headway", NULL);
  return g_file_test (folder, G_FILE_TEST_EXISTS) ? self->retry_ms : UNINSTALLED_RETRY_MS;
}

gboolean
hw_link_is_http (HwLink *self)
{
  return self->uri != NULL && g_str_has_prefix (self->uri, "http");
}

gboolean
hw_link_check (HwLink *self, GError **error)
{
  if (!g_cancellable_is_cancelled (self->closed))
    return TRUE;
  g_set_error_literal (error, HEADWAY_ERROR, HEADWAY_ERROR_CLOSED, _ ("the client is closed"));
  return FALSE;
}

static gboolean
is_session (const char *uri)
{
  return uri == NULL || g_str_equal (uri, "session");
}

static char *
dup_address (const char *uri, GCancellable *cancellable, GError **error)
{
  if (is_session (uri))
    return g_dbus_address_get_for_bus_sync (G_BUS_TYPE_SESSION, cancellable, error);
  if (g_str_equal (uri, "system"))
    return g_dbus_address_get_for_bus_sync (G_BUS_TYPE_SYSTEM, cancellable, error);
  return g_strdup (uri);
}

/* The signal `closed` holds the connection until its context has run. */
static void
close_connection (GDBusConnection *connection, GMainContext *context)
{
  gpointer open = connection;
  gulong handler =
    g_signal_connect_swapped (connection, "closed", G_CALLBACK (g_nullify_pointer), &open);

  g_dbus_connection_flush_sync (connection, NULL, NULL);
  g_dbus_connection_close_sync (connection, NULL, NULL);
  while (open != NULL)
    g_main_context_iteration (context, TRUE);
  g_signal_handler_disconnect (connection, handler);
}

/* A previous connection stays if this fails. */
static gboolean
open_connection (HwLink *self, const char *uri, GCancellable *cancellable, GError **error)
{
  const GDBusConnectionFlags flags =
    G_DBUS_CONNECTION_FLAGS_AUTHENTICATION_CLIENT | G_DBUS_CONNECTION_FLAGS_MESSAGE_BUS_CONNECTION;
  g_autofree char *address = dup_address (uri, cancellable, error);
  g_autoptr (GMainContext) context = g_main_context_new ();
  g_autoptr (GDBusConnection) connection = NULL;

  if (address == NULL)
    return FALSE;
  self->generation = hw_process_get_generation ();
  g_main_context_push_thread_default (context);
  connection = g_dbus_connection_new_for_address_sync (address, flags, NULL, cancellable, error);
  g_main_context_pop_thread_default (context);
  if (connection == NULL)
    return FALSE;
  if (self->context != NULL)
    {
      close_connection (self->connection, self->context);
      g_main_context_unref (self->context);
    }
  g_set_object (&self->connection, connection);
  self->context = g_steal_pointer (&context);
  return TRUE;
}

static gboolean
is_set (const char *variable)
{
  const char *value = g_getenv (variable);

  return value != NULL && *value != '\0';
}

/* cron starts a program without the variables of the user's session. */
static gboolean
open_first (HwLink *self, GCancellable *cancellable, GError **error)
{
  g_autofree char *fallback = g_strdup_printf ("unix:path=/run/user/%u/bus", (guint) geteuid ());
  g_autofree char *cached = g_build_filename (g_get_user_cache_dir (), "bus", NULL);
  g_autoptr (GError) failure = NULL;

  if (!is_session (self->uri) || is_set ("XDG_RUNTIME_DIR") || is_set ("DBUS_SESSION_BUS_ADDRESS"))
    return open_connection (self, self->uri, cancellable, error);
  /* These are the two ways of GLib, which would create the cache directory to look into it. */
  if (open_connection (self, g_file_test (cached, G_FILE_TEST_EXISTS) ? self->uri : "autolaunch:",
                       cancellable, &failure) ||
      open_connection (self, fallback, cancellable, error))
    return TRUE;
  g_prefix_error (
    error, _ ("there is no login session; to keep one, run \"loginctl enable-linger\" (%s); %s: "),
    failure->message, fallback);
  return FALSE;
}

/* A Flatpak without any permission for the system bus has no socket for it. */
static void
explain_failure (HwLink *self, const GError *failure, GError **error)
{
  const char *permission = g_strcmp0 (self->uri, "system") == 0
                             ? hw_flatpak_find_missing_permission (G_BUS_TYPE_SYSTEM)
                             : NULL;

  if (permission != NULL)
    g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                 _ ("this Flatpak lacks the permission %s"), permission);
  else
    g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                 _ ("cannot connect to the message bus: %s"), failure->message);
  if (self->is_from_environment)
    g_prefix_error (error, "HEADWAY_ADDRESS=%s: ", self->uri);
}

/* Returns: (nullable): NULL unless the link reconnects. */
static const char *
get_address_file (HwLink *self)
{
  if (self->connection == NULL)
    return NULL;
  return g_object_get_data (G_OBJECT (self->connection), HW_RECONNECT_KEY);
}

gboolean
hw_link_reconnects (HwLink *self)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  return get_address_file (self) != NULL;
}

static gboolean
open_announced (HwLink *self, const char *address_file, GCancellable *cancellable)
{
  g_autofree char *address = NULL;

  return g_file_get_contents (address_file, &address, NULL, NULL) &&
         open_connection (self, address, cancellable, NULL);
}

static gboolean
replace_connection (HwLink *self, GCancellable *cancellable, GError **error)
{
  const char *address_file = get_address_file (self);
  GError *failure;

  if (address_file != NULL && (open_connection (self, self->uri, cancellable, NULL) ||
                               open_announced (self, address_file, cancellable)))
    {
      g_object_set_data (G_OBJECT (self->connection), HW_RECONNECT_KEY, (gpointer) address_file);
      return TRUE;
    }
  failure = hw_failure_new_message_bus_gone ();
  if (address_file != NULL)
    failure->code = HEADWAY_ERROR_UNAVAILABLE;
  g_propagate_error (error, failure);
  return FALSE;
}

GDBusConnection *
hw_link_connect (HwLink *self, GCancellable *cancellable, GError **error)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);
  g_autoptr (GError) failure = NULL;

  if (!hw_link_check (self, error))
    return NULL;
  if (hw_link_is_http (self))
    {
      hw_failure_refuse (error, HEADWAY_ERROR_NOT_SUPPORTED,
                         _ (
                           "this operation requires D-Bus, but the client is connected over HTTP"));
      if (self->is_from_environment)
        g_prefix_error (error, "HEADWAY_ADDRESS=%s: ", self->uri);
      return NULL;
    }
  if (!hw_process_check_dbus (error))
    return NULL;
  if (self->connection != NULL && g_dbus_connection_is_closed (self->connection) &&
      !replace_connection (self, cancellable, error))
    return NULL;
  if (self->connection != NULL || open_first (self, cancellable, &failure))
    {
      gboolean has_settings = self->uri != NULL || self->context == NULL || self->has_own_retry;

      if (!self->was_used && g_strcmp0 (self->uri, "system") != 0 &&
          !hw_activation_prepare (self->connection) && !has_settings)
        g_atomic_int_set (&self->is_unknown_to_bus, TRUE);
      self->was_used = TRUE;
      return g_object_ref (self->connection);
    }
  if (!g_cancellable_set_error_if_cancelled (cancellable, error))
    explain_failure (self, failure, error);
  return NULL;
}

static char *
read_token_file (const char *path, GError **error)
{
  g_autoptr (GError) failure = NULL;
  char *token = hw_file_read_text (path, &failure);

  if (token == NULL)
    g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED, _ ("cannot read the token: %s"),
                 failure->message);
  return token;
}

char *
hw_link_dup_token (HwLink *self, GError **error)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);
  const char *given = self->token != NULL ? self->token : "";
  /* A token that the application has read from a file may begin with a byte order mark too. */
  g_autofree char *token =
    self->token_file != NULL
      ? read_token_file (self->token_file, error)
      : g_strdup (g_str_has_prefix (given, HW_ENCODING_BOM) ? given + strlen (HW_ENCODING_BOM)
                                                            : given);

  if (token == NULL || strpbrk (g_strstrip (token), "\r\n") == NULL)
    return g_steal_pointer (&token);
  g_set_error_literal (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                       _ ("the token contains a line break; expected a single line"));
  return NULL;
}

void
hw_link_add_sender (HwLink *self, HwSender *sender, gpointer object, HwSenderFunc flush)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  g_weak_ref_init (&sender->object, object);
  sender->flush = flush;
  self->senders = g_slist_prepend (self->senders, sender);
}

void
hw_link_remove_sender (HwLink *self, HwSender *sender)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  self->senders = g_slist_remove (self->senders, sender);
  g_weak_ref_clear (&sender->object);
}

void
hw_link_flush_senders (HwLink *self, gint64 start_us, gint64 patience_us)
{
  g_autoptr (GPtrArray) objects = g_ptr_array_new_with_free_func (g_object_unref);
  g_autoptr (GPtrArray) senders = g_ptr_array_new ();

  g_mutex_lock (&self->lock);
  for (GSList *at = self->senders; at != NULL; at = at->next)
    {
      gpointer object = g_weak_ref_get (&((HwSender *) at->data)->object);

      if (object == NULL)
        continue;
      g_ptr_array_add (objects, object);
      g_ptr_array_add (senders, at->data);
    }
  g_mutex_unlock (&self->lock);
  for (guint i = 0; i < senders->len; i++)
    ((HwSender *) senders->pdata[i])->flush (objects->pdata[i], start_us, patience_us);
}

void
hw_link_close (HwLink *self)
{
  g_autoptr (GMainContext) context = NULL;
  g_autoptr (GDBusConnection) connection = NULL;

  g_cancellable_cancel (self->closed);
  g_mutex_lock (&self->lock);
  connection = g_steal_pointer (&self->connection);
  context = g_steal_pointer (&self->context);
  g_mutex_unlock (&self->lock);
  /* Closing or freeing the connection of a parent would wait for a thread that is gone. */
  if (self->generation != hw_process_get_generation ())
    {
      connection = NULL;
      context = NULL;
    }
  if (connection != NULL && context != NULL)
    close_connection (connection, context);
}

void
hw_link_clear (HwLink *self)
{
  g_free (self->uri);
  g_free (self->token_file);
  g_free (self->ca_file);
  g_free (self->token);
  g_object_unref (self->closed);
  g_hash_table_unref (self->advice);
  g_mutex_clear (&self->lock);
}
