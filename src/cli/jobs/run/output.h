/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Stores and prints the output of one start of a job.
 *
 * To keep standard output and standard error apart and in order, the file consists of chunks. Each
 * chunk has a guint32 as its header: twice the length of its data, plus 1 for standard error. A
 * command that prints nothing has no file. The file is not synced, so it ends with an empty chunk
 * of standard error, by which a reader can tell whether a power cut has truncated it. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

/* Appends to the output of the latest start. @fd: (inout): -1 at first, which creates the file;
 * close it with hw_run_output_close(). @stream: STDOUT_FILENO or STDERR_FILENO. Returns: 0, an
 * errno, or -1 if the write would use the reserve of free space (see disk.h). */
int hw_run_output_append (
  const HwRunJob *job, int *fd, int stream, const char *bytes, gsize length);
/* Writes the final chunk and closes @fd. Returns: 0 or an errno. */
int hw_run_output_close (int fd);
/* Also TRUE if the file cannot be examined, so that the attempt to read it reports the error. */
gboolean hw_run_output_exists (const HwRunJob *job);
void hw_run_output_remove (const HwRunJob *job);

/* How far hw_run_output_copy() has got. A zeroed cursor is at the start of the output. */
typedef struct
{
  int skipped;      /* the stream that is left out, or 0 */
  guint16 n_starts; /* the start whose file is being read */
  guint64 offset;
  guint32 n_left;      /* unread bytes of the current chunk */
  int stream;          /* the stream of the latest chunk that has data */
  gboolean is_in_line; /* the last byte was not a newline */
} HwRunCursor;

/* Copies the output after @cursor to the standard output and standard error of this process. If the
 * job has started again, this begins with the first byte of the new output. The error is
 * G_FILE_ERROR_PIPE if a pipe was closed, and G_FILE_ERROR_INTR after a signal. */
gboolean hw_run_output_copy (const HwRunJob *job, HwRunCursor *cursor, GError **error);
/* Fails if a part of the output is missing. @is_finished: headwayd lists the job as finished. */
gboolean hw_run_output_check (const HwRunJob *job, gboolean is_finished, GError **error);

G_END_DECLS
