/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/guards.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/admission.h"
#include "engine/event/topic.h"
#include "engine/registry.h"

#include <string.h>

/* The owner, the patterns, the priority and the timeout in milliseconds. */
#define RECORD_TYPE "(" HW_SAVED_CALLER_TYPE "asuu)"
#define RECORD_KEY  "headway-record"

/* The estimated memory of a guard, and of the awaited bus that it may keep. It is charged to the
 * budget, because the guard outlives its connection. Its patterns are also in an index, so each
 * byte of its record counts several times. */
#define HANDLER_BYTES       12288
#define BYTES_PER_TEXT_BYTE 16

/* A record that has been passed to the store. This is a GRcBox, because a commit in progress holds
 * a reference too. */
typedef struct
{
  GVariant *record; /* owned */
  HwLog *log;       /* owned */
  guint32 account;
  gboolean is_on_disk;
} Stored;

typedef struct
{
  Stored *stored;   /* owned */
  HwStoreDone done; /* nullable */
  gpointer user_data;
} Commit;

/* The key is unambiguous, because the name of a bus has no slash. */
static char *
create_key (HwBus *bus, const char *name)
{
  return g_strconcat (bus->log->name, "/", name, NULL);
}

static GVariant *
create_record (const HwCaller *caller, const HwHandlerOptions *options)
{
  GVariant *patterns = g_variant_new_strv (options->patterns, options->patterns != NULL ? -1 : 0);

  return g_variant_ref_sink (g_variant_new ("(@" HW_SAVED_CALLER_TYPE "@asuu)",
                                            hw_caller_save (caller), patterns, options->priority,
                                            options->timeout_ms));
}

static HwCost
measure (GVariant *record)
{
  g_autofree char *text = g_variant_print (record, TRUE);
  gsize length = strlen (text);

  return (HwCost){ .memory = (gint64) (HANDLER_BYTES + BYTES_PER_TEXT_BYTE * length),
                   .bus_disk = hw_measure_records (1, length) };
}

static void
stored_drop (gpointer data)
{
  Stored *self = data;

  hw_usage_refund (&self->log->usage, self->account, measure (self->record));
  g_clear_pointer (&self->record, g_variant_unref);
  g_clear_pointer (&self->log, hw_log_unref);
  g_rc_box_release (self);
}

/* Returns: (transfer none). */
static Stored *
ensure_stored (HwEngine *engine, const char *key, HwHandler *handler)
{
  GVariant *record = g_object_get_data (G_OBJECT (handler), RECORD_KEY);
  HwHandlerInfo info = hw_handler_get_info (handler);
  Stored *self = g_hash_table_lookup (engine->guards, key);

  if (self != NULL && g_variant_equal (self->record, record))
    return self;
  self = g_rc_box_new (Stored);
  *self = (Stored){ g_variant_ref (record), hw_log_ref (info.bus->log), info.account };
  hw_usage_charge (&self->log->usage, self->account, measure (record));
  g_hash_table_insert (engine->guards, g_strdup (key), self);
  return self;
}

/* --- Registering ---------------------------------------------------------------------------- */

/* A guard that takes a derived name replaces its predecessor, so the error lists those names.
 * @bus: (nullable). */
static gboolean
check_name (HwEngine *engine, HwBus *bus, const char *name, GError **error)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (engine->dispatcher, bus);
  g_autoptr (GString) stored = NULL;

  if (*name != '\0')
    return TRUE;
  stored = g_string_new (NULL);
  for (guint i = 0; handlers != NULL && i < handlers->len; i++)
    {
      HwHandlerInfo info = hw_handler_get_info (handlers->pdata[i]);

      if (info.is_stored && g_str_has_suffix (info.name, HW_DERIVED_NAME_SUFFIX))
        g_string_append_printf (
          stored, "%s%s",
          stored->len > 0
            ? ", "
            : "; to take the place of a guard that was stored without one, use its name: ",
          info.name);
    }
  return HW_REFUSE (
    error, HW_ERROR_INVALID_OPTION,
    "a guard needs a name; set it with --name, or with the property \"name\" in libheadway%s",
    stored->str);
}

/* Guards with the same name stand in for each other. They must therefore have the same
 * patterns, or the topics of one of them could be left unguarded. Two programs with the same
 * derived name may still check different things, so those cannot run together at all. */
