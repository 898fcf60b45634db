/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/shared-query.h"

#include <string.h>

#define BYTEA_OID 17

/* The index of the last argument of an append, which is itself an array. */
#define TOPICS (HW_QUERY_ARGUMENTS_MAX - 1)

/* The start of an array with one dimension, in the binary format of PostgreSQL. */
typedef struct
{
  guint32 dimensions, flags, type, length, first_subscript;
} ArrayHead;

/* @value: (nullable). @length: -1 for a string. */
static void
append_element (GString *array, const char *value, gssize length)
{
  gssize size = value != NULL && length < 0 ? (gssize) strlen (value) : length;
  guint32 head = GUINT32_TO_BE ((guint32) size);

  g_string_append_len (array, (const char *) &head, sizeof head);
  if (value != NULL)
    g_string_append_len (array, value, size);
}

/* Returns: the number of new elements. */
static guint32
append_call (GString *array, const HwQuery *query)
{
  ArrayHead topics = { 0 };
  g_autofree char *n_topics = NULL;

  append_element (array, hw_query_get_name (query), -1);
  for (int i = 0; i < TOPICS; i++)
    append_element (array, query->values[i], query->is_binary[i] ? query->lengths[i] : -1);
  if (query->kind == HW_QUERY_APPEND)
    memcpy (&topics, query->values[TOPICS], sizeof topics);
  n_topics = g_strdup_printf ("%u", GUINT32_FROM_BE (topics.length));
  append_element (array, n_topics, -1);
  if (query->kind == HW_QUERY_APPEND)
    g_string_append_len (array, query->values[TOPICS] + sizeof topics,
                         query->lengths[TOPICS] - (gssize) sizeof topics);
  return TOPICS + 2 + GUINT32_FROM_BE (topics.length);
}

HwQuery *
hw_shared_query_new (const GPtrArray *queries)
{
  HwQuery *self = hw_query_new (HW_QUERY_SHARED_READ, NULL);
  GString *array = g_string_new (NULL);
  ArrayHead head = { .dimensions = GUINT32_TO_BE (1),
                     .type = GUINT32_TO_BE (BYTEA_OID),
                     .first_subscript = GUINT32_TO_BE (1) };

  for (guint i = 0; i < queries->len; i++)
    {
      const HwQuery *query = g_ptr_array_index (queries, i);

      head.length += append_call (array, query);
      if (query->kind != HW_QUERY_FOLLOW)
        self->kind = HW_QUERY_SHARED_WRITE;
    }
  head.length = GUINT32_TO_BE (head.length);
  hw_query_add_string (self, g_string_prepend_len (array, (const char *) &head, sizeof head), TRUE);
  return self;
}

PGresult *
hw_shared_query_split (const PGresult *result, int *row)
{
  g_autoptr (PGresult) part = PQcopyResult (result, PG_COPYRES_ATTRS);
  HwAnswer end = { .result = result, .kind = "end", .next = *row };
  int first = *row;

  if (!hw_answer_next (&end))
    return NULL;
  *row = end.next;
  for (int at = first; at < end.next - 1; at++)
    for (int column = 0; column < PQnfields (result); column++)
      if (!PQsetvalue (part, at - first, column, PQgetvalue (result, at, column),
                       PQgetlength (result, at, column)))
        return NULL;
  return g_steal_pointer (&part);
}
