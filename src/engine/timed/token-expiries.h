/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* When the tokens expire that have scheduled events on a cluster bus. Its leader does not know the
 * tokens of other machines, so one record of the bus has their times, and a renewal changes only
 * that record. */
#pragma once

#include "engine/timed/timetable.h"

G_BEGIN_DECLS

/* This record begins with the number of events that a bus in memory had at a clean stop. On a
 * cluster bus, that is 0, and the times follow, where a leader of 0.11 sees no damage in them. */
#define HW_STOP_RECORD " stop"

/* Returns: (transfer full): a table from the identity of a token to its time. */
GHashTable *hw_token_expiries_new (void);
void hw_token_expiries_load (GHashTable *self, const char *text);
/* Returns: (transfer full) (nullable): the text of the record, or NULL if none is needed. */
char *hw_token_expiries_print (GHashTable *self);
/* Returns: microseconds since 1970, or 0 if the token of @identity does not expire. */
gint64 hw_token_expiries_get (GHashTable *self, const char *identity);
/* Also forgets the other tokens that have no event in @timetable. Returns: whether the record has
 * changed. */
gboolean hw_token_expiries_set (GHashTable *self,
                                const HwTimetable *timetable,
                                const char *identity,
                                gint64 expires_us);

G_END_DECLS
