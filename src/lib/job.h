/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/leases.h"

G_BEGIN_DECLS

/* Takes over the members of @lease. */
HeadwayJob *hw_job_new (HwLeases *leases, const HwLease *lease);
/* @entry: `(usxv)`, an element of the result of hw_method_list_failed(). */
HeadwayJob *hw_job_new_failed (GVariant *entry);

G_END_DECLS
