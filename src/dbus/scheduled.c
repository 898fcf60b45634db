/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/scheduled.h"

#include "base/clock.h"
#include "dbus/variant.h"
#include "engine/options.h"

#define LIST_TYPE "a(ts" HW_VARIANT_EVENT ")"

/* A cancellation on its way to the disk. It completes even if the caller leaves. */
typedef struct
{
  HwDBusCall *call; /* owned until it is answered */
  HwDBusCharge charge;
} Cancellation;

static gboolean
read_page_arguments (HwDBusCall *call, HwSchedulePosition *after, guint *limit, GError **error)
{
  g_auto (GStrv) parts = NULL;
  const char *text;

  g_variant_get (call->arguments, "(&su)", &text, limit);
  parts = g_strsplit (text, "-", -1);
  if (*limit == 0)
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "max_events is 0; expected 1 or more (a call returns at most %d events)",
                 HW_REPLY_EVENTS);
  else if (*text != '\0' &&
           (g_strv_length (parts) != 2 ||
            !g_ascii_string_to_signed (parts[0], 10, 0, G_MAXINT64, &after->at_ms, NULL) ||
            !g_ascii_string_to_unsigned (parts[1], 10, 0, G_MAXUINT64, &after->number, NULL)))
    g_set_error_literal (
      error, HW_ERROR, HW_ERROR_INVALID_OPTION,
      "invalid value for \"after\"; expected the empty string, or \"next\" from the previous call");
  else
    return TRUE;
  return FALSE;
}

void
hw_dbus_list_scheduled (HwDBusCall *call, HwBus *bus)
{
  HwSchedulePosition position = { 0 };
  g_autoptr (GArray) events = NULL;
  g_autofree char *next = NULL;
  gboolean has_more = FALSE;
  GError *error = NULL;
  GVariantBuilder list;
  guint limit;

  if (read_page_arguments (call, &position, &limit, &error))
    events =
      hw_engine_list_scheduled (call->door->engine, &call->peer->caller, bus, position,
                                MIN (limit, HW_REPLY_EVENTS), hw_clock_now (), &has_more, &error);
  if (events == NULL)
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  g_variant_builder_init (&list, G_VARIANT_TYPE (LIST_TYPE));
  for (guint i = 0; i < events->len; i++)
    {
      const HwScheduled *scheduled = &g_array_index (events, HwScheduled, i);

      position = scheduled->position;
      g_variant_builder_add (&list, "(ts@" HW_VARIANT_EVENT ")", (guint64) position.at_ms,
                             scheduled->key != NULL ? scheduled->key : "",
                             hw_variant_new_event (scheduled->event, 0));
    }
  next =
    g_strdup_printf ("%" G_GINT64_FORMAT "-%" G_GUINT64_FORMAT, position.at_ms, position.number);
  hw_dbus_call_return (call, g_variant_new ("(" LIST_TYPE "s)", &list, has_more ? next : ""));
}

static void
on_cancelled (guint count, const GError *error, gpointer user_data)
{
  g_autofree Cancellation *self = user_data;

  hw_dbus_charge_release (&self->charge);
  if (error != NULL)
    hw_dbus_call_fail (self->call, g_error_copy (error));
  else
    hw_dbus_call_return (self->call, g_variant_new ("(u)", count));
}

void
hw_dbus_cancel_scheduled (HwDBusCall *call, HwBus *bus)
{
  static const HwOptionSpec specs[] = { { "all", HW_OPTION_BOOLEAN, 0 }, { NULL } };
  Cancellation *self = g_new0 (Cancellation, 1);
  g_autoptr (GVariant) options = NULL;
  g_autoptr (GError) error = NULL;
  gboolean is_all = FALSE;
  const char *key;

  self->call = call;
  g_variant_get (call->arguments, "(&s@a{sv})", &key, &options);
  if (hw_options_parse (options, specs, &is_all, NULL, &error) && is_all != (*key == '\0'))
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                         "expected either a key, or the empty string with option \"all\"");
  if (error == NULL &&
      hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_CALL, 0, NULL, &error))
    hw_engine_cancel_scheduled (call->door->engine, &call->peer->caller, bus, is_all ? NULL : key,
                                hw_clock_now (), on_cancelled, self);
  else
    on_cancelled (0, error, self);
}
