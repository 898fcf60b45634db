/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Puts a command into a Unix session of its own, and signals all processes of that session. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* The processes of one command. They are tracked by their session, because programs such as
 * timeout(1) and shells with job control make process groups of their own, but stay in the
 * session. */
typedef struct
{
  /* The id of the session. It is the pid of a process that only created the session, or rarely that
   * of the command. */
  GPid id;
  GPid command; /* the leader of the first process group */
} HwCliSession;

/* Call this between fork() and execve(), with @self in memory that is shared with the parent. The
 * calling process normally forks a sibling and exits, and the call returns in the sibling, which is
 * to run the command. If `id` and `command` differ, the parent has to reap both.
 * Async-signal-safe. */
void hw_cli_session_enter (HwCliSession *self);

/* Sends the signal @number, or none for 0, to each process group of the session. Returns: whether
 * the session had a process that was not a zombie. */
gboolean hw_cli_session_signal (const HwCliSession *self, int number);

G_END_DECLS
