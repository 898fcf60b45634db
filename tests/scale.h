/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

/* Returns: @full, or a tenth of it but at least 1 if HEADWAY_SHORT is in the environment.
 * `make check` sets that, and `make check-long` does not. */
static inline guint
test_scale (guint full)
{
  return g_getenv ("HEADWAY_SHORT") != NULL ? MAX (full / 10, 1) : full;
}
