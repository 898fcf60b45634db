/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/group.h"

#include "base/clock.h"
#include "base/names.h"
#include "dbus/bus.h"
#include "dbus/info.h"
#include "dbus/take.h"
#include "dbus/variant.h"
#include "engine/options.h"

#include <string.h>

/* No option takes this value, so it marks one that was not given. */
#define ABSENT G_MAXUINT

typedef struct
{
  HwDBusObject object;
  HwBus *bus;     /* owned */
  char *name;     /* owned */
  HwGroup *group; /* borrowed for the current call, NULL until it has been looked up */
} GroupObject;

static gint64
or_unset (guint value)
{
  return value != ABSENT ? (gint64) value : HW_UNSET;
}

/* Reads the dictionary that is the second argument of @call. */
static gboolean
parse_options (HwDBusCall *call, const HwOptionSpec *specs, gpointer values, GError **error)
{
  g_autoptr (GVariant) dictionary = g_variant_get_child_value (call->arguments, 1);

  /* The strings stay valid, because the message keeps its children. */
  return hw_options_parse (dictionary, specs, values, NULL, error);
}

/* --- Paths and descriptions ------------------------------------------------------------------ */

static char *
new_path (const HwBus *bus, const HwGroup *group)
{
  g_autofree char *bus_path = hw_dbus_path_of_bus (bus->log->name);
  g_autofree char *prefix = g_strconcat (bus_path, HW_DBUS_GROUP_INFIX, NULL);

  return hw_dbus_path_encode (prefix, hw_group_get_name (group));
}

char **
hw_dbus_group_list_paths (HwDBusCall *call)
{
  HwBus *bus = hw_dbus_bus_find (call->door, g_dbus_message_get_path (call->message));
  g_autoptr (GPtrArray) groups = NULL;
  char **paths;

  if (bus == NULL)
    return g_new0 (char *, 1);
  groups = hw_engine_list_groups (call->door->engine, &call->peer->caller, bus);
  paths = g_new0 (char *, groups->len + 1);
  for (guint i = 0; i < groups->len; i++)
    paths[i] = new_path (bus, groups->pdata[i]);
  return paths;
}

/* A dictionary of CreateGroup() or ListGroups() has the same entries as the properties. */
static void
describe (const HwGroup *group, gboolean as_properties, GVariantBuilder *dictionary)
{
  const HwGroupOptions options = hw_group_get_options (group);
  const HwGroupCounts counts = hw_group_get_counts (group, hw_clock_now ());
  const struct
  {
    const char *key;
    const char *property;
    GVariant *value;
  } entries[] = {
    { "name", "Name", g_variant_new_string (hw_group_get_name (group)) },
    { "topics", "Topics", g_variant_new_strv (options.topics, -1) },
    { "types", "Types", g_variant_new_strv (options.types, -1) },
    { "by", "By", g_variant_new_string (options.by) },
    { "ordered", "Ordered", g_variant_new_boolean (options.ordered) },
    { "attempts", "Attempts", g_variant_new_uint32 ((guint32) options.attempts) },
    { "retry-ms", "RetryMs", g_variant_new_uint32 ((guint32) options.retry_ms) },
    { "waiting", "Waiting", g_variant_new_uint64 (counts.waiting) },
    { "in-flight", "InFlight", g_variant_new_uint64 (counts.in_flight) },
    { "retrying", "Retrying", g_variant_new_uint64 (counts.retrying) },
    { "done", "Done", g_variant_new_uint64 (counts.done) },
    { "failed", "Failed", g_variant_new_uint64 (counts.failed) },
    { "lost", "Lost", g_variant_new_uint64 (counts.lost) },
    { "lost-unknown", "LostUnknown", g_variant_new_boolean (counts.lost_unknown) },
    { "oldest-waiting-ms", "OldestWaitingMs", g_variant_new_uint64 (counts.oldest_waiting_ms) },
  };

  for (guint i = 0; i < G_N_ELEMENTS (entries); i++)
    g_variant_builder_add (dictionary, "{sv}", as_properties ? entries[i].property : entries[i].key,
                           entries[i].value);
}

