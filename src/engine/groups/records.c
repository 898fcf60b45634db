/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/private.h"
#include "engine/log/store.h"

#include <string.h>

/* The stored form of a group. The definition is kept with the bus, and the rest with its events:
 *
 *   NAME             the definition, as the text of a GVariant
 *   NAME head        floor, counters and epoch
 *   NAME job ID      numbers, queue, reason and, if the log may not have it, the event
 *   NAME queue KEY   the mark
 *
 * Changes are collected for FLUSH_US, so a job that is done by then never reaches the disk. */

#define FLUSH_US 20000

/* The options, the account, the nonce and the first floor. Format 3 has the values of its seven
 * options in place of the dictionary. */
#define DEFINITION_TYPE   "(a{sv}uut)"
#define DEFINITION_TYPE_3 "(asasssbuuuut)"

enum
{
  HEAD_FLOOR,
  HEAD_SEEN_ID,
  HEAD_IN_TAILS,
  HEAD_DONE,
  HEAD_LOST,
  HEAD_UNKNOWN_LOSS,
  HEAD_UNTOLD,
  HEAD_UNTOLD_LOSS,
  N_HEAD_NUMBERS
};

enum
{
  JOB_STATE,
  JOB_IS_COPY,
  JOB_IS_SOLO,
  JOB_ATTEMPTS,
  JOB_TOKEN,
  JOB_LEASE_MS,
  JOB_TIME_MS,
  N_JOB_NUMBERS
};

/* --- Noting changes -------------------------------------------------------------------------- */

static void
on_flush (gpointer self, HwInstant now)
{
  hw_groups_flush (self);
}

void
hw_group_touch (HwGroup *self)
{
  HwGroups *groups = self->groups;

  self->is_dirty = TRUE;
  if (!hw_timer_is_set (&groups->flush.timer) && !groups->is_closed)
    hw_tasks_add (groups->tasks, &groups->flush, groups->tasks->now.monotonic_us + FLUSH_US,
                  on_flush, groups);
}

static void
touch (HwGroup *group, GQueue *list, GList *link, gpointer data)
{
  if (link->data == NULL)
    {
      link->data = data;
      g_queue_push_tail_link (list, link);
    }
  hw_group_touch (group);
}

void
hw_job_queue_touch (HwJobQueue *self)
{
  touch (self->group, &self->group->dirty_queues, &self->dirty_link, self);
}

void
hw_job_touch (HwJob *self)
{
  touch (self->queue->group, &self->queue->group->dirty_jobs, &self->dirty_link, self);
}

static char *
name_queue (const HwJobQueue *queue)
{
  return g_strconcat (queue->group->name, " queue ", queue->name, NULL);
}

static char *
name_job (const HwJob *job)
{
  return g_strdup_printf ("%s job %" G_GUINT64_FORMAT, job->queue->group->name, job->id);
}

void
hw_job_queue_unsave (HwJobQueue *self)
{
  if (self->is_saved)
    g_ptr_array_add (self->group->deleted, name_queue (self));
}

void
hw_job_unsave (HwJob *self)
{
  if (self->is_saved)
    g_ptr_array_add (self->queue->group->deleted, name_job (self));
  hw_group_touch (self->queue->group);
}

static void
for_each (HwGroup *self, void (*for_queue) (HwJobQueue *queue), void (*for_job) (HwJob *job))
{
  GTree *trees[] = { self->logged, self->copies };
  GHashTableIter iter;
  gpointer queue;

  g_hash_table_iter_init (&iter, self->queues);
  while (g_hash_table_iter_next (&iter, NULL, &queue))
    for_queue (queue);
  for (guint i = 0; i < G_N_ELEMENTS (trees); i++)
    for (GTreeNode *at = g_tree_node_first (trees[i]); at != NULL; at = g_tree_node_next (at))
      for_job (g_tree_node_value (at));
}

void
hw_group_touch_all (HwGroup *self)
{
  for_each (self, hw_job_queue_touch, hw_job_touch);
  hw_group_touch (self);
}

/* --- Saving ---------------------------------------------------------------------------------- */

static GString *
print_numbers (const guint64 *numbers, guint n)
{
  GString *text = g_string_new (NULL);

  for (guint i = 0; i < n; i++)
    g_string_append_printf (text, "%" G_GUINT64_FORMAT "%c", numbers[i], i + 1 < n ? ' ' : '\n');
  return text;
}

