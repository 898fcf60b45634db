/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "store/rows.h"

G_BEGIN_DECLS

/* The small rows that one transaction adds to any number of logs, with their keys. They share one
 * row of the table `arrivals`; see HwAppends. */
typedef struct
{
  guint64 position; /* see HwAppends; no two arrivals have the same */
  guint64 previous; /* the position of the arrival before it, which reveals a missing one */
  guint64 size;     /* of the rows; if `data` is smaller, it is compressed with DEFLATE */
  GString *data;    /* owned */
} HwArrival;

struct libdeflate_compressor;

/* Returns: (transfer full) (element-type HwArrival). */
GArray *hw_arrivals_new (void);
/* Returns: the bytes that hw_arrival_add() adds to `size`. */
gsize hw_arrival_measure (const HwRow *row, const GString *keys);
/* @keys: see HwLogRecords. */
void hw_arrival_add (HwArrival *self, const HwRow *row, const GString *keys);
/* Compresses a complete arrival if that is worthwhile. @compressor: (inout) (nullable): is created
 * when it is first needed, and belongs to the caller. */
void hw_arrival_compress (HwArrival *self, struct libdeflate_compressor **compressor);
/* Appends the rows of @self to @rows, each with its `keys`. FALSE: the data is malformed. */
gboolean hw_arrival_parse (const HwArrival *self, GArray *rows);
/* The CRC-32 of all members. */
guint32 hw_arrival_compute_checksum (const HwArrival *self);

G_END_DECLS
