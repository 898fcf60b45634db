/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/rights.h"

G_BEGIN_DECLS

/**
 * HwPresence:
 *
 * Stands for a D-Bus connection, a stream of lines or a polling HTTP client, so that its transient
 * values can end with it. The adapter creates it, and gives each batch a reference.
 */
typedef struct
{
  HwCaller caller; /* owns its standing, has no principal */
  gboolean has_ended;
  GHookList watchers; /* are called once, when the presence ends */
} HwPresence;

HwPresence *hw_presence_new (const HwCaller *caller);
HwPresence *hw_presence_ref (HwPresence *self);
void hw_presence_unref (HwPresence *self);
/* Call this when the connection has ended. It calls the watchers, and drops the adapter's
 * reference. */
void hw_presence_end (HwPresence *self);

G_END_DECLS
