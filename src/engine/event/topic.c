/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/topic.h"

#include "base/error.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/names.h"
#include "base/text.h"

#include <string.h>

#define RESERVED_PREFIX "headway."

/* A word consists of ASCII letters, digits and a few marks. */
typedef struct
{
  const char *what;
  const char *marks;
  gsize maximum;
  HwError code;
} WordGrammar;

static const WordGrammar name_grammar = { "bus name", HW_NAME_MARKS, HW_NAME_MAX,
                                          HW_ERROR_INVALID_NAME };
static const WordGrammar type_grammar = { "type", "._:/-", HW_TYPE_MAX, HW_ERROR_INVALID_TYPE };
static const WordGrammar principal_grammar = { "principal", "._:@/-", HW_PRINCIPAL_MAX,
                                               HW_ERROR_INVALID_PRINCIPAL };
static const WordGrammar client_grammar = { "client", "._:-", HW_CLIENT_MAX,
                                            HW_ERROR_INVALID_OPTION };

/* Types of events that headwayd makes itself. */
static const char *const reserved_types[] = {
  "state_resync_required",
  "replay_complete",
  "slow_client_warning",
  "client_evicted",
  "stream_error",
  "session_snapshot",
  "gap",
  "session_closed",
  "position",
  "closed",
  /* An EventSource raises these itself, and a page could not tell them apart. */
  "open",
  "error",
};

/* Beginnings of the names that headwayd gives to its callers. */
static const char *const given_prefixes[] = { HW_RESERVED_PRINCIPAL_PREFIXES };

static gboolean
is_control (gunichar character)
{
  return character < 0x20 || (character >= 0x7f && character <= 0x9f);
}

static gboolean
refuse (GError **error,
        HwError code,
        const char *what,
        const char *text,
        gsize length,
        const char *reason)
{
  g_autofree char *value = hw_text_quote (text, (gssize) length);

  g_set_error (error, HW_ERROR, (int) code, "%s %s %s", what, value, reason);

  return FALSE;
}

static gboolean
size_check (
  const char *what, HwError code, gsize maximum, const char *text, gsize length, GError **error)
{
  g_autofree char *reason = NULL;

  if (length >= 1 && length <= maximum)
    return TRUE;

  if (length == 0)
    {
      g_set_error (error, HW_ERROR, (int) code,
                   "%s \"\" is empty; expected 1 to %" G_GSIZE_FORMAT " bytes", what, maximum);
      return FALSE;
    }

  reason = g_strdup_printf ("is %" G_GSIZE_FORMAT " bytes long; the limit is %" G_GSIZE_FORMAT,
                            length, maximum);

  return refuse (error, code, what, text, length, reason);
}

static gboolean
word_check (const WordGrammar *grammar, const char *text, gsize length, GError **error)
{
  g_autofree char *reason = NULL;
  gsize good = 0;

  g_return_val_if_fail (text != NULL || length == 0, FALSE);

  if (!size_check (grammar->what, grammar->code, grammar->maximum, text, length, error))
    return FALSE;

  while (good < length && (g_ascii_isalnum (text[good]) ||
                           (text[good] != '\0' && strchr (grammar->marks, text[good]) != NULL)))
    good++;

  if (good == length)
    return TRUE;

  reason = g_strdup_printf ("has an invalid character at byte %" G_GSIZE_FORMAT
                            "; expected only [A-Za-z0-9%s]",
                            good, grammar->marks);

  return refuse (error, grammar->code, grammar->what, text, length, reason);
}

gboolean
hw_bus_name_check (const char *text, gsize length, GError **error)
{
  if (!word_check (&name_grammar, text, length, error))
    return FALSE;

  /* HTTP clients remove `.` and `..` from a path, so they could not reach such a bus. */
  if (text[0] == '.' && (length == 1 || (length == 2 && text[1] == '.')))
    return refuse (error, name_grammar.code, name_grammar.what, text, length,
                   "is not allowed, because it has a special meaning in URLs");

  return TRUE;
}

gboolean
hw_bus_scope_check (const char *text, GError **error)
{
  return g_str_equal (text, "*") ||
         hw_bus_name_check (text, strlen (text) - (hw_bus_is_prefix (text) ? 1 : 0), error);
}

