/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* `headway pub`: publishes each line of standard input.
 *
 * A partial line is not an event. Interrupting a pipeline ends its programs one after another,
 * so `headway pub --lines` may see the end of its input before its own signal. It therefore
 * waits 100 ms before publishing a last line that has no newline, and discards the line if a
 * signal arrives. */
#include "config.h"

#include "cli/pub.h"

#include "base/encoding.h"
#include "base/limits.h"
#include "base/line-buffer.h"
#include "base/text.h"
#include "cli/dbus.h"
#include "cli/jobs/calendar.h"
#include "cli/jobs/unmatched.h"
#include "cli/stop-signals.h"

#include <errno.h>
#include <glib-unix.h>
#include <glib/gi18n.h>
#include <semaphore.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#define PIECE_BYTES (64 * 1024)

/* Ctrl-C and systemd end the programs of a pipeline one after the other. An input that ends in the
 * middle of a line waits so long for a signal to this program. */
#define SIGNAL_WAIT_US 100000

/* After a signal, headwayd has this long to confirm the lines that were read. A full queue or an
 * absent guard would otherwise hold up the command for ever. */
static constexpr gulong GRACE_US = 3 * G_USEC_PER_SEC;

/* More than the 8192 events that headway_publisher_send() leaves without an answer. */
#define LINES_UNANSWERED 16384

static volatile sig_atomic_t stop_signal; /* the first one, or 0 */
static sem_t stop_signal_arrived;

/* Where an event without an answer has come from. */
typedef struct
{
  guint64 line;
  gboolean has_own_topic; /* not that of the command line, as for the next two */
  gboolean has_own_type;
  gboolean has_own_principal;
} Origin;

typedef struct
{
  HeadwayPublisher *publisher;    /* owned by the caller of read_lines() */
  const HwCliPubOptions *options; /* borrowed, outlives self, as do the next three members */
  HeadwayEvent *event;            /* what the command line says */
  GString *json;                  /* of the present line */
  Origin *origins;                /* by the number of the event; blank lines make no event */
  HwCliJsonJoiner joiner;
  HwLineBuffer input;
  HwCli *cli;             /* borrowed, outlives self */
  GVariant *groups;       /* owned, nullable: see hw_cli_warn_if_unmatched() */
  GArray *ids;            /* borrowed, nullable: of the published events */
  GCancellable *overdue;  /* borrowed: cancelled GRACE_US after a signal */
  gboolean has_ttl;       /* send_first_ttl() has published its event */
  guint64 trial_id;       /* of that event; 0: none */
  gboolean lacks_ttl;     /* the bus has no values that expire */
  gboolean has_transient; /* such a value has been sent */
  gsize n_checked;        /* bytes at the start of the input that check_start() has seen */
  HwCliLinePlace place;
  gboolean has_bare_cr;
  guint n_repaired;
  guint n_skipped;
  guint64 n_rejected; /* events before `refused` that were sent, and then skipped as invalid */
  guint n_unsent;     /* events that were read, but not sent before `overdue` */
  guint64 refused;    /* the first event that the daemon has refused; 0: none */
  GError *error;      /* owned, nullable: why not all lines are published */
  gboolean is_over;   /* the input has ended */
} Lines;

#define ORIGIN_OF(self, event) ((self)->origins[(event) % LINES_UNANSWERED])
#define LINE_OF(self, event)   (ORIGIN_OF (self, event).line)

/* The first signal ends the input. The second one ends the program, even while a send blocks. */
static void
on_signal (int number)
{
  /* NOLINTNEXTLINE(*-signal-handler,cert-*): it calls only async-signal-safe functions */
  if (hw_cli_signal_is_repeat (number))
    return;
  if (stop_signal != 0)
    {
      signal (number, SIG_DFL);
      raise (number);
    }
  stop_signal = number;
  sem_post (&stop_signal_arrived);
  /* NOLINTNEXTLINE(*-signal-handler,cert-*): it only writes to an eventfd */
  g_main_context_wakeup (NULL);
}

/* This takes a thread, because the main one may be blocked in a send, and a signal handler must not
 * call g_cancellable_cancel(). */
static gpointer
cancel_after_grace (gpointer cancellable)
{
  while (sem_wait (&stop_signal_arrived) < 0)
    continue;
  g_usleep (GRACE_US);
  g_cancellable_cancel (cancellable);
  return NULL;
}

