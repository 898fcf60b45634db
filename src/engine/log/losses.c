/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/losses.h"

#include "engine/event/topic.h"

#include <string.h>

#define ENTRIES_MAX 32

typedef struct
{
  guint64 id;
  char name[]; /* a topic, or a prefix including its final dot; no topic ends in a dot */
} Entry;

struct _HwLosses
{
  guint64 all_id; /* any event up to this id may be lost, whatever its topic */
  guint length;
  /* Index of the entry to try first, because consecutive events often have the same topic. */
  guint recent;
  gsize bytes; /* of the entries */
  /* Owned. Sorted by name, so that the entries with a common prefix are neighbours. */
  Entry *entries[ENTRIES_MAX + 1];
};

static gsize
measure_entry (const char *name)
{
  return sizeof (Entry) + strlen (name) + 1;
}

static void
insert_entry (HwLosses *self, guint at, const char *name, guint64 id)
{
  gsize size = measure_entry (name);
  Entry *entry = g_malloc (size);

  entry->id = id;
  memcpy (entry->name, name, size - sizeof (Entry));
  memmove (self->entries + at + 1, self->entries + at, (self->length++ - at) * sizeof (Entry *));
  self->entries[at] = entry;
  self->bytes += size;
}

static void
remove_entry (HwLosses *self, guint at)
{
  self->bytes -= measure_entry (self->entries[at]->name);
  g_free (self->entries[at]);
  memmove (self->entries + at, self->entries + at + 1, (--self->length - at) * sizeof (Entry *));
  self->recent = 0;
}

HwLosses *
hw_losses_new (guint64 id)
{
  HwLosses *self = g_new0 (HwLosses, 1);

  self->all_id = id;
  return self;
}

void
hw_losses_free (HwLosses *self)
{
  for (guint i = 0; i < self->length; i++)
    g_free (self->entries[i]);
  g_free (self);
}

/* --- Adding ---------------------------------------------------------------------------------- */

void
hw_losses_add_all (HwLosses *self, guint64 id)
{
  self->all_id = MAX (self->all_id, id);
  for (guint i = self->length; i-- > 0;)
    if (self->entries[i]->id <= id)
      remove_entry (self, i);
}

/* The prefix that two entries have in common. */
typedef struct
{
  const char *text; /* borrowed */
  gsize length;
  guint n_segments;
  guint64 id;
} Prefix;

static Prefix
find_prefix (const Entry *a, const Entry *b)
{
  Prefix prefix = { .text = a->name, .id = MAX (a->id, b->id) };

  for (gsize i = 0; a->name[i] != '\0' && a->name[i] == b->name[i]; i++)
    if (a->name[i] == '.')
      {
        prefix.length = i + 1;
        prefix.n_segments++;
      }
  return prefix;
}

static void
merge (HwLosses *self, Prefix prefix)
{
  g_autofree char *name = g_strndup (prefix.text, prefix.length);
  guint at = 0;

  for (guint i = self->length; i-- > 0;)
    if (strncmp (self->entries[i]->name, name, prefix.length) == 0)
      {
        prefix.id = MAX (prefix.id, self->entries[i]->id);
        remove_entry (self, i);
        at = i;
      }
  insert_entry (self, at, name, prefix.id);
}

/* Shrinks the table by merging the entries that have the longest common prefix. Among prefixes with
 * equally many segments, that with the newest loss is merged, because it belongs to the flood that
 * needs the room. If no entries share a prefix, the oldest entry is merged into `all_id`. */
static void
make_room (HwLosses *self)
{
  guint64 oldest_id = self->entries[0]->id;
  Prefix best = { 0 };

  for (guint i = 1; i < self->length; i++)
    {
      Prefix prefix = find_prefix (self->entries[i - 1], self->entries[i]);

      if (prefix.n_segments > best.n_segments ||
          (prefix.n_segments == best.n_segments && prefix.id > best.id))
        best = prefix;
      oldest_id = MIN (oldest_id, self->entries[i]->id);
    }
  if (best.n_segments > 0)
    merge (self, best);
  else
    hw_losses_add_all (self, oldest_id);
}

