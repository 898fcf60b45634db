/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/notice.h"
#include "engine/fairness/route.h"
#include "engine/log/cache.h"
#include "engine/match/filter.h"
#include "engine/match/gate.h"
#include "engine/reading/replay.h"
#include "engine/reading/sink.h"
#include "engine/watch/metrics.h"
#include "engine/watch/security.h"

G_BEGIN_DECLS

/* A subscription is the place where the events of a bus wait for one reader. Readers, the bus and
 * the three modes each have a part of this file. */

/* --- For who subscribes and reads ----------------------------------------------------------- */

/* Events that a fair reader is handed before it reads on: they have no turns any more. */
#define HW_FAIR_AHEAD 16

/**
 * HwSubscribeOptions:
 *
 * hw_engine_subscribe() takes these options. hw_subscribe_options_init() sets the defaults.
 * Pointers are borrowed for the call.
 */
typedef struct
{
  HwMode mode;
  HwFilter *filter; /* nullable: every event */
  HwCursor cursor;
  HwRange range;            /* narrows the replay of `cursor` */
  gboolean is_history_only; /* no live events follow the replay */
  gboolean ignores_replay_budget;
  guint max_queued;        /* `stream`: bound of a queue, at most HW_MAX_QUEUED_MAX events; 0: none,
                              the reader is a position in the log */
  gboolean wants_snapshot; /* `session_snapshot` behind the replay (decision 39) */
  gboolean tells_position; /* after a replay and at heartbeats, even with `max_queued` */
  gboolean announces_truncation; /* a truncated replay begins with a notice */
  HwGate *gate;                  /* nullable: always open (decision 24) */
  HwScope scope;                 /* whose events; `routed` */
  HwRouteOptions route;          /* `routed` */
  gboolean is_fetch;      /* for one look: has no number, and is neither counted nor listed */
  gboolean is_fair;       /* at most HW_FAIR_AHEAD events ahead; `routed` */
  gboolean uses_log;      /* what exceeds the budget waits in the log; with `is_fair` */
  gboolean is_session;    /* gets the synthetic events of `/session/`, as mode `stream` with
                             `max-queued` does; others get those of decision 80 */
  HwGapFormat format_gap; /* nullable: for the gaps in the replay of such a subscriber */

  const char *owner;    /* nullable: the reader, for ListSubscriptions() */
  guint32 uid;          /* of the reader; hw_engine_subscribe() sets it */
  HwPrincipal *program; /* nullable: of the reader; hw_engine_subscribe() sets it */
  HwSubscriberClass subscriber;
  guint32 account; /* for whose quota it counts; the engine sets it */
} HwSubscribeOptions;

void hw_subscribe_options_init (HwSubscribeOptions *options);
/* Turns, fair eviction and few events ahead (decision 65). */
void hw_subscribe_options_be_fair (HwSubscribeOptions *options);

/* The latest loss of a reader. */
typedef struct
{
  gint64 real_us; /* 0: there was none */
  HwGapReason reason;
} HwLoss;

/* The numbers of a subscription at one moment. */
typedef struct
{
  HwState state;
  guint queued;         /* live events that wait */
  guint64 queued_bytes; /* their size; in `routed` their cost */
  guint queued_in_log;  /* of `queued`, those that a fair reader knows only by id */
  guint64 index_bytes;  /* memory of such ids, including those of the replay */
  guint64 lag;          /* ids of the bus between what the reader has and the last one */
  guint64 overrun;      /* events that the reader will find lost when it reads on */
  HwLoss loss;
  const HwLossTally *lost_from; /* borrowed, nullable: only mode `routed` knows the principals */
  HwRouteStats route;           /* all 0 in the other modes */
} HwSubscriptionStats;

#define HW_TYPE_SUBSCRIPTION (hw_subscription_get_type ())
#define HW_SUBSCRIPTION(object)                                                                    \
  (G_TYPE_CHECK_INSTANCE_CAST ((object), HW_TYPE_SUBSCRIPTION, HwSubscription))
#define HW_SUBSCRIPTION_GET_CLASS(object)                                                          \
  (G_TYPE_INSTANCE_GET_CLASS ((object), HW_TYPE_SUBSCRIPTION, HwSubscriptionClass))

/* A subscription answers an offer with this, and a publish adds the answers up. The
 * struct fits a register. */
typedef struct
{
  guint8 is_admitted;
  guint8 is_refused;
  guint n_evicted; /* older events that had to go */
} HwOffer;

