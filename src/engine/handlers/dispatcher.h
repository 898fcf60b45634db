/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/bus.h"
#include "engine/rights.h"
#include "base/timers.h"

G_BEGIN_DECLS

/* Handlers are objects of applications, which headwayd calls for events. Adapters register them and
 * answer their calls. The engine offers events to HwDispatcher, which chooses the next call. */

/* --- Handlers ------------------------------------------------------------------------------- */

#define HW_HANDLER_PRIORITY_DEFAULT   100
#define HW_HANDLER_TIMEOUT_MS_DEFAULT 5000
#define HW_HANDLER_TIMEOUT_MS_MAX     60000
/* Handlers of one bus. */
#define HW_HANDLERS_PER_BUS_MAX 1024

/* How a step counts that has failed or came too late. */
typedef enum
{
  HW_ON_ERROR_CONTINUE,
  HW_ON_ERROR_DENY,
} HwOnError;

/* The publishes of its own connection that skip a `pre` handler while that connection has an open
 * request (decision 221). */
typedef enum
{
  HW_EXEMPT_CONNECTION, /* all */
  HW_EXEMPT_DEPENDENT,  /* all but independent ones for which the handler can be called at once */
  HW_EXEMPT_NAMED,      /* those that name the request */
} HwExempt;

/* The room that a transport has for one more call for a principal. */
typedef enum
{
  HW_CALL_ROOM_NONE,
  HW_CALL_ROOM_FOR_OTHERS, /* the last call, and abandoned ones of the principal are unanswered */
  HW_CALL_ROOM_FOR_PROBE,  /* likewise, the last but one */
  HW_CALL_ROOM_SCARCE,     /* too little to spend on a copy that may never be answered */
  HW_CALL_ROOM_AMPLE,
} HwCallRoom;

typedef enum
{
  HW_HANDLER_READY,
  HW_HANDLER_SUSPENDED, /* has missed deadlines, and events pass without it (decision 96) */
  HW_HANDLER_EXPECTED,  /* required before this start; its events wait for a successor */
  HW_HANDLER_GONE,      /* its owner has left, and it denies all that it judged (decision 97) */
  HW_HANDLER_DRAINING,  /* takes no new events */
  HW_HANDLER_ENDED,
} HwHandlerState;

/* Whether a handler in @state has no connection, and waits for a successor. */
static inline gboolean
hw_handler_state_is_absent (HwHandlerState state)
{
  return state == HW_HANDLER_EXPECTED || state == HW_HANDLER_GONE;
}

/* By HwHandlerState. */
extern const char *const hw_handler_state_names[];

/**
 * HwHandlerTransport:
 * @call: calls the application, without waiting. `call` is (transfer full): exactly one of
 *   hw_handler_call_finish(), _skip(), _fail() and _retry() takes it back, now or later
 * @abandon: (nullable): the answer is not wanted any more, because the deadline is over or the
 *   handler is gone. `call` still has to be given back as above, and is then ignored
 * @ended: (nullable): the handler gets no more calls. The handler was dropped, has drained after
 *   hw_handler_unregister(), or has lost its bus. Called once, never from hw_handler_new()
 * @get_room: (nullable): for an event of `size` bytes. It changes nothing
 * @skipped: (nullable): see hw_handler_tell_skipped(). It must not call the engine
 * @detached: (nullable): a required handler is GONE, and needs its owner no longer
 *
 * How the engine reaches an application; `dbus/` does it over the message bus. The functions may
 * call any function of handlers and the dispatcher.
 */
typedef struct
{
  void (*call) (HwHandler *handler, HwHandlerCall *call, gpointer user_data);
  void (*abandon) (HwHandler *handler, HwHandlerCall *call, gpointer user_data);
  void (*ended) (HwHandler *handler, gpointer user_data);
  HwCallRoom (*get_room) (const HwPrincipal *principal, gsize size, gpointer user_data);
  void (*skipped) (gpointer user_data);
  void (*detached) (gpointer user_data);
} HwHandlerTransport;

