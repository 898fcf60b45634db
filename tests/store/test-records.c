/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-folder.h"

#include "store/rewrite.h"
#include "store/sqlite.h"
#include "store/appends.h"

#include <glib/gstdio.h>
#include <sqlite3.h>
#include <string.h>

/* Short and long records have different tables. */

#define SHORT 10
#define LONG  2000

static guint n_statements;

static int
count_statement (unsigned kind, void *user_data, void *statement, void *text)
{
  n_statements++;
  return 0;
}

static int
trace_connection (sqlite3 *db, char **error, const void *routines)
{
  return sqlite3_trace_v2 (db, SQLITE_TRACE_STMT, count_statement, NULL);
}

static char *
dup_path (void)
{
  return g_build_filename (test_get_folder (), "records.db", NULL);
}

static HwSqlite *
create_database (void)
{
  g_autofree char *path = dup_path ();

  g_assert_no_errno (g_mkdir_with_parents (test_get_folder (), 0700));
  return hw_sqlite_create (path, NULL);
}

static void
write_changes (HwSqlite *sqlite, HwRecords *changes, gboolean commits)
{
  g_assert_true (hw_sqlite_begin (sqlite, NULL));
  g_assert_true (hw_sqlite_write_records (sqlite, changes, NULL));
  g_assert_cmpint (hw_sqlite_end (sqlite, commits, NULL), ==, commits);
}

static void
assert_stored (HwSqlite *sqlite, HwRecords *expected)
{
  g_autoptr (HwRecords) stored = hw_sqlite_read_records (sqlite, NULL);

  g_assert_nonnull (stored);
  g_assert_cmpint (g_tree_nnodes (stored), ==, g_tree_nnodes (expected));
  for (HwRecordIter at = { expected, "" }; hw_record_iter_next (&at);)
    g_assert_cmpstr (g_tree_lookup (stored, at.name), ==, at.text);
}

static void
test_change_of_length (void)
{
  g_autoptr (HwSqlite) sqlite = create_database ();
  g_autoptr (HwRecords) expected = hw_records_new ();

  for (guint round = 0; round < 300; round++)
    {
      g_autoptr (HwRecords) changes = hw_records_new ();
      gboolean commits = round % 5 != 4;

      for (int n = g_test_rand_int_range (1, 30); n > 0; n--)
        {
          char *text = NULL;

          if (g_test_rand_int_range (0, 3) != 0)
            text = g_strnfill (g_test_rand_bit () ? SHORT : LONG, (char) ('a' + round % 26));
          hw_records_put (changes, text, "%s%d", g_test_rand_bit () ? "e" : "é",
                          g_test_rand_int_range (0, 20));
        }
      write_changes (sqlite, changes, commits);
      for (HwRecordIter at = { changes, "" }; commits && hw_record_iter_next (&at);)
        if (at.text != NULL)
          hw_records_put (expected, g_strdup (at.text), "%s", at.name);
        else
          g_tree_remove (expected, at.name);
      assert_stored (sqlite, expected);
    }
}

static void
test_cost_of_short_records (void)
{
  g_autoptr (HwSqlite) sqlite = create_database ();
  g_autoptr (HwRecords) changes = hw_records_new ();

  hw_records_put (changes, g_strnfill (LONG, 'x'), "queue 500 and more");
  write_changes (sqlite, changes, TRUE);
  g_tree_remove_all (changes);
  for (guint i = 0; i < 1000; i++)
    hw_records_put (changes, g_strnfill (SHORT, 'x'), "queue %u", i);
  n_statements = 0;
  write_changes (sqlite, changes, TRUE);
  /* One for the record and one for its spare. */
  g_assert_cmpuint (n_statements, >=, 2000);
  g_assert_cmpuint (n_statements, <, 2020);
}

typedef struct
{
  guint nth_index;
  guint offset; /* from the start of the name, which the rowid follows */
} Damage;

