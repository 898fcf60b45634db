/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>
#include <libpq-fe.h>

G_BEGIN_DECLS

/* Connects, checks that the database can keep the promises of `cluster`, makes the schema if it is
 * missing, and listens for notifications. Blocks, so a worker thread calls it. @password_file: may
 * be "". Returns: (transfer full) (nullable): NULL with one line that names what to change. */
PGconn *hw_cluster_connect (const char *address, const char *password_file, GError **error);

/* Makes one line of a message of libpq. (transfer full) */
GError *hw_cluster_error_new (const char *message);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (PGconn, PQfinish)
G_DEFINE_AUTOPTR_CLEANUP_FUNC (PGresult, PQclear)

G_END_DECLS
