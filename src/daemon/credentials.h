/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/options.h"
#include "daemon/settings.h"
#include "http/context.h"

G_BEGIN_DECLS

/**
 * HwCredentials:
 *
 * Keeps the secrets of the HTTP server in step with their files: the token of headwayd's user, the
 * keys that sign tickets, and the TLS certificate. The daemon owns it. All functions block.
 */
typedef struct _HwCredentials HwCredentials;

/* Reads the files that an administrator provides, and creates nothing. A certificate that clients
 * would refuse only gets a warning. */
gboolean hw_credentials_check (const HwDaemonOptions *options,
                               const HwSettings *settings,
                               GError **error);

/* Reads or creates all files. @options and @http: borrowed, outlive the result. `tokens` of @http
 * must be set; this sets its `needs_token`, `token_file` and `tls`. */
HwCredentials *hw_credentials_new (const HwDaemonOptions *options,
                                   const HwSettings *settings,
                                   HwHttpSettings *http,
                                   GError **error);
void hw_credentials_free (HwCredentials *self);

/* Reads all files again. If a file has become unusable, this logs a warning and keeps using its
 * previous secret. */
void hw_credentials_reload (HwCredentials *self, const HwSettings *settings);

/* Whether the token file that headwayd generates is missing. */
gboolean hw_credentials_lack_token (HwCredentials *self);
/* Creates that file with a new token. If that fails, the previous token is revoked all the same. */
void hw_credentials_renew_token (HwCredentials *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCredentials, hw_credentials_free)

G_END_DECLS
