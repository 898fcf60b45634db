/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/router.h"

G_BEGIN_DECLS

/* The part of the engine that only the cluster needs. The code of the cluster sets these
 * members. */
typedef struct
{
  const HwRouter *router; /* NULL before hw_cluster_start(), and in a build without PostgreSQL */
  gpointer router_data;   /* borrowed */
  GError *refusal; /* owned, nullable: why this machine cannot use the schema that it has found */
} HwEngineCluster;

G_END_DECLS
