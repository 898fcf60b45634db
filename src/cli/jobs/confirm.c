/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/confirm.h"

#include "cli/dbus.h"
#include "cli/jobs/group-counts.h"

#include <glib/gi18n.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Whether @bus is a queue with jobs that no group counts: events that wait for the first group, or
 * rows in the inbox of a cluster bus. */
static gboolean
has_uncounted_jobs (HeadwayClient *client, const char *bus, GError **error)
{
  g_autoptr (GVariant) info = headway_client_describe_bus (client, bus, NULL, error);
  g_autoptr (GVariant) jobs = NULL;

  if (info == NULL || !hw_cli_dbus_has_text (info, "when-full", "refuse"))
    return FALSE;
  if (hw_cli_dbus_get_number (info, "inbox-waiting") > 0)
    return TRUE;
  jobs =
    headway_client_list_jobs (client, bus, g_variant_new_parsed ("{'limit': <@u 1>}"), NULL, error);
  return jobs != NULL && g_variant_n_children (jobs) > 0;
}

/* Tells the user which jobs the deletion would take with it. Returns: FALSE if there are none. */
static gboolean
say_unfinished (HeadwayClient *client, const char *bus, const char *group)
{
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) groups = headway_client_list_groups (client, bus, NULL, &error);
  guint64 n_jobs = groups != NULL ? hw_cli_groups_count_unfinished (groups, group) : 0;

  if (n_jobs > 0)
    hw_cli_say (g_dngettext (GETTEXT_PACKAGE, "this would delete %s unfinished job",
                             "this would delete %s unfinished jobs", (gulong) n_jobs),
                HW_CLI_NUMBER (n_jobs));
  else if (groups != NULL && group == NULL && has_uncounted_jobs (client, bus, &error))
    hw_cli_say (_ ("this would delete unfinished jobs that no group has taken yet"));
  /* A cluster bus without a leader can still be closed. Any other error stops the deletion too. */
  else if (error != NULL && hw_cli_is_deferral (error))
    hw_cli_say (_ ("cannot tell whether this would delete unfinished jobs: %s"), error->message);
  else
    return FALSE;
  return TRUE;
}

static gboolean
can_ask (void)
{
  return isatty (STDIN_FILENO) && isatty (STDERR_FILENO);
}

static gboolean
ask (void)
{
  char answer[256];

  g_printerr ("headway: %s [y/N] ", _ ("continue?"));
  if (fgets (answer, sizeof answer, stdin) == NULL)
    g_printerr ("\n");
  else if (rpmatch (answer) == 1)
    return TRUE;
  hw_cli_say (_ ("nothing was deleted"));
  return FALSE;
}

gboolean
hw_cli_confirm_deletion (HeadwayClient *client, const char *bus, const char *group)
{
  return !can_ask () || !say_unfinished (client, bus, group) || ask ();
}

gboolean
hw_cli_confirm_purge (const char *bus)
{
  if (!can_ask ())
    return TRUE;
  hw_cli_say (
    _ ("this would delete the history of bus \"%s\", and the results of its finished jobs"), bus);
  return ask ();
}
