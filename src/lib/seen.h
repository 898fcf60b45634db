/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwSeen:
 *
 * A bounded set of ids. A full set forgets the smallest id. After a break that event may be given
 * twice, but none is lost.
 */
typedef struct _HwSeen HwSeen;

HwSeen *hw_seen_new (guint limit);
void hw_seen_free (HwSeen *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSeen, hw_seen_free)

void hw_seen_clear (HwSeen *self);
gboolean hw_seen_contains (HwSeen *self, guint64 id);
void hw_seen_add (HwSeen *self, guint64 id);
/* Forgets @id and all ids below it. */
void hw_seen_forget_up_to (HwSeen *self, guint64 id);

G_END_DECLS
