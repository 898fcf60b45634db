/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/bridge/mirror.h"

#include "cli/bridge/pacer.h"
#include "cli/cli.h"

#include <glib/gi18n.h>
#include <string.h>

#define STANDARD       "org.freedesktop.DBus."
#define PROPERTIES     STANDARD "Properties"
#define INTROSPECTABLE STANDARD "Introspectable"
#define OBJECT_MANAGER STANDARD "ObjectManager"

/* The system bus lets a connection wait for 128 replies, and counts a call that has timed out. So
 * calls have no timeout, and a service that hangs holds only this many. */
#define CALLS_MAX 2
/* The memory limit for one service: its paths, properties, interface descriptions and waiting
 * calls. */
#define BYTES_MAX   (8 * 1024 * 1024)
#define ENTRY_BYTES 256 /* the overhead that is counted for each path, interface or call */

/* A token bucket for signals. Each signal costs one token, plus one per KiB. When the bucket is
 * empty, the match rule is removed for a while, so that the message bus stops sending the flood. */
#define TOKENS_MAX        10000
#define TOKENS_PER_SECOND 4000
#define PAUSE_MS          500

/* A signal of a new object is held back for up to this long, until introspection has given the
 * names of its arguments. */
#define HOLD_MS 300
/* An object that a signal or a property mentions is introspected after this delay. systemd loads a
 * unit for any call to it, and then sends UnitNew and UnitRemoved. Introspecting at once would
 * repeat that forever. */
#define PROBE_MS 100
/* Reading a service is retried, because some services take their name before they export their
 * objects. After RETRIES_QUIET retries the user is told, and the delay doubles each time, so that
 * the last retry comes after a minute. */
#define RETRY_MS      250
#define RETRIES_QUIET 3
#define RETRIES_MAX   10
/* The user is told about a service that has not replied for this long. */
#define SILENCE_MS 5000

typedef struct
{
  GHashTable *interfaces; /* owned: name (owned) → a{sv} (owned), or NULL until it has been read */
  /* Owned: the name (owned) of each interface that waits to be read again → whether its properties
   * are to be removed if that fails. */
  GHashTable *outdated;
  gboolean is_known;     /* introspection has ended, or is not needed */
  gboolean is_described; /* introspection has shown a non-standard interface */
  gboolean is_reported;  /* the user has been told that nothing is there */
} Object;

typedef struct
{
  HwMirror *mirror; /* borrowed; already freed if the call is cancelled */
  char *key;        /* owned: path, interface and method, for finding duplicates */
  char *path;       /* owned */
  char *interface;  /* owned: for GetAll(), its argument */
  const char *method;
  HwMirrorReply on_reply;
  gboolean wants_errors; /* `on_reply` gets NULL after an error */
} Call;

struct _HwMirror
{
  GDBusConnection *connection; /* owned */
  char *name;                  /* owned */
  char *owner;                 /* owned */
  const HwMirrorListener *listener;
  gpointer user_data;
  gboolean introspects;   /* hw_mirror_explore() has been called */
  gboolean finds_objects; /* hw_mirror_explore() got no paths, so all objects are mirrored */

  GHashTable *objects;   /* owned: path (owned) → Object (owned) */
  GHashTable *infos;     /* owned: interface name (borrowed) → GDBusInterfaceInfo (owned) */
  GHashTable *mentioned; /* owned: set of paths (owned) that wait for @probe */
  guint probe;           /* source */
  gsize bytes;
  gboolean has_overflowed;

  GQueue calls;              /* Call (owned): not sent yet */
  GHashTable *keys;          /* owned: the key (borrowed) of each of `calls` → its link */
  guint n_sent;              /* calls that wait for their reply */
  GCancellable *cancellable; /* owned */
  guint n_retries;           /* how many retries have begun */
  gboolean has_reported_error;
  guint retry;   /* source */
  guint silence; /* source */
  HwPacer pacer;

  guint subscription;
  gint64 empty_us;   /* when the token bucket was, or would have been, empty */
  gint64 flooded_us; /* when the last flood was detected, or 0 */
  gsize busy_tokens; /* tokens taken since the main loop was last idle */
  guint idle;        /* source */
  guint pause;       /* source */
  /* `(sssv)` (owned): the signals that are held back, in order, until the object of the first one
   * has been introspected. */
  GQueue held;
  guint hold; /* source */
  /* The service has not replied since signals were held back for HOLD_MS in vain, so no more are
   * held back. */
  gboolean is_mute;
};

static void send_calls (HwMirror *self);
static void cancel_call (HwMirror *self,
                         const char *path,
                         const char *interface,
                         const char *method);
static void introspect (HwMirror *self, const char *path);
static void probe_difference (HwMirror *self, GVariant *before, GVariant *after);
static void release_signals (HwMirror *self);

/* --- The copy -------------------------------------------------------------------------------- */

