/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/bridge/desktop.h"

#include "cli/bridge/convert.h"

#include <string.h>
#include <unistd.h>

/* Throughout this file, a property of the wrong type counts as missing, because g_variant_lookup()
 * skips it. */

#define UPOWER         "org.freedesktop.UPower"
#define UPOWER_PATH    "/org/freedesktop/UPower"
#define LOGIND         "org.freedesktop.login1"
#define LOGIND_PATH    "/org/freedesktop/login1"
#define LOGIND_MANAGER LOGIND ".Manager"
#define LOGIND_SESSION LOGIND ".Session"
#define NM             "org.freedesktop.NetworkManager"
#define NM_PATH        "/org/freedesktop/NetworkManager"
#define MPRIS          "org.mpris.MediaPlayer2"
#define MPRIS_PATH     "/org/mpris/MediaPlayer2"

/* Values of NMState. Below CONNECTED_LOCAL there is no connection. */
#define NM_STATE_UNKNOWN          0
#define NM_STATE_CONNECTED_LOCAL  50
#define NM_STATE_CONNECTED_GLOBAL 70

/* The maximum length of a title, artist or album, in bytes. */
#define TEXT_MAX 4096

/* @value: (transfer floating) (nullable): NULL removes the value. */
static void
publish (HwDesktopBridge *self, HwMirror *mirror, const char *topic, GVariant *value)
{
  g_autofree char *data = value != NULL ? hw_bridge_to_json (value) : NULL;

  hw_bridge_queue_set (self->queue, hw_mirror_get_name (mirror), topic, data, NULL, NULL);
}

/* --- UPower ---------------------------------------------------------------------------------- */

/* Returns: (transfer floating) (nullable): NULL if there is no battery, or if its percentage is
 * missing, negative or NaN. The percentage is rounded to the nearest integer. */
static GVariant *
describe_battery (GVariant *properties)
{
  static const char *const states[] = { "unknown", "charging",       "discharging",      "empty",
                                        "full",    "pending-charge", "pending-discharge" };
  gboolean is_present = FALSE;
  double percent = -1;
  guint state = 0;

  g_variant_lookup (properties, "IsPresent", "b", &is_present);
  g_variant_lookup (properties, "Percentage", "d", &percent);
  g_variant_lookup (properties, "State", "u", &state);
  if (!is_present || !(percent >= 0))
    return NULL;
  return g_variant_new_parsed ("{'percent': <%u>, 'state': <%s>}",
                               (guint) (MIN (percent, 100) * 2 + 1) / 2,
                               states[state < G_N_ELEMENTS (states) ? state : 0]);
}

static void
on_upower_started (HwMirror *mirror, gpointer user_data)
{
  hw_mirror_follow (mirror, UPOWER_PATH, UPOWER);
  hw_mirror_follow (mirror, UPOWER_PATH "/devices/DisplayDevice", UPOWER ".Device");
}

static void
on_upower_changed (HwMirror *mirror,
                   const char *path,
                   const char *interface,
                   GVariant *properties,
                   gpointer user_data)
{
  gboolean is_on_battery;

  if (!g_str_equal (interface, UPOWER))
    publish (user_data, mirror, "power.battery",
             properties != NULL ? describe_battery (properties) : NULL);
  else if (properties != NULL && g_variant_lookup (properties, "OnBattery", "b", &is_on_battery))
    publish (user_data, mirror, "power.source",
             g_variant_new_string (is_on_battery ? "battery" : "ac"));
  else
    publish (user_data, mirror, "power.source", NULL);
}

/* --- logind ---------------------------------------------------------------------------------- */

static gboolean
is_graphical (GVariant *session)
{
  const char *type = "";

  g_variant_lookup (session, "Type", "&s", &type);
  return g_str_equal (type, "wayland") || g_str_equal (type, "x11");
}

/* Ranks a login session. A user service belongs to no session, so the bridge has to guess at which
 * one the user sits. Returns: a higher number for a better match. It is 0 for the session of
 * another user, and for a session that is kept alive only by processes left over from a logout. */
