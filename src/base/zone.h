/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Time zones by their IANA names. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_ZONE_NAME_MAX 64
#define HW_ZONE_UTC      "UTC"

/* FALSE with INVALID_OPTION unless @name has the form of one. */
gboolean hw_zone_check_name (const char *name, GError **error);
/* Sets INVALID_OPTION. Returns: FALSE. */
gboolean hw_zone_refuse (const char *name, GError **error);
/* Blocks. Returns: (transfer full) (nullable): NULL if the zone database lacks it. */
GTimeZone *hw_zone_load (const char *name);

G_END_DECLS
