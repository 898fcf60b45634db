/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include <glib.h>
#include <libpq-fe.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>
#include <zstd.h>

/* bare-cluster ADDRESS STATEMENT FD…: a yardstick for headwayd with a crowd of waiting publishers.
 * Each of an even number of inherited sockets is a publisher. This program only reads their lines,
 * compresses them, commits them with STATEMENT, and answers. It sends the crowd in two halves, so
 * that it can read one while the other commits. It checks nothing, keeps nothing, and knows that
 * each publisher will send again.
 */

/* An envelope has about so much beside the line of its publisher. */
#define REST                                                                                       \
  "\"id\":0,\"v\":1,\"principal\":\"prog:bench.py@host\",\"_meta\":{\"serverTimestamp\":1}"

typedef struct
{
  PGconn *connection;    /* owned */
  ZSTD_CCtx *compressor; /* owned */
  GString *lines;        /* owned: of the half that is not complete */
  GQueue waiting;        /* descriptors of the publishers without an answer, in order */
  guint half;
} Server;

static void
send_half (Server *self)
{
  static char frame[1024 * 1024];
  const char *value = frame;
  int is_binary = TRUE;
  int length = (int) ZSTD_compress2 (self->compressor, frame, sizeof frame, self->lines->str,
                                     self->lines->len);

  PQsendQueryPrepared (self->connection, "", 1, &value, &length, &is_binary, FALSE);
  PQpipelineSync (self->connection);
  g_string_truncate (self->lines, 0);
}

static void
read_line (Server *self, int fd)
{
  char line[512];
  gssize n = read (fd, line, sizeof line);

  if (n <= 0)
    exit (EXIT_SUCCESS);
  g_string_append (g_string_append_len (self->lines, line, n), REST);
  g_queue_push_tail (&self->waiting, GINT_TO_POINTER (fd));
  if (self->waiting.length % self->half == 0)
    send_half (self);
}

static void
answer_half (Server *self)
{
  static const char answer[] = "{\"id\":1}\n";

  for (guint i = 0; i < self->half; i++)
    if (write (GPOINTER_TO_INT (g_queue_pop_head (&self->waiting)), answer, sizeof answer - 1) < 0)
      exit (EXIT_SUCCESS);
}

static void
read_results (Server *self)
{
  PQconsumeInput (self->connection);
  while (self->waiting.length >= self->half && !PQisBusy (self->connection))
    {
      PGresult *result = PQgetResult (self->connection);

      if (result != NULL && PQresultStatus (result) == PGRES_FATAL_ERROR)
        g_error ("%s", PQresultErrorMessage (result));
      if (PQresultStatus (result) == PGRES_PIPELINE_SYNC)
        answer_half (self);
      PQclear (result);
    }
}

static void
watch (int poller, int fd)
{
  epoll_ctl (poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){ EPOLLIN, { .fd = fd } });
}

int
main (int argc, char **argv)
{
  Server self = { PQconnectdb (argv[1]), ZSTD_createCCtx (), g_string_new (NULL), G_QUEUE_INIT,
                  (guint) (argc - 3) / 2 };
  int poller = epoll_create1 (EPOLL_CLOEXEC);
  struct epoll_event ready[64];

  PQclear (PQprepare (self.connection, "", argv[2], 0, NULL));
  if (!PQenterPipelineMode (self.connection) || PQstatus (self.connection) != CONNECTION_OK)
    g_error ("%s", PQerrorMessage (self.connection));
  ZSTD_CCtx_setParameter (self.compressor, ZSTD_c_compressionLevel, 1);
  ZSTD_CCtx_setParameter (self.compressor, ZSTD_c_hashLog, 10);
  watch (poller, PQsocket (self.connection));
  for (int i = 3; i < argc; i++)
    watch (poller, atoi (argv[i]));
  for (;;)
    for (int n = epoll_wait (poller, ready, G_N_ELEMENTS (ready), -1), i = 0; i < n; i++)
      if (ready[i].data.fd == PQsocket (self.connection))
        read_results (&self);
      else
        read_line (&self, ready[i].data.fd);
}
