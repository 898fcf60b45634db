/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps each guard until it is removed, through a restart and through the close of its bus. Each
 * name of a guard on a bus has one record, which describes the latest registration with that name.
 * The records are local to this machine.
 *
 * Service managers stop programs with signals, and languages close objects when an exception
 * passes, so neither can mean that the bus should be open. A guard needs a name, because one that
 * is derived from its command or folder would change with a deployment, and leave a predecessor
 * that holds up all publishes. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

/* Ends the name that headwayd derives for a guard on plain D-Bus that was given none. */
#define HW_DERIVED_NAME_SUFFIX ".auto"

void hw_guards_init (HwEngine *engine);
void hw_guards_clear (HwEngine *engine);

/* Whether @caller can register a guard with @options, whose name may be empty. Errors:
 * INVALID_OPTION, QUOTA_EXCEEDED. */
gboolean hw_guards_check (HwEngine *engine,
                          const HwCaller *caller,
                          HwBus *bus,
                          const HwHandlerOptions *options,
                          GError **error);
/* Attaches a record to the new @handler. hw_guards_commit() then stores it. */
void hw_guards_add (HwHandler *handler, const HwCaller *caller, const HwHandlerOptions *options);
/* Brings the stored record for the name of @handler up to date. This also works after the handler
 * has ended, and deletes the record if no guard of that name is left. @done, (nullable), is called
 * when the change is on disk, maybe before this returns. After an error, the store keeps trying. */
void hw_guards_commit (HwEngine *engine, HwHandler *handler, HwStoreDone done, gpointer user_data);

/* Returns: (transfer none) (nullable): the bus that has the guards of @name, even if it is closed
 * or does not exist yet. */
HwBus *hw_guards_find_bus (HwEngine *engine, const char *name);
/* Returns: (transfer container): the guards of prefixes and of buses that do not exist, as far as
 * @caller may know of them, sorted by bus. */
GPtrArray *hw_guards_list_awaiting (HwEngine *engine, const HwCaller *caller);
/* Removes the guard @name, which must not be running. On success, @done is called as for
 * hw_guards_commit(). Errors: INVALID_NAME, NOT_AUTHORIZED, BUSY, UNAVAILABLE. */
gboolean hw_guards_remove (HwEngine *engine,
                           const HwCaller *caller,
                           const char *bus_name,
                           const char *name,
                           HwInstant now,
                           HwStoreDone done,
                           gpointer user_data,
                           GError **error);
/* Registers the guard of a stored record in the state EXPECTED, even if its bus does not exist. */
void hw_guards_restore (HwEngine *engine, const char *key, GVariant *record, HwInstant now);

G_END_DECLS