/* Returns: (transfer none): the value for `overdue`, which lasts as long as the process. */
static GCancellable *
catch_signals (void)
{
  GCancellable *overdue = g_cancellable_new ();

  sem_init (&stop_signal_arrived, FALSE, 0);
  g_thread_unref (g_thread_new ("grace", cancel_after_grace, overdue));
  signal (SIGINT, on_signal);
  signal (SIGTERM, on_signal);
  return overdue;
}

static GError *
create_line_error (guint64 line, const GError *error)
{
  g_autofree char *text = hw_cli_describe_error (error);

  return g_error_new (error->domain, error->code, _ ("line %s: %s"), HW_CLI_NUMBER (line), text);
}

/* With --skip-invalid, reports an error that lies in the line itself. Returns: whether it did. */
static gboolean
skip_invalid (Lines *self, guint64 line, const GError *error)
{
  g_autofree char *text = NULL;

  if (!self->options->skips_invalid)
    return FALSE;
  text = hw_cli_describe_error (error);
  hw_cli_say (_ ("line %s was skipped: %s"), HW_CLI_NUMBER (line), text);
  self->n_skipped++;
  return TRUE;
}

/* Whether an invalid option of an event can only have come from its line. */
static gboolean
has_own_options (const HwCliPubOptions *options)
{
  return options->ndjson && options->client == NULL && options->ttl_text == NULL &&
         !options->is_transient && !options->replace && options->time_zone == NULL &&
         !hw_cli_pub_is_scheduled (options);
}

/* Calls skip_invalid() for an event that was refused, unless the command line may be to blame. */
static gboolean
skip_refused (Lines *self, const Origin *origin, const GError *error)
{
  int code = error->domain == HEADWAY_ERROR ? error->code : HEADWAY_ERROR_FAILED;
  gboolean is_malformed = g_strcmp0 (headway_error_get_name (error), "InvalidRequest") == 0;

  return (code == HEADWAY_ERROR_INVALID_DATA || code == HEADWAY_ERROR_TOO_LARGE ||
          (code == HEADWAY_ERROR_INVALID_TOPIC && origin->has_own_topic) ||
          (code == HEADWAY_ERROR_INVALID_TYPE && origin->has_own_type) ||
          (code == HEADWAY_ERROR_INVALID_PRINCIPAL && origin->has_own_principal) ||
          (is_malformed && self->options->ndjson) ||
          (code == HEADWAY_ERROR_INVALID_OPTION && has_own_options (self->options))) &&
         skip_invalid (self, origin->line, error);
}

static void
suggest_retry (GError *error)
{
  g_autofree char *cause = error->message;

  error->message = g_strdup_printf (_ ("%s; to wait for headwayd, use --retry=DURATION"), cause);
}

/* The one event of send_first_ttl() stands in the place of the next event of the main publisher. */
static guint64
map_number (Lines *self, HeadwayPublisher *publisher, guint64 number)
{
  return publisher == self->publisher || number == 0
           ? number
           : headway_publisher_get_n_sent (self->publisher) + 1;
}

/* Replaces an error of the input, which belongs to a later line. */
static void
on_refused (HeadwayPublisher *publisher, guint64 number, const GError *error, Lines *self)
{
  guint retry_s = headway_client_get_retry_ms (headway_publisher_get_client (publisher)) / 1000;
  const char *name = headway_error_get_name (error);
  g_autoptr (GError) refusal = NULL;

  if (self->refused > 0)
    return;
  if (publisher != self->publisher &&
      g_error_matches (error, HEADWAY_ERROR, HEADWAY_ERROR_NOT_SUPPORTED))
    {
      self->lacks_ttl = TRUE;
      return;
    }
  number = map_number (self, publisher, number);
  if (skip_refused (self, &ORIGIN_OF (self, number), error))
    {
      self->n_rejected += publisher == self->publisher ? 1 : 0;
      return;
    }
  self->refused = number;
  g_clear_error (&self->error);
  refusal = create_line_error (LINE_OF (self, number), error);
  if (error->code == HEADWAY_ERROR_IN_DOUBT && name != NULL && !g_str_equal (name, "Unavailable"))
    self->error =
      g_error_new (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("%s; the event may or may not have been published"), refusal->message);
  else if (error->code == HEADWAY_ERROR_IN_DOUBT ||
           (error->code == HEADWAY_ERROR_UNAVAILABLE && name == NULL))
    self->error = g_error_new (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                               _ ("%s; gave up after %u s: line %s and later lines may be missing"),
                               error->message, retry_s, HW_CLI_NUMBER (LINE_OF (self, number)));
  else
    self->error = g_steal_pointer (&refusal);
  if (retry_s == 0 && self->options->retry_text == NULL &&
      (error->code == HEADWAY_ERROR_IN_DOUBT || error->code == HEADWAY_ERROR_UNAVAILABLE))
    suggest_retry (self->error);
}

