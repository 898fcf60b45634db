/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/operations.h"

G_BEGIN_DECLS

/**
 * HwCommitHistory:
 *
 * Remembers, for the recent commits of a term, the database transaction and the number of the last
 * scheduled event. The snapshot in a request says which transactions were committed before it, so
 * this history tells which scheduled events are older than the request. HwLeader embeds it.
 */
typedef struct
{
  GArray *commits; /* owned: Commit, see history.c; the oldest first */
  guint64 pending; /* the number of the last scheduled event, when the commit in progress began */
} HwCommitHistory;

void hw_commit_history_init (HwCommitHistory *self);
void hw_commit_history_clear (HwCommitHistory *self);
/* Starts the history of a new term, which has loaded the scheduled events up to the number
 * @last_scheduled. */
void hw_commit_history_reset (HwCommitHistory *self, guint64 last_scheduled);
/* Records that the commit in progress has succeeded as the database transaction @transaction. */
void hw_commit_history_add (HwCommitHistory *self, guint64 transaction);
/* Sets `last_scheduled` of @request to the last scheduled event that its snapshot includes. Returns
 * FALSE if the snapshot is older than the whole history. */
gboolean hw_commit_history_locate (const HwCommitHistory *self, HwRequest *request);

G_END_DECLS
