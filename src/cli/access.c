/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway access`: says who may do what, and why. */
#include "config.h"

#include "base/text.h"
#include "cli/cli.h"

#include <glib/gi18n.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

/* Groups of one user that are looked at. */
#define GROUPS_MAX 256

/* Returns: (nullable): the user that @who names, by name or by number. */
static const struct passwd *
find_user (const char *who)
{
  guint64 number;

  if (g_str_has_prefix (who, "uid:") &&
      g_ascii_string_to_unsigned (who + strlen ("uid:"), 10, 0, G_MAXUINT32, &number, NULL))
    return getpwuid ((uid_t) number);
  return g_str_has_prefix (who, "user:") ? getpwnam (who + strlen ("user:")) : NULL;
}

/* Rules may know a user by his number, his name, or a group. */
static char *
list_names (const char *who)
{
  const struct passwd *user = find_user (who);
  GString *names = g_string_new (NULL);
  gid_t groups[GROUPS_MAX];
  int n = GROUPS_MAX;

  if (user == NULL)
    return g_string_free (g_string_append (names, who), FALSE);
  g_string_printf (names, "uid:%u user:%s", user->pw_uid, user->pw_name);
  if (getgrouplist (user->pw_name, user->pw_gid, groups, &n) < 0)
    n = GROUPS_MAX;
  for (int i = 0; i < n; i++)
    {
      const struct group *group = getgrgid (groups[i]);

      if (group != NULL)
        g_string_append_printf (names, " group:%s", group->gr_name);
    }
  return g_string_free (names, FALSE);
}

static int
print_explanation (const char *text)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", -1);
  g_autoptr (GString) shown = g_string_new (NULL);

  for (char **line = lines; *line != NULL; line++)
    hw_text_append_escaped (g_string_append (shown, line > lines ? "\n" : ""), *line, -1);
  return hw_cli_print_line (shown->str);
}

int
hw_cli_access (HwCli *cli, char **argv)
{
  static const char *const verbs[] = { "publish", "subscribe", "work", "track", "manage", NULL };
  const HwCliSyntax syntax = {
    "access",
    "[WHO] [VERB BUS [TOPIC]]",
    _ ("Show your permissions or those of another caller, or explain one access decision."),
    _ ("WHO is a name as used in access rules, such as user:alice or unit:sensord.service.\n"
       "VERB is publish, subscribe, work, track or manage.\n"
       "The exit status is 0 if the action is allowed, and 1 if it is not."),
    0,
    4,
  };
  g_auto (GStrv) words = NULL;
  g_autofree char *names = NULL;
  g_autoptr (GVariant) reply = NULL;
  g_autoptr (GError) error = NULL;
  const char *question[] = { "", "", "", "" };
  const char *text;
  gboolean is_allowed;
  guint skipped;
  int status;

  if (!hw_cli_parse (cli, &syntax, NULL, argv, &words))
    return HW_CLI_EXIT_USAGE;
  /* A question that begins with its verb is about the caller. */
  skipped =
    words[0] != NULL && g_strv_length (words) < 4 && g_strv_contains (verbs, words[0]) ? 1 : 0;
  if (skipped + g_strv_length (words) == 2)
    {
      hw_cli_say (_ ("BUS is missing; expected [WHO] VERB BUS [TOPIC]"));
      return HW_CLI_EXIT_USAGE;
    }
  for (guint i = 0; words[i] != NULL; i++)
    question[skipped + i] = words[i];
  if (words[0] != NULL && skipped == 0)
    question[0] = names = list_names (words[0]);
  reply = hw_cli_call_manager (cli, "Explain",
                               g_variant_new ("(ssss)", question[0], question[1], question[2],
                                              question[3]),
                               &error);
  if (reply == NULL)
    return hw_cli_fail (error);
  g_variant_get (reply, "(b&s)", &is_allowed, &text);
  status = print_explanation (text);
  return is_allowed ? status : HW_CLI_EXIT_FAILED;
}
