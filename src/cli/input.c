/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/input.h"

#include "base/error.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/line-buffer.h"
#include "base/names.h"
#include "cli/cli.h"
#include "cli/printer.h"

#include <glib/gi18n.h>

/* --- Carriage returns ----------------------------------------------------------------------- */

gsize
hw_cli_input_split_at_cr (HwCliLinePlace *place, char *piece, gsize length)
{
  gsize n_kept = 0;

  for (gsize i = 0; i < length; i++)
    if (piece[i] == '\n')
      {
        if (*place != HW_CLI_AFTER_CR)
          piece[n_kept++] = '\n';
        *place = HW_CLI_AT_LINE_START;
      }
    else if (piece[i] != '\r')
      {
        piece[n_kept++] = piece[i];
        *place = HW_CLI_IN_LINE;
      }
    else if (*place == HW_CLI_IN_LINE)
      {
        piece[n_kept++] = '\n';
        *place = HW_CLI_AFTER_CR;
      }
  return n_kept;
}

/* Whether a CR that is followed by @next is bare. A NUL does not count, because it follows the CR
 * in UTF-16, which gets an error of its own. */
static gboolean
leaves_cr_bare (char next)
{
  return next != '\n' && next != '\0';
}

gboolean
hw_cli_input_has_bare_cr (HwCliLinePlace *place, const char *piece, gsize length)
{
  const char *last = piece + length - 1;
  gboolean is_found = *place == HW_CLI_AFTER_CR && leaves_cr_bare (*piece);

  *place = *last == '\r' ? HW_CLI_AFTER_CR : HW_CLI_IN_LINE;
  while (!is_found && (piece = memchr (piece, '\r', (gsize) (last - piece))) != NULL)
    is_found = leaves_cr_bare (*++piece);
  return is_found;
}

/* --- Errors --------------------------------------------------------------------------------- */

static gboolean
validate (HwSlice text, gboolean is_envelope, GError **error)
{
  return hw_json_validate (text.text, text.length, HW_JSON_DEPTH_MAX + (is_envelope ? 1 : 0), NULL,
                           error);
}

static gsize
get_position (const GError *error)
{
  return (gsize) hw_error_get_details (error)->position;
}

/* Columns count characters, as editors do. */
static char *
describe_position (HwSlice text, guint64 line, gsize position)
{
  guint64 column = 1;

  for (gsize i = 0; i < position; i++)
    {
      if (text.text[i] == '\n')
        {
          line++;
          column = 1;
        }
      else if (((guchar) text.text[i] & 0xc0) != 0x80)
        column++;
    }
  return g_strdup_printf ("line %s, column %s", HW_CLI_NUMBER (line), HW_CLI_NUMBER (column));
}

gboolean
hw_cli_input_check_json (HwSlice text, guint64 line, gboolean is_envelope, GError **error)
{
  g_autoptr (GError) cause = NULL;
  g_autoptr (GString) message = NULL;
  g_autofree char *offset = NULL;
  g_autofree char *place = NULL;

  if (validate (text, is_envelope, &cause))
    return TRUE;
  message = g_string_new (cause->message);
  offset = g_strconcat ("byte ", HW_CLI_NUMBER (get_position (cause)), NULL);
  place = describe_position (text, line, get_position (cause));
  g_string_replace (message, offset, place, 1);
  if (is_envelope)
    {
      g_autofree char *limit = g_strdup_printf ("%d levels", HW_JSON_DEPTH_MAX + 1);

      /* The documented limit is that of the data, without the envelope around it. */
      g_string_replace (message, limit, G_STRINGIFY (HW_JSON_DEPTH_MAX) " levels", 1);
    }
  /* Remove the validator's hint about UTF-8. The hint below replaces it, because it is translated,
   * and also covers input that is not JSON at all. */
  g_string_replace (message, HW_JSON_UTF8_HINT, "", 1);
  if (!g_utf8_validate_len (text.text, text.length, NULL))
    g_string_append_printf (
      message, "; %s",
      _ ("the input is not UTF-8 text, so convert it with iconv, or encode it with base64"));
  g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_DATA, "InvalidData: %s", message->str);
  return FALSE;
}

/* --- Values of several lines ---------------------------------------------------------------- */

/* Returns the length of the string or the single other byte at @at. */
static gsize
measure_token (const char *at, const char *end)
{
  const char *next = at + 1;

  if (*at != '"')
    return 1;
  while (next < end && *next != '"')
    next += *next == '\\' && next + 1 < end ? 2 : 1;
  return (gsize) (next - at) + (next < end ? 1 : 0);
}

