/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/event.h"

#include "base/digits.h"
#include "base/error.h"
#include "base/operations.h"
#include "engine/event/topic.h"

#include <malloc.h>
#include <string.h>

#define TYPE_DEFAULT "message"

/* The member of `_meta` that names the handler which has changed the data. headwayd removes it from
 * published events, because a publisher could use it to blame a handler. Refusing it would break
 * programs that forward events. */
#define REWRITTEN_BY "rewrittenBy"
#define TTL_MS       "ttlMs"
#define TRANSIENT    "transient"
#define JOB_PRIORITY "jobPriority"

/* Bodies up to this size are written on the stack first. So the event gets a block of the exact
 * size. A block that shrinks afterwards would leave a hole behind every event of the ring. */
#define BODY_ON_STACK 2048

/* Bytes of `{"id":` and the largest id. */
#define HEAD_MAX 22

#if GLIB_SIZEOF_VOID_P == 8
static_assert (sizeof (HwEvent) == 40);
#endif
/* `,"v":1,"type":"` and `","data":` stand before the data. */
static_assert (HW_TYPE_MAX + 24 <= G_MAXUINT8);
/* The tail has topic, principal, client, meta, their names and a timestamp. An escaped topic is up
 * to twice as long. */
#define TAIL_MAX (2 * HW_TOPIC_MAX + 2 * HW_PRINCIPAL_MAX + HW_CLIENT_MAX + HW_META_MAX + 224)
static_assert (TAIL_MAX < 1 << 14);
static_assert (HEAD_MAX + G_MAXUINT8 + HW_EVENT_CEILING + TAIL_MAX < 1 << HW_EVENT_SIZE_BITS);

/* --- The envelope --------------------------------------------------------------------------- */

/* Positions in an envelope, as offsets from the comma behind the id. */
typedef struct
{
  gsize length;
  gsize data_offset;
  gsize data_length;
  gsize meta_offset;
  gsize meta_length;
} EnvelopeLayout;

static char *
put (char *to, const char *text, gsize length)
{
  memcpy (to, text, length);
  return to + length;
}

#define PUT_LITERAL(to, literal) put ((to), (literal), sizeof (literal) - 1)

static char *
put_number (char *to, gint64 number)
{
  char digits[HW_DIGITS_MAX];
  char *end = digits + sizeof digits;
  char *at = hw_digits_write_before (end, number < 0 ? -(guint64) number : (guint64) number);

  if (number < 0)
    *to++ = '-';
  return put (to, at, (gsize) (end - at));
}

/* Only quotes and backslashes need an escape, because topics hold no control characters. */
static char *
put_escaped (char *to, const char *text)
{
  for (const char *at = text; *at != '\0'; at++)
    {
      if (*at == '"' || *at == '\\')
        *to++ = '\\';
      *to++ = *at;
    }
  return to;
}

/* An upper bound of the bytes that envelope_write() writes. */
static gsize
envelope_size_max (const HwPublication *publication)
{
  gsize topic = publication->topic != NULL ? 2 * strlen (publication->topic) : 0;
  gsize client = publication->client != NULL ? strlen (publication->client) : 0;

  return 192 + strlen (publication->type) + topic + client + strlen (publication->principal->name) +
         publication->data_length + publication->meta_length;
}

static char *
put_line (char *to, const char *text, gsize length)
{
  hw_json_copy_line (to, text, length);
  return to + length;
}

/* Writes `_meta` with the publisher's members as they are, and always with a finite
 * serverTimestamp. */
static char *
put_meta (char *to, const HwPublication *publication, gint64 timestamp_us)
{
  HwJson meta = { publication->meta, publication->meta_length, HW_JSON_OBJECT };
  HwJson timestamp, name;
  HwJsonIter iter;
  gboolean is_empty;
  const char *end;

  if (publication->meta == NULL)
    {
      to = PUT_LITERAL (to, "{\"serverTimestamp\":");
      to = put_number (to, timestamp_us / 1000);
      return PUT_LITERAL (to, "}");
    }

  end = meta.text + meta.length;
  if (!hw_json_get_member (&meta, "serverTimestamp", &timestamp))
    {
      hw_json_iter_init (&iter, &meta);
      is_empty = !hw_json_iter_next (&iter, &name, &timestamp);
      to = put_line (to, meta.text, meta.length - 1);
      to = is_empty ? PUT_LITERAL (to, "\"serverTimestamp\":")
                    : PUT_LITERAL (to, ",\"serverTimestamp\":");
      to = put_number (to, timestamp_us / 1000);
      return PUT_LITERAL (to, "}");
    }
  if (hw_json_is_finite (&timestamp))
    return put_line (to, meta.text, meta.length);

  to = put_line (to, meta.text, timestamp.text - meta.text);
  to = put_number (to, timestamp_us / 1000);
  return put_line (to, timestamp.text + timestamp.length, end - timestamp.text - timestamp.length);
}

