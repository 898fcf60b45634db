/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Precompiled for the layers that use GIO. A source file still includes what it needs. */

#include <gio/gio.h>
