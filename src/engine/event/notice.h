/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/event.h"

G_BEGIN_DECLS

/* Notices are synthetic events that tell one reader about its own stream. */

/* Why a reader gets no more: the word of `closed` (decision 80). */
typedef enum
{
  HW_CLOSED_BUS,     /* the bus is closed */
  HW_CLOSED_STOP,    /* headwayd stops, and the bus lives on */
  HW_CLOSED_DEAD,    /* the reader took nothing although something waited (decision 70) */
  HW_CLOSED_LIMIT,   /* headwayd has no place or no memory for the reader */
  HW_CLOSED_ACCESS,  /* the reader has lost its right (decision 152) */
  HW_CLOSED_EXPIRED, /* the token or ticket of the reader has expired */
  HW_CLOSED_END,     /* the subscriber asked for history only, and has all of it */
} HwClosedReason;

typedef enum
{
  HW_NOTICE_REPLAY_COMPLETE,
  HW_NOTICE_SLOW_CLIENT_WARNING,
  HW_NOTICE_EVICTED_OVERFLOW,
  HW_NOTICE_EVICTED_IDLE_WRITER,
  HW_NOTICE_POSITION,
  HW_NOTICE_VALUES_COMPLETE,
  HW_NOTICE_TRUNCATED,
  HW_NOTICE_CLOSED,
} HwNoticeKind;

/* How full a `stream` queue was, and its two bounds. */
typedef struct
{
  guint queued;
  guint max_queued;
  guint64 queued_bytes;
  guint64 max_queued_bytes;
} HwQueueLevels;

/**
 * HwNotice:
 *
 * A synthetic event before it is written: only its numbers. The time stamp comes when its reader
 * takes it. Plain, embedded in its subscription.
 */
typedef struct
{
  HwNoticeKind kind;
  union
  {
    struct
    {
      guint64 replayed_count;
      guint64 last_replayed_id; /* 0: nothing was replayed */
      gboolean is_filtered;
      gboolean is_truncated; /* the bus once had earlier events that were asked for */
    } replay_complete;
    struct
    {
      HwQueueLevels levels;
      guint64 last_event_id;
      gboolean is_over_frames;
      gboolean is_over_bytes;
    } warning;
    struct
    {
      HwQueueLevels levels;
      guint64 dropped_id;
      gboolean is_over_bytes; /* else frames */
      gsize event_bytes;
    } overflow;
    struct
    {
      gint64 idle_ms;
      gint64 timeout_ms;
    } idle_writer;
    HwClosedReason closed;
  };
  const char *message; /* borrowed, nullable: says which limit `closed` is about */
} HwNotice;

/* @last_delivered_id: of this reader, for `client_evicted`. Returns: (transfer full). */
HwEvent *hw_notice_to_event (const HwNotice *self,
                             guint64 last_delivered_id,
                             HwPrincipal *system,
                             HwInstant now);

/* Makes the event `session_snapshot` (decision 39). @object: (nullable): its members replace the
 * defaults. Returns: (transfer full). */
HwEvent *hw_notice_snapshot (const char *bus_name,
                             const HwJson *object,
                             HwPrincipal *system,
                             HwInstant now);

/* Bytes of the longest envelope that hw_notice_to_event() makes, without a `message`. */
#define HW_NOTICE_SIZE_MAX 512

G_END_DECLS
