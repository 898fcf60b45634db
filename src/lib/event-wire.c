/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads and writes the three forms that an event has on the wire: a tuple on D-Bus, the JSON
 * envelope that subscribers get, and the JSON object that publishers send. */
#include "config.h"

#include "base/error.h"
#include "base/json.h"
#include "base/limits.h"
#include "base/names.h"
#include "base/operations.h"
#include "lib/error.h"
#include "lib/event.h"

#include <glib/gi18n-lib.h>
#include <time.h>

/* --- Reading -------------------------------------------------------------------------------- */

/* `null` means the same as an empty text. */
static gboolean
read_text (char **text, HwJson name, HwJson value, GError **error)
{
  g_free (*text);
  *text = hw_json_is (&value, "null") ? g_strdup ("") : hw_json_dup_string (&value, NULL);
  return *text != NULL ||
         hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                            _ ("the member %.*s must be a string"), (int) name.length, name.text);
}

static gboolean
read_flag (gboolean *flag, HwJson name, HwJson value, GError **error)
{
  *flag = hw_json_is (&value, "true");
  return *flag || hw_json_is (&value, "false") ||
         hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                            _ ("the member %.*s must be true or false"), (int) name.length,
                            name.text);
}

static gboolean
read_number (guint64 *number, HwJson name, HwJson value, GError **error)
{
  return (hw_json_get_uint (&value, G_MAXUINT64, number) && *number <= G_MAXINT64 / 1000) ||
         hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                            _ ("the member %.*s must be a whole number of milliseconds"),
                            (int) name.length, name.text);
}

/* Whether @at_us looks like a present-day time in seconds or milliseconds. Read as microseconds,
 * such a time is in 1970, so the event would be published at once. */
static gboolean
has_wrong_unit (gint64 at_us)
{
  return (at_us >= 1000000000 && at_us < 10000000000) ||
         (at_us >= 1000000000000 && at_us < 10000000000000);
}

/* In the properties of an event, 0 means "not set". So a time or delay of 0 becomes 1 ms. */
static gboolean
read_time (HeadwayEvent *self, HwJson name, HwJson value, GError **error)
{
  gboolean is_delay = hw_json_is (&name, "\"delayMs\"");
  guint64 time_ms;

  if (!read_number (&time_ms, name, value, error))
    return FALSE;
  if (is_delay)
    self->delay_ms = MAX (time_ms, 1);
  else if (has_wrong_unit ((gint64) time_ms * 1000))
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION,
                              _ ("\"at\" is in milliseconds since 1970, not in seconds"));
  else
    self->at = (gint64) MAX (time_ms, 1) * 1000;
  return TRUE;
}

static gboolean
read_json (char **text, HwJson value)
{
  g_free (*text);
  *text = g_strndup (value.text, value.length);
  return TRUE;
}

