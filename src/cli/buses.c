/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway buses`: lists the buses. */
#include "config.h"

#include "cli/info.h"

#include <glib/gi18n.h>
#include <string.h>

static GArray *
list_buses (HwCli *cli, GError **error)
{
  g_autoptr (GVariant) list = headway_client_list_buses (hw_cli_get_client (cli), NULL, error);
  GArray *buses;

  if (list == NULL)
    return NULL;
  buses = g_array_new (FALSE, FALSE, sizeof (HwCliBusInfo));
  g_array_set_clear_func (buses, (GDestroyNotify) hw_cli_bus_info_clear);
  g_array_set_size (buses, (guint) g_variant_n_children (list));
  for (guint i = 0; i < buses->len; i++)
    {
      g_autoptr (GVariant) bus = g_variant_get_child_value (list, i);

      hw_cli_bus_info_init (&g_array_index (buses, HwCliBusInfo, i), bus);
    }
  return buses;
}

static int
compare_names (gconstpointer a, gconstpointer b)
{
  return g_strcmp0 (((const HwCliBusInfo *) a)->name, ((const HwCliBusInfo *) b)->name);
}

static int
print_json (GArray *buses)
{
  g_autoptr (GString) json = g_string_new ("[");

  for (guint i = 0; i < buses->len; i++)
    {
      if (i > 0)
        g_string_append_c (json, ',');
      hw_cli_bus_info_append_json (&g_array_index (buses, HwCliBusInfo, i), json);
    }
  g_string_append_c (json, ']');
  return hw_cli_print_line (json->str);
}

static int
print_table (GArray *buses)
{
  g_autoptr (GString) table = g_string_new (NULL);
  int width = 4;

  for (guint i = 0; i < buses->len; i++)
    {
      const char *name = g_array_index (buses, HwCliBusInfo, i).name;

      if (name != NULL)
        width = MAX (width, (int) strlen (name));
    }
  g_string_append_printf (table, "%-*s  %12s  %12s  %12s  %11s", width, _ ("NAME"), _ ("FIRST"),
                          _ ("LAST"), _ ("BYTES"), _ ("SUBSCRIBERS"));
  for (guint i = 0; i < buses->len; i++)
    {
      const HwCliBusInfo *info = &g_array_index (buses, HwCliBusInfo, i);
      g_autofree char *name = hw_cli_neutralise (info->name != NULL ? info->name : "", -1);

      g_string_append_printf (table, "\n%-*s  %12" G_GUINT64_FORMAT "  %12" G_GUINT64_FORMAT, width,
                              name, info->first_event_id, info->last_event_id);
      g_string_append_printf (table, "  %12" G_GUINT64_FORMAT "  %11" G_GUINT64_FORMAT,
                              info->ring_bytes, info->subscribers);
    }
  return hw_cli_print_line (table->str);
}

int
hw_cli_buses (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = { "buses", "", _ ("List the buses."), NULL, 0, 0 };
  gboolean json = FALSE;
  g_auto (GStrv) words = NULL;
  g_autoptr (GArray) buses = NULL;
  g_autoptr (GError) error = NULL;
  const GOptionEntry entries[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &json, N_ ("Print a JSON array"), NULL }, { NULL }
  };

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  buses = list_buses (cli, &error);
  if (buses == NULL)
    return hw_cli_fail (error);
  g_array_sort (buses, compare_names);
  return json ? print_json (buses) : print_table (buses);
}
