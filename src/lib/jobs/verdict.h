/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Passes on what headwayd says about a wait or a drain. */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* Succeeds if the `a{sv}` @reply has the verdict `done`, and otherwise fails with its message. */
gboolean hw_verdict_check (GVariant *reply, GError **error);

G_END_DECLS
