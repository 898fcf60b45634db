/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Remembers the topics that the first group of a bus has passed over. A queue accepts any topic
 * until it has a group, and nothing holds such an event afterwards, so only this list shows that it
 * has never run. On another bus, events need not be jobs, so the list concerns only the waits that
 * began before the first group.
 *
 * The scan for the first group reviews the events that were waiting. A further group may take some
 * of them, so its scan reviews them again, as far as the bus still has them. */
#pragma once

#include "engine/groups/private.h"

#define HW_UNMATCHED_RECORD "* unmatched"

static constexpr guint HW_UNMATCHED_PRINCIPALS_MAX = 8;

typedef struct
{
  char *topic; /* owned; "" stands for further topics, which are not known */
  guint64 first_id;
  /* The hashes of the names of its publishers. If the array is full, there may be further ones. */
  guint32 principals[HW_UNMATCHED_PRINCIPALS_MAX];
  guint n_principals;
} HwUnmatchedTopic;

typedef struct _HwUnmatched
{
  GArray *topics;        /* owned, of HwUnmatchedTopic */
  guint64 reviewed_id;   /* the review goes on after this id */
  guint64 end_id;        /* the last event that has waited for the first group */
  guint64 discarded_id;  /* the last id of the bus when its unmatched events were last discarded */
  guint32 discard_token; /* changes whenever topics are discarded */
  gboolean is_of_queue;  /* the bus was a queue when it got its first group */
  gboolean is_dirty;     /* the record has to be written */
} HwUnmatched;

HwUnmatched *hw_unmatched_new (void);
void hw_unmatched_free (HwUnmatched *self);
/* Returns: the memory and the disk space that the topics take, each at most. */
gint64 hw_unmatched_measure (const HwUnmatched *self);
/* Whether @principal may have published on that topic. */
gboolean hw_unmatched_topic_is_of (const HwUnmatchedTopic *self, const HwPrincipal *principal);

/* Call this when @group has been added to the list, before its scan. @first_id: the first event
 * that it could have started with. */
void hw_group_begin_review (HwGroup *group, guint64 first_id);
void hw_groups_review_event (HwGroups *self, const HwEvent *event);
/* Ends the review. @is_complete: FALSE if a group is deleted, whose scan it may have relied on. */
void hw_groups_end_review (HwGroups *self, gboolean is_complete);
gboolean hw_groups_have_had_a_job (const HwGroups *self);
void hw_groups_discard_unmatched (HwGroups *self);

/* Passes the record to @put if it has changed, or with @is_copy if there is one. Returns: whether
 * it has done so. */
gboolean hw_unmatched_save (HwUnmatched *self,
                            gboolean is_copy,
                            HwRecordFunc put,
                            gpointer user_data);
void hw_unmatched_load (HwUnmatched *self, const char *text);
