/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/json.h"

#include "base/error.h"
#include "base/text.h"

#include <math.h>
#include <stdckdint.h>
#include <string.h>
#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* JSON from outside is validated once, and then read as slices of its text. So data passes through
 * byte for byte, and no JSON library sees what a peer wrote (decision 10). */

/* --- Scanning ------------------------------------------------------------------------------- */

#define ONES  G_GUINT64_CONSTANT (0x0101010101010101)
#define HIGHS (ONES * 0x80)

/* Special bytes are quotes, backslashes and control characters: a string cannot hold them as they
 * are. The high bit marks each of them in the result. Bytes above the first mark may be marked
 * wrongly, because subtractions borrow from them. */
static inline guint64
mark_special (guint64 word)
{
  guint64 quotes = word ^ (ONES * '"');
  guint64 backslashes = word ^ (ONES * '\\');

  guint64 marks = (word - ONES * 0x20) | (quotes - ONES) | (backslashes - ONES);

  return marks & ~word & HIGHS;
}

#ifdef __SSE2__
/* Does the same for 16 bytes, with a bit for each. @also: see find_special(). */
static inline guint
mark_special_16 (const char *at, guint64 also)
{
  __m128i bytes = _mm_loadu_si128 ((const __m128i *) (const void *) at);
  __m128i controls = _mm_cmpeq_epi8 (_mm_min_epu8 (bytes, _mm_set1_epi8 (0x1f)), bytes);
  __m128i quotes = _mm_cmpeq_epi8 (bytes, _mm_set1_epi8 ('"'));
  __m128i backslashes = _mm_cmpeq_epi8 (bytes, _mm_set1_epi8 ('\\'));
  guint marks =
    (guint) _mm_movemask_epi8 (_mm_or_si128 (controls, _mm_or_si128 (quotes, backslashes)));

  return also != 0 ? marks | (guint) _mm_movemask_epi8 (bytes) : marks;
}
#endif

/* Returns the first special byte, or @end. @also: HIGHS finds bytes outside ASCII too, 0 does not.
 */
static inline const char *
find_special (const char *at, const char *end, guint64 also)
{
  guint64 word;

#ifdef __SSE2__
  for (; end - at >= 16; at += 16)
    {
      guint marks = mark_special_16 (at, also);

      if (marks != 0)
        return at + __builtin_ctz (marks);
    }
#endif
  while (end - at >= (gssize) sizeof word)
    {
      guint64 marks;

      memcpy (&word, at, sizeof word);
      word = GUINT64_FROM_LE (word);
      marks = mark_special (word) | (word & also);
      if (marks != 0)
        return at + (__builtin_ctzll (marks) >> 3);
      at += sizeof word;
    }

  for (; at < end; at++)
    {
      guchar byte = (guchar) *at;

      if (byte < 0x20 || byte == '"' || byte == '\\' || (byte & also) != 0)
        return at;
    }

  return end;
}

const char *
hw_json_find_special (const char *at, const char *end)
{
  return find_special (at, end, HIGHS);
}

