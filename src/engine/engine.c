/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/engine.h"

#include "base/error.h"
#include "engine/event/topic.h"
#include "engine/handlers/pending.h"
#include "engine/handlers/dispatcher.h"
#include "engine/log/log.h"

#include <string.h>

/* Publishes and new buses wait so long for ids (decision 4). */
#define IDS_WAIT_US (5 * G_USEC_PER_SEC)

/* A publisher asks again after this time whether too much waits for handlers of phase `pre`. */
#define HANDLERS_WAIT_US 5000

/* Idle keys of the rate limiter that one tick looks at. */
#define RECLAIM_PER_TICK 4096

/* A call of hw_engine_create() or hw_engine_ensure(). */
typedef struct
{
  HwBusReady ready;
  gpointer user_data;
  guint32 uid;
  HwBusOptions options;
  gboolean may_make;
  gboolean must_be_new; /* hw_engine_create() */
  gboolean may_all;
} Waiter;

typedef enum
{
  ENTRY_AWAITED, /* has readers only: nobody has made the bus yet */
  ENTRY_OPENING, /* hidden until its first ids are reserved */
  ENTRY_OPEN,
  ENTRY_DRAINING,
} EntryState;

typedef struct
{
  HwEngine *engine; /* borrowed: owns the entry */
  HwBus *bus;       /* owned */
  EntryState state;
  gint64 since_us; /* of the state */
  GArray *waiters; /* Waiter: until the bus is open, or an old one of its name has drained */
  HwTally tally;
  gboolean has_work;
} Entry;

G_DEFINE_FINAL_TYPE (HwEngine, hw_engine, G_TYPE_OBJECT)

enum
{
  SIGNAL_BUS_ADDED,
  SIGNAL_BUS_REMOVED,
  SIGNAL_WORK_PENDING,
  SIGNAL_COLLECT_METRICS,
  SIGNAL_SECURITY_REPORT,
  N_SIGNALS
};

static guint signals[N_SIGNALS];

/* --- Rights --------------------------------------------------------------------------------- */

void
hw_engine_set_rules (HwEngine *self, HwDecide decide, gconstpointer rules)
{
  self->rights = (HwRights){ decide, rules, self->rights.generation + 1 };
}

/* Returns: HW_UID_NOBODY if no user has made the bus, or if there is none. */
static guint32
get_maker (HwEngine *self, const char *bus)
{
  const Entry *entry = g_hash_table_lookup (self->entries, bus);

  return entry != NULL ? entry->bus->log->creator : HW_UID_NOBODY;
}

void
hw_engine_review_rights (HwEngine *self, HwInstant now)
{
  hw_holders_review (self->holders, &self->rights, now);
}

gboolean
hw_engine_is_creator (HwEngine *self, guint32 uid)
{
  GHashTableIter iter;
  gpointer entry;

  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &entry))
    if (((Entry *) entry)->bus->log->creator == uid)
      return TRUE;
  return FALSE;
}

gboolean
hw_engine_may_use (HwEngine *self, const HwCaller *caller, const char *bus)
{
  return caller->may_all ||
         hw_rights_check (&self->rights, caller, HW_RIGHT_USE, bus, get_maker (self, bus), NULL);
}

/* Counts and reports @refusal, (transfer full) (nullable). Returns: TRUE if there is none. */
static gboolean
pass (HwEngine *self,
      const HwCaller *caller,
      const char *bus,
      HwVerb verb,
      GError *refusal,
      HwInstant now,
      GError **error)
{
  /* Looking at the numbers must not change them. */
  if (refusal != NULL || strcmp (bus, HW_RESERVED_BUS) != 0)
    hw_metrics_add (self->metrics, hw_metric_decisions (verb, refusal == NULL), 1);
  if (refusal == NULL)
    return TRUE;
  hw_security_monitor_add (self->security, HW_SECURITY_NOT_AUTHORIZED, caller->uid,
                           caller->principal != NULL ? caller->principal->name : NULL, bus, now);
  g_propagate_error (error, refusal);
  return FALSE;
}

gboolean
hw_engine_check_right (HwEngine *self,
                       const HwCaller *caller,
                       const char *bus,
                       HwRight right,
                       HwInstant now,
                       GError **error)
{
  GError *refusal = NULL;

  if (!caller->may_all)
    hw_rights_check (&self->rights, caller, right, bus, get_maker (self, bus), &refusal);
  if (refusal == NULL || right != HW_RIGHT_SEED)
    return pass (self, caller, bus, hw_right_get_verb (right), refusal, now, error);
  /* This one is a publish that fails. */
  hw_security_monitor_add_refusal (self->security, caller, bus, refusal, now);
  g_propagate_error (error, refusal);
  return FALSE;
}

gboolean
hw_engine_check_topic (HwEngine *self,
                       const HwCaller *caller,
                       HwVerb verb,
                       const char *bus,
                       const char *topic,
                       GError **error)
{
  return caller->may_all || hw_rights_check_topic (&self->rights, caller, verb, bus,
                                                   get_maker (self, bus), topic, error);
}

static gboolean
check_batch (
  HwEngine *self, const HwCaller *caller, const char *bus, const HwBatch *batch, GError **error)
{
  if (caller->may_all)
    return TRUE;
  if (batch->is_seed &&
      !hw_rights_check (&self->rights, caller, HW_RIGHT_SEED, bus, get_maker (self, bus), error))
    return FALSE;
  for (guint i = 0; i < batch->events->len; i++)
    if (!hw_engine_check_topic (self, caller, HW_VERB_PUBLISH, bus,
                                hw_event_get_topic (g_ptr_array_index (batch->events, i)), error))
      return FALSE;
  return TRUE;
}

/* Programs of different machines may have the same name. Returns: (transfer full). */
static HwPrincipal *
qualify (HwEngine *self, const char *bus, HwPrincipal *own)
{
  const Entry *entry = g_hash_table_lookup (self->entries, bus);
  char name[HW_PRINCIPAL_MAX + 1];
  gsize length;

  if (entry == NULL || !entry->bus->log->is_shared || own == self->principals->system)
    return hw_principal_ref (own);
  length = strnlen (own->name, HW_PRINCIPAL_MAX - strlen (self->limits.node) - 1);
  memcpy (name, own->name, length);
  name[length] = '@';
  strcpy (name + length + 1, self->limits.node);
  return hw_principal_table_intern (self->principals, name, NULL);
}

HwPrincipal *
hw_engine_choose_principal (HwEngine *self,
                            const HwCaller *caller,
                            const char *bus,
                            gboolean is_named,
                            const char *name,
                            GError **error)
{
  HwPrincipal *system = self->principals->system;
  HwPrincipal *own = caller->principal != NULL ? caller->principal : system;
  g_autoptr (HwPrincipal) principal = NULL;

  if (!is_named || g_strcmp0 (name, own->name) == 0)
    return *self->limits.node != '\0' ? qualify (self, bus, own) : hw_principal_ref (own);

  if (name == NULL || *name == '\0')
    principal = hw_principal_ref (system);
  else if (hw_principal_check_named (name, error))
    principal = hw_principal_table_intern (self->principals, name, error);
  if (principal == NULL || caller->may_all ||
      hw_rights_check (&self->rights, caller, HW_RIGHT_NAME, bus, get_maker (self, bus), error))
    return g_steal_pointer (&principal);

  g_prefix_error (error, "principal \"%s\": ", principal->name);
  return NULL;
}

