/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Over HTTP, transient values end with a named presence that the thread keeps alive by long
 * polling. An endless request body cannot serve for that, because libsoup cannot read responses
 * while it is still sending a body. */
#include "config.h"

#include "lib/transient.h"

#include "lib/error.h"
#include "lib/methods.h"
#include "lib/report.h"

typedef struct
{
  char *bus;           /* owned */
  HeadwayEvent *event; /* owned: the latest retained event of the topic */
  gboolean is_due;     /* it has to be published again */
} Value;

struct _HwTransients
{
  HwPump *pump;    /* owned; only the thread iterates it, and frees it when the client closes */
  GSource *alarm;  /* owned */
  GThread *thread; /* owned */
  int generation;
  HwRemote watch;
  HwCall *call; /* owned, nullable */

  char *presence; /* owned: its name; NULL over D-Bus */
  /* owned, nullable: cancelled once the first poll has ended. Publishes wait for that, because the
   * poll creates the presence that they name. */
  GCancellable *gate;
  HwCall *poll;        /* owned, nullable */
  gint64 polled_us;    /* when the last poll began */
  gboolean is_refused; /* the last poll has failed with a lasting error */
  HwRetry retry;       /* the pause before the next poll */

  GMutex lock;        /* guards the members below */
  GHashTable *values; /* owned: "BUS TOPIC" -> Value */
  GQueue due;         /* names (owned) of values that were due when they were added */
  char *sending;      /* owned, nullable: the name of the value in `call` */
  gboolean is_stopping;
};

static void
free_value (gpointer data)
{
  Value *value = data;

  g_free (value->bus);
  g_object_unref (value->event);
  g_free (value);
}

static void
make_due (HwTransients *self, const char *name, Value *value)
{
  if (!value->is_due)
    g_queue_push_tail (&self->due, g_strdup (name));
  value->is_due = TRUE;
}

gboolean
hw_transients_is_inherited (const HwTransients *self)
{
  return self->generation != hw_process_get_generation ();
}

void
hw_transients_prepare (HwTransients *self, HwCall *call)
{
  g_autofree char *path = NULL;

  if (self->presence == NULL || hw_transients_is_inherited (self))
    return;
  path = g_steal_pointer (&call->http.path);
  call->http.path = g_strconcat (path, "?presence=", self->presence, NULL);
  call->gate = g_object_ref (self->gate);
}

void
hw_transients_note (HwTransients *self, const char *bus, const HeadwayEvent *draft, const char *key)
{
  g_autofree char *name = g_strconcat (bus, " ", hw_draft_get_topic (draft), NULL);
  g_autoptr (GMutexLocker) locker = NULL;
  gboolean is_racing;
  Value *value;

  if (hw_transients_is_inherited (self))
    return;
  locker = g_mutex_locker_new (&self->lock);
  /* The thread is restoring the old value of this topic right now, and that publish may arrive
   * after this event. So this event has to be published once more after it. */
  is_racing = g_strcmp0 (name, self->sending) == 0;
  if (!is_racing && !hw_draft_is_transient_value (draft))
    {
      g_hash_table_remove (self->values, name);
      return;
    }
  value = g_new (Value, 1);
  *value = (Value){ g_strdup (bus), hw_draft_hold (draft, is_racing ? NULL : key) };
  if (is_racing)
    make_due (self, name, value);
  g_hash_table_insert (self->values, g_steal_pointer (&name), value);
}

/* Updates all values when headwayd has left or returned. A return makes them due to be published
 * again. A departure removes their idempotency keys, which would make a durable bus skip the values
 * as duplicates. A value that was noted while no headwayd was running keeps its key, because the
 * application's own call may still deliver it. */
static void
take_change (HwTransients *self, gboolean has_left, gboolean has_returned)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);
  GHashTableIter iter;
  gpointer name, value;

  g_hash_table_iter_init (&iter, self->values);
  while ((has_left || has_returned) && g_hash_table_iter_next (&iter, &name, &value))
    {
      if (has_left)
        g_clear_pointer (&((Value *) value)->event->key, g_free);
      if (has_returned)
        make_due (self, name, value);
    }
}

static void
on_owner_changed (GDBusConnection *connection,
                  const char *sender,
                  const char *path,
                  const char *interface,
                  const char *signal,
                  GVariant *parameters,
                  gpointer user_data)
{
  const char *old_owner, *new_owner;

  g_variant_get (parameters, "(&s&s&s)", NULL, &old_owner, &new_owner);
  take_change (user_data, *old_owner != '\0', *new_owner != '\0');
}

static void
take_poll_error (HwTransients *self, const GError *error, gboolean was_present)
{
  gboolean is_refused = !hw_failure_is_transient (error) && !hw_failure_of (error)->is_overload;

  /* A proxy may pass publishes but not this route. The errors of the publishes would not name that
   * cause, so it is logged here. */
  if (is_refused && !self->is_refused &&
      (was_present || !hw_failure_is (error, HEADWAY_ERROR_NOT_AUTHORIZED)))
    hw_report (G_LOG_DOMAIN, G_LOG_LEVEL_MESSAGE,
               "cannot keep transient values, because PUT /presences/NAME failed: %s",
               error->message);
  self->is_refused = is_refused;
  self->retry.backoff_max_ms = is_refused ? HW_RETRY_LISTENER_MS : HW_RETRY_SENDER_MS;
  hw_retry_schedule (&self->retry, error);
}

/* After a failed poll, the values are published again whatever the next response is, because the
 * 201 response that announced a new presence may have been lost. */
