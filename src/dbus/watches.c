/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A watched path is a Subject, and a connection that watches paths is a Watcher. Once a second, a
 * round polls every subject. Each change that it finds gets the next serial number, and the tree
 * `changes` has every subject under the serial of its latest change. A watcher is only a cursor in
 * that tree, so no signals pile up for a connection that does not read. The work of a round is
 * spread over turns of the main loop. */
#include "config.h"

#include "dbus/watches.h"

#include "dbus/snapshot.h"

#include <string.h>

#define ROUND_MS 1000

/* The budget for one turn of the main loop. One unit is the work of checking an object that has not
 * changed. Reading an object or sending a signal costs about WORK_OF_CHANGE units. */
#define WORK_PER_TURN  4096
#define WORK_OF_CHANGE 64

/* The memory limits for the watches of all connections and of one connection. A watch is charged
 * for the whole of its subject, even if other watches share that subject. */
#define BYTES_MAX         (64 * 1024 * 1024)
#define WATCHER_BYTES_MAX (16 * 1024 * 1024)
#define WATCH_BYTES       384

/* Longer paths are not watched. No bus or group has one, and each round decodes all watched
 * paths. */
#define PATH_BYTES_MAX 2048

/* A watched path. It can exist before its object is created and after it is gone, because a
 * client's proxy can too. */
typedef struct
{
  char *path; /* owned */
  const HwDBusInterface *interface;
  GVariant *snapshot; /* owned; NULL if there has been no object yet */
  guint64 fingerprint;
  guint n_watches; /* not counting the watchers of all managed objects */
  gboolean is_gone;
  gboolean is_awaited;     /* a watcher found no object here, and so lacks all its properties */
  guint64 serial;          /* of its latest change; 0: none */
  guint64 previous_serial; /* of the change before */
  guint64 added_serial;    /* of the change after which watchers need all properties */
  guint64 changed;         /* the set of properties that the latest change affected */
  guint64 ever_changed;    /* the union of all values of `changed` */
  GList link;
} Subject;

/* A connection that watches objects. */
typedef struct
{
  HwDBusWatches *watches; /* borrowed, outlives self */
  HwDBusPeer *peer;       /* borrowed, outlives self */
  HwDBusCharge charge;
  HwClaim claim;
  GHashTable *subjects; /* owned: Subject (borrowed) → the bytes that it was charged */
  gboolean wants_managed;
  guint64 cursor;   /* the serial of the last change that was examined */
  guint64 complete; /* the value of `cursor` when it last reached the end of the changes */
  guint64 denied;   /* the last change that the access rules of `generation` have hidden; 0: none */
  guint generation;
  /* The value of `n_gone` when it last dropped its watches of gone subjects. */
  guint64 purged;
  gboolean has_awaited; /* it may watch paths that have no object yet */
  GList link;
} Watcher;

struct _HwDBusWatches
{
  HwDBusDoor *door;    /* borrowed, outlives self */
  GHashTable *by_path; /* owned: path (borrowed) → Subject (borrowed) */
  GHashTable *by_peer; /* owned: HwDBusPeer (borrowed) → Watcher (borrowed) */
  GQueue subjects;     /* Subject (owned): the first is polled next */
  GQueue watchers;     /* Watcher (owned): the first is served next */
  GTree *changes;      /* owned: serial (borrowed) → Subject (borrowed) */
  HwLedger *bytes;     /* owned */
  guint64 serial;
  guint64 n_gone; /* how often the object of a subject has been found gone */
  guint n_wanting_managed;
  guint n_unpolled; /* the subjects that this round has yet to poll */
  guint n_unserved; /* the watchers that may still be owed a signal */
  int work;         /* the budget that is left in this turn */
  guint round;      /* source, while there are subjects */
  guint turn;       /* source */
};

static gboolean on_round (gpointer user_data);
static gboolean on_turn (gpointer user_data);

static void
wake (HwDBusWatches *self)
{
  self->n_unserved = self->watchers.length;
  if (self->turn == 0)
    self->turn = g_idle_add_full (G_PRIORITY_DEFAULT, on_turn, self, NULL);
}

/* Moves the first element of @queue to its end, and returns it. */
static gpointer
rotate (GQueue *queue)
{
  GList *link = g_queue_pop_head_link (queue);

  g_queue_push_tail_link (queue, link);
  return link->data;
}

/* --- Subjects -------------------------------------------------------------------------------- */

static void
note_change (HwDBusWatches *self, Subject *subject, guint64 changed)
{
  g_tree_remove (self->changes, &subject->serial);
  subject->previous_serial = subject->serial;
  subject->serial = ++self->serial;
  subject->changed = changed;
  subject->ever_changed |= changed;
  g_tree_insert (self->changes, &subject->serial, subject);
  wake (self);
}