/* Bounds a reader by what he may read. @patterns: what he asks for. @narrowed: (out) (transfer
 * none) (nullable): the patterns to read instead, because he asks for everything. */
static gboolean
narrow (HwEngine *self,
        const HwCaller *caller,
        HwBus *bus,
        const char *const *patterns,
        const char *const **narrowed,
        GError **error)
{
  const char *name = bus->log->name;
  guint32 maker = bus->log->creator;
  const HwReach *reach = hw_rights_ask (&self->rights, caller, HW_VERB_SUBSCRIBE, name, maker);

  *narrowed = NULL;
  if (reach->is_all)
    return TRUE;
  if (!hw_rights_check (&self->rights, caller, HW_RIGHT_SUBSCRIBE, name, maker, error))
    return FALSE;
  for (guint i = 0; patterns != NULL && patterns[i] != NULL; i++)
    if (!hw_rights_check_topic (&self->rights, caller, HW_VERB_SUBSCRIBE, name, maker, patterns[i],
                                error))
      return FALSE;
  if (patterns == NULL || patterns[0] == NULL)
    *narrowed = (const char *const *) reach->patterns;
  return TRUE;
}

/* --- Shares ---------------------------------------------------------------------------------- */

/* Options may lower the settings. A caller who raises them takes memory from everybody. */
static gboolean
may_raise (HwEngine *self, const HwCaller *caller)
{
  return hw_rights_ask (&self->rights, caller, HW_VERB_MANAGE, "*", HW_UID_NOBODY)->is_all;
}

static gboolean
check_reader_share (HwEngine *self,
                    const HwCaller *caller,
                    HwBus *bus,
                    const HwSubscribeOptions *options,
                    GError **error)
{
  HwShare share = { "subscribers of this bus", "max-subscribers", bus->log->options.max_subscribers,
                    bus->n_subscribers + 1 };
  guint64 budget = MAX (self->limits.route_budget_bytes, self->limits.event_max_bytes);

  if (caller->may_all || options->is_fetch)
    return TRUE;
  if (options->mode == HW_MODE_ROUTED && options->route.budget_bytes > budget &&
      !may_raise (self, caller))
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, (gint64) budget,
                               "budget-bytes is above route-budget-bytes, %" G_GUINT64_FORMAT
                               ", which takes the right to manage all buses",
                               budget);
      return FALSE;
    }
  if (share.all > share.max / 2)
    share.own = hw_holders_count (bus->subscriptions, caller) + 1;
  return hw_share_check (&share, FALSE, HW_ERROR_SUBSCRIBER_LIMIT, error);
}

static gboolean
check_handler_share (HwEngine *self, const HwCaller *caller, HwBus *bus, GError **error)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (self->dispatcher, bus);
  HwShare share = { "handlers", "those of a bus", HW_HANDLERS_PER_BUS_MAX };

  if (caller->may_all || handlers == NULL)
    return TRUE;
  share.all = handlers->len + 1;
  share.own = hw_holders_count (handlers, caller) + 1;
  return hw_share_check (&share, FALSE, HW_ERROR_QUOTA_EXCEEDED, error);
}

/* A batch that only removes values always passes. */
static gboolean
check_values (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBatch *batch, GError **error)
{
  for (guint i = 0; i < batch->events->len; i++)
    if (hw_event_is_retained (batch->events->pdata[i]) &&
        !hw_value_is_removal (batch->events->pdata[i]))
      return hw_memory_check_values (&self->memory, caller, bus->log, error);
  return TRUE;
}

gboolean
hw_engine_claim_sockets (
  HwEngine *self, const HwCaller *caller, HwClaim *claim, guint n, GError **error)
{
  HwShare share = { "sockets", "the open files that LimitNOFILE leaves to clients",
                    self->limits.max_sockets };
  guint32 account = hw_caller_get_account (caller);

  hw_claim_foresee (claim, self->sockets, account, n, &share);
  if (!hw_share_check (&share, caller->may_all, HW_ERROR_QUOTA_EXCEEDED, error))
    return FALSE;
  hw_claim_set (claim, self->sockets, account, n);
  return TRUE;
}

static void
shed_memory (HwEngine *self, HwInstant now)
{
  g_autoptr (GPtrArray) buses = g_ptr_array_new ();
  GHashTableIter iter;
  gpointer entry;

  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &entry))
    if (((Entry *) entry)->state != ENTRY_AWAITED)
      g_ptr_array_add (buses, ((Entry *) entry)->bus);
  hw_memory_shed (&self->memory, buses, now);
}

static void
spend_memory (HwEngine *self, gsize bytes, HwInstant now)
{
  self->memory.credit -= (gint64) bytes;
  if (G_UNLIKELY (self->memory.credit < 0))
    shed_memory (self, now);
}

/* --- Publishing ----------------------------------------------------------------------------- */

static void
count_limit (HwEngine *self, HwBus *bus, const HwBatch *batch)
{
  Entry *entry = bus->hooks.data;

  if (self->stats != NULL && entry != NULL)
    hw_tally_add_limit (&entry->tally, hw_batch_get_principal (batch));
}

void
hw_engine_publish (
  HwEngine *self, const HwCaller *caller, HwBus *bus, HwBatch *batch, HwInstant now)
{
  g_autoptr (GError) error = NULL;

  if (!check_batch (self, caller, bus->log->name, batch, &error) ||
      (batch->has_values && !check_values (self, caller, bus, batch, &error)))
    {
      hw_security_monitor_add_refusal (self->security, caller, bus->log->name, error, now);
      hw_batch_finish (batch, error);
      return;
    }
  hw_metrics_add (self->metrics, hw_metric_decisions (HW_VERB_PUBLISH, TRUE), 1);
  /* A closed bus answers by itself, and charges nothing. */
  if (bus->is_closing)
    {
      hw_bus_publish (bus, batch, now);
      return;
    }
  if (!hw_rate_limiter_charge (self->limiter, &self->limits, bus, caller->uid,
                               hw_rate_limiter_collect (self->limiter, batch), now, &error))
    {
      count_limit (self, bus, batch);
      hw_security_monitor_add_refusal (self->security, caller, bus->log->name, error, now);
      hw_batch_finish (batch, error);
      return;
    }
  bus->last_used_us = now.monotonic_us;
  if (batch->key != NULL &&
      !hw_keys_claim (bus->log->keys, batch, self->limits.key_seconds, now, &error))
    {
      if (error == NULL)
        return;
      hw_security_monitor_add_refusal (self->security, caller, bus->log->name, error, now);
      hw_batch_finish (batch, error);
      return;
    }
  if (!hw_pending_submit (self->dispatcher, caller, bus, batch, now))
    hw_bus_publish (bus, batch, now);
}

