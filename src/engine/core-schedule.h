/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/timed/schedule.h"

G_BEGIN_DECLS

/* The part of the engine that only scheduled events need. */
typedef struct
{
  HwZoneLoader load_zone; /* if this is NULL, calendar events can use only UTC */
  const HwScheduleHost *host;
  HwReplacements replacements;
} HwEngineSchedule;

G_END_DECLS
