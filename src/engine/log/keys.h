/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/batch.h"

G_BEGIN_DECLS

/**
 * HwKeys:
 *
 * The names that publishers gave their publishes lately. Who publishes again under the same name
 * gets the answer of the first time, and nothing is published (decision 105). A name belongs to the
 * principal of the events. The log owns the keys of its bus.
 */
typedef struct _HwKeys HwKeys;

/* FALSE with INVALID_OPTION if @text is no key. */
gboolean hw_key_check (const char *text, GError **error);

HwKeys *hw_keys_new (void);
void hw_keys_free (HwKeys *self);

/**
 * hw_keys_claim:
 * @batch: has a key
 * @seconds: so long a key is remembered
 *
 * Returns: TRUE: @batch is to be published. FALSE without @error: it is a repetition, (transfer
 *   full), and gets its answer when the first one has one. FALSE with KEY_REUSED: the key stands
 * for other events. FALSE with UNAVAILABLE: too many repetitions wait already.
 */
gboolean hw_keys_claim (HwKeys *self, HwBatch *batch, guint seconds, HwInstant now, GError **error);

/* Appends a line for the key of @batch, whose first event has @first_id. */
void hw_keys_save (const HwBatch *batch, guint64 first_id, GString *lines);
/* Appends a line for each key that stands for events, the oldest of each principal first. */
void hw_keys_save_all (HwKeys *self, GString *lines);
/* Takes such lines back, oldest first. Damaged ones are skipped. */
void hw_keys_load (HwKeys *self, const char *lines, HwPrincipalTable *principals);

G_END_DECLS
