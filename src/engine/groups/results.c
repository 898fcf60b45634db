/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/results.h"

#include <string.h>

#define KEEP_US ((guint64) 24 * G_TIME_SPAN_HOUR)

/* The results of a bus share this fraction of its byte limit, and each counts this many bytes more
 * than its text. */
#define CAPACITY_DIVISOR 4
#define OVERHEAD         128

/* At most this many results give way to one job. */
#define YIELDED_MAX 64

/* A group may have results of this size although other buses have spent its owner's budget. */
#define GROUP_BYTES_MIN ((guint64) 4 * HW_RESULT_BYTES_MAX)

/* A line with id, attempts, time of publication, principal and topic, and then the JSON. */
static char *
print_result (const HwGroupRecord *record)
{
  const HwResult *self = (const HwResult *) record;

  return g_strdup_printf ("%" G_GUINT64_FORMAT "\t%u\t%" G_GINT64_FORMAT "\t%s\t%s\n%s",
                          self->job.id, self->job.attempts, self->job.origin.published_ms,
                          self->job.origin.principal->name, self->job.origin.topic, self->text);
}

static HwRankingPath
get_path (const HwGroup *group, const HwPrincipal *principal)
{
  return (HwRankingPath){ { GUINT_TO_POINTER (group->owner.account), principal, group } };
}

static void
count (HwResult *self, int sign)
{
  HwGroup *group = self->group;

  group->groups->result_pool->bytes += (guint64) (sign * (gint64) (self->size + OVERHEAD));
  group->results->bytes += (guint64) (sign * (gint64) self->size);
  hw_costs_add (group->costs, HW_COST_TEXTS, sign, sign * (gint64) self->size);
}

static HwGroupRecord *
add (HwGroup *group, guint64 time_us, const HwJobFacts *job, const char *text)
{
  static const HwGroupRecordKind kind = { "result", print_result };
  HwResultPool *pool = group->groups->result_pool;
  HwPrincipal *principal =
    job->origin.principal != NULL ? job->origin.principal : group->groups->log->system;
  const char *topic = job->origin.topic != NULL ? job->origin.topic : "";
  gsize length = strlen (text);
  gsize size = length + strlen (topic) + 2;
  HwResult *self = g_malloc (sizeof *self + size);

  *self = (HwResult){ { time_us, &kind }, *job, group, .size = (guint) size };
  hw_json_copy_line (self->text, text, length);
  self->text[length] = '\0';
  self->job.origin.principal = hw_principal_ref (principal);
  self->job.origin.topic = memcpy (self->text + length + 1, topic, size - length - 1);
  self->rank =
    hw_ranking_add (&pool->ranking, get_path (group, principal), &self->job.id, size + OVERHEAD);
  g_tree_insert (group->results->by_id, &self->job.id, self);
  g_tree_insert (pool->by_time, &self->record.number, self);
  pool->last_us = MAX (pool->last_us, time_us);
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
  HwGroup *group = self->group;
  HwResultPool *pool = group->groups->result_pool;

  hw_results_note_expiry (group->results, self->job.id);
  hw_group_delete_record (group, &self->record);
  hw_group_touch (group);
  hw_ranking_remove (&pool->ranking, self->rank, &self->job.id, self->size + OVERHEAD);
  g_tree_remove (group->results->by_id, &self->job.id);
  g_tree_remove (pool->by_time, &self->record.number);
  count (self, -1);
  hw_principal_unref (self->job.origin.principal);
  g_free (self);
  hw_group_charge (group);
}

static guint64
get_capacity (const HwGroups *self)
{
  return hw_groups_get_byte_limit (self) / CAPACITY_DIVISOR;
}

/* Removes the oldest results of whoever has the most below the first @n_keys of @path, until the
 * bus has at most @bytes. Returns: whether there were enough. */
