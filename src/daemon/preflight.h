/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Checks the options and settings of headwayd before it starts. */
#pragma once

#include "daemon/options.h"
#include "daemon/settings.h"

G_BEGIN_DECLS

/* Finds the mistakes in @options that would keep headwayd from starting. It binds and creates
 * nothing, so that --check-config can call it while another instance uses the same addresses and
 * directories. */
gboolean hw_preflight_check (const HwDaemonOptions *options,
                             const HwSettings *settings,
                             GError **error);

/* Fails if the effective user is denied access to `cluster-password-file`. Only --check-config
 * calls this, when root checks as the user of the service. A start does not, because headwayd can
 * run without the password and then only fails to connect to the cluster. */
gboolean hw_preflight_check_password (const HwSettings *settings, GError **error);

G_END_DECLS
