/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/run/queue.h"

#include "base/json.h"
#include "cli/dbus.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <glib/gstdio.h>
#include <sys/file.h>
#include <unistd.h>

#define VERSION    "1\n"
#define KEEP_BYTES ((guint64) 32 * 1024 * 1024)
/* The name of a queue must fit into a file name together with an epoch, and into a unit name. */
#define NAME_LENGTH_MAX  128
#define ADOPTION_POLLS   30
#define ADOPTION_POLL_US (100 * G_TIME_SPAN_MILLISECOND)
/* A bus that was restored from a backup has a new epoch, and its ids continue from the time in
 * microseconds. So an id of at least this value indicates a restore. */
#define RESTORED_ID_MIN G_GUINT64_CONSTANT (1000000000000000)

/* --- The user's own headwayd ----------------------------------------------------------------- */

static gboolean
refuse_daemon (GError **error)
{
  return hw_cli_refuse (error, _ ("queues of commands work only with your own headwayd on this "
                                  "machine, because commands and output are in your files"));
}

gboolean
hw_run_check_address (const HwCli *cli, GError **error)
{
  const char *address = cli->http_url != NULL ? cli->http_url : cli->bus_address;

  return (!cli->use_system && (address == NULL || g_str_has_prefix (address, "unix:") ||
                               g_str_has_prefix (address, "http+unix:"))) ||
         refuse_daemon (error);
}

static gboolean
check_owner (HeadwayClient *client, GError **error)
{
  const char *uri = headway_client_get_uri (client);
  g_autoptr (GDBusConnection) connection = NULL;
  g_autoptr (GVariant) reply = NULL;
  g_autofree char *path = NULL;
  GStatBuf status;
  guint32 uid;

  if (uri != NULL && g_str_has_prefix (uri, "http+unix:"))
    return g_uri_split (uri, G_URI_FLAGS_NONE, NULL, NULL, NULL, NULL, &path, NULL, NULL, error) &&
           (g_stat (path, &status) == 0 || hw_run_set_file_error (path, error)) &&
           (status.st_uid == geteuid () || refuse_daemon (error));
  connection = headway_client_open_connection (client, NULL, error);
  if (connection != NULL)
    reply =
      g_dbus_connection_call_sync (connection, "org.freedesktop.DBus", "/org/freedesktop/DBus",
                                   "org.freedesktop.DBus", "GetConnectionUnixUser",
                                   g_variant_new ("(s)", HW_DBUS_NAME), G_VARIANT_TYPE ("(u)"),
                                   G_DBUS_CALL_FLAGS_NONE, -1, NULL, error);
  if (reply == NULL)
    return FALSE;
  g_variant_get (reply, "(u)", &uid);
  return uid == geteuid () || refuse_daemon (error);
}

/* --- Directories ----------------------------------------------------------------------------- */

char *
hw_run_dup_state_home (void)
{
  return g_path_is_absolute (g_get_user_state_dir ())
           ? g_strdup (g_get_user_state_dir ())
           : g_build_filename (g_get_home_dir (), ".local", "state", NULL);
}

char *
hw_run_dup_root (GError **error)
{
  g_autofree char *home = hw_run_dup_state_home ();
  g_autofree char *machine = NULL;
  g_autofree char *root = NULL;
  g_autoptr (GError) cause = NULL;
  char version[16] = "";

  /* A container may have no machine id. */
  g_file_get_contents ("/etc/machine-id", &machine, NULL, NULL);
  root =
    g_build_filename (home, "headway", "run",
                      machine != NULL && *g_strstrip (machine) != '\0' ? machine : "local", NULL);
  if (hw_run_record_read (root, "version", 0, version, sizeof version - 1, &cause) < 0 &&
      cause->code != G_FILE_ERROR_NOENT)
    g_propagate_error (error, g_steal_pointer (&cause));
  else if (*version != '\0' && !g_str_equal (version, VERSION))
    g_set_error (error, G_FILE_ERROR, G_FILE_ERROR_INVAL,
                 _ ("the files in %s are those of a newer version of Headway"), root);
  else
    return g_steal_pointer (&root);
  return NULL;
}

GPtrArray *
hw_run_list_folders (GError **error)
{
  g_autofree char *root = hw_run_dup_root (error);
  g_autoptr (GPtrArray) folders = g_ptr_array_new_with_free_func (g_free);
  g_autoptr (GDir) entries = NULL;

  if (root == NULL ||
      (g_file_test (root, G_FILE_TEST_EXISTS) && (entries = g_dir_open (root, 0, error)) == NULL))
    return NULL;
  for (const char *name; entries != NULL && (name = g_dir_read_name (entries)) != NULL;)
    if (strchr (name, '@') != NULL)
      g_ptr_array_add (folders, g_build_filename (root, name, NULL));
  return g_steal_pointer (&folders);
}

