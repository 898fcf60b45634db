/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Named presences, which let separate requests publish transient values. A client keeps its
 * presence alive by long polling. Unlike a request with an endless body, that passes through
 * proxies that buffer, and reveals a client that has vanished without closing its connection. */
#include "config.h"

#include "http/presences.h"

#include "base/error.h"
#include "http/conditions.h"

#include <string.h>

#define NAME_MAX_BYTES  128
#define NAME_CHARACTERS G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "._~-"

#define WAIT_US_DEFAULT ((gint64) 20 * G_USEC_PER_SEC)
/* The time that a client has from a response to its next poll, before its presence ends. */
#define GRACE_US ((gint64) 5 * G_USEC_PER_SEC)

/* One named presence, in the table of its account. */
typedef struct
{
  HwHttpContext *context; /* borrowed: owns self */
  guint32 account;
  char *name;             /* owned */
  HwPresence *presence;   /* owned */
  HwHttpRequest *request; /* borrowed, nullable: the poll that is waiting */
  HwTask task;            /* answers that poll, or ends the presence if there is none */
} Entry;

static void
entry_free (gpointer data)
{
  Entry *self = data;

  hw_tasks_cancel (&self->context->engine->tasks, &self->task);
  hw_presence_end (self->presence);
  g_free (self->name);
  g_free (self);
}

/* Returns: (transfer none) (nullable): name → Entry. */
static GHashTable *
get_entries (const HwHttpContext *context, guint32 account)
{
  return g_hash_table_lookup (context->presences, GUINT_TO_POINTER (account));
}

/* Ends the presence and frees @self. The table of an account is removed with its last entry. */
static void
end_entry (Entry *self)
{
  GHashTable *entries = get_entries (self->context, self->account);

  if (g_hash_table_size (entries) == 1)
    g_hash_table_remove (self->context->presences, GUINT_TO_POINTER (self->account));
  else
    g_hash_table_remove (entries, self->name);
}

static Entry *
add_entry (HwHttpRequest *request, const char *name, GError **error)
{
  HwHttpContext *context = request->context;
  guint32 account = hw_caller_get_account (&request->caller);
  GHashTable *entries = get_entries (context, account);
  guint max = context->settings.max_connections;
  Entry *self;

  if (entries != NULL && g_hash_table_size (entries) >= max)
    {
      hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, max,
                               "one user or token may have at most %u presences (the setting "
                               "http-max-connections)",
                               max);
      hw_error_get_details (*error)->is_capacity = TRUE;
      return NULL;
    }
  if (entries == NULL)
    {
      entries = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, entry_free);
      g_hash_table_insert (context->presences, GUINT_TO_POINTER (account), entries);
    }
  self = g_new (Entry, 1);
  *self = (Entry){ .context = context,
                   .account = account,
                   .name = g_strdup (name),
                   .presence = hw_presence_new (&request->caller) };
  g_hash_table_insert (entries, self->name, self);
  return self;
}

/* --- Polling -------------------------------------------------------------------------------- */

static void on_due (gpointer owner, HwInstant now);

static void
set_due (Entry *self, gint64 delay_us)
{
  hw_tasks_add (&self->context->engine->tasks, &self->task, g_get_monotonic_time () + delay_us,
                on_due, self);
}

/* Answers the poll, which must be waiting, and keeps the presence. `request` is cleared first, so
 * that on_poll_ended() does nothing when the data of the request is dropped. */
static void
answer_poll (Entry *self)
{
  HwHttpRequest *request = g_steal_pointer (&self->request);

  hw_http_request_set_data (request, NULL, NULL);
  set_due (self, GRACE_US);
  hw_http_request_answer (request, 204, NULL);
}

static void
on_due (gpointer owner, HwInstant now)
{
  Entry *self = owner;

  if (self->request != NULL)
    answer_poll (self);
  else
    end_entry (self);
}

/* Ends the presence when its poll ends other than through answer_poll(), which means that the
 * client is gone or its token is no longer valid. */
