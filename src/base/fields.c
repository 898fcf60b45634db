/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/fields.h"

#include "base/error.h"
#include "base/names.h"
#include "base/text.h"

#include <string.h>

/* Bytes of a wrong number that a message shows. */
#define SHOWN_MAX 64

#define MEMBER(type, values, field) G_STRUCT_MEMBER (type, values, (field)->offset)

static const char *const signatures[] = {
  [HW_FIELD_BOOLEAN] = "b", [HW_FIELD_UINT32] = "u",       [HW_FIELD_UINT64] = "t",
  [HW_FIELD_WORD] = "s",    [HW_FIELD_STRING] = "s",       [HW_FIELD_STRV] = "as",
  [HW_FIELD_IDS] = "at",    [HW_FIELD_TIME] = "x",         [HW_FIELD_DICTS] = "aa{sv}",
  [HW_FIELD_JSON] = "s",    [HW_FIELD_JSON_MAP] = "a{ss}", [HW_FIELD_INT32] = "i",
};

/* --- Members of a struct --------------------------------------------------------------------- */

const HwField *
hw_fields_find (const HwField *fields, const char *key)
{
  const HwField *found = NULL;

  for (const HwField *at = fields; at != NULL && at->key != NULL && found == NULL; at++)
    if (at->type == HW_FIELD_STRUCT)
      found = hw_fields_find (at->fields, key);
    else if (strcmp (at->key, key) == 0)
      found = at;
  return found;
}

static gboolean
is_wide (const HwField *self)
{
  return self->type == HW_FIELD_UINT64 || self->type == HW_FIELD_TIME;
}

guint64
hw_field_get_number (const HwField *self, gconstpointer values)
{
  return is_wide (self) ? MEMBER (guint64, values, self) : MEMBER (guint, values, self);
}

void
hw_field_set_number (const HwField *self, gpointer values, guint64 number)
{
  if (is_wide (self))
    MEMBER (guint64, values, self) = number;
  else
    MEMBER (guint, values, self) = (guint) number;
}

const char *
hw_field_get_string (const HwField *self, gconstpointer values)
{
  if (self->type == HW_FIELD_WORD)
    return self->words[MEMBER (guint, values, self)];
  return self->size > 0 ? &MEMBER (char, values, self) : MEMBER (const char *, values, self);
}

gboolean
hw_field_has_default (const HwField *self, gconstpointer values)
{
  const char *text;

  if (self->type == HW_FIELD_EVENT || self->type == HW_FIELD_DICTS)
    return MEMBER (gpointer, values, self) == NULL;
  if (self->type != HW_FIELD_STRING && self->type != HW_FIELD_JSON)
    return hw_field_get_number (self, values) == self->initial;
  text = hw_field_get_string (self, values);
  return text == NULL || *text == '\0';
}

void
hw_fields_init (const HwField *fields, gpointer values)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if (at->type <= HW_FIELD_WORD)
      hw_field_set_number (at, values, at->initial);
}

void
hw_fields_clear (const HwField *fields, gpointer values)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if (at->type == HW_FIELD_STRV)
      g_clear_pointer (&MEMBER (const char **, values, at), g_free);
    else if (at->type == HW_FIELD_IDS || at->type == HW_FIELD_JSON_MAP)
      g_clear_pointer (&MEMBER (GVariant *, values, at), g_variant_unref);
}

/* --- From a GVariant ------------------------------------------------------------------------- */

static guint64
get_maximum (const HwField *self)
{
  if (self->maximum > 0)
    return self->maximum;
  return self->type == HW_FIELD_UINT64 ? G_MAXUINT64 : G_MAXUINT32;
}

static const char *
get_unit (const HwField *self)
{
  if (self->type > HW_FIELD_JSON)
    return " entries";
  return self->type > HW_FIELD_WORD ? " bytes" : "";
}

gboolean
hw_field_check_range (const HwField *self, const char *name, guint64 n, GError **error)
{
  guint64 maximum = get_maximum (self);
  const char *unit = get_unit (self);

  if (n >= self->minimum && n <= maximum)
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, (gint64) MIN (maximum, G_MAXINT64),
                           "option \"%s\" %s %" G_GUINT64_FORMAT "%s; expected %" G_GUINT64_FORMAT
                           " to %" G_GUINT64_FORMAT "%s",
                           name, *unit != '\0' ? "has" : "is", n, unit, self->minimum, maximum,
                           unit);
  return FALSE;
}

