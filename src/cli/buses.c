/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway buses`: lists the buses. */
#include "config.h"

#include "base/text.h"
#include "cli/dbus.h"
#include "cli/info.h"
#include "cli/top-view.h"

#include <glib/gi18n.h>
#include <string.h>
#include <unistd.h>

#define AWAITED_METRIC "\nheadway_awaited_buses "

/* A round of reports is due each second. */
#define TOTALS_WAIT_MS 3000

static int
print_json (GVariant *buses)
{
  g_autoptr (GString) json = g_string_new ("[");

  for (gsize i = 0; i < g_variant_n_children (buses); i++)
    {
      g_autoptr (GVariant) bus = g_variant_get_child_value (buses, i);

      hw_cli_bus_append_json (bus, g_string_append (json, i > 0 ? "," : ""));
    }
  return hw_cli_print_line (g_string_append_c (json, ']')->str);
}

/* Returns: the length of the longest number in the row of @bus. */
static int
count_digits (GVariant *bus)
{
  guint64 bytes = MAX (hw_cli_dbus_get_number (bus, "ring-bytes"), hw_cli_bus_get_disk_bytes (bus));

  return (int) strlen (HW_CLI_NUMBER (MAX (bytes, hw_cli_dbus_get_number (bus, "last-event-id"))));
}

static int
print_table (GVariant *buses)
{
  g_autoptr (GString) table = g_string_new (NULL);
  /* A program that reads the table may count its columns, so only a terminal gets the last two. It
   * has room for them if the numbers take no more than they need. */
  gboolean is_terminal = isatty (STDOUT_FILENO);
  int width = 4, digits = is_terminal ? 7 : 12;

  for (gsize i = 0; i < g_variant_n_children (buses); i++)
    {
      g_autoptr (GVariant) bus = g_variant_get_child_value (buses, i);
      g_autofree char *name = hw_cli_dbus_dup_text (bus, "name");

      width = MAX (width, (int) strlen (name));
      if (is_terminal)
        digits = MAX (digits, count_digits (bus));
    }
  g_string_append_printf (table, "%-*s  %*s  %*s  %*s  %11s", width, _ ("NAME"), digits,
                          _ ("FIRST"), digits, _ ("LAST"), digits, _ ("BYTES"), _ ("SUBSCRIBERS"));
  if (is_terminal)
    g_string_append_printf (table, "  %*s  %s", digits, _ ("DISK"), _ ("KIND"));
  for (gsize i = 0; i < g_variant_n_children (buses); i++)
    {
      g_autoptr (GVariant) bus = g_variant_get_child_value (buses, i);
      g_autofree char *name = hw_cli_dbus_dup_text (bus, "name");
      g_autofree char *shown = hw_text_escape (name, -1);

      g_string_append_printf (table, "\n%-*s  %*" G_GUINT64_FORMAT "  %*" G_GUINT64_FORMAT, width,
                              shown, digits, hw_cli_dbus_get_number (bus, "first-event-id"), digits,
                              hw_cli_dbus_get_number (bus, "last-event-id"));
      g_string_append_printf (table, "  %*" G_GUINT64_FORMAT "  %11" G_GUINT64_FORMAT, digits,
                              hw_cli_dbus_get_number (bus, "ring-bytes"),
                              hw_cli_dbus_get_number (bus, "subscriber-count"));
      if (is_terminal)
        g_string_append_printf (table, "  %*" G_GUINT64_FORMAT "  %s", digits,
                                hw_cli_bus_get_disk_bytes (bus),
                                hw_cli_dbus_has_text (bus, "when-full", "refuse") ? _ ("queue")
                                                                                  : _ ("bus"));
    }
  return hw_cli_print_line (table->str);
}

static void
on_totals (gboolean *is_done, HeadwayEvent *totals)
{
  g_autoptr (GPtrArray) lines = hw_cli_top_view_describe_awaited (headway_event_get_data (totals));

  for (guint i = 0; i < lines->len && !*is_done; i++)
    hw_cli_say ("%s", (const char *) lines->pdata[i]);
  *is_done = TRUE;
}

static gboolean
give_up (gpointer is_done)
{
  *(gboolean *) is_done = TRUE;
  return G_SOURCE_CONTINUE;
}

/* A refused request would count as a security event. */
static gboolean
may_read_statistics (HeadwayClient *client)
{
  GVariant *question = g_variant_new ("(ssss)", "", "subscribe", HW_RESERVED_BUS, "");
  g_autoptr (GVariant) reply =
    headway_client_call_manager (client, "Explain", question, NULL, NULL);
  gboolean is_allowed = FALSE;

  if (reply != NULL)
    g_variant_get_child (reply, 0, "b", &is_allowed);
  return is_allowed;
}

/* Says nothing to a caller who may not read the statistics. The totals can take a second to come,
 * so the metric decides whether to wait for them. */
static void
mention_awaited (HeadwayClient *client)
{
  static const char *const patterns[] = { HW_STATS_TOTALS, NULL };
  g_autofree char *metrics =
    may_read_statistics (client) ? headway_client_get_metrics (client, NULL, NULL) : NULL;
  const char *line = metrics != NULL ? strstr (metrics, AWAITED_METRIC) : NULL;
  g_autoptr (HeadwaySubscription) subscription = NULL;
  gboolean is_done = FALSE;
  guint timeout;

  if (line == NULL || line[strlen (AWAITED_METRIC)] == '0')
    return;
  subscription = headway_subscription_new (client, HW_RESERVED_BUS, patterns);
  g_signal_connect_swapped (subscription, "event", G_CALLBACK (on_totals), &is_done);
  headway_subscription_start (subscription);
  timeout = g_timeout_add (TOTALS_WAIT_MS, give_up, &is_done);
  while (!is_done)
    g_main_context_iteration (NULL, TRUE);
  g_source_remove (timeout);
  g_signal_handlers_disconnect_by_data (subscription, &is_done);
  headway_subscription_close (subscription);
}

/* No other list shows these guards. They go to standard error, because programs take each row of
 * the table for a bus that exists. */
static void
mention_guards (HwCli *cli)
{
  g_autoptr (GVariant) reply = hw_cli_dbus_call (cli, NULL, HW_DBUS_MANAGER_INTERFACE,
                                                 "ListAwaitingGuards", NULL, "(aa{sv})", NULL);
  g_autoptr (GVariant) guards = reply != NULL ? g_variant_get_child_value (reply, 0) : NULL;

  for (gsize i = 0; guards != NULL && i < g_variant_n_children (guards); i++)
    {
      g_autoptr (GVariant) guard = g_variant_get_child_value (guards, i);
      g_autofree char *bus = hw_cli_dbus_dup_text (guard, "bus");
      g_autofree char *name = hw_cli_dbus_dup_text (guard, "name");
      g_autofree char *command = hw_cli_dup_removal_command (cli, bus, name);
      gboolean is_absent = hw_cli_dbus_has_text (guard, "state", "gone") ||
                           hw_cli_dbus_has_text (guard, "state", "expected");
      guint n_more = (guint) hw_cli_dbus_get_number (guard, "more");

      if (is_absent && hw_bus_is_prefix (bus))
        hw_cli_say (_ ("the guard %s of the buses %s is not running; to remove it, run: %s"), name,
                    bus, command);
      else if (is_absent)
        hw_cli_say (_ ("bus \"%s\" does not exist, but has the guard %s, which is not running; to "
                       "remove it, run: %s"),
                    bus, name, command);
      else if (!hw_bus_is_prefix (bus))
        hw_cli_say (_ ("bus \"%s\" does not exist, but has the guard %s"), bus, name);
      if (n_more > 0)
        hw_cli_say (ngettext ("… %u more", "… %u more", n_more), n_more);
    }
}

int
hw_cli_buses (HwCli *cli, char **argv)
{
  const HwCliSyntax syntax = { "buses", "", _ ("List the buses."), NULL, 0, 0 };
  gboolean json = FALSE;
  int status;
  g_auto (GStrv) words = NULL;
  g_autoptr (GVariant) buses = NULL;
  g_autoptr (GError) error = NULL;
  const GOptionEntry entries[] = {
    { "json", 0, 0, G_OPTION_ARG_NONE, &json, N_ ("Print a JSON array"), NULL }, { NULL }
  };

  if (!hw_cli_parse (cli, &syntax, entries, argv, &words))
    return HW_CLI_EXIT_USAGE;
  buses = headway_client_list_buses (hw_cli_get_client (cli), NULL, &error);
  if (buses == NULL)
    return hw_cli_fail (error);
  status = json ? print_json (buses) : print_table (buses);
  if (cli->http_url == NULL)
    mention_guards (cli);
  if (!json && isatty (STDOUT_FILENO))
    mention_awaited (hw_cli_get_client (cli));
  return status;
}
