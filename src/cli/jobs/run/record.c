/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/record.h"

#include "base/json.h"
#include "base/random.h"
#include "cli/dbus.h"
#include "cli/jobs/run/queue.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <unistd.h>

#define COMMAND_TYPE   "(aayaayayuub)"
#define COMMAND_FORMAT "(^aay^aay^ayuub)"
#define ROWS_PER_READ  1024

static_assert (sizeof (HwRunRow) == 32);

/* --- Files ----------------------------------------------------------------------------------- */

gboolean
hw_run_set_file_error (const char *path, GError **error)
{
  int code = errno;

  g_set_error (error, G_FILE_ERROR, g_file_error_from_errno (code), "%s: %s", path,
               g_strerror (code));
  errno = code;
  return FALSE;
}

gboolean
hw_run_sync_folder (const char *path, GError **error)
{
  int fd = hw_run_record_open (path, "", O_RDONLY, error);
  gboolean is_synced = fd >= 0 && (fsync (fd) == 0 || hw_run_set_file_error (path, error));

  if (fd >= 0)
    close (fd);
  return is_synced;
}

void
hw_run_remove_folder (const char *path)
{
  g_autoptr (GDir) files = g_dir_open (path, 0, NULL);

  for (const char *name; files != NULL && (name = g_dir_read_name (files)) != NULL;)
    {
      g_autofree char *file = g_build_filename (path, name, NULL);

      g_unlink (file);
    }
  g_rmdir (path);
}

int
hw_run_record_open (const char *record, const char *name, int flags, GError **error)
{
  g_autofree char *path = g_build_filename (record, name, NULL);
  int fd = open (path, flags | O_CLOEXEC, 0600);

  if (fd < 0)
    hw_run_set_file_error (path, error);
  return fd;
}

gssize
hw_run_record_read (
  const char *record, const char *name, guint64 offset, gpointer bytes, gsize size, GError **error)
{
  int fd = hw_run_record_open (record, name, O_RDONLY, error);
  gssize n = fd >= 0 ? pread (fd, bytes, size, (off_t) offset) : -1;

  if (fd < 0)
    return -1;
  if (n < 0)
    hw_run_set_file_error (record, error);
  close (fd);
  return n;
}

gboolean
hw_run_record_write (const char *record,
                     const char *name,
                     int flags,
                     guint64 offset,
                     gconstpointer bytes,
                     gsize size,
                     GError **error)
{
  int fd = hw_run_record_open (record, name, O_WRONLY | flags, error);
  gssize n = 0;

  if (fd < 0)
    return FALSE;
  for (gsize done = 0; done < size && n >= 0; done += (gsize) n)
    n = pwrite (fd, (const char *) bytes + done, size - done, (off_t) (offset + done));
  if (n < 0)
    hw_run_set_file_error (record, error);
  close (fd);
  return n >= 0;
}

gboolean
hw_run_record_has (const char *record, const char *name)
{
  g_autofree char *path = g_build_filename (record, name, NULL);

  return g_access (path, F_OK) == 0;
}

gboolean
hw_run_record_remove (const char *record, const char *name)
{
  g_autofree char *path = g_build_filename (record, name, NULL);

  return g_unlink (path) == 0;
}

guint64
hw_run_record_measure (const char *record, const char *name)
{
  g_autofree char *path = g_build_filename (record, name, NULL);
  GStatBuf status;

  return g_stat (path, &status) == 0 ? (guint64) status.st_size : 0;
}

/* --- The command ----------------------------------------------------------------------------- */

static gboolean
set_damaged (const char *record, GError **error)
{
  errno = EBADMSG;
  return hw_run_set_file_error (record, error);
}

/* Writes the file `terms`. It is synced only for a batch, or for options that the worker must obey.
 * For other commands, losing it does too little harm to justify a sync. */
static gboolean
write_terms (const char *record, const HwRunCommand *command, GError **error)
{
  gboolean is_needed = command->takes_item || command->has_input || command->has_numbers ||
                       command->halts || command->at_us != 0 || command->n_after > 0;
  g_autoptr (GVariant) terms = g_variant_ref_sink (g_variant_new_parsed (
    "{'place': <(%t, %t, %t)>, 'input': <%b>, 'numbers': <%b>, 'halt': <%b>, 'keep-order': <%b>, "
    "'cap': <%u>, 'priority': <%i>, 'at': <%x>, 'after': <%@at>, 'merge': <%b>, "
    "'nice': <%i>}",
    command->place.mounts, command->place.device, command->place.inode, command->has_input,
    command->has_numbers, command->halts, command->keeps_order, command->cap, command->priority,
    command->at_us, hw_cli_ids_to_variant (command->after, command->n_after),
    command->merges_output, command->nice));

  return hw_run_record_write (record, "terms", O_CREAT | (is_needed ? O_DSYNC : 0), 0,
                              g_variant_get_data (terms), g_variant_get_size (terms), error);
}

