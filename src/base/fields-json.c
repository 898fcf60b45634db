/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/fields-json.h"

#include "base/digits.h"
#include "base/error.h"
#include "base/names.h"
#include "base/text.h"
#include "base/units.h"

#include <string.h>

/* A reply adds a few levels around the data of an event. */
#define REPLY_DEPTH_MAX (HW_JSON_DEPTH_MAX + 8)

static const char *const type_names[] = {
  [HW_FIELD_BOOLEAN] = "true or false",
  [HW_FIELD_UINT32] = "a non-negative integer",
  [HW_FIELD_UINT64] = "a non-negative integer",
  [HW_FIELD_STRING] = "a string",
  [HW_FIELD_STRV] = "an array of strings",
  [HW_FIELD_IDS] = "an array of non-negative integers",
  [HW_FIELD_JSON_MAP] = "an object",
};

/* --- From JSON to a GVariant ----------------------------------------------------------------- */

/* The read_*() functions that return a GVariant return (transfer floating) (nullable): NULL if
 * @json has the wrong type. */

static GVariant *read_value (const HwField *field, const HwJson *json);

static GVariant *
read_number (const HwField *field, const HwJson *json)
{
  guint64 number;

  if (!hw_json_get_uint (json, field->type == HW_FIELD_UINT32 ? G_MAXUINT32 : G_MAXUINT64, &number))
    return NULL;
  if (field->type == HW_FIELD_TIME)
    return g_variant_new_int64 ((gint64) (number * G_TIME_SPAN_MILLISECOND));
  return field->type == HW_FIELD_UINT32 ? g_variant_new_uint32 ((guint32) number)
                                        : g_variant_new_uint64 (number);
}

/* The object is read only once, because a separate search for each field would skip over a large
 * event repeatedly. headwayd writes the members in the order of the table, so each lookup starts at
 * the field after the previous match. */
void
hw_fields_find_members (const HwField *fields, const HwJson *object, HwJson *members)
{
  gsize n = 0, next = 0;
  HwJsonIter iter;
  HwJson name, value;

  for (; fields[n].key != NULL; n++)
    members[n].text = NULL;
  if (object->type != HW_JSON_OBJECT)
    return;
  hw_json_iter_init (&iter, object);
  while (hw_json_iter_next (&iter, &name, &value))
    for (gsize tried = 0; tried < n; tried++)
      {
        gsize i = next;

        next = next + 1 < n ? next + 1 : 0;
        if (hw_json_string_equals (&name, hw_field_get_json_name (&fields[i])))
          {
            members[i] = value;
            break;
          }
      }
}

/* @is_tuple: the values follow each other without their keys, so none may be missing. */
static gboolean
read_members (const HwField *fields, const HwJson *json, gboolean is_tuple, GVariantBuilder *to)
{
  HwJson members[HW_FIELDS_MAX] = { 0 };

  if ((fields->flags & HW_FIELD_WHOLE_BODY) == 0)
    hw_fields_find_members (fields, json, members);
  for (const HwField *at = fields; at->key != NULL; at++)
    {
      const HwJson *member = (at->flags & HW_FIELD_WHOLE_BODY) != 0 ? json : &members[at - fields];
      GVariant *value = NULL;

      if (at->type == HW_FIELD_STRUCT && !read_members (at->fields, json, is_tuple, to))
        return FALSE;
      if (at->type == HW_FIELD_STRUCT)
        continue;
      if ((at->flags & HW_FIELD_WHOLE_BODY) == 0 && json->type != HW_JSON_OBJECT)
        return FALSE;
      if (member->text != NULL)
        value = read_value (at, member);
      else if ((at->flags & HW_FIELD_SPARSE) == HW_FIELD_SPARSE)
        continue;
      else if ((at->flags & HW_FIELD_OPTIONAL) != 0)
        value = hw_field_get_default (at);
      else if (!is_tuple && (at->flags & HW_FIELD_REQUIRED) == 0)
        continue;
      if ((at->flags & HW_FIELD_NULLABLE) != 0 && member->text != NULL &&
          member->type == HW_JSON_NULL)
        continue;
      if (value == NULL)
        return FALSE;
      if (!is_tuple)
        value =
          g_variant_new_dict_entry (g_variant_new_string (at->key), g_variant_new_variant (value));
      g_variant_builder_add_value (to, value);
    }
  return TRUE;
}

