/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A program whose log handler prints each message and publishes it to the bus "log".
 *
 * Usage: log-forwarder URI default|domain|writer send|publish|async|drop TOPIC
 *
 * It logs each line of its input, and ends with that. After the line `exit`, the handler itself
 * ends the program. After `lose`, the program loses an event of its own. */
#include <headway.h>

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>

static HeadwayClient *client;
static HeadwayPublisher *publisher;
static const char *way, *topic;

static void
forward (const char *domain, GLogLevelFlags level, const char *message, gpointer unused)
{
  g_autoptr (HeadwayPublisher) own = NULL;

  if (g_strcmp0 (domain, "Headway") == 0)
    g_assert_null (dlerror ());
  /* GLib does not end the lines that it prints itself. */
  printf ("\n%s\n", message);
  (void) fflush (stdout);
  if (g_str_equal (way, "drop"))
    own = headway_publisher_new (client, "log");
  if (g_str_equal (way, "publish"))
    headway_client_publish (client, "log", topic, "1", NULL, NULL);
  else if (g_str_equal (way, "async"))
    headway_client_publish_async (client, "log", topic, "1", NULL, NULL, NULL);
  else
    headway_publisher_send (own != NULL ? own : publisher, topic, "1", NULL, NULL);
  if (g_str_equal (message, "exit"))
    exit (0);
}

static GLogWriterOutput
write_log (GLogLevelFlags level, const GLogField *fields, gsize n_fields, gpointer unused)
{
  for (gsize i = 0; i < n_fields; i++)
    if (g_str_equal (fields[i].key, "MESSAGE"))
      forward (NULL, level, fields[i].value, NULL);
  return G_LOG_WRITER_HANDLED;
}

static gboolean
on_input (GIOChannel *input, GIOCondition condition, gpointer loop)
{
  g_autofree char *line = NULL;

  if (g_io_channel_read_line (input, &line, NULL, NULL, NULL) != G_IO_STATUS_NORMAL)
    g_main_loop_quit (loop);
  else if (g_str_equal (g_strchomp (line), "lose"))
    headway_client_publish_async (client, "b", "a..b", "1", NULL, NULL, NULL);
  else
    g_log ("App", G_LOG_LEVEL_MESSAGE, "%s", line);
  return G_SOURCE_CONTINUE;
}

int
main (int argc, char **argv)
{
  g_autoptr (GMainLoop) loop = g_main_loop_new (NULL, FALSE);
  g_autoptr (GIOChannel) input = g_io_channel_unix_new (0);

  g_assert (argc == 5);
  client = g_object_new (HEADWAY_TYPE_CLIENT, "uri", argv[1], "retry-ms", 100, NULL);
  publisher = headway_publisher_new (client, "log");
  way = argv[3];
  topic = argv[4];
  if (g_str_equal (argv[2], "default"))
    g_log_set_default_handler (forward, NULL);
  else if (g_str_equal (argv[2], "writer"))
    g_log_set_writer_func (write_log, NULL, NULL);
  else
    {
      g_log_set_handler ("App", G_LOG_LEVEL_MASK, forward, NULL);
      g_log_set_handler ("Headway", G_LOG_LEVEL_MASK, forward, NULL);
    }
  g_io_add_watch (input, G_IO_IN | G_IO_HUP, on_input, loop);
  g_main_loop_run (loop);
  return 0;
}
