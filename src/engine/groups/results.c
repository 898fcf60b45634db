/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What workers say with an acknowledgment. A result is a convenience for whoever waits for the job,
 * so results give way to each other, and to the jobs of their bus. The record has a line with id,
 * attempts, time of publication, principal and topic, and then the JSON. */
#include "config.h"

#include "engine/groups/private.h"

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

static char *
print_result (const HwGroupRecord *record)
{
  const HwResult *self = (const HwResult *) record;

  return g_strdup_printf ("%" G_GUINT64_FORMAT "\t%u\t%" G_GINT64_FORMAT "\t%s\t%s\n%s", self->id,
                          self->attempts, self->origin.published_ms, self->origin.principal->name,
                          self->origin.topic, self->text);
}

static HwRankingPath
get_path (const HwGroup *group, const HwPrincipal *principal)
{
  return (HwRankingPath){ { GUINT_TO_POINTER (group->owner.account), principal, group } };
}

static HwResult *
add (HwGroup *group, guint64 time_us, const HwJob *job, const char *text)
{
  static const HwGroupRecordKind kind = { "result", print_result };
  HwGroups *groups = group->groups;
  HwPrincipal *principal =
    job->origin.principal != NULL ? job->origin.principal : groups->log->system;
  const char *topic = job->origin.topic != NULL ? job->origin.topic : "";
  gsize length = strlen (text);
  gsize size = length + strlen (topic) + 2;
  HwResult *self = g_malloc (sizeof *self + size);

  *self = (HwResult){
    { time_us, &kind }, job->id, group, .attempts = job->attempts, .size = (guint) size
  };
  hw_json_copy_line (self->text, text, length);
  self->text[length] = '\0';
  g_strlcpy (self->text + length + 1, topic, size - length - 1);
  self->origin =
    (HwOrigin){ hw_principal_ref (principal), self->text + length + 1, job->origin.published_ms };
  self->rank =
    hw_ranking_add (&groups->result_ranking, get_path (group, principal), self, size + OVERHEAD);
  g_tree_insert (group->results, &self->id, self);
  g_tree_insert (groups->results, &self->record.number, self);
  groups->last_result_us = MAX (groups->last_result_us, time_us);
  groups->result_bytes += size + OVERHEAD;
  group->result_bytes += size;
  return self;
}

static void
note_expiry (HwGroup *group, guint64 id)
{
  group->expired_result_id = MAX (group->expired_result_id, id);
}

void
hw_result_remove (HwResult *self)
{
  HwGroup *group = self->group;
  HwGroups *groups = group->groups;

  note_expiry (group, self->id);
  hw_group_delete_record (group, &self->record);
  hw_ranking_remove (&groups->result_ranking, self->rank, self, self->size + OVERHEAD);
  g_tree_remove (group->results, &self->id);
  g_tree_remove (groups->results, &self->record.number);
  groups->result_bytes -= self->size + OVERHEAD;
  group->result_bytes -= self->size;
  hw_principal_unref (self->origin.principal);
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
  HwResult *result;

  while (self->result_bytes > bytes &&
         (result = hw_ranking_choose (&self->result_ranking, path, n_keys)) != NULL)
    hw_result_remove (result);
  return self->result_bytes <= bytes;
}

/* Whether the owner of @group can pay for a result of @size, or has given up as much for it. */
static gboolean
afford (HwGroup *group, gsize size)
{
  HwGroups *groups = group->groups;
  HwCost cost = hw_group_measure_texts (group, 1, size);

  return hw_group_afford (group, cost, HW_PRIORITY_OPTIONAL, NULL) ||
         (group->result_bytes > GROUP_BYTES_MIN &&
          shrink (groups, groups->result_bytes - size - OVERHEAD, get_path (group, NULL), 1)) ||
         hw_group_afford (group, cost, HW_PRIORITY_NORMAL, NULL);
}

gboolean
hw_group_afford_jobs (HwGroup *self, HwCost cost, HwPriority priority, GError **error)
{
  HwGroups *groups = self->groups;

  for (guint i = 0; i < YIELDED_MAX && groups->result_bytes > 0; i++)
    if (hw_group_afford (self, cost, priority, NULL) ||
        !shrink (groups, groups->result_bytes - 1, get_path (self, NULL), 1))
      break;
  return hw_group_afford (self, cost, priority, error);
}

void
hw_job_add_result (const HwJob *self, const char *text)
{
  HwGroup *group = self->queue->group;
  HwGroups *groups = group->groups;
  guint64 time_us = MAX ((guint64) groups->tasks->now.real_us, groups->last_result_us + 1);
  guint64 before = groups->result_bytes;

  if (g_tree_lookup (group->results, &self->id) != NULL)
    hw_result_remove (g_tree_lookup (group->results, &self->id));
  if (!afford (group, strlen (text)))
    {
      note_expiry (group, self->id);
      return;
    }
  hw_group_touch_record (group, &add (group, time_us, self, text)->record);
  shrink (groups, MAX (before, get_capacity (groups)), (HwRankingPath){ 0 }, 0);
}

void
hw_groups_expire_results (HwGroups *self)
{
  HwResult *oldest;

  for (guint i = 0; i < HW_SLICE_JOBS && (oldest = hw_tree_peek (self->results)) != NULL; i++)
    if (oldest->record.number + KEEP_US <= (guint64) self->tasks->now.real_us)
      hw_result_remove (oldest);
    else if (self->result_bytes > get_capacity (self))
      shrink (self, self->result_bytes - 1, (HwRankingPath){ 0 }, 0);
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

  if (json == NULL || g_strv_length (words) != 5 ||
      !g_ascii_string_to_unsigned (words[0], 10, 1, HW_ID_MAX, &id, NULL) ||
      !g_ascii_string_to_unsigned (words[1], 10, 0, G_MAXUINT16, &attempts, NULL) ||
      g_tree_lookup (self->results, &id) != NULL ||
      g_tree_lookup (self->groups->results, &time_us) != NULL)
    return FALSE;
  principal = hw_groups_intern_principal (self->groups, words[3]);
  add (self, time_us,
       &(HwJob){ id, .origin = { principal, words[4], g_ascii_strtoll (words[2], NULL, 10) },
                 .attempts = attempts },
       json + 1)
    ->record.is_saved = self->groups->is_durable;
  return TRUE;
}