static inline gboolean
is_space (char byte)
{
  return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

static inline const char *
skip_space (const char *at, const char *end)
{
  while (at < end && is_space (*at))
    at++;

  return at;
}

/* @first: the first byte of a valid value. */
static inline HwJsonType
type_of (char first)
{
  switch (first)
    {
    case '{':
      return HW_JSON_OBJECT;
    case '[':
      return HW_JSON_ARRAY;
    case '"':
      return HW_JSON_STRING;
    case 't':
    case 'f':
      return HW_JSON_BOOLEAN;
    case 'n':
      return HW_JSON_NULL;
    default:
      return HW_JSON_NUMBER;
    }
}

/* --- Validation ----------------------------------------------------------------------------- */

/* The validator is a loop with one bit for each open container, so deep nesting costs no stack. The
 * byte that it reports is the first one that no valid JSON could have there. For a text that only
 * stops too early, that is its length. */

#define DEPTH_CEILING 1024
#define BITS          64

typedef struct
{
  const char *start;
  const char *at; /* the offending byte, once something is refused */
  const char *end;
  const char *expected; /* would have been right at `at` */
  guint depth;
  guint max_depth;
  gboolean too_deep;                     /* the only fault: the text may be valid JSON */
  guint64 objects[DEPTH_CEILING / BITS]; /* bit per open container: it is an object */
} Validator;

static const char valid_utf8[] = "valid UTF-8";

static gboolean
refuse (Validator *self, const char *expected)
{
  self->expected = expected;

  return FALSE;
}

/* Returns NUL at the end. A NUL in the text may look the same, because it is refused as well. */
static inline char
peek (Validator *self)
{
  return self->at < self->end ? *self->at : '\0';
}

static gboolean
skip_multibyte (Validator *self)
{
  guchar lead = (guchar) *self->at;
  guchar low = 0x80;
  guchar high = 0xbf;
  guint more;

  /* The bounds of the second byte exclude overlong forms, surrogates and code points beyond
   * U+10FFFF (RFC 3629, section 4). */
  if (lead >= 0xc2 && lead <= 0xdf)
    {
      more = 1;
    }
  else if (lead >= 0xe0 && lead <= 0xef)
    {
      more = 2;
      low = lead == 0xe0 ? 0xa0 : 0x80;
      high = lead == 0xed ? 0x9f : 0xbf;
    }
  else if (lead >= 0xf0 && lead <= 0xf4)
    {
      more = 3;
      low = lead == 0xf0 ? 0x90 : 0x80;
      high = lead == 0xf4 ? 0x8f : 0xbf;
    }
  else
    {
      return refuse (self, valid_utf8);
    }

  for (self->at++; more > 0; more--, self->at++)
    {
      if (self->at == self->end || (guchar) *self->at < low || (guchar) *self->at > high)
        return refuse (self, valid_utf8);
      low = 0x80;
      high = 0xbf;
    }

  return TRUE;
}

static gboolean
skip_escape (Validator *self)
{
  self->at++;
  switch (peek (self))
    {
    case '"':
    case '\\':
    case '/':
    case 'b':
    case 'f':
    case 'n':
    case 'r':
    case 't':
      self->at++;
      return TRUE;
    case 'u':
      self->at++;
      break;
    default:
      return refuse (self, "an escape");
    }

  for (guint digits = 4; digits > 0; digits--, self->at++)
    {
      if (!g_ascii_isxdigit (peek (self)))
        return refuse (self, "a hexadecimal digit");
    }

  return TRUE;
}

static gboolean
skip_string (Validator *self)
{
  for (self->at++;;)
    {
      guchar byte;

      self->at = find_special (self->at, self->end, HIGHS);
      if (self->at == self->end)
        return refuse (self, "the end of a string");

      byte = (guchar) *self->at;
      if (byte == '"')
        {
          self->at++;
          return TRUE;
        }
      if (byte < 0x20)
        return refuse (self, "an escape instead of a control character");
      if (byte == '\\' && !skip_escape (self))
        return FALSE;

      /* Scripts other than Latin come in runs, where find_special() would stop at each byte. */
      while (self->at < self->end && (guchar) *self->at >= 0x80)
        {
          if (!skip_multibyte (self))
            return FALSE;
        }
    }
}

static gboolean
skip_digits (Validator *self)
{
  if (!g_ascii_isdigit (peek (self)))
    return refuse (self, "a digit");

  while (self->at < self->end && g_ascii_isdigit (*self->at))
    self->at++;

  return TRUE;
}

static gboolean
skip_number (Validator *self)
{
  if (*self->at == '-')
    self->at++;

  if (peek (self) == '0')
    self->at++;
  else if (!skip_digits (self))
    return FALSE;

  if (peek (self) == '.')
    {
      self->at++;
      if (!skip_digits (self))
        return FALSE;
    }

  if (peek (self) != 'e' && peek (self) != 'E')
    return TRUE;

  self->at++;
  if (peek (self) == '+' || peek (self) == '-')
    self->at++;

  return skip_digits (self);
}

static gboolean
skip_literal (Validator *self, const char *literal)
{
  for (const char *expected = literal; *expected != '\0'; expected++, self->at++)
    {
      if (peek (self) != *expected)
        return refuse (self, literal);
    }

  return TRUE;
}

static gboolean
skip_scalar (Validator *self)
{
  switch (peek (self))
    {
    case '"':
      return skip_string (self);
    case 't':
      return skip_literal (self, "true");
    case 'f':
      return skip_literal (self, "false");
    case 'n':
      return skip_literal (self, "null");
    case '-':
    case '0' ... '9':
      return skip_number (self);
    default:
      return refuse (self, "a value");
    }
}

static inline gboolean
is_in_object (Validator *self)
{
  guint top = self->depth - 1;

  return (self->objects[top / BITS] >> (top % BITS)) & 1;
}

static gboolean
open_container (Validator *self)
{
  guint64 bit = G_GUINT64_CONSTANT (1) << (self->depth % BITS);
  guint64 *word = &self->objects[self->depth / BITS];

  self->too_deep = self->depth == self->max_depth;
  if (self->too_deep)
    return FALSE;

  *word = *self->at == '{' ? *word | bit : *word & ~bit;
  self->depth++;
  self->at = skip_space (self->at + 1, self->end);

  return TRUE;
}

/* Skips the name of a member and its colon, up to the value. */
static gboolean
skip_name (Validator *self, const char *expected)
{
  if (peek (self) != '"')
    return refuse (self, expected);
  if (!skip_string (self))
    return FALSE;

  self->at = skip_space (self->at, self->end);
  if (peek (self) != ':')
    return refuse (self, "':'");

  self->at = skip_space (self->at + 1, self->end);

  return TRUE;
}

/* Skips the brackets and the comma behind a value. Stops at the next value, or with depth 0 behind
 * the outermost one. */
static gboolean
skip_separators (Validator *self)
{
  while (self->depth > 0)
    {
      gboolean in_object = is_in_object (self);

      self->at = skip_space (self->at, self->end);
      if (peek (self) == ',')
        {
          self->at = skip_space (self->at + 1, self->end);
          return !in_object || skip_name (self, "a name in double quotes");
        }
      if (peek (self) != (in_object ? '}' : ']'))
        return refuse (self, in_object ? "',' or '}'" : "',' or ']'");

      self->at++;
      self->depth--;
    }

  return TRUE;
}

/* Goes from the start of one value to the start of the next one. The value that follows the bracket
 * of a container is its first element. */
static gboolean
skip_value (Validator *self)
{
  char first = peek (self);

  if (first != '{' && first != '[')
    return skip_scalar (self) && skip_separators (self);

  if (!open_container (self))
    return FALSE;

  if (peek (self) == (first == '{' ? '}' : ']'))
    {
      self->depth--;
      self->at++;
      return skip_separators (self);
    }
  if (first == '{')
    return skip_name (self, "a name in double quotes or '}'");

  return TRUE;
}

static void
set_error (Validator *self, GError **error)
{
  g_autoptr (GError) local = NULL;
  g_autofree char *found = NULL;
  gsize position = (gsize) (self->at - self->start);
  const char *space = hw_text_name_no_break_space (self->at, (gsize) (self->end - self->at));

  if (self->at == self->end)
    found = g_strdup ("the end of the text");
  else if (space != NULL)
    found = g_strdup (space);
  else if (*self->at == '\r')
    found = g_strdup ("a carriage return (CR)");
  else if (self->depth == 0 && position > 0 && self->at[-1] == '\r')
    found = g_strdup ("text after a carriage return (CR), which does not end a line");
  else if (g_ascii_isgraph (*self->at) || *self->at == ' ')
    found = g_strdup_printf ("'%c'", *self->at);
  else
    found = g_strdup_printf ("the byte 0x%02x", (guchar) *self->at);

  if (self->too_deep)
    local =
      g_error_new (HW_ERROR, HW_ERROR_INVALID_DATA,
                   "expected at most %u levels of nesting at byte %" G_GSIZE_FORMAT ", found %s",
                   self->max_depth, position, found);
  else
    local = g_error_new (HW_ERROR, HW_ERROR_INVALID_DATA,
                         "expected %s at byte %" G_GSIZE_FORMAT ", found %s%s", self->expected,
                         position, found, self->expected == valid_utf8 ? HW_JSON_UTF8_HINT : "");
  hw_error_get_details (local)->position = (gint64) position;
  g_propagate_error (error, g_steal_pointer (&local));
}

gboolean
hw_json_validate (const char *text, gsize length, guint max_depth, HwJson *json, GError **error)
{
  Validator self = { .start = text != NULL ? text : "", .max_depth = max_depth };
  const char *value;
  const char *value_end;
  gboolean valid;

  g_return_val_if_fail (text != NULL || length == 0, FALSE);
  g_return_val_if_fail (max_depth >= 1 && max_depth <= DEPTH_CEILING, FALSE);

  self.end = self.start + length;
  self.at = value = skip_space (self.start, self.end);

  do
    valid = skip_value (&self);
  while (valid && self.depth > 0);

  value_end = self.at;
  if (valid)
    {
      self.at = skip_space (self.at, self.end);
      valid = self.at == self.end || refuse (&self, "the end of the text");
    }
  if (!valid)
    {
      set_error (&self, error);
      return FALSE;
    }

  if (json != NULL)
    *json = (HwJson){ value, (gsize) (value_end - value), type_of (*value) };

  return TRUE;
}

HwJson
hw_json_parse (const char *text)
{
  HwJson json = { text, strlen (text), HW_JSON_INVALID };

  hw_json_validate (text, json.length, DEPTH_CEILING, &json, NULL);
  return json;
}

/* --- Reading -------------------------------------------------------------------------------- */

/* These functions trust that the text has passed the validator, but never read beyond the slice. */

/* Longer numbers than this are read from a copy on the heap. */
#define NUMBER_ON_STACK 64

/* @at: the opening quote. Returns the byte behind the closing one. */
static const char *
find_string_end (const char *at, const char *end)
{
  at = find_special (at + 1, end, 0);
  while (at < end && *at != '"')
    at = find_special (MIN (at + 2, end), end, 0);

  return at < end ? at + 1 : end;
}

static const char *
find_value_end (const char *at, const char *end)
{
  guint depth = 0;

  if (*at == '"')
    return find_string_end (at, end);

  while (at < end)
    {
      if (*at == '"')
        {
          at = find_string_end (at, end);
          continue;
        }
      if (*at == '{' || *at == '[')
        depth++;
      else if (depth == 0 && (*at == ',' || is_space (*at)))
        return at;
      else if ((*at == '}' || *at == ']') && --depth == 0)
        return at + 1;
      at++;
    }

  return end;
}

void
hw_json_iter_init (HwJsonIter *iter, const HwJson *container)
{
  g_return_if_fail (iter != NULL && container != NULL);

  iter->is_object = container->type == HW_JSON_OBJECT;
  iter->at = container->text;
  iter->end = container->text;
  if (!iter->is_object && container->type != HW_JSON_ARRAY)
    return;

  iter->at = container->text + 1;
  iter->end = container->text + container->length - 1;
}

HwJsonType
hw_json_iter_parse (HwJsonIter *iter, const char *text)
{
  HwJson container = hw_json_parse (text);

  hw_json_iter_init (iter, &container);
  return container.type;
}

static HwJson
take_value (HwJsonIter *iter)
{
  const char *start = iter->at;

  iter->at = find_value_end (start, iter->end);

  return (HwJson){ start, (gsize) (iter->at - start), type_of (*start) };
}

gboolean
hw_json_iter_next (HwJsonIter *iter, HwJson *name, HwJson *value)
{
  g_return_val_if_fail (iter != NULL && value != NULL, FALSE);

  iter->at = skip_space (iter->at, iter->end);
  if (iter->at == iter->end)
    return FALSE;

  if (iter->is_object)
    {
      HwJson member = take_value (iter);

      if (name != NULL)
        *name = member;
      iter->at = skip_space (iter->at, iter->end) + 1;
      iter->at = skip_space (iter->at, iter->end);
    }

  *value = take_value (iter);
  iter->at = skip_space (iter->at, iter->end);
  if (iter->at < iter->end)
    iter->at++;

  return TRUE;
}

gboolean
hw_json_get_member (const HwJson *object, const char *name, HwJson *value)
{
  HwJsonIter iter = { 0 };
  HwJson key, candidate;
  gboolean is_found = FALSE;

  hw_json_iter_init (&iter, object);
  while (iter.is_object && hw_json_iter_next (&iter, &key, &candidate))
    if (hw_json_string_equals (&key, name))
      {
        *value = candidate;
        is_found = TRUE;
      }
  return is_found;
}

gboolean
hw_json_text_get_member (const char *object, const char *name, HwJson *value)
{
  HwJson json = hw_json_parse (object);

  return hw_json_get_member (&json, name, value);
}

guint64
hw_json_text_get_uint64 (const char *object, const char *name)
{
  HwJson value;
  guint64 number;

  return hw_json_text_get_member (object, name, &value) &&
             hw_json_get_uint (&value, G_MAXUINT64, &number)
           ? number
           : 0;
}

char *
hw_json_text_dup_string (const char *object, const char *name)
{
  HwJson value;

  return hw_json_text_get_member (object, name, &value) ? hw_json_dup_string (&value, NULL) : NULL;
}

static guint
read_hex4 (const char *at)
{
  guint value = 0;

  for (guint i = 0; i < 4; i++)
    value = value << 4 | (guint) g_ascii_xdigit_value (at[i]);

  return value;
}

/* Reads one `\u` escape, or two that make a pair. Half a pair becomes U+FFFD. */
static gunichar
read_unicode_escape (const char **at, const char *end)
{
  guint high = read_hex4 (*at + 2);
  guint low;

  *at += 6;
  if (high < 0xd800 || high > 0xdfff)
    return high;
  if (high > 0xdbff || end - *at < 6 || (*at)[0] != '\\' || (*at)[1] != 'u')
    return 0xfffd;

  low = read_hex4 (*at + 2);
  if (low < 0xdc00 || low > 0xdfff)
    return 0xfffd;

  *at += 6;

  return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

/* @at: (inout): the backslash; afterwards the byte behind the escape. */
static gunichar
read_escape (const char **at, const char *end)
{
  char kind = (*at)[1];

  if (kind == 'u')
    return read_unicode_escape (at, end);

  *at += 2;
  switch (kind)
    {
    case 'b':
      return '\b';
    case 'f':
      return '\f';
    case 'n':
      return '\n';
    case 'r':
      return '\r';
    case 't':
      return '\t';
    default:
      return (guchar) kind;
    }
}

gboolean
hw_json_string_equals (const HwJson *string, const char *text)
{
  const char *at;
  const char *end;

  g_return_val_if_fail (string != NULL && text != NULL, FALSE);

  if (string->type != HW_JSON_STRING)
    return FALSE;

  at = string->text + 1;
  end = string->text + string->length - 1;
  while (at < end)
    {
      const char *stop = find_special (at, end, 0);
      gsize run = (gsize) (stop - at);
      char decoded[6];

      /* The comparison stops at the end of @text, because a run holds no NUL. */
      if (strncmp (text, at, run) != 0)
        return FALSE;

      text += run;
      at = stop;
      if (at == end)
        break;

      run = (gsize) g_unichar_to_utf8 (read_escape (&at, end), decoded);
      if (decoded[0] == '\0' || strncmp (text, decoded, run) != 0)
        return FALSE;
      text += run;
    }

  return *text == '\0';
}

gboolean
hw_json_decode_string (const HwJson *string, char *to, GError **error)
{
  const char *at;
  const char *end;

  g_return_val_if_fail (string != NULL && to != NULL, FALSE);

  if (string->type != HW_JSON_STRING)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA, "expected a string");
      return FALSE;
    }

  at = string->text + 1;
  end = string->text + string->length - 1;
  for (;;)
    {
      const char *stop = find_special (at, end, 0);
      gunichar character;

      memcpy (to, at, (gsize) (stop - at));
      to += stop - at;
      at = stop;
      if (at == end)
        break;

      character = read_escape (&at, end);
      if (character == 0)
        {
          g_set_error (error, HW_ERROR, HW_ERROR_INVALID_DATA, "expected a string without U+0000");
          return FALSE;
        }
      to += g_unichar_to_utf8 (character, to);
    }
  *to = '\0';

  return TRUE;
}

