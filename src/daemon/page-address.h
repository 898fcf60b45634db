/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/server.h"

G_BEGIN_DECLS

/* A browser needs TCP. Where no setting gives an address on loopback, headwayd takes a free port. A
 * file in the runtime directory keeps that port over restarts. A page is bound to its origin, and
 * could not follow headwayd to another port. */

/* Returns: (transfer none) (nullable): such as "http://127.0.0.1:8787"; NULL with UNAVAILABLE or
 * NOT_SUPPORTED. */
const char *hw_page_address_ensure (HwHttpServer *http, const char *runtime_dir, GError **error);
/* Listens where an earlier run has served the live page. Returns: TRUE if a port was opened. */
gboolean hw_page_address_restore (HwHttpServer *http, const char *runtime_dir);

G_END_DECLS
