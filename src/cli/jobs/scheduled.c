/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway scheduled`: lists, runs and cancels scheduled events, or the events that were refused
 * when they became due. */
#include "config.h"

#include "base/json.h"
#include "base/text.h"
#include "cli/dbus.h"

#include <glib/gi18n.h>

typedef struct
{
  char *key;     /* owned, nullable */
  char *owner;   /* owned, nullable */
  char *run_key; /* owned, nullable */
  char **words;  /* owned: the bus, if any */
  gboolean cancel_all;
  gboolean refused;
  gboolean json;
} Options;

/* One event in the list that is printed. */
typedef struct
{
  HeadwayEvent *event; /* owned */
  const char *bus;     /* borrowed, nullable: it is printed only in a list of all buses */
} Entry;

/* @text: (nullable): the member is left out. */
static void
append_member (GString *out, const char *name, const char *text)
{
  if (text == NULL)
    return;
  g_string_append_printf (out, ",\"%s\":", name);
  hw_json_append_bytes (out, text, strlen (text));
}

static void
append_json (GString *out, HeadwayEvent *event, const char *bus)
{
  g_autofree char *envelope = headway_event_to_json (event);

  g_string_append_printf (out, "{\"at\":%" G_GINT64_FORMAT, headway_event_get_at (event) / 1000);
  append_member (out, "key", headway_event_get_key (event));
  g_string_append_printf (out, ",\"event\":%s", envelope);
  append_member (out, "reason", headway_event_get_reason (event));
  if (headway_event_get_refused_at (event) != 0)
    g_string_append_printf (out, ",\"refusedAt\":%" G_GINT64_FORMAT,
                            headway_event_get_refused_at (event) / 1000);
  if (headway_event_get_every_ms (event) > 0)
    g_string_append_printf (out, ",\"everyMs\":%" G_GUINT64_FORMAT,
                            headway_event_get_every_ms (event));
  append_member (out, "cron", headway_event_get_cron (event));
  append_member (out, "timeZone", headway_event_get_time_zone (event));
  append_member (out, "bus", bus);
  g_string_append (out, "}\n");
}

static void
append_refusal (GString *out, HeadwayEvent *event)
{
  g_autofree char *time = hw_cli_format_time (headway_event_get_refused_at (event));
  g_autofree char *reason = hw_text_escape (headway_event_get_reason (event), -1);

  g_string_append_printf (out, _ ("    refused at %s: %s\n"), time, reason);
}

static void
append_period (GString *out, HeadwayEvent *event)
{
  g_autofree char *period =
    hw_unit_format (headway_event_get_every_ms (event), HW_UNIT_MILLISECONDS);

  g_string_append_printf (out, _ ("    repeats every %s\n"), period);
}

static void
append_calendar (GString *out, HeadwayEvent *event)
{
  g_autofree char *cron = hw_text_escape (headway_event_get_cron (event), -1);
  g_autofree char *zone = hw_text_escape (headway_event_get_time_zone (event), -1);
  const char *reason = headway_event_get_reason (event);
  g_autofree char *obstacle = reason != NULL ? hw_text_escape (reason, -1) : NULL;

  g_string_append_printf (out, _ ("    repeats at \"%s\" in %s\n"), cron, zone);
  if (obstacle != NULL)
    g_string_append_printf (out, _ ("    waits, because %s\n"), obstacle);
}

static void
append_line (GString *out, HeadwayEvent *event, const char *bus)
{
  g_autofree char *time = hw_cli_format_time (headway_event_get_at (event));
  const char *key = headway_event_get_key (event);
  const char *principal = headway_event_get_principal (event);
  g_autofree char *line =
    g_strjoin ("  ", time, key != NULL ? key : "-", headway_event_get_topic (event),
               *principal != '\0' ? principal : "system", headway_event_get_data (event), NULL);

  if (bus != NULL)
    g_string_append_printf (out, "%s  ", bus);
  hw_text_append_escaped (out, line, -1);
  g_string_append_c (out, '\n');
  if (headway_event_get_refused_at (event) != 0)
    append_refusal (out, event);
  else if (headway_event_get_cron (event) != NULL && headway_event_get_time_zone (event) != NULL)
    append_calendar (out, event);
  else if (headway_event_get_every_ms (event) > 0)
    append_period (out, event);
  if (headway_event_get_priority (event) != 0)
    g_string_append_printf (out, _ ("    has priority %d\n"), headway_event_get_priority (event));
}

static void
clear_entry (gpointer entry)
{
  g_object_unref (((Entry *) entry)->event);
}

static int
compare_entries (gconstpointer a, gconstpointer b)
{
  gint64 first_us = headway_event_get_at (((const Entry *) a)->event);
  gint64 second_us = headway_event_get_at (((const Entry *) b)->event);

  return (first_us > second_us) - (first_us < second_us);
}

/* Errors are ignored, because this only decides whether a hint is shown. */
static gboolean
has_refused (HeadwayClient *client, const char *bus)
{
  g_autoptr (GPtrArray) events = headway_client_list_refused (client, bus, 1, NULL, NULL);

  return events != NULL && events->len > 0;
}

/* @bus: (nullable): all buses. */
static int
list (HwCli *cli, const char *bus, const Options *options)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autoptr (GError) error = NULL;
  g_auto (GStrv) buses = hw_cli_select_buses (client, bus, &error);
  g_autoptr (GArray) entries = g_array_new (FALSE, FALSE, sizeof (Entry));
  g_autoptr (GString) text = g_string_new (NULL);
  gboolean mentions_refused = FALSE;
  int status;

  g_array_set_clear_func (entries, clear_entry);
  for (char **name = buses; error == NULL && *name != NULL; name++)
    {
      g_autoptr (GPtrArray) events =
        options->refused ? headway_client_list_refused (client, *name, 0, NULL, &error)
                         : headway_client_list_scheduled (client, *name, NULL, &error);

      for (guint i = 0; events != NULL && i < events->len; i++)
        g_array_append_vals (entries,
                             &(Entry){ g_object_ref (events->pdata[i]),
                                       bus == NULL ? *name : NULL },
                             1);
      mentions_refused =
        mentions_refused || (events != NULL && !options->refused && has_refused (client, *name));
      if (bus == NULL && hw_cli_is_unseen (error))
        g_clear_error (&error);
    }
  if (error != NULL)
    return hw_cli_fail (error);
  if (bus == NULL)
    g_array_sort (entries, compare_entries);
  for (guint i = 0; i < entries->len; i++)
    (options->json ? append_json : append_line) (text, g_array_index (entries, Entry, i).event,
                                                 g_array_index (entries, Entry, i).bus);
  status = hw_cli_print (text->str, text->len);
  if (mentions_refused)
    hw_cli_say (_ ("some events were refused when they became due; --refused lists them"));
  return status;
}

static int
cancel (HwCli *cli, const char *bus, const Options *options)
{
  g_autoptr (GError) error = NULL;
  HeadwayClient *client = hw_cli_get_client (cli);
  guint64 count;
  int status;

  if (options->owner != NULL)
    count = headway_client_cancel_scheduled_of (client, bus, options->owner, NULL, &error);
  else if (options->refused)
    count = headway_client_discard_refused (client, bus, options->key, NULL, &error);
  else
    count = headway_client_cancel_scheduled (client, bus, options->key, NULL, &error);
  if (error != NULL)
    return hw_cli_fail (error);
  status =
    hw_cli_print_count (count, options->json,
                        g_dngettext (NULL, "event was removed", "events were removed", count));
  if (count > 0 || options->cancel_all)
    return status;
  hw_cli_say (options->refused ? _ ("no refused event has the key \"%s\"")
                               : _ ("no scheduled event has the key \"%s\""),
              options->key);
  return HW_CLI_EXIT_FAILED;
}

static int
run_now (HwCli *cli, const char *bus, const Options *options)
{
  g_autoptr (GError) error = NULL;
  guint64 id =
    headway_client_run_scheduled (hw_cli_get_client (cli), bus, options->run_key, NULL, &error);
  g_autofree char *line =
    g_strdup_printf (options->json ? "{\"id\":%s}" : "%s", HW_CLI_NUMBER (id));

  return error != NULL ? hw_cli_fail (error) : hw_cli_print_line (line);
}

static int
act (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;

  if (options->run_key != NULL)
    return run_now (cli, options->words[0], options);
  return (options->key != NULL || options->cancel_all ? cancel : list) (cli, options->words[0],
                                                                        options);
}

/* An empty key is refused, so that --cancel="$key" with an unset variable does not cancel
 * everything. */
static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  const Options *options = user_data;

  if (options->run_key != NULL && (options->words[0] == NULL || options->key != NULL ||
                                   options->cancel_all || options->refused))
    return hw_cli_refuse (error, _ ("--run requires BUS, and no option but --json"));
  if ((options->key != NULL || options->cancel_all) && options->words[0] == NULL)
    return hw_cli_refuse (error, _ ("--cancel and --cancel-all require BUS"));
  if (options->owner != NULL && (!options->cancel_all || options->refused))
    return hw_cli_refuse (error, _ ("--owner requires --cancel-all, without --refused"));
  if (options->key == NULL || (*options->key != '\0' && !options->cancel_all))
    return TRUE;
  return hw_cli_refuse (
    error, _ ("expected either --cancel with a key that is not empty, or --cancel-all"));
}

int
hw_cli_scheduled (HwCli *cli, char **argv)
{
  Options options = { 0 };
  const HwCliSyntax syntax = {
    .command = "scheduled",
    .parameters = "[BUS]",
    .summary =
      _ ("List or cancel the events that were scheduled with \"headway pub --in\", \"--at\", "
         "\"--every\" or \"--cron\"."),
    .description =
      _ ("Each line has the time, the key, the topic, the principal and the data. Without BUS, it "
         "starts with the bus."),
    .words_min = 0,
    .words_max = 1,
    .check = check_options,
    .options = &options,
  };
  const GOptionEntry entries[] = {
    { "refused", 0, 0, G_OPTION_ARG_NONE, &options.refused,
      N_ ("List or remove the events that were refused when they became due"), NULL },
    { "run", 0, 0, G_OPTION_ARG_STRING, &options.run_key,
      N_ ("Publish a copy of the event with this key now, and print its id"), N_ ("KEY") },
    { "cancel", 0, 0, G_OPTION_ARG_STRING, &options.key, N_ ("Cancel the event with this key"),
      N_ ("KEY") },
    { "cancel-all", 0, 0, G_OPTION_ARG_NONE, &options.cancel_all, N_ ("Cancel all listed events") },
    { "owner", 0, 0, G_OPTION_ARG_STRING, &options.owner,
      N_ ("Cancel only the events of this owner, such as token:web"), N_ ("OWNER") },
    { "json", 0, 0, G_OPTION_ARG_NONE, &options.json, N_ ("Print JSON") },
    { NULL },
  };

  return hw_cli_run (cli, &syntax, entries, argv, &options.words, act);
}