/**
 * HwHandlerOptions:
 * @patterns: (nullable): ended by NULL, at most HW_PATTERNS_MAX; none: every event
 * @filter: (nullable): takes the place of @patterns
 * @name: (nullable): orders handlers of one priority
 * @is_named: FALSE: @name only says where the handler is, such as its object path
 * @is_required: it stays as GONE even after hw_handler_unregister(), see required.h
 * @priority: lower first
 * @timeout_ms: deadline of a step, 1 … HW_HANDLER_TIMEOUT_MS_MAX
 * @uid: of the owner, for security reports; G_MAXUINT32: not known
 * @account: of the owner
 * @standing: (nullable): of the owner; NULL: it may do everything
 * @program: (nullable): the principal of the owner
 * @origin: (nullable): stands for the owner's connection, compared with that of
 *   HwBatch and never followed
 *
 * The arguments of RegisterHandler(). Pointers are borrowed for the call.
 */
typedef struct
{
  const char *const *patterns;
  HwFilter *filter;
  const char *name;
  gboolean is_named;
  gboolean is_required;
  guint priority;
  HwPhase phase;
  HwOnError on_error;
  guint timeout_ms;
  guint32 uid;
  guint32 account;
  HwStanding *standing;
  HwPrincipal *program;
  gconstpointer origin;
  HwExempt exempt;
  guint path_bytes; /* kept to say where the handler is; they count with its filter */
} HwHandlerOptions;

void hw_handler_options_init (HwHandlerOptions *options);
void hw_handler_options_set_owner (HwHandlerOptions *options, const HwCaller *owner);

#define HW_TYPE_HANDLER (hw_handler_get_type ())
G_DECLARE_FINAL_TYPE (HwHandler, hw_handler, HW, HANDLER, GObject)

/**
 * HwHandler:
 *
 * A registration at one bus. An event that was queued for one registration never
 * reaches another, even of the same application. The dispatcher keeps it until it has ended.
 */

/**
 * hw_handler_new:
 * @transport: borrowed, outlives the handler
 *
 * Registers a handler, which sees every event that is published after this. It ends the handler
 * that is GONE or EXPECTED and that it replaces; call hw_dispatcher_run() to tell that one's
 * transport. Errors: INVALID_PATTERN, INVALID_OPTION, QUOTA_EXCEEDED (HW_HANDLERS_PER_BUS_MAX),
 * CLOSED.
 */
HwHandler *hw_handler_new (HwDispatcher *dispatcher,
                           HwBus *bus,
                           const HwHandlerOptions *options,
                           const HwHandlerTransport *transport,
                           gpointer user_data,
                           HwInstant now,
                           GError **error);

/* Makes a new handler stand in for a required one of the last run. It is never called, and is GONE
 * after its timeout. */
void hw_handler_expect (HwHandler *self, HwInstant now);
/* Lets an adapter hear of the end of such a handler. */
void hw_handler_set_transport (HwHandler *self,
                               const HwHandlerTransport *transport,
                               gpointer user_data);

/* Takes no new events. Once the waiting ones are handled, the transport hears `ended`, or
 * `detached` if the handler is required and has no successor. A handler that is GONE or EXPECTED
 * ends at once. */
void hw_handler_unregister (HwHandler *self, HwInstant now);

/* The owner has left. Waiting events count as lost, calls under way as errors of their steps. The
 * handler ends at once, or it is GONE from now on if it is of phase `pre`, denies on errors and has
 * no running successor. Idempotent. */
void hw_handler_drop (HwHandler *self, HwInstant now);
/* The same if the owners of all handlers are out of reach, so that none can be a successor. */
void hw_handler_cut_off (HwHandler *self, HwInstant now);

/* The owner has lost its right. The handler ends at once, even if it denies on errors. */
void hw_handler_revoke (HwHandler *self, HwInstant now);

/* The application has answered a call that had been abandoned. A handler that is suspended for all
 * or for @principal is resumed if no event is left to probe it with. Otherwise the next probe comes
 * at once, unless the call @was_copy. */
void hw_handler_answered_late (HwHandler *self,
                               const HwPrincipal *principal,
                               gboolean was_copy,
                               HwInstant now);

/* @has_room: FALSE: no call is made, because the owner does not read. Events wait within the bounds
 * of their queues. A step of phase `pre` or of a chain keeps its deadline. */
void hw_handler_set_room (HwHandler *self, gboolean has_room, HwInstant now);