char *
hw_run_dup_name_of_folder (const char *folder)
{
  const char *name = strrchr (folder, '/') + 1;

  return g_strndup (name, strcspn (name, "@"));
}

/* Returns: (transfer full) (nullable): the most recently modified directory of a queue called
 * @name, or NULL if none has been modified since @since_us. */
static char *
find_youngest (const char *name, guint64 since_us)
{
  g_autoptr (GPtrArray) folders = hw_run_list_folders (NULL);
  const char *youngest = NULL;

  for (guint i = 0; folders != NULL && i < folders->len; i++)
    {
      g_autofree char *found = hw_run_dup_name_of_folder (folders->pdata[i]);
      GStatBuf status;

      if (g_str_equal (found, name) && g_stat (folders->pdata[i], &status) == 0 &&
          (guint64) (status.st_mtime + 1) * G_USEC_PER_SEC > since_us)
        {
          youngest = folders->pdata[i];
          since_us = (guint64) status.st_mtime * G_USEC_PER_SEC;
        }
    }
  return g_strdup (youngest);
}

/* Returns: (transfer full): the path ROOT/NAME@EPOCH for the description @bus. */
static char *
dup_folder (const char *root, GVariant *bus)
{
  g_autofree char *name = hw_cli_dbus_dup_text (bus, "name");
  g_autofree char *epoch = hw_cli_dbus_dup_text (bus, "epoch");

  return g_strdup_printf ("%s/%s@%s", root, name, g_strdelimit (epoch, "/", '_'));
}

/* --- Opening --------------------------------------------------------------------------------- */

static gboolean
check_name (const char *name, GError **error)
{
  gsize length = strlen (name);

  return (length > 0 && length <= NAME_LENGTH_MAX &&
          strspn (name, G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS HW_NAME_MARKS) == length) ||
         hw_cli_refuse (error,
                        _ (
                          "\"%s\" is not a valid name for a queue of commands; expected 1 to %d of "
                          "the characters A-Z a-z 0-9 . _ ~ -"),
                        name, NAME_LENGTH_MAX);
}

static GVariant *
describe_group (HeadwayClient *client, const char *name, GError **error)
{
  return headway_client_describe_group (client, name, HW_RUN_GROUP, NULL, error);
}

HwRunQueue *
hw_run_queue_open (HwCli *cli, const char *name, GError **error)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autofree char *root = check_name (name, error) ? hw_run_dup_root (error) : NULL;
  g_autoptr (GVariant) bus =
    root != NULL ? headway_client_describe_bus (client, name, NULL, error) : NULL;
  g_autofree char *folder = bus != NULL ? dup_folder (root, bus) : NULL;
  g_autoptr (GVariant) group = NULL;
  HwRunQueue *self;

  if (bus == NULL)
    return NULL;
  if (!g_file_test (folder, G_FILE_TEST_IS_DIR))
    {
      /* A bus that was restored from a backup has a new epoch, so look for its earlier directory.
       * That directory was still in use after the first event of the bus, unlike the directory of a
       * closed bus of the same name. */
      guint64 since_us = hw_cli_dbus_get_number (bus, "first-event-time");

      if (hw_cli_dbus_get_number (bus, "last-event-id") >= RESTORED_ID_MIN && since_us > 0)
        group = describe_group (client, name, NULL);
      g_free (folder);
      folder = group != NULL ? find_youngest (name, since_us) : NULL;
    }
  if (folder == NULL)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("bus \"%s\" was not created by \"headway run\""), name);
      return NULL;
    }
  self = g_new (HwRunQueue, 1);
  *self = (HwRunQueue){ .cli = cli,
                        .client = client,
                        .name = g_strdup (name),
                        .folder = g_steal_pointer (&folder),
                        .is_restored = group != NULL };
  return self;
}

HwRunQueue *
hw_run_queue_find (HwCli *cli, const char *bus)
{
  return hw_run_check_address (cli, NULL) ? hw_run_queue_open (cli, bus, NULL) : NULL;
}

void
hw_run_queue_free (HwRunQueue *self)
{
  g_free (self->name);
  g_free (self->folder);
  g_free (self);
}

/* --- Creating -------------------------------------------------------------------------------- */

