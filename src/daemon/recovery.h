/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headwayd --check-backup` and `headwayd --restore`. Both block, and print their results. */
#pragma once

#include "daemon/options.h"

G_BEGIN_DECLS

gboolean hw_recovery_check (const char *path, GError **error);
/* As root, it becomes the owner of the state directory. */
gboolean hw_recovery_restore (const HwDaemonOptions *options, GError **error);

G_END_DECLS
