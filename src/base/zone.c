/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/zone.h"

#include "base/error.h"
#include "base/fields.h"
#include "base/text.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NAME_CHARACTERS G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "_+-/"
#define DATABASE        "/usr/share/zoneinfo"
#define MAGIC           "TZif"
#define LOCAL_FILE      "/etc/localtime"
#define LOCAL_NAME_FILE "/etc/timezone"

#define HALF_HOUR_S ((gint64) 30 * 60)
#define MONTH_S     ((gint64) 31 * 24 * 60 * 60)

gboolean
hw_zone_refuse (const char *name, GError **error)
{
  g_autofree char *quoted = hw_text_quote (name, -1);

  return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "the time zone %s is unknown; expected a name from the zone database (tzdata) "
                    "in its letter case, such as Europe/Berlin or UTC; older names such as "
                    "Asia/Calcutta and US/Eastern may need the package tzdata-legacy",
                    quoted);
}

/* A name has no dots, so its path cannot lead out of the database. It begins in upper case, which
 * excludes the entries that are not zones, such as the link `localtime`. */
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

static char *
dup_path (const char *name)
{
  const char *database = g_getenv ("TZDIR");

  return g_build_filename (database != NULL && *database == '/' ? database : DATABASE, name, NULL);
}

/* GLib gets the path and not the name, because it would also accept a name as a POSIX rule, in
 * which UTC+2 is west of Greenwich. */
GTimeZone *
hw_zone_load (const char *name)
{
  g_autofree char *path = dup_path (name);

  if (g_str_equal (name, HW_ZONE_UTC))
    return g_time_zone_new_utc ();
  return hw_zone_check_name (name, NULL) && is_zone_file (path) ? g_time_zone_new_identifier (path)
                                                                : NULL;
}

/* --- The local zone --------------------------------------------------------------------------- */

const char *
hw_zone_get_local_source (void)
{
  const char *variable = g_getenv ("TZ");

  if (variable == NULL)
    return LOCAL_FILE;
  return *variable == ':' ? variable + 1 : variable;
}

/* Whether @source stands for UTC, which works without a zone database. */
static gboolean
means_utc (const char *source)
{
  static const char *const names[] = { "", HW_ZONE_UTC, "UTC0", "Etc/UTC", NULL };
  g_autofree char *target = NULL;

  if (!g_str_equal (source, LOCAL_FILE) || g_file_test (source, G_FILE_TEST_EXISTS))
    return g_strv_contains (names, source);
  /* A container without tzdata has no such file, or a link that leads nowhere. */
  target = g_file_read_link (source, NULL);
  return target == NULL || g_str_has_suffix (target, "/" HW_ZONE_UTC);
}

static char *
dup_local_path (void)
{
  const char *source = hw_zone_get_local_source ();

  return *source == '/' ? g_strdup (source) : dup_path (source);
}

/* g_time_zone_new_local() silently returns UTC for a $TZ that it cannot read, and for a copied
 * /etc/localtime whose name it does not find. */
GTimeZone *
hw_zone_load_local (void)
{
  const char *source = hw_zone_get_local_source ();
  g_autofree char *path = dup_local_path ();

  if (means_utc (source))
    return g_time_zone_new_utc ();
  if (is_zone_file (path))
    return g_time_zone_new_identifier (path);
  /* A value of $TZ that names no file may be a POSIX rule, such as JST-9. */
  return g_file_test (path, G_FILE_TEST_EXISTS) ? NULL : g_time_zone_new_identifier (source);
}

static gboolean
have_same_offsets (GTimeZone *a, GTimeZone *b, gint64 from_s, gint64 to_s, gint64 step_s)
{
  for (gint64 at_s = from_s; at_s < to_s; at_s += step_s)
    if (g_time_zone_get_offset (a, g_time_zone_find_interval (a, G_TIME_TYPE_UNIVERSAL, at_s)) !=
        g_time_zone_get_offset (b, g_time_zone_find_interval (b, G_TIME_TYPE_UNIVERSAL, at_s)))
      return FALSE;
  return TRUE;
}

/* Whether something is mounted over the file of the zone @name. If a container mounts a file on the
 * link /etc/localtime, the mount lands on the link's target in the zone database. That name then
 * gives the local times inside the container, but not to a headwayd outside it. */
static gboolean
is_mounted_over (const char *name)
{
  g_autofree char *path = dup_path (name);
  g_autofree char *real = realpath (path, NULL);
  g_autofree char *escaped = real != NULL ? g_regex_escape_string (real, -1) : NULL;
  g_autofree char *pattern = g_strconcat ("(?m)^\\S+ ", escaped, " ", NULL);
  g_autofree char *mounts = NULL;

  return real != NULL && g_file_get_contents ("/proc/self/mounts", &mounts, NULL, NULL) &&
         g_regex_match_simple (pattern, mounts, G_REGEX_RAW, 0);
}

