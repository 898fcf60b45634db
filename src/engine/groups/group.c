/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/groups/private.h"

#include <string.h>

/* A backlog is checked against the budget once in this many additions. */
#define BACKLOG_STEP 64

/* --- Options --------------------------------------------------------------------------------- */

gboolean
hw_group_options_check (const HwGroupOptions *options, GError **error)
{
  g_autoptr (HwFilter) filter = hw_filter_new (options->topics, options->types, error);

  if (filter == NULL)
    return FALSE;
  if (hw_start_rate_parse (options->rate, &(HwStartRate){ 0 }, error))
    return TRUE;
  g_prefix_error (error, "option \"rate\": ");
  return FALSE;
}

const HwGroupOptions *
hw_group_get_options (const HwGroup *self)
{
  return &self->options;
}

static gboolean
is_subset (GVariant *some, GVariant *all)
{
  g_autofree const char **wanted = g_variant_get_strv (some, NULL);
  g_autofree const char **present = g_variant_get_strv (all, NULL);

  for (guint i = 0; wanted[i] != NULL; i++)
    if (!g_strv_contains (present, wanted[i]))
      return FALSE;
  return TRUE;
}

/* Returns: (transfer full): @value for a message. */
static char *
print_option (const HwField *field, GVariant *value)
{
  g_autofree const char **list = NULL;

  if (g_variant_is_of_type (value, G_VARIANT_TYPE_STRING))
    return g_variant_dup_string (value, NULL);
  if (field->type != HW_FIELD_STRV)
    return g_variant_print (value, FALSE);
  list = g_variant_get_strv (value, NULL);
  return list[0] != NULL ? g_strjoinv (" ", (char **) list) : g_strdup ("(all)");
}

static gboolean
refuse_change (
  const HwGroup *self, const HwField *field, GVariant *stored, GVariant *given, GError **error)
{
  g_autofree char *old = print_option (field, stored);
  g_autofree char *new = print_option (field, given);

  g_set_error (error, HW_ERROR, HW_ERROR_GROUP_EXISTS,
               "group \"%s\" already exists with %s \"%s\", not \"%s\"; use another name, or "
               "delete the group first",
               self->name, field->key, old, new);
  return FALSE;
}

gboolean
hw_group_compare (const HwGroup *self,
                  const HwGroupOptions *options,
                  guint64 given,
                  guint64 *changed,
                  GError **error)
{
  *changed = 0;
  for (const HwField *field = hw_group_option_fields; field->key != NULL; field++)
    {
      guint64 bit = hw_field_get_bit (field, hw_group_option_fields);
      g_autoptr (GVariant) old = NULL;
      g_autoptr (GVariant) new = NULL;

      if ((given & bit) == 0 || (field->flags & HW_FIELD_CREATE_ONLY) != 0)
        continue;
      old = hw_field_get (field, &self->options, NULL);
      new = hw_field_get (field, options, NULL);
      /* Naming the same bus again replaces the caller who publishes the reports. */
      if (field->type == HW_FIELD_STRV
            ? is_subset (old, new) && is_subset (new, old)
            : g_variant_equal (old, new) &&
                !(hw_group_reports (self) && g_str_equal (field->key, "report-to")))
        continue;
      if ((field->flags & HW_FIELD_IMMUTABLE) != 0)
        return refuse_change (self, field, old, new, error);
      *changed |= bit;
    }
  return TRUE;
}

void
hw_group_set_options (HwGroup *self, const HwGroupOptions *options, guint64 changed)
{
  g_autoptr (GVariant) old = self->definition;
  GVariantBuilder dict;

  g_variant_builder_init (&dict, G_VARIANT_TYPE_VARDICT);
  for (const HwField *field = hw_group_option_fields; field->key != NULL; field++)
    {
      gboolean is_changed = (changed & hw_field_get_bit (field, hw_group_option_fields)) != 0;

      g_variant_builder_add (&dict, "{sv}", field->key,
                             hw_field_get (field, is_changed ? options : &self->options, NULL));
    }
  self->definition = g_variant_ref_sink (g_variant_builder_end (&dict));
  /* Serializing a GVariant moves its strings, so that happens before any are borrowed. */
  g_variant_get_data (self->definition);
  hw_fields_parse (self->definition, hw_group_option_fields, &self->options, NULL, NULL);
  hw_start_rate_parse (self->options.rate, &self->rate, NULL);
}

