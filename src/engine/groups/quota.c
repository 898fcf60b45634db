/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

/* `when-full=refuse`: the backlog of a principal is the size of its events that some group has not
 * finished. A publish has to fit into the free room together with that backlog, so one principal
 * can fill half of the bus at most. */

#define RETRY_MS 500

/* Weight of the batches that may wait for a count. */
#define DEFERRED_MAX ((gsize) 64 * 1024 * 1024)

/* --- Backlogs -------------------------------------------------------------------------------- */

static GHashTable *
new_table (void)
{
  return g_hash_table_new_full (NULL, NULL, (GDestroyNotify) hw_principal_unref, NULL);
}

static gsize
get_bytes (GHashTable *table, const HwPrincipal *principal)
{
  return GPOINTER_TO_SIZE (g_hash_table_lookup (table, principal));
}

/* The store ends each event with a newline, which counts for keep-bytes too. */
static gsize
measure (const HwEvent *event)
{
  return hw_event_get_size (event) + 1;
}

static void
add_bytes (GHashTable *table, guint64 *total, HwPrincipal *principal, gssize change)
{
  gsize before = get_bytes (table, principal);
  gsize after = (gsize) MAX ((gssize) before + change, 0);

  *total = *total - before + after;
  if (after == 0)
    g_hash_table_remove (table, principal);
  else
    g_hash_table_insert (table, hw_principal_ref (principal), GSIZE_TO_POINTER (after));
}

static gboolean
is_unfinished (const HwGroups *groups, const HwEvent *event)
{
  for (guint i = 0; i < groups->list->len; i++)
    if (hw_group_is_unfinished (g_ptr_array_index (groups->list, i), event))
      return TRUE;
  return groups->list->len == 0;
}

static gboolean
was_counted_first (const HwQuota *self, const HwEvent *event)
{
  return self->counted != NULL && g_hash_table_contains (self->counted, &event->id);
}

void
hw_quota_feed (HwGroups *groups, const HwEvent *event)
{
  HwQuota *self = &groups->quota;

  self->next_id = event->id + 1;
  if (!was_counted_first (self, event) && is_unfinished (groups, event))
    add_bytes (self->backlogs, &self->total, event->principal, (gssize) measure (event));
}

void
hw_quota_refund (HwGroups *groups, const HwEvent *event)
{
  HwQuota *self = &groups->quota;

  if (self->backlogs != NULL && (event->id < self->next_id || was_counted_first (self, event)) &&
      !is_unfinished (groups, event))
    add_bytes (self->backlogs, &self->total, event->principal, -(gssize) measure (event));
}

static gboolean
count_copy (gpointer key, gpointer value, gpointer user_data)
{
  const HwJob *job = value;
  HwQuota *self = user_data;

  if (job->state != HW_JOB_OVERTAKEN &&
      g_hash_table_add (self->counted, g_memdup2 (&job->id, sizeof job->id)))
    add_bytes (self->backlogs, &self->total, job->event->principal, (gssize) measure (job->event));
  return FALSE;
}

static void
forget_backlogs (HwQuota *self)
{
  g_clear_pointer (&self->backlogs, g_hash_table_unref);
  g_clear_pointer (&self->counted, g_hash_table_unref);
  self->total = 0;
  self->next_id = G_MAXUINT64;
}

/* The scan counts the events in the log. It may not find the copies, so these come first. */
void
hw_quota_recount (HwGroups *groups)
{
  HwQuota *self = &groups->quota;

  forget_backlogs (self);
  hw_groups_wake (groups);
  if (groups->log->options.when_full != HW_WHEN_FULL_REFUSE)
    return;
  self->backlogs = new_table ();
  self->counted = g_hash_table_new_full (g_int64_hash, g_int64_equal, g_free, NULL);
  self->next_id = hw_groups_get_first_needed (groups);
  for (guint i = 0; i < groups->list->len; i++)
    g_tree_foreach (((HwGroup *) g_ptr_array_index (groups->list, i))->copies, count_copy, self);
}

void
hw_quota_init (HwQuota *self)
{
  *self = (HwQuota){ .reserved = new_table (), .next_id = G_MAXUINT64 };
}

void
hw_quota_clear (HwQuota *self)
{
  forget_backlogs (self);
  g_clear_pointer (&self->reserved, g_hash_table_unref);
}

/* --- Admission ------------------------------------------------------------------------------- */

/* An event has no id yet on its way into the log, and its envelope will grow by that. */
static gsize
measure_new (const HwEvent *event)
{
  return measure (event) - event->head_length + sizeof "{\"id\":9007199254740991";
}

static guint64
count_unfinished (const HwGroup *group)
{
  return group->n_in_tails + (guint64) g_tree_nnodes (group->logged) +
         (guint64) g_tree_nnodes (group->copies);
}

/* Returns: (transfer full): why the backlog is there. */
static char *
explain (const HwGroups *groups)
{
  const HwGroup *slowest = NULL;

  for (guint i = 0; i < groups->list->len; i++)
    {
      const HwGroup *group = g_ptr_array_index (groups->list, i);

      if (slowest == NULL || count_unfinished (group) > count_unfinished (slowest))
        slowest = group;
    }
  if (slowest == NULL)
    return g_strdup ("no group works on its events yet");
  return g_strdup_printf ("group \"%s\" has %" G_GUINT64_FORMAT " unfinished jobs, "
                          "%" G_GUINT64_FORMAT " of them dead letters",
                          slowest->name, count_unfinished (slowest),
                          slowest->n_jobs[HW_JOB_FAILED]);
}

