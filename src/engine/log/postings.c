/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/postings.h"

/* Only this many prefixes of a topic get a key, which limits the number of postings per event. */
#define PREFIXES_MAX 6

#define BLOCK_MASK ((guint32) HW_POSTINGS_BLOCKS - 1)

#define FNV_BASIS 2166136261U
#define FNV_PRIME 16777619U

static guint32
get_block (guint64 id)
{
  return (guint32) (id / HW_BLOCK_IDS) & BLOCK_MASK;
}

/* Turns a hash into a key, which consists of the high bits. FNV-1a does not spread the last bytes
 * of the text into those bits well, so the hash is mixed once more. */
static guint32
finish_key (guint32 hash)
{
  return (hash ^ hash >> 15) * 0x9e3779b1U & ~BLOCK_MASK;
}

/* Writes the keys of the prefixes of @text that end in a dot, up to the first `*`. If there is no
 * `*`, the key of the whole text follows. Returns: the number of keys. */
static guint
compute_keys (const char *text, guint32 keys[PREFIXES_MAX + 1])
{
  guint32 hash = FNV_BASIS;
  guint n = 0;

  for (; *text != '\0' && *text != '*'; text++)
    {
      hash = (hash ^ (guchar) *text) * FNV_PRIME;
      if (*text == '.' && n < PREFIXES_MAX)
        keys[n++] = finish_key (hash);
    }
  if (*text == '\0')
    keys[n++] = finish_key (hash);
  return n;
}

GBytes *
hw_postings_find_keys (const char *const *patterns)
{
  g_autoptr (GArray) found = hw_postings_new ();

  for (; *patterns != NULL; patterns++)
    {
      guint32 keys[PREFIXES_MAX + 1];
      guint n = compute_keys (*patterns, keys);

      if (n == 0)
        return NULL;
      g_array_append_val (found, keys[n - 1]);
    }
  hw_postings_sort (found);
  return found->len > 0 ? g_bytes_new (found->data, found->len * sizeof (guint32)) : NULL;
}

GArray *
hw_postings_new (void)
{
  return g_array_new (FALSE, FALSE, sizeof (guint32));
}

/* Whether @posting is among the last few postings. Consecutive events often share their topic or a
 * prefix, so this removes most duplicates before they have to be sorted. */
static gboolean
is_recent (const GArray *self, guint32 posting)
{
  for (guint i = self->len - MIN (self->len, PREFIXES_MAX + 1); i < self->len; i++)
    if (g_array_index (self, guint32, i) == posting)
      return TRUE;
  return FALSE;
}

void
hw_postings_add (GArray *self, guint64 id, const char *topic)
{
  guint32 keys[PREFIXES_MAX + 1];
  guint n = compute_keys (topic, keys);

  for (guint i = 0; i < n; i++)
    if (!is_recent (self, keys[i] | get_block (id)))
      g_array_append_vals (self, &(guint32){ keys[i] | get_block (id) }, 1);
}

/* One pass of a radix sort. The store sorts postings while it commits events, and qsort() would
 * take ten times as long. */
static void
sort_by_byte (const guint32 *from, guint32 *to, guint n, guint shift)
{
  guint starts[256 + 1] = { 0 };

  for (guint i = 0; i < n; i++)
    starts[(from[i] >> shift & 255) + 1]++;
  for (guint i = 1; i < 256; i++)
    starts[i] += starts[i - 1];
  for (guint i = 0; i < n; i++)
    to[starts[from[i] >> shift & 255]++] = from[i];
}

void
hw_postings_sort (GArray *self)
{
  guint32 *postings = (guint32 *) self->data;
  g_autofree guint32 *other = g_new (guint32, self->len);
  guint n = 0;

  for (guint shift = 0; shift < 32; shift += 16)
    {
      sort_by_byte (postings, other, self->len, shift);
      sort_by_byte (other, postings, self->len, shift + 8);
    }
  for (guint i = 0; i < self->len; i++)
    if (n == 0 || postings[i] != postings[n - 1])
      postings[n++] = postings[i];
  g_array_set_size (self, n);
}

guint
hw_postings_bisect (const GArray *self, guint32 key)
{
  guint low = 0, high = self->len;

  while (low < high)
    if (g_array_index (self, guint32, (low + high) / 2) < key)
      low = (low + high) / 2 + 1;
    else
      high = (low + high) / 2;
  return low;
}

guint
hw_postings_find_block (const GArray *self, GBytes *keys, guint block)
{
  gsize size;
  const guint32 *each = g_bytes_get_data (keys, &size);
  guint found = HW_POSTINGS_BLOCKS;

  for (gsize i = 0; i < size / sizeof *each; i++)
    {
      guint at = hw_postings_bisect (self, each[i] | block);

      /* If that posting has another key, the difference is at least HW_POSTINGS_BLOCKS. */
      if (at < self->len)
        found = MIN (found, g_array_index (self, guint32, at) - each[i]);
    }
  return found;
}

void
hw_postings_select (const GArray *self, guint32 key, HwBlockSet *blocks)
{
  for (guint i = hw_postings_bisect (self, key); i < self->len; i++)
    {
      guint32 block = g_array_index (self, guint32, i) - key;

      /* The postings of the next key have begun. */
      if (block > BLOCK_MASK)
        break;
      blocks->words[block / 64] |= G_GUINT64_CONSTANT (1) << block % 64;
    }
}

guint64
hw_block_set_next (const HwBlockSet *self, guint64 id, guint64 last_id)
{
  while (id <= last_id)
    {
      guint32 block = get_block (id);
      guint64 rest = self->words[block / 64] >> block % 64;

      if ((rest & 1) != 0)
        return id;
      /* Go to the next block, or to the next word if this word has no further bit set. */
      id = (id / HW_BLOCK_IDS + (rest != 0 ? 1 : 64 - block % 64)) * HW_BLOCK_IDS;
    }
  return last_id + 1;
}
