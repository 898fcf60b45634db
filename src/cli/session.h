/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The processes of one command. Programs such as timeout(1) and shells with job control make
 * process groups of their own, but stay in the session. */
typedef struct
{
  GPid id;      /* of a process that has only made the session; rarely that of the command */
  GPid command; /* the leader of the first process group */
} HwCliSession;

/* Call this between fork() and execve(), with @self in memory that is shared with the parent. It
 * returns in the process that is to run the command, which is a child of the same parent. The
 * parent has to reap both processes if their ids differ. Async-signal-safe. */
void hw_cli_session_enter (HwCliSession *self);

/* Sends the signal @number, or none for 0, to each process group of the session. Returns: whether
 * the session had a process that was not a zombie. */
gboolean hw_cli_session_signal (const HwCliSession *self, int number);

G_END_DECLS
