/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/event.h"

G_BEGIN_DECLS

/* The step that a reader has left out, so that its events wait. */
typedef enum
{
  HW_STALL_NONE,
  HW_STALL_NEVER_READ,
  HW_STALL_NOT_ACKNOWLEDGED,
} HwStall;

/**
 * HwSinkClass:
 * @put: offers a live event straight into the sink's outbox (decision 20). FALSE: the sink cannot
 *   take it now. The event then waits until the sink calls hw_subscription_take(). @resume_id is
 *   the `id:` line of an SSE stream, from which a reader resumes (decision 32)
 * @wake: something waits that was not offered: a notice, queued events or the end. The sink does
 *   not take from inside this call, but in its next turn of the main loop
 * @get_stall: (nullable): for a reader that has to ask for its events
 *
 * Events leave a subscription through a sink. The functions run inside a publish, so they must not
 * block, re-enter the bus or drop the subscription.
 */
typedef struct
{
  gboolean (*put) (HwSink *self, HwEvent *event, guint64 resume_id);
  void (*wake) (HwSink *self);
  HwStall (*get_stall) (HwSink *self);
} HwSinkClass;

/* Bytes that the processor loads at a time. */
#define HW_CACHE_LINE 64

/* Each reader embeds this as its first member. A publish to many readers loads two cache lines of
 * each ahead. */
struct _HwSink
{
  const HwSinkClass *klass;
};

/* hw_subscription_take() hands an event over in this form. */
typedef struct
{
  HwEvent *event;       /* owned */
  guint64 resume_id;    /* 0: none, as for all synthetic events under `/session/` */
  gboolean is_at_start; /* its `resume_id` of 0 is a position after all */
  guint64 start_id;     /* of a value in front of the replay, see hw_epoch_add_start(); else 0 */
} HwDelivery;

G_END_DECLS
