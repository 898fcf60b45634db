/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

/* Returns: (transfer full) (nullable): the names of a process of user 7 whose file @name in /proc
 * has @data. Asserts that the first is a principal. */
char **process_fixture_read (const char *name, const guint8 *data, gsize size, gboolean is_session);