/* Returns: (transfer full) (nullable). */
static GVariant *
read_value (const char *record, const char *name, const char *type, GError **error)
{
  g_autofree char *path = g_build_filename (record, name, NULL);
  char *bytes;
  gsize size;

  return g_file_get_contents (path, &bytes, &size, error)
           ? g_variant_ref_sink (
               g_variant_new_from_data (G_VARIANT_TYPE (type), bytes, size, FALSE, g_free, bytes))
           : NULL;
}

static gboolean
read_terms (const char *record, HwRunCommand *command, GError **error)
{
  gboolean has_terms = hw_run_record_has (record, "terms");
  g_autoptr (GVariant) terms = has_terms ? read_value (record, "terms", "a{sv}", error) : NULL;
  g_autoptr (GVariant) after = NULL;
  HwRunPlace *place = &command->place;

  if (terms == NULL)
    return !has_terms;
  g_variant_lookup (terms, "place", "(ttt)", &place->mounts, &place->device, &place->inode);
  g_variant_lookup (terms, "input", "b", &command->has_input);
  g_variant_lookup (terms, "numbers", "b", &command->has_numbers);
  g_variant_lookup (terms, "halt", "b", &command->halts);
  g_variant_lookup (terms, "keep-order", "b", &command->keeps_order);
  g_variant_lookup (terms, "merge", "b", &command->merges_output);
  g_variant_lookup (terms, "cap", "u", &command->cap);
  g_variant_lookup (terms, "priority", "i", &command->priority);
  g_variant_lookup (terms, "at", "x", &command->at_us);
  command->has_nice = g_variant_lookup (terms, "nice", "i", &command->nice);
  command->cap = MIN (command->cap, HW_RUN_PARALLEL_MAX);
  if (g_variant_lookup (terms, "after", "@at", &after))
    {
      gconstpointer ids = g_variant_get_fixed_array (after, &command->n_after, sizeof (guint64));

      command->after = g_memdup2 (ids, command->n_after * sizeof (guint64));
    }
  return TRUE;
}

gboolean
hw_run_record_read_command (const char *record, HwRunCommand *command, GError **error)
{
  g_autoptr (GVariant) value = read_value (record, "command", COMMAND_TYPE, error);

  if (value == NULL)
    return FALSE;
  g_variant_get (value, COMMAND_FORMAT, &command->arguments, &command->environment,
                 &command->folder, &command->umask, &command->attempts, &command->takes_item);
  return ((g_variant_is_normal_form (value) && command->arguments[0] != NULL) ||
          set_damaged (record, error)) &&
         read_terms (record, command, error);
}

char *
hw_run_record_create (const char *parent, const HwRunCommand *command, GError **error)
{
  g_autoptr (GVariant) value = g_variant_ref_sink (
    g_variant_new (COMMAND_FORMAT, command->arguments, command->environment, command->folder,
                   command->umask, command->attempts, command->takes_item));
  g_autofree char *record = NULL;
  guint64 random[2];

  hw_random_fill (random, sizeof random);
  record = g_strdup_printf ("%s/%016" G_GINT64_MODIFIER "x%016" G_GINT64_MODIFIER "x", parent,
                            random[0], random[1]);
  if ((g_mkdir (record, 0700) == 0 || hw_run_set_file_error (record, error)) &&
      hw_run_record_write (record, "jobs", O_CREAT, 0, "", 0, error) &&
      (!command->takes_item ||
       (hw_run_record_write (record, "items", O_CREAT, 0, "", 0, error) &&
        hw_run_record_write (record, "finished", O_CREAT, 0, "", 0, error))) &&
      write_terms (record, command, error) &&
      hw_run_record_write (record, "command", O_CREAT | O_DSYNC, 0, g_variant_get_data (value),
                           g_variant_get_size (value), error) &&
      hw_run_sync_folder (record, error) && hw_run_sync_folder (parent, error))
    return g_steal_pointer (&record);
  hw_run_remove_folder (record);
  return NULL;
}

/* --- Finding a job --------------------------------------------------------------------------- */

static gboolean
set_missing (const char *path, GError **error)
{
  errno = ENOENT;
  return hw_run_set_file_error (path, error);
}

gboolean
hw_run_job_reload (HwRunJob *self, GError **error)
{
  gssize n = hw_run_record_read (self->record, "jobs", self->index * sizeof self->row, &self->row,
                                 sizeof self->row, error);

  return n == sizeof self->row || (n >= 0 && set_missing (self->record, error));
}