gboolean
hw_group_check_topics (const HwRights *rights,
                       const HwCaller *caller,
                       const HwLog *log,
                       const char *const *topics,
                       GError **error)
{
  if (caller->may_all)
    return TRUE;
  if (topics == NULL || topics[0] == NULL)
    return hw_rights_check_topic (rights, caller, HW_VERB_WORK, log->name, log->creator, NULL,
                                  error);
  for (guint i = 0; topics[i] != NULL; i++)
    if (!hw_rights_check_topic (rights, caller, HW_VERB_WORK, log->name, log->creator, topics[i],
                                error))
      return FALSE;
  return TRUE;
}

/* --- Construction ---------------------------------------------------------------------------- */

static void
on_cache_ready (gpointer groups)
{
  hw_groups_wake (groups);
}

HwGroup *
hw_group_new (HwGroups *groups, const char *name, const HwGroupOptions *options)
{
  HwGroup *self = g_new (HwGroup, 1);

  *self = (HwGroup){
    .groups = groups,
    .name = g_strdup (name),
    .filter = hw_filter_new (options->topics, options->types, NULL),
    .last_start_us = HW_LONG_AGO_US,
    .last_worker_us = HW_LONG_AGO_US,
    .unscanned.group = self,
    .is_scanning = TRUE,
    .queues = g_hash_table_new (g_str_hash, g_str_equal),
    .ready = { g_tree_new (hw_job_queue_compare), g_tree_new (hw_job_queue_compare) },
    .backlogs = hw_id_tree_new (NULL),
    .jobs = hw_id_tree_new (NULL),
    .waiting = hw_id_tree_new (NULL),
    .failed = hw_id_tree_new (NULL),
    .delivered = g_hash_table_new (NULL, NULL),
    /* A crash forgets the latest tokens, so a count from zero would repeat them. */
    .last_token = g_random_int (),
    .marks = hw_id_tree_new (g_free),
    .results = hw_id_tree_new (NULL),
    .outbox = { .waiting = hw_id_tree_new (NULL), .batch_max = 1 },
    .watches = g_hash_table_new (g_int64_hash, g_int64_equal),
    .workers = g_hash_table_new (g_str_hash, g_str_equal),
    .dirty_jobs = g_array_new (FALSE, FALSE, sizeof (guint64)),
  };
  hw_group_set_options (self, options, HW_FIELDS_ALL);
  hw_log_cache_init (&self->cache, groups->log, on_cache_ready, groups);
  self->cache.reader.reads_held = TRUE;
  self->cache.is_by_topic = options->by == HW_BY_TOPIC;
  return self;
}

void
hw_group_insert (HwGroup *self)
{
  GPtrArray *list = self->groups->list;
  guint index = 0;

  while (index < list->len && strcmp (((HwGroup *) list->pdata[index])->name, self->name) < 0)
    index++;
  g_ptr_array_insert (list, (gint) index, self);
  self->groups->is_scanning = TRUE;
}

HwGroup *
hw_groups_find (const HwGroups *self, const char *name)
{
  for (guint i = 0; i < self->list->len; i++)
    if (strcmp (((HwGroup *) self->list->pdata[i])->name, name) == 0)
      return self->list->pdata[i];
  return NULL;
}

/* An entry in a backlog has no record, so it counts for a sixteenth. */
gboolean
hw_group_empty (HwGroup *self, guint n)
{
  for (gint64 budget = (gint64) n * 16; budget > 0;)
    {
      HwJob *job = hw_tree_peek (self->jobs);
      HwJobQueue *queue = hw_tree_peek (self->backlogs);

      if (job != NULL)
        hw_job_remove (job);
      else if (self->idle.length > 0)
        hw_job_queue_remove (g_queue_peek_head (&self->idle));
      else if (queue != NULL)
        {
          hw_job_queue_drop (queue, FALSE);
          budget += 15;
        }
      else if (g_tree_nnodes (self->marks) > 0)
        hw_group_remove_marks (self, hw_tree_peek (self->marks));
      else if (g_tree_nnodes (self->results) > 0)
        hw_result_remove (hw_tree_peek (self->results));
      else if (g_tree_nnodes (self->outbox.waiting) > 0)
        hw_group_remove_first_report (self);
      else
        return TRUE;
      budget -= 16;
    }
  return FALSE;
}

