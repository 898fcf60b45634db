/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

/* Passes the folder of a test case on to its subprocess. */
#define TEST_FOLDER_ENV "HEADWAY_TEST_FOLDER"

/* Returns: the folder of the running test case, which is deleted when that ends. It does not exist
 * at first. G_TEST_OPTION_ISOLATE_DIRS would do the same, but it leaks, and the whole stacks that
 * it takes to suppress that make a sanitized test several times slower. */
const char *test_get_folder (void);
