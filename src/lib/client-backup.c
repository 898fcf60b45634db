/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements headway_client_backup(). A backup is too large for an ordinary call, so over D-Bus the
 * file descriptor is passed to headwayd, and over HTTP the response is streamed into the file. */
#include "config.h"

#include "lib/client.h"
#include "lib/error.h"

#include <errno.h>
#include <gio/gunixfdlist.h>
#include <gio/gunixoutputstream.h>
#include <glib/gi18n-lib.h>
#include <unistd.h>

#define PIECE_BYTES ((gsize) 64 * 1024)

static gboolean
back_up_over_dbus (HwLink *link, int fd, GCancellable *cancellable, GError **error)
{
  g_autoptr (GDBusConnection) connection = hw_link_connect (link, cancellable, error);
  g_autoptr (GUnixFDList) fds = g_unix_fd_list_new ();
  g_autoptr (GVariant) reply = NULL;
  g_autoptr (GError) failure = NULL;

  if (connection == NULL)
    return FALSE;
  if (g_unix_fd_list_append (fds, fd, &failure) == 0)
    reply = g_dbus_connection_call_with_unix_fd_list_sync (connection, HW_DBUS_NAME, HW_DBUS_PATH,
                                                           HW_DBUS_MANAGER_INTERFACE, "Backup",
                                                           g_variant_new ("(h)", 0), NULL,
                                                           G_DBUS_CALL_FLAGS_NONE, G_MAXINT, fds,
                                                           NULL, cancellable, &failure);
  if (reply == NULL)
    g_propagate_error (error, headway_error_from_dbus (failure, NULL));
  return reply != NULL;
}

static void
keep_result (GObject *source, GAsyncResult *result, gpointer place)
{
  *(GAsyncResult **) place = g_object_ref (result);
}

static gboolean
fail_to_write (const char *cause, GError **error)
{
  g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE, _ ("cannot write the backup: %s"),
               cause);
  return FALSE;
}

/* Copies @body to @fd and syncs it, unless @fd cannot be synced (EINVAL). The length needs no check
 * here, because libsoup reports a body that is shorter than its Content-Length as an error. */
static gboolean
copy_body (GInputStream *body, int fd, GCancellable *cancellable, GError **error)
{
  g_autoptr (GOutputStream) file = g_unix_output_stream_new (fd, FALSE);
  g_autofree char *piece = g_malloc (PIECE_BYTES);
  g_autoptr (GError) failure = NULL;
  gssize size;

  while ((size = g_input_stream_read (body, piece, PIECE_BYTES, cancellable, &failure)) > 0)
    if (!g_output_stream_write_all (file, piece, (gsize) size, NULL, NULL, &failure))
      return fail_to_write (failure->message, error);
  if (size < 0 && !g_cancellable_set_error_if_cancelled (cancellable, error))
    g_propagate_error (error, hw_web_convert_error (failure));
  return size == 0 &&
         (fsync (fd) == 0 || errno == EINVAL || fail_to_write (g_strerror (errno), error));
}

/* Writes the response to @fd if it is a backup. Its content type is checked, so that a 200 response
 * from another server is not saved as one. */
static gboolean
receive (const HwWebModule *module,
         HwPump *pump,
         GAsyncResult *result,
         int fd,
         GCancellable *cancellable,
         GError **error)
{
  GObject *session = *hw_pump_get_session (pump);
  g_autoptr (GError) failure = NULL;
  g_autoptr (GInputStream) body = module->finish_stream (session, result, &failure);
  g_autofree char *refusal = NULL;

  if (body == NULL)
    g_propagate_error (error, hw_web_convert_error (failure));
  else if (module->get_status (session, result) != 200)
    {
      refusal = g_malloc0 (PIECE_BYTES + 1);
      g_input_stream_read_all (body, refusal, PIECE_BYTES, NULL, cancellable, NULL);
      g_propagate_error (error, hw_web_convert_refusal (pump, module->get_status (session, result),
                                                        refusal));
    }
  else if (g_strcmp0 (module->get_header (session, result, "Content-Type"),
                      "application/vnd.sqlite3") != 0)
    g_propagate_error (error, hw_failure_new_bad_answer ());
  else
    {
      hw_web_note_reached (pump);
      return copy_body (body, fd, cancellable, error);
    }
  return FALSE;
}

/* The request has a cancellable of its own, which is always cancelled at the end. If the response
 * has not arrived by then, this aborts the request and keeps keep_result() from being called. */
static gboolean
back_up_over_http (HwLink *link, int fd, GCancellable *cancellable, GError **error)
{
  const HwWebRequest request = { .method = "GET", .path = "/backup", .is_stream = TRUE };
  HwPump *pump = hw_pump_new (link, NULL, NULL);
  GCancellable *own = g_cancellable_new ();
  GAsyncResult *result = NULL;
  const HwWebModule *module =
    hw_web_send (pump, &request, own, keep_result, (gpointer) &result, error);
  gboolean is_done = FALSE;

  while (module != NULL && result == NULL && hw_link_check (link, error) &&
         !g_cancellable_set_error_if_cancelled (cancellable, error))
    hw_pump_wait (pump, cancellable, -1);
  hw_pump_enter (pump);
  if (module != NULL && result != NULL)
    is_done = receive (module, pump, result, fd, cancellable, error);
  g_clear_object (&result);
  hw_cancellable_clear (&own);
  hw_pump_leave (pump);
  hw_pump_free (pump);
  return is_done;
}

/**
 * headway_client_backup:
 * @self: a client
 * @fd: an empty regular file that is open for writing; over HTTP, it can also be a pipe or a socket
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Copies all durable buses and their events into a file, and returns when the copy is on disk. This
 * can take long and has no asynchronous version, so a program with a main loop should call it from
 * a thread.
 *
 * Returns: `TRUE` if the backup is complete
 *
 * Since: 0.2
 */
gboolean
headway_client_backup (HeadwayClient *self, int fd, GCancellable *cancellable, GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && fd >= 0, FALSE);

  if (hw_link_is_http (hw_link_of (self)))
    return back_up_over_http (hw_link_of (self), fd, cancellable, error);
  return back_up_over_dbus (hw_link_of (self), fd, cancellable, error);
}
