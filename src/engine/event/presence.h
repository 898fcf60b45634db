/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/rights.h"

G_BEGIN_DECLS

/**
 * HwPresence:
 *
 * Stands for a publisher that is still there: a D-Bus connection, a stream that publishes one event
 * per line, or a polling HTTP client. The publisher's transient values are retained values that are
 * removed when its presence ends. The adapter creates the presence. The batches that publish such
 * values hold references to it, and so does timed/expiry.c for each value.
 */
typedef struct
{
  /* The publisher's permissions, kept so that its values can be removed when it may no longer
   * publish them. It owns its standing, and has no principal. */
  HwCaller caller;
  /* A batch can enter the log after its presence has ended. Its transient values are then removed
   * without waiting for a hook. */
  gboolean has_ended;
  GHookList watchers; /* a hook for each transient value, called once, when the presence ends */
} HwPresence;

HwPresence *hw_presence_new (const HwCaller *caller);
HwPresence *hw_presence_ref (HwPresence *self);
void hw_presence_unref (HwPresence *self);
/* Call this when the connection has ended. It calls the watchers, and drops the adapter's
 * reference. */
void hw_presence_end (HwPresence *self);

G_END_DECLS