/* Returns how many more brackets @line opens than it closes. A string cannot span lines. */
static gint64
count_brackets (HwSlice line)
{
  const char *end = line.text + line.length;
  gint64 depth = 0;

  for (const char *at = line.text; at < end; at += measure_token (at, end))
    depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
  return depth;
}

static void
remove_white_space (GString *json)
{
  const char *end = json->str + json->len;
  gsize length = 0;

  for (const char *at = json->str; at < end;)
    {
      gsize size = measure_token (at, end);

      if (!g_ascii_isspace (*at))
        {
          memmove (json->str + length, at, size);
          length += size;
        }
      at += size;
    }
  g_string_truncate (json, length);
}

static HwSlice
get_text (HwCliJsonJoiner *self)
{
  return (HwSlice){ self->text->str, self->text->len };
}

/* Whether the text so far is the start of a valid value. It is validated only when the number of
 * lines has doubled, which finds errors early and still takes linear time. */
static gboolean
may_continue (HwCliJsonJoiner *self)
{
  g_autoptr (GError) error = NULL;

  if (self->depth <= 0)
    return FALSE;
  return (self->n_lines & (self->n_lines - 1)) != 0 ||
         (!validate (get_text (self), self->is_envelope, &error) &&
          get_position (error) == self->text->len);
}

gboolean
hw_cli_json_joiner_add (HwCliJsonJoiner *self, HwSlice line, guint64 number, GError **error)
{
  if (self->n_lines == 0)
    {
      g_string_truncate (self->text, 0);
      self->first_line = number;
      self->depth = 0;
    }
  else
    g_string_append_c (self->text, '\n');
  g_string_append_len (self->text, line.text, (gssize) line.length);
  if (self->n_lines == 0 && validate (line, self->is_envelope, NULL))
    return TRUE;
  self->n_lines++;
  self->depth += count_brackets (line);
  if (self->text->len > HW_LINE_MAX)
    {
      g_set_error (error, HW_CLI_ERROR, HW_CLI_ERROR_FAILED,
                   _ ("TooLarge: the JSON value is longer than %d bytes"), HW_LINE_MAX);
      return FALSE;
    }
  if (may_continue (self))
    return TRUE;
  if (!hw_cli_json_joiner_finish (self, error))
    return FALSE;
  remove_white_space (self->text);
  self->n_lines = 0;
  return TRUE;
}

gboolean
hw_cli_json_joiner_finish (HwCliJsonJoiner *self, GError **error)
{
  return self->n_lines == 0 ||
         hw_cli_input_check_json (get_text (self), self->first_line, self->is_envelope, error);
}

/* --- Copied events -------------------------------------------------------------------------- */

static gboolean
is_reserved (const char *principal)
{
  static const char *const prefixes[] = { HW_RESERVED_PRINCIPAL_PREFIXES };

  for (gsize i = 0; principal != NULL && i < G_N_ELEMENTS (prefixes); i++)
    if (g_str_has_prefix (principal, prefixes[i]))
      return TRUE;
  return FALSE;
}

static void
set_copied_from (HeadwayEvent *event, const char *principal)
{
  const char *old = headway_event_get_meta (event);
  g_autoptr (GString) meta = g_string_new ("{");
  HwJsonIter iter;
  HwJson name, value;

  if (old == NULL || g_str_equal (old, "null"))
    old = "{}";
  /* Leave a `_meta` that is not an object as it is, so that headwayd reports the error. */
  if (hw_json_iter_parse (&iter, old) != HW_JSON_OBJECT)
    return;
  while (hw_json_iter_next (&iter, &name, &value))
    if (!hw_json_is (&name, "\"copiedFrom\""))
      g_string_append_printf (meta, "%.*s:%.*s,", (int) name.length, name.text, (int) value.length,
                              value.text);
  g_string_append (meta, "\"copiedFrom\":");
  hw_json_append_bytes (meta, principal, strlen (principal));
  headway_event_set_meta (event, g_string_append_c (meta, '}')->str);
}

/* The forms of the data of each type of notice. A form has `member`, with `value` unless that is
 * NULL. */
