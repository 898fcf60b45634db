/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* An upper bound of the memory of an unpacker: zlib's window and state, and one piece of input. */
#define HW_HTTP_UNPACKER_BYTES ((gsize) 96 * 1024)

/**
 * HwHttpUnpacker:
 *
 * Decompresses one request body according to its Content-Encoding. The request owns it. The output
 * can be a thousand times as large as the input, so the input is kept compressed until the reader
 * asks for the next piece of output.
 */
typedef struct _HwHttpUnpacker HwHttpUnpacker;

/* Returns: (nullable): NULL unless @coding is gzip or deflate. */
HwHttpUnpacker *hw_http_unpacker_new (const char *coding);
void hw_http_unpacker_free (HwHttpUnpacker *self);

/* Precondition: hw_http_unpacker_read() has asked for input. */
void hw_http_unpacker_feed (HwHttpUnpacker *self, const char *bytes, gsize length);
/* @length: (inout): the room in @bytes, and afterwards the length of the output, which may be 0.
 * Returns: FALSE without @error if more input is needed, and with @error on a failure. */
gboolean hw_http_unpacker_read (HwHttpUnpacker *self, char *bytes, gsize *length, GError **error);
/* Fails if the input has ended in the middle of the compressed data. */
gboolean hw_http_unpacker_check_end (const HwHttpUnpacker *self, GError **error);

G_END_DECLS