static guint
rank_session (GVariant *properties)
{
  const char *id = "", *state = "", *class = "";
  gboolean is_active = FALSE;
  guint rank = 1;
  guint32 uid;

  g_variant_lookup (properties, "State", "&s", &state);
  if (!g_variant_lookup (properties, "User", "(uo)", &uid, NULL) || uid != getuid () ||
      g_str_equal (state, "closing"))
    return 0;
  g_variant_lookup (properties, "Id", "&s", &id);
  g_variant_lookup (properties, "Class", "&s", &class);
  g_variant_lookup (properties, "Active", "b", &is_active);
  if (is_active)
    rank += 1;
  if (g_str_equal (class, "user"))
    rank += 2;
  if (g_strcmp0 (id, g_getenv ("XDG_SESSION_ID")) == 0)
    rank += 4;
  if (is_graphical (properties))
    rank += 8;
  return rank;
}

static void
on_sessions (HwMirror *mirror, const char *manager, const char *interface, GVariant *reply)
{
  g_autoptr (GVariantIter) iter = NULL;
  const char *path;
  guint32 uid;

  if (!g_variant_is_of_type (reply, G_VARIANT_TYPE ("(a(susso))")))
    return;
  g_variant_get (reply, "(a(susso))", &iter);
  while (g_variant_iter_next (iter, "(&su&s&s&o)", NULL, &uid, NULL, NULL, &path))
    if (uid == getuid ())
      hw_mirror_follow (mirror, path, LOGIND_SESSION);
}

static void
on_logind_started (HwMirror *mirror, gpointer user_data)
{
  hw_mirror_follow (mirror, LOGIND_PATH, LOGIND_MANAGER);
  hw_mirror_call (mirror, LOGIND_PATH, LOGIND_MANAGER, "ListSessions", on_sessions);
}

static void
on_logind_changed (HwMirror *mirror,
                   const char *path,
                   const char *interface,
                   GVariant *properties,
                   gpointer user_data)
{
  HwDesktopBridge *self = user_data;
  gboolean hint;

  if (properties == NULL || g_strcmp0 (path, self->session) != 0 ||
      !g_variant_lookup (properties, "LockedHint", "b", &hint))
    return;
  self->n_toggles += hint != self->hint ? 1 : 0;
  self->hint = hint;
}

static void
announce_lock (HwDesktopBridge *self, gboolean is_locked)
{
  if (self->has_lock_state && is_locked != self->is_locked)
    hw_bridge_queue_emit (self->queue, LOGIND, is_locked ? "session.lock" : "session.unlock",
                          "null", NULL);
  self->has_lock_state = TRUE;
  self->is_locked = is_locked;
}

/* Returns: (transfer none) (nullable): the path of the session with the highest rank. In a tie, the
 * current session is kept. */
static const char *
choose_session (HwDesktopBridge *self, GHashTable *sessions)
{
  const char *best = NULL;
  guint best_rank = 0;
  GHashTableIter iter;
  gpointer path, properties;

  g_hash_table_iter_init (&iter, sessions);
  while (g_hash_table_iter_next (&iter, &path, &properties))
    {
      guint rank = rank_session (properties);

      if (rank > best_rank ||
          (rank > 0 && rank == best_rank && g_strcmp0 (path, self->session) == 0))
        {
          best = path;
          best_rank = rank;
        }
    }
  return best;
}

/* Chooses the session and publishes its lock state. This waits until the mirror has settled,
 * because the wrong session could look best while only some have been read, and because logind
 * sends no signal when the State of a session becomes "closing". */
static void
on_logind_settled (HwMirror *mirror, gpointer user_data)
{
  HwDesktopBridge *self = user_data;
  g_autoptr (GHashTable) sessions = hw_mirror_list (mirror, LOGIND_SESSION);
  const char *path = choose_session (self, sessions);
  GVariant *session = path != NULL ? g_hash_table_lookup (sessions, path) : NULL;
  guint n_toggles = g_strcmp0 (path, self->session) == 0 ? self->n_toggles : 0;

  self->n_toggles = 0;
  g_clear_pointer (&self->session, g_free);
  if (session == NULL || !g_variant_lookup (session, "LockedHint", "b", &self->hint))
    {
      publish (self, mirror, "session.locked", NULL);
      return;
    }
  self->session = g_strdup (path);
  publish (self, mirror, "session.locked", g_variant_new_boolean (self->hint));
  /* Announce each change since the mirror last settled, so that a quick lock and unlock gives both
   * events. The states alternate, and the last one is `hint`. */
  for (; n_toggles > 0; n_toggles--)
    announce_lock (self, n_toggles % 2 == 1 ? self->hint : !self->hint);
  /* Switching to a session that is not graphical causes no lock or unlock event. If only an SSH
   * session is left, nobody has unlocked a screen. */
  if (!self->has_lock_state || is_graphical (session))
    announce_lock (self, self->hint);
}