/* See catch-up.h. */
typedef struct _HwCatchUp HwCatchUp;

/* See value-reset.h. */
typedef struct
{
  guint64 after_id;    /* the last value that was examined */
  guint64 last_id;     /* values up to this id are sent again */
  guint64 complete_id; /* the reset is complete at this position; 0: not known yet */
  guint64 told_id;     /* the position before the gap */
  guint64 gap_id;      /* the position behind it */
} HwValueReset;

/**
 * HwSubscription:
 *
 * The bus offers a subscription each event that its reader may want. The reader takes events when
 * it can, through a HwSink. Each mode is a subclass, which decides how events wait in between. This
 * struct has what all modes share: the opening (replay, snapshot), the end and the counts.
 *
 * Everybody may read the members, but only the files of this folder change them. An offer touches
 * the last members here and the first ones of the subclass. They stand together, because an event
 * may go to thousands of subscriptions.
 */
struct _HwSubscription
{
  GObject parent_instance;

  HwBus *bus;                                       /* owned, opaque here */
  void (*ended) (HwBus *bus, HwSubscription *self); /* how the bus hears of the end */
  HwLog *log;                                       /* owned */
  HwLogReader reader;                               /* of `log` */
  HwLogCache *cache;                                /* owned, nullable: of `log`, with `uses_log` */
  HwSecurityMonitor *security;                      /* owned, nullable */
  HwFilter *filter;                                 /* owned */
  HwGate *gate;                                     /* owned, nullable */
  HwScope scope;                                    /* its principal is owned */
  HwMode mode;
  guint number;         /* counts up over all buses of an engine; 0 for a fetch */
  char *owner;          /* owned: the name of the connection that reads, or "" */
  guint32 uid;          /* of the reader, G_MAXUINT32 where that is not known */
  HwPrincipal *program; /* owned, nullable: of the reader */

  /* For bus.c alone. */
  guint32 account;      /* for whose quota it counts */
  guint bus_index;      /* in `subscriptions` */
  guint draining_index; /* in `draining` */

  guint64 joined_id;   /* last id of the bus when it began, or an earlier one that its reader has */
  guint64 end_id;      /* the position of `closed`, 0 for none; G_MAXUINT64 until it ends */
  guint64 due_id;      /* a reader whose position is below this is told a newer one */
  gboolean is_evicted; /* why it ended */
  guint64 dropped;     /* events lost so far */
  HwLoss loss;
  guint64 gaps_told;
  HwNotice closing; /* behind all that waits */
  gboolean has_closing;
  gboolean is_truncated; /* as `replay_complete` will say; valid once an event has been taken */
  HwValueReset reset;

  /* hw_subscription_take_within() sets these for the time of a call. */
  gsize strict_max; /* size that its events may have, the first one too */
  gsize too_large;  /* size of the first event if it has more */

  /* Each offer touches the members from here on. */
  bool is_ended : 1;            /* the bus offers nothing any more */
  bool is_fair : 1;             /* its reader gets at most HW_FAIR_AHEAD events ahead */
  bool tells_position : 1;      /* see HwSubscribeOptions */
  bool is_session : 1;          /* see HwSubscribeOptions */
  bool is_history_only : 1;     /* gets nothing after its catch-up */
  bool has_missed_bus : 1;      /* that catch-up tells of a bus that has come and gone */
  bool wants_values : 1;        /* gets all values again after a gap */
  bool has_opening : 1;         /* `opening` is set; an offer tests this and the next bit at once */
  bool is_resetting : 1;        /* `reset` is in progress */
  bool is_selective : 1;        /* has a gate, a scope or types: the index alone does not decide */
  HwSubscriberClass subscriber; /* who reads, for metrics and lists */
  HwMetrics *metrics;           /* owned, nullable */
  HwCatchUp *opening;           /* owned, nullable: until all of it is read */
  HwSink *sink;                 /* borrowed, nullable; detaches before it goes */
  HwOffer (*offer) (HwSubscription *self, HwEvent *event, HwInstant now); /* of the class */
  guint64 stamp; /* id of the last event offered: several patterns of one subscription match once */
  /* These add up: admitted = delivered + dropped + queued. For a position in the log with a filter
   * the right side may be larger, because lost events are counted before the filter. */
  guint64 admitted;
  guint64 delivered;
  guint64 last_delivered_id; /* the last resume id; before that the cursor */
};

GType hw_subscription_get_type (void);
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSubscription, g_object_unref)