/* Returns: (transfer full): a database with the long record "victim", which an index has lost. */
static HwSqlite *
open_with_damaged_index (const Damage *damage)
{
  HwSqlite *sqlite = create_database ();
  g_autoptr (HwRecords) changes = hw_records_new ();
  g_autofree char *path = dup_path ();
  g_autofree char *bytes = NULL;
  gsize length;
  guint n = 0;

  /* Rows 2 and 3 differ in one bit. */
  hw_records_put (changes, g_strnfill (LONG, 'x'), "first");
  hw_records_put (changes, g_strnfill (LONG, 'x'), "second");
  hw_records_put (changes, g_strnfill (LONG, 'x'), "victim");
  write_changes (sqlite, changes, TRUE);
  hw_sqlite_free (sqlite);
  g_assert_true (g_file_get_contents (path, &bytes, &length, NULL));
  /* In a table, the text follows the name. */
  for (char *at = bytes; (at = memmem (at, length - (gsize) (at - bytes), "victim", 6)); at++)
    if (at[6] != 'x' && n++ == damage->nth_index)
      at[damage->offset] ^= 1;
  g_assert_cmpuint (n, ==, 2);
  g_assert_true (g_file_set_contents (path, bytes, (gssize) length, NULL));
  return hw_sqlite_open (path, FALSE, NULL);
}

static void
test_damaged_index (gconstpointer damage)
{
  g_autoptr (HwSqlite) sqlite = open_with_damaged_index (damage);
  g_autoptr (HwRecords) changes = hw_records_new ();
  g_autoptr (GError) error = NULL;
  g_autoptr (HwRecords) stored = hw_sqlite_read_records (sqlite, NULL);

  g_assert_nonnull (stored);
  g_assert_null (hw_load_records (sqlite, NULL, &error));
  g_assert_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA);

  for (int is_removal = 0; is_removal < 2; is_removal++)
    {
      g_clear_error (&error);
      hw_records_put (changes, is_removal ? NULL : g_strnfill (LONG, 'y'), "victim");
      g_assert_true (hw_sqlite_begin (sqlite, NULL));
      g_assert_false (
        hw_sqlite_end (sqlite, hw_sqlite_write_records (sqlite, changes, &error), NULL));
      g_assert_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA);
    }
}

static void
test_damage_during_rewrite (gconstpointer damage)
{
  g_autoptr (HwSqlite) damaged = open_with_damaged_index (damage);
  g_autofree char *intact_path = g_build_filename (test_get_folder (), "intact.db", NULL);
  g_autofree char *new_path = g_build_filename (test_get_folder (), "new.db", NULL);
  g_autoptr (HwSqlite) intact = hw_sqlite_create (intact_path, NULL);
  g_autoptr (HwRewrite) rewrite = hw_rewrite_new (intact, new_path, NULL);
  g_autoptr (GError) error = NULL;
  gboolean is_done;

  g_assert_false (hw_rewrite_step (rewrite, damaged, &is_done, &error));
  g_assert_error (error, G_IO_ERROR, G_IO_ERROR_INVALID_DATA);
}

int
main (int argc, char **argv)
{
  static const Damage names[] = { { 0, 5 }, { 1, 5 } }, rowids[] = { { 0, 6 }, { 1, 6 } };

  g_test_init (&argc, &argv, NULL);
  sqlite3_auto_extension (G_CALLBACK (trace_connection));
  g_test_add_func ("/store/records/change-of-length", test_change_of_length);
  g_test_add_func ("/store/records/cost-of-short-records", test_cost_of_short_records);
  g_test_add_data_func ("/store/records/damaged-index", &names[0], test_damaged_index);
  g_test_add_data_func ("/store/records/damaged-index-of-spares", &names[1], test_damaged_index);
  g_test_add_data_func ("/store/records/damaged-rowid", &rowids[0], test_damaged_index);
  g_test_add_data_func ("/store/records/damaged-rowid-of-spares", &rowids[1], test_damaged_index);
  g_test_add_data_func ("/store/records/damage-during-rewrite", &names[0],
                        test_damage_during_rewrite);
  return g_test_run ();
}