static void
on_waiting (HeadwayPublisher *publisher, guint64 number, const GError *reason, Lines *self)
{
  g_autofree char *text = hw_cli_describe_error (reason);

  /* No line is waiting, but transient values are. */
  if (number == 0)
    hw_cli_say ("%s", text);
  else
    hw_cli_say (_ ("%s; waiting to resume at line %s"), text,
                HW_CLI_NUMBER (LINE_OF (self, map_number (self, publisher, number))));
}

static void
on_resumed (HeadwayPublisher *publisher, guint64 number, guint n_in_doubt, Lines *self)
{
  const char *line = HW_CLI_NUMBER (LINE_OF (self, map_number (self, publisher, number)));

  if (number == 0)
    hw_cli_say (_ ("reconnected to headwayd"));
  else if (n_in_doubt == 0)
    hw_cli_say (_ ("resuming at line %s"), line);
  else
    hw_cli_say (
      g_dngettext (
        GETTEXT_PACKAGE,
        "resuming at line %s; %u line was not acknowledged and may be published twice",
        "resuming at line %s; up to %u lines were not acknowledged and may be published twice",
        n_in_doubt),
      line, n_in_doubt);
}

static void
on_published (HeadwayPublisher *publisher, guint64 number, guint64 id, GArray *ids)
{
  if (id > 0)
    g_array_append_val (ids, id);
}

/* The line in which the current event starts. */
static guint64
get_first_line (Lines *self)
{
  return self->options->lines || self->options->skips_invalid ? self->input.line
                                                              : self->joiner.first_line;
}

/* Finding the zone can take long or warn, so it waits for the first line that needs one. */
static void
complete_zone (Lines *self, HeadwayEvent *event)
{
  g_autofree char *zone = NULL;

  if (headway_event_get_cron (event) == NULL || headway_event_get_time_zone (event) != NULL)
    return;
  zone = hw_cli_calendar_dup_zone (NULL);
  headway_event_set_time_zone (event, zone);
  headway_event_set_time_zone (self->event, zone);
}

/* A pipe may never end, so the first repair is reported at once. */
static void
encode_text (Lines *self, HwSlice line)
{
  guint n_repaired =
    hw_json_append_bytes (g_string_truncate (self->json, 0), line.text, line.length);

  if (n_repaired > 0 && self->n_repaired == 0)
    hw_cli_say (_ ("line %s is not valid UTF-8; such bytes are replaced with U+FFFD, so convert "
                   "the input with iconv"),
                HW_CLI_NUMBER (self->input.line));
  self->n_repaired += n_repaired;
}

/* If lines were joined with --skip-invalid, a truncated one would take the next ones with it. */
static gboolean
add_json (Lines *self, HwSlice line, GError **error)
{
  if (!self->options->skips_invalid)
    return hw_cli_json_joiner_add (&self->joiner, line, self->input.line, error);
  g_string_append_len (g_string_truncate (self->json, 0), line.text, (gssize) line.length);
  return hw_cli_input_check_json (line, self->input.line, self->options->ndjson, error);
}

static HeadwayPublisher *
create_publisher (Lines *self)
{
  HeadwayPublisher *publisher =
    g_object_new (HEADWAY_TYPE_PUBLISHER, "client", hw_cli_get_client (self->cli), "bus",
                  self->options->words[0], "stop-on-error", !self->options->skips_invalid, NULL);

  g_signal_connect (publisher, "refused", G_CALLBACK (on_refused), self);
  g_signal_connect (publisher, "waiting", G_CALLBACK (on_waiting), self);
  g_signal_connect (publisher, "resumed", G_CALLBACK (on_resumed), self);
  if (self->ids != NULL)
    g_signal_connect (publisher, "published", G_CALLBACK (on_published), self->ids);
  return publisher;
}

