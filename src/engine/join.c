/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/join.h"

#include "base/error.h"
#include "engine/report-target.h"
#include "engine/serialize.h"

static constexpr gint64 RETRY_MS = 1000;
/* A join may ask a second leader only so soon, or its caller would give up first. */
static constexpr gint64 SECOND_LEADER_US = 2 * G_TIME_SPAN_SECOND;
/* A warning names at most this many other groups. */
static constexpr guint NAMES_MAX = 16;

typedef struct
{
  HwEngine *engine; /* borrowed */
  HwCaller caller;  /* owns its pointers */
  char *name;       /* owned: of the bus */
  HwBus *bus;       /* owned; NULL until it exists */
  GVariant *text;   /* owned: the strings of `put` point into it */
  HwRequest put;    /* the request that creates or changes the group */
  gboolean is_of_worker;
  gint64 repeat_until_us; /* monotonic; 0 once `put` has been repeated for a new leader */
  GError *refusal;        /* owned, nullable: of the first `put` */
  GVariant *creation;     /* owned, nullable: the reply that has created the group */
  GPtrArray *warnings;    /* owned */
  HwReplyTo step;
  HwReplyTo *reply_to; /* borrowed */
} Join;

/* Answers and frees the join. */
static void
finish (const HwReply *reply, const GError *error, gpointer user_data)
{
  Join *self = user_data;
  HwReply joined = reply != NULL ? *reply : (HwReply){};

  joined.warnings = (const char **) self->warnings->pdata;
  if (joined.baseline == NULL)
    joined.baseline = HW_BASELINE_UNKNOWN;
  self->reply_to->func (reply != NULL ? &joined : NULL, error, self->reply_to->user_data);
  hw_caller_clear (&self->caller);
  g_clear_pointer (&self->creation, g_variant_unref);
  g_clear_object (&self->bus);
  g_clear_error (&self->refusal);
  g_ptr_array_unref (self->warnings);
  hw_request_clear (&self->put);
  g_variant_unref (self->text);
  g_free (self->name);
  g_free (self);
}

static void
send_request (Join *self, const HwRequest *request, HwReplyFunc func)
{
  self->step = (HwReplyTo){ func, self };
  hw_engine_request (self->engine, &self->caller, self->bus, request, self->engine->tasks.now,
                     &self->step);
}

static gboolean
has_any (const char *const *list)
{
  return list != NULL && *list != NULL;
}

/* --- Warnings -------------------------------------------------------------------------------- */

#define WARN(self, ...) g_ptr_array_add ((self)->warnings, g_strdup_printf (__VA_ARGS__))

/* With `newest-only`, the user does not want to keep every job. */
static void
warn_of_losses (Join *self, const HwReply *reply)
{
  const HwGroupOptions *options = &reply->group.options;
  const HwLog *log = self->bus->log;
  guint64 first_id = hw_log_get_first_id (log) > 0 ? hw_log_get_first_id (log) : log->last_id + 1;

  if (options->is_newest_only || log->options.when_full == HW_WHEN_FULL_REFUSE)
    return;
  if (reply->is_created && options->from != HW_FROM_NOW && first_id > hw_log_get_initial_id (log))
    WARN (self,
          "bus \"%s\" no longer has its events before id %" G_GUINT64_FORMAT
          ", so the new group misses them",
          self->name, first_id);
  if (self->is_of_worker)
    WARN (self,
          "bus \"%s\" drops jobs when it is full; to keep them all, run: headway set %s "
          "--storage=%s --when-full=refuse",
          self->name, self->name, hw_log_is_in_cluster (log) ? "cluster" : "durable");
}

/* If the bus has other groups, the name of the new one may be mistyped, in which case it runs all
 * finished jobs again. */
static void
warn_of_groups (Join *self, const GArray *groups)
{
  const HwGroupOptions *options = &self->put.options;
  const HwLog *log = self->bus->log;
  g_autoptr (GString) others = g_string_new (NULL);

  for (guint i = 0, n = 0; i < groups->len && n <= NAMES_MAX; i++)
    {
      const char *name = g_array_index (groups, HwGroupInfo, i).name;

      if (!g_str_equal (name, self->put.group))
        g_string_append_printf (others, "%s%s", others->len > 0 ? ", " : "",
                                n++ < NAMES_MAX ? name : "…");
    }
  if (others->len == 0)
    return;
  WARN (self, "creating group \"%s\" beside the existing groups of bus \"%s\": %s", self->put.group,
        self->name, others->str);
  if (hw_log_get_first_id (log) > 0 && options->from != HW_FROM_NOW)
    WARN (self, "it will run %s, from id %" G_GUINT64_FORMAT " to %" G_GUINT64_FORMAT,
          has_any (options->topics) || has_any (options->types) ? "the stored events that match"
                                                                : "all stored events",
          hw_log_get_first_id (log), log->last_id);
}

/* The group exists by now, so a failure of the list only costs a warning. */
static void
on_listed (const HwReply *reply, const GError *error, gpointer user_data)
{
  Join *self = user_data;
  g_autoptr (GVariant) creation = g_variant_ref (self->creation);

  if (reply != NULL && reply->items != NULL)
    warn_of_groups (self, reply->items);
  hw_reply_deserialize (creation, HW_OPERATION_PUT_GROUP, self->engine->principals, finish, self);
}

/* --- The group ------------------------------------------------------------------------------- */

static void on_put (const HwReply *reply, const GError *error, gpointer user_data);

/* If the group exists, it may have appeared just after the refusal, so a second request shows
 * whether the refusal stands. */
