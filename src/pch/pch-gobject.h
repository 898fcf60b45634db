/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Precompiled for the engine, which has no sockets, files or main loop, and so must not use GIO. */

#include <glib-object.h>