/* Whether a bus has values that expire is shown by a publish, which needs less permission than a
 * description. A refusal stops its publisher, so the first such @event gets one of its own. */
static gboolean
send_first_ttl (Lines *self, HeadwayEvent *event, GError **error)
{
  g_autoptr (HeadwayPublisher) trial = create_publisher (self);

  headway_publisher_flush (self->publisher, self->overdue, NULL);
  if (self->error != NULL)
    return TRUE;
  if (!headway_publisher_send_event (trial, event, self->overdue, error))
    return FALSE;
  self->has_ttl = headway_publisher_flush (trial, self->overdue, NULL);
  self->trial_id = headway_publisher_get_first_id (trial);
  return self->has_ttl || !g_cancellable_set_error_if_cancelled (self->overdue, error);
}

/* Sends an event of --ndjson. A copied value keeps its time to live if the bus allows it. */
static gboolean
send_whole_event (Lines *self, HeadwayEvent *event, GError **error)
{
  gboolean is_copied = !self->lacks_ttl && hw_cli_input_copy_lifetime (event);

  /* A publisher restores its transient values after a restart, so it must see all that replace
   * them. They need the same kind of bus as a time to live. */
  self->has_transient = self->has_transient || headway_event_get_transient (event);
  if (is_copied && !self->has_ttl && !self->has_transient)
    {
      gboolean is_sent = send_first_ttl (self, event, error);

      if (!self->lacks_ttl)
        return is_sent;
      g_clear_error (error);
      hw_cli_say (
        _ ("bus \"%s\" has no values that expire, so copied values lose their time to live"),
        self->options->words[0]);
      headway_event_set_ttl_ms (event, 0);
    }
  return headway_publisher_send_event (self->publisher, event, self->overdue, error);
}

/* @event: (nullable): that of --ndjson. */
static gboolean
send_event (Lines *self, HeadwayEvent *event, GError **error)
{
  const HwCliPubOptions *options = self->options;
  Origin *origin = &ORIGIN_OF (self, headway_publisher_get_n_sent (self->publisher) + 1);
  g_autoptr (GError) cause = NULL;

  /* `origin` stays that of the first unsent event. */
  if (self->n_unsent > 0)
    {
      self->n_unsent++;
      return TRUE;
    }
  *origin = (Origin){
    get_first_line (self),
    event != NULL && g_strcmp0 (headway_event_get_topic (event), options->words[1]) != 0,
    event != NULL && g_strcmp0 (headway_event_get_event_type (event), options->type) != 0,
    event != NULL && g_strcmp0 (headway_event_get_principal (event), options->principal) != 0,
  };
  if (event != NULL
        ? send_whole_event (self, event, &cause)
        : headway_publisher_send_event (self->publisher, self->event, self->overdue, &cause))
    return TRUE;
  if (g_error_matches (cause, G_IO_ERROR, G_IO_ERROR_CANCELLED))
    {
      self->n_unsent++;
      return TRUE;
    }
  if (self->error != NULL || skip_refused (self, origin, cause))
    return TRUE;
  g_propagate_error (error, g_steal_pointer (&cause));
  return FALSE;
}

static gboolean
send_line (Lines *self, HwSlice line, GError **error)
{
  g_autoptr (HeadwayEvent) event = NULL;

  if (self->options->lines)
    encode_text (self, line);
  else if (self->joiner.n_lines == 0 && hw_cli_pub_is_blank (line))
    return TRUE;
  else if (!add_json (self, line, error))
    return skip_invalid (self, self->input.line, *error);
  if (self->joiner.n_lines > 0 ||
      (self->options->ndjson && hw_cli_input_skip_notice (self->json->str)))
    return TRUE;
  if (!self->options->ndjson)
    headway_event_set_data (self->event, self->json->str);
  else if ((event = hw_cli_input_parse_event (self->json->str, self->event, error)) == NULL)
    return skip_invalid (self, self->input.line, *error);
  if (event != NULL)
    complete_zone (self, event);
  if (self->groups != NULL)
    hw_cli_warn_if_unmatched (self->cli, self->options->words[0], &self->groups,
                              event != NULL ? event : self->event);
  /* All lines have the same topic. */
  if (event == NULL)
    g_clear_pointer (&self->groups, g_variant_unref);
  return send_event (self, event, error);
}

