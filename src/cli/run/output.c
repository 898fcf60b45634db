/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/run/output.h"

#include "cli/dbus.h"
#include "cli/group.h"
#include "cli/run/launcher.h"
#include "cli/run/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <signal.h>
#include <unistd.h>

#define COPY_BYTES ((gsize) 64 * 1024)
#define FOLLOW_MS  100
/* The worker is looked for after this many of those periods. */
#define PERIODS_PER_CHECK 10

static char *
dup_path (const HwRunJob *job)
{
  return g_strdup_printf ("%s/%s.%u", job->record, HW_CLI_NUMBER (job->index),
                          job->row.mark.n_starts);
}

/* Returns: 0 or an errno. */
static int
write_all (int fd, const char *bytes, gsize length)
{
  while (length > 0)
    {
      gssize n = write (fd, bytes, length);

      if (n < 0 && errno == EAGAIN)
        n = g_poll (&(GPollFD){ fd, G_IO_OUT }, 1, -1) < 0 ? -1 : 0;
      if (n < 0 && errno != EINTR)
        return errno;
      bytes += MAX (n, 0);
      length -= (gsize) MAX (n, 0);
      if (length > 0 && hw_run_get_signal () != 0)
        return EINTR;
    }
  return 0;
}

int
hw_run_output_append (const HwRunJob *job, int *fd, int stream, const char *bytes, gsize length)
{
  g_autofree char *path = *fd < 0 ? dup_path (job) : NULL;
  guint32 header = (guint32) length * 2 + (stream == STDERR_FILENO ? 1 : 0);
  int code;

  if (*fd < 0 && (*fd = open (path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) < 0)
    return errno;
  code = write_all (*fd, (const char *) &header, sizeof header);
  return code != 0 ? code : write_all (*fd, bytes, length);
}

gboolean
hw_run_output_exists (const HwRunJob *job)
{
  g_autofree char *path = dup_path (job);

  return g_access (path, F_OK) == 0 || errno != ENOENT;
}

void
hw_run_output_remove (const HwRunJob *job)
{
  g_autofree char *path = dup_path (job);

  g_unlink (path);
}

/* --- Reading --------------------------------------------------------------------------------- */

static gboolean
copy_chunks (int fd, const char *path, HwRunCursor *cursor, GError **error)
{
  g_autofree char *buffer = g_malloc (COPY_BYTES);
  guint32 header;
  gssize n;

  for (;; cursor->offset += (guint64) n)
    if (cursor->n_left == 0)
      {
        n = pread (fd, &header, sizeof header, (off_t) cursor->offset);
        if (n != sizeof header)
          break;
        cursor->n_left = header / 2;
        cursor->stream = header % 2 == 1 ? STDERR_FILENO : STDOUT_FILENO;
      }
    else
      {
        n = pread (fd, buffer, MIN (cursor->n_left, COPY_BYTES), (off_t) cursor->offset);
        if (n <= 0)
          break;
        errno = write_all (cursor->stream, buffer, (gsize) n);
        if (errno != 0)
          return hw_run_set_file_error (_ ("cannot print the output"), error);
        cursor->n_left -= (guint32) n;
        cursor->is_in_line = buffer[n - 1] != '\n';
      }
  return n >= 0 || hw_run_set_file_error (path, error);
}

gboolean
hw_run_output_copy (const HwRunJob *job, HwRunCursor *cursor, GError **error)
{
  g_autofree char *path = dup_path (job);
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  gboolean is_copied;

  if (cursor->n_starts != job->row.mark.n_starts)
    *cursor = (HwRunCursor){ job->row.mark.n_starts };
  if (fd < 0)
    return errno == ENOENT || hw_run_set_file_error (path, error);
  is_copied = copy_chunks (fd, path, cursor, error);
  close (fd);
  return is_copied;
}

/* Returns: 1 if headwayd has stored that the job is finished, 0 if not yet, or -1. */
static int
await_end (HwRunQueue *queue, GVariant *selector, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) jobs = headway_client_wait_for_jobs (queue->client, queue->name, selector,
                                                            FOLLOW_MS, NULL, &cause);

  if (jobs != NULL || g_error_matches (cause, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
    return jobs != NULL;
  g_propagate_error (error, g_steal_pointer (&cause));
  return -1;
}

/* Returns: whether it has said why the job does not start. */
static gboolean
say_obstacles (HwRunQueue *queue)
{
  g_autoptr (GVariant) groups = headway_client_list_groups (queue->client, queue->name, NULL, NULL);
  g_autofree char *obstacles = hw_cli_groups_dup_obstacles (groups, HW_RUN_GROUP);

  if (obstacles != NULL)
    hw_cli_say ("%s", obstacles);
  return obstacles != NULL;
}

gboolean
hw_run_output_follow (HwRunQueue *queue, HwRunJob *job, gboolean is_owner, GError **error)
{
  g_autoptr (GVariant) selector = g_variant_ref_sink (
    g_variant_new_parsed ("{'ids': <[%t]>, 'group': <%s>}", job->row.id, HW_RUN_GROUP));
  g_autoptr (GError) print_error = NULL;
  HwRunCursor cursor = { 0 };
  gboolean is_cancelled = FALSE, is_explained = FALSE;
  int outcome = 0;

  for (guint i = 1; outcome == 0 && hw_run_get_signal () != SIGHUP; i++)
    {
      g_autoptr (GError) cause = NULL;
      gboolean is_check = i % PERIODS_PER_CHECK == 0;

      if (hw_run_get_signal () != 0 && !is_cancelled)
        {
          headway_client_cancel_jobs (queue->client, queue->name, selector, NULL, &cause);
          is_cancelled = TRUE;
        }
      if (cause == NULL)
        outcome = await_end (queue, selector, &cause);
      /* A job that waits for a retry still has the output of its failure. */
      if (print_error == NULL && hw_run_job_reload (job, NULL) &&
          (outcome != 0 || job->row.mark.state != HW_RUN_DEAD_LETTER))
        hw_run_output_copy (job, &cursor, &print_error);
      if (cause == NULL && outcome == 0 && is_check && is_owner)
        hw_run_supervise_worker (queue, &cause);
      if (outcome == 0 && is_check && !is_owner && !is_explained &&
          job->row.mark.state != HW_RUN_STARTED && isatty (STDERR_FILENO))
        is_explained = say_obstacles (queue);
      if (outcome == 0 && i == PERIODS_PER_CHECK && is_owner && job->row.mark.n_starts == 0 &&
          !queue->is_paused && isatty (STDERR_FILENO))
        hw_cli_say (_ ("job %s is waiting for its turn; see \"headway jobs %s\""),
                    HW_CLI_NUMBER (job->row.id), queue->name);
      if (cause != NULL)
        {
          g_propagate_prefixed_error (error, g_steal_pointer (&cause), _ ("job %s may go on: "),
                                      HW_CLI_NUMBER (job->row.id));
          return FALSE;
        }
      if (print_error != NULL && !is_owner)
        break;
    }
  hw_run_job_reload (job, NULL);
  if (print_error == NULL || print_error->code == G_FILE_ERROR_PIPE || hw_run_get_signal () != 0)
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&print_error));
  return FALSE;
}

