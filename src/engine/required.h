/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps the handlers with the option `required` across a restart (decision 226). Each name of such
 * a handler on a bus has one record, which describes the latest registration with that name. The
 * records are local to this machine. */
#pragma once

#include "engine/core.h"

G_BEGIN_DECLS

void hw_required_init (HwEngine *engine);
void hw_required_clear (HwEngine *engine);

/* Whether @caller can register a required handler with @options. Errors: INVALID_OPTION,
 * QUOTA_EXCEEDED. */
gboolean hw_required_check (HwEngine *engine,
                            const HwCaller *caller,
                            HwBus *bus,
                            const HwHandlerOptions *options,
                            GError **error);
/* Attaches a record to the new @handler. hw_required_commit() then stores it. */
void hw_required_add (HwHandler *handler, const HwCaller *caller, const HwHandlerOptions *options);
/* Brings the stored record for the name of @handler up to date. This also works after the handler
 * has ended, and deletes the record if no required handler of that name is left. @done, (nullable),
 * is called when the change is on disk, maybe before this returns. After an error, the store keeps
 * trying. */
void hw_required_commit (HwEngine *engine,
                         HwHandler *handler,
                         HwStoreDone done,
                         gpointer user_data);
/* Registers the handler of a stored record in the state EXPECTED. It deletes the record instead if
 * the bus or the permission of its owner is gone. */
void hw_required_restore (HwEngine *engine, const char *key, GVariant *record, HwInstant now);

G_END_DECLS
