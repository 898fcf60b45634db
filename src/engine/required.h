/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps the handlers with the option `required` over a restart (decision 226). Each name on a bus
 * has one record, on this machine only, which describes the latest such registration. */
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
/* Gives the new @handler its record, which hw_required_commit() then stores. */
void hw_required_add (HwHandler *handler, const HwCaller *caller, const HwHandlerOptions *options);
/* Brings the record for the name of @handler up to date, also after that has ended. @done,
 * (nullable), is called when the disk has it, maybe before this returns. After an error, the store
 * keeps trying. */
void hw_required_commit (HwEngine *engine,
                         HwHandler *handler,
                         HwStoreDone done,
                         gpointer user_data);
/* Registers the handler of a stored record in the state EXPECTED. It deletes the record instead if
 * the bus or the permission of its owner is gone. */
void hw_required_restore (HwEngine *engine, const char *key, GVariant *record, HwInstant now);

G_END_DECLS
