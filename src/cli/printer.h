/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* How events are printed. With neither @json nor @data, they are lines for people. */
typedef struct
{
  gboolean json;
  gboolean data;
  gboolean colour;
  gboolean dates;       /* show the date of events that are not from today */
  gboolean is_terminal; /* escape control characters in @data too */
} HwCliFormat;

/* The options `--json` and `--data`, which write into @format. */
#define HW_CLI_FORMAT_ENTRIES(format)                                                              \
  hw_cli_printer_get_json_entry (format), hw_cli_printer_get_data_entry (format)
GOptionEntry hw_cli_printer_get_json_entry (HwCliFormat *format);
GOptionEntry hw_cli_printer_get_data_entry (HwCliFormat *format);
/* Fails with HW_CLI_ERROR_USAGE if both were given. */
gboolean hw_cli_printer_check_format (const HwCliFormat *format, GError **error);

/* Appends @event and a newline. A line for people has the id, time, topic, type in brackets where
 * it tells more than the topic, principal and data. Text from outside cannot control the terminal.
 */
void hw_cli_printer_append (GString *out, HeadwayEvent *event, const HwCliFormat *format);
/* Appends the JSON text @data in the format of `--data`. */
void hw_cli_printer_append_data (GString *out, const char *data, gboolean is_terminal);
/* Appends the JSON envelope as one line. */
void hw_cli_printer_append_json (GString *out, HeadwayEvent *event);
/* Describes a synthetic event in one sentence, which may hold bytes from outside. Returns
 * (nullable): NULL where people need no word of it. */
char *hw_cli_printer_describe_notice (HeadwayEvent *event);
/* Does the same for the data of a gap. */
char *hw_cli_printer_describe_gap (const char *data);

G_END_DECLS
