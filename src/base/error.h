/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

#define HW_ERROR (hw_error_quark ())

/* The errors that a caller may act on. hw_error_table says how each looks from outside. */
typedef enum
{
  HW_ERROR_INVALID_NAME,
  HW_ERROR_INVALID_TOPIC,
  HW_ERROR_INVALID_PATTERN,
  HW_ERROR_INVALID_TYPE,
  HW_ERROR_INVALID_DATA,
  HW_ERROR_INVALID_OPTION,
  HW_ERROR_INVALID_PRINCIPAL,
  HW_ERROR_TOO_LARGE,
  HW_ERROR_RATE_LIMITED,
  HW_ERROR_QUOTA_EXCEEDED,
  HW_ERROR_SUBSCRIBER_LIMIT,
  HW_ERROR_BUS_EXISTS,
  HW_ERROR_NO_SUCH_BUS,
  HW_ERROR_CLOSED,
  HW_ERROR_NOT_OWNER,
  HW_ERROR_NOT_AUTHORIZED,
  HW_ERROR_NOT_SUPPORTED,
  HW_ERROR_UNAVAILABLE,
  HW_ERROR_DENIED,
  HW_ERROR_BUSY,
  HW_ERROR_KEY_REUSED,
  HW_ERROR_NO_SUCH_GROUP,
  HW_ERROR_GROUP_EXISTS,
  HW_ERROR_BUS_FULL, /* QuotaExceeded on D-Bus, but worth another attempt */
  HW_ERROR_NO_SUCH_JOB,
  HW_N_ERRORS
} HwError;

/* Why a publish was refused: a label of metrics, coarser than the error. */
typedef enum
{
  HW_REJECT_INVALID,
  HW_REJECT_FORBIDDEN,
  HW_REJECT_TOO_LARGE,
  HW_REJECT_RATE,        /* a rate or another quota */
  HW_REJECT_UNAVAILABLE, /* no such bus, closed, no ids */
  HW_REJECT_FULL,        /* a queue has no room */
  HW_N_REJECTS
} HwRejectReason;

/* How one error looks on the message bus, over HTTP, on the lines of a stream and in metrics. */
typedef struct
{
  const char *dbus_name; /* with HW_DBUS_ERROR_PREFIX */
  const char *word;      /* `code` in JSON, such as "invalid_topic" */
  guint http_status;
  guint retry_after_s; /* `Retry-After` of an error without details; 0: no such header */
  HwRejectReason reason;
} HwErrorEntry;

/* Indexed by HwError. Programs compare these names, so an entry never changes. */
extern const HwErrorEntry hw_error_table[HW_N_ERRORS];

GQuark hw_error_quark (void);

/* Facts beside the message. A number is -1 where it does not apply. */
typedef struct
{
  gint64 position;       /* InvalidData: byte offset of the JSON error */
  gint64 limit;          /* TooLarge, QuotaExceeded, SubscriberLimit: the limit */
  gint64 index;          /* which event of a batch, from 0 */
  gint64 retry_after_ms; /* RateLimited: when to try again */
  gint64 reason_length;  /* Denied: bytes of the handler's words at the end of the message, -1: all;
                            Unavailable: bytes of a word that tells programs why */
  gboolean
    is_capacity;    /* the server, or the quota of the caller, is full; the call itself is fine */
  GArray *culprits; /* owned, nullable: who holds most of a shared limit; not for every caller */
} HwErrorDetails;

/* The caller may write into the details. NULL if @error is not of HW_ERROR. */
HwErrorDetails *hw_error_get_details (const GError *error);

/* The error of a publish while headwayd stops. UNAVAILABLE tells the publisher to try again.
 * (transfer full) */
GError *hw_error_new_stopping (void);

/* The error of a request to a bus that is closed or closing. (transfer full) */
GError *hw_error_new_closed (const char *bus_name);

/* The error of a publish while its store is in @state. (transfer full) */
GError *hw_error_new_unstored (HwStoreState state, const char *cause);
/* Whether the disk or database may have an event that was refused as unavailable with @message. */
gboolean hw_error_message_is_in_doubt (const char *message);
/* Whether a publish that headwayd makes by itself should be tried again after @error. */
gboolean hw_error_is_temporary (const GError *error);

/* Sets @error with @limit in its details. */
void hw_set_error_with_limit (GError **error, HwError code, gint64 limit, const char *format, ...)
  G_GNUC_PRINTF (4, 5);

/* Like that, for a call that is worth another attempt after @retry_ms. Returns: FALSE. */
gboolean hw_refuse_for_now (
  GError **error, HwError code, gint64 limit, gint64 retry_ms, const char *format, ...)
  G_GNUC_PRINTF (5, 6);

/* Sets @error to @code and a formatted message, and is FALSE. */
#define HW_REFUSE(error, code, ...) (g_set_error (error, HW_ERROR, code, __VA_ARGS__), FALSE)

G_END_DECLS
