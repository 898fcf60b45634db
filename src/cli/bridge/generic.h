/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/bridge/queue.h"
#include "cli/bridge/watch.h"

G_BEGIN_DECLS

/* The bridge of `headway bridge BUS NAME`, which publishes the properties and signals of any
 * service without interpreting them. All members are borrowed. */
typedef struct
{
  HwBridgeQueue *queue;
  const char *const *paths; /* empty: all objects */
  const char *prefix;       /* nullable: replaces the service in topics */
  GBusType from;
  gboolean keeps; /* the values of a service stay when it exits */
  /* Each short topic (owned) → the path (owned) of the only object that has wanted it, or "" once
   * there were two. */
  GHashTable *claims;
  gsize claim_bytes;
} HwGenericBridge;

/* @self outlives the watch. */
HwWatch *hw_generic_bridge_watch (HwGenericBridge *self,
                                  GDBusConnection *connection,
                                  const char *pattern);

G_END_DECLS
