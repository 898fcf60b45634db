/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets a worker reconnect after its message bus has ended. Both functions do nothing over HTTP. */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* How long a worker that runs as a unit, and has no running job, waits for a message bus that
 * cannot be reached. */
#define HW_CLI_RECONNECT_SECONDS 10

/* Makes @client replace its connection when that is lost. @client must have connected already.
 * @address_file: see base/reconnect.h. */
void hw_cli_reconnect_enable (HeadwayClient *client, const char *address_file);
/* Replaces the connection if it is lost. Fails if that is not possible at the moment. */
gboolean hw_cli_reconnect_try (HeadwayClient *client, GError **error);

G_END_DECLS
