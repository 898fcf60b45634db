/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Opens, creates and removes the queues of `headway run`.
 *
 * A queue of commands is a bus with one group, together with the directory NAME@EPOCH that holds
 * its records. The directory also proves that `headway run` created the bus. A bus without such a
 * directory is not used, because it can hold commands that somebody else has queued. */
#pragma once

#include "cli/cli.h"
#include "cli/jobs/run/record.h"

G_BEGIN_DECLS

/* The name of the group. The live page (data/page) has a copy of this name. */
#define HW_RUN_GROUP        "headway-run"
#define HW_RUN_QUEUE        "run"
#define HW_RUN_BATCH_QUEUE  "batch"
#define HW_RUN_PARALLEL_MAX 256
/* An empty file in the directory of a queue that may have a delayed command. The unit
 * headway-resume.service runs only if it finds one. */
#define HW_RUN_DELAYED "delayed"
/* The `attempts` option of the group. The worker itself counts the attempts of each command, so
 * this only limits how often a job is delivered again after its worker or its lease was lost. */
#define HW_RUN_GROUP_ATTEMPTS 1000

typedef struct
{
  HwCli *cli; /* borrowed, outlives self, as does the next */
  HeadwayClient *client;
  char *name; /* owned, as is the next */
  char *folder;
  /* The bus was restored from a backup, so `folder` is named after an earlier epoch. */
  gboolean is_restored;
  /* How often this process has restarted the worker since it last found one running. */
  guint n_restarts;
  gboolean has_obstacle;       /* the user was told of a pause or a full disk */
  gboolean has_started_worker; /* this process has started a worker */
  /* The modification time of `folder` when it last had no reading.* or probe.* file (see resume.h),
   * or 0. */
  gint64 quiet_mtime_ns;
} HwRunQueue;

/* Fails with HW_CLI_ERROR_USAGE if @cli names a headwayd of the system or of another machine. */
gboolean hw_run_check_address (const HwCli *cli, GError **error);
/* Returns: (transfer full): $XDG_STATE_HOME, or its default if that is not absolute. */
char *hw_run_dup_state_home (void);
/* Returns: (transfer full) (nullable): the directory of all queues, which need not exist. */
char *hw_run_dup_root (GError **error);
/* Returns: (transfer full) (nullable): the directories of all queues, also of closed ones. */
GPtrArray *hw_run_list_folders (GError **error);
/* Returns: (transfer full): the name of the queue whose directory is @folder. */
char *hw_run_dup_name_of_folder (const char *folder);

/* Returns: (transfer full) (nullable): the existing queue @name. The error is
 * HEADWAY_ERROR_NO_SUCH_BUS if there is no such bus, and HW_CLI_ERROR_FAILED if the bus is not a
 * queue of commands. */
HwRunQueue *hw_run_queue_open (HwCli *cli, const char *name, GError **error);
/* Returns: (transfer full) (nullable): NULL if @bus is not a queue of commands of this user. */
HwRunQueue *hw_run_queue_find (HwCli *cli, const char *bus);
/* Opens the queue, and creates its bus, directory and group if they are missing. @parallel: the new
 * limit of running jobs. With 0, an existing group keeps its limit and a new one gets @initial. */
HwRunQueue *hw_run_queue_ensure (
  HwCli *cli, const char *name, guint parallel, guint initial, GError **error);
void hw_run_queue_free (HwRunQueue *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRunQueue, hw_run_queue_free)

/* Waits for the file lock that serializes the creation of queues and changes of their limits.
 * Returns: a descriptor that holds the lock until it is closed, or -1. */
int hw_run_queue_lock (HwRunQueue *self, GError **error);
gboolean hw_run_queue_set_limit (HwRunQueue *self, guint limit, GError **error);
/* Returns: how many jobs of the queue may run at once, or 1 if the request to headwayd fails. */
guint hw_run_queue_fetch_limit (HwRunQueue *self);

/* Whether the bus is known to have been closed, even if a new bus has the same name by now. */
gboolean hw_run_queue_is_closed (HwRunQueue *self);
/* Fails with HW_CLI_ERROR_FAILED if the bus or its group is known to be gone. */
gboolean hw_run_queue_check (HwRunQueue *self, GError **error);
/* Creates the directory of the queue again after it was deleted, unless the bus is gone too. */
gboolean hw_run_queue_repair (HwRunQueue *self);
/* Creates the file HW_RUN_DELAYED durably. Without it, the queue still resumes on request. */
void hw_run_queue_note_delay (HwRunQueue *self);
/* Removes all files of a queue that has been closed. */
void hw_run_queue_remove (HwRunQueue *self);
/* Returns: 1 if the queue has an unfinished job, 0 if not, or -1 on error. @topic: (nullable): only
 * jobs with this topic count. */
int hw_run_queue_is_busy (HwRunQueue *self, const char *topic, GError **error);
/* Whether @listed, a job of headway_client_list_jobs(), is waiting, running or retrying. */
gboolean hw_run_is_unfinished (GVariant *listed);
/* Loads the row of @listed, a job of headway_client_list_jobs(). Returns: (transfer full)
 * (nullable). */
HwRunJob *hw_run_queue_load_listed (HwRunQueue *self, GVariant *listed);
/* Loads the row of the job @id, even if the bus has dropped its event. Returns: (transfer full)
 * (nullable). */
HwRunJob *hw_run_queue_find_job (HwRunQueue *self, guint64 id, GError **error);

G_END_DECLS
