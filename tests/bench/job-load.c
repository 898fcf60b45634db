/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* job-load PROTOCOL PORT WORKERS BATCH JOBS [TOKEN]: workers that do nothing drain a backlog.
 *
 * Each worker has its own connection. With every protocol it sends the acknowledgments of one batch
 * and the request for the next in a single write, so each batch costs one round trip. Prints one
 * line of JSON.
 */
#include "config.h"

#include "load-meter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <glib.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define MAX_WORKERS 64
#define PATIENCE_MS 60000

typedef struct
{
  int fd;
  guint requested; /* jobs in the pending request; 0 for the final acknowledgment */
  guint received;  /* of those */
  GString *input;  /* owned */
  GString *acks;   /* owned; the received jobs, in the form that the protocol acknowledges */
} Worker;

typedef struct
{
  const char *name;
  /* Appends the acknowledgments and a request for `requested` jobs. */
  void (*format) (Worker *worker, GString *out);
  /* Collects the jobs in `input`, and returns TRUE once the reply is complete. */
  gboolean (*parse) (Worker *worker);
} Protocol;

static const char *token = "";
static guint port;

static guint
number (const char *text)
{
  return (guint) g_ascii_strtoull (text, NULL, 10);
}

/* --- Headway over HTTP ------------------------------------------------------------------------ */

static void
format_headway (Worker *worker, GString *out)
{
  g_autofree char *body =
    worker->requested > 0
      ? g_strdup_printf ("{\"max\":%u,\"ack\":[%s]}", worker->requested, worker->acks->str)
      : g_strdup_printf ("{\"receipts\":[%s]}", worker->acks->str);

  g_string_append_printf (out,
                          "POST /bus/bench/groups/g/%s HTTP/1.1\r\nHost: 127.0.0.1:%u\r\n"
                          "Authorization: Bearer %s\r\nContent-Type: application/json\r\n"
                          "Content-Length: %zu\r\n\r\n%s",
                          worker->requested > 0 ? "take" : "ack", port, token, strlen (body), body);
}

static gboolean
parse_headway (Worker *worker)
{
  static const char member[] = "\"receipt\":";
  const char *text = worker->input->str;
  const char *body = strstr (text, "\r\n\r\n");
  const char *length = strstr (text, "Content-Length: ");

  if (body == NULL)
    return FALSE;
  if (g_str_has_prefix (text, "HTTP/1.1 204"))
    return TRUE;
  if (!g_str_has_prefix (text, "HTTP/1.1 200") || length == NULL)
    load_fail (2, "unexpected response: %.400s", text);
  if (worker->input->len < (gsize) (body + 4 - text) + number (strchr (length, ' ')))
    return FALSE;
  while ((body = strstr (body, member)) != NULL)
    {
      body += strlen (member);
      if (worker->received++ > 0)
        g_string_append_c (worker->acks, ',');
      g_string_append_len (worker->acks, body, strchr (body + 1, '"') + 1 - body);
    }
  return TRUE;
}

/* --- Redis streams ---------------------------------------------------------------------------- */

static void
format_redis (Worker *worker, GString *out)
{
  if (worker->received > 0)
    g_string_append_printf (out, "*%u\r\n$4\r\nXACK\r\n$1\r\nb\r\n$1\r\ng\r\n%s",
                            3 + worker->received, worker->acks->str);
  if (worker->requested > 0)
    g_string_append_printf (out, "XREADGROUP GROUP g w%d COUNT %u STREAMS b >\r\n", worker->fd,
                            worker->requested);
}

/* The backlog is complete before the workers start, so every reply has all requested jobs. Each job
 * is its id and one field `t`, whose value is the last line. */
static gboolean
parse_redis (Worker *worker)
{
  static const char fields[] = "*2\r\n$1\r\nt\r\n";
  const char *text = worker->input->str;
  const char *at = text;

  if (text[0] == '-' || strstr (text, "*-1\r\n") != NULL)
    load_fail (2, "unexpected reply: %.400s", text);
  if (worker->requested == 0)
    return g_str_has_suffix (text, "\r\n");
  if (!g_str_has_suffix (text, "x\r\n"))
    return FALSE;
  worker->received = 0;
  g_string_truncate (worker->acks, 0);
  while ((at = strstr (at, fields)) != NULL)
    {
      const char *id = memrchr (text, '$', (gsize) (at - text));

      g_string_append_len (worker->acks, id, at - id);
      worker->received++;
      at += strlen (fields);
    }
  return worker->received == worker->requested;
}

/* --- JetStream pull consumers ----------------------------------------------------------------- */

static void
format_nats (Worker *worker, GString *out)
{
  char batch[16];
  int length = g_snprintf (batch, sizeof batch, "%u", worker->requested);

  if (worker->received == 0)
    g_string_append_printf (out, "CONNECT {\"verbose\":false}\r\nSUB w%d 1\r\n", worker->fd);
  g_string_append (out, worker->acks->str);
  if (worker->requested > 0)
    g_string_append_printf (out, "PUB $JS.API.CONSUMER.MSG.NEXT.b.g w%d %d\r\n%s\r\n", worker->fd,
                            length, batch);
  else
    g_string_append (out, "PING\r\n");
}

