/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-life.h"

#include "base/clock.h"
#include "base/error.h"

#include <fcntl.h>
#include <glib/gstdio.h>
#include <grp.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#define EXIT_SKIPPED 77

/* A write fails, and is told; what waits for it goes on waiting, up to 5 s. */
static void
wait_in_vain (TestLife *life, const guint *n_calls)
{
  HwInstant later = hw_clock_now ();

  while (life->table->ids_trouble == NULL)
    g_main_context_iteration (NULL, TRUE);
  later.monotonic_us += 4 * G_USEC_PER_SEC;
  hw_engine_tick (life->table, later, 0);
  g_assert_cmpuint (*n_calls, ==, 0);
  later.monotonic_us += 2 * G_USEC_PER_SEC;
  hw_engine_tick (life->table, later, 0);
}

static void
assert_cannot_create (TestLife *life, const char *name)
{
  g_auto (TestAnswer) answer = { 0 };
  g_autoptr (GError) error = NULL;

  test_life_begin_create (life, name, NULL, &answer);
  wait_in_vain (life, &answer.n_calls);
  g_assert_error (answer.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_null (hw_engine_lookup (life->table, NULL, name, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_NO_SUCH_BUS);
}

static void
assert_cannot_publish (TestLife *life, HwBus *bus)
{
  guint64 last_id = bus->log->last_id;
  g_auto (TestResult) result = { 0 };

  test_life_begin_publish (bus, 1, &result);
  wait_in_vain (life, &result.n_calls);
  g_assert_error (result.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  g_assert_cmpuint (bus->log->last_id, ==, last_id);
}

/* --- Folders and disks that refuse ---------------------------------------------------------- */

static void
test_folder_that_is_a_file (void)
{
  g_autofree char *path = test_life_path ("file");
  g_autoptr (GError) error = NULL;

  g_assert_cmpint (g_mkdir_with_parents (test_life_folder (), 0700), ==, 0);
  g_assert_true (g_file_set_contents (path, "", 0, NULL));
  g_assert_null (hw_state_store_open (path, 0, &error));
  g_assert_nonnull (error);
  g_assert_nonnull (strstr (error->message, path));
}

/* A subprocess runs with the folder of its parent, as nobody where that was root. */
static void
test_folder_without_permission (void)
{
  g_autoptr (GError) error = NULL;

  if (g_test_subprocess ())
    {
      if (getuid () == 0)
        g_assert_true (setgroups (0, NULL) == 0 && setgid (65534) == 0 && setuid (65534) == 0);
      g_assert_null (hw_state_store_open (test_life_folder (), 0, &error));
      g_assert_error (error, G_IO_ERROR, G_IO_ERROR_PERMISSION_DENIED);
      return;
    }
  g_assert_cmpint (g_mkdir_with_parents (test_life_folder (), 0500), ==, 0);
  g_setenv (TEST_FOLDER_ENV, test_life_folder (), TRUE);
  g_test_trap_subprocess (NULL, 0, G_TEST_SUBPROCESS_INHERIT_STDERR);
  g_unsetenv (TEST_FOLDER_ENV);
  g_test_trap_assert_passed ();
}

/* Buses go on while a disk is full; @fill and @empty act on the disk. */
static void
check_full_disk (void (*fill) (void), void (*empty) (void))
{
  guint64 start_us = (guint64) g_get_real_time ();
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");
  guint64 last_id;

  test_life_expect_warning ("*event ids cannot be stored*");
  fill ();
  /* The write-ahead log has grown ahead, and has room for a few more commits. */
  for (char name[] = "spare-a"; name[6] <= 't'; name[6]++)
    test_life_create (&life, name);
  for (guint i = 0; i < 100; i++)
    test_life_publish (&life, bus, 1000);
  g_assert_cmpuint (bus->log->last_id, ==, 100000);
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "beta"), 1), ==, 1);
  /* The warning comes once. */
  g_test_assert_expected_messages ();
  test_life_crash (&life);

  fill ();
  test_life_expect_warning ("* may lack the most recent event ids*");
  test_life_expect_warning ("*event ids cannot be stored*");
  life = test_life_new ();
  bus = test_life_lookup (&life, "alpha");
  g_assert_cmpuint (test_life_publish (&life, bus, 1), >, start_us);
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "beta"), 1), >, start_us);
  g_test_assert_expected_messages ();

  test_life_expect_recovery ();
  empty ();
  test_life_create (&life, "gamma");
  g_test_assert_expected_messages ();
  last_id = bus->log->last_id;
  test_life_end (&life);
  /* The next start finds exact ids again. */
  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==,
                    last_id + 1);
  test_life_end (&life);
}

static void
test_disk_that_takes_nothing (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");

  test_life_expect_warning ("*event ids cannot be stored*");
  test_life_block_writing ();
  assert_cannot_create (&life, "beta");
  /* Granted ids are used up to the last one. */
  test_life_publish_until_left (&life, bus, 0);
  g_assert_cmpuint (bus->log->last_id, ==, TEST_ID_BLOCK);
  assert_cannot_publish (&life, bus);
  assert_cannot_publish (&life, bus);
  assert_cannot_create (&life, "beta");
  /* The warning comes once. */
  g_test_assert_expected_messages ();

  test_life_expect_recovery ();
  test_life_unblock_writing ();
  g_assert_cmpuint (test_life_publish (&life, bus, 1), ==, TEST_ID_BLOCK + 1);
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "beta"), 1), ==, 1);
  g_test_assert_expected_messages ();
  test_life_crash (&life);

  life = test_life_new ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), >,
                    TEST_ID_BLOCK + 1);
  test_life_end (&life);
}

