/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/watch/security.h"

#include <gio/gio.h>

G_BEGIN_DECLS

#define HW_TYPE_NAME_HOLDER (hw_name_holder_get_type ())
G_DECLARE_FINAL_TYPE (HwNameHolder, hw_name_holder, HW, NAME_HOLDER, GObject)

/**
 * HwNameHolder:
 *
 * Takes the name over from a running instance, for `--replace`. That instance then stops and
 * unlocks the state directory. Meanwhile the holder answers all calls with `Unavailable`. It has a
 * connection of its own, because the daemon exports its objects only when they are complete.
 */

/* @address: of the message bus. Blocks, during start only. */
HwNameHolder *hw_name_holder_new (const char *address, const char *name, GError **error);

/* Closes the connection once the name has gone on, and reports the publishes that wanted no reply.
 * Blocks, during start only. */
void hw_name_holder_finish (HwNameHolder *self, HwSecurityMonitor *security);

/* Takes @name for a moment, unless it has an owner, to tell the calls that wait for its activation
 * why headwayd cannot start. Blocks. */
void hw_name_holder_report_failure (const char *address, const char *name, const char *reason);

G_END_DECLS