gboolean
hw_type_check (const char *text, gsize length, GError **error)
{
  return word_check (&type_grammar, text, length, error);
}

gboolean
hw_principal_check (const char *text, gsize length, GError **error)
{
  return word_check (&principal_grammar, text, length, error);
}

gboolean
hw_principal_check_named (const char *text, GError **error)
{
  for (guint i = 0; i < G_N_ELEMENTS (given_prefixes); i++)
    {
      g_autofree char *reason = NULL;

      if (!g_str_has_prefix (text, given_prefixes[i]))
        continue;
      reason = g_strdup_printf ("starts with \"%s\", which is reserved for names that headwayd "
                                "assigns; omit the principal or choose another name",
                                given_prefixes[i]);
      return refuse (error, principal_grammar.code, principal_grammar.what, text, strlen (text),
                     reason);
    }
  return TRUE;
}

gboolean
hw_client_check (const char *text, gsize length, GError **error)
{
  return word_check (&client_grammar, text, length, error);
}

static gboolean
has_reserved_prefix (const char *text, gsize length)
{
  const gsize prefix = strlen (RESERVED_PREFIX);

  return length >= prefix && memcmp (text, RESERVED_PREFIX, prefix) == 0;
}

gboolean
hw_type_is_reserved (const char *type, gsize length)
{
  g_return_val_if_fail (type != NULL || length == 0, FALSE);

  if (has_reserved_prefix (type, length))
    return TRUE;

  if (length == 0)
    return FALSE;

/* Every publish asks. Unrolled, the loop compares with constants. */
#pragma GCC unroll 32
  for (gsize i = 0; i < G_N_ELEMENTS (reserved_types); i++)
    {
      if (*reserved_types[i] == *type && strlen (reserved_types[i]) == length &&
          memcmp (reserved_types[i], type, length) == 0)
        return TRUE;
    }

  return FALSE;
}

/* Returns the fault of the characters, or NULL. */
static const char *
find_bad_character (const char *text, gsize length)
{
  const char *end = text + length;
  const char *special = text;

  /* Nearly every topic is plain ASCII, so only others pay for decoding. */
  while ((special = hw_json_find_special (special, end)) < end &&
         (*special == '"' || *special == '\\'))
    special++;
  if (special == end && memchr (text, 0x7f, length) == NULL)
    return NULL;

  for (const char *at = text; at < end; at++)
    {
      if ((guchar) *at < 0x20 || *at == 0x7f)
        return "has a control character";
    }

  if (!g_utf8_validate_len (text, length, NULL))
    return "is not valid UTF-8";

  for (const char *at = text; at < text + length; at = g_utf8_next_char (at))
    {
      if (is_control (g_utf8_get_char (at)))
        return "has a control character";
    }

  return NULL;
}

/* Returns the fault of the segments, or NULL. */
static const char *
find_bad_segment (const char *text, gsize length)
{
  const char *end = text + length;
  guint segments = 0;

  for (const char *at = text;;)
    {
      const char *dot = memchr (at, '.', (gsize) (end - at));
      const char *stop = dot != NULL ? dot : end;

      if (stop == at)
        return "has an empty segment";
      if (++segments > HW_TOPIC_SEGMENTS_MAX)
        return "has more than " G_STRINGIFY (HW_TOPIC_SEGMENTS_MAX) " segments";
      if (dot == NULL)
        return NULL;

      at = dot + 1;
    }
}

/* Returns: bytes before the first wildcard of another broker, such as `#` or `**`, which would
 * match nothing here; @length without one. */
static gsize
find_foreign_wildcard (const char *text, gsize length)
{
  const char *end = text + length;

  for (const char *at = text;;)
    {
      const char *dot = memchr (at, '.', (gsize) (end - at));
      gsize size = (gsize) ((dot != NULL ? dot : end) - at);
      const char *star = memchr (at, '*', size);

      if (size == 1 ? *at == '#' || *at == '>' : star != NULL)
        return (gsize) ((star != NULL ? star : at) - text);
      if (dot == NULL)
        return length;
      at = dot + 1;
    }
}

