/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* People see a line on the terminal for each event, and a sentence for each notice of the
 * daemon. */
#include "config.h"

#include "cli/printer.h"

#include "base/json.h"
#include "base/text.h"
#include "base/zone.h"
#include "cli/cli.h"

#include <glib/gi18n.h>
#include <string.h>

/* A number in the @data of a notice, as text. */
#define NUMBER(data, name) HW_CLI_NUMBER (hw_json_text_get_uint64 (data, name))

static void
append_coloured (GString *out, const char *text, const char *colour)
{
  if (colour != NULL)
    g_string_append_printf (out, "\033[%sm", colour);
  hw_text_append_escaped (out, text, -1);
  if (colour != NULL)
    g_string_append (out, "\033[0m");
}

static gboolean
is_today (GDateTime *time)
{
  g_autoptr (GDateTime) now = g_date_time_new_now (g_date_time_get_timezone (time));

  return g_date_time_get_year (time) == g_date_time_get_year (now) &&
         g_date_time_get_day_of_year (time) == g_date_time_get_day_of_year (now);
}

static void
append_time (GString *out, gint64 timestamp_us, gboolean dates)
{
  g_autoptr (GDateTime) local = hw_zone_new_local_time (timestamp_us / G_USEC_PER_SEC);
  g_autofree char *text =
    local != NULL ? g_date_time_format (local, dates && !is_today (local) ? "%F %T" : "%T") : NULL;
  gint64 milliseconds = timestamp_us / 1000 % 1000;

  g_string_append_printf (out, "%s.%03d  ", text != NULL ? text : "--:--:--",
                          (int) ABS (milliseconds));
}

static void
append_line (GString *out, HeadwayEvent *event, gboolean colour, gboolean dates)
{
  const char *topic = headway_event_get_topic (event);
  const char *type = headway_event_get_event_type (event);
  const char *principal = headway_event_get_principal (event);

  if (colour)
    g_string_append (out, "\033[2m");
  g_string_append_printf (out, "%" G_GUINT64_FORMAT "  ", headway_event_get_id (event));
  append_time (out, headway_event_get_timestamp (event), dates);
  if (colour)
    g_string_append (out, "\033[0m");
  append_coloured (out, topic, colour ? "1;36" : NULL);
  g_string_append (out, "  ");
  if (!g_str_equal (type, "message") && !g_str_equal (type, topic))
    {
      g_string_append_c (out, '[');
      append_coloured (out, type, colour ? "33" : NULL);
      g_string_append (out, "]  ");
    }
  append_coloured (out, *principal != '\0' ? principal : "system", colour ? "32" : NULL);
  g_string_append (out, "  ");
  hw_text_append_escaped (out, headway_event_get_data (event), -1);
  g_string_append_c (out, '\n');
}

void
hw_cli_printer_append_json (GString *out, HeadwayEvent *event)
{
  g_autofree char *json = headway_event_to_json (event);

  g_string_append (out, json);
  g_string_append_c (out, '\n');
}

/* Appends @text as hw_text_append_escaped() does, but keeps its line breaks and tabs. */
static void
append_for_terminal (GString *out, const GString *text)
{
  gsize start = 0;

  for (gsize i = 0; i < text->len; i++)
    if (text->str[i] == '\n' || text->str[i] == '\t')
      {
        hw_text_append_escaped (out, text->str + start, (gssize) (i - start));
        g_string_append_c (out, text->str[i]);
        start = i + 1;
      }
  hw_text_append_escaped (out, text->str + start, (gssize) (text->len - start));
}

void
hw_cli_printer_append_data (GString *out, const char *data, gboolean is_terminal)
{
  g_autoptr (GString) raw = is_terminal ? g_string_new (NULL) : NULL;
  GString *to = is_terminal ? raw : out;
  HwJson string;

  if (*data == '"' && hw_json_validate (data, strlen (data), 1, &string, NULL))
    hw_json_append_decoded (to, &string);
  else
    g_string_append (to, data);
  g_string_append_c (to, '\n');
  if (is_terminal)
    append_for_terminal (out, raw);
}

