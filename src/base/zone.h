/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Loads time zones by their IANA names, and finds the local zone of the user. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

#define HW_ZONE_NAME_MAX 64
#define HW_ZONE_UTC      "UTC"

/* Fails with INVALID_OPTION unless @name has the form of a zone name. The zone need not exist. */
gboolean hw_zone_check_name (const char *name, GError **error);
/* Sets the INVALID_OPTION error for the unknown zone @name. Returns: FALSE. */
gboolean hw_zone_refuse (const char *name, GError **error);
/* Blocks. Returns: (transfer full) (nullable): NULL if the zone database lacks @name. */
GTimeZone *hw_zone_load (const char *name);

/* Returns: $TZ without its leading colon, or else the path of the machine's zone file. */
const char *hw_zone_get_local_source (void);
/* Blocks. Returns: (transfer full) (nullable): NULL if that source cannot be read. */
GTimeZone *hw_zone_load_local (void);
/* Finds a name for the local zone. Blocks. @is_certain: (out): FALSE if the result is only a guess,
 * whose times may differ from the local ones. Returns: (transfer full) (nullable): NULL if $TZ is
 * neither a name nor a zone file. */
char *hw_zone_find_local_name (gboolean *is_certain);
/* Blocks; only for the main thread. Returns: (transfer full) (nullable): @time_s since 1970 in the
 * local zone, or in UTC if that cannot be read. */
GDateTime *hw_zone_new_local_time (gint64 time_s);

G_END_DECLS
