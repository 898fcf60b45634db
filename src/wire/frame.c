/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/frame.h"

#include <string.h>

/* Bytes for the size of a chunk in hexadecimal digits and CR LF. */
#define CHUNK_HEAD_MAX 20
#define CHUNK_TAIL     "\r\n"

/* Bytes for a member of the envelope with an id, and its NUL. */
#define ID_MAX (HW_DIGITS_MAX + 8)

/* The blank line of a frame and the end of its chunk. */
#define FRAME_END "\n" CHUNK_TAIL

/* Bytes for an `id:` line, an `event:` line, and the beginning of an envelope with two ids. */
#define HEAD_MAX (HW_TYPE_MAX + 128)

/* The stored envelope does not say whether its event is retained, so frames add this member. */
#define RETAIN_MARK ",\"retain\":true"

/* Returns: the number of bytes. @to: CHUNK_HEAD_MAX bytes. printf() is too slow for each frame. */
static gsize
write_chunk_head (char *to, gsize size)
{
  gsize n_digits = (g_bit_storage (size) + 3) / 4;

  for (gsize i = n_digits; i > 0; i--, size /= 16)
    to[i - 1] = "0123456789abcdef"[size % 16];
  memcpy (to + n_digits, "\r\n", 2);
  return n_digits + 2;
}

/* The caller fills in @body_length bytes at bytes + body_offset. */
static HwFrame *
frame_alloc (gsize body_length)
{
  char head[CHUNK_HEAD_MAX];
  gsize head_length = write_chunk_head (head, body_length);
  gsize length = head_length + body_length + strlen (CHUNK_TAIL);
  HwFrame *self = g_malloc (sizeof *self + length);

  *self =
    (HwFrame){ .ref = 1, .length = length, .body_offset = head_length, .body_length = body_length };
  memcpy (self->bytes, head, head_length);
  memcpy (self->bytes + head_length + body_length, CHUNK_TAIL, strlen (CHUNK_TAIL));
  return self;
}

static char *
write_bytes (char *to, const char *bytes, gsize length)
{
  memcpy (to, bytes, length);
  return to + length;
}

static guint64
get_place (guint64 resume_id)
{
  return resume_id != HW_RESUME_FROM_START ? resume_id : 0;
}

static inline char *
write_number (char *to, const char *prefix, guint64 number)
{
  char digits[HW_DIGITS_MAX];
  char *first = hw_digits_write_before (digits + sizeof digits, number);

  to = write_bytes (to, prefix, strlen (prefix));
  return write_bytes (to, first, (gsize) (digits + sizeof digits - first));
}

gsize
hw_frame_write_id_line (char *line, guint64 resume_id, const char *epoch)
{
  char *to;

  if (resume_id == 0)
    return 0;
  to = write_number (line, "id: ", get_place (resume_id));
  if (epoch != NULL)
    {
      gsize length = strnlen (epoch, HW_EPOCH_SHORT);

      if (G_UNLIKELY (epoch[length] == HW_EPOCH_START_MARK))
        length = strlen (epoch);
      *to++ = '@';
      to = write_bytes (to, epoch, length);
    }
  *to++ = '\n';
  return (gsize) (to - line);
}

/* Writes all that stands before the envelope, and returns the byte behind it.
 * @to: HEAD_MAX bytes. */
static inline char *
write_head (char *to, const HwEvent *event, guint64 resume_id, const char *epoch)
{
  if (epoch == NULL)
    {
      const char *type = hw_event_get_type (event);

      to += hw_frame_write_id_line (to, resume_id, NULL);
      to = write_bytes (to, "event: ", 7);
      to = write_bytes (to, type, strlen (type));
      *to++ = '\n';
    }
  return write_bytes (to, "data: ", 6);
}