static gboolean
reserve (HwMirror *self, gsize bytes)
{
  if (self->bytes + bytes <= BYTES_MAX)
    {
      self->bytes += bytes;
      return TRUE;
    }
  if (!self->has_overflowed)
    hw_cli_say (_ ("%s has more than %d MiB of objects and properties; ignoring the rest. Name the "
                   "objects you need as PATH"),
                self->name, BYTES_MAX / 1024 / 1024);
  self->has_overflowed = TRUE;
  return FALSE;
}

static gsize
weigh (const char *name, GVariant *properties)
{
  return ENTRY_BYTES + strlen (name) + (properties != NULL ? g_variant_get_size (properties) : 0);
}

static void
properties_free (gpointer properties)
{
  if (properties != NULL)
    g_variant_unref (properties);
}

static void
object_free (gpointer data)
{
  g_hash_table_unref (((Object *) data)->interfaces);
  g_hash_table_unref (((Object *) data)->outdated);
  g_free (data);
}

/* Returns: (transfer none) (nullable): NULL if there is no room. */
static Object *
ensure_object (HwMirror *self, const char *path)
{
  Object *object = g_hash_table_lookup (self->objects, path);

  if (object != NULL || !reserve (self, weigh (path, NULL)))
    return object;
  object = g_new0 (Object, 1);
  object->interfaces = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, properties_free);
  object->outdated = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  object->is_known = !self->introspects;
  g_hash_table_insert (self->objects, g_strdup (path), object);
  return object;
}

/* Returns: (transfer none) (nullable). */
static GVariant *
get_properties (HwMirror *self, const char *path, const char *interface)
{
  Object *object = g_hash_table_lookup (self->objects, path);

  return object != NULL ? g_hash_table_lookup (object->interfaces, interface) : NULL;
}

/* Replaces the properties of an interface that is being mirrored, and tells the listener.
 * @properties: (transfer full) (nullable). */
static void
store (HwMirror *self, const char *path, const char *interface, GVariant *properties)
{
  Object *object = g_hash_table_lookup (self->objects, path);
  GVariant *old = get_properties (self, path, interface);
  gboolean had_value = old != NULL;

  if (object == NULL || !g_hash_table_contains (object->interfaces, interface))
    {
      properties_free (properties);
      return;
    }
  self->bytes -= had_value ? g_variant_get_size (old) : 0;
  if (properties != NULL && !reserve (self, g_variant_get_size (properties)))
    g_clear_pointer (&properties, g_variant_unref);
  probe_difference (self, old, properties);
  g_hash_table_insert (object->interfaces, g_strdup (interface), properties);
  if (had_value || properties != NULL)
    self->listener->changed (self, path, interface, properties, self->user_data);
}

static void
remove_interface (HwMirror *self, const char *path, const char *interface)
{
  Object *object = g_hash_table_lookup (self->objects, path);

  store (self, path, interface, NULL);
  if (object == NULL || !g_hash_table_remove (object->interfaces, interface))
    return;
  self->bytes -= weigh (interface, NULL);
  g_hash_table_remove (object->outdated, interface);
  cancel_call (self, path, interface, "GetAll");
}

/* Returns: (transfer full): a copy of the keys of @table, so that the table can be changed during
 * an iteration. */
static char **
dup_keys (GHashTable *table)
{
  g_autofree char **keys = (char **) g_hash_table_get_keys_as_array (table, NULL);

  return g_strdupv (keys);
}

static void
remove_object (HwMirror *self, const char *path)
{
  Object *object = g_hash_table_lookup (self->objects, path);
  g_auto (GStrv) interfaces = object != NULL ? dup_keys (object->interfaces) : NULL;

  for (guint i = 0; interfaces != NULL && interfaces[i] != NULL; i++)
    remove_interface (self, path, interfaces[i]);
  /* Keep the entry of an object that the user has named, because the object may come back. */
  if (object != NULL && (self->finds_objects || !self->introspects))
    {
      self->bytes -= weigh (path, NULL);
      g_hash_table_remove (self->objects, path);
    }
}

static void
add_to_tree (GTree *tree, GVariant *dictionary)
{
  GVariantIter iter;
  GVariant *value;
  char *name;

  g_variant_iter_init (&iter, dictionary);
  while (g_variant_iter_next (&iter, "{sv}", &name, &value))
    g_tree_replace (tree, name, value);
}

static int
compare_names (gconstpointer a, gconstpointer b, gpointer user_data)
{
  return strcmp (a, b);
}

/* Returns: (transfer full): the properties @old, (nullable), with @changes applied. They are sorted
 * by name, so that equal properties give equal JSON. */