/**
 * HwHandlerInfo:
 * @number: in order of registration at the dispatcher; never used twice
 * @patterns: ended by NULL; empty: every event
 * @program: (nullable): the principal of its owner
 * @state: SUSPENDED also if that holds only for some principals
 * @n_suspended: the number of those; 0 if it is suspended for all
 * @has_ended: TRUE once the transport has heard `ended`
 * @is_revoked: hw_handler_revoke() has ended it
 * @admitted: events that matched; = @handled + @dropped + @pending + @in_flight, always
 * @handled: events that need no more of this handler, whatever came of it
 * @dropped: events lost; it is told with its next call
 * @pending: events that wait for it
 * @pending_bytes: cost of these
 * @in_flight: calls under way
 * @active_principals: those with an event waiting or in flight; sharers of a queue count as one
 * @queues: idle ones included: at most handler-principals and the shared one
 */
typedef struct
{
  HwBus *bus;
  guint number;
  const HwFilter *filter;
  const HwTopicIndex *index; /* nullable: has the filter */
  const char *const *patterns;
  guint priority;
  HwPhase phase;
  HwOnError on_error;
  HwHandlerState state;
  const char *name;
  const HwPrincipal *program;
  gconstpointer origin;
  HwExempt exempt;
  guint32 account;
  gboolean is_required;
  guint n_suspended;
  gboolean has_ended;
  gboolean is_revoked;

  guint64 admitted;
  guint64 handled;
  guint64 dropped;
  guint pending;
  guint64 pending_bytes;
  guint in_flight;
  guint active_principals;
  guint queues;
} HwHandlerInfo;

/* Pointers are borrowed from @self. */
HwHandlerInfo hw_handler_get_info (HwHandler *self);
/* Returns: (transfer container): the names of the latest @max principals that @self is suspended
 * for, ended by NULL. */
const char **hw_handler_list_suspended (HwHandler *self, guint max);

/* --- Calls ---------------------------------------------------------------------------------- */

typedef struct _HwStep HwStep;

/**
 * HwHandlerCall:
 * @event: changed by earlier steps, if they did so; its id is 0 in phase `pre`
 * @lost: (nullable): the `gap` event with what the handler has lost before
 * @deadline_us: monotonic microseconds at which the dispatcher abandons the call
 * @is_copy: nobody waits for the answer, which only shows that the handler works again
 * @request: identifies a call of phase `pre`; else 0
 * @key: (nullable): of the publish, if that is an independent one of the handler's connection
 * @overlaps: with @key: the connection had an open request when that publish arrived
 * @step: NULL: the answer is not wanted any more
 *
 * A call of a handler that is under way. The transport reads these members, and gives the call back
 * through exactly one of the functions below, each of which is (transfer full) for @self. The
 * engine ignores answers that are late, but their calls have to come back too.
 */
struct _HwHandlerCall
{
  HwEvent *event; /* owned */
  HwEvent *lost;  /* owned, nullable */
  gint64 deadline_us;
  gboolean is_copy;
  guint64 request;
  char *key; /* owned */
  gboolean overlaps;
  HwStep *step; /* borrowed, nullable */

  /* For the dispatcher. */
  HwDispatcher *dispatcher; /* owned: the call may come back late */
  HwHandler *handler;       /* owned */
  HwGap *gap;               /* owned, nullable: made `lost` */
  gboolean is_abandoning;   /* stands in HwDispatcher.abandoned */
  gconstpointer origin;     /* of the handler, as is the next */
  HwExempt exempt;
  GList link; /* in HwDispatcher.requests */
  GPtrArray
    *skipped; /* owned, nullable: HwHandler (owned) that were skipped because of this call */
  gint64 prompt_until_us; /* an answer up to then shows that it has waited for the first skip */
};

/**
 * hw_handler_call_finish:
 * @verdict: "continue", "final", "deny" (or "abort", which means the same); anything else is an
 *   error of the step
 * @data: with "continue" the new data for later steps, JSON text (empty: unchanged); with "deny"
 *   the reason; @length bytes of UTF-8
 *
 * The application has answered. Data that is no JSON, or over the limit of an event,
 * is an error of the step.
 */
