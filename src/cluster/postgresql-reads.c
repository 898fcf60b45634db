/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The queries that fetch stored events for readers. */
#include "config.h"

#include "cluster/postgresql-private.h"

#include "cluster/topics.h"

static HwQuery *
ask_search (const HwRead *read)
{
  HwQuery *query = hw_query_new (HW_QUERY_SEARCH, read->log);

  hw_query_add_number (query, read->after);
  hw_query_add_number (query, read->until_id);
  hw_query_add_number (query, read->max_bytes);
  hw_query_add_string (query, hw_topics_encode_patterns (read->keys), TRUE);
  return query;
}

/* A read that a lost connection has interrupted is still the current one. */
HwQuery *
hw_cluster_ask_read (HwCluster *self)
{
  const HwRead *read;
  HwQuery *query;

  hw_reads_begin (&self->reads);
  read = self->reads.current;
  if (read == NULL || g_get_monotonic_time () < self->next_read_us)
    return NULL;
  if (read->keys != NULL)
    return ask_search (read);
  query =
    hw_query_new (hw_log_is_led_here (read->log) ? HW_QUERY_READ_HELD : HW_QUERY_READ, read->log);
  hw_query_add_number (query, read->after);
  hw_query_add_number (query, G_MAXINT64);
  hw_query_add_number (query, read->max_bytes);
  return query;
}

/* The reader gets the rows up to the first hole. */
static void
take_rows (HwCluster *self, const PGresult *result)
{
  HwRead *read = self->reads.current;
  HwAnswer bus = { result, "bus" };
  guint64 last_id = 0;

  if (hw_answer_next (&bus) && read->log->options.storage == HW_STORAGE_CLUSTER)
    hw_log_set_first (read->log, bus.number);
  for (HwAnswer at = { result, "commit" }; hw_answer_next (&at);)
    {
      const HwRow *row = hw_answer_take_row (&at, read->rows);

      if (row != NULL && read->rows->len > 1 && row->last_id - row->count != last_id)
        g_array_set_size (read->rows, read->rows->len - 1);
      else if (row != NULL || read->rows->len == 0)
        last_id = at.id;
    }
  for (HwAnswer at = { result, "held" }; hw_answer_next (&at); last_id = at.id)
    {
      g_autoptr (HwEvent) event = hw_event_from_record (at.data, read->log->system->table);

      if (event != NULL)
        hw_rows_add_held (read->rows, 0, event);
    }
  /* The read goes on behind rows that are all damaged. */
  if (read->rows->len == 0 && last_id > 0)
    read->after = last_id;
  else
    hw_reads_finish (&self->reads);
}

/* A search ends in front of missing or damaged rows. If it gets nowhere, it is repeated as an
 * ordinary read, which tells the reader of the gap. */
static void
take_search (HwCluster *self, const PGresult *result)
{
  HwRead *read = self->reads.current;
  HwAnswer searched = { result, "searched" };
  guint64 taken_id = 0;
  gsize bytes = 0;

  if (hw_answer_next (&searched) && searched.id > read->after)
    read->searched_id = searched.id;
  for (HwAnswer at = { result, "commit" }; hw_answer_next (&at); taken_id = at.id)
    {
      g_autoptr (GArray) whole = hw_rows_new ();
      const HwRow *row = bytes <= read->max_bytes ? hw_answer_take_row (&at, whole) : NULL;

      if (row == NULL)
        {
          read->searched_id = taken_id;
          break;
        }
      bytes += hw_topics_select (read->rows, row, read->keys);
    }
  if (read->searched_id > 0)
    hw_reads_finish (&self->reads);
  else
    g_clear_pointer (&read->keys, g_bytes_unref);
}

void
hw_cluster_take_read (HwCluster *self, const PGresult *result)
{
  if (self->asked == HW_QUERY_SEARCH)
    take_search (self, result);
  else
    take_rows (self, result);
}
