/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* Facts beside the code and the message of a HEADWAY_ERROR. */
typedef struct
{
  char name[48];          /* see headway_error_get_name(); "": none */
  guint retry_ms;         /* the pause that the server has asked for; 0: none */
  gboolean is_overload;   /* a rate limit, or a server or message bus without room */
  gboolean is_unanswered; /* headwayd may have got the request */
  gboolean may_be_stored; /* headwayd has refused it, but its disk or database may have it */
} HwFailure;

/* Precondition: @error is of HEADWAY_ERROR. */
HwFailure *hw_failure_of (const GError *error);

/* Refuses as headwayd would, with the name of @code, which is one of headwayd. Returns FALSE. */
gboolean hw_failure_refuse (GError **error, HeadwayError code, const char *format, ...)
  G_GNUC_PRINTF (3, 4);
/* @body: the answer to an HTTP request, or to a line of a publisher. */
GError *hw_failure_from_json (guint status, const char *body);
/* Adds what `Retry-After` or the `retry:` field of a stream says, unless the body was more exact.
 * @wait_ms: -1 if there is none. Returns @error. */
GError *hw_failure_add_retry (GError *error, gint64 wait_ms);
/* headwayd is not on the message bus. */
GError *hw_failure_new_not_running (void);
GError *hw_failure_new_message_bus_gone (void);
/* The server has answered something that no headwayd says. */
GError *hw_failure_new_bad_answer (void);
/* @refusal: the message with which headwayd has refused a method or option that it does not know.
 */
GError *hw_failure_new_too_old (const char *refusal);

/* Whether the message bus has not passed a call on because of one of its limits, such as that on
 * the unanswered calls of a connection. @error: (nullable). */
gboolean hw_failure_is_over_dbus_limit (const GError *error);
/* Whether headwayd is away, stops or is out of reach, so that the same request may succeed later.
 */
gboolean hw_failure_is_transient (const GError *error);
/* Whether the bus is full, or its guard is not running. A publisher then waits without a limit. */
gboolean hw_failure_pauses_stream (const GError *error);

/* @error: (nullable). */
static inline gboolean
hw_failure_is (const GError *error, HeadwayError code)
{
  return g_error_matches (error, HEADWAY_ERROR, (int) code);
}

G_END_DECLS
