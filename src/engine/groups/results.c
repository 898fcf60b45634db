/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/results.h"

#include "engine/groups/costs.h"

#include <string.h>

#define KEEP_SECONDS (24 * 60 * 60)

/* The results of a bus may take its byte limit divided by CAPACITY_DIVISOR. Each result counts as
 * OVERHEAD bytes more than its text. */
#define CAPACITY_DIVISOR 4
#define OVERHEAD         128

/* A group may have results of this size although other buses have spent its owner's budget. */
#define GROUP_BYTES_MIN ((guint64) 4 * HW_RESULT_BYTES_MAX)

/* The record has a line with the id, the attempts, the time of publication, the principal and the
 * topic, and then the JSON. If there is no JSON, the time is followed by `-` and the reason. If
 * there are both, it is followed by `+` and the reason. Form feeds stand for the newlines of the
 * reason. */
static char *
print_result (const HwGroupRecord *record)
{
  const HwResult *self = (const HwResult *) record;
  const HwOrigin *origin = &self->job.origin;
  g_autofree char *reason =
    g_strdelimit (g_strdelimit (g_strdup (self->reason), "\t", ' '), "\n", '\f');
  const char *sign = "";

  if (*self->text == '\0')
    sign = "-";
  else if (*reason != '\0')
    sign = "+";
  return g_strdup_printf ("%" G_GUINT64_FORMAT "\t%u\t%" G_GINT64_FORMAT "%s%s\t%s\t%s\n%s",
                          self->job.id, self->job.attempts, origin->published_ms, sign, reason,
                          origin->principal->name, origin->topic,
                          *self->text != '\0' ? self->text : "null");
}

static HwRankingPath
get_path (const HwGroup *group, const HwPrincipal *principal)
{
  return (HwRankingPath){ { GUINT_TO_POINTER (group->owner.account), principal, group } };
}

/* Returns: the part of the disk space for @bytes of results that the reservation of the bus does
 * not cover. */
static gint64
measure_overdraft (const HwGroup *group, guint64 bytes)
{
  const HwGroups *groups = group->groups;

  return MIN (hw_measure_records (0, bytes),
              (gint64) hw_usage_measure_overdraft (
                &groups->log->usage,
                (guint64) hw_measure_records (0, groups->result_pool->bytes + bytes)));
}

/* Charges @memory, and brings the charge for disk space up to date. That changes even without a new
 * result, because the other state of the bus leaves more or less of its reservation free. */
static void
charge (HwGroup *group, gint64 memory)
{
  HwResults *self = group->results;
  gint64 growth = measure_overdraft (group, self->bytes) - self->overdraft;

  hw_usage_charge_evictable (&group->groups->log->usage, group->owner.account,
                             (HwCost){ .memory = memory, .bus_disk = growth });
  self->overdraft += growth;
}

/* Enters the result into its lists and the budget, or with a @sign of -1 takes it out. */
static void
count (HwResult *self, int sign)
{
  HwGroup *group = self->group;
  HwResultPool *pool = group->groups->result_pool;
  gint64 before = hw_ranking_measure (&pool->ranking);
  gint64 size = self->size + OVERHEAD;

  if (sign > 0)
    self->rank = hw_ranking_add (&pool->ranking, get_path (group, self->job.origin.principal),
                                 &self->job.id, size);
  else
    hw_ranking_remove (&pool->ranking, self->rank, &self->job.id, size);
  hw_tree_set (group->results->by_id, &self->job.id, self, sign > 0);
  hw_tree_set (pool->by_time, &self->record.number, self, sign > 0);
  pool->bytes += (guint64) (sign * size);
  group->results->bytes += (guint64) (sign * size);
  charge (group, sign * hw_group_measure (group, HW_COST_TEXTS, 1, self->size).memory +
                   hw_ranking_measure (&pool->ranking) - before);
}

void
hw_group_charge_attempts (HwGroup *group)
{
  HwResults *self = group->results;
  HwResultPool *pool = group->groups->result_pool;
  gint64 n = g_tree_nnodes (group->attempts->records), bytes = group->attempts->bytes;
  gint64 growth = bytes + n * OVERHEAD - self->attempt_bytes;
  gint64 memory = hw_group_measure (group, HW_COST_TEXTS, (guint64) n, (guint64) bytes).memory;

  self->attempt_bytes += growth;
  self->bytes += (guint64) growth;
  pool->attempt_bytes += growth;
  pool->bytes += (guint64) growth;
  charge (group, memory - self->attempt_memory);
  self->attempt_memory = memory;
}

/* These two return whether they have removed any. */
static gboolean
remove_attempts (HwGroup *group)
{
  if (!hw_group_remove_attempts (group))
    return FALSE;
  hw_group_charge_attempts (group);
  return TRUE;
}

static gboolean
expire_attempts (HwGroups *self, gint64 until_ms)
{
  HwGroup *group = hw_groups_expire_attempts (self, until_ms);

  if (group != NULL)
    hw_group_charge_attempts (group);
  return group != NULL;
}

