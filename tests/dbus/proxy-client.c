/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* proxy-client BUS GROUP SUBSCRIPTION: holds proxies from gdbus-codegen for the manager and these
 * paths. It prints one cached property of each at first, and whenever a proxy notifies. */
#include "config.h"

#include "stock-proxies.h"

/* The arguments of a constructor. */
#define AT(path)                                                                                   \
  G_BUS_TYPE_SESSION, G_DBUS_PROXY_FLAGS_DO_NOT_AUTO_START, "org.headway.Headway1", path, NULL, NULL

typedef struct
{
  StockManager *manager;
  StockBus *bus;
  StockGroup *group;
  StockSubscription *subscription;
} Proxies;

static void
print (const Proxies *self)
{
  g_auto (GStrv) uris = stock_manager_dup_http_uris (self->manager);

  g_print ("uris=%u ring-size=%u paused=%d state=%s\n", g_strv_length (uris),
           stock_bus_get_ring_size (self->bus), stock_group_get_paused (self->group),
           stock_subscription_get_state (self->subscription));
}

int
main (int argc, char *argv[])
{
  Proxies self;

  g_assert_cmpint (argc, ==, 4);
  self.manager = stock_manager_proxy_new_for_bus_sync (AT ("/org/headway/Headway1"));
  self.bus = stock_bus_proxy_new_for_bus_sync (AT (argv[1]));
  self.group = stock_group_proxy_new_for_bus_sync (AT (argv[2]));
  self.subscription = stock_subscription_proxy_new_for_bus_sync (AT (argv[3]));
  g_signal_connect_swapped (self.manager, "notify", G_CALLBACK (print), &self);
  g_signal_connect_swapped (self.bus, "notify", G_CALLBACK (print), &self);
  g_signal_connect_swapped (self.group, "notify", G_CALLBACK (print), &self);
  g_signal_connect_swapped (self.subscription, "notify", G_CALLBACK (print), &self);
  print (&self);
  for (;;)
    g_main_context_iteration (NULL, TRUE);
}
