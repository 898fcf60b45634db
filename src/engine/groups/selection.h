/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/operations.h"
#include "engine/match/filter.h"
#include "engine/rights.h"

/* The states that a group knows only from the log and its marks. */
#define HW_STATUSES_WITHOUT_JOB                                                                    \
  (1u << HW_STATUS_DONE | 1u << HW_STATUS_CANCELLED | 1u << HW_STATUS_UNKNOWN)

/* The jobs that a request lists, cancels or retries. */
typedef struct
{
  GPtrArray *groups;     /* owned: HwGroup (borrowed), by name; the caller fills it */
  gboolean is_unclaimed; /* the bus has no group, so its events are jobs of the group to come */
  GPtrArray *tracked; /* owned: those of `groups` that show only the caller's own jobs; NULL stands
                         for the group to come */
  const HwRights *rights;   /* borrowed: limits these to some topics */
  GArray *ids;              /* owned, nullable: of guint64, sorted */
  guint states;             /* a bit for each HwJobStatus */
  HwFilter *topics;         /* owned, nullable */
  char *principal;          /* owned, nullable */
  gboolean skips_postponed; /* among the retrying jobs, as for the next */
  gboolean skips_others;
  gboolean is_descending; /* by id; it has no `ids` then, and does not wait */
  guint64 after_id;       /* 0: from the start of that order */
  char *after_group;      /* owned, nullable: the list goes on with later groups of `after_id` */
  gint64 wait_us;
} HwSelection;

/* @self: all zeros; to be cleared also after FALSE, which comes with INVALID_OPTION or
 * INVALID_PATTERN. */
gboolean hw_selection_parse (HwSelection *self, const HwRequest *request, GError **error);
void hw_selection_clear (HwSelection *self);

static inline gboolean
hw_selection_is_narrowed (const HwSelection *self)
{
  return self->topics != NULL || self->principal != NULL;
}

/* Bytes of memory. */
gsize hw_selection_measure (const HwSelection *self);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwSelection, hw_selection_clear)
