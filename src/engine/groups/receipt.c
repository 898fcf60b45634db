/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A receipt names one attempt at a job. A late acknowledgment counts, so the receipts of earlier
 * attempts stay valid, and a group cannot remember them all. It signs them instead:
 *
 *   jSIGNATURE-ID-TOKEN   in hexadecimal
 *   rNONCE-ID-TOKEN       the unsigned form of version 0.2
 */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

typedef struct
{
  gboolean is_signed;
  guint64 proof; /* the signature or the nonce */
  guint64 id;
  guint64 token;
} Receipt;

/* All messages have one length and most of the digest is dropped, so the key can simply be a
 * prefix. HMAC would hash four blocks instead of one. 56 bits keep a receipt within its size. */
static guint64
sign (const HwGroup *group, guint64 id, guint64 token)
{
  const guint64 message[] = { GUINT64_TO_LE (group->key[0]), GUINT64_TO_LE (group->key[1]),
                              GUINT64_TO_LE (id), GUINT64_TO_LE (token) };
  GChecksum *checksum = group->groups->checksum;
  guint64 digest[4];
  gsize length = sizeof digest;

  g_checksum_reset (checksum);
  g_checksum_update (checksum, (const guchar *) message, sizeof message);
  g_checksum_get_digest (checksum, (guint8 *) digest, &length);
  return GUINT64_FROM_LE (digest[0]) >> 8;
}

void
hw_job_write_receipt (const HwJob *self, char receipt[HW_RECEIPT_SIZE])
{
  g_snprintf (receipt, HW_RECEIPT_SIZE, "j%" G_GINT64_MODIFIER "x-%" G_GINT64_MODIFIER "x-%x",
              sign (self->queue->group, self->id, self->token), self->id, self->token);
}

/* Reads @separator and a hexadecimal number, and moves @text past them. */
static gboolean
read_number (const char **text, char separator, guint64 *number)
{
  const char *start = *text + 1;

  if (**text != separator)
    return FALSE;
  for (*number = 0, (*text)++; g_ascii_isxdigit (**text) && *text - start < 16; (*text)++)
    *number = *number << 4 | (guint64) g_ascii_xdigit_value (**text);
  return *text > start;
}

static gboolean
parse_receipt (const char *text, Receipt *receipt)
{
  receipt->is_signed = *text == 'j';
  return read_number (&text, receipt->is_signed ? 'j' : 'r', &receipt->proof) &&
         read_number (&text, '-', &receipt->id) && read_number (&text, '-', &receipt->token) &&
         *text == '\0';
}

HwJob *
hw_receipt_find_job (const HwGroup *group, const char *receipt, gboolean *holds_lease)
{
  Receipt parsed = { 0 };
  HwJob *job = parse_receipt (receipt, &parsed) ? g_tree_lookup (group->jobs, &parsed.id) : NULL;

  if (job != NULL && (parsed.is_signed ? parsed.proof != sign (group, parsed.id, parsed.token)
                                       : !job->has_old_receipt || parsed.proof != group->nonce))
    job = NULL;
  *holds_lease = job != NULL && hw_job_has_lease (job) && job->token == parsed.token;
  return job;
}

HwJob *
hw_receipt_find_lease (const HwGroup *group, const char *receipt)
{
  gboolean holds_lease;
  HwJob *job = hw_receipt_find_job (group, receipt, &holds_lease);

  return holds_lease ? job : NULL;
}

gboolean
hw_receipts_check (const char *const *receipts, GError **error)
{
  Receipt receipt;

  for (guint i = 0; receipts[i] != NULL; i++)
    if (!parse_receipt (receipts[i], &receipt))
      {
        g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                     "receipt number %u is not valid; pass the \"receipt\" of a job unchanged",
                     i + 1);
        return FALSE;
      }
  return TRUE;
}
