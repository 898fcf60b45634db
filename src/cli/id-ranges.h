/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_CLI_ID_RANGES_MAX 1024

/**
 * HwCliIdRanges:
 *
 * The ids that `log --fair` has printed ahead of its position. Fair delivery is not in the order of
 * ids, and the position stays below the oldest event that is still to come. The cursor file keeps
 * this set, so that the next run can skip these events. A full set forgets its lowest range, whose
 * events may then be printed twice.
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
/* Adds the range in @line. Returns: FALSE unless @line has the form FIRST-LAST, and lies above all
 * ranges of the set. */
gboolean hw_cli_id_ranges_parse_line (HwCliIdRanges *self, const char *line);

G_END_DECLS
