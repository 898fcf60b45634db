/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/holders.h"

#include "engine/handlers/dispatcher.h"

#define HOLDER_KEY "headway-holder"

void
hw_holders_remember (gpointer object, const HwCaller *caller)
{
  HwStanding *standing = caller->standing;

  /* The processes of root and of headwayd's own user never lose a right. */
  if (standing != NULL && (!caller->may_all || standing->proof != HW_PROOF_PROCESS))
    g_object_set_data_full (object, HOLDER_KEY, hw_standing_ref (standing),
                            (GDestroyNotify) hw_standing_unref);
}

/* @patterns: empty: every topic. */
static gboolean
covers_all (const HwReach *reach, const char *const *patterns)
{
  for (guint i = 0; patterns[i] != NULL; i++)
    if (!hw_reach_covers (reach, patterns[i]))
      return FALSE;
  return reach->is_all || patterns[0] != NULL;
}

static void
review_subscription (const HwRights *rights, HwSubscription *subscription, guint32 maker)
{
  const HwCaller holder = { .standing = g_object_get_data (G_OBJECT (subscription), HOLDER_KEY) };
  const HwReach *reach =
    hw_rights_ask (rights, &holder, HW_VERB_SUBSCRIBE, subscription->log->name, maker);

  if (covers_all (reach, subscription->filter->patterns) ||
      hw_subscription_is_finished (subscription))
    return;
  hw_subscription_revoke (subscription, holder.standing->validity == HW_EXPIRED ? HW_CLOSED_EXPIRED
                                                                                : HW_CLOSED_ACCESS);
}

static void
review_handler (const HwRights *rights, HwHandler *handler, guint32 maker, HwInstant now)
{
  const HwCaller holder = { .standing = g_object_get_data (G_OBJECT (handler), HOLDER_KEY) };
  HwHandlerInfo info = hw_handler_get_info (handler);
  HwVerb verb = info.phase == HW_PHASE_PRE ? HW_VERB_MANAGE : HW_VERB_SUBSCRIBE;

  if (!covers_all (hw_rights_ask (rights, &holder, verb, info.bus->log->name, maker),
                   info.patterns))
    hw_handler_revoke (handler, now);
}

/* @objects: (nullable). */
static void
add_held (GPtrArray *held, const GPtrArray *objects)
{
  for (guint i = 0; objects != NULL && i < objects->len; i++)
    if (g_object_get_data (objects->pdata[i], HOLDER_KEY) != NULL)
      g_ptr_array_add (held, g_object_ref (objects->pdata[i]));
}

void
hw_holders_review (
  const HwRights *rights, HwDispatcher *dispatcher, HwBus *bus, guint32 maker, HwInstant now)
{
  /* Each end changes the lists of the bus, so the review works on a copy. */
  g_autoptr (GPtrArray) held = g_ptr_array_new_with_free_func (g_object_unref);

  add_held (held, bus->subscriptions);
  add_held (held, bus->draining);
  add_held (held, hw_dispatcher_get_handlers (dispatcher, bus));
  for (guint i = 0; i < held->len; i++)
    if (HW_IS_HANDLER (held->pdata[i]))
      review_handler (rights, held->pdata[i], maker, now);
    else
      review_subscription (rights, held->pdata[i], maker);
}
