/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* What the library has to do when the process forks, and its helpers for threads and random
 * numbers. Any thread may call these functions. */

/* Returns a number that changes in the child of every fork(). State from another generation belongs
 * to the parent: its threads are gone and its descriptors are shared, so the child must neither use
 * nor free it. */
int hw_process_get_generation (void);
/* The error for an object that the parent was using. */
GError *hw_process_new_inherited_error (void);

/* Fails if the parent of this process has used D-Bus. GDBus has one I/O thread per process and does
 * not start it again in a child. */
gboolean hw_process_check_dbus (GError **error);
/* Fails if the parent of this process has used the thread pool that GIO has for name lookups,
 * proxies and TLS, which does not work in a child either. Call this before every use of the
 * pool. */
gboolean hw_process_claim_thread_pool (GError **error);

gboolean hw_process_is_main_thread (void);
/* Starts a thread that leaves all signals to the threads of the application. */
GThread *hw_process_start_thread (const char *name, GThreadFunc func, gpointer data);

/* Returns a random number that is independent of any seed that the application has set, and
 * different in every child. */
guint64 hw_process_random (void);
/* Like hw_process_random(), but fills up to 256 bytes with one system call. */
void hw_process_fill_random (void *bytes, gsize size);

G_END_DECLS
