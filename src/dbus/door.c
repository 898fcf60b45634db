/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/door.h"

#include "base/clock.h"
#include "base/names.h"
#include "base/text.h"
#include "dbus/dropped.h"
#include "dbus/promise.h"
#include "engine/culprits.h"
#include "engine/event/topic.h"

#include <gio/gunixfdlist.h>
#include <string.h>

#define LINGER_MS (60 * 1000)

/* Bytes that the arguments of a call may have, unless its method allows more. */
#define CALL_BYTES_MAX (1024 * 1024)

/* Freeing smaller arguments while their call waits would gain too little. */
#define KEPT_BYTES_MAX 2048

/* The system bus disconnects the sender of a message over 32 MiB, and a message takes more bytes on
 * the wire than in a GVariant. */
#define REPLY_BYTES_MAX (20 * 1024 * 1024)

/* Bytes of an error message, which may quote an argument of any length. */
#define TEXT_MAX 2048

#define QUOTES_HINT                                                                                \
  "; gdbus removes one pair of quotes and interprets backslashes, so give it a JSON string as "    \
  "'\"\\\"text\\\"\"'"

/* An entry of the table of methods. */
typedef struct
{
  const char *name;
  const HwDBusMethod *method;
  const HwDBusInterface *interface; /* nullable: of any object, or none */
  char *signature;                  /* owned */
} Method;

/* --- Paths ---------------------------------------------------------------------------------- */

/* Returns: (nullable): what follows the path of a bus in @path. */
static const char *
skip_bus (const char *path)
{
  return g_str_has_prefix (path, HW_DBUS_BUS_PREFIX)
           ? strchrnul (path + strlen (HW_DBUS_BUS_PREFIX), '/')
           : NULL;
}

char *
hw_dbus_path_find_bus (const char *path)
{
  const char *rest = skip_bus (path);
  g_autofree char *bus_path = rest != NULL ? g_strndup (path, (gsize) (rest - path)) : NULL;

  return bus_path != NULL ? hw_dbus_path_to_bus (bus_path) : NULL;
}

/* All kinds of name are escaped like those of buses. */
char *
hw_dbus_path_decode (const char *element)
{
  g_autofree char *as_bus = g_strconcat (HW_DBUS_BUS_PREFIX, element, NULL);

  return hw_dbus_path_to_bus (as_bus);
}

char *
hw_dbus_path_find_group (const char *path)
{
  const char *rest = skip_bus (path);

  if (rest == NULL || !g_str_has_prefix (rest, HW_DBUS_GROUP_INFIX))
    return NULL;
  return hw_dbus_path_decode (rest + strlen (HW_DBUS_GROUP_INFIX));
}

/* Returns: (transfer full): a slash and @element, escaped. An underscore in @element is
 * taken literally unless it starts an escape that a name can need. */
static char *
escape_element (const char *element)
{
  g_autoptr (GString) name = g_string_new (NULL);

  for (const char *at = element; *at != '\0'; at++)
    {
      char byte = '\0';

      if (*at == '_' && g_ascii_isxdigit (at[1]) && g_ascii_isxdigit (at[2]))
        byte = (char) (g_ascii_xdigit_value (at[1]) * 16 + g_ascii_xdigit_value (at[2]));
      if (g_ascii_isalnum (byte) ? at == element && g_ascii_isdigit (byte)
                                 : hw_bus_name_check ((char[]){ 'a', byte }, 2, NULL))
        {
          g_string_append_c (name, byte);
          at += 2;
        }
      else
        g_string_append_c (name, *at);
    }
  return hw_dbus_path_encode ("/", name->str);
}

/* Returns: (transfer full) (nullable): @path with the names of its bus and group escaped, or NULL
 * if they are already, or if it is too long for such a path. */
static char *
suggest_path (const char *path)
{
  g_auto (GStrv) elements = strlen (path) < TEXT_MAX ? g_strsplit (path + 1, "/", -1) : NULL;
  g_autoptr (GString) escaped = g_string_new (NULL);

  if (elements == NULL)
    return NULL;
  for (guint i = 0; elements[i] != NULL; i++)
    {
      g_autofree char *element = escape_element (elements[i]);

      g_string_append (escaped, element);
    }
  return g_str_equal (escaped->str, path) ? NULL : g_strdup (escaped->str);
}

/* --- Methods -------------------------------------------------------------------------------- */

static void
method_free (gpointer data)
{
  Method *method = data;

  g_free (method->signature);
  g_free (method);
}