static char *
print_head (const HwGroup *self)
{
  const guint64 numbers[N_HEAD_NUMBERS] = {
    [HEAD_FLOOR] = self->floor,
    [HEAD_SEEN_ID] = self->seen_id,
    [HEAD_IN_TAILS] = self->n_in_tails + self->n_unfound,
    [HEAD_DONE] = self->n_done,
    [HEAD_LOST] = self->n_lost,
    [HEAD_UNKNOWN_LOSS] = (guint64) self->has_unknown_loss,
    [HEAD_UNTOLD] = self->n_untold,
    [HEAD_UNTOLD_LOSS] = (guint64) self->has_untold_loss,
  };
  GString *text = print_numbers (numbers, N_HEAD_NUMBERS);

  return g_string_free (g_string_append (text, self->groups->log->epoch), FALSE);
}

/* A dead letter has its event too, so that it can be listed before the scan has ended. */
static char *
print_job (const HwJob *job)
{
  const guint64 numbers[N_JOB_NUMBERS] = {
    [JOB_STATE] = job->state,
    [JOB_IS_COPY] = (guint64) job->is_copy,
    [JOB_IS_SOLO] = (guint64) job->is_solo,
    [JOB_ATTEMPTS] = job->attempts,
    [JOB_TOKEN] = job->token,
    [JOB_LEASE_MS] = job->lease_ms,
    [JOB_TIME_MS] = (guint64) job->time_ms,
  };
  GString *text = print_numbers (numbers, N_JOB_NUMBERS);
  g_autofree char *reason = g_strescape (job->reason != NULL ? job->reason : "", NULL);
  g_autofree char *event = NULL;

  if (job->event != NULL && (job->is_copy || job->state == HW_JOB_FAILED))
    event = hw_event_to_record (job->event, job->id);
  g_string_append_printf (text, "%s\n%s\n%s", job->queue->name, reason, event != NULL ? event : "");
  return g_string_free (text, FALSE);
}

/* @name, @text: (transfer full). */
static void
put_named (HwRecordFunc put, gpointer user_data, char *name, char *text)
{
  put (name, text, user_data);
  g_free (name);
}

static void
save_deletions (HwGroup *self, HwRecordFunc put, gpointer user_data)
{
  for (guint i = 0; i < self->deleted->len; i++)
    put (g_ptr_array_index (self->deleted, i), NULL, user_data);
  g_ptr_array_set_size (self->deleted, 0);
}

static void
save_changes (HwGroup *self, HwRecordFunc put, gpointer user_data)
{
  GList *link;

  while ((link = g_queue_pop_head_link (&self->dirty_queues)) != NULL)
    {
      HwJobQueue *queue = g_steal_pointer (&link->data);

      put_named (put, user_data, name_queue (queue),
                 g_strdup_printf ("%" G_GUINT64_FORMAT, queue->mark));
      queue->is_saved = TRUE;
    }
  while ((link = g_queue_pop_head_link (&self->dirty_jobs)) != NULL)
    {
      HwJob *job = g_steal_pointer (&link->data);

      put_named (put, user_data, name_job (job), print_job (job));
      job->is_saved = TRUE;
    }
  put_named (put, user_data, g_strconcat (self->name, " head", NULL), print_head (self));
}

static void
put_progress (const char *name, char *text, gpointer user_data)
{
  const HwGroups *groups = user_data;

  if (groups->is_durable)
    hw_store_put_record (groups->log->store, groups->log, HW_RECORD_OF_LOG, name, text);
  else
    g_free (text);
}

/* A commit that takes of ordered groups wait for. */
typedef struct
{
  HwGroups *groups; /* owned */
  guint64 flush;
} Commit;

/* After an error the takes time out, and their workers ask again. */
static void
on_committed (const GError *error, gpointer user_data)
{
  g_autofree Commit *commit = user_data;

  if (error == NULL)
    commit->groups->n_committed = commit->flush;
  hw_groups_wake (commit->groups);
  hw_groups_unref (commit->groups);
}

