/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The ids from `first_id` up to and including `last_id`. */
typedef struct
{
  guint64 first_id;
  guint64 last_id;
} HwIdRange;

/**
 * HwIdSet:
 *
 * A set of event ids, kept as a tree of ranges that neither overlap nor touch. Adding, finding and
 * removing a range take logarithmic time, in whatever order the ids come.
 */
typedef struct _HwIdSet HwIdSet;

/* A set that would have more than @max_ranges forgets its lowest range. */
HwIdSet *hw_id_set_new (guint max_ranges);
void hw_id_set_free (HwIdSet *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwIdSet, hw_id_set_free)

void hw_id_set_add (HwIdSet *self, HwIdRange range);
/* Removes @id and all ids below it. */
void hw_id_set_remove_up_to (HwIdSet *self, guint64 id);

gboolean hw_id_set_contains (const HwIdSet *self, guint64 id);
/* Returns: (nullable): the lowest range that does not end below @id, valid until the set changes.
 */
const HwIdRange *hw_id_set_find (const HwIdSet *self, guint64 id);

G_END_DECLS
