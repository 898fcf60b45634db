/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* A position is the place behind an event from which a reader goes on: its id, or `<id>@<epoch>`.
 * The epoch is the token of a run of ids. Its first HW_EPOCH_SHORT characters are enough
 * (decision 85). */

#define HW_EPOCH_SHORT 8
#define HW_EPOCH_MAX   64

/* @text: (nullable). @epoch: (out): the rest of @text, NULL if it has none. Returns: FALSE if @text
 * is no position. */
gboolean hw_position_parse (const char *text, guint64 *id, const char **epoch);

/* Whether @text is 1 to HW_EPOCH_MAX of `A-Z a-z 0-9 _ -`. @text: (nullable). */
gboolean hw_epoch_is_valid (const char *text);
/* Whether @text is @epoch, or the beginning that stands in positions. */
gboolean hw_epoch_equal (const char *epoch, const char *text);

/* The values with which a stream begins have old ids. A position among them also needs the id after
 * which the other events begin, and has it behind its short epoch (decision 233). */
#define HW_EPOCH_START_MARK '_'

/* @text: (out): room for HW_EPOCH_MAX + 1 bytes. */
void hw_epoch_add_start (char *text, const char *epoch, guint64 start_id);
/* @text: (nullable). Returns: the id that hw_epoch_add_start() has added, or 0. */
guint64 hw_epoch_get_start (const char *text);
/* Releases up to 0.6 and the database of a cluster make plain UUIDs (decision 231). */
gboolean hw_epoch_is_tagged (const char *epoch);

G_END_DECLS
