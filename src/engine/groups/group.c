/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/groups/private.h"

/* The journal hears of the losses of a group at most this often. */
#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

/* --- Options --------------------------------------------------------------------------------- */

gboolean
hw_group_options_check (const HwGroupOptions *options, GError **error)
{
  g_autoptr (HwFilter) filter = hw_filter_new (options->topics, options->types, error);

  return filter != NULL;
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
      if (field->type == HW_FIELD_STRV ? is_subset (old, new) && is_subset (new, old)
                                       : g_variant_equal (old, new))
        continue;
      if ((field->flags & HW_FIELD_IMMUTABLE) != 0)
        return refuse_change (self, field, old, new, error);
      *changed |= bit;
    }
  return TRUE;
}

static void
set_options (HwGroup *self, const HwGroupOptions *options, guint64 changed)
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
}

void
hw_group_change (HwGroup *self, const HwGroupOptions *options, guint64 changed)
{
  set_options (self, options, changed);
  hw_group_save_definition (self);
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
    .nonce = g_random_int (),
    .filter = hw_filter_new (options->topics, options->types, NULL),
    .is_scanning = TRUE,
    .queues = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, hw_job_queue_free),
    .ready = g_tree_new (hw_job_queue_compare),
    .tails = hw_id_tree_new (),
    .logged = hw_id_tree_new (),
    .copies = hw_id_tree_new (),
    .waiting = hw_id_tree_new (),
    .failed = hw_id_tree_new (),
    /* A crash forgets the latest tokens, so a count from zero would repeat them. */
    .last_token = g_random_int (),
    .workers = g_hash_table_new (g_str_hash, g_str_equal),
    .deleted = g_ptr_array_new_with_free_func (g_free),
  };
  set_options (self, options, HW_FIELDS_ALL);
  hw_log_cache_init (&self->cache, groups->log, on_cache_ready, groups);
  self->cache.reader.reads_held = TRUE;
  return self;
}

static gboolean
suspend_job (gpointer key, gpointer value, gpointer tasks)
{
  hw_tasks_cancel (tasks, &((HwJob *) value)->task);
  return FALSE;
}

void
hw_group_suspend (HwGroup *self)
{
  g_tree_foreach (self->logged, suspend_job, self->groups->tasks);
  g_tree_foreach (self->copies, suspend_job, self->groups->tasks);
  hw_log_cache_clear (&self->cache);
}

void
hw_group_free (HwGroup *self)
{
  HwJob *job;

  while ((job = hw_tree_peek (self->logged)) != NULL || (job = hw_tree_peek (self->copies)) != NULL)
    hw_job_free (job);
  g_hash_table_unref (self->queues);
  g_tree_unref (self->ready);
  g_tree_unref (self->tails);
  g_tree_unref (self->logged);
  g_tree_unref (self->copies);
  g_tree_unref (self->waiting);
  g_tree_unref (self->failed);
  g_hash_table_unref (self->workers);
  g_ptr_array_unref (self->deleted);
  hw_log_cache_clear (&self->cache);
  hw_filter_unref (self->filter);
  hw_fields_clear (hw_group_option_fields, &self->options);
  g_variant_unref (self->definition);
  g_free (self->name);
  g_free (self);
}

guint32
hw_group_get_account (const HwGroup *self)
{
  return self->account;
}

/* --- Following the log ----------------------------------------------------------------------- */

