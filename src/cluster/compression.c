/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/compression.h"

#include <zstd.h>

/* Shorter lines take longer to compress than to store. */
#define LINES_MIN 2048
/* Longer lines would hold up the main loop. A damaged frame cannot claim more memory either. */
#define LINES_MAX (1024 * 1024)

/* An envelope repeats its neighbours, so a table that stays in the processor's cache is enough. */
#define HASH_BITS 10

/* Returns: (transfer none) (nullable): lives as long as the process. */
static ZSTD_CCtx *
get_compressor (void)
{
  static ZSTD_CCtx *compressor;

  if (compressor != NULL)
    return compressor;
  compressor = ZSTD_createCCtx ();
  if (compressor == NULL)
    return NULL;
  ZSTD_CCtx_setParameter (compressor, ZSTD_c_compressionLevel, 1);
  ZSTD_CCtx_setParameter (compressor, ZSTD_c_hashLog, HASH_BITS);
  return compressor;
}

/* FALSE: @stored is unchanged, because memory is short or the frame longer than @lines. */
static gboolean
append_frame (const GString *lines, GString *stored)
{
  ZSTD_CCtx *compressor = get_compressor ();
  gsize start = stored->len;
  gsize length;

  if (compressor == NULL)
    return FALSE;
  g_string_set_size (stored, start + lines->len);
  length = ZSTD_compress2 (compressor, stored->str + start, lines->len, lines->str, lines->len);
  g_string_truncate (stored, ZSTD_isError (length) ? start : start + length);
  return stored->len > start;
}

gsize
hw_lines_compress (const GString *lines, GString *stored)
{
  gsize start = stored->len;

  if (lines->len < LINES_MIN || lines->len > LINES_MAX || !append_frame (lines, stored))
    g_string_append_len (stored, lines->str, (gssize) lines->len);
  return stored->len - start;
}

/* Returns: (transfer none) (nullable): lives as long as the process. */
static ZSTD_DCtx *
get_decompressor (void)
{
  static ZSTD_DCtx *decompressor;

  if (decompressor == NULL)
    decompressor = ZSTD_createDCtx ();
  return decompressor;
}

gboolean
hw_lines_prepare (void)
{
  return get_decompressor () != NULL;
}

GString *
hw_lines_decompress (const char *stored, gsize length)
{
  guint64 size = ZSTD_getFrameContentSize (stored, length);
  GString *lines;
  gsize written;

  /* Plain lines begin with a brace, which no frame does. */
  if (size == ZSTD_CONTENTSIZE_ERROR || size > LINES_MAX)
    return g_string_new_len (stored, (gssize) length);
  lines = g_string_sized_new (size);
  written = ZSTD_decompressDCtx (get_decompressor (), lines->str, size, stored, length);
  return g_string_set_size (lines, written == size ? size : 0);
}