static GVariant *
merge (GVariant *old, GVariant *changes)
{
  g_autoptr (GTree) tree = g_tree_new_full (compare_names, NULL, g_free, properties_free);
  g_autoptr (GVariant) merged = NULL;
  GVariantBuilder builder;

  if (old != NULL)
    add_to_tree (tree, old);
  add_to_tree (tree, changes);
  g_variant_builder_init (&builder, G_VARIANT_TYPE_VARDICT);
  for (GTreeNode *at = g_tree_node_first (tree); at != NULL; at = g_tree_node_next (at))
    g_variant_builder_add (&builder, "{sv}", g_tree_node_key (at), g_tree_node_value (at));
  merged = g_variant_ref_sink (g_variant_builder_end (&builder));
  /* Serialize the value, so that its memory matches g_variant_get_size(), and it no longer refers
   * to the D-Bus messages. */
  g_variant_get_data (merged);
  return g_steal_pointer (&merged);
}

/* --- Calls ----------------------------------------------------------------------------------- */

static void
call_free (Call *call)
{
  g_free (call->key);
  g_free (call->path);
  g_free (call->interface);
  g_free (call);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Call, call_free)

static void
queue_call (HwMirror *self,
            const char *path,
            const char *interface,
            const char *method,
            HwMirrorReply on_reply,
            gboolean wants_errors)
{
  Call *call = g_new (Call, 1);

  *call = (Call){ .mirror = self,
                  .key = g_strjoin (" ", path, interface, method, NULL),
                  .path = g_strdup (path),
                  .interface = g_strdup (interface),
                  .method = method,
                  .on_reply = on_reply,
                  .wants_errors = wants_errors };
  if (g_hash_table_contains (self->keys, call->key) || !reserve (self, weigh (call->key, NULL)))
    {
      call_free (call);
      return;
    }
  g_queue_push_tail (&self->calls, call);
  g_hash_table_insert (self->keys, call->key, self->calls.tail);
  send_calls (self);
}

/* @link: of `calls`. Returns: (transfer full). */
static Call *
take_call (HwMirror *self, GList *link)
{
  Call *call = link->data;

  g_queue_delete_link (&self->calls, link);
  g_hash_table_remove (self->keys, call->key);
  self->bytes -= weigh (call->key, NULL);
  return call;
}

/* Drops a call unless it has been sent. */
static void
cancel_call (HwMirror *self, const char *path, const char *interface, const char *method)
{
  g_autofree char *key = g_strjoin (" ", path, interface, method, NULL);
  GList *link = g_hash_table_lookup (self->keys, key);

  if (link != NULL)
    call_free (take_call (self, link));
}

void
hw_mirror_call (HwMirror *self,
                const char *path,
                const char *interface,
                const char *method,
                HwMirrorReply on_reply)
{
  queue_call (self, path, interface, method, on_reply, FALSE);
}

static void
on_retry (gpointer user_data)
{
  HwMirror *self = user_data;

  self->retry = 0;
  self->n_retries++;
  self->listener->started (self, self->user_data);
}

static void
retry_soon (HwMirror *self)
{
  guint n_doublings = MAX (self->n_retries + 1, RETRIES_QUIET) - RETRIES_QUIET;

  if (self->retry == 0 && self->n_retries < RETRIES_MAX)
    self->retry = g_timeout_add_once (RETRY_MS << n_doublings, on_retry, self);
}

static void
report_error (HwMirror *self, const char *cause)
{
  if (!self->listener->reports_errors || self->has_reported_error)
    return;
  self->has_reported_error = TRUE;
  hw_cli_say (_ ("cannot read the properties of %s: %s"), self->name, cause);
}

static void
retry_after_error (HwMirror *self, const char *cause)
{
  retry_soon (self);
  if (self->n_retries >= RETRIES_QUIET)
    report_error (self, cause);
}

static void
on_silence (gpointer user_data)
{
  HwMirror *self = user_data;

  self->silence = 0;
  report_error (self, _ ("it does not reply"));
}

static void
settle (HwMirror *self)
{
  if (self->listener->settled != NULL && self->n_sent == 0)
    self->listener->settled (self, self->user_data);
}

/* Whether @call has failed to introspect an object that has shown interfaces before, and @error
 * does not say that the object is gone. The object then keeps its properties. */
static gboolean
is_inconclusive (HwMirror *self, const Call *call, const GError *error)
{
  Object *object = g_hash_table_lookup (self->objects, call->path);

  return object != NULL && object->is_described && g_str_equal (call->method, "Introspect") &&
         !g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_UNKNOWN_OBJECT) &&
         !g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_UNKNOWN_INTERFACE) &&
         !g_error_matches (error, G_DBUS_ERROR, G_DBUS_ERROR_UNKNOWN_METHOD);
}