/* Writes the envelope from `,"v":1` to the closing brace. The part before it depends
 * on the id, which comes later. A synthetic event has no id, so its envelope is complete.
 *
 * @to: envelope_size_max() bytes. @publication: checked, with a type. @timestamp_us: becomes
 * serverTimestamp, unless the publisher gave a finite number. */
static void
envelope_write (char *to,
                const HwPublication *publication,
                gboolean is_synthetic,
                gint64 timestamp_us,
                EnvelopeLayout *layout)
{
  const char *principal = publication->principal->name;
  char *at = to;

  at = is_synthetic ? PUT_LITERAL (at, "{\"v\":1,\"type\":\"")
                    : PUT_LITERAL (at, ",\"v\":1,\"type\":\"");
  at = put (at, publication->type, strlen (publication->type));
  at = PUT_LITERAL (at, "\",\"data\":");
  layout->data_offset = at - to;
  layout->data_length = publication->data_length;
  at = put_line (at, publication->data, publication->data_length);
  if (publication->topic != NULL && strcmp (publication->topic, publication->type) != 0)
    {
      at = PUT_LITERAL (at, ",\"topic\":\"");
      at = put_escaped (at, publication->topic);
      *at++ = '"';
    }
  if (*principal != '\0')
    {
      at = PUT_LITERAL (at, ",\"principal\":\"");
      at = put (at, principal, strlen (principal));
      *at++ = '"';
    }
  if (publication->client != NULL)
    {
      at = PUT_LITERAL (at, ",\"originatorClientId\":\"");
      at = put (at, publication->client, strlen (publication->client));
      *at++ = '"';
    }
  at = PUT_LITERAL (at, ",\"_meta\":");
  layout->meta_offset = at - to;
  at = put_meta (at, publication, timestamp_us);
  layout->meta_length = at - to - layout->meta_offset;
  *at++ = '}';
  layout->length = at - to;
}

/* Bytes of `{"id":<id>`. */
static gsize
envelope_head_length (guint64 id)
{
  gsize length = strlen ("{\"id\":") + 1;

  for (; id >= 100; id /= 100)
    length += 2;
  return id >= 10 ? length + 1 : length;
}

/* Writes `{"id":<id>` so that it ends just before @end. Returns its length. */
static gsize
envelope_write_head (char *end, guint64 id)
{
  char *at = hw_digits_write_before (end, id);

  at -= strlen ("{\"id\":");
  memcpy (at, "{\"id\":", strlen ("{\"id\":"));
  return end - at;
}

/* --- Events --------------------------------------------------------------------------------- */

static gsize
event_body_length (const HwEvent *self)
{
  return (gsize) self->size - self->head_length;
}

static const char *
event_strings (const HwEvent *self)
{
  return self->bytes + event_body_length (self);
}

/* The strings of an event that its block keeps. */
typedef struct
{
  const char *texts[3]; /* type, topic, client */
  gsize sizes[3];       /* with NUL; 0: not kept */
  guint flags;
} Names;

static inline void
names_init (Names *self, const HwPublication *publication)
{
  *self = (Names){ { publication->type, publication->topic, publication->client }, { 0 }, 0 };
  self->sizes[0] = strlen (publication->type) + 1;
  if (self->sizes[0] == sizeof TYPE_DEFAULT &&
      memcmp (publication->type, TYPE_DEFAULT, sizeof TYPE_DEFAULT) == 0)
    {
      self->flags |= HW_EVENT_TYPE_DEFAULT;
      self->sizes[0] = 0;
    }
  if (publication->topic != NULL && strcmp (publication->topic, publication->type) != 0)
    {
      self->flags |= HW_EVENT_OWN_TOPIC;
      self->sizes[1] = strlen (publication->topic) + 1;
    }
  if (publication->client != NULL)
    {
      self->flags |= HW_EVENT_HAS_CLIENT;
      self->sizes[2] = strlen (publication->client) + 1;
    }
}