static gboolean
read_member (HeadwayEvent *self, HwJson name, HwJson value, GError **error)
{
  if (hw_json_is (&name, "\"v\"") || hw_json_is (&name, "\"id\"") || hw_json_is (&name, "\"seq\""))
    return TRUE;
  if (hw_json_is (&name, "\"data\""))
    return read_json (&self->data, value);
  if (hw_json_is (&name, "\"_meta\""))
    return read_json (&self->meta, value);
  if (hw_json_is (&name, "\"topic\""))
    return read_text (&self->topic, name, value, error);
  if (hw_json_is (&name, "\"type\""))
    return read_text (&self->event_type, name, value, error);
  if (hw_json_is (&name, "\"principal\""))
    return read_text (&self->principal, name, value, error);
  if (hw_json_is (&name, "\"originatorClientId\""))
    return read_text (&self->originator, name, value, error);
  if (hw_json_is (&name, "\"key\""))
    return read_text (&self->key, name, value, error);
  if (hw_json_is (&name, "\"retain\""))
    return read_flag (&self->retain, name, value, error);
  if (hw_json_is (&name, "\"final\""))
    return read_flag (&self->final, name, value, error);
  if (hw_json_is (&name, "\"transient\""))
    return read_flag (&self->transient, name, value, error);
  if (hw_json_is (&name, "\"replace\""))
    return read_flag (&self->replace, name, value, error);
  if (hw_json_is (&name, "\"ttlMs\""))
    return read_number (&self->ttl_ms, name, value, error) &&
           (self->ttl_ms > 0 || hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION,
                                                   _ ("the member \"ttlMs\" must be at least 1")));
  if (hw_json_is (&name, "\"everyMs\""))
    return read_number (&self->every_ms, name, value, error) &&
           (self->every_ms > 0 ||
            hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION,
                               _ ("the member \"everyMs\" must be at least 1000")));
  if (hw_json_is (&name, "\"cron\""))
    return read_text (&self->cron, name, value, error);
  if (hw_json_is (&name, "\"timeZone\""))
    return read_text (&self->time_zone, name, value, error);
  if (hw_json_is (&name, "\"priority\""))
    return hw_json_get_int (&value, HW_JOB_PRIORITY_MAX, &self->priority) ||
           hw_failure_refuse (
             error, HEADWAY_ERROR_INVALID_OPTION,
             _ ("the member \"priority\" is %.*s; expected a whole number from -9 to 9"),
             (int) value.length, value.text);
  if (hw_json_is (&name, "\"delayMs\"") || hw_json_is (&name, "\"at\""))
    return read_time (self, name, value, error);
  return hw_failure_refuse (
    error, HEADWAY_ERROR_INVALID_DATA,
    _ ("unknown member %.*s in an event; put your own members inside \"data\""), (int) name.length,
    name.text);
}

static void
fill (char **text, const char *otherwise)
{
  if (*text == NULL)
    *text = g_strdup (otherwise);
}

static int
read_priority (const char *meta)
{
  HwJson value;
  int priority = 0;

  if (meta != NULL && strstr (meta, "jobPriority") != NULL &&
      hw_json_text_get_member (meta, "jobPriority", &value))
    hw_json_get_int (&value, HW_JOB_PRIORITY_MAX, &priority);
  return priority;
}

static gint64
read_timestamp (const char *meta)
{
  HwJson value;
  guint64 whole;
  double milliseconds;

  if (meta == NULL || !hw_json_text_get_member (meta, "serverTimestamp", &value))
    return 0;
  milliseconds = hw_json_get_uint (&value, G_MAXUINT64, &whole) ? (double) whole
                                                                : g_ascii_strtod (value.text, NULL);
  return milliseconds > -1e14 && milliseconds < 1e14 ? (gint64) (milliseconds * 1000) : 0;
}

static gboolean
is_utf8 (HwSlice json)
{
  guint64 bits = 0, word;
  gsize i = 0;

  for (; i + sizeof word <= json.length; i += sizeof word)
    {
      memcpy (&word, json.text + i, sizeof word);
      bits |= word;
    }
  /* Most envelopes are ASCII, and GLib looks at each byte. */
  if ((bits & G_GUINT64_CONSTANT (0x8080808080808080)) != 0)
    i = 0;
  return g_utf8_validate_len (json.text + i, json.length - i, NULL);
}

/* Copies @length bytes to *@room, and moves that behind the copy. */
static char *
keep (char **room, const char *bytes, gsize length)
{
  char *text = memcpy (*room, bytes, length);

  text[length] = '\0';
  *room += length + 1;
  return text;
}

static char *
keep_text (char **room, HwJson value)
{
  g_autofree char *decoded = NULL;

  if (*value.text == '"' && memchr (value.text, '\\', value.length) == NULL)
    return keep (room, value.text + 1, value.length - 2);
  decoded = hw_json_dup_string (&value, NULL);
  return decoded != NULL ? keep (room, decoded, strlen (decoded)) : keep (room, "", 0);
}

