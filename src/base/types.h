/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib-object.h>

G_BEGIN_DECLS

/* Several folders share these types. The folder that owns a struct defines it. */

typedef struct _HwBatch HwBatch;
typedef struct _HwBus HwBus;
typedef struct _HwEngine HwEngine;
typedef struct _HwDispatcher HwDispatcher;
typedef struct _HwEvent HwEvent;
typedef struct _HwFilter HwFilter;
typedef struct _HwHandler HwHandler;
typedef struct _HwHandlerCall HwHandlerCall;
typedef struct _HwHandlerSet HwHandlerSet;
typedef struct _HwLog HwLog;
typedef struct _HwPrincipal HwPrincipal;
typedef struct _HwPrincipalTable HwPrincipalTable;
typedef struct _HwSink HwSink;
typedef struct _HwStore HwStore;
typedef struct _HwSubscription HwSubscription;
typedef struct _HwTopicIndex HwTopicIndex;

/* The largest id: 2^53 - 1, because JavaScript numbers hold no larger one exactly. */
#define HW_ID_MAX G_GUINT64_CONSTANT (9007199254740991)

/* Events that one dispatch of the main loop handles at most (decision 20). */
#define HW_DISPATCH_EVENTS 32

/* Bounds of one reply to a reader (decision 12). */
#define HW_REPLY_EVENTS 1024
#define HW_REPLY_BYTES  (1024 * 1024)

/* How the events of a subscription wait (docs/dbus-api.md, Subscription). */
typedef enum
{
  HW_MODE_STREAM,
  HW_MODE_ROUTED,
  HW_MODE_BROADCAST,
} HwMode;

/* The state that readers see. */
typedef enum
{
  HW_STATE_REPLAYING,
  HW_STATE_LIVE,
  HW_STATE_EVICTED,
  HW_STATE_ENDED,
} HwState;

/* Which event a full `routed` subscription loses. */
typedef enum
{
  HW_EVICTION_OLDEST, /* the event that has waited longest, whoever sent it */
  HW_EVICTION_FAIR,   /* an event of the principal that holds most, over an equal share */
} HwEviction;

/* When a handler is called. */
typedef enum
{
  HW_PHASE_POST, /* after readers got the event */
  HW_PHASE_PRE,  /* before the event has an id; the handler may change or deny it */
  HW_N_PHASES
} HwPhase;

/* Where a bus keeps its events (decision 100). */
typedef enum
{
  HW_STORAGE_MEMORY,
  HW_STORAGE_DURABLE, /* on the disk too, before readers see them */
  HW_STORAGE_CLUSTER, /* in a database that several machines share */

  /* Only a request has these. */
  HW_STORAGE_PERSISTENT, /* one of the last two, as the setting `storage` says */
  HW_STORAGE_LOCAL,      /* durable, even if the cluster has a bus of that name */
} HwStorage;

/* Whether a store takes events, or why not. */
typedef enum
{
  HW_STORE_OK,
  HW_STORE_DISK_FULL,
  HW_STORE_IO_ERROR,
  HW_STORE_AWAY,
  HW_N_STORE_STATES
} HwStoreState;

/* A moment, which callers pass to the engine, because the engine reads no clock. */
typedef struct
{
  gint64 monotonic_us; /* the engine measures with it */
  gint64 real_us;      /* since 1970-01-01 UTC; the engine only stamps events with it */
} HwInstant;

G_END_DECLS