static gboolean
wants (const HwGroup *self, const HwEvent *event)
{
  return event->id > self->floor && !hw_event_ignores_filters (event) &&
         hw_filter_matches (self->filter, event);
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

void
hw_group_feed (HwGroup *self, HwEvent *event)
{
  HwJob *job = self->is_scanning ? g_tree_lookup (self->logged, &event->id) : NULL;
  HwJobQueue *queue;

  skip_to (self, event->id - 1);
  self->next_id++;
  if (job != NULL && job->event == NULL)
    hw_job_set_event (job, event);
  if (job != NULL || !wants (self, event))
    return;
  queue = hw_job_queue_choose (self, event);
  if (event->id <= queue->mark)
    return;
  hw_job_queue_push (queue, event);
  if (event->id <= self->seen_id && self->n_unfound > 0)
    self->n_unfound--;
}

static gboolean
collect_missing (gpointer key, gpointer value, gpointer missing)
{
  if (((HwJob *) value)->event == NULL)
    g_ptr_array_add (missing, value);
  return FALSE;
}

void
hw_group_end_scan (HwGroup *self)
{
  g_autoptr (GPtrArray) missing = g_ptr_array_new ();

  skip_to (self, self->groups->log->last_id);
  self->is_scanning = FALSE;
  g_tree_foreach (self->logged, collect_missing, missing);
  for (guint i = 0; i < missing->len; i++)
    hw_job_lose (g_ptr_array_index (missing, i));
  hw_group_count_lost (self, self->n_unfound);
  self->n_unfound = 0;
}

gboolean
hw_group_is_unfinished (const HwGroup *self, const HwEvent *event)
{
  const HwJob *job = hw_job_find (self, event->id);
  const HwJobQueue *queue;

  if (job != NULL)
    return job->state != HW_JOB_OVERTAKEN;
  if (!wants (self, event))
    return FALSE;
  queue = hw_job_queue_find (self, event);
  return queue == NULL || event->id > queue->mark;
}

guint64
hw_group_get_first_needed (const HwGroup *self)
{
  const HwJob *job = hw_tree_peek (self->logged);

  return job != NULL ? MIN (job->id, self->floor + 1) : self->floor + 1;
}

void
hw_group_compact (HwGroup *self)
{
  HwJobQueue *queue = hw_tree_peek (self->tails);

  /* During a scan, a queue that looks idle may still get jobs of the last run. */
  if (self->is_scanning)
    return;
  self->floor = (queue != NULL ? queue->tail.first.id : self->next_id) - 1;
  while ((queue = g_queue_peek_head (&self->idle)) != NULL && queue->mark <= self->floor)
    {
      hw_job_queue_unsave (queue);
      g_hash_table_remove (self->queues, queue->name);
    }
}

/* --- Counters -------------------------------------------------------------------------------- */

void
hw_group_count_done (HwGroup *self)
{
  self->n_done++;
  hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_DONE, 1);
}

static void
announce_loss (HwGroup *self)
{
  hw_group_touch (self);
  if (self->takes.length > 0)
    hw_groups_wake (self->groups);
}

void
hw_group_count_lost (HwGroup *self, guint64 n)
{
  if (n == 0)
    return;
  self->n_lost += n;
  self->n_untold += n;
  self->n_unlogged += n;
  hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_LOST, (gint64) n);
  announce_loss (self);
}

void
hw_group_count_unknown_loss (HwGroup *self)
{
  if (!self->has_unlogged_loss)
    hw_metrics_add (self->groups->metrics, HW_METRIC_JOBS_LOST_UNKNOWN, 1);
  self->has_unknown_loss = self->has_untold_loss = self->has_unlogged_loss = TRUE;
  announce_loss (self);
}

void
hw_group_log_losses (HwGroup *self, HwInstant now)
{
  const char *bus = self->groups->log->name;

  if (now.monotonic_us < self->next_log_us || (self->n_unlogged == 0 && !self->has_unlogged_loss))
    return;
  if (self->has_unlogged_loss)
    g_warning ("group \"%s\" of bus \"%s\" may have lost jobs: the bus has lost events that the "
               "group had not finished",
               self->name, bus);
  if (self->n_unlogged > 0)
    g_warning ("group \"%s\" of bus \"%s\" has lost %" G_GUINT64_FORMAT " jobs because their "
               "events were removed first; a bus with when-full \"refuse\" keeps them",
               self->name, bus, self->n_unlogged);
  self->n_unlogged = 0;
  self->has_unlogged_loss = FALSE;
  self->next_log_us = now.monotonic_us + LOG_INTERVAL_US;
}

HwGroupCounts
hw_group_get_counts (const HwGroup *self, HwInstant now)
{
  const HwJobQueue *queue = hw_tree_peek (self->tails);
  const HwJob *job = hw_tree_peek (self->waiting);
  gint64 now_ms = now.real_us / 1000;
  gint64 oldest_ms = queue != NULL ? MIN (queue->tail.first.time_ms, now_ms) : now_ms;

  if (job != NULL && job->event != NULL)
    oldest_ms = MIN (oldest_ms, hw_event_get_timestamp (job->event) / 1000);
  return (HwGroupCounts){
    .waiting = self->n_in_tails + self->n_unfound + self->n_jobs[HW_JOB_WAITING],
    .in_flight = self->n_jobs[HW_JOB_IN_FLIGHT],
    .retrying = self->n_jobs[HW_JOB_RETRYING],
    .done = self->n_done,
    .failed = self->n_jobs[HW_JOB_FAILED],
    .lost = self->n_lost,
    .lost_unknown = self->has_unknown_loss,
    .oldest_waiting_ms = (guint64) (now_ms - oldest_ms),
    .is_scanning = self->is_scanning,
  };
}

HwGroupInfo
hw_group_describe (const HwGroup *self, HwInstant now)
{
  return (HwGroupInfo){ self->name, self->options, hw_group_get_counts (self, now) };
}