static void
on_reply (GObject *connection, GAsyncResult *result, gpointer user_data)
{
  g_autoptr (Call) call = user_data;
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) reply =
    g_dbus_connection_call_finish (G_DBUS_CONNECTION (connection), result, &error);
  HwMirror *self = call->mirror;

  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CANCELLED))
    return;
  self->n_sent--;
  hw_pacer_note_call (&self->pacer, self->n_sent > 0);
  self->is_mute = FALSE;
  g_clear_handle_id (&self->silence, g_source_remove);
  if (reply == NULL && call->on_reply != NULL && !self->finds_objects)
    {
      g_dbus_error_strip_remote_error (error);
      retry_after_error (self, g_strchomp (error->message));
    }
  if (call->on_reply != NULL &&
      (reply != NULL || (call->wants_errors && !is_inconclusive (self, call, error))))
    call->on_reply (self, call->path, call->interface, reply);
  release_signals (self);
  send_calls (self);
  settle (self);
}

static void
send_calls (HwMirror *self)
{
  while (self->n_sent < CALLS_MAX && !g_queue_is_empty (&self->calls))
    {
      Call *call = take_call (self, self->calls.head);
      gboolean is_get_all = g_str_equal (call->method, "GetAll");

      self->n_sent++;
      hw_pacer_note_call (&self->pacer, TRUE);
      g_dbus_connection_call (self->connection, self->owner, call->path,
                              is_get_all ? PROPERTIES : call->interface, call->method,
                              is_get_all ? g_variant_new ("(s)", call->interface) : NULL, NULL,
                              G_DBUS_CALL_FLAGS_NO_AUTO_START, G_MAXINT, self->cancellable,
                              on_reply, call);
    }
  if (self->listener->reports_errors && self->n_sent > 0 && self->silence == 0)
    self->silence = g_timeout_add_once (SILENCE_MS, on_silence, self);
}

static gboolean
has_type (GVariant *value, const char *type)
{
  return value != NULL && g_variant_is_of_type (value, G_VARIANT_TYPE (type));
}

static void
on_properties (HwMirror *self, const char *path, const char *interface, GVariant *reply)
{
  g_autoptr (GVariant) properties =
    has_type (reply, "(a{sv})") ? g_variant_get_child_value (reply, 0) : NULL;
  gboolean is_empty = properties == NULL || g_variant_n_children (properties) == 0;

  if (is_empty && reply != NULL && self->listener->reports_errors)
    retry_after_error (self, _ ("it has none"));
  store (self, path, interface, is_empty ? NULL : merge (NULL, properties));
}

void
hw_mirror_follow (HwMirror *self, const char *path, const char *interface)
{
  Object *object = g_dbus_is_interface_name (interface) ? ensure_object (self, path) : NULL;

  if (object == NULL)
    return;
  if (!g_hash_table_contains (object->interfaces, interface))
    {
      if (!reserve (self, weigh (interface, NULL)))
        return;
      g_hash_table_insert (object->interfaces, g_strdup (interface), NULL);
    }
  queue_call (self, path, interface, "GetAll", on_properties, TRUE);
}

static gboolean
is_followed (HwMirror *self, const char *path, const char *interface)
{
  Object *object = g_hash_table_lookup (self->objects, path);

  return object != NULL && g_hash_table_contains (object->interfaces, interface);
}

static void
read_outdated (gpointer user_data)
{
  HwMirror *self = user_data;
  GHashTableIter objects, interfaces;
  gpointer path, object, interface, is_invalid;

  g_hash_table_iter_init (&objects, self->objects);
  while (g_hash_table_iter_next (&objects, &path, &object))
    {
      g_hash_table_iter_init (&interfaces, ((Object *) object)->outdated);
      while (g_hash_table_iter_next (&interfaces, &interface, &is_invalid))
        {
          queue_call (self, path, interface, "GetAll", on_properties, GPOINTER_TO_INT (is_invalid));
          g_hash_table_iter_remove (&interfaces);
        }
    }
}

/* Reads a new interface at once, and one that is already mirrored when the pacer allows it.
 * @is_invalid: the copy is known to be wrong, so it is removed if the call fails. */
static void
refresh (HwMirror *self, const char *path, const char *interface, gboolean is_invalid)
{
  Object *object = g_hash_table_lookup (self->objects, path);

  if (!is_followed (self, path, interface))
    {
      hw_mirror_follow (self, path, interface);
      return;
    }
  if (g_hash_table_lookup (object->outdated, interface) == NULL)
    g_hash_table_insert (object->outdated, g_strdup (interface), GINT_TO_POINTER (is_invalid));
  hw_pacer_request (&self->pacer);
}

/* --- Finding objects ------------------------------------------------------------------------- */

/* Returns whether the object at @path is to be mirrored. If all objects are, a new one is added and
 * introspected. */
static gboolean
admit (HwMirror *self, const char *path)
{
  if (self->finds_objects && !g_hash_table_contains (self->objects, path))
    introspect (self, path);
  return g_hash_table_contains (self->objects, path);
}

