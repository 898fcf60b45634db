/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"

G_BEGIN_DECLS

/* Periodically asks the leaders on other machines for the state of their groups, and stores it in
 * `led_groups` of each log. It does so only while somebody reads the statistics. Call this several
 * times a second. */
void hw_survey_tick (HwMachine *machine);

G_END_DECLS