static void
keep_member (HeadwayEvent *self, HwJson name, HwJson value, char **room)
{
  if (hw_json_is (&name, "\"id\"") && hw_json_get_uint (&value, G_MAXUINT64, &self->resume_id))
    self->id = self->id != 0 ? self->id : self->resume_id;
  else if (hw_json_is (&name, "\"resumeId\""))
    hw_json_get_uint (&value, G_MAXUINT64, &self->resume_id);
  else if (hw_json_is (&name, "\"seq\""))
    hw_json_get_uint (&value, G_MAXUINT64, &self->id);
  else if (hw_json_is (&name, "\"data\""))
    self->data = keep (room, value.text, value.length);
  else if (hw_json_is (&name, "\"_meta\""))
    self->meta = keep (room, value.text, value.length);
  else if (hw_json_is (&name, "\"topic\""))
    self->topic = keep_text (room, value);
  else if (hw_json_is (&name, "\"type\""))
    self->event_type = keep_text (room, value);
  else if (hw_json_is (&name, "\"principal\""))
    self->principal = keep_text (room, value);
  else if (hw_json_is (&name, "\"originatorClientId\""))
    self->originator = keep_text (room, value);
  else if (hw_json_is (&name, "\"retain\""))
    self->retain = hw_json_is (&value, "true");
}

/* All members together are no longer than the envelope, so twice its size holds both. */
HeadwayEvent *
hw_received_from_envelope (HwSlice json)
{
  HeadwayEvent *self = g_object_new (HEADWAY_TYPE_EVENT, NULL);
  g_autofree char *repaired =
    is_utf8 (json) ? NULL : g_utf8_make_valid (json.text, (gssize) json.length);
  HwJsonIter iter;
  HwJson name, value;
  char *room, *empty;

  if (repaired != NULL)
    json = hw_slice_of (repaired);
  room = g_malloc (2 * json.length + 1);
  self->is_received = TRUE;
  self->envelope = keep (&room, json.text, json.length);
  /* Missing members point at the NUL of the envelope. */
  self->topic = self->event_type = self->principal = self->data = empty = room - 1;
  hw_json_iter_parse (&iter, self->envelope);
  while (iter.is_object && hw_json_iter_next (&iter, &name, &value))
    keep_member (self, name, value, &room);
  self->timestamp = read_timestamp (self->meta);
  self->priority = read_priority (self->meta);
  /* The envelope leaves out a topic that equals the type. */
  if (self->topic == empty && self->id != 0)
    self->topic = self->event_type;
  return self;
}

static char *
dup_child_string (GVariant *tuple, gsize index)
{
  g_autoptr (GVariant) child = g_variant_get_child_value (tuple, index);

  return g_variant_dup_string (child, NULL);
}

/* g_variant_get() would spend more time on its format string than on the event. */
HeadwayEvent *
hw_received_from_variant (GVariant *tuple, gboolean is_routed)
{
  HeadwayEvent *self = headway_event_new (NULL, NULL);
  g_autoptr (GVariant) id = g_variant_get_child_value (tuple, 0);
  g_autoptr (GVariant) timestamp = g_variant_get_child_value (tuple, 4);
  g_autoptr (GVariant) extra = g_variant_get_child_value (tuple, 6);

  self->id = g_variant_get_uint64 (id);
  self->topic = dup_child_string (tuple, 1);
  self->event_type = dup_child_string (tuple, 2);
  self->principal = dup_child_string (tuple, 3);
  self->timestamp = g_variant_get_int64 (timestamp) / 1000 * 1000;
  self->data = dup_child_string (tuple, 5);
  self->is_received = TRUE;
  self->is_routed = is_routed;
  self->resume_id = is_routed ? 0 : self->id;
  if (g_variant_n_children (extra) > 0)
    {
      g_variant_lookup (extra, "client", "s", &self->originator);
      g_variant_lookup (extra, "retain", "b", &self->retain);
      g_variant_lookup (extra, "resume-id", "t", &self->resume_id);
      g_variant_lookup (extra, "meta", "s", &self->meta);
    }
  if (self->meta == NULL)
    self->meta =
      g_strdup_printf ("{\"serverTimestamp\":%" G_GINT64_FORMAT "}", self->timestamp / 1000);
  self->priority = read_priority (self->meta);
  return self;
}