char *
hw_json_dup_string (const HwJson *string, GError **error)
{
  g_autofree char *decoded = NULL;

  g_return_val_if_fail (string != NULL, NULL);

  decoded = g_malloc (string->length + 1);
  if (!hw_json_decode_string (string, decoded, error))
    return NULL;

  return g_steal_pointer (&decoded);
}

void
hw_json_append_decoded (GString *out, const HwJson *string)
{
  const char *at = string->text + 1;
  const char *end = string->text + string->length - 1;

  g_return_if_fail (string->type == HW_JSON_STRING);

  while (at < end)
    {
      const char *stop = find_special (at, end, 0);

      g_string_append_len (out, at, stop - at);
      at = stop;
      if (at < end)
        g_string_append_unichar (out, read_escape (&at, end));
    }
}

static inline gboolean
append_digit (guint64 *sum, char digit)
{
  return !ckd_mul (sum, *sum, 10) && !ckd_add (sum, *sum, digit - '0');
}

/* Applies the fraction and the exponent from @at on to @sum. FALSE unless the result is whole. A
 * double would round large ids, and take 1.00000000000000001 for 1. */
static gboolean
scale_exactly (const char *at, const char *end, guint64 *sum)
{
  g_autofree char *rest = g_strndup (at, (gsize) (end - at));
  const char *mark = rest + strcspn (rest, "eE");
  gint64 exponent = *mark != '\0' ? g_ascii_strtoll (mark + 1, NULL, 10) : 0;

  for (const char *digit = rest + 1; digit < mark; digit++)
    {
      if (exponent > 0 ? !append_digit (sum, *digit) : *digit != '0')
        return FALSE;
      exponent -= exponent > 0 ? 1 : 0;
    }
  for (; exponent > 0 && *sum > 0; exponent--)
    if (!append_digit (sum, '0'))
      return FALSE;
  for (; exponent < 0 && *sum > 0 && *sum % 10 == 0; exponent++)
    *sum /= 10;
  return exponent == 0 || *sum == 0;
}