static HwGroupRecord *
add (HwGroup *group, guint64 time_us, const HwJobFacts *job, const char *text, const char *reason)
{
  static const HwGroupRecordKind kind = { "result", print_result };
  HwGroups *groups = group->groups;
  const char *topic = job->origin.topic != NULL ? job->origin.topic : "";
  gsize length = strlen (text);
  gsize size = length + strlen (topic) + strlen (reason) + 3;
  HwResult *self = g_malloc (sizeof *self + size);
  char *end = self->text + length;

  *self = (HwResult){ { time_us, &kind }, *job, group, .size = (guint) size };
  hw_json_copy_line (self->text, text, length);
  *end++ = '\0';
  self->job.origin.topic = end;
  self->job.traceparent = NULL;
  self->reason = end = g_stpcpy (end, topic) + 1;
  g_stpcpy (end, reason);
  self->job.origin.principal =
    hw_principal_ref (job->origin.principal != NULL ? job->origin.principal : groups->log->system);
  groups->result_pool->last_us = MAX (groups->result_pool->last_us, time_us);
  count (self, 1);
  return &self->record;
}

void
hw_results_note_expiry (HwResults *self, guint64 id)
{
  self->expired_id = MAX (self->expired_id, id);
}

void
hw_result_remove (HwResult *self)
{
  hw_results_note_expiry (self->group->results, *self->text != '\0' ? self->job.id : 0);
  hw_group_delete_record (self->group, &self->record);
  hw_group_touch (self->group);
  count (self, -1);
  hw_principal_unref (self->job.origin.principal);
  g_free (self);
}

static guint64
get_capacity (const HwGroups *self)
{
  return hw_groups_get_byte_limit (self) / CAPACITY_DIVISOR;
}

/* Removes results until the bus has at most @bytes of them. Each time, it removes the oldest result
 * of the largest holder among those whose path begins with the first @n_keys of @path. Without
 * keys, attempts go first. Returns: whether it has reached @bytes. */
static gboolean
evict (HwGroups *self, guint64 bytes, HwRankingPath path, guint n_keys)
{
  char *id;

  while (self->result_pool->bytes > bytes && n_keys == 0 && expire_attempts (self, G_MAXINT64))
    continue;
  while (self->result_pool->bytes > bytes &&
         (id = hw_ranking_choose (&self->result_pool->ranking, path, n_keys)) != NULL)
    hw_result_remove ((HwResult *) (gpointer) (id - offsetof (HwResult, job.id)));
  return self->result_pool->bytes <= bytes;
}

static gboolean
fits (HwGroup *group, HwCost cost, HwPriority priority)
{
  return hw_usage_check_evictable (&group->groups->log->usage, group->owner.account, cost,
                                   priority);
}

/* Finds room in the budget for a new result of @size, and returns whether there is any. If the
 * budget is short and the group has more than GROUP_BYTES_MIN of results, this deletes as many
 * bytes of the owner's older results on this bus, unless the group's attempts are enough. Failing
 * that, the result may still use the part of the budget that optional state leaves free. */
static gboolean
make_room (HwGroup *group, gsize size)
{
  HwGroups *groups = group->groups;
  HwCost cost = { hw_group_measure (group, HW_COST_TEXTS, 1, size).memory,
                  .bus_disk = measure_overdraft (group, size + OVERHEAD) };
  guint64 before = group->results->bytes;

  if (fits (group, cost, HW_PRIORITY_OPTIONAL))
    return TRUE;
  while (before - group->results->bytes < size + OVERHEAD && remove_attempts (group))
    continue;
  return before - group->results->bytes >= size + OVERHEAD ||
         (group->results->bytes > GROUP_BYTES_MIN &&
          evict (groups, groups->result_pool->bytes - size - OVERHEAD, get_path (group, NULL),
                 1)) ||
         fits (group, cost, HW_PRIORITY_NORMAL);
}

void
hw_group_add_result (HwGroup *self, const HwJobFacts *job, const char *text, const char *reason)
{
  HwGroups *groups = self->groups;
  guint64 time_us =
    MAX ((guint64) hw_groups_get_time (groups).real_us, groups->result_pool->last_us + 1);
  guint64 before = groups->result_pool->bytes;

  text = text != NULL ? text : "";
  reason = reason != NULL ? reason : "";
  if (g_tree_lookup (self->results->by_id, &job->id) != NULL)
    hw_result_remove (g_tree_lookup (self->results->by_id, &job->id));
  if (!make_room (self, strlen (text) + strlen (reason)))
    {
      hw_results_note_expiry (self->results, *text != '\0' ? job->id : 0);
      return;
    }
  hw_group_touch_record (self, add (self, time_us, job, text, reason));
  evict (groups, MAX (before, get_capacity (groups)), (HwRankingPath){ 0 }, 0);
}