static const HwDBusMethod *
find_method (const HwDBusMethod *methods, const char *name)
{
  while (methods->name != NULL && !g_str_equal (methods->name, name))
    methods++;
  g_assert (methods->handle != NULL);
  return methods;
}

void
hw_dbus_door_learn (HwDBusDoor *self,
                    const GDBusInterfaceInfo *info,
                    const HwDBusMethod *methods,
                    const HwDBusInterface *interface)
{
  for (guint i = 0; info->methods != NULL && info->methods[i] != NULL; i++)
    {
      GDBusMethodInfo *method_info = info->methods[i];
      g_autoptr (GString) signature = g_string_new (NULL);
      Method *method = g_new (Method, 1);

      for (guint j = 0; method_info->in_args != NULL && method_info->in_args[j] != NULL; j++)
        g_string_append (signature, method_info->in_args[j]->signature);
      *method =
        (Method){ g_intern_string (method_info->name), find_method (methods, method_info->name),
                  interface, g_strdup (signature->str) };
      g_hash_table_insert (self->methods, g_strconcat (info->name, ".", method_info->name, NULL),
                           method);
    }
}

static void
reject_large (HwDBusCall *call, gsize bytes, gsize bytes_max)
{
  GError *error = NULL;

  hw_set_error_with_limit (&error, HW_ERROR_TOO_LARGE, (gint64) bytes_max,
                           "the arguments of %s are %" G_GSIZE_FORMAT
                           " bytes long, but the limit is %" G_GSIZE_FORMAT,
                           g_dbus_message_get_member (call->message), bytes, bytes_max);
  hw_dbus_peer_report (call->peer, error);
  hw_dbus_call_fail (call, error);
}

/* The specification allows a call without an interface. Some members exist in several. */
static Method *
lookup_member (HwDBusDoor *self, const char *member, const HwDBusObject *object)
{
  Method *found = NULL;
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->methods);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      Method *method = value;

      if (g_str_equal (method->name, member) &&
          (found == NULL || (object != NULL && method->interface == object->interface)))
        found = method;
    }
  return found;
}

HwDBusObject *
hw_dbus_door_lookup (HwDBusDoor *self, const HwDBusPeer *peer, const char *path)
{
  HwDBusObject *object = g_hash_table_lookup (self->objects, path);

  if (object != NULL)
    return hw_dbus_object_ref (object);
  return self->find_object != NULL ? self->find_object (self, peer, path) : NULL;
}

/* @object: (nullable). */
static Method *
lookup_method (HwDBusDoor *self, GDBusMessage *message, const HwDBusObject *object)
{
  const char *interface = g_dbus_message_get_interface (message);
  g_autofree char *name = NULL;

  if (interface == NULL)
    return lookup_member (self, g_dbus_message_get_member (message), object);
  name = g_strconcat (interface, ".", g_dbus_message_get_member (message), NULL);
  return g_hash_table_lookup (self->methods, name);
}

/* A process that ends before Headway could look might have come from a sandbox. */
static void
refuse_unknown (HwDBusCall *call)
{
  hw_security_monitor_add (call->door->engine->security, HW_SECURITY_NOT_AUTHORIZED,
                           call->peer->caller.uid, NULL, NULL, hw_clock_now ());
  hw_dbus_call_refuse (
    call, HW_ERROR_NOT_AUTHORIZED,
    "cannot identify the process behind connection %s; a caller must keep running "
    "until it has received the reply",
    call->peer->name);
}

/* Returns: (transfer full) (nullable): the bus at @path, unless the caller may use every bus. */
static char *
get_judged_bus (const HwDBusCall *call, const char *path)
{
  g_autofree char *name = call->peer->caller.may_all ? NULL : hw_dbus_path_find_bus (path);

  return name != NULL && hw_bus_name_check (name, strlen (name), NULL) ? g_steal_pointer (&name)
                                                                       : NULL;
}

gboolean
hw_dbus_call_may_see (const HwDBusCall *self, const char *path)
{
  g_autofree char *bus = get_judged_bus (self, path);

  return bus == NULL || hw_engine_may_use (self->door->engine, &self->peer->caller, bus);
}

/* A caller without any right hears this first, so that it cannot find out which buses exist. */
static gboolean
check_path (const HwDBusCall *call, GError **error)
{
  g_autofree char *bus = get_judged_bus (call, g_dbus_message_get_path (call->message));

  return bus == NULL || hw_engine_check_right (call->door->engine, &call->peer->caller, bus,
                                               HW_RIGHT_USE, hw_clock_now (), error);
}