static GVariant *
read_object (const HwField *fields, const HwJson *json, gboolean is_tuple)
{
  g_auto (GVariantBuilder) members =
    G_VARIANT_BUILDER_INIT (is_tuple ? G_VARIANT_TYPE_TUPLE : G_VARIANT_TYPE_VARDICT);

  return read_members (fields, json, is_tuple, &members) ? g_variant_builder_end (&members) : NULL;
}

/* Only the size of the body limits the number of ids, so they go into one fixed array instead of a
 * GVariant each. */
static GVariant *
read_ids (const HwJson *json)
{
  g_autoptr (GArray) ids = g_array_new (FALSE, FALSE, sizeof (guint64));
  HwJsonIter iter;
  HwJson element;
  guint64 id;

  if (json->type != HW_JSON_ARRAY)
    return NULL;
  hw_json_iter_init (&iter, json);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      if (!hw_json_get_uint (&element, G_MAXUINT64, &id))
        return NULL;
      g_array_append_val (ids, id);
    }
  return g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, ids->data, ids->len, sizeof id);
}

/* Stops one entry beyond the maximum, which is enough for the range check to fail. Permissions have
 * not been checked yet, so a caller must not be able to cause more work than that. */
static GVariant *
read_map (const HwField *field, const HwJson *json)
{
  g_auto (GVariantBuilder) map = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a{ss}"));
  HwJsonIter iter;
  HwJson name, value;

  if (json->type != HW_JSON_OBJECT)
    return NULL;
  hw_json_iter_init (&iter, json);
  for (guint64 n = 0; n <= field->maximum && hw_json_iter_next (&iter, &name, &value); n++)
    {
      g_autofree char *key = hw_json_dup_string (&name, NULL);

      g_variant_builder_add (&map, "{s@s}", key != NULL ? key : "",
                             g_variant_new_take_string (g_strndup (value.text, value.length)));
    }
  return g_variant_builder_end (&map);
}

static GVariant *
read_array (const HwField *field, const HwJson *json)
{
  const HwField scalar = { .type = HW_FIELD_STRING };
  g_autoptr (GString) signature = g_string_new (NULL);
  g_auto (GVariantBuilder) array = { 0 };
  HwJsonIter iter;
  HwJson element;

  if (json->type != HW_JSON_ARRAY)
    return NULL;
  hw_field_append_signature (field, "s", signature);
  g_variant_builder_init (&array, G_VARIANT_TYPE (signature->str));
  hw_json_iter_init (&iter, json);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      GVariant *value = field->fields != NULL
                          ? read_object (field->fields, &element, field->type == HW_FIELD_TUPLES)
                          : read_value (&scalar, &element);

      if (value == NULL)
        return NULL;
      g_variant_builder_add_value (&array, value);
    }
  return g_variant_builder_end (&array);
}

static GVariant *
read_value (const HwField *field, const HwJson *json)
{
  gboolean is_true;
  int integer;
  char *text;

  switch (field->type)
    {
    case HW_FIELD_BOOLEAN:
      return hw_json_get_boolean (json, &is_true) ? g_variant_new_boolean (is_true) : NULL;
    case HW_FIELD_UINT32:
    case HW_FIELD_UINT64:
    case HW_FIELD_TIME:
      return read_number (field, json);
    case HW_FIELD_INT32:
      return hw_json_get_int (json, G_MAXINT32, &integer) ? g_variant_new_int32 (integer) : NULL;
    case HW_FIELD_WORD:
    case HW_FIELD_STRING:
      text = hw_json_dup_string (json, NULL);
      return text != NULL ? g_variant_new_take_string (text) : NULL;
    case HW_FIELD_JSON_MAP:
      return read_map (field, json);
    case HW_FIELD_JSON:
    case HW_FIELD_EVENT:
      return g_variant_new_take_string (g_strndup (json->text, json->length));
    case HW_FIELD_IDS:
      return read_ids (json);
    case HW_FIELD_STRV:
    case HW_FIELD_TUPLES:
    case HW_FIELD_DICTS:
      return read_array (field, json);
    case HW_FIELD_STRUCT:
    default:
      g_assert_not_reached ();
    }
}

