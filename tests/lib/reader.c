/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* reader WAY URI BUS MAX-QUEUED [FILE]: prints id, loss and data of each event. WAY is start, async
 * or next. FILE gets the position after each event, and gives it back at the next start. */
#include "config.h"

#include <headway.h>
#include <stdlib.h>

static const char *file;
static gboolean is_closed;

static void
on_event (HeadwaySubscription *subscription, HeadwayEvent *event)
{
  g_print ("%" G_GUINT64_FORMAT " %" G_GINT64_FORMAT " %s\n", headway_event_get_id (event),
           headway_event_get_lost (event), headway_event_get_data (event));
  if (file == NULL)
    return;
  g_usleep (200);
  g_assert_true (g_file_set_contents_full (file, headway_subscription_get_position (subscription),
                                           -1, G_FILE_SET_CONTENTS_CONSISTENT, 0600, NULL));
}

static void
on_closed (HeadwaySubscription *subscription, const GError *error)
{
  g_assert_no_error (error);
  is_closed = TRUE;
}

static void
take (HeadwaySubscription *subscription, HeadwayEvent *event, const GError *error)
{
  if (event != NULL)
    on_event (subscription, event);
  else
    on_closed (subscription, error);
}

static void
on_next (GObject *source, GAsyncResult *result, gpointer subscription)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (HeadwayEvent) event = headway_subscription_next_finish (subscription, result, &error);

  take (subscription, event, error);
  if (event != NULL)
    headway_subscription_next_async (subscription, NULL, on_next, subscription);
}

int
main (int argc, char **argv)
{
  g_autoptr (HeadwayClient) client = headway_client_new (argv[2]);
  g_autoptr (HeadwaySubscription) subscription = NULL;
  g_autofree char *position = NULL;

  file = argv[5];
  if (file == NULL || !g_file_get_contents (file, &position, NULL, NULL))
    position = g_strdup ("0");
  subscription = g_object_new (HEADWAY_TYPE_SUBSCRIPTION, "client", client, "bus", argv[3],
                               "max-queued", atoi (argv[4]), "position", position, NULL);
  if (g_str_equal (argv[1], "start"))
    {
      g_signal_connect (subscription, "event", G_CALLBACK (on_event), NULL);
      g_signal_connect (subscription, "closed", G_CALLBACK (on_closed), NULL);
      headway_subscription_start (subscription);
    }
  if (g_str_equal (argv[1], "async"))
    headway_subscription_next_async (subscription, NULL, on_next, subscription);
  while (!is_closed && g_str_equal (argv[1], "next"))
    {
      g_autoptr (GError) error = NULL;
      g_autoptr (HeadwayEvent) event = headway_subscription_next (subscription, NULL, &error);

      take (subscription, event, error);
    }
  while (!is_closed)
    g_main_context_iteration (NULL, TRUE);
  return 0;
}
