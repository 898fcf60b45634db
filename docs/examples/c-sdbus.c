/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the new weather events of the bus "news" with sd-bus, and resumes after a restart of
 * headwayd. Build it with:
 *
 *   cc -o c-sdbus c-sdbus.c $(pkg-config --cflags --libs libsystemd)
 */
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-bus.h>
#include <time.h>
#include <unistd.h>

#define NAME              "org.headway.Headway1"
#define SUBSCRIPTION      NAME ".Subscription"
#define WINDOW            64
#define ACK_BYTES         (128 * 1024)
#define ACK_DELAY_US      (200 * 1000)
#define CLEANUP(function) __attribute__ ((cleanup (function)))

typedef struct
{
  uint64_t id;
  char epoch[65]; /* empty before the first subscription */
} Position;

/* The state of one subscription. All pointers but the timer are borrowed. */
typedef struct
{
  Position *position;
  sd_bus *bus;
  sd_event *loop;
  sd_event_source *timer;
  const char *owner, *path, *epoch;
  uint64_t handled, acknowledged, bytes;
} Reader;

/* Reads an a{sv}. It leaves @id and @epoch as they are if their keys are missing. */
static int
read_position (sd_bus_message *message, const char *id_key, uint64_t *id, const char **epoch)
{
  int r = sd_bus_message_enter_container (message, 'a', "{sv}");

  while (r >= 0 && (r = sd_bus_message_enter_container (message, 'e', "sv")) > 0)
    {
      const char *key;

      if ((r = sd_bus_message_read (message, "s", &key)) < 0)
        return r;
      if (strcmp (key, id_key) == 0)
        r = sd_bus_message_read (message, "v", "t", id);
      else if (epoch != NULL && strcmp (key, "epoch") == 0)
        r = sd_bus_message_read (message, "v", "s", epoch);
      else
        r = sd_bus_message_skip (message, "v");
      if (r >= 0)
        r = sd_bus_message_exit_container (message);
    }
  return r;
}

static void
move_to (Reader *reader, uint64_t id)
{
  reader->position->id = id;
  snprintf (reader->position->epoch, sizeof reader->position->epoch, "%s", reader->epoch);
}

/* An error can be the only sign that the subscription has ended behind a full window. */
static int
on_acknowledged (sd_bus_message *reply, void *user_data, sd_bus_error *error)
{
  return sd_bus_message_is_method_error (reply, NULL) ? sd_event_exit (user_data, -ECONNRESET) : 0;
}

static int
acknowledge (sd_event_source *source, uint64_t now_us, void *user_data)
{
  Reader *reader = user_data;
  int r =
    sd_bus_call_method_async (reader->bus, NULL, reader->owner, reader->path, SUBSCRIPTION,
                              "Acknowledge", on_acknowledged, reader->loop, "t", reader->handled);

  reader->acknowledged = reader->handled;
  reader->bytes = 0;
  reader->timer = sd_event_source_disable_unref (reader->timer);
  return r < 0 ? sd_event_exit (reader->loop, r) : 0;
}

static int
on_event (sd_bus_message *message, void *user_data, sd_bus_error *error)
{
  Reader *reader = user_data;
  const char *topic, *type, *data = "";
  uint64_t id;
  int r;

  if ((r = sd_bus_message_read (message, "t", &reader->handled)) < 0 ||
      (r = sd_bus_message_enter_container (message, 'r', "tsssxsa{sv}")) < 0 ||
      (r = sd_bus_message_read (message, "tss", &id, &topic, &type)) < 0)
    return sd_event_exit (reader->loop, r);

  /* sd-bus refuses strings with Unicode noncharacters such as U+FFFF. Resuming before such an
   * event would repeat it forever. */
  uint64_t resume_id = id;
  if ((r = sd_bus_message_read (message, "sxs", NULL, NULL, &data)) < 0 ||
      (r = read_position (message, "resume-id", &resume_id, NULL)) < 0)
    fprintf (stderr, "cannot read event %" PRIu64 ": %s\n", id, strerror (-r));
  else if (id == 0)
    fprintf (stderr, "%s %s\n", type, data);
  else
    printf ("%" PRIu64 " %s %s\n", id, topic, data);

  /* Only a gap can move the position back, because a new epoch may have lower ids. */
  if (resume_id > reader->position->id || (id == 0 && strcmp (type, "gap") == 0))
    move_to (reader, resume_id);

  if (id == 0 && strcmp (type, "closed") == 0)
    {
      if (strstr (data, "\"reason\":\"bus\"") != NULL)
        return sd_event_exit (reader->loop, EXIT_SUCCESS);
      if (strstr (data, "\"reason\":\"access\"") != NULL)
        return sd_event_exit (reader->loop, EXIT_FAILURE);
      return sd_event_exit (reader->loop, -ECONNRESET);
    }

  reader->bytes += strlen (data);
  if (reader->handled - reader->acknowledged >= WINDOW / 2 || reader->bytes >= ACK_BYTES)
    return acknowledge (NULL, 0, reader);
  if (reader->timer != NULL)
    return 0;
  /* The accuracy is 1 ms, because the default would add up to 250 ms. */
  r = sd_event_add_time_relative (reader->loop, &reader->timer, CLOCK_MONOTONIC, ACK_DELAY_US, 1000,
                                  acknowledge, reader);
  return r < 0 ? sd_event_exit (reader->loop, r) : 0;
}

