/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Reads an HTTP address as the user writes it in `--http` or in HEADWAY_ADDRESS. Other tools write
 * a Unix socket as `unix:/PATH`, `unix:///PATH` or `http+unix://%2FPATH`, so those count too.
 * Returns: (transfer full) (nullable): the address in the form of HeadwayClient:uri, or NULL if
 * @url is not an HTTP address. */
char *hw_address_dup_http_uri (const char *url);

G_END_DECLS
