/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Precompiled for the engine, which must not use GIO. */

#include <glib-object.h>