void
hw_groups_flush (HwGroups *self)
{
  HwLog *log = self->log;
  guint64 hold_id = log->hold_id;
  gboolean has_changes = FALSE;
  Commit *commit = NULL;

  for (guint i = 0; i < self->list->len; i++)
    {
      HwGroup *group = g_ptr_array_index (self->list, i);

      if (group->options.is_ordered && group->filled.length > 0 && self->is_durable &&
          commit == NULL)
        commit =
          g_memdup2 (&(Commit){ g_rc_box_acquire (self), self->n_flushes + 1 }, sizeof *commit);
      if (!group->is_dirty)
        continue;
      hw_group_compact (group);
      group->seen_id = MAX (group->seen_id, group->next_id - 1);
      /* A bus in memory keeps its changes, in case it is moving to the disk. */
      if (self->is_durable)
        {
          save_deletions (group, put_progress, self);
          save_changes (group, put_progress, self);
        }
      group->is_dirty = FALSE;
      has_changes = TRUE;
    }
  hw_tasks_cancel (self->tasks, &self->flush);
  self->n_flushes++;
  log->hold_id = hw_groups_get_first_needed (self);
  if (self->is_durable && (has_changes || commit != NULL || log->hold_id > hold_id))
    hw_store_commit (log->store, log, commit != NULL ? on_committed : NULL, commit);
}

void
hw_groups_save (HwGroups *self, HwRecordFunc put, gpointer user_data)
{
  for (guint i = 0; i < self->list->len; i++)
    {
      hw_group_touch_all (g_ptr_array_index (self->list, i));
      save_changes (g_ptr_array_index (self->list, i), put, user_data);
    }
}

/* @text: (transfer full) (nullable). The progress goes into the same commit. */
static void
put_definition (HwGroup *self, char *text)
{
  HwLog *log = self->groups->log;

  if (log->store == NULL)
    {
      g_free (text);
      return;
    }
  hw_store_put_record (log->store, log, HW_RECORD_OF_BUS, self->name, text);
  if (text != NULL)
    hw_groups_flush (self->groups);
  hw_store_commit (log->store, log, NULL, NULL);
}

void
hw_group_save_definition (HwGroup *self)
{
  g_autoptr (GVariant) value = g_variant_ref_sink (
    g_variant_new ("(@a{sv}uut)", self->definition, self->account, self->nonce, self->start_id));

  hw_group_touch (self);
  put_definition (self, g_variant_print (value, FALSE));
}

void
hw_group_delete_records (HwGroup *self)
{
  for_each (self, hw_job_queue_unsave, hw_job_unsave);
  g_ptr_array_add (self->deleted, g_strconcat (self->name, " head", NULL));
  save_deletions (self, put_progress, self->groups);
  put_definition (self, NULL);
}

/* --- Loading --------------------------------------------------------------------------------- */

static gboolean
parse_numbers (const char *line, guint64 *numbers, guint n)
{
  g_auto (GStrv) words = g_strsplit (line, " ", -1);

  if (g_strv_length (words) != n)
    return FALSE;
  for (guint i = 0; i < n; i++)
    if (!g_ascii_string_to_unsigned (words[i], 10, 0, G_MAXUINT64, &numbers[i], NULL))
      return FALSE;
  return TRUE;
}

/* Returns: (transfer full) (nullable): a DEFINITION_TYPE. */
static GVariant *
parse_definition (const char *text)
{
  static const char *const keys[] = { "topics",  "types",    "from",    "by",
                                      "ordered", "attempts", "retry-ms" };
  g_autoptr (GVariant) old =
               g_variant_parse (G_VARIANT_TYPE (DEFINITION_TYPE_3), text, NULL, NULL, NULL);
  GVariantBuilder converted;

  if (old == NULL)
    return g_variant_parse (G_VARIANT_TYPE (DEFINITION_TYPE), text, NULL, NULL, NULL);
  g_variant_builder_init (&converted, G_VARIANT_TYPE (DEFINITION_TYPE));
  g_variant_builder_open (&converted, G_VARIANT_TYPE_VARDICT);
  for (gsize i = 0; i < g_variant_n_children (old); i++)
    {
      g_autoptr (GVariant) value = g_variant_get_child_value (old, i);

      if (i == G_N_ELEMENTS (keys))
        g_variant_builder_close (&converted);
      if (i < G_N_ELEMENTS (keys))
        g_variant_builder_add (&converted, "{sv}", keys[i], value);
      else
        g_variant_builder_add_value (&converted, value);
    }
  return g_variant_ref_sink (g_variant_builder_end (&converted));
}

static gboolean
load_definition (HwGroups *groups, const char *name, const char *text)
{
  g_autoptr (GVariant) value = parse_definition (text);
  g_autoptr (GVariant) dict = value != NULL ? g_variant_get_child_value (value, 0) : NULL;
  HwGroupOptions options = { 0 };
  HwGroup *group = NULL;

  hw_fields_init (hw_group_option_fields, &options);
  if (dict != NULL && hw_fields_parse (dict, hw_group_option_fields, &options, NULL, NULL) &&
      hw_group_options_check (&options, NULL))
    group = hw_group_new (groups, name, &options);
  hw_fields_clear (hw_group_option_fields, &options);
  if (group == NULL)
    return FALSE;
  g_variant_get (value, DEFINITION_TYPE, NULL, &group->account, &group->nonce, &group->start_id);
  group->start_id = group->floor = MIN (group->start_id, groups->log->last_id);
  hw_groups_insert (groups, group);
  return TRUE;
}

