/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the tables of options and replies as JSON, for test-contract.py. */
#include "config.h"

#include "base/names.h"
#include "base/operations.h"
#include "wire/publish-options.h"

static void
print_strings (const char *member, const char *const *strings)
{
  g_print (",\"%s\":[", member);
  for (guint i = 0; strings != NULL && strings[i] != NULL; i++)
    g_print ("%s\"%s\"", i > 0 ? "," : "", strings[i]);
  g_print ("]");
}

static void
print_flag (const char *member, gboolean is_set)
{
  g_print (",\"%s\":%s", member, is_set ? "true" : "false");
}

static void
print_fields (const char *member, const HwField *fields)
{
  g_print ("\"%s\":[", member);
  for (const HwField *at = fields; at != NULL && at->key != NULL; at++)
    {
      g_autoptr (GString) signature = g_string_new (NULL);

      if (at->type != HW_FIELD_STRUCT)
        hw_field_append_signature (at, HW_DBUS_EVENT, signature);
      g_print (
        "%s{\"key\":\"%s\",\"json\":\"%s\",\"signature\":\"%s\",\"minimum\":%" G_GUINT64_FORMAT
        ",\"maximum\":%" G_GUINT64_FORMAT ",\"initial\":%" G_GUINT64_FORMAT,
        at > fields ? "," : "", at->key, hw_field_get_json_name (at), signature->str, at->minimum,
        at->maximum, at->initial);
      print_strings ("words", at->words);
      print_flag ("required", (at->flags & HW_FIELD_REQUIRED) != 0);
      print_flag ("optional", (at->flags & HW_FIELD_OPTIONAL) != 0);
      print_flag ("not_empty", (at->flags & HW_FIELD_NOT_EMPTY) != 0);
      print_flag ("no_json", (at->flags & HW_FIELD_NO_JSON) != 0);
      print_flag ("nullable", (at->flags & HW_FIELD_NULLABLE) != 0);
      print_flag ("any_json", at->type == HW_FIELD_JSON);
      print_flag ("whole_body", (at->flags & HW_FIELD_WHOLE_BODY) != 0);
      g_print (",");
      print_fields ("fields", at->fields);
      g_print ("}");
    }
  g_print ("]");
}

static void
print_operation (const HwOperation *self)
{
  g_autofree char *in = hw_arguments_dup_signature (self->in, self->request);
  g_autofree char *out = hw_arguments_dup_signature (self->out, self->reply);

  g_print ("{\"name\":\"%s\",\"method\":\"%s\",\"path\":\"%s\",\"in\":\"%s\",\"out\":\"%s\"",
           self->name, self->http_method, self->path, in, out);
  print_strings ("arguments", self->in);
  print_strings ("results", self->out);
  print_flag ("of_group", hw_operation_is_of_group (self));
  print_flag ("has_body", hw_operation_has_body (self));
  print_flag ("properties", (self->flags & HW_OPERATION_PROPERTIES) != 0);
  g_print (",");
  print_fields ("request", self->request);
  g_print (",");
  print_fields ("reply", self->reply);
  g_print ("}");
}

int
main (void)
{
  static const struct
  {
    const char *name;
    const HwField *fields;
  } tables[] = {
    { "bus", hw_bus_fields },
    { "bus_creation", hw_bus_creation_fields },
    { "counts", hw_group_count_fields },
    { "Publish", hw_publish_fields },
    { "PublishMany", hw_publish_many_fields },
    { "events", hw_publish_events_fields },
    { "topics/{topic}", hw_publish_topic_fields },
  };

  g_print ("{\"operations\":[");
  for (guint id = 0; id < HW_N_PUBLIC_OPERATIONS; id++)
    {
      g_print ("%s", id > 0 ? "," : "");
      print_operation (&hw_operations[id]);
    }
  g_print ("]");
  for (gsize i = 0; i < G_N_ELEMENTS (tables); i++)
    {
      g_print (",");
      print_fields (tables[i].name, tables[i].fields);
    }
  g_print ("}\n");
  return 0;
}
