/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A submission writes the rows of a record and publishes an event for each.
 *
 * While a batch has input left, the directory of its queue has the file reading.RECORD. If that
 * file exists but the record is not locked, the process has ended before the input did. One more
 * job is then queued, which fails, so that the incomplete batch does not look successful. */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

#define HW_RUN_READING_PREFIX "reading."

typedef struct
{
  HwRunQueue *queue; /* borrowed, outlives self, as does the next */
  const HwRunCommand *command;
  char *record; /* owned, as is the next */
  char *topic;
  int lock; /* a descriptor that locks the record, to keep it from expiring */
  guint64 n_jobs;
  guint64 first_id;
  guint64 last_id;
  guint64 n_item_bytes;
  guint n_refused; /* the size of the last publish if that was refused, or else 0 */
  /* When a publish was first refused although the queue had no unfinished job, or 0. */
  gint64 stuck_us;
  gboolean is_reading;
  gboolean has_checked_worker;
} HwRunSubmission;

/* Returns: (transfer full) (nullable). */
HwRunSubmission *hw_run_submission_new (HwRunQueue *queue,
                                        const HwRunCommand *command,
                                        GError **error);
/* Takes over the batch with @topic for --continue. Fails if another process still waits for that
 * batch. @command: (out): must outlive the result. Returns: (transfer full) (nullable). */
HwRunSubmission *hw_run_submission_reopen (HwRunQueue *queue,
                                           const char *topic,
                                           HwRunCommand *command,
                                           GError **error);
/* Also removes the record if it has no job, and starts a worker if the input was cut off. */
void hw_run_submission_free (HwRunSubmission *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRunSubmission, hw_run_submission_free)

/* Queues jobs for as many of @items as fit into one publish, removes those items, and starts a
 * worker if necessary. If @items is NULL, queues the one job of a single command. The error
 * G_IO_ERROR_WOULD_BLOCK means that the queue is full for now. After any error, `n_jobs` tells
 * whether the jobs were queued. */
gboolean hw_run_submission_add (HwRunSubmission *self, GPtrArray *items, GError **error);
/* Like hw_run_submission_add(), for --continue. @n_unsent: (inout): how many rows at the end of the
 * record remain to be examined. Each call examines some of them. It queues a row again, with a new
 * id, unless its job has succeeded or is still unfinished. Adds the number of successful rows to
 * @n_done. */
gboolean hw_run_submission_resend (HwRunSubmission *self,
                                   guint64 *n_unsent,
                                   guint64 *n_done,
                                   GError **error);
/* Removes reading.RECORD. Call this when all input is queued, or when the user is told that some is
 * missing. */
void hw_run_submission_end_input (HwRunSubmission *self);
/* Whether the first job of the record has started. */
gboolean hw_run_submission_has_started (HwRunSubmission *self);
/* Whether another batch of the queue has input or unfinished jobs left. @self must have no jobs
 * yet. */
gboolean hw_run_submission_has_other_batch (HwRunSubmission *self);

/* Queues the failing job that stands for lost input, if the input of a batch was cut off. @name:
 * the batch's file reading.RECORD. Returns: whether that job is queued. */
gboolean hw_run_submission_queue_cut_job (HwRunQueue *queue, const char *name);

G_END_DECLS
