/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/topic-inquiry.h"

#include "base/error.h"
#include "engine/core.h"
#include "engine/requests.h"

static constexpr gint64 ANSWER_US = 2 * G_TIME_SPAN_SECOND;
static constexpr gint64 RETRY_MS = 500;

/* One question to the leader. The answer decides only about the first batch, and about those that
 * had waited when it was asked. A later one may be for a group that is newer than the answer. */
typedef struct _HwTopicInquiry
{
  HwEngine *engine;       /* borrowed */
  HwBus *bus;             /* owned */
  GQueue batches;         /* HwBatch (owned) */
  guint n_decided;        /* how many leading `batches` the answer covers */
  GHashTable *principals; /* owned: the set of those of `batches` */
  char **patterns;        /* owned, nullable: the answer */
  HwReplyTo reply_to;
  HwTask task;
} Inquiry;

static gboolean
check_topics (const HwLog *log, char **patterns, const HwBatch *batch, GError **error)
{
  for (guint i = 0; i < batch->events->len && hw_queue_checks_topics (batch); i++)
    if (hw_queue_checks_topic (batch->events->pdata[i]) &&
        !hw_queue_check_topic (log, (const char *const *) patterns,
                               hw_event_get_topic (batch->events->pdata[i]), error))
      return FALSE;
  return TRUE;
}

gboolean
hw_bus_doubts_topics (const HwBus *bus, const HwBatch *batch)
{
  const HwLog *log = bus->log;

  if (!hw_log_is_in_cluster (log) || log->options.when_full != HW_WHEN_FULL_REFUSE ||
      !hw_queue_checks_topics (batch) || bus->is_closing)
    return FALSE;
  if (hw_log_is_led_here (log))
    {
      g_autofree const char **patterns = hw_groups_list_patterns (bus->groups);

      return !check_topics (log, (char **) patterns, batch, NULL);
    }
  /* The patterns of a first group arrive a moment after the answer to its creation. */
  if (log->cluster.patterns == NULL)
    return bus->group_put_us > bus->inquiry.asked_us;
  return !check_topics (log, log->cluster.patterns, batch, NULL);
}

static void
add (Inquiry *self, HwBatch *batch)
{
  hw_usage_charge (&self->bus->log->usage, batch->account, hw_measure_waiting (batch->weight));
  g_queue_push_tail (&self->batches, batch);
  g_hash_table_add (self->principals, hw_batch_get_principal (batch));
}

static void
decide (Inquiry *self, HwBatch *batch, HwInstant now)
{
  g_autoptr (GError) error = NULL;

  if (!check_topics (self->bus->log, self->patterns, batch, &error))
    {
      hw_bus_refuse (self->bus, batch, error);
      return;
    }
  self->bus->inquiry.passed = batch;
  hw_bus_publish (self->bus, batch, now);
  self->bus->inquiry.passed = NULL;
}

static void ask (Inquiry *self, HwInstant now);

/* Passes on a slice of the batches, and asks again if later ones are doubtful too. */
static void
on_over (gpointer owner, HwInstant now)
{
  Inquiry *self = owner;
  HwBus *bus = self->bus;

  hw_reply_to_cancel (&self->reply_to, now);
  for (guint n = 0; self->batches.length > 0; n++)
    {
      HwBatch *batch = g_queue_peek_head (&self->batches);

      if (n == HW_DISPATCH_EVENTS)
        {
          hw_tasks_add (&self->engine->tasks, &self->task, now.monotonic_us + 1, on_over, self);
          return;
        }
      if (self->n_decided == 0 && !hw_log_is_led_here (bus->log) &&
          hw_bus_doubts_topics (bus, batch))
        {
          ask (self, now);
          return;
        }
      if (self->n_decided == 0)
        g_clear_pointer (&self->patterns, g_strfreev);
      self->n_decided -= MIN (self->n_decided, 1);
      g_queue_pop_head (&self->batches);
      hw_usage_refund (&bus->log->usage, batch->account, hw_measure_waiting (batch->weight));
      decide (self, batch, now);
    }
  bus->inquiry.running = NULL;
  g_hash_table_unref (self->principals);
  g_strfreev (self->patterns);
  g_free (self);
  g_object_unref (bus);
}

static void
on_answer (const HwReply *reply, const GError *error, gpointer user_data)
{
  Inquiry *self = user_data;
  HwLog *log = self->bus->log;

  if (reply != NULL)
    {
      self->patterns = g_strdupv ((char **) reply->patterns);
      g_strfreev (log->cluster.patterns);
      log->cluster.patterns =
        self->patterns != NULL && *self->patterns != NULL ? g_strdupv (self->patterns) : NULL;
    }
  hw_tasks_add (&self->engine->tasks, &self->task, 0, on_over, self);
}

static void
ask (Inquiry *self, HwInstant now)
{
  const HwCaller system = { .principal = self->bus->log->system, .may_all = TRUE };

  g_clear_pointer (&self->patterns, g_strfreev);
  self->n_decided = self->batches.length;
  self->bus->inquiry.asked_us = now.monotonic_us;
  hw_tasks_add (&self->engine->tasks, &self->task, now.monotonic_us + ANSWER_US, on_over, self);
  hw_engine_request (self->engine, &system, self->bus,
                     &(HwRequest){ .operation = HW_OPERATION_LIST_PATTERNS }, now, &self->reply_to);
}

gboolean
hw_topic_inquiry_defer (HwBus *bus, HwBatch *batch, HwInstant now)
{
  Inquiry *self = bus->inquiry.running;
  gboolean follows =
    self != NULL && g_hash_table_contains (self->principals, hw_batch_get_principal (batch));
  g_autoptr (GError) error = NULL;

  if (batch == bus->inquiry.passed || batch->ignores_quota ||
      (!follows && (hw_log_is_led_here (bus->log) || !hw_bus_doubts_topics (bus, batch))))
    return FALSE;
  if (!hw_usage_check (&bus->log->usage, batch->account, hw_measure_waiting (batch->weight),
                       HW_PRIORITY_LEASE, NULL))
    {
      hw_refuse_for_now (&error, HW_ERROR_RATE_LIMITED, -1, RETRY_MS,
                         "too many publishes are waiting for the leader of bus \"%s\"",
                         bus->log->name);
      hw_bus_refuse (bus, batch, error);
      return TRUE;
    }
  if (self != NULL)
    {
      add (self, batch);
      return TRUE;
    }
  self = bus->inquiry.running = g_new (Inquiry, 1);
  *self = (Inquiry){ .engine = ((HwBusEntry *) bus->hooks.data)->engine,
                     .bus = g_object_ref (bus),
                     .principals = g_hash_table_new (NULL, NULL),
                     .reply_to = { on_answer, self } };
  add (self, batch);
  ask (self, now);
  return TRUE;
}