HwFrame *
hw_frame_new (const HwEvent *event, guint64 resume_id, const char *epoch)
{
  char head[HEAD_MAX], id_line[HW_FRAME_ID_LINE_MAX];
  gsize head_length = (gsize) (write_head (head, event, resume_id, epoch) - head);
  gsize id_length = epoch != NULL ? hw_frame_write_id_line (id_line, resume_id, epoch) : 0;
  gsize envelope_length = hw_event_get_size (event);
  char front[ID_MAX + 8]; /* a synthetic event has no id, but says from where to resume */
  gsize front_length = 0;
  gsize mark_length = epoch != NULL && hw_event_is_retained (event) ? strlen (RETAIN_MARK) : 0;
  HwFrame *self;
  char *to;

  if (resume_id > 0 && event->id == 0)
    front_length = (gsize) g_snprintf (front, sizeof front, "{\"resumeId\":%" G_GUINT64_FORMAT,
                                       get_place (resume_id));
  self = frame_alloc (head_length + front_length + envelope_length + mark_length + id_length + 2);
  to = write_bytes (self->bytes + self->body_offset, head, head_length);
  self->is_last = hw_event_ignores_filters (event) && !hw_event_is_synthetic (event);
  self->line_offset = (guint) (to - self->bytes);
  self->id_length = (guint) id_length;
  to = write_bytes (to, front, front_length);
  hw_event_write_envelope (event, to);
  if (front_length > 0)
    *to = ',';
  /* The envelope begins with `{"id":1,`. */
  if (event->id > 0)
    self->rest_offset =
      self->line_offset + (gsize) ((const char *) memchr (to, ',', envelope_length) - to);
  else
    self->rest_offset = self->body_offset;
  to += envelope_length;
  if (mark_length > 0)
    to = write_bytes (to - 1, RETAIN_MARK "}", mark_length + 1);
  *to++ = '\n';
  to = write_bytes (to, id_line, id_length);
  *to = '\n';
  return self;
}

HwFrame *
hw_frame_new_sharing (HwFrame *shared,
                      const char *head,
                      gsize head_length,
                      gsize line_offset,
                      guint64 resume_id,
                      const char *epoch)
{
  char trailer[HW_FRAME_ID_LINE_MAX + sizeof FRAME_END];
  gsize rest_length = shared->length - shared->rest_offset;
  gsize id_length = shared->id_length;
  gsize trailer_length = 0, body_length;
  HwFrame *self;
  char *to;

  if (epoch != NULL)
    {
      id_length = hw_frame_write_id_line (trailer, resume_id, epoch);
      write_bytes (trailer + id_length, FRAME_END, strlen (FRAME_END));
      trailer_length = id_length + strlen (FRAME_END);
      rest_length -= shared->id_length + strlen (FRAME_END);
    }
  body_length = head_length + rest_length + trailer_length - strlen (CHUNK_TAIL);
  self = g_malloc (sizeof *self + CHUNK_HEAD_MAX + head_length + trailer_length);
  *self = (HwFrame){ .ref = 1,
                     .is_last = shared->is_last,
                     .body_length = body_length,
                     .id_length = (guint) id_length,
                     .rest = hw_frame_ref (shared),
                     .rest_offset = shared->rest_offset,
                     .rest_length = rest_length,
                     .trailer_length = trailer_length };
  self->body_offset = write_chunk_head (self->bytes, body_length);
  self->length = self->body_offset + body_length + strlen (CHUNK_TAIL);
  self->line_offset = (guint) (self->body_offset + line_offset);
  to = write_bytes (self->bytes + self->body_offset, head, head_length);
  if (trailer_length > 0)
    write_bytes (to, trailer, trailer_length);
  return self;
}

HwFrame *
hw_frame_new_headed (HwFrame *shared, const HwEvent *event, guint64 resume_id, const char *epoch)
{
  char head[HEAD_MAX];
  char *to = write_head (head, event, resume_id, epoch);
  gsize line_offset = (gsize) (to - head);

  *to++ = '{';
  if (get_place (resume_id) > 0)
    {
      to = write_number (to, "\"id\":", resume_id);
      *to++ = ',';
    }
  to = write_number (to, "\"seq\":", event->id);
  return hw_frame_new_sharing (shared, head, (gsize) (to - head), line_offset, resume_id, epoch);
}

/* As hw_frame_new(), for an event that has an id, with most bytes in @shared. */
static HwFrame *
frame_new_at (HwFrame *shared, const HwEvent *event, guint64 resume_id, const char *epoch)
{
  char head[HEAD_MAX];
  char *to = write_head (head, event, resume_id, epoch);
  gsize line_offset = (gsize) (to - head);

  to = write_number (to, "{\"id\":", event->id);
  return hw_frame_new_sharing (shared, head, (gsize) (to - head), line_offset, resume_id, epoch);
}

HwFrame *
hw_frame_new_with_epoch (HwFrame *shared, const HwEvent *event, const char *epoch)
{
  return frame_new_at (shared, event, event->id, epoch);
}