static gboolean
read_draft (HeadwayEvent *self, const char *json, GError **error)
{
  HwJsonIter iter;
  HwJson name, value;
  g_autoptr (GError) cause = NULL;

  if (hw_json_iter_parse (&iter, json) == HW_JSON_INVALID &&
      json[strspn (json, " \t\r\n")] == '{' &&
      !hw_json_validate (json, strlen (json), HW_JSON_DEPTH_MAX + 1, NULL, &cause))
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA, _ ("invalid JSON at byte %u"),
                              (guint) hw_error_get_details (cause)->position);
  if (!iter.is_object)
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA, _ ("expected a JSON object"));
  while (hw_json_iter_next (&iter, &name, &value))
    if (!read_member (self, name, value, error))
      return FALSE;
  return self->data != NULL || hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                                                  _ ("the member \"data\" is missing"));
}

/**
 * headway_event_new_from_json:
 * @json: a JSON object in the format that `POST /bus/{bus}/events` accepts
 * @defaults: (nullable): supplies the topic, type, principal, originator, flags and times that
 * @json omits
 * @error: return location for an error
 *
 * Creates an event for publishing from its JSON form. The members `id`, `seq` and `v` are ignored,
 * so the output of [method@Headway.Event.to_json] can be published again.
 *
 * Returns: (transfer full): the event
 */
HeadwayEvent *
headway_event_new_from_json (const char *json, HeadwayEvent *defaults, GError **error)
{
  g_autoptr (HeadwayEvent) self = headway_event_new (NULL, NULL);

  g_return_val_if_fail (json != NULL, NULL);

  if (defaults != NULL)
    hw_draft_copy_options (self, defaults);
  if (!read_draft (self, json, error))
    return NULL;
  /* An event that was published before has its priority in `_meta`. A copy of it keeps that
   * priority, unless the JSON gives another. */
  if (read_priority (self->meta) != 0 &&
      !hw_json_text_get_member (json, "priority", &(HwJson){ 0 }))
    self->priority = read_priority (self->meta);
  if (defaults != NULL)
    {
      if (!hw_draft_is_scheduled (self))
        fill (&self->cron, defaults->cron);
      if (self->cron != NULL)
        fill (&self->time_zone, defaults->time_zone);
      if (self->delay_ms == 0 && self->at == 0 && self->cron == NULL)
        {
          self->delay_ms = defaults->delay_ms;
          self->at = defaults->at;
        }
      fill (&self->topic, defaults->topic);
      fill (&self->event_type, defaults->event_type);
      fill (&self->principal, defaults->principal);
      fill (&self->originator, defaults->originator);
    }
  fill (&self->topic, self->event_type);
  return g_steal_pointer (&self);
}

/* --- Writing -------------------------------------------------------------------------------- */

/* The functions of GString cost more than the short pieces that an event is made of. */
static inline void
append (GString *json, const char *text, gsize length)
{
  if (json->len + length >= json->allocated_len)
    {
      g_string_append_len (json, text, (gssize) length);
      return;
    }
  memcpy (json->str + json->len, text, length);
  json->len += length;
  json->str[json->len] = '\0';
}

/* @start: the member up to its value. @text: (nullable). */
static inline void
append_text (GString *json, const char *start, const char *text)
{
  if (text == NULL)
    return;
  append (json, start, strlen (start));
  hw_json_append_string (json, text, strlen (text));
}

/* A line end between two tokens becomes a blank. */
static inline void
append_json (GString *json, const char *start, const char *text)
{
  gsize from = json->len;

  if (text == NULL)
    return;
  append (json, start, strlen (start));
  append (json, text, strlen (text));
  if (strpbrk (text, "\r\n") != NULL)
    g_strdelimit (json->str + from, "\r\n", ' ');
}

static void
append_envelope (HeadwayEvent *self, GString *json)
{
  const char *type = headway_event_get_event_type (self);

  g_string_append_c (json, '{');
  if (self->resume_id != 0)
    g_string_append_printf (json, "\"%s\":%" G_GUINT64_FORMAT ",",
                            self->id != 0 ? "id" : "resumeId", self->resume_id);
  if (self->id != 0 && self->is_routed)
    g_string_append_printf (json, "\"seq\":%" G_GUINT64_FORMAT ",", self->id);
  append_text (json, "\"v\":1,\"type\":", type);
  append_json (json, ",\"data\":", self->data);
  if (g_strcmp0 (self->topic, "") != 0 && g_strcmp0 (self->topic, type) != 0)
    append_text (json, ",\"topic\":", self->topic);
  if (g_strcmp0 (self->principal, "") != 0)
    append_text (json, ",\"principal\":", self->principal);
  append_text (json, ",\"originatorClientId\":", self->originator);
  append_json (json, ",\"retain\":", self->retain ? "true" : NULL);
  append_json (json, ",\"_meta\":", self->meta);
  g_string_append_c (json, '}');
}

