/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The side of a record that queues its jobs.
 *
 * While a batch has input left, the directory of its queue has the file reading.RECORD. If nobody
 * holds the record any more, the input was cut off, and one more job is queued to fail for that. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

#define HW_RUN_READING_PREFIX "reading."

typedef struct
{
  HwRunQueue *queue; /* borrowed, outlives self, as does the next */
  const HwRunCommand *command;
  char *record; /* owned, as is the next */
  char *topic;
  int lock; /* on the record, which keeps it from expiring */
  guint64 n_jobs;
  guint64 first_id;
  guint64 last_id;
  guint64 n_item_bytes;
  guint n_refused; /* the size of the last publish if that was refused, or else 0 */
  gint64 stuck_us; /* since when the queue is full without an unfinished job, or 0 */
  gboolean is_reading;
} HwRunSubmission;

/* Returns: (transfer full) (nullable). */
HwRunSubmission *hw_run_submission_new (HwRunQueue *queue,
                                        const HwRunCommand *command,
                                        GError **error);
/* Takes over the batch with @topic, unless somebody still waits for it. @command: (out): outlives
 * the result. Returns: (transfer full) (nullable). */
HwRunSubmission *hw_run_submission_reopen (HwRunQueue *queue,
                                           const char *topic,
                                           HwRunCommand *command,
                                           GError **error);
/* Removes the record if it has no job. */
void hw_run_submission_free (HwRunSubmission *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRunSubmission, hw_run_submission_free)

/* Queues a job for the first few of @items and removes them, or with NULL the one job of a command
 * without items, and sees to a worker. The error G_IO_ERROR_WOULD_BLOCK means that the queue is
 * full for now. After any error, `n_jobs` tells whether the jobs are queued. */
gboolean hw_run_submission_add (HwRunSubmission *self, GPtrArray *items, GError **error);
/* The same for the first few of the last @n_unsent rows, (inout), as far as they have neither
 * succeeded nor an unfinished job. They get new ids. Adds those that have succeeded to @n_done. */
gboolean hw_run_submission_resend (HwRunSubmission *self,
                                   guint64 *n_unsent,
                                   guint64 *n_done,
                                   GError **error);
/* No further item will come, and the caller knows whether any is missing. */
void hw_run_submission_end_input (HwRunSubmission *self);
/* Whether its first job has. */
gboolean hw_run_submission_has_started (HwRunSubmission *self);

/* Queues the job that fails for the batch of the file @name, if its input was cut off. Returns:
 * whether it has. */
gboolean hw_run_submission_note_cut (HwRunQueue *queue, const char *name);

G_END_DECLS
