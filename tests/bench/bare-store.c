/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include <glib.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <unistd.h>

/* bare-store DATABASE FD…: the least that a durable bus on SQLite takes. It reads a line from each
 * inherited socket, lets a second thread commit them all as one row, and answers them. It checks
 * nothing, keeps no index, and knows that each publisher will send again. */

static GAsyncQueue *unwritten, *written; /* of GString */

static gpointer
write_rows (gpointer path)
{
  sqlite3_stmt *insert = NULL;
  sqlite3 *db = NULL;

  sqlite3_open (path, &db);
  sqlite3_exec (db,
                "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL;"
                "PRAGMA synchronous = FULL; CREATE TABLE commits (lines BLOB)",
                NULL, NULL, NULL);
  sqlite3_prepare_v2 (db, "INSERT INTO commits VALUES (?)", -1, &insert, NULL);
  for (;;)
    {
      GString *lines = g_async_queue_pop (unwritten);

      sqlite3_bind_blob64 (insert, 1, lines->str, lines->len, SQLITE_STATIC);
      if (sqlite3_step (insert) != SQLITE_DONE)
        g_error ("%s", sqlite3_errmsg (db));
      sqlite3_reset (insert);
      g_async_queue_push (written, lines);
    }
  return NULL;
}

int
main (int argc, char **argv)
{
  static const char answer[] = "{\"id\":1}\n";
  g_autoptr (GString) lines = g_string_new (NULL);

  unwritten = g_async_queue_new ();
  written = g_async_queue_new ();
  g_thread_unref (g_thread_new ("store", write_rows, argv[1]));
  for (;;)
    {
      for (int i = 2; i < argc; i++)
        {
          char line[512];
          gssize n = read (atoi (argv[i]), line, sizeof line);

          if (n <= 0)
            return EXIT_SUCCESS;
          g_string_append_len (lines, line, n);
        }
      g_async_queue_push (unwritten, lines);
      g_string_truncate (g_async_queue_pop (written), 0);
      for (int i = 2; i < argc; i++)
        if (write (atoi (argv[i]), answer, sizeof answer - 1) < 0)
          return EXIT_SUCCESS;
    }
}
