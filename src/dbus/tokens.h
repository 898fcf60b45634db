/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "dbus/door.h"

G_BEGIN_DECLS

/* The methods of the Manager for tokens and tickets. */
void hw_dbus_create_token (HwDBusCall *call);
void hw_dbus_renew_token (HwDBusCall *call);
void hw_dbus_revoke_token (HwDBusCall *call);
void hw_dbus_count_scheduled (HwDBusCall *call);
void hw_dbus_list_tokens (HwDBusCall *call);
void hw_dbus_create_ticket (HwDBusCall *call);

G_END_DECLS