static void
put_names (char *to, const Names *names)
{
  for (guint i = 0; i < G_N_ELEMENTS (names->texts); i++)
    if (names->sizes[i] > 0)
      to = (char *) memcpy (to, names->texts[i], names->sizes[i]) + names->sizes[i];
}

/* Precondition: @self has its body, and room for @names behind it. */
static inline void
event_init (HwEvent *self, const EnvelopeLayout *layout, const Names *names, guint flags)
{
  self->ref_count = 1;
  self->flags = flags | names->flags;
  self->head_length = 0;
  self->id = 0;
  self->data_offset = layout->data_offset;
  self->tail_length = layout->length - layout->data_offset - layout->data_length;
  self->meta_length = layout->meta_length;
  self->size = layout->length;
  put_names (self->bytes + layout->length, names);
}

/* The bytes that the allocator has given, and the word that it keeps before them. */
static gsize
measure (HwEvent *self)
{
  return malloc_usable_size (self) + sizeof (gsize);
}

/* Precondition: @self has its principal. hw_event_unref() takes the bytes off again. */
static void
count_memory (HwEvent *self)
{
  if (self->principal->table != NULL)
    self->principal->table->event_bytes += measure (self);
}

static HwEvent *
event_build (const HwPublication *publication, guint flags, HwInstant now)
{
  gboolean is_synthetic = (flags & HW_EVENT_SYNTHETIC) != 0;
  gsize body_max = envelope_size_max (publication);
  gsize fixed_size = sizeof (HwEvent);
  char on_stack[BODY_ON_STACK];
  EnvelopeLayout layout;
  HwEvent *self;
  Names names;

  names_init (&names, publication);
  fixed_size += names.sizes[0] + names.sizes[1] + names.sizes[2];
  if (body_max <= sizeof on_stack)
    {
      envelope_write (on_stack, publication, is_synthetic, now.real_us, &layout);
      self = g_malloc (fixed_size + layout.length);
      memcpy (self->bytes, on_stack, layout.length);
    }
  else
    {
      self = g_malloc (fixed_size + body_max);
      envelope_write (self->bytes, publication, is_synthetic, now.real_us, &layout);
      self = g_realloc (self, fixed_size + layout.length);
    }
  g_assert (layout.length < 1 << HW_EVENT_SIZE_BITS);
  event_init (self, &layout, &names, flags);
  self->timestamp_us = now.real_us;
  self->principal = hw_principal_ref (publication->principal);
  self->cost = publication->data_length + publication->meta_length +
               (publication->topic != NULL ? strlen (publication->topic) : 0);
  count_memory (self);
  return self;
}

/* A publisher gives a topic, a type or both (docs/http-api.md). This sets the missing one. */
static gboolean
check_names (HwPublication *publication, GError **error)
{
  if (publication->topic == NULL && publication->type == NULL)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_TOPIC,
                           "an event needs a topic or a type");
      return FALSE;
    }
  if (publication->type == NULL)
    publication->type = TYPE_DEFAULT;
  if (!hw_type_check (publication->type, strlen (publication->type), error))
    return FALSE;
  if (hw_type_is_reserved (publication->type, strlen (publication->type)))
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_TYPE, "type \"%s\" is reserved for headwayd",
                   publication->type);
      return FALSE;
    }
  if (publication->topic == NULL)
    publication->topic = publication->type;
  return hw_topic_check (publication->topic, strlen (publication->topic), error) &&
         (publication->client == NULL ||
          hw_client_check (publication->client, strlen (publication->client), error));
}

static gboolean
check_sizes (const HwPublication *publication, guint64 cost_max, GError **error)
{
  guint64 cost;

  if (publication->meta != NULL && publication->meta_length > HW_META_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, HW_META_MAX,
                               "meta is %" G_GSIZE_FORMAT " bytes long; the limit is %d bytes",
                               publication->meta_length, HW_META_MAX);
      return FALSE;
    }
  cost_max = MIN (cost_max, HW_EVENT_CEILING);
  cost = (guint64) publication->data_length + strlen (publication->topic) +
         (publication->meta != NULL ? publication->meta_length : 0);
  if (cost > cost_max)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, cost_max,
                               "the event is %" G_GUINT64_FORMAT
                               " bytes long (data, topic and meta); the limit is %" G_GUINT64_FORMAT
                               " bytes (event-max-bytes)",
                               cost, cost_max);
      return FALSE;
    }
  return TRUE;
}

