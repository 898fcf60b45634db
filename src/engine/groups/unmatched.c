/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/unmatched.h"

#include "base/names.h"
#include "engine/groups/changes.h"
#include "engine/groups/counters.h"

#include <string.h>

static constexpr guint TOPICS_MAX = 16;
static constexpr gint64 TOPIC_BYTES = HW_TOPIC_MAX + 128;

#define RECORD_TYPE "(tttuba(stau))"

static void
topic_clear (gpointer data)
{
  g_free (((HwUnmatchedTopic *) data)->topic);
}

HwUnmatched *
hw_unmatched_new (void)
{
  GArray *topics = g_array_new (FALSE, FALSE, sizeof (HwUnmatchedTopic));

  g_array_set_clear_func (topics, topic_clear);
  return HW_PART (HwUnmatched, topics);
}

void
hw_unmatched_free (HwUnmatched *self)
{
  g_array_unref (self->topics);
  g_free (self);
}

gint64
hw_unmatched_measure (const HwUnmatched *self)
{
  return self->topics->len * TOPIC_BYTES;
}

gboolean
hw_unmatched_topic_is_of (const HwUnmatchedTopic *self, const HwPrincipal *principal)
{
  guint32 hash = g_str_hash (principal->name);

  for (guint i = 0; i < self->n_principals; i++)
    if (self->principals[i] == hash)
      return TRUE;
  return self->n_principals == HW_UNMATCHED_PRINCIPALS_MAX;
}

/* --- The review ------------------------------------------------------------------------------ */

static HwUnmatched *
change (HwGroups *groups)
{
  groups->unmatched->is_dirty = TRUE;
  hw_groups_schedule_flush (groups, HW_FLUSH_US);
  return groups->unmatched;
}

static HwUnmatchedTopic *
ensure_topic (HwUnmatched *self, const char *topic, guint64 id)
{
  HwUnmatchedTopic added = { .first_id = id };

  for (guint i = 0; i < self->topics->len; i++)
    if (strcmp (g_array_index (self->topics, HwUnmatchedTopic, i).topic, topic) == 0)
      return &g_array_index (self->topics, HwUnmatchedTopic, i);
  if (self->topics->len >= TOPICS_MAX && *topic != '\0')
    return ensure_topic (self, "", id);
  added.topic = g_strdup (topic);
  g_array_append_val (self->topics, added);
  return &g_array_index (self->topics, HwUnmatchedTopic, self->topics->len - 1);
}

/* Notes events from @id on whose topics and publishers are not known. */
static void
add_unknown_topics (HwUnmatched *self, guint64 id)
{
  ensure_topic (self, "", id)->n_principals = HW_UNMATCHED_PRINCIPALS_MAX;
}

/* Forgets the topics whose events all come after @start_id, and reviews those events again. */
static void
restart_review (HwUnmatched *self, guint64 start_id)
{
  for (guint i = self->topics->len; i-- > 0;)
    if (g_array_index (self->topics, HwUnmatchedTopic, i).first_id > start_id)
      {
        g_array_remove_index (self->topics, i);
        self->reviewed_id = MIN (self->reviewed_id, start_id);
      }
}

void
hw_group_begin_review (HwGroup *group, guint64 first_id)
{
  HwGroups *groups = group->groups;
  HwUnmatched *self = groups->unmatched;

  if (self->topics->len > 0)
    restart_review (change (groups), group->start_id);
  if (groups->list->len > 1 || first_id > groups->log->last_id)
    return;
  /* After a deletion, `from=now` is the way to skip the jobs that are done. */
  if (group->start_id >= first_id && groups->refuses && groups->former.length == 0)
    add_unknown_topics (self, first_id);
  else if (group->start_id >= first_id || hw_filter_is_empty (group->filter))
    return;
  change (groups)->end_id = groups->log->last_id;
  self->is_of_queue = groups->refuses;
  self->reviewed_id = group->start_id;
}