/* Whether the zone @name has the same offsets as @local in the coming year, and with @in_past also
 * in the last hundred years. Comparing the files would not work, because the bytes of one zone
 * differ between systems. */
static gboolean
stands_for (const char *name, GTimeZone *local, gboolean in_past)
{
  g_autoptr (GTimeZone) zone = hw_zone_load (name);
  gint64 now_s = g_get_real_time () / G_USEC_PER_SEC;

  return zone != NULL &&
         (!in_past || have_same_offsets (zone, local, now_s - 1200 * MONTH_S, now_s, MONTH_S)) &&
         have_same_offsets (zone, local, now_s, now_s + 12 * MONTH_S, HALF_HOUR_S) &&
         (g_str_equal (name, HW_ZONE_UTC) || !is_mounted_over (name));
}

/* Returns: (transfer full) (nullable). */
static char *
search_database (GTimeZone *local, gboolean in_past)
{
  g_autofree char *path = dup_path ("zone.tab");
  g_autofree char *table = NULL;
  g_auto (GStrv) lines = NULL;

  if (!g_file_get_contents (path, &table, NULL, NULL))
    return NULL;
  lines = g_strsplit (table, "\n", -1);
  for (guint i = 0; lines[i] != NULL; i++)
    {
      /* The country, the coordinates, the name and a comment. */
      g_auto (GStrv) columns = g_strsplit (lines[i], "\t", -1);

      if (g_strv_length (columns) > 2 && stands_for (columns[2], local, in_past))
        return g_strdup (columns[2]);
    }
  return NULL;
}

/* Adds a candidate for the name of the local zone to @hints, if the database has that zone. @text:
 * (nullable): a name, or a path that ends with one. */
static void
add_hint (GPtrArray *hints, const char *text)
{
  static const char *const folders[] = { "zoneinfo/", "posix/" };
  g_autoptr (GTimeZone) zone = NULL;

  if (text == NULL)
    return;
  for (gsize i = 0; i < G_N_ELEMENTS (folders); i++)
    if (strstr (text, folders[i]) != NULL)
      text = strstr (text, folders[i]) + strlen (folders[i]);
  text = means_utc (text) ? HW_ZONE_UTC : text;
  zone = hw_zone_load (text);
  if (zone != NULL)
    g_ptr_array_add (hints, g_strdup (text));
}

/* Adds the names that the system suggests for the zone file @path, and UTC as a last resort. Any of
 * them can be out of date, so the caller has to verify them. */
static void
add_hints_for_file (GPtrArray *hints, const char *path)
{
  g_autofree char *target = g_file_read_link (path, NULL);
  g_autofree char *real = realpath (path, NULL);
  g_autofree char *written = NULL;

  add_hint (hints, target);
  add_hint (hints, real);
  if (g_file_get_contents (LOCAL_NAME_FILE, &written, NULL, NULL))
    add_hint (hints, g_strstrip (written));
  add_hint (hints, HW_ZONE_UTC);
}

char *
hw_zone_find_local_name (gboolean *is_certain)
{
  g_autoptr (GPtrArray) hints = g_ptr_array_new_with_free_func (g_free);
  g_autofree char *path = dup_local_path ();
  g_autoptr (GTimeZone) local = is_zone_file (path) ? g_time_zone_new_identifier (path) : NULL;
  char *name;

  add_hint (hints, hw_zone_get_local_source ());
  *is_certain = hints->len > 0;
  if (*is_certain)
    return g_strdup (hints->pdata[0]);
  if (local == NULL)
    return g_getenv ("TZ") == NULL ? g_strdup (HW_ZONE_UTC) : NULL;
  add_hints_for_file (hints, path);
  *is_certain = TRUE;
  for (guint i = 0; i < hints->len; i++)
    if (stands_for (hints->pdata[i], local, FALSE))
      return g_strdup (hints->pdata[i]);
  name = search_database (local, TRUE);
  if (name == NULL)
    name = search_database (local, FALSE);
  *is_certain = name != NULL;
  return name != NULL ? name : g_strdup (hints->pdata[0]);
}

GDateTime *
hw_zone_new_local_time (gint64 time_s)
{
  static GTimeZone *local;
  static gint64 reload_us;
  g_autoptr (GDateTime) utc = g_date_time_new_from_unix_utc (time_s);

  /* The user may change the zone while a subscriber is running. */
  if (g_get_monotonic_time () >= reload_us)
    {
      g_clear_pointer (&local, g_time_zone_unref);
      local = hw_zone_load_local ();
      reload_us = g_get_monotonic_time () + G_USEC_PER_SEC;
    }
  if (utc == NULL || local == NULL)
    return g_steal_pointer (&utc);
  return g_date_time_to_timezone (utc, local);
}