HwRunJob *
hw_run_job_load (const char *record, guint64 index, GError **error)
{
  g_autoptr (HwRunJob) self = g_new (HwRunJob, 1);

  *self = (HwRunJob){ g_strdup (record), index };
  return hw_run_job_reload (self, error) ? g_steal_pointer (&self) : NULL;
}

void
hw_run_job_free (HwRunJob *self)
{
  g_free (self->record);
  g_free (self);
}

char *
hw_run_record_dup_meta (const char *record, guint64 index, const HwRunCommand *command)
{
  GString *meta = g_string_new (NULL);

  g_string_printf (meta, "{\"entry\":\"%s\",\"row\":%s", strrchr (record, '/') + 1,
                   HW_CLI_NUMBER (index));
  if (command->at_us != 0)
    g_string_append_printf (meta, ",\"at\":%s", HW_CLI_NUMBER ((guint64) command->at_us / 1000));
  for (gsize i = 0; i < command->n_after; i++)
    g_string_append_printf (meta, "%s%s", i == 0 ? ",\"after\":[" : ",",
                            HW_CLI_NUMBER (command->after[i]));
  if (command->n_after > 0)
    g_string_append_c (meta, ']');
  return g_string_free (g_string_append_c (meta, '}'), FALSE);
}

static gboolean
is_reference (const char *name)
{
  return name != NULL && strlen (name) == HW_RUN_REFERENCE_LENGTH &&
         strspn (name, "0123456789abcdef") == HW_RUN_REFERENCE_LENGTH;
}

char *
hw_run_record_dup_topic (const char *record)
{
  return g_strdup_printf ("batch.%.10s", strrchr (record, '/') + 1);
}

char *
hw_run_record_find_batch (const char *parent, const char *topic)
{
  g_autoptr (GDir) records = g_dir_open (parent, 0, NULL);

  for (const char *name; records != NULL && (name = g_dir_read_name (records)) != NULL;)
    {
      g_autofree char *record = g_build_filename (parent, name, NULL);
      g_autofree char *found = hw_run_record_dup_topic (record);

      if (is_reference (name) && g_str_equal (found, topic) && hw_run_record_has (record, "items"))
        return g_steal_pointer (&record);
    }
  return NULL;
}

/* Whether a publisher has locked the file `jobs`. It holds that lock from before it sends events
 * until their rows have the ids. */
