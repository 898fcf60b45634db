/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/handlers/exemption.h"

struct _HwExemption
{
  /* owned: HwPrincipal (only compared) → GArray (owned) of the numbers of handlers, ascending */
  GHashTable *skipped;
  const HwBatch *batch; /* borrowed */
  gsize size;           /* of the largest event of the batch */
  gboolean is_named;    /* the publish names an open request of its connection */
  gboolean overtakes;   /* applies even to a principal that skips no handler of this bus */
};

/* Sets `is_named` and `overtakes` from the open requests of the connection of @batch. Returns:
 * whether there is such a request. */
static gboolean
read_requests (HwExemption *self, const GQueue *requests, const HwBatch *batch)
{
  gboolean is_asked = FALSE;

  for (const GList *at = requests->head; at != NULL; at = at->next)
    {
      const HwHandlerCall *call = at->data;

      if (call->origin != batch->origin)
        continue;
      is_asked = TRUE;
      self->is_named |= call->request == batch->request;
      self->overtakes |= self->is_named || call->exempt == HW_EXEMPT_CONNECTION;
    }
  return is_asked;
}

void
hw_exemption_add (HwExemption *self, HwHandler *handler, HwHandlerInfo info, HwBusyFunc is_busy)
{
  const HwBatch *batch = self->batch;
  /* With the option `independent`, the publisher promises that its handlers can take calls while
   * the publish waits. Unless the publish names a request, it then skips a handler with
   * HW_EXEMPT_DEPENDENT only for the principals for which that handler is busy. */
  gboolean is_for_all =
    self->is_named || info.exempt == HW_EXEMPT_CONNECTION || !batch->is_independent;
  GHashTableIter iter;
  gpointer principal, numbers;

  if (info.phase != HW_PHASE_PRE || info.origin != batch->origin || info.state == HW_HANDLER_GONE ||
      (info.exempt == HW_EXEMPT_NAMED && !self->is_named))
    return;
  g_hash_table_iter_init (&iter, self->skipped);
  while (g_hash_table_iter_next (&iter, &principal, &numbers))
    if (is_for_all || is_busy (handler, principal, self->size))
      g_array_append_val (numbers, info.number);
}

HwExemption *
hw_exemption_new (const GQueue *requests, const HwBatch *batch)
{
  HwExemption self = { .batch = batch };

  if (batch->origin == NULL || !read_requests (&self, requests, batch))
    return NULL;
  self.skipped = g_hash_table_new_full (NULL, NULL, NULL, (GDestroyNotify) g_array_unref);
  for (guint i = 0; i < batch->events->len; i++)
    {
      HwEvent *event = g_ptr_array_index (batch->events, i);

      self.size = MAX (self.size, hw_event_get_size (event));
      if (!g_hash_table_contains (self.skipped, event->principal))
        g_hash_table_insert (self.skipped, event->principal,
                             g_array_new (FALSE, FALSE, sizeof (guint)));
    }
  return g_memdup2 (&self, sizeof self);
}

void
hw_exemption_free (HwExemption *self)
{
  g_hash_table_unref (self->skipped);
  g_free (self);
}

static GArray *
get_skipped (const HwExemption *self, const HwPrincipal *principal)
{
  return g_hash_table_lookup (self->skipped, principal);
}

gboolean
hw_exemption_overtakes (const HwExemption *self, const HwPrincipal *principal)
{
  return self != NULL && (self->overtakes || get_skipped (self, principal)->len > 0);
}

gsize
hw_exemption_get_cost (const HwExemption *self, const HwPrincipal *principal)
{
  return self != NULL ? get_skipped (self, principal)->len * sizeof (guint) : 0;
}

static int
compare_numbers (gconstpointer a, gconstpointer b)
{
  guint first = *(const guint *) a;
  guint second = *(const guint *) b;

  return (first > second) - (first < second);
}

gboolean
hw_exemption_skips (const HwExemption *self, const HwPrincipal *principal, guint number)
{
  return g_array_binary_search (get_skipped (self, principal), &number, compare_numbers, NULL);
}

gboolean
hw_exemption_is_named (const HwExemption *self)
{
  return self->is_named;
}
