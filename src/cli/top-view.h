/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * hw_cli_top_view_create_lines:
 * @reports: (element-type utf8): the data of one round of the bus `headway`, the totals last
 * @width: columns; no line is longer
 * @height: most lines; 0 for as many as there are
 * @colour: whether to use bold and red
 *
 * Returns: (transfer full) (element-type utf8): the lines of the screen. Their only control
 *   characters are those of colours.
 */
GPtrArray *hw_cli_top_view_create_lines (const GPtrArray *reports,
                                         guint width,
                                         guint height,
                                         gboolean colour);

/* Returns: (transfer full) (element-type utf8): a message for each awaited bus in @totals. */
GPtrArray *hw_cli_top_view_describe_awaited (const char *totals);

/* Adds one line of text from anywhere. */
void hw_cli_top_view_add_note (GPtrArray *lines, const char *note, guint width);

/* Appends @text, which is harmless UTF-8, in exactly @width columns. A text that is too long is cut
 * and ends in "~". */
void hw_cli_top_view_append_fitted (GString *line,
                                    const char *text,
                                    guint width,
                                    gboolean to_the_right);

G_END_DECLS
