/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Measures, pads and shortens the text in the columns of a table. Widths are counted in the
 * character cells of a terminal. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

guint hw_cli_measure (const char *text);
/* Returns: the end of the longest prefix of @text that is at most @width wide. */
const char *hw_cli_skip_cells (const char *text, guint width);
/* Appends @text, cut to @limit and padded to @width. */
void hw_cli_append_cell (GString *line, const char *text, guint width, guint limit);

/* Returns: (transfer full): the longest prefix of whole words that more than half of the distinct
 * @texts share. It is empty if all texts are equal. */
char *hw_cli_find_common_start (GPtrArray *texts);
/* Returns: (transfer full): @text, in which an ellipsis replaces the @n_cells cells after the first
 * @n_kept cells. */
char *hw_cli_elide (const char *text, guint n_kept, guint n_cells);

G_END_DECLS
