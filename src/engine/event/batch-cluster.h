/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only the leader of a cluster bus needs. */
typedef struct
{
  /* If not 0, the batch was a row of an inbox, which this database transaction has inserted. */
  guint64 transaction;
  /* If not 0, the number of the forwarded call that has brought the batch to the leader. */
  guint64 delivery;
} HwBatchCluster;

G_END_DECLS
