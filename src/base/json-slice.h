/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/json.h"

#include <string.h>

G_BEGIN_DECLS

/**
 * HwJsonSlice:
 *
 * A piece of a JSON text that a person or another program wrote. A client only finds whole
 * values in the text, and passes them on byte for byte. Borrowed from the text.
 */
typedef struct
{
  const char *text;
  gsize length;
} HwJsonSlice;

/* Walks the members of one object, or the elements of one array. */
typedef HwJsonIter HwJsonSliceIter;

/* FALSE, with an iterator that is at its end, unless @json is a valid object or array. */
gboolean hw_json_slice_iter_init (HwJsonSliceIter *iter, HwJsonSlice json);
/* @name: (out): with its quotes; empty in an array. FALSE at the end. */
gboolean hw_json_slice_iter_next (HwJsonSliceIter *iter, HwJsonSlice *name, HwJsonSlice *value);

/* As hw_json_get_member(). Also FALSE if @object is not a valid object. */
gboolean hw_json_slice_get_member (HwJsonSlice object, const char *name, HwJsonSlice *value);
/* FALSE if @value is no whole number that fits. */
gboolean hw_json_slice_get_uint64 (HwJsonSlice value, guint64 *number);
/* Returns (transfer full) (nullable) the decoded string; NULL for other values and for a NUL in it.
 */
char *hw_json_slice_dup_string (HwJsonSlice value);

/* Members of @object, which ends in NUL. A missing number is 0, and a missing string NULL. */
guint64 hw_json_text_get_uint64 (const char *object, const char *name);
char *hw_json_text_dup_string (const char *object, const char *name);

static inline HwJsonSlice
hw_json_slice_of (const char *text)
{
  return (HwJsonSlice){ text, strlen (text) };
}

/* Whether @json is exactly @text. */
static inline gboolean
hw_json_slice_is (HwJsonSlice json, const char *text)
{
  return json.length == strlen (text) && memcmp (json.text, text, strlen (text)) == 0;
}

/* Appends any bytes as a JSON string. Returns how many places were no UTF-8 and became U+FFFD. */
guint hw_json_slice_append_string (GString *json, const char *text, gsize length);

G_END_DECLS