static void
on_logind_signaled (HwMirror *mirror,
                    const char *path,
                    const char *interface,
                    const char *member,
                    GVariant *arguments,
                    const GDBusSignalInfo *info,
                    gpointer user_data)
{
  HwDesktopBridge *self = user_data;
  gboolean is_starting;

  if (g_str_equal (member, "SessionNew"))
    hw_mirror_call (mirror, LOGIND_PATH, LOGIND_MANAGER, "ListSessions", on_sessions);
  if (!g_str_equal (member, "PrepareForSleep") ||
      !g_variant_is_of_type (arguments, G_VARIANT_TYPE ("(b)")))
    return;
  g_variant_get (arguments, "(b)", &is_starting);
  hw_bridge_queue_emit (self->queue, LOGIND, is_starting ? "system.sleep" : "system.wake", "null",
                        NULL);
}

/* --- NetworkManager -------------------------------------------------------------------------- */

static void
on_network_started (HwMirror *mirror, gpointer user_data)
{
  hw_mirror_follow (mirror, NM_PATH, NM);
}

static void
on_network_changed (HwMirror *mirror,
                    const char *path,
                    const char *interface,
                    GVariant *properties,
                    gpointer user_data)
{
  guint state = NM_STATE_UNKNOWN;
  const char *word;

  if (properties != NULL)
    g_variant_lookup (properties, "State", "u", &state);
  if (state >= NM_STATE_CONNECTED_GLOBAL)
    word = "online";
  else if (state >= NM_STATE_CONNECTED_LOCAL)
    word = "limited";
  else
    word = "offline";
  publish (user_data, mirror, "network.state",
           state != NM_STATE_UNKNOWN ? g_variant_new_string (word) : NULL);
}

/* --- MPRIS ----------------------------------------------------------------------------------- */

/* Returns: (transfer floating): the text for @key in @metadata, (nullable), or "" if there is none.
 * Both a string and a list are accepted, because players send either, whatever the specification
 * says. */
static GVariant *
get_text (GVariant *metadata, const char *key)
{
  g_autofree const char **list = NULL;
  g_autofree char *text = NULL;

  if (metadata != NULL && g_variant_lookup (metadata, key, "^a&s", &list))
    text = g_strjoinv (", ", (char **) list);
  else if (metadata == NULL || !g_variant_lookup (metadata, key, "s", &text))
    return g_variant_new_string ("");
  return g_variant_new_take_string (
    g_utf8_make_valid (text, (gssize) MIN (strlen (text), TEXT_MAX)));
}

static const char *
get_status (GVariant *properties)
{
  const char *status = "";

  g_variant_lookup (properties, "PlaybackStatus", "&s", &status);
  if (g_ascii_strcasecmp (status, "playing") == 0)
    return "playing";
  if (g_ascii_strcasecmp (status, "paused") == 0)
    return "paused";
  return "stopped";
}

/* @name: (nullable): the value of the member `player`, which is left out if this is NULL. */
static GVariant *
describe_player (GVariant *properties, const char *name)
{
  g_autoptr (GVariant) metadata =
    g_variant_lookup_value (properties, "Metadata", G_VARIANT_TYPE_VARDICT);
  GVariantBuilder builder;

  g_variant_builder_init (&builder, G_VARIANT_TYPE_VARDICT);
  if (name != NULL)
    g_variant_builder_add (&builder, "{sv}", "player", g_variant_new_string (name));
  g_variant_builder_add (&builder, "{sv}", "status",
                         g_variant_new_string (get_status (properties)));
  g_variant_builder_add (&builder, "{sv}", "title", get_text (metadata, "xesam:title"));
  g_variant_builder_add (&builder, "{sv}", "artist", get_text (metadata, "xesam:artist"));
  g_variant_builder_add (&builder, "{sv}", "album", get_text (metadata, "xesam:album"));
  return g_variant_builder_end (&builder);
}

