/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

#include <gio/gio.h>

G_BEGIN_DECLS

#define HW_TYPE_STATE_STORE (hw_state_store_get_type ())
G_DECLARE_FINAL_TYPE (HwStateStore, hw_state_store, HW, STATE_STORE, GObject)

/**
 * HwStateStore:
 *
 * The HwStore in the state directory: buses, their ids, and the events of durable ones. Changes
 * collect while a transaction is under way, and the next one takes them all (decision 101). The
 * daemon owns the store.
 */

/* Locks @folder, waiting up to @wait_us, and reads the database. Blocks, during start only. Errors
 * are of G_IO_ERROR; BUSY: another instance has the lock. */
HwStateStore *hw_state_store_open (const char *folder, gint64 wait_us, GError **error);

/* Restores the buses of the last run, and the rings that it left in @rings_folder. Blocks, during
 * start only. The store serves @engine from then on. FALSE: a file cannot be read or deleted; no
 * event is lost, and the caller frees both objects. */
gboolean hw_state_store_start (HwStateStore *self,
                               HwEngine *engine,
                               const char *rings_folder,
                               GError **error);

/* Writes the exact marks, and leaves up to @rings_bytes of the rings for the next run (decision
 * 103). Blocks, at the end only. After a failure the reserved marks hold. */
gboolean hw_state_store_close (HwStateStore *self, guint64 rings_bytes, GError **error);

/* Returns: (transfer full): name → GVariant, the records of @kind that the last run has left.
 * Precondition: the main loop has not run yet. */
GHashTable *hw_state_store_list_records (HwStateStore *self, const char *kind);
/* Saves a record, or deletes it if @value is NULL. @done: (nullable): gets UNAVAILABLE if the next
 * transaction fails; later ones still write the record. */
void hw_state_store_put_record (HwStateStore *self,
                                const char *kind,
                                const char *name,
                                GVariant *value,
                                HwStoreDone done,
                                gpointer user_data);

G_END_DECLS
