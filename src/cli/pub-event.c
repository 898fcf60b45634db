/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway pub`: what all its forms share, and the publishing or scheduling of one event. */
#include "config.h"

#include "cli/pub.h"

#include "base/encoding.h"
#include "base/text.h"
#include "cli/jobs/calendar.h"
#include "cli/jobs/unmatched.h"
#include "cli/jobs/wait.h"

#include <errno.h>
#include <glib/gi18n.h>
#include <unistd.h>

#define INPUT_BYTES_MAX (16 * 1024 * 1024)

gboolean
hw_cli_pub_is_scheduled (const HwCliPubOptions *options)
{
  return options->in_text != NULL || options->at_text != NULL || options->every_text != NULL ||
         options->cron != NULL;
}

/* An event with all that the command line says, but without data. */
HeadwayEvent *
hw_cli_pub_create_event (const HwCliPubOptions *options)
{
  return g_object_new (HEADWAY_TYPE_EVENT, "topic", options->words[1], "event-type", options->type,
                       "principal", options->principal, "originator", options->client, "key",
                       options->key, "final", options->is_final, "retain", options->retain,
                       "ttl-ms", options->ttl_ms, "transient", options->is_transient, "delay-ms",
                       options->delay_ms, "at", options->at_us, "replace", options->replace,
                       "every-ms", options->every_ms, "cron", options->cron, "time-zone",
                       options->time_zone, "priority", (int) options->priority, NULL);
}

/* @text: (inout): the start of the input. */
gboolean
hw_cli_pub_skip_bom (HwSlice *text, GError **error)
{
  g_autoptr (GError) cause = NULL;

  if (hw_encoding_skip_bom (&text->text, &text->length, &cause))
    return TRUE;
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_DATA, "InvalidData: %s", cause->message);
  return FALSE;
}

gboolean
hw_cli_pub_is_blank (HwSlice line)
{
  for (gsize i = 0; i < line.length; i++)
    if (!g_ascii_isspace (line.text[i]))
      return FALSE;
  return TRUE;
}

/* A user who sees only an error would publish the events again. @status: of the publishing.
 * @is_interrupted: a signal has stopped the publishing, so the jobs are not awaited. */
int
hw_cli_pub_await_jobs (HwCli *cli,
                       const HwCliPubOptions *options,
                       const guint64 *ids,
                       gsize n_ids,
                       int status,
                       gboolean is_interrupted)
{
  int outcome =
    is_interrupted
      ? HW_CLI_EXIT_FAILED
      : hw_cli_print_results (cli, options->words[0], ids, n_ids,
                              options->timeout_text != NULL ? (gint64) options->timeout_ms : -1);

  status = status != HW_CLI_EXIT_OK ? status : outcome;
  if (status != HW_CLI_EXIT_OK && n_ids == 1)
    hw_cli_say (_ ("the event was published with id %s"), HW_CLI_NUMBER (ids[0]));
  else if (status != HW_CLI_EXIT_OK && n_ids > 1)
    hw_cli_say (_ ("%s events were published, the first with id %s and the last with id %s"),
                HW_CLI_NUMBER (n_ids), HW_CLI_NUMBER (ids[0]), HW_CLI_NUMBER (ids[n_ids - 1]));
  return status;
}

/* --- One event ------------------------------------------------------------------------------ */

static GString *
read_input (GError **error)
{
  g_autoptr (GString) input = g_string_new (NULL);
  char piece[16384];
  ssize_t size;

  while ((size = read (STDIN_FILENO, piece, sizeof piece)) != 0)
    {
      if (size < 0 && errno == EINTR)
        continue;
      if (size < 0)
        {
          g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                       _ ("cannot read standard input: %s"), g_strerror (errno));
          return NULL;
        }
      g_string_append_len (input, piece, size);
      if (input->len > INPUT_BYTES_MAX)
        {
          g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                       _ ("standard input is longer than %d bytes"), INPUT_BYTES_MAX);
          return NULL;
        }
    }
  return g_steal_pointer (&input);
}

static void
warn_if_unmatched (HwCli *cli, const char *bus, HeadwayEvent *event)
{
  g_autoptr (GVariant) groups = hw_cli_list_queue_groups (cli, bus);

  hw_cli_warn_if_unmatched (cli, bus, &groups, event);
}

/* An operator who moves the event of an application would otherwise add a second one. */
static gboolean
check_new_recurrence (HwCli *cli, const HwCliPubOptions *options)
{
  g_autoptr (GPtrArray) events =
    headway_client_list_scheduled (hw_cli_get_client (cli), options->words[0], NULL, NULL);
  g_autofree char *other = NULL;

  for (guint i = 0; events != NULL && i < events->len; i++)
    {
      HeadwayEvent *event = events->pdata[i];
      g_autofree char *owner = NULL;

      if (g_strcmp0 (headway_event_get_key (event), options->key) != 0)
        continue;
      g_object_get (event, "other-owner", &owner, NULL);
      if (owner == NULL)
        return TRUE;
      if (other == NULL && g_strcmp0 (headway_event_get_topic (event), options->words[1]) == 0 &&
          (headway_event_get_every_ms (event) > 0 || headway_event_get_cron (event) != NULL))
        other = g_strndup (owner, strcspn (owner, "/"));
    }
  if (other != NULL)
    hw_cli_say (_ ("%s has a recurring event with this key and topic, so both would be published; "
                   "change it in the program that declares it, or choose another key"),
                other);
  return other == NULL;
}

static int
schedule (HwCli *cli, const HwCliPubOptions *options, HeadwayEvent *event)
{
  const char *bus = options->words[0];
  g_autoptr (GError) error = NULL;
  g_autofree char *times = NULL;
  guint n_twins;
  gint64 at_us;

  if ((options->every_ms > 0 || options->cron != NULL) && !check_new_recurrence (cli, options))
    return HW_CLI_EXIT_FAILED;
  at_us = headway_client_schedule (hw_cli_get_client (cli), bus, event, NULL, &error);
  times = hw_cli_calendar_dup_times (event, at_us);
  if (error != NULL)
    return hw_cli_fail (error);
  /* headwayd rounds a time to milliseconds, and may move one that is past to the present. */
  if (options->every_ms > 0 && options->at_us > 0 && at_us > g_get_real_time () &&
      ABS (at_us - options->at_us) >= G_TIME_SPAN_MILLISECOND)
    hw_cli_say (_ ("the event is unchanged and keeps its time; to apply --at, first run: headway "
                   "scheduled %s --cancel=%s"),
                bus, options->key);
  if (headway_client_get_scheduled_duplicates (hw_cli_get_client (cli)) > 0 && !options->replace &&
      options->every_ms == 0 && options->cron == NULL)
    hw_cli_say (_ ("nothing was scheduled, because key \"%s\" was already used for this event; to "
                   "schedule it anyway, add --replace"),
                options->key);
  g_object_get (hw_cli_get_client (cli), "scheduled-twins", &n_twins, NULL);
  if (n_twins > 0)
    hw_cli_say (
      _ ("another owner has a recurring event with the key \"%s\" and this topic too, so both "
         "are published"),
      options->key);
  warn_if_unmatched (cli, bus, event);
  return hw_cli_print_line (times);
}

int
hw_cli_pub_one (HwCli *cli, const HwCliPubOptions *options)
{
  g_autoptr (GError) error = NULL;
  const char *word = options->words[2];
  gboolean is_input = word == NULL || (!options->is_string && g_str_equal (word, "-"));
  g_autoptr (GString) text = is_input ? read_input (&error) : g_string_new (word);
  g_autoptr (GString) json = g_string_new (NULL);
  g_autoptr (HeadwayEvent) event = hw_cli_pub_create_event (options);
  HwSlice data;
  guint64 id;

  if (text == NULL)
    return hw_cli_fail (error);
  data = (HwSlice){ text->str, text->len };
  if ((is_input || !options->is_string) && !hw_cli_pub_skip_bom (&data, &error))
    return hw_cli_fail (error);
  /* Files end with a newline, which is not part of the data. */
  if (is_input && data.length > 0 && data.text[data.length - 1] == '\n')
    data.length = hw_text_trim_line_end (data.text, data.length);
  if (options->is_string)
    {
      if (hw_json_append_bytes (json, data.text, data.length) > 0)
        {
          hw_cli_say (
            "InvalidData: %s",
            _ ("the input is not UTF-8 text, so convert it with iconv, or encode it with base64"));
          return HW_CLI_EXIT_USAGE;
        }
    }
  else if (is_input && hw_cli_pub_is_blank (data))
    {
      hw_cli_say (_ ("\"%s\" is the topic, and DATA is missing; give it as the next argument or on "
                     "standard input, or write null for an event without data"),
                  options->words[1]);
      return HW_CLI_EXIT_USAGE;
    }
  else if (hw_cli_input_check_json (data, 1, FALSE, &error))
    g_string_append_len (json, data.text, (gssize) data.length);
  else
    {
      hw_cli_fail (error);
      /* --string would also refuse bytes that are not UTF-8. */
      if (g_utf8_validate_len (data.text, data.length, NULL))
        hw_cli_say (_ ("DATA must be one JSON value; use --string for plain text, or --json-lines "
                       "for several values"));
      return HW_CLI_EXIT_USAGE;
    }
  headway_event_set_data (event, json->str);
  if (hw_cli_pub_is_scheduled (options))
    return schedule (cli, options, event);
  id = headway_client_publish_events (hw_cli_get_client (cli), options->words[0], &event, 1, NULL,
                                      &error);
  if (id == 0)
    return hw_cli_fail (error);
  if (!options->wait)
    warn_if_unmatched (cli, options->words[0], event);
  return options->wait ? hw_cli_pub_await_jobs (cli, options, &id, 1, HW_CLI_EXIT_OK, FALSE)
                       : hw_cli_print_line (HW_CLI_NUMBER (id));
}