void
hw_run_append_details (HwCli *cli, const char *bus, GVariant *listed, GString *text)
{
  g_autofree char *group = hw_cli_dbus_dup_text (listed, "group");
  g_autoptr (HwRunQueue) queue =
               g_str_equal (group, HW_RUN_GROUP) ? hw_run_queue_find (cli, bus) : NULL;
  g_autoptr (HwRunJob) job = queue != NULL ? hw_run_queue_load_listed (queue, listed) : NULL;
  g_auto (HwRunCommand) command = { 0 };
  g_autofree char *folder = NULL;

  if (job == NULL || !hw_run_job_read_command (job, &command, NULL))
    return;
  folder = hw_cli_neutralise (command.folder, -1);
  g_string_append_printf (text, _ ("folder     %s\noutput     headway output %s %s\n"), folder, bus,
                          HW_CLI_NUMBER (job->row.id));
}

/* --- The command ----------------------------------------------------------------------------- */

typedef struct
{
  char **words; /* owned: the bus and the id */
  gboolean follows;
} Options;

static gboolean
print (HwCli *cli, const Options *options, GError **error)
{
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  g_autoptr (HwRunQueue) queue = NULL;
  g_autoptr (HwRunJob) job = NULL;

  if (!hw_run_check_address (cli, error) || !hw_cli_parse_ids (options->words + 1, ids, error) ||
      (queue = hw_run_queue_open (cli, options->words[0], error)) == NULL ||
      (job = hw_run_queue_find_job (queue, g_array_index (ids, guint64, 0), error)) == NULL)
    return FALSE;
  if (!(options->follows ? hw_run_output_follow (queue, job, FALSE, error)
                         : hw_run_output_copy (job, &(HwRunCursor){ 0 }, error)))
    return FALSE;
  if (hw_run_job_reload (job, NULL) &&
      (job->row.mark.state != HW_RUN_SUCCEEDED || job->row.shown_start != job->row.mark.n_starts))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               _ ("the output of job %s was printed by its batch, and is not kept"),
               HW_CLI_NUMBER (job->row.id));
  return FALSE;
}

static int
run (HwCli *cli, gpointer options)
{
  g_autoptr (GError) error = NULL;

  return print (cli, options, &error) || g_error_matches (error, G_FILE_ERROR, G_FILE_ERROR_PIPE)
           ? HW_CLI_EXIT_OK
           : hw_cli_fail (error);
}

int
hw_cli_print_output (HwCli *cli, char **argv)
{
  Options options = { 0 };
  const HwCliSyntax syntax = {
    "output",
    "BUS ID",
    _ ("Print what a job of \"headway run\" has written so far."),
    _ ("Its standard output and standard error go to those of this command."),
    2,
    2,
    .options = &options
  };
  const GOptionEntry entries[] = {
    { "follow", 'f', 0, G_OPTION_ARG_NONE, &options.follows,
      N_ ("Go on until the job is finished") },
    { NULL },
  };

  return hw_cli_run (cli, &syntax, entries, argv, &options.words, run);
}
