/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/match/index.h"

#include "base/limits.h"
#include "engine/match/filter.h"

#include <string.h>

/* The index is a tree of segments. A pattern `a.b` stands in the exact list of node a→b, and
 * `a.b.*` in its subtree list. Any other star leads to the star child. So a topic meets each
 * pattern at most once, and a match needs no check for doubles.
 *
 * A single table has the literal children of all nodes, by the hash of their whole path. A step
 * down then reads one cache line of the table and one of the node. A table for each node would cost
 * a further line.
 *
 * Segments come from outside, so the hash has a secret key. Nobody can choose segments that
 * collide. */

#define TABLE_MIN 16
/* A longer list of values gets a table of their places. */
#define SEARCHED_MAX 64

typedef struct _Node Node;

typedef struct
{
  gpointer *values; /* owned array of borrowed values */
  guint length;
  guint capacity;
  GHashTable *places; /* owned, nullable: value → its index */
} ValueList;

struct _Node
{
  Node *parent;     /* borrowed, NULL for the root */
  Node *star;       /* owned */
  guint64 hash;     /* of the path from the root */
  guint n_children; /* literal ones */
  guint length;
  ValueList exact;
  ValueList subtree;
  char segment[]; /* not ended by NUL */
};

typedef struct
{
  guint64 hash;
  Node *node; /* owned; NULL: the slot is free */
} Slot;

struct _HwTopicIndex
{
  Node *root;  /* owned */
  Slot *slots; /* owned, mask + 1 of them, at most half in use */
  guint mask;
  guint n_literals;
  guint n_nodes;
  guint n_values;
  gsize bytes;          /* of the nodes */
  gsize unshared_bytes; /* the same, if no filters shared any */
  guint64 key;
  ValueList everything; /* values that want every topic */
};

typedef struct
{
  const char *text;
  guint length;
  guint64 hash;
} Segment;

/* Both halves of the product of all 128 bits. */
static inline guint64
mix (guint64 a, guint64 b)
{
#ifdef __SIZEOF_INT128__
  __uint128_t product = (__uint128_t) a * b;

  return (guint64) product ^ (guint64) (product >> 64);
#else
  guint64 low = (a & G_MAXUINT32) * (b & G_MAXUINT32);
  guint64 middle = (a >> 32) * (b & G_MAXUINT32) + (low >> 32);
  guint64 other = (a & G_MAXUINT32) * (b >> 32) + (middle & G_MAXUINT32);

  return (a * b) ^ ((a >> 32) * (b >> 32) + (middle >> 32) + (other >> 32));
#endif
}

static inline guint64
load (const char *text, gsize size)
{
  guint64 word = 0;

  memcpy (&word, text, size);

  return word;
}

/* Words of constant size that overlap, since a copy of varying size is a call. */
static inline guint64
hash_segment (guint64 key, const char *text, gsize length)
{
  const guint64 odd = G_GUINT64_CONSTANT (0x9e3779b97f4a7c15);
  guint64 hash = key ^ (length * odd);

  if (length >= 8)
    {
      for (gsize i = 0; i + 8 < length; i += 8)
        hash = mix (hash ^ load (text + i, 8), odd ^ key);
      return mix (hash ^ load (text + length - 8, 8), odd);
    }
  if (length >= 4)
    return mix (hash ^ (load (text, 4) << 32 | load (text + length - 4, 4)), odd);
  if (length > 0)
    return mix (hash ^ (load (text, 1) << 16 | load (text + length / 2, 1) << 8 |
                        load (text + length - 1, 1)),
                odd);

  return mix (hash, odd);
}

static inline guint64
hash_path (const Node *parent, guint64 segment_hash)
{
  return mix (parent->hash ^ segment_hash, G_GUINT64_CONSTANT (0xd6e8feb86659fd93));
}

static inline Segment
take_segment (guint64 key, const char *text)
{
  const char *end = text;

  while (*end != '\0' && *end != '.')
    end++;

  return (Segment){ text, (guint) (end - text), hash_segment (key, text, (gsize) (end - text)) };
}

static inline gboolean
is_star (const Segment *segment)
{
  return segment->length == 1 && segment->text[0] == '*';
}