static gboolean
check_access (HwDBusObject *object, const HwDBusPeer *peer, gboolean only_reads, GError **error)
{
  const HwDBusInterface *interface = object->interface;

  if (only_reads && interface->may_read != NULL && interface->may_read (object, peer))
    return TRUE;
  return interface->check_caller == NULL || interface->check_caller (object, peer, error);
}

gboolean
hw_dbus_object_check_reader (HwDBusObject *self, const HwDBusPeer *peer, GError **error)
{
  return check_access (self, peer, TRUE, error);
}

static void
handle_large (HwDBusCall *call, const HwDBusMethod *method)
{
  method->handle (g_rc_box_acquire (call));
  if (call->message != NULL && call->arguments == NULL)
    g_dbus_message_set_body (call->message, NULL);
  g_rc_box_release (call);
}

void
hw_dbus_call_handle (HwDBusCall *call)
{
  HwDBusDoor *self = call->door;
  GDBusMessage *message = call->message;
  HwDBusObject *object = hw_dbus_door_lookup (self, call->peer, g_dbus_message_get_path (message));
  Method *method = lookup_method (self, message, object);
  gsize bytes, bytes_max;
  GError *error = NULL;

  call->object = object;
  if (!check_path (call, &error))
    {
      hw_dbus_call_fail (call, error);
      return;
    }
  if (object == NULL &&
      (method == NULL || (method->interface != NULL && !method->method->is_early)))
    {
      hw_dbus_call_reject_path (call);
      return;
    }
  if (method == NULL ||
      (object != NULL && method->interface != NULL && method->interface != object->interface))
    {
      hw_dbus_call_reject_method (call);
      return;
    }
  if (!g_str_equal (g_dbus_message_get_signature (message), method->signature))
    {
      /* gdbus guesses the types if the path has nothing to introspect. */
      g_autofree char *escaped =
        object == NULL ? suggest_path (g_dbus_message_get_path (message)) : NULL;

      if (escaped != NULL)
        hw_dbus_call_reject_path (call);
      else
        hw_dbus_call_reject (call, HW_DBUS_INVALID_ARGS,
                             "the arguments of %s must be of type \"(%s)\"", method->name,
                             method->signature);
      return;
    }
  bytes = call->arguments != NULL ? g_variant_get_size (call->arguments) : 0;
  bytes_max = method->method->bytes_max > 0 ? method->method->bytes_max : CALL_BYTES_MAX;
  if (bytes > bytes_max)
    reject_large (call, bytes, bytes_max);
  else if (object != NULL && method->interface != NULL &&
           !check_access (object, call->peer, method->method->only_reads, &error))
    hw_dbus_call_fail (call, error);
  else if (self->is_shut_down && method->method->begins)
    hw_dbus_call_refuse (call, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  else if (bytes > KEPT_BYTES_MAX)
    handle_large (call, method->method);
  else
    method->method->handle (call);
}

static void
handle (HwDBusPeer *peer, GDBusMessage *message, gpointer user_data)
{
  HwDBusCall *call = g_rc_box_new (HwDBusCall);

  *call = (HwDBusCall){ hw_dbus_door_ref (user_data), hw_dbus_peer_ref (peer), NULL, message,
                        g_dbus_message_get_body (message) };
  call->door->n_calls++;
  if (peer->shortcuts.length > 0)
    peer->read_shortcuts (&peer->shortcuts);
  if (peer->caller.principal == NULL)
    refuse_unknown (call);
  else if ((g_queue_is_empty (&peer->promises) || !hw_dbus_promise_hold (call)) &&
           !hw_dbus_promise_hold_for_lookup (call))
    hw_dbus_call_handle (call);
}

/* --- Construction and closing --------------------------------------------------------------- */

HwDBusDoor *
hw_dbus_door_new (HwDBusConnection *connection,
                  HwEngine *engine,
                  HwStreamHub *hub,
                  HwTokens *tokens,
                  gboolean is_session)
{
  HwDBusDoor *self = g_rc_box_new0 (HwDBusDoor);

  self->connection = g_object_ref (connection);
  self->engine = g_object_ref (engine);
  self->hub = g_object_ref (hub);
  self->tokens = g_object_ref (tokens);
  self->is_session = is_session;
  self->peers =
    hw_dbus_peers_new (connection, is_session, engine->principals, engine->security, handle, self);
  self->callees = hw_callees_new ();
  self->methods = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, method_free);
  self->objects = g_hash_table_new_full (g_str_hash, g_str_equal, NULL, hw_dbus_object_unref);
  g_queue_init (&self->publishers);
  g_queue_init (&self->takes);
  self->linger_ms = LINGER_MS;
  return self;
}

