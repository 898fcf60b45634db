/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway sub`: prints the events of a bus. The command asks for more only when its output
 * has taken all, so no events pile up before a slow reader. */
#include "config.h"

#include "base/json-slice.h"
#include "base/names.h"
#include "base/position.h"
#include "cli/cli.h"
#include "cli/output.h"
#include "cli/printer.h"

#include <errno.h>
#include <glib-unix.h>
#include <glib/gi18n.h>

typedef struct
{
  char **words; /* owned: the bus, then the patterns */
  char **types; /* owned, nullable: each may be a list with commas */
  char *mode;   /* owned, nullable, as are the texts below */
  char *via;
  char *scope;
  char *eviction;
  char *epoch;
  char *after_text;
  char *count_text;
  char *max_queued_text;
  char *budget_text;
  char *timeout_text;
  guint64 count;      /* 0: no end */
  guint64 max_queued; /* 0: not given */
  guint64 budget;     /* 0: not given */
  guint64 timeout_ms; /* 0: none */
  gboolean json;
  gboolean is_fair;
  gboolean values;
} Options;

typedef struct
{
  const Options *options;            /* borrowed, outlives self */
  HeadwaySubscription *subscription; /* owned */
  HwCliOutput *output;               /* owned */
  gboolean colour;
  guint64 n_printed;
  gboolean was_open;
  gboolean is_waiting; /* the user knows of the break */
  int status;          /* -1 until the command ends */
} Reader;

/* The first status counts. */
static void
quit (Reader *self, int status)
{
  if (self->status < 0)
    self->status = status;
}

/* --- Breaks --------------------------------------------------------------------------------- */

static guint64
get_last_id (Reader *self)
{
  const char *epoch;
  guint64 id;

  hw_position_parse (headway_subscription_get_position (self->subscription), &id, &epoch);
  return id;
}

/* A daemon that is away at the start is an error, because the user may have named a wrong one. */
static void
on_waiting (Reader *self, const GError *reason)
{
  g_autofree char *text = hw_cli_describe_error (reason);

  if (!self->was_open)
    quit (self, hw_cli_fail (reason));
  else if (!self->is_waiting)
    hw_cli_say (_ ("%s; waiting to reconnect"), text);
  self->is_waiting = TRUE;
}

static void
on_state (Reader *self)
{
  HeadwayState state = headway_subscription_get_state (self->subscription);

  if (state != HEADWAY_STATE_REPLAYING && state != HEADWAY_STATE_LIVE)
    return;
  if (self->is_waiting)
    hw_cli_say (_ ("resumed after event %s"), HW_CLI_NUMBER (get_last_id (self)));
  self->was_open = TRUE;
  self->is_waiting = FALSE;
}

static void
on_awaited (Reader *self)
{
  if (headway_subscription_get_awaited (self->subscription) &&
      !g_str_equal (self->options->words[0], HW_RESERVED_BUS))
    hw_cli_say (_ ("bus \"%s\" does not exist yet; waiting for it"), self->options->words[0]);
}

/* --- Printing ------------------------------------------------------------------------------- */

static void on_next (GObject *source, GAsyncResult *result, gpointer user_data);

static void
say_notice (Reader *self, HeadwayEvent *notice)
{
  g_autofree char *text = self->options->json ? NULL : hw_cli_printer_describe_notice (notice);
  g_autofree char *reason = hw_json_text_dup_string (headway_event_get_data (notice), "reason");

  if (text != NULL)
    hw_cli_say ("%s", text);
  if (g_str_equal (headway_event_get_event_type (notice), "client_evicted") ||
      g_strcmp0 (reason, "dead") == 0)
    hw_cli_say (_ ("evicted by headwayd; resuming after event %s"),
                HW_CLI_NUMBER (get_last_id (self)));
}

static void
print (Reader *self, HeadwayEvent *event)
{
  GString *buffer = hw_cli_output_get_buffer (self->output);
  gboolean is_notice = headway_event_get_id (event) == 0;

  if (self->options->json)
    hw_cli_printer_append_json (buffer, event);
  else if (!is_notice)
    hw_cli_printer_append_event (buffer, event, self->colour);
  if (is_notice)
    say_notice (self, event);
  else
    self->n_printed++;
}

static gboolean
is_enough (Reader *self)
{
  return self->options->count > 0 && self->n_printed >= self->options->count;
}

static void
on_written (int error_number, gpointer user_data)
{
  Reader *self = user_data;

  if (error_number != 0 && error_number != EPIPE)
    {
      hw_cli_say (_ ("cannot write to standard output: %s"), g_strerror (error_number));
      quit (self, HW_CLI_EXIT_FAILED);
    }
  else if (error_number == EPIPE || is_enough (self))
    quit (self, HW_CLI_EXIT_OK);
  else
    headway_subscription_next_async (self->subscription, NULL, on_next, self);
}

static void
on_next (GObject *source, GAsyncResult *result, gpointer user_data)
{
  Reader *self = user_data;
  g_autoptr (GError) error = NULL;
  HeadwayEvent *event = headway_subscription_next_finish (self->subscription, result, &error);

  if (event == NULL)
    {
      quit (self, error != NULL ? hw_cli_fail (error) : HW_CLI_EXIT_OK);
      return;
    }
  do
    {
      print (self, event);
      g_object_unref (event);
    }
  while (!is_enough (self) && (event = headway_subscription_try_next (self->subscription)) != NULL);
  hw_cli_output_flush (self->output, on_written, self);
}

/* --- Start and end -------------------------------------------------------------------------- */

static gboolean
on_timeout (gpointer user_data)
{
  Reader *self = user_data;

  quit (self, self->options->count > 0 ? HW_CLI_EXIT_TIMEOUT : HW_CLI_EXIT_OK);
  return G_SOURCE_REMOVE;
}

static gboolean
on_signal (gpointer user_data)
{
  quit (user_data, HW_CLI_EXIT_OK);
  return G_SOURCE_CONTINUE;
}

static HeadwaySubscription *
create_subscription (HwCli *cli, const Options *options)
{
  g_autofree char *list = options->types != NULL ? g_strjoinv (",", options->types) : NULL;
  g_auto (GStrv) types = list != NULL ? g_strsplit (list, ",", -1) : NULL;
  g_autofree char *position = NULL;

  if (options->epoch != NULL && strchr (options->after_text, '@') == NULL)
    position = g_strconcat (options->after_text, "@", options->epoch, NULL);
  return g_object_new (HEADWAY_TYPE_SUBSCRIPTION, "client", hw_cli_get_client (cli), "bus",
                       options->words[0], "patterns", options->words + 1, "types", types,
                       "position", position != NULL ? position : options->after_text, "values",
                       options->values, "fair", options->is_fair, "mode", options->mode, "scope",
                       options->scope, "eviction", options->eviction, "max-queued",
                       (guint) options->max_queued, "budget-bytes", options->budget, "via",
                       options->via, "notices", TRUE, NULL);
}

static int
run (HwCli *cli, const Options *options)
{
  g_autoptr (HeadwaySubscription) subscription = create_subscription (cli, options);
  g_autoptr (HwCliOutput) output = hw_cli_output_new (STDOUT_FILENO);
  Reader self = { options, subscription, output, hw_cli_output_has_colour (output), .status = -1 };

  hw_cli_explain_patterns (options->words + 1);
  if (options->is_fair)
    hw_cli_output_shorten (output);
  hw_cli_output_watch_reader (output, on_written, &self);
  if (options->timeout_ms > 0)
    g_timeout_add ((guint) options->timeout_ms, on_timeout, &self);
  g_unix_signal_add (SIGINT, on_signal, &self);
  g_unix_signal_add (SIGTERM, on_signal, &self);
  g_signal_connect_swapped (subscription, "waiting", G_CALLBACK (on_waiting), &self);
  g_signal_connect_swapped (subscription, "notify::state", G_CALLBACK (on_state), &self);
  g_signal_connect_swapped (subscription, "notify::awaited", G_CALLBACK (on_awaited), &self);
  headway_subscription_next_async (subscription, NULL, on_next, &self);
  while (self.status < 0)
    g_main_context_iteration (NULL, TRUE);
  headway_subscription_close (subscription);
  return self.status;
}

/* --- Options -------------------------------------------------------------------------------- */

static void
options_clear (Options *options)
{
  g_strfreev (options->words);
  g_strfreev (options->types);
  g_free (options->mode);
  g_free (options->via);
  g_free (options->scope);
  g_free (options->eviction);
  g_free (options->epoch);
  g_free (options->after_text);
  g_free (options->count_text);
  g_free (options->max_queued_text);
  g_free (options->budget_text);
  g_free (options->timeout_text);
}

static gboolean
check_way (HwCli *cli, Options *options, GError **error)
{
  const char *const ways[] = { "stream", "signals", "receive", NULL };

  if (options->via != NULL && cli->http_url != NULL)
    {
      g_set_error_literal (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
                           _ ("--via applies only to D-Bus and cannot be used with --http"));
      return FALSE;
    }
  if (options->budget_text != NULL && cli->http_url != NULL)
    {
      g_set_error_literal (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
                           _ ("--budget cannot be used with --http"));
      return FALSE;
    }
  if (options->via == NULL || g_strv_contains (ways, options->via))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
               _ ("--via=%s: expected stream, signals or receive"), options->via);
  return FALSE;
}

/* `--after` also takes a position, `ID@EPOCH`, as readers over HTTP get them. */
static gboolean
parse_after (Options *options, GError **error)
{
  const char *epoch;
  guint64 id;

  if (options->after_text == NULL)
    return TRUE;
  if (!hw_position_parse (options->after_text, &id, &epoch))
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
                   _ ("--after=%s: expected a position such as 0, 17 or 17@1a2b3c4d"),
                   options->after_text);
      return FALSE;
    }
  return TRUE;
}

static gboolean
check_fair (Options *options, GError **error)
{
  if (!options->is_fair)
    return TRUE;
  if (options->mode == NULL)
    options->mode = g_strdup ("routed");
  if (strcmp (options->mode, "routed") == 0 &&
      (options->eviction == NULL || strcmp (options->eviction, "fair") == 0))
    return TRUE;
  g_set_error_literal (
    error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE,
    _ ("--fair implies --mode=routed --eviction=fair and cannot be used with other values"));
  return FALSE;
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;

  if (!parse_after (options, error) || !check_fair (options, error) ||
      !hw_cli_parse_number ("count", options->count_text, HW_UNIT_COUNT, 1, G_MAXINT64,
                            &options->count, error) ||
      !hw_cli_parse_number ("max-queued", options->max_queued_text, HW_UNIT_COUNT, 1, G_MAXUINT32,
                            &options->max_queued, error) ||
      !hw_cli_parse_number ("budget", options->budget_text, HW_UNIT_BYTES, 1, G_MAXINT64,
                            &options->budget, error))
    return FALSE;
  if (!hw_cli_parse_seconds ("timeout", options->timeout_text, 0, HW_CLI_TIMEOUT_MS_MAX,
                             &options->timeout_ms, error))
    return FALSE;
  if (options->epoch != NULL && options->after_text == NULL)
    {
      g_set_error_literal (error, HW_CLI_ERROR, HW_CLI_ERROR_USAGE, _ ("--epoch requires --after"));
      return FALSE;
    }
  return check_way (cli, options, error);
}

static gboolean
parse (HwCli *cli, char **argv, Options *options)
{
  const HwCliSyntax syntax = {
    "sub",
    "BUS [PATTERN...]",
    _ ("Print the events of a bus as they are published. Without a pattern, all topics match."),
    _ ("In a pattern, * matches one segment of a topic, and a trailing .* matches one or more.\n"
       "The command resumes after a restart of headwayd, and exits with status 0 when the bus is "
       "closed."),
    1,
    1 + 64,
    check_options,
    options,
  };
  const GOptionEntry entries[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &options->json, N_ ("Print each event as one line of JSON"),
      NULL },
    { "after", 0, 0, G_OPTION_ARG_STRING, &options->after_text,
      N_ ("Start after this position (0: all stored events)"), N_ ("ID") },
    { "values", 0, 0, G_OPTION_ARG_NONE, &options->values,
      N_ ("Start with the retained value of each topic"), NULL },
    { "epoch", 0, 0, G_OPTION_ARG_STRING, &options->epoch,
      N_ ("Epoch that the id in --after belongs to"), N_ ("EPOCH") },
    { "count", 0, 0, G_OPTION_ARG_STRING, &options->count_text, N_ ("Exit after NUMBER events"),
      N_ ("NUMBER") },
    { "timeout", 0, 0, G_OPTION_ARG_STRING, &options->timeout_text,
      N_ ("Exit after DURATION (status 4 if --count was not reached)"), N_ ("DURATION") },
    { "type", 0, 0, G_OPTION_ARG_STRING_ARRAY, &options->types,
      N_ ("Only events of this type; may be repeated"), N_ ("TYPE") },
    { "scope", 0, 0, G_OPTION_ARG_STRING, &options->scope,
      N_ ("Only events of this principal (empty: the system principal)"), N_ ("PRINCIPAL") },
    { "fair", 0, 0, G_OPTION_ARG_NONE, &options->is_fair,
      N_ ("Serve publishers round-robin, so that a flood from one does not delay the others"),
      NULL },
    { "mode", 0, 0, G_OPTION_ARG_STRING, &options->mode,
      N_ ("Delivery mode: stream (default), routed or broadcast"), N_ ("MODE") },
    { "via", 0, 0, G_OPTION_ARG_STRING, &options->via,
      N_ ("Transport on D-Bus: stream (default), signals or receive"), N_ ("TRANSPORT") },
    { "max-queued", 0, 0, G_OPTION_ARG_STRING, &options->max_queued_text,
      N_ ("Have headwayd evict this subscriber when more than NUMBER events are queued"),
      N_ ("NUMBER") },
    { "budget", 0, 0, G_OPTION_ARG_STRING, &options->budget_text,
      N_ ("Maximum size of the queued events in routed mode"), N_ ("SIZE") },
    { "eviction", 0, 0, G_OPTION_ARG_STRING, &options->eviction,
      N_ ("Which events routed mode drops: oldest (default) or fair"), N_ ("RULE") },
    { NULL }
  };

  return hw_cli_parse (cli, &syntax, entries, argv, &options->words);
}

int
hw_cli_sub (HwCli *cli, char **argv)
{
  Options options = { 0 };
  int status = HW_CLI_EXIT_USAGE;

  if (parse (cli, argv, &options))
    status = run (cli, &options);
  options_clear (&options);
  return status;
}
