/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/call.h"

G_BEGIN_DECLS

/**
 * HwShortcut:
 *
 * The publisher sockets of one lane, on which frequent publishes bypass the message bus. Each such
 * publish is one line of JSON, which headwayd answers with one line. Only the first attempt of a
 * call goes this way; call.c judges its outcome and makes any further attempt as a D-Bus call. All
 * functions but the first two need the caller to be in the pump.
 *
 * headwayd ends a socket at a refusal or when it is idle, because the client may not be running its
 * context. It announces that end, so no line is left in doubt.
 */
typedef struct _HwShortcut HwShortcut;

/* @fill: passes the calls behind the first call of @lane to hw_shortcut_send_ahead(), in their
 * order. */
HwShortcut *hw_shortcut_new (HwPump *pump, HwPumpFunc fill, gpointer lane);
void hw_shortcut_free (HwShortcut *self);

/* Like hw_call_start(), for any call that has become the first of its lane. */
void hw_shortcut_start (HwShortcut *self, HwCall *call, HwCallFunc func, gpointer user_data);
/* Runs `fill` in the next iteration of the pump, if further calls can be sent ahead. */
void hw_shortcut_wake (HwShortcut *self);
/* Sends @call without waiting for the answers to the calls before it. Idempotent. Returns: FALSE if
 * @call has to wait, and with it all calls behind it. */
gboolean hw_shortcut_send_ahead (HwShortcut *self, HwCall *call);
/* To be called when @call leaves the lane, whether it has started or not. */
void hw_shortcut_end (HwShortcut *self, HwCall *call);

G_END_DECLS