HwDBusDoor *
hw_dbus_door_ref (HwDBusDoor *self)
{
  return g_rc_box_acquire (self);
}

static void
door_clear (gpointer data)
{
  HwDBusDoor *self = data;

  g_free (self->machine_id);
  g_hash_table_unref (self->objects);
  g_hash_table_unref (self->methods);
  hw_callees_unref (self->callees);
  g_object_unref (self->peers);
  g_object_unref (self->tokens);
  g_object_unref (self->hub);
  g_object_unref (self->engine);
  g_object_unref (self->connection);
}

void
hw_dbus_door_unref (HwDBusDoor *self)
{
  g_rc_box_release_full (self, door_clear);
}

void
hw_dbus_door_open (HwDBusDoor *self)
{
  g_return_if_fail (!self->is_open);

  self->is_open = TRUE;
  hw_dbus_peers_open (self->peers);
}

void
hw_dbus_door_stop (HwDBusDoor *self)
{
  g_autoptr (GList) objects = g_hash_table_get_values (self->objects);

  self->is_shut_down = TRUE;
  /* An answer may take its object out of the table. */
  g_list_foreach (objects, (GFunc) (void (*) (void)) hw_dbus_object_ref, NULL);
  for (GList *at = objects; at != NULL; at = at->next)
    {
      HwDBusObject *object = at->data;

      if (object->interface->stop != NULL)
        object->interface->stop (object);
      hw_dbus_object_unref (object);
    }
  hw_dbus_peers_end_held (self->peers);
}

void
hw_dbus_door_close (HwDBusDoor *self)
{
  GHashTableIter iter;
  gpointer object;

  self->is_shut_down = TRUE;
  self->is_open = FALSE;
  /* Ends what peers have here, which holds the door. */
  hw_dbus_peers_clear (self->peers);
  for (g_hash_table_iter_init (&iter, self->objects); g_hash_table_iter_next (&iter, NULL, &object);
       g_hash_table_iter_init (&iter, self->objects))
    hw_dbus_door_remove (self, object);
}

/* --- Objects -------------------------------------------------------------------------------- */

gpointer
hw_dbus_object_new (HwDBusDoor *door, const HwDBusInterface *interface, gsize size)
{
  HwDBusObject *self = g_rc_box_alloc0 (size);

  self->interface = interface;
  self->door = hw_dbus_door_ref (door);
  return self;
}

gpointer
hw_dbus_object_ref (gpointer object)
{
  return g_rc_box_acquire (object);
}

static void
object_clear (gpointer data)
{
  HwDBusObject *self = data;

  self->interface->clear (self);
  hw_dbus_door_unref (self->door);
  g_free (self->path);
}

void
hw_dbus_object_unref (gpointer object)
{
  g_rc_box_release_full (object, object_clear);
}

void
hw_dbus_add (GVariantBuilder *dict, const char *key, const char *format, ...)
{
  va_list args;

  va_start (args, format);
  g_variant_builder_add (dict, "{sv}", key, g_variant_new_va (format, NULL, &args));
  va_end (args);
}

GVariant *
hw_dbus_object_read (HwDBusObject *self)
{
  GVariantBuilder builder;

  g_variant_builder_init (&builder, G_VARIANT_TYPE_VARDICT);
  self->interface->add_properties (self, &builder);
  return g_variant_ref_sink (g_variant_builder_end (&builder));
}

GVariant *
hw_dbus_object_describe (HwDBusObject *self, GVariant *properties)
{
  GVariant *entry = g_variant_new ("{s@a{sv}}", self->interface->info->name, properties);

  return g_variant_new_array (NULL, &entry, 1);
}

/* Every user hears of new objects on the system bus, so only the name is told there. Returns:
 * (transfer floating): an `a{sa{sv}}`. */
static GVariant *
describe_in_public (HwDBusObject *self)
{
  g_autofree char *name = hw_dbus_path_to_bus (self->path);
  g_autoptr (GVariant) properties = NULL;

  if (self->door->is_session)
    properties = hw_dbus_object_read (self);
  else
    properties = g_variant_ref_sink (g_variant_new_parsed ("{'Name': <%s>}", name));
  return hw_dbus_object_describe (self, properties);
}

