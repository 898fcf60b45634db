/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/notice.h"
#include "engine/reading/search.h"

G_BEGIN_DECLS

/* Where a reader wants to go on. */
typedef struct
{
  gboolean is_set;       /* FALSE: live only */
  guint64 last_event_id; /* 0 … HW_ID_MAX */
  const char *epoch;     /* (nullable): borrowed */
  gboolean is_silent;    /* the replay ends without `replay_complete` */
  gboolean wants_values; /* the values that the replay would not bring come first */
  guint64 start_id;      /* with `wants_values`: up to this id, nothing but values is wanted */
} HwCursor;

typedef enum
{
  HW_REPLAY_GAP_DROPPED,          /* the log has dropped the events */
  HW_REPLAY_GAP_UNKNOWN_POSITION, /* the log never had the position of the subscriber */
  HW_REPLAY_GAP_EMPTY_LOG,        /* the log had no events at all when the replay began */
  HW_REPLAY_GAP_BUDGET,           /* the events exceed replay-budget-bytes */
} HwReplayGapCause;

/* Ids that a replay leaves out. */
typedef struct
{
  HwReplayGapCause cause;
  guint64 first_id;
  guint64 last_id;
  guint64 last_sent_id; /* the last event before the gap, or else the cursor */
  gboolean is_other_epoch;
  guint64 n_kept; /* ids in the range that are not lost, thanks to the reserve */
} HwReplayGap;

/* Returns: (transfer full): the synthetic event by which a protocol reports @gap, of at most
 * HW_NOTICE_SIZE_MAX bytes. */
typedef HwEvent *(*HwGapFormat) (const HwReplayGap *gap, HwPrincipal *system, HwInstant now);

/**
 * HwReplay:
 *
 * A replay is a position in a log, and copies no events. The reader first gets a gap if ids are
 * missing. Then come the events up to @until that pass the filter. A further gap stands wherever
 * the log has dropped events since. `replay_complete` comes last. For a reader that accepts holes,
 * one gap for all holes follows the reserved events between them.
 *
 * The replayed events take no extra room, so only the events after @until count toward the limits
 * of a subscription.
 */
typedef struct
{
  const HwLog *log;     /* borrowed */
  HwLogReader *reader;  /* borrowed */
  guint64 next_id;      /* the id to look at next */
  guint64 until;        /* last id to replay */
  guint64 last_sent_id; /* for lastDeliveredId: the cursor at first */
  guint64 count;        /* events sent */
  guint64 last_replayed_id;
  guint64 budget; /* event size left to send; 0: no budget */
  guint64 spent;
  HwScope scope;         /* ALL at first; its principal is borrowed */
  gboolean is_overtaken; /* the ring has dropped what it was to look at: not told yet */
  guint64 first_lost_id; /* of that, as the next two are */
  guint64 last_lost_id;
  guint64 n_lost;
  guint64 excused_id;      /* losses up to this id need no gap */
  guint64 values_after;    /* the values behind this id come before all else, */
  guint64 values_until;    /* up to this id */
  gboolean wants_all_kept; /* cursor 0, and no event was looked at yet */
  gboolean has_opening;
  HwReplayGap opening;
  gboolean is_truncated; /* earlier events were asked for, but no gap reports them */
  gboolean wants_values;
  HwRange range;
  GBytes *keys;    /* nullable: of the filter, see postings.h; the embedding struct owns them */
  guint64 skip_id; /* no event below this id is wanted */
  guint64 end_id;  /* the position after the replay */
} HwReplay;

typedef enum
{
  HW_REPLAY_EVENT,  /* @event is the next one */
  HW_REPLAY_GAP,    /* @gap comes next */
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

/* Whether the cluster bus that the reader of @cursor has waited for has come and gone (decision
 * 238). */
gboolean hw_replay_has_missed_bus (const HwLog *log, const HwCursor *cursor);
/* Replays such a bus as one gap, which ends before the id of its `session_closed`. */
void hw_replay_init_missed (HwReplay *self, const HwCursor *cursor, HwLogReader *reader);

/* Limits a replay that has not begun to @span, where a search has found its `range`. */
void hw_replay_narrow (HwReplay *self, const HwSpan *span);

/* Replays the values behind the id @after up to @until, and no other event. */
void hw_replay_init_values (HwReplay *self, HwLogReader *reader, guint64 after, guint64 until);

/**
 * hw_replay_peek:
 * @looks: (inout): events the filter holds back that may still be looked at; when it is 0 the
 *   answer is LOOKED
 * @event: (out) (transfer none): with HW_REPLAY_EVENT
 * @gap: (out): with HW_REPLAY_GAP
 *
 * Says what comes next and consumes nothing but events that the filter holds back;
 * hw_replay_advance() consumes it.
 */
HwReplayStep hw_replay_peek (
  HwReplay *self, HwFilter *filter, guint *looks, HwEvent **event, HwReplayGap *gap);
void hw_replay_advance (HwReplay *self, HwReplayStep step, HwEvent *event, const HwReplayGap *gap);

/* The closing notice, once the step is DONE. */
void hw_replay_complete (const HwReplay *self, gboolean is_filtered, HwNotice *notice);

G_END_DECLS