void hw_handler_call_finish (
  HwHandlerCall *self, const char *verdict, const char *data, gsize length, HwInstant now);
/* The application does not know the method. The step counts for nothing, whatever `on-error` says.
 */
void hw_handler_call_skip (HwHandlerCall *self, HwInstant now);
/* The call failed, which is an error of the step. @reason: (nullable): for the journal. */
void hw_handler_call_fail (HwHandlerCall *self, const char *reason, HwInstant now);
/* The call could not be made at present. The dispatcher makes it again after a moment, within the
 * same deadline. */
void hw_handler_call_retry (HwHandlerCall *self, HwInstant now);

/* --- The dispatcher ------------------------------------------------------------------------- */

/* Calls in flight of all handlers (decision 35). */
#define HW_CALLS_MAX 96

#define HW_TYPE_DISPATCHER (hw_dispatcher_get_type ())
G_DECLARE_FINAL_TYPE (HwDispatcher, hw_dispatcher, HW, DISPATCHER, GObject)

/**
 * HwDispatcher:
 *
 * Decides which handler is called next, for the handlers of all buses. Each
 * handler has one call at a time for each principal, and all handlers together HW_CALLS_MAX. The
 * engine owns it.
 *
 * Signal: `deadline-changed ()`, when hw_dispatcher_get_next_deadline_us() has become earlier.
 *
 * Signal: `handler-ended (HwHandler *)`, before its transport hears of it.
 */
struct _HwDispatcher
{
  GObject parent_instance;

  const HwLimits *limits;      /* borrowed, outlives the handlers, as the next three do */
  const HwRights *rights;      /* borrowed */
  HwMetrics *metrics;          /* borrowed */
  HwSecurityMonitor *security; /* borrowed */
  HwTimers timers;
  GHashTable *sets; /* HwBus (owned) → HwHandlerSet (owned) */
  GQueue requests;  /* HwHandlerCall (borrowed), by link: the `pre` calls in flight */
  guint64 last_request;
  /* HwHandler (borrowed), by level_link: may be called, by calls in flight */
  GQueue levels[HW_CALLS_MAX + 1];
  guint n_ready;    /* handlers in `levels` */
  GQueue ended;     /* HwHandler (owned): to be told */
  GQueue detached;  /* likewise */
  GQueue abandoned; /* HwHandlerCall (borrowed): their transports are to be told */
  GQueue woken;     /* HwChain (borrowed): a manager has decided on their event */
  GQueue settled;   /* HwPending (owned), by link: have failed, their publishers are to be told */
  GQueue published; /* HwPending (owned), by link: decided, to be published in their turn */
  GHashTable *accounts; /* uid → what waits of it, see HwPending; nullable */
  guint n_handlers;     /* that have not ended */
  guint last_number;
  guint in_flight;
  guint n_of_all; /* of them, the first few of each handler */
  guint undecided;
  gint64 announced_us; /* what hw_dispatcher_get_next_deadline_us() said last */
  gboolean is_settling;
};

/* Arguments are borrowed; they outlive every handler. */
HwDispatcher *hw_dispatcher_new (const HwLimits *limits,
                                 const HwRights *rights,
                                 HwMetrics *metrics,
                                 HwSecurityMonitor *security);

/* Hands a published event to the handlers of phase `post`. */
void hw_dispatcher_offer (HwDispatcher *self, HwBus *bus, HwEvent *event, HwInstant now);
/* @bus has closed: its handlers drain and end, publishes that are being decided fail. */
void hw_dispatcher_close_bus (HwDispatcher *self, HwBus *bus, HwInstant now);
/* @bus is going: its handlers end at once. */
void hw_dispatcher_forget_bus (HwDispatcher *self, HwBus *bus, HwInstant now);

/* Monotonic microseconds at which hw_dispatcher_run() has something to do; -1: nothing waits for
 * time. */
gint64 hw_dispatcher_get_next_deadline_us (HwDispatcher *self);
/* Ends steps whose deadline is over, repeats calls that could not be made, frees idle queues. */
void hw_dispatcher_run (HwDispatcher *self, HwInstant now);
/* Once a second or so: obeys settings that have changed. */
void hw_dispatcher_tick (HwDispatcher *self, HwInstant now);

