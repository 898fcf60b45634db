/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Detects and breaks deadlocks between a `pre` handler and publishes of its own connection
 * (decision 225). A "request" is a call of a `pre` handler. It is open until it is answered or
 * abandoned.
 *
 * While the application works on a request, it may publish and wait for the result, and that
 * publish may in turn wait for the handler. exemption.c prevents most such deadlocks when the
 * publish arrives. But a request can also wait for a publish that has the option `independent`, for
 * example one from a worker thread, and only the passing of time can reveal this. So the publish
 * skips the handler once an earlier request has used half its timeout. If the answer to the request
 * follows promptly, the two were probably waiting for each other. Strict handlers (HW_EXEMPT_NAMED)
 * are never skipped in this way. */
#include "config.h"

#include "engine/handlers/private.h"

#define PROMPT_US_MAX (250 * G_TIME_SPAN_MILLISECOND)

/* After this many prompt answers in a row, the publishes that the connection makes during a request
 * skip the handler at once. */
#define PROMPT_ANSWERS_MAX 2

/* Returns: how soon after a skip the answer to @request has to come to count as prompt. */
static gint64
get_prompt_us (const HwHandlerCall *request)
{
  return MIN (request->handler->timeout_us / 10, PROMPT_US_MAX);
}

/* Returns: the monotonic time at which @step skips its handler if @request is still open. */
static gint64
get_skip_us (const HwStep *step, const HwHandlerCall *request)
{
  gint64 since_us = step->chain->overlap.since_us;
  gint64 half_us = request->deadline_us - request->handler->timeout_us / 2;
  /* A publish that arrives in the second half of the timeout still waits briefly, so that a handler
   * that is free has the time to check it. */
  gint64 checked_us =
    since_us + MIN (get_prompt_us (request), (request->deadline_us - since_us) / 2);

  /* A handler that always needs just over half its timeout would seem to answer promptly after
   * every skip. So after one prompt answer, the next skip comes later. Such a handler then answers
   * before the skip, while a deadlocked one still answers right after it. */
  if (step->handler->n_prompt_answers > 0)
    half_us += 2 * get_prompt_us (request);
  return MAX (half_us, checked_us);
}

/* Looks at the requests of the handler's connection that were already open when the publish of
 * @step arrived. Returns: (transfer none) (nullable): the request with the earliest time to
 * skip. */
static HwHandlerCall *
find_request (const HwStep *step)
{
  HwHandlerCall *first = NULL;

  for (GList *at = step->chain->dispatcher->requests.head; at != NULL; at = at->next)
    {
      HwHandlerCall *request = at->data;

      if (request->origin != step->handler->origin ||
          request->request > step->chain->overlap.last_request)
        continue;
      if (first == NULL || get_skip_us (step, request) < get_skip_us (step, first))
        first = request;
    }
  return first;
}

void
hw_deadlocks_watch (HwStep *step)
{
  const HwChain *chain = step->chain;
  const HwHandlerCall *request;

  if (chain->overlap.last_request == 0 || chain->batch == NULL ||
      chain->batch->origin != step->handler->origin || step->handler->exempt == HW_EXEMPT_NAMED)
    return;
  request = find_request (step);
  step->skip = (HwTimer){ .owner = step, .kind = HW_HANDLER_TIMER_SKIP };
  if (request != NULL)
    hw_timers_set (&chain->dispatcher->timers, &step->skip, get_skip_us (step, request));
}

/* Separates @step, which is about to be skipped, from its call. The application is still working on
 * the call, and may wait for a publish there too. That publish can skip the handler only while the
 * request is open. The call therefore moves to a new chain that nobody waits for, and keeps its
 * deadline and its place at the head of the queue. */
static void
leave_call_open (HwStep *step)
{
  HwDispatcher *dispatcher = step->chain->dispatcher;
  HwChain *chain =
    hw_steps_create_chain (dispatcher, &step->handler, 1, step->chain->event, HW_PHASE_PRE);
  HwStep *open = &chain->steps[0];

  chain->is_copy = TRUE;
  open->state = HW_STEP_CALLED;
  open->is_sharing = step->is_sharing;
  open->call = g_steal_pointer (&step->call);
  open->call->step = open;
  open->queue = g_steal_pointer (&step->queue);
  g_queue_insert_before_link (&open->queue->steps, &step->link, &open->link);
  g_queue_unlink (&open->queue->steps, &step->link);
  hw_timers_set (&dispatcher->timers, &open->timer, step->timer.at_us);
  step->state = HW_STEP_QUEUED;
}

/* Whether a prompt answer to @request would be evidence of a deadlock. A busy handler answers its
 * oldest request next in any case, and a slow handler may be about to answer when a publish
 * arrives. So the handler must have been silent for long, and the publish must have waited for
 * long. */
static gboolean
was_stuck (const HwStep *step, const HwHandlerCall *request, HwInstant now)
{
  gint64 timeout_us = request->handler->timeout_us;

  return request->handler->answered_us <= now.monotonic_us - timeout_us * 2 / 5 &&
         step->chain->overlap.since_us <= now.monotonic_us - timeout_us / 4;
}

gboolean
hw_deadlocks_break (HwStep *step, HwInstant now)
{
  HwHandlerCall *request = find_request (step);

  if (request == NULL || step->chain->batch == NULL || hw_suspension_passes (step))
    return FALSE;
  /* The timer may have been set for another request, which has been answered since. */
  if (get_skip_us (step, request) > now.monotonic_us)
    {
      hw_deadlocks_watch (step);
      return FALSE;
    }
  if (request->skipped == NULL)
    {
      request->skipped = g_ptr_array_new_with_free_func (g_object_unref);
      request->prompt_until_us =
        was_stuck (step, request, now) ? now.monotonic_us + get_prompt_us (request) : 0;
    }
  if (!g_ptr_array_find (request->skipped, step->handler, NULL))
    g_ptr_array_add (request->skipped, g_object_ref (step->handler));
  if (step->state == HW_STEP_CALLED)
    leave_call_open (step);
  hw_handler_tell_skipped (step->handler);
  return TRUE;
}

void
hw_deadlocks_note_answer (const HwHandlerCall *request, HwInstant now)
{
  gboolean is_prompt = request->step != NULL && now.monotonic_us <= request->prompt_until_us;

  for (guint i = 0; i < request->skipped->len; i++)
    {
      HwHandler *handler = g_ptr_array_index (request->skipped, i);

      handler->n_prompt_answers = is_prompt ? handler->n_prompt_answers + 1 : 0;
      if (handler->n_prompt_answers < PROMPT_ANSWERS_MAX || handler->exempt != HW_EXEMPT_DEPENDENT)
        continue;
      handler->exempt = HW_EXEMPT_CONNECTION;
      hw_handler_tell_state (handler, "waits for events of its own connection, so from now on all "
                                      "that are published during a request skip it; "
                                      "to check them, set the property \"strict\" of libheadway "
                                      "and name the request in the events that it waits for");
    }
}
