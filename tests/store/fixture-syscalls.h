/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

/* Replaces the file system calls of the C library for the whole test program, SQLite included.
 * Syncs that do not fail are skipped, because no test cuts the power. */

/* Lets @count calls fail with EIO after @first calls have succeeded. */
void test_syscalls_arm (int first, int count);
/* Returns: the number of calls since test_syscalls_arm(). */
int test_syscalls_disarm (void);