gint64
hw_engine_get_wait_us (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBatch *batch, HwInstant now)
{
  gint64 wait_us;

  if (bus->is_closing)
    return 0;
  wait_us = hw_rate_limiter_wait_us (self->limiter, &self->limits, bus, caller->uid,
                                     hw_rate_limiter_collect (self->limiter, batch), now);
  if (wait_us > 0)
    count_limit (self, bus, batch);
  if (wait_us == 0 && !hw_pending_has_room (self->dispatcher, caller, bus, batch))
    wait_us = HANDLERS_WAIT_US;
  return wait_us;
}

gboolean
hw_engine_has_pre (HwEngine *self, HwBus *bus)
{
  return hw_pending_may_wait (self->dispatcher, bus);
}

static gboolean
fits (guint64 amount, guint64 rate)
{
  return rate == 0 || amount <= rate;
}

gboolean
hw_engine_fits_rates (HwEngine *self, guint64 bytes, guint events)
{
  return fits (bytes, self->limits.principal_bytes_per_second) &&
         fits (bytes, self->limits.uid_bytes_per_second) &&
         fits (events, self->limits.principal_events_per_second) &&
         fits (events, self->limits.uid_events_per_second);
}

/* --- Reading and handling ------------------------------------------------------------------- */

static gboolean
check_open (HwBus *bus, GError **error)
{
  if (!bus->is_closing)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", bus->log->name);
  return FALSE;
}

HwSubscription *
hw_engine_subscribe (HwEngine *self,
                     const HwCaller *caller,
                     HwBus *bus,
                     const HwSubscribeOptions *options,
                     HwInstant now,
                     GError **error)
{
  HwSubscribeOptions owned = *options;
  HwSubscription *subscription;
  g_autoptr (HwFilter) filter = NULL;
  const char *const *narrowed;
  GError *refusal = NULL;

  if (narrow (self, caller, bus, options->filter != NULL ? options->filter->patterns : NULL,
              &narrowed, &refusal) &&
      narrowed != NULL)
    owned.filter = filter = hw_filter_new_within (options->filter, narrowed);
  /* A snapshot may hold the events of any topic. */
  if (refusal == NULL && options->wants_snapshot && !caller->may_all)
    hw_rights_check (&self->rights, caller, HW_RIGHT_READ_ALL, bus->log->name, bus->log->creator,
                     &refusal);
  if (!pass (self, caller, bus->log->name, HW_VERB_SUBSCRIBE, refusal, now, error) ||
      !check_reader_share (self, caller, bus, options, error))
    return NULL;
  /* The history of a closed bus stays readable. */
  if (!options->is_fetch && !check_open (bus, error))
    return NULL;
  owned.uid = caller->uid;
  owned.program = caller->principal;
  subscription = hw_bus_subscribe (bus, &owned, now, error);
  if (subscription != NULL)
    hw_holders_add (self->holders, subscription, caller);
  return subscription;
}

HwHandler *
hw_engine_register (HwEngine *self,
                    const HwCaller *caller,
                    HwBus *bus,
                    const HwHandlerOptions *options,
                    const HwHandlerTransport *transport,
                    gpointer user_data,
                    HwInstant now,
                    GError **error)
{
  HwHandlerOptions owned = *options;
  g_autoptr (HwFilter) filter = NULL;
  const char *const *narrowed;
  GError *refusal = NULL;
  HwHandler *handler;

  if (options->phase == HW_PHASE_PRE)
    {
      if (!hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_DECIDE, now, error))
        return NULL;
    }
  else if (narrow (self, caller, bus, options->patterns, &narrowed, &refusal) && narrowed != NULL)
    owned.filter = filter = hw_filter_new_within (NULL, narrowed);
  if (!pass (self, caller, bus->log->name, HW_VERB_SUBSCRIBE, refusal, now, error) ||
      !check_handler_share (self, caller, bus, error))
    return NULL;
  owned.uid = caller->uid;
  owned.program = caller->principal;
  handler = hw_handler_new (self->dispatcher, bus, &owned, transport, user_data, now, error);
  if (handler == NULL)
    return NULL;
  bus->last_used_us = now.monotonic_us;
  hw_holders_add (self->holders, handler, caller);
  return handler;
}

/* --- Hooks of a bus ------------------------------------------------------------------------- */

static void
set_state (Entry *entry, EntryState state)
{
  entry->engine->n_awaited -= entry->state == ENTRY_AWAITED ? 1 : 0;
  entry->engine->n_awaited += state == ENTRY_AWAITED ? 1 : 0;
  entry->state = state;
  entry->since_us = entry->engine->now_us;
}

static void
on_bus_work (HwBus *bus, gpointer data)
{
  Entry *entry = data;

  if (entry->has_work)
    return;
  entry->has_work = TRUE;
  g_queue_push_tail (&entry->engine->work, g_object_ref (bus));
  if (entry->engine->work.length == 1)
    g_signal_emit (entry->engine, signals[SIGNAL_WORK_PENDING], 0);
}

static void
on_bus_closed (HwBus *bus, gpointer data)
{
  Entry *entry = data;
  HwEngine *self = entry->engine;

  set_state (entry, ENTRY_DRAINING);
  if (self->store != NULL && !self->is_shut_down)
    hw_store_forget (self->store, bus->log);
  hw_dispatcher_close_bus (self->dispatcher, bus, (HwInstant){ .monotonic_us = self->now_us });
  /* hw_engine_run() removes a bus without readers, and frees its name. */
  on_bus_work (bus, entry);
}

static void
on_reader_left (HwBus *bus, HwSubscription *subscription, gpointer data)
{
  Entry *entry = data;

  hw_tally_add_departure (&entry->tally, subscription);
  /* hw_engine_run() removes the entry. */
  if (entry->state == ENTRY_AWAITED && bus->subscriptions->len == 0)
    on_bus_work (bus, entry);
}

static void
on_bus_published (HwBus *bus, HwEvent *event, HwInstant now, gpointer data)
{
  Entry *entry = data;

  if (entry->engine->stats != NULL)
    hw_tally_add_event (&entry->tally, event);
  spend_memory (entry->engine, hw_event_get_size (event), now);
  hw_dispatcher_offer (entry->engine->dispatcher, bus, event, now);
}

static guint
on_next_number (gpointer data)
{
  return ++((Entry *) data)->engine->last_number;
}

/* Adds @bus, (transfer full), which nobody has made yet. */
static Entry *
add_entry (HwEngine *self, HwBus *bus)
{
  Entry *entry = g_new0 (Entry, 1);

  bus->hooks = (HwBusHooks){
    .work = on_bus_work,
    .closed = on_bus_closed,
    .left = on_reader_left,
    .next_number = on_next_number,
    .published = on_bus_published,
    .data = entry,
  };

  entry->engine = self;
  entry->bus = bus;
  set_state (entry, ENTRY_AWAITED);
  self->n_awaited++;
  entry->waiters = g_array_new (FALSE, FALSE, sizeof (Waiter));
  g_rc_box_release (bus->log->pieces);
  bus->log->pieces = g_rc_box_acquire (self->pieces);
  bus->limits = &self->limits;
  bus->metrics = hw_metrics_ref (self->metrics);
  bus->security = hw_security_monitor_ref (self->security);
  g_hash_table_insert (self->entries, (gpointer) bus->log->name, entry);
  return entry;
}