static gboolean
check_namesakes (HwEngine *engine, HwBus *bus, const HwHandlerOptions *options, GError **error)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (engine->dispatcher, bus);
  const char *const all[] = { NULL };

  for (guint i = 0; handlers != NULL && i < handlers->len; i++)
    {
      HwHandlerInfo info = hw_handler_get_info (handlers->pdata[i]);

      if (!info.is_stored || info.state > HW_HANDLER_SUSPENDED ||
          !g_str_equal (info.name, options->name))
        continue;
      if (g_str_has_suffix (info.name, HW_DERIVED_NAME_SUFFIX) && info.origin != options->origin)
        return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                          "the guard \"%s\" is already running; to run a second one with the same "
                          "object path and patterns, give each a name",
                          info.name);
      if (!g_strv_equal (info.patterns, options->patterns != NULL ? options->patterns : all))
        return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                          "the guard \"%s\" is running with other patterns; stop it "
                          "first, or choose another name",
                          info.name);
    }
  return TRUE;
}

gboolean
hw_guards_check (HwEngine *engine,
                 const HwCaller *caller,
                 HwBus *bus,
                 const HwHandlerOptions *options,
                 GError **error)
{
  g_autoptr (GVariant) record = create_record (caller, options);
  g_autofree char *key = create_key (bus, options->name);
  const Stored *former = g_hash_table_lookup (engine->guards, key);
  guint32 account = hw_caller_get_account (caller);
  HwCost growth = measure (record);

  if (former != NULL && former->account == account)
    growth = hw_cost_subtract (growth, measure (former->record));
  if (g_str_equal (bus->log->name, HW_RESERVED_BUS))
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "the statistics on bus \"" HW_RESERVED_BUS "\" cannot have a guard");
  if (!check_name (engine, bus, options->name, error))
    return FALSE;
  if (options->is_temporary)
    return TRUE;
  if (!check_namesakes (engine, bus, options, error))
    return FALSE;
  /* A guard that could not register again would deny its events for ever. So if it already has a
   * record, it is admitted even if the normal budget is full. */
  return growth.memory <= 0 ||
         hw_usage_check (&bus->log->usage, account, growth,
                         former != NULL ? HW_PRIORITY_BACKLOG : HW_PRIORITY_NORMAL, error);
}

void
hw_guards_add (HwHandler *handler, const HwCaller *caller, const HwHandlerOptions *options)
{
  g_object_set_data_full (G_OBJECT (handler), RECORD_KEY, create_record (caller, options),
                          (GDestroyNotify) g_variant_unref);
}

/* --- Storing -------------------------------------------------------------------------------- */

/* Returns: (transfer none) (nullable): the newest guard @name whose state is at most @state_max. */
static HwHandler *
find_latest (HwEngine *engine, HwBus *bus, const char *name, HwHandlerState state_max)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (engine->dispatcher, bus);

  for (guint i = handlers != NULL ? handlers->len : 0; i > 0; i--)
    {
      HwHandlerInfo info = hw_handler_get_info (handlers->pdata[i - 1]);

      if (info.is_stored && info.state <= state_max && g_str_equal (info.name, name))
        return handlers->pdata[i - 1];
    }
  return NULL;
}

static void
on_committed (const GError *error, gpointer user_data)
{
  g_autofree Commit *commit = user_data;

  commit->stored->is_on_disk |= error == NULL;
  g_rc_box_release (commit->stored);
  if (commit->done != NULL)
    commit->done (error, commit->user_data);
}

void
hw_guards_commit (HwEngine *engine, HwHandler *handler, HwStoreDone done, gpointer user_data)
{
  HwHandlerInfo info = hw_handler_get_info (handler);
  g_autofree char *key = create_key (info.bus, info.name);
  HwHandler *latest = find_latest (engine, info.bus, info.name, HW_HANDLER_DRAINING);
  Stored *stored = latest != NULL ? ensure_stored (engine, key, latest) : NULL;

  /* A stop ends all handlers, but must not delete their records. */
  if (engine->is_shut_down || engine->save_handler == NULL ||
      (stored != NULL && stored->is_on_disk))
    {
      if (done != NULL)
        done (NULL, user_data);
    }
  else if (stored != NULL)
    {
      const Commit commit = { g_rc_box_acquire (stored), done, user_data };

      engine->save_handler (key, stored->record, on_committed, g_memdup2 (&commit, sizeof commit),
                            engine->save_data);
    }
  else
    {
      if (g_hash_table_remove (engine->guards, key))
        g_message ("the guard %s was removed from bus \"%s\"", info.name, info.bus->log->name);
      engine->save_handler (key, NULL, done, user_data, engine->save_data);
    }
}

