/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/promise.h"

#include "base/clock.h"
#include "base/names.h"

#include <string.h>

/* A call that waits. It is charged like a publish, because most of them are. */
typedef struct
{
  HwDBusCall *call; /* owned */
  HwDBusCharge charge;
} Held;

void
hw_dbus_promise_give (HwDBusPromise *self, HwDBusPeer *peer, char *path)
{
  *self = (HwDBusPromise){ hw_dbus_peer_ref (peer), path, .link = { .data = self } };
  g_queue_init (&self->held);
  g_queue_push_tail_link (&peer->promises, &self->link);
}

/* Returns: (transfer full) (nullable): the options of Subscribe() or Fetch(). */
static GVariant *
find_reading_options (const HwDBusCall *call)
{
  const char *member = g_dbus_message_get_member (call->message);

  if (g_str_equal (member, "Subscribe") &&
      g_str_equal (g_dbus_message_get_signature (call->message), "asa{sv}"))
    return g_variant_get_child_value (call->arguments, 1);
  if (g_str_equal (member, "Fetch") &&
      g_str_equal (g_dbus_message_get_signature (call->message), "tua{sv}"))
    return g_variant_get_child_value (call->arguments, 2);
  return NULL;
}

/* Returns: (transfer full) (nullable): the epoch of the position that @call resumes from. */
static char *
dup_epoch (const HwDBusCall *call)
{
  g_autoptr (GVariant) options = find_reading_options (call);
  char *epoch = NULL;

  if (options != NULL)
    g_variant_lookup (options, "epoch", "s", &epoch);
  return epoch;
}

/* Returns: FALSE once @call is refused. */
static gboolean
admit (HwDBusCall *call, const HwLookup *lookup)
{
  g_autofree char *name = hw_dbus_path_to_bus (g_dbus_message_get_path (call->message));
  g_autofree char *epoch = dup_epoch (call);
  gboolean subscribes = g_str_equal (g_dbus_message_get_member (call->message), "Subscribe");
  GError *error = NULL;

  if (name == NULL || hw_engine_admit_reader (call->door->engine, &call->peer->caller, name, epoch,
                                              subscribes, lookup, hw_clock_now (), &error))
    return TRUE;
  hw_dbus_call_fail (call, error);
  return FALSE;
}

static void
end (HwDBusPromise *self, const HwLookup *lookup)
{
  g_queue_unlink (&self->peer->promises, &self->link);
  while (!g_queue_is_empty (&self->held))
    {
      g_autofree Held *held = g_queue_pop_head (&self->held);

      hw_dbus_charge_release (&held->charge);
      if (admit (held->call, lookup))
        hw_dbus_call_handle (held->call);
    }
  g_free (self->path);
  hw_dbus_peer_unref (self->peer);
}

void
hw_dbus_promise_end (HwDBusPromise *self)
{
  end (self, &(HwLookup){ HW_LOOKUP_UNANSWERED });
}

static gboolean
is_at_or_below (const char *path, const char *top)
{
  return g_str_has_prefix (path, top) && (path[strlen (top)] == '\0' || path[strlen (top)] == '/');
}

gboolean
hw_dbus_promise_hold (HwDBusCall *call)
{
  const char *path = g_dbus_message_get_path (call->message);
  gsize bytes = call->arguments != NULL ? g_variant_get_size (call->arguments) : 0;
  GError *error = NULL;

  /* A burst of Manager.Publish() has a promise for each call, and none of them concerns it. */
  if (!g_str_has_prefix (path, HW_DBUS_BUS_PREFIX))
    return FALSE;
  /* The call follows the latest promise, and so all earlier calls of Manager.Publish(). */
  for (GList *at = call->peer->promises.tail; at != NULL; at = at->prev)
    {
      HwDBusPromise *promise = at->data;
      Held *held;

      if (!is_at_or_below (path, promise->path))
        continue;
      held = g_new0 (Held, 1);
      held->call = call;
      if (hw_dbus_charge_take (&held->charge, call->peer, HW_DBUS_CHARGE_PUBLISH, bytes, NULL,
                               &error))
        {
          g_queue_push_tail (&promise->held, held);
          return TRUE;
        }
      g_free (held);
      hw_dbus_call_fail (call, error);
      return TRUE;
    }
  return FALSE;
}

static void
on_looked_up (const HwLookup *lookup, gpointer data)
{
  g_autofree HwDBusPromise *promise = data;

  end (promise, lookup);
}

static gboolean
is_reader (const char *member)
{
  static const char *const verbs[] = { "Describe",   "Fetch", "Find",    "Get",
                                       "Introspect", "List",  "Monitor", "Subscribe" };

  for (guint i = 0; i < G_N_ELEMENTS (verbs); i++)
    if (g_str_has_prefix (member, verbs[i]))
      return TRUE;
  return FALSE;
}

gboolean
hw_dbus_promise_hold_for_lookup (HwDBusCall *call)
{
  const char *path = g_dbus_message_get_path (call->message);
  HwEngine *engine = call->door->engine;
  g_autofree HwDBusPromise *promise = NULL;
  g_autofree char *name = NULL;

  if (*engine->limits.node == '\0' || !is_reader (g_dbus_message_get_member (call->message)))
    return FALSE;
  name = hw_dbus_path_find_bus (path);
  promise = g_new (HwDBusPromise, 1);
  if (name == NULL ||
      !hw_engine_wait_for_lookup (engine, name,
                                  &(HwLookupWait){ &call->peer->caller, on_looked_up, promise }))
    return !admit (call, &(HwLookup){ HW_LOOKUP_UNANSWERED });
  hw_dbus_promise_give (g_steal_pointer (&promise), call->peer, g_strdup (path));
  return hw_dbus_promise_hold (call);
}