gboolean
hw_group_wants_remains (HwGroup *self, guint64 id)
{
  return id < hw_groups_get_first_kept (self->groups) &&
         self->groups->result_pool->bytes < get_capacity (self->groups) / 2 &&
         fits (self,
               (HwCost){ hw_group_measure (self, HW_COST_TEXTS, 1, 0).memory,
                         .bus_disk = measure_overdraft (self, OVERHEAD) },
               HW_PRIORITY_OPTIONAL);
}

/* Brings the charge for the results of @group up to date. Returns: whether some of them have to go,
 * because other state has grown and needs their part of the budget. */
static gboolean
is_in_the_way (HwGroup *group)
{
  charge (group, 0);
  return group->results->bytes > 0 &&
         !fits (group, (HwCost){ .bus_disk = group->results->overdraft > 0 },
                group->results->bytes > GROUP_BYTES_MIN ? HW_PRIORITY_NORMAL : HW_PRIORITY_BACKLOG);
}

/* Whether the attempts take room that the results or the reasons have a claim to. */
static gboolean
has_excess_attempts (const HwGroups *self)
{
  const HwResultPool *pool = self->result_pool;

  return MAX (pool->bytes, (guint64) pool->attempt_bytes + self->reason_bytes) >
         get_capacity (self);
}

static gboolean
affords_attempts (HwGroup *group)
{
  return fits (group, (HwCost){ .bus_disk = group->results->overdraft > 0 }, HW_PRIORITY_OPTIONAL);
}

void
hw_group_add_attempt (HwGroup *self, guint64 id, const HwAttempt *attempt)
{
  gint64 before = self->results->attempt_bytes;

  hw_group_put_attempt (self, id, attempt);
  hw_group_charge_attempts (self);
  while (self->results->attempt_bytes > before && has_excess_attempts (self->groups) &&
         expire_attempts (self->groups, G_MAXINT64))
    continue;
  while (self->results->attempt_bytes > before && !affords_attempts (self) &&
         remove_attempts (self))
    continue;
}

guint
hw_groups_remove_results (HwGroups *self, gint64 until_us, guint *budget)
{
  guint n = 0;
  HwResult *oldest;

  for (; *budget > 0 && (oldest = hw_tree_peek (self->result_pool->by_time)) != NULL &&
         (gint64) oldest->record.number <= until_us;
       (*budget)--, n++)
    hw_result_remove (oldest);
  while (*budget > 0 && expire_attempts (self, until_us / 1000))
    (*budget)--;
  return n;
}

void
hw_groups_expire_results (HwGroups *self)
{
  HwResultPool *pool = self->result_pool;
  guint64 seconds = self->log->options.keep_seconds;
  guint n = HW_SLICE_JOBS;

  seconds = seconds > 0 ? MIN (seconds, KEEP_SECONDS) : KEEP_SECONDS;
  hw_groups_remove_results (self,
                            hw_groups_get_time (self).real_us - (gint64) seconds * G_USEC_PER_SEC,
                            &n);
  while (n > 0 && has_excess_attempts (self) && expire_attempts (self, G_MAXINT64))
    n--;
  HW_FOR_EACH_GROUP (group, self)
    while (n > 0 && !affords_attempts (group) && remove_attempts (group))
      n--;
  for (; n > 0 && pool->bytes > get_capacity (self); n--)
    evict (self, pool->bytes - 1, (HwRankingPath){ 0 }, 0);
  HW_FOR_EACH_GROUP (group, self)
    for (; n > 0 && is_in_the_way (group); n--)
      evict (self, pool->bytes - 1, get_path (group, NULL), 1);
  pool->is_expiring = n == 0;
}

gboolean
hw_group_load_result (HwGroup *self, guint64 time_us, const char *text)
{
  const char *json = strchr (text, '\n');
  g_autofree char *line = g_strndup (text, json != NULL ? (gsize) (json - text) : 0);
  g_auto (GStrv) words = g_strsplit (line, "\t", 5);
  g_autoptr (HwPrincipal) principal = NULL;
  guint64 id, attempts;
  g_autofree char *reason = NULL;
  HwJobFacts job;
  char *end;

  if (json == NULL || g_strv_length (words) != 5 ||
      !g_ascii_string_to_unsigned (words[0], 10, 1, HW_ID_MAX, &id, NULL) ||
      !g_ascii_string_to_unsigned (words[1], 10, 0, G_MAXUINT16, &attempts, NULL) ||
      g_tree_lookup (self->results->by_id, &id) != NULL ||
      g_tree_lookup (self->groups->result_pool->by_time, &time_us) != NULL)
    return FALSE;
  principal = hw_principal_table_restore (self->groups->log->system->table, words[3]);
  job = (HwJobFacts){ id, { principal, words[4], g_ascii_strtoll (words[2], &end, 10) }, attempts };
  reason = g_strdelimit (g_strdup (*end != '\0' ? end + 1 : ""), "\f", '\n');
  hw_group_load_record (self, add (self, time_us, &job, *end == '-' ? "" : json + 1, reason));
  return TRUE;
}
