/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/router.h"

G_BEGIN_DECLS

/* The part of the engine that only the cluster needs, and that it sets. */
typedef struct
{
  const HwRouter *router; /* nullable: there are no cluster buses */
  gpointer router_data;   /* borrowed */
} HwEngineCluster;

G_END_DECLS
