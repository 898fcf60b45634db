/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-envelope.h"

#include "engine/event/event.h"

#include "base/error.h"

#include <malloc.h>
#include <string.h>

typedef struct
{
  HwPrincipalTable *table;
  HwPublication publication;
  HwInstant now;
} Fixture;

static void
set_up (Fixture *f, gconstpointer data)
{
  f->table = hw_principal_table_new ();
  f->publication.principal = f->table->system;
  f->publication.data = "1";
  f->publication.data_length = 1;
  f->now = (HwInstant){ .monotonic_us = 5, .real_us = 1700000000123456 };
}

static void
tear_down (Fixture *f, gconstpointer data)
{
  hw_principal_table_unref (f->table);
}

static HwEvent *
build (Fixture *f)
{
  g_autoptr (GError) error = NULL;
  HwEvent *event = hw_event_new (&f->publication, G_MAXUINT64, f->now, &error);

  g_assert_no_error (error);
  return event;
}

static void
refuse (Fixture *f, guint64 cost_max, HwError code)
{
  g_autoptr (GError) error = NULL;

  g_assert_null (hw_event_new (&f->publication, cost_max, f->now, &error));
  g_assert_error (error, HW_ERROR, (int) code);
}

static void
set_data (Fixture *f, const char *data)
{
  f->publication.data = data;
  f->publication.data_length = strlen (data);
}

static void
set_meta (Fixture *f, const char *meta)
{
  f->publication.meta = meta;
  f->publication.meta_length = strlen (meta);
}

static void
test_accessors (Fixture *f, gconstpointer data)
{
  g_autoptr (HwPrincipal) principal = hw_principal_table_intern (f->table, "uid:7", NULL);
  g_autoptr (HwEvent) event = NULL;
  g_autofree char *envelope = NULL;
  const char *text;
  gsize length;

  f->publication.topic = "a.b";
  f->publication.type = "t/1";
  f->publication.client = "me";
  f->publication.principal = principal;
  f->publication.is_final = TRUE;
  set_data (f, " [1, 2] ");
  set_meta (f, "{\"k\":2}");
  event = build (f);
  g_assert_cmpuint (event->id, ==, 0);
  hw_event_set_id (event, HW_ID_MAX);
  g_assert_cmpuint (event->id, ==, HW_ID_MAX);
  g_assert_cmpint (hw_event_get_timestamp (event), ==, f->now.real_us);
  g_assert_cmpstr (hw_event_get_topic (event), ==, "a.b");
  g_assert_cmpstr (hw_event_get_type (event), ==, "t/1");
  g_assert_cmpstr (hw_event_get_client (event), ==, "me");
  g_assert_true (event->principal == principal);
  g_assert_true (hw_event_is_final (event));
  g_assert_false (hw_event_is_synthetic (event));
  g_assert_false (hw_event_ignores_filters (event));
  text = hw_event_get_data (event, &length);
  g_assert_cmpmem (text, length, "[1, 2]", 6);
  text = hw_event_get_meta (event, &length);
  g_assert_cmpmem (text, length, "{\"k\":2,\"serverTimestamp\":1700000000123}", 39);
  envelope = test_dup_envelope (event, NULL);
  g_assert_true (g_str_has_prefix (envelope, "{\"id\":9007199254740991,\"v\":1,"));
}

static void
test_plain (Fixture *f, gconstpointer data)
{
  g_autoptr (HwEvent) event = NULL;
  gsize length = 99;

  f->publication.type = "foo";
  f->now.real_us = -5; /* a clock that was never set */
  event = build (f);
  g_assert_cmpint (hw_event_get_timestamp (event), ==, -5);
  g_assert_null (hw_event_get_client (event));
  g_assert_null (hw_event_get_meta (event, &length));
  g_assert_cmpuint (length, ==, 0);
  g_assert_false (hw_event_is_final (event));
  g_assert_cmpstr (hw_event_get_topic (event), ==, "foo");
}

