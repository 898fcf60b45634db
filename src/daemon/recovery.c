/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/recovery.h"

#include "access/tokens.h"
#include "daemon/daemon.h"
#include "daemon/user.h"
#include "store/backup.h"
#include "store/vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <unistd.h>

#define TOKEN_PREFIX HW_TOKEN_RECORDS "/"
#define GUARD_PREFIX HW_GUARD_RECORDS "/"

static void
print_contents (const HwBackup *backup)
{
  g_autoptr (GDateTime) newest =
    backup->newest_us > 0 ? g_date_time_new_from_unix_local (backup->newest_us / G_USEC_PER_SEC)
                          : NULL;
  g_autofree char *time = newest != NULL ? g_date_time_format (newest, "%F %T %Z") : NULL;
  guint n_tokens = 0;

  if (backup->n_damaged > 0)
    g_print (_ ("The backup has format %d. Its damaged events are lost, and not counted here.\n"),
             (int) backup->format);
  else
    g_print (_ ("The backup is intact, and has format %d.\n"), (int) backup->format);
  for (HwRecordIter at = { backup->counts, "" }; hw_record_iter_next (&at);)
    g_print (_ ("Events of the durable bus %s: %s\n"), at.name, at.text);
  if (time != NULL)
    g_print (_ ("Newest event: %s\n"), time);
  for (HwRecordIter at = { backup->records, TOKEN_PREFIX }; hw_record_iter_next (&at);)
    n_tokens++;
  g_print (_ ("Tokens: %u\n"), n_tokens);
}

/* A database that has damaged events passes them on to each of its backups. */
static gboolean
check_events (const HwBackup *backup, GError **error)
{
  if (backup->n_damaged > 0)
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA,
                         _ ("the file is damaged (events have a wrong checksum); to restore the "
                            "rest of it, use --restore with --allow-damage"));
  return backup->n_damaged == 0;
}

gboolean
hw_recovery_check (const char *path, GError **error)
{
  g_auto (HwBackup) backup = { 0 };

  if (!hw_backup_check_alone (path, error) || !hw_backup_check (&backup, path, error) ||
      !check_events (&backup, error))
    {
      g_prefix_error (error, "%s: ", path);
      return FALSE;
    }
  print_contents (&backup);
  return TRUE;
}

static gboolean
check_same_tokens (HwRecords *saved, HwRecords *present, GError **error)
{
  g_autoptr (GString) lines = g_string_new (NULL);

  for (HwRecordIter at = { saved, TOKEN_PREFIX }; hw_record_iter_next (&at);)
    {
      const char *text = g_tree_lookup (present, g_tree_node_key (at.node));

      if (text == NULL)
        g_string_append_printf (lines, _ ("  %s: only in the backup\n"), at.name);
      else if (!hw_tokens_is_same_record (text, at.text))
        g_string_append_printf (lines, _ ("  %s: different in the backup\n"), at.name);
    }
  for (HwRecordIter at = { present, TOKEN_PREFIX }; hw_record_iter_next (&at);)
    if (g_tree_lookup (saved, g_tree_node_key (at.node)) == NULL)
      g_string_append_printf (lines, _ ("  %s: only in the present database\n"), at.name);
  if (lines->len == 0)
    return TRUE;
  g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED,
               _ ("the tokens have changed since the backup:\n%sadd --tokens=present to keep the "
                  "present tokens, or --tokens=backup to return to those of the backup, including "
                  "revoked ones"),
               lines->str);
  return FALSE;
}

/* @choice: (nullable): the value of --tokens. */
static gboolean
choose_tokens (HwBackup *backup, HwFolder *folder, const char *choice, GError **error)
{
  g_autoptr (HwRecords) present = NULL;
  gboolean is_stale;

  if (g_strcmp0 (choice, "backup") == 0)
    return TRUE;
  if (!hw_backup_read_present (folder, &present, error))
    {
      g_prefix_error (error, _ ("cannot read the tokens of the present database (use "
                                "--tokens=backup to take those of the backup): "));
      return FALSE;
    }
  /* A token may have been revoked in a transaction that the database lacks. */
  is_stale =
    (present != NULL ? hw_records_get_number (present, HW_RECORD_SERIAL) : 0) < folder->serial;
  if (is_stale &&
      (choice != NULL || hw_record_iter_next (&(HwRecordIter){ backup->records, TOKEN_PREFIX })))
    {
      const char *text = _ ("the present database is missing or was not closed cleanly, so it may "
                            "lack tokens or have revoked ones");

      if (choice == NULL)
        {
          g_set_error (error, G_IO_ERROR, G_IO_ERROR_FAILED,
                       _ ("%s; add --tokens=present to keep its tokens, or --tokens=backup to "
                          "return to those of the backup, and then check “headway token list”"),
                       text);
          return FALSE;
        }
      g_printerr (_ ("headwayd: %s; check “headway token list”\n"), text);
    }
  if (choice == NULL)
    return present == NULL || check_same_tokens (backup->records, present, error);
  if (present == NULL)
    present = hw_records_new ();
  return hw_backup_put_records (backup, folder, TOKEN_PREFIX, present, error);
}

