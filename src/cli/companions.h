/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Small helper processes that can outlive this process. The watchdog kills the commands of `work`,
 * `handle` and `run` if this process dies. A relay keeps reading the output of programs that those
 * commands have left running. */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* Starts the watchdog, which kills the watched sessions when this process ends. It keeps the D-Bus
 * connection of @client open until it has done so, so that headwayd does not give their jobs to
 * another worker while they still run. A watchdog that dies is replaced. A failure is reported on
 * standard error. @successor: (nullable): a command that the watchdog runs a second later, unless
 * hw_cli_watchdog_dismiss() was called. */
void hw_cli_watchdog_start (HeadwayClient *client, char **successor);
/* Replaces the watchdog if @client has a new connection. */
void hw_cli_watchdog_follow (HeadwayClient *client);
/* Tells the watchdog not to run the successor, because this process is ending on purpose. */
void hw_cli_watchdog_dismiss (void);
/* Adds @session to the watched sessions, or removes it. */
void hw_cli_watchdog_set (GPid session, gboolean is_watched);

/* Adds the session of a new child to the watched ones, until the next hw_cli_watchdog_set(). The
 * child calls this before execve(), so that no command runs unwatched. Async-signal-safe. */
void hw_cli_watchdog_join (void);

/* Copies the pipe @from to the descriptor @to for as long as the pipe has a writer. If @to is -1,
 * the data is discarded. If @to is a pipe or a socket, what is written after the end of this
 * process is discarded too. At its exit, this process waits a moment for a relay that has only just
 * started. */
void hw_cli_relay_start (int from, int to);

G_END_DECLS
