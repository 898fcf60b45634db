/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/groups/groups.h"

G_BEGIN_DECLS

/* The part of the engine that only consumer groups need. */
typedef struct
{
  HwReportFunc report; /* publishes the job reports of a group on its `report-to` bus */
  /* Nullable: the hook `defer` of each bus. It makes requests, so the engine cannot name it. */
  gboolean (*defer) (HwBus *bus, HwBatch *batch, HwInstant now);
} HwEngineJobs;

G_END_DECLS
