/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/call.h"

G_BEGIN_DECLS

/**
 * HwShortcut:
 *
 * The publisher sockets of one lane, on which frequent publishes bypass the message bus. Only the
 * first attempt of a call goes this way; call.c judges its outcome and makes any further one. All
 * functions but the first two need the caller to be in the pump.
 */
typedef struct _HwShortcut HwShortcut;

/* @fill: offers the calls behind the first one to hw_shortcut_send_ahead(), in their order. */
HwShortcut *hw_shortcut_new (HwPump *pump, HwPumpFunc fill, gpointer lane);
void hw_shortcut_free (HwShortcut *self);

/* Like hw_call_start(), for any call that has become the first of its lane. */
void hw_shortcut_start (HwShortcut *self, HwCall *call, HwCallFunc func, gpointer user_data);
/* Runs `fill` in the next iteration of the pump, if calls can go ahead. */
void hw_shortcut_wake (HwShortcut *self);
/* Idempotent. FALSE: @call has to wait, and so do those behind it. */
gboolean hw_shortcut_send_ahead (HwShortcut *self, HwCall *call);
/* @call leaves the lane, whether it has started or not. */
void hw_shortcut_end (HwShortcut *self, HwCall *call);

G_END_DECLS
