/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/task.h"

#include "base/text.h"
#include "cli/child.h"
#include "cli/cli.h"
#include "cli/jobs/run/attempt.h"
#include "cli/jobs/run/output.h"
#include "cli/jobs/run/place.h"
#include "cli/jobs/run/times.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <unistd.h>

#define SLOT_VARIABLE "HEADWAY_SLOT="

struct _HwRunTask
{
  HwRunRoster *roster; /* borrowed, outlives self, as does the next */
  HwRunSeries *series;
  guint slot;
  HwRunJob *job; /* owned, as are the next three */
  GPtrArray *deliveries;
  GCancellable *terminate;
  GSource *cancel_source; /* watches the cancellable of the latest delivery */
  HwCliChild *child;      /* borrowed, outlives self */
  HwRunTaskFunc func;
  gpointer user_data; /* borrowed, outlives self */
  int output_fd;
  HwRunTimes times;
  gint64 start_us; /* monotonic */
  /* Why the worker is ending the command, or HW_RUN_EXITED if it is not. */
  HwRunCause cause;
  int code;
};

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
  int failure = self->output_fd >= 0 ? hw_run_output_close (self->output_fd) : 0;

  if (self->output_fd >= 0 && failure == 0)
    self->job->row.mark.n_failures |= HW_RUN_HAS_OUTPUT;
  if (failure != 0 && cause == HW_RUN_EXITED)
    hw_run_job_conclude (self->job, HW_RUN_NO_FILE, failure, self->series->command.attempts);
  else
    hw_run_job_conclude (self->job, cause, code, self->series->command.attempts);
  clear_cancel_source (self);
  hw_run_roster_vacate (self->roster, self->series, self->slot);
  self->func (self->series, self->job, self->deliveries, self->user_data);
  g_ptr_array_unref (self->deliveries);
  g_object_unref (self->terminate);
  g_free (self);
}

static void
terminate (HwRunTask *self, HwRunCause cause, int code)
{
  /* If the command has already exited, and only its last output is awaited, it keeps its own exit
   * status. A failure to store the output replaces that status in any case. */
  if (cause == HW_RUN_NO_FILE || cause == HW_RUN_NO_ROOM ||
      (self->cause == HW_RUN_EXITED && !hw_cli_child_has_exited (self->child)))
    {
      self->cause = cause;
      self->code = code;
    }
  g_cancellable_cancel (self->terminate);
}

void
hw_run_task_interrupt (HwRunTask *self)
{
  if (self->cause != HW_RUN_EXITED)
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
  /* A cancellation can arrive twice, through the bell (see bell.h) and through the lease. Act only
   * on the first. */
  if (self->cause != HW_RUN_EXITED)
    return;
  if (hw_cli_child_has_exited (self->child) ||
      !hw_run_record_has (self->job->record, HW_RUN_SIGINT))
    {
      terminate (self, HW_RUN_CANCELLED, 0);
      return;
    }
  self->cause = HW_RUN_CANCELLED;
  hw_cli_child_send_sigint (self->child);
}

/* A lost lease also cancels the delivery. The command keeps running then, because headwayd will
 * deliver the job to this worker again. */
static gboolean
on_cancelled (GCancellable *cancellable, gpointer self)
{
  if (!hw_run_task_has_lost_lease (self))
    hw_run_task_cancel (self);
  return G_SOURCE_REMOVE;
}

/* Earlier deliveries are kept. After a crash of headwayd, one may have the same receipt as the new
 * delivery, so releasing it would release the running job. */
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
  int code = self->cause != HW_RUN_NO_FILE && self->cause != HW_RUN_NO_ROOM
               ? hw_run_output_append (self->job, &self->output_fd, stream, bytes, length)
               : 0;

  if (code != 0)
    terminate (self, code < 0 ? HW_RUN_NO_ROOM : HW_RUN_NO_FILE, MAX (code, 0));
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

  self->times.duration_us = MAX (result->exit_us - self->start_us, 0);
  hw_run_times_save (self->job, self->times);
  /* If the worker has ended the command, ignore the exit status. A program that catches SIGTERM may
   * exit with 0 although its work is not done. */
  if (self->cause != HW_RUN_EXITED)
    finish (self, self->cause, self->code);
  else if (result->signal != 0)
    finish (self, HW_RUN_KILLED, result->signal);
  else
    finish (self, HW_RUN_EXITED, result->status);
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
  /* Any other error is usually a lack of file descriptors. The message in the job's output has the
   * real cause. */
  return EAGAIN;
}

