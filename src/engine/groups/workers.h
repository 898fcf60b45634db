/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The processes that hold jobs of a group or wait for one. A worker exists exactly as long as a job
 * or a take refers to it. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwWorkers
{
  GHashTable *by_name; /* owned: name → HwWorker (weak) */
  guint n;             /* with those that have no name */
  guint n_draining;    /* of these */
  guint n_isolating;   /* of these hold a suspect job */
  gint64 last_seen_us; /* monotonic */
} HwWorkers;

/* Counted by references. */
typedef struct
{
  guint ref_count;
  HwGroup *group;       /* borrowed */
  char *name;           /* owned, nullable */
  char *label;          /* owned, nullable: the principal of the process, for people */
  GQueue jobs;          /* HwJob (borrowed) */
  GList *suspect;       /* borrowed, nullable: one of them, so it gets no further job */
  gboolean is_draining; /* it gets no job until it is free for a suspect one */
  gboolean has_held_several;
} HwWorker;

/* @name: (nullable). Returns: (transfer full). */
HwWorker *hw_worker_get (HwGroup *group, const char *name);
void hw_worker_unref (HwWorker *self);
/* Does nothing if it has one. */
void hw_worker_set_label (HwWorker *self, const HwCaller *caller, const HwRequest *request);
void hw_worker_set_draining (HwWorker *self, gboolean is_draining);
/* These also add and drop a reference. */
void hw_worker_add_job (HwWorker *self, GList *link, gboolean is_suspect);
void hw_worker_remove_job (HwWorker *self, GList *link);