static void
begin_entry (GVariantBuilder *entry, const HwGroup *group, const char *path)
{
  g_variant_builder_init (entry, G_VARIANT_TYPE_VARDICT);
  describe (group, FALSE, entry);
  hw_dbus_add (entry, "path", "o", path);
}

/* --- Methods of the bus ---------------------------------------------------------------------- */

typedef struct
{
  HwGroupOptions options; /* the arrays `topics` and `types` are owned */
  guint attempts;
  guint retry_ms;
} CreateOptions;

#define CREATE_AT(member) G_STRUCT_OFFSET (CreateOptions, member)

static const HwOptionSpec create_specs[] = {
  { "topics", HW_OPTION_STRV, CREATE_AT (options.topics), 0, HW_PATTERNS_MAX },
  { "types", HW_OPTION_STRV, CREATE_AT (options.types), 0, HW_TYPES_MAX },
  { "from", HW_OPTION_STRING, CREATE_AT (options.from), 1, HW_GROUP_NAME_MAX },
  { "by", HW_OPTION_STRING, CREATE_AT (options.by), 1, HW_GROUP_NAME_MAX },
  { "ordered", HW_OPTION_BOOLEAN, CREATE_AT (options.ordered) },
  { "attempts", HW_OPTION_UINT32, CREATE_AT (attempts), 1, HW_GROUP_ATTEMPTS_MAX },
  { "retry-ms", HW_OPTION_UINT32, CREATE_AT (retry_ms), 0, HW_GROUP_RETRY_MS_MAX },
  { NULL },
};

void
hw_dbus_create_group (HwDBusCall *call, HwBus *bus)
{
  CreateOptions given = { HW_GROUP_OPTIONS_INIT, ABSENT, ABSENT };
  g_autofree char *path = NULL;
  gboolean is_new = FALSE;
  HwGroup *group = NULL;
  GError *error = NULL;
  GVariantBuilder info;
  const char *name;

  g_variant_get_child (call->arguments, 0, "&s", &name);
  if (parse_options (call, create_specs, &given, &error))
    {
      given.options.attempts = or_unset (given.attempts);
      given.options.retry_ms = or_unset (given.retry_ms);
      group = hw_engine_put_group (call->door->engine, &call->peer->caller, bus, name,
                                   &given.options, hw_clock_now (), &is_new, &error);
    }
  g_free ((gpointer) given.options.topics);
  g_free ((gpointer) given.options.types);
  if (group == NULL)
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  path = new_path (bus, group);
  begin_entry (&info, group, path);
  hw_dbus_add (&info, "created", "b", is_new);
  hw_dbus_call_return (call, g_variant_new ("(oa{sv})", path, &info));
}

void
hw_dbus_list_groups (HwDBusCall *call, HwBus *bus)
{
  g_autoptr (GPtrArray) groups =
               hw_engine_list_groups (call->door->engine, &call->peer->caller, bus);
  GVariantBuilder list, entry;

  g_variant_builder_init (&list, G_VARIANT_TYPE ("aa{sv}"));
  for (guint i = 0; i < groups->len; i++)
    {
      g_autofree char *path = new_path (bus, groups->pdata[i]);

      begin_entry (&entry, groups->pdata[i], path);
      g_variant_builder_add (&list, "a{sv}", &entry);
    }
  hw_dbus_call_return (call, g_variant_new ("(aa{sv})", &list));
}

/* --- Jobs ------------------------------------------------------------------------------------ */

/* Returns: (transfer none) (nullable): the group at the path of @call, if the caller has @access.
 */
static HwGroup *
find_group (HwDBusCall *call, HwGroupAccess access, GError **error)
{
  GroupObject *self = (GroupObject *) call->object;

  self->group = hw_engine_find_group (call->door->engine, &call->peer->caller, self->bus,
                                      self->name, access, hw_clock_now (), error);
  return self->group;
}

/* Returns: (transfer container): the first argument of @call. */
static const char **
get_receipts (HwDBusCall *call)
{
  const char **receipts;

  g_variant_get_child (call->arguments, 0, "^a&s", &receipts);
  return receipts;
}

static void
handle_take (HwDBusCall *call)
{
  GroupObject *self = (GroupObject *) call->object;

  hw_dbus_take_start (call, self->bus, self->name);
}

