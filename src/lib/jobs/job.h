/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The private constructors of HeadwayJob. */
#pragma once

#include "lib/jobs/leases.h"

G_BEGIN_DECLS

/* The job becomes the owner of the members of @lease, so the caller must not free them. */
HeadwayJob *hw_job_new (HwLeases *leases, const HwLease *lease);
/* @entry: one of the `jobs` in the result of HW_OPERATION_LIST_FAILED. */
HeadwayJob *hw_job_new_failed (GVariant *entry);

G_END_DECLS