/* The slot of that child, or the free one where it would go. */
static inline guint
find_slot (HwTopicIndex *self, const Node *parent, const Segment *segment, guint64 hash)
{
  guint i = (guint) hash & self->mask;

  for (; self->slots[i].node != NULL; i = (i + 1) & self->mask)
    {
      const Node *node = self->slots[i].node;

      if (self->slots[i].hash == hash && node->parent == parent &&
          node->length == segment->length &&
          memcmp (node->segment, segment->text, segment->length) == 0)
        break;
    }

  return i;
}

static inline Node *
find_child (HwTopicIndex *self, const Node *parent, const Segment *segment)
{
  if (parent->n_children == 0)
    return NULL;

  return self->slots[find_slot (self, parent, segment, hash_path (parent, segment->hash))].node;
}

static void
place (HwTopicIndex *self, Slot slot)
{
  guint i = (guint) slot.hash & self->mask;

  while (self->slots[i].node != NULL)
    i = (i + 1) & self->mask;
  self->slots[i] = slot;
}

static void
resize (HwTopicIndex *self, guint n_slots)
{
  g_autofree Slot *old = g_steal_pointer (&self->slots);
  guint old_mask = self->mask;

  self->slots = g_new0 (Slot, n_slots);
  self->mask = n_slots - 1;
  for (guint i = 0; old != NULL && i <= old_mask; i++)
    {
      if (old[i].node != NULL)
        place (self, old[i]);
    }
}

static Node *
node_new (HwTopicIndex *self, Node *parent, const Segment *segment)
{
  Node *node = g_malloc0 (sizeof (Node) + segment->length);

  node->parent = parent;
  node->length = segment->length;
  if (segment->length > 0)
    memcpy (node->segment, segment->text, segment->length);
  if (parent != NULL)
    {
      node->hash = hash_path (parent, segment->hash);
      self->n_nodes++;
      self->bytes += HW_FILTER_NODE_BYTES + node->length;
    }

  return node;
}

static void
value_list_clear (ValueList *self)
{
  g_clear_pointer (&self->values, g_free);
  g_clear_pointer (&self->places, g_hash_table_unref);
  self->capacity = 0;
}

static void
node_free (Node *node)
{
  value_list_clear (&node->exact);
  value_list_clear (&node->subtree);
  g_free (node);
}

static Node *
ensure_child (HwTopicIndex *self, Node *parent, const Segment *segment)
{
  Node *child;

  if (is_star (segment))
    {
      if (parent->star == NULL)
        parent->star = node_new (self, parent, segment);
      return parent->star;
    }

  child = find_child (self, parent, segment);
  if (child != NULL)
    return child;

  if ((self->n_literals + 1) * 2 > self->mask + 1)
    resize (self, (self->mask + 1) * 2);

  child = node_new (self, parent, segment);
  place (self, (Slot){ child->hash, child });
  self->n_literals++;
  parent->n_children++;

  return child;
}

/* Takes a literal child out of the table, and closes the gap that a probe would stop at. */
static void
unplace (HwTopicIndex *self, Node *node)
{
  guint gap = (guint) node->hash & self->mask;

  while (self->slots[gap].node != node)
    gap = (gap + 1) & self->mask;

  for (guint i = (gap + 1) & self->mask; self->slots[i].node != NULL; i = (i + 1) & self->mask)
    {
      guint home = (guint) self->slots[i].hash & self->mask;

      if (((i - home) & self->mask) < ((i - gap) & self->mask))
        continue;
      self->slots[gap] = self->slots[i];
      gap = i;
    }
  self->slots[gap].node = NULL;

  self->n_literals--;
  node->parent->n_children--;
  if (self->mask + 1 > TABLE_MIN && self->n_literals * 8 < self->mask + 1)
    resize (self, (self->mask + 1) / 2);
}

static gboolean
node_is_empty (const Node *node)
{
  return node->star == NULL && node->n_children == 0 && node->exact.length == 0 &&
         node->subtree.length == 0;
}

