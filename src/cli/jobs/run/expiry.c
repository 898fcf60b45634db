/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/expiry.h"

#include "cli/dbus.h"
#include "cli/jobs/run/queue.h"
#include "cli/jobs/run/times.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <unistd.h>
#include <utime.h>

#define KEEP_SECONDS   (7 * 24 * 3600)
#define PERIOD_SECONDS 3600
#define ROWS_PER_CALL  1024

/* Whether the file @name in @folder has not changed for @seconds. If there is no such file, the age
 * of @folder counts. */
static gboolean
is_older (const char *folder, const char *name, gint64 seconds)
{
  g_autofree char *path = g_build_filename (folder, name, NULL);
  GStatBuf status;

  return (g_stat (path, &status) == 0 || g_stat (folder, &status) == 0) &&
         g_get_real_time () / G_USEC_PER_SEC - status.st_mtime >= seconds;
}

/* Discards the dead letters of @record if @discards. Returns: whether all its jobs are finished. */
static gboolean
check_or_discard_jobs (HwRunQueue *queue, const char *record, gboolean discards)
{
  for (guint64 offset = 0;; offset += ROWS_PER_CALL * sizeof (HwRunRow))
    {
      HwRunRow rows[ROWS_PER_CALL];
      guint64 ids[ROWS_PER_CALL];
      g_autoptr (GError) error = NULL;
      g_autoptr (GVariant) unfinished = NULL;
      gssize n_bytes = hw_run_record_read (record, "jobs", offset, rows, sizeof rows, &error);
      gsize n_ids = 0;

      if (n_bytes < (gssize) sizeof *rows)
        return error == NULL || error->code == G_FILE_ERROR_NOENT;
      for (gsize i = 0; (gssize) ((i + 1) * sizeof *rows) <= n_bytes; i++)
        if (rows[i].id != 0)
          ids[n_ids++] = rows[i].id;
      if (n_ids == 0)
        continue;
      if (discards)
        headway_client_discard_failed (queue->client, queue->name, HW_RUN_GROUP, ids, n_ids, FALSE,
                                       NULL, &error);
      if (error == NULL)
        unfinished = headway_client_list_jobs (
          queue->client, queue->name,
          g_variant_new_parsed (
            "{'ids': <%@at>, 'group': <%s>, 'states': <['waiting', 'running', 'retrying']>}",
            hw_cli_ids_to_variant (ids, n_ids), HW_RUN_GROUP),
          NULL, NULL);
      if (unfinished == NULL || g_variant_n_children (unfinished) > 0)
        return FALSE;
    }
}

/* Removes @record unless it is locked or has unfinished jobs. @queue: (nullable): NULL if the bus
 * is closed. */
static void
expire_record (HwRunQueue *queue, const char *record)
{
  int lock = hw_run_record_open (record, "command", O_RDWR, NULL);

  /* Check all rows before discarding any job, so that a record that stays keeps its dead
   * letters. */
  if ((lock < 0 || flock (lock, LOCK_EX | LOCK_NB) == 0) &&
      (queue == NULL || (check_or_discard_jobs (queue, record, FALSE) &&
                         check_or_discard_jobs (queue, record, TRUE))))
    hw_run_remove_folder (record);
  if (lock >= 0)
    close (lock);
}

static void
expire_folder (HwRunExpiry *self, const char *folder)
{
  HwCli *cli = self->cli;
  g_autofree char *name = hw_run_dup_name_of_folder (folder);
  HwRunQueue queue = {
    .cli = cli, .client = hw_cli_get_client (cli), .name = name, .folder = (char *) folder
  };
  gboolean is_closed = hw_run_queue_is_closed (&queue);
  gboolean is_obsolete = is_closed && is_older (folder, NULL, KEEP_SECONDS);
  g_autoptr (GDir) records = g_dir_open (folder, 0, NULL);

  for (const char *entry; records != NULL && (entry = g_dir_read_name (records)) != NULL;)
    {
      g_autofree char *record = g_build_filename (folder, entry, NULL);

      if (g_cancellable_is_cancelled (self->stop))
        return;
      if (g_str_has_prefix (entry, HW_RUN_TIMES_PREFIX) && is_older (folder, entry, KEEP_SECONDS))
        hw_run_record_remove (folder, entry);
      if (strlen (entry) != HW_RUN_REFERENCE_LENGTH)
        continue;
      if (is_older (record, "jobs", KEEP_SECONDS))
        expire_record (is_closed ? NULL : &queue, record);
      is_obsolete = is_obsolete && !g_file_test (record, G_FILE_TEST_EXISTS);
    }
  if (is_obsolete)
    hw_run_remove_folder (folder);
}

/* The modification time of the file `version` tells when the last complete pass ended. A time in
 * the future comes from a wrong clock, and must not delay the next pass. */
static gboolean
is_due (const char *root)
{
  return is_older (root, "version", PERIOD_SECONDS) || !is_older (root, "version", -PERIOD_SECONDS);
}

static gpointer
expire (gpointer user_data)
{
  HwRunExpiry *self = user_data;
  g_autofree char *root = hw_run_dup_root (NULL);
  g_autofree char *stamp = root != NULL ? g_build_filename (root, "version", NULL) : NULL;
  int lock = root != NULL ? hw_run_record_open (root, "version", O_RDWR, NULL) : -1;
  g_autoptr (GPtrArray) folders =
    lock >= 0 && flock (lock, LOCK_EX | LOCK_NB) == 0 ? hw_run_list_folders (NULL) : NULL;

  for (guint i = 0; folders != NULL && i < folders->len; i++)
    expire_folder (self, folders->pdata[i]);
  if (folders != NULL && !g_cancellable_is_cancelled (self->stop))
    (void) utime (stamp, NULL);
  if (lock >= 0)
    close (lock);
  g_atomic_int_set (&self->is_busy, FALSE);
  return NULL;
}

void
hw_run_expiry_poll (HwRunExpiry *self)
{
  g_autofree char *root = hw_run_dup_root (NULL);

  if (root == NULL || g_atomic_int_get (&self->is_busy) || !is_due (root))
    return;
  hw_run_expiry_finish (self);
  self->is_busy = TRUE;
  self->thread = g_thread_new ("expiry", expire, self);
}

void
hw_run_expiry_finish (HwRunExpiry *self)
{
  if (self->thread != NULL)
    g_thread_join (g_steal_pointer (&self->thread));
}
