/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Ends streams whose readers have stopped reading, when memory is short. */
#pragma once

#include "wire/writer.h"

G_BEGIN_DECLS

/* The functions with which the engine keeps blocked writers within memory-max-bytes. Their data is
 * an HwStreamPool. */
extern const HwBlockedStreams hw_stream_pool_blocked;

G_END_DECLS
