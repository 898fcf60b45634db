/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/session.h"

G_BEGIN_DECLS

/* The settings `cluster`, `cluster-password-file` and `cluster-copies`. Strings may be "". */
typedef struct
{
  char *address;       /* owned */
  char *password_file; /* owned */
  guint copies;
  gboolean is_heartbeat; /* so the connection needs no notifications */
  gboolean may_create;   /* see hw_migration_run() */
  gboolean may_migrate;
} HwClusterSettings;

void hw_cluster_settings_copy (HwClusterSettings *to, const HwClusterSettings *from);
void hw_cluster_settings_clear (HwClusterSettings *self);

/* The number of servers in @settings that can be tried separately; at least 1. */
guint hw_cluster_count_servers (const HwClusterSettings *settings);

/**
 * hw_cluster_connect:
 * @server: an index below hw_cluster_count_servers()
 * @is_primary: (out): whether the server was reached and accepts writes
 *
 * Connects, checks that the database can keep the promises of `cluster`, migrates the schema, and
 * listens for notifications. Blocks, so a worker thread calls it.
 *
 * Returns: (transfer full) (nullable): NULL with one line that names what to change.
 */
HwSession *hw_cluster_connect (const HwClusterSettings *settings,
                               guint server,
                               gboolean *is_primary,
                               GError **error);

G_END_DECLS
