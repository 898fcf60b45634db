/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells the leaders of the joined cluster buses when tokens expire or that one was revoked, because
 * they publish the scheduled events of a token without asking its machine. */
#pragma once

#include "engine/requests.h"

G_BEGIN_DECLS

/* Sends @expiries, in the form of hw_token_expiries_print(), to each leader that has not confirmed
 * this @version yet. Call it regularly, because buses are joined and requests fail. */
void hw_engine_tell_token_expiries (HwEngine *self, const char *expiries, guint version);
/* Calls @done once, maybe before it returns, with the first error. It passes over the buses on
 * which
 * @caller has no permission. @owner: "token:NAME". */
void hw_engine_cancel_token_events (
  HwEngine *self, const HwCaller *caller, const char *owner, HwStoreDone done, gpointer user_data);

G_END_DECLS