/* The handlers of @bus that have not ended, in order of registration. (element-type HwHandler)
 * (transfer none) (nullable): NULL: there never was one. */
const GPtrArray *hw_dispatcher_get_handlers (HwDispatcher *self, HwBus *bus);
/* Returns: (nullable): the absent handler of its account that one with @options would replace, so
 * that it needs no room. */
HwHandler *hw_dispatcher_find_replaced (HwDispatcher *self,
                                        HwBus *bus,
                                        const HwHandlerOptions *options);
/* Brings the gauges up to date. */
void hw_dispatcher_collect (HwDispatcher *self);

/* --- For publishes that wait ---------------------------------------------------------------- */

/**
 * HwHandlerSet:
 *
 * The handlers of one bus, and its publishes that wait for those of phase `pre`. Plain; the
 * dispatcher owns it.
 */
struct _HwHandlerSet
{
  HwDispatcher *dispatcher;           /* borrowed: owns self */
  HwBus *bus;                         /* borrowed: outlives self */
  GPtrArray *all;                     /* HwHandler (owned): not ended, in order of registration */
  HwTopicIndex *indexes[HW_N_PHASES]; /* owned, of HwHandler (borrowed): those that match events */
  GPtrArray *matches;                 /* owned scratch */
  guint n_draining; /* handlers of phase `pre` that drain, and that older publishes still ask */
  guint n_expected; /* handlers in that state */

  GHashTable *lines;      /* owned, nullable, of HwPending */
  GQueue undecided;       /* HwPending (borrowed), in order */
  guint64 last_pending;   /* number of the newest publish that had to wait */
  guint64 oldest_pending; /* number of the first of `undecided`; 0: there is none */
};

/**
 * hw_handler_set_match:
 * @number: of the publish; leaves out handlers that drained before it came
 *
 * Returns: (transfer none): the handlers of @phase that match @event, each once, in the order of
 *   priority, name and registration. Until the next call.
 */
GPtrArray *hw_handler_set_match (HwHandlerSet *self,
                                 HwPhase phase,
                                 const HwEvent *event,
                                 guint64 number);

/* Whether an event of @principal with @size bytes would have to wait for another call of @self. */
gboolean hw_handler_is_busy (HwHandler *self, HwPrincipal *principal, gsize size);
/* Tells the journal and the owner, the first time only, that an event has skipped @self without
 * asking to. */
void hw_handler_tell_skipped (HwHandler *self);

/* Ends @self if it drains and has done all it had to. */
void hw_handler_end_if_drained (HwHandler *self);

/* A chain leads one event through the handlers that match it, see private.h. */
typedef struct _HwChain HwChain;

/**
 * HwChainDone:
 * @event: (nullable) (transfer none): the event with new data; NULL: it is unchanged
 * @reason: (nullable): why the event is denied; NULL: it is not
 *
 * The handlers of phase `pre` have decided. The chain is gone when this returns.
 */
typedef void (*HwChainDone) (HwEvent *event, const char *reason, HwInstant now, gpointer data);

/* The requests that were open when a publish arrived. All zeros: its connection had none. */
typedef struct
{
  guint64 last_request; /* none of them has a higher number */
  gint64 since_us;
} HwOverlap;

/**
 * hw_chain_pre:
 * @matches: from hw_handler_set_match()
 * @batch: its `judges` get what came of each handler. Those that have missed a deadline are not
 *   asked again
 * @done: called later, never from here
 *
 * Lets the handlers of @matches decide about @event, by priority, name and registration.
 *
 * Returns: (transfer none) (nullable): until @done; NULL: nobody has to be asked.
 */
HwChain *hw_chain_pre (HwDispatcher *dispatcher,
                       GPtrArray *matches,
                       HwEvent *event,
                       HwInstant now,
                       const HwBatch *batch,
                       HwOverlap overlap,
                       HwChainDone done,
                       gpointer data);
/* The decision is not wanted any more: steps that have not begun do not begin. */
void hw_chain_detach (HwChain *self, HwInstant now);

/* Makes the calls that can be made, and tells transports and publishers what has happened. Of
 * nested calls only the outermost does this, so that nobody hears of a half-done step. */
void hw_dispatcher_settle (HwDispatcher *self, HwInstant now);

G_END_DECLS