static gboolean
is_publishing (const char *record)
{
  int fd = hw_run_record_open (record, "jobs", O_RDONLY, NULL);
  gboolean is_locked = fd >= 0 && flock (fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;

  if (fd >= 0)
    close (fd);
  return is_locked;
}

HwRunJob *
hw_run_job_load_event (const char *parent, guint64 id, const char *meta, GError **error)
{
  /* Stored events can name their record under either key. */
  g_autofree char *old = meta != NULL ? hw_json_text_dup_string (meta, "record") : NULL;
  g_autofree char *reference =
    old != NULL || meta == NULL ? g_steal_pointer (&old) : hw_json_text_dup_string (meta, "entry");
  g_autofree char *record = g_build_filename (parent, reference, NULL);
  guint64 index = meta != NULL ? hw_json_text_get_uint64 (meta, "row") : 0;
  g_autoptr (HwRunJob) self = NULL;

  if (!is_reference (reference) || index > G_MAXUINT32)
    {
      set_missing (parent, error);
      return NULL;
    }
  self = hw_run_job_load (record, index, error);
  if (self != NULL && self->row.id == 0 && is_publishing (record))
    {
      errno = EAGAIN;
      hw_run_set_file_error (record, error);
      return NULL;
    }
  /* Read a row without an id again, because the publisher may have written the id and unlocked the
   * file since the first read. */
  if (self == NULL || (self->row.id == 0 && !hw_run_job_reload (self, error)))
    return NULL;
  return self->row.id == id || set_missing (record, error) ? g_steal_pointer (&self) : NULL;
}

/* Returns: (transfer full) (nullable). */
static HwRunJob *
search_record (const char *record, guint64 id)
{
  HwRunRow rows[ROWS_PER_READ];
  gssize n_bytes = sizeof rows;

  for (guint64 first = 0; n_bytes == sizeof rows; first += ROWS_PER_READ)
    {
      n_bytes = hw_run_record_read (record, "jobs", first * sizeof *rows, rows, sizeof rows, NULL);
      for (gsize i = 0; (gssize) ((i + 1) * sizeof *rows) <= n_bytes; i++)
        if (rows[i].id == id)
          return hw_run_job_load (record, first + i, NULL);
    }
  return NULL;
}

HwRunJob *
hw_run_job_search (const char *parent, guint64 id)
{
  g_autoptr (GDir) records = g_dir_open (parent, 0, NULL);
  HwRunJob *job = NULL;
  const char *name;

  while (job == NULL && records != NULL && (name = g_dir_read_name (records)) != NULL)
    {
      g_autofree char *record = g_build_filename (parent, name, NULL);

      job = is_reference (name) ? search_record (record, id) : NULL;
    }
  return job;
}

/* --- A job ----------------------------------------------------------------------------------- */

gboolean
hw_run_job_save_mark (const HwRunJob *self, GError **error)
{
  const HwRunMark *mark = &self->row.mark;

  return hw_run_record_write (self->record, "jobs", mark->state == HW_RUN_STARTED ? O_DSYNC : 0,
                              self->index * sizeof self->row + offsetof (HwRunRow, mark), mark,
                              sizeof *mark, error);
}

gboolean
hw_run_job_confirm (HwRunJob *self, GError **error)
{
  HwRunMark *mark = &self->row.mark;

  if (mark->state != HW_RUN_FAILED && mark->state != HW_RUN_STARTED)
    return TRUE;
  /* If a failed job is still marked as started, a power cut has lost its outcome. */
  if (mark->state == HW_RUN_STARTED)
    mark->cause = HW_RUN_INTERRUPTED;
  mark->state = HW_RUN_DEAD_LETTER;
  /* Reset the count, so that a retry by the user gets all attempts again. */
  mark->n_failures &= HW_RUN_HAS_OUTPUT;
  return hw_run_job_save_mark (self, error);
}

static char *
dup_hurry_name (const HwRunJob *self)
{
  return g_strconcat (HW_CLI_NUMBER (self->index), ".now", NULL);
}

gboolean
hw_run_job_hurry (const HwRunJob *self, GError **error)
{
  g_autofree char *name = dup_hurry_name (self);

  return hw_run_record_write (self->record, name, O_CREAT, 0, "", 0, error);
}

gboolean
hw_run_job_is_hurried (const HwRunJob *self)
{
  g_autofree char *name = dup_hurry_name (self);

  return hw_run_record_has (self->record, name);
}

void
hw_run_job_clear_hurry (const HwRunJob *self)
{
  g_autofree char *name = dup_hurry_name (self);

  hw_run_record_remove (self->record, name);
}

char *
hw_run_job_dup_item (const HwRunJob *self, GError **error)
{
  g_autofree char *item = g_malloc0 ((gsize) self->row.item_length + 1);

  if (hw_run_record_read (self->record, "items", self->row.item_offset, item, self->row.item_length,
                          error) < 0 ||
      (strlen (item) < self->row.item_length && !set_damaged (self->record, error)))
    return NULL;
  return g_steal_pointer (&item);
}

static char *
describe_unmet (const HwRunJob *self)
{
  g_auto (HwRunCommand) command = { 0 };
  gboolean is_known = hw_run_record_read_command (self->record, &command, NULL) &&
                      self->row.mark.code < command.n_after;

  return g_strdup_printf (_ ("the command was not run, because job %s has not succeeded"),
                          is_known ? HW_CLI_NUMBER (command.after[self->row.mark.code]) : "?");
}

char *
hw_run_job_dup_reason (const HwRunJob *self)
{
  int code = self->row.mark.code;

  switch ((HwRunCause) self->row.mark.cause)
    {
    case HW_RUN_EXITED:
      return g_strdup_printf (_ ("the command exited with status %d"), code);
    case HW_RUN_KILLED:
      return g_strdup_printf (_ ("the command was killed by signal %d"), code);
    case HW_RUN_CANCELLED:
      return g_strdup (_ ("the command was cancelled"));
    case HW_RUN_INTERRUPTED:
      return g_strdup (_ ("the command was interrupted by a logout, a reboot or the end of its "
                          "worker, and may have done a part of its work"));
    case HW_RUN_NO_FOLDER:
      return g_strdup_printf (_ ("the command cannot start in its folder: %s"), g_strerror (code));
    case HW_RUN_NO_PROGRAM:
      return g_strdup_printf (_ ("the command cannot start: %s"), g_strerror (code));
    case HW_RUN_NO_ROOM:
      return g_strdup (_ ("the command was ended, because its output has almost filled the disk"));
    case HW_RUN_OTHER_FOLDER:
      return g_strdup (_ ("the command was not run, because its folder is another one in the mount "
                          "namespace of the worker"));
    case HW_RUN_UNMET:
      return describe_unmet (self);
    case HW_RUN_CUT_OFF:
      return g_strdup_printf (_ ("the input of the batch was cut off after item %s"),
                              HW_CLI_NUMBER (self->index));
    case HW_RUN_NO_FILE:
    default:
      return g_strdup_printf (_ ("the files of the job cannot be written or read: %s"),
                              g_strerror (code));
    }
}
