/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The output of one start of a job. To keep both streams apart and in order, the file is a series
 * of chunks, each behind a guint32 that is twice its length, plus 1 for standard error. A command
 * that prints nothing has no file. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

/* Appends to the output of the latest start. @fd: -1 at first; the caller closes it.
 * @stream: STDOUT_FILENO or STDERR_FILENO. Returns: 0 or an errno. */
int hw_run_output_append (
  const HwRunJob *job, int *fd, int stream, const char *bytes, gsize length);
gboolean hw_run_output_exists (const HwRunJob *job);
void hw_run_output_remove (const HwRunJob *job);

/* Copies the output of a job to our own streams. All zeros is the beginning. */
typedef struct
{
  guint16 n_starts;
  guint64 offset;
  guint32 n_left; /* of the current chunk */
  int stream;
  gboolean is_in_line; /* the last byte was not a newline */
} HwRunCursor;

/* Copies what is new. The error is G_FILE_ERROR_PIPE if our reader has left, and G_FILE_ERROR_INTR
 * after a signal. */
gboolean hw_run_output_copy (const HwRunJob *job, HwRunCursor *cursor, GError **error);
/* Copies the output until the job is finished, and updates @job. @is_owner: the caller has queued
 * the job, so it keeps a worker running, and a signal other than SIGHUP cancels the job. */
gboolean hw_run_output_follow (HwRunQueue *queue, HwRunJob *job, gboolean is_owner, GError **error);

/* Appends the folder of @listed, a job of headway_client_list_jobs(), and how to see its output, if
 * it is a command. */
void hw_run_append_details (HwCli *cli, const char *bus, GVariant *listed, GString *text);

G_END_DECLS