/* The message shows @text as the client has written it, so a JSON string keeps its quotes. */
gboolean
hw_field_refuse_integer (const HwField *self, const char *name, const char *text, GError **error)
{
  gsize length = hw_text_cut (text, strlen (text), SHOWN_MAX);
  g_autofree char *shown = hw_text_escape (text, (gssize) length);

  hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, (gint64) self->maximum,
                           "option \"%s\" is %s%s; expected a whole number from -%u to %u", name,
                           shown, text[length] != '\0' ? "…" : "", (guint) self->maximum,
                           (guint) self->maximum);
  return FALSE;
}

static gboolean
set_integer (const HwField *self, const char *name, int number, gpointer values, GError **error)
{
  g_autofree char *text = NULL;

  if (ABS ((gint64) number) > (gint64) self->maximum)
    return hw_field_refuse_integer (self, name, text = g_strdup_printf ("%d", number), error);
  MEMBER (int, values, self) = number;
  return TRUE;
}

/* @characters is a list of single characters and of ranges such as `a-z`, divided by blanks. */
static gboolean
is_among (char character, const char *characters)
{
  for (const char *at = characters; *at != '\0'; at++)
    {
      if (*at == ' ')
        continue;
      if (at[1] == '-' && at[2] != '\0' && at[2] != ' ')
        {
          if (character >= at[0] && character <= at[2])
            return TRUE;
          at += 2;
        }
      else if (character == *at)
        return TRUE;
    }
  return FALSE;
}

/* Returns: FALSE. */
static gboolean
refuse_text (
  const char *name, const char *text, const char *expected, const char *list, GError **error)
{
  g_autofree char *quoted = hw_text_quote (text, -1);

  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "option \"%s\" is %s; expected %s %s",
               name, quoted, expected, list);
  return FALSE;
}

static gboolean
set_word (const HwField *self, const char *name, const char *text, gpointer values, GError **error)
{
  guint found = hw_name_find (self->words, text);
  g_autofree char *words = NULL;

  if (self->words[found] != NULL)
    {
      MEMBER (guint, values, self) = found;
      return TRUE;
    }
  words = g_strjoinv (", ", (char **) self->words);
  return refuse_text (name, text, "one of:", words, error);
}

static gboolean
set_string (
  const HwField *self, const char *name, const char *text, gpointer values, GError **error)
{
  if (!hw_field_check_range (self, name, strlen (text), error))
    return FALSE;
  for (const char *at = text; self->characters != NULL && *at != '\0'; at++)
    if (!is_among (*at, self->characters))
      return refuse_text (name, text, "only the characters", self->characters, error);
  if (self->size > 0)
    g_strlcpy (&MEMBER (char, values, self), text, self->size);
  else
    MEMBER (const char *, values, self) = text;
  return TRUE;
}

static gboolean
set_list (const HwField *self, const char *name, GVariant *list, gpointer values, GError **error)
{
  if (!hw_field_check_range (self, name, g_variant_n_children (list), error))
    return FALSE;
  for (gsize i = 0; self->type == HW_FIELD_JSON_MAP && i < g_variant_n_children (list); i++)
    {
      const char *text;

      g_variant_get_child (list, i, "{&s&s}", NULL, &text);
      if (!hw_field_check_range (&(HwField){ .type = HW_FIELD_JSON, .maximum = self->size }, name,
                                 strlen (text), error))
        return FALSE;
    }
  /* Free the previous value of this one member. */
  hw_fields_clear ((const HwField[]){ *self, { NULL } }, values);
  if (self->type == HW_FIELD_STRV)
    MEMBER (const char **, values, self) = g_variant_get_strv (list, NULL);
  else
    MEMBER (GVariant *, values, self) = g_variant_ref (list);
  return TRUE;
}

/* Accepts a whole number whose type differs from that of the field, because tools such as gdbus
 * give a bare number the type int32. */
