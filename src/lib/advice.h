/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Warnings about calls that succeed, but may lose what the program has handed over. They are
 * messages of the log domain Headway-Advice, because a program may have made warnings fatal. */
#pragma once

#include "lib/call.h"

G_BEGIN_DECLS

/* What headwayd has answered to a call that schedules an event. */
typedef struct
{
  guint64 at_ms;
  gboolean is_duplicate;
  gboolean is_in_memory;
  gboolean token_expires;
} HwScheduleAnswer;

void hw_advice_check_schedule (HwCall *call, const HwScheduleAnswer *answer);
void hw_advice_warn_in_memory (HwLink *link, const char *bus);
/* A publish that names no request has skipped a guard of @bus. */
void hw_advice_warn_skipped (HwLink *link, const char *bus);
/* For a program that does not listen to the signal `closed`. */
void hw_advice_warn_handler_ended (HwLink *link, const char *bus, const GError *error);
void hw_advice_warn_subscription_ended (HwLink *link, const char *bus, const GError *error);
/* @conflict: (nullable): from the description of the bus of @call, which has just been created. */
void hw_advice_check_new_bus (HwCall *call, const char *conflict);
/* @description: of the bus of a worker. */
void hw_advice_check_queue (HwLink *link, const char *bus, GVariant *description);

G_END_DECLS
