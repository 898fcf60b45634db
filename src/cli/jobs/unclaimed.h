/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

/**
 * HwCliUnclaimed:
 *
 * The events that wait for the first group of a bus. That group may take only some of them, and the
 * others are then no jobs any more. One event stands for each topic and type.
 */
typedef struct _HwCliUnclaimed HwCliUnclaimed;

/* @deadline_us: when to stop reading events; 0: never. */
HwCliUnclaimed *hw_cli_unclaimed_new (HeadwayClient *client, const char *bus, gint64 deadline_us);
void hw_cli_unclaimed_free (HwCliUnclaimed *self);

/* Notes the events that have come since the last call. Returns: FALSE once there is a group. */
gboolean hw_cli_unclaimed_update (HwCliUnclaimed *self);
/* Names the topics of the noted events that no group has a job for. Returns: whether it has said
 * anything. */
gboolean hw_cli_unclaimed_report (HwCliUnclaimed *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliUnclaimed, hw_cli_unclaimed_free)

G_END_DECLS
