/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The attempts at jobs that have ended. They are kept as the text of their records, a line for
 * each. A job that has failed has a record of its own. The jobs that succeed at once share one with
 * the neighboring ids, so that they add hardly any record to a commit.
 *
 * results.c pays for all of them, and decides when they go. */
#pragma once

#include "engine/groups/changes.h"

/* Older releases delete a record with a plus sign, without taking it for damage. */
#define HW_ATTEMPTS_RECORD "+ attempts"

typedef struct _HwAttempts
{
  GTree *records; /* owned: key → Record of attempts.c (owned) */
  gint64 bytes;   /* of their texts */
} HwAttempts;

/* Returns: (transfer full): the tree for `attempts` of HwGroups. */
GTree *hw_attempts_new_index (void);

void hw_group_put_attempt (HwGroup *self, guint64 id, const HwAttempt *attempt);
/* Lets the attempts of the job @id begin to age, because that job is done, cancelled or lost. */
void hw_group_end_attempts (HwGroup *self, guint64 id);
/* Turns the last attempt of the job @id into a success, because its worker has acknowledged it. */
void hw_group_amend_attempt (HwGroup *self, guint64 id);
/* @is_unfinished: the group has an HwJob for the job that has such a record to itself. */
gboolean hw_group_load_attempts (HwGroup *self,
                                 guint64 number,
                                 const char *text,
                                 gboolean is_unfinished);
/* Returns: (transfer full) (nullable) (element-type HwAttempt): NULL if none is kept. */
GArray *hw_group_list_attempts (const HwGroup *self, guint64 id, gboolean has_workers);
gboolean hw_group_has_done_attempt (const HwGroup *self, guint64 id);

/* Removes a record with the lowest ids, but those of unfinished jobs last. FALSE if there is none.
 */
gboolean hw_group_remove_attempts (HwGroup *self);
/* Removes some of the oldest attempts of jobs that have ended up to @until_ms. With G_MAXINT64,
 * those of unfinished jobs follow. Returns: (nullable): their group; NULL if there are none. */
HwGroup *hw_groups_expire_attempts (HwGroups *self, gint64 until_ms);
