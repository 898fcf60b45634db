/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway sub`: prints the events of a bus as they are published. */
#include "config.h"

#include "base/limits.h"
#include "cli/reader.h"

#include <glib/gi18n.h>
#include <string.h>

typedef struct
{
  HwCliReadOptions read;
  char *mode; /* owned, nullable, as are the texts below */
  char *via;
  char *scope;
  char *eviction;
  char *epoch;
  char *count_text;
  char *max_queued_text;
  char *budget_text;
  char *timeout_text;
  guint64 max_queued; /* 0: not given */
  guint64 budget;     /* 0: not given */
  gboolean values;
} Options;

static int
run (HwCli *cli, gpointer user_data)
{
  const Options *options = user_data;
  const HwCliReadOptions *read = &options->read;
  g_autoptr (HeadwaySubscription) subscription =
    g_object_new (HEADWAY_TYPE_SUBSCRIPTION, HW_CLI_READ_PROPERTIES (cli, read), "values",
                  options->values, "mode", options->mode, "scope", options->scope, "eviction",
                  options->eviction, "max-queued", (guint) options->max_queued, "budget-bytes",
                  options->budget, "via", options->via, NULL);

  return hw_cli_read (subscription, read, NULL);
}

/* --- Options -------------------------------------------------------------------------------- */

static gboolean
check_way (HwCli *cli, Options *options, GError **error)
{
  const char *const ways[] = { "stream", "signals", "receive", NULL };

  if (options->via != NULL && cli->http_url != NULL)
    return hw_cli_refuse (error, _ ("--via applies only to D-Bus and cannot be used with --http"));
  if (options->budget_text != NULL && cli->http_url != NULL)
    return hw_cli_refuse (error, _ ("--budget cannot be used with --http"));
  if (options->via == NULL || g_strv_contains (ways, options->via))
    return TRUE;
  return hw_cli_refuse (error, _ ("--via=%s: expected stream, signals or receive"), options->via);
}

static gboolean
apply_epoch (Options *options, GError **error)
{
  g_autofree char *id = NULL;

  if (options->epoch != NULL && options->read.after == NULL)
    return hw_cli_refuse (error, _ ("--epoch requires --after"));
  if (options->epoch == NULL || strchr (options->read.after, '@') != NULL)
    return TRUE;
  id = options->read.after;
  options->read.after = g_strconcat (id, "@", options->epoch, NULL);
  return TRUE;
}

static gboolean
check_fair (Options *options, GError **error)
{
  if (!options->read.is_fair)
    return TRUE;
  if (options->mode == NULL)
    options->mode = g_strdup ("routed");
  if (strcmp (options->mode, "routed") == 0 &&
      (options->eviction == NULL || strcmp (options->eviction, "fair") == 0))
    return TRUE;
  return hw_cli_refuse (
    error, _ ("--fair implies --mode=routed --eviction=fair and cannot be used with other values"));
}

/* headwayd checks the upper limit, so this only shows it for a text that cannot be sent. */
static gboolean
parse_max_queued (Options *options, GError **error)
{
  const char *text = options->max_queued_text;

  return text == NULL ||
         hw_unit_parse (text, HW_UNIT_COUNT, 1, G_MAXUINT32, &options->max_queued, NULL) ||
         hw_cli_parse_number ("max-queued", text, HW_UNIT_COUNT, 1, HW_MAX_QUEUED_MAX,
                              &options->max_queued, error);
}

static gboolean
check_options (HwCli *cli, gpointer user_data, GError **error)
{
  Options *options = user_data;

  options->read.format.dates = options->read.last_text != NULL || options->read.since_text != NULL;
  return hw_cli_read_options_check (&options->read, error) && check_fair (options, error) &&
         hw_cli_parse_number ("count", options->count_text, HW_UNIT_COUNT, 1, G_MAXINT64,
                              &options->read.count, error) &&
         parse_max_queued (options, error) &&
         hw_cli_parse_number ("budget", options->budget_text, HW_UNIT_BYTES, 1, G_MAXINT64,
                              &options->budget, error) &&
         hw_cli_parse_seconds ("timeout", options->timeout_text, 0, HW_CLI_TIMEOUT_MS_MAX,
                               &options->read.timeout_ms, error) &&
         apply_epoch (options, error) && check_way (cli, options, error);
}

int
hw_cli_sub (HwCli *cli, char **argv)
{
  Options options = { .read.follow = TRUE };
  const HwCliSyntax syntax = {
    "sub",
    "BUS [PATTERN...]",
    _ ("Print the events of a bus as they are published. Without a pattern, all topics match."),
    _ ("In a pattern, * matches one segment of a topic, and a trailing .* matches one or more.\n"
       "The command resumes after a restart of headwayd, and exits when the bus is "
       "closed."),
    1,
    1 + HW_PATTERNS_MAX,
    check_options,
    &options,
  };
  const GOptionEntry entries[] = {
    HW_CLI_FORMAT_ENTRIES (&options.read.format),
    { "after", 0, 0, G_OPTION_ARG_STRING, &options.read.after,
      N_ ("Start after this position (0: all stored events)"), N_ ("POSITION") },
    { "last", 'n', 0, G_OPTION_ARG_STRING, &options.read.last_text,
      N_ ("Start with the last NUMBER matching events"), N_ ("NUMBER") },
    { "since", 0, 0, G_OPTION_ARG_STRING, &options.read.since_text,
      N_ ("Start at TIME, such as 10m, yesterday or 18:00"), N_ ("TIME") },
    { "values", 0, 0, G_OPTION_ARG_NONE, &options.values,
      N_ ("Start with the retained value of each topic"), NULL },
    { "epoch", 0, 0, G_OPTION_ARG_STRING, &options.epoch,
      N_ ("Epoch that the id in --after belongs to"), N_ ("EPOCH") },
    { "count", 0, 0, G_OPTION_ARG_STRING, &options.count_text, N_ ("Exit after NUMBER events"),
      N_ ("NUMBER") },
    { "timeout", 0, 0, G_OPTION_ARG_STRING, &options.timeout_text,
      N_ ("Exit after DURATION (status 4 if --count was not reached)"), N_ ("DURATION") },
    { "type", 0, 0, G_OPTION_ARG_STRING_ARRAY, &options.read.types,
      N_ ("Only events of this type; may be repeated"), N_ ("TYPE") },
    { "scope", 0, 0, G_OPTION_ARG_STRING, &options.scope,
      N_ ("Only events of this principal (empty: the system principal)"), N_ ("PRINCIPAL") },
    { "fair", 0, 0, G_OPTION_ARG_NONE, &options.read.is_fair,
      N_ ("Serve publishers round-robin, so that a flood from one does not delay the others"),
      NULL },
    { "mode", 0, 0, G_OPTION_ARG_STRING, &options.mode,
      N_ ("Delivery mode: stream (default), routed or broadcast"), N_ ("MODE") },
    { "via", 0, 0, G_OPTION_ARG_STRING, &options.via,
      N_ ("Transport on D-Bus: stream (default), signals or receive"), N_ ("TRANSPORT") },
    { "max-queued", 0, 0, G_OPTION_ARG_STRING, &options.max_queued_text,
      N_ ("Have headwayd evict this subscriber when more than NUMBER events are buffered"),
      N_ ("NUMBER") },
    { "budget", 0, 0, G_OPTION_ARG_STRING, &options.budget_text,
      N_ ("Maximum size of the buffered events in routed mode"), N_ ("SIZE") },
    { "eviction", 0, 0, G_OPTION_ARG_STRING, &options.eviction,
      N_ ("Which events routed mode drops: oldest (default) or fair"), N_ ("RULE") },
    { NULL }
  };

  return hw_cli_run (cli, &syntax, entries, argv, &options.read.words, run);
}
