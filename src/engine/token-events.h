/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Tells the leaders of all joined cluster buses that a token was renewed or revoked, because they
 * publish its scheduled events without asking its machine. */
#pragma once

#include "engine/requests.h"

G_BEGIN_DECLS

/* Both call @done once, maybe before they return, with the first error. They pass over the buses on
 * which @caller has no permission. */

/* @caller: the token itself. */
void hw_engine_renew_token_events (HwEngine *self,
                                   const HwCaller *caller,
                                   HwStoreDone done,
                                   gpointer user_data);
/* @owner: "token:NAME". */
void hw_engine_cancel_token_events (
  HwEngine *self, const HwCaller *caller, const char *owner, HwStoreDone done, gpointer user_data);

G_END_DECLS
