/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/event.h"
#include "lib/methods.h"

G_BEGIN_DECLS

/* The calls on consumer groups, as in methods.h. @options: (transfer floating) (nullable): an
 * `a{sv}` with the keys of the D-Bus method. */

/* Result: `a{sv}`, the options and counters of the group. */
HwCall *hw_method_create_group (const char *bus, const char *group, GVariant *options);
HwCall *hw_method_describe_group (const char *bus, const char *group);
/* Result: `aa{sv}`. */
HwCall *hw_method_list_groups (const char *bus);
HwCall *hw_method_delete_group (const char *bus, const char *group);

/* Result: `a(usxv)`: attempts, reason, time and event of each dead letter. */
HwCall *hw_method_list_failed (const char *bus, const char *group, guint64 after_id);
/* Result: `t`. Retries the dead letters, or discards them. */
HwCall *hw_method_resolve_failed (const char *bus,
                                  const char *group,
                                  gboolean is_retry,
                                  const guint64 *ids,
                                  gsize n_ids,
                                  gboolean all);

/* Result: `(a(suv)a{sv})`: receipt, attempt and event of each job, and the info of Take(). */
HwCall *hw_method_take (const char *bus, const char *group, GVariant *options);
/* D-Bus only. */
HwCall *hw_method_cancel_take (const char *bus, const char *group);

typedef enum
{
  HW_LEASE_ACK,
  HW_LEASE_NACK,
  HW_LEASE_EXTEND,
} HwLeaseAction;

HwCall *hw_method_update_leases (
  const char *bus, const char *group, HwLeaseAction action, GPtrArray *receipts, GVariant *options);

G_END_DECLS
