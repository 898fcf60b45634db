/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Divides the `post` handlers of an event into chains: one for all handlers whose owners may manage
 * the bus (the "managers"), and one for each other account. A `post` handler needs only the
 * permission to subscribe, so its verdicts and delays must not affect the handlers of other
 * accounts. The verdicts of managers hold for all, because they could deny the event before it is
 * published anyway. */
#include "config.h"

#include "engine/handlers/private.h"

/* Updates the cached answer to whether the owner of @handler may manage its bus. The answer becomes
 * outdated when the access rules change. */
static void
review_permission (HwHandler *handler)
{
  const HwRights *rights = handler->dispatcher->rights;
  const HwCaller owner = { .standing = handler->standing, .may_all = handler->standing == NULL };
  HwManagePermission *known = &handler->manage;

  if (known->is_known && known->generation == rights->generation)
    return;
  *known = (HwManagePermission){ TRUE, rights->generation };
  known->is_granted =
    hw_rights_check (rights, &owner, HW_RIGHT_DECIDE, handler->bus->log->name, NULL);
}

static gint64
get_chain_key (const HwHandler *handler)
{
  return handler->manage.is_granted ? -1 : (gint64) handler->account;
}

static int
compare_chains (gconstpointer a, gconstpointer b)
{
  gint64 first = get_chain_key (*(HwHandler *const *) a);
  gint64 second = get_chain_key (*(HwHandler *const *) b);

  return (first > second) - (first < second);
}

/* Creates the upstream for those managers that come before a handler of another account. @handlers
 * is sorted by chain, so the managers are first. Returns: (nullable): NULL if there is no such
 * manager. */
static HwUpstream *
create_upstream (HwHandler *const *handlers, guint n)
{
  guint last_priority = 0, n_managers = 0;

  for (guint i = 0; i < n; i++)
    if (!handlers[i]->manage.is_granted)
      last_priority = MAX (last_priority, handlers[i]->priority);
  while (handlers[n_managers]->manage.is_granted && handlers[n_managers]->priority < last_priority)
    n_managers++;
  return n_managers > 0 ? hw_upstream_new (handlers, n_managers) : NULL;
}

static gboolean
has_one_priority (HwHandler *const *handlers, guint n)
{
  return handlers[0]->priority == handlers[n - 1]->priority;
}

/* Starts the chains for the @handlers of one account, or of the managers. If all have the same
 * priority, they do not wait for each other, so each gets its own chain. @upstream: (nullable). */
static void
post (HwHandler *const *handlers,
      guint n,
      HwBus *bus,
      HwEvent *event,
      HwUpstream *upstream,
      HwInstant now)
{
  guint n_steps = has_one_priority (handlers, n) ? 1 : n;

  for (guint i = 0; i < n; i += n_steps)
    {
      HwChain *chain = hw_steps_create_chain (handlers + i, n_steps, bus->log->name, event);

      if (upstream != NULL && handlers[i]->manage.is_granted)
        hw_upstream_lead (upstream, chain, i);
      else if (upstream != NULL)
        hw_upstream_follow (upstream, chain);
      hw_chain_post (chain, now);
    }
}

void
hw_accounts_offer (GPtrArray *matches, HwBus *bus, HwEvent *event, HwInstant now)
{
  HwHandler *const *handlers = (HwHandler *const *) matches->pdata;
  g_autoptr (HwUpstream) upstream = NULL;

  if (has_one_priority (handlers, matches->len))
    {
      post (handlers, matches->len, bus, event, NULL, now);
      return;
    }
  for (guint i = 0; i < matches->len; i++)
    review_permission (handlers[i]);
  /* The sort is stable, so the handlers of each chain stay in the order of their priorities. */
  g_ptr_array_sort (matches, compare_chains);
  upstream = create_upstream (handlers, matches->len);
  for (guint first = 0, end = 0; first < matches->len; first = end)
    {
      while (end < matches->len && compare_chains (handlers + first, handlers + end) == 0)
        end++;
      post (handlers + first, end - first, bus, event, upstream, now);
    }
}
