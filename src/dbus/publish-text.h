/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Serves Manager.Publish(), which publishes a text to a bus that is given by its name. */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* Creates the bus if necessary, and publishes the text. Answers @call, (transfer full). */
void hw_dbus_publish_text (HwDBusCall *call);

G_END_DECLS
