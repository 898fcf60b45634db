/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Detects a connection pooler in transaction mode, which headwayd cannot work with. */
#pragma once

#include "cluster/session.h"

G_BEGIN_DECLS

/**
 * hw_pooler_check:
 * @session: a connection through a pooler, with its `pid`
 * @other: a second connection through the same pooler, which is of no use afterwards
 *
 * A pooler in transaction mode gives each transaction any server process. That lacks the settings
 * that make a commit safe, and would pass headwayd's on to other clients. Blocks.
 *
 * Returns: whether it is proven that @session keeps its server process
 */
gboolean hw_pooler_check (HwSession *session, PGconn *other, GError **error);

G_END_DECLS
