/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/proc.h"

#include "base/limits.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Bytes that are read of one file. */
#define FILE_MAX       ((gsize) 64 * 1024)
#define WHOLE_FILE_MAX ((gsize) 4 * 1024 * 1024)

/* Linux starts no program with a larger environment. */
#define ENVIRONMENT_MAX ((gssize) 6 * 1024 * 1024)

/* Bytes that the name of a program keeps in a principal. */
#define NAME_BYTES G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "._:@-"

/* Reads at most @max bytes. @is_whole: (out): whether the end of the file was reached. */
static GString *
read_file (int directory, const char *name, gsize max, gboolean *is_whole)
{
  g_autoptr (GString) text = NULL;
  struct stat status;
  gssize n = 1;
  int fd = openat (directory, name, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);

  if (fd < 0)
    return NULL;
  if (fstat (fd, &status) < 0 || !S_ISREG (status.st_mode))
    {
      close (fd);
      errno = EINVAL;
      return NULL;
    }
  text = g_string_sized_new (1024);
  while (n > 0 && text->len < max)
    {
      char bytes[4096];

      n = read (fd, bytes, MIN (sizeof bytes, max - text->len));
      g_string_append_len (text, bytes, MAX (n, 0));
    }
  close (fd);
  *is_whole = n == 0;
  return g_steal_pointer (&text);
}

GString *
hw_proc_read_file (int directory, const char *name)
{
  return read_file (directory, name, FILE_MAX, &(gboolean){ FALSE });
}

GString *
hw_proc_read_whole_file (int directory, const char *name)
{
  gboolean is_whole = FALSE;
  g_autoptr (GString) text = read_file (directory, name, WHOLE_FILE_MAX, &is_whole);

  return is_whole ? g_steal_pointer (&text) : NULL;
}

gboolean
hw_proc_is_hidden (int error)
{
  return error == ENOENT || error == EACCES || error == EPERM;
}

char **
hw_proc_read_stat (int directory)
{
  g_autoptr (GString) stat = hw_proc_read_file (directory, "stat");
  /* The name of the program stands in brackets, and may have some itself. */
  const char *end = stat != NULL ? strrchr (stat->str, ')') : NULL;

  return end != NULL && end[1] == ' ' ? g_strsplit (end + 2, " ", -1) : NULL;
}

char *
hw_proc_make_name (const char *kind, const char *name)
{
  g_autofree char *whole = g_strconcat (kind, name, NULL);

  return g_strcanon (g_strndup (whole, HW_PRINCIPAL_MAX), NAME_BYTES, '_');
}

char *
hw_proc_read_cgroup (int directory)
{
  g_autoptr (GString) text = hw_proc_read_file (directory, "cgroup");
  g_auto (GStrv) lines = NULL;
  const char *found = "";

  if (text == NULL)
    return hw_proc_is_hidden (errno) ? g_strdup ("") : NULL;
  lines = g_strsplit (text->str, "\n", -1);
  for (guint i = 0; lines[i] != NULL; i++)
    {
      const char *controllers = strchr (lines[i], ':');

      /* A container tool may have mounted the cgroup v1 hierarchy `name=systemd` although systemd
       * does not use it. So that hierarchy is ignored if the process is at its root. */
      if (controllers != NULL && g_str_has_prefix (controllers, ":name=systemd:") &&
          !g_str_equal (controllers, ":name=systemd:/"))
        return g_strdup (controllers + strlen (":name=systemd:"));
      if (g_str_has_prefix (lines[i], "0::"))
        found = lines[i] + strlen ("0::");
    }
  return g_strdup (found);
}

gboolean
hw_proc_is_unit (const char *step)
{
  return g_str_has_suffix (step, ".service") || g_str_has_suffix (step, ".scope");
}

char *
hw_proc_read_link (int directory, const char *name)
{
  char path[PATH_MAX];
  gssize length = readlinkat (directory, name, path, sizeof path - 1);

  if (length <= 0)
    return NULL;
  path[length] = '\0';
  /* An upgrade replaces the file of a program that runs. */
  if (g_str_has_suffix (path, " (deleted)"))
    path[length - (gssize) strlen (" (deleted)")] = '\0';
  return g_strdup (path);
}

char *
hw_proc_read_variable (int directory, const char *name)
{
  g_autofree char *prefix = g_strconcat (name, "=", NULL);
  g_autoptr (GString) entry = g_string_new (NULL);
  gboolean is_found = FALSE;
  char bytes[4096];
  gssize n = 1;
  int fd = openat (directory, "environ", O_RDONLY | O_CLOEXEC);

  if (fd < 0)
    return NULL;
  for (gssize total = 0; !is_found && n > 0 && total < ENVIRONMENT_MAX; total += n)
    {
      n = read (fd, bytes, sizeof bytes);
      for (gssize i = 0; !is_found && i < n; i++)
        if (bytes[i] == '\0' && g_str_has_prefix (entry->str, prefix))
          is_found = TRUE;
        else if (bytes[i] == '\0')
          g_string_truncate (entry, 0);
        else if (entry->len < PATH_MAX)
          g_string_append_c (entry, bytes[i]);
    }
  close (fd);
  return is_found && entry->len > strlen (prefix) ? g_strdup (entry->str + strlen (prefix)) : NULL;
}