GVariant *
hw_dict_from_json (const HwField *fields, const char *text)
{
  HwJson json;

  if (fields->key == NULL)
    return g_variant_new ("a{sv}", NULL);
  if (!hw_json_validate (text, strlen (text), REPLY_DEPTH_MAX, &json, NULL))
    return NULL;
  return read_object (fields, &json, FALSE);
}

/* --- From a request to a struct -------------------------------------------------------------- */

/* Returns: FALSE. */
static gboolean
refuse (const HwField *field, const char *problem, const char *detail, GError **error)
{
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "option \"%s\" %s%s",
               hw_field_get_json_name (field), problem, detail);
  return FALSE;
}

/* @problem: such as "unknown member". */
static void
refuse_with_members (const HwField *fields, const char *problem, GError **error)
{
  g_autoptr (GString) known = g_string_new (NULL);

  for (const HwField *at = fields; at->key != NULL; at++)
    g_string_append_printf (known, "%s%s", at > fields ? ", " : "", hw_field_get_json_name (at));
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "%s; valid members: %s", problem,
               known->str);
}

/* @fields: (nullable). Returns: (nullable). */
static const HwField *
find_member (const HwField *fields, const HwJson *name)
{
  const HwField *found = NULL;

  for (const HwField *at = fields; at != NULL && at->key != NULL && found == NULL; at++)
    if (at->type == HW_FIELD_STRUCT)
      found = find_member (at->fields, name);
    else if (hw_json_string_equals (name, hw_field_get_json_name (at)))
      found = at;
  return found;
}

static void
refuse_unknown (const HwField *fields, const HwJson *name, GError **error)
{
  g_autofree char *text = g_strndup (name->text + 1, name->length - 2);
  g_autofree char *quoted = hw_text_quote (text, -1);
  g_autofree char *problem = g_strconcat ("unknown member ", quoted, NULL);

  refuse_with_members (fields, problem, error);
}

/* Parses a list of strings into a single allocation, without GVariants. This is a hot path, because
 * such a list has a receipt for each job. The length is checked first, since the permissions of the
 * caller have not been checked yet. */
static gboolean
parse_strings (const HwField *field, const HwJson *array, gpointer values, GError **error)
{
  guint64 n = 0;
  HwJsonIter iter;
  HwJson element;
  char **strings;
  char *text;

  hw_json_iter_init (&iter, array);
  while (hw_json_iter_next (&iter, NULL, &element))
    n++;
  if (n == 0 && (field->flags & HW_FIELD_NOT_EMPTY) != 0)
    return refuse (field, "is empty; ", "list at least one, or omit it to select all", error);
  if (!hw_field_check_range (field, hw_field_get_json_name (field), n, error))
    return FALSE;
  strings = g_malloc0 ((n + 1) * sizeof *strings + array->length);
  G_STRUCT_MEMBER (char **, values, field->offset) = strings;
  text = (char *) (strings + n + 1);
  for (hw_json_iter_init (&iter, array); hw_json_iter_next (&iter, NULL, &element);
       text += element.length)
    if (!hw_json_decode_string (&element, *strings++ = text, NULL))
      return refuse (field, "must be ", type_names[HW_FIELD_STRV], error);
  return TRUE;
}