/* Returns: (transfer container): @environment with @variable in place of any HEADWAY_SLOT. */
static char **
add_slot (char **environment, char *variable)
{
  GPtrArray *all = g_ptr_array_new ();

  for (; *environment != NULL; environment++)
    if (!g_str_has_prefix (*environment, SLOT_VARIABLE))
      g_ptr_array_add (all, *environment);
  g_ptr_array_add (all, variable);
  g_ptr_array_add (all, NULL);
  return (char **) g_ptr_array_free (all, FALSE);
}

/* @item: (nullable). @input_fd: 0 for none. */
static gboolean
spawn (HwRunTask *self, const char *item, int input_fd, GError **error)
{
  const HwRunCommand *command = &self->series->command;
  g_auto (GStrv) arguments =
    hw_run_command_expand (command, item, self->job->index + 1, self->slot);
  g_autofree char *variable = g_strdup_printf (SLOT_VARIABLE "%u", self->slot);
  g_autofree char **environment = item != NULL ? add_slot (command->environment, variable) : NULL;

  self->child = hw_cli_child_start (
    &(HwCliChildOptions){ arguments, item != NULL ? environment : command->environment,
                          .input_fd = input_fd, .merges_output = command->merges_output,
                          .folder = command->folder, .umask = &command->umask,
                          .nice = command->has_nice ? &command->nice : NULL, .on_output = on_output,
                          .cancellable = self->terminate, .awaits_session = is_being_ended },
    on_exited, self, error);
  if (input_fd > 0)
    close (input_fd);
  return self->child != NULL;
}

/* Returns: HW_RUN_EXITED if the command is running. @code: (out). */
static HwRunCause
start (HwRunTask *self, int *code, GError **error)
{
  const HwRunCommand *command = &self->series->command;
  g_autofree char *item = NULL;
  int input_fd = 0;

  *code = 0;
  if (self->job->row.mark.n_failures > 0 || command->at_us != 0)
    hw_run_job_clear_hurry (self->job);
  /* The user has retried the job, so forget that an earlier Ctrl-C cancelled it. */
  if (self->job->row.mark.state == HW_RUN_DEAD_LETTER)
    hw_run_record_remove (self->job->record, HW_RUN_SIGINT);
  hw_run_job_begin (self->job);
  if (access (command->folder, X_OK) < 0)
    {
      *code = errno;
      hw_run_set_file_error (command->folder, error);
      return HW_RUN_NO_FOLDER;
    }
  if (hw_run_place_differs (command))
    {
      g_set_error (error, G_FILE_ERROR, G_FILE_ERROR_FAILED,
                   _ ("%s is another folder for the worker than for the caller"), command->folder);
      return HW_RUN_OTHER_FOLDER;
    }
  if ((command->takes_item && (item = hw_run_job_dup_item (self->job, error)) == NULL) ||
      !hw_run_job_save_mark (self->job, error) ||
      (command->has_input &&
       (input_fd = hw_run_record_open (self->job->record, HW_RUN_INPUT, O_RDONLY, error)) < 0))
    {
      *code = errno;
      return HW_RUN_NO_FILE;
    }
  self->times.started_us = g_get_real_time ();
  self->start_us = g_get_monotonic_time ();
  if (!spawn (self, item, input_fd, error))
    {
      *code = get_errno (*error);
      return HW_RUN_NO_PROGRAM;
    }
  hw_run_times_save (self->job, self->times);
  return HW_RUN_EXITED;
}

HwRunTask *
hw_run_task_start (HwRunRoster *roster,
                   HwRunSeries *series,
                   HwRunJob *job,
                   HeadwayJob *delivery,
                   HwRunTaskFunc func,
                   gpointer user_data)
{
  HwRunTask *self = g_new (HwRunTask, 1);
  g_autoptr (GError) error = NULL;
  g_autoptr (GString) message = NULL;
  HwRunCause cause;
  int code;

  *self = (HwRunTask){ .roster = roster,
                       .series = series,
                       .slot = hw_run_roster_occupy (roster, series),
                       .job = job,
                       .deliveries = g_ptr_array_new_with_free_func (g_object_unref),
                       .terminate = g_cancellable_new (),
                       .func = func,
                       .user_data = user_data,
                       .output_fd = -1 };
  hw_run_task_add_delivery (self, delivery);
  cause = start (self, &code, &error);
  if (cause == HW_RUN_EXITED)
    return self;
  /* Write the full error to the job's output. The output is private, unlike the reason that goes to
   * headwayd, so it may contain paths. */
  message = g_string_new ("headway: ");
  hw_text_append_escaped (message, error->message, -1);
  g_string_append_c (message, '\n');
  on_output (STDERR_FILENO, message->str, message->len, self);
  finish (self, cause, code);
  return NULL;
}
