/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A record is the directory in which one call of `headway run` keeps what its jobs run, and what
 * has become of them. An event only refers to a row of a record, and counts only if that row has
 * its id. So nothing that others can publish is ever executed.
 *
 *   command   an HwRunCommand, as a GVariant
 *   terms     the further options of the command, as an a{sv}; old records lack it
 *   input     the standard input of the command, with --stdin
 *   jobs      an HwRunRow for each job, in the order of their items
 *   items     the items of a batch, one after the other
 *   finished  for a batch, the index of each row that has got its outcome, as a guint64
 *   N.M       the output of start M of row N; see output.h
 *   N.now     row N is to start without waiting for its time
 *   halted    a job of a batch with --halt has failed
 *   sigint    the caller has cancelled its jobs because of Ctrl-C
 *   unread    the batch has ended before all of its input was queued
 *
 * Numbers are in the byte order of the machine. The previous release uses these files too, so a
 * change that it cannot ignore needs a new version in queue.c. No file stays open, because a worker
 * may have hundreds of jobs. Errors are of G_FILE_ERROR. */
#pragma once

#include "cli/jobs/run/command.h"

G_BEGIN_DECLS

/* Hexadecimal digits in the name of a record. */
#define HW_RUN_REFERENCE_LENGTH 32

#define HW_RUN_INPUT  "input"
#define HW_RUN_HALTED "halted"
#define HW_RUN_SIGINT "sigint"
#define HW_RUN_UNREAD "unread"

/* A flag that shares `n_failures` with the count. It is set when the job has ended and its output
 * file was written completely, so that a lost file can be told from a command that printed nothing.
 * It is never set in the states HW_RUN_QUEUED and HW_RUN_STARTED. */
#define HW_RUN_HAS_OUTPUT 0x8000
/* A value of `shown_start`: --continue has queued the row again, and none of its new starts has
 * been printed. */
#define HW_RUN_RESENT 0x10000

/* The order matters: from HW_RUN_SUCCEEDED on, the job has ended, and from HW_RUN_FAILED on, it has
 * not succeeded. */
typedef enum
{
  HW_RUN_QUEUED,
  HW_RUN_STARTED,
  HW_RUN_SUCCEEDED,
  HW_RUN_FAILED,
  /* Headwayd has stored the failure, so a further delivery means that the user has retried the
   * job. */
  HW_RUN_DEAD_LETTER,
} HwRunState;

/* How an attempt has ended. "The code" is the member `code` of the mark. */
typedef enum
{
  HW_RUN_EXITED, /* the code is the status */
  HW_RUN_KILLED, /* the code is the signal */
  HW_RUN_CANCELLED,
  HW_RUN_INTERRUPTED,
  HW_RUN_NO_FOLDER, /* for these three, the code is an errno */
  HW_RUN_NO_PROGRAM,
  HW_RUN_NO_FILE,
  HW_RUN_NO_ROOM,
  HW_RUN_OTHER_FOLDER,
  /* A job of --after has not succeeded; the code is the index of its id in `after`. */
  HW_RUN_UNMET,
  HW_RUN_CUT_OFF, /* the job stands for batch input that was cut off, and has no item */
} HwRunCause;

/* A mark is the state of a job as the worker stores it in the job's row: how often the command has
 * started and failed, and how the last attempt ended. headwayd may deliver a job more than once, so
 * the mark decides whether a delivery starts the command. */
typedef struct
{
  guint16 n_starts;
  guint16 n_failures; /* since the job was queued or retried */
  guint16 code;
  guint8 cause;
  guint8 state;
} HwRunMark;

static inline guint
hw_run_mark_count_failures (const HwRunMark *self)
{
  return self->n_failures % HW_RUN_HAS_OUTPUT;
}

/* Whether the command is running or has run. While it runs, `cause` is that of the previous end. */
static inline gboolean
hw_run_mark_has_started (const HwRunMark *self)
{
  return self->n_starts > 0 && (self->state == HW_RUN_STARTED || self->cause != HW_RUN_UNMET);
}

static inline gboolean
hw_run_mark_has_output (const HwRunMark *self)
{
  return (self->n_failures & HW_RUN_HAS_OUTPUT) != 0;
}

typedef struct
{
  guint64 id; /* 0 until headwayd has accepted the event */
  guint64 item_offset;
  guint32 item_length;
  guint32 shown_start; /* the last start whose output the batch has printed, or 0 */
  HwRunMark mark;
} HwRunRow;