void
hw_cli_printer_append (GString *out, HeadwayEvent *event, const HwCliFormat *format)
{
  if (format->json)
    hw_cli_printer_append_json (out, event);
  else if (format->data)
    hw_cli_printer_append_data (out, headway_event_get_data (event), format->is_terminal);
  else
    append_line (out, event, format->colour, format->dates);
}

GOptionEntry
hw_cli_printer_get_json_entry (HwCliFormat *format)
{
  return (GOptionEntry){
    "json", 0, 0, G_OPTION_ARG_NONE, &format->json, N_ ("Print each event as one line of JSON")
  };
}

GOptionEntry
hw_cli_printer_get_data_entry (HwCliFormat *format)
{
  return (GOptionEntry){ "data",
                         0,
                         0,
                         G_OPTION_ARG_NONE,
                         &format->data,
                         N_ ("Print only the data, and strings without quotes") };
}

gboolean
hw_cli_printer_check_format (const HwCliFormat *format, GError **error)
{
  if (!format->json || !format->data)
    return TRUE;
  return hw_cli_refuse (error, _ ("only one of --json and --data can be given"));
}

/* A missing text is "?". */
static char *
dup_text (const char *data, const char *name)
{
  char *text = hw_json_text_dup_string (data, name);

  return text != NULL ? text : g_strdup ("?");
}

static gboolean
is_true (const char *data, const char *name)
{
  HwJson value;

  return hw_json_text_get_member (data, name, &value) && hw_json_is (&value, "true");
}

static char *
describe_resync (const char *data)
{
  g_autofree char *reason = dup_text (data, "reason");

  return g_strdup_printf (_ ("events may be missing between %s and %s (%s)"),
                          NUMBER (data, "lastDeliveredId"), NUMBER (data, "earliestAvailableId"),
                          reason);
}

/* @reason, and what it means where we know it. */
static char *
describe_reason (const char *reason)
{
  const struct
  {
    const char *reason;
    const char *meaning; /* marked for translation */
  } meanings[] = {
    { "budget", N_ ("the buffer exceeded its size limit") },
    { "count_cap", N_ ("too many events were buffered") },
    { "oversize", N_ ("too large for this subscriber") },
    { "lagged", N_ ("this subscriber was too slow") },
    { "ring", N_ ("the bus no longer keeps them") },
    { "full", N_ ("the buffer was full") },
    { "restart", N_ ("headwayd restarted or the bus was closed or has expired") },
    { "retention", N_ ("keep-bytes or keep-seconds was exceeded") },
    { "damaged", N_ ("the stored events are damaged") },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (meanings); i++)
    {
      if (g_str_equal (meanings[i].reason, reason))
        return g_strdup_printf ("%s: %s", reason, _ (meanings[i].meaning));
    }
  return g_strdup (reason);
}

