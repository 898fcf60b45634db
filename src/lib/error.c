/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Turns the errors of D-Bus and of HTTP into the same HEADWAY_ERROR. */
#include "config.h"

#include "lib/error.h"

#include "base/error.h"
#include "base/json.h"
#include "base/names.h"
#include "lib/flatpak.h"
#include "lib/report.h"

#include <glib/gi18n-lib.h>

#define RETRY_PREFIX "retry-after-ms="
#define RETRY_MAX_MS (24 * 60 * 60 * 1000)

/* The names of headwayd's errors, in the order of their codes, which follow the library's own. */
#define FIRST_CODE HEADWAY_ERROR_INVALID_NAME
static const char *const names[] = {
  "InvalidName",     "InvalidTopic",     "InvalidPattern", "InvalidType", "InvalidData",
  "InvalidOption",   "InvalidPrincipal", "TooLarge",       "RateLimited", "QuotaExceeded",
  "SubscriberLimit", "BusExists",        "NoSuchBus",      "Closed",      "NotOwner",
  "NotAuthorized",   "NotSupported",     "Unavailable",    "Denied",      "Busy",
  "KeyReused",       "NoSuchGroup",      "GroupExists",    "NoSuchJob"
};
static_assert (HEADWAY_ERROR_NO_SUCH_JOB - FIRST_CODE == G_N_ELEMENTS (names) - 1);

typedef HwFailure HeadwayErrorPrivate;

static void
headway_error_private_init (HwFailure *self)
{
  *self = (HwFailure){ 0 };
}

static void
headway_error_private_copy (const HwFailure *from, HwFailure *to)
{
  *to = *from;
}

static void
headway_error_private_clear (HwFailure *self)
{
}

/**
 * headway_error_quark:
 *
 * Gets the error domain of this library.
 *
 * Returns: the domain
 */
G_DEFINE_EXTENDED_ERROR (HeadwayError, headway_error)

HwFailure *
hw_failure_of (const GError *error)
{
  return headway_error_get_private (error);
}

static const char *
get_name (guint index)
{
  return hw_error_table[index].dbus_name + strlen (HW_DBUS_ERROR_PREFIX);
}

static void
set_retry (HwFailure *self, guint64 wait_ms)
{
  self->retry_ms = (guint) CLAMP (wait_ms, 1, RETRY_MAX_MS);
}

/* @code: used if @name is unknown. */
static GError *
create_named (const char *name, HeadwayError code, const char *message)
{
  GError *error = g_error_new_literal (HEADWAY_ERROR, code, message);
  HwFailure *failure = hw_failure_of (error);
  const char *retry = g_strrstr (message, RETRY_PREFIX);

  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    if (g_str_equal (names[i], name))
      error->code = FIRST_CODE + (int) i;
  g_strlcpy (failure->name, name, sizeof failure->name);
  failure->is_overload =
    error->code == HEADWAY_ERROR_RATE_LIMITED || hw_failure_is_over_dbus_limit (error);
  /* D-Bus has the reason only in the message. */
  failure->may_be_stored =
    error->code == HEADWAY_ERROR_UNAVAILABLE && hw_error_message_is_in_doubt (message);
  if (retry != NULL)
    set_retry (failure, g_ascii_strtoull (retry + strlen (RETRY_PREFIX), NULL, 10));
  return error;
}

gboolean
hw_failure_refuse (GError **error, HeadwayError code, const char *format, ...)
{
  g_autofree char *message = NULL;
  va_list arguments;

  va_start (arguments, format);
  message = g_strdup_vprintf (format, arguments);
  va_end (arguments);
  g_propagate_error (error, create_named (names[code - FIRST_CODE], code, message));
  return FALSE;
}

GError *
hw_failure_new_not_running (void)
{
  return g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE,
                              _ ("headwayd is not running on this message bus"));
}

GError *
hw_failure_new_message_bus_gone (void)
{
  return g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                              _ ("the connection to the message bus was lost"));
}

GError *
hw_failure_new_bad_answer (void)
{
  return g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_FAILED,
                              _ (
                                "unexpected response; check that the address belongs to headwayd"));
}

GError *
hw_failure_new_too_old (const char *refusal)
{
  GError *error = NULL;

  hw_failure_refuse (&error, HEADWAY_ERROR_NOT_SUPPORTED,
                     _ ("this request requires a newer version of headwayd (%s)"), refusal);
  return error;
}

gboolean
hw_failure_is_over_dbus_limit (const GError *error)
{
  return hw_failure_is (error, HEADWAY_ERROR_FAILED) &&
         g_str_equal (hw_failure_of (error)->name, "LimitsExceeded");
}

gboolean
hw_failure_is_transient (const GError *error)
{
  return hw_failure_is (error, HEADWAY_ERROR_UNAVAILABLE) ||
         hw_failure_is (error, HEADWAY_ERROR_CLOSED) || hw_failure_is_over_dbus_limit (error);
}

