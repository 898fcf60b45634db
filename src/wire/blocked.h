/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "wire/writer.h"

G_BEGIN_DECLS

/* What the engine needs to hold blocked writers to memory-max-bytes. Its data is an HwStreamPool.
 */
extern const HwBlockedStreams hw_stream_pool_blocked;

G_END_DECLS