static void
on_handler_ended (HwEngine *engine, HwHandler *handler)
{
  if (hw_handler_get_info (handler).is_stored)
    hw_guards_commit (engine, handler, NULL, NULL);
}

/* --- Removing ------------------------------------------------------------------------------- */

/* @bus: (nullable). */
static gboolean
check_removal (HwEngine *engine, HwBus *bus, const char *bus_name, const char *name, GError **error)
{
  if (engine->is_shut_down)
    {
      g_propagate_error (error, hw_error_new_stopping ());
      return FALSE;
    }
  if (!check_name (engine, bus, name, error))
    return FALSE;
  if (bus == NULL || find_latest (engine, bus, name, HW_HANDLER_DRAINING) == NULL)
    return HW_REFUSE (error, HW_ERROR_INVALID_NAME,
                      "no guard of that name is stored for \"%s\"; \"headway info\" lists the "
                      "guards of a bus, each with its prefix if it has one",
                      bus_name);
  return find_latest (engine, bus, name, HW_HANDLER_SUSPENDED) == NULL ||
         HW_REFUSE (error, HW_ERROR_BUSY, "the guard %s is running; stop it first", name);
}

gboolean
hw_guards_remove (HwEngine *engine,
                  const HwCaller *caller,
                  const char *bus_name,
                  const char *name,
                  HwInstant now,
                  HwStoreDone done,
                  gpointer user_data,
                  GError **error)
{
  HwBus *bus = hw_guards_find_bus (engine, bus_name);
  g_autoptr (HwHandler) removed = NULL;
  HwHandler *guard;

  if (!hw_bus_scope_check (bus_name, error) ||
      !hw_engine_check_right (engine, caller, bus_name, HW_RIGHT_DECIDE, now, error) ||
      !check_removal (engine, bus, bus_name, name, error))
    return FALSE;
  while ((guard = find_latest (engine, bus, name, HW_HANDLER_DRAINING)) != NULL)
    {
      g_set_object (&removed, guard);
      hw_handler_end (guard, now);
    }
  hw_guards_commit (engine, removed, done, user_data);
  hw_dispatcher_run (engine->dispatcher, now);
  return TRUE;
}

/* --- Buses that do not exist ---------------------------------------------------------------- */

HwBus *
hw_guards_find_bus (HwEngine *engine, const char *name)
{
  const HwBusEntry *entry = g_hash_table_lookup (engine->entries, name);

  return entry != NULL ? entry->bus : NULL;
}

GPtrArray *
hw_guards_list_awaiting (HwEngine *engine, const HwCaller *caller)
{
  GPtrArray *guards = g_ptr_array_new ();

  for (GTreeNode *at = g_tree_node_first (engine->by_name); at != NULL; at = g_tree_node_next (at))
    {
      const HwBusEntry *entry = g_tree_node_value (at);
      const GPtrArray *handlers = hw_dispatcher_get_handlers (engine->dispatcher, entry->bus);

      if (entry->state == HW_BUS_ENTRY_OPEN || handlers == NULL ||
          !hw_engine_may_use (engine, caller, entry->bus->log->name))
        continue;
      for (guint i = 0; i < handlers->len; i++)
        if (hw_handler_get_info (handlers->pdata[i]).is_stored)
          g_ptr_array_add (guards, handlers->pdata[i]);
    }
  return guards;
}

/* Returns: (transfer none): the bus @name, which is only awaited if it does not exist. */
static HwBus *
ensure_bus (HwEngine *engine, const char *name, HwInstant now)
{
  HwBus *bus = hw_guards_find_bus (engine, name);

  return bus != NULL ? bus : hw_registry_await (engine, name, now)->bus;
}

