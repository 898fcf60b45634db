/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/operations.h"
#include "engine/log/log.h"
#include "engine/timed/entry.h"

G_BEGIN_DECLS

typedef struct _HwTimetableLane HwTimetableLane;

/* Events that are published in order. The events of a lane share one queue, until the retained
 * value of a topic finds no room. That topic then gets a queue of its own, so that it does not hold
 * up the others. The charge for the waiting value also covers the memory of that queue. */
typedef struct
{
  HwTimetableLane *lane; /* borrowed */
  char *topic; /* owned: NULL in the shared queue, which also does not use `n_items` and `link` */
  GTree *waiting; /* owned: HwScheduleItem (borrowed), by time */
  gboolean is_blocked;
  guint n_items;
  GList link; /* in `held` of the lane while it is blocked */
} HwTimetableQueue;

/* The events of one principal. */
struct _HwTimetableLane
{
  HwPrincipal *principal; /* owned */
  guint n_items;
  HwHolding counted; /* its share of `n_counted` of HwTimetable */
  HwHolding bytes;   /* its share of `bytes` of HwTimetable */
  HwTimetableQueue shared;
  GQueue held;   /* HwTimetableQueue (borrowed): the blocked topics, least recently tried first */
  GList blocked; /* in `blocked` of HwTimetable while its `data` is set */
};

/* An item waits for its time if it has none of these flags and was not refused. */
typedef enum
{
  HW_ITEM_ADDING = 1 << 0, /* until the commit that adds it has ended */
  HW_ITEM_REMOVING = 1 << 1,
  HW_ITEM_PUBLISHING = 1 << 2,
  HW_ITEM_STALLED = 1 << 3,   /* it is due, but its time zone is missing */
  HW_ITEM_ADVANCING = 1 << 4, /* until the commit of its new time */
} HwScheduleItemFlags;

typedef struct
{
  HwScheduleEntry entry;
  HwTimetableLane *lane;   /* borrowed */
  HwTimetableQueue *queue; /* borrowed */
  guint flags;             /* HwScheduleItemFlags */
} HwScheduleItem;

/**
 * HwTimetable:
 *
 * The scheduled events of one bus, indexed by time and by key, and charged to their owners. Each
 * principal has a lane, which can be blocked without holding up the others. HwSchedule embeds it.
 */
typedef struct
{
  HwLog *log;          /* owned */
  GTree *items[2];     /* owned: HwScheduleItem (owned), by time; the second has the refused ones */
  GTree *keyed;        /* owned: the items that have a key, by key and owner */
  GHashTable *lanes;   /* owned: HwPrincipal → HwTimetableLane (owned) */
  GTree *topics;       /* owned: HwTimetableQueue (owned by its items), by lane and topic */
  GTree *heads;        /* owned: the first waiting item of each queue that is not blocked */
  GQueue blocked;      /* HwTimetableLane (borrowed): those with a blocked queue */
  GHashTable *counts;  /* owned: `names` (borrowed) → the number of items that were not refused */
  guint n_counted;     /* the items that are not being removed */
  guint64 bytes;       /* of the events in `n_counted` */
  guint64 last_number; /* the highest `number` of an entry so far */
  HwHoldings by_count; /* this and the next rank the lanes, for error messages */
  HwHoldings by_bytes;
} HwTimetable;

void hw_timetable_init (HwTimetable *self, HwLog *log);
void hw_timetable_clear (HwTimetable *self);

/* Takes over the members of @entry. Returns: (transfer none). */
HwScheduleItem *hw_timetable_add (HwTimetable *self, HwScheduleEntry *entry, guint flags);
void hw_timetable_remove (HwTimetable *self, HwScheduleItem *item);
void hw_timetable_set_flags (HwTimetable *self, HwScheduleItem *item, guint flags);
void hw_timetable_set_time (HwTimetable *self, HwScheduleItem *item, gint64 at_ms);
/* Moves @item to the refused events, and clears its flags. */
void hw_timetable_refuse (HwTimetable *self,
                          HwScheduleItem *item,
                          const char *reason,
                          gint64 now_ms);

/* Moves @item to the queue of its topic, if that exists or @creates is set. Returns: whether it
 * has moved. */
gboolean hw_timetable_divert (HwTimetable *self, HwScheduleItem *item, gboolean creates);
/* Takes @queue out of `heads`, so that none of its events is published until it is unblocked. */
void hw_timetable_block (HwTimetable *self, HwTimetableQueue *queue);
/* Unblocks up to @n topics of @lane. Returns: how many. */
guint hw_timetable_unblock_topics (HwTimetable *self, HwTimetableLane *lane, guint n);
/* Unblocks the shared queue and up to @n_topics topics of each lane. Returns: the number of queues.
 */
guint hw_timetable_unblock (HwTimetable *self, guint n_topics);

/* Returns: (nullable): the first node after @position in one of the two trees of items. */
GTreeNode *hw_timetable_seek (HwTimetable *self, gboolean is_refused, HwSchedulePosition position);
/* Returns: (transfer none) (nullable): the item at @position. */
HwScheduleItem *hw_timetable_lookup (HwTimetable *self,
                                     gboolean is_refused,
                                     HwSchedulePosition position);
HwSchedulePosition hw_timetable_get_position (const HwScheduleItem *item);
/* Appends the items with @key to @found, ordered by account, and within an account newest last.
 * @owner: (nullable): NULL for any. */
void hw_timetable_find (
  HwTimetable *self, const char *key, const HwOwner *owner, gboolean is_refused, GPtrArray *found);

/* These two only prepare the next commit, and do nothing on a bus in memory. */
void hw_timetable_put_record (HwTimetable *self, const HwScheduleItem *item);
void hw_timetable_delete_record (HwTimetable *self, const HwScheduleItem *item);

G_END_DECLS
