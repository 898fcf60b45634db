/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/log/log.h"

G_BEGIN_DECLS

/* A set of event ids, as inclusive ranges that neither overlap nor touch. The store collects in it
 * the held events that jobs have released, until it deletes them. Free it with g_tree_unref(). */
typedef GTree HwRanges;

HwRanges *hw_ranges_new (void);
void hw_ranges_add (HwRanges *self, HwIdRange range);
/* Returns: the lowest id; G_MAXUINT64 if there is none. */
guint64 hw_ranges_get_first (HwRanges *self);
/* Removes up to @n of the lowest ranges and appends them to @taken, an array of HwIdRange. Only ids
 * below @before_id are taken, so the last range may be split. */
void hw_ranges_take (HwRanges *self, guint64 before_id, guint n, GArray *taken);

G_END_DECLS
