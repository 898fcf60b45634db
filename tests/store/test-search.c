/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-folder.h"

#include "store/topic-index.h"

#include "fixture-bus.h"

#include "engine/log/postings.h"

#include <glib/gstdio.h>

/* Commits wait for a search in the index of topics, so one search does only part of the work. */

#define N_COMMITS         1000
#define EVENTS_PER_COMMIT 100
#define MAX_BYTES         4096

static HwSqlite *
create_database (void)
{
  g_autofree char *path = g_build_filename (test_get_folder (), "search.db", NULL);
  HwPrincipalTable *principals = hw_principal_table_new ();
  HwEvent *event = test_event_on (principals->system, "common", "t");
  HwHead head = { .number = 1, .first_id = 1 };
  guint64 deferred_id = 0;
  HwSqlite *sqlite;

  g_assert_no_errno (g_mkdir_with_parents (test_get_folder (), 0700));
  sqlite = hw_sqlite_create (path, NULL);
  g_assert_true (hw_sqlite_begin (sqlite, NULL));
  for (guint i = 0; i < N_COMMITS; i++)
    {
      g_autoptr (GArray) rows = hw_rows_new ();

      for (guint j = 0; j < EVENTS_PER_COMMIT; j++)
        hw_rows_add (rows, &head, event);
      g_assert_true (hw_sqlite_write_rows (sqlite, rows, NULL));
      g_assert_true (hw_topic_index_extend (sqlite, &head, rows, &deferred_id, NULL));
    }
  g_assert_true (hw_sqlite_end (sqlite, TRUE, NULL));
  hw_event_unref (event);
  hw_principal_table_unref (principals);
  return sqlite;
}

/* Searches the first half of the log. Returns: how many searches that takes. */
static guint
search (HwSqlite *sqlite, const char *topic, gsize max_bytes, guint max_rows)
{
  g_autoptr (GBytes) keys = hw_postings_find_keys ((const char *[]){ topic, NULL });
  const guint64 until_id = N_COMMITS * EVENTS_PER_COMMIT / 2;
  guint n = 0;

  for (guint64 after = 0; after < until_id; n++)
    {
      g_autoptr (GArray) rows = hw_rows_new ();
      HwRead read = { .number = 1,
                      .after = after,
                      .max_bytes = max_bytes,
                      .keys = keys,
                      .until_id = until_id,
                      .rows = rows };

      g_assert_true (hw_topic_index_search (sqlite, &read, NULL));
      g_assert_cmpuint (rows->len, <=, max_rows);
      g_assert_cmpuint (read.searched_id, >, after);
      after = read.searched_id;
    }
  return n;
}

static void
test_common_topic (void)
{
  g_autoptr (HwSqlite) sqlite = create_database ();

  g_assert_cmpuint (search (sqlite, "common", MAX_BYTES, 1), >=, N_COMMITS / 2);
}

static void
test_absent_topic (void)
{
  g_autoptr (HwSqlite) sqlite = create_database ();

  g_assert_cmpuint (search (sqlite, "absent", 256, 0), >, 1);
  g_assert_cmpuint (search (sqlite, "absent", 65536, 0), ==, 1);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/store/search/common-topic", test_common_topic);
  g_test_add_func ("/store/search/absent-topic", test_absent_topic);
  return g_test_run ();
}
