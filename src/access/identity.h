/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/rights.h"

G_BEGIN_DECLS

/**
 * HwProcess:
 * @uid: from the kernel or the message bus
 * @pid: 0: the process lives in another pid namespace, or nobody has told
 * @fd: (owned): its pidfd; -1: none
 * @seen_us: when the process called, of hw_identity_now_us(); a process that started later is
 * another one
 * @may_hide: it called over D-Bus, where a hidden root directory is harmless: the proxy of a
 * sandbox always shows its own
 *
 * The peer behind a local connection.
 */
typedef struct
{
  guint32 uid;
  gint32 pid;
  int fd;
  gint64 seen_us;
  gboolean may_hide;
} HwProcess;

/* @standing: (nullable): the names of the process (decision 62); NULL: the process might be a
 * sandboxed one, and its calls are to be refused. */
typedef void (*HwIdentityFound) (HwStanding *standing, gpointer user_data);

/* Microseconds since the machine started, as the kernel counts the start of processes. */
gint64 hw_identity_now_us (void);
/* Asks the kernel about the other end of a connected Unix socket. */
HwProcess hw_identity_of_socket (int fd);

/* Looks for the names of @process in a worker thread. Takes `process.fd`. Calls @found exactly
 * once, from the main loop of the caller. */
void hw_identity_find (const HwProcess *process,
                       gboolean is_session,
                       HwIdentityFound found,
                       gpointer user_data);

/* The names of a process that ended before anybody saw it. Returns: (transfer full) (nullable):
 * NULL where it might be a sandboxed one. The message bus knows nothing about a closed connection.
 * So the process counts as its user only on a session instance, and only if no Flatpak has run
 * since the login and snapd is absent. */
HwStanding *hw_identity_of_ended (guint32 uid, gboolean is_session);

/**
 * hw_identity_read:
 * @directory: of the process, such as `/proc/42`
 * @own_unit: (nullable): the unit of headwayd itself, whose programs get `prog:` names
 * @file: (out) (transfer full) (nullable): see hw_program_read_name()
 *
 * Reads the names of a process, the principal first. A sandboxed one has no other name. May block,
 * so only worker threads call it.
 *
 * Returns: (transfer full) (nullable): NULL: the process hides.
 */
char **hw_identity_read (const char *directory,
                         const HwProcess *process,
                         gboolean is_session,
                         const char *own_unit,
                         char **file);

G_END_DECLS
