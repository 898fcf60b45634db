/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/**
 * HwCliUnclaimed:
 *
 * Tracks the events that wait for the first group of a bus, so that `headway wait` can report those
 * that never run. While a bus has no group, headwayd lists its events as waiting jobs with an empty
 * group name. The first group may take only some of them, and the rest then vanish from the list.
 * Groups filter by topic and type, so the first event of each such pair is kept as a sample.
 */
typedef struct _HwCliUnclaimed HwCliUnclaimed;

/* @deadline_us: when to stop reading events; 0: never. */
HwCliUnclaimed *hw_cli_unclaimed_new (HeadwayClient *client, const char *bus, gint64 deadline_us);
void hw_cli_unclaimed_free (HwCliUnclaimed *self);

/* Samples the events that have arrived since the last call. Returns: FALSE once a job of a group
 * has been seen, after which no further call is needed. */
gboolean hw_cli_unclaimed_update (HwCliUnclaimed *self);
/* Prints the topics of the sampled events that have not become a job of any group. Returns: whether
 * it has printed anything. */
gboolean hw_cli_unclaimed_report (HwCliUnclaimed *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliUnclaimed, hw_cli_unclaimed_free)

G_END_DECLS