static gboolean
check_json (HwPublication *publication, GError **error)
{
  HwJson data, meta;

  if (!publication->is_valid_json)
    {
      if (!hw_json_validate (publication->data, publication->data_length, HW_JSON_DEPTH_MAX, &data,
                             error))
        {
          g_prefix_error_literal (error, "data: ");
          return FALSE;
        }
      publication->data = data.text;
      publication->data_length = data.length;
    }
  if (publication->meta == NULL)
    return TRUE;
  if (!hw_json_validate (publication->meta, publication->meta_length, HW_JSON_DEPTH_MAX, &meta,
                         error))
    {
      g_prefix_error_literal (error, "meta: ");
      return FALSE;
    }
  if (meta.type != HW_JSON_OBJECT)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "meta must be a JSON object");
      return FALSE;
    }
  publication->meta = meta.text;
  publication->meta_length = meta.length;
  return TRUE;
}

/* Gives @publication a `_meta` in which the member @member is the JSON text @json, or is missing if
 * @json is NULL. Returns: (transfer full): the memory of that `_meta`. */
static char *
set_meta_member (HwPublication *publication, const char *member, const char *json)
{
  GString *meta = g_string_new ("{");
  HwJson name, value;
  HwJsonIter iter;

  if (json != NULL)
    g_string_append_printf (meta, "\"%s\":%s", member, json);
  if (publication->meta != NULL)
    hw_json_iter_init (&iter,
                       &(HwJson){ publication->meta, publication->meta_length, HW_JSON_OBJECT });
  while (publication->meta != NULL && hw_json_iter_next (&iter, &name, &value))
    if (!hw_json_string_equals (&name, member))
      g_string_append_printf (meta, "%s%.*s:%.*s", meta->len > 1 ? "," : "", (int) name.length,
                              name.text, (int) value.length, value.text);
  g_string_append_c (meta, '}');
  publication->meta = meta->str;
  publication->meta_length = meta->len;
  return g_string_free (meta, FALSE);
}

/* Builds the event with REWRITTEN_BY set to @rewriter, or without that member if @rewriter is NULL.
 */
static HwEvent *
event_build_marked (HwPublication publication, const char *rewriter, guint flags, HwInstant now)
{
  g_autofree char *json = rewriter != NULL ? g_strconcat ("\"", rewriter, "\"", NULL) : NULL;
  [[maybe_unused]] g_autofree char *meta = set_meta_member (&publication, REWRITTEN_BY, json);

  return event_build (&publication, flags | HW_EVENT_HAS_META, now);
}

/* The lifetime of a value is kept in `_meta`, so every store and every copy has it. */
static HwEvent *
event_build_expiring (HwPublication publication, guint flags, HwInstant now, GError **error)
{
  g_autofree char *json = g_strdup_printf ("%" G_GINT64_FORMAT, publication.ttl_ms);
  [[maybe_unused]] g_autofree char *meta = NULL;
  [[maybe_unused]] g_autofree char *next_meta = NULL;

  if (!publication.is_retained)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                           "only a retained value can be transient or have a time to live; set "
                           "\"retain\" (--retain) as well");
      return NULL;
    }
  if (publication.ttl_ms < 0 || publication.ttl_ms > HW_SCHEDULE_MS_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, HW_SCHEDULE_MS_MAX,
                               "the time to live is %s ms; expected 1 ms to a year (366 days)",
                               json);
      return NULL;
    }
  meta = set_meta_member (&publication, TTL_MS, publication.ttl_ms > 0 ? json : NULL);
  next_meta = set_meta_member (&publication, TRANSIENT, publication.is_transient ? "true" : NULL);
  flags |= (publication.ttl_ms > 0 ? HW_EVENT_HAS_TTL : 0) |
           (publication.is_transient ? HW_EVENT_TRANSIENT : 0);
  return event_build_marked (publication, NULL, flags, now);
}