static void
set_snapshot (HwDBusWatches *self, Subject *subject, GVariant *properties)
{
  g_autoptr (GVariant) old = subject->snapshot;
  guint64 changed = 0;

  subject->snapshot = hw_dbus_snapshot_pack (properties);
  if (old != NULL)
    changed = hw_dbus_snapshot_compare (old, subject->snapshot, subject->interface->info);
  if (changed != 0)
    note_change (self, subject, changed);
  if (self->work > 0)
    self->work -= WORK_OF_CHANGE;
}

static void
note_added (HwDBusWatches *self, Subject *subject)
{
  note_change (self, subject, 0);
  subject->added_serial = subject->serial;
  subject->is_awaited = FALSE;
}

static Subject *
ensure_subject (HwDBusWatches *self, const char *path, const HwDBusInterface *interface)
{
  Subject *subject = g_hash_table_lookup (self->by_path, path);

  if (subject != NULL)
    return subject;
  subject = g_new0 (Subject, 1);
  subject->path = g_strdup (path);
  subject->interface = interface;
  subject->link.data = subject;
  g_hash_table_insert (self->by_path, subject->path, subject);
  g_queue_push_tail_link (&self->subjects, &subject->link);
  if (self->round == 0)
    self->round = g_timeout_add (ROUND_MS, on_round, self);
  return subject;
}

/* Takes a new snapshot of @object. @properties: (nullable): NULL to read them from @object. */
static Subject *
track (HwDBusWatches *self, HwDBusObject *object, GVariant *properties)
{
  Subject *subject = ensure_subject (self, object->path, object->interface);
  g_autoptr (GVariant) current =
    properties != NULL ? g_variant_ref (properties) : hw_dbus_object_read (object);

  subject->is_gone = FALSE;
  if (object->interface->fingerprint != NULL)
    subject->fingerprint = object->interface->fingerprint (object);
  set_snapshot (self, subject, current);
  if (subject->is_awaited)
    note_added (self, subject);
  return subject;
}

static gboolean
is_current (const Subject *subject, HwDBusObject *object)
{
  return !subject->is_gone && object->interface->fingerprint != NULL &&
         object->interface->fingerprint (object) == subject->fingerprint;
}

static void
remove_subject (HwDBusWatches *self, Subject *subject)
{
  g_tree_remove (self->changes, &subject->serial);
  g_hash_table_remove (self->by_path, subject->path);
  g_queue_unlink (&self->subjects, &subject->link);
  g_clear_pointer (&subject->snapshot, g_variant_unref);
  g_free (subject->path);
  g_free (subject);
}

static void
note_gone (HwDBusWatches *self, Subject *subject)
{
  const char *state = subject->interface->final_state;
  g_autoptr (GVariant) last = NULL;
  guint64 serial = subject->serial;

  if (subject->is_gone)
    return;
  subject->is_gone = TRUE;
  self->n_gone++;
  if (state == NULL)
    return;
  last = hw_dbus_snapshot_replace (subject->snapshot, "State", state);
  set_snapshot (self, subject, last);
  /* Note a change even if the state was already the final one, because each watcher drops its watch
   * when its cursor reaches this change. */
  if (subject->serial == serial)
    note_change (self, subject, 0);
}

static void
poll_subject (HwDBusWatches *self, Subject *subject)
{
  const HwDBusInterface *interface = subject->interface;
  g_autoptr (HwDBusObject) object = hw_dbus_door_lookup (self->door, NULL, subject->path);
  gboolean is_listed = object != NULL && interface->is_managed && self->n_wanting_managed > 0;

  if (subject->n_watches == 0 && !is_listed)
    remove_subject (self, subject);
  else if (object == NULL || (interface->poll != NULL && !interface->poll (object)))
    note_gone (self, subject);
  else if (interface->poll == NULL && !is_current (subject, object))
    track (self, object, NULL);
}

/* --- Watchers -------------------------------------------------------------------------------- */

static void
add_bytes (Watcher *watcher, gssize bytes)
{
  hw_claim_set (&watcher->claim, watcher->watches->bytes,
                hw_caller_get_account (&watcher->peer->caller),
                watcher->claim.amount + (gsize) bytes);
  hw_claim_name (&watcher->claim, watcher->peer->caller.principal);
}

static gboolean
drop_watch (gpointer subject, gpointer bytes, gpointer watcher)
{
  ((Subject *) subject)->n_watches--;
  add_bytes (watcher, -(gssize) GPOINTER_TO_SIZE (bytes));
  return TRUE;
}