static gboolean
trim_line (Lines *self, HwSlice *line)
{
  g_autoptr (GError) error = NULL;

  /* Files that were concatenated have a mark each. With --skip-invalid, each line is checked by
   * itself, because a NUL in one must not count against the others. */
  if ((self->input.line == 1 || self->options->skips_invalid ||
       (line->length >= strlen (HW_ENCODING_BOM) &&
        memcmp (line->text, HW_ENCODING_BOM, strlen (HW_ENCODING_BOM)) == 0)) &&
      !hw_cli_pub_skip_bom (line, &error))
    {
      if (!skip_invalid (self, self->input.line, error))
        self->error = create_line_error (self->input.line, error);
      return FALSE;
    }
  line->length = hw_text_trim_line_end (line->text, line->length);
  return TRUE;
}

/* An item of --null is usually a file name, which must not change by a single byte. */
static gboolean
check_item (Lines *self, HwSlice item)
{
  g_autofree char *text = NULL;

  if (g_utf8_validate_len (item.text, item.length, NULL))
    return TRUE;
  text = g_strndup (item.text, item.length);
  hw_cli_say (_ ("item %s is not valid UTF-8 and was skipped: %s"),
              HW_CLI_NUMBER (self->input.line), text);
  self->n_skipped++;
  return FALSE;
}

/* A syntax error in a value of several lines names its own line. */
static GError *
create_input_error (Lines *self, const GError *error)
{
  if (self->joiner.n_lines > 1 && g_error_matches (error, HW_CLI_ERROR, HW_CLI_ERROR_DATA))
    return g_error_copy (error);
  return create_line_error (get_first_line (self), error);
}

static void
refuse_long_line (Lines *self)
{
  g_autoptr (GError) error =
    g_error_new (HEADWAY_ERROR, HEADWAY_ERROR_TOO_LARGE,
                 _ ("TooLarge: the line is longer than %d bytes"), HW_LINE_MAX);

  if (!skip_invalid (self, self->input.line, error))
    self->error = create_line_error (self->input.line, error);
}

static void
send_lines (Lines *self)
{
  g_autoptr (GError) error = NULL;
  HwSlice line;
  HwLineKind kind;

  while (self->error == NULL && (kind = hw_line_buffer_next (&self->input, HW_LINE_MAX, &line.text,
                                                             &line.length)) != HW_LINE_NONE)
    {
      if (kind == HW_LINE_TOO_LONG)
        {
          refuse_long_line (self);
          continue;
        }
      if (self->options->uses_nul ? !check_item (self, line) : !trim_line (self, &line))
        continue;
      if (!send_line (self, line, &error) && self->error == NULL)
        self->error = create_input_error (self, error);
      g_clear_error (&error);
    }
  if (self->is_over && stop_signal == 0 && self->error == NULL &&
      !hw_cli_json_joiner_finish (&self->joiner, &error))
    self->error = create_input_error (self, error);
}

static gboolean
has_half_line (Lines *self)
{
  return self->input.start < self->input.end;
}

/* Progress reports have no LF, so this cannot wait for a line. Returns: the new length of @piece.
 */
static gsize
handle_cr (Lines *self, char *piece, gsize length)
{
  if (self->options->splits_cr)
    return hw_cli_input_split_at_cr (&self->place, piece, length);
  if (!self->options->lines || self->options->uses_nul || self->has_bare_cr)
    return length;
  self->has_bare_cr = hw_cli_input_has_bare_cr (&self->place, piece, length);
  if (self->has_bare_cr)
    hw_cli_say (_ ("the input has a carriage return without a newline, which does not end a line; "
                   "add --split-cr to publish each progress report as it comes"));
  return length;
}

/* Refuses the input as soon as its start shows that it is not text. A list with NUL bytes has no
 * newline, so this cannot wait for a line. */
static gboolean
check_start (Lines *self, const char *piece, gsize length)
{
  HwSlice start = { piece, MIN (length, HW_ENCODING_START_BYTES - self->n_checked) };
  gboolean is_first = self->n_checked == 0;

  self->n_checked += start.length;
  if (self->options->uses_nul || self->error != NULL)
    return TRUE;
  /* --skip-invalid skips the lines with a NUL, but another encoding spoils all of them. */
  if (self->options->skips_invalid)
    start.length = strnlen (start.text, start.length);
  return (!is_first && memchr (start.text, '\0', start.length) == NULL) ||
         hw_cli_pub_skip_bom (&start, &self->error);
}