/* --- Buses ---------------------------------------------------------------------------------- */

static gboolean
is_reserved (const char *name)
{
  return strcmp (name, HW_RESERVED_BUS) == 0;
}

static gboolean
check_not_reserved (const char *name, GError **error)
{
  if (!is_reserved (name))
    return TRUE;
  g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_NAME,
                       "bus name \"" HW_RESERVED_BUS "\" is reserved for the reports of headwayd, "
                       "which can only be subscribed to");
  return FALSE;
}

/* Precondition: @name has passed its check. */
static HwBus *
lookup (HwEngine *self, const char *name, GError **error)
{
  Entry *entry = g_hash_table_lookup (self->entries, name);

  if (entry == NULL || entry->state < ENTRY_OPEN)
    {
      if (check_not_reserved (name, error))
        g_set_error (error, HW_ERROR, HW_ERROR_NO_SUCH_BUS, "there is no bus \"%s\"", name);
      return NULL;
    }
  if (entry->state == ENTRY_DRAINING || entry->bus->is_closing)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", name);
      return NULL;
    }
  return entry->bus;
}

HwBus *
hw_engine_lookup (HwEngine *self, const HwCaller *caller, const char *name, GError **error)
{
  HwInstant now = { .monotonic_us = self->now_us };

  if (!hw_bus_name_check (name, strlen (name), error) ||
      (caller != NULL && !hw_engine_check_right (self, caller, name, HW_RIGHT_USE, now, error)))
    return NULL;
  return lookup (self, name, error);
}

/* The bus `headway` stays awaited for all its life, so that it goes with its last reader. */
static void
start_stats (HwEngine *self, HwBus *bus, HwInstant now)
{
  HwLimits defaults;

  /* Ring and values hold a whole round, however small the settings make those of other buses. */
  hw_limits_init (&defaults);
  bus->log->options = defaults.bus;
  bus->log->options.ring_size = MIN (2 * self->limits.max_buses + 1, HW_RING_SIZE_MAX);
  bus->limits = NULL;
  /* Looking at the numbers must not change them. */
  g_clear_pointer (&bus->metrics, hw_metrics_unref);
  self->stats = hw_stats_new (bus, self->dispatcher, now);
}

static void
stop_stats (HwEngine *self)
{
  g_autoptr (GList) entries = g_hash_table_get_values (self->entries);

  g_clear_pointer (&self->stats, hw_stats_free);
  for (GList *at = entries; at != NULL; at = at->next)
    hw_tally_forget_publishers (&((Entry *) at->data)->tally);
}

static void
remove_if_unread (HwEngine *self, Entry *entry)
{
  if (entry->bus->subscriptions->len > 0)
    return;
  if (is_reserved (entry->bus->log->name))
    stop_stats (self);
  g_hash_table_remove (self->entries, entry->bus->log->name);
}

static void
answer (const Waiter *waiter, HwBus *bus, const GError *error)
{
  if (waiter->ready != NULL)
    waiter->ready (error == NULL ? bus : NULL, error, waiter->user_data);
}

/* Whether the bus of @entry counts for the account of @creator. */
static gboolean
counts_for (const Entry *entry, guint32 creator)
{
  return entry->state != ENTRY_AWAITED &&
         ((entry->bus->log->creator ^ creator) & ~HW_CREATOR_WITHOUT_RIGHTS) == 0;
}

/* Each durable bus keeps the room on the disk that it was promised, so new ones have a bound.
 * @bus: (nullable): is to get @options. */
static gboolean
check_keep_bytes (HwEngine *self,
                  const HwBus *bus,
                  const HwBusOptions *options,
                  guint32 creator,
                  gboolean may_all,
                  GError **error)
{
  HwShare share = { "bytes that durable buses keep",
                    "three quarters of the setting store-max-bytes",
                    self->limits.store_max_bytes / 4 * 3, options->keep_bytes,
                    options->keep_bytes };
  GHashTableIter iter;
  gpointer value;

  /* Another storage takes no room on this disk. */
  if (options->storage > HW_STORAGE_DURABLE)
    return hw_store_check (self->store, options, error);
  if (options->storage == HW_STORAGE_MEMORY)
    {
      if (options->keep_bytes == (bus != NULL ? &bus->log->options : &self->limits.bus)->keep_bytes)
        return TRUE;
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "option \"keep-bytes\" needs storage \"durable\"; a bus in memory has "
                           "\"ring-max-bytes\"");
      return FALSE;
    }
  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      const Entry *entry = value;
      const HwBusOptions *other = hw_bus_get_next_options (entry->bus);

      if (entry->state != ENTRY_AWAITED && entry->bus != bus &&
          other->storage == HW_STORAGE_DURABLE)
        {
          share.all += other->keep_bytes;
          share.own += counts_for (entry, creator) ? other->keep_bytes : 0;
        }
    }
  return hw_share_check (&share, may_all, HW_ERROR_QUOTA_EXCEEDED, error);
}

static gboolean
check_options (HwEngine *self, const HwCaller *caller, const HwBusOptions *options, GError **error)
{
  if (options == NULL || may_raise (self, caller))
    return TRUE;
  for (const HwBusOptionSpec *spec = hw_bus_option_specs (); spec->key != NULL; spec++)
    {
      guint64 value = hw_bus_options_get (options, spec);
      guint64 most = hw_bus_options_get (&self->limits.bus, spec);

      /* A sandboxed application needs no rule for its buses, so it would take the disk unasked. */
      if (spec->words != NULL)
        {
          if (value <= most || !hw_caller_is_sandboxed (caller))
            continue;
          g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                       "%s \"%s\" is not allowed to a sandboxed application without the right to "
                       "manage all buses",
                       spec->key, spec->words[value]);
          return FALSE;
        }
      /* 0 is no limit, where it is allowed. */
      if (most == 0 || (value != 0 && value <= most))
        continue;
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, (gint64) most,
                               "%s is %" G_GUINT64_FORMAT ", at most %" G_GUINT64_FORMAT
                               " is allowed without the right to manage all buses",
                               spec->key, value, most);
      return FALSE;
    }
  return TRUE;
}

/* Judges a name before anybody looks it up. */
static gboolean
check_opener (HwEngine *self,
              const HwCaller *caller,
              const char *name,
              HwRight right,
              HwInstant now,
              GError **error)
{
  return hw_bus_name_check (name, strlen (name), error) &&
         hw_engine_check_right (self, caller, name, right, now, error);
}

/* A new bus counts for its caller. A caller who may only publish gets no further right by it. */
static guint32
choose_maker (HwEngine *self, const HwCaller *caller, const char *name)
{
  gboolean may_manage =
    hw_rights_check (&self->rights, caller, HW_RIGHT_CREATE, name, HW_UID_NOBODY, NULL);

  return hw_caller_get_account (caller) | (may_manage ? 0 : HW_CREATOR_WITHOUT_RIGHTS);
}

