/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/connect.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/* Connects to the current primary among the servers of @settings. libpq would try them in turn,
 * wait for each silent one, and stop at the first that accepts writes, even a former primary. So
 * this tries all at once, and prefers the newest timeline among those that pass every check. */
void hw_failover_connect_async (const HwClusterSettings *settings,
                                GCancellable *cancellable,
                                GAsyncReadyCallback callback,
                                gpointer user_data);
/* Returns: (transfer full) (nullable): as hw_cluster_connect(). */
HwSession *hw_failover_connect_finish (GAsyncResult *result, GError **error);

G_END_DECLS