static int
on_owner_gone (sd_bus_track *track, void *user_data)
{
  sd_event_exit (user_data, -ECONNRESET);
  return 1;
}

/* Follows one subscription, which ends with its connection. Returns an exit status, or a negative
 * errno value if the caller should resume. */
static int
follow (Position *position, sd_bus_error *error)
{
  CLEANUP (sd_event_unrefp) sd_event *loop = NULL;
  CLEANUP (sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
  CLEANUP (sd_bus_track_unrefp) sd_bus_track *track = NULL;
  CLEANUP (sd_bus_message_unrefp) sd_bus_message *found = NULL, *subscribed = NULL;
  const char *bus_path;
  uint64_t last_id = 0;
  int r;

  if ((r = sd_event_new (&loop)) < 0 || (r = sd_bus_open_user (&bus)) < 0 ||
      (r = sd_bus_attach_event (bus, loop, SD_EVENT_PRIORITY_NORMAL)) < 0 ||
      (r = sd_bus_call_method (bus, NAME, "/org/headway/Headway1", NAME ".Manager", "GetBus", error,
                               &found, "s", "news")) < 0 ||
      (r = sd_bus_message_read (found, "o", &bus_path)) < 0)
    return r;

  /* A subscription belongs to one process, so use the unique name of that process. */
  const char *owner = sd_bus_message_get_sender (found);
  Reader reader = { .position = position, .bus = bus, .loop = loop, .owner = owner, .epoch = "" };
  bool is_resuming = position->epoch[0] != '\0';
  int n_options = is_resuming ? 2 : 0;

  if ((r = sd_bus_call_method (bus, owner, bus_path, NAME ".Bus", "Subscribe", error, &subscribed,
                               "asa{sv}", 1, "weather.*", n_options, "last-event-id", "t",
                               position->id, "epoch", "s", position->epoch)) < 0 ||
      (r = sd_bus_message_read (subscribed, "o", &reader.path)) < 0 ||
      (r = read_position (subscribed, "last-id", &last_id, &reader.epoch)) < 0)
    return r;
  if (!is_resuming)
    move_to (&reader, last_id);

  if ((r = sd_bus_track_new (bus, &track, on_owner_gone, loop)) < 0 ||
      (r = sd_bus_track_add_name (track, owner)) < 0 ||
      (r = sd_bus_match_signal (bus, NULL, owner, reader.path, SUBSCRIPTION, "Event", on_event,
                                &reader)) < 0 ||
      (r = sd_bus_call_method (bus, owner, reader.path, SUBSCRIPTION, "StartSignals", error, NULL,
                               "u", WINDOW)) < 0)
    return r;
  r = sd_event_loop (loop);
  sd_event_source_unref (reader.timer);
  return r;
}

int
main (void)
{
  Position position = { 0 };

  setlinebuf (stdout);
  for (;;)
    {
      CLEANUP (sd_bus_error_free) sd_bus_error error = SD_BUS_ERROR_NULL;
      int r = follow (&position, &error);

      if (r >= 0)
        return r;
      fprintf (stderr, "%s\n", error.message != NULL ? error.message : strerror (-r));
      sleep (1);
    }
}