/* @interfaces: an `a{sa{sv}}` of an object manager. */
static void
add_interfaces (HwMirror *self, const char *path, GVariant *interfaces)
{
  GVariant *properties;
  const char *interface;
  GVariantIter iter;

  if (!self->introspects || !admit (self, path))
    return;
  g_variant_iter_init (&iter, interfaces);
  while (g_variant_iter_loop (&iter, "{&s@a{sv}}", &interface, &properties))
    if (g_variant_n_children (properties) > 0)
      hw_mirror_follow (self, path, interface);
}

static void
on_managed_objects (HwMirror *self, const char *manager, const char *interface, GVariant *reply)
{
  g_autoptr (GVariantIter) iter = NULL;
  GVariant *interfaces;
  const char *path;

  if (!has_type (reply, "(a{oa{sa{sv}}})"))
    return;
  g_variant_get (reply, "(a{oa{sa{sv}}})", &iter);
  while (g_variant_iter_loop (iter, "{&o@a{sa{sv}}}", &path, &interfaces))
    add_interfaces (self, path, interfaces);
}

/* @bytes: an estimate of the memory that @info takes. It is the size of the introspection XML,
 * divided evenly among the interfaces of the object. */
static void
learn_interface (HwMirror *self, const char *path, GDBusInterfaceInfo *info, gsize bytes)
{
  if (g_str_equal (info->name, OBJECT_MANAGER) && self->finds_objects)
    hw_mirror_call (self, path, OBJECT_MANAGER, "GetManagedObjects", on_managed_objects);
  if (!g_hash_table_contains (self->infos, info->name) && reserve (self, bytes))
    g_hash_table_insert (self->infos, info->name, g_dbus_interface_info_ref (info));
  /* Read the properties even if @info lists none, because some services have properties that they
   * do not list. */
  if (!g_str_has_prefix (info->name, STANDARD))
    refresh (self, path, info->name, FALSE);
}

/* Whether @node, (nullable), has an interface besides the standard ones. Those prove nothing,
 * because some services list them for every parent of an object. */
static gboolean
has_own_interface (const GDBusNodeInfo *node)
{
  for (guint i = 0; node != NULL && node->interfaces[i] != NULL; i++)
    if (!g_str_has_prefix (node->interfaces[i]->name, STANDARD))
      return TRUE;
  return FALSE;
}

/* Called if there is nothing at a path that the user has named, or nothing in the whole service.
 * Schedules a retry, and tells the user once the quiet retries are used up. */
static void
retry_or_report (HwMirror *self, const char *path, Object *object)
{
  retry_soon (self);
  if (self->n_retries < RETRIES_QUIET || object->is_reported)
    return;
  object->is_reported = TRUE;
  if (self->finds_objects)
    hw_cli_say (_ ("%s has no objects to publish yet"), self->name);
  else
    hw_cli_say (_ ("%s has nothing to publish at %s; PATH must be the full path of an object"),
                self->name, path);
}

/* @reply: (nullable): of Introspect(). Returns: (transfer full) (nullable). */
static GDBusNodeInfo *
parse_node (GVariant *reply)
{
  const char *xml = "";

  if (has_type (reply, "(s)"))
    g_variant_get (reply, "(&s)", &xml);
  return *xml != '\0' ? g_dbus_node_info_new_for_xml (xml, NULL) : NULL;
}

static void
on_introspected (HwMirror *self, const char *path, const char *interface, GVariant *reply)
{
  Object *object = g_hash_table_lookup (self->objects, path);
  g_autoptr (GDBusNodeInfo) node = parse_node (reply);
  gboolean is_gone;
  guint n = 0;

  if (object == NULL)
    return;
  object->is_known = TRUE;
  is_gone = object->is_described && !has_own_interface (node);
  object->is_described = has_own_interface (node);
  while (node != NULL && node->interfaces[n] != NULL)
    n++;
  /* Retry if the whole service is empty, or if nothing is at a path that the user has named. */
  if (self->finds_objects
        ? n == 0 && g_str_equal (path, "/") && (node == NULL || node->nodes[0] == NULL)
        : !object->is_described)
    retry_or_report (self, path, object);
  if (is_gone)
    remove_object (self, path);
  for (guint i = 0; i < n; i++)
    learn_interface (self, path, node->interfaces[i], g_variant_get_size (reply) / n);
  for (guint i = 0; node != NULL && self->finds_objects && node->nodes[i] != NULL; i++)
    {
      g_autofree char *child = g_build_path ("/", path, node->nodes[i]->path, NULL);

      if (g_variant_is_object_path (child) && !g_str_equal (child, path))
        introspect (self, child);
    }
}

static void
introspect (HwMirror *self, const char *path)
{
  if (ensure_object (self, path) != NULL)
    queue_call (self, path, INTROSPECTABLE, "Introspect", on_introspected, TRUE);
}

void
hw_mirror_explore (HwMirror *self, const char *const *paths)
{
  self->introspects = TRUE;
  self->finds_objects = paths[0] == NULL;
  if (self->finds_objects)
    introspect (self, "/");
  for (guint i = 0; paths[i] != NULL; i++)
    introspect (self, paths[i]);
}

