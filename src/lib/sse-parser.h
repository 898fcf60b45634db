/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Bytes of one unfinished frame, the same limit as in other clients. */
#define HW_SSE_FRAME_MAX (16 * 1024 * 1024)

/* An event of the stream. The parser owns the texts, which live during the call. */
typedef struct
{
  const char *event; /* "message" where none was named */
  const char *data;  /* NUL-terminated, may hold NULs itself */
  gsize length;      /* bytes of data */
  const char *id;    /* nullable: this frame has none */
} HwSseFrame;

typedef void (*HwSseFunc) (const HwSseFrame *frame, gpointer user_data);

/**
 * HwSseParser:
 *
 * A parser of server-sent events, which takes the stream in pieces of any size.
 */
typedef struct _HwSseParser HwSseParser;

HwSseParser *hw_sse_parser_new (HwSseFunc func, gpointer user_data);
void hw_sse_parser_free (HwSseParser *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSseParser, hw_sse_parser_free)

/* Calls the function for each frame that is complete. Returns FALSE with HEADWAY_ERROR_FAILED after
 * a frame over HW_SSE_FRAME_MAX; the parser is useless then. */
gboolean hw_sse_parser_feed (HwSseParser *self, const char *bytes, gsize length, GError **error);

/* The last `retry:` field; -1 if there was none. */
gint64 hw_sse_parser_get_retry_ms (HwSseParser *self);
/* Comments so far. Heartbeats are comments. */
guint64 hw_sse_parser_get_n_comments (HwSseParser *self);

G_END_DECLS