/* A guard that was lost would let its events pass unchecked, so those of both databases are kept.
 * @lines: gets a line for each of them. */
static gboolean
merge_guards (HwBackup *backup, HwFolder *folder, GString *lines, GError **error)
{
  g_autoptr (HwRecords) present = NULL;
  g_autoptr (GError) failure = NULL;
  gboolean has_changed = FALSE;

  if (!hw_backup_read_present (folder, &present, &failure))
    g_printerr (_ ("headwayd: cannot read the guards of the present database, so those that the "
                   "backup lacks check nothing until they run again: %s\n"),
                failure->message);
  if (present == NULL)
    present = hw_records_new ();
  for (HwRecordIter at = { present, GUARD_PREFIX }; hw_record_iter_next (&at);)
    {
      hw_records_put (backup->records, g_strdup (at.text), GUARD_PREFIX "%s", at.name);
      has_changed = TRUE;
    }
  for (HwRecordIter at = { backup->records, GUARD_PREFIX }; hw_record_iter_next (&at);)
    {
      g_autofree char *bus = g_strndup (at.name, strcspn (at.name, "/"));
      const char *name = at.name + MIN (strlen (bus) + 1, strlen (at.name));

      if (g_tree_lookup (present, g_tree_node_key (at.node)) != NULL)
        g_string_append_printf (lines,
                                _ ("The guard %s of %s was kept from the previous database.\n"),
                                name, bus);
      else
        g_string_append_printf (lines, _ ("The guard %s of %s was taken from the backup.\n"), name,
                                bus);
    }
  return !has_changed ||
         hw_backup_put_records (backup, folder, GUARD_PREFIX, backup->records, error);
}

static gboolean
restore_from (int fd, const HwDaemonOptions *options, GError **error)
{
  g_autoptr (HwFolder) folder = NULL;
  g_auto (HwBackup) backup = { 0 };
  g_autofree char *kept = NULL;
  g_autoptr (GString) guards = g_string_new (NULL);
  gboolean is_restored;

  if (!hw_user_become_owner (options, error))
    return FALSE;
  folder = hw_folder_open (options->state_dir, 0, error);
  if (folder == NULL)
    return FALSE;
  is_restored = hw_backup_stage (&backup, fd, folder, error) &&
                (options->allows_damage || check_events (&backup, error)) &&
                choose_tokens (&backup, folder, options->restored_tokens, error) &&
                merge_guards (&backup, folder, guards, error) &&
                hw_backup_install (folder, &kept, error);
  hw_backup_discard (folder);
  if (!is_restored)
    return FALSE;
  print_contents (&backup);
  g_print ("%s", guards->str);
  g_print (_ ("The backup was restored to %s.\n"), folder->path);
  if (kept != NULL)
    g_print (_ ("The previous database is kept as %s.\n"), kept);
  return TRUE;
}

/* The file is opened first, because the owner of the state directory may be unable to read it. */
gboolean
hw_recovery_restore (const HwDaemonOptions *options, GError **error)
{
  const char *path = options->restored_file;
  gboolean is_input = g_str_equal (path, "-");
  int fd = is_input ? STDIN_FILENO : open (path, O_RDONLY | O_CLOEXEC);
  gboolean is_restored = FALSE;

  if (fd < 0)
    hw_set_io_error (error, errno, "cannot open the file");
  else if (isatty (fd))
    g_set_error_literal (error, G_IO_ERROR, G_IO_ERROR_FAILED,
                         _ ("expected a file or a pipe, not a terminal"));
  else if (is_input || hw_backup_check_alone (path, error))
    is_restored = restore_from (fd, options, error);
  if (fd >= 0 && !is_input)
    close (fd);
  if (!is_restored)
    g_prefix_error (error, "--restore=%s: ", path);
  return is_restored;
}