static gboolean
make_folder (const char *root, const char *folder, GError **error)
{
  char first;

  if (g_mkdir_with_parents (folder, 0700) < 0)
    return hw_run_set_file_error (folder, error);
  /* Do not rewrite `version`: its modification time tells when records last expired, so a write
   * would delay the next pass. */
  return hw_run_record_read (root, "version", 0, &first, 1, NULL) == 1 ||
         hw_run_record_write (root, "version", O_CREAT | O_DSYNC, 0, VERSION, strlen (VERSION),
                              error);
}

/* Creates the directory of an existing queue again after it was deleted. A running worker does that
 * itself, so wait for it. If the directory does not appear, the worker keeps its files elsewhere,
 * and the queue is not ours. */
static gboolean
adopt_bus (HeadwayClient *client, const char *root, GVariant *bus, const char *name, GError **error)
{
  g_autofree char *folder = dup_folder (root, bus);

  for (guint i = 0; i < ADOPTION_POLLS && !g_file_test (folder, G_FILE_TEST_IS_DIR); i++)
    {
      g_autoptr (GVariant) group = describe_group (client, name, NULL);

      if (group == NULL || !hw_cli_dbus_has_text (bus, "storage", "durable") ||
          !hw_cli_dbus_has_text (bus, "when-full", "refuse") ||
          hw_cli_dbus_get_number (group, "attempts") != HW_RUN_GROUP_ATTEMPTS)
        break;
      if (hw_cli_dbus_get_number (group, "workers") == 0)
        return check_owner (client, error) && make_folder (root, folder, error);
      g_usleep (ADOPTION_POLL_US);
    }
  return TRUE;
}

gboolean
hw_run_queue_repair (HwRunQueue *self)
{
  g_autoptr (GVariant) bus = headway_client_describe_bus (self->client, self->name, NULL, NULL);
  g_autofree char *root = g_path_get_dirname (self->folder);
  g_autofree char *folder = bus != NULL ? dup_folder (root, bus) : NULL;

  return g_strcmp0 (folder, self->folder) == 0 && make_folder (root, folder, NULL);
}

/* Whether neither a directory nor a bus of this machine has @name. This lists the buses, because
 * describing the bus would make headwayd join a cluster bus of that name. */
static gboolean
is_new_name (HeadwayClient *client, const char *name)
{
  g_autofree char *folder = find_youngest (name, 0);
  g_autoptr (GVariant) buses =
    folder == NULL ? headway_client_list_buses (client, NULL, NULL) : NULL;

  for (gsize i = 0; buses != NULL && i < g_variant_n_children (buses); i++)
    {
      g_autoptr (GVariant) bus = g_variant_get_child_value (buses, i);

      if (hw_cli_dbus_has_text (bus, "name", name))
        return FALSE;
    }
  return buses != NULL;
}

static void
suggest_close (GError *error)
{
  g_autofree char *cause = error->message;

  error->message = g_strdup_printf (_ ("%s; every queue counts, even when it is idle, so remove "
                                       "one that you no longer need with \"headway close QUEUE\""),
                                    cause);
}

/* Creates the bus and its directory. The directory is made first, as NAME.new, and is renamed once
 * the epoch is known. After a crash in between, NAME.new shows that the bus is ours. */
static gboolean
create_bus (
  HeadwayClient *client, const char *root, const char *name, gboolean is_new, GError **error)
{
  g_autofree char *draft = g_strdup_printf ("%s/%s.new", root, name);
  g_autofree char *folder = NULL;
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) bus = is_new ? NULL : headway_client_describe_bus (client, name, NULL, NULL);

  if (bus == NULL)
    {
      if (!check_owner (client, error) || !make_folder (root, draft, error))
        return FALSE;
      if (!headway_client_create_bus (client, name,
                                      g_variant_new_parsed ("{'storage': <'local'>, 'when-full': "
                                                            "<'refuse'>, 'keep-bytes': <%t>}",
                                                            KEEP_BYTES),
                                      NULL, &cause))
        {
          /* Keep NAME.new if the bus may have been created in spite of the error. */
          if (!g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE) &&
              !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_IN_DOUBT))
            g_rmdir (draft);
          if (g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_QUOTA_EXCEEDED))
            suggest_close (cause);
          g_propagate_error (error, g_steal_pointer (&cause));
          return FALSE;
        }
      bus = headway_client_describe_bus (client, name, NULL, error);
      if (bus == NULL)
        return FALSE;
    }
  else if (hw_cli_dbus_get_number (bus, "first-event-id") > 0 ||
           hw_cli_dbus_get_number (bus, "keep-bytes") != KEEP_BYTES ||
           !g_file_test (draft, G_FILE_TEST_IS_DIR))
    return adopt_bus (client, root, bus, name, error);
  folder = dup_folder (root, bus);
  return g_rename (draft, folder) == 0 ? hw_run_sync_folder (root, error)
                                       : errno == ENOENT || hw_run_set_file_error (folder, error);
}

