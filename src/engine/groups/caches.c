/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/caches.h"

#include "engine/groups/take.h"

/* A read from the store is expected to bring at least this many bytes of events. */
#define READ_BYTES (64 * 1024)

/* Whether @cache has the event @id, or knows that it is lost. */
static gboolean
knows (const HwLogCache *cache, guint64 id)
{
  return (cache->events != NULL && g_hash_table_contains (cache->events, &id)) ||
         hw_log_cache_skip_gap (cache, id) > id;
}

/* Whether the latest read of @cache, which may be a read ahead, begins at most @reach ids before
 * @id and has not been used up. */
static gboolean
is_near (const HwLogCache *cache, guint64 id, guint64 reach)
{
  const HwLogReader *reader = &cache->reader;

  return (reader->read != 0 || reader->next_piece != NULL) && reader->asked_id <= id &&
         id - reader->asked_id <= reach;
}

HwEvent *
hw_group_get_event (HwGroup *self, guint64 id, gsize size, guint n_queues, gboolean *is_lost)
{
  HwLogCache *cache = &self->takes->cache;
  HwLogCache *near = NULL;

  if (self->groups->list->len == 1 || hw_log_lookup (self->groups->log, id) != NULL)
    return hw_log_cache_get (cache, id, n_queues, is_lost);
  HW_FOR_EACH_GROUP (group, self->groups)
    {
      HwLogCache *other = &group->takes->cache;

      if (knows (other, id))
        return hw_log_cache_get (other, id, n_queues, is_lost);
      if (is_near (other, id, size > 0 ? READ_BYTES / size : 0))
        near = other;
      /* Another group may be using the cache of this one, and must not hold it up. */
      if (hw_log_reader_is_waiting (&cache->reader))
        cache = other;
    }
  /* A cache keeps a read from the wanted event on, but the other groups need the earlier events
   * too. So ask for the first one. */
  if (near != NULL)
    {
      cache = near;
      hw_log_cache_get (cache, cache->reader.asked_id, n_queues, is_lost);
    }
  return hw_log_cache_get (cache, id, n_queues, is_lost);
}
