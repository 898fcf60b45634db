/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Bounded reads of the files of a process in `/proc`. @directory is a descriptor for the directory
 * of that process. The reads may block, so only worker threads use them. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* Fields of /proc/PID/stat behind the name of the program, counted from 0. */
#define HW_PROC_STAT_PARENT 1
#define HW_PROC_STAT_START  19

/* Returns: (transfer full) (nullable): at most 64 KiB of a regular file; NULL with errno.
 */
GString *hw_proc_read_file (int directory, const char *name);
/* Returns: (transfer full) (nullable): NULL unless all of it was read, up to 4 MiB. */
GString *hw_proc_read_whole_file (int directory, const char *name);

/* The machine may hide the processes of other users. Other errors, such as too many open files, say
 * nothing about a process. */
gboolean hw_proc_is_hidden (int error);

/* Returns: (transfer full) (nullable): the fields of /proc/PID/stat after the program's name. */
char **hw_proc_read_stat (int directory);

/* Returns: (transfer full): with other bytes than a principal may have as `_`. */
char *hw_proc_make_name (const char *kind, const char *name);

/* Returns: (transfer full) (nullable): the path of the process in the tree of systemd; NULL if it
 * cannot be read although nothing hides it. */
char *hw_proc_read_cgroup (int directory);

/* Whether @step, a component of a cgroup path, is a systemd unit that can contain processes. */
gboolean hw_proc_is_unit (const char *step);

/* Returns: (transfer full) (nullable): the path behind a link such as `exe`. */
char *hw_proc_read_link (int directory, const char *name);

/* Reads the environment variable @name. Returns: (transfer full) (nullable): the value that the
 * process was started with, cut to about PATH_MAX bytes; NULL if it is unset, empty or
 * unreadable. */
char *hw_proc_read_variable (int directory, const char *name);

G_END_DECLS
