/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* A clean stop leaves a note in the runtime directory, from which the next headwayd can tell that
 * it is being restarted. That headwayd gives the publishers of transient values time to reconnect,
 * instead of removing those values at once. Call these functions with the state directory
 * locked. */

void hw_last_stop_save (const char *runtime_dir);
/* Whether headwayd stopped cleanly less than 10 s ago, in this boot. Removes the note, so that the
 * next start does not find it again if this run crashes. */
gboolean hw_last_stop_take (const char *runtime_dir);

G_END_DECLS