/* Adds a mentioned object only if introspection finds something there. The path may belong to
 * another service, or to an object that is gone. */
static void
on_probed (HwMirror *self, const char *path, const char *interface, GVariant *reply)
{
  g_autoptr (GDBusNodeInfo) node = parse_node (reply);

  if (has_own_interface (node) || (node != NULL && node->nodes[0] != NULL))
    ensure_object (self, path);
  on_introspected (self, path, interface, reply);
}

static void
on_probe_due (gpointer user_data)
{
  HwMirror *self = user_data;
  GHashTableIter iter;
  gpointer path;

  self->probe = 0;
  g_hash_table_iter_init (&iter, self->mentioned);
  while (g_hash_table_iter_next (&iter, &path, NULL))
    {
      self->bytes -= weigh (path, NULL);
      queue_call (self, path, INTROSPECTABLE, "Introspect", on_probed, TRUE);
      g_hash_table_iter_remove (&iter);
    }
}

/* @value: (nullable). */
static void
collect_paths (GVariant *value, GHashTable *paths)
{
  if (has_type (value, "o"))
    g_hash_table_add (paths, g_variant_dup_string (value, NULL));
  else if (value != NULL && strpbrk (g_variant_get_type_string (value), "ov") != NULL)
    for (gsize i = 0; i < g_variant_n_children (value); i++)
      {
        g_autoptr (GVariant) child = g_variant_get_child_value (value, i);

        collect_paths (child, paths);
      }
}

static void
probe_unless_in (HwMirror *self, GHashTable *paths, GHashTable *others)
{
  GHashTableIter iter;
  gpointer path;

  g_hash_table_iter_init (&iter, paths);
  while (g_hash_table_iter_next (&iter, &path, NULL))
    /* Services use "/" for no object. */
    if (!g_hash_table_contains (others, path) && !g_str_equal (path, "/") &&
        (self->finds_objects || g_hash_table_contains (self->objects, path)) &&
        !g_hash_table_contains (self->mentioned, path) && reserve (self, weigh (path, NULL)))
      g_hash_table_add (self->mentioned, g_strdup (path));
  if (self->probe == 0 && g_hash_table_size (self->mentioned) > 0)
    self->probe = g_timeout_add_once (PROBE_MS, on_probe_due, self);
}

/* Schedules an introspection of each object whose path is in only one of @before and @after, to
 * find out whether it exists. Both are nullable. */
static void
probe_difference (HwMirror *self, GVariant *before, GVariant *after)
{
  g_autoptr (GHashTable) old_paths = NULL;
  g_autoptr (GHashTable) new_paths = NULL;

  if (!self->introspects)
    return;
  old_paths = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  new_paths = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  collect_paths (before, old_paths);
  collect_paths (after, new_paths);
  probe_unless_in (self, old_paths, new_paths);
  probe_unless_in (self, new_paths, old_paths);
}

/* --- Signals --------------------------------------------------------------------------------- */

static void
apply_changes (HwMirror *self, const char *path, GVariant *arguments)
{
  g_autoptr (GVariant) changes = NULL;
  g_autoptr (GVariant) invalidated = NULL;
  const char *interface;
  GVariant *old;

  g_variant_get (arguments, "(&s@a{sv}@as)", &interface, &changes, &invalidated);
  if (!self->introspects && !is_followed (self, path, interface))
    return;
  old = get_properties (self, path, interface);
  if (old != NULL)
    store (self, path, interface, merge (old, changes));
  if (self->listener->settled != NULL)
    hw_mirror_follow (self, path, interface);
  else
    refresh (self, path, interface, g_variant_n_children (invalidated) > 0);
}

static void
apply_manager_signal (HwMirror *self, const char *member, GVariant *arguments)
{
  g_autoptr (GVariant) added = NULL;
  g_autofree const char **removed = NULL;
  const char *path;
  Object *object;

  if (g_str_equal (member, "InterfacesAdded") && has_type (arguments, "(oa{sa{sv}})"))
    {
      g_variant_get (arguments, "(&o@a{sa{sv}})", &path, &added);
      add_interfaces (self, path, added);
    }
  if (!g_str_equal (member, "InterfacesRemoved") || !has_type (arguments, "(oas)"))
    return;
  g_variant_get (arguments, "(&o^a&s)", &path, &removed);
  for (guint i = 0; removed[i] != NULL; i++)
    remove_interface (self, path, removed[i]);
  object = g_hash_table_lookup (self->objects, path);
  if (object != NULL && g_hash_table_size (object->interfaces) == 0)
    remove_object (self, path);
}

/* Services without an object manager announce objects in signals of any name, such as
 * DeviceAdded(o), SessionNew(s, o) and UserDeleted(o). So the object is introspected to see whether
 * it exists. After a signal whose name ends in "Removed", the object is dropped without that check,
 * because a call would make systemd load it again. */
