/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/principal-queue.h"

#include "dbus/info.h"
#include "dbus/subscription-view.h"

#include <string.h>

#define NODE "principal"

typedef struct
{
  HwDBusObject object;
  char *principal; /* owned */
  HwPrincipalStat stat;
} QueueObject;

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  const QueueObject *self = (QueueObject *) object;

  hw_dbus_add (properties, "Principal", "s", self->principal);
  hw_dbus_add (properties, "Queued", "u", self->stat.events);
  hw_dbus_add (properties, "QueuedBytes", "t", self->stat.bytes);
  hw_dbus_add (properties, "Lost", "t", self->stat.lost);
  hw_dbus_add (properties, "OldestId", "t", self->stat.oldest_id);
}

static void
clear (HwDBusObject *object)
{
  g_free (((QueueObject *) object)->principal);
}

static const HwDBusInterface queue_interface = {
  .info = &hw_dbus_info_principal_queue_interface,
  .add_properties = add_properties,
  .clear = clear,
};

HwDBusObject *
hw_dbus_principal_queue_find (HwDBusDoor *door, const HwDBusPeer *peer, const char *path)
{
  const char *rest = NULL;
  HwSubscription *subscription = hw_dbus_subscription_resolve (door, peer, path, &rest);
  g_autofree char *name = NULL;
  HwPrincipalStat stat;
  QueueObject *self;

  if (subscription != NULL && g_str_has_prefix (rest, "/" NODE "/"))
    name = hw_dbus_path_decode (rest + strlen ("/" NODE "/"));
  if (name == NULL || !hw_subscription_find_principal (subscription, name, &stat))
    return NULL;
  self = hw_dbus_object_new (door, &queue_interface, sizeof *self);
  self->object.path = g_strdup (path);
  self->principal = g_steal_pointer (&name);
  self->stat = stat;
  return &self->object;
}

void
hw_dbus_principal_queue_add_children (const HwDBusCall *call, GHashTable *children)
{
  const char *path = g_dbus_message_get_path (call->message);
  const char *rest = NULL;
  HwSubscription *subscription = hw_dbus_subscription_resolve (call->door, call->peer, path, &rest);
  g_autoptr (GArray) stats = NULL;

  if (subscription == NULL || (*rest != '\0' && !g_str_equal (rest, "/" NODE)))
    return;
  stats = hw_subscription_list_principals (subscription);
  if (*rest == '\0' && stats->len > 0)
    {
      g_hash_table_add (children, g_strdup (NODE));
      return;
    }
  for (guint i = 0; i < stats->len; i++)
    {
      const HwPrincipal *principal = g_array_index (stats, HwPrincipalStat, i).principal;

      g_hash_table_add (children, hw_dbus_path_encode ("", principal->name));
    }
}