static gboolean
load_head (HwGroup *self, const char *text)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", 2);
  const HwLog *log = self->groups->log;
  guint64 numbers[N_HEAD_NUMBERS];

  if (g_strv_length (lines) != 2 || !parse_numbers (lines[0], numbers, N_HEAD_NUMBERS))
    return FALSE;
  self->floor = MIN (numbers[HEAD_FLOOR], log->last_id);
  self->seen_id = MIN (numbers[HEAD_SEEN_ID], log->last_id);
  self->n_unfound = numbers[HEAD_IN_TAILS];
  self->n_done = numbers[HEAD_DONE];
  self->n_lost = numbers[HEAD_LOST];
  self->has_unknown_loss = numbers[HEAD_UNKNOWN_LOSS] != 0;
  self->n_untold = numbers[HEAD_UNTOLD];
  self->has_untold_loss = numbers[HEAD_UNTOLD_LOSS] != 0;
  /* A new epoch means that the bus has lost events, by damage or by a restore. */
  self->has_progress = strcmp (lines[1], log->epoch) == 0;
  return TRUE;
}

static gboolean
load_queue (HwGroup *self, const char *name, const char *text)
{
  HwJobQueue *queue = hw_job_queue_ensure (self, name);

  queue->is_saved = TRUE;
  return parse_numbers (text, &queue->mark, 1);
}

static gboolean
load_job (HwGroup *self, const char *name, const char *text)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", 4);
  g_autoptr (HwEvent) event = NULL;
  guint64 numbers[N_JOB_NUMBERS];
  guint64 id;
  HwJob *job;

  if (g_strv_length (lines) != 4 || !parse_numbers (name, &id, 1) || id == 0 ||
      !parse_numbers (lines[0], numbers, N_JOB_NUMBERS) || numbers[JOB_STATE] >= HW_N_JOB_STATES)
    return FALSE;
  if (*lines[3] != '\0')
    event = hw_event_from_record (lines[3], self->groups->log->system->table);
  if (event == NULL && numbers[JOB_IS_COPY] != 0)
    return FALSE;
  job = hw_job_new (hw_job_queue_ensure (self, lines[1]), id, event);
  job->is_solo = numbers[JOB_IS_SOLO] != 0;
  job->attempts = (guint) numbers[JOB_ATTEMPTS];
  job->token = (guint32) numbers[JOB_TOKEN];
  job->lease_ms = (guint) numbers[JOB_LEASE_MS];
  job->time_ms = (gint64) numbers[JOB_TIME_MS];
  job->reason = *lines[2] != '\0' ? g_strcompress (lines[2]) : NULL;
  job->is_saved = TRUE;
  hw_job_set_state (job, (HwJobState) numbers[JOB_STATE]);
  if (numbers[JOB_IS_COPY] != 0)
    hw_job_make_copy (job);
  /* The store has the job as it is. */
  job->dirty_link.data = NULL;
  g_queue_unlink (&self->dirty_jobs, &job->dirty_link);
  return TRUE;
}

static gboolean
load_progress (HwGroup *self, char **words, const char *text)
{
  if (words[2] == NULL)
    return g_str_equal (words[1], "head") && load_head (self, text);
  if (g_str_equal (words[1], "queue"))
    return load_queue (self, words[2], text);
  return g_str_equal (words[1], "job") && load_job (self, words[2], text);
}

void
hw_groups_load (HwGroups *self, const char *name, const char *text)
{
  g_auto (GStrv) words = g_strsplit (name, " ", 3);
  HwGroup *group = words[0] != NULL ? hw_groups_find (self, words[0]) : NULL;

  if (group == NULL && g_strv_length (words) == 1 && !load_definition (self, name, text))
    g_warning ("the stored definition of group \"%s\" of bus \"%s\" is damaged; the next worker "
               "creates the group again, and jobs that were done may be repeated",
               name, self->log->name);
  if (group != NULL && words[1] != NULL && !load_progress (group, words, text))
    {
      hw_group_count_unknown_loss (group);
      g_ptr_array_add (group->deleted, g_strdup (name));
    }
}
