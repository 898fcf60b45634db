/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets a worker outlast its message bus. Both functions do nothing over HTTP. */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* How long a unit without a running job waits for a message bus that cannot be reached. */
#define HW_CLI_RECONNECT_SECONDS 10

/* Precondition: @client has been used. @address_file: see base/reconnect.h. */
void hw_cli_reconnect_enable (HeadwayClient *client, const char *address_file);
/* Fails if the connection is lost and cannot be replaced at the moment. */
gboolean hw_cli_reconnect_try (HeadwayClient *client, GError **error);

G_END_DECLS
