/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/subscription-view.h"

#include "dbus/listing.h"

#include <string.h>

#define NODE "subscription"

/* --- Who sees a subscription ----------------------------------------------------------------- */

/* A subscription is visible to its owner and to the managers of its bus. The @owner of a D-Bus
 * subscription is the unique name of a connection. The @owner of an HTTP subscription is the name
 * of a principal, which never looks like a unique name, so no peer can be mistaken for it. */
static gboolean
may_see (HwDBusDoor *door, const HwDBusPeer *peer, const char *bus, const char *owner)
{
  return g_str_equal (owner, peer->name) || hw_engine_may_manage (door->engine, &peer->caller, bus);
}

gboolean
hw_dbus_subscription_is_visible (HwDBusDoor *door,
                                 const HwDBusPeer *peer,
                                 const HwSubscription *subscription)
{
  return peer == NULL || may_see (door, peer, subscription->log->name, subscription->owner);
}

gboolean
hw_dbus_subscription_may_watch (HwDBusDoor *door,
                                const HwDBusPeer *peer,
                                const char *path,
                                GVariant *properties)
{
  const char *bus_path = "", *owner = "";
  g_autofree char *bus = NULL;

  g_variant_lookup (properties, "Bus", "&o", &bus_path);
  g_variant_lookup (properties, "Owner", "&s", &owner);
  bus = hw_dbus_path_to_bus (bus_path);
  return may_see (door, peer, bus, owner);
}

/* --- The tree of objects --------------------------------------------------------------------- */

static gboolean
is_over_dbus (const HwSubscription *subscription)
{
  return subscription->subscriber == HW_SUBSCRIBER_DBUS ||
         subscription->subscriber == HW_SUBSCRIBER_STREAM;
}

HwSubscription *
hw_dbus_subscription_resolve (HwDBusDoor *door,
                              const HwDBusPeer *peer,
                              const char *path,
                              const char **rest)
{
  g_autofree char *own_path = NULL;
  HwSubscription *subscription;
  guint number;

  if (!g_str_has_prefix (path, HW_DBUS_SUBSCRIPTION_PREFIX))
    return NULL;
  number = (guint) g_ascii_strtoull (path + strlen (HW_DBUS_SUBSCRIPTION_PREFIX), NULL, 10);
  own_path = hw_dbus_path_of_subscription (number);
  subscription = hw_engine_find_subscription (door->engine, number);
  if (subscription == NULL || !g_str_has_prefix (path, own_path))
    return NULL;
  /* A subscription that feeds a stream can outlive its D-Bus object, and then has no path any
   * more. */
  if (is_over_dbus (subscription) && !g_hash_table_contains (door->objects, own_path))
    return NULL;
  *rest = path + strlen (own_path);
  return hw_dbus_subscription_is_visible (door, peer, subscription) ? subscription : NULL;
}

void
hw_dbus_subscription_add_children (const HwDBusCall *call, GHashTable *children)
{
  const char *path = g_dbus_message_get_path (call->message);
  gboolean is_root = g_str_equal (path, HW_DBUS_PATH);
  GHashTableIter iter;
  gpointer value;

  if (!is_root && !g_str_equal (path, HW_DBUS_PATH "/" NODE))
    return;
  g_hash_table_iter_init (&iter, hw_engine_get_subscriptions (call->door->engine));
  while (!g_hash_table_contains (children, NODE) && g_hash_table_iter_next (&iter, NULL, &value))
    {
      const HwSubscription *each = value;

      if (!is_over_dbus (each) && hw_dbus_subscription_is_visible (call->door, call->peer, each))
        g_hash_table_add (children,
                          is_root ? g_strdup (NODE) : g_strdup_printf ("%u", each->number));
    }
}

void
hw_dbus_subscription_add_properties (HwSubscription *subscription, GVariantBuilder *properties)
{
  HwSubscriptionStats stats = hw_subscription_get_stats (subscription);
  g_autofree char *bus_path = hw_dbus_path_of_bus (subscription->log->name);

  hw_dbus_add (properties, "Bus", "o", bus_path);
  hw_dbus_add (properties, "Patterns", "^as", subscription->filter->patterns);
  hw_dbus_add (properties, "Mode", "s", hw_mode_names[subscription->mode]);
  hw_dbus_add (properties, "State", "s", hw_state_names[stats.state]);
  hw_dbus_add (properties, "Queued", "u", stats.queued);
  hw_dbus_add (properties, "QueuedBytes", "t", stats.queued_bytes);
  hw_dbus_add (properties, "Dropped", "t", subscription->dropped);
  hw_dbus_add (properties, "ActivePrincipals", "u", stats.route.active_principals);
  hw_dbus_add (properties, "Owner", "s", subscription->owner);
  hw_dbus_add (properties, "Sink", "s", hw_subscriber_names[subscription->subscriber]);
  hw_dbus_add (properties, "Lag", "t", stats.lag);
  hw_dbus_add (properties, "Fair", "b", (gboolean) subscription->is_fair);
}

/* --- Listing -------------------------------------------------------------------------------- */

/* Principals in the list of all subscriptions, for each: ListPrincipals() tells the others. */
#define PRINCIPALS_OF_ONE 32

GVariant *
hw_dbus_list_principals (HwSubscription *subscription, guint maximum)
{
  g_autoptr (GArray) stats = hw_subscription_list_principals (subscription);
  GVariantBuilder builder;

  g_variant_builder_init (&builder, G_VARIANT_TYPE ("a(suttt)"));
  for (guint i = 0; i < MIN (stats->len, maximum); i++)
    {
      const HwPrincipalStat *stat = &g_array_index (stats, HwPrincipalStat, i);

      g_variant_builder_add (&builder, "(suttt)", stat->principal->name, stat->events, stat->bytes,
                             stat->lost, stat->oldest_id);
    }
  return g_variant_builder_end (&builder);
}

static void
describe (gpointer thing, GVariantBuilder *entry)
{
  HwSubscription *subscription = thing;
  HwSubscriptionStats stats = hw_subscription_get_stats (subscription);
  g_autofree char *path = hw_dbus_path_of_subscription (subscription->number);

  hw_dbus_add (entry, "path", "o", path);
  hw_dbus_add (entry, "number", "u", subscription->number);
  hw_dbus_add (entry, "owner", "s", subscription->owner);
  hw_dbus_add (entry, "mode", "s", hw_mode_names[subscription->mode]);
  hw_dbus_add (entry, "sink", "s", hw_subscriber_names[subscription->subscriber]);
  hw_dbus_add (entry, "patterns", "^as", subscription->filter->patterns);
  hw_dbus_add (entry, "queued", "u", stats.queued);
  hw_dbus_add (entry, "queued-bytes", "t", stats.queued_bytes);
  hw_dbus_add (entry, "dropped", "t", subscription->dropped);
  hw_dbus_add (entry, "lag", "t", stats.lag);
  hw_dbus_add (entry, "principals", "@a(suttt)",
               hw_dbus_list_principals (subscription, PRINCIPALS_OF_ONE));
}

GVariant *
hw_dbus_list_subscriptions (HwBus *bus, guint from)
{
  g_autoptr (GPtrArray) subscriptions = hw_bus_list_subscriptions (bus);
  guint first = 0;

  while (first < subscriptions->len &&
         ((HwSubscription *) g_ptr_array_index (subscriptions, first))->number < from)
    first++;
  return hw_dbus_new_list (subscriptions->pdata + first, subscriptions->len - first, describe);
}
