/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/last-stop.h"

#include "base/clock.h"

#include <glib/gstdio.h>
#include <string.h>

#define FILE_NAME "last-stop"
#define RECENT_US (10 * G_TIME_SPAN_SECOND)

/* The note includes the boot id, because a runtime directory in ~/.cache outlasts a reboot.
 * Returns: (transfer full): the id with its newline, or an empty string without /proc. */
static char *
read_boot_id (void)
{
  char *id = NULL;

  g_file_get_contents ("/proc/sys/kernel/random/boot_id", &id, NULL, NULL);
  return id != NULL ? id : g_strdup ("");
}

static gint64
get_uptime_us (void)
{
  return hw_clock_get_suspended_us () + g_get_monotonic_time ();
}

void
hw_last_stop_save (const char *runtime_dir)
{
  g_autofree char *path = g_build_filename (runtime_dir, FILE_NAME, NULL);
  g_autofree char *boot_id = read_boot_id ();
  g_autofree char *text = g_strdup_printf ("%s%" G_GINT64_FORMAT, boot_id, get_uptime_us ());
  g_autoptr (GError) error = NULL;

  if (!g_file_set_contents_full (path, text, -1, G_FILE_SET_CONTENTS_NONE, 0600, &error))
    g_info ("transient values will be removed at the next start: %s", error->message);
}

gboolean
hw_last_stop_take (const char *runtime_dir)
{
  g_autofree char *path = g_build_filename (runtime_dir, FILE_NAME, NULL);
  g_autofree char *boot_id = read_boot_id ();
  g_autofree char *text = NULL;
  gint64 now_us = get_uptime_us ();

  return g_file_get_contents (path, &text, NULL, NULL) && g_unlink (path) == 0 &&
         g_str_has_prefix (text, boot_id) &&
         g_ascii_string_to_signed (text + strlen (boot_id), 10, now_us - RECENT_US, now_us, NULL,
                                   NULL);
}
