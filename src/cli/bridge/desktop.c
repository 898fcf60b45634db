/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/bridge/desktop.h"

#include "cli/bridge/convert.h"

#include <string.h>
#include <unistd.h>

/* g_variant_lookup() skips a property of the wrong type, so that counts as missing throughout. */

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

/* Bytes of a title, artist or album. */
#define TEXT_MAX 4096

/* @value: (transfer floating) (nullable): NULL removes the value. */
static void
publish (HwMirror *mirror, HwBridgeQueue *queue, const char *topic, GVariant *value)
{
  g_autofree char *data = value != NULL ? hw_bridge_to_json (value) : NULL;

  hw_bridge_queue_set (queue, hw_mirror_get_name (mirror), topic, data, NULL, NULL);
}

/* --- UPower ---------------------------------------------------------------------------------- */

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
on_upower_started (HwMirror *mirror, gpointer queue)
{
  hw_mirror_follow (mirror, UPOWER_PATH, UPOWER);
  hw_mirror_follow (mirror, UPOWER_PATH "/devices/DisplayDevice", UPOWER ".Device");
}

static void
on_upower_changed (
  HwMirror *mirror, const char *path, const char *interface, GVariant *properties, gpointer queue)
{
  gboolean is_on_battery;

  if (!g_str_equal (interface, UPOWER))
    publish (mirror, queue, "power.battery",
             properties != NULL ? describe_battery (properties) : NULL);
  else if (properties != NULL && g_variant_lookup (properties, "OnBattery", "b", &is_on_battery))
    publish (mirror, queue, "power.source",
             g_variant_new_string (is_on_battery ? "battery" : "ac"));
  else
    publish (mirror, queue, "power.source", NULL);
}

/* --- logind ---------------------------------------------------------------------------------- */

/* A user service belongs to no session, so the bridge looks for the one that the user sits at.
 * Returns: higher for a better match; 0 for the session of another user. */
