/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Explains in words why the access rules allow or deny something, for Manager.Explain() and `GET
 * /access`. */
#pragma once

#include "access/tokens.h"

G_BEGIN_DECLS

/**
 * hw_explain:
 * @who: the names of the caller to explain, such as `uid:1000 group:adm`; "" for @asker
 * @topic: "" for all topics
 * @is_allowed: (out): the decision; TRUE if @verb, @bus and @topic are all empty
 *
 * Explains an access decision or, with @verb, @bus and @topic empty, all permissions of @who.
 *
 * Returns: (transfer full) (nullable): NULL with NOT_AUTHORIZED, INVALID_OPTION, INVALID_NAME or
 *   INVALID_PATTERN.
 */
char *hw_explain (HwEngine *engine,
                  HwTokens *tokens,
                  const HwCaller *asker,
                  const char *who,
                  const char *verb,
                  const char *bus,
                  const char *topic,
                  gboolean *is_allowed,
                  GError **error);

G_END_DECLS
