/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The envelopes of a row travel and rest as one frame of Zstandard, unless they are very short or
 * very long. Only the main loop may call these functions.
 *
 * All machines share one database server, which sends every byte to its standby and to each
 * machine. The price is that SQL cannot search the envelopes. */

/* Appends @lines to @stored, as the database keeps them. Returns: the number of bytes appended. */
gsize hw_lines_compress (const GString *lines, GString *stored);

/* Returns: (transfer full): the lines. The caller tells damage by the checksum of the row. */
GString *hw_lines_decompress (const char *stored, gsize length);
/* Must succeed once before hw_lines_decompress(), which then cannot mistake a lack of memory for
 * damage. */
gboolean hw_lines_prepare (void);

G_END_DECLS
