/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>
#include "lib/lanes.h"

G_BEGIN_DECLS

/* The link lives as long as @client. */
HwLink *hw_link_of (HeadwayClient *client);
HwLanes *hw_lanes_of (HeadwayClient *client);
/* Gives an object that was made without its properties `client` and `bus` a default client,
 * and a name that headwayd refuses. */
void hw_client_fill_in (HeadwayClient **client, char **bus);

/* Returns: (transfer full) (nullable): the result of hw_lanes_run_async(). */
GVariant *hw_client_finish (HeadwayClient *self, GAsyncResult *result, GError **error);
/* @result: (transfer full) (nullable). */
guint64 hw_result_to_number (GVariant *result);
gboolean hw_result_to_success (GVariant *result);

G_END_DECLS
