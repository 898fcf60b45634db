/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The processes that hold jobs of a group or wait for one. A worker exists exactly as long as a job
 * or a take refers to it. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwWorkers
{
  GHashTable *by_name; /* owned: name → HwWorker (weak) */
  guint n;             /* all workers, including those without a name */
  guint n_draining;    /* the workers with `is_draining` */
  guint n_isolating;   /* the named workers that hold a suspect job */
  gint64 last_seen_us; /* monotonic: when a worker was last freed */
} HwWorkers;

/* One worker. Each of its jobs and takes holds a reference. */
typedef struct
{
  guint ref_count;
  HwGroup *group; /* borrowed */
  char *name;     /* owned, nullable */
  char *label;    /* owned, nullable: its principal and connection, for display */
  GQueue jobs;    /* HwJob (borrowed) */
  /* The link of its suspect job. While it has one, it gets no further job. */
  GList *suspect;            /* borrowed, nullable */
  gboolean is_draining;      /* it gets no new job, so that it becomes free for a suspect job */
  gboolean has_held_several; /* it had another job when it got its latest one */
} HwWorker;

/* Finds or creates a worker. @name: (nullable): NULL always creates one. Returns:
 * (transfer full). */
HwWorker *hw_worker_get (HwGroup *group, const char *name);
void hw_worker_unref (HwWorker *self);
/* Does nothing if the worker has a label already. */
void hw_worker_set_label (HwWorker *self, const HwCaller *caller, const HwRequest *request);
void hw_worker_set_draining (HwWorker *self, gboolean is_draining);
/* These two also add and drop a reference to the worker. */
void hw_worker_add_job (HwWorker *self, GList *link, gboolean is_suspect);
void hw_worker_remove_job (HwWorker *self, GList *link);
