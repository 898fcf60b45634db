/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/options.h"
#include "daemon/settings.h"

G_BEGIN_DECLS

/* Finds the mistakes in @options that would stop the start. It binds and creates nothing, so that
 * --check-config can call it while another instance uses the same addresses and directories. */
gboolean hw_preflight_check (const HwDaemonOptions *options,
                             const HwSettings *settings,
                             GError **error);

/* Whether this user may read the password of the cluster. A start goes on without it. */
gboolean hw_preflight_check_password (const HwSettings *settings, GError **error);

G_END_DECLS