/* A caller who may only read makes no bus (decision 5). */
static gboolean
may_make (HwEngine *self, const HwCaller *caller, const char *name)
{
  return self->limits.auto_create_buses &&
         (hw_rights_check (&self->rights, caller, HW_RIGHT_PUBLISH, name, HW_UID_NOBODY, NULL) ||
          hw_rights_check (&self->rights, caller, HW_RIGHT_CREATE, name, HW_UID_NOBODY, NULL));
}

static gboolean
check_running (HwEngine *self, GError **error)
{
  if (self->is_shut_down)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
      return FALSE;
    }
  return TRUE;
}

static guint
count_buses (HwEngine *self)
{
  return g_hash_table_size (self->entries) - self->n_awaited;
}

static gboolean
check_create (HwEngine *self, const char *name, const Waiter *waiter, GError **error)
{
  HwShare share = { "buses", "max-buses", self->limits.max_buses, count_buses (self) + 1, 1 };
  GHashTableIter iter;
  gpointer entry;

  if (!check_not_reserved (name, error) || !check_running (self, error) ||
      !check_keep_bytes (self, NULL, &waiter->options, waiter->uid, waiter->may_all, error))
    return FALSE;
  g_hash_table_iter_init (&iter, self->entries);
  while (!waiter->may_all && g_hash_table_iter_next (&iter, NULL, &entry))
    share.own += counts_for (entry, waiter->uid) ? 1 : 0;
  return hw_share_check (&share, waiter->may_all, HW_ERROR_QUOTA_EXCEEDED, error);
}

/* Adds a bus that nobody has made yet. Its epoch holds from now on, because readers have it. */
static Entry *
await (HwEngine *self, const char *name, HwInstant now)
{
  g_autofree char *epoch = g_uuid_string_random ();
  guint64 mark = self->store != NULL ? hw_store_get_mark (self->store, name) : 0;

  self->now_us = now.monotonic_us;
  return add_entry (self, hw_bus_new (name, epoch, mark, &self->limits.bus, self->principals));
}

HwBus *
hw_engine_await (
  HwEngine *self, const HwCaller *caller, const char *name, HwInstant now, GError **error)
{
  Entry *entry = g_hash_table_lookup (self->entries, name);

  if (!check_opener (self, caller, name, HW_RIGHT_SUBSCRIBE, now, error))
    return NULL;
  if (entry != NULL && entry->state >= ENTRY_OPEN)
    return lookup (self, name, error);
  if (entry == NULL)
    {
      if (!check_running (self, error))
        return NULL;
      entry = await (self, name, now);
      if (is_reserved (name))
        start_stats (self, entry->bus, now);
      /* hw_engine_run() removes it again if nobody subscribes. */
      on_bus_work (entry->bus, entry);
    }
  return entry->bus;
}

/* Returns: (transfer full): the calls that wait for @entry. */
static GArray *
take_waiters (Entry *entry)
{
  GArray *waiters = entry->waiters;

  entry->waiters = g_array_new (FALSE, FALSE, sizeof (Waiter));
  return waiters;
}

static void
on_bus_granted (Entry *entry)
{
  g_autoptr (GArray) waiters = take_waiters (entry);
  HwBus *bus = entry->bus;
  g_autoptr (GError) exists = g_error_new (HW_ERROR, HW_ERROR_BUS_EXISTS,
                                           "bus \"%s\" exists already", bus->log->name);

  set_state (entry, ENTRY_OPEN);
  g_signal_emit (entry->engine, signals[SIGNAL_BUS_ADDED], 0, bus);
  for (guint i = 0; i < waiters->len; i++)
    {
      Waiter *waiter = &g_array_index (waiters, Waiter, i);
      answer (waiter, bus, i > 0 && waiter->must_be_new ? exists : NULL);
    }
}

/* A new bus goes, unless it has readers: these wait on. */
static void
refuse_waiters (Entry *entry, HwError code, const char *reason)
{
  g_autoptr (GArray) waiters = take_waiters (entry);
  HwEngine *self = entry->engine;
  g_autoptr (GError) error = g_error_new (HW_ERROR, code, "bus \"%s\" cannot be created: %s",
                                          entry->bus->log->name, reason);

  if (entry->state == ENTRY_OPENING)
    {
      if (self->store != NULL)
        hw_store_forget (self->store, entry->bus->log);
      hw_log_set_unstored (entry->bus->log);
      set_state (entry, ENTRY_AWAITED);
      remove_if_unread (self, entry);
    }
  for (guint i = 0; i < waiters->len; i++)
    answer (&g_array_index (waiters, Waiter, i), NULL, error);
}

/* Makes a bus of an awaited one. */
static void
create (Entry *entry, HwInstant now, const Waiter *waiter)
{
  HwEngine *self = entry->engine;
  HwLog *log = entry->bus->log;

  self->now_us = now.monotonic_us;
  set_state (entry, ENTRY_OPENING);
  log->options = waiter->options;
  log->creator = waiter->uid;
  entry->bus->last_used_us = now.monotonic_us;
  g_array_append_val (entry->waiters, *waiter);
  if (self->store == NULL)
    {
      on_bus_granted (entry);
      return;
    }
  hw_log_set_store (log, self->store, log->last_id);
  hw_log_has_ids (log, 0, now);
}

/* Whether a call waits for a bus that is being made, or for the end of an old one. */
static gboolean
must_wait (const Entry *entry, gboolean may_create)
{
  if (entry == NULL || entry->state == ENTRY_AWAITED)
    return FALSE;
  return entry->state == ENTRY_OPENING || entry->waiters->len > 0 ||
         (entry->bus->is_closing && may_create);
}

/* Answers @waiter now, or once the first ids of a new bus are safe. */
static void
open_bus (HwEngine *self, const char *name, HwInstant now, const Waiter *waiter)
{
  Entry *entry = g_hash_table_lookup (self->entries, name);
  g_autoptr (GError) error = NULL;
  HwBus *bus = NULL;

  if (!self->is_shut_down && must_wait (entry, waiter->may_make))
    {
      g_array_append_val (entry->waiters, *waiter);
      return;
    }
  if ((entry == NULL || entry->state == ENTRY_AWAITED) && waiter->may_make)
    {
      if (check_create (self, name, waiter, &error))
        create (entry != NULL ? entry : await (self, name, now), now, waiter);
      else
        answer (waiter, NULL, error);
      return;
    }
  bus = lookup (self, name, &error);
  if (bus != NULL && waiter->must_be_new)
    g_set_error (&error, HW_ERROR, HW_ERROR_BUS_EXISTS, "bus \"%s\" exists already", name);
  answer (waiter, bus, error);
}

void
hw_engine_create (HwEngine *self,
                  const HwCaller *caller,
                  const char *name,
                  const HwBusOptions *options,
                  HwInstant now,
                  HwBusReady ready,
                  gpointer user_data)
{
  const Waiter waiter = { ready,
                          user_data,
                          choose_maker (self, caller, name),
                          options != NULL ? *options : self->limits.bus,
                          TRUE,
                          TRUE,
                          caller->may_all };
  g_autoptr (GError) error = NULL;

  if (check_opener (self, caller, name, HW_RIGHT_CREATE, now, &error) &&
      check_options (self, caller, options, &error))
    open_bus (self, name, now, &waiter);
  else
    answer (&waiter, NULL, error);
}

