/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/**
 * HwDBusLastOutcome:
 * @value: (nullable): the `a{sv}` that says @outcome
 *
 * The last answer to a publish on a bus. Most publishes have the same outcome as the one before.
 */
typedef struct
{
  GVariant *value; /* owned */
  HwOutcome outcome;
} HwDBusLastOutcome;

/* When to publish, in milliseconds. G_MAXUINT64 marks a time that was not given. */
typedef struct
{
  guint64 delay_ms;
  guint64 at_ms;
  gboolean replaces;
  gboolean restores;
} HwDBusTiming;

/**
 * HwDBusPublication:
 * @publication: all of the event but its principal; borrowed from the arguments
 * @names_principal: the options have the key `principal`
 * @principal: (nullable): that name; "" stands for the system principal
 * @key: (nullable): the publisher's name for the publish
 *
 * The arguments of Publish(). hw_event_new() still has to check them.
 */
typedef struct
{
  HwPublication publication;
  gboolean names_principal;
  const char *principal;
  const char *key;
  HwDBusTiming timing;
} HwDBusPublication;

/* Reads the arguments of Publish(), or one event of PublishMany(), without a copy. FALSE with
 * HW_ERROR_INVALID_OPTION. */
gboolean hw_dbus_read_publication (
  HwDBusPublication *self, const char *topic, const char *data, GVariant *options, GError **error);

/* Publish() and PublishMany(): check all events first, then hand one batch to the engine, whose end
 * answers @call, (transfer full). @last: lives as long as the object of @call. */
void hw_dbus_publish (HwDBusCall *call, HwBus *bus, HwDBusLastOutcome *last);
void hw_dbus_publish_many (HwDBusCall *call, HwBus *bus, HwDBusLastOutcome *last);

G_END_DECLS