/* Whether its `_meta` has a member that only headwayd may write. */
static gboolean
claims_member (const HwPublication *publication)
{
  HwJson name, value;
  HwJsonIter iter;

  if (publication->meta == NULL)
    return FALSE;
  hw_json_iter_init (&iter,
                     &(HwJson){ publication->meta, publication->meta_length, HW_JSON_OBJECT });
  while (hw_json_iter_next (&iter, &name, &value))
    if (hw_json_string_equals (&name, REWRITTEN_BY) ||
        hw_json_string_equals (&name, JOB_PRIORITY) ||
        (publication->is_retained &&
         (hw_json_string_equals (&name, TTL_MS) || hw_json_string_equals (&name, TRANSIENT))))
      return TRUE;
  return FALSE;
}

/* Older releases cannot load a further member of the envelope, so the priority is in `_meta`. */
static HwEvent *
event_build_with_members (HwPublication publication, guint flags, HwInstant now, GError **error)
{
  g_autofree char *json =
    publication.priority != 0 ? g_strdup_printf ("%d", publication.priority) : NULL;
  [[maybe_unused]] g_autofree char *meta = set_meta_member (&publication, JOB_PRIORITY, json);

  if (publication.ttl_ms != 0 || publication.is_transient || publication.is_retained)
    return event_build_expiring (publication, flags, now, error);
  return event_build_marked (publication, NULL, flags, now);
}

HwEvent *
hw_event_new (const HwPublication *publication, guint64 cost_max, HwInstant now, GError **error)
{
  HwPublication checked = *publication;
  guint flags = 0;

  g_return_val_if_fail (publication->principal != NULL, NULL);
  g_return_val_if_fail (publication->data != NULL, NULL);

  if (checked.meta == NULL)
    checked.meta_length = 0;
  if (!check_names (&checked, error) || !check_sizes (&checked, cost_max, error) ||
      !check_json (&checked, error))
    return NULL;

  if (checked.is_final)
    flags |= HW_EVENT_FINAL;
  if (checked.is_retained)
    flags |= HW_EVENT_RETAINED;
  if (checked.meta != NULL)
    flags |= HW_EVENT_HAS_META;
  if (G_UNLIKELY (checked.ttl_ms != 0 || checked.is_transient || checked.priority != 0 ||
                  claims_member (&checked)))
    return event_build_with_members (checked, flags, now, error);
  return event_build (&checked, flags, now);
}

HwEvent *
hw_event_new_with_data (const HwEvent *self,
                        const char *data,
                        gsize length,
                        const char *rewriter,
                        guint64 cost_max,
                        GError **error)
{
  HwInstant stamped = { .real_us = self->timestamp_us };
  gsize old_length;
  const char *old_data = hw_event_get_data (self, &old_length);
  guint64 rest;
  HwPublication publication;
  HwEvent *event;
  HwJson json;

  rest = self->cost - old_length;
  cost_max = MIN (cost_max, HW_EVENT_CEILING);
  if (length + rest > cost_max)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, (gint64) cost_max,
                               "with the handler's data the event is %" G_GUINT64_FORMAT
                               " bytes long; the limit is %" G_GUINT64_FORMAT " bytes%s",
                               length + rest, cost_max,
                               cost_max < HW_EVENT_CEILING ? " (event-max-bytes)" : "");
      return NULL;
    }
  if (!hw_json_validate (data, length, HW_JSON_DEPTH_MAX, &json, error))
    return NULL;

  publication = (HwPublication){
    .topic = hw_event_get_topic (self),
    .type = hw_event_get_type (self),
    .principal = self->principal,
    .client = hw_event_get_client (self),
    .data = json.text,
    .data_length = json.length,
  };
  /* This `_meta` has a serverTimestamp already, which stays the same. */
  publication.meta = hw_event_get_meta (self, &publication.meta_length);
  if (json.length == old_length && memcmp (json.text, old_data, old_length) == 0)
    event = event_build (&publication, self->flags, stamped);
  else
    event = event_build_marked (publication, rewriter, self->flags, stamped);
  event->cost = rest + json.length;
  if (self->id > 0)
    hw_event_set_id (event, self->id);
  return event;
}