/* Creates the group or changes its limit. A new group starts from now, so that it does not deliver
 * the jobs of a deleted predecessor. */
static gboolean
ensure_group (HwRunQueue *self, guint parallel, guint initial, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) old = describe_group (self->client, self->name, &cause);
  g_autoptr (GVariant) group = NULL;

  if (old == NULL && !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP))
    {
      g_propagate_error (error, g_steal_pointer (&cause));
      return FALSE;
    }
  if (old != NULL && (parallel == 0 || parallel == hw_cli_dbus_get_number (old, "max-running")))
    return TRUE;
  group = headway_client_create_group (
    self->client, self->name, HW_RUN_GROUP,
    g_variant_new_parsed ("{'by': <'topic'>, 'from': <'now'>, 'attempts': <%u>, "
                          "'retry-ms': <@u 0>, 'max-running': <%u>}",
                          HW_RUN_GROUP_ATTEMPTS, parallel > 0 ? parallel : initial),
    NULL, error);
  return group != NULL;
}

static HwRunQueue *
ensure_bus (HwCli *cli, const char *root, const char *name, GError **error)
{
  g_autoptr (GError) cause = NULL;
  gboolean is_new = check_name (name, NULL) && is_new_name (hw_cli_get_client (cli), name);
  HwRunQueue *self = is_new ? NULL : hw_run_queue_open (cli, name, &cause);

  if (self != NULL)
    return self;
  if (!is_new && !g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS) &&
      !g_error_matches (cause, HW_CLI_ERROR, HW_CLI_ERROR_FAILED))
    {
      g_propagate_error (error, g_steal_pointer (&cause));
      return NULL;
    }
  if (!create_bus (hw_cli_get_client (cli), root, name, is_new, error))
    return NULL;
  g_clear_error (&cause);
  self = hw_run_queue_open (cli, name, &cause);
  if (self == NULL && cause->domain == HW_CLI_ERROR)
    g_set_error (error, cause->domain, cause->code, _ ("%s; choose another name with --queue"),
                 cause->message);
  else if (self == NULL)
    g_propagate_error (error, g_steal_pointer (&cause));
  return self;
}

static int
lock_queues (const char *root, GError **error)
{
  int lock = hw_run_record_open (root, "queues.lock", O_RDWR | O_CREAT, error);

  if (lock < 0 || flock (lock, LOCK_EX) == 0)
    return lock;
  hw_run_set_file_error (root, error);
  close (lock);
  return -1;
}

/* Whether headwayd answers at all, even with an error. This lists the buses, because a request
 * about the queue would make headwayd join a cluster bus of that name. */
static gboolean
is_reachable (HwCli *cli, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GVariant) info = headway_client_list_buses (hw_cli_get_client (cli), NULL, &cause);

  if (info != NULL || headway_error_get_name (cause) != NULL)
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

HwRunQueue *
hw_run_queue_ensure (HwCli *cli, const char *name, guint parallel, guint initial, GError **error)
{
  g_autofree char *root = hw_run_dup_root (error);
  g_autoptr (HwRunQueue) self = NULL;
  int lock;

  if (root == NULL || (!g_file_test (root, G_FILE_TEST_EXISTS) && !is_reachable (cli, error)))
    return NULL;
  if ((g_mkdir_with_parents (root, 0700) < 0 || g_chmod (root, 0700) < 0) &&
      !hw_run_set_file_error (root, error))
    return NULL;
  lock = lock_queues (root, error);
  if (lock < 0)
    return NULL;
  self = ensure_bus (cli, root, name, error);
  if (self != NULL && !ensure_group (self, parallel, initial, error))
    g_clear_pointer (&self, hw_run_queue_free);
  close (lock);
  return g_steal_pointer (&self);
}

/* --- The limit ------------------------------------------------------------------------------- */

int
hw_run_queue_lock (HwRunQueue *self, GError **error)
{
  g_autofree char *root = g_path_get_dirname (self->folder);

  return lock_queues (root, error);
}

gboolean
hw_run_queue_set_limit (HwRunQueue *self, guint limit, GError **error)
{
  return ensure_group (self, limit, limit, error);
}

