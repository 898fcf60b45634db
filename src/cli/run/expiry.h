/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"

G_BEGIN_DECLS

#define HW_RUN_EXPIRY_PERIOD_SECONDS 3600

/* Removes the records, of all queues, whose jobs finished more than seven days ago, and their dead
 * letters. Does nothing if that was done within the period. What fails is left for the next time.
 */
void hw_run_expire_records (HwCli *cli);

G_END_DECLS