HwEvent *
hw_event_new_restamped (const HwEvent *self,
                        HwPrincipal *principal,
                        HwInstant now,
                        gint64 scheduled_ms)
{
  HwPublication publication = {
    .topic = hw_event_get_topic (self),
    .type = hw_event_get_type (self),
    .principal = principal,
    .client = hw_event_get_client (self),
  };
  g_autofree char *due =
    scheduled_ms != 0 ? g_strdup_printf ("%" G_GINT64_FORMAT, scheduled_ms) : NULL;
  [[maybe_unused]] g_autofree char *meta = NULL;
  [[maybe_unused]] g_autofree char *dated = NULL;
  HwEvent *event;

  publication.data = hw_event_get_data (self, &publication.data_length);
  publication.meta = hw_event_get_meta (self, &publication.meta_length);
  meta = set_meta_member (&publication, "serverTimestamp", NULL);
  if (due != NULL)
    dated = set_meta_member (&publication, "scheduledAt", due);
  event = event_build (&publication, self->flags | (due != NULL ? HW_EVENT_HAS_META : 0), now);
  event->cost = self->cost;
  return event;
}

char *
hw_event_dup_traceparent (const HwEvent *self)
{
  HwJson meta = { .type = HW_JSON_OBJECT };
  HwJson value;

  meta.text = hw_event_get_meta (self, &meta.length);
  if (meta.length < HW_TRACEPARENT_LENGTH || !hw_json_get_member (&meta, "traceparent", &value) ||
      value.type != HW_JSON_STRING || value.length != HW_TRACEPARENT_LENGTH + 2 ||
      strspn (value.text + 1, "0123456789abcdef-") != HW_TRACEPARENT_LENGTH)
    return NULL;
  return g_strndup (value.text + 1, HW_TRACEPARENT_LENGTH);
}

/* An older release has let publishers write any value here. */
int
hw_event_read_priority (const HwEvent *self)
{
  HwJson meta = { .type = HW_JSON_OBJECT };
  HwJson value;

  meta.text = hw_event_get_meta (self, &meta.length);
  if (memmem (meta.text, meta.length, JOB_PRIORITY, strlen (JOB_PRIORITY)) == NULL ||
      !hw_json_get_member (&meta, JOB_PRIORITY, &value))
    return 0;
  if (value.length == 1)
    return g_ascii_digit_value (value.text[0]);
  return value.length == 2 && value.text[0] == '-' ? -g_ascii_digit_value (value.text[1]) : 0;
}

gint64
hw_event_get_ttl_ms (const HwEvent *self)
{
  HwJson meta = { .type = HW_JSON_OBJECT };
  HwJson value;

  if ((self->flags & HW_EVENT_HAS_TTL) == 0)
    return 0;
  meta.text = hw_event_get_meta (self, &meta.length);
  return hw_json_get_member (&meta, TTL_MS, &value) ? g_ascii_strtoll (value.text, NULL, 10) : 0;
}

HwEvent *
hw_event_new_synthetic (
  const char *type, const char *data, gsize length, HwPrincipal *system, HwInstant now)
{
  HwPublication publication = {
    .type = type,
    .principal = system,
    .data = data,
    .data_length = length,
  };

  return event_build (&publication, HW_EVENT_SYNTHETIC | HW_EVENT_IGNORES_FILTERS, now);
}

HwEvent *
hw_event_new_session_closed (const char *bus_name, HwPrincipal *system, HwInstant now)
{
  /* A bus name has no character that JSON escapes. */
  g_autofree char *data =
    g_strdup_printf ("{\"sessionId\":\"%s\",\"reason\":\"closed\"}", bus_name);
  HwPublication publication = {
    .topic = "session_closed",
    .type = "session_closed",
    .principal = system,
    .data = data,
    .data_length = strlen (data),
  };

  return event_build (&publication, HW_EVENT_IGNORES_FILTERS, now);
}

void
hw_event_set_id (HwEvent *self, guint64 id)
{
  g_return_if_fail (self->id == 0 && (self->flags & HW_EVENT_SYNTHETIC) == 0);
  g_return_if_fail (id > 0 && id <= HW_ID_MAX);

  self->id = id;
  self->head_length = envelope_head_length (id);
  self->size += self->head_length;
}

void
hw_event_unref (HwEvent *self)
{
  if (--self->ref_count > 0)
    return;
  if (self->principal->table != NULL)
    self->principal->table->event_bytes -= measure (self);
  hw_principal_unref (self->principal);
  g_free (self);
}