/* @held: gets the variant that the strings of the member point into. */
static gboolean
parse_member (
  const HwField *field, const HwJson *json, gpointer values, GPtrArray *held, GError **error)
{
  const char *name = hw_field_get_json_name (field);
  GVariant *value;
  guint64 number;

  g_assert (field->type < G_N_ELEMENTS (type_names));
  /* Check the range before the conversion, so that a number beyond 32 bits also gets an error that
   * states the range. */
  if (field->type == HW_FIELD_UINT32 && hw_json_get_uint (json, G_MAXUINT64, &number) &&
      !hw_field_check_range (field, name, number, error))
    return FALSE;
  if (field->type == HW_FIELD_STRV && json->type == HW_JSON_ARRAY)
    return parse_strings (field, json, values, error);
  value = read_value (field, json);
  /* A value that is not a string is passed on as its JSON text. That matches none of the words, so
   * the caller gets the error that lists them. */
  if (value == NULL && field->type == HW_FIELD_WORD)
    value = g_variant_new_take_string (g_strndup (json->text, json->length));
  if (value == NULL)
    return refuse (field, "must be ", type_names[field->type], error);
  g_ptr_array_add (held, g_variant_ref_sink (value));
  if ((field->flags & HW_FIELD_NOT_EMPTY) != 0 && *g_variant_get_string (value, NULL) == '\0')
    return refuse (field, "is empty; ", "give a value, or omit it for the default", error);
  return hw_field_set (field, name, value, values, error);
}

GPtrArray *
hw_fields_parse_json (const HwJson *object,
                      const HwField *fields,
                      const HwField *ignored,
                      gpointer values,
                      guint64 *given,
                      GError **error)
{
  g_autoptr (GPtrArray) held = g_ptr_array_new_with_free_func ((GDestroyNotify) g_variant_unref);
  guint64 seen = 0;
  HwJsonIter iter;
  HwJson name, json;

  if (object->type != HW_JSON_OBJECT)
    {
      refuse_with_members (fields, "the body must be a JSON object", error);
      return NULL;
    }
  hw_json_iter_init (&iter, object);
  while (hw_json_iter_next (&iter, &name, &json))
    {
      const HwField *field = find_member (fields, &name);

      if (field == NULL && find_member (ignored, &name) != NULL)
        continue;
      if (field == NULL)
        {
          refuse_unknown (fields, &name, error);
          return NULL;
        }
      if ((seen & hw_field_get_bit (field, fields)) != 0)
        {
          refuse (field, "is given twice", "", error);
          return NULL;
        }
      if (!parse_member (field, &json, values, held, error))
        return NULL;
      seen |= hw_field_get_bit (field, fields);
    }
  if (given != NULL)
    *given = seen;
  return hw_fields_check_required (fields, seen, error) ? g_steal_pointer (&held) : NULL;
}

GVariant *
hw_field_parse_text (const HwField *self, const char *name, const char *text, GError **error)
{
  gboolean is_boolean = self->type == HW_FIELD_BOOLEAN;
  guint64 type_max = self->type == HW_FIELD_UINT64 ? G_MAXUINT64 : G_MAXUINT32;
  g_autofree char *quoted = NULL;
  guint64 number;

  if (self->type == HW_FIELD_STRING || self->type == HW_FIELD_WORD)
    return g_variant_new_string (text);
  if (self->type == HW_FIELD_INT32)
    {
      gint64 integer;

      /* In a URL, a plus sign arrives as a blank. */
      if (hw_int_parse (text + (*text == ' ' ? 1 : 0), G_MAXINT32, &integer))
        return g_variant_new_int32 ((gint32) integer);
      hw_field_refuse_integer (self, name, text, error);
      return NULL;
    }
  if (is_boolean && (g_str_equal (text, "0") || g_str_equal (text, "1")))
    return g_variant_new_boolean (*text == '1');
  if (!is_boolean && hw_unit_parse (text, HW_UNIT_COUNT, 0, type_max, &number, NULL))
    return self->type == HW_FIELD_UINT64 ? g_variant_new_uint64 (number)
                                         : g_variant_new_uint32 ((guint32) number);
  quoted = hw_text_quote (text, -1);
  if (is_boolean)
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "option \"%s\" is %s; expected 0 or 1",
                 name, quoted);
  else
    g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                 "option \"%s\" is %s; expected a number from %" G_GUINT64_FORMAT
                 " to %" G_GUINT64_FORMAT ", such as 20",
                 name, quoted, self->minimum, self->maximum > 0 ? self->maximum : type_max);
  return NULL;
}