gboolean
hw_failure_pauses_stream (const GError *error)
{
  if (hw_failure_is (error, HEADWAY_ERROR_UNAVAILABLE))
    return g_str_has_suffix (error->message, ": " HW_REASON_HANDLER_GONE);
  return hw_failure_is (error, HEADWAY_ERROR_QUOTA_EXCEEDED) && hw_failure_of (error)->retry_ms > 0;
}

/* headwayd answers every `unavailable` with the same `Retry-After`, for clients without a backoff.
 * A restart takes a fraction of that time, so the header says nothing about this request. */
GError *
hw_failure_add_retry (GError *error, gint64 wait_ms)
{
  HwFailure *failure = hw_failure_of (error);
  gboolean is_fixed = g_str_equal (failure->name, "Unavailable") &&
                      wait_ms == (gint64) hw_error_table[HW_ERROR_UNAVAILABLE].retry_after_s * 1000;

  if (wait_ms > 0 && failure->retry_ms == 0 && !is_fixed)
    set_retry (failure, (guint64) wait_ms);
  return error;
}

/**
 * headway_error_get_name:
 * @error: any error
 *
 * Gets the name of the error with which a request was refused, such as `InvalidTopic` or `HTTP
 * 401`, for use in messages. To handle an error, check its code instead.
 *
 * Returns: (nullable): the name, or `NULL` if the error is not a refusal, for example when headwayd
 *   is not running
 */
const char *
headway_error_get_name (const GError *error)
{
  g_return_val_if_fail (error != NULL, NULL);

  if (error->domain != HEADWAY_ERROR || *hw_failure_of (error)->name == '\0')
    return NULL;
  return hw_failure_of (error)->name;
}

/* --- D-Bus ---------------------------------------------------------------------------------- */

static gboolean
is_dbus (const GError *error, GDBusError code)
{
  return g_error_matches (error, G_DBUS_ERROR, (int) code);
}

/* Returns: a text that lives as long as the process. */
static const char *
get_start_advice (void)
{
  g_autofree char *advice =
    g_strdup_printf (_ ("check its settings with “%s --check-config”, and see "
                        "“journalctl --unit=headwayd”, with --user for your own instance"),
                     HEADWAYD_PATH);

  return g_intern_string (advice);
}

/* The error of a message bus does not say which one it is. */
static GError *
create_unknown_name (void)
{
  const char *for_session = hw_flatpak_find_missing_permission (G_BUS_TYPE_SESSION);
  const char *for_system = hw_flatpak_find_missing_permission (G_BUS_TYPE_SYSTEM);

  if (for_session == NULL && for_system == NULL)
    return hw_failure_new_not_running ();
  if (for_session != NULL && for_system != NULL)
    return g_error_new (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE,
                        _ ("this Flatpak lacks the permission %s, or %s for the system instance"),
                        for_session, for_system);
  return g_error_new (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE,
                      _ ("headwayd is not running on this message bus; on the %s bus, this Flatpak "
                         "would also need the permission %s"),
                      for_session != NULL ? "session" : "system",
                      for_session != NULL ? for_session : for_system);
}

/* Subscriptions and workers try again without returning this, although waiting rarely helps. */
static GError *
explain_other_instance (void)
{
  static int has_told;
  const char *text = _ ("headwayd is already running without D-Bus or in another session; its "
                        "usual address is http+unix:$XDG_RUNTIME_DIR/headway/http.sock, which a "
                        "client takes as its URI and the command as HEADWAY_ADDRESS");

  if (!g_atomic_int_exchange (&has_told, TRUE))
    hw_report ("Headway-Advice", G_LOG_LEVEL_MESSAGE, "%s", text);
  return g_error_new_literal (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE, text);
}

/**
 * headway_error_from_dbus:
 * @error: the error of a call on [property@Headway.Client:connection]
 * @bus: (nullable): the bus that was called; if given, an unknown object is reported as
 *   `HEADWAY_ERROR_NO_SUCH_BUS`
 *
 * Converts an error from a D-Bus method that this library does not wrap.
 *
 * Returns: (transfer full): the error as the library would report it
 */