static void
on_found (const HwReply *reply, const GError *error, gpointer user_data)
{
  Join *self = user_data;
  g_autoptr (GError) missing = NULL;

  if (reply != NULL)
    {
      send_request (self, &self->put, on_put);
      return;
    }
  if (error->code == HW_ERROR_NO_SUCH_GROUP)
    hw_refuse_for_now (&missing, HW_ERROR_NOT_AUTHORIZED, -1, RETRY_MS,
                       "bus \"%s\" has no group \"%s\", and the caller may not create it: %s",
                       self->name, self->put.group, self->refusal->message);
  finish (NULL, missing != NULL ? missing : error, self);
}

static void
on_put (const HwReply *reply, const GError *error, gpointer user_data)
{
  Join *self = user_data;

  if (reply != NULL)
    warn_of_losses (self, reply);
  if (reply != NULL && reply->is_created)
    {
      self->creation =
        g_variant_ref_sink (hw_reply_serialize (reply, HW_OPERATION_PUT_GROUP, NULL));
      g_variant_get_data (self->creation);
      send_request (self, &(HwRequest){ .operation = HW_OPERATION_LIST_GROUPS }, on_listed);
    }
  else if (g_error_matches (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED) && self->refusal == NULL &&
           hw_rights_check (&self->engine->rights, &self->caller, HW_RIGHT_WORK, self->name, NULL))
    {
      self->refusal = g_error_copy (error);
      send_request (self,
                    &(HwRequest){ .operation = HW_OPERATION_GET_GROUP, .group = self->put.group },
                    on_found);
    }
  else if (g_error_matches (error, HW_ERROR, HW_ERROR_UNAVAILABLE) &&
           hw_log_is_in_cluster (self->bus->log) && !self->engine->is_shut_down &&
           self->engine->tasks.now.monotonic_us < self->repeat_until_us)
    {
      /* The request may have gone to a leader that had just stopped. */
      self->repeat_until_us = 0;
      send_request (self, &self->put, on_put);
    }
  else
    finish (reply, error, self);
}

/* --- The bus --------------------------------------------------------------------------------- */

/* @failure: (nullable): of an attempt to create the bus. */
static void
on_bus (HwBus *bus, const GError *failure, gpointer user_data)
{
  Join *self = user_data;
  g_autoptr (GError) error = NULL;

  if (failure != NULL && failure->code != HW_ERROR_BUS_EXISTS)
    {
      finish (NULL, failure, self);
      return;
    }
  bus = hw_engine_lookup (self->engine, &self->caller, self->name, &error);
  if (bus == NULL)
    {
      const GError *unknown = hw_engine_get_schema_error (self->engine, self->name);

      finish (NULL, error->code == HW_ERROR_NO_SUCH_BUS && unknown != NULL ? unknown : error, self);
      return;
    }
  self->bus = g_object_ref (bus);
  send_request (self, &self->put, on_put);
}

/* Patterns or `from=now` suggest that the bus belongs to another program, which will create it. */
static gboolean
is_to_create_bus (const Join *self, const HwRequest *request)
{
  g_autoptr (GError) error = NULL;

  hw_engine_lookup (self->engine, NULL, self->name, &error);
  return error != NULL && (error->code == HW_ERROR_NO_SUCH_BUS || error->code == HW_ERROR_CLOSED) &&
         !has_any (request->options.topics) && request->options.from != HW_FROM_NOW &&
         hw_rights_check (&self->engine->rights, &self->caller, HW_RIGHT_CREATE, self->name, NULL);
}

/* Returns: (transfer full): the PUT_GROUP with the options of @request, serialized. */
static GVariant *
make_put (const HwRequest *request)
{
  HwRequest put = { .options = request->options,
                    .operation = HW_OPERATION_PUT_GROUP,
                    .given = request->given,
                    .group = request->group };
  GVariant *text;

  /* All events of a bus that was missing are newer than the worker, including the one that has
   * created the bus, so `from=now` must not skip any. */
  if (request->is_awaited && request->options.from == HW_FROM_NOW)
    put.given &= ~hw_group_option_get_bit ("from");
  text = g_variant_ref_sink (hw_request_serialize (&put));
  g_variant_get_data (text);
  return text;
}

void
hw_engine_join (HwEngine *self,
                const HwCaller *caller,
                const char *name,
                const HwRequest *request,
                HwInstant now,
                HwReplyTo *reply_to)
{
  Join *join = g_new (Join, 1);
  HwBusOptions queue = self->limits.bus;
  g_autoptr (GError) error = NULL;

  *join = (Join){ .engine = self,
                  .name = g_strdup (name),
                  .text = make_put (request),
                  .is_of_worker = request->worker != NULL,
                  .repeat_until_us = now.monotonic_us + SECOND_LEADER_US,
                  .warnings = g_ptr_array_new_null_terminated (1, g_free, TRUE),
                  .reply_to = reply_to };
  hw_caller_copy (&join->caller, caller);
  self->tasks.now = now;
  queue.asks_for_queue = TRUE;
  hw_bus_options_reserve (&queue, 0);
  /* A request that is bound to fail must not leave a queue behind. */
  if (!hw_request_deserialize (&join->put, join->text, &error) ||
      !hw_group_name_check (request->group, &error) ||
      !hw_request_get_group_options (request, &(HwGroupOptions){}, &error) ||
      (is_to_create_bus (join, request) &&
       !hw_report_target_check_early (self, caller, request->options.report_to, &error)))
    finish (NULL, error, join);
  else if (is_to_create_bus (join, request))
    hw_engine_create (self, caller, name, &queue, now, on_bus, join);
  else
    on_bus (NULL, NULL, join);
}
