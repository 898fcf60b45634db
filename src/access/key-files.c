/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/key-files.h"

#include "access/secret.h"
#include "base/token.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_FILE      "ticket-key"
#define PAGE_KEY_FILE "page-key"

/* Also returns TRUE if either file cannot be examined, so that the caller does not delete a key
 * that may still be in use. */
static gboolean
is_same_file (const char *path, const char *other_path)
{
  struct stat one, other;

  return stat (path, &one) < 0 || stat (other_path, &other) < 0 ||
         (one.st_dev == other.st_dev && one.st_ino == other.st_ino);
}

/* Reads the key in @path. A missing file is created with @initial, (nullable), or else with a new
 * key. If a new key cannot be stored because the disk is full, it is used without a file. Returns:
 * (transfer full) (nullable). */
static char *
ensure_key (const char *path, const char *initial, GError **error)
{
  g_autofree char *folder = g_path_get_dirname (path);
  char *key = hw_secret_ensure (path, initial, error);

  /* GLib has no error code for an exceeded disk quota. So the disk is taken to be full if the file
   * is still missing although its folder is writable. */
  if (key != NULL || initial != NULL || access (path, F_OK) == 0 || errno != ENOENT ||
      access (folder, W_OK) < 0)
    return key;
  g_warning ("%s is not stored, and tickets will not outlast a restart or a reload: %s", path,
             (*error)->message);
  g_clear_error (error);
  return hw_token_generate ();
}

gboolean
hw_key_files_read (HwTokens *tokens,
                   const char *runtime_dir,
                   const char *state_dir,
                   const char *key_file,
                   GError **error)
{
  g_autofree char *path = g_build_filename (state_dir, KEY_FILE, NULL);
  g_autofree char *page_path = g_build_filename (runtime_dir, PAGE_KEY_FILE, NULL);
  /* Version 0.1 signs both kinds of tickets with the key in this file. Both keys start as copies of
   * it, so that tickets stay valid across an upgrade. The file is then removed, so that deleting
   * one of the new files does not bring the old key back. */
  g_autofree char *old_path = g_build_filename (runtime_dir, KEY_FILE, NULL);
  g_autofree char *old = hw_secret_read (old_path, NULL);
  g_autofree char *key =
    key_file != NULL ? hw_secret_read (key_file, error) : ensure_key (path, old, error);
  g_autofree char *page_key = key != NULL ? ensure_key (page_path, old, error) : NULL;

  if (page_key == NULL)
    return FALSE;
  if (old != NULL && !is_same_file (old_path, key_file != NULL ? key_file : path))
    unlink (old_path);
  hw_tokens_set_keys (tokens, key, page_key);
  return TRUE;
}
