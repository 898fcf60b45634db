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

/* Publish() and PublishMany(): check all events first, then hand one batch to the engine, whose end
 * answers @call, (transfer full). @last: lives as long as the object of @call. */
void hw_dbus_publish (HwDBusCall *call, HwBus *bus, HwDBusLastOutcome *last);
void hw_dbus_publish_many (HwDBusCall *call, HwBus *bus, HwDBusLastOutcome *last);

G_END_DECLS
