/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-folder.h"

#include <ftw.h>
#include <stdio.h>

#define OPEN_FOLDERS_MAX 8

static char *folder; /* owned, nullable */

static int
remove_entry (const char *path, const struct stat *info, int kind, struct FTW *place)
{
  return remove (path);
}

/* @data: (transfer full): the parent of `folder`. */
static void
remove_folder (gpointer data)
{
  g_autofree char *parent = data;

  g_assert_no_errno (nftw (parent, remove_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS));
  g_clear_pointer (&folder, g_free);
}

const char *
test_get_folder (void)
{
  const char *given = g_getenv (TEST_FOLDER_ENV);
  char *parent;

  if (given != NULL || folder != NULL)
    return given != NULL ? given : folder;
  parent = g_dir_make_tmp ("headway-store-XXXXXX", NULL);
  g_assert_nonnull (parent);
  folder = g_build_filename (parent, "state", NULL);
  g_test_queue_destroy (remove_folder, parent);
  return folder;
}
