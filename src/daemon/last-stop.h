/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* A clean stop leaves a note in the runtime directory, from which the next headwayd can tell that
 * it is being restarted. Call these functions with the state directory locked. */

void hw_last_stop_save (const char *runtime_dir);
/* Whether headwayd stopped cleanly less than 10 s ago, in this boot. Removes the note, so that it
 * does not count after a crash. */
gboolean hw_last_stop_take (const char *runtime_dir);

G_END_DECLS
