/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/listed-job.h"

#include "cli/jobs/run/queue.h"

/* Ignores an entry of an unknown key or type, because headwayd may be newer. */
static void
set_field (const HwField *fields, const char *key, GVariant *value, gpointer values)
{
  const HwField *field = hw_fields_find (fields, key);

  if (field != NULL && field->type == HW_FIELD_TIME &&
      g_variant_is_of_type (value, G_VARIANT_TYPE_INT64))
    hw_field_set_number (field, values, (guint64) g_variant_get_int64 (value) / 1000);
  else if (field != NULL && field->type < HW_FIELD_TIME)
    hw_field_set (field, key, value, values, NULL);
}

static void
set_history (HwCliJob *self, GVariant *history)
{
  const HwField *fields = hw_fields_find (hw_job_fields, "history")->fields;
  guint n = (guint) g_variant_n_children (history);

  self->info.history = g_array_set_size (g_array_new (FALSE, TRUE, sizeof (HwAttempt)), n);
  for (guint i = 0; i < n; i++)
    {
      g_autoptr (GVariant) attempt = g_variant_get_child_value (history, i);
      GVariantIter iter;
      GVariant *value;
      const char *key;

      for (g_variant_iter_init (&iter, attempt);
           g_variant_iter_next (&iter, "{&sv}", &key, &value);)
        {
          g_ptr_array_add (self->values, value);
          set_field (fields, key, value, &g_array_index (self->info.history, HwAttempt, i));
        }
    }
}

static void
set_member (HwCliJob *self, const char *key, GVariant *value)
{
  char type = *g_variant_get_type_string (value);

  if (type == 's' && g_str_equal (key, "event"))
    self->event = g_variant_get_string (value, NULL);
  else if (type == 's' && g_str_equal (key, "exit"))
    self->exit = g_variant_get_string (value, NULL);
  else if (type == 'x' && g_str_equal (key, "duration-us"))
    self->duration_us = g_variant_get_int64 (value);
  else if (g_str_equal (key, "history") && g_variant_is_of_type (value, G_VARIANT_TYPE ("aa{sv}")))
    set_history (self, value);
  else
    set_field (hw_job_fields, key, value, &self->info);
}

HwCliJob *
hw_cli_job_new (GVariant *listed, const char *bus)
{
  HwCliJob *self = g_new (HwCliJob, 1);
  gsize n = g_variant_n_children (listed);

  *self = (HwCliJob){
    .info = { .status = HW_STATUS_UNKNOWN,
              .group = "",
              .worker = "",
              .reason = "",
              .stack = "",
              .progress = "",
              .result = "" },
    .bus = bus,
    .event = "",
    .listed = g_variant_ref (listed),
    .values = g_ptr_array_new_full ((guint) n, (GDestroyNotify) g_variant_unref),
  };
  for (gsize i = 0; i < n; i++)
    {
      g_autoptr (GVariant) entry = g_variant_get_child_value (listed, i);
      g_autoptr (GVariant) key = g_variant_get_child_value (entry, 0);
      g_autoptr (GVariant) boxed = g_variant_get_child_value (entry, 1);
      GVariant *value = g_variant_get_variant (boxed);

      g_ptr_array_add (self->values, value);
      set_member (self, g_variant_get_string (key, NULL), value);
    }
  return self;
}

void
hw_cli_job_free (HwCliJob *self)
{
  g_clear_pointer (&self->info.history, g_array_unref);
  g_ptr_array_unref (self->values);
  g_variant_unref (self->listed);
  g_free (self);
}

void
hw_cli_job_parse_event (HwCliJob *self)
{
  HwJsonIter iter;
  HwJson name, value;
  guint64 time_ms;

  self->topic = self->type = self->principal = self->data = self->meta = hw_json_parse ("");
  if (hw_json_iter_parse (&iter, self->event) != HW_JSON_OBJECT)
    return;
  while (hw_json_iter_next (&iter, &name, &value))
    if (hw_json_is (&name, "\"topic\""))
      self->topic = value;
    else if (hw_json_is (&name, "\"type\""))
      self->type = value;
    else if (hw_json_is (&name, "\"principal\""))
      self->principal = value;
    else if (hw_json_is (&name, "\"data\""))
      self->data = value;
    else if (hw_json_is (&name, "\"_meta\""))
      self->meta = value;
  if (hw_json_get_member (&self->meta, "serverTimestamp", &value) &&
      hw_json_get_uint (&value, G_MAXUINT64, &time_ms))
    self->published_ms = (gint64) time_ms;
}

gboolean
hw_cli_job_is_command (const HwCliJob *self)
{
  return g_str_equal (self->info.group, HW_RUN_GROUP);
}
