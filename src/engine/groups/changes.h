/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Pending writes. Every change to a group is noted here, and a flush passes all that is noted on a
 * bus to one transaction. So the store always has a state that the groups were in. */
#pragma once

#include "engine/groups/private.h"

/* Changes are collected this long, so a job that is done by then never reaches the disk. */
#define HW_FLUSH_US 20000

typedef struct _HwGroupRecord HwGroupRecord;

/* Both functions return (transfer full). */
typedef struct
{
  const char *name;
  char *(*print) (const HwGroupRecord *record);
  char *(*print_key) (const HwGroupRecord *record); /* nullable: the key is the number */
} HwGroupRecordKind;

/* The first member of something that a group stores. */
struct _HwGroupRecord
{
  guint64 number;
  const HwGroupRecordKind *kind; /* nullable: it is never stored */
  gboolean is_saved;
  GList dirty_link; /* is linked while its `data` is set */
};

typedef struct _HwChanges
{
  gboolean is_dirty; /* the head needs to be written */
  GQueue records;    /* HwGroupRecord (borrowed) */
  GArray *job_ids;   /* owned, of guint64. Most of these jobs are gone before the flush */
} HwChanges;

/* Of a bus. Flushes are numbered from 1. */
typedef struct _HwFlushes
{
  GArray *released;    /* owned, of HwIdRange: events that no job needs */
  GPtrArray *obsolete; /* owned: names of records to delete */
  gboolean is_saving;  /* hw_groups_save() takes the changes, because the bus moves to the disk */
  guint64 n_begun;
  guint64 n_answered;  /* of these */
  guint64 n_committed; /* likewise */
  guint64 slice;       /* has the last slice of work on many jobs */
  guint64 awaited;     /* the last one that somebody waits for */
} HwFlushes;

/* Schedules a flush within @delay_us. */
void hw_groups_schedule_flush (HwGroups *self, gint64 delay_us);
/* The same, and wakes the groups when its commit has ended. Returns: its number. */
guint64 hw_groups_await_flush (HwGroups *self, gint64 delay_us);
/* Whether @flush, or a later one, is committed. If not, the groups are woken when it may be. */
gboolean hw_groups_has_committed (HwGroups *self, guint64 flush);
/* Whether the disk has caught up with the last slice of work on many jobs. */
gboolean hw_groups_may_slice (const HwGroups *self);
/* Schedules the next slice, after the changes of this one have been committed. */
void hw_groups_end_slice (HwGroups *self);

void hw_group_touch (HwGroup *self);
void hw_group_touch_record (HwGroup *self, HwGroupRecord *record);
/* Returns: whether the store will get that job. */
gboolean hw_group_touch_job (HwGroup *self, guint64 id);
/* The store has @record as it is. */
void hw_group_load_record (HwGroup *self, HwGroupRecord *record);
void hw_group_delete_record (HwGroup *self, HwGroupRecord *record);
/* @name: (transfer full): without that of the group. */
void hw_group_delete_named (HwGroup *self, char *name);
void hw_group_delete_head (HwGroup *self);
/* No group needs these events, which retention has passed. */
void hw_groups_release_range (HwGroups *self, HwIdRange range);

void hw_groups_set_saving (HwGroups *self, gboolean is_saving);
/* Comes before the other changes, because a record may have been deleted and created again. This
 * and the next return whether there were any. */
gboolean hw_groups_save_deletions (HwGroups *self, HwRecordFunc put, gpointer user_data);
gboolean hw_groups_put_releases (HwGroups *self, guint64 examined_id);
/* @budget: (inout): how many records it may pass. */
void hw_group_save_records (HwGroup *self, guint *budget, HwRecordFunc put, gpointer user_data);
/* Returns: the next changed job; 0 if there is none. */
guint64 hw_changes_pop_job (HwChanges *self);
/* Clears `is_dirty`, and returns what it was. */
gboolean hw_changes_pop_head (HwChanges *self);
/* Ends a flush. */
void hw_groups_commit (HwGroups *self, gboolean has_changes);