static void
apply_announcement (HwMirror *self, const char *member, GVariant *arguments)
{
  if (!g_str_has_suffix (member, "Removed"))
    {
      probe_difference (self, NULL, arguments);
      return;
    }
  for (gsize i = 0; i < g_variant_n_children (arguments); i++)
    {
      g_autoptr (GVariant) argument = g_variant_get_child_value (arguments, i);
      const char *path;

      if (!has_type (argument, "o"))
        continue;
      path = g_variant_get_string (argument, NULL);
      if (g_hash_table_remove (self->mentioned, path))
        self->bytes -= weigh (path, NULL);
      cancel_call (self, path, INTROSPECTABLE, "Introspect");
      remove_object (self, path);
      return;
    }
}

/* Passes the held signals to the listener, up to the first that has to wait for introspection. */
static void
release_signals (HwMirror *self)
{
  while (!g_queue_is_empty (&self->held))
    {
      GVariant *held = g_queue_peek_head (&self->held);
      g_autoptr (GVariant) arguments = NULL;
      const char *path, *interface, *member;
      GDBusInterfaceInfo *info;
      Object *object;

      g_variant_get (held, "(&s&s&sv)", &path, &interface, &member, &arguments);
      object = g_hash_table_lookup (self->objects, path);
      info = g_hash_table_lookup (self->infos, interface);
      if (info == NULL && object != NULL && !object->is_known && !self->is_mute)
        return;
      self->listener->signaled (self, path, interface, member, arguments,
                                info != NULL ? g_dbus_interface_info_lookup_signal (info, member)
                                             : NULL,
                                self->user_data);
      g_variant_unref (g_queue_pop_head (&self->held));
    }
  g_clear_handle_id (&self->hold, g_source_remove);
}

static void
on_held_too_long (gpointer user_data)
{
  HwMirror *self = user_data;

  self->hold = 0;
  self->is_mute = TRUE;
  release_signals (self);
}

static void subscribe (HwMirror *self);

/* Subscribes again after a flood or to a new owner, and reads everything again, because changes
 * were missed meanwhile. */
static void
catch_up (gpointer user_data)
{
  HwMirror *self = user_data;
  g_auto (GStrv) paths = dup_keys (self->objects);

  self->pause = 0;
  subscribe (self);
  for (guint i = 0; paths[i] != NULL; i++)
    {
      Object *object = g_hash_table_lookup (self->objects, paths[i]);
      g_auto (GStrv) interfaces = dup_keys (object->interfaces);

      for (guint j = 0; interfaces[j] != NULL; j++)
        hw_mirror_follow (self, paths[i], interfaces[j]);
    }
  self->listener->started (self, self->user_data);
}

static gboolean
on_idle (gpointer user_data)
{
  HwMirror *self = user_data;

  self->idle = 0;
  self->busy_tokens = 0;
  return G_SOURCE_REMOVE;
}

/* Takes @n tokens for a signal. If there is a flood, pauses the subscription and returns FALSE,
 * because GDBus would queue the signals without bound. A slow machine may never process enough
 * signals to empty the bucket, so it also counts as a flood if TOKENS_MAX tokens are taken while
 * the main loop is never idle. */
static gboolean
take_tokens (HwMirror *self, gsize n)
{
  const gint64 token_us = G_USEC_PER_SEC / TOKENS_PER_SECOND;
  gint64 now_us = g_get_monotonic_time ();

  self->empty_us = MAX (self->empty_us, now_us - TOKENS_MAX * token_us);
  self->busy_tokens += n;
  if (self->idle == 0)
    self->idle = g_idle_add (on_idle, self);
  if (self->busy_tokens <= TOKENS_MAX && self->empty_us + (gint64) n * token_us <= now_us)
    {
      self->empty_us += (gint64) n * token_us;
      return TRUE;
    }
  if (self->flooded_us == 0 || now_us - self->flooded_us > 10 * G_TIME_SPAN_SECOND)
    hw_cli_say (_ ("%s sends more than %d signals per second; some are lost, and its properties "
                   "are read again"),
                self->name, TOKENS_PER_SECOND);
  self->flooded_us = now_us;
  g_dbus_connection_signal_unsubscribe (self->connection, self->subscription);
  self->subscription = 0;
  self->pause = g_timeout_add_once (PAUSE_MS, catch_up, self);
  return FALSE;
}

static void
apply_signal (
  HwMirror *self, const char *path, const char *interface, const char *member, GVariant *arguments)
{
  if (g_str_equal (interface, OBJECT_MANAGER))
    {
      apply_manager_signal (self, member, arguments);
      return;
    }
  if (!g_str_equal (interface, PROPERTIES))
    apply_announcement (self, member, arguments);
  if (!admit (self, path))
    return;
  if (is_followed (self, path, interface))
    refresh (self, path, interface, FALSE);
  if (g_str_equal (interface, PROPERTIES))
    {
      if (has_type (arguments, "(sa{sv}as)"))
        apply_changes (self, path, arguments);
    }
  else if (self->listener->signaled != NULL)
    {
      g_queue_push_tail (&self->held, g_variant_ref_sink (g_variant_new ("(sssv)", path, interface,
                                                                         member, arguments)));
      release_signals (self);
      if (!g_queue_is_empty (&self->held) && self->hold == 0)
        self->hold = g_timeout_add_once (HOLD_MS, on_held_too_long, self);
    }
}