/**
 * hw_subscription_take:
 * @max_events: 1 … HW_REPLY_EVENTS
 * @max_bytes: event size to stay within; the first event is taken whatever its size
 * @max_cost: cost to stay within, G_MAXUINT64 for no budget; the first event is taken whatever it
 *   costs (decisions 12, 27)
 * @deliveries: (out caller-allocates): room for @max_events
 *
 * Takes what waits, in the order of the mode. Each call looks at a bounded number of events that do
 * not match. So 0 may mean "come again in the next turn", if hw_subscription_is_ready() is still
 * TRUE.
 *
 * Returns: how many were taken; the caller owns the events.
 */
guint hw_subscription_take (HwSubscription *self,
                            HwInstant now,
                            guint max_events,
                            gsize max_bytes,
                            guint64 max_cost,
                            HwDelivery *deliveries);

/**
 * hw_subscription_take_within:
 * @max_bytes: event size that all events together may have; a synthetic event counts as
 *   HW_NOTICE_SIZE_MAX
 * @too_large: (out): size of the first event if that alone is larger, else 0
 *
 * hw_subscription_take() for a reader that has no room for a larger event.
 */
guint hw_subscription_take_within (HwSubscription *self,
                                   HwInstant now,
                                   guint max_events,
                                   gsize max_bytes,
                                   guint64 max_cost,
                                   HwDelivery *deliveries,
                                   gsize *too_large);

/* Whether hw_subscription_take() has something to do. */
gboolean hw_subscription_is_ready (HwSubscription *self);
/* Whether more waits than a `position` or the last word, which nobody has to read. */
gboolean hw_subscription_has_events (HwSubscription *self);
/* Whether it has ended and everything was read. */
gboolean hw_subscription_is_finished (HwSubscription *self);
/* Sends `position` if the bus has moved on and nothing waits for the reader. */
void hw_subscription_refresh_position (HwSubscription *self);

/* Only one reader at a time: HW_ERROR_BUSY for a second one. Something may wait already: the sink
 * must look. */
gboolean hw_subscription_attach (HwSubscription *self, HwSink *sink, GError **error);
void hw_subscription_detach (HwSubscription *self, HwSink *sink);

/* The reader leaves: the place on the bus is free at once, and what waits is dropped. Idempotent.
 */
void hw_subscription_abort (HwSubscription *self);
/* Ends the subscription: it gets no more events and frees its place on the bus. Waiting events stay
 * readable. @is_evicted: the reader was too slow. Idempotent. */
void hw_subscription_end (HwSubscription *self, gboolean is_evicted);
/* The reader has taken nothing for @idle_ms: ends it with a last word behind all that waits. */
void hw_subscription_evict_idle (HwSubscription *self, gint64 idle_ms, gint64 timeout_ms);

/* Precondition: the reader has changed its way to read, as OpenStream() does. */
void hw_subscription_set_subscriber (HwSubscription *self, HwSubscriberClass subscriber);

HwStall hw_subscription_get_stall (HwSubscription *self);
HwSubscriptionStats hw_subscription_get_stats (HwSubscription *self);
/* Returns: (transfer full) (element-type HwPrincipalStat): heaviest first, at most
 *   HW_PRINCIPALS_LISTED. */
GArray *hw_subscription_list_principals (HwSubscription *self);
/* Finds a principal also beyond that list. @stat: (out): its `principal` is NULL. */
gboolean hw_subscription_find_principal (HwSubscription *self,
                                         const char *name,
                                         HwPrincipalStat *stat);

/* --- For the bus ---------------------------------------------------------------------------- */

/* Offers a live event whose topic matches. Never blocks, never fails the publish. */
HwOffer hw_subscription_offer (HwSubscription *self, HwEvent *event, HwInstant now);
/* The bus will not offer the events up to @last_id. A reader that cannot get them from the log ends
 * as at a stop, and comes back with its cursor. */
void hw_subscription_skip (HwSubscription *self, guint64 last_id);
/* The bus closes it: what waits stays readable, and readers that know `closed` get that word. */
void hw_subscription_end_with_bus (HwSubscription *self, HwClosedReason reason);
/* Ends it as at a stop, but `closed` gives no position to a reader that has only waited. */
void hw_subscription_end_with_epoch (HwSubscription *self);
/* The reader has lost its right: all that waits is dropped, and only `closed` still comes. */
void hw_subscription_revoke (HwSubscription *self, HwClosedReason reason);

/* --- For the modes -------------------------------------------------------------------------- */