/* A job is the line `MSG b 1 ACK-SUBJECT LENGTH` and one line of data. */
static gboolean
parse_nats (Worker *worker)
{
  static const char job[] = "MSG b 1 ";
  const char *line = worker->input->str;
  const char *end;
  gboolean is_complete = FALSE;

  for (; (end = strchr (line, '\n')) != NULL; line = end + 1)
    if (strncmp (line, job, strlen (job)) == 0)
      {
        const char *subject = line + strlen (job);

        g_string_append (worker->acks, "PUB ");
        g_string_append_len (worker->acks, subject, strchr (subject, ' ') - subject);
        g_string_append (worker->acks, " 0\r\n\r\n");
        worker->received++;
      }
    else if (line[0] == '-' || line[0] == 'M')
      load_fail (2, "unexpected message: %.400s", line);
    else if (line[0] == 'x' || line[0] == '"' || strncmp (line, "PONG", 4) == 0)
      is_complete = worker->received == worker->requested;
  g_string_erase (worker->input, 0, line - worker->input->str);
  return is_complete;
}

/* --- Workers ---------------------------------------------------------------------------------- */

static const Protocol protocols[] = {
  { "headway", format_headway, parse_headway },
  { "redis", format_redis, parse_redis },
  { "nats", format_nats, parse_nats },
};

static void
connect_worker (Worker *worker, int poller)
{
  struct sockaddr_in address = { AF_INET, htons (port), { htonl (INADDR_LOOPBACK) } };

  *worker = (Worker){ .input = g_string_new (NULL), .acks = g_string_new (NULL) };
  worker->fd = socket (AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (worker->fd < 0 || connect (worker->fd, (struct sockaddr *) &address, sizeof address) != 0 ||
      setsockopt (worker->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof (int)) != 0 ||
      epoll_ctl (poller, EPOLL_CTL_ADD, worker->fd, &(struct epoll_event){ EPOLLIN, { worker } }))
    load_fail (2, "cannot connect: %s", g_strerror (errno));
}

/* @unclaimed: jobs that no worker has requested yet. A short reply gives some back. */
static void
request_next (Worker *worker, const Protocol *protocol, guint batch, guint *unclaimed)
{
  g_autoptr (GString) out = g_string_sized_new (1024);

  *unclaimed += worker->requested - worker->received;
  worker->requested = MIN (batch, *unclaimed);
  *unclaimed -= worker->requested;
  protocol->format (worker, out);
  if (write (worker->fd, out->str, out->len) != (gssize) out->len)
    load_fail (2, "cannot send: %s", g_strerror (errno));
  worker->received = 0;
  g_string_truncate (worker->acks, 0);
  g_string_truncate (worker->input, 0);
}

static gboolean
read_reply (Worker *worker, const Protocol *protocol)
{
  static char buffer[256 * 1024];
  gssize length = read (worker->fd, buffer, sizeof buffer);

  if (length <= 0)
    load_fail (2, "the server closed the connection");
  g_string_append_len (worker->input, buffer, length);
  return protocol->parse (worker);
}

static void
drain (const Protocol *protocol, guint n_workers, guint batch, guint jobs)
{
  static Worker workers[MAX_WORKERS];
  int poller = epoll_create1 (EPOLL_CLOEXEC);

  for (guint i = 0; i < n_workers; i++)
    {
      connect_worker (&workers[i], poller);
      request_next (&workers[i], protocol, batch, &jobs);
    }
  while (n_workers > 0)
    {
      struct epoll_event ready[MAX_WORKERS];
      int n_ready = epoll_wait (poller, ready, MAX_WORKERS, PATIENCE_MS);

      if (n_ready <= 0)
        load_fail (2, "no reply within %d ms, with %u jobs left", PATIENCE_MS, jobs);
      for (int i = 0; i < n_ready; i++)
        {
          Worker *worker = ready[i].data.ptr;

          if (!read_reply (worker, protocol))
            continue;
          if (worker->requested > 0)
            request_next (worker, protocol, batch, &jobs);
          else
            n_workers--;
        }
    }
}

int
main (int argc, char **argv)
{
  for (gsize i = 0; i < G_N_ELEMENTS (protocols) && argc >= 6; i++)
    if (g_str_equal (argv[1], protocols[i].name) && number (argv[3]) <= MAX_WORKERS)
      {
        gint64 begin_ns = load_now_ns ();

        port = number (argv[2]);
        token = argc > 6 ? argv[6] : "";
        drain (&protocols[i], number (argv[3]), number (argv[4]), number (argv[5]));
        g_print ("{\"jobs_per_s\":%g}\n",
                 number (argv[5]) * 1e9 / (double) (load_now_ns () - begin_ns));
        return EXIT_SUCCESS;
      }
  load_fail (2, "usage: job-load headway|redis|nats PORT WORKERS BATCH JOBS [TOKEN]");
}