/* Only what cannot be told otherwise is kept: each combination finds its strings. */
static void
test_kept_names (Fixture *f, gconstpointer data)
{
  static const char *const types[] = { NULL, "message", "m", "messages" };
  static const char *const topics[] = { "message", "m", "a.b" };
  static const char *const clients[] = { NULL, "me" };

  for (guint i = 0; i < G_N_ELEMENTS (types) * G_N_ELEMENTS (topics) * G_N_ELEMENTS (clients); i++)
    {
      g_autoptr (HwEvent) event = NULL;
      g_autoptr (HwEvent) changed = NULL;
      const HwEvent *both[2];

      f->publication.type = types[i % 4];
      f->publication.topic = topics[i / 4 % 3];
      f->publication.client = clients[i / 12];
      event = build (f);
      changed = hw_event_new_with_data (event, "[2]", 3, NULL, G_MAXUINT64, NULL);
      both[0] = event;
      both[1] = changed;
      for (guint k = 0; k < 2; k++)
        {
          g_assert_cmpstr (hw_event_get_type (both[k]), ==,
                           types[i % 4] != NULL ? types[i % 4] : "message");
          g_assert_cmpstr (hw_event_get_topic (both[k]), ==, topics[i / 4 % 3]);
          g_assert_cmpstr (hw_event_get_client (both[k]), ==, clients[i / 12]);
          g_assert_cmpuint (hw_event_get_cost (both[k]), ==,
                            1 + 2 * k + strlen (topics[i / 4 % 3]));
        }
    }
}

/* The largest of all that is kept in a few bits, and an id that comes with other data. */
static void
test_largest (Fixture *f, gconstpointer data)
{
  g_autofree char *topic = g_strnfill (256, '\\');
  g_autofree char *name = g_strnfill (128, 'p');
  g_autofree char *type = g_strnfill (128, 't');
  g_autofree char *filler = g_strnfill (4096 - 8, 'x');
  g_autofree char *meta = g_strdup_printf ("{\"a\":\"%s\"}", filler);
  g_autofree char *kept =
    g_strdup_printf ("{\"a\":\"%s\",\"serverTimestamp\":1700000000123}", filler);
  g_autoptr (HwPrincipal) principal = hw_principal_table_intern (f->table, name, NULL);
  g_autoptr (HwEvent) event = NULL;
  g_autoptr (HwEvent) changed = NULL;
  g_autofree char *envelope = NULL;
  const char *text;
  gsize length;

  f->publication.topic = topic;
  f->publication.type = type;
  f->publication.client = name;
  f->publication.principal = principal;
  set_meta (f, meta);
  event = build (f);
  hw_event_set_id (event, HW_ID_MAX);
  changed = hw_event_new_with_data (event, "[2]", 3, NULL, G_MAXUINT64, NULL);

  g_assert_cmpuint (changed->id, ==, HW_ID_MAX);
  g_assert_cmpuint (hw_event_get_cost (changed), ==, 3 + 256 + 4096);
  g_assert_cmpuint (hw_event_get_size (changed), ==, hw_event_get_size (event) + 2);
  g_assert_cmpstr (hw_event_get_topic (changed), ==, topic);
  g_assert_cmpstr (hw_event_get_type (changed), ==, type);
  g_assert_cmpstr (hw_event_get_client (changed), ==, name);
  text = hw_event_get_data (changed, &length);
  g_assert_cmpmem (text, length, "[2]", 3);
  text = hw_event_get_meta (changed, &length);
  g_assert_cmpmem (text, length, kept, strlen (kept));
  envelope = test_dup_envelope (changed, &length);
  g_assert_true (g_str_has_suffix (envelope, "1700000000123}}"));
}

#define MALLOC_HEAD 8
#define RING_SLOT   8

/* Bytes of memory of an event in the ring beside its envelope; all of its data but one byte is `x`.
 */
static gsize
memory_beside_envelope (Fixture *f, gsize data_length, guint64 id)
{
  g_autofree char *data = g_strnfill (data_length, 'x');
  g_autoptr (HwEvent) event = NULL;

  data[0] = data[data_length - 1] = '"';
  set_data (f, data);
  event = build (f);
  hw_event_set_id (event, id);
  return malloc_usable_size (event) + MALLOC_HEAD + RING_SLOT - hw_event_get_size (event);
}

/* At most 64 bytes beside the strings that an event has to keep, whatever its length and however
 * short its id. Not much less either: a change that saves a step of malloc() lowers the bound. */
static void
test_memory (Fixture *f, gconstpointer data)
{
  static const struct
  {
    const char *topic;
    const char *type;
    const char *client;
    gsize kept;
  } cases[] = {
    { "site.hall.temperature", NULL, NULL, 22 },
    { NULL, "message", NULL, 0 },
    { NULL, "t", NULL, 2 },
    { "t", "t", "me", 2 + 3 },
    { "a.b", "t", "me", 2 + 4 + 3 },
  };
  /* malloc() gives steps of its alignment; a checking one tells what was asked for. */
  g_autofree char *byte = g_malloc0 (1);
  gsize step = malloc_usable_size (byte) > 1 ? alignof (max_align_t) - 1 : 0;

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      gsize most = 0;

      f->publication.topic = cases[i].topic;
      f->publication.type = cases[i].type;
      f->publication.client = cases[i].client;
      for (gsize length = 100; length < 100 + 16; length++)
        {
          gsize six_digits = memory_beside_envelope (f, length, 123456);

          most = MAX (most, memory_beside_envelope (f, length, 1));
          /* The id lies in the struct, and its digits nowhere. */
          g_assert_cmpuint (memory_beside_envelope (f, length, 1), ==, six_digits + 5);
        }
      g_assert_cmpuint (most, <=, 64 + cases[i].kept);
      g_assert_cmpuint (most, ==,
                        40 + MALLOC_HEAD + step + RING_SLOT + cases[i].kept - strlen ("{\"id\":1"));
    }
}