/**
 * headway_event_to_json:
 * @self: an event
 *
 * Serializes the event on one line, as the JSON envelope that subscribers receive over HTTP.
 *
 * Returns: (transfer full): the envelope
 */
char *
headway_event_to_json (HeadwayEvent *self)
{
  GString *json;

  g_return_val_if_fail (HEADWAY_IS_EVENT (self), NULL);

  if (self->envelope != NULL)
    return g_strdup (self->envelope);
  json = g_string_new (NULL);
  append_envelope (self, json);
  return g_string_free (json, FALSE);
}

static gboolean
check_json (const char *text, GError **error)
{
  g_autoptr (GError) failure = NULL;

  if (G_LIKELY (hw_json_validate (text, strlen (text), HW_JSON_DEPTH_MAX, NULL, &failure)))
    return TRUE;
  if (g_ascii_isalpha (*text))
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                              _ ("%s; a JSON string needs double quotes"), failure->message);
  return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA, "%s", failure->message);
}

static inline gboolean
check_text (const char *name, const char *text, HeadwayError code, GError **error)
{
  return text == NULL || g_utf8_validate (text, -1, NULL) ||
         hw_failure_refuse (error, code, _ ("\"%s\" of the event is not valid UTF-8"), name);
}

/* Checks a whole year, because zones such as Europe/London equal UTC only in winter. */
static gboolean
is_local_zone_utc (void)
{
  time_t at = time (NULL);
  struct tm local;

  tzset ();
  for (guint month = 0; month < 12; month++, at += 31 * 24 * 60 * 60)
    if (localtime_r (&at, &local) == NULL || local.tm_gmtoff != 0)
      return FALSE;
  return TRUE;
}

/* headwayd reads an expression without a zone in UTC, whereas its author probably means local time.
 * The hour is fixed if its field does not begin with `*`, and in all macros but @hourly. */
static gboolean
needs_zone (const char *cron)
{
  return g_regex_match_simple ("^\\s*(@(?!hourly)|[^@\\s]\\S*\\s+[^*\\s])", cron,
                               G_REGEX_CASELESS | G_REGEX_RAW, 0) &&
         !is_local_zone_utc ();
}

gboolean
hw_draft_check (const HeadwayEvent *draft, GError **error)
{
  if (draft->topic == NULL && draft->event_type == NULL)
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_DATA,
                              _ ("an event needs a topic or a type"));
  if (draft->key != NULL && draft->key[strspn (draft->key, HW_KEY_CHARACTERS)] != '\0')
    return hw_failure_refuse (
      error, HEADWAY_ERROR_INVALID_OPTION,
      _ ("a key may contain only the characters A-Z a-z 0-9 . _ : @ / + = -"));
  if (has_wrong_unit (draft->at))
    return hw_failure_refuse (
      error, HEADWAY_ERROR_INVALID_OPTION,
      _ ("\"at\" is in microseconds since 1970, not in seconds or milliseconds"));
  if (draft->cron != NULL && draft->time_zone == NULL && needs_zone (draft->cron))
    return hw_failure_refuse (
      error, HEADWAY_ERROR_INVALID_OPTION,
      _ ("a cron expression with a fixed hour needs a time zone, because the local one is not UTC; "
         "set time-zone to a name such as Europe/Berlin, or to UTC"));
  return check_json (draft->data != NULL ? draft->data : "", error) &&
         (draft->meta == NULL || check_json (draft->meta, error)) &&
         check_text ("topic", draft->topic, HEADWAY_ERROR_INVALID_TOPIC, error) &&
         check_text ("event-type", draft->event_type, HEADWAY_ERROR_INVALID_TYPE, error) &&
         check_text ("principal", draft->principal, HEADWAY_ERROR_INVALID_PRINCIPAL, error) &&
         check_text ("cron", draft->cron, HEADWAY_ERROR_INVALID_OPTION, error) &&
         check_text ("time-zone", draft->time_zone, HEADWAY_ERROR_INVALID_OPTION, error) &&
         check_text ("originator", draft->originator, HEADWAY_ERROR_INVALID_OPTION, error);
}