static void
handle_cancel_take (HwDBusCall *call)
{
  hw_dbus_take_cancel (call);
  hw_dbus_call_return (call, NULL);
}

static void
handle_ack (HwDBusCall *call)
{
  g_autofree const char **receipts = get_receipts (call);
  GError *error = NULL;
  HwGroup *group = find_group (call, HW_GROUP_ACCESS_WORK, &error);

  if (group != NULL)
    hw_group_ack (group, receipts, hw_clock_now (), &error);
  hw_dbus_call_finish (call, error);
}

typedef struct
{
  const char *reason; /* nullable */
  guint delay_ms;
  gboolean retry;
  gboolean release;
} NackOptions;

static const HwOptionSpec nack_specs[] = {
  { "reason", HW_OPTION_STRING, G_STRUCT_OFFSET (NackOptions, reason), 0, G_MAXUINT32 },
  { "delay-ms", HW_OPTION_UINT32, G_STRUCT_OFFSET (NackOptions, delay_ms), 0, ABSENT - 1 },
  { "retry", HW_OPTION_BOOLEAN, G_STRUCT_OFFSET (NackOptions, retry) },
  { "release", HW_OPTION_BOOLEAN, G_STRUCT_OFFSET (NackOptions, release) },
  { NULL },
};

static void
handle_nack (HwDBusCall *call)
{
  g_autofree const char **receipts = get_receipts (call);
  NackOptions given = { .delay_ms = ABSENT, .retry = TRUE };
  GError *error = NULL;
  HwGroup *group = find_group (call, HW_GROUP_ACCESS_WORK, &error);

  if (group != NULL && parse_options (call, nack_specs, &given, &error))
    {
      const HwNackOptions options = { .reason = given.reason,
                                      .delay_ms = or_unset (given.delay_ms),
                                      .is_final = !given.retry,
                                      .is_release = given.release };

      hw_group_nack (group, receipts, &options, hw_clock_now (), &error);
    }
  hw_dbus_call_finish (call, error);
}

typedef struct
{
  guint lease_ms;
  const char *worker; /* nullable */
} ExtendOptions;

static const HwOptionSpec extend_specs[] = {
  { "lease-ms", HW_OPTION_UINT32, G_STRUCT_OFFSET (ExtendOptions, lease_ms), 1, HW_LEASE_MS_MAX },
  { "worker", HW_OPTION_STRING, G_STRUCT_OFFSET (ExtendOptions, worker), 1, HW_DBUS_WORKER_MAX },
  { NULL },
};

static void
handle_extend (HwDBusCall *call)
{
  g_autofree const char **receipts = get_receipts (call);
  ExtendOptions given = { .lease_ms = ABSENT };
  g_autoptr (GPtrArray) expired = NULL;
  GError *error = NULL;
  HwGroup *group = find_group (call, HW_GROUP_ACCESS_WORK, &error);

  if (group != NULL && parse_options (call, extend_specs, &given, &error))
    expired = hw_group_extend (group, receipts, or_unset (given.lease_ms),
                               hw_dbus_watch_worker (call, given.worker), hw_clock_now (), &error);
  if (expired == NULL)
    hw_dbus_call_fail (call, error);
  else
    hw_dbus_call_return (call,
                         g_variant_new ("(@as)",
                                        g_variant_new_strv ((const char *const *) expired->pdata,
                                                            expired->len)));
}

/* --- Dead letters ---------------------------------------------------------------------------- */

static void
handle_list_failed (HwDBusCall *call)
{
  g_autoptr (GArray) letters = NULL;
  GError *error = NULL;
  HwGroup *group = find_group (call, HW_GROUP_ACCESS_WORK, &error);
  GVariantBuilder list;
  gboolean has_more;
  guint64 after;
  guint limit;

  g_variant_get (call->arguments, "(tu)", &after, &limit);
  if (group != NULL && limit == 0)
    g_set_error (&error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "max_jobs is 0; expected 1 or more (a call returns at most %d jobs)",
                 HW_TAKE_JOBS_MAX);
  if (error != NULL)
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  letters = hw_group_list_failed (group, after, MIN (limit, HW_TAKE_JOBS_MAX), &has_more);
  g_variant_builder_init (&list, G_VARIANT_TYPE ("a(usx" HW_VARIANT_EVENT ")"));
  for (guint i = 0; i < letters->len; i++)
    {
      const HwDeadLetter *letter = &g_array_index (letters, HwDeadLetter, i);

      g_variant_builder_add (&list, "(usx@" HW_VARIANT_EVENT ")", letter->attempts, letter->reason,
                             letter->failed_at_ms * G_TIME_SPAN_MILLISECOND,
                             hw_variant_new_event (letter->event, 0));
    }
  hw_dbus_call_return (call, g_variant_new ("(a(usx" HW_VARIANT_EVENT "))", &list));
}