static void
test_names (Fixture *f, gconstpointer data)
{
  g_autoptr (HwEvent) topic_only = NULL;

  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TOPIC);
  f->publication.topic = "a.b";
  topic_only = build (f);
  g_assert_cmpstr (hw_event_get_type (topic_only), ==, "message");

  f->publication.topic = "headway.a";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TOPIC);
  f->publication.topic = "a..b";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TOPIC);
  f->publication.topic = "";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TOPIC);
  f->publication.topic = NULL;
  f->publication.type = "a..b"; /* a type, but no topic */
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TOPIC);
  f->publication.type = "headway.a"; /* a reserved prefix */
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TYPE);
  f->publication.type = "session_closed";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_TYPE);
  f->publication.type = "session_died"; /* allowed, though its brother `session_closed` is not */
  hw_event_unref (build (f));
  f->publication.client = "a b";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_OPTION);
  f->publication.client = "";
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_OPTION);
}

static void
test_meta (Fixture *f, gconstpointer data)
{
  g_autofree char *filler = g_strnfill (4096 - 8, 'x');
  g_autofree char *longest = g_strdup_printf ("{\"a\":\"%s\"}", filler);
  g_autofree char *too_long = g_strdup_printf ("{\"a\":\"%sy\"}", filler);

  f->publication.type = "foo";
  set_meta (f, "[]");
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_OPTION);
  set_meta (f, "{");
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_DATA);
  set_meta (f, longest);
  g_assert_cmpuint (f->publication.meta_length, ==, 4096);
  hw_event_unref (build (f));
  set_meta (f, too_long);
  refuse (f, G_MAXUINT64, HW_ERROR_INVALID_OPTION);
}

static void
test_cost (Fixture *f, gconstpointer data)
{
  g_autoptr (HwEvent) event = NULL;

  f->publication.topic = "a.b";
  f->publication.type = "longer-than-that";
  set_data (f, "\"xxxx\"");
  set_meta (f, "{}");
  event = build (f);
  g_assert_cmpuint (hw_event_get_cost (event), ==, 6 + 3 + 2);
  refuse (f, 10, HW_ERROR_TOO_LARGE);
  hw_event_unref (hw_event_new (&f->publication, 11, f->now, NULL));
}

/* 5 MiB whatever the settings say (decision 9). */
static void
test_ceiling (Fixture *f, gconstpointer data)
{
  gsize length = 5 * 1024 * 1024 - 3;
  g_autofree char *large = g_malloc (length + 1);
  g_autoptr (HwEvent) event = NULL;

  memset (large, 'x', length + 1);
  large[0] = large[length - 1] = '"';
  f->publication.type = "foo";
  f->publication.data = large;
  f->publication.data_length = length;
  event = build (f);
  g_assert_cmpuint (hw_event_get_cost (event), ==, 5 * 1024 * 1024);
  large[length - 1] = 'x';
  large[length] = '"';
  f->publication.data_length++;
  refuse (f, G_MAXUINT64, HW_ERROR_TOO_LARGE);
}

