/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/digits.h"
#include "base/position.h"
#include "engine/event/event.h"

#include <sys/uio.h>

G_BEGIN_DECLS

/**
 * HwStreamFormat:
 * @HW_STREAM_FORMAT_SSE_CHUNKED: Server-Sent Events in chunks of HTTP/1.1
 * @HW_STREAM_FORMAT_SESSION_CHUNKED: the same under `/session/`
 * @HW_STREAM_FORMAT_DATA_CHUNKED: the same with `format=data`
 * @HW_STREAM_FORMAT_SSE: Server-Sent Events alone: HTTP/1.0, and `sse` of OpenStream()
 * @HW_STREAM_FORMAT_SESSION: the same under `/session/`
 * @HW_STREAM_FORMAT_DATA: the same with `format=data`
 * @HW_STREAM_FORMAT_NDJSON: each envelope on a line of its own
 *
 * The bytes that a reader gets. All formats are cut from the same frame, but `/session/`
 * (decision 86) and `format=data` have frames of their own.
 */
typedef enum
{
  HW_STREAM_FORMAT_SSE_CHUNKED,
  HW_STREAM_FORMAT_SESSION_CHUNKED,
  HW_STREAM_FORMAT_DATA_CHUNKED,
  HW_STREAM_FORMAT_SSE,
  HW_STREAM_FORMAT_SESSION,
  HW_STREAM_FORMAT_DATA,
  HW_STREAM_FORMAT_NDJSON,
  HW_N_STREAM_FORMATS
} HwStreamFormat;

static inline gboolean
hw_stream_format_is_chunked (HwStreamFormat format)
{
  return format <= HW_STREAM_FORMAT_DATA_CHUNKED;
}

/**
 * HwFrame:
 * @ref: not atomic, because frames stay in the engine's thread
 * @is_last: the event ends its bus (`session_closed`)
 * @length: bytes of the whole frame, with its chunk and with @rest
 * @body_offset: first byte of the SSE frame in @bytes
 * @body_length: bytes of the SSE frame, with @rest
 * @line_offset: first byte of the envelope in @bytes; 0: the frame holds no envelope
 * @id_length: bytes of the `id:` line after the data; 0: there is none, as under `/session/`
 * @rest: (nullable): owned: the frame whose bytes from @rest_offset on follow the head in @bytes
 * @rest_offset: what follows the id in the envelope of an event that has one, its plain data, or
 *   the whole SSE frame of a notice
 * @rest_length: bytes that are taken from @rest
 * @trailer_length: bytes after the head in @bytes, which replace all that follows the data in
 * @rest; 0: this frame ends as @rest does
 * @entry: (nullable): owned: lets its cache find a large frame for as long as it lives
 *
 * The bytes of one event for all its readers: a chunk of HTTP/1.1 around an SSE frame around the
 * envelope. A reader of another format gets an inner part of it. Readers of a routed stream resume
 * from different ids. So each has a head and an `id:` line of its own, and they share the rest
 * (decision 32).
 *
 * Some clients take an id before its event is complete, and would resume after an event that was
 * cut off. So the `id:` line follows the data, except in the frozen format of `/session/`.
 */
typedef struct _HwFrame HwFrame;
typedef struct _HwFrameEntry HwFrameEntry;

struct _HwFrame
{
  guint ref;
  gboolean is_last;
  gsize length;
  gsize body_offset;
  gsize body_length;
  guint line_offset;
  guint id_length;
  HwFrame *rest;
  gsize rest_offset;
  gsize rest_length;
  gsize trailer_length;
  HwFrameEntry *entry;
  char bytes[];
};

/* The resume id of a frame whose reader stands before the first event of the bus. Its `id:` line
 * has 0, which would mean no such line here. */
#define HW_RESUME_FROM_START G_MAXUINT64

/* All constructors are (transfer full). @resume_id stands on the `id:` line; 0: no such line.
 * @epoch: (nullable): that of the bus, which begins with HW_EPOCH_SHORT characters for the position
 * on that line (decision 86). NULL: a frame of `/session/`, with a bare id and an `event:` line. */
HwFrame *hw_frame_new (const HwEvent *event, guint64 resume_id, const char *epoch);
/* The frame of @event on a routed stream: its own id is the member `seq`, and @resume_id is `id`.
 * @shared: made of the same event, which has an id. */
HwFrame *hw_frame_new_headed (HwFrame *shared,
                              const HwEvent *event,
                              guint64 resume_id,
                              const char *epoch);
/* Like @shared, the frame of @event, but with @epoch in its position. The data is not copied. */
HwFrame *hw_frame_new_with_epoch (HwFrame *shared, const HwEvent *event, const char *epoch);
/* @head, in which the value of `data:` begins at @line_offset, then the rest of @shared, and the
 * `id:` line of @resume_id. @epoch: (nullable): NULL: the frame ends as @shared does. */
HwFrame *hw_frame_new_sharing (HwFrame *shared,
                               const char *head,
                               gsize head_length,
                               gsize line_offset,
                               guint64 resume_id,
                               const char *epoch);
