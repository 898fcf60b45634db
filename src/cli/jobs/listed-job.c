/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/listed-job.h"

#include "base/fields-json.h"
#include "cli/jobs/run/queue.h"

/* The job and its event add two levels around the data. */
static constexpr guint DEPTH_MAX = HW_JSON_DEPTH_MAX + 2;

static void read_members (HwCliJob *self,
                          const HwField *fields,
                          const HwJson *object,
                          void *values);

static GArray *
read_items (HwCliJob *self, const HwField *field, const HwJson *array)
{
  GArray *items = g_array_new (FALSE, TRUE, (guint) field->size);
  HwJsonIter iter;
  HwJson item;

  for (hw_json_iter_init (&iter, array); hw_json_iter_next (&iter, NULL, &item);)
    {
      g_array_set_size (items, items->len + 1);
      read_members (self, field->fields, &item, items->data + (items->len - 1) * field->size);
    }
  return items;
}

/* Ignores a value of another type, and an unknown word, because headwayd may be newer. */
static void
read_member (HwCliJob *self, const HwField *field, const HwJson *json, void *values)
{
  void *member = G_STRUCT_MEMBER_P (values, field->offset);
  char *text = self->texts + (json->text - g_variant_get_string (self->json, NULL));
  guint64 number;

  if (field->type == HW_FIELD_EVENT)
    self->event = *json;
  else if (field->type == HW_FIELD_DICTS && json->type == HW_JSON_ARRAY)
    *(GArray **) member = read_items (self, field, json);
  else if (field->type == HW_FIELD_BOOLEAN)
    hw_json_get_boolean (json, member);
  else if (field->type == HW_FIELD_INT32)
    hw_json_get_int (json, G_MAXINT, member);
  else if (field->type == HW_FIELD_JSON)
    {
      text[json->length] = '\0';
      *(char **) member = text;
    }
  else if (field->type == HW_FIELD_STRING)
    {
      if (json->type == HW_JSON_STRING && hw_json_decode_string (json, text, NULL))
        *(char **) member = text;
    }
  else if (field->type == HW_FIELD_WORD)
    {
      for (guint i = 0; field->words[i] != NULL; i++)
        if (hw_json_string_equals (json, field->words[i]))
          hw_field_set_number (field, values, i);
    }
  else if (field->type != HW_FIELD_DICTS && hw_json_get_uint (json, G_MAXUINT64, &number))
    hw_field_set_number (field, values, number);
}

static void
read_members (HwCliJob *self, const HwField *fields, const HwJson *object, void *values)
{
  HwJson members[HW_FIELDS_MAX];

  hw_fields_find_members (fields, object, members);
  for (const HwField *at = fields; at->key != NULL; at++)
    if (members[at - fields].text != NULL)
      read_member (self, at, &members[at - fields], values);
}

HwCliJob *
hw_cli_job_new (GVariant *listed, const char *bus, GError **error)
{
  g_autoptr (GVariant) json = g_variant_lookup_value (listed, "json", G_VARIANT_TYPE_STRING);
  gsize length = 0;
  const char *text = json != NULL ? g_variant_get_string (json, &length) : "";
  HwJson object;
  HwCliJob *self;

  if (!hw_json_validate (text, length, DEPTH_MAX, &object, error))
    return NULL;
  self = g_new (HwCliJob, 1);
  *self = (HwCliJob){
    .info = { .status = HW_STATUS_UNKNOWN,
              .group = "",
              .worker = "",
              .reason = "",
              .stack = "",
              .progress = "",
              .result = "" },
    .bus = bus,
    .event = { .text = "" },
    .json = g_steal_pointer (&json),
    .texts = g_memdup2 (text, length + 1),
  };
  read_members (self, hw_job_fields, &object, &self->info);
  return self;
}

void
hw_cli_job_free (HwCliJob *self)
{
  g_clear_pointer (&self->info.history, g_array_unref);
  g_variant_unref (self->json);
  g_free (self->texts);
  g_free (self->exit);
  g_free (self);
}

void
hw_cli_job_parse_event (HwCliJob *self)
{
  HwJsonIter iter;
  HwJson name, value;
  guint64 time_ms;

  self->topic = self->type = self->principal = self->data = self->meta =
    (HwJson){ .text = "", .type = HW_JSON_INVALID };
  if (self->event.type != HW_JSON_OBJECT)
    return;
  hw_json_iter_init (&iter, &self->event);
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