static const char *
get_player_name (const HwMirror *mirror)
{
  return hw_mirror_get_name (mirror) + strlen (MPRIS ".");
}

/* An element of HwDesktopBridge.players. */
typedef struct
{
  const HwMirror *mirror; /* borrowed, outlives self */
  char *data;             /* owned: the JSON to publish on the topic `playback` */
  gboolean is_playing;
} Player;

/* @properties: (nullable): NULL if the player is gone. */
static void
update_players (GQueue *players, const HwMirror *mirror, GVariant *properties)
{
  const char *status = properties != NULL ? get_status (properties) : "stopped";
  GList *link = players->head;
  Player *player;

  while (link != NULL && ((Player *) link->data)->mirror != mirror)
    link = link->next;
  /* Add a new player unless it is stopped. A player that is found paused has played at some time,
   * so it joins as the oldest. */
  if (link == NULL && g_str_equal (status, "stopped"))
    return;
  if (link == NULL)
    {
      g_queue_push_tail (players, g_new0 (Player, 1));
      link = players->tail;
    }
  player = link->data;
  g_free (player->data);
  if (properties == NULL)
    {
      g_queue_delete_link (players, link);
      g_free (player);
      return;
    }
  player->mirror = mirror;
  player->data = hw_bridge_to_json (describe_player (properties, get_player_name (mirror)));
  if (player->is_playing == g_str_equal (status, "playing"))
    return;
  player->is_playing = !player->is_playing;
  g_queue_unlink (players, link);
  g_queue_push_head_link (players, link);
}

static void
publish_playback (HwDesktopBridge *self)
{
  GList *link = self->players.head;
  const Player *player;

  while (link != NULL && !((Player *) link->data)->is_playing)
    link = link->next;
  player = link != NULL ? link->data : g_queue_peek_head (&self->players);
  hw_bridge_queue_set (self->queue, MPRIS, "playback", player != NULL ? player->data : NULL, NULL,
                       NULL);
}

static void
on_player_started (HwMirror *mirror, gpointer user_data)
{
  hw_mirror_follow (mirror, MPRIS_PATH, MPRIS ".Player");
}

static void
on_player_changed (HwMirror *mirror,
                   const char *path,
                   const char *interface,
                   GVariant *properties,
                   gpointer user_data)
{
  HwDesktopBridge *self = user_data;
  g_autofree char *topic = g_strconcat ("media.", get_player_name (mirror), NULL);

  publish (self, mirror, topic, properties != NULL ? describe_player (properties, NULL) : NULL);
  update_players (&self->players, mirror, properties);
  publish_playback (self);
}

/* --- Watches --------------------------------------------------------------------------------- */

void
hw_desktop_bridge_watch_system (HwDesktopBridge *self,
                                GDBusConnection *connection,
                                GPtrArray *watches)
{
  static const HwMirrorListener upower = { on_upower_started, on_upower_changed };
  static const HwMirrorListener logind = { .started = on_logind_started,
                                           .changed = on_logind_changed,
                                           .signaled = on_logind_signaled,
                                           .settled = on_logind_settled };
  static const HwMirrorListener network = { on_network_started, on_network_changed };

  /* Activate only UPower, which runs only once a client has asked for it. Whether logind and
   * NetworkManager run is the administrator's choice. */
  g_ptr_array_add (watches, hw_watch_new (connection, UPOWER, TRUE, &upower, self));
  g_ptr_array_add (watches, hw_watch_new (connection, LOGIND, FALSE, &logind, self));
  g_ptr_array_add (watches, hw_watch_new (connection, NM, FALSE, &network, self));
}

void
hw_desktop_bridge_watch_session (HwDesktopBridge *self,
                                 GDBusConnection *connection,
                                 GPtrArray *watches)
{
  static const HwMirrorListener player = { on_player_started, on_player_changed,
                                           .reports_errors = TRUE };

  g_ptr_array_add (watches, hw_watch_new (connection, MPRIS ".*", FALSE, &player, self));
}