static void
prune (HwTopicIndex *self, Node *node)
{
  while (node->parent != NULL && node_is_empty (node))
    {
      Node *parent = node->parent;

      if (parent->star == node)
        parent->star = NULL;
      else
        unplace (self, node);
      self->bytes -= HW_FILTER_NODE_BYTES + node->length;
      node_free (node);
      self->n_nodes--;
      node = parent;
    }
}

static void
value_list_set (ValueList *self, guint index, gpointer value)
{
  self->values[index] = value;
  if (self->places != NULL)
    g_hash_table_insert (self->places, value, GUINT_TO_POINTER (index));
}

static void
value_list_add (ValueList *self, gpointer value)
{
  if (self->length == self->capacity)
    {
      self->capacity = MAX (self->capacity * 2, 1);
      self->values = g_renew (gpointer, self->values, self->capacity);
    }
  if (self->length == SEARCHED_MAX && self->places == NULL)
    {
      self->places = g_hash_table_new (NULL, NULL);
      for (guint i = 0; i < self->length; i++)
        value_list_set (self, i, self->values[i]);
    }
  value_list_set (self, self->length++, value);
}

static gboolean
value_list_remove (ValueList *self, gpointer value)
{
  guint index = 0;

  if (self->places != NULL)
    index = GPOINTER_TO_UINT (g_hash_table_lookup (self->places, value));
  while (index < self->length && self->values[index] != value)
    index++;
  if (index == self->length)
    return FALSE;

  self->length--;
  value_list_set (self, index, self->values[self->length]);
  if (self->places != NULL)
    g_hash_table_remove (self->places, value);
  if (self->length == 0)
    value_list_clear (self);
  return TRUE;
}

static inline void
value_list_append_to (const ValueList *self, GPtrArray *matches)
{
  guint old = matches->len;

  if (self->length == 1)
    {
      g_ptr_array_add (matches, self->values[0]);
    }
  else if (self->length > 1)
    {
      g_ptr_array_set_size (matches, (int) (old + self->length));
      memcpy (matches->pdata + old, self->values, self->length * sizeof (gpointer));
    }
}

/* The node of @pattern and which of its lists; NULL if there is none and @create is not set. */
static Node *
find_node (HwTopicIndex *self, const char *pattern, gboolean create, gboolean *is_subtree)
{
  Node *node = self->root;

  *is_subtree = FALSE;
  for (const char *at = pattern; node != NULL;)
    {
      Segment segment = take_segment (self->key, at);
      gboolean is_last = at[segment.length] == '\0';

      if (is_last && at > pattern && is_star (&segment))
        {
          *is_subtree = TRUE;
          return node;
        }

      if (create)
        node = ensure_child (self, node, &segment);
      else
        node = is_star (&segment) ? node->star : find_child (self, node, &segment);

      if (is_last)
        return node;
      at += segment.length + 1;
    }

  return NULL;
}

HwTopicIndex *
hw_topic_index_new (void)
{
  HwTopicIndex *self = g_new0 (HwTopicIndex, 1);
  const Segment none = { "", 0, 0 };

  self->key = (guint64) g_random_int () << 32 | g_random_int ();
  self->root = node_new (self, NULL, &none);
  self->root->hash = self->key;
  resize (self, TABLE_MIN);

  return self;
}

/* Frees a chain of star nodes. Literal nodes below them are in the table and free themselves. */
static void
free_stars (Node *node)
{
  while (node != NULL)
    {
      Node *star = node->star;

      node_free (node);
      node = star;
    }
}

void
hw_topic_index_free (HwTopicIndex *self)
{
  g_return_if_fail (self != NULL);

  for (guint i = 0; i <= self->mask; i++)
    free_stars (self->slots[i].node);
  free_stars (self->root);
  value_list_clear (&self->everything);
  g_free (self->slots);
  g_free (self);
}

/* Adds @value under @pattern, which has passed hw_pattern_check(). The same pair may be added more
 * than once. */
static void
index_add (HwTopicIndex *self, const char *pattern, gpointer value)
{
  gboolean is_subtree;
  Node *node;

  g_return_if_fail (self != NULL && pattern != NULL && value != NULL);

  node = find_node (self, pattern, TRUE, &is_subtree);
  value_list_add (is_subtree ? &node->subtree : &node->exact, value);
  self->n_values++;
}

