/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/accounts.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>

/* A record of a group has all its members. */
static constexpr gsize RECORD_BYTES = 4 * 1024 * 1024;
static constexpr int GROUPS_MAX = 65536;

/* Some modules report a missing entry with an error number. */
static gboolean
has_failed (int code)
{
  return code != 0 && code != ENOENT && code != ESRCH;
}

/* A directory service can leave the members out of a group, but it knows the groups of a user. */
static gboolean
is_member (const struct passwd *user, gid_t id)
{
  g_autofree gid_t *ids = g_new (gid_t, GROUPS_MAX);
  int n = GROUPS_MAX;

  for (n = getgrouplist (user->pw_name, user->pw_gid, ids, &n); n > 0; n--)
    if (ids[n - 1] == id)
      return TRUE;
  return FALSE;
}

static const char *
find_value (char **names, const char *prefix)
{
  for (; *names != NULL; names++)
    if (g_str_has_prefix (*names, prefix))
      return *names + strlen (prefix);
  return NULL;
}

/* Returns: (transfer full) (nullable): as a value of the table. */
static char **
confirm (const char *maker)
{
  g_auto (GStrv) names = g_strsplit (maker, "\n", -1);
  g_autoptr (GStrvBuilder) confirmed = g_strv_builder_new ();
  g_autofree char *buffer = g_malloc (2 * RECORD_BYTES);
  const char *uid = find_value (names, "uid:"), *name = find_value (names, "user:");
  struct passwd user, *found = NULL;

  if (uid != NULL && has_failed (getpwuid_r ((uid_t) g_ascii_strtoull (uid, NULL, 10), &user,
                                             buffer, RECORD_BYTES, &found)))
    return NULL;
  /* The number of a deleted account may have gone to another one. */
  if (found == NULL || (name != NULL && strcmp (name, user.pw_name) != 0))
    return g_strv_builder_end (confirmed);
  for (char **at = names; *at != NULL; at++)
    {
      struct group group, *found_group = NULL;

      if (g_str_has_prefix (*at, "group:") &&
          has_failed (getgrnam_r (*at + strlen ("group:"), &group, buffer + RECORD_BYTES,
                                  RECORD_BYTES, &found_group)))
        return NULL;
      if (g_str_has_prefix (*at, "uid:") || g_str_has_prefix (*at, "user:") ||
          (found_group != NULL && is_member (&user, group.gr_gid)))
        g_strv_builder_add (confirmed, *at);
    }
  return g_strv_builder_end (confirmed);
}

static void
confirm_all (GTask *task, gpointer source, gpointer makers, GCancellable *cancellable)
{
  GHashTableIter iter;
  gpointer maker;

  g_hash_table_iter_init (&iter, makers);
  while (g_hash_table_iter_next (&iter, &maker, NULL))
    g_hash_table_iter_replace (&iter, confirm (maker));
  g_task_return_pointer (task, makers, (GDestroyNotify) g_hash_table_unref);
}

GHashTable *
hw_accounts_new_table (void)
{
  return g_hash_table_new_full (g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_strfreev);
}

void
hw_accounts_confirm (GHashTable *makers, GAsyncReadyCallback callback, gpointer user_data)
{
  g_autoptr (GTask) task = g_task_new (NULL, NULL, callback, user_data);

  g_task_set_task_data (task, makers, NULL);
  g_task_run_in_thread (task, confirm_all);
}
