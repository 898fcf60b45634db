/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Asks the user database which names the makers of tokens still have. That database may be on
 * another machine, so a thread does it. */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/* @makers: (transfer full): a table whose keys are names of a maker, separated by newlines. The
 * result is that table. Each value is then the GStrv of the names which the database confirms, or
 * NULL if a lookup has failed. Get it with g_task_propagate_pointer(). */
void hw_accounts_confirm (GHashTable *makers, GAsyncReadyCallback callback, gpointer user_data);
/* Returns: (transfer full): an empty table for that call. */
GHashTable *hw_accounts_new_table (void);

G_END_DECLS
