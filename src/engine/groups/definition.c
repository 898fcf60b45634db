/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/definition.h"

#include "engine/groups/finished.h"
#include "engine/groups/job.h"
#include "engine/groups/levels.h"
#include "engine/groups/order.h"
#include "engine/groups/records.h"
#include "engine/groups/reports.h"
#include "engine/groups/results.h"
#include "engine/groups/scan.h"
#include "engine/groups/setbacks.h"
#include "engine/groups/take.h"
#include "engine/groups/throttle.h"
#include "engine/groups/watches.h"

#include <string.h>

/* A monotonic time before all others, to which any period can be added. */
#define LONG_AGO_US (G_MININT64 / 2)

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
print_option (GVariant *value)
{
  g_autofree const char **list = NULL;

  if (g_variant_is_of_type (value, G_VARIANT_TYPE_STRING))
    return g_variant_dup_string (value, NULL);
  if (!g_variant_is_container (value))
    return g_variant_print (value, FALSE);
  list = g_variant_get_strv (value, NULL);
  return list[0] != NULL ? g_strjoinv (" ", (char **) list) : g_strdup ("(all)");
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
      g_autofree char *old_text = NULL;
      g_autofree char *new_text = NULL;

      if ((given & bit) == 0 || (field->flags & HW_FIELD_CREATE_ONLY) != 0)
        continue;
      old = hw_field_get (field, &self->options, NULL);
      new = hw_field_get (field, options, NULL);
      /* `report-to` counts as changed even if it names the same bus again, because that replaces
       * the caller who publishes the reports. */
      if (field->type == HW_FIELD_STRV
            ? is_subset (old, new) && is_subset (new, old)
            : g_variant_equal (old, new) &&
                !(hw_group_reports (self) && g_str_equal (field->key, "report-to")))
        continue;
      if ((field->flags & HW_FIELD_IMMUTABLE) != 0)
        return HW_REFUSE (
          error, HW_ERROR_GROUP_EXISTS,
          "group \"%s\" already exists with %s \"%s\", not \"%s\"; %s, because a new group for the "
          "same events runs all finished jobs again, or with from=now skips the unfinished ones",
          self->name, field->key, old_text = print_option (old), new_text = print_option (new),
          field->type == HW_FIELD_STRV
            ? "add a further group that has only the new topic or type"
            : "use another name or delete the group only if its jobs may be repeated");
      *changed |= bit;
    }
  return TRUE;
}

void
hw_group_set_options (HwGroup *self,
                      const HwGroupOptions *options,
                      guint64 changed,
                      GVariant *reporter)
{
  g_autoptr (GVariant) old = self->definition;
  guint timeout_ms = self->options.timeout_ms;
  GVariantBuilder dict;

  g_variant_builder_init (&dict, G_VARIANT_TYPE_VARDICT);
  for (const HwField *field = hw_group_option_fields; field->key != NULL; field++)
    {
      gboolean is_changed = (changed & hw_field_get_bit (field, hw_group_option_fields)) != 0;
      const HwGroupOptions *source = is_changed ? options : &self->options;

      /* An older release takes a definition with an option that it does not know for damage. */
      if ((field->flags & HW_FIELD_OMIT_DEFAULT) == 0 || !hw_field_has_default (field, source))
        g_variant_builder_add (&dict, "{sv}", field->key, hw_field_get (field, source, NULL));
    }
  self->definition = g_variant_ref_sink (g_variant_builder_end (&dict));
  /* Serializing a GVariant moves its strings, so force that before `options` borrows them. */
  g_variant_get_data (self->definition);
  hw_fields_parse (self->definition, hw_group_option_fields, &self->options, NULL, NULL);
  hw_start_rate_parse (self->options.rate, &self->rate, NULL);
  g_clear_pointer (&self->reporter, g_variant_unref);
  self->reporter = reporter;
  if (self->options.timeout_ms != timeout_ms && !self->groups->is_stopped)
    hw_group_apply_timeout (self);
}