void
hw_engine_ensure (HwEngine *self,
                  const HwCaller *caller,
                  const char *name,
                  HwInstant now,
                  HwBusReady ready,
                  gpointer user_data)
{
  const Waiter waiter = { ready,
                          user_data,
                          choose_maker (self, caller, name),
                          self->limits.bus,
                          may_make (self, caller, name),
                          FALSE,
                          caller->may_all };
  g_autoptr (GError) error = NULL;

  if (check_opener (self, caller, name, HW_RIGHT_USE, now, &error))
    open_bus (self, name, now, &waiter);
  else
    answer (&waiter, NULL, error);
}

HwBus *
hw_engine_restore (HwEngine *self,
                   const char *name,
                   const char *epoch,
                   guint64 last_id,
                   guint64 granted_id,
                   const HwBusOptions *options,
                   guint32 creator,
                   HwInstant now)
{
  g_autofree char *new_epoch = g_uuid_string_random ();
  HwBus *bus =
    hw_bus_new (name, epoch != NULL ? epoch : new_epoch, last_id, options, self->principals);

  self->now_us = now.monotonic_us;
  bus->log->creator = creator;
  bus->last_used_us = now.monotonic_us;
  set_state (add_entry (self, bus), ENTRY_OPEN);
  if (self->store != NULL)
    hw_log_set_store (bus->log, self->store, granted_id);
  g_signal_emit (self, signals[SIGNAL_BUS_ADDED], 0, bus);
  return bus;
}

/* Returns: (nullable): NULL if the bus of @log has gone, even if another one has its name now. */
static Entry *
find_entry (HwEngine *self, const HwLog *log)
{
  Entry *entry = g_hash_table_lookup (self->entries, log->name);

  return entry != NULL && entry->bus->log == log ? entry : NULL;
}

void
hw_engine_ids_granted (HwEngine *self, HwLog *log, guint64 up_to, HwInstant now)
{
  Entry *entry = find_entry (self, log);

  self->now_us = now.monotonic_us;
  if (entry == NULL)
    return;
  hw_bus_grant_ids (entry->bus, up_to, now);
  if (entry->state == ENTRY_OPENING)
    on_bus_granted (entry);
}

void
hw_engine_set_ids_trouble (HwEngine *self, const char *reason)
{
  g_free (self->ids_trouble);
  self->ids_trouble = g_strdup (reason);
}

void
hw_engine_ids_refused (HwEngine *self, HwLog *log, const char *reason)
{
  Entry *entry = find_entry (self, log);

  if (entry == NULL)
    return;
  hw_bus_refuse_ids (entry->bus, reason);
  if (entry->state == ENTRY_OPENING)
    refuse_waiters (entry, HW_ERROR_UNAVAILABLE, reason);
}

void
hw_engine_refuse_bus (HwEngine *self, HwLog *log, const GError *error)
{
  Entry *entry = find_entry (self, log);

  log->is_reserving = FALSE;
  if (entry != NULL && entry->state == ENTRY_OPENING)
    refuse_waiters (entry, error->code, error->message);
}

gboolean
hw_engine_close (HwEngine *self, const HwCaller *caller, HwBus *bus, HwInstant now, GError **error)
{
  if (!hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_CLOSE, now, error) ||
      !check_open (bus, error))
    return FALSE;
  /* The bus would be back after the next start. */
  if (bus->log->store_state != HW_STORE_OK && !bus->log->is_shared)
    {
      g_propagate_error (error,
                         hw_error_new_unstored (bus->log->store_state, "the bus stays open"));
      return FALSE;
    }
  hw_bus_start_closing (bus, now);
  return TRUE;
}

static gboolean
check_change (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBusOptions *options, GError **error)
{
  /* Only the options that change are held against the settings. */
  HwBusOptions changed = self->limits.bus;

  if (bus->change != NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_BUSY, "the storage of bus \"%s\" is being changed",
                   bus->log->name);
      return FALSE;
    }
  for (const HwBusOptionSpec *spec = hw_bus_option_specs (); spec->key != NULL; spec++)
    {
      guint64 value = hw_bus_options_get (options, spec);

      if (value == hw_bus_options_get (&bus->log->options, spec))
        continue;
      if (!hw_bus_option_is_of_storage (spec))
        {
          g_set_error (
            error, HW_ERROR, HW_ERROR_INVALID_OPTION,
            "%s of a living bus cannot change, only storage, keep-bytes and keep-seconds",
            spec->key);
          return FALSE;
        }
      hw_bus_options_set (&changed, spec, value, NULL);
    }
  return check_options (self, caller, &changed, error) &&
         check_keep_bytes (self, bus, options, bus->log->creator, caller->may_all, error);
}

void
hw_engine_set_storage (HwEngine *self,
                       const HwCaller *caller,
                       HwBus *bus,
                       const HwBusOptions *options,
                       HwInstant now,
                       HwStoreDone done,
                       gpointer user_data)
{
  g_autoptr (GError) error = NULL;

  if (hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_CHANGE, now, &error) &&
      check_open (bus, &error) && check_change (self, caller, bus, options, &error))
    hw_bus_change (bus, options, done, user_data);
  else
    done (error, user_data);
}

gboolean
hw_engine_set_snapshot (HwEngine *self,
                        const HwCaller *caller,
                        HwBus *bus,
                        const char *text,
                        gsize length,
                        HwInstant now,
                        GError **error)
{
  gboolean grows = length > bus->log->snapshot_json.length;

  if (!hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_SNAPSHOT, now, error) ||
      !check_open (bus, error) ||
      (grows && !hw_memory_check_values (&self->memory, caller, bus->log, error)) ||
      !hw_log_set_snapshot (bus->log, text, length, self->limits.event_max_bytes, error))
    return FALSE;
  spend_memory (self, length, now);
  return TRUE;
}

static gboolean
begin_backup (HwEngine *self,
              const HwCaller *caller,
              int fd,
              HwInstant now,
              HwStoreDone done,
              gpointer user_data,
              GError **error)
{
  if (caller->may_all)
    return hw_store_back_up (self->store, fd, done, user_data, error);
  hw_security_monitor_add (self->security, HW_SECURITY_NOT_AUTHORIZED, caller->uid, NULL, NULL,
                           now);
  g_set_error (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
               "user %u may not make a backup, only the user of headwayd and root may",
               caller->uid);
  return FALSE;
}

void
hw_engine_back_up (HwEngine *self,
                   const HwCaller *caller,
                   int fd,
                   HwInstant now,
                   HwStoreDone done,
                   gpointer user_data)
{
  g_autoptr (GError) error = NULL;

  if (!begin_backup (self, caller, fd, now, done, user_data, &error))
    done (error, user_data);
}

static int
compare_names (gconstpointer a, gconstpointer b)
{
  return strcmp ((*(HwBus *const *) a)->log->name, (*(HwBus *const *) b)->log->name);
}

