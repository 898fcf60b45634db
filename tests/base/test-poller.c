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
  gboolean is_greedy;
} Fixture;

static void
take_turn (gpointer data)
{
  Fixture *self = data;

  self->turns++;
  if (self->is_greedy)
    hw_polled_set_due (&self->polled, 0);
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
test_greedy (Fixture *self, gconstpointer data)
{
  self->is_greedy = TRUE;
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
  ADD ("/poller/nobody-gets-two-turns-in-one-dispatch", test_greedy);
  ADD ("/poller/a-turn-comes-no-sooner-than-it-is-due", test_due);
  g_test_add_func ("/poller/busy-sockets-starve-no-other", test_crowd);
  return g_test_run ();
}