static void
change_failed (HwDBusCall *call, guint64 (*change) (HwGroup *, const guint64 *, gsize, HwInstant))
{
  static const HwOptionSpec specs[] = { { "all", HW_OPTION_BOOLEAN, 0 }, { NULL } };
  g_autoptr (GVariant) list = g_variant_get_child_value (call->arguments, 0);
  gsize n_ids;
  const guint64 *ids = g_variant_get_fixed_array (list, &n_ids, sizeof (guint64));
  gboolean is_all = FALSE;
  GError *error = NULL;
  HwGroup *group = find_group (call, HW_GROUP_ACCESS_MANAGE, &error);
  guint64 count = 0;

  if (group != NULL && parse_options (call, specs, &is_all, &error) && is_all && n_ids > 0)
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                         "option \"all\" cannot be combined with ids; pass an empty list");
  if (error != NULL)
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  /* An empty array is NULL, which would select all. */
  if (is_all || n_ids > 0)
    count = change (group, is_all ? NULL : ids, n_ids, hw_clock_now ());
  hw_dbus_call_return (call, g_variant_new ("(t)", count));
}

static void
handle_retry_failed (HwDBusCall *call)
{
  change_failed (call, hw_group_retry);
}

static void
handle_discard_failed (HwDBusCall *call)
{
  change_failed (call, hw_group_discard);
}

/* --- The object ------------------------------------------------------------------------------ */

static void
handle_delete (HwDBusCall *call)
{
  GroupObject *self = (GroupObject *) call->object;
  GError *error = NULL;

  hw_engine_delete_group (call->door->engine, &call->peer->caller, self->bus, self->name,
                          hw_clock_now (), &error);
  hw_dbus_call_finish (call, error);
}

static gboolean
load (HwDBusCall *call, GError **error)
{
  return find_group (call, HW_GROUP_ACCESS_WORK, error) != NULL;
}

static void
add_properties (HwDBusObject *object, GVariantBuilder *properties)
{
  describe (((GroupObject *) object)->group, TRUE, properties);
}

static void
clear (HwDBusObject *object)
{
  GroupObject *self = (GroupObject *) object;

  g_object_unref (self->bus);
  g_free (self->name);
}

static const HwDBusMethod methods[] = {
  { "Take", handle_take, 0, TRUE },
  { "CancelTake", handle_cancel_take },
  { "Ack", handle_ack },
  { "Nack", handle_nack },
  { "Extend", handle_extend },
  { "ListFailed", handle_list_failed },
  { "RetryFailed", handle_retry_failed, 0, TRUE },
  { "DiscardFailed", handle_discard_failed, 0, TRUE },
  { "Delete", handle_delete, 0, TRUE },
  { NULL },
};

const HwDBusInterface hw_dbus_group_interface = {
  .info = &hw_dbus_info_group_interface,
  .methods = methods,
  .load = load,
  .add_properties = add_properties,
  .clear = clear,
};

HwDBusObject *
hw_dbus_group_find (HwDBusDoor *door, const char *path)
{
  g_autofree char *name = hw_dbus_path_find_group (path);
  HwBus *bus = name != NULL ? hw_dbus_bus_find (door, path) : NULL;
  GroupObject *self;

  if (bus == NULL)
    return NULL;
  self = hw_dbus_object_new (door, &hw_dbus_group_interface, sizeof *self);
  self->object.path = g_strdup (path);
  self->bus = g_object_ref (bus);
  self->name = g_steal_pointer (&name);
  return &self->object;
}