gboolean
hw_json_get_uint (const HwJson *number, guint64 maximum, guint64 *value)
{
  const char *at = number->text, *end = at + number->length;
  guint64 sum = 0;

  if (number->type != HW_JSON_NUMBER || *at == '-')
    return FALSE;
  for (; at < end && g_ascii_isdigit (*at); at++)
    if (!append_digit (&sum, *at))
      return FALSE;
  if ((at < end && !scale_exactly (at, end, &sum)) || sum > maximum)
    return FALSE;
  *value = sum;
  return TRUE;
}

gboolean
hw_json_get_int (const HwJson *number, int maximum, int *value)
{
  gsize n_signs = number->type == HW_JSON_NUMBER && *number->text == '-' ? 1 : 0;
  const HwJson digits = { number->text + n_signs, number->length - n_signs, number->type };
  guint64 magnitude;

  if (!hw_json_get_uint (&digits, (guint64) maximum, &magnitude))
    return FALSE;
  *value = n_signs > 0 ? -(int) magnitude : (int) magnitude;
  return TRUE;
}

gboolean
hw_json_get_boolean (const HwJson *json, gboolean *value)
{
  g_return_val_if_fail (json != NULL && value != NULL, FALSE);

  if (json->type != HW_JSON_BOOLEAN)
    return FALSE;

  *value = json->text[0] == 't';

  return TRUE;
}

