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

#include <gnutls/crypto.h>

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
  guint64 digest[4];

  /* GChecksum cannot fail, but lacks the instructions for SHA and would take a quarter of the time
   * of a job.
   */
  if (gnutls_hash_fast (GNUTLS_DIG_SHA256, message, sizeof message, digest) < 0)
    {
      g_autoptr (GChecksum) checksum = g_checksum_new (G_CHECKSUM_SHA256);

      g_checksum_update (checksum, (const guchar *) message, sizeof message);
      g_checksum_get_digest (checksum, (guint8 *) digest, &(gsize){ sizeof digest });
    }
  return GUINT64_FROM_LE (digest[0]) >> 8;
}

/* printf() would take a twentieth of the time of a job. Returns: the end of the text. */
static char *
write_number (char *text, char separator, guint64 number)
{
  int shift = 60;

  while (shift > 0 && number >> shift == 0)
    shift -= 4;
  for (*text++ = separator; shift >= 0; shift -= 4)
    *text++ = "0123456789abcdef"[number >> shift & 15];
  return text;
}

void
hw_job_write_receipt (HwJob *self, char receipt[HW_RECEIPT_SIZE])
{
  self->signature = sign (self->queue->group, self->id, self->token);
  receipt = write_number (receipt, 'j', self->signature);
  receipt = write_number (receipt, '-', self->id);
  *write_number (receipt, '-', self->token) = '\0';
}

/* Reads @separator and a hexadecimal number, and moves @text past them. */
static gboolean
read_number (const char **text, char separator, guint64 *number)
{
  const char *start = *text + 1, *at = start;
  guint64 value = 0;

  if (**text != separator)
    return FALSE;
  /* Bit 6 is set in letters, and the low bits of `a` and `A` are 1. */
  for (; g_ascii_isxdigit (*at) && at - start < 16; at++)
    value = value << 4 | (guint64) ((*at & 15) + 9 * (*at >> 6));
  *number = value;
  *text = at;
  return at > start;
}

static gboolean
parse_receipt (const char *text, Receipt *receipt)
{
  receipt->is_signed = *text == 'j';
  return read_number (&text, receipt->is_signed ? 'j' : 'r', &receipt->proof) &&
         read_number (&text, '-', &receipt->id) && read_number (&text, '-', &receipt->token) &&
         *text == '\0';
}

static gboolean
is_genuine (const Receipt *self, const HwJob *job)
{
  const HwGroup *group = job->queue->group;

  if (!self->is_signed)
    return job->has_old_receipt && self->proof == group->nonce;
  return self->proof == (job->signature != 0 && self->token == job->token
                           ? job->signature
                           : sign (group, self->id, self->token));
}

HwJob *
hw_receipt_find_job (const HwGroup *group, const char *receipt, gboolean *holds_lease)
{
  Receipt parsed = { 0 };
  HwJob *job = parse_receipt (receipt, &parsed) ? g_tree_lookup (group->jobs, &parsed.id) : NULL;

  if (job != NULL && !is_genuine (&parsed, job))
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