static void
on_signal (GDBusConnection *connection,
           const char *sender,
           const char *path,
           const char *interface,
           const char *member,
           GVariant *arguments,
           gpointer user_data)
{
  HwMirror *self = user_data;

  if (!take_tokens (self, 1 + g_variant_get_size (arguments) / 1024))
    return;
  apply_signal (self, path, interface, member, arguments);
  settle (self);
}

static void
subscribe (HwMirror *self)
{
  self->subscription =
    g_dbus_connection_signal_subscribe (self->connection, self->owner, NULL, NULL, NULL, NULL,
                                        G_DBUS_SIGNAL_FLAGS_NONE, on_signal, self, NULL);
}

/* --- The mirror ------------------------------------------------------------------------------ */

const char *
hw_mirror_get_name (const HwMirror *self)
{
  return self->name;
}

GHashTable *
hw_mirror_list (HwMirror *self, const char *interface)
{
  GHashTable *found = g_hash_table_new (g_str_hash, g_str_equal);
  GHashTableIter iter;
  gpointer path;

  g_hash_table_iter_init (&iter, self->objects);
  while (g_hash_table_iter_next (&iter, &path, NULL))
    if (get_properties (self, path, interface) != NULL)
      g_hash_table_insert (found, path, get_properties (self, path, interface));
  return found;
}

HwMirror *
hw_mirror_new (GDBusConnection *connection,
               const char *name,
               const char *owner,
               const HwMirrorListener *listener,
               gpointer user_data)
{
  HwMirror *self = g_new0 (HwMirror, 1);

  self->connection = g_object_ref (connection);
  self->name = g_strdup (name);
  self->owner = g_strdup (owner);
  self->listener = listener;
  self->user_data = user_data;
  self->objects = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, object_free);
  self->infos = g_hash_table_new_full (g_str_hash, g_str_equal, NULL,
                                       (GDestroyNotify) g_dbus_interface_info_unref);
  self->mentioned = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  self->keys = g_hash_table_new (g_str_hash, g_str_equal);
  self->cancellable = g_cancellable_new ();
  self->pacer = (HwPacer){ .read = read_outdated, .user_data = self };
  self->empty_us = G_MININT64;
  subscribe (self);
  listener->started (self, user_data);
  return self;
}

/* Stops all signals, timers and pending calls. */
static void
detach (HwMirror *self)
{
  if (self->subscription != 0)
    g_dbus_connection_signal_unsubscribe (self->connection, self->subscription);
  self->subscription = 0;
  g_clear_handle_id (&self->pause, g_source_remove);
  g_clear_handle_id (&self->idle, g_source_remove);
  g_clear_handle_id (&self->probe, g_source_remove);
  g_clear_handle_id (&self->retry, g_source_remove);
  g_clear_handle_id (&self->silence, g_source_remove);
  hw_pacer_clear (&self->pacer);
  g_cancellable_cancel (self->cancellable);
  g_clear_object (&self->cancellable);
}

void
hw_mirror_set_owner (HwMirror *self, const char *owner)
{
  g_auto (GStrv) paths = dup_keys (self->objects);

  self->is_mute = TRUE;
  release_signals (self);
  detach (self);
  self->cancellable = g_cancellable_new ();
  self->n_sent = self->n_retries = 0;
  self->busy_tokens = 0;
  self->is_mute = FALSE;
  g_free (self->owner);
  self->owner = g_strdup (owner);
  if (*owner == '\0')
    return;
  catch_up (self);
  /* This removes the objects that the new owner lacks. */
  for (guint i = 0; self->finds_objects && paths[i] != NULL; i++)
    introspect (self, paths[i]);
  send_calls (self);
}

void
hw_mirror_free (HwMirror *self)
{
  g_auto (GStrv) paths = dup_keys (self->objects);

  self->is_mute = TRUE;
  release_signals (self);
  for (guint i = 0; paths[i] != NULL; i++)
    remove_object (self, paths[i]);
  self->n_sent = 0;
  settle (self);
  detach (self);
  g_hash_table_unref (self->keys);
  g_queue_clear_full (&self->calls, (GDestroyNotify) call_free);
  g_hash_table_unref (self->mentioned);
  g_hash_table_unref (self->infos);
  g_hash_table_unref (self->objects);
  g_object_unref (self->connection);
  g_free (self->owner);
  g_free (self->name);
  g_free (self);
}
