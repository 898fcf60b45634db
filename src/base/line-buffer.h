/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Bytes that a line or a body with one event may have beyond the event itself (decision 13). */
#define HW_LINE_SLACK (64 * 1024)

/* The longest line that a client reads: larger than any event with what surrounds it. */
#define HW_LINE_MAX (16 * 1024 * 1024)

/* An answer of hw_line_buffer_next(). From HW_LINE_BLANK on there is a line. */
typedef enum
{
  HW_LINE_NONE,     /* the next line is incomplete, or there is none */
  HW_LINE_TOO_LONG, /* the buffer drops this line, with the part that is still to come */
  HW_LINE_BLANK,    /* only white space */
  HW_LINE_TEXT,
} HwLineKind;

/**
 * HwLineBuffer:
 * @line: number of the last line that was taken, from 1; blank ones count
 *
 * Cuts a stream of bytes into lines. A line ends with LF. A CR before the LF stays in the line, but
 * does not count towards its limit. Only an incomplete line is ever copied. All zeros is empty.
 */
typedef struct
{
  char *bytes; /* owned, nullable */
  gsize size;  /* of the allocation */
  gsize start; /* of the next line */
  gsize searched;
  gsize end; /* of the bytes that have arrived */
  gsize last_start;
  guint64 line;
  gboolean uses_nul; /* set this if a NUL ends a line, in place of LF */
  gboolean is_complete;
  gboolean is_skipping; /* the rest of a line that is too long */
} HwLineBuffer;

void hw_line_buffer_clear (HwLineBuffer *self);

/**
 * hw_line_buffer_reserve:
 * @room: bytes that are needed, from 1
 * @length: (out): bytes that there are, at least @room
 *
 * Ends the life of the texts of earlier lines.
 *
 * Returns: (transfer none): where new bytes go; hw_line_buffer_commit() then tells how many came
 */
char *hw_line_buffer_reserve (HwLineBuffer *self, gsize room, gsize *length);
void hw_line_buffer_commit (HwLineBuffer *self, gsize length);
void hw_line_buffer_append (HwLineBuffer *self, const char *bytes, gsize length);
/* No more bytes will come, so the rest is a line without its LF. */
void hw_line_buffer_end (HwLineBuffer *self);

/**
 * hw_line_buffer_next:
 * @max: bytes that a line may have, without its LF
 * @text: (out): the line without its LF, not ended by NUL
 * @length: (out): bytes of @text
 *
 * Takes the next line. A line that is too long is reported before its end arrives, and takes no
 * memory from then on.
 */
HwLineKind hw_line_buffer_next (HwLineBuffer *self, gsize max, const char **text, gsize *length);
/* Undoes the last hw_line_buffer_next(), which returned a line. */
void hw_line_buffer_give_back (HwLineBuffer *self);
/* Whether further bytes wait behind the next line. */
gboolean hw_line_buffer_has_several (const HwLineBuffer *self);
/* Frees the memory that no waiting byte needs. */
void hw_line_buffer_trim (HwLineBuffer *self);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwLineBuffer, hw_line_buffer_clear)

G_END_DECLS
