/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A receipt names one attempt at a job. A late acknowledgment counts, so the receipts of earlier
 * attempts stay valid, and a group cannot remember them all. It signs them instead. A receipt is
 * jSIGNATURE-ID-TOKEN, in hexadecimal.
 *
 * A lease belongs to its receipt and not to a connection, so a script can take a job with one call
 * and settle it with another. A late nack or extension does not count, because the job may by then
 * belong to another attempt. */
#pragma once

#include "base/operations.h"

typedef struct
{
  guint64 signature;
  guint64 id;
  guint64 token;
} HwReceipt;

guint64 hw_receipt_sign (const guint64 key[2], guint64 id, guint64 token);
void hw_receipt_write (const HwReceipt *self, char text[HW_RECEIPT_SIZE]);
gboolean hw_receipt_parse (HwReceipt *self, const char *text);
/* FALSE with INVALID_OPTION if one of @receipts is malformed. */
gboolean hw_receipts_check (const char *const *receipts, GError **error);
