/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Text in the columns of a table. Widths are in the cells of a terminal. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

guint hw_cli_measure (const char *text);
/* Appends @text, cut to @limit and padded to @width. */
void hw_cli_append_cell (GString *line, const char *text, guint width, guint limit);

/* Returns: (transfer full): the longest run of whole words with which more than half of the
 * different @texts begin. It is empty if they do not differ. */
char *hw_cli_find_common_start (GPtrArray *texts);
/* Returns: (transfer full): @text with an ellipsis in place of the @n_cells that follow its first
 * @n_kept. */
char *hw_cli_elide (const char *text, guint n_kept, guint n_cells);

G_END_DECLS
