/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/names.h"
#include "engine/event/event.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* Events as the message bus carries them. data/org.headway.Headway1.Bus.xml describes the parts. */
#define HW_VARIANT_EVENT  HW_DBUS_EVENT
#define HW_VARIANT_EVENTS "a" HW_VARIANT_EVENT

/**
 * hw_variant_new_event:
 * @resume_id: the member `resume-id` of the dictionary; 0: no such member
 *
 * Returns: (transfer floating): @event as HW_VARIANT_EVENT
 */
GVariant *hw_variant_new_event (HwEvent *event, guint64 resume_id);

G_END_DECLS
