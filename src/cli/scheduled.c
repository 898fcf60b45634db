/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway scheduled BUS`: lists and cancels waiting events, or those refused when due. */
#include "config.h"

#include "base/json-slice.h"
#include "cli/cli.h"

#include <glib/gi18n.h>

typedef struct
{
  char *key;   /* owned, nullable */
  char *owner; /* owned, nullable */
  gboolean cancel_all;
  gboolean refused;
  gboolean json;
} Options;

static void
append_json (GString *out, HeadwayEvent *event)
{
  const char *key = headway_event_get_key (event);
  g_autofree char *envelope = headway_event_to_json (event);
  const char *reason = headway_event_get_reason (event);

  g_string_append_printf (out, "{\"at\":%" G_GINT64_FORMAT, headway_event_get_at (event) / 1000);
  if (key != NULL)
    hw_json_slice_append_string (g_string_append (out, ",\"key\":"), key, strlen (key));
  g_string_append_printf (out, ",\"event\":%s", envelope);
  if (reason != NULL)
    {
      hw_json_slice_append_string (g_string_append (out, ",\"reason\":"), reason, strlen (reason));
      g_string_append_printf (out, ",\"refusedAt\":%" G_GINT64_FORMAT,
                              headway_event_get_refused_at (event) / 1000);
    }
  if (headway_event_get_every_ms (event) > 0)
    g_string_append_printf (out, ",\"everyMs\":%" G_GUINT64_FORMAT,
                            headway_event_get_every_ms (event));
  g_string_append (out, "}\n");
}

static void
append_refusal (GString *out, HeadwayEvent *event)
{
  g_autofree char *time = hw_cli_format_time (headway_event_get_refused_at (event));
  g_autofree char *reason = hw_cli_neutralise (headway_event_get_reason (event), -1);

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
append_line (GString *out, HeadwayEvent *event)
{
  g_autofree char *time = hw_cli_format_time (headway_event_get_at (event));
  const char *key = headway_event_get_key (event);
  const char *principal = headway_event_get_principal (event);
  g_autofree char *line =
    g_strjoin ("  ", time, key != NULL ? key : "-", headway_event_get_topic (event),
               *principal != '\0' ? principal : "system", headway_event_get_data (event), NULL);

  hw_cli_append_neutralised (out, line, -1);
  g_string_append_c (out, '\n');
  if (headway_event_get_reason (event) != NULL)
    append_refusal (out, event);
  else if (headway_event_get_every_ms (event) > 0)
    append_period (out, event);
}

/* Errors are ignored, because a headwayd before 0.3 has no such list. */
static void
mention_refused (HeadwayClient *client, const char *bus)
{
  g_autoptr (GPtrArray) events = headway_client_list_refused (client, bus, 1, NULL, NULL);

  if (events != NULL && events->len > 0)
    hw_cli_say (_ ("some events were refused when they became due; --refused lists them"));
}

static int
list (HwCli *cli, const char *bus, const Options *options)
{
  g_autoptr (GError) error = NULL;
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autoptr (GPtrArray) events = options->refused
                                   ? headway_client_list_refused (client, bus, 0, NULL, &error)
                                   : headway_client_list_scheduled (client, bus, NULL, &error);
  g_autoptr (GString) text = g_string_new (NULL);
  int status;

  if (events == NULL)
    return hw_cli_fail (error);
  for (guint i = 0; i < events->len; i++)
    (options->json ? append_json : append_line) (text, events->pdata[i]);
  status = hw_cli_print (text->str, text->len);
  if (!options->refused)
    mention_refused (client, bus);
  return status;
}

static int
cancel (HwCli *cli, const char *bus, const Options *options)
{
  g_autoptr (GError) error = NULL;
  guint64 count =
    options->owner != NULL
      ? headway_client_cancel_scheduled_of (hw_cli_get_client (cli), bus, options->owner, NULL,
                                            &error)
      : (options->refused ? headway_client_discard_refused
                          : headway_client_cancel_scheduled) (hw_cli_get_client (cli), bus,
                                                              options->key, NULL, &error);
  int status;

  if (error != NULL)
    return hw_cli_fail (error);
  status = hw_cli_print_count (count, options->json);
  if (count > 0 || options->cancel_all)
    return status;
  hw_cli_say (options->refused ? _ ("no refused event has the key \"%s\"")
                               : _ ("no scheduled event has the key \"%s\""),
              options->key);
  return HW_CLI_EXIT_FAILED;
}

/* An empty key, as of a variable that is not set, must not cancel everything. */
static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  const Options *options = user_data;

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
    "scheduled",
    "BUS",
    _ ("List or cancel the events that were scheduled with \"headway pub --in\", \"--at\" or "
       "\"--every\"."),
    _ ("Each line has the time, the key, the topic, the principal and the data."),
    1,
    1,
    check_options,
    &options,
  };
  const GOptionEntry entries[] = {
    { "refused", 0, 0, G_OPTION_ARG_NONE, &options.refused,
      N_ ("List or remove the events that were refused when they became due"), NULL },
    { "cancel", 0, 0, G_OPTION_ARG_STRING, &options.key, N_ ("Cancel the event with this key"),
      N_ ("KEY") },
    { "cancel-all", 0, 0, G_OPTION_ARG_NONE, &options.cancel_all, N_ ("Cancel all listed events") },
    { "owner", 0, 0, G_OPTION_ARG_STRING, &options.owner,
      N_ ("Cancel only the events of this owner, such as token:web"), N_ ("OWNER") },
    { "json", 0, 0, G_OPTION_ARG_NONE, &options.json, N_ ("Print JSON") },
    { NULL },
  };
  g_auto (GStrv) words = NULL;
  int status = HW_CLI_EXIT_USAGE;

  if (hw_cli_parse (cli, &syntax, entries, argv, &words))
    status = (options.key != NULL || options.cancel_all ? cancel : list) (cli, words[0], &options);
  g_free (options.key);
  g_free (options.owner);
  return status;
}
