/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* Appends one line: id, time, topic, type in brackets where it tells more than the topic,
 * principal, data. Text from outside cannot control the terminal. */
void hw_cli_printer_append_event (GString *out, HeadwayEvent *event, gboolean colour);
/* Appends the JSON envelope as one line. */
void hw_cli_printer_append_json (GString *out, HeadwayEvent *event);
/* Describes a synthetic event in one sentence, which may hold bytes from outside. Returns
 * (nullable): NULL where people need no word of it. */
char *hw_cli_printer_describe_notice (HeadwayEvent *event);

G_END_DECLS
