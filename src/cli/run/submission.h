/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The side of a record that queues its jobs. */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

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
} HwRunSubmission;

/* Returns: (transfer full) (nullable). */
HwRunSubmission *hw_run_submission_new (HwRunQueue *queue,
                                        const HwRunCommand *command,
                                        GError **error);
/* Removes the record if it has no job. */
void hw_run_submission_free (HwRunSubmission *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRunSubmission, hw_run_submission_free)

/* Queues a job for the first few of @items and removes them, or with NULL the one job of a command
 * without items, and sees to a worker. The error G_IO_ERROR_WOULD_BLOCK means that the queue is
 * full for now. After any error, `n_jobs` tells whether the jobs are queued. */
gboolean hw_run_submission_add (HwRunSubmission *self, GPtrArray *items, GError **error);

G_END_DECLS
