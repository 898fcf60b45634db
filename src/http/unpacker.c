/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/unpacker.h"

#include "base/error.h"
#include "wire/json-body.h"

#include <gio/gio.h>

/* A body of NDJSON has no size limit, and blank lines have no rate limit, so a small compressed
 * body could cause minutes of work. To prevent that, the output may be at most HW_BATCH_BYTES_MAX
 * plus this many times the size of the input. */
#define RATIO_MAX 100

/* The low bits of the first byte of the zlib format (RFC 1950). */
#define ZLIB_METHOD 8

struct _HwHttpUnpacker
{
  /* Owned, nullable: NULL before the first byte and after the end of the data. */
  GConverter *converter;
  GByteArray *input; /* owned */
  gboolean is_gzip;
  guint64 n_read;
  guint64 n_written;
};

HwHttpUnpacker *
hw_http_unpacker_new (const char *coding)
{
  gboolean is_gzip =
    g_ascii_strcasecmp (coding, "gzip") == 0 || g_ascii_strcasecmp (coding, "x-gzip") == 0;

  if (!is_gzip && g_ascii_strcasecmp (coding, "deflate") != 0)
    return NULL;
  return g_memdup2 (&(HwHttpUnpacker){ NULL, g_byte_array_new (), is_gzip },
                    sizeof (HwHttpUnpacker));
}

void
hw_http_unpacker_free (HwHttpUnpacker *self)
{
  g_clear_object (&self->converter);
  g_byte_array_unref (self->input);
  g_free (self);
}

void
hw_http_unpacker_feed (HwHttpUnpacker *self, const char *bytes, gsize length)
{
  g_byte_array_append (self->input, (const guint8 *) bytes, (guint) length);
}

static gboolean
refuse (const char *cause, GError **error)
{
  g_set_error (error, HW_JSON_BODY_ERROR, HW_JSON_BODY_ERROR_INVALID_REQUEST,
               "the body does not match its Content-Encoding: %s", cause);
  return FALSE;
}

/* `deflate` means the zlib format, but some senders omit its header. */
static GZlibCompressorFormat
choose_format (const HwHttpUnpacker *self)
{
  if (self->is_gzip)
    return G_ZLIB_COMPRESSOR_FORMAT_GZIP;
  return (self->input->data[0] & 0x0f) == ZLIB_METHOD ? G_ZLIB_COMPRESSOR_FORMAT_ZLIB
                                                      : G_ZLIB_COMPRESSOR_FORMAT_RAW;
}

gboolean
hw_http_unpacker_read (HwHttpUnpacker *self, char *bytes, gsize *length, GError **error)
{
  g_autoptr (GError) cause = NULL;
  GConverterResult result;
  gsize n_read;

  if (self->converter == NULL && self->input->len == 0)
    return FALSE;
  if (self->n_written > HW_BATCH_BYTES_MAX + RATIO_MAX * self->n_read)
    {
      hw_set_error_with_limit (error, HW_ERROR_TOO_LARGE, HW_BATCH_BYTES_MAX,
                               "the body unpacks to more than %d bytes plus %d times its "
                               "compressed size; send it uncompressed",
                               HW_BATCH_BYTES_MAX, RATIO_MAX);
      return FALSE;
    }
  /* A gzip file may consist of several compressed parts. */
  if (self->converter == NULL)
    self->converter = G_CONVERTER (g_zlib_decompressor_new (choose_format (self)));
  result = g_converter_convert (self->converter, self->input->data, self->input->len, bytes,
                                *length, G_CONVERTER_NO_FLAGS, &n_read, length, &cause);
  if (result == G_CONVERTER_ERROR)
    return !g_error_matches (cause, G_IO_ERROR, G_IO_ERROR_PARTIAL_INPUT) &&
           refuse ("the compressed data is invalid", error);
  if (result == G_CONVERTER_FINISHED)
    g_clear_object (&self->converter);
  g_byte_array_remove_range (self->input, 0, (guint) n_read);
  self->n_read += n_read;
  self->n_written += *length;
  return TRUE;
}

gboolean
hw_http_unpacker_check_end (const HwHttpUnpacker *self, GError **error)
{
  return self->converter == NULL || refuse ("the compressed data is incomplete", error);
}
