/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/group.h"

#include "base/names.h"
#include "dbus/bus.h"
#include "dbus/info.h"
#include "dbus/operations.h"

typedef struct
{
  HwDBusObject object;
  HwBus *bus;              /* owned */
  char *name;              /* owned */
  const HwGroupInfo *info; /* borrowed while `then` runs */
  HwDBusHandler then;      /* waits for `info` */
} GroupObject;

static void
handle_operation (HwDBusCall *call)
{
  GroupObject *self = (GroupObject *) call->object;

  hw_dbus_operation_serve (call, self->bus, self->name);
}

static void
handle_cancel_take (HwDBusCall *call)
{
  hw_dbus_take_cancel (call);
  hw_dbus_call_return (call, NULL);
}

static void
on_loaded (HwDBusCall *call, const HwReply *reply)
{
  GroupObject *self = (GroupObject *) call->object;

  self->info = &reply->group;
  self->then (call);
}

static void
load (HwDBusCall *call, HwDBusHandler then)
{
  GroupObject *self = (GroupObject *) call->object;

  self->then = then;
  hw_dbus_operation_run (call, self->bus, HW_OPERATION_GET_GROUP, self->name, on_loaded);
}

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  hw_fields_add_properties (hw_group_fields, ((GroupObject *) object)->info, properties);
}

static void
clear (HwDBusObject *object)
{
  GroupObject *self = (GroupObject *) object;

  g_object_unref (self->bus);
  g_free (self->name);
}

static const HwDBusMethod methods[] = {
  { "CancelTake", handle_cancel_take },
  { NULL, handle_operation },
};

const HwDBusInterface hw_dbus_group_interface = {
  .info = &hw_dbus_info_group_interface,
  .methods = methods,
  .load = load,
  .add_properties = add_properties,
  .clear = clear,
};

HwDBusObject *
hw_dbus_group_find (HwDBusDoor *door, const char *path)
{
  g_autofree char *name = hw_dbus_path_find_group (path);
  HwBus *bus = name != NULL ? hw_dbus_bus_find (door, path) : NULL;
  GroupObject *self;

  if (bus == NULL)
    return NULL;
  self = hw_dbus_object_new (door, &hw_dbus_group_interface, sizeof *self);
  self->object.path = g_strdup (path);
  self->bus = g_object_ref (bus);
  self->name = g_steal_pointer (&name);
  return &self->object;
}
