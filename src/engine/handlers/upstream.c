/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Passes the verdicts of the managers' `post` handlers on to the chains of other accounts. See
 * HwUpstream in private.h. */
#include "config.h"

#include "engine/handlers/private.h"

#include "base/links.h"

HwUpstream *
hw_upstream_new (HwHandler *const *managers, guint n)
{
  HwUpstream *self = g_rc_box_alloc0 (sizeof (HwUpstream) + n * sizeof (HwUpstreamResult));

  self->n_results = n;
  for (guint i = 0; i < n; i++)
    self->results[i].priority = managers[i]->priority;
  return self;
}

static void
upstream_clear (gpointer data)
{
  HwUpstream *self = data;

  for (guint i = 0; i < self->n_results; i++)
    g_clear_pointer (&self->results[i].event, hw_event_unref);
}

void
hw_upstream_unref (HwUpstream *self)
{
  g_rc_box_release_full (self, upstream_clear);
}

void
hw_upstream_wake (HwChain *chain)
{
  if (!chain->follower->is_woken)
    hw_queue_push (&chain->dispatcher->woken, &chain->follower->woken_link);
  chain->follower->is_woken = TRUE;
}

/* --- Managers ------------------------------------------------------------------------------- */

void
hw_upstream_lead (HwUpstream *self, HwChain *chain, guint first)
{
  if (first >= self->n_results)
    return;
  chain->upstream = g_rc_box_acquire (self);
  for (guint i = 0; i < chain->n_steps && first + i < self->n_results; i++)
    chain->steps[i].result = &self->results[first + i];
}

static void
set_result (HwStep *step, HwUpstreamState state, HwEvent *event)
{
  HwUpstreamResult *result = g_steal_pointer (&step->result);
  HwUpstream *self = step->chain->upstream;

  if (result == NULL)
    return;
  result->state = state;
  if (event != NULL)
    {
      result->event = hw_event_ref (event);
      self->cost += hw_event_get_cost (event);
    }
  for (GList *at = self->followers.head; at != NULL; at = at->next)
    hw_upstream_wake (at->data);
}

void
hw_upstream_report (HwStep *step, HwVerdict verdict, HwEvent *event)
{
  HwVerdict resolved = hw_step_resolve (step, verdict);
  gboolean stops = resolved == HW_VERDICT_DENY || resolved == HW_VERDICT_FINAL;

  set_result (step, stops ? HW_UPSTREAM_STOPPED : HW_UPSTREAM_PASSED, event);
}

/* --- Other accounts ------------------------------------------------------------------------- */

void
hw_upstream_follow (HwUpstream *self, HwChain *chain)
{
  if (chain->steps[chain->n_steps - 1].handler->priority <= self->results[0].priority)
    return;
  chain->upstream = g_rc_box_acquire (self);
  /* Only a serial chain waits for the managers before a step, so even a single step is serial. */
  chain->is_serial = TRUE;
  chain->follower = g_new0 (HwFollower, 1);
  chain->follower->link.data = chain;
  chain->follower->woken_link.data = chain;
  hw_queue_push (&self->followers, &chain->follower->link);
}

HwUpstreamState
hw_upstream_catch_up (HwChain *chain)
{
  const HwUpstream *self = chain->upstream;
  HwFollower *follower = chain->follower;

  for (; follower->n_taken < self->n_results; follower->n_taken++)
    {
      const HwUpstreamResult *result = &self->results[follower->n_taken];

      if (result->priority >= chain->steps[chain->at].handler->priority)
        break;
      if (result->state != HW_UPSTREAM_PASSED)
        return result->state;
      if (result->event == NULL)
        continue;
      hw_event_unref (chain->event);
      chain->event = hw_event_ref (result->event);
    }
  return HW_UPSTREAM_PASSED;
}

void
hw_upstream_leave (HwChain *chain)
{
  g_autofree HwFollower *follower = g_steal_pointer (&chain->follower);

  for (guint i = 0; i < chain->n_steps; i++)
    set_result (&chain->steps[i], HW_UPSTREAM_LOST, NULL);
  if (follower != NULL)
    {
      hw_queue_unlink (&chain->upstream->followers, &follower->link);
      if (follower->is_woken)
        hw_queue_unlink (&chain->dispatcher->woken, &follower->woken_link);
    }
  g_clear_pointer (&chain->upstream, hw_upstream_unref);
}