static const struct
{
  const char *type;
  const char *member; /* NULL: the data is an empty object */
  const char *value;
} notice_forms[] = {
  { "client_evicted", "lastDeliveredId" },
  { "closed", "reason", "\"access\"" },
  { "closed", "reason", "\"bus\"" },
  { "closed", "reason", "\"dead\"" },
  { "closed", "reason", "\"end\"" },
  { "closed", "reason", "\"expired\"" },
  { "closed", "reason", "\"limit\"" },
  { "closed", "reason", "\"stop\"" },
  { "gap", "firstId" },
  { "gap", "reason", "\"unknown_position\"" },
  { "position", NULL },
  { "position", "truncated" },
  { "position", "valuesComplete" },
  { "replay_complete", "replayedCount" },
  { "session_closed", "reason", "\"closed\"" },
  { "slow_client_warning", "maxQueued" },
  { "state_resync_required", "earliestAvailableId" },
  { "stream_error", "error" },
};

static gboolean
has_form (HwJson data, const char *member, const char *expected)
{
  HwJson value;

  if (member == NULL)
    return hw_json_is (&data, "{}");
  return hw_json_get_member (&data, member, &value) &&
         (expected == NULL || hw_json_is (&value, expected));
}

/* Whether @envelope has the timestamp of headwayd but no id, as a notice does. The exception is
 * `session_closed`, the final event of a bus, which has both. */
static gboolean
has_notice_stamp (HwJson envelope, const char *type)
{
  HwJson meta, value;

  if (hw_json_get_member (&envelope, "id", &value) && !g_str_equal (type, "session_closed"))
    return FALSE;
  return hw_json_get_member (&envelope, "_meta", &meta) &&
         hw_json_get_member (&meta, "serverTimestamp", &value);
}

/* Whether @envelope is a notice. The type alone proves nothing, because users call their own events
 * "position" or "closed" too. A filter in the pipe may have removed `_meta`, so an envelope without
 * a topic also counts as a notice if its data has the form of one. */
static gboolean
is_notice (HwJson envelope, const char *type)
{
  HwJson data, topic;

  for (gsize i = 0; i < G_N_ELEMENTS (notice_forms); i++)
    {
      if (!g_str_equal (type, notice_forms[i].type))
        continue;
      if (has_notice_stamp (envelope, type))
        return TRUE;
      if (hw_json_get_member (&envelope, "topic", &topic) && !hw_json_is (&topic, "null"))
        return FALSE;
      if (hw_json_get_member (&envelope, "data", &data) &&
          has_form (data, notice_forms[i].member, notice_forms[i].value))
        return TRUE;
    }
  return FALSE;
}

gboolean
hw_cli_input_skip_notice (const char *json)
{
  g_autofree char *type = NULL;
  g_autofree char *data = NULL;
  g_autofree char *text = NULL;
  HwJson value;

  /* Every envelope from headwayd has a version, and most other lines have none. */
  if (strstr (json, "\"v\"") == NULL || hw_json_text_get_uint64 (json, "v") == 0)
    return FALSE;
  type = hw_json_text_dup_string (json, "type");
  if (type == NULL || !is_notice (hw_json_parse (json), type))
    return FALSE;
  if (g_str_equal (type, "gap") && hw_json_text_get_member (json, "data", &value))
    {
      data = g_strndup (value.text, value.length);
      text = hw_cli_printer_describe_gap (data);
      hw_cli_say (_ ("the input has a gap: %s"), text);
    }
  return TRUE;
}

HeadwayEvent *
hw_cli_input_parse_event (const char *json, HeadwayEvent *defaults, GError **error)
{
  HeadwayEvent *event = headway_event_new_from_json (json, defaults, error);

  if (event != NULL && is_reserved (headway_event_get_principal (event)))
    {
      set_copied_from (event, headway_event_get_principal (event));
      headway_event_set_principal (event, headway_event_get_principal (defaults));
    }
  return event;
}

gboolean
hw_cli_input_copy_lifetime (HeadwayEvent *event)
{
  const char *meta = headway_event_get_meta (event);
  HwJson member;
  guint64 ttl_ms;

  /* An event with the data null removes a retained value, so it needs no lifetime. */
  if (!headway_event_get_retain (event) || headway_event_get_ttl_ms (event) != 0 ||
      headway_event_get_transient (event) || meta == NULL ||
      g_strcmp0 (headway_event_get_data (event), "null") == 0 ||
      !hw_json_text_get_member (meta, "serverTimestamp", &member))
    return FALSE;
  ttl_ms = hw_json_text_get_uint64 (meta, "ttlMs");
  headway_event_set_ttl_ms (event, ttl_ms <= HW_SCHEDULE_MS_MAX ? ttl_ms : 0);
  headway_event_set_transient (event, hw_json_text_get_member (meta, "transient", &member));
  return headway_event_get_ttl_ms (event) > 0 || headway_event_get_transient (event);
}
