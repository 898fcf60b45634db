/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"
#include "engine/groups/group.h"

G_BEGIN_DECLS

/* Finds, creates and deletes consumer groups for requests.c. These functions check permissions, and
 * fail with INVALID_NAME, NOT_AUTHORIZED, or CLOSED (UNAVAILABLE while headwayd stops). */

typedef enum
{
  HW_GROUP_ACCESS_WORK,   /* read counters and dead letters; take and settle jobs */
  HW_GROUP_ACCESS_MANAGE, /* retry or discard dead letters */
} HwGroupAccess;

/* Returns: (transfer none) (nullable): also NULL with NO_SUCH_GROUP. */
HwGroup *hw_engine_find_group (HwEngine *self,
                               const HwCaller *caller,
                               HwBus *bus,
                               const char *name,
                               HwGroupAccess access,
                               HwInstant now,
                               GError **error);

/**
 * hw_engine_put_group:
 * @options: all of them, for a new group
 * @given: the set of @options that also applies to an existing one
 * @is_new: (out) (optional)
 *
 * Finds or creates a group for a caller that wants to work in it.
 *
 * Returns: (transfer none) (nullable): also NULL with INVALID_PATTERN, INVALID_TYPE,
 * GROUP_EXISTS, QUOTA_EXCEEDED or NOT_SUPPORTED.
 */
HwGroup *hw_engine_put_group (HwEngine *self,
                              const HwCaller *caller,
                              HwBus *bus,
                              const char *name,
                              const HwGroupOptions *options,
                              guint64 given,
                              HwInstant now,
                              gboolean *is_new,
                              GError **error);

gboolean hw_engine_delete_group (HwEngine *self,
                                 const HwCaller *caller,
                                 HwBus *bus,
                                 const char *name,
                                 HwInstant now,
                                 GError **error);

/* The groups in which @caller may work, sorted by name. Returns: (transfer container)
 * (element-type HwGroup). */
GPtrArray *hw_engine_list_groups (HwEngine *self, const HwCaller *caller, HwBus *bus);

G_END_DECLS
