/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Loads time zones for the engine, which reads no files itself. A thread does the reading, so that
 * the main loop does not wait for the disk. */
#pragma once

#include "engine/timed/zones.h"

G_BEGIN_DECLS

/* Implements HwZoneLoader. @done is called from the main loop. It gets the ownership of the zone,
 * or NULL if @name is unknown. There is no way to cancel, so @user_data must live until then. */
void hw_zone_loader_start (const char *name, HwZoneDone done, gpointer user_data);

G_END_DECLS