guint
hw_run_queue_fetch_limit (HwRunQueue *self)
{
  g_autoptr (GVariant) group = describe_group (self->client, self->name, NULL);
  guint64 limit = group != NULL ? hw_cli_dbus_get_number (group, "max-running") : 1;

  return limit > 0 && limit < HW_RUN_PARALLEL_MAX ? (guint) limit : HW_RUN_PARALLEL_MAX;
}

/* --- Jobs ------------------------------------------------------------------------------------ */

gboolean
hw_run_queue_is_closed (HwRunQueue *self)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HwRunQueue) current = hw_run_queue_open (self->cli, self->name, &error);

  return current != NULL ? !g_str_equal (current->folder, self->folder)
                         : g_error_matches (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED) ||
                             g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_BUS);
}

gboolean
hw_run_queue_check (HwRunQueue *self, GError **error)
{
  g_autoptr (GError) cause = NULL;
  [[maybe_unused]] g_autoptr (GVariant) group = describe_group (self->client, self->name, &cause);

  if (!g_error_matches (cause, HEADWAY_ERROR, HEADWAY_ERROR_NO_SUCH_GROUP) &&
      !hw_run_queue_is_closed (self))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
               _ ("queue \"%s\" was closed, or its group was deleted"), self->name);
  return FALSE;
}

void
hw_run_queue_note_delay (HwRunQueue *self)
{
  if (hw_run_record_write (self->folder, HW_RUN_DELAYED, O_CREAT | O_EXCL, 0, "", 0, NULL))
    hw_run_sync_folder (self->folder, NULL);
}

void
hw_run_queue_remove (HwRunQueue *self)
{
  g_autoptr (GDir) records = g_dir_open (self->folder, 0, NULL);

  for (const char *name; records != NULL && (name = g_dir_read_name (records)) != NULL;)
    {
      g_autofree char *record = g_build_filename (self->folder, name, NULL);

      hw_run_remove_folder (record);
    }
  hw_run_remove_folder (self->folder);
}

int
hw_run_queue_is_busy (HwRunQueue *self, const char *topic, GError **error)
{
  g_auto (GVariantDict) selector = G_VARIANT_DICT_INIT (NULL);
  g_autoptr (GVariant) jobs = NULL;

  g_variant_dict_insert (&selector, "group", "s", HW_RUN_GROUP);
  g_variant_dict_insert (&selector, "limit", "u", 1);
  g_variant_dict_insert_value (&selector, "states",
                               g_variant_new_parsed ("['waiting', 'running', 'retrying']"));
  if (topic != NULL)
    g_variant_dict_insert_value (&selector, "topics", g_variant_new_strv (&topic, 1));
  jobs = headway_client_list_jobs (self->client, self->name, g_variant_dict_end (&selector), NULL,
                                   error);
  return jobs != NULL ? g_variant_n_children (jobs) > 0 : -1;
}

gboolean
hw_run_is_unfinished (GVariant *listed)
{
  return hw_cli_dbus_has_text (listed, "state", "waiting") ||
         hw_cli_dbus_has_text (listed, "state", "running") ||
         hw_cli_dbus_has_text (listed, "state", "retrying");
}

HwRunJob *
hw_run_queue_load_listed (HwRunQueue *self, GVariant *listed)
{
  g_autofree char *json = hw_cli_dbus_dup_text (listed, "event");
  HwJson meta;
  g_autofree char *text =
    hw_json_text_get_member (json, "_meta", &meta) ? g_strndup (meta.text, meta.length) : NULL;

  return hw_run_job_load_event (self->folder, hw_cli_dbus_get_number (listed, "id"), text, NULL);
}

HwRunJob *
hw_run_queue_find_job (HwRunQueue *self, guint64 id, GError **error)
{
  g_autoptr (GVariant) jobs =
    headway_client_list_jobs (self->client, self->name,
                              g_variant_new_parsed ("{'ids': <[%t]>}", id), NULL, NULL);
  g_autoptr (GVariant) listed =
    jobs != NULL && g_variant_n_children (jobs) > 0 ? g_variant_get_child_value (jobs, 0) : NULL;
  HwRunJob *job = listed != NULL ? hw_run_queue_load_listed (self, listed) : NULL;

  /* The bus may have dropped the event of a finished job. */
  if (job == NULL)
    job = hw_run_job_search (self->folder, id);
  if (job == NULL)
    g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                 _ ("queue \"%s\" has no command %s; it may be in another queue, or its files have "
                    "been removed"),
                 self->name, HW_CLI_NUMBER (id));
  return job;
}
