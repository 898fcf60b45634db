/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Draws a progress bar in the last line of standard error. A zeroed HwCliBar is not shown yet. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

typedef struct
{
  gboolean is_shown;
} HwCliBar;

/* Whether standard error is a terminal that can show a progress bar. */
gboolean hw_cli_bar_is_wanted (void);
void hw_cli_bar_draw (HwCliBar *self, guint64 n_finished, guint64 n_total, const char *text);
/* Call this before printing anything else. */
void hw_cli_bar_clear (HwCliBar *self);

G_END_DECLS