/* Returns the string behind the type, or the first one if the block keeps no type. */
static const char *
event_behind_type (const HwEvent *self)
{
  const char *strings = event_strings (self);

  return (self->flags & HW_EVENT_TYPE_DEFAULT) != 0 ? strings : strings + strlen (strings) + 1;
}

const char *
hw_event_get_topic (const HwEvent *self)
{
  if (hw_event_is_synthetic (self))
    return "";
  return (self->flags & HW_EVENT_OWN_TOPIC) != 0 ? event_behind_type (self)
                                                 : hw_event_get_type (self);
}

const char *
hw_event_get_type (const HwEvent *self)
{
  return (self->flags & HW_EVENT_TYPE_DEFAULT) != 0 ? TYPE_DEFAULT : event_strings (self);
}

const char *
hw_event_get_client (const HwEvent *self)
{
  const char *behind_type;

  if ((self->flags & HW_EVENT_HAS_CLIENT) == 0)
    return NULL;
  behind_type = event_behind_type (self);
  return (self->flags & HW_EVENT_OWN_TOPIC) != 0 ? behind_type + strlen (behind_type) + 1
                                                 : behind_type;
}

char *
hw_event_write_envelope (const HwEvent *self, char *to)
{
  gsize body_length = event_body_length (self);

  to += self->head_length;
  if (self->head_length > 0)
    envelope_write_head (to, self->id);
  memcpy (to, self->bytes, body_length);
  return to + body_length;
}

const char *
hw_event_get_meta (const HwEvent *self, gsize *length)
{
  if ((self->flags & HW_EVENT_HAS_META) == 0)
    {
      *length = 0;
      return NULL;
    }
  *length = self->meta_length;
  return event_strings (self) - 1 - self->meta_length;
}

/* --- For the store -------------------------------------------------------------------------- */

/* The flags that the envelope does not tell. */
#define SAVED_FLAGS                                                                                \
  (HW_EVENT_FINAL | HW_EVENT_IGNORES_FILTERS | HW_EVENT_HAS_META | HW_EVENT_RETAINED |             \
   HW_EVENT_HAS_TTL | HW_EVENT_TRANSIENT)

HwEventFacts
hw_event_save (const HwEvent *self, guint64 id, GString *lines)
{
  gsize start = lines->len + envelope_head_length (id);

  g_string_set_size (lines, start + event_body_length (self) + 1);
  envelope_write_head (lines->str + start, id);
  *put (lines->str + start, self->bytes, event_body_length (self)) = '\n';
  return (HwEventFacts){
    .timestamp_us = GINT64_TO_LE (self->timestamp_us),
    .cost = GUINT32_TO_LE ((guint32) self->cost),
    .flags = GUINT16_TO_LE (self->flags & SAVED_FLAGS),
    .tail_length = GUINT16_TO_LE ((guint16) self->tail_length),
  };
}

/* A saved envelope, read in the order in which envelope_write() has written it. */
typedef struct
{
  const char *at;
  const char *end;
  const char *body;
  EnvelopeLayout layout;
  guint64 id;
  char type[HW_TYPE_MAX + 1];
  char topic[HW_TOPIC_MAX + 1];
  char principal[HW_PRINCIPAL_MAX + 1];
  char client[HW_CLIENT_MAX + 1];
} Saved;

static inline gboolean
skip (Saved *self, const char *text)
{
  if ((gsize) (self->end - self->at) < strlen (text) || memcmp (self->at, text, strlen (text)) != 0)
    return FALSE;
  self->at += strlen (text);
  return TRUE;
}

/* Reads the string behind @opening, or "" if the envelope has no such member. */
static inline gboolean
read_string (Saved *self, const char *opening, char *to, gsize max)
{
  const char *at, *end = self->end;

  *to = '\0';
  if (!skip (self, opening))
    return TRUE;
  for (at = self->at; at + 1 < end && *at != '"' && max > 0; max--)
    {
      if (*at == '\\')
        at++;
      *to++ = *at++;
    }
  *to = '\0';
  self->at = at;
  return skip (self, "\"");
}

static gsize
find_tail_length (const char *line, gsize length)
{
  HwJson json, data;

  if (!hw_json_validate (line, length, HW_JSON_DEPTH_MAX + 1, &json, NULL) ||
      json.type != HW_JSON_OBJECT || !hw_json_get_member (&json, "data", &data))
    return 0;
  return (gsize) (line + length - data.text) - data.length;
}