HwFrame *
hw_frame_new_text (const char *text, gsize length)
{
  HwFrame *self = frame_alloc (length);

  memcpy (self->bytes + self->body_offset, text, length);
  return self;
}

HwFrame *
hw_frame_new_raw (const char *bytes, gsize length)
{
  HwFrame *self = g_malloc (sizeof *self + length);

  *self = (HwFrame){ .ref = 1, .length = length, .body_length = length };
  memcpy (self->bytes, bytes, length);
  return self;
}

void
hw_frame_append_envelope (GString *json, const HwEvent *event)
{
  gsize start;

  /* The opening brace is written with the id, which a scheduled event does not have yet. */
  if (event->id == 0)
    g_string_append_c (json, '{');
  start = json->len;
  g_string_set_size (json, start + hw_event_get_size (event));
  hw_event_write_envelope (event, json->str + start);
  if (event->id == 0)
    g_string_erase (json, (gssize) start, 1);
  if (hw_event_is_retained (event))
    g_string_insert (json, (gssize) json->len - 1, RETAIN_MARK);
}

struct _HwFrameEntry
{
  GHashTable *table; /* owned */
  char *key;         /* borrowed from it */
  guintptr address;  /* of the event, which may be gone */
};

void
hw_frame_free (HwFrame *self)
{
  if (G_UNLIKELY (self->entry != NULL))
    {
      g_hash_table_remove (self->entry->table, self->entry->key);
      g_hash_table_unref (self->entry->table);
      g_free (self->entry);
    }
  g_clear_pointer (&self->rest, hw_frame_unref);
  g_free (self);
}

/* --- Cache ---------------------------------------------------------------------------------- */

#define SLOTS 1024

/* Bytes that the cache may hold. Writers reference the frames that they still have to send. So an
 * emptied cache costs at most a second building of some frames. */
#define BYTES_MAX (2 * 1024 * 1024)

typedef struct
{
  HwEvent *event;  /* owned, nullable */
  HwFrame *frame;  /* owned, nullable */
  HwFrame *headed; /* owned, nullable: resumes from the id of `event` */
} Slot;

struct _HwFrameCache
{
  Slot slots[SLOTS];
  Slot *last; /* borrowed, nullable: of the last hit, because all readers get an event in a row */
  gsize bytes;
  guint64 built;
  GHashTable *large; /* owned: see dup_large_key() → HwFrame (weak) */
};

HwFrameCache *
hw_frame_cache_new (void)
{
  HwFrameCache *self = g_new0 (HwFrameCache, 1);

  self->large = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  return self;
}

void
hw_frame_cache_free (HwFrameCache *self)
{
  hw_frame_cache_clear (self);
  g_hash_table_unref (self->large);
  g_free (self);
}

static void
slot_clear (HwFrameCache *self, Slot *slot)
{
  if (slot->event == NULL)
    return;

  self->bytes -= slot->frame->length;
  g_clear_pointer (&slot->event, hw_event_unref);
  g_clear_pointer (&slot->headed, hw_frame_unref);
  g_clear_pointer (&slot->frame, hw_frame_unref);
}

void
hw_frame_cache_clear (HwFrameCache *self)
{
  for (guint i = 0; i < SLOTS && self->bytes > 0; i++)
    slot_clear (self, &self->slots[i]);
  self->last = NULL;
}

guint64
hw_frame_cache_get_built (const HwFrameCache *self)
{
  return self->built;
}

/* Consecutive events get consecutive slots, so they push each other out oldest first. The principal
 * keeps most buses apart that have reached the same ids. */
static guint
hash_event (const HwEvent *event)
{
  return (guint) (event->id + (gsize) event->principal / 16) % SLOTS;
}

static inline void
slot_fill (HwFrameCache *self, Slot *slot, HwEvent *event, HwFrame *frame)
{
  slot->event = hw_event_ref (event);
  slot->frame = hw_frame_ref (frame);
  self->bytes += frame->length;
  self->last = slot;
}

static inline void
make_room (HwFrameCache *self, Slot *slot, const HwFrame *frame)
{
  slot_clear (self, slot);
  if (self->bytes + frame->length > BYTES_MAX)
    hw_frame_cache_clear (self);
}

/* Equal for all copies of a stored event. @epoch: (nullable). */
static char *
dup_large_key (const HwEvent *event, const char *epoch)
{
  return g_strdup_printf ("%" G_GUINT64_FORMAT "@%s %" G_GINT64_FORMAT, event->id,
                          epoch != NULL ? epoch : "", hw_event_get_timestamp (event));
}