static guint
rank_session (GVariant *properties)
{
  const char *id = "", *type = "", *class = "";
  gboolean is_active = FALSE;
  guint32 uid;

  if (!g_variant_lookup (properties, "User", "(uo)", &uid, NULL) || uid != getuid ())
    return 0;
  g_variant_lookup (properties, "Id", "&s", &id);
  g_variant_lookup (properties, "Type", "&s", &type);
  g_variant_lookup (properties, "Class", "&s", &class);
  g_variant_lookup (properties, "Active", "b", &is_active);
  return 1 + (is_active ? 1 : 0) + (g_str_equal (class, "user") ? 2 : 0) +
         (g_strcmp0 (id, g_getenv ("XDG_SESSION_ID")) == 0 ? 4 : 0) +
         (g_str_equal (type, "wayland") || g_str_equal (type, "x11") ? 8 : 0);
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
on_logind_started (HwMirror *mirror, gpointer queue)
{
  hw_mirror_follow (mirror, LOGIND_PATH, LOGIND_MANAGER);
  hw_mirror_call (mirror, LOGIND_PATH, LOGIND_MANAGER, "ListSessions", on_sessions);
}

static void
on_logind_changed (
  HwMirror *mirror, const char *path, const char *interface, GVariant *properties, gpointer queue)
{
  g_autoptr (GHashTable) sessions = hw_mirror_list (mirror, LOGIND_SESSION);
  GVariant *best = NULL;
  guint best_rank = 0;
  gboolean is_locked;
  GHashTableIter iter;
  gpointer session;

  g_hash_table_iter_init (&iter, sessions);
  while (g_hash_table_iter_next (&iter, NULL, &session))
    if (rank_session (session) > best_rank)
      {
        best = session;
        best_rank = rank_session (session);
      }
  publish (mirror, queue, "session.locked",
           best != NULL && g_variant_lookup (best, "LockedHint", "b", &is_locked)
             ? g_variant_new_boolean (is_locked)
             : NULL);
}

static void
on_logind_signaled (HwMirror *mirror,
                    const char *path,
                    const char *interface,
                    const char *member,
                    GVariant *arguments,
                    const GDBusSignalInfo *info,
                    gpointer queue)
{
  gboolean is_starting;

  if (g_str_equal (member, "SessionNew"))
    hw_mirror_call (mirror, LOGIND_PATH, LOGIND_MANAGER, "ListSessions", on_sessions);
  if (!g_str_equal (member, "PrepareForSleep") ||
      !g_variant_is_of_type (arguments, G_VARIANT_TYPE ("(b)")))
    return;
  g_variant_get (arguments, "(b)", &is_starting);
  hw_bridge_queue_emit (queue, LOGIND, is_starting ? "system.sleep" : "system.wake", "null", NULL);
}

/* --- NetworkManager -------------------------------------------------------------------------- */

static void
on_network_started (HwMirror *mirror, gpointer queue)
{
  hw_mirror_follow (mirror, NM_PATH, NM);
}

static void
on_network_changed (
  HwMirror *mirror, const char *path, const char *interface, GVariant *properties, gpointer queue)
{
  guint state = NM_STATE_UNKNOWN;
  const char *word;

  if (properties != NULL)
    g_variant_lookup (properties, "State", "u", &state);
  word = state >= NM_STATE_CONNECTED_GLOBAL  ? "online"
         : state >= NM_STATE_CONNECTED_LOCAL ? "limited"
                                             : "offline";
  publish (mirror, queue, "network.state",
           state != NM_STATE_UNKNOWN ? g_variant_new_string (word) : NULL);
}

static void
on_network_signaled (HwMirror *mirror,
                     const char *path,
                     const char *interface,
                     const char *member,
                     GVariant *arguments,
                     const GDBusSignalInfo *info,
                     gpointer queue)
{
  if (g_str_equal (member, "StateChanged"))
    hw_mirror_follow (mirror, NM_PATH, NM);
}

/* --- MPRIS ----------------------------------------------------------------------------------- */

/* Players send a string or a list, whatever the specification says. @metadata: (nullable). Returns:
 * (transfer floating): "" if there is none. */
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

static GVariant *
describe_player (GVariant *properties)
{
  g_autoptr (GVariant) metadata =
               g_variant_lookup_value (properties, "Metadata", G_VARIANT_TYPE_VARDICT);
  const char *status = "";

  g_variant_lookup (properties, "PlaybackStatus", "&s", &status);
  status = g_ascii_strcasecmp (status, "playing") == 0  ? "playing"
           : g_ascii_strcasecmp (status, "paused") == 0 ? "paused"
                                                        : "stopped";
  return g_variant_new_parsed ("{'status': <%s>, 'title': %v, 'artist': %v, 'album': %v}", status,
                               get_text (metadata, "xesam:title"),
                               get_text (metadata, "xesam:artist"),
                               get_text (metadata, "xesam:album"));
}

static void
on_player_started (HwMirror *mirror, gpointer queue)
{
  hw_mirror_follow (mirror, MPRIS_PATH, MPRIS ".Player");
}

static void
on_player_changed (
  HwMirror *mirror, const char *path, const char *interface, GVariant *properties, gpointer queue)
{
  g_autofree char *topic =
    g_strconcat ("media", hw_mirror_get_name (mirror) + strlen (MPRIS), NULL);

  publish (mirror, queue, topic, properties != NULL ? describe_player (properties) : NULL);
}

/* --- Watches --------------------------------------------------------------------------------- */

void
hw_desktop_watch_system (GDBusConnection *connection, HwBridgeQueue *queue, GPtrArray *watches)
{
  static const HwMirrorListener upower = { on_upower_started, on_upower_changed };
  static const HwMirrorListener logind = { on_logind_started, on_logind_changed,
                                           on_logind_signaled };
  static const HwMirrorListener network = { on_network_started, on_network_changed,
                                            on_network_signaled };

  /* UPower runs only once a client has asked for it. The others are the administrator's choice. */
  g_ptr_array_add (watches, hw_watch_new (connection, UPOWER, TRUE, &upower, queue));
  g_ptr_array_add (watches, hw_watch_new (connection, LOGIND, FALSE, &logind, queue));
  g_ptr_array_add (watches, hw_watch_new (connection, NM, FALSE, &network, queue));
}

void
hw_desktop_watch_session (GDBusConnection *connection, HwBridgeQueue *queue, GPtrArray *watches)
{
  static const HwMirrorListener player = { on_player_started, on_player_changed,
                                           .reports_errors = TRUE };

  g_ptr_array_add (watches, hw_watch_new (connection, MPRIS ".*", FALSE, &player, queue));
}
