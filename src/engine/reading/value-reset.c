/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/reading/value-reset.h"

#include "engine/reading/next-value.h"

void
hw_value_reset_begin (HwSubscription *subscription, guint64 last_id, guint64 told_id)
{
  subscription->is_resetting = TRUE;
  subscription->reset = (HwValueReset){ .last_id = last_id,
                                        .told_id = told_id,
                                        .gap_id = subscription->last_delivered_id };
}

static void
add_value (HwTake *take, HwEvent *value)
{
  HwSubscription *subscription = take->subscription;
  guint64 position = subscription->last_delivered_id;
  const HwValueReset *self = &subscription->reset;
  guint64 resume_id = value->id;

  /* The resume id is normally the id of the old value. A subscriber that resumes from there runs
   * into the gap again, and so gets the remaining values.
   *
   * A routed subscription promises that its resume ids never decrease, and never pass an event that
   * still waits (decision 32). So the id is clamped between the last position that was sent and the
   * current one. The gap itself carries no position, so the last one sent is that before the gap
   * until other events have moved the position on. */
  if (subscription->mode == HW_MODE_ROUTED)
    {
      guint64 told_id = position == self->gap_id ? self->told_id : position;

      resume_id = MIN (MAX (value->id, told_id), position);
    }
  hw_take_add (take, value, resume_id, TRUE);
  /* hw_take_add() has set the position to the resume id, but a repeated value must not move it. */
  subscription->last_delivered_id = position;
}

/* Returns: whether all values up to @last_id have been taken. */
static gboolean
take_values (HwTake *take, guint64 last_id)
{
  HwSubscription *subscription = take->subscription;
  HwValueReset *self = &subscription->reset;

  for (guint looks = 0; looks < HW_DISPATCH_EVENTS;)
    {
      HwEvent *value =
        hw_next_value_find (subscription->log->values, subscription->filter, self->after_id);

      if (value == NULL || value->id > last_id)
        return TRUE;
      if (!hw_scope_admits (&subscription->scope, value) ||
          !hw_filter_matches (subscription->filter, value))
        looks++;
      else if (hw_take_fits (take, value))
        add_value (take, value);
      else
        return FALSE;
      self->after_id = value->id;
    }
  return FALSE;
}

gboolean
hw_value_reset_take (HwTake *take, gboolean is_idle)
{
  static const HwNotice complete = { .kind = HW_NOTICE_VALUES_COMPLETE };
  HwSubscription *subscription = take->subscription;
  HwValueReset *self = &subscription->reset;
  guint64 position = is_idle ? G_MAXUINT64 : subscription->last_delivered_id;

  /* A value is sent only once the subscriber's position has passed it. Otherwise an older event of
   * the same topic could be delivered after it. If no event waits, that cannot happen, so all
   * values are due. */
  if (!take_values (take, MIN (self->last_id, position)))
    return FALSE;
  if (position < self->last_id)
    return TRUE;
  /* A value may have been replaced before its turn came. Its replacement is among the events up to
   * the current last id, so the reset is complete only when those have been delivered. */
  if (self->complete_id == 0)
    self->complete_id = subscription->log->last_id;
  if (position < self->complete_id)
    return TRUE;
  if (!hw_take_fits_notice (take))
    return FALSE;
  hw_take_add_position (take, &complete, subscription->last_delivered_id);
  subscription->is_resetting = FALSE;
  return TRUE;
}