static gboolean
convert_integer (
  const HwField *self, const char *name, GVariant *value, gpointer values, GError **error)
{
  /* g_variant_print() writes a byte in hexadecimal, so the text is parsed with base 0. */
  g_autofree char *text = g_variant_print (value, FALSE);
  guint64 magnitude = g_ascii_strtoull (text + (*text == '-' ? 1 : 0), NULL, 0);

  if (self->type == HW_FIELD_INT32 && magnitude > self->maximum)
    return hw_field_refuse_integer (self, name, text, error);
  if (self->type == HW_FIELD_INT32)
    return set_integer (self, name, (int) g_ascii_strtoll (text, NULL, 0), values, error);
  if (*text == '-')
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "option \"%s\" is %s; expected %" G_GUINT64_FORMAT " to %" G_GUINT64_FORMAT,
                      name, text, (guint64) self->minimum, get_maximum (self));
  if (!hw_field_check_range (self, name, magnitude, error))
    return FALSE;
  hw_field_set_number (self, values, magnitude);
  return TRUE;
}

/* g_variant_print() writes such a number without an exponent. */
static gboolean
is_whole (double number)
{
  return ABS (number) <= (double) HW_ID_MAX && number == (double) (gint64) number;
}

static gboolean
set_from_other_type (
  const HwField *self, const char *name, GVariant *value, gpointer values, GError **error)
{
  const char *type = g_variant_get_type_string (value);
  g_autofree char *found = NULL;

  /* Are both the field and the value whole numbers? The letters are D-Bus type codes. */
  if (strchr ("iut", *signatures[self->type]) != NULL &&
      (*type == 'd' ? is_whole (g_variant_get_double (value)) : strchr ("ynqiuxt", *type) != NULL))
    return convert_integer (self, name, value, values, error);
  found = hw_text_quote (type, -1);
  return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "option \"%s\" has type %s; expected type \"%s\"", name, found,
                    signatures[self->type]);
}

gboolean
hw_field_set (
  const HwField *self, const char *name, GVariant *value, gpointer values, GError **error)
{
  guint64 number;

  if (strcmp (g_variant_get_type_string (value), signatures[self->type]) != 0)
    return set_from_other_type (self, name, value, values, error);
  if (self->type == HW_FIELD_INT32)
    return set_integer (self, name, g_variant_get_int32 (value), values, error);
  if (self->type == HW_FIELD_WORD)
    return set_word (self, name, g_variant_get_string (value, NULL), values, error);
  if (self->type == HW_FIELD_STRING || self->type == HW_FIELD_JSON)
    return set_string (self, name, g_variant_get_string (value, NULL), values, error);
  if (self->type >= HW_FIELD_STRV)
    return set_list (self, name, value, values, error);
  if (self->type == HW_FIELD_BOOLEAN)
    number = (guint64) g_variant_get_boolean (value);
  else if (self->type == HW_FIELD_UINT32)
    number = g_variant_get_uint32 (value);
  else
    number = g_variant_get_uint64 (value);
  if (!hw_field_check_range (self, name, number, error))
    return FALSE;
  hw_field_set_number (self, values, number);
  return TRUE;
}

static gboolean
refuse_key (const HwField *fields, const char *key, GError **error)
{
  g_autoptr (GString) known = g_string_new (NULL);
  g_autofree char *quoted = hw_text_quote (key, -1);

  for (const HwField *at = fields; at->key != NULL; at++)
    g_string_append_printf (known, "%s%s", at > fields ? ", " : "", at->key);
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "unknown option %s; valid options: %s",
               quoted, known->len > 0 ? known->str : "none");
  return FALSE;
}

gboolean
hw_fields_check_required (const HwField *fields, guint64 given, GError **error)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if ((at->flags & HW_FIELD_REQUIRED) != 0 && (given & hw_field_get_bit (at, fields)) == 0)
      {
        g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "option \"%s\" is required",
                     at->key);
        return FALSE;
      }
  return TRUE;
}

