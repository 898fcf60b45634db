/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"

#include <headway.h>

G_BEGIN_DECLS

/* Splits, checks and converts the text and JSON that `headway pub` reads from standard input. */

/* Where in a line the previous piece of the input ended. */
typedef enum
{
  HW_CLI_AT_LINE_START,
  HW_CLI_IN_LINE,
  HW_CLI_AFTER_CR,
} HwCliLinePlace;

/* Turns each CR that ends some text into an LF, without waiting for the next byte. CRLF stays one
 * line end, and a CR at the start of a line is dropped. Returns: the new length of @piece. */
gsize hw_cli_input_split_at_cr (HwCliLinePlace *place, char *piece, gsize length);
/* Whether the input has a CR that is not part of a CRLF, as far as @piece shows. @length: at least
 * 1. */
gboolean hw_cli_input_has_bare_cr (HwCliLinePlace *place, const char *piece, gsize length);

/**
 * hw_cli_input_check_json:
 * @line: the number of the first line of @text, for the message
 * @is_envelope: @text is a whole event, so its data is one level deeper
 *
 * Returns: FALSE with HW_CLI_ERROR_DATA, whose message has the line and the column
 */
gboolean hw_cli_input_check_json (HwSlice text, guint64 line, gboolean is_envelope, GError **error);

/**
 * HwCliJsonJoiner:
 * @text: the value, once it is complete
 * @first_line: the line in which the value starts
 * @n_lines: the lines of an incomplete value, or 0 between values
 *
 * Assembles JSON values from lines, so that pretty-printed objects and arrays can be published.
 */
typedef struct
{
  GString *text; /* borrowed, outlives self */
  gboolean is_envelope;
  guint64 first_line;
  guint64 n_lines;
  gint64 depth;
} HwCliJsonJoiner;

/* Adds @line, whose line number is @number. The value is complete if `n_lines` is 0 afterwards. */
gboolean hw_cli_json_joiner_add (HwCliJsonJoiner *self,
                                 HwSlice line,
                                 guint64 number,
                                 GError **error);
/* Fails if the input ended inside a value. */
gboolean hw_cli_json_joiner_finish (HwCliJsonJoiner *self, GError **error);

/* Like headway_event_new_from_json(), but accepts events that were read from a bus: only headwayd
 * may assign a reserved principal, so such a principal moves to `_meta.copiedFrom`. */
HeadwayEvent *hw_cli_input_parse_event (const char *json, HeadwayEvent *defaults, GError **error);

/* Gives the retained @event the lifetime that headwayd noted in its `_meta` when it was first
 * published. Returns: FALSE if there is none, or if @event has a lifetime of its own. */
gboolean hw_cli_input_copy_lifetime (HeadwayEvent *event);

/* Whether @json is a notice that `sub --json` printed, which cannot be published. Reports it on
 * standard error if it is a gap, because the copy then lacks events. */
gboolean hw_cli_input_skip_notice (const char *json);

G_END_DECLS
