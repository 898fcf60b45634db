/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/receipt.h"

#include "base/error.h"

#include <gnutls/crypto.h>

/* The signature is SHA-256 of the key, the id and the token. All messages have the same length and
 * most of the digest is dropped, so length extension is impossible and the key can simply be a
 * prefix. HMAC would hash four blocks instead of one. 56 bits keep a receipt within its size. */
guint64
hw_receipt_sign (const guint64 key[2], guint64 id, guint64 token)
{
  const guint64 message[] = { GUINT64_TO_LE (key[0]), GUINT64_TO_LE (key[1]), GUINT64_TO_LE (id),
                              GUINT64_TO_LE (token) };
  guint64 digest[4];

  /* GChecksum is only the fallback. It cannot fail, but it does not use the processor's SHA
   * instructions, and would take a quarter of the time that a job needs. */
  if (gnutls_hash_fast (GNUTLS_DIG_SHA256, message, sizeof message, digest) < 0)
    {
      g_autoptr (GChecksum) checksum = g_checksum_new (G_CHECKSUM_SHA256);

      g_checksum_update (checksum, (const guchar *) message, sizeof message);
      g_checksum_get_digest (checksum, (guint8 *) digest, &(gsize){ sizeof digest });
    }
  return GUINT64_FROM_LE (digest[0]) >> 8;
}

/* Writes @separator and @number in hexadecimal. printf() would take a twentieth of the time that a
 * job needs. Returns: the end of the text. */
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
hw_receipt_write (const HwReceipt *self, char text[HW_RECEIPT_SIZE])
{
  text = write_number (text, 'j', self->signature);
  text = write_number (text, '-', self->id);
  *write_number (text, '-', self->token) = '\0';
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

gboolean
hw_receipt_parse (HwReceipt *self, const char *text)
{
  return read_number (&text, 'j', &self->signature) && read_number (&text, '-', &self->id) &&
         read_number (&text, '-', &self->token) && *text == '\0';
}

gboolean
hw_receipts_check (const char *const *receipts, GError **error)
{
  HwReceipt receipt;

  for (guint i = 0; receipts[i] != NULL; i++)
    if (!hw_receipt_parse (&receipt, receipts[i]))
      return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                        "receipt number %u is not valid; pass the \"receipt\" of a job unchanged",
                        i + 1);
  return TRUE;
}
