/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/handlers/backoff.h"

#define DELAY_MIN_US (100 * G_TIME_SPAN_MILLISECOND)
#define DELAY_MAX_US G_TIME_SPAN_MINUTE

/* A guard that hangs is suspended after three failures, which the journal reports already. */
#define FAILURES_TO_LOG 5

typedef struct
{
  guint guard; /* the hash of its name, which its successors have too */
  guint n_failures;
  gint64 delay_us;
  gint64 until_us;
} Backoff;

void
hw_backoff_note_failure (HwHandlerSet *set, HwHandler *guard, const HwEvent *event, gint64 now_us)
{
  Backoff *self;

  if (set->backoffs == NULL)
    set->backoffs = g_hash_table_new_full (NULL, NULL, (GDestroyNotify) hw_principal_unref, g_free);
  self = g_hash_table_lookup (set->backoffs, event->principal);
  if (self == NULL)
    {
      if (g_hash_table_size (set->backoffs) >= set->dispatcher->limits->handler_principals)
        g_hash_table_remove_all (set->backoffs);
      self = g_new0 (Backoff, 1);
      g_hash_table_insert (set->backoffs, hw_principal_ref (event->principal), self);
    }
  /* The events that were in progress behind the first one fail with it. */
  if (now_us < self->until_us)
    return;
  /* The event that failed before has been cancelled or denied, or it would have come again. */
  if (now_us > self->until_us + 3 * DELAY_MAX_US)
    *self = (Backoff){ 0 };
  self->guard = g_str_hash (hw_handler_get_info (guard).name);
  self->delay_us = CLAMP (2 * self->delay_us, DELAY_MIN_US, DELAY_MAX_US);
  self->until_us = now_us + self->delay_us;
  if (++self->n_failures == FAILURES_TO_LOG)
    g_message ("due events and reports of principal \"%s\" on bus \"%s\" are delayed, because the "
               "guard %s keeps timing out or exiting on an event with the topic \"%s\"",
               event->principal->name, set->bus->log->name, hw_handler_get_info (guard).name,
               hw_event_get_topic (event));
}

/* Returns: (transfer none) (nullable). */
static const Backoff *
find (const HwHandlerSet *set, const HwPrincipal *principal)
{
  return set->backoffs != NULL ? g_hash_table_lookup (set->backoffs, principal) : NULL;
}

/* During the delay, only later events that were already in progress can be accepted. They say
 * nothing about the event that waits. */
void
hw_backoff_note_success (HwHandlerSet *set, const HwPrincipal *principal, gint64 now_us)
{
  const Backoff *self = find (set, principal);

  if (self != NULL && now_us >= self->until_us)
    g_hash_table_remove (set->backoffs, principal);
  if (self != NULL && g_hash_table_size (set->backoffs) == 0)
    g_clear_pointer (&set->backoffs, g_hash_table_unref);
}

gboolean
hw_backoff_applies (const HwHandlerSet *set,
                    HwHandler *handler,
                    const HwPrincipal *principal,
                    gint64 now_us)
{
  const Backoff *self = find (set, principal);

  return self != NULL && now_us < self->until_us &&
         self->guard == g_str_hash (hw_handler_get_info (handler).name);
}
