/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway info NAME`, and the state of a bus for the other commands that show it. */
#include "config.h"

#include "cli/info.h"

#include "base/limits.h"
#include "cli/dbus.h"
#include "cli/group.h"

#include <glib/gi18n.h>
#include <string.h>

static const struct
{
  const char *json_name;
  const char *property;
  gsize offset;         /* in HwCliBusInfo */
  gboolean is_optional; /* JSON leaves out 0 */
} numbers[] = {
  { "lastEventId", "last-event-id", G_STRUCT_OFFSET (HwCliBusInfo, last_event_id) },
  { "firstEventId", "first-event-id", G_STRUCT_OFFSET (HwCliBusInfo, first_event_id) },
  { "ringSize", "ring-size", G_STRUCT_OFFSET (HwCliBusInfo, ring_size) },
  { "ringBytes", "ring-bytes", G_STRUCT_OFFSET (HwCliBusInfo, ring_bytes) },
  { "subscribers", "subscriber-count", G_STRUCT_OFFSET (HwCliBusInfo, subscribers) },
  { "keepSeconds", "keep-seconds", G_STRUCT_OFFSET (HwCliBusInfo, keep_seconds), TRUE },
  { "keepBytes", "keep-bytes", G_STRUCT_OFFSET (HwCliBusInfo, keep_bytes), TRUE },
  { "storeBytes", "store-bytes", G_STRUCT_OFFSET (HwCliBusInfo, store_bytes), TRUE },
  { "firstEventTime", "first-event-time", G_STRUCT_OFFSET (HwCliBusInfo, first_event_time), TRUE },
};

/* --- Handlers ------------------------------------------------------------------------------- */

/* A handler, as ListHandlers() tells it. */
typedef struct
{
  char *name;    /* owned, as are the texts below */
  char *program; /* "": the system */
  char *phase;
  char *state;
  guint32 number;
  guint32 pending;
  guint64 dropped;
} HandlerInfo;

static void
handler_info_free (HandlerInfo *self)
{
  g_free (self->name);
  g_free (self->program);
  g_free (self->phase);
  g_free (self->state);
  g_free (self);
}

/* Appends each of @handlers, the answer of ListHandlers(). Returns: how many did not fit it. */
static guint
handler_info_read (GPtrArray *infos, GVariant *handlers)
{
  GVariantIter iter;
  GVariant *dict;
  guint32 more = 0;

  g_variant_iter_init (&iter, handlers);
  while (g_variant_iter_loop (&iter, "@a{sv}", &dict))
    {
      HandlerInfo *info = g_new0 (HandlerInfo, 1);

      info->name = hw_cli_dbus_dup_text (dict, "name");
      info->program = hw_cli_dbus_dup_text (dict, "program");
      info->phase = hw_cli_dbus_dup_text (dict, "phase");
      info->state = hw_cli_dbus_dup_text (dict, "state");
      g_variant_lookup (dict, "number", "u", &info->number);
      g_variant_lookup (dict, "pending", "u", &info->pending);
      g_variant_lookup (dict, "dropped", "t", &info->dropped);
      g_variant_lookup (dict, "more", "u", &more);
      g_ptr_array_add (infos, info);
    }
  return more;
}

const char *
hw_cli_describe_handler_state (const char *state)
{
  if (g_str_equal (state, "suspended"))
    return _ ("suspended, not responding");
  if (g_str_equal (state, "gone"))
    return _ ("gone, its events are denied");
  return g_str_equal (state, "ready") ? "" : state;
}

static void
append_handlers (const GPtrArray *handlers, GString *json)
{
  g_string_append (json, ",\"handlers\":[");
  for (guint i = 0; i < handlers->len; i++)
    {
      const HandlerInfo *info = g_ptr_array_index (handlers, i);
      const char *const members[][2] = { { "name", info->name },
                                         { "program", info->program },
                                         { "phase", info->phase },
                                         { "state", info->state } };

      g_string_append_printf (json, "%s{\"number\":%u", i > 0 ? "," : "", info->number);
      for (guint j = 0; j < G_N_ELEMENTS (members); j++)
        {
          g_string_append_printf (json, ",\"%s\":", members[j][0]);
          hw_json_slice_append_string (json, members[j][1], strlen (members[j][1]));
        }
      g_string_append_c (json, '}');
    }
  g_string_append_c (json, ']');
}

/* --- The bus -------------------------------------------------------------------------------- */

static gboolean
lookup_number (GVariant *properties, const char *key, guint64 *number)
{
  guint32 small;

  if (!g_variant_lookup (properties, key, "u", &small))
    return g_variant_lookup (properties, key, "t", number);
  *number = small;
  return TRUE;
}

/* Finds the options that have no member in HwCliBusInfo. An older headwayd does not report them. */
static gboolean
lookup_limit (const HwCliBusInfo *info, const HwField *spec, guint64 *limit)
{
  return !hw_bus_option_is_of_storage (spec) && !g_str_equal (spec->key, "ring-size") &&
         lookup_number (info->properties, spec->key, limit);
}

void
hw_cli_bus_info_init (HwCliBusInfo *info, GVariant *properties)
{
  *info = (HwCliBusInfo){ .properties = g_variant_ref (properties) };
  g_variant_lookup (properties, "name", "s", &info->name);
  g_variant_lookup (properties, "epoch", "s", &info->epoch);
  g_variant_lookup (properties, "storage", "s", &info->storage);
  g_variant_lookup (properties, "when-full", "s", &info->when_full);
  for (gsize i = 0; i < G_N_ELEMENTS (numbers); i++)
    lookup_number (properties, numbers[i].property,
                   &G_STRUCT_MEMBER (guint64, info, numbers[i].offset));
  if (g_strcmp0 (info->storage, "memory") == 0)
    info->keep_bytes = info->first_event_time = 0;
  else
    g_variant_lookup (properties, "store-state", "s", &info->store_state);
}

void
hw_cli_bus_info_clear (HwCliBusInfo *info)
{
  g_clear_pointer (&info->name, g_free);
  g_clear_pointer (&info->epoch, g_free);
  g_clear_pointer (&info->handlers, g_ptr_array_unref);
  g_clear_pointer (&info->storage, g_free);
  g_clear_pointer (&info->store_state, g_free);
  g_clear_pointer (&info->when_full, g_free);
  g_clear_pointer (&info->properties, g_variant_unref);
  g_clear_pointer (&info->groups, g_variant_unref);
}

static void
append_nullable (GString *json, const char *text)
{
  if (text == NULL)
    g_string_append (json, "null");
  else
    hw_json_slice_append_string (json, text, strlen (text));
}

void
hw_cli_bus_info_append_json (const HwCliBusInfo *info, GString *json)
{
  guint64 limit;

  g_string_append (json, "{\"name\":");
  append_nullable (json, info->name);
  g_string_append (json, ",\"epoch\":");
  append_nullable (json, info->epoch);
  g_string_append (json, ",\"storage\":");
  append_nullable (json, info->storage);
  for (gsize i = 0; i < G_N_ELEMENTS (numbers); i++)
    {
      guint64 number = G_STRUCT_MEMBER (guint64, info, numbers[i].offset);

      if (number > 0 || !numbers[i].is_optional)
        g_string_append_printf (json, ",\"%s\":%" G_GUINT64_FORMAT, numbers[i].json_name, number);
    }
  if (info->store_state != NULL)
    append_nullable (g_string_append (json, ",\"storeState\":"), info->store_state);
  if (info->when_full != NULL)
    append_nullable (g_string_append (json, ",\"whenFull\":"), info->when_full);
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    if (lookup_limit (info, spec, &limit))
      g_string_append_printf (json, ",\"%s\":%" G_GUINT64_FORMAT, hw_field_get_json_name (spec),
                              limit);
  if (info->groups != NULL && g_variant_n_children (info->groups) > 0)
    hw_cli_groups_append_json (info->groups, g_string_append (json, ",\"groups\":"));
  if (info->handlers != NULL)
    append_handlers (info->handlers, json);
  g_string_append_c (json, '}');
}

/* Only D-Bus lists the handlers. */
static gboolean
fetch (HwCliBusInfo *info, HwCli *cli, const char *name, GError **error)
{
  g_autoptr (GVariant) properties = NULL;
  g_autoptr (GVariant) listed = NULL;
  g_autoptr (GVariant) handlers = NULL;

  properties = headway_client_describe_bus (hw_cli_get_client (cli), name, NULL, error);
  if (properties == NULL)
    return FALSE;
  hw_cli_bus_info_init (info, properties);
  /* The caller may be allowed to see the bus, but not its groups. */
  info->groups = headway_client_list_groups (hw_cli_get_client (cli), name, NULL, NULL);
  if (cli->http_url != NULL)
    return TRUE;
  listed =
    hw_cli_dbus_call (cli, name, HW_DBUS_BUS_INTERFACE, "ListHandlers", NULL, "(aa{sv})", error);
  if (listed == NULL)
    return FALSE;
  handlers = g_variant_get_child_value (listed, 0);
  info->handlers = g_ptr_array_new_with_free_func ((GDestroyNotify) handler_info_free);
  info->more_handlers = handler_info_read (info->handlers, handlers);
  return TRUE;
}

/* "handler      wind of prog:guard.py: suspended, it does not answer" */
static void
describe_handler (const HandlerInfo *handler, GString *text)
{
  g_autofree char *name = hw_cli_neutralise (handler->name, -1);
  g_autofree char *program =
    hw_cli_neutralise (*handler->program != '\0' ? handler->program : "system", -1);
  const char *state = hw_cli_describe_handler_state (handler->state);

  g_string_append_c (text, '\n');
  g_string_append_printf (text, _ ("handler      %s of %s, phase %s"), name, program,
                          handler->phase);
  if (*state != '\0')
    g_string_append_printf (text, ": %s", state);
}

static void
describe_store (const HwCliBusInfo *info, GString *text)
{
  g_autofree char *bytes = g_format_size_full (info->store_bytes, G_FORMAT_SIZE_IEC_UNITS);
  g_autofree char *most = g_format_size_full (info->keep_bytes, G_FORMAT_SIZE_IEC_UNITS);
  g_autofree char *state = hw_cli_neutralise (info->store_state, -1);
  g_autoptr (GDateTime) first =
               g_date_time_new_from_unix_local ((gint64) (info->first_event_time / G_USEC_PER_SEC));
  g_autofree char *time = first != NULL ? g_date_time_format (first, "%F %T") : NULL;

  if (info->first_event_time > 0 && time != NULL)
    g_string_append_printf (text, _ ("oldest event %s\n"), time);
  g_string_append_printf (text, _ ("on the disk  %s of %s, state %s\n"), bytes, most, state);
}

static void
describe_limits (const HwCliBusInfo *info, GString *text)
{
  for (const HwField *spec = hw_bus_option_fields; spec->key != NULL; spec++)
    {
      g_autofree char *value = NULL;
      guint64 limit;

      if (!lookup_limit (info, spec, &limit))
        continue;
      value = hw_unit_from_name (spec->key) == HW_UNIT_BYTES
                ? g_format_size_full (limit, G_FORMAT_SIZE_IEC_UNITS)
                : g_strdup (HW_CLI_NUMBER (limit));
      g_string_append_printf (text, _ ("limit        %s: %s\n"), spec->key,
                              limit > 0 ? value : _ ("unlimited"));
    }
}

static char *
describe (const HwCliBusInfo *info)
{
  g_autofree char *name = hw_cli_neutralise (info->name != NULL ? info->name : "", -1);
  g_autofree char *epoch = hw_cli_neutralise (info->epoch != NULL ? info->epoch : "", -1);
  g_autofree char *storage = hw_cli_neutralise (info->storage != NULL ? info->storage : "", -1);
  g_autofree char *bytes = g_format_size_full (info->ring_bytes, G_FORMAT_SIZE_IEC_UNITS);
  GString *text = g_string_new (NULL);

  g_string_append_printf (text, _ ("name         %s\n"), name);
  g_string_append_printf (text, _ ("epoch        %s\n"), epoch);
  g_string_append_printf (text, _ ("storage      %s\n"), storage);
  g_string_append_printf (text, _ ("last event   %s\n"), HW_CLI_NUMBER (info->last_event_id));
  g_string_append_printf (text, _ ("first kept   %s\n"), HW_CLI_NUMBER (info->first_event_id));
  if (info->store_state != NULL)
    describe_store (info, text);
  if (info->keep_seconds > 0)
    g_string_append_printf (text, _ ("kept for     %s s\n"), HW_CLI_NUMBER (info->keep_seconds));
  if (g_strcmp0 (info->when_full, "refuse") == 0)
    g_string_append_printf (text, _ ("when full    %s\n"), info->when_full);
  g_string_append_printf (text, _ ("ring size    %s events\n"), HW_CLI_NUMBER (info->ring_size));
  g_string_append_printf (text, _ ("ring holds   %s\n"), bytes);
  describe_limits (info, text);
  g_string_append_printf (text, _ ("subscribers  %s"), HW_CLI_NUMBER (info->subscribers));
  if (info->groups != NULL)
    hw_cli_groups_append_summary (info->groups, text);
  for (guint i = 0; info->handlers != NULL && i < info->handlers->len; i++)
    describe_handler (g_ptr_array_index (info->handlers, i), text);
  if (info->more_handlers > 0)
    {
      g_string_append_c (text, '\n');
      g_string_append_printf (text, ngettext ("… %u more", "… %u more", info->more_handlers),
                              info->more_handlers);
    }
  return g_string_free (text, FALSE);
}

int
hw_cli_bus_info_show (HwCli *cli, const char *name, gboolean json)
{
  g_auto (HwCliBusInfo) info = { 0 };
  g_autoptr (GString) object = g_string_new (NULL);
  g_autofree char *text = NULL;
  g_autoptr (GError) error = NULL;

  if (!fetch (&info, cli, name, &error))
    return hw_cli_fail (error);
  hw_cli_bus_info_append_json (&info, object);
  text = describe (&info);
  return hw_cli_print_line (json ? object->str : text);
}

int
hw_cli_info (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = { "info", "NAME", _ ("Show the state of a bus."), NULL, 1, 1 };
  gboolean json = FALSE;
  g_auto (GStrv) words = NULL;
  const GOptionEntry entries[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &json, N_ ("Print a JSON object"), NULL }, { NULL }
  };

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  return hw_cli_bus_info_show (cli, words[0], json);
}
