/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/* While somebody reads the statistics, keeps `led_groups` up to date in the logs of the buses that
 * other machines lead. Call this several times a second. */
void hw_survey_tick (HwMachine *machine);

G_END_DECLS
