/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and checks the part of a request that selects jobs. */
#pragma once

#include "base/operations.h"
#include "engine/match/filter.h"
#include "engine/rights.h"

/* The states in which a job has no HwJob, so that a group knows them only from the log and from its
 * marks. */
#define HW_STATUSES_WITHOUT_JOB                                                                    \
  (1u << HW_STATUS_DONE | 1u << HW_STATUS_CANCELLED | 1u << HW_STATUS_UNKNOWN)

/* The jobs that a request lists, cancels or retries. */
typedef struct
{
  GPtrArray *groups;     /* owned: HwGroup (borrowed), by name; the caller fills it */
  gboolean is_whole_bus; /* the request names no group */
  /* The bus has no group, so its events are listed as the jobs of its first group. */
  gboolean is_unclaimed;
  /* Those of `groups` in which the caller may see only its own jobs. An element of NULL stands for
   * the unclaimed events. */
  GPtrArray *tracked;     /* owned */
  const HwRights *rights; /* borrowed: may limit the tracked jobs to some topics */
  GArray *ids;            /* owned, nullable: of guint64, sorted */
  guint states;           /* a bit for each HwJobStatus */
  HwFilter *topics;       /* owned, nullable */
  /* A bit for each bucket (unfinished.h) that has a topic of `topics`. NULL if there is no such
   * filter, or if it has a wildcard and so can match topics in any bucket. */
  guint8 *buckets;          /* owned, nullable */
  char *principal;          /* owned, nullable */
  gboolean skips_postponed; /* leaves out the retrying jobs that were postponed */
  /* Leaves out the retrying jobs that were not postponed. */
  gboolean skips_others;
  gboolean is_descending; /* by id; such a selection has no `ids`, and does not wait */
  guint64 after_id;       /* the list goes on after this id; 0 for the first page */
  /* The list first goes on with the job `after_id` in the groups after this one. */
  char *after_group; /* owned, nullable */
  gint64 wait_us;
  gint64 since_us; /* keeps the jobs that were published or have run since; 0: all */
  gint64 until_us; /* of a purge; 0: none */
} HwSelection;

/* @self: must be all zeros, and has to be cleared even after a failure. FALSE with INVALID_OPTION
 * or INVALID_PATTERN. */
gboolean hw_selection_parse (HwSelection *self,
                             const HwRequest *request,
                             gint64 now_us,
                             GError **error);
void hw_selection_clear (HwSelection *self);

static inline gboolean
hw_selection_is_narrowed (const HwSelection *self)
{
  return self->topics != NULL || self->principal != NULL;
}

gboolean hw_selection_has_topic (const HwSelection *self, const char *topic);
/* Whether a topic in @bucket may be selected. */
gboolean hw_selection_has_bucket (const HwSelection *self, guint16 bucket);

/* Returns: the bytes of memory that the selection takes. */
gsize hw_selection_measure (const HwSelection *self);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwSelection, hw_selection_clear)