/* --- From a struct to JSON ------------------------------------------------------------------- */

/* Appends the comma before a member or an element, unless it is the first. Returns: @json. */
static GString *
separate (GString *json)
{
  char last = json->str[json->len - 1];

  return last == '{' || last == '[' ? json : g_string_append_c (json, ',');
}

/* @text: (nullable). */
static void
append_string (GString *json, const char *text)
{
  hw_json_append_string (json, text != NULL ? text : "", text != NULL ? strlen (text) : 0);
}

static void
append_name (GString *json, const char *name)
{
  append_string (separate (json), name);
  g_string_append_c (json, ':');
}

static void
append_list (GString *json, const HwField *field, gconstpointer list, const HwJsonFormat *format)
{
  const char *const *strings = field->type == HW_FIELD_STRV ? list : NULL;
  const GArray *items = field->type == HW_FIELD_STRV ? NULL : list;

  g_string_append_c (json, '[');
  for (gsize i = 0; strings != NULL && strings[i] != NULL; i++)
    append_string (separate (json), strings[i]);
  for (gsize i = 0; items != NULL && i < items->len; i++)
    hw_fields_append_json (separate (json), field->fields, items->data + i * field->size, format);
  g_string_append_c (json, ']');
}

static void
append_value (GString *json, const HwField *field, gconstpointer values, const HwJsonFormat *format)
{
  char digits[HW_DIGITS_MAX + 1] = "";

  switch (field->type)
    {
    case HW_FIELD_BOOLEAN:
      g_string_append (json, hw_field_get_number (field, values) != 0 ? "true" : "false");
      break;
    case HW_FIELD_INT32:
      g_string_append_printf (json, "%d", G_STRUCT_MEMBER (int, values, field->offset));
      break;
    case HW_FIELD_UINT32:
    case HW_FIELD_UINT64:
    case HW_FIELD_TIME:
      g_string_append (json, hw_digits_write_before (digits + HW_DIGITS_MAX,
                                                     hw_field_get_number (field, values)));
      break;
    case HW_FIELD_WORD:
    case HW_FIELD_STRING:
      if ((field->flags & HW_FIELD_NULLABLE) != 0 && hw_field_has_default (field, values))
        g_string_append (json, "null");
      else
        append_string (json, hw_field_get_string (field, values));
      break;
    case HW_FIELD_JSON:
      g_string_append (json, hw_field_get_string (field, values));
      break;
    case HW_FIELD_EVENT:
      format->append_event (json, G_STRUCT_MEMBER (HwEvent *, values, field->offset));
      break;
    case HW_FIELD_STRV:
    case HW_FIELD_TUPLES:
    case HW_FIELD_DICTS:
      append_list (json, field, G_STRUCT_MEMBER (gpointer, values, field->offset), format);
      break;
    case HW_FIELD_IDS:
    case HW_FIELD_JSON_MAP:
    case HW_FIELD_STRUCT:
    default:
      g_assert_not_reached ();
    }
}

static gboolean
is_shown (const HwField *field, gconstpointer values, const HwJsonFormat *format)
{
  if ((field->flags & HW_FIELD_NO_JSON) != 0 ||
      (format->omitted != NULL && g_strv_contains (format->omitted, field->key)))
    return FALSE;
  return (field->flags & HW_FIELD_OMIT_DEFAULT) != HW_FIELD_OMIT_DEFAULT ||
         !hw_field_has_default (field, values);
}