/* Returns FALSE if that pair is not there. Empty nodes leave at once. */
static gboolean
index_remove (HwTopicIndex *self, const char *pattern, gpointer value)
{
  gboolean is_subtree;
  Node *node;

  g_return_val_if_fail (self != NULL && pattern != NULL && value != NULL, FALSE);

  node = find_node (self, pattern, FALSE, &is_subtree);
  if (node == NULL || !value_list_remove (is_subtree ? &node->subtree : &node->exact, value))
    return FALSE;

  self->n_values--;
  prune (self, node);

  return TRUE;
}

/* `places` has one index for each value, so a second entry would have to be searched for. */
static gboolean
is_repeated (const char *const *patterns, guint index)
{
  for (guint i = 0; i < index; i++)
    if (g_str_equal (patterns[i], patterns[index]))
      return TRUE;
  return FALSE;
}

void
hw_topic_index_add_filter (HwTopicIndex *self, HwFilter *filter, gpointer value)
{
  const char *const *patterns = filter->patterns;

  self->unshared_bytes += filter->size.nodes;
  if (patterns[0] == NULL)
    value_list_add (&self->everything, value);
  for (guint i = 0; patterns[i] != NULL; i++)
    if (!is_repeated (patterns, i))
      index_add (self, patterns[i], value);
}

void
hw_topic_index_remove_filter (HwTopicIndex *self, HwFilter *filter, gpointer value)
{
  const char *const *patterns = filter->patterns;

  self->unshared_bytes -= filter->size.nodes;
  if (patterns[0] == NULL)
    value_list_remove (&self->everything, value);
  for (guint i = 0; patterns[i] != NULL; i++)
    if (!is_repeated (patterns, i))
      index_remove (self, patterns[i], value);
}

/* Splits @topic; 0 if it is deeper than any topic may be, and so matches nothing. */
static inline guint
split_topic (guint64 key, const char *topic, Segment segments[HW_TOPIC_SEGMENTS_MAX])
{
  for (guint n = 0; n < HW_TOPIC_SEGMENTS_MAX; n++)
    {
      segments[n] = take_segment (key, topic);
      topic += segments[n].length;
      if (*topic++ == '\0')
        return n + 1;
    }

  return 0;
}

void
hw_topic_index_match (HwTopicIndex *self, const char *topic, GPtrArray *matches)
{
  Segment segments[HW_TOPIC_SEGMENTS_MAX];
  guint n_segments;
  /* `frontier` has the nodes that are still to visit, the deepest last. Each step takes a node, and
   * leaves at most two that are one segment deeper. So there is room for one node a segment, and
   * one more. */
  struct
  {
    const Node *node;
    guint depth;
  } frontier[HW_TOPIC_SEGMENTS_MAX + 1];
  guint length = 0;

  g_return_if_fail (self != NULL && topic != NULL && matches != NULL);

  value_list_append_to (&self->everything, matches);
  if (self->n_values == 0)
    return;
  n_segments = split_topic (self->key, topic, segments);
  if (n_segments == 0)
    return;

  frontier[length].node = self->root;
  frontier[length++].depth = 0;
  while (length > 0)
    {
      const Node *node = frontier[--length].node;
      guint depth = frontier[length].depth;
      const Node *child;

      if (depth == n_segments)
        {
          value_list_append_to (&node->exact, matches);
          continue;
        }

      value_list_append_to (&node->subtree, matches);
      child = find_child (self, node, &segments[depth]);
      if (node->star != NULL)
        {
          frontier[length].node = node->star;
          frontier[length++].depth = depth + 1;
        }
      if (child != NULL)
        {
          frontier[length].node = child;
          frontier[length++].depth = depth + 1;
        }
    }
}

guint
hw_topic_index_size (HwTopicIndex *self)
{
  return self->n_values + self->everything.length;
}

gsize
hw_topic_index_measure_filter (const HwTopicIndex *self, const HwFilter *filter)
{
  if (self == NULL || self->unshared_bytes == 0)
    return filter->size.own;
  return filter->size.own +
         (gsize) ((guint64) filter->size.nodes * self->bytes / self->unshared_bytes);
}
