/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwCodes:
 *
 * A code stands for a page ticket in the link to the live page. Links end up in terminals and in
 * the history of browsers, so a code works once, for a minute (decision 187).
 */
typedef struct _HwCodes HwCodes;

HwCodes *hw_codes_new (void);
void hw_codes_free (HwCodes *self);

/* A @maker has at most 16 unused codes; a further one ends the oldest. Returns: (transfer full): a
 * code. */
char *hw_codes_add (HwCodes *self, const char *maker, const char *ticket, gint64 now_us);
/* Returns: (transfer full) (nullable): the ticket; NULL if @code is unknown, used or too old. */
char *hw_codes_take (HwCodes *self, const char *code, gint64 now_us);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCodes, hw_codes_free)

G_END_DECLS