static gboolean
drop_watch_if_gone (gpointer key, gpointer bytes, gpointer watcher)
{
  const Subject *subject = key;

  return subject->is_gone && !subject->is_awaited &&
         subject->serial <= ((Watcher *) watcher)->cursor && drop_watch (key, bytes, watcher);
}

static gboolean
drop_watch_if_awaited (gpointer subject, gpointer bytes, gpointer watcher)
{
  return ((Subject *) subject)->is_awaited && drop_watch (subject, bytes, watcher);
}

static void
on_watcher_left (HwDBusCharge *charge)
{
  g_autofree Watcher *watcher = HW_DBUS_OWNER (charge, Watcher, charge);
  HwDBusWatches *self = watcher->watches;

  g_hash_table_foreach_remove (watcher->subjects, drop_watch, watcher);
  g_hash_table_unref (watcher->subjects);
  hw_claim_clear (&watcher->claim);
  self->n_wanting_managed -= watcher->wants_managed ? 1 : 0;
  g_hash_table_remove (self->by_peer, watcher->peer);
  g_queue_unlink (&self->watchers, &watcher->link);
  self->n_unserved = MIN (self->n_unserved, self->watchers.length);
}

/* Precondition: @peer has not left. */
static Watcher *
ensure_watcher (HwDBusWatches *self, HwDBusPeer *peer)
{
  Watcher *watcher = g_hash_table_lookup (self->by_peer, peer);

  if (watcher != NULL)
    return watcher;
  watcher = g_new0 (Watcher, 1);
  watcher->watches = self;
  watcher->peer = peer;
  watcher->subjects = g_hash_table_new (NULL, NULL);
  watcher->cursor = watcher->complete = self->serial;
  watcher->link.data = watcher;
  hw_dbus_charge_take (&watcher->charge, peer, HW_DBUS_CHARGE_WATCHER, 0, on_watcher_left, NULL);
  g_hash_table_insert (self->by_peer, peer, watcher);
  g_queue_push_tail_link (&self->watchers, &watcher->link);
  return watcher;
}

static gboolean
check_room (Watcher *watcher, gsize bytes, GError **error)
{
  const HwCaller *caller = &watcher->peer->caller;
  HwShare share = { "bytes of watched properties", "the fixed limit", BYTES_MAX };

  if (watcher->claim.amount + bytes > WATCHER_BYTES_MAX)
    return HW_REFUSE (error, HW_ERROR_QUOTA_EXCEEDED, "a connection may have at most %d %s",
                      WATCHER_BYTES_MAX, share.what);
  hw_claim_foresee (&watcher->claim, watcher->watches->bytes, hw_caller_get_account (caller),
                    watcher->claim.amount + bytes, &share);
  return hw_share_check (&share, caller->may_all, HW_ERROR_QUOTA_EXCEEDED, error) ||
         hw_holdings_blame (&watcher->watches->bytes->programs, HW_CULPRIT_CLIENT, "*", " bytes",
                            error);
}

/* If @watcher has no room for @bytes, drops all its watches of objects that do not exist yet. */
static void
displace_awaited (Watcher *watcher, gsize bytes)
{
  g_autoptr (GError) error = NULL;
  guint n;

  if (!watcher->has_awaited || check_room (watcher, bytes, &error))
    return;
  watcher->has_awaited = FALSE;
  n = g_hash_table_foreach_remove (watcher->subjects, drop_watch_if_awaited, watcher);
  g_prefix_error (&error,
                  "connection %s gets no PropertiesChanged for %u objects that do not exist yet: ",
                  watcher->peer->name, n);
  if (n > 0)
    hw_dbus_peer_report (watcher->peer, error);
}

/* Returns: whether @watcher has room for a new watch of @bytes. At the limit, its watches of
 * deleted objects are dropped first. Those of objects that do not exist yet are dropped only for an
 * object that @exists. */
static gboolean
make_room (Watcher *watcher, gsize bytes, gboolean exists, GError **error)
{
  if (!check_room (watcher, bytes, NULL) && watcher->purged != watcher->watches->n_gone)
    {
      watcher->purged = watcher->watches->n_gone;
      g_hash_table_foreach_remove (watcher->subjects, drop_watch_if_gone, watcher);
    }
  if (exists)
    displace_awaited (watcher, bytes);
  return check_room (watcher, bytes, error);
}

/* Makes @peer watch @path. @properties: NULL if there is no object yet. Returns: (nullable): the
 * subject at @path, or NULL if @peer has no room to watch it. */