static gboolean
on_input (int fd, GIOCondition condition, gpointer user_data)
{
  Lines *self = user_data;
  gsize room;
  char *piece = hw_line_buffer_reserve (&self->input, PIECE_BYTES, &room);
  ssize_t size = read (fd, piece, PIECE_BYTES);

  if (size < 0 && errno != EINTR && errno != EAGAIN && self->error == NULL)
    self->error = g_error_new (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                               _ ("cannot read standard input: %s"), g_strerror (errno));
  if (size > 0 && !check_start (self, piece, (gsize) size))
    return G_SOURCE_CONTINUE;
  self->is_over = size == 0;
  if (self->is_over && has_half_line (self))
    g_usleep (SIGNAL_WAIT_US);
  if (self->is_over && stop_signal == 0)
    hw_line_buffer_end (&self->input);
  hw_line_buffer_commit (&self->input, size > 0 ? handle_cr (self, piece, (gsize) size) : 0);
  send_lines (self);
  return G_SOURCE_CONTINUE;
}

static char *
dup_summary (Lines *self)
{
  guint64 first = headway_publisher_get_first_id (self->publisher);
  guint64 last = headway_publisher_get_last_id (self->publisher);
  guint64 id = self->trial_id;

  if (first == 0 || (id != 0 && id < first))
    first = id;
  return g_strdup_printf ("%s-%s %s", HW_CLI_NUMBER (first), HW_CLI_NUMBER (MAX (last, id)),
                          HW_CLI_NUMBER (headway_publisher_get_n_published (self->publisher) +
                                         (self->has_ttl ? 1 : 0)));
}

static guint64
get_first_unsent_line (Lines *self)
{
  return self->input.line + 1 - self->joiner.n_lines;
}

static void
say_repaired (guint n_repaired)
{
  if (n_repaired > 0)
    hw_cli_say (g_dngettext (GETTEXT_PACKAGE,
                             "%u byte was not valid UTF-8 and was replaced with U+FFFD; convert "
                             "text with iconv, and encode other data with base64",
                             "%u bytes were not valid UTF-8 and were replaced with U+FFFD; convert "
                             "text with iconv, and encode other data with base64",
                             n_repaired),
                n_repaired);
}

/* Prints `first-last count`, unless results take its place. Returns the exit status. */
static int
report (Lines *self)
{
  guint64 n_published = headway_publisher_get_n_published (self->publisher);
  guint n_behind =
    self->refused > 0 ? (guint) (n_published + self->n_rejected + 1 - self->refused) : 0;
  g_autofree char *summary = dup_summary (self);
  int status = self->options->wait ? HW_CLI_EXIT_OK : hw_cli_print_line (summary);

  say_repaired (self->n_repaired);
  if (self->options->ndjson && self->n_skipped > 0)
    hw_cli_say (g_dngettext (GETTEXT_PACKAGE, "skipped %u invalid line", "skipped %u invalid lines",
                             self->n_skipped),
                self->n_skipped);
  if (self->error != NULL)
    status = hw_cli_fail (self->error);
  if (self->options->json_lines && self->joiner.n_lines == 1 && status == HW_CLI_EXIT_USAGE &&
      g_utf8_validate_len (self->json->str, self->json->len, NULL))
    hw_cli_say (
      _ ("use --lines to publish each line as a string, or --skip-invalid to skip such lines "
         "if no value spans several, as with jq -c"));
  if (g_error_matches (self->error, HEADWAY_ERROR, HEADWAY_ERROR_TOO_LARGE))
    hw_cli_say (_ ("use --skip-invalid to skip lines that are too large; the setting "
                   "event-max-bytes of headwayd limits the size of an event"));
  if (self->options->ndjson && status == HW_CLI_EXIT_USAGE &&
      self->json->str[strspn (self->json->str, " \t")] == '[')
    hw_cli_say (_ ("to publish the elements of an array, pipe it through: jq -c '.[]'"));
  if (n_behind > 0)
    hw_cli_say (g_dngettext (GETTEXT_PACKAGE,
                             "%u later line had already been sent and was published",
                             "%u later lines had already been sent and were published", n_behind),
                n_behind);
  if (status == HW_CLI_EXIT_OK && (self->n_skipped > 0 || self->n_repaired > 0))
    return HW_CLI_EXIT_FAILED;
  return status;
}

