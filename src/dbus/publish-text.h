/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Manager.Publish(), which creates the bus if necessary. Answers @call, (transfer full). */
void hw_dbus_publish_text (HwDBusCall *call);

G_END_DECLS
