/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* When retention passes an event, the log holds it if some group has not finished it, and is told
 * to release it otherwise. A queue holds all unfinished events, because its capacity bounds them. A
 * bus that drops holds them in a quarter of its size, which HwRanking divides. */
#pragma once

#include "engine/groups/private.h"

/* Holds or loses the jobs below @first_id. TRUE if the work of one turn was not enough. */
gboolean hw_groups_examine (HwGroups *self, guint64 first_id);
