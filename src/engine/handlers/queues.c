/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Keeps the queues of one handler, one for each principal. See HwHandlerQueues in private.h. */
#include "config.h"

#include "engine/handlers/private.h"

#include "base/links.h"

static HwHandlerQueue *
queue_new (HwPrincipal *principal)
{
  HwHandlerQueue *self = g_new0 (HwHandlerQueue, 1);

  self->principal = hw_principal_ref (principal);
  hw_weight_init (&self->weight, self);
  self->idle_link.data = self;
  self->asked_us = G_MAXINT64;
  self->idle_since_us = -1;
  return self;
}

static void
queue_free (gpointer data)
{
  HwHandlerQueue *self = data;

  g_clear_pointer (&self->gap, hw_gap_free);
  hw_principal_unref (self->principal);
  g_free (self);
}

void
hw_handler_queue_add_loss (HwHandlerQueue *self, HwGapReason reason, const HwEvent *event)
{
  if (self->gap == NULL)
    {
      self->gap = hw_gap_new (reason, event, event->id);
      return;
    }
  hw_gap_add (self->gap, event);
  self->gap->place.id = MIN (self->gap->place.id, event->id);
}

void
hw_handler_queues_init (HwHandlerQueues *self, const HwLimits *limits, HwPrincipal *system)
{
  self->queue_max = limits->handler_queue;
  self->principals_max = limits->handler_principals;
  self->budget_bytes = MAX (limits->route_budget_bytes, limits->event_max_bytes);
  self->system = hw_principal_ref (system);
  self->queues = g_hash_table_new_full (NULL, NULL, NULL, queue_free);
  self->sharers = g_hash_table_new_full (NULL, NULL, (GDestroyNotify) hw_principal_unref, NULL);
}

void
hw_handler_queues_clear (HwHandlerQueues *self)
{
  g_clear_pointer (&self->queues, g_hash_table_unref);
  g_clear_pointer (&self->sharers, g_hash_table_unref);
  g_clear_pointer (&self->gap, hw_gap_free);
  g_clear_pointer (&self->system, hw_principal_unref);
}

void
hw_handler_queues_set_busy (HwHandlerQueues *self, HwHandlerQueue *queue)
{
  if (queue->idle_since_us < 0)
    return;
  hw_queue_unlink (&self->idle, &queue->idle_link);
  queue->idle_since_us = -1;
}

static void
free_queue (HwHandlerQueues *self, HwHandlerQueue *queue)
{
  hw_handler_queues_set_busy (self, queue);
  g_hash_table_remove (self->queues, queue->principal);
}

/* @principal has no queue yet. FALSE: the handler cannot have another one. */
static gboolean
can_add_queue (HwHandlerQueues *self, HwPrincipal *principal)
{
  if (principal == self->system)
    return TRUE;
  if (g_hash_table_size (self->queues) >= self->principals_max && self->idle.head != NULL)
    free_queue (self, self->idle.head->data);
  return g_hash_table_size (self->queues) < self->principals_max;
}

HwHandlerQueue *
hw_handler_queues_ensure (HwHandlerQueues *self, HwPrincipal *principal, gboolean *is_shared)
{
  HwHandlerQueue *queue = NULL;

  *is_shared =
    g_hash_table_size (self->sharers) > 0 && g_hash_table_contains (self->sharers, principal);
  if (!*is_shared)
    {
      queue = g_hash_table_lookup (self->queues, principal);
      *is_shared = queue == NULL && !can_add_queue (self, principal);
    }
  if (*is_shared)
    {
      principal = self->system;
      queue = g_hash_table_lookup (self->queues, principal);
    }
  if (queue == NULL)
    {
      queue = queue_new (principal);
      g_hash_table_insert (self->queues, queue->principal, queue);
    }
  hw_handler_queues_set_busy (self, queue);
  return queue;
}

void
hw_handler_queues_count_sharer (HwHandlerQueues *self, HwPrincipal *principal, gint change)
{
  gint n = GPOINTER_TO_INT (g_hash_table_lookup (self->sharers, principal)) + change;

  if (n == 0)
    g_hash_table_remove (self->sharers, principal);
  else
    g_hash_table_insert (self->sharers, hw_principal_ref (principal), GINT_TO_POINTER (n));
}

GList *
hw_handler_queues_peek (const HwHandler *self, const HwPrincipal *principal)
{
  const HwHandlerQueues *queues = &self->queues;
  const HwHandlerQueue *queue = g_hash_table_lookup (queues->queues, principal);
  gboolean is_full =
    g_hash_table_size (queues->queues) >= queues->principals_max && queues->idle.head == NULL;

  if (queue == NULL && (is_full || g_hash_table_contains (queues->sharers, principal)))
    queue = g_hash_table_lookup (queues->queues, queues->system);
  return queue != NULL ? queue->steps.head : NULL;
}

static gint64
grace_us (HwDispatcher *self)
{
  return self->limits->handler_idle_grace_ms * (gint64) 1000;
}

void
hw_handler_queues_set_idle (HwHandler *handler, HwHandlerQueue *queue, HwInstant now)
{
  HwHandlerQueues *queues = &handler->queues;

  if (queue->idle_since_us < 0)
    {
      /* The queue may be freed before it has another call to tell its loss with. */
      queues->gap = hw_gap_merge (queues->gap, g_steal_pointer (&queue->gap));
      queue->idle_since_us = now.monotonic_us;
      hw_queue_push (&queues->idle, &queue->idle_link);
    }
  if (!hw_timer_is_set (&handler->idle) && handler->state != HW_HANDLER_ENDED)
    hw_timers_set (&handler->dispatcher->timers, &handler->idle,
                   now.monotonic_us + grace_us (handler->dispatcher));
}

void
hw_handler_queues_free_idle (HwDispatcher *self, HwHandler *handler, HwInstant now)
{
  HwHandlerQueues *queues = &handler->queues;

  while (queues->idle.head != NULL)
    {
      HwHandlerQueue *queue = queues->idle.head->data;
      gint64 due_us = queue->idle_since_us + grace_us (self);

      if (due_us > now.monotonic_us)
        {
          if (handler->state != HW_HANDLER_ENDED)
            hw_timers_set (&self->timers, &handler->idle, due_us);
          return;
        }
      free_queue (queues, queue);
    }
}