HwGroup *
hw_group_new (const HwGroup *identity, const HwGroupOptions *options)
{
  HwGroup *self = g_memdup2 (identity, sizeof *identity);

  self->name = g_strdup (identity->name);
  self->filter = hw_filter_new (options->topics, options->types, NULL);
  self->outcomes = hw_id_tree_new (g_free);
  self->costs = g_new0 (HwCosts, 1);
  self->changes = HW_PART (HwChanges, .job_ids = g_array_new (FALSE, FALSE, sizeof (guint64)));
  self->setbacks = hw_setbacks_new (identity->is_creating);
  self->counters = g_new0 (HwCounters, 1);
  self->attempts = HW_PART (HwAttempts, hw_id_tree_new (NULL));
  self->results = HW_PART (HwResults, hw_id_tree_new (NULL));
  self->finished = HW_PART (HwFinished, hw_id_tree_new (g_free));
  self->watches = HW_PART (HwWatches, g_hash_table_new (g_int64_hash, g_int64_equal));
  self->reports = HW_PART (HwReports, hw_id_tree_new (NULL), .batch_max = 1);
  self->workers =
    HW_PART (HwWorkers, g_hash_table_new (g_str_hash, g_str_equal), .last_seen_us = LONG_AGO_US);
  self->queues =
    HW_PART (HwQueues, g_hash_table_new (g_str_hash, g_str_equal),
             { hw_order_new_tree (FALSE), hw_order_new_tree (TRUE) }, hw_id_tree_new (NULL),
             .unassigned.group = self, .ack_floor = self->start_id);
  /* Tokens count up from a random number. A crash forgets the latest tokens, so counting from a
   * fixed number would issue them again. */
  self->jobs = HW_PART (HwJobs, hw_id_tree_new (NULL), hw_id_tree_new (NULL), hw_id_tree_new (NULL),
                        .base_token = g_random_int ());
  self->jobs->last_token = self->jobs->base_token;
  self->throttle = HW_PART (HwThrottle, LONG_AGO_US, LONG_AGO_US);
  self->position = HW_PART (HwScanPosition, .is_scanning = TRUE);
  self->takes = g_new0 (HwTakes, 1);
  self->stored = g_new0 (HwStored, 1);
  hw_group_set_options (self, options, HW_FIELDS_ALL, g_steal_pointer (&self->reporter));
  hw_log_cache_init (&self->takes->cache, self->groups->log, hw_groups_wake, self->groups);
  self->takes->cache.reader.reads_held = TRUE;
  self->takes->cache.is_by_topic = options->by == HW_BY_TOPIC;
  return self;
}

static void
review_depth (HwGroups *self)
{
  guint depth = 0;

  HW_FOR_EACH_GROUP (group, self)
    if (group->options.lane_depth > 0 && (depth == 0 || group->options.lane_depth < depth))
      depth = group->options.lane_depth;
  hw_unfinished_set_depth (&self->unfinished, depth);
}

void
hw_group_unlist (HwGroup *self)
{
  g_ptr_array_remove (self->groups->list, self);
  review_depth (self->groups);
}

void
hw_group_insert (HwGroup *self)
{
  GPtrArray *list = self->groups->list;
  guint index = 0;

  while (index < list->len && strcmp (((HwGroup *) list->pdata[index])->name, self->name) < 0)
    index++;
  g_ptr_array_insert (list, (gint) index, self);
  review_depth (self->groups);
}

HwGroup *
hw_groups_find (const HwGroups *self, const char *name)
{
  HW_FOR_EACH_GROUP (group, self)
    if (strcmp (group->name, name) == 0)
      return group;
  return NULL;
}

/* An entry in a backlog has no record to delete, so it counts as a sixteenth of a job. */
gboolean
hw_group_empty (HwGroup *self, guint n)
{
  for (gint64 budget = (gint64) n * 16; budget > 0;)
    {
      HwJob *job = hw_tree_peek (self->jobs->all);
      HwJobLevel *level = hw_tree_peek (self->queues->backlogs);

      if (job != NULL)
        hw_job_remove (job);
      else if (level != NULL)
        {
          hw_job_level_drop (level, FALSE);
          budget += 15;
        }
      else if (g_tree_nnodes (self->results->by_id) > 0)
        hw_result_remove (hw_tree_peek (self->results->by_id));
      else if (hw_group_remove_attempts (self))
        hw_group_charge_attempts (self);
      else if (!hw_group_remove_report (self) && !hw_group_remove_queue (self) &&
               !hw_group_remove_finished (self))
        return TRUE;
      budget -= 16;
    }
  return FALSE;
}