static Subject *
watch (HwDBusWatches *self,
       HwDBusPeer *peer,
       const char *path,
       const HwDBusInterface *interface,
       GVariant *properties)
{
  gsize properties_bytes =
    properties != NULL ? g_variant_get_size (properties) : interface->properties_bytes_max;
  gsize bytes = WATCH_BYTES + strlen (path) + properties_bytes;
  Subject *subject = g_hash_table_lookup (self->by_path, path);
  Watcher *watcher = ensure_watcher (self, peer);
  gsize charged = GPOINTER_TO_SIZE (g_hash_table_lookup (watcher->subjects, subject));
  g_autoptr (GError) error = NULL;

  /* An existing watch is never refused, so its charge does not grow. The charge does shrink if it
   * was an estimate for an object that did not exist yet. */
  if (charged > 0)
    bytes = MIN (bytes, charged);
  else if (make_room (watcher, bytes, properties != NULL, &error))
    {
      subject = ensure_subject (self, path, interface);
      subject->n_watches++;
    }
  else
    {
      g_prefix_error (&error,
                      "connection %s gets no PropertiesChanged for further objects: ", peer->name);
      hw_dbus_peer_report (peer, error);
      return NULL;
    }
  watcher->has_awaited |= properties == NULL;
  add_bytes (watcher, (gssize) bytes - (gssize) charged);
  g_hash_table_insert (watcher->subjects, subject, GSIZE_TO_POINTER (bytes));
  return subject;
}

/* --- Signals --------------------------------------------------------------------------------- */

/* Returns: the set of properties that @watcher has to be sent. A subject does not keep a list of
 * its changes, so a watcher that may have missed more than the latest one gets every property that
 * has ever changed. */
static guint64
get_untold (const Watcher *watcher, const Subject *subject)
{
  if (subject->added_serial > watcher->complete)
    return HW_SNAPSHOT_ALL;
  return subject->previous_serial > watcher->complete ? subject->ever_changed : subject->changed;
}

/* Sends PropertiesChanged for @subject, if @watcher watches it and may read it. Returns: FALSE if
 * the signal has to wait until the watcher has read more. */
static gboolean
tell (HwDBusWatches *self, Watcher *watcher, Subject *subject)
{
  const HwDBusInterface *interface = subject->interface;
  GVariant *values;

  if (!(watcher->wants_managed && interface->is_managed && !subject->is_gone) &&
      !g_hash_table_contains (watcher->subjects, subject))
    return TRUE;
  if (get_untold (watcher, subject) == 0)
    return TRUE;
  self->work -= WORK_OF_CHANGE;
  if (!interface->may_watch (self->door, watcher->peer, subject->path, subject->snapshot))
    {
      watcher->denied = subject->serial;
      watcher->generation = self->door->engine->rights.generation;
      return TRUE;
    }
  values = hw_dbus_snapshot_select (subject->snapshot, get_untold (watcher, subject));
  return hw_dbus_peer_emit (watcher->peer, subject->path, HW_DBUS_PROPERTIES_INTERFACE,
                            "PropertiesChanged",
                            g_variant_new ("(s@a{sv}as)", interface->info->name, values, NULL));
}

/* Sends @watcher the changes after its cursor. Returns: FALSE if the budget of this turn ran out
 * first. */
static gboolean
serve (HwDBusWatches *self, Watcher *watcher)
{
  /* The access rules have changed, and may now allow changes that were hidden from the watcher. So
   * it starts again from the first change. */
  if (watcher->denied != 0 && watcher->generation != self->door->engine->rights.generation)
    {
      watcher->denied = 0;
      watcher->cursor = watcher->complete = 0;
    }
  for (GTreeNode *at = g_tree_upper_bound (self->changes, &watcher->cursor); at != NULL;
       at = g_tree_node_next (at))
    {
      Subject *subject = g_tree_node_value (at);
      gpointer bytes;

      if (self->work-- <= 0)
        return FALSE;
      if (!tell (self, watcher, subject))
        return TRUE;
      watcher->cursor = subject->serial;
      if (subject->is_gone && subject->interface->final_state != NULL &&
          subject->serial != watcher->denied &&
          g_hash_table_steal_extended (watcher->subjects, subject, NULL, &bytes))
        drop_watch (subject, bytes, watcher);
    }
  watcher->complete = watcher->cursor;
  return TRUE;
}

static gboolean
on_turn (gpointer user_data)
{
  HwDBusWatches *self = user_data;

  for (self->work = WORK_PER_TURN; self->work > 0 && self->n_unpolled > 0; self->work--)
    {
      self->n_unpolled--;
      poll_subject (self, rotate (&self->subjects));
    }
  for (self->work = WORK_PER_TURN; self->work > 0 && self->n_unserved > 0; self->work--)
    if (serve (self, rotate (&self->watchers)))
      self->n_unserved--;
    else
      self->n_unserved = self->watchers.length;
  if (self->n_unpolled > 0 || self->n_unserved > 0)
    return G_SOURCE_CONTINUE;
  self->turn = 0;
  return G_SOURCE_REMOVE;
}