void
hw_groups_review_event (HwGroups *self, const HwEvent *event)
{
  const char *topic = hw_event_get_topic (event);
  HwUnmatchedTopic *entry;

  change (self)->reviewed_id = event->id;
  if (hw_event_ignores_filters (event))
    return;
  HW_FOR_EACH_GROUP (group, self)
    if (group->start_id < event->id && hw_filter_matches (group->filter, event))
      return;
  entry = ensure_topic (self->unmatched, topic, event->id);
  if (!hw_unmatched_topic_is_of (entry, event->principal))
    entry->principals[entry->n_principals++] = g_str_hash (event->principal->name);
}

void
hw_groups_end_review (HwGroups *self, gboolean is_complete)
{
  HwUnmatched *unmatched = self->unmatched;

  if (unmatched->reviewed_id >= unmatched->end_id)
    return;
  if (!is_complete)
    add_unknown_topics (unmatched, unmatched->reviewed_id + 1);
  change (self)->reviewed_id = unmatched->end_id;
}

gboolean
hw_groups_have_had_a_job (const HwGroups *self)
{
  HW_FOR_EACH_GROUP (group, self)
    for (HwJobState state = 0; state < HW_N_JOB_STATES; state++)
      if (hw_group_count (group, state) > 0 || group->counters->has_unknown_loss)
        return TRUE;
  return self->former.length > 0;
}

void
hw_groups_discard_unmatched (HwGroups *self)
{
  HwUnmatched *unmatched = self->unmatched;

  if (unmatched->topics->len > 0)
    unmatched->discard_token = g_random_int ();
  else if (hw_groups_have_had_a_job (self))
    return;
  g_array_set_size (change (self)->topics, 0);
  unmatched->discarded_id = self->log->last_id;
}

/* --- The record ------------------------------------------------------------------------------ */

/* Returns: (transfer full) (nullable): NULL if no record is needed. */
static char *
print (const HwUnmatched *self)
{
  GVariantBuilder topics = G_VARIANT_BUILDER_INIT ((const GVariantType *) "a(stau)");
  g_autoptr (GVariant) record = NULL;

  if (self->topics->len == 0 && self->reviewed_id >= self->end_id && self->discarded_id == 0)
    return NULL;
  for (guint i = 0; i < self->topics->len; i++)
    {
      const HwUnmatchedTopic *entry = &g_array_index (self->topics, HwUnmatchedTopic, i);

      g_variant_builder_add (&topics, "(st@au)", entry->topic, entry->first_id,
                             g_variant_new_fixed_array (G_VARIANT_TYPE_UINT32, entry->principals,
                                                        entry->n_principals, sizeof (guint32)));
    }
  record = g_variant_ref_sink (g_variant_new (RECORD_TYPE, self->reviewed_id, self->end_id,
                                              self->discarded_id, self->discard_token,
                                              self->is_of_queue, &topics));
  return g_variant_print (record, FALSE);
}

gboolean
hw_unmatched_save (HwUnmatched *self, gboolean is_copy, HwRecordFunc put, gpointer user_data)
{
  char *text = self->is_dirty || is_copy ? print (self) : NULL;
  gboolean has_change = self->is_dirty || text != NULL;

  if (has_change)
    put (HW_UNMATCHED_RECORD, text, user_data);
  self->is_dirty &= is_copy;
  return has_change;
}

void
hw_unmatched_load (HwUnmatched *self, const char *text)
{
  g_autoptr (GVariant) record =
    g_variant_parse (G_VARIANT_TYPE (RECORD_TYPE), text, NULL, NULL, NULL);
  g_autoptr (GVariantIter) topics = NULL;
  GVariantIter *principals;
  const char *topic;
  guint64 first_id;

  if (record == NULL)
    {
      add_unknown_topics (self, 1);
      self->is_of_queue = TRUE;
      return;
    }
  g_variant_get (record, RECORD_TYPE, &self->reviewed_id, &self->end_id, &self->discarded_id,
                 &self->discard_token, &self->is_of_queue, &topics);
  while (g_variant_iter_loop (topics, "(&stau)", &topic, &first_id, &principals))
    {
      HwUnmatchedTopic *entry = ensure_topic (self, topic, first_id);

      while (entry->n_principals < HW_UNMATCHED_PRINCIPALS_MAX &&
             g_variant_iter_next (principals, "u", &entry->principals[entry->n_principals]))
        entry->n_principals++;
    }
}
