/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/listener.h"

#include "base/fields.h"
#include "base/text.h"

#include <string.h>

#define CONNECT_SECONDS   5
#define CONNECT_PAUSE_MS  50
#define IDENTIFY_PAUSE_MS 10

/* A search for a listener. At any time it waits for exactly one answer of the message bus or one
 * timer, and the callback of that answer or timer owns it. */
typedef struct
{
  HwDBusCall *call; /* owned until it is answered */
  HwDBusCharge charge;
  HwDBusListenerFound found;
  gpointer user_data; /* borrowed */
  guint64 pid;
  gint64 deadline_us;
  GHashTable *seen;      /* owned set of unique names */
  GPtrArray *candidates; /* owned: names (borrowed from `seen`) to ask about, the newest last */
  HwDBusPeer *listener;  /* owned, nullable */
} Search;

static gboolean step (gpointer user_data);

/* Precondition: the call is answered. */
static void
search_free (Search *self)
{
  hw_dbus_charge_release (&self->charge);
  g_hash_table_unref (self->seen);
  g_ptr_array_unref (self->candidates);
  g_clear_pointer (&self->listener, hw_dbus_peer_unref);
  g_free (self);
}

static void
choose (Search *self, const char *name)
{
  if (!self->call->door->is_shut_down)
    self->listener = hw_dbus_peer_ref (hw_dbus_peers_ensure (self->call->door->peers, name));
}

static void
on_process_id (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  Search *self = user_data;
  const char *name = g_ptr_array_steal_index (self->candidates, self->candidates->len - 1);
  guint32 pid = 0;

  if (reply != NULL)
    g_variant_get (reply, "(u)", &pid);
  if (pid == self->pid)
    choose (self, name);
  step (self);
}

/* A unique name ends with a counter, so this sorts the newest connection last. */
static int
compare_names (gconstpointer a, gconstpointer b)
{
  return strverscmp (*(const char *const *) a, *(const char *const *) b);
}

static void
on_names (GVariant *reply, GUnixFDList *fds, const GError *error, gpointer user_data)
{
  Search *self = user_data;
  g_autofree const char **names = NULL;

  if (reply != NULL)
    g_variant_get (reply, "(^a&s)", &names);
  for (guint i = 0; names != NULL && names[i] != NULL; i++)
    if (*names[i] == ':' && !g_hash_table_contains (self->seen, names[i]))
      {
        char *name = g_strdup (names[i]);

        g_hash_table_add (self->seen, name);
        g_ptr_array_add (self->candidates, name);
      }
  g_ptr_array_sort (self->candidates, compare_names);
  g_timeout_add (self->candidates->len > 0 ? 0 : CONNECT_PAUSE_MS, step, self);
}

/* Answers the call if the search has succeeded or failed. Returns: whether it has answered. */
static gboolean
conclude (Search *self)
{
  HwDBusCall *call = self->call;
  HwDBusPeer *listener = self->listener;

  /* The search also ends when the caller has left, because nobody is charged for it any more. That
   * caller gets no answer, so the text of the error does not matter. */
  if (call->door->is_shut_down || call->peer->has_left)
    hw_dbus_call_refuse (call, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  else if (listener != NULL && listener->has_left)
    hw_dbus_call_refuse (call, HW_ERROR_INVALID_OPTION,
                         "the listener %s is not connected to this message bus", listener->name);
  else if (listener != NULL && listener->is_known)
    self->found (call, listener, self->user_data);
  else if (listener == NULL && self->candidates->len == 0 &&
           g_get_monotonic_time () > self->deadline_us)
    hw_dbus_call_refuse (call, HW_ERROR_INVALID_OPTION,
                         "process %u has not connected to this message bus within %d s; "
                         "name the listener itself, not a wrapper or the end of a pipeline; "
                         "gdbus monitor can listen, but dbus-monitor and busctl monitor cannot",
                         (guint) self->pid, CONNECT_SECONDS);
  else
    return FALSE;
  return TRUE;
}

static gboolean
step (gpointer user_data)
{
  Search *self = user_data;
  GPtrArray *names = self->candidates;

  if (conclude (self))
    search_free (self);
  else if (self->listener != NULL)
    g_timeout_add (IDENTIFY_PAUSE_MS, step, self);
  else if (names->len > 0)
    hw_dbus_connection_ask (self->call->door->connection, "GetConnectionUnixProcessID",
                            g_variant_new ("(s)", names->pdata[names->len - 1]), on_process_id,
                            self);
  else
    hw_dbus_connection_ask (self->call->door->connection, "ListNames", NULL, on_names, self);
  return G_SOURCE_REMOVE;
}

static gboolean
parse (Search *self, const char *text, GError **error)
{
  g_autofree char *quoted = hw_text_quote (text, -1);

  if (g_dbus_is_unique_name (text))
    choose (self, text);
  else if (!g_ascii_string_to_unsigned (text, 10, 1, G_MAXINT32, &self->pid, NULL))
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "the listener is %s; expected a unique name such as :1.42, or a process id",
                      quoted);
  return TRUE;
}

void
hw_dbus_listener_find (HwDBusCall *call,
                       const char *text,
                       HwDBusListenerFound found,
                       gpointer user_data)
{
  Search *self = g_new (Search, 1);
  GError *error = NULL;

  *self = (Search){
    .call = call,
    .found = found,
    .user_data = user_data,
    .deadline_us = g_get_monotonic_time () + CONNECT_SECONDS * G_TIME_SPAN_SECOND,
    .seen = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
    .candidates = g_ptr_array_new (),
  };
  if (hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_SEARCH, 0, NULL, &error) &&
      parse (self, text, &error))
    {
      step (self);
      return;
    }
  hw_dbus_call_fail (call, error);
  search_free (self);
}
