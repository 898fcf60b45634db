/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"
#include "wire/outbox.h"

G_BEGIN_DECLS

/* HwStreamWriter, below, is one stream: it takes events from a subscription and writes them into a
 * socket. */

/* Numbers since the start; the last three are of this moment. */
typedef struct
{
  guint64 opened;
  guint64 closed[HW_N_STREAM_CLOSES];
  guint64 frames_built;
  guint64 writes;  /* system calls */
  guint64 blocked; /* how often a socket was full */
  guint64 bytes;   /* that the kernel took */
  guint streams;   /* whose socket is open, those below included */
  guint draining;
  guint lingering;
} HwStreamStats;

/* Frames that many readers share: those of `/session/`, or those of all others (decision 86). */
typedef struct
{
  HwFrameCache *cache; /* owned */
  HwFrame *retry;      /* owned: the first one of a stream */
  HwFrame *heartbeat;  /* owned */
} HwStreamFrames;

/**
 * HwStreamPool:
 *
 * All writers of a hub share one pool: it has their frames, their numbers and the epoll descriptor.
 * Each writer stands in the list of its state. A second list has the writers that want a turn of
 * the main loop.
 */
typedef struct
{
  int epoll_fd;     /* owned */
  GQueue open;      /* HwStreamWriter (owned), by the time of their next heartbeat */
  GQueue draining;  /* HwStreamWriter (owned) */
  GQueue lingering; /* HwStreamWriter (owned): no clock ends them */
  GQueue dirty;     /* HwStreamWriter (borrowed): want a turn once the main loop is idle */
  GQueue urgent;    /* HwStreamWriter (borrowed): want the next turn, because events wait */
  GQueue blocked;   /* HwStreamWriter (borrowed): with many unwritten bytes, the longest first */
  gint64 dirty_since_us;
  guint dirty_turns; /* turns of the main loop since then */
  gint64 drain_window_us;

  HwStreamFrames frames[2];                     /* the second ones have positions */
  HwStreamJoint joints[2][HW_N_STREAM_FORMATS]; /* the second ones are of routed streams */
  HwStreamStats stats;
  HwFrameCache *data_cache; /* owned: the events of `format=data` */
  guint crowd;          /* the most streams that a stop has found since the last one was opened */
  HwEngine *engine;     /* owned, nullable: counts the frames of `blocked` */
  gboolean has_delayed; /* a writer has held back a large event for lack of memory */
} HwStreamPool;

/* States follow each other in this order. Some may be skipped. */
typedef enum
{
  HW_WRITER_OPEN,      /* frames flow */
  HW_WRITER_DRAINING,  /* the subscription has ended: the rest has to leave within the drain window
                        */
  HW_WRITER_OVER,      /* the outbox holds the last bytes */
  HW_WRITER_LINGERING, /* the drain window is over, and the outbox holds half a frame */
  HW_WRITER_SHUT,      /* the kernel has all bytes; a client of HTTP is given time to close first */
  HW_WRITER_GONE,      /* the hub frees it in the next turn */
} HwWriterState;

/* What a client of HTTP has asked for besides the format. */
typedef struct
{
  const char *event_name;      /* nullable: replaces the topics of `format=data` */
  gboolean omits_default_name; /* `format=data` has no line `event: message` */
} HwStreamStyle;

/**
 * HwStreamWriter:
 *
 * A writer takes the events of a subscription, and writes their frames into a socket as it has
 * room. A plain struct, because there may be thousands.
 */
