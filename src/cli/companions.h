/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Small processes that do for the commands of `work` and `handle` what this process cannot do once
 * it has exited. */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* Starts the watchdog, which kills the watched sessions when this process ends. It keeps the
 * D-Bus connection of @client open until then, so that headwayd hands their jobs to no other worker
 * earlier. One that dies is replaced. A failure is reported on standard error.
 * @successor: (nullable): a command that it runs a moment later, unless it was dismissed. */
void hw_cli_watchdog_start (HeadwayClient *client, char **successor);
/* Replaces the watchdog if @client has a new connection. */
void hw_cli_watchdog_follow (HeadwayClient *client);
/* This process is ending of its own accord. */
void hw_cli_watchdog_dismiss (void);
void hw_cli_watchdog_set (GPid session, gboolean is_watched);

/* Has the session of a new child watched until the next hw_cli_watchdog_set(). The child
 * calls this before execve(), so that no command runs unwatched. Async-signal-safe. */
void hw_cli_watchdog_join (void);

/* Copies the pipe @from to the descriptor @to for as long as it has a writer. @to: -1 discards. If
 * @to is a pipe or a socket, what is written after the end of this process is discarded too.
 * An exit waits a moment for a relay that has only just started. */
void hw_cli_relay_start (int from, int to);

G_END_DECLS
