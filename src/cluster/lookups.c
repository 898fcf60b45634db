/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/lookups.h"

#include "base/clock.h"

#include <unistd.h>

#define NAMES_MAX   1024
#define WAITERS_MAX 1024
#define WAIT_US     (2 * G_USEC_PER_SEC)

typedef struct
{
  HwLookups *lookups; /* borrowed, owns self */
  char *name;         /* owned */
  guint n_lists;      /* when it began */
  GDestroyNotify done;
  gpointer user_data; /* owned by `done` */
  HwTask task;
  HwClaim claim;
  GList link;
} Waiter;

void
hw_lookups_init (HwLookups *self)
{
  self->names = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  self->ledger = hw_ledger_new ();
}

void
hw_lookups_clear (HwLookups *self)
{
  g_hash_table_unref (self->names);
  hw_ledger_unref (self->ledger);
}

/* --- Requests that wait ----------------------------------------------------------------------- */

static void
finish (gpointer data, HwInstant now)
{
  g_autofree Waiter *waiter = data;

  hw_tasks_cancel (&waiter->lookups->engine->tasks, &waiter->task);
  g_queue_unlink (&waiter->lookups->waiters, &waiter->link);
  hw_claim_clear (&waiter->claim);
  g_free (waiter->name);
  waiter->done (waiter->user_data);
}

static void
finish_at (Waiter *waiter, gint64 at_us)
{
  hw_tasks_add (&waiter->lookups->engine->tasks, &waiter->task, at_us, finish, waiter);
}

gboolean
hw_lookups_wait (HwLookups *self, const char *name, const HwLookupWait *wait)
{
  guint32 account = hw_caller_get_account (wait->caller);
  HwShare share = { .what = "lookups", .setting = "storage", .max = WAITERS_MAX };
  Waiter *waiter;

  hw_claim_foresee (&(HwClaim){ 0 }, self->ledger, account, 1, &share);
  if (!hw_share_check (&share, wait->caller->may_all, HW_ERROR_QUOTA_EXCEEDED, NULL))
    return FALSE;
  waiter = g_new (Waiter, 1);
  *waiter = (Waiter){ self,       g_strdup (name), self->n_lists,
                      wait->done, wait->user_data, .link.data = waiter };
  hw_claim_set (&waiter->claim, self->ledger, account, 1);
  g_queue_push_tail_link (&self->waiters, &waiter->link);
  finish_at (waiter, g_get_monotonic_time () + WAIT_US);
  return TRUE;
}

void
hw_lookups_release (HwLookups *self, const char *name)
{
  for (GList *at = self->waiters.head; at != NULL; at = at->next)
    if (name == NULL || g_str_equal (((Waiter *) at->data)->name, name))
      finish_at (at->data, 0);
}

void
hw_lookups_stop (HwLookups *self)
{
  while (self->waiters.head != NULL)
    finish (self->waiters.head->data, hw_clock_now ());
  self->engine = NULL;
}

/* --- The list of buses ------------------------------------------------------------------------ */

void
hw_lookups_add (HwLookups *self, const char *name)
{
  if (g_hash_table_size (self->names) < NAMES_MAX)
    g_hash_table_insert (self->names, g_strdup (name), GUINT_TO_POINTER (self->n_lists));
}

gboolean
hw_lookups_is_pending (const HwLookups *self)
{
  return self->waiters.length > 0 || g_hash_table_size (self->names) > 0 ||
         hw_lookups_is_awaited (self, NULL);
}

gboolean
hw_lookups_is_awaited (const HwLookups *self, const char *name)
{
  const HwEngine *engine = self->engine;
  const HwBusEntry *entry;

  if (engine == NULL || engine->limits.bus.storage != HW_STORAGE_CLUSTER)
    return FALSE;
  /* The bus of the statistics is awaited for as long as it has readers. */
  if (name == NULL)
    return engine->n_awaited > (engine->stats != NULL ? 1 : 0);
  entry = g_hash_table_lookup (engine->entries, name);
  return entry != NULL && entry->state == HW_BUS_ENTRY_AWAITED;
}

void
hw_lookups_begin_list (HwLookups *self)
{
  self->n_lists++;
}

static void
on_joined (HwBus *bus, const GError *error, gpointer user_data)
{
  if (error != NULL)
    g_debug ("cannot join a bus that a client has asked for: %s", error->message);
}

static void
join (HwLookups *self, const char *name, GHashTable *members)
{
  const HwCaller owner = { getuid (), self->engine->principals->system, .may_all = TRUE };

  if (!g_hash_table_contains (members, name))
    hw_engine_ensure (self->engine, &owner, name, hw_clock_now (), on_joined, NULL);
}

static gboolean
is_decided (gpointer name, gpointer n_lists, gpointer self)
{
  return GPOINTER_TO_UINT (n_lists) != ((HwLookups *) self)->n_lists;
}

void
hw_lookups_take_list (HwLookups *self, const PGresult *result, GHashTable *members)
{
  for (GList *at = self->waiters.head; at != NULL; at = at->next)
    {
      const Waiter *waiter = at->data;

      /* These do not count against NAMES_MAX, which any caller can use up. */
      if (!g_hash_table_contains (self->names, waiter->name))
        g_hash_table_insert (self->names, g_strdup (waiter->name),
                             GUINT_TO_POINTER (self->n_lists - 1));
    }
  for (HwAnswer at = { result, "bus" }; hw_answer_next (&at);)
    if (g_hash_table_contains (self->names, at.text) || hw_lookups_is_awaited (self, at.text))
      join (self, at.text, members);
  g_hash_table_foreach_remove (self->names, is_decided, self);
  for (GList *at = self->waiters.head; at != NULL; at = at->next)
    {
      Waiter *waiter = at->data;

      if (waiter->n_lists != self->n_lists && !g_hash_table_contains (members, waiter->name))
        finish_at (waiter, 0);
    }
}
