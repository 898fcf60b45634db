/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwLosses:
 *
 * The table of losses records, for each topic, the id of the last event that the bus has dropped
 * from its history. To stay small, the table merges topics into their common prefix, or into one id
 * for all topics. It can therefore claim a loss that a reader has not had, but it never hides a
 * loss.
 */
typedef struct _HwLosses HwLosses;

/* @id: any event up to this one may be lost. */
HwLosses *hw_losses_new (guint64 id);
void hw_losses_free (HwLosses *self);

void hw_losses_add (HwLosses *self, const char *topic, guint64 id);
/* Records that any event up to @id may be lost, whatever its topic. */
void hw_losses_add_all (HwLosses *self, guint64 id);

/* Returns: the id above which no lost event matches @patterns. An empty list matches all. */
guint64 hw_losses_get_floor (const HwLosses *self, const char *const *patterns);
/* Returns: the memory that @self takes, in bytes. @self: (nullable). */
gsize hw_losses_measure (const HwLosses *self);

/* Returns: (transfer full). */
char *hw_losses_to_text (const HwLosses *self);
/* Returns: (transfer full) (nullable): NULL if @text is invalid or has an id above @max_id. */
HwLosses *hw_losses_from_text (const char *text, guint64 max_id);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLosses, hw_losses_free)

G_END_DECLS