/* Tells clients of the ObjectManager. */
static void
announce (HwDBusObject *object, const char *signal, GVariant *arguments)
{
  hw_dbus_connection_emit (object->door->connection, NULL, HW_DBUS_PATH,
                           HW_DBUS_OBJECT_MANAGER_INTERFACE, signal, arguments);
}

void
hw_dbus_door_add (HwDBusDoor *self, gpointer object, char *path)
{
  HwDBusObject *added = hw_dbus_object_ref (object);

  added->path = path;
  g_hash_table_insert (self->objects, path, added);
  if (added->interface->is_managed && self->is_open)
    announce (added, "InterfacesAdded",
              g_variant_new ("(o@a{sa{sv}})", path, describe_in_public (added)));
}

void
hw_dbus_door_remove (HwDBusDoor *self, gpointer object)
{
  HwDBusObject *removed = object;
  const char *names[] = { removed->interface->info->name, NULL };

  if (removed->path == NULL || g_hash_table_lookup (self->objects, removed->path) != removed)
    return;
  if (removed->interface->is_managed)
    announce (removed, "InterfacesRemoved", g_variant_new ("(o^as)", removed->path, names));
  g_hash_table_remove (self->objects, removed->path);
}

gboolean
hw_dbus_door_claim_socket (HwDBusDoor *self, HwDBusPeer *peer, HwClaim *claim, GError **error)
{
  GError *refusal = NULL;

  if (hw_engine_claim_sockets (self->engine, &peer->caller, claim, 1, &refusal))
    return TRUE;
  hw_dbus_peer_report (peer, refusal);
  g_propagate_error (error, refusal);
  return FALSE;
}

/* --- Answers -------------------------------------------------------------------------------- */

static void
answer (HwDBusCall *self, const char *error_name, GVariant *body, GUnixFDList *fds)
{
  if (error_name != NULL)
    hw_dbus_dropped_report (self->door->engine->security, &self->peer->caller, self->message,
                            error_name);
  hw_dbus_peer_answer (self->peer, self->door->connection, hw_dbus_peer_get_serial (self->message),
                       error_name, body, fds);
  g_clear_object (&self->message);
  g_clear_pointer (&self->object, hw_dbus_object_unref);
  hw_dbus_peer_unref (self->peer);
  hw_dbus_door_unref (self->door);
  g_rc_box_release (self);
}

void
hw_dbus_call_deliver (HwDBusCall *self, GVariant *value)
{
  answer (self, NULL, value, NULL);
}

void
hw_dbus_call_return (HwDBusCall *self, GVariant *value)
{
  g_autoptr (GVariant) owned = value != NULL ? g_variant_ref_sink (value) : NULL;
  gsize bytes = owned != NULL ? g_variant_get_size (owned) : 0;
  GError *error = NULL;

  if (bytes > REPLY_BYTES_MAX)
    hw_set_error_with_limit (
      &error, HW_ERROR_TOO_LARGE, REPLY_BYTES_MAX,
      "the reply would be %zu bytes long, but the limit on D-Bus is %d; use HTTP instead", bytes,
      REPLY_BYTES_MAX);
  else if (!hw_dbus_account_can_take (&self->peer->account, bytes))
    hw_set_error_with_limit (&error, HW_ERROR_QUOTA_EXCEEDED, 0,
                             "the message bus has no room for a reply of %zu bytes, because "
                             "clients are not reading theirs; try again later",
                             bytes);
  if (error == NULL)
    {
      answer (self, NULL, owned, NULL);
      return;
    }
  hw_dbus_peer_report (self->peer, error);
  hw_dbus_call_fail (self, error);
}

void
hw_dbus_call_return_fd (HwDBusCall *self, int fd)
{
  g_autoptr (GUnixFDList) fds = g_unix_fd_list_new_from_array (&fd, 1);

  answer (self, NULL, g_variant_new ("(h)", 0), fds);
}

/* Returns: (transfer full): valid UTF-8. */
static char *
shorten (const char *text)
{
  return g_utf8_make_valid (text, (gssize) hw_text_cut (text, strlen (text), TEXT_MAX));
}

char *
hw_dbus_door_explain (HwDBusDoor *self, HwDBusPeer *peer, const GError *error)
{
  const HwErrorDetails *details = hw_error_get_details (error);
  g_autoptr (GError) told = hw_culprits_disclose (self->engine, &peer->caller, error);
  g_autofree char *text = shorten (told->message);

  if (details == NULL || details->retry_after_ms < 0 || strstr (text, "retry-after-ms=") != NULL)
    return g_steal_pointer (&text);
  return g_strdup_printf ("%s, retry-after-ms=%" G_GINT64_FORMAT, text, details->retry_after_ms);
}

