/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/notice.h"
#include "engine/log/reader.h"
#include "engine/match/filter.h"

G_BEGIN_DECLS

/* Where a reader wants to go on (decision 49). */
typedef struct
{
  gboolean is_set;       /* FALSE: live only */
  guint64 last_event_id; /* 0 … HW_ID_MAX */
  const char *epoch;     /* (nullable): borrowed */
  gboolean is_silent;    /* the replay ends without `replay_complete` */
  gboolean wants_values; /* the values that the replay would not bring come first */
} HwCursor;

/**
 * HwReplay:
 *
 * A replay is a position in a log, and copies no events (decision 22). The reader first
 * gets a resync if ids are missing. Then come the events up to @until that pass the filter. A
 * further resync stands wherever the log has dropped events since. `replay_complete` comes last.
 */
typedef struct
{
  const HwLog *log;     /* borrowed */
  HwLogReader *reader;  /* borrowed */
  guint64 next_id;      /* the id to look at next */
  guint64 until;        /* last id to replay; H of decision 22 */
  guint64 last_sent_id; /* for lastDeliveredId: the cursor at first */
  guint64 count;        /* events sent */
  guint64 last_replayed_id;
  guint64 budget; /* event size left to send; 0: no budget */
  guint64 spent;
  HwScope scope;           /* ALL at first; its principal is borrowed */
  gboolean is_overtaken;   /* the ring has dropped what it was to look at: not told yet */
  guint64 first_lost_id;   /* of that */
  guint64 values_after;    /* the values behind this id come before all else, */
  guint64 values_until;    /* up to this id */
  gboolean wants_all_kept; /* cursor 0, and no event was looked at yet */
  gboolean has_opening;
  HwNotice opening;
} HwReplay;

typedef enum
{
  HW_REPLAY_EVENT,  /* @event is the next one */
  HW_REPLAY_NOTICE, /* @notice comes next */
  HW_REPLAY_LOOKED, /* come again: enough events looked at without a match, or the next one is still
                       on the disk */
  HW_REPLAY_DONE,
} HwReplayStep;

/* Returns: the id behind which live events begin. A reader that comes from another machine may be
 * ahead of this one. */
guint64 hw_replay_find_end (const HwLog *log, const HwCursor *cursor);

/* @is_session: tells of a loss also where the reader cannot have missed anything (decision 81). */
void hw_replay_init (HwReplay *self,
                     const HwCursor *cursor,
                     HwLogReader *reader,
                     gboolean is_session);

/* Replays the values behind the id @after up to @until, and no other event. */
void hw_replay_init_values (HwReplay *self, HwLogReader *reader, guint64 after, guint64 until);

/**
 * hw_replay_peek:
 * @looks: (inout): events the filter holds back that may still be looked at; when it is 0 the
 *   answer is LOOKED
 * @event: (out) (transfer none): with HW_REPLAY_EVENT
 * @notice: (out): with HW_REPLAY_NOTICE
 *
 * Says what comes next and consumes nothing but events that the filter holds back;
 * hw_replay_advance() consumes it.
 */
HwReplayStep hw_replay_peek (
  HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event, HwNotice *notice);
void hw_replay_advance (HwReplay *self, HwReplayStep step, HwEvent *event, const HwNotice *notice);

/* The closing notice, once the step is DONE. */
void hw_replay_complete (const HwReplay *self, gboolean is_filtered, HwNotice *notice);

G_END_DECLS