/* Whether a part of the input is known not to have been sent. */
static gboolean
is_input_unfinished (Lines *self)
{
  struct stat input;
  int n_unread;
  char next;

  if (has_half_line (self) || self->joiner.n_lines > 0)
    return TRUE;
  /* The rest of a file can be too large for FIONREAD. */
  if (fstat (STDIN_FILENO, &input) == 0 && S_ISREG (input.st_mode))
    return pread (STDIN_FILENO, &next, 1, lseek (STDIN_FILENO, 0, SEEK_CUR)) != 0;
  return ioctl (STDIN_FILENO, FIONREAD, &n_unread) == 0 && n_unread > 0;
}

/* Returns: (transfer full) (nullable): NULL if the signal has left no input unpublished. */
static GError *
create_signal_error (Lines *self)
{
  guint64 n_answered = headway_publisher_get_n_published (self->publisher) + self->n_rejected;
  guint n_in_doubt = (guint) (headway_publisher_get_n_sent (self->publisher) - n_answered);
  guint n_left = n_in_doubt + self->n_unsent;

  if (n_left > 0)
    return g_error_new (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                        _ ("interrupted at line %s; lines that were read but not published: %u, of "
                           "which headwayd may still publish the first %u"),
                        HW_CLI_NUMBER (LINE_OF (self, n_answered + 1)), n_left, n_in_doubt);
  if (!is_input_unfinished (self))
    return NULL;
  return g_error_new (HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                      _ ("interrupted; line %s and the rest of the input were not published"),
                      HW_CLI_NUMBER (get_first_unsent_line (self)));
}

/* @ids: (nullable). @publisher: (out) (transfer full): its transient values last as long as it. */
static int
read_lines (HwCli *cli, const HwCliPubOptions *options, GArray *ids, HeadwayPublisher **publisher)
{
  g_autoptr (HeadwayEvent) event = hw_cli_pub_create_event (options);
  g_autoptr (GString) json = g_string_new (NULL);
  g_autofree Origin *origins = g_new0 (Origin, LINES_UNANSWERED);
  Lines self = { NULL,
                 options,
                 event,
                 json,
                 origins,
                 { json, options->ndjson },
                 { .uses_nul = options->uses_nul },
                 cli,
                 options->wait ? NULL : hw_cli_list_queue_groups (cli, options->words[0]),
                 ids };
  guint source = g_unix_fd_add (STDIN_FILENO, G_IO_IN, on_input, &self);
  int status;

  self.overdue = catch_signals ();
  self.publisher = create_publisher (&self);
  while (!self.is_over && stop_signal == 0 && self.error == NULL)
    g_main_context_iteration (NULL, TRUE);
  g_source_remove (source);
  headway_publisher_flush (self.publisher, self.overdue, NULL);
  if (stop_signal != 0 && self.error == NULL)
    self.error = create_signal_error (&self);
  status = report (&self);
  g_signal_handlers_disconnect_by_data (self.publisher, &self);
  *publisher = self.publisher;
  hw_line_buffer_clear (&self.input);
  g_clear_pointer (&self.groups, g_variant_unref);
  g_clear_error (&self.error);
  return status;
}

int
hw_cli_pub_lines (HwCli *cli, const HwCliPubOptions *options, HeadwayPublisher **publisher)
{
  g_autoptr (GVariant) bus = NULL;
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  g_autoptr (GError) error = NULL;
  int status;

  /* The user hears of a wrong name or a missing daemon at once, and not with the first line. */
  if (cli->http_url == NULL)
    {
      bus = hw_cli_dbus_call (cli, NULL, HW_DBUS_MANAGER_INTERFACE, "GetBus",
                              g_variant_new ("(s)", options->words[0]), "(o)", &error);
      if (bus == NULL)
        return hw_cli_fail (error);
    }
  if (!options->wait)
    return read_lines (cli, options, NULL, publisher);
  status = read_lines (cli, options, ids, publisher);
  /* The repeat of a signal must not end the command. */
  if (stop_signal == 0)
    {
      signal (SIGINT, SIG_DFL);
      signal (SIGTERM, SIG_DFL);
    }
  return hw_cli_pub_await_jobs (cli, options, (guint64 *) (gpointer) ids->data, ids->len, status,
                                stop_signal != 0);
}

int
hw_cli_pub_get_stop_signal (void)
{
  return stop_signal;
}