static void
on_poll_ended (gpointer data)
{
  Entry *self = data;

  if (self->request != NULL)
    end_entry (self);
}

/* Answers 503. If the poll was waiting, dropping its data ends the presence in on_poll_ended(). */
static void
refuse_poll (HwHttpRequest *request)
{
  hw_http_request_set_data (request, NULL, NULL);
  hw_http_request_answer_text (request, 503, "unavailable", "the presence has ended");
}

/* Returns: (nullable): the caller's presence @name. If the token that created the presence is no
 * longer valid, this ends it and returns NULL. That case arises because a renewed token has the
 * same account as the old one, whose transient values are gone. */
static Entry *
find_entry_or_end_stale (HwHttpRequest *request, const char *name)
{
  GHashTable *entries = get_entries (request->context, hw_caller_get_account (&request->caller));
  Entry *self = entries != NULL ? g_hash_table_lookup (entries, name) : NULL;
  const HwStanding *standing = self != NULL ? self->presence->caller.standing : NULL;

  if (standing == NULL || standing->validity == HW_VALID)
    return self;
  if (self->request != NULL)
    refuse_poll (self->request);
  else
    end_entry (self);
  return NULL;
}

static gboolean
check_name (const char *name, GError **error)
{
  gsize length = strlen (name);

  if (length > 0 && length <= NAME_MAX_BYTES && strspn (name, NAME_CHARACTERS) == length)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "invalid name of a presence: expected 1 to %d characters from A-Z a-z 0-9 . _ ~ -",
               NAME_MAX_BYTES);
  return FALSE;
}

static gboolean
serve_poll (HwHttpRequest *request, GError **error)
{
  g_autofree char *name = hw_http_request_dup_segment (request, 1);
  gint64 wait_us = WAIT_US_DEFAULT;
  Entry *self;

  if (!check_name (name, error) || !hw_http_query_get_wait (request->query, &wait_us, error))
    return FALSE;
  self = find_entry_or_end_stale (request, name);
  if (!hw_http_condition_check_target (request, self != NULL))
    return TRUE;
  if (self == NULL)
    {
      self = add_entry (request, name, error);
      if (self == NULL)
        return FALSE;
      set_due (self, GRACE_US);
      hw_http_request_answer (request, 201, NULL);
      return TRUE;
    }
  /* A second poll means that the client has given up the first, even though the connection of the
   * first may take long to close. */
  if (self->request != NULL)
    answer_poll (self);
  self->request = request;
  hw_http_request_set_data (request, self, on_poll_ended);
  set_due (self, wait_us);
  return TRUE;
}

static void
on_body (HwHttpRequest *request)
{
  g_autoptr (GError) error = NULL;

  if (!serve_poll (request, &error))
    hw_http_request_answer_error (request, error);
}

void
hw_http_presences_handle (HwHttpRequest *request)
{
  static const HwHttpRequestClass klass = { .body = on_body,
                                            .stop = refuse_poll,
                                            .hang_up = refuse_poll };

  if (hw_http_request_is_method (request, "PUT"))
    hw_http_request_collect (request, 0, &klass);
  else
    hw_http_request_answer_method (request, "PUT");
}

/* --- Publishing ----------------------------------------------------------------------------- */

gboolean
hw_http_presences_apply (HwHttpRequest *request, HwBatch *batch, GError **error)
{
  const char *name;
  Entry *self;

  if (!hw_batch_has_transient (batch))
    return TRUE;
  if (!hw_http_query_get_text (request->query, "presence", &name, error))
    return FALSE;
  if (name == NULL)
    return TRUE;
  if (!check_name (name, error))
    return FALSE;
  self = find_entry_or_end_stale (request, name);
  if (self == NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                   "the presence \"%s\" does not exist, or has ended; create it with "
                   "PUT /presences/NAME, and try again",
                   name);
      return FALSE;
    }
  batch->presence = hw_presence_ref (self->presence);
  return TRUE;
}