gboolean
hw_fields_parse (
  GVariant *dict, const HwField *fields, gpointer values, guint64 *given, GError **error)
{
  guint64 seen = 0;
  GVariantIter iter;
  const char *key;
  GVariant *next;

  g_return_val_if_fail (g_variant_is_of_type (dict, G_VARIANT_TYPE_VARDICT), FALSE);

  g_variant_iter_init (&iter, dict);
  while (g_variant_iter_next (&iter, "{&sv}", &key, &next))
    {
      g_autoptr (GVariant) value = next;
      const HwField *field = hw_fields_find (fields, key);

      if (field == NULL)
        return refuse_key (fields, key, error);
      /* D-Bus allows duplicate keys, and does not say which of them counts. */
      if ((seen & hw_field_get_bit (field, fields)) != 0)
        {
          g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "option \"%s\" is given twice",
                       key);
          return FALSE;
        }
      seen |= hw_field_get_bit (field, fields);
      if (!hw_field_set (field, key, value, values, error))
        return FALSE;
    }
  if (given != NULL)
    *given = seen;
  return hw_fields_check_required (fields, seen, error);
}

/* --- To a GVariant --------------------------------------------------------------------------- */

void
hw_field_append_signature (const HwField *self, const char *event_type, GString *signature)
{
  if (self->type != HW_FIELD_TUPLES)
    {
      g_string_append (signature,
                       self->type == HW_FIELD_EVENT ? event_type : signatures[self->type]);
      return;
    }
  g_string_append (signature, "a(");
  for (const HwField *at = self->fields; at->key != NULL; at++)
    hw_field_append_signature (at, event_type, signature);
  g_string_append_c (signature, ')');
}

static GVariant *
new_tuple (const HwField *fields, gconstpointer values, const HwEventFormat *events)
{
  GVariant *children[HW_FIELDS_MAX];
  gsize n = 0;

  for (; fields[n].key != NULL; n++)
    children[n] = hw_field_get (&fields[n], values, events);
  return g_variant_new_tuple (children, n);
}

/* @items: (nullable). */
static GVariant *
new_array (const HwField *self, const GArray *items, const HwEventFormat *events)
{
  g_autoptr (GString) signature = g_string_new (NULL);
  GVariantBuilder array;

  hw_field_append_signature (self, events->signature, signature);
  g_variant_builder_init (&array, G_VARIANT_TYPE (signature->str));
  for (gsize i = 0; items != NULL && i < items->len; i++)
    {
      gconstpointer item = items->data + i * self->size;

      g_variant_builder_add_value (&array, self->type == HW_FIELD_TUPLES
                                             ? new_tuple (self->fields, item, events)
                                             : hw_fields_to_dict (self->fields, item, HW_FIELDS_ALL,
                                                                  events));
    }
  return g_variant_builder_end (&array);
}

/* A member that is already a GVariant is copied, because the result has to be floating. */
GVariant *
hw_field_get (const HwField *self, gconstpointer values, const HwEventFormat *events)
{
  gconstpointer pointer;

  switch (self->type)
    {
    case HW_FIELD_BOOLEAN:
      return g_variant_new_boolean (MEMBER (gboolean, values, self));
    case HW_FIELD_UINT32:
      return g_variant_new_uint32 (MEMBER (guint, values, self));
    case HW_FIELD_INT32:
      return g_variant_new_int32 (MEMBER (int, values, self));
    case HW_FIELD_UINT64:
      return g_variant_new_uint64 (MEMBER (guint64, values, self));
    case HW_FIELD_TIME:
      return g_variant_new_int64 (MEMBER (gint64, values, self) * G_TIME_SPAN_MILLISECOND);
    case HW_FIELD_WORD:
    case HW_FIELD_STRING:
    case HW_FIELD_JSON:
      pointer = hw_field_get_string (self, values);
      return g_variant_new_string (pointer != NULL ? pointer : "");
    case HW_FIELD_STRV:
      pointer = MEMBER (const char **, values, self);
      return g_variant_new_strv (pointer, pointer != NULL ? -1 : 0);
    case HW_FIELD_IDS:
      {
        GVariant *ids = MEMBER (GVariant *, values, self);
        gsize n = 0;

        pointer = ids != NULL ? g_variant_get_fixed_array (ids, &n, sizeof (guint64)) : NULL;
        return g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, pointer, n, sizeof (guint64));
      }
    case HW_FIELD_JSON_MAP:
      {
        GVariant *map = MEMBER (GVariant *, values, self);
        g_autoptr (GBytes) bytes =
          map != NULL ? g_variant_get_data_as_bytes (map) : g_bytes_new (NULL, 0);

        return g_variant_new_from_bytes (G_VARIANT_TYPE ("a{ss}"), bytes, TRUE);
      }
    case HW_FIELD_EVENT:
      g_assert (events != NULL);
      return events->to_variant (MEMBER (HwEvent *, values, self));
    case HW_FIELD_TUPLES:
    case HW_FIELD_DICTS:
      g_assert (events != NULL);
      return new_array (self, MEMBER (GArray *, values, self), events);
    case HW_FIELD_STRUCT:
    default:
      g_assert_not_reached ();
    }
}