char *
hw_cli_printer_describe_gap (const char *data)
{
  g_autofree char *word = dup_text (data, "reason");
  g_autofree char *reason = describe_reason (word);
  g_autofree char *principal = dup_text (data, "principal");
  guint64 n_lost = hw_json_text_get_uint64 (data, "count");
  gulong number = (gulong) MIN (n_lost, G_MAXULONG);

  if (g_str_equal (word, "unknown_position"))
    return g_strdup (
      _ ("unknown position; replaying from the oldest stored event, and events may be missing"));
  /* A reader of values gets this gap even if it has all events. */
  if (g_str_equal (word, "restart") && is_true (data, "valuesReset"))
    return g_strdup_printf (
      _ ("the values start over, and any unread events before %s are lost (%s)"),
      HW_CLI_NUMBER (hw_json_text_get_uint64 (data, "lastId") + 1), reason);
  /* A crash skips ids, so their number says nothing about events. */
  if (g_str_equal (word, "restart"))
    return g_strdup_printf (_ ("events after %s may be missing; continuing with %s (%s)"),
                            HW_CLI_NUMBER (hw_json_text_get_uint64 (data, "firstId") - 1),
                            HW_CLI_NUMBER (hw_json_text_get_uint64 (data, "lastId") + 1), reason);
  if (n_lost == 0)
    return g_strdup_printf (_ ("events may be missing between %s and %s (%s)"),
                            NUMBER (data, "firstId"), NUMBER (data, "lastId"), reason);
  /* A reader with a filter that fell behind knows no more than this. */
  if (is_true (data, "filtered"))
    return g_strdup_printf (g_dngettext (GETTEXT_PACKAGE,
                                         "at most %s event lost between %s and %s (%s)",
                                         "at most %s events lost between %s and %s (%s)", number),
                            HW_CLI_NUMBER (n_lost), NUMBER (data, "firstId"),
                            NUMBER (data, "lastId"), reason);
  if (!g_str_equal (principal, "?"))
    return g_strdup_printf (g_dngettext (GETTEXT_PACKAGE,
                                         "%s event of %s lost between %s and %s (%s)",
                                         "%s events of %s lost between %s and %s (%s)", number),
                            HW_CLI_NUMBER (n_lost), principal, NUMBER (data, "firstId"),
                            NUMBER (data, "lastId"), reason);
  if (hw_json_text_get_uint64 (data, "firstId") == hw_json_text_get_uint64 (data, "lastId"))
    return g_strdup_printf (_ ("1 event lost at id %s (%s)"), NUMBER (data, "firstId"), reason);
  return g_strdup_printf (g_dngettext (GETTEXT_PACKAGE, "%s event lost between %s and %s (%s)",
                                       "%s events lost between %s and %s (%s)", number),
                          HW_CLI_NUMBER (n_lost), NUMBER (data, "firstId"), NUMBER (data, "lastId"),
                          reason);
}

static char *
describe_eviction (const char *data)
{
  g_autofree char *reason = dup_text (data, "reason");

  return g_strdup_printf (_ ("this subscriber was too slow (%s)"), reason);
}

/* (nullable): people see the event `session_closed`, and that the command waits for the daemon. */
static char *
describe_last_word (const char *data)
{
  g_autofree char *reason = dup_text (data, "reason");

  if (g_str_equal (reason, "bus") || g_str_equal (reason, "stop") || g_str_equal (reason, "end"))
    return NULL;
  if (g_str_equal (reason, "dead"))
    return g_strdup (_ ("this subscriber stopped reading for too long"));
  return g_strdup_printf (_ ("headwayd closed the stream (%s)"), reason);
}

static char *
describe_stream_error (const char *data)
{
  g_autofree char *text = dup_text (data, "error");

  return g_strdup_printf (_ ("the stream failed: %s"), text);
}

char *
hw_cli_printer_describe_notice (HeadwayEvent *event)
{
  const char *type = headway_event_get_event_type (event);
  const char *data = headway_event_get_data (event);

  if (g_str_equal (type, "state_resync_required"))
    return describe_resync (data);
  if (g_str_equal (type, "gap"))
    return hw_cli_printer_describe_gap (data);
  if (g_str_equal (type, "client_evicted"))
    return describe_eviction (data);
  if (g_str_equal (type, "closed"))
    return describe_last_word (data);
  if (g_str_equal (type, "stream_error"))
    return describe_stream_error (data);
  if (g_str_equal (type, "replay_complete"))
    return g_strdup_printf (_ ("replay complete (events: %s); live events follow"),
                            NUMBER (data, "replayedCount"));
  if (g_str_equal (type, "slow_client_warning"))
    return g_strdup_printf (_ ("this subscriber is slow: %s of at most %s events are buffered"),
                            NUMBER (data, "queueSize"), NUMBER (data, "maxQueued"));
  return g_strdup_printf ("%s: %s", type, data);
}
