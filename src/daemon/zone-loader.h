/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Reads time zones for the engine, in a thread. */
#pragma once

#include "engine/timed/zones.h"

G_BEGIN_DECLS

/* Implements HwZoneLoader. */
void hw_zone_loader_start (const char *name, HwZoneDone done, gpointer user_data);

G_END_DECLS
