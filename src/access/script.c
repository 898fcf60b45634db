/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A caller's folder can be on a mount that never answers. Each search therefore runs in its own
 * thread, which is abandoned after PATIENCE_US. No search begins while an abandoned thread is still
 * running, so that threads do not pile up. Scripts still get their names in the meantime, but
 * headwayd cannot notice that two of them share a name. */
#include "config.h"

#include "access/script.h"

#include <stdlib.h>

#define PATIENCE_US (2 * G_TIME_SPAN_SECOND)

/* One search. It is an atomic GRcBox, to which the searching and the waiting thread each hold a
 * reference. */
typedef struct
{
  char *stem;          /* owned: the absolute path to which search_run() appends endings */
  GAsyncQueue *answer; /* owned: gets the path (owned), or "" if there is no file */
  gboolean is_overdue; /* counted in `n_overdue`; unlocked, as only the last release reads it */
} Search;

static int n_overdue; /* atomic: the abandoned searches that are still running */

static void
search_clear (gpointer data)
{
  Search *self = data;

  if (self->is_overdue)
    g_atomic_int_add (&n_overdue, -1);
  g_free (self->stem);
  g_async_queue_unref (self->answer);
}

/* Node.js and Python also accept a module without its extension, or a folder, so this tries the
 * files that such an argument can stand for. */
static gpointer
search_run (gpointer data)
{
  static const char *const endings[] = { "",          ".js",         ".py", "/package.json",
                                         "/index.js", "/__main__.py" };
  Search *self = data;
  char resolved[PATH_MAX];
  const char *file = NULL;

  for (guint i = 0; i < G_N_ELEMENTS (endings) && file == NULL; i++)
    {
      g_autofree char *path = g_strconcat (self->stem, endings[i], NULL);

      if (g_file_test (path, G_FILE_TEST_IS_REGULAR))
        file = realpath (path, resolved);
    }
  g_async_queue_push (self->answer, g_strdup (file != NULL ? file : ""));
  g_atomic_rc_box_release_full (self, search_clear);
  return NULL;
}

/* Returns: (transfer full) (nullable): the real path of the file that @stem stands for; NULL if
 * there is none, or if the search takes too long. */
static char *
search_in_thread (const char *stem)
{
  Search *search = g_atomic_rc_box_new (Search);
  g_autofree char *file = NULL;
  GThread *thread;

  *search = (Search){ g_strdup (stem), g_async_queue_new_full (g_free) };
  thread = g_thread_try_new ("script", search_run, g_atomic_rc_box_acquire (search), NULL);
  if (thread == NULL)
    g_atomic_rc_box_release_full (search, search_clear);
  else
    {
      file = g_async_queue_timeout_pop (search->answer, PATIENCE_US);
      search->is_overdue = file == NULL;
      g_atomic_int_add (&n_overdue, search->is_overdue);
      g_thread_unref (thread);
    }
  g_atomic_rc_box_release_full (search, search_clear);
  return file != NULL && *file != '\0' ? g_steal_pointer (&file) : NULL;
}

char *
hw_script_find_file (const char *folder, const char *script)
{
  g_autofree char *stem = NULL;

  if (folder == NULL || !g_path_is_absolute (folder) || g_atomic_int_get (&n_overdue) > 0)
    return NULL;
  stem = g_build_filename (g_path_is_absolute (script) ? "/" : folder, script, NULL);
  /* Paths such as /dev/stdin would lead to the files of headwayd itself. */
  if (g_str_has_prefix (stem, "/dev/std") || g_str_has_prefix (stem, "/dev/fd/") ||
      g_str_has_prefix (stem, "/proc/"))
    return NULL;
  return search_in_thread (stem);
}
