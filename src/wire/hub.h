/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "wire/writer.h"

G_BEGIN_DECLS

#define HW_TYPE_STREAM_HUB (hw_stream_hub_get_type ())
G_DECLARE_FINAL_TYPE (HwStreamHub, hw_stream_hub, HW, STREAM_HUB, GObject)

/**
 * HwStreamHub:
 *
 * Runs all streams of the daemon, over HTTP and over socket pairs. The hub decides when a writer
 * has its turn. All writers share one epoll descriptor, and one clock for heartbeats, idle readers
 * and drain windows.
 */
HwStreamHub *hw_stream_hub_new (void);
/* Makes the frames of blocked streams count toward the memory-max-bytes of @engine. */
void hw_stream_hub_attach (HwStreamHub *self, HwEngine *engine);

/* In milliseconds; 0 turns the first two off, and ends streams at once. Open streams heed a change
 * immediately. */
void hw_stream_hub_set_times (HwStreamHub *self,
                              guint heartbeat_ms,
                              guint writer_idle_timeout_ms,
                              guint drain_window_ms);
/* For readers that have no stream; 0: none. */
gint64 hw_stream_hub_get_idle_timeout_us (HwStreamHub *self);

/**
 * hw_stream_hub_adopt:
 * @fd: (transfer full): a non-blocking stream socket
 * @subscription: (transfer full): without a reader yet
 * @head: the header block of the answer
 * @format: not HW_STREAM_FORMAT_NDJSON
 * @released: (nullable): called with @released_data once the socket is closed
 *
 * Makes a stream of the connection of a request.
 *
 * Returns: the writer, borrowed, valid until the next turn of the main loop.
 */
HwStreamWriter *hw_stream_hub_adopt (HwStreamHub *self,
                                     int fd,
                                     HwSubscription *subscription,
                                     const GString *head,
                                     HwStreamFormat format,
                                     GDestroyNotify released,
                                     gpointer released_data);

/* Bytes that the kernel may hold of a socket pair. The bound is small, so that a slow reader holds
 * up its own queue (decision 19). */
#define HW_STREAM_PAIR_BUFFER (64 * 1024)

/**
 * hw_stream_hub_open:
 * @subscription: without a reader yet
 * @format: HW_STREAM_FORMAT_SSE or HW_STREAM_FORMAT_NDJSON
 * @released: (nullable): called with @released_data once our end is closed
 * @fd: (out) (transfer full): the reader's end, close-on-exec
 *
 * Makes a stream over a socket pair, for OpenStream(). The stream ends when the reader closes its
 * end. After the end of the subscription, the rest of the events has the drain window.
 *
 * Returns: (nullable): the writer, borrowed, valid until @released; NULL with HW_ERROR_UNAVAILABLE.
 */
HwStreamWriter *hw_stream_hub_open (HwStreamHub *self,
                                    HwSubscription *subscription,
                                    HwStreamFormat format,
                                    GDestroyNotify released,
                                    gpointer released_data,
                                    int *fd,
                                    GError **error);

/* (transfer none): up to date until the next turn of the main loop. */
const HwStreamStats *hw_stream_hub_get_stats (HwStreamHub *self);
/* Writes these numbers to @metrics. */
void hw_stream_hub_collect (HwStreamHub *self, HwMetrics *metrics);

G_END_DECLS
