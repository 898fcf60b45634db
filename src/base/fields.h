/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Options and replies cross two transports, and headwayd and the library each read and write them.
 * So that these copies cannot disagree, a table of HwField declares each member of a struct once,
 * and all conversions follow the table. This file converts to and from GVariant, and fields-json.h
 * to and from JSON. */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* Each comment has the type on D-Bus, and the type of the member in the struct. The order matters,
 * because fields.c tells numbers, texts and lists apart by comparing these values. */
typedef enum
{
  HW_FIELD_BOOLEAN, /* `b`, gboolean */
  HW_FIELD_UINT32,  /* `u`, guint */
  HW_FIELD_UINT64,  /* `t`, guint64 */
  HW_FIELD_INT32,   /* `i`, int: from -`maximum` to `maximum`, which must be set */
  HW_FIELD_WORD,    /* `s`, guint: the index in `words`, so that an enumeration can hold it */
  HW_FIELD_STRING,  /* `s`, const char * (borrowed, nullable), or char[`size`] */
  HW_FIELD_JSON, /* `s`, const char * (borrowed, nullable): the text of any JSON value, unchecked */
  HW_FIELD_STRV, /* `as`, const char ** (nullable): free only the array */
  HW_FIELD_IDS,  /* `at`, GVariant * (owned, nullable) */
  /* `a{ss}`, GVariant * (owned, nullable): the members of a JSON object, each value as JSON text of
   * at most `size` bytes */
  HW_FIELD_JSON_MAP,

  /* Only replies have the following types. */
  HW_FIELD_TIME,   /* `x` in microseconds, gint64 in milliseconds as in JSON */
  HW_FIELD_EVENT,  /* see HwEventFormat, HwEvent * */
  HW_FIELD_STRUCT, /* an embedded struct, whose `fields` appear among those of its parent */
  HW_FIELD_TUPLES, /* `a(…)`, GArray * (nullable) of structs with `fields` and `size` */
  HW_FIELD_DICTS,  /* `aa{sv}`, the same GArray * */
} HwFieldType;

typedef enum
{
  /* A request or a JSON reply that lacks the field is invalid. */
  HW_FIELD_REQUIRED = 1 << 0,
  /* In JSON, an empty list or string is refused. On D-Bus it stands for the default, such as all
   * topics. In JSON it more likely comes from an unset variable, or is the list of topics of a user
   * who may read none, so the default would select far more than was meant. */
  HW_FIELD_NOT_EMPTY = 1 << 1,
  /* If a JSON reply lacks the member, hw_dict_from_json() fills in the default. Without this flag,
   * it leaves the entry out of a dictionary, and fails for a tuple. */
  HW_FIELD_OPTIONAL = 1 << 2,
  /* The member is left out of JSON if it has its default. */
  HW_FIELD_OMIT_DEFAULT = 1 << 3 | HW_FIELD_OPTIONAL,
  /* The field exists only on D-Bus: it is left out of JSON, and is no parameter of a URL. */
  HW_FIELD_NO_JSON = 1 << 4,
  /* For the only field of a reply: its value is the whole JSON text, with no object around it. */
  HW_FIELD_WHOLE_BODY = 1 << 5,
  /* For the options of a group: if the group already exists, a different value is refused
   * (IMMUTABLE) or ignored (CREATE_ONLY). */
  HW_FIELD_IMMUTABLE = 1 << 6,
  HW_FIELD_CREATE_ONLY = 1 << 7,
  /* The member is left out if it has its default, in a D-Bus dictionary as well as in JSON. */
  HW_FIELD_SPARSE = 1 << 8 | HW_FIELD_OMIT_DEFAULT,
  /* A string that is NULL or empty is `null` in JSON, and missing from a dictionary. */
  HW_FIELD_NULLABLE = 1 << 9,
} HwFieldFlags;

/**
 * HwField:
 * @key: the name in a dictionary on D-Bus, such as `retry-ms`; the property is `RetryMs`
 * @offset: of the member in the struct
 * @minimum, @maximum: of a number, the bytes of a string or the entries of a list; 0: no limit
 * @characters: (nullable): ASCII characters that a string may have, such as "A-Z a-z 0-9 _"
 * @words: of HW_FIELD_WORD, ended by NULL
 * @json_name: (nullable): the name in JSON and in URLs, if it differs from @key
 * @initial: the default of a number, a boolean or a word
 * @fields: the table of an embedded struct, or of the structs in a list
 * @size: in bytes; HwFieldType says what it measures for each type
 *
 * A table ends with an entry whose key is NULL, and has at most HW_FIELDS_MAX fields. In a set of
 * fields, such as the ones that a caller has given, bit i stands for entry i.
 */
