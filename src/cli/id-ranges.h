/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_CLI_ID_RANGES_MAX 1024

/**
 * HwCliIdRanges:
 *
 * The ids that `log --fair` has printed ahead of its position, which its cursor file keeps for the
 * next run. A full set forgets its lowest range, so those events may be printed twice.
 */
typedef struct _HwCliIdRanges HwCliIdRanges;

HwCliIdRanges *hw_cli_id_ranges_new (void);
void hw_cli_id_ranges_free (HwCliIdRanges *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliIdRanges, hw_cli_id_ranges_free)

/* Returns: FALSE if the set has @id already. */
gboolean hw_cli_id_ranges_add (HwCliIdRanges *self, guint64 id);
/* Forgets the ranges that end at or below @id. */
void hw_cli_id_ranges_forget_up_to (HwCliIdRanges *self, guint64 id);

/* Appends a line break and FIRST-LAST for each range. */
void hw_cli_id_ranges_print (const HwCliIdRanges *self, GString *text);
/* Returns: FALSE unless @line is such a range, and lies above all others. */
gboolean hw_cli_id_ranges_parse_line (HwCliIdRanges *self, const char *line);

G_END_DECLS
