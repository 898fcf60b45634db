/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Fills @bytes with random bytes from the kernel. Unlike those of GLib's predictable generator,
 * they are suitable for secrets. @length: at most 256. */
void hw_random_fill (gpointer bytes, gsize length);

G_END_DECLS