/* Reads the field from a stand-in struct of one member, which is 0, NULL or "" until it is set. */
GVariant *
hw_field_get_default (const HwField *self)
{
  HwField alone[] = { *self, { NULL } };
  guint64 member = 0;

  alone->offset = 0;
  hw_fields_init (alone, &member);
  return hw_field_get (alone, &member, NULL);
}

static gboolean
is_absent (const HwField *self, gconstpointer values)
{
  return ((self->flags & HW_FIELD_SPARSE) == HW_FIELD_SPARSE ||
          (self->flags & HW_FIELD_NULLABLE) != 0) &&
         hw_field_has_default (self, values);
}

static void
add_entries (GVariantBuilder *dict,
             const HwField *fields,
             gconstpointer values,
             guint64 selected,
             const HwEventFormat *events)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if (at->type == HW_FIELD_STRUCT)
      add_entries (dict, at->fields, &MEMBER (char, values, at), HW_FIELDS_ALL, events);
    else if ((selected & hw_field_get_bit (at, fields)) != 0 && !is_absent (at, values))
      g_variant_builder_add (dict, "{sv}", at->key, hw_field_get (at, values, events));
}

GVariant *
hw_fields_to_dict (const HwField *fields,
                   gconstpointer values,
                   guint64 selected,
                   const HwEventFormat *events)
{
  GVariantBuilder dict;

  g_variant_builder_init (&dict, G_VARIANT_TYPE_VARDICT);
  add_entries (&dict, fields, values, selected, events);
  return g_variant_builder_end (&dict);
}

/* --- Properties ------------------------------------------------------------------------------ */

void
hw_fields_add_properties (const HwField *fields, gconstpointer values, GVariantBuilder *properties)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if (at->type == HW_FIELD_STRUCT)
      hw_fields_add_properties (at->fields, &MEMBER (char, values, at), properties);
    else
      {
        char *name = hw_name_to_camel_case (at->key);
        GVariant *value = g_variant_new_variant (hw_field_get (at, values, NULL));

        *name = g_ascii_toupper (*name);
        g_variant_builder_add_value (properties,
                                     g_variant_new_dict_entry (g_variant_new_take_string (name),
                                                               value));
      }
}

GVariant *
hw_dict_from_properties (GVariant *properties)
{
  g_autoptr (GString) key = g_string_new (NULL);
  GVariantBuilder dict;

  g_variant_builder_init (&dict, G_VARIANT_TYPE_VARDICT);
  /* Format strings would take most of the time of a list of buses. */
  for (gsize i = 0, n = g_variant_n_children (properties); i < n; i++)
    {
      g_autoptr (GVariant) entry = g_variant_get_child_value (properties, i);
      g_autoptr (GVariant) property = g_variant_get_child_value (entry, 0);
      g_autoptr (GVariant) value = g_variant_get_child_value (entry, 1);
      const char *name = g_variant_get_string (property, NULL);

      g_string_truncate (key, 0);
      for (const char *at = name; *at != '\0'; at++)
        {
          if (at > name && g_ascii_isupper (*at))
            g_string_append_c (key, '-');
          g_string_append_c (key, g_ascii_tolower (*at));
        }
      g_variant_builder_add_value (&dict, g_variant_new_dict_entry (g_variant_new_string (key->str),
                                                                    value));
    }
  return g_variant_builder_end (&dict);
}