static void
test_invalid_data (Fixture *f, gconstpointer data)
{
  g_autoptr (GError) error = NULL;

  f->publication.type = "foo";
  set_data (f, "[1,x]");
  g_assert_null (hw_event_new (&f->publication, G_MAXUINT64, f->now, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_DATA);
  g_assert_cmpint (hw_error_get_details (error)->position, ==, 3);
}

static void
test_valid_slices (Fixture *f, gconstpointer data)
{
  g_autoptr (HwEvent) event = NULL;
  const char *text;
  gsize length;

  f->publication.type = "foo";
  f->publication.is_valid_json = TRUE;
  set_data (f, "[1]");
  event = build (f);
  text = hw_event_get_data (event, &length);
  g_assert_cmpmem (text, length, "[1]", 3);
}

static void
test_references (Fixture *f, gconstpointer data)
{
  HwPrincipal *principal = hw_principal_table_intern (f->table, "uid:7", NULL);
  HwEvent *event;

  f->publication.type = "foo";
  f->publication.principal = principal;
  event = hw_event_ref (build (f));
  hw_principal_unref (principal);
  hw_event_unref (event);
  g_assert_cmpuint (g_hash_table_size (f->table->principals), ==, 1);
  hw_event_unref (event);
  g_assert_cmpuint (g_hash_table_size (f->table->principals), ==, 0);
}

static void
assert_same (const HwEvent *a, const HwEvent *b)
{
  g_autofree char *first = test_dup_envelope (a, NULL);
  g_autofree char *second = test_dup_envelope (b, NULL);
  gsize first_length, second_length;

  g_assert_cmpstr (first, ==, second);
  g_assert_cmpstr (hw_event_get_topic (a), ==, hw_event_get_topic (b));
  g_assert_cmpstr (hw_event_get_client (a), ==, hw_event_get_client (b));
  g_assert_cmpint (hw_event_get_timestamp (a), ==, hw_event_get_timestamp (b));
  g_assert_cmpuint (hw_event_get_cost (a), ==, hw_event_get_cost (b));
  g_assert_true (a->principal == b->principal);
  g_assert_true (hw_event_is_final (a) == hw_event_is_final (b));
  hw_event_get_meta (a, &first_length);
  hw_event_get_meta (b, &second_length);
  g_assert_cmpuint (first_length, ==, second_length);
}

/* Saves the event of @f, loads it again, and compares both. */
static void
check_saved (Fixture *f)
{
  g_autoptr (HwEvent) event = build (f);
  g_autoptr (GString) lines = g_string_new (NULL);
  HwEventFacts facts = hw_event_save (event, 1234567, lines);
  g_autoptr (HwEvent) loaded = hw_event_load (lines->str, lines->len - 1, &facts, f->table);

  g_assert_true (lines->str[lines->len - 1] == '\n');
  g_assert_nonnull (loaded);
  hw_event_set_id (event, 1234567);
  assert_same (event, loaded);
}

static void
test_saved (Fixture *f, gconstpointer data)
{
  g_autofree char *long_topic = g_strnfill (HW_TOPIC_MAX, '"');
  g_autoptr (HwPrincipal) alice = hw_principal_table_intern (f->table, "alice", NULL);

  f->publication.topic = "a";
  check_saved (f);
  f->publication.type = "a";
  check_saved (f);
  f->publication = (HwPublication){
    .topic = long_topic,
    .type = "sold",
    .principal = alice,
    .client = "tab-1",
    .meta = "{\"trace\":\n\"x\"}",
    .meta_length = strlen ("{\"trace\":\n\"x\"}"),
    .is_final = TRUE,
  };
  set_data (f, "{\"id\": [7,\r\n \"\\u00e9\"]}");
  check_saved (f);
}

static void
test_damaged_line (Fixture *f, gconstpointer data)
{
  static const char *const lines[] = {
    "",
    "{\"id\":1,\"v\":1,\"type\":\"a\",\"data\":1",
    "{\"id\":-1,\"v\":1,\"type\":\"a\",\"data\":1,\"_meta\":{}}",
    "{\"id\":1,\"v\":1,\"data\":1,\"_meta\":{}}",
    "{\"id\":1,\"v\":1,\"type\":\"a\",\"_meta\":{}}",
    "{\"id\":1,\"v\":1,\"type\":\"a\",\"data\":1,\"more\":1}",
  };
  const HwEventFacts facts = { 0 };

  for (guint i = 0; i < G_N_ELEMENTS (lines); i++)
    g_assert_null (hw_event_load (lines[i], strlen (lines[i]), &facts, f->table));
}

static void
add (const char *path, void (*test) (Fixture *, gconstpointer))
{
  g_test_add (path, Fixture, NULL, set_up, test, tear_down);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  add ("/event/accessors", test_accessors);
  add ("/event/accessors-of-a-plain-one", test_plain);
  add ("/event/names", test_names);
  add ("/event/names-that-are-kept", test_kept_names);
  add ("/event/largest", test_largest);
  add ("/event/memory-beside-envelope", test_memory);
  add ("/event/meta", test_meta);
  add ("/event/cost/data-topic-and-meta", test_cost);
  add ("/event/cost/ceiling", test_ceiling);
  add ("/event/data/error-position", test_invalid_data);
  add ("/event/data/slices-that-passed-already", test_valid_slices);
  add ("/event/references", test_references);
  add ("/event/saved/is-the-same-when-loaded", test_saved);
  add ("/event/saved/damaged-line-is-no-event", test_damaged_line);
  return g_test_run ();
}
