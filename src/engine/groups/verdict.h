/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Judges whether the jobs of a wait or a drain are done. It succeeds only if every job of its
 * groups is done, apart from those that were cancelled or discarded before it began.
 *
 * A wait consists of many requests, and may outlast a restart or a change of leader. So headwayd
 * keeps nothing for it. The first answer has a baseline instead, which says how the bus and its
 * groups stood, and which the client sends back. A caller that may only track its own jobs gets it
 * too, so the numbers in it are encrypted with the secret keys of the groups. */
#pragma once

#include "engine/groups/private.h"

/* A GArray of guint32, with the layout that verdict.c describes. */
typedef GArray HwBaseline;

/* Whom a verdict is about, and who gets it. All members are borrowed. */
typedef struct
{
  HwGroups *groups;
  HwGroup *const *judged;
  guint n_judged;
  /* The following members are zero for a drain. */
  const HwSelection *selection;
  HwCaller caller;
  guint64 n_own_failed; /* the failed jobs of the caller in the `tracked` groups of the selection */
} HwVerdictScope;

/* Returns: (transfer full): the baseline for a wait that begins now. */
HwBaseline *hw_baseline_new (const HwVerdictScope *scope);
/* Adds the groups that were created since the wait began, so that it notices their deletion too. */
void hw_baseline_add_groups (HwBaseline *self, const HwVerdictScope *scope);
/* Returns: (transfer full) (nullable): NULL with INVALID_OPTION. */
HwBaseline *hw_baseline_parse (const char *text, GError **error);
/* Returns: (transfer full). */
char *hw_baseline_print (const HwBaseline *self);
/* Notes that the event @id was waiting for the first group of the bus when the wait began. */
void hw_baseline_set_unclaimed (HwBaseline *self, guint64 id);

/* Sets the verdict and the members that go with it in @reply. Precondition: no job of @scope is
 * unfinished. Returns: (transfer full): the message, which @reply borrows. */
char *hw_verdict_give (const HwVerdictScope *scope, const HwBaseline *baseline, HwReply *reply);
/* For a selection by topic, whose caller waits for the listed jobs by id. It sets a message, but a
 * verdict only if jobs may be missing from that list. Returns: (transfer full): what @reply
 * borrows. */
char *hw_verdict_rule_out (const HwVerdictScope *scope, HwReply *reply);
