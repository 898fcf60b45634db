/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/options.h"

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * hw_takeover_check:
 * @message_bus: its address
 * @options: name the folders and the Unix socket
 * @addresses: TCP addresses to listen at
 *
 * For `--replace`: whether a new instance could listen once the running one has stopped. Nothing
 * is stopped yet, so a refusal hurts nobody. Blocks, during start only.
 */
gboolean hw_takeover_check (const char *message_bus,
                            const HwDaemonOptions *options,
                            char **addresses,
                            GError **error);

/* Whether a headwayd answers a request on the Unix socket @path. Blocks, during start only. */
gboolean hw_takeover_is_answered (const char *path);

G_END_DECLS
