/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* The part of a batch that only the leader of a cluster bus needs. */
typedef struct
{
  guint64 transaction; /* not 0: it was a row of an inbox, which this transaction has inserted */
  guint64 delivery;    /* not 0: the number of the call that has brought it to the leader */
} HwBatchCluster;

G_END_DECLS
