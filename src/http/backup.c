/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/backup.h"

#include "base/clock.h"
#include "base/error.h"
#include "http/connection.h"

#include <errno.h>
#include <fcntl.h>
#include <gio/gunixinputstream.h>
#include <glib/gstdio.h>
#include <unistd.h>

/* The copy is a file without a name in the state directory, because /tmp may be in memory. Only
 * pool threads open, read and close it. The request owns it. */

static void
create_file (GTask *task, gpointer source, gpointer directory, GCancellable *cancellable)
{
  g_autofree char *path = g_build_filename (directory, "backup-XXXXXX", NULL);
  int fd = g_mkstemp_full (path, O_RDWR | O_CLOEXEC, 0600);

  if (fd < 0)
    {
      g_task_return_new_error (task, HW_ERROR, HW_ERROR_UNAVAILABLE,
                               "cannot create a temporary file in %s: %s", (char *) directory,
                               g_strerror (errno));
      return;
    }
  g_unlink (path);
  g_task_return_pointer (task, g_unix_input_stream_new (fd, TRUE), hw_http_file_free);
}

static void
on_copied (const GError *error, gpointer user_data)
{
  g_autoptr (HwHttpRequest) request = user_data;
  int fd;
  off_t size;

  if (error != NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  fd = g_unix_input_stream_get_fd (request->data);
  size = lseek (fd, 0, SEEK_END);
  if (size < 0 || lseek (fd, 0, SEEK_SET) < 0)
    hw_http_request_answer_text (request, 503, "unavailable", "cannot read the backup: %s",
                                 g_strerror (errno));
  else
    hw_http_request_answer_file (request, "application/vnd.sqlite3",
                                 g_steal_pointer (&request->data), (guint64) size);
}

static void
on_file_created (GObject *source, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (HwHttpRequest) request = user_data;
  g_autoptr (GError) error = NULL;
  GUnixInputStream *file = g_task_propagate_pointer (G_TASK (result), &error);

  if (file == NULL)
    {
      hw_http_request_answer_error (request, error);
      return;
    }
  hw_http_request_set_data (request, file, hw_http_file_free);
  hw_engine_back_up (request->context->engine, &request->caller, g_unix_input_stream_get_fd (file),
                     hw_clock_now (), on_copied, hw_http_request_ref (request));
}

gboolean
hw_http_backup_serve (HwHttpRequest *request, GError **error)
{
  const char *directory = request->context->settings.state_dir;
  g_autoptr (GTask) task = NULL;

  /* The engine refuses both cases without touching the descriptor, so no file is needed to get its
   * error. */
  if (!request->caller.may_all || directory == NULL)
    {
      hw_engine_back_up (request->context->engine, &request->caller, -1, hw_clock_now (), on_copied,
                         hw_http_request_ref (request));
      return TRUE;
    }
  task = g_task_new (NULL, NULL, on_file_created, hw_http_request_ref (request));
  g_task_set_task_data (task, g_strdup (directory), g_free);
  g_task_run_in_thread (task, create_file);
  return TRUE;
}
