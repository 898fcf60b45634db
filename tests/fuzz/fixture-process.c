/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-process.h"

#include "access/identity.h"
#include "engine/event/topic.h"

#include <glib/gstdio.h>
#include <string.h>

char **
process_fixture_read (const char *name, const guint8 *data, gsize size, gboolean is_session)
{
  static const HwProcess process = { .uid = 7, .pid = 1, .fd = -1 };
  /* On a busy disk one input took 25 ms. */
  g_autofree char *directory = g_mkdtemp (g_strdup ("/dev/shm/headway-fuzz-XXXXXX"));
  g_autofree char *root = g_build_filename (directory, "root", NULL);
  g_autofree char *path = g_build_filename (directory, name, NULL);
  g_autofree char *file = NULL;
  char **names;

  g_assert_no_errno (g_mkdir (root, 0700));
  g_assert_true (g_file_set_contents_full (path, (const char *) data, (gssize) size,
                                           G_FILE_SET_CONTENTS_NONE, 0600, NULL));
  names = hw_identity_read (directory, &process, is_session, NULL, &file);
  g_assert_true (names == NULL || hw_principal_check (names[0], strlen (names[0]), NULL));
  g_remove (path);
  g_remove (root);
  g_remove (directory);
  return names;
}
