/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The command line of a job: its placeholders, its checks and its display. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* What a job runs. All strings are bytes, and owned. */
typedef struct
{
  char **arguments;
  char **environment;
  char *folder;
  guint32 umask;
  guint32 attempts;
  gboolean takes_item;
} HwRunCommand;

void hw_run_command_clear (HwRunCommand *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwRunCommand, hw_run_command_clear)

/* Fails with HW_CLI_ERROR_USAGE if no job could run @arguments, or an item could become code. */
gboolean hw_run_command_check (char **arguments, gboolean takes_item, GError **error);
/* Returns: (transfer full): @arguments with @item in place of their placeholders, or else at their
 * end. */
char **hw_run_command_expand (char **arguments, const char *item);
/* Returns: (transfer full): the start of @arguments as harmless text, quoted as for a shell. */
char *hw_run_command_describe (char **arguments);

G_END_DECLS
