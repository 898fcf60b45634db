/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/run/task.h"

#include "cli/child.h"
#include "cli/cli.h"
#include "cli/run/output.h"

#include <errno.h>
#include <unistd.h>

struct _HwRunTask
{
  HwRunJob *job; /* owned, as are the next three */
  GPtrArray *deliveries;
  GCancellable *terminate;
  GSource *cancel_source; /* of the latest delivery */
  HwCliChild *child;      /* borrowed, outlives self */
  HwRunTaskFunc func;
  gpointer user_data; /* borrowed, outlives self */
  int output_fd;
  /* Why the command is being ended, or HW_RUN_EXITED. */
  HwRunCause cause;
  int code;
};

void
hw_run_job_conclude (HwRunJob *job, HwRunCause cause, int code)
{
  HwRunMark *mark = &job->row.mark;
  gboolean has_failed = cause != HW_RUN_EXITED || code != 0;
  g_auto (HwRunCommand) command = { 0 };
  g_autoptr (GError) error = NULL;

  mark->cause = (guint8) cause;
  mark->code = (guint16) code;
  mark->state = has_failed ? HW_RUN_FAILED : HW_RUN_SUCCEEDED;
  if (has_failed && cause != HW_RUN_CANCELLED && hw_run_job_read_command (job, &command, NULL) &&
      ++mark->n_failures < command.attempts)
    mark->state = HW_RUN_QUEUED;
  if (!hw_run_job_save_mark (job, &error))
    hw_cli_say ("%s", error->message);
}

static void
clear_cancel_source (HwRunTask *self)
{
  if (self->cancel_source != NULL)
    g_source_destroy (self->cancel_source);
  g_clear_pointer (&self->cancel_source, g_source_unref);
}

static void
finish (HwRunTask *self, HwRunCause cause, int code)
{
  /* A network file system may report a full disk only now. */
  if (self->output_fd >= 0 && close (self->output_fd) < 0 && cause == HW_RUN_EXITED)
    hw_run_job_conclude (self->job, HW_RUN_NO_FILE, errno);
  else
    hw_run_job_conclude (self->job, cause, code);
  clear_cancel_source (self);
  self->func (self->job, self->deliveries, self->user_data);
  g_ptr_array_unref (self->deliveries);
  g_object_unref (self->terminate);
  g_free (self);
}

static void
terminate (HwRunTask *self, HwRunCause cause, int code)
{
  if (self->cause == HW_RUN_EXITED || cause == HW_RUN_NO_FILE)
    {
      self->cause = cause;
      self->code = code;
    }
  g_cancellable_cancel (self->terminate);
}

void
hw_run_task_interrupt (HwRunTask *self)
{
  if (g_cancellable_is_cancelled (self->terminate))
    hw_cli_child_kill (self->child);
  terminate (self, HW_RUN_INTERRUPTED, 0);
}

gboolean
hw_run_task_has_lost_lease (HwRunTask *self)
{
  return headway_job_is_lease_lost (self->deliveries->pdata[self->deliveries->len - 1]);
}

void
hw_run_task_cancel (HwRunTask *self)
{
  terminate (self, HW_RUN_CANCELLED, 0);
}

/* A lost lease stops nothing, because the job comes back to this worker. */
static gboolean
on_cancelled (GCancellable *cancellable, gpointer self)
{
  if (!hw_run_task_has_lost_lease (self))
    hw_run_task_cancel (self);
  return G_SOURCE_REMOVE;
}

/* An earlier delivery cannot be released, because after a crash it may have the same receipt. */
void
hw_run_task_add_delivery (HwRunTask *self, HeadwayJob *delivery)
{
  g_ptr_array_add (self->deliveries, g_object_ref (delivery));
  clear_cancel_source (self);
  self->cancel_source = g_cancellable_source_new (headway_job_get_cancellable (delivery));
  g_source_set_callback (self->cancel_source, G_SOURCE_FUNC (on_cancelled), self, NULL);
  g_source_attach (self->cancel_source, NULL);
}

static void
on_output (int stream, const char *bytes, gsize length, gpointer user_data)
{
  HwRunTask *self = user_data;
  int code = self->cause != HW_RUN_NO_FILE
               ? hw_run_output_append (self->job, &self->output_fd, stream, bytes, length)
               : 0;

  if (code != 0)
    terminate (self, HW_RUN_NO_FILE, code);
}

