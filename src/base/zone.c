/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/zone.h"

#include "base/error.h"
#include "base/fields.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define NAME_CHARACTERS G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "_+-/"
#define DATABASE        "/usr/share/zoneinfo"
#define MAGIC           "TZif"

gboolean
hw_zone_refuse (const char *name, GError **error)
{
  g_autofree char *quoted = hw_field_quote (name);

  return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "the time zone %s is unknown; expected a name from the zone database (tzdata) "
                    "in its letter case, such as Europe/Berlin or UTC; older names such as "
                    "Asia/Calcutta and US/Eastern may need the package tzdata-legacy",
                    quoted);
}

/* Without dots no name leaves the database. Its other entries, such as the link `localtime`, begin
 * in lower case. */
gboolean
hw_zone_check_name (const char *name, GError **error)
{
  return (g_ascii_isupper (*name) && strlen (name) <= HW_ZONE_NAME_MAX &&
          name[strspn (name, NAME_CHARACTERS)] == '\0' && strstr (name, "//") == NULL) ||
         hw_zone_refuse (name, error);
}

static gboolean
is_zone_file (const char *path)
{
  int fd = open (path, O_RDONLY | O_CLOEXEC);
  char start[sizeof MAGIC - 1];
  gboolean is_zone = fd >= 0 && read (fd, start, sizeof start) == sizeof start &&
                     memcmp (start, MAGIC, sizeof start) == 0;

  if (fd >= 0)
    close (fd);
  return is_zone;
}

/* Given only the name, GLib would also take a rule of POSIX, in which UTC+2 is west of Greenwich.
 */
GTimeZone *
hw_zone_load (const char *name)
{
  const char *database = g_getenv ("TZDIR");
  g_autofree char *path =
    g_build_filename (database != NULL && *database == '/' ? database : DATABASE, name, NULL);

  if (g_str_equal (name, HW_ZONE_UTC))
    return g_time_zone_new_utc ();
  return hw_zone_check_name (name, NULL) && is_zone_file (path) ? g_time_zone_new_identifier (path)
                                                                : NULL;
}