void
hw_dbus_call_fail (HwDBusCall *self, GError *error)
{
  g_autoptr (GError) owned = error;
  g_autofree char *text = hw_dbus_door_explain (self->door, self->peer, error);
  gboolean is_bad_json = g_error_matches (error, HW_ERROR, HW_ERROR_INVALID_DATA) &&
                         hw_error_get_details (error)->position >= 0;
  GVariant *body =
    g_variant_new_take_string (g_strconcat (text, is_bad_json ? QUOTES_HINT : "", NULL));

  answer (self, hw_error_table[error->code].dbus_name, g_variant_new_tuple (&body, 1), NULL);
}

void
hw_dbus_call_finish (HwDBusCall *self, GError *error)
{
  if (error != NULL)
    hw_dbus_call_fail (self, error);
  else
    hw_dbus_call_return (self, NULL);
}

void
hw_dbus_call_refuse (HwDBusCall *self, HwError code, const char *format, ...)
{
  va_list args;
  GError *error;

  va_start (args, format);
  error = g_error_new_valist (HW_ERROR, (int) code, format, args);
  va_end (args);
  hw_dbus_call_fail (self, error);
}

void
hw_dbus_call_reject (HwDBusCall *self, const char *name, const char *format, ...)
{
  g_autofree char *text = NULL;
  g_autofree char *shown = NULL;
  va_list args;

  va_start (args, format);
  text = g_strdup_vprintf (format, args);
  va_end (args);
  shown = shorten (text);
  answer (self, name, g_variant_new ("(s)", shown), NULL);
}

void
hw_dbus_call_reject_path (HwDBusCall *self)
{
  const char *path = g_dbus_message_get_path (self->message);
  g_autofree char *group = hw_dbus_path_find_group (path);
  g_autofree char *name = group != NULL ? hw_dbus_path_find_bus (path) : hw_dbus_path_to_bus (path);
  g_autofree char *escaped = suggest_path (path);
  const GError *unknown =
    name != NULL ? hw_engine_get_schema_error (self->door->engine, name) : NULL;

  if (name != NULL)
    hw_engine_seek (self->door->engine, name);
  if (!g_str_has_prefix (path, HW_DBUS_BUS_PREFIX))
    hw_dbus_call_reject (self, HW_DBUS_UNKNOWN_METHOD, "Object does not exist at path \"%s\"",
                         path);
  /* A worker exits when its bus is gone, but waits for a headwayd that restarts. */
  else if (group != NULL && self->door->is_shut_down)
    hw_dbus_call_refuse (self, HW_ERROR_UNAVAILABLE, "headwayd is stopping");
  else if (unknown != NULL)
    hw_dbus_call_refuse (self, HW_ERROR_UNAVAILABLE, "%s", unknown->message);
  else if (name != NULL && hw_bus_is_prefix (name) && g_utf8_validate (name, -1, NULL))
    hw_dbus_call_refuse (self, HW_ERROR_NO_SUCH_BUS,
                         "\"%s\" is a prefix and no bus; only handlers can name a prefix", name);
  /* Both an unescaped "job_20" and an escaped "job " have such a path. */
  else if (escaped != NULL && name != NULL && g_utf8_validate (name, -1, NULL))
    hw_dbus_call_refuse (self, HW_ERROR_NO_SUCH_BUS,
                         "there is no bus \"%s\"; if the object path was not escaped, use %s", name,
                         escaped);
  else if (escaped != NULL)
    hw_dbus_call_refuse (self, HW_ERROR_NO_SUCH_BUS,
                         "there is no bus at %s; names are escaped in object paths, so use %s",
                         path, escaped);
  else if (name != NULL)
    hw_dbus_call_refuse (self, HW_ERROR_NO_SUCH_BUS, "there is no bus \"%s\"", name);
  else
    hw_dbus_call_refuse (self, HW_ERROR_NO_SUCH_BUS, "there is no bus at %s", path);
}

void
hw_dbus_call_reject_method (HwDBusCall *self)
{
  const char *interface = g_dbus_message_get_interface (self->message);

  hw_dbus_call_reject (self, HW_DBUS_UNKNOWN_METHOD,
                       "No such method \"%s\" of interface \"%s\" on object at path %s",
                       g_dbus_message_get_member (self->message),
                       interface != NULL ? interface : "", g_dbus_message_get_path (self->message));
}
