/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Makes the caller a local process with the names of hw_identity_find(). */
void hw_caller_init_user (HwCaller *self,
                          guint32 uid,
                          HwStanding *standing,
                          HwPrincipalTable *principals);
/* Makes the caller the bearer of a token or ticket. */
void hw_caller_init_bearer (HwCaller *self, HwStanding *standing, HwPrincipalTable *principals);

/* FALSE: every call of @self on any bus will be refused. */
gboolean hw_caller_has_rights (const HwCaller *self, HwEngine *engine);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwCaller, hw_caller_clear)

G_END_DECLS