static gboolean
is_being_ended (const HwCliChildResult *result, gpointer user_data)
{
  return ((HwRunTask *) user_data)->cause != HW_RUN_EXITED;
}

static void
on_exited (HwCliChild *child, const HwCliChildResult *result, gpointer user_data)
{
  HwRunTask *self = user_data;

  /* A program that catches SIGTERM may exit with 0 although its work is not done. */
  if (self->cause != HW_RUN_EXITED)
    finish (self, self->cause, self->code);
  else
    finish (self, result->signal != 0 ? HW_RUN_KILLED : HW_RUN_EXITED,
            result->signal != 0 ? result->signal : result->status);
}

static int
get_errno (const GError *error)
{
  static const int codes[][2] = {
    { G_SPAWN_ERROR_NOENT, ENOENT },    { G_SPAWN_ERROR_ACCES, EACCES },
    { G_SPAWN_ERROR_TOO_BIG, E2BIG },   { G_SPAWN_ERROR_NOTDIR, ENOTDIR },
    { G_SPAWN_ERROR_TXTBUSY, ETXTBSY }, { G_SPAWN_ERROR_NOMEM, ENOMEM },
    { G_SPAWN_ERROR_FORK, EAGAIN },     { G_SPAWN_ERROR_NAMETOOLONG, ENAMETOOLONG },
    { G_SPAWN_ERROR_LOOP, ELOOP },      { G_SPAWN_ERROR_NOEXEC, ENOEXEC },
    { G_SPAWN_ERROR_PERM, EPERM },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (codes); i++)
    if (g_error_matches (error, G_SPAWN_ERROR, codes[i][0]))
      return codes[i][1];
  /* The message in the output has the cause, which is usually a lack of descriptors. */
  return EAGAIN;
}

/* Returns: HW_RUN_EXITED if the command is running. @code: (out). */
static HwRunCause
start (HwRunTask *self, int *code, GError **error)
{
  g_auto (HwRunCommand) command = { 0 };

  hw_run_output_remove (self->job);
  self->job->row.mark.n_starts = self->job->row.mark.n_starts % G_MAXUINT16 + 1;
  self->job->row.mark.state = HW_RUN_STARTED;
  if (!hw_run_job_read_command (self->job, &command, error) ||
      !hw_run_job_save_mark (self->job, error))
    {
      *code = errno;
      return HW_RUN_NO_FILE;
    }
  if (access (command.folder, X_OK) < 0)
    {
      *code = errno;
      hw_run_set_file_error (command.folder, error);
      return HW_RUN_NO_FOLDER;
    }
  self->child =
    hw_cli_child_start (&(HwCliChildOptions){ command.arguments, command.environment,
                                              .folder = command.folder, .umask = &command.umask,
                                              .on_output = on_output,
                                              .cancellable = self->terminate,
                                              .awaits_session = is_being_ended },
                        on_exited, self, error);
  *code = self->child == NULL ? get_errno (*error) : 0;
  return self->child == NULL ? HW_RUN_NO_PROGRAM : HW_RUN_EXITED;
}

HwRunTask *
hw_run_task_start (HwRunJob *job, HeadwayJob *delivery, HwRunTaskFunc func, gpointer user_data)
{
  HwRunTask *self = g_new (HwRunTask, 1);
  g_autoptr (GError) error = NULL;
  g_autoptr (GString) message = NULL;
  HwRunCause cause;
  int code;

  *self = (HwRunTask){ job,
                       g_ptr_array_new_with_free_func (g_object_unref),
                       g_cancellable_new (),
                       .func = func,
                       .user_data = user_data,
                       .output_fd = -1 };
  hw_run_task_add_delivery (self, delivery);
  cause = start (self, &code, &error);
  if (cause == HW_RUN_EXITED)
    return self;
  /* Unlike the reason, the output is private, so it can name the file. */
  message = g_string_new ("headway: ");
  hw_cli_append_neutralised (message, error->message, -1);
  g_string_append_c (message, '\n');
  on_output (STDERR_FILENO, message->str, message->len, self);
  finish (self, cause, code);
  return NULL;
}
