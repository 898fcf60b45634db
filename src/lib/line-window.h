/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwLineWindow:
 *
 * The window holds the lines without an answer as one text. Lines that are sent come first, then
 * one that is sent in part, then those that wait. After a break of the connection all of them wait
 * again.
 */
typedef struct _HwLineWindow HwLineWindow;

HwLineWindow *hw_line_window_new (void);
void hw_line_window_free (HwLineWindow *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLineWindow, hw_line_window_free)

/* Whether to read more lines. The window always takes one more. */
gboolean hw_line_window_has_room (HwLineWindow *self);
/* Returns (transfer none) the text to append a line to, without its LF; then call _end(). */
GString *hw_line_window_begin (HwLineWindow *self);
void hw_line_window_end (HwLineWindow *self, guint64 number);

const char *hw_line_window_get_unsent (HwLineWindow *self, gsize *length);
void hw_line_window_add_sent (HwLineWindow *self, gsize length);
/* Takes out the first line, which is answered. Returns FALSE if none was sent. */
gboolean hw_line_window_pop (HwLineWindow *self);
/* Makes all lines wait again. */
void hw_line_window_rewind (HwLineWindow *self);

guint hw_line_window_get_n_lines (HwLineWindow *self);
/* Lines that are sent as a whole. */
guint hw_line_window_get_n_sent (HwLineWindow *self);
/* Number of the first line, 0 if there is none. */
guint64 hw_line_window_get_number (HwLineWindow *self);

G_END_DECLS