/**
 * HwTake:
 *
 * A HwTake is a call of hw_subscription_take(): where events go, and the bounds of the reply.
 * Synthetic events count as events and as bytes, but cost nothing. The first real event fits
 * whatever its size, even behind a gap. So a reply for two events always has a real one if any
 * waits.
 */
typedef struct
{
  HwSubscription *subscription; /* borrowed */
  HwInstant now;
  HwDelivery *deliveries; /* borrowed: room for max_events */
  guint max_events;
  gsize max_bytes;
  guint64 max_cost;
  guint n;
  guint n_events; /* of these are no synthetic ones */
  gsize bytes;
  guint64 cost;
} HwTake;

gboolean hw_take_fits_notice (const HwTake *self);
/* Within events and bytes, for a scheduler that keeps the budget itself. */
gboolean hw_take_has_room (const HwTake *self, const HwEvent *event);
/* Within events, bytes and the budget. */
gboolean hw_take_fits (const HwTake *self, const HwEvent *event);
/* Hands @event over and counts it as delivered. @is_replayed: it was never offered. */
void hw_take_add (HwTake *self, HwEvent *event, guint64 resume_id, gboolean is_replayed);
/* @resume_id: where the reader is now (decision 80); 0: no word of it. */
void hw_take_add_notice (HwTake *self, const HwNotice *notice, guint64 resume_id);
/* The same for a notice that always has a position, even if that is 0. */
void hw_take_add_position (HwTake *self, const HwNotice *notice, guint64 resume_id);
/* Adds a synthetic @event, (transfer full). */
void hw_take_add_synthetic (HwTake *self, HwEvent *event, guint64 resume_id);
/* Whether a synthetic event of @size fits. */
gboolean hw_take_fits_synthetic (const HwTake *self, gsize size);
/* @resume_id: the position after @gap. May fill the reply, so that retained values come next. */
void hw_take_add_gap (HwTake *self, const HwGap *gap, guint64 resume_id);
/* Takes what @route names next until the reply is full. @last_id: the last id that was offered. */
void hw_take_from_route (HwTake *self, HwRoute *route, guint64 last_id);

/**
 * HwSubscriptionClass:
 * @offer: takes a live event that the reader wants. The mode keeps the event, or hands it to the
 *   sink at once with hw_subscription_put()
 * @take: moves live events to @take, once the opening is read
 * @is_ready: whether live events or gaps wait
 * @skip: (nullable): reads the events from @first_id to @last_id from the log
 * @drop: forgets what waits
 * @get_stats: fills in all but the state
 * @list_principals: (nullable): appends to @stats
 *
 * Each mode implements these functions. They decide how its events wait.
 */
typedef struct
{
  GObjectClass parent_class;

  HwOffer (*offer) (HwSubscription *self, HwEvent *event, HwInstant now);
  void (*take) (HwSubscription *self, HwTake *take);
  gboolean (*is_ready) (HwSubscription *self);
  void (*skip) (HwSubscription *self, guint64 first_id, guint64 last_id);
  void (*drop) (HwSubscription *self);
  void (*get_stats) (HwSubscription *self, HwSubscriptionStats *stats);
  void (*list_principals) (HwSubscription *self, GArray *stats);
} HwSubscriptionClass;

/* The bus gives this to each new subscription. Everything is borrowed. */
typedef struct
{
  HwBus *bus;
  void (*ended) (HwBus *bus, HwSubscription *self);
  HwLog *log;
  HwMetrics *metrics;          /* nullable */
  HwSecurityMonitor *security; /* nullable */
  guint number;
  HwInstant now;
} HwSubscriptionHost;

/* Fills in what each mode shares. */
void hw_subscription_setup (HwSubscription *self,
                            const HwSubscriptionHost *host,
                            const HwSubscribeOptions *options);
/* Hands a live event to the sink at once. FALSE: there is none that can take it now, or the opening
 * comes first. */
gboolean hw_subscription_put (HwSubscription *self, HwEvent *event);
/* Tells the sink that something waits. */
void hw_subscription_wake (HwSubscription *self);
/* Ends it with @closing behind all that waits. */
void hw_subscription_evict (HwSubscription *self, const HwNotice *closing);
void hw_subscription_count (HwSubscription *self, guint series, guint64 amount);
/* Counts @n events as lost, and tells the security log. @event: (nullable): the one that they were
 * lost for. */
void hw_subscription_lose (
  HwSubscription *self, guint64 n, HwGapReason reason, HwEvent *event, HwInstant now);

G_END_DECLS