/* The charge moves too, so that it does not keep the log of the closed bus in memory. */
static void
move_charge (HwEngine *engine, HwHandler *guard)
{
  HwHandlerInfo info = hw_handler_get_info (guard);
  g_autofree char *key = create_key (info.bus, info.name);
  Stored *stored = g_hash_table_lookup (engine->guards, key);

  if (stored == NULL)
    return;
  hw_usage_refund (&stored->log->usage, stored->account, measure (stored->record));
  hw_log_unref (stored->log);
  stored->log = hw_log_ref (info.bus->log);
  hw_usage_charge (&stored->log->usage, stored->account, measure (stored->record));
}

/* Moves the guards of the closed @bus to the next bus of its name, before anybody can publish
 * there. */
static void
on_bus_removed (HwEngine *engine, HwBus *bus, gpointer user_data)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (engine->dispatcher, bus);
  HwInstant now = { .monotonic_us = engine->now_us };
  g_autoptr (GPtrArray) guards = NULL;

  if (handlers == NULL)
    return;
  hw_dispatcher_move_guards (engine->dispatcher, bus, ensure_bus (engine, bus->log->name, now));
  /* A guard that is revoked may leave the list. */
  guards = g_ptr_array_copy ((GPtrArray *) handlers, (GCopyFunc) (GCallback) g_object_ref, NULL);
  for (guint i = 0; i < guards->len; i++)
    {
      move_charge (engine, guards->pdata[i]);
      hw_holders_move (guards->pdata[i], &engine->rights, now);
    }
}

/* --- Restoring ------------------------------------------------------------------------------ */

/* Registers a stand-in for the handler in @record. Returns: (transfer full) (nullable). */
static HwHandler *
expect (
  HwEngine *engine, HwBus *bus, const char *name, GVariant *record, HwInstant now, GError **error)
{
  static const HwHandlerTransport no_transport = { NULL };
  HwHandlerOptions options = { .name = name, .phase = HW_PHASE_PRE, .on_error = HW_ON_ERROR_DENY };
  g_autoptr (GVariant) owner = g_variant_get_child_value (record, 0);
  g_autoptr (HwPrincipal) program = hw_saved_caller_dup_principal (owner, engine->principals);
  g_autofree const char **patterns = NULL;
  HwCaller caller = { .principal = program };
  HwHandler *handler;
  const char *names;

  g_variant_get (record, "((ub&s&s)^a&suu)", &caller.uid, &caller.may_all, &names, NULL, &patterns,
                 &options.priority, &options.timeout_ms);
  options.patterns = patterns;
  if (!engine->schedule.host->restore_standing (engine, names, &caller, error))
    return NULL;
  hw_handler_options_set_owner (&options, &caller);
  handler = hw_handler_new (engine->dispatcher, bus, &options, &no_transport, NULL, now, error);
  if (handler != NULL)
    {
      hw_holders_add (engine->holders, handler, &caller);
      hw_guards_add (handler, &caller, &options);
      hw_bus_use (bus, now);
      hw_handler_expect (handler, now);
    }
  g_clear_pointer (&caller.standing, hw_standing_unref);
  return handler;
}

void
hw_guards_restore (HwEngine *engine, const char *key, GVariant *record, HwInstant now)
{
  g_auto (GStrv) names = g_strsplit (key, "/", 2);
  g_autoptr (HwHandler) handler = NULL;
  g_autoptr (GError) error = NULL;

  if (g_strv_length (names) == 2 && g_variant_is_of_type (record, G_VARIANT_TYPE (RECORD_TYPE)))
    handler = expect (engine, ensure_bus (engine, names[0], now), names[1], record, now, &error);
  if (handler != NULL)
    ensure_stored (engine, key, handler)->is_on_disk = TRUE;
  else
    g_warning ("the guard %s cannot be restored, and its events pass unchecked until it runs: %s",
               key, error != NULL ? error->message : "its record cannot be parsed");
}

void
hw_guards_init (HwEngine *engine)
{
  engine->guards = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, stored_drop);
  g_signal_connect_swapped (engine->dispatcher, "handler-ended", G_CALLBACK (on_handler_ended),
                            engine);
  g_signal_connect_after (engine, "bus-removed", G_CALLBACK (on_bus_removed), NULL);
}

void
hw_guards_clear (HwEngine *engine)
{
  g_signal_handlers_disconnect_by_data (engine->dispatcher, engine);
  g_clear_pointer (&engine->guards, g_hash_table_unref);
}
