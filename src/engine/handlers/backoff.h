/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Spaces out the attempts to publish a due event, a report or a row of an inbox on which a guard
 * keeps timing out or crashing. Such an event waits instead of being denied, and would otherwise
 * occupy the guard all the time. */
#pragma once

#include "engine/handlers/dispatcher.h"

G_BEGIN_DECLS

/* Notes that @guard has given no verdict on @event. */
void hw_backoff_note_failure (HwHandlerSet *set,
                              HwHandler *guard,
                              const HwEvent *event,
                              gint64 now_us);
/* Notes that the handlers have accepted such an event of @principal. */
void hw_backoff_note_success (HwHandlerSet *set, const HwPrincipal *principal, gint64 now_us);
/* Whether such an event of @principal has to wait before it is put to @handler. */
gboolean hw_backoff_applies (const HwHandlerSet *set,
                             HwHandler *handler,
                             const HwPrincipal *principal,
                             gint64 now_us);

G_END_DECLS