/* @total: bytes of the publish. */
static gboolean
check_principal (HwGroups *groups, const HwPrincipal *principal, guint64 total, GError **error)
{
  const HwQuota *self = &groups->quota;
  guint64 keep_bytes = groups->log->options.keep_bytes;
  guint64 backlog = get_bytes (self->backlogs, principal) + get_bytes (self->reserved, principal);
  guint64 room = keep_bytes - MIN (keep_bytes, self->total + self->total_reserved);
  g_autofree char *cause = NULL;

  if (backlog + total <= room)
    return TRUE;
  if (error == NULL)
    return FALSE;
  cause = explain (groups);
  hw_set_error_with_limit (error, HW_ERROR_BUS_FULL, (gint64) keep_bytes,
                           "bus \"%s\" is full for this publisher: %s; its backlog of "
                           "%" G_GUINT64_FORMAT " bytes plus the publish must fit into the "
                           "%" G_GUINT64_FORMAT " bytes that are free of keep-bytes, "
                           "retry-after-ms=%d",
                           groups->log->name, cause, backlog, room, RETRY_MS);
  hw_error_get_details (*error)->retry_after_ms = RETRY_MS;
  return FALSE;
}

gboolean
hw_groups_check_room (HwGroups *self, const HwBatch *batch, GError **error)
{
  guint64 keep_bytes = self->log->options.keep_bytes;
  const HwPrincipal *checked = NULL;
  guint64 total = 0;

  if (self->quota.backlogs == NULL || batch->ignores_quota)
    return TRUE;
  if (batch->is_seed)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "seed events would delete unfinished jobs, so they are not allowed "
                           "with when-full \"refuse\"");
      return FALSE;
    }
  for (guint i = 0; i < batch->events->len; i++)
    total += measure_new (g_ptr_array_index (batch->events, i));
  if (total > keep_bytes)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) keep_bytes,
                               "the publish takes %" G_GUINT64_FORMAT " bytes, but bus \"%s\" "
                               "holds at most %" G_GUINT64_FORMAT " (keep-bytes)",
                               total, self->log->name, keep_bytes);
      return FALSE;
    }
  for (guint i = 0; i < batch->events->len; i++)
    {
      const HwEvent *event = g_ptr_array_index (batch->events, i);

      if (event->principal != checked && !check_principal (self, event->principal, total, error))
        return FALSE;
      checked = event->principal;
    }
  return TRUE;
}

static void
reserve (HwQuota *self, HwBatch *batch, gboolean is_reserved)
{
  batch->is_reserved = is_reserved;
  for (guint i = 0; i < batch->events->len; i++)
    {
      const HwEvent *event = g_ptr_array_index (batch->events, i);
      gssize size = (gssize) measure_new (event);

      add_bytes (self->reserved, &self->total_reserved, event->principal,
                 is_reserved ? size : -size);
    }
}

void
hw_groups_reserve (HwGroups *self, HwBatch *batch)
{
  if (self->quota.backlogs != NULL)
    reserve (&self->quota, batch, TRUE);
}

void
hw_groups_release (HwGroups *self, HwBatch *batch)
{
  reserve (&self->quota, batch, FALSE);
}

/* --- Publishes during a count ---------------------------------------------------------------- */

gboolean
hw_groups_is_counting (const HwGroups *self)
{
  return self->quota.counted != NULL || self->quota.deferred.length > 0;
}

gboolean
hw_groups_defer (HwGroups *self, HwBatch *batch, HwInstant now)
{
  HwQuota *quota = &self->quota;
  g_autoptr (GError) error = NULL;

  if (!hw_groups_is_counting (self) || batch == quota->resumed || batch->ignores_quota)
    return FALSE;
  if (quota->deferred_weight < DEFERRED_MAX)
    {
      batch->queued_us = now.monotonic_us;
      quota->deferred_weight += batch->weight;
      g_queue_push_tail (&quota->deferred, batch);
      return TRUE;
    }
  error = g_error_new (HW_ERROR, HW_ERROR_RATE_LIMITED,
                       "too many publishes are waiting while the backlog of bus \"%s\" is "
                       "counted, retry-after-ms=%d",
                       self->log->name, RETRY_MS);
  hw_error_get_details (error)->retry_after_ms = RETRY_MS;
  hw_batch_finish (batch, error);
  return TRUE;
}

static HwBatch *
pop_deferred (HwQuota *self)
{
  HwBatch *batch = g_queue_pop_head (&self->deferred);

  self->deferred_weight -= batch->weight;
  return batch;
}

gboolean
hw_quota_resume (HwGroups *groups, HwInstant now)
{
  HwQuota *self = &groups->quota;

  for (guint i = 0; self->counted == NULL && self->deferred.length > 0; i++)
    {
      if (i == HW_DISPATCH_EVENTS)
        return TRUE;
      self->resumed = pop_deferred (self);
      groups->publish (groups->log->bus, self->resumed, now);
      self->resumed = NULL;
    }
  return FALSE;
}

void
hw_quota_refuse (HwQuota *self, gint64 until_us, const GError *error)
{
  while (self->deferred.length > 0 &&
         ((HwBatch *) g_queue_peek_head (&self->deferred))->queued_us < until_us)
    hw_batch_finish (pop_deferred (self), error);
}