void
hw_group_free (HwGroup *self)
{
  GTree *const trees[] = { self->results->by_id,      self->finished->chunks,
                           self->reports->waiting,    self->queues->ready[FALSE],
                           self->queues->ready[TRUE], self->queues->backlogs,
                           self->jobs->all,           self->jobs->waiting,
                           self->jobs->failed,        self->attempts->records };
  const gpointer parts[] = { self->costs,
                             self->changes,
                             self->counters,
                             self->results,
                             self->finished,
                             self->watches,
                             self->reports,
                             self->workers,
                             self->queues,
                             self->jobs,
                             self->throttle,
                             self->position,
                             self->takes,
                             self->stored,
                             self->name,
                             self->attempts,
                             self };

  hw_group_empty (self, G_MAXUINT);
  hw_usage_refund (&self->groups->log->usage, self->owner.account, self->costs->charged);
  for (gsize i = 0; i < G_N_ELEMENTS (trees); i++)
    g_tree_unref (trees[i]);
  for (gsize i = 0; i < HW_N_TROUBLES; i++)
    g_free (self->counters->causes[i]);
  hw_setbacks_free (self->setbacks);
  g_tree_unref (self->outcomes);
  g_array_unref (self->changes->job_ids);
  g_hash_table_unref (self->watches->by_id);
  g_hash_table_unref (self->workers->by_name);
  g_hash_table_unref (self->queues->by_name);
  g_clear_pointer (&self->jobs->last_topic, g_ref_string_release);
  hw_log_cache_clear (&self->takes->cache);
  hw_filter_unref (self->filter);
  hw_fields_clear (hw_group_option_fields, &self->options);
  g_variant_unref (self->definition);
  g_clear_pointer (&self->reporter, g_variant_unref);
  hw_owner_clear (&self->owner);
  for (gsize i = 0; i < G_N_ELEMENTS (parts); i++)
    g_free (parts[i]);
}

const HwOwner *
hw_group_get_owner (const HwGroup *self)
{
  return &self->owner;
}

GVariant *
hw_group_get_reporter (const HwGroup *self)
{
  return self->reporter;
}

HwGroupCounts
hw_group_get_counts (const HwGroup *self, HwInstant now)
{
  const HwJobLevel *level = hw_tree_peek (self->queues->backlogs);
  const HwJob *job = hw_tree_peek (self->jobs->waiting);
  guint64 n_discarded = MIN (self->counters->n_discarded, hw_group_count (self, HW_JOB_DONE));
  gint64 now_ms = now.real_us / 1000;
  gint64 oldest_ms = level != NULL ? MIN (level->backlog.first.time_ms, now_ms) : now_ms;

  if (job != NULL && job->size > 0)
    oldest_ms =
      MIN (oldest_ms, job->facts.is_postponed ? job->time_ms : job->facts.origin.published_ms);
  return (HwGroupCounts){
    .waiting = hw_group_count_waiting (self),
    .in_flight = hw_group_count (self, HW_JOB_IN_FLIGHT),
    .retrying = hw_group_count (self, HW_JOB_RETRYING),
    .done = hw_group_count (self, HW_JOB_DONE) - n_discarded,
    .failed = hw_group_count (self, HW_JOB_FAILED),
    .lost = hw_group_count (self, HW_JOB_LOST),
    .cancelled = hw_group_count (self, HW_JOB_CANCELLED) + n_discarded,
    .discarded = n_discarded,
    .postponed = self->jobs->n_postponed,
    .lost_unknown = self->counters->has_unknown_loss,
    .oldest_waiting_ms = (guint64) (now_ms - oldest_ms),
    .is_scanning = self->position->is_scanning,
  };
}

gint64
hw_group_get_oldest_running_ms (const HwGroup *self, HwInstant now)
{
  const HwJob *job = g_queue_peek_head (&self->jobs->leased);

  /* Version 0.2 did not store when a job started. */
  if (job == NULL || job->time_ms == 0)
    return 0;
  now = hw_log_get_time (self->groups->log, self->groups->tasks, now);
  return MAX (now.real_us / 1000 - job->time_ms, 0);
}

HwGroupInfo
hw_group_describe (const HwGroup *self, HwInstant now)
{
  return (HwGroupInfo){ .name = self->name,
                        .options = self->options,
                        .counts = hw_group_get_counts (self, now),
                        .n_workers = self->workers->n,
                        .blocked = hw_group_explain_wait (self, now.monotonic_us),
                        .n_reports = hw_group_count_reports (self),
                        .n_dropped_reports = self->counters->n_dropped_reports,
                        .n_shared_queues = self->queues->n_shared,
                        .backlog_bytes =
                          hw_unfinished_get_backlog (&self->groups->unfinished, NULL),
                        .n_attempts = self->counters->n_attempts,
                        .attempts_ms = self->counters->attempts_ms,
                        .n_spare_jobs = hw_group_count_spare_jobs (self) };
}