HwFrame *
hw_frame_cache_find (HwFrameCache *self, const HwEvent *event, const char *epoch)
{
  Slot *slot = &self->slots[hash_event (event)];
  g_autofree char *key = NULL;
  HwFrame *frame;

  if (slot->event == event)
    return hw_frame_ref (slot->frame);
  if (!hw_event_is_large (event))
    return NULL;
  key = dup_large_key (event, epoch);
  frame = g_hash_table_lookup (self->large, key);
  return frame != NULL && frame->entry->address == (guintptr) event ? hw_frame_ref (frame) : NULL;
}

/* Takes over @frame, and returns it or an equal one that a reader holds. Events of two buses can
 * have the same key, so the bytes decide. */
G_NO_INLINE static HwFrame *
share_large (HwFrameCache *self, const HwEvent *event, const char *epoch, HwFrame *frame)
{
  g_autofree char *key = dup_large_key (event, epoch);
  HwFrame *held = g_hash_table_lookup (self->large, key);

  if (held == NULL)
    {
      frame->entry = g_new (HwFrameEntry, 1);
      *frame->entry = (HwFrameEntry){ g_hash_table_ref (self->large), key, (guintptr) event };
      g_hash_table_insert (self->large, g_steal_pointer (&key), frame);
      return frame;
    }
  if (held->length != frame->length || memcmp (held->bytes, frame->bytes, frame->length) != 0)
    return frame;
  hw_frame_unref (frame);
  return hw_frame_ref (held);
}

static inline HwFrame *
add (HwFrameCache *self, Slot *slot, HwEvent *event, const char *epoch, HwFrame *frame)
{
  if (G_UNLIKELY (hw_event_is_large (event)))
    frame = share_large (self, event, epoch, frame);
  self->built++;
  make_room (self, slot, frame);
  slot_fill (self, slot, event, frame);
  return frame;
}

HwFrame *
hw_frame_cache_add (HwFrameCache *self, HwEvent *event, const char *epoch, HwFrame *frame)
{
  return add (self, &self->slots[hash_event (event)], event, epoch, frame);
}

/* The frame that resumes from the id of @event. (transfer full) */
static inline HwFrame *
get_shared (HwFrameCache *self, HwEvent *event, const char *epoch)
{
  Slot *slot = &self->slots[hash_event (event)];

  if (slot->event != event)
    return add (self, slot, event, epoch, hw_frame_new (event, event->id, epoch));
  self->last = slot;
  return hw_frame_ref (slot->frame);
}

/* Not inline, because the fast path below then has no registers to push. */
G_NO_INLINE static HwFrame *
look_up (HwFrameCache *self, HwEvent *event, guint64 resume_id, const char *epoch)
{
  g_autoptr (HwFrame) shared = NULL;

  /* Notices and resumed streams concern one reader each, but readers share a large snapshot. */
  if (hw_event_is_large (event) ? event->id == 0 && resume_id > 0
                                : event->id == 0 || resume_id != event->id)
    return hw_frame_new (event, resume_id, epoch);

  shared = get_shared (self, event, epoch);
  if (resume_id == event->id)
    return g_steal_pointer (&shared);
  return frame_new_at (shared, event, resume_id, epoch);
}

HwFrame *
hw_frame_cache_get (HwFrameCache *self, HwEvent *event, guint64 resume_id, const char *epoch)
{
  Slot *slot = self->last;

  if (G_LIKELY (slot != NULL && slot->event == event && resume_id == event->id))
    return hw_frame_ref (slot->frame);
  return look_up (self, event, resume_id, epoch);
}

/* Readers that keep up resume from the event itself, so they share its head. */
HwFrame *
hw_frame_cache_get_headed (HwFrameCache *self, HwEvent *event, guint64 resume_id, const char *epoch)
{
  guint64 id = event->id;
  g_autoptr (HwFrame) shared = hw_frame_cache_get (self, event, id, epoch);
  Slot *slot = self->last;
  HwFrame *frame;

  if (resume_id == id && slot != NULL && slot->event == event && slot->headed != NULL)
    return hw_frame_ref (slot->headed);
  frame = hw_frame_new_headed (shared, event, resume_id, epoch);
  self->built++;
  if (resume_id == id && slot != NULL && slot->event == event)
    slot->headed = hw_frame_ref (frame);
  return frame;
}
