/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a group has to tell the journal. Nothing that is noted gets lost, but a group writes at most
 * once a minute, so that no caller can flood the journal. */
#pragma once

#include "engine/groups/private.h"

typedef enum
{
  HW_TROUBLE_UNKNOWN_LOSS,
  HW_TROUBLE_LOST_JOBS,
  HW_TROUBLE_QUOTA,
  HW_TROUBLE_DROPPED_REPORTS,
  HW_N_TROUBLES
} HwTroubleKind;

typedef struct _HwTrouble
{
  guint64 n[HW_N_TROUBLES];
  char *causes[HW_N_TROUBLES]; /* owned, nullable: of the first of each kind */
  gint64 next_log_us;
} HwTrouble;

/* @cause: (nullable). */
void hw_trouble_note (HwTrouble *self, HwTroubleKind kind, guint64 n, const GError *cause);
/* @is_last: the group ends, so it does not wait for its minute. */
void hw_group_log_trouble (HwGroup *self, gboolean is_last);
