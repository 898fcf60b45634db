/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Precompiled for the layers that use GIO. Each source file must still include the headers that it
 * uses, so that it also compiles without precompiled headers. */

#include <gio/gio.h>
