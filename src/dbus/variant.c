/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/variant.h"

#include <string.h>

/* @text: UTF-8 without a NUL at the end. g_variant_new_string() would check it once more. */
static GVariant *
new_string (const char *text, gsize length)
{
  char *copy = g_malloc (length + 1);
  g_autoptr (GBytes) bytes = NULL;

  memcpy (copy, text, length);
  copy[length] = '\0';
  bytes = g_bytes_new_take (copy, length + 1);
  return g_variant_new_from_bytes (G_VARIANT_TYPE_STRING, bytes, TRUE);
}

static GVariant *
new_extra (HwEvent *event, guint64 resume_id)
{
  const char *client = hw_event_get_client (event);
  gsize meta_length;
  const char *meta = hw_event_get_meta (event, &meta_length);
  GVariantBuilder builder;

  g_variant_builder_init (&builder, G_VARIANT_TYPE_VARDICT);
  if (client != NULL)
    g_variant_builder_add (&builder, "{sv}", "client", g_variant_new_string (client));
  if (meta != NULL)
    g_variant_builder_add (&builder, "{sv}", "meta", new_string (meta, meta_length));
  if (hw_event_is_retained (event))
    g_variant_builder_add (&builder, "{sv}", "retain", g_variant_new_boolean (TRUE));
  if (resume_id > 0)
    g_variant_builder_add (&builder, "{sv}", "resume-id", g_variant_new_uint64 (resume_id));
  return g_variant_builder_end (&builder);
}

GVariant *
hw_variant_new_event (HwEvent *event, guint64 resume_id)
{
  gsize data_length;
  const char *data = hw_event_get_data (event, &data_length);
  GVariant *parts[] = {
    g_variant_new_uint64 (event->id),
    g_variant_new_string (hw_event_get_topic (event)),
    g_variant_new_string (hw_event_get_type (event)),
    g_variant_new_string (event->principal->name),
    g_variant_new_int64 (hw_event_get_timestamp (event)),
    new_string (data, data_length),
    new_extra (event, resume_id),
  };

  return g_variant_new_tuple (parts, G_N_ELEMENTS (parts));
}
