/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Fills @bytes for use as a secret, which the predictable generator of GLib cannot. @length: at
 * most 256. */
void hw_random_fill (gpointer bytes, gsize length);

G_END_DECLS