static gboolean
on_round (gpointer user_data)
{
  HwDBusWatches *self = user_data;

  if (self->subjects.length == 0)
    {
      self->round = 0;
      return G_SOURCE_REMOVE;
    }
  self->n_unpolled = self->subjects.length;
  wake (self);
  return G_SOURCE_CONTINUE;
}

/* --- For the objects ------------------------------------------------------------------------- */

void
hw_dbus_watches_add (HwDBusWatches *self,
                     HwDBusPeer *peer,
                     HwDBusObject *object,
                     GVariant *properties)
{
  if (self == NULL || peer->has_left || object->interface->may_watch == NULL)
    return;
  hw_dbus_watches_track (self, object, properties);
  watch (self, peer, object->path, object->interface, properties);
}

void
hw_dbus_watches_await (HwDBusWatches *self,
                       const HwDBusCall *call,
                       const HwDBusInterface *interface)
{
  const char *path = g_dbus_message_get_path (call->message);
  Subject *subject;
  const char *name;

  if (self == NULL || call->peer->has_left || strlen (path) > PATH_BYTES_MAX ||
      g_str_equal (g_dbus_message_get_member (call->message), "Set"))
    return;
  g_variant_get_child (call->arguments, 0, "&s", &name);
  if (*name != '\0' && !g_str_equal (name, interface->info->name))
    return;
  subject = watch (self, call->peer, path, interface, NULL);
  if (subject == NULL)
    return;
  subject->is_gone = subject->is_awaited = TRUE;
}

void
hw_dbus_watches_track (HwDBusWatches *self, HwDBusObject *object, GVariant *properties)
{
  const Subject *subject;

  if (self == NULL)
    return;
  subject = g_hash_table_lookup (self->by_path, object->path);
  if (subject == NULL || !is_current (subject, object))
    track (self, object, properties);
}

void
hw_dbus_watches_add_managed (HwDBusWatches *self, HwDBusPeer *peer)
{
  Watcher *watcher = self != NULL && !peer->has_left ? ensure_watcher (self, peer) : NULL;

  if (watcher == NULL || watcher->wants_managed)
    return;
  watcher->wants_managed = TRUE;
  self->n_wanting_managed++;
}

void
hw_dbus_watches_introduce (HwDBusWatches *self, HwDBusObject *object)
{
  Subject *subject;

  if (self == NULL ||
      (self->n_wanting_managed == 0 && !g_hash_table_contains (self->by_path, object->path)))
    return;
  subject = track (self, object, NULL);
  /* On the system bus, InterfacesAdded carries only the name, so the watchers get the other
   * properties with PropertiesChanged. */
  if (!self->door->is_session)
    note_added (self, subject);
}

void
hw_dbus_watches_update (HwDBusWatches *self, HwDBusObject *object)
{
  const Subject *subject;

  if (self == NULL)
    return;
  self->work = MAX (self->work - 1, 0);
  subject = g_hash_table_lookup (self->by_path, object->path);
  if (subject != NULL && !is_current (subject, object))
    track (self, object, NULL);
}

/* --- Construction ---------------------------------------------------------------------------- */

static int
compare_serials (gconstpointer a, gconstpointer b)
{
  guint64 first = *(const guint64 *) a;
  guint64 second = *(const guint64 *) b;

  return (first > second) - (first < second);
}

HwDBusWatches *
hw_dbus_watches_new (HwDBusDoor *door)
{
  HwDBusWatches *self = g_new0 (HwDBusWatches, 1);

  self->door = door;
  self->by_path = g_hash_table_new (g_str_hash, g_str_equal);
  self->by_peer = g_hash_table_new (NULL, NULL);
  self->changes = g_tree_new (compare_serials);
  self->bytes = hw_ledger_new ();
  return self;
}

void
hw_dbus_watches_free (HwDBusWatches *self)
{
  g_assert (self->watchers.length == 0);
  while (self->subjects.head != NULL)
    remove_subject (self, self->subjects.head->data);
  g_clear_handle_id (&self->round, g_source_remove);
  g_clear_handle_id (&self->turn, g_source_remove);
  g_hash_table_unref (self->by_path);
  g_hash_table_unref (self->by_peer);
  g_tree_unref (self->changes);
  hw_ledger_unref (self->bytes);
  g_free (self);
}
