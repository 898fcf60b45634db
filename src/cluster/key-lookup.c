/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/key-lookup.h"

#include "base/json.h"

#include <string.h>

#define KEYS_PER_QUERY 1024

void
hw_key_lookup_reset (HwKeyLookup *self)
{
  g_queue_clear_full (&self->wanted, g_free);
  self->n_answered = self->n_asked = self->n_added;
}

guint64
hw_key_lookup_add (HwKeyLookup *self, const HwBatch *batch, guint32 account)
{
  g_autofree char *name = g_strjoin (" ", batch->key, hw_batch_get_principal (batch)->name, NULL);
  GString *member = g_string_new (NULL);

  hw_json_append_string (member, name, strlen (name));
  g_string_append_printf (member, ":%u", account);
  g_queue_push_tail (&self->wanted, g_string_free (member, FALSE));
  return ++self->n_added;
}

HwQuery *
hw_key_lookup_ask (HwKeyLookup *self, const HwLog *log)
{
  HwQuery *query;
  GString *json;

  if (self->wanted.length == 0)
    return NULL;
  json = g_string_new ("{");
  for (guint i = 0; i < KEYS_PER_QUERY && self->wanted.length > 0; i++, self->n_asked++)
    {
      g_autofree char *member = g_queue_pop_head (&self->wanted);

      g_string_append (json, i > 0 ? "," : "");
      g_string_append (json, member);
    }
  query = hw_query_new (HW_QUERY_FIND_KEYS, log);
  hw_query_add_string (query, g_string_append_c (json, '}'), FALSE);
  return query;
}

void
hw_key_lookup_take_answer (HwKeyLookup *self, HwLog *log, const PGresult *result)
{
  for (HwAnswer at = { result, "key" }; hw_answer_next (&at);)
    hw_keys_load (log->keys, at.text, FALSE, log->system->table);
  self->n_answered = self->n_asked;
}
