/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"

#include "base/names.h"

#define ENTRY(code, dbus_name, word, http_status, retry_after_s, reason)                           \
  [HW_ERROR_##code] = { HW_DBUS_ERROR_PREFIX dbus_name, word, http_status, retry_after_s,          \
                        HW_REJECT_##reason }

const HwErrorEntry hw_error_table[HW_N_ERRORS] = {
  ENTRY (INVALID_NAME, "InvalidName", "invalid_name", 400, 0, INVALID),
  ENTRY (INVALID_TOPIC, "InvalidTopic", "invalid_topic", 400, 0, INVALID),
  ENTRY (INVALID_PATTERN, "InvalidPattern", "invalid_pattern", 400, 0, INVALID),
  ENTRY (INVALID_TYPE, "InvalidType", "invalid_type", 400, 0, INVALID),
  ENTRY (INVALID_DATA, "InvalidData", "invalid_json", 400, 0, INVALID),
  ENTRY (INVALID_OPTION, "InvalidOption", "invalid_option", 400, 0, INVALID),
  ENTRY (INVALID_PRINCIPAL, "InvalidPrincipal", "invalid_principal", 400, 0, INVALID),
  ENTRY (TOO_LARGE, "TooLarge", "too_large", 413, 0, TOO_LARGE),
  ENTRY (RATE_LIMITED, "RateLimited", "rate_limited", 429, 1, RATE),
  ENTRY (QUOTA_EXCEEDED, "QuotaExceeded", "quota_exceeded", 413, 0, RATE),
  ENTRY (SUBSCRIBER_LIMIT, "SubscriberLimit", "subscriber_limit_exceeded", 429, 5, INVALID),
  ENTRY (BUS_EXISTS, "BusExists", "bus_exists", 409, 0, INVALID),
  ENTRY (NO_SUCH_BUS, "NoSuchBus", "session_not_found", 404, 0, UNAVAILABLE),
  ENTRY (CLOSED, "Closed", "closed", 410, 0, UNAVAILABLE),
  ENTRY (NOT_OWNER, "NotOwner", "not_owner", 403, 0, FORBIDDEN),
  ENTRY (NOT_AUTHORIZED, "NotAuthorized", "not_authorized", 403, 0, FORBIDDEN),
  ENTRY (NOT_SUPPORTED, "NotSupported", "not_supported", 501, 0, INVALID),
  ENTRY (UNAVAILABLE, "Unavailable", "unavailable", 503, 5, UNAVAILABLE),
  ENTRY (DENIED, "Denied", "denied", 403, 0, FORBIDDEN),
  ENTRY (BUSY, "Busy", "busy", 409, 0, INVALID),
  ENTRY (KEY_REUSED, "KeyReused", "key_reused", 422, 0, INVALID),
  ENTRY (NO_SUCH_GROUP, "NoSuchGroup", "no_such_group", 404, 0, INVALID),
  ENTRY (GROUP_EXISTS, "GroupExists", "group_exists", 409, 0, INVALID),
  ENTRY (BUS_FULL, "QuotaExceeded", "bus_full", 429, 1, FULL),
  ENTRY (NO_SUCH_JOB, "NoSuchJob", "not_found", 404, 0, INVALID),
};

#undef ENTRY

typedef HwErrorDetails HwErrorPrivate;

static void
hw_error_private_init (HwErrorPrivate *self)
{
  *self = (HwErrorPrivate){
    .position = -1,
    .limit = -1,
    .index = -1,
    .retry_after_ms = -1,
    .reason_length = -1,
  };
}

static void
hw_error_private_copy (const HwErrorPrivate *from, HwErrorPrivate *to)
{
  *to = *from;
  if (to->culprits != NULL)
    g_array_ref (to->culprits);
}

static void
hw_error_private_clear (HwErrorPrivate *self)
{
  g_clear_pointer (&self->culprits, g_array_unref);
}

/* The command and libheadway each have a copy of this file, and GLib takes a name only once. */
#ifdef HW_IN_LIBRARY
typedef HwErrorPrivate HwLibraryErrorPrivate;
G_DEFINE_EXTENDED_ERROR (HwLibraryError, hw_error)
#else
G_DEFINE_EXTENDED_ERROR (HwError, hw_error)
#endif

HwErrorDetails *
hw_error_get_details (const GError *error)
{
  if (error == NULL || error->domain != HW_ERROR)
    return NULL;

  return hw_error_get_private (error);
}

GError *
hw_error_new_stopping (void)
{
  return g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE,
                              "headwayd is stopping; the events were not published");
}

GError *
hw_error_new_closed (const char *bus_name)
{
  return g_error_new (HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", bus_name);
}

GError *
hw_error_new_unstored (HwStoreState state, const char *cause)
{
  const int retry_after_ms = 1000;
  const char *reason = hw_store_state_names[state];
  GError *error = g_error_new (HW_ERROR, HW_ERROR_UNAVAILABLE,
                               "storage is unavailable: %s, retry-after-ms=%d, reason=%s", cause,
                               retry_after_ms, reason);

  hw_error_get_details (error)->retry_after_ms = retry_after_ms;
  hw_error_get_details (error)->reason_length = (gint64) strlen (reason);
  return error;
}

gboolean
hw_error_message_is_in_doubt (const char *message)
{
  return g_str_has_suffix (message, "reason=cluster_away") ||
         g_str_has_suffix (message, "reason=io_error");
}

gboolean
hw_error_is_temporary (const GError *error)
{
  return error->code == HW_ERROR_BUS_FULL || error->code == HW_ERROR_UNAVAILABLE ||
         error->code == HW_ERROR_RATE_LIMITED || error->code == HW_ERROR_BUSY ||
         error->code == HW_ERROR_CLOSED;
}

void
hw_set_error_with_limit (GError **error, HwError code, gint64 limit, const char *format, ...)
{
  va_list args;

  if (error == NULL)
    return;

  g_return_if_fail (*error == NULL);

  va_start (args, format);
  *error = g_error_new_valist (HW_ERROR, (int) code, format, args);
  va_end (args);
  hw_error_get_private (*error)->limit = limit;
}

gboolean
hw_refuse_for_now (
  GError **error, HwError code, gint64 limit, gint64 retry_ms, const char *format, ...)
{
  g_autofree char *cause = NULL;
  va_list args;

  if (error == NULL)
    return FALSE;
  va_start (args, format);
  cause = g_strdup_vprintf (format, args);
  va_end (args);
  hw_set_error_with_limit (error, code, limit, "%s, retry-after-ms=%" G_GINT64_FORMAT, cause,
                           retry_ms);
  hw_error_get_details (*error)->retry_after_ms = retry_ms;
  return FALSE;
}