gboolean
hw_json_is_finite (const HwJson *json)
{
  g_autofree char *copy = NULL;
  char buffer[NUMBER_ON_STACK];

  g_return_val_if_fail (json != NULL, FALSE);

  if (json->type != HW_JSON_NUMBER)
    return FALSE;
  if (json->length >= sizeof buffer)
    {
      copy = g_strndup (json->text, json->length);
      return isfinite (g_ascii_strtod (copy, NULL));
    }

  memcpy (buffer, json->text, json->length);
  buffer[json->length] = '\0';

  return isfinite (g_ascii_strtod (buffer, NULL));
}

/* --- Writing -------------------------------------------------------------------------------- */

#define ESCAPE_MAX (sizeof "\\u0000" - 1)

void
hw_json_copy_line (char *to, const char *text, gsize length)
{
  static const char breaks[] = { '\n', '\r' };
  char *end = to + length;

  if (length == 0)
    return;

  memcpy (to, text, length);
  for (gsize i = 0; i < G_N_ELEMENTS (breaks); i++)
    {
      char *at = to;

      while ((at = memchr (at, breaks[i], (gsize) (end - at))) != NULL)
        *at++ = ' ';
    }
}

static inline gboolean
needs_escape (char byte)
{
  return (guchar) byte < 0x20 || byte == '"' || byte == '\\';
}

