/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"

G_BEGIN_DECLS

/**
 * HwKeyLookup:
 *
 * Fetches idempotency keys from the database into the log. A machine knows only the keys of the
 * events that it has published itself, but the leader has to check the key of every event that is
 * to be scheduled, whichever machine has used that key before. HwLeader embeds this struct.
 */
typedef struct
{
  GQueue wanted;   /* char * (owned): members of a JSON object, not asked for yet */
  guint64 n_added; /* these three count lookups */
  guint64 n_asked;
  guint64 n_answered;
} HwKeyLookup;

/* Counts all lookups as answered. */
void hw_key_lookup_reset (HwKeyLookup *self);

/* Queues a lookup of the key of @batch. @account: is charged for the key. Returns: the value that
 * `n_answered` has to reach before the log knows the result. */
guint64 hw_key_lookup_add (HwKeyLookup *self, const HwBatch *batch, guint32 account);
/* Returns: (transfer full) (nullable). */
HwQuery *hw_key_lookup_ask (HwKeyLookup *self, const HwLog *log);
void hw_key_lookup_take_answer (HwKeyLookup *self, HwLog *log, const PGresult *result);

G_END_DECLS