typedef struct _HwField
{
  const char *key;
  HwFieldType type;
  gsize offset;
  guint64 minimum;
  guint64 maximum;
  const char *characters;
  const char *const *words;
  const char *json_name;
  guint64 initial;
  guint flags; /* HwFieldFlags */
  const struct _HwField *fields;
  gsize size;
} HwField;

#define HW_FIELDS_MAX 64
#define HW_FIELDS_ALL G_MAXUINT64

/* The form of events in a GVariant. @to_variant: returns (transfer floating). */
typedef struct
{
  const char *signature;
  GVariant *(*to_variant) (HwEvent *event);
} HwEventFormat;

static inline guint64
hw_field_get_bit (const HwField *self, const HwField *table)
{
  return G_GUINT64_CONSTANT (1) << (self - table);
}

static inline const char *
hw_field_get_json_name (const HwField *self)
{
  return self->json_name != NULL ? self->json_name : self->key;
}

/* Also searches embedded structs. The offset and the bit of a field from such a struct refer to
 * that struct and its table. @fields: (nullable). Returns: (nullable). */
const HwField *hw_fields_find (const HwField *fields, const char *key);

/* Gives each number, boolean and word in @values its default. */
void hw_fields_init (const HwField *fields, gpointer values);
/* Frees what parsing has allocated in @values, also after a failure. */
void hw_fields_clear (const HwField *fields, gpointer values);

/* These two work on numbers, booleans, words and times, and check nothing. */
guint64 hw_field_get_number (const HwField *self, gconstpointer values);
void hw_field_set_number (const HwField *self, gpointer values, guint64 number);
/* Works on the same types, and also on strings, events and HW_FIELD_DICTS. */
gboolean hw_field_has_default (const HwField *self, gconstpointer values);
/* Returns: (nullable). */
const char *hw_field_get_string (const HwField *self, gconstpointer values);

/* --- From a GVariant ------------------------------------------------------------------------- */

/* These fail with INVALID_OPTION, in a message that has the name, the value and the limit. @name is
 * the field's name as the client has written it, such as `retry-ms` or `retryMs`. Strings are
 * borrowed from the variant. */

gboolean hw_field_check_range (const HwField *self, const char *name, guint64 n, GError **error);
/* Sets the error for an invalid value of an HW_FIELD_INT32. @text: the value, as JSON or as plain
 * text. Returns: FALSE. */
gboolean hw_field_refuse_integer (const HwField *self,
                                  const char *name,
                                  const char *text,
                                  GError **error);
/* Precondition: @self is not of a type that only replies have. */
gboolean hw_field_set (
  const HwField *self, const char *name, GVariant *value, gpointer values, GError **error);

/* @dict: an `a{sv}`. @values: (inout): members whose key is absent keep their value. @given: (out)
 * (optional): the set of fields in @dict. */
gboolean hw_fields_parse (
  GVariant *dict, const HwField *fields, gpointer values, guint64 *given, GError **error);

/* FALSE if a required field is not in the set @given. */
gboolean hw_fields_check_required (const HwField *fields, guint64 given, GError **error);

/* --- To a GVariant --------------------------------------------------------------------------- */

/* These return (transfer floating). @events: (nullable) unless a field is an event or a list of
 * structs. */

GVariant *hw_field_get (const HwField *self, gconstpointer values, const HwEventFormat *events);
GVariant *hw_field_get_default (const HwField *self);
/* Returns: an `a{sv}` with the fields of the set @selected. */
GVariant *hw_fields_to_dict (const HwField *fields,
                             gconstpointer values,
                             guint64 selected,
                             const HwEventFormat *events);

/* Appends the D-Bus type of @self. @event_type: the D-Bus type to use for an HW_FIELD_EVENT. */
void hw_field_append_signature (const HwField *self, const char *event_type, GString *signature);

/* --- Properties ------------------------------------------------------------------------------ */

/* Adds a `{sv}` for each field, under the name of its property. */
void hw_fields_add_properties (const HwField *fields,
                               gconstpointer values,
                               GVariantBuilder *properties);
/* Converts the `a{sv}` @properties into a dictionary with the keys of fields, so that `RetryMs`
 * becomes `retry-ms`. Returns: (transfer floating). */
GVariant *hw_dict_from_properties (GVariant *properties);

G_END_DECLS
