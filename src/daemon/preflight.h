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

/* Checks that this user may read the password file of the cluster. This is a separate check because
 * headwayd starts even if it fails. */
gboolean hw_preflight_check_password (const HwSettings *settings, GError **error);

G_END_DECLS