static gboolean
read_saved (Saved *self, const char *line, gsize length, const HwEventFacts *facts)
{
  gsize tail_length = GUINT16_FROM_LE (facts->tail_length);

  if (tail_length == 0)
    tail_length = find_tail_length (line, length);
  self->at = line;
  self->end = line + length;
  if (length >= 1 << HW_EVENT_SIZE_BITS || !skip (self, "{\"id\":"))
    return FALSE;
  for (self->id = 0; self->at < self->end && g_ascii_isdigit (*self->at); self->at++)
    self->id = self->id * 10 + (guint) (*self->at - '0');
  self->body = self->at;
  if (self->id > HW_ID_MAX ||
      !read_string (self, ",\"v\":1,\"type\":\"", self->type, HW_TYPE_MAX) ||
      !skip (self, ",\"data\":") || tail_length >= (gsize) (self->end - self->at))
    return FALSE;
  self->layout.length = (gsize) (self->end - self->body);
  self->layout.data_offset = (gsize) (self->at - self->body);
  self->layout.data_length = (gsize) (self->end - self->at) - tail_length;
  self->at += self->layout.data_length;
  if (!read_string (self, ",\"topic\":\"", self->topic, HW_TOPIC_MAX) ||
      !read_string (self, ",\"principal\":\"", self->principal, HW_PRINCIPAL_MAX) ||
      !read_string (self, ",\"originatorClientId\":\"", self->client, HW_CLIENT_MAX) ||
      !skip (self, ",\"_meta\":{"))
    return FALSE;
  self->layout.meta_length = (gsize) (self->end - self->at);
  return TRUE;
}

gboolean
hw_event_load_names (const char *line, gsize length, const HwEventFacts *facts, HwEventNames *names)
{
  gsize tail_length = GUINT16_FROM_LE (facts->tail_length);
  Saved saved;

  if (names->text != NULL && tail_length >= names->length && tail_length < length &&
      memcmp (line + length - tail_length, names->text, names->length) == 0)
    return TRUE;
  if (!read_saved (&saved, line, length, facts))
    return FALSE;
  g_stpcpy (names->topic, *saved.topic != '\0' ? saved.topic : saved.type);
  g_stpcpy (names->principal, saved.principal);
  /* The type, which stands for a missing topic, is in front of the data. */
  names->text =
    *saved.topic != '\0' ? saved.body + saved.layout.data_offset + saved.layout.data_length : NULL;
  names->length = names->text != NULL ? (gsize) (saved.at - names->text) : 0;
  return TRUE;
}

gboolean
hw_event_load_topic (const char *line,
                     gsize length,
                     const HwEventFacts *facts,
                     char topic[HW_TOPIC_MAX + 1])
{
  Saved saved;

  if (!read_saved (&saved, line, length, facts))
    return FALSE;
  g_stpcpy (topic, *saved.topic != '\0' ? saved.topic : saved.type);
  return TRUE;
}

HwEvent *
hw_event_load (const char *line,
               gsize length,
               const HwEventFacts *facts,
               HwPrincipalTable *principals)
{
  HwPrincipal *principal;
  HwEvent *self;
  Saved saved;
  Names names;

  if (!read_saved (&saved, line, length, facts))
    return NULL;
  principal = *saved.principal != '\0'
                ? hw_principal_table_intern (principals, saved.principal, NULL)
                : hw_principal_ref (principals->system);
  if (principal == NULL)
    return NULL;
  names_init (&names, &(HwPublication){
                        .type = saved.type,
                        .topic = *saved.topic != '\0' ? saved.topic : NULL,
                        .client = *saved.client != '\0' ? saved.client : NULL,
                      });
  self = g_malloc (sizeof *self + saved.layout.length + names.sizes[0] + names.sizes[1] +
                   names.sizes[2]);
  memcpy (self->bytes, saved.body, saved.layout.length);
  event_init (self, &saved.layout, &names, GUINT16_FROM_LE (facts->flags) & SAVED_FLAGS);
  self->timestamp_us = GINT64_FROM_LE (facts->timestamp_us);
  self->principal = principal;
  self->cost = GUINT32_FROM_LE (facts->cost);
  count_memory (self);
  if (saved.id > 0)
    hw_event_set_id (self, saved.id);
  return self;
}
