/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway create NAME` and `headway set NAME`: the two commands that take the options of a bus. */
#include "config.h"

#include "base/limits.h"
#include "cli/dbus.h"
#include "cli/info.h"

#include <glib/gi18n.h>
#include <string.h>

/* Marked for translation, in the order of hw_bus_option_fields. */
static const char *const descriptions[] = {
  N_ ("Number of events to keep in memory for replay"),
  N_ ("Total size of the events to keep in memory for replay"),
  N_ ("Maximum number of subscribers"),
  N_ ("Maximum size of one subscriber's buffer"),
  N_ ("Number of events that a broadcast subscriber may fall behind"),
  N_ ("Maximum size of one replay (0: no limit)"),
  N_ ("Where to store events: memory, durable (on disk) or cluster (in PostgreSQL)"),
  N_ ("Total size of the events that a durable bus keeps, such as 512M"),
  N_ ("How long to keep events, such as 7d (0: no limit)"),
  N_ ("What a full bus does: drop old events (default), or refuse new ones"),
  N_ ("Close the bus when it has been unused for this long, such as 30d"),
  N_ ("Which events outlive a flood: fair keeps those of quiet publishers, oldest keeps none"),
};
#define N_BUS_OPTIONS G_N_ELEMENTS (descriptions)

typedef struct
{
  char *texts[N_BUS_OPTIONS]; /* owned, nullable */
  gboolean is_change;
  gboolean is_queue;
  gboolean if_missing;
  gboolean json;
} Options;

/* headwayd checks the range, because it may be of another version. The range that this version
 * knows only serves the message about a text that cannot be sent at all. */
static gboolean
parse_number (const HwField *spec, const char *text, guint64 *value, GError **error)
{
  HwUnit unit = hw_unit_from_name (spec->key);

  return hw_unit_parse (text, unit, 0, spec->type == HW_FIELD_UINT64 ? G_MAXINT64 : G_MAXUINT32,
                        value, NULL) ||
         hw_cli_parse_number (spec->key, text, unit, spec->minimum, spec->maximum, value, error);
}

/* @exists: the options are for a change, in which the bus keeps its size unless one is given.
 * Returns: (transfer full) (nullable): the command line as an a{sv}. */
static GVariant *
collect_options (const Options *options, gboolean exists, GError **error)
{
  g_autoptr (GVariantDict) dict = g_variant_dict_new (NULL);
  const HwField *spec = hw_bus_option_fields;

  if (options->is_queue && exists)
    {
      g_variant_dict_insert (dict, "storage", "s", "persistent");
      g_variant_dict_insert (dict, "when-full", "s", "refuse");
    }
  else if (options->is_queue)
    g_variant_dict_insert (dict, "queue", "b", TRUE);
  for (gsize i = 0; i < N_BUS_OPTIONS; i++, spec++)
    {
      const char *text = options->texts[i];
      guint64 value;

      if (text == NULL)
        continue;
      /* `create` moves no bus out of the cluster that it may just have joined. */
      if (exists && g_str_equal (text, "durable"))
        text = "persistent";
      if (spec->words != NULL)
        g_variant_dict_insert (dict, spec->key, "s", text);
      else if (!parse_number (spec, text, &value, error))
        return NULL;
      else
        g_variant_dict_insert_value (dict, spec->key,
                                     spec->type == HW_FIELD_UINT64
                                       ? g_variant_new_uint64 (value)
                                       : g_variant_new_uint32 ((guint32) value));
    }
  return g_variant_ref_sink (g_variant_dict_end (dict));
}

static gboolean
apply (HwCli *cli, const Options *options, const char *name, GVariant *wanted, GError **error)
{
  HeadwayClient *client = hw_cli_get_client (cli);
  g_autoptr (GError) failure = NULL;

  if (options->is_change)
    return headway_client_set_storage (client, name, wanted, NULL, error);
  if (headway_client_create_bus (client, name, wanted, NULL, &failure))
    return TRUE;
  if (options->if_missing && g_error_matches (failure, HEADWAY_ERROR, HEADWAY_ERROR_BUS_EXISTS))
    {
      g_autoptr (GVariant) changes = collect_options (options, TRUE, NULL);

      return g_variant_n_children (changes) == 0 ||
             headway_client_set_storage (client, name, changes, NULL, error);
    }
  g_propagate_error (error, g_steal_pointer (&failure));
  return FALSE;
}

static void
warn_if_unchecked (HwCli *cli, const char *name)
{
  g_autoptr (GVariant) info =
    headway_client_describe_bus (hw_cli_get_client (cli), name, NULL, NULL);

  if (info != NULL && hw_cli_dbus_has_text (info, "conflict", "cluster-unchecked"))
    hw_cli_say (
      _ ("the database is unavailable, so bus \"%s\" is local to this machine, even if the "
         "cluster has one of that name"),
      name);
}

static int
fail (const Options *options, GVariant *wanted, const GError *error)
{
  int status = hw_cli_fail (error);

  if (options->is_change || options->if_missing ||
      !g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_BUS_EXISTS))
    return status;
  if (options->is_queue)
    hw_cli_say (_ ("use --if-missing to make it a queue"));
  else if (g_variant_n_children (wanted) > 0)
    hw_cli_say (_ ("use --if-missing to apply the options to it"));
  else
    hw_cli_say (_ ("use --if-missing to accept a bus that exists"));
  return status;
}

static int
send_options (HwCli *cli, const Options *options, const char *name)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) wanted = collect_options (options, FALSE, &error);

  if (wanted == NULL)
    return hw_cli_fail (error);
  if (options->is_change && g_variant_n_children (wanted) == 0)
    {
      hw_cli_say (_ ("no option to change was given; see \"headway set --help\""));
      return HW_CLI_EXIT_USAGE;
    }
  if (!apply (cli, options, name, wanted, &error))
    return fail (options, wanted, error);
  if (!options->is_change)
    warn_if_unchecked (cli, name);
  return options->json ? hw_cli_bus_info_show (cli, name, TRUE) : HW_CLI_EXIT_OK;
}

static const char *
get_placeholder (const HwField *spec)
{
  HwUnit unit = hw_unit_from_name (spec->key);

  if (spec->words != NULL)
    return N_ ("KIND");
  if (unit == HW_UNIT_COUNT)
    return N_ ("NUMBER");
  return unit == HW_UNIT_BYTES ? N_ ("SIZE") : N_ ("DURATION");
}

static int
run (HwCli *cli, char **argv, gboolean is_change, const char *summary)
{
  const HwCliSyntax syntax = { is_change ? "set" : "create", "NAME", summary, NULL, 1, 1 };
  const HwField *specs = hw_bus_option_fields;
  Options options = { .is_change = is_change };
  const GOptionEntry flags[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &options.json, N_ ("Print the bus as a JSON object") },
    { "queue", 0, 0, G_OPTION_ARG_NONE, &options.is_queue,
      N_ ("Create a job queue: --storage=persistent --when-full=refuse --keep-bytes=128M") },
    { "if-missing", 0, 0, G_OPTION_ARG_NONE, &options.if_missing,
      N_ ("If the bus exists, apply the given options to it") },
  };
  GOptionEntry entries[N_BUS_OPTIONS + G_N_ELEMENTS (flags) + 1] = { 0 };
  g_auto (GStrv) words = NULL;
  int status = HW_CLI_EXIT_USAGE;

  g_assert (specs[N_BUS_OPTIONS].key == NULL);

  for (gsize i = 0; i < N_BUS_OPTIONS; i++)
    entries[i] = (GOptionEntry){ specs[i].key,
                                 0,
                                 0,
                                 G_OPTION_ARG_STRING,
                                 &options.texts[i],
                                 descriptions[i],
                                 get_placeholder (&specs[i]) };
  memcpy (entries + N_BUS_OPTIONS, flags, is_change ? sizeof flags[0] : sizeof flags);
  if (hw_cli_parse (cli, &syntax, entries, argv, &words))
    status = send_options (cli, &options, words[0]);
  for (gsize i = 0; i < N_BUS_OPTIONS; i++)
    g_free (options.texts[i]);
  return status;
}

int
hw_cli_create (HwCli *cli, char **argv)
{
  return run (cli, argv, FALSE,
              _ ("Create a bus. Omitted options default to the settings of headwayd."));
}

int
hw_cli_set (HwCli *cli, char **argv)
{
  return run (cli, argv, TRUE, _ ("Change the storage and limits of an existing bus."));
}
