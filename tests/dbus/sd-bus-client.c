/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* sd-bus-client ADDRESS PATH PUBLISHES FETCHES: makes blocking calls to a bus, and never dispatches
 * an incoming one. It prints the bytes of data that it has fetched. */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>

#define NAME "org.headway.Headway1"

static void
check (int result, const sd_bus_error *error)
{
  if (result >= 0)
    return;
  fprintf (stderr, "%s\n", error->message != NULL ? error->message : strerror (-result));
  exit (EXIT_FAILURE);
}

int
main (int argc, char **argv)
{
  sd_bus_error error = SD_BUS_ERROR_NULL;
  sd_bus *bus = NULL;
  size_t bytes = 0;

  check (sd_bus_new (&bus), &error);
  check (sd_bus_set_address (bus, argv[1]), &error);
  check (sd_bus_set_bus_client (bus, 1), &error);
  check (sd_bus_start (bus), &error);
  for (long n = strtol (argv[4], NULL, 10); n > 0; n--)
    {
      sd_bus_message *reply = NULL;
      const char *data = "";

      check (sd_bus_call_method (bus, NAME, argv[2], NAME ".Bus", "Fetch", &error, &reply,
                                 "tua{sv}", UINT64_C (0), 1, 0),
             &error);
      check (sd_bus_message_enter_container (reply, 'a', NULL), &error);
      check (sd_bus_message_enter_container (reply, 'r', NULL), &error);
      check (sd_bus_message_read (reply, "tsssxs", NULL, NULL, NULL, NULL, NULL, &data), &error);
      bytes += strlen (data);
      sd_bus_message_unref (reply);
    }
  for (long n = strtol (argv[3], NULL, 10); n > 0; n--)
    check (sd_bus_call_method (bus, NAME, argv[2], NAME ".Bus", "Publish", &error, NULL, "ssa{sv}",
                               "a", "1", 0),
           &error);
  sd_bus_flush_close_unref (bus);
  printf ("%zu\n", bytes);
  return EXIT_SUCCESS;
}