void
hw_group_free (HwGroup *self)
{
  hw_usage_refund (&self->groups->log->usage, self->owner.account, self->charged);
  g_hash_table_unref (self->queues);
  g_tree_unref (self->ready[FALSE]);
  g_tree_unref (self->ready[TRUE]);
  g_tree_unref (self->backlogs);
  g_tree_unref (self->jobs);
  g_tree_unref (self->waiting);
  g_tree_unref (self->failed);
  g_hash_table_unref (self->delivered);
  g_tree_unref (self->marks);
  g_tree_unref (self->results);
  g_tree_unref (self->outbox.waiting);
  g_clear_pointer (&self->outbox.reporter, g_variant_unref);
  g_free (self->outbox.refusal);
  g_hash_table_unref (self->watches);
  g_hash_table_unref (self->workers);
  g_array_unref (self->dirty_jobs);
  hw_log_cache_clear (&self->cache);
  hw_filter_unref (self->filter);
  hw_fields_clear (hw_group_option_fields, &self->options);
  g_variant_unref (self->definition);
  hw_owner_clear (&self->owner);
  g_clear_pointer (&self->last_topic, g_ref_string_release);
  g_free (self->obstacle);
  g_free (self->name);
  g_free (self);
}

const HwOwner *
hw_group_get_owner (const HwGroup *self)
{
  return &self->owner;
}

GVariant *
hw_group_get_reporter (const HwGroup *self)
{
  return self->outbox.reporter;
}

/* --- Following the log ------------------------------------------------------------------------ */

/* Up to the ack floor, only the events of stored jobs matter. */
void
hw_group_seek (HwGroup *self, guint64 id)
{
  const HwJob *job = id <= self->ack_floor ? hw_id_tree_next (self->jobs, id) : NULL;

  self->next_id = MAX (id, MIN (job != NULL ? job->id : G_MAXUINT64, self->ack_floor + 1));
}

/* The log lacks the events up to @last_id. Those that an earlier run has examined are counted at
 * the end of the scan, but nobody knows which of the others were jobs. */
static void
skip_to (HwGroup *self, guint64 last_id)
{
  if (last_id >= self->next_id && last_id > self->seen_id)
    hw_group_count_unknown_loss (self);
  self->next_id = last_id + 1;
}

/* A bus that drops never holds up a publisher. So a group whose owner has spent the budget gives up
 * an old job of its longest queue for each new one. */
static void
limit_backlogs (HwGroup *self, gboolean is_new)
{
  if (self->is_over_budget || self->n_in_backlogs % BACKLOG_STEP == 0)
    self->is_over_budget =
      !hw_group_afford_jobs (self, hw_measure_backlog (BACKLOG_STEP), HW_PRIORITY_BACKLOG, NULL);
  if (self->is_over_budget && is_new && !self->groups->refuses &&
      self->n_in_backlogs > HW_BACKLOG_MIN)
    hw_job_queue_drop (self->longest, TRUE);
}

/* Normally only one job of the topic waits or is to be retried: the newest before this one. Each
 * cancellation may need a report, and a publisher must not pile those up. The jobs that are passed
 * over for that reason are cancelled at their turn. */
static void
supersede (HwJobQueue *queue)
{
  HwJob *job = g_tree_lookup (queue->group->jobs, &queue->dispatched_id);

  if (g_tree_nnodes (queue->group->outbox.waiting) > HW_CANCEL_REPORTS_MAX)
    return;
  if (job != NULL && (job->state == HW_JOB_WAITING || job->state == HW_JOB_RETRYING))
    hw_job_queue_supersede (queue, job);
  hw_job_queue_supersede (queue, NULL);
}

void
hw_group_feed (HwGroup *self, HwEvent *event)
{
  HwJob *job = self->is_scanning ? g_tree_lookup (self->jobs, &event->id) : NULL;
  HwJobQueue *queue;

  skip_to (self, event->id - 1);
  hw_group_seek (self, event->id + 1);
  if (job != NULL && job->size == 0)
    hw_job_resolve (job, hw_job_queue_choose (self, event), event);
  if (job != NULL || event->id <= self->ack_floor || hw_event_ignores_filters (event) ||
      !hw_filter_matches (self->filter, event) ||
      (self->is_scanning && hw_group_get_mark (self, event->id) != HW_MARK_NONE))
    return;
  queue = hw_job_queue_choose (self, event);
  if (event->id <= queue->dispatched_id)
    return;
  hw_job_queue_push (queue, event);
  if (event->id <= self->seen_id && self->n_unscanned > 0)
    self->n_unscanned--;
  if (self->options.is_newest_only)
    supersede (queue);
  limit_backlogs (self, event->id > self->seen_id);
}

