/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/router.h"

G_BEGIN_DECLS

/* The part of the engine that only the cluster needs. The code of the cluster sets these
 * members. */
typedef struct
{
  const HwRouter *router; /* NULL if there are no cluster buses */
  gpointer router_data;   /* borrowed */
} HwEngineCluster;

G_END_DECLS