typedef struct
{
  /* A publish touches the members up to the head of `outbox`. They stand in the order of cache
   * lines, because little of thousands of writers stays in a cache. */
  HwSink sink;
  HwStreamPool *pool; /* borrowed, outlives self */
  GList dirty_link;   /* in `dirty` or `urgent` */
  gint64 last_write_us;
  int fd; /* owned */
  HwStreamFormat format;
  guint state : 3;     /* HwWriterState */
  bool is_pair : 1;    /* a socket pair of OpenStream(), not a client of HTTP */
  bool is_fair : 1;    /* the socket holds few events */
  bool is_routed : 1;  /* `id:` lines have resume ids (decision 32) */
  bool is_data : 1;    /* `format=data` */
  bool is_dirty : 1;   /* in `dirty` or `urgent` */
  bool is_urgent : 1;  /* in `urgent` */
  bool is_blocked : 1; /* the socket is full: waits for EPOLLOUT */
  bool is_pulling : 1; /* events may wait in the subscription, and go before new ones */
  bool owes_heartbeat : 1;
  bool may_linger : 1; /* a socket pair for which a client is charged */
  bool has_last : 1;   /* a frame that ends the bus went by */
  bool was_idle : 1;   /* evicted for it */
  guint32 interest;    /* events of epoll */
  const char *epoch;   /* nullable: of the bus, borrowed; NULL under `/session/` */
  HwStreamOutbox outbox;

  HwSubscription *subscription; /* owned, NULL from HW_WRITER_OVER on */
  GQueue *list;                 /* borrowed: `open`, `draining` or `lingering` */
  GList link;                   /* in `list` */
  GDestroyNotify released;      /* nullable */
  gpointer released_data;
  gint64 opened_us;
  gint64 next_heartbeat_us;
  gint64 deadline_us; /* from HW_WRITER_DRAINING on */
  guint stray_bytes;
  gboolean is_finite; /* history only: drains for as long as its reader makes progress */
  HwStreamCloseReason reason;
  guint32 account;
  GList blocked_link;  /* in `blocked` while `data` is set */
  gint64 blocked_us;   /* since when */
  HwStreamStyle style; /* owns its name */
} HwStreamWriter;

void hw_stream_pool_init (HwStreamPool *self);
/* Precondition: no writer is left. */
void hw_stream_pool_clear (HwStreamPool *self);

/**
 * hw_stream_writer_new:
 * @pool: gets the writer in `open`
 * @fd: (transfer full): a non-blocking stream socket
 * @subscription: (transfer full): without a reader yet
 * @is_pair: @fd is one end of a socket pair, whose reader may close its side for writing
 * @released: (nullable): called with @released_data once the socket is closed
 */
HwStreamWriter *hw_stream_writer_new (HwStreamPool *pool,
                                      int fd,
                                      HwSubscription *subscription,
                                      HwStreamFormat format,
                                      gboolean is_pair,
                                      gint64 now_us,
                                      GDestroyNotify released,
                                      gpointer released_data);

/* For a client of HTTP, before the first turn. */
void hw_stream_writer_set_style (HwStreamWriter *self, const HwStreamStyle *style);

/* Closes the socket. A client of HTTP gets a reset if @is_reset or if frames are unsent: half a
 * frame must not look complete. A socket pair has no reset, so the kernel is asked to take the rest
 * of the frame. */
void hw_stream_writer_free (HwStreamWriter *self, gboolean is_reset);

static inline HwStreamFrames *
hw_stream_writer_get_frames (const HwStreamWriter *self)
{
  return &self->pool->frames[self->epoch != NULL];
}

/* Writes @frame, (transfer full), behind those that wait. Precondition: the writer is not blocked,
 * and its outbox is not full. */
void hw_stream_writer_queue (HwStreamWriter *self, HwFrame *frame);

/* Asks for a turn of the main loop. */
void hw_stream_writer_mark_dirty (HwStreamWriter *self);
/* Fetches the members that a turn touches into the cache. */
void hw_stream_writer_prefetch (HwStreamWriter *self);
/* Writes what waits, then takes and writes a bounded portion of events. */
void hw_stream_writer_turn (HwStreamWriter *self, HwInstant now);
/* @events: from epoll_wait() */
void hw_stream_writer_handle (HwStreamWriter *self, guint32 events, HwInstant now);

/* Sends a heartbeat behind the frames that wait, and the position if it has moved. */
void hw_stream_writer_beat (HwStreamWriter *self);
/* Ends the stream because its reader took nothing for @idle_ms. */
void hw_stream_writer_evict_idle (HwStreamWriter *self, gint64 idle_ms, gint64 timeout_ms);

/* The drain window is over. The writer is gone by the next turn, unless a socket pair has half a
 * frame to write. Without chunks its reader could not tell half a frame from the end. Such a writer
 * lingers until the reader has taken the rest, or has closed its end. */
void hw_stream_writer_expire (HwStreamWriter *self);
/* Ends the stream for lack of memory, and drops its frames. With @keeps_begun, the reader still
 * gets the rest of a frame that is begun. It is told nothing, and resumes from its last event. */
void hw_stream_writer_shed (HwStreamWriter *self, gboolean keeps_begun);
/* The owner of a socket pair has left, so nobody is charged for it any more. The writer does not
 * linger, and ends at once while too many others drain. */
void hw_stream_writer_disown (HwStreamWriter *self);

G_END_DECLS
