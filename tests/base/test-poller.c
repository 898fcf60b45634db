/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/poller.h"

#include <sys/socket.h>
#include <unistd.h>

typedef struct
{
  HwPolled polled;
  int fds[2];
  guint turns;
  HwPolled *wakes; /* borrowed, nullable: in each turn */
} Fixture;

static void
take_turn (gpointer data)
{
  Fixture *self = data;

  self->turns++;
  if (self->wakes != NULL)
    hw_polled_set_due (self->wakes, 0);
}

static void
set_up (Fixture *self, gconstpointer data)
{
  g_assert_no_errno (socketpair (AF_UNIX, SOCK_STREAM, 0, self->fds));
  hw_polled_init (&self->polled, take_turn, self);
  g_assert_true (hw_polled_set_socket (&self->polled, self->fds[0], NULL));
}

static void
tear_down (Fixture *self, gconstpointer data)
{
  hw_polled_clear (&self->polled);
  close (self->fds[0]);
  close (self->fds[1]);
}

static void
iterate (guint n)
{
  while (n-- > 0)
    g_main_context_iteration (NULL, FALSE);
}

static void
test_input (Fixture *self, gconstpointer data)
{
  iterate (3);
  g_assert_false (hw_polled_take_readable (&self->polled));
  g_assert_no_errno (write (self->fds[1], "x", 1));
  iterate (1);
  g_assert_cmpuint (self->turns, ==, 1);
  g_assert_true (hw_polled_take_readable (&self->polled));
}

static void
test_closed (Fixture *self, gconstpointer data)
{
  hw_polled_watch (&self->polled, 0);
  shutdown (self->fds[1], SHUT_RDWR);
  iterate (5);
  g_assert_cmpuint (self->turns, ==, 1);
}

static void
test_pause (Fixture *self, gconstpointer data)
{
  hw_polled_watch (&self->polled, 0);
  g_assert_no_errno (write (self->fds[1], "x", 1));
  iterate (3);
  g_assert_cmpuint (self->turns, ==, 0);
  g_assert_false (g_main_context_pending (NULL));
  hw_polled_watch (&self->polled, G_IO_IN);
  iterate (1);
  g_assert_cmpuint (self->turns, ==, 1);
}

static void
test_greedy (Fixture *self, gconstpointer data)
{
  self->wakes = &self->polled;
  g_assert_no_errno (write (self->fds[1], "x", 1));
  iterate (5);
  g_assert_cmpuint (self->turns, ==, 5);
}

static void
test_due (Fixture *self, gconstpointer data)
{
  gint64 due_us = g_get_monotonic_time () + 2500;

  hw_polled_set_due (&self->polled, 0);
  hw_polled_set_due (&self->polled, due_us);
  while (self->turns == 0)
    g_main_context_iteration (NULL, TRUE);
  g_assert_cmpint (g_get_monotonic_time (), >=, due_us);
}

static void
test_run_due (Fixture *self, gconstpointer data)
{
  self->wakes = &self->polled;
  hw_polled_set_due (&self->polled, 0);
  hw_poller_run_due ();
  g_assert_cmpuint (self->turns, ==, 1);
}

static void
test_woken (Fixture *self, gconstpointer data)
{
  Fixture other = { .wakes = &self->polled };

  set_up (&other, NULL);
  self->wakes = &other.polled;
  hw_polled_set_due (&self->polled, 0);
  iterate (3);
  g_assert_cmpuint (self->turns, ==, 3);
  g_assert_cmpuint (other.turns, ==, 3);
  tear_down (&other, NULL);
}

static void
test_times (void)
{
  gint64 now_us = g_get_monotonic_time ();
  const gint64 times[] = { now_us + 100 * G_TIME_SPAN_DAY, now_us, now_us, now_us };
  Fixture all[G_N_ELEMENTS (times)] = { 0 };

  for (guint i = 0; i < G_N_ELEMENTS (all); i++)
    {
      set_up (&all[i], NULL);
      hw_polled_set_due (&all[i].polled, times[i]);
    }
  hw_polled_set_due (&all[2].polled, -1);
  iterate (3);
  for (guint i = 0; i < G_N_ELEMENTS (all); i++)
    {
      g_assert_cmpuint (all[i].turns, ==, i == 1 || i == 3 ? 1 : 0);
      tear_down (&all[i], NULL);
    }
}

static void
test_crowd (void)
{
  Fixture crowd[200] = { 0 };

  for (guint i = 0; i < G_N_ELEMENTS (crowd); i++)
    {
      set_up (&crowd[i], NULL);
      g_assert_no_errno (write (crowd[i].fds[1], "x", 1));
    }
  iterate (4);
  for (guint i = 0; i < G_N_ELEMENTS (crowd); i++)
    {
      g_assert_cmpuint (crowd[i].turns, >, 0);
      tear_down (&crowd[i], NULL);
    }
}

#define ADD(path, test) g_test_add (path, Fixture, NULL, set_up, test, tear_down)

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  ADD ("/poller/input-causes-a-turn", test_input);
  ADD ("/poller/a-closed-socket-that-is-not-watched-causes-one-turn", test_closed);
  ADD ("/poller/input-during-a-pause-waits-for-its-end", test_pause);
  ADD ("/poller/nobody-gets-two-turns-in-one-dispatch", test_greedy);
  ADD ("/poller/a-turn-comes-no-sooner-than-it-is-due", test_due);
  ADD ("/poller/another-source-can-give-the-turns-that-are-due", test_run_due);
  ADD ("/poller/two-that-wake-each-other-share-each-dispatch", test_woken);
  g_test_add_func ("/poller/each-keeps-its-own-time", test_times);
  g_test_add_func ("/poller/busy-sockets-starve-no-other", test_crowd);
  return g_test_run ();
}