G_GNUC_NO_INLINE static void
search_and_add (HwLosses *self, const char *topic, guint64 id)
{
  guint low = 0, high = self->length;

  for (guint at = high / 2; low < high; at = (low + high) / 2)
    {
      Entry *entry = self->entries[at];
      int order = strcmp (topic, entry->name);

      if (order == 0)
        {
          entry->id = MAX (entry->id, id);
          self->recent = at;
          return;
        }
      if (order < 0)
        high = at;
      else
        low = at + 1;
    }
  if (id > self->all_id)
    insert_entry (self, low, topic, id);
  if (self->length > ENTRIES_MAX)
    make_room (self);
}

void
hw_losses_add (HwLosses *self, const char *topic, guint64 id)
{
  Entry *entry = self->entries[self->recent];

  if (self->length > 0 && id > entry->id && strcmp (topic, entry->name) == 0)
    entry->id = id;
  else
    search_and_add (self, topic, id);
}

/* --- Asking ---------------------------------------------------------------------------------- */

/* Whether @pattern matches any topic that begins with @prefix. A final `*` matches one or more
 * segments, unless it is the whole pattern, in which case it matches only one. */
static gboolean
matches_below (const char *pattern, const char *prefix)
{
  for (const char *at = pattern; *prefix != '\0'; prefix += strcspn (prefix, ".") + 1)
    {
      gsize length = strcspn (at, ".");
      gboolean is_star = length == 1 && *at == '*';

      if (at[length] == '\0')
        return is_star && at > pattern;
      if (!is_star && strncmp (at, prefix, length + 1) != 0)
        return FALSE;
      at += length + 1;
    }
  return TRUE;
}

static gboolean
could_match (const Entry *entry, const char *const *patterns)
{
  gboolean is_prefix = g_str_has_suffix (entry->name, ".");

  for (const char *const *at = patterns; *at != NULL; at++)
    if (is_prefix ? matches_below (*at, entry->name) : hw_topic_matches (*at, entry->name))
      return TRUE;
  return *patterns == NULL;
}

guint64
hw_losses_get_floor (const HwLosses *self, const char *const *patterns)
{
  guint64 id = self->all_id;

  for (guint i = 0; i < self->length; i++)
    if (self->entries[i]->id > id && could_match (self->entries[i], patterns))
      id = self->entries[i]->id;
  return id;
}

gsize
hw_losses_measure (const HwLosses *self)
{
  return self != NULL ? sizeof *self + self->bytes : 0;
}

/* --- As text --------------------------------------------------------------------------------- */

/* The first line has the id for all topics. Each entry follows as two lines, its name and its id.
 */
char *
hw_losses_to_text (const HwLosses *self)
{
  GString *text = g_string_new (NULL);

  g_string_printf (text, "%" G_GUINT64_FORMAT, self->all_id);
  for (guint i = 0; i < self->length; i++)
    g_string_append_printf (text, "\n%s\n%" G_GUINT64_FORMAT, self->entries[i]->name,
                            self->entries[i]->id);
  return g_string_free (text, FALSE);
}

HwLosses *
hw_losses_from_text (const char *text, guint64 max_id)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", -1);
  g_autoptr (HwLosses) self = hw_losses_new (0);
  guint n = g_strv_length (lines);
  guint64 id;

  if (n % 2 == 0 || !g_ascii_string_to_unsigned (lines[0], 10, 0, max_id, &self->all_id, NULL))
    return NULL;
  for (guint i = 1; i < n; i += 2)
    {
      if (!g_ascii_string_to_unsigned (lines[i + 1], 10, 0, max_id, &id, NULL))
        return NULL;
      hw_losses_add (self, lines[i], id);
    }
  return g_steal_pointer (&self);
}
