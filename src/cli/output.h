/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwCliOutput:
 *
 * A descriptor that events are written to, and a buffer in front of it.
 */
typedef struct _HwCliOutput HwCliOutput;

/* @error_number: 0 when all is written, else the errno. */
typedef void (*HwCliOutputFunc) (int error_number, gpointer user_data);

/* @fd: outlives the output. */
HwCliOutput *hw_cli_output_new (int fd);
void hw_cli_output_free (HwCliOutput *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliOutput, hw_cli_output_free)

/* Whether it is a terminal, and $NO_COLOR is not set. */
gboolean hw_cli_output_has_colour (HwCliOutput *self);

/* Text to append to. The buffer must not change between a flush and its answer. */
GString *hw_cli_output_get_buffer (HwCliOutput *self);
/* Writes the buffer as fast as the other side reads. Calls @func once, perhaps before it returns.
 */
void hw_cli_output_flush (HwCliOutput *self, HwCliOutputFunc func, gpointer user_data);
/* Returns the bytes that were written to a pipe but not yet read from it; 0 for other files. */
gsize hw_cli_output_count_unread (HwCliOutput *self);
/* Blocks until a pipe is empty. Returns FALSE if its reader exits before that. */
gboolean hw_cli_output_drain (HwCliOutput *self);
/* Lets a pipe hold one page, which its reader empties before more is written. */
void hw_cli_output_shorten (HwCliOutput *self);
/* Calls @func with EPIPE when the reader of a pipe leaves, even while there is nothing to write. */
void hw_cli_output_watch_reader (HwCliOutput *self, HwCliOutputFunc func, gpointer user_data);

G_END_DECLS