/* A chunk around @text, such as `retry:` or the heartbeat. */
HwFrame *hw_frame_new_text (const char *text, gsize length);
/* Bytes without a chunk: the header block, and the final chunk itself. */
HwFrame *hw_frame_new_raw (const char *bytes, gsize length);
void hw_frame_free (HwFrame *self);

#define HW_FRAME_ID_LINE_MAX (sizeof "id: @\n" + HW_DIGITS_MAX + HW_EPOCH_MAX)

/* Writes the `id:` line, if @resume_id has one, and returns its length.
 * @line: HW_FRAME_ID_LINE_MAX bytes. @epoch: (nullable). */
gsize hw_frame_write_id_line (char *line, guint64 resume_id, const char *epoch);

/* Appends @event as a stream would show it, for a response that lists events. */
void hw_frame_append_envelope (GString *json, const HwEvent *event);

static inline HwFrame *
hw_frame_ref (HwFrame *self)
{
  self->ref++;
  return self;
}

static inline void
hw_frame_unref (HwFrame *self)
{
  if (--self->ref == 0)
    hw_frame_free (self);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwFrame, hw_frame_unref)

/* --- Formats -------------------------------------------------------------------------------- */

/* Bytes at the front that @format leaves out. */
static inline gsize
hw_frame_get_offset (const HwFrame *self, HwStreamFormat format)
{
  if (hw_stream_format_is_chunked (format))
    return 0;
  return format != HW_STREAM_FORMAT_NDJSON ? self->body_offset : self->line_offset;
}

/* Bytes at the end that @format leaves out. NDJSON ends with the line feed of the data. */
static inline gsize
hw_frame_get_tail (const HwFrame *self, HwStreamFormat format)
{
  gsize after = self->length - self->body_offset - self->body_length;

  if (hw_stream_format_is_chunked (format))
    return 0;
  return format != HW_STREAM_FORMAT_NDJSON ? after : after + 1 + self->id_length;
}

/* Precondition for NDJSON: the frame holds an event. */
static inline gsize
hw_frame_get_length (const HwFrame *self, HwStreamFormat format)
{
  return self->length - hw_frame_get_offset (self, format) - hw_frame_get_tail (self, format);
}

#define HW_FRAME_PIECES 3

/* @pieces: (out caller-allocates): room for HW_FRAME_PIECES; borrowed from the frame. Returns how
 * many there are. */
static inline guint
hw_frame_get_pieces (const HwFrame *self, HwStreamFormat format, struct iovec *pieces)
{
  const char *start = self->bytes + hw_frame_get_offset (self, format);
  gsize length = hw_frame_get_length (self, format);
  gsize tail = hw_frame_get_tail (self, format);
  char *rest;
  gsize head, trailer;

  if (self->rest == NULL)
    {
      pieces[0] = (struct iovec) { (char *) start, length };
      return 1;
    }
  rest = self->rest->bytes + self->rest_offset;
  head = length + tail - self->rest_length - self->trailer_length;
  pieces[0] = (struct iovec) { (char *) start, head };
  if (self->trailer_length <= tail)
    {
      pieces[1] = (struct iovec) { rest, length - head };
      return 2;
    }
  trailer = self->trailer_length - tail;
  pieces[1] = (struct iovec) { rest, self->rest_length };
  pieces[2] = (struct iovec) { (char *) start + head, trailer };
  return 3;
}

/* --- Cache ---------------------------------------------------------------------------------- */

/**
 * HwFrameCache:
 *
 * The frames of recent events, because most readers need the same ones. The address of an event
 * selects its slot, and the slot keeps the event alive. Slots and bytes are bounded. A cache holds
 * one kind of frames: ordinary ones, those of `/session/`, or those of `format=data`.
 *
 * A frame that is larger than the cache stays only until the next one is added. The cache also
 * knows each large frame while any reader holds it, so that stalled readers share one copy.
 */
typedef struct _HwFrameCache HwFrameCache;

HwFrameCache *hw_frame_cache_new (void);
void hw_frame_cache_free (HwFrameCache *self);

/* As hw_frame_new(). Readers share the frame if @resume_id is the id of @event. (transfer full) */
HwFrame *hw_frame_cache_get (HwFrameCache *self,
                             HwEvent *event,
                             guint64 resume_id,
                             const char *epoch);
/* As hw_frame_new_headed(), for an event that has an id. (transfer full) */
HwFrame *hw_frame_cache_get_headed (HwFrameCache *self,
                                    HwEvent *event,
                                    guint64 resume_id,
                                    const char *epoch);

/* For frames that the caller builds. (transfer full) (nullable) */
HwFrame *hw_frame_cache_find (HwFrameCache *self, const HwEvent *event, const char *epoch);
/* Takes over @frame. Returns: (transfer full): it, or an equal one. */
HwFrame *hw_frame_cache_add (HwFrameCache *self, HwEvent *event, const char *epoch, HwFrame *frame);

/* Drops all frames and events. */
void hw_frame_cache_clear (HwFrameCache *self);
guint64 hw_frame_cache_get_built (const HwFrameCache *self);

G_END_DECLS
