/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/operations.h"

G_BEGIN_DECLS

/**
 * HwCommitHistory:
 *
 * How far the schedule had come at the last commits of a term. With the snapshot of a request, that
 * tells which scheduled events are older than the request. A leader embeds it.
 */
typedef struct
{
  GArray *commits; /* owned: of the struct in history.c, the oldest first */
  guint64 pending; /* the number of the last scheduled event, when the commit in progress began */
} HwCommitHistory;

void hw_commit_history_init (HwCommitHistory *self);
void hw_commit_history_clear (HwCommitHistory *self);
/* A term begins, and has loaded the events up to @last_scheduled. */
void hw_commit_history_reset (HwCommitHistory *self, guint64 last_scheduled);
/* The commit in progress was @transaction. */
void hw_commit_history_add (HwCommitHistory *self, guint64 transaction);
/* Sets `last_scheduled` of @request. FALSE if its snapshot is older than the history. */
gboolean hw_commit_history_locate (const HwCommitHistory *self, HwRequest *request);

G_END_DECLS