GError *
headway_error_from_dbus (const GError *error, const char *bus)
{
  g_autoptr (GError) plain = g_error_copy (error);
  g_autofree char *remote = g_dbus_error_get_remote_error (error);
  const char *dot = remote != NULL ? strrchr (remote, '.') : NULL;
  GError *converted = NULL;

  g_dbus_error_strip_remote_error (plain);
  if (error->domain == HEADWAY_ERROR || g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CANCELLED))
    return g_steal_pointer (&plain);
  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_CLOSED))
    {
      converted = hw_failure_new_message_bus_gone ();
      hw_failure_of (converted)->is_unanswered = TRUE;
      return converted;
    }
  if (g_str_equal (plain->message, HW_DBUS_RUNS_ELSEWHERE))
    return explain_other_instance ();
  /* The message bus answers so when it could not activate headwayd. dbus-broker has no error name
   * for that, so only its message shows the difference. */
  if (is_dbus (error, G_DBUS_ERROR_TIMED_OUT) ||
      g_str_has_prefix (plain->message, "Could not activate remote peer") ||
      (remote != NULL && g_str_has_prefix (remote, "org.freedesktop.DBus.Error.Spawn.")))
    return g_error_new (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE,
                        _ ("headwayd failed to start; %s (%s)"), get_start_advice (),
                        plain->message);
  /* dbus-daemon sends no answer if systemd has given up on the unit. */
  if (g_error_matches (error, G_IO_ERROR, G_IO_ERROR_TIMED_OUT))
    {
      converted =
        g_error_new (HEADWAY_ERROR, HEADWAY_ERROR_UNAVAILABLE,
                     _ ("%s; if headwayd does not start, %s"), plain->message, get_start_advice ());
      hw_failure_of (converted)->is_unanswered = TRUE;
      return converted;
    }
  if (is_dbus (error, G_DBUS_ERROR_SERVICE_UNKNOWN) ||
      is_dbus (error, G_DBUS_ERROR_NAME_HAS_NO_OWNER))
    return create_unknown_name ();
  /* A missing object has the same error name, so only the message shows the difference. */
  if (is_dbus (error, G_DBUS_ERROR_UNKNOWN_METHOD) &&
      g_str_has_prefix (plain->message, "No such method"))
    return hw_failure_new_too_old (plain->message);
  if (bus != NULL && (is_dbus (error, G_DBUS_ERROR_UNKNOWN_OBJECT) ||
                      is_dbus (error, G_DBUS_ERROR_UNKNOWN_METHOD) ||
                      is_dbus (error, G_DBUS_ERROR_UNKNOWN_INTERFACE)))
    {
      hw_failure_refuse (&converted, HEADWAY_ERROR_NO_SUCH_BUS, _ ("there is no bus \"%s\""), bus);
      return converted;
    }
  converted = create_named (dot != NULL ? dot + 1 : "", HEADWAY_ERROR_FAILED, plain->message);
  if (is_dbus (error, G_DBUS_ERROR_ACCESS_DENIED))
    converted->code = HEADWAY_ERROR_NOT_AUTHORIZED;
  if (is_dbus (error, G_DBUS_ERROR_NO_REPLY) || is_dbus (error, G_DBUS_ERROR_DISCONNECTED) ||
      is_dbus (error, G_DBUS_ERROR_TIMEOUT))
    {
      converted->code = HEADWAY_ERROR_UNAVAILABLE;
      hw_failure_of (converted)->is_unanswered = TRUE;
    }
  return converted;
}

/* --- HTTP ----------------------------------------------------------------------------------- */

/* A word that exists over HTTP only, such as "invalid_request", gets a name of the same form. */
static char *
name_of_word (const char *word, const char *message)
{
  /* An unknown route has the same word as an unknown job. */
  gboolean is_unknown_route = g_strcmp0 (message, "no such path") == 0;
  char *name;

  for (guint i = 0; i < HW_N_ERRORS && !is_unknown_route; i++)
    if (g_str_equal (hw_error_table[i].word, word))
      return g_strdup (get_name (i));
  name = hw_name_to_camel_case (word);
  *name = g_ascii_toupper (*name);
  return name;
}

static HeadwayError
code_of_status (guint status)
{
  if (status == 400)
    return HEADWAY_ERROR_INVALID_OPTION;
  if (status == 413)
    return HEADWAY_ERROR_TOO_LARGE;
  if (status == 429)
    return HEADWAY_ERROR_RATE_LIMITED;
  if (status == 401 || status == 403)
    return HEADWAY_ERROR_NOT_AUTHORIZED;
  return status >= 502 && status <= 504 ? HEADWAY_ERROR_UNAVAILABLE : HEADWAY_ERROR_FAILED;
}

GError *
hw_failure_from_json (guint status, const char *body)
{
  g_autofree char *word = hw_json_text_dup_string (body, "code");
  g_autofree char *text = hw_json_text_dup_string (body, "error");
  g_autofree char *scope = hw_json_text_dup_string (body, "scope");
  g_autofree char *name =
    word != NULL ? name_of_word (word, text) : g_strdup_printf ("HTTP %u", status);
  guint64 wait_ms = hw_json_text_get_uint64 (body, "retryAfterMs");
  GError *error = create_named (name, code_of_status (status),
                                text != NULL ? text : _ ("the server gave no reason"));

  if (wait_ms > 0)
    set_retry (hw_failure_of (error), wait_ms);
  hw_failure_of (error)->is_overload |= g_strcmp0 (scope, "connection") == 0;
  /* A proxy answers so when its own connection to headwayd broke. */
  hw_failure_of (error)->is_unanswered = status == 502 || status == 504;
  return error;
}