typedef struct
{
  char *record; /* owned: the path */
  guint64 index;
  HwRunRow row;
} HwRunJob;

/* Sets @error from errno. Returns: FALSE. */
gboolean hw_run_set_file_error (const char *path, GError **error);
/* Makes the entries of the directory @path durable. */
gboolean hw_run_sync_folder (const char *path, GError **error);
/* Removes a directory that has only files. */
void hw_run_remove_folder (const char *path);

/* Returns: (transfer full) (nullable): the path of a new record in @parent. */
char *hw_run_record_create (const char *parent, const HwRunCommand *command, GError **error);
/* @command: (out). */
gboolean hw_run_record_read_command (const char *record, HwRunCommand *command, GError **error);
/* Returns: (transfer full): the topic of the jobs of a batch. */
char *hw_run_record_dup_topic (const char *record);
/* Returns: (transfer full) (nullable): the batch in @parent that has @topic. */
char *hw_run_record_find_batch (const char *parent, const char *topic);
gboolean hw_run_record_has (const char *record, const char *name);
/* Returns: whether it has removed the file. */
gboolean hw_run_record_remove (const char *record, const char *name);
/* Returns: the size of the file @name, or 0. */
guint64 hw_run_record_measure (const char *record, const char *name);
/* Returns: a descriptor of the file @name, or -1. */
int hw_run_record_open (const char *record, const char *name, int flags, GError **error);
/* Returns: the number of bytes, which is smaller than @size only at the end of the file, or -1. */
gssize hw_run_record_read (
  const char *record, const char *name, guint64 offset, gpointer bytes, gsize size, GError **error);
/* @flags: further ones for open(), such as O_DSYNC. */
gboolean hw_run_record_write (const char *record,
                              const char *name,
                              int flags,
                              guint64 offset,
                              gconstpointer bytes,
                              gsize size,
                              GError **error);

/* Returns: (transfer full) (nullable): the job in row @index, or NULL with G_FILE_ERROR_NOENT if
 * there is no such row. */
HwRunJob *hw_run_job_load (const char *record, guint64 index, GError **error);
/* Loads the job that the event @id refers to. @meta: (nullable): the `_meta` of the event, which
 * names a row of a record in the directory @parent. Returns: (transfer full) (nullable). The error
 * is G_FILE_ERROR_NOENT if that row is missing or has another id, and G_FILE_ERROR_AGAIN if the
 * publisher has yet to write the id into the row. */
HwRunJob *hw_run_job_load_event (const char *parent, guint64 id, const char *meta, GError **error);
/* Like hw_run_job_load_event(), for a job of which only the id is known. This may read every
 * record. */
HwRunJob *hw_run_job_search (const char *parent, guint64 id);
void hw_run_job_free (HwRunJob *self);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwRunJob, hw_run_job_free)

/* Returns: (transfer full): the `_meta` of the event for a row. It also has the `at` and `after` of
 * @command, for lists of jobs. */
char *hw_run_record_dup_meta (const char *record, guint64 index, const HwRunCommand *command);

gboolean hw_run_job_reload (HwRunJob *self, GError **error);
/* Writes the mark to the row. Only the state HW_RUN_STARTED is synced, because losing it in a power
 * cut could run the command twice. */
gboolean hw_run_job_save_mark (const HwRunJob *self, GError **error);
/* Records that headwayd has stored the job as failed, so that the next delivery counts as a retry
 * by the user. Does nothing unless the mark says that the job has started or failed. */
gboolean hw_run_job_confirm (HwRunJob *self, GError **error);
/* Returns: (transfer full) (nullable): the item of a job of a batch. */
char *hw_run_job_dup_item (const HwRunJob *self, GError **error);
/* Creates the file N.now, which lets the next start of the job skip the wait for --at or the pause
 * between two attempts. */
gboolean hw_run_job_hurry (const HwRunJob *self, GError **error);
gboolean hw_run_job_is_hurried (const HwRunJob *self);
void hw_run_job_clear_hurry (const HwRunJob *self);
/* Returns: (transfer full): why the job has failed. The text contains no output, path or
 * environment variable, because other users of the bus may read it. */
char *hw_run_job_dup_reason (const HwRunJob *self);

G_END_DECLS