/* Whether the segment at @offset has a slash before that byte. */
static gboolean
is_after_slash (const char *text, gsize offset)
{
  while (offset > 0 && text[offset - 1] != '.')
    if (text[--offset] == '/')
      return TRUE;
  return FALSE;
}

static gboolean
wildcard_check (const char *text, gsize length, GError **error)
{
  gsize good = find_foreign_wildcard (text, length);
  g_autofree char *meant = NULL;
  g_autofree char *shown = NULL;
  g_autofree char *reason = NULL;

  if (good == length)
    return TRUE;
  if (good == 0)
    return refuse (error, HW_ERROR_INVALID_PATTERN, "pattern", text, length,
                   "matches nothing; omit the pattern to match every topic");
  if (is_after_slash (text, good))
    return refuse (error, HW_ERROR_INVALID_PATTERN, "pattern", text, length,
                   "matches nothing, because dots divide a topic, not slashes; "
                   "publish to a topic such as a.b, and match it with a.*");

  meant = g_strdup_printf ("%.*s.*", (int) (text[good - 1] == '.' ? good - 1 : good), text);
  shown = hw_text_quote (meant, -1);
  reason = g_strdup_printf ("matches nothing; use %s to match all subtopics", shown);
  return refuse (error, HW_ERROR_INVALID_PATTERN, "pattern", text, length, reason);
}

static gboolean
path_check (const char *what,
            HwError code,
            gboolean is_pattern,
            const char *text,
            gsize length,
            GError **error)
{
  const char *reason;

  g_return_val_if_fail (text != NULL || length == 0, FALSE);

  if (!size_check (what, code, HW_TOPIC_MAX, text, length, error))
    return FALSE;

  reason = find_bad_character (text, length);
  if (reason == NULL)
    reason = find_bad_segment (text, length);
  if (reason == NULL && !is_pattern && memchr (text, '*', length) != NULL)
    reason = "contains \"*\", which is only allowed in patterns";
  if (reason == NULL && !is_pattern && has_reserved_prefix (text, length))
    reason = "starts with \"" RESERVED_PREFIX "\", which is reserved";
  if (reason != NULL)
    return refuse (error, code, what, text, length, reason);

  return !is_pattern || wildcard_check (text, length, error);
}

gboolean
hw_topic_check (const char *text, gsize length, GError **error)
{
  return path_check ("topic", HW_ERROR_INVALID_TOPIC, FALSE, text, length, error);
}

gboolean
hw_pattern_check (const char *text, gsize length, GError **error)
{
  return path_check ("pattern", HW_ERROR_INVALID_PATTERN, TRUE, text, length, error);
}

static gboolean
is_within_depth (const char *topic)
{
  guint dots = 0;

  for (; *topic != '\0'; topic++)
    dots += *topic == '.';

  return dots < HW_TOPIC_SEGMENTS_MAX;
}

gboolean
hw_topic_matches (const char *pattern, const char *topic)
{
  g_return_val_if_fail (pattern != NULL && topic != NULL, FALSE);

  /* The depth comes last, because most pairs differ long before. */
  return hw_pattern_matches (pattern, topic) && is_within_depth (topic);
}

static gboolean
is_star (const char *segment)
{
  return segment[0] == '*' && (segment[1] == '\0' || segment[1] == '.');
}

gboolean
hw_pattern_covers (const char *outer, const char *inner)
{
  const char *o = outer;
  const char *i = inner;

  for (;;)
    {
      gboolean is_any = is_star (o);

      /* A last `*` behind a dot stands for several segments. */
      if (is_any && o[1] == '\0' && o > outer)
        return TRUE;
      if (is_star (i) && (!is_any || (i[1] == '\0' && i > inner)))
        return FALSE;

      if (is_any)
        {
          o++;
          i += strcspn (i, ".");
        }
      else
        {
          while (*o != '\0' && *o != '.' && *o == *i)
            {
              o++;
              i++;
            }
        }
      if (*o != *i)
        return FALSE;
      if (*o == '\0')
        return TRUE;
      o++;
      i++;
    }
}
