/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

/* wait-load SECONDS REQUEST ANSWER FD…: each inherited socket is a publisher, which sends REQUEST
 * and waits for a line that begins with ANSWER, again and again. Prints one line of JSON.
 * Each time, random letters stand for the `xxx…` in REQUEST, so that no two events are alike.
 * A counter stands for the start of `kkk…`, if there is one, which makes a new idempotency key.
 */

#define WARM_US (300 * 1000)

static char letters[256 * 1024];

typedef struct
{
  int fd;
  gint64 sent_us;
} Publisher;

typedef struct
{
  const char *text;
  gsize length;
  char *data; /* within `text` */
  gsize data_length;
  char *key; /* nullable: within `text` */
} Request;

static void
send_request (Publisher *self, Request *request)
{
  static gsize next;
  static guint n_sent;

  next = (next + request->data_length) % (sizeof letters - request->data_length);
  memcpy (request->data, letters + next, request->data_length);
  if (request->key != NULL)
    request->key[g_snprintf (request->key, sizeof "12345678", "%08x", n_sent++)] = 'k';
  self->sent_us = g_get_monotonic_time ();
  if (write (self->fd, request->text, request->length) != (gssize) request->length)
    g_error ("cannot send");
}

/* Returns: microseconds since the request. */
static gint64
read_answer (Publisher *self, const char *expected)
{
  char answer[512] = "";

  if (read (self->fd, answer, sizeof answer - 1) <= 0 || !g_str_has_prefix (answer, expected))
    g_error ("the answer is \"%s\"", answer);
  return g_get_monotonic_time () - self->sent_us;
}

static int
compare (gconstpointer a, gconstpointer b)
{
  return *(const int *) a - *(const int *) b;
}

int
main (int argc, char **argv)
{
  g_autofree Publisher *publishers = g_new0 (Publisher, argc);
  g_autoptr (GArray) waits = g_array_new (FALSE, FALSE, sizeof (int));
  char *data = strstr (argv[2], "xxxxxxxx");
  Request request = { argv[2], strlen (argv[2]), data, strspn (data, "x"),
                      strstr (argv[2], "kkkkkkkkk") };
  double seconds = g_ascii_strtod (argv[1], NULL);
  gint64 start_us = g_get_monotonic_time () + WARM_US;
  int poller = epoll_create1 (EPOLL_CLOEXEC);
  struct epoll_event ready[256];

  for (gsize i = 0; i < sizeof letters; i++)
    letters[i] = (char) g_random_int_range ('a', 'z' + 1);
  for (int i = 4; i < argc; i++)
    {
      publishers[i].fd = atoi (argv[i]);
      epoll_ctl (poller, EPOLL_CTL_ADD, publishers[i].fd,
                 &(struct epoll_event){ EPOLLIN, { &publishers[i] } });
      send_request (&publishers[i], &request);
    }
  while (g_get_monotonic_time () < start_us + seconds * G_USEC_PER_SEC || waits->len == 0)
    for (int n = epoll_wait (poller, ready, G_N_ELEMENTS (ready), -1), i = 0; i < n; i++)
      {
        int wait_us = (int) read_answer (ready[i].data.ptr, argv[3]);

        send_request (ready[i].data.ptr, &request);
        if (g_get_monotonic_time () >= start_us)
          g_array_append_val (waits, wait_us);
      }
  g_array_sort (waits, compare);
  g_print ("{\"events_per_s\":%g,\"p50_us\":%d,\"p99_us\":%d,\"slowest_us\":%d}\n",
           waits->len / seconds, g_array_index (waits, int, waits->len / 2),
           g_array_index (waits, int, waits->len * 99 / 100),
           g_array_index (waits, int, waits->len - 1));
  return EXIT_SUCCESS;
}