static gboolean
shrink (HwGroups *self, guint64 bytes, HwRankingPath path, guint n_keys)
{
  char *id;

  while (self->result_pool->bytes > bytes &&
         (id = hw_ranking_choose (&self->result_pool->ranking, path, n_keys)) != NULL)
    hw_result_remove ((HwResult *) (gpointer) (id - offsetof (HwResult, job.id)));
  return self->result_pool->bytes <= bytes;
}

/* Whether the owner of @group can pay for a result of @size, or has given up as much for it. */
static gboolean
afford (HwGroup *group, gsize size)
{
  HwGroups *groups = group->groups;

  return hw_group_afford (group, HW_COST_TEXTS, 1, size, HW_PRIORITY_OPTIONAL, NULL) ||
         (group->results->bytes > GROUP_BYTES_MIN &&
          shrink (groups, groups->result_pool->bytes - size - OVERHEAD, get_path (group, NULL),
                  1)) ||
         hw_group_afford (group, HW_COST_TEXTS, 1, size, HW_PRIORITY_NORMAL, NULL);
}

gboolean
hw_group_afford_jobs (
  HwGroup *self, HwCostKind kind, guint64 n, guint64 bytes, HwPriority priority, GError **error)
{
  HwGroups *groups = self->groups;

  for (guint i = 0; i < YIELDED_MAX && groups->result_pool->bytes > 0; i++)
    if (hw_group_afford (self, kind, n, bytes, priority, NULL) ||
        !shrink (groups, groups->result_pool->bytes - 1, get_path (self, NULL), 1))
      break;
  return hw_group_afford (self, kind, n, bytes, priority, error);
}

void
hw_group_add_result (HwGroup *self, const HwJobFacts *job, const char *text)
{
  HwGroups *groups = self->groups;
  guint64 time_us = MAX ((guint64) groups->tasks->now.real_us, groups->result_pool->last_us + 1);
  guint64 before = groups->result_pool->bytes;

  if (g_tree_lookup (self->results->by_id, &job->id) != NULL)
    hw_result_remove (g_tree_lookup (self->results->by_id, &job->id));
  if (!afford (self, strlen (text)))
    {
      hw_results_note_expiry (self->results, job->id);
      return;
    }
  hw_group_touch_record (self, add (self, time_us, job, text));
  shrink (groups, MAX (before, get_capacity (groups)), (HwRankingPath){ 0 }, 0);
}

void
hw_groups_expire_results (HwGroups *self)
{
  HwResult *oldest;

  for (guint i = 0;
       i < HW_SLICE_JOBS && (oldest = hw_tree_peek (self->result_pool->by_time)) != NULL; i++)
    if (oldest->record.number + KEEP_US <= (guint64) self->tasks->now.real_us)
      hw_result_remove (oldest);
    else if (self->result_pool->bytes > get_capacity (self))
      shrink (self, self->result_pool->bytes - 1, (HwRankingPath){ 0 }, 0);
    else
      return;
}

gboolean
hw_group_load_result (HwGroup *self, guint64 time_us, const char *text)
{
  const char *json = strchr (text, '\n');
  g_autofree char *line = g_strndup (text, json != NULL ? (gsize) (json - text) : 0);
  g_auto (GStrv) words = g_strsplit (line, "\t", 5);
  g_autoptr (HwPrincipal) principal = NULL;
  guint64 id, attempts;
  HwJobFacts job;

  if (json == NULL || g_strv_length (words) != 5 ||
      !g_ascii_string_to_unsigned (words[0], 10, 1, HW_ID_MAX, &id, NULL) ||
      !g_ascii_string_to_unsigned (words[1], 10, 0, G_MAXUINT16, &attempts, NULL) ||
      g_tree_lookup (self->results->by_id, &id) != NULL ||
      g_tree_lookup (self->groups->result_pool->by_time, &time_us) != NULL)
    return FALSE;
  principal = hw_groups_intern_principal (self->groups, words[3]);
  job = (HwJobFacts){ id, { principal, words[4], g_ascii_strtoll (words[2], NULL, 10) }, attempts };
  hw_group_load_record (self, add (self, time_us, &job, json + 1));
  return TRUE;
}