static void
limit_file_size (void)
{
  test_life_limit_file_size (100);
}

static void
unlimit_file_size (void)
{
  test_life_limit_file_size (G_MAXUINT64);
}

static void
test_write_that_ends_in_the_middle (void)
{
  check_full_disk (limit_file_size, unlimit_file_size);
}

static void
fill_disk (void)
{
  g_autofree char *path = test_life_path ("filler");
  int fd = open (path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  char block[4096] = { 0 };

  g_assert_cmpint (fd, >=, 0);
  while (write (fd, block, sizeof block) > 0)
    ;
  g_close (fd, NULL);
}

static void
empty_disk (void)
{
  g_autofree char *path = test_life_path ("filler");

  g_assert_cmpint (g_unlink (path), ==, 0);
}

/* A file system of 256 KiB, in a mount namespace of a subprocess. */
static void
test_full_disk (void)
{
  if (g_test_subprocess ())
    {
      g_assert_cmpint (g_mkdir_with_parents (test_life_folder (), 0700), ==, 0);
      if (unshare (CLONE_NEWNS) < 0 || mount (NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
          mount ("none", test_life_folder (), "tmpfs", 0, "size=256k") < 0)
        exit (EXIT_SKIPPED);
      check_full_disk (fill_disk, empty_disk);
      return;
    }
  if (getuid () != 0)
    {
      g_test_skip ("only root may mount a small file system; see the test before");
      return;
    }
  g_setenv (TEST_FOLDER_ENV, test_life_folder (), TRUE);
  g_test_trap_subprocess (NULL, 0, G_TEST_SUBPROCESS_INHERIT_STDERR);
  g_unsetenv (TEST_FOLDER_ENV);
  if (g_test_trap_has_passed ())
    return;
  g_test_trap_assert_stdout ("");
  g_test_trap_assert_stderr ("");
  g_test_skip ("no small file system can be mounted here; see the test before");
}

static void
test_start_on_a_full_disk (void)
{
  TestLife life = test_life_new ();

  test_life_publish (&life, test_life_create (&life, "alpha"), 7);
  test_life_end (&life);

  test_life_block_writing ();
  test_life_expect_warning ("*event ids cannot be stored*");
  life = test_life_new ();
  assert_cannot_publish (&life, test_life_lookup (&life, "alpha"));
  g_test_assert_expected_messages ();
  test_life_expect_recovery ();
  test_life_unblock_writing ();
  g_assert_cmpuint (test_life_publish (&life, test_life_lookup (&life, "alpha"), 1), ==, 8);
  g_test_assert_expected_messages ();
  test_life_end (&life);
}

/* `session_closed` needs an id that nobody can reserve; the bus ends all the same. */
static void
test_close_without_ids (void)
{
  TestLife life = test_life_new ();
  HwBus *bus = test_life_create (&life, "alpha");
  HwInstant later;

  test_life_block_writing ();
  test_life_expect_warning ("*event ids cannot be stored*");
  test_life_publish_until_left (&life, bus, 0);
  assert_cannot_publish (&life, bus);
  later = hw_clock_now ();
  hw_bus_start_closing (bus, later);
  later.monotonic_us += 6 * G_USEC_PER_SEC;
  hw_engine_tick (life.table, later, 0);
  while (g_hash_table_size (life.table->entries) > 0)
    {
      hw_engine_run (life.table, hw_clock_now ());
      if (g_hash_table_size (life.table->entries) > 0)
        g_main_context_iteration (NULL, TRUE);
    }
  g_test_assert_expected_messages ();
  test_life_expect_recovery ();
  test_life_unblock_writing ();
  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "alpha"), 1), ==,
                    TEST_ID_BLOCK + 1);
  g_test_assert_expected_messages ();
  test_life_end (&life);
}

static void
test_first_start_is_no_damage (void)
{
  TestLife life = test_life_new ();

  g_assert_cmpuint (test_life_publish (&life, test_life_create (&life, "alpha"), 1), ==, 1);
  test_life_end (&life);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/state-store/folder/that-is-a-file", test_folder_that_is_a_file);
  g_test_add_func ("/state-store/folder/without-permission", test_folder_without_permission);
  g_test_add_func ("/state-store/disk/that-takes-nothing-stops-a-bus",
                   test_disk_that_takes_nothing);
  g_test_add_func ("/state-store/disk/write-ends-in-the-middle",
                   test_write_that_ends_in_the_middle);
  g_test_add_func ("/state-store/disk/full", test_full_disk);
  g_test_add_func ("/state-store/disk/full-at-start", test_start_on_a_full_disk);
  g_test_add_func ("/state-store/disk/full-at-the-end-of-a-bus", test_close_without_ids);
  g_test_add_func ("/state-store/damage/first-start-is-none", test_first_start_is_no_damage);

  return g_test_run ();
}