static void
on_polled (HwCall *call, gpointer user_data)
{
  HwTransients *self = user_data;
  g_autoptr (HwCall) poll = g_steal_pointer (&self->poll);
  gboolean has_failed = self->retry.backoff_ms > 0;
  gboolean was_present = !has_failed && g_cancellable_is_cancelled (self->gate);
  gboolean is_lost = was_present && (poll->error != NULL || poll->http.status == 201);
  gboolean was_held = g_get_monotonic_time () - self->polled_us >= G_TIME_SPAN_SECOND;

  take_change (self, is_lost, poll->error == NULL && (is_lost || has_failed));
  if (poll->error != NULL)
    take_poll_error (self, poll->error, was_present);
  else
    {
      hw_retry_reset (&self->retry);
      self->is_refused = FALSE;
      /* Pause if the server has answered at once, so that a server that never holds a poll does not
       * cause a busy loop. */
      hw_retry_schedule_in (&self->retry, was_present && !was_held ? HW_RETRY_SENDER_MS : 0);
    }
  g_cancellable_cancel (self->gate);
}

/* After a failure, the poll asks for an answer at once. If the presence still exists, headwayd
 * would otherwise hold the poll, and the values would be published again only after it. */
static gboolean
start_poll (gpointer user_data)
{
  HwTransients *self = user_data;
  g_autofree char *path =
    g_strconcat ("/presences/", self->presence, self->retry.backoff_ms > 0 ? "?wait=0" : "", NULL);

  self->polled_us = g_get_monotonic_time ();
  self->poll = hw_call_new (NULL, "PUT", path);
  hw_call_start (self->poll, self->pump, on_polled, self);
  return G_SOURCE_REMOVE;
}

/* An error is logged, because there is no call of the application that could return it. */
static void
on_published (HwCall *call, gpointer user_data)
{
  HwTransients *self = user_data;
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&self->lock);

  /* If headwayd has gone away, the value is sent again when it returns. */
  if (call->error != NULL && !hw_failure_is_transient (call->error) &&
      !hw_failure_is (call->error, HEADWAY_ERROR_IN_DOUBT))
    hw_report (G_LOG_DOMAIN, G_LOG_LEVEL_MESSAGE, "cannot restore the transient value \"%s\": %s",
               self->sending, call->error->message);
  g_clear_pointer (&self->sending, g_free);
  g_clear_pointer (&self->call, hw_call_free);
}

static void
publish_next (HwTransients *self)
{
  while (self->call == NULL && self->due.length > 0)
    {
      g_autofree char *name = g_queue_pop_head (&self->due);
      Value *value = g_hash_table_lookup (self->values, name);
      g_autoptr (HeadwayEvent) draft = NULL;

      if (value == NULL || !value->is_due)
        continue;
      value->is_due = FALSE;
      draft = hw_draft_restore (value->event);
      if (draft == NULL)
        {
          g_hash_table_remove (self->values, name);
          continue;
        }
      self->call = hw_method_publish_events (hw_pump_get_link (self->pump), value->bus, &draft, 1);
      self->call->is_passive = TRUE;
      hw_transients_prepare (self, self->call);
      if (!hw_draft_is_transient_value (value->event))
        g_hash_table_remove (self->values, name);
      self->sending = g_steal_pointer (&name);
      hw_call_start (self->call, self->pump, on_published, self);
    }
}

static gpointer
run (gpointer data)
{
  HwTransients *self = data;

  if (self->presence != NULL)
    start_poll (self);
  g_mutex_lock (&self->lock);
  while (!self->is_stopping && hw_link_check (hw_pump_get_link (self->pump), NULL))
    {
      publish_next (self);
      g_mutex_unlock (&self->lock);
      hw_pump_wait (self->pump, NULL, -1);
      g_mutex_lock (&self->lock);
    }
  hw_source_clear (&self->alarm);
  g_mutex_unlock (&self->lock);
  g_clear_pointer (&self->call, hw_call_free);
  g_clear_pointer (&self->poll, hw_call_free);
  hw_retry_stop (&self->retry);
  g_cancellable_cancel (self->gate);
  hw_remote_close (&self->watch);
  g_clear_pointer (&self->pump, hw_pump_free);
  return NULL;
}

HwTransients *
hw_transients_new (HwLink *link)
{
  gboolean is_http = hw_link_is_http (link);
  g_autoptr (GDBusConnection) connection = is_http ? NULL : hw_link_connect (link, NULL, NULL);
  HwTransients *self;

  if (!is_http && connection == NULL)
    return NULL;
  self = g_new0 (HwTransients, 1);
  self->pump = hw_pump_new (link, NULL, NULL);
  self->retry = (HwRetry){ self->pump, start_poll, self };
  self->generation = hw_process_get_generation ();
  self->alarm = hw_pump_add_alarm (self->pump);
  self->values = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, free_value);
  g_mutex_init (&self->lock);
  if (is_http)
    {
      self->presence = hw_method_create_key ();
      self->gate = g_cancellable_new ();
    }
  else if (hw_remote_open (&self->watch, self->pump, NULL, self, NULL))
    hw_remote_listen_for_owner (&self->watch, HW_DBUS_NAME, on_owner_changed, self);
  self->thread = hw_process_start_thread ("headway-values", run, self);
  return self;
}

void
hw_transients_free (HwTransients *self)
{
  if (hw_transients_is_inherited (self))
    return;
  g_mutex_lock (&self->lock);
  self->is_stopping = TRUE;
  if (self->alarm != NULL)
    g_source_set_ready_time (self->alarm, 0);
  g_mutex_unlock (&self->lock);
  g_thread_join (self->thread);
  g_hash_table_unref (self->values);
  g_queue_clear_full (&self->due, g_free);
  g_free (self->sending);
  g_free (self->presence);
  g_clear_object (&self->gate);
  g_mutex_clear (&self->lock);
  g_free (self);
}