void
hw_group_end_scan (HwGroup *self)
{
  skip_to (self, self->groups->log->last_id);
  self->is_scanning = FALSE;
  for (guint64 id = 0; self->unscanned.n_jobs > 0;)
    {
      HwJob *job = hw_id_tree_next (self->jobs, id);

      id = job->id + 1;
      if (job->size == 0)
        hw_job_lose (job);
    }
  hw_group_count_lost (self, self->n_unscanned);
  self->n_unscanned = 0;
  hw_group_touch (self);
}

gboolean
hw_group_compact (HwGroup *self)
{
  HwJobQueue *queue = hw_tree_peek (self->backlogs);

  /* During a scan, a queue that looks idle may still get jobs of the last run. */
  if (self->is_scanning)
    return FALSE;
  self->ack_floor = (queue != NULL ? queue->backlog.first.id : self->next_id) - 1;
  for (guint i = 0;
       (queue = g_queue_peek_head (&self->idle)) != NULL && queue->dispatched_id <= self->ack_floor;
       i++)
    {
      if (i == HW_SLICE_JOBS)
        return TRUE;
      hw_job_queue_remove (queue);
    }
  return FALSE;
}

/* --- Counters --------------------------------------------------------------------------------- */

HwGroupCounts
hw_group_get_counts (const HwGroup *self, HwInstant now)
{
  const HwJobQueue *queue = hw_tree_peek (self->backlogs);
  const HwJob *job = hw_tree_peek (self->waiting);
  gint64 now_ms = now.real_us / 1000;
  gint64 oldest_ms = queue != NULL ? MIN (queue->backlog.first.time_ms, now_ms) : now_ms;

  if (job != NULL && job->size > 0)
    oldest_ms = MIN (oldest_ms, job->origin.published_ms);
  return (HwGroupCounts){
    .waiting = self->n_in_backlogs + self->n_unscanned + self->n_jobs[HW_JOB_WAITING],
    .in_flight = self->n_jobs[HW_JOB_IN_FLIGHT],
    .retrying = self->n_jobs[HW_JOB_RETRYING],
    .done = self->n_done,
    .failed = self->n_jobs[HW_JOB_FAILED],
    .lost = self->n_lost,
    .cancelled = self->n_cancelled,
    .lost_unknown = self->has_unknown_loss,
    .oldest_waiting_ms = (guint64) (now_ms - oldest_ms),
    .is_scanning = self->is_scanning,
  };
}

HwGroupInfo
hw_group_describe (const HwGroup *self, HwInstant now)
{
  return (HwGroupInfo){ self->name,
                        self->options,
                        hw_group_get_counts (self, now),
                        self->n_workers,
                        hw_group_explain_wait (self, now.monotonic_us),
                        (guint) g_tree_nnodes (self->outbox.waiting),
                        self->outbox.n_dropped };
}

/* --- The end of all groups -------------------------------------------------------------------- */

static void
free_group (gpointer group, gpointer unused)
{
  hw_group_empty (group, G_MAXUINT);
  hw_group_free (group);
}

static void
groups_clear (gpointer data)
{
  HwGroups *self = data;

  self->is_closed = TRUE;
  g_ptr_array_foreach (self->list, free_group, NULL);
  g_ptr_array_foreach (self->deleted, free_group, NULL);
  hw_usage_refund (&self->log->usage, self->log->usage.creator, self->charged);
  g_ptr_array_unref (self->list);
  g_ptr_array_unref (self->deleted);
  hw_log_cache_clear (&self->cache);
  g_array_unref (self->released);
  g_ptr_array_unref (self->obsolete);
  hw_ranking_clear (&self->ranking);
  hw_ranking_clear (&self->result_ranking);
  g_tree_unref (self->results);
  hw_unfinished_clear (&self->unfinished);
  hw_log_unref (self->log);
}

void
hw_groups_unref (HwGroups *self)
{
  g_rc_box_release_full (self, groups_clear);
}
