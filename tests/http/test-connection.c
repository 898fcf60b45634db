/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-connection.h"

#include <string.h>
#include <sys/socket.h>

#define GET "GET /a HTTP/1.1\r\nHost: x\r\n\r\n"

typedef struct
{
  HwHttpContext *context;
  ConnectionFixture server;
} Fixture;

static void
set_up (Fixture *self, gconstpointer type)
{
  self->context = connection_fixture_new_context ();
  connection_fixture_set_up (&self->server, self->context, GPOINTER_TO_INT (type));
}

static void
tear_down (Fixture *self, gconstpointer type)
{
  connection_fixture_tear_down (&self->server);
  hw_http_context_unref (self->context);
}

/* Sends @times requests at once, as many as the socket takes. */
static void
ask (Fixture *self, guint times)
{
  g_autoptr (GString) text = g_string_new (NULL);

  for (guint i = 0; i < times; i++)
    g_string_append (text, GET);
  send (self->server.peer, text->str, text->len, MSG_DONTWAIT | MSG_NOSIGNAL);
  connection_fixture_run ();
}

static gsize
receive (Fixture *self)
{
  char bytes[64 * 1024];
  gssize n = recv (self->server.peer, bytes, sizeof bytes, MSG_DONTWAIT);

  return n < 0 ? 0 : (gsize) n;
}

/* Each request adds as much to the log. */
static gsize
count_requests (const Fixture *self)
{
  return self->server.log->len / strlen ("GET /a |");
}

static void
test_small_answers_leave_together (Fixture *self, gconstpointer type)
{
  gsize one;

  ask (self, 1);
  one = receive (self);
  g_assert_cmpuint (one, >, 0);
  ask (self, 5);
  g_assert_cmpuint (receive (self), ==, 5 * one);
  g_assert_cmpuint (receive (self), ==, 0);
}

/* A client with a window goes on with the first answers while the others are made. */
static void
test_many_answers_leave_in_pieces (Fixture *self, gconstpointer type)
{
  gsize one;
  gsize all = 0;

  ask (self, 1);
  one = receive (self);
  ask (self, 20);
  for (gsize n = receive (self); n > 0; n = receive (self))
    {
      g_assert_cmpuint (n, <, 1024 + one);
      all += n;
    }
  g_assert_cmpuint (all, ==, 20 * one);
}

static void
test_who_reads_no_answers_is_not_served (Fixture *self, gconstpointer type)
{
  gsize served;

  do
    {
      served = count_requests (self);
      ask (self, 100);
    }
  while (count_requests (self) > served);
  ask (self, 100);
  g_assert_cmpuint (count_requests (self), ==, served);

  while (receive (self) > 0)
    connection_fixture_run ();
  g_assert_cmpuint (count_requests (self), >, served);
}

static void
add (const char *path, int type, void (*test) (Fixture *, gconstpointer))
{
  g_test_add (path, Fixture, GINT_TO_POINTER (type), set_up, test, tear_down);
}

/* Sends @kib KiB of a larger body, which has to be refused after @seconds and no earlier. */
static void
assert_body_lasts (Fixture *self, guint kib, gint64 seconds)
{
  g_autofree char *body = g_strnfill (kib * 1024, ' ');
  g_autofree char *text =
    g_strconcat ("PUT /a HTTP/1.1\r\nHost: x\r\nContent-Length: 99999\r\n\r\n", body, NULL);
  gint64 before_us = g_get_monotonic_time ();
  char answer[sizeof "HTTP/1.1 408"] = "";

  send (self->server.peer, text, strlen (text), MSG_NOSIGNAL);
  connection_fixture_run ();
  hw_http_connection_check (self->server.connection, before_us + seconds * G_USEC_PER_SEC - 1);
  connection_fixture_run ();
  g_assert_cmpuint (receive (self), ==, 0);
  hw_http_connection_check (self->server.connection,
                            g_get_monotonic_time () + seconds * G_USEC_PER_SEC);
  connection_fixture_run ();
  recv (self->server.peer, answer, sizeof answer - 1, MSG_DONTWAIT);
  g_assert_cmpstr (answer, ==, "HTTP/1.1 408");
}

static void
test_slow_body (Fixture *self, gconstpointer type)
{
  assert_body_lasts (self, 2, 12);
}

static void
test_silent_body (Fixture *self, gconstpointer type)
{
  assert_body_lasts (self, 64, 30);
}

static gboolean is_full_once;

/* Stands in for send() of the C library: the peer makes room between two calls. */
ssize_t
send (int fd, const void *bytes, size_t length, int flags)
{
  if (!is_full_once)
    return sendto (fd, bytes, length, flags, NULL, 0);
  is_full_once = FALSE;
  errno = EAGAIN;
  return -1;
}

static void
test_full_for_a_moment (Fixture *self, gconstpointer type)
{
  static const char text[] = "GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";

  send (self->server.peer, text, strlen (text), MSG_NOSIGNAL);
  is_full_once = TRUE;
  connection_fixture_run ();
  g_assert_null (self->server.connection);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  add ("/http/connection/small-answers-leave-together", SOCK_SEQPACKET,
       test_small_answers_leave_together);
  add ("/http/connection/many-answers-leave-in-pieces", SOCK_SEQPACKET,
       test_many_answers_leave_in_pieces);
  add ("/http/connection/who-reads-no-answers-is-not-served", SOCK_STREAM,
       test_who_reads_no_answers_is_not_served);
  add ("/http/connection/a-body-needs-1-kib-a-second-after-10-s", SOCK_STREAM, test_slow_body);
  add ("/http/connection/a-body-may-pause-for-30-s", SOCK_STREAM, test_silent_body);
  add ("/http/connection/goes-on-after-a-socket-was-full-for-a-moment", SOCK_STREAM,
       test_full_for_a_moment);
  return g_test_run ();
}