static GPtrArray *
list_buses (HwEngine *self, const HwCaller *caller, gboolean only_open)
{
  GPtrArray *list = g_ptr_array_new ();
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      Entry *entry = value;
      gboolean is_open = entry->state == ENTRY_OPEN && !entry->bus->is_closing;

      if ((is_open || (!only_open && entry->state != ENTRY_AWAITED)) &&
          !is_reserved (entry->bus->log->name) &&
          (caller == NULL || hw_engine_may_use (self, caller, entry->bus->log->name)))
        g_ptr_array_add (list, entry->bus);
    }
  g_ptr_array_sort (list, compare_names);
  return list;
}

GPtrArray *
hw_engine_list (HwEngine *self, const HwCaller *caller)
{
  return list_buses (self, caller, TRUE);
}

GPtrArray *
hw_engine_list_all (HwEngine *self)
{
  return list_buses (self, NULL, FALSE);
}

/* --- Running -------------------------------------------------------------------------------- */

static gboolean
has_handlers (HwEngine *self, HwBus *bus)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (self->dispatcher, bus);

  return handlers != NULL && handlers->len > 0;
}

static gboolean
is_drained (HwEngine *self, HwBus *bus)
{
  if (bus->n_unstored > 0 || bus->change != NULL)
    return FALSE;
  for (guint i = 0; i < bus->draining->len; i++)
    if (hw_subscription_has_events (g_ptr_array_index (bus->draining, i)))
      return FALSE;
  return !has_handlers (self, bus);
}

static gboolean
is_in_use (HwEngine *self, HwBus *bus)
{
  return bus->n_subscribers > 0 || bus->change != NULL || has_handlers (self, bus);
}

static void
remove_if_drained (HwEngine *self, Entry *entry, HwInstant now, gboolean is_window_over)
{
  g_autoptr (HwBus) bus = g_object_ref (entry->bus);
  g_autoptr (GArray) waiters = NULL;

  /* The store still needs the marks of all buses when the daemon stops. */
  if (self->is_shut_down || (!is_window_over && !is_drained (self, bus)))
    return;
  waiters = take_waiters (entry);
  hw_dispatcher_forget_bus (self->dispatcher, bus, now);
  g_hash_table_remove (self->entries, bus->log->name);
  hw_rate_limiter_forget_bus (self->limiter, bus);
  g_signal_emit (self, signals[SIGNAL_BUS_REMOVED], 0, bus);
  for (guint i = 0; i < waiters->len; i++)
    open_bus (self, bus->log->name, now, &g_array_index (waiters, Waiter, i));
}

gboolean
hw_engine_run (HwEngine *self, HwInstant now)
{
  guint n = self->work.length;

  self->now_us = now.monotonic_us;
  for (; n > 0 && self->work.length > 0; n--)
    {
      g_autoptr (HwBus) bus = g_queue_pop_head (&self->work);
      Entry *entry = g_hash_table_lookup (self->entries, bus->log->name);

      if (entry == NULL || entry->bus != bus)
        continue;
      entry->has_work = FALSE;
      if (entry->state == ENTRY_AWAITED)
        remove_if_unread (self, entry);
      else if (entry->state == ENTRY_DRAINING)
        remove_if_drained (self, entry, now, FALSE);
      else if (hw_bus_run (bus, now))
        {
          entry->has_work = TRUE;
          g_queue_push_tail (&self->work, g_object_ref (bus));
        }
    }
  return self->work.length > 0;
}

static gboolean
is_forgotten (HwEngine *self, HwBus *bus, HwInstant now)
{
  gint64 expire_us = self->limits.bus_expire_seconds * (gint64) G_USEC_PER_SEC;

  return expire_us > 0 && bus->log->options.storage == HW_STORAGE_MEMORY &&
         !is_in_use (self, bus) && now.monotonic_us - bus->last_used_us >= expire_us;
}

static void
tick_entry (HwEngine *self, Entry *entry, HwInstant now, gint64 drain_window_us)
{
  gint64 waiting_us = hw_bus_get_waiting_since_us (entry->bus);
  gint64 since_us = entry->state == ENTRY_OPENING ? entry->since_us : waiting_us;

  hw_log_expire (entry->bus->log, now);
  if (entry->state == ENTRY_DRAINING)
    {
      remove_if_drained (self, entry, now, now.monotonic_us - entry->since_us >= drain_window_us);
      return;
    }
  if (since_us > 0 && now.monotonic_us - since_us >= IDS_WAIT_US)
    {
      g_autofree char *reason =
        g_strdup_printf ("no event ids could be reserved within 5 seconds%s%s",
                         self->ids_trouble != NULL ? ": " : "",
                         self->ids_trouble != NULL ? self->ids_trouble : "");

      hw_engine_ids_refused (self, entry->bus->log, reason);
      return;
    }
  if (is_in_use (self, entry->bus))
    entry->bus->last_used_us = now.monotonic_us;
  if (entry->state == ENTRY_OPEN && is_forgotten (self, entry->bus, now))
    hw_bus_close (entry->bus);
}

static void
report (HwEngine *self, HwInstant now)
{
  g_autoptr (GPtrArray) buses = NULL;

  if (self->stats == NULL || !hw_stats_begin_round (self->stats, now))
    return;
  buses = hw_engine_list (self, NULL);
  for (guint i = 0; i < buses->len; i++)
    {
      HwBus *bus = g_ptr_array_index (buses, i);

      hw_stats_report (self->stats, bus, &find_entry (self, bus->log)->tally);
    }
  hw_stats_end_round (self->stats);
}

void
hw_engine_tick (HwEngine *self, HwInstant now, gint64 drain_window_us)
{
  g_autoptr (GList) entries = g_hash_table_get_values (self->entries);

  self->now_us = now.monotonic_us;
  for (GList *at = entries; at != NULL; at = at->next)
    tick_entry (self, at->data, now, drain_window_us);
  hw_dispatcher_tick (self->dispatcher, now);
  shed_memory (self, now);
  hw_rate_limiter_reclaim (self->limiter, RECLAIM_PER_TICK, now);
  hw_security_monitor_tick (self->security, now);
  report (self, now);
}

void
hw_engine_shut_down (HwEngine *self)
{
  g_autoptr (GList) entries = g_hash_table_get_values (self->entries);

  self->is_shut_down = TRUE;
  stop_stats (self);
  for (GList *at = entries; at != NULL; at = at->next)
    {
      Entry *entry = at->data;
      g_autoptr (HwBus) bus = g_object_ref (entry->bus);

      refuse_waiters (entry, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
      /* The bus will be there again, so publishers hear UNAVAILABLE and not CLOSED. */
      if (!bus->is_closing)
        bus->is_stopping = TRUE;
      hw_bus_close (bus);
    }
}

gboolean
hw_engine_is_drained (HwEngine *self)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    if (!is_drained (self, ((Entry *) value)->bus))
      return FALSE;
  return TRUE;
}

/* --- Metrics -------------------------------------------------------------------------------- */

