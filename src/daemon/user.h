/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/options.h"

G_BEGIN_DECLS

/* As root, headwayd becomes the owner of its state directory. Otherwise it would leave files there
 * that the service, which runs as that user, cannot read. */
gboolean hw_user_become_owner (const HwDaemonOptions *options, GError **error);
/* The same for a check: it changes only the effective ids, and creates nothing. */
gboolean hw_user_act_as_owner (const HwDaemonOptions *options, GError **error);
/* Whether the effective user may not read @path. */
gboolean hw_user_is_denied (const char *path);

G_END_DECLS