/* Returns: the length of the escape of @byte, which is written to @to. A body can consist of
 * nothing else, so printf() would be too slow. */
static inline gsize
write_escape (char *to, guchar byte)
{
  static const char short_escapes[0x20] = {
    ['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'
  };

  to[0] = '\\';
  to[1] = (char) (byte < 0x20 ? short_escapes[byte] : byte);
  if (to[1] != '\0')
    return 2;
  to[1] = 'u';
  to[2] = to[3] = '0';
  to[4] = (char) ('0' + (byte >> 4));
  to[5] = "0123456789abcdef"[byte & 0x0f];
  return ESCAPE_MAX;
}

/* Returns: the end of the run of escapes that starts at @text, or as much of it as fits a buffer.
 */
static const char *
append_escapes (GString *json, const char *text, const char *end)
{
  char escapes[64 * ESCAPE_MAX];
  gsize n = 0;

  while (text < end && n + ESCAPE_MAX <= sizeof escapes && needs_escape (*text))
    n += write_escape (escapes + n, (guchar) *text++);
  g_string_append_len (json, escapes, (gssize) n);
  return text;
}

gsize
hw_json_measure_string (const char *text, gsize length)
{
  char escape[ESCAPE_MAX];
  gsize size = 2;

  for (gsize i = 0; i < length; i++)
    size += needs_escape (text[i]) ? write_escape (escape, (guchar) text[i]) : 1;
  return size;
}

void
hw_json_append_string (GString *json, const char *text, gsize length)
{
  const char *end = text + length;

  g_return_if_fail (json != NULL);
  g_return_if_fail (text != NULL || length == 0);

  g_string_append_c (json, '"');
  while (text < end)
    {
      const char *stop = find_special (text, end, 0);

      g_string_append_len (json, text, stop - text);
      text = stop < end ? append_escapes (json, stop, end) : end;
    }
  g_string_append_c (json, '"');
}

guint
hw_json_append_bytes (GString *json, const char *text, gsize length)
{
  g_autoptr (GString) valid = g_string_sized_new (length);
  const char *end = text + length, *stop;
  guint repaired = 0;

  for (; !g_utf8_validate_len (text, (gsize) (end - text), &stop); text = stop + 1)
    {
      g_string_append_len (valid, text, stop - text);
      g_string_append_unichar (valid, *stop != '\0' ? 0xfffd : 0);
      repaired += *stop != '\0' ? 1 : 0;
    }
  g_string_append_len (valid, text, end - text);
  hw_json_append_string (json, valid->str, valid->len);
  return repaired;
}

gboolean
hw_json_equal (HwSlice a, HwSlice b)
{
  gboolean is_in_string = FALSE, is_escaped = FALSE;

  for (gsize i = 0, k = 0;; i++, k++)
    {
      while (!is_in_string && i < a.length && g_ascii_isspace (a.text[i]))
        i++;
      while (!is_in_string && k < b.length && g_ascii_isspace (b.text[k]))
        k++;
      if (i == a.length || k == b.length || a.text[i] != b.text[k])
        return i == a.length && k == b.length;
      is_in_string ^= a.text[i] == '"' && !is_escaped;
      is_escaped = a.text[i] == '\\' && !is_escaped;
    }
}
