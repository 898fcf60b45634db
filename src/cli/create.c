/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway create NAME` and `headway set NAME`: the two commands that take the options of a bus. */
#include "config.h"

#include "base/limits.h"
#include "cli/info.h"

#include <glib/gi18n.h>
#include <string.h>

/* Marked for translation, in the order of hw_bus_option_specs(). */
static const char *const descriptions[] = {
  N_ ("Events that are kept for replay"),
  N_ ("Bytes that are kept for replay"),
  N_ ("Subscriptions at a time"),
  N_ ("Bytes that may wait for one reader"),
  N_ ("Events that a broadcast reader may lag behind"),
  N_ ("Bytes of one replay, 0 for no limit"),
  N_ ("Where events are kept: memory, durable (on the disk) or cluster (in PostgreSQL)"),
  N_ ("Bytes that a durable bus keeps"),
  N_ ("Seconds that events are kept, 0 for no limit"),
};
#define N_BUS_OPTIONS G_N_ELEMENTS (descriptions)

/* Turns the texts of the command line into an a{sv}. The daemon checks the
 * ranges, because it may be of another version. */
static gboolean
collect_options (char **texts, GVariant **options, GError **error)
{
  const HwBusOptionSpec *spec = hw_bus_option_specs ();
  g_auto (GVariantDict) dict = G_VARIANT_DICT_INIT (NULL);

  for (; spec->key != NULL; spec++, texts++)
    {
      const guint64 maximum = spec->is_uint64 ? G_MAXINT64 : G_MAXUINT32;
      guint64 value;

      if (*texts == NULL)
        continue;
      if (spec->words != NULL)
        {
          g_variant_dict_insert (&dict, spec->key, "s", *texts);
          continue;
        }
      if (!hw_cli_parse_uint64 (spec->key, *texts, 0, maximum, &value, error))
        return FALSE;
      g_variant_dict_insert_value (&dict, spec->key,
                                   spec->is_uint64 ? g_variant_new_uint64 (value)
                                                   : g_variant_new_uint32 ((guint32) value));
    }
  *options = g_variant_ref_sink (g_variant_dict_end (&dict));
  return TRUE;
}

static int
send_options (HwCli *cli, gboolean is_change, const char *name, char **texts, gboolean json)
{
  g_autoptr (GVariant) options = NULL;
  g_autoptr (GError) error = NULL;

  if (!collect_options (texts, &options, &error))
    return hw_cli_fail (error);
  if (is_change && g_variant_n_children (options) == 0)
    {
      hw_cli_say (_ ("set needs --storage, --keep-bytes or --keep-seconds"));
      return HW_CLI_EXIT_USAGE;
    }
  if (is_change ? !headway_client_set_storage (hw_cli_get_client (cli), name, options, NULL, &error)
                : !headway_client_create_bus (hw_cli_get_client (cli), name, options, NULL, &error))
    return hw_cli_fail (error);
  return json ? hw_cli_bus_info_show (cli, name, TRUE) : HW_CLI_EXIT_OK;
}

static const char *
get_placeholder (const HwBusOptionSpec *spec)
{
  if (spec->words != NULL)
    return N_ ("KIND");
  return g_str_has_suffix (spec->key, "-bytes") ? N_ ("BYTES") : N_ ("NUMBER");
}

static int
run (HwCli *cli, char **argv, gboolean is_change, const char *summary)
{
  const HwCliSyntax syntax = { is_change ? "set" : "create", "NAME", summary, NULL, 1, 1 };
  const HwBusOptionSpec *specs = hw_bus_option_specs ();
  char *texts[N_BUS_OPTIONS] = { NULL };
  GOptionEntry entries[N_BUS_OPTIONS + 2] = { 0 };
  gboolean json = FALSE;
  g_auto (GStrv) words = NULL;
  int status = HW_CLI_EXIT_USAGE;
  guint n = 0;

  g_assert (specs[N_BUS_OPTIONS].key == NULL);

  for (gsize i = 0; i < N_BUS_OPTIONS; i++)
    if (!is_change || hw_bus_option_is_of_storage (&specs[i]))
      entries[n++] = (GOptionEntry){ specs[i].key,
                                     0,
                                     0,
                                     G_OPTION_ARG_STRING,
                                     &texts[i],
                                     descriptions[i],
                                     get_placeholder (&specs[i]) };
  entries[n] =
    (GOptionEntry){ "json", 0, 0, G_OPTION_ARG_NONE, &json, N_ ("Print the bus as a JSON object"),
                    NULL };
  if (hw_cli_parse (cli, &syntax, entries, argv, &words))
    status = send_options (cli, is_change, words[0], texts, json);
  for (gsize i = 0; i < N_BUS_OPTIONS; i++)
    g_free (texts[i]);
  return status;
}

int
hw_cli_create (HwCli *cli, char **argv)
{
  return run (
    cli, argv, FALSE,
    _ ("Create a bus. Options that are left out have the values of the daemon's settings."));
}

int
hw_cli_set (HwCli *cli, char **argv)
{
  return run (cli, argv, TRUE, _ ("Change where a living bus keeps its events, and how many."));
}