void
hw_fields_append_members (GString *json,
                          const HwField *fields,
                          gconstpointer values,
                          const HwJsonFormat *format)
{
  for (const HwField *at = fields; at->key != NULL; at++)
    if (at->type == HW_FIELD_STRUCT)
      hw_fields_append_members (json, at->fields, G_STRUCT_MEMBER_P (values, at->offset), format);
    else if (is_shown (at, values, format))
      {
        /* The names in tables need no escaping. */
        g_string_append (g_string_append_c (separate (json), '"'), hw_field_get_json_name (at));
        g_string_append_c (g_string_append_c (json, '"'), ':');
        append_value (json, at, values, format);
      }
}

void
hw_fields_append_json (GString *json,
                       const HwField *fields,
                       gconstpointer values,
                       const HwJsonFormat *format)
{
  if ((fields->flags & HW_FIELD_WHOLE_BODY) != 0)
    {
      append_value (json, fields, values, format);
      return;
    }
  hw_fields_append_members (g_string_append_c (json, '{'), fields, values, format);
  g_string_append_c (json, '}');
}

/* --- From a GVariant to JSON ----------------------------------------------------------------- */

/* Writes strings, booleans, uint32, uint64 and arrays. Any other value, even a signed integer,
 * becomes `null`. In a request, headwayd then refuses it with an error that names the option. */
static void
append_variant (GString *json, GVariant *value)
{
  GVariantIter iter;
  GVariant *element;

  if (g_variant_is_of_type (value, G_VARIANT_TYPE_STRING))
    append_string (json, g_variant_get_string (value, NULL));
  else if (strchr ("but", *g_variant_get_type_string (value)) != NULL)
    g_variant_print_string (value, json, FALSE);
  else if (!g_variant_is_of_type (value, G_VARIANT_TYPE_ARRAY))
    g_string_append (json, "null");
  else
    {
      g_string_append_c (json, '[');
      g_variant_iter_init (&iter, value);
      for (; (element = g_variant_iter_next_value (&iter)) != NULL; g_variant_unref (element))
        append_variant (separate (json), element);
      g_string_append_c (json, ']');
    }
}

static void
append_map (GString *json, GVariant *map)
{
  const char *key, *text;
  GVariantIter iter;

  g_string_append_c (json, '{');
  g_variant_iter_init (&iter, map);
  while (g_variant_iter_next (&iter, "{&s&s}", &key, &text))
    {
      append_name (json, key);
      g_string_append (json, text);
    }
  g_string_append_c (json, '}');
}

void
hw_dict_append_json (GString *json, const HwField *fields, GVariant *dict, gboolean is_request)
{
  g_string_append_c (json, '{');
  /* The entries are unpacked by hand, because a format string that borrows the key would serialize
   * the whole dictionary first. */
  for (gsize i = 0, n = g_variant_n_children (dict); i < n; i++)
    {
      g_autoptr (GVariant) entry = g_variant_get_child_value (dict, i);
      g_autoptr (GVariant) key_text = g_variant_get_child_value (entry, 0);
      g_autoptr (GVariant) boxed = g_variant_get_child_value (entry, 1);
      g_autoptr (GVariant) value = g_variant_get_variant (boxed);
      const char *key = g_variant_get_string (key_text, NULL);
      const HwField *field = hw_fields_find (fields, key);
      g_autofree char *name = field == NULL ? hw_name_to_camel_case (key) : NULL;

      if (field == NULL && !is_request)
        continue;
      append_name (json, field != NULL ? hw_field_get_json_name (field) : name);
      if (field != NULL && field->type == HW_FIELD_JSON &&
          g_variant_is_of_type (value, G_VARIANT_TYPE_STRING))
        g_string_append (json, g_variant_get_string (value, NULL));
      else if (field != NULL && field->type == HW_FIELD_JSON_MAP &&
               g_variant_is_of_type (value, G_VARIANT_TYPE ("a{ss}")))
        append_map (json, value);
      else
        append_variant (json, value);
    }
  g_string_append_c (json, '}');
}