/* Rounds up, so that an event is never early. */
static guint64
get_at_ms (const HeadwayEvent *draft)
{
  return draft->at == 0 ? 0 : ((guint64) MAX (draft->at, 1) + 999) / 1000;
}

static inline void
append_number (GString *json, const char *name, guint64 number)
{
  if (number > 0)
    g_string_append_printf (json, ",\"%s\":%" G_GUINT64_FORMAT, name, number);
}

void
hw_draft_append_json (const HeadwayEvent *draft, const char *key, GString *json)
{
  append_json (json, "{\"data\":", draft->data);
  append_text (json, ",\"topic\":", draft->topic);
  append_text (json, ",\"type\":", draft->event_type);
  append_text (json, ",\"principal\":", draft->principal);
  append_text (json, ",\"originatorClientId\":", draft->originator);
  append_text (json, ",\"key\":", key);
  append_json (json, ",\"retain\":", draft->retain ? "true" : NULL);
  append_json (json, ",\"final\":", draft->final ? "true" : NULL);
  append_json (json, ",\"transient\":", draft->transient ? "true" : NULL);
  append_json (json, ",\"replace\":", draft->replace ? "true" : NULL);
  append_json (json, ",\"restore\":", draft->restore ? "true" : NULL);
  append_number (json, "ttlMs", draft->ttl_ms);
  append_number (json, "delayMs", draft->delay_ms);
  append_number (json, "at", get_at_ms (draft));
  append_number (json, "everyMs", draft->every_ms);
  append_text (json, ",\"cron\":", draft->cron);
  append_text (json, ",\"timeZone\":", draft->time_zone);
  if (draft->priority != 0)
    g_string_append_printf (json, ",\"priority\":%d", draft->priority);
  append_json (json, ",\"_meta\":", draft->meta);
  g_string_append_c (json, '}');
}

GVariant *
hw_draft_to_variant (const HeadwayEvent *draft, const char *key)
{
  g_auto (GVariantDict) options = G_VARIANT_DICT_INIT (NULL);
  const char *const texts[][2] = { { "type", draft->event_type },
                                   { "principal", draft->principal },
                                   { "client", draft->originator },
                                   { "meta", draft->meta },
                                   { "cron", draft->cron },
                                   { "time-zone", draft->time_zone },
                                   { "key", key } };

  for (gsize i = 0; i < G_N_ELEMENTS (texts); i++)
    if (texts[i][1] != NULL)
      g_variant_dict_insert (&options, texts[i][0], "s", texts[i][1]);
  if (draft->retain)
    g_variant_dict_insert (&options, "retain", "b", TRUE);
  if (draft->final)
    g_variant_dict_insert (&options, "final", "b", TRUE);
  if (draft->transient)
    g_variant_dict_insert (&options, "transient", "b", TRUE);
  if (draft->replace)
    g_variant_dict_insert (&options, "replace", "b", TRUE);
  if (draft->restore)
    g_variant_dict_insert (&options, "restore", "b", TRUE);
  if (draft->ttl_ms > 0)
    g_variant_dict_insert (&options, "ttl-ms", "t", draft->ttl_ms);
  if (draft->delay_ms > 0)
    g_variant_dict_insert (&options, "delay-ms", "t", draft->delay_ms);
  if (draft->at != 0)
    g_variant_dict_insert (&options, "at", "t", get_at_ms (draft));
  if (draft->every_ms > 0)
    g_variant_dict_insert (&options, "every-ms", "t", draft->every_ms);
  if (draft->priority != 0)
    g_variant_dict_insert (&options, "priority", "i", draft->priority);
  return g_variant_new ("(ss@a{sv})", hw_draft_get_topic (draft), draft->data,
                        g_variant_dict_end (&options));
}
