/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>
#include "lib/link.h"

G_BEGIN_DECLS

/* The link lives as long as @client. */
HwLink *hw_link_of (HeadwayClient *client);
/* Gives an object that was made without its properties `client` and `bus` a client of the session
 * bus, and a name that headwayd refuses. */
void hw_client_fill_in (HeadwayClient **client, char **bus);

G_END_DECLS