static void
collect_subscription (HwMetrics *metrics, HwSubscription *subscription)
{
  HwSubscriptionStats stats = hw_subscription_get_stats (subscription);
  guint mode = (guint) subscription->mode;
  guint subscriber = (guint) subscription->subscriber;

  hw_metrics_add (metrics, HW_METRIC_SUBSCRIPTIONS + mode, 1);
  hw_metrics_add (metrics, HW_METRIC_QUEUED_EVENTS + mode, stats.queued);
  hw_metrics_add (metrics, HW_METRIC_QUEUED_BYTES + mode, (gint64) stats.queued_bytes);
  hw_metrics_add (metrics, HW_METRIC_ROUTE_ACTIVE_PRINCIPALS + subscriber,
                  stats.route.active_principals);
  hw_metrics_add (metrics, HW_METRIC_ROUTE_BYTES + subscriber, (gint64) stats.route.bytes);
}

static void
collect_bus (HwMetrics *metrics, HwBus *bus)
{
  g_autoptr (GPtrArray) subscriptions = hw_bus_list_subscriptions (bus);
  const HwRing *ring = &bus->log->ring;

  hw_metrics_add (metrics, HW_METRIC_RING_EVENTS, ring->length);
  hw_metrics_add (metrics, HW_METRIC_RING_BYTES, (gint64) ring->bytes);
  for (guint i = 0; i < subscriptions->len; i++)
    collect_subscription (metrics, g_ptr_array_index (subscriptions, i));
}

void
hw_engine_collect (HwEngine *self)
{
  HwMetrics *metrics = self->metrics;
  GHashTableIter iter;
  gpointer entry;

  shed_memory (self, (HwInstant){ .monotonic_us = self->now_us });
  for (guint i = HW_METRIC_SUBSCRIPTIONS; i <= HW_METRIC_RING_BYTES; i++)
    hw_metrics_set (metrics, i, 0);
  for (guint i = HW_METRIC_ROUTE_ACTIVE_PRINCIPALS; i < HW_METRIC_DISPATCH_DROPS; i++)
    hw_metrics_set (metrics, i, 0);
  g_hash_table_iter_init (&iter, self->entries);
  while (g_hash_table_iter_next (&iter, NULL, &entry))
    collect_bus (metrics, ((Entry *) entry)->bus);
  hw_metrics_set (metrics, HW_METRIC_BUSES, count_buses (self));
  hw_metrics_set (metrics, HW_METRIC_PRINCIPALS, g_hash_table_size (self->principals->principals));
  hw_metrics_set (metrics, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_PRINCIPAL,
                  hw_rate_limiter_size (self->limiter));
  hw_metrics_set (metrics, HW_METRIC_QUOTA_KEYS + HW_QUOTA_LEVEL_UID,
                  hw_rate_limiter_n_uids (self->limiter));
  hw_dispatcher_collect (self->dispatcher);
  g_signal_emit (self, signals[SIGNAL_COLLECT_METRICS], 0);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
entry_free (Entry *self)
{
  self->engine->n_awaited -= self->state == ENTRY_AWAITED ? 1 : 0;
  self->bus->hooks = (HwBusHooks){ 0 };
  self->bus->limits = NULL;
  hw_tally_clear (&self->tally);
  g_array_unref (self->waiters);
  g_object_unref (self->bus);
  g_free (self);
}

static void
forget_handlers (HwEngine *self)
{
  HwInstant now = { .monotonic_us = self->now_us };
  g_autoptr (GList) entries = g_hash_table_get_values (self->entries);

  for (GList *at = entries; at != NULL; at = at->next)
    hw_dispatcher_forget_bus (self->dispatcher, ((Entry *) at->data)->bus, now);
}

static void
hw_engine_dispose (GObject *object)
{
  HwEngine *self = HW_ENGINE (object);

  hw_engine_shut_down (self);
  forget_handlers (self);
  g_queue_clear_full (&self->work, g_object_unref);
  g_hash_table_remove_all (self->entries);
  g_clear_object (&self->store);
  if (self->security != NULL)
    hw_security_monitor_close (self->security);
  g_clear_pointer (&self->security, hw_security_monitor_unref);
  G_OBJECT_CLASS (hw_engine_parent_class)->dispose (object);
}

static void
hw_engine_finalize (GObject *object)
{
  HwEngine *self = HW_ENGINE (object);

  g_hash_table_unref (self->entries);
  g_free (self->ids_trouble);
  g_object_unref (self->dispatcher);
  hw_rate_limiter_free (self->limiter);
  g_rc_box_release (self->pieces);
  hw_memory_clear (&self->memory);
  hw_holders_unref (self->holders);
  hw_ledger_unref (self->sockets);
  hw_metrics_unref (self->metrics);
  hw_principal_table_unref (self->principals);
  G_OBJECT_CLASS (hw_engine_parent_class)->finalize (object);
}

static void
hw_engine_class_init (HwEngineClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  object_class->dispose = hw_engine_dispose;
  object_class->finalize = hw_engine_finalize;
  signals[SIGNAL_BUS_ADDED] =
    g_signal_new ("bus-added", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL, NULL,
                  G_TYPE_NONE, 1, HW_TYPE_BUS);
  signals[SIGNAL_BUS_REMOVED] =
    g_signal_new ("bus-removed", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL, NULL,
                  G_TYPE_NONE, 1, HW_TYPE_BUS);
  signals[SIGNAL_WORK_PENDING] =
    g_signal_new ("work-pending", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL, NULL,
                  G_TYPE_NONE, 0);
  signals[SIGNAL_COLLECT_METRICS] =
    g_signal_new ("collect-metrics", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL,
                  NULL, G_TYPE_NONE, 0);
  signals[SIGNAL_SECURITY_REPORT] =
    g_signal_new ("security-report", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL,
                  NULL, G_TYPE_NONE, 1, G_TYPE_POINTER);
}

static void
on_security_report (const HwSecurityReport *report, gpointer user_data)
{
  g_signal_emit (user_data, signals[SIGNAL_SECURITY_REPORT], 0, report);
}

static void
hw_engine_init (HwEngine *self)
{
  hw_limits_init (&self->limits);
  self->principals = hw_principal_table_new ();
  self->limiter = hw_rate_limiter_new ();
  self->pieces = g_rc_box_new0 (HwPieces);
  self->metrics = hw_metrics_new ();
  self->security = hw_security_monitor_new (self->metrics, on_security_report, self);
  self->dispatcher = hw_dispatcher_new (&self->limits, self->metrics, self->security);
  self->entries =
    g_hash_table_new_full (g_str_hash, g_str_equal, NULL, (GDestroyNotify) entry_free);
  g_queue_init (&self->work);
  self->holders = hw_holders_new ();
  self->sockets = hw_ledger_new ();
  self->memory =
    (HwMemory){ &self->limits, self->principals, self->holders, self->metrics, self->security };
  hw_memory_init (&self->memory);
}

HwEngine *
hw_engine_new (HwStore *store)
{
  HwEngine *self = g_object_new (HW_TYPE_ENGINE, NULL);

  g_set_object (&self->store, store);
  return self;
}
