/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/handlers/dispatcher.h"

#include "base/error.h"
#include "base/links.h"
#include "base/names.h"
#include "engine/fairness/weights.h"
#include "engine/handlers/misses.h"
#include "engine/handlers/pending.h"
#include "engine/match/index.h"

#include <string.h>

/* hw_dispatcher_offer() and hw_chain_pre() make a chain for an event, with a step for each handler.
 * A step waits in a queue of its handler until hw_dispatcher_settle() calls it. The answer comes to
 * give_back(), which ends the step, and the chain goes on. */

/* The dispatcher calls the handler with the fewest calls in flight first, and its principals take
 * turns. Each handler is sure of CALLS_OF_ALL calls. It gets more only if enough stay free for the
 * other handlers, up to CALLS_LEFT_MAX in all. So a slow handler with many principals cannot hold
 * all calls until their deadlines. */
#define CALLS_OF_ALL   4
#define CALLS_LEFT_MAX 48

/* When a call could not be made, the dispatcher tries again after this time, or as soon as another
 * call of the handler comes back. */
#define RETRY_US 20000

/* Bytes of the reason for a denial that the publisher gets. */
#define REASON_MAX 1024

/* Timers that one hw_dispatcher_run() handles. */
#define TIMERS_PER_RUN 256

/* The journal hears of failures of one handler, and of its suspension, at most once in this time.
 */
#define TELL_US         ((gint64) G_USEC_PER_SEC)
#define TELL_SUSPEND_US (10 * (gint64) G_USEC_PER_SEC)
/* Suspensions for single principals that it hears of in TELL_SUSPEND_US. */
#define TELL_PRINCIPALS 10

/* The time until the next try with a suspended handler (decision 96). */
#define TRY_US (5 * (gint64) G_USEC_PER_SEC)

/**
 * HwHandlerQueue:
 *
 * The steps that one handler has to do for one principal, in order. Only the step at
 * the head can be under way, so that a principal's events never overtake each other. A step of a
 * chain keeps its place until the whole chain has ended.
 */
typedef struct
{
  HwPrincipal *principal; /* owned; of the shared queue the system principal */
  GQueue steps;           /* HwStep (borrowed), by link */
  guint waiting;          /* those of `steps` that are not under way */
  HwWeight weight;        /* of those */
  HwGap *gap;             /* owned, nullable: lost and not told */
  GList idle_link;        /* in the list of idle queues */
  gint64 idle_since_us;   /* monotonic; -1: not idle */
  gint64 asked_us;        /* of the first call since the last answer; G_MAXINT64: none */
} HwHandlerQueue;

/**
 * HwHandlerQueues:
 *
 * The queues of one handler: one for each principal, up to a number. Further
 * principals share the queue of the system principal. Such a principal shares until none of its
 * steps waits there, which keeps its events in order. An empty queue is kept for a while, because
 * the next event may be near.
 */
typedef struct
{
  guint queue_max;      /* events that wait for one principal */
  guint principals_max; /* queues */
  guint64 budget_bytes; /* cost of all that wait */
  guint64 large_bytes;  /* cost of the one event above the budget, which waits outside it */
  GHashTable *queues;   /* HwPrincipal (borrowed: of the queue) → HwHandlerQueue (owned) */
  GHashTable *sharers;  /* HwPrincipal (owned) → how many steps it has in the shared queue */
  GQueue idle;          /* HwHandlerQueue (borrowed), by idle_link, the longest idle first */
  HwWeights weights;    /* of the queues */
  guint64 bytes;        /* cost of all that wait */
  HwGap *gap;           /* owned, nullable: lost of queues that are gone, and not told */
  HwPrincipal *system;  /* owned */
} HwHandlerQueues;

/* Kinds of HwTimer. */
enum
{
  TIMER_STEP,
  TIMER_PAUSE,
  TIMER_IDLE,
  TIMER_TRY,
  TIMER_PROBE,
  TIMER_RECHECK,
};

struct _HwHandler
{
  GObject parent_instance;

  HwDispatcher *dispatcher; /* borrowed: outlives self until it has ended */
  HwHandlerSet *set;        /* borrowed, likewise */
  HwBus *bus;               /* owned */
  HwFilter *filter;         /* owned: its patterns */
  char *name;               /* owned GRefString */
  gboolean is_named;
  guint priority;
  HwPhase phase;
  HwOnError on_error;
  gint64 timeout_us;
  guint32 uid;
  HwPrincipal *program; /* owned, nullable */
  gconstpointer origin; /* never followed */
  HwExempt exempt;
  gboolean is_skip_told;
  guint number;
  const HwHandlerTransport *transport; /* borrowed, outlives self */
  gpointer user_data;
  gint64 told_us; /* when the journal was last told of a failure */

  HwHandlerState state;
  gboolean is_matching; /* stands in the index of `set` */
  gboolean is_revoked;  /* hw_handler_revoke() has ended it */
  gboolean is_told;     /* the transport has heard `ended` */
  guint64 last_pending; /* draining, phase `pre`: number of the last publish that asks it */
  HwHandlerQueues queues;
  GQueue ready;      /* HwStep (borrowed), by ready_link: may be called */
  GList level_link;  /* in the dispatcher's list of `level` */
  gint level;        /* calls in flight when it was put there; -1: it stands in none */
  gboolean has_room; /* hw_handler_set_room() */
  HwTimer pause;     /* until calls are tried again */
  GQueue withheld;   /* HwStep (borrowed), by ready_link: see must_withhold() */
  HwTimer recheck;   /* of those */
  HwTimer idle;      /* to free the queue that is idle for longest */

  HwMisses misses;
  gboolean has_abandoned;   /* a call, at any time */
  gint64 answered_us;       /* of its last answer; G_MININT64: never */
  HwTimer try;              /* suspended: until `may_try` */
  gboolean may_try;         /* suspended: it may have one call */
  HwEvent *passed;          /* owned, nullable: suspended: the last event that passed without it */
  gint64 suspended_told_us; /* when the log was last told of a suspension; 0: never */
  gboolean is_suspension_told;
  gint64 principals_told_us; /* since then, the log has been told of `n_principals_told` */
  guint n_principals_told;

  guint n_unfinished; /* steps at it that are not done */
  guint in_flight;
  guint64 admitted;
  guint64 handled;
  guint64 dropped;
};

typedef enum
{
  HW_STEP_ASIDE,    /* of phase `pre`: its turn has not come */
  HW_STEP_QUEUED,   /* in its queue */
  HW_STEP_READY,    /* to be called as soon as the dispatcher has room */
  HW_STEP_WITHHELD, /* the room that is left is not for its principal */
  HW_STEP_CALLED,
  HW_STEP_DONE,
  HW_STEP_GONE, /* the handler left early: an error once this step has its turn */
} HwStepState;

/* The part of one handler in a chain. */
struct _HwStep
{
  HwChain *chain;        /* borrowed: holds the step */
  HwHandler *handler;    /* owned */
  HwHandlerQueue *queue; /* borrowed, nullable: where it stands */
  HwHandlerCall *call;   /* borrowed, nullable: while it is called */
  GList link;            /* in `queue` */
  GList ready_link;      /* in HwHandler.ready or `withheld` */
  HwTimer timer;         /* its deadline */
  HwStepState state;
  gboolean is_sharing; /* stands in the queue that many principals share */
  gboolean is_waiting; /* counted as waiting by its queue */
  HwVerdict verdict;   /* of a step of phase `pre` that is done */
  HwEvent *event;      /* owned, nullable: with new data from the handler */
  char *reason;        /* owned, nullable: why the handler denied the event */
};

/**
 * HwChain:
 *
 * Leads one event through the handlers that match it. Handlers of different
 * priorities are called one after the other, those of one priority all at once. In phase `post` a
 * chain has one handler, or it is serial.
 *
 * A serial chain of phase `post` enters the queues of all its handlers at the start. The first step
 * begins when the chain is at the head of each queue. Two such chains never wait for each other,
 * because events enter the queues in one order. The chain leaves all queues together, so that no
 * event overtakes it.
 *
 * In phase `pre` a step enters its queue only when its turn comes. HwPending keeps the order there,
 * and a handler can publish from within its call.
 */
struct _HwChain
{
  HwDispatcher *dispatcher; /* borrowed: outlives it */
  HwEvent *event;           /* owned: with the data that steps have changed */
  HwPhase phase;
  gboolean is_copy;    /* phase `pre`: the event is decided, and the handler gets a copy */
  gboolean overlaps;   /* see hw_chain_pre() */
  gboolean is_serial;  /* one step after the other */
  gboolean is_running; /* serial, phase `post`: it has begun */
  gboolean is_changed; /* `event` is not the one it began with */
  guint n_queued;      /* serial, phase `post`: queues it stands in */
  guint n_heads;       /* at the head of how many of them */
  guint n_left;        /* phase `pre`, not serial: steps that are not done */
  guint n_steps;
  guint at;             /* serial: the step whose turn it is */
  const HwBatch *batch; /* borrowed, nullable: waits for it */
  HwChainDone done;     /* nullable: nobody waits for it */
  gpointer data;        /* of `done` */
  HwStep steps[];
};

G_DEFINE_FINAL_TYPE (HwDispatcher, hw_dispatcher, G_TYPE_OBJECT)

G_DEFINE_FINAL_TYPE (HwHandler, hw_handler, G_TYPE_OBJECT)

enum
{
  SIGNAL_DEADLINE_CHANGED,
  N_SIGNALS
};

static guint signals[N_SIGNALS];

static void head_changed (HwHandlerQueue *queue, HwInstant now);
static void take_turn (HwChain *self, HwInstant now);

/* --- Handlers that may be called ------------------------------------------------------------ */

static gboolean
may_be_called (const HwHandler *self)
{
  return self->state == HW_HANDLER_READY || self->state == HW_HANDLER_DRAINING ||
         (self->state == HW_HANDLER_SUSPENDED && self->may_try);
}

static gint
level_for (const HwHandler *handler)
{
  if (handler->ready.length == 0 || !handler->has_room || !may_be_called (handler) ||
      hw_timer_is_set (&handler->pause))
    return -1;
  return (gint) handler->in_flight;
}

static void
update_handler (HwDispatcher *self, HwHandler *handler)
{
  gint level = level_for (handler);

  if (level == handler->level)
    return;
  if (handler->level >= 0)
    {
      hw_queue_unlink (&self->levels[handler->level], &handler->level_link);
      self->n_ready--;
    }
  if (level >= 0)
    {
      hw_queue_push (&self->levels[level], &handler->level_link);
      self->n_ready++;
    }
  handler->level = level;
}

static void
add_ready (HwDispatcher *self, HwStep *step, gboolean is_first)
{
  if (is_first)
    hw_queue_push_head (&step->handler->ready, &step->ready_link);
  else
    hw_queue_push (&step->handler->ready, &step->ready_link);
  update_handler (self, step->handler);
}

static void
remove_ready (HwDispatcher *self, HwStep *step)
{
  hw_queue_unlink (&step->handler->ready, &step->ready_link);
  update_handler (self, step->handler);
}

/* --- The handlers of a bus ------------------------------------------------------------------ */

static HwHandlerSet *
ensure_set (HwDispatcher *dispatcher, HwBus *bus)
{
  HwHandlerSet *self = g_hash_table_lookup (dispatcher->sets, bus);

  if (self != NULL)
    return self;
  self = g_new0 (HwHandlerSet, 1);
  self->dispatcher = dispatcher;
  self->bus = bus;
  self->all = g_ptr_array_new_with_free_func (g_object_unref);
  self->matches = g_ptr_array_new ();
  for (guint i = 0; i < HW_N_PHASES; i++)
    self->indexes[i] = hw_topic_index_new ();
  g_hash_table_insert (dispatcher->sets, g_object_ref (bus), self);
  return self;
}

static void
set_free (HwHandlerSet *self)
{
  for (guint i = 0; i < HW_N_PHASES; i++)
    hw_topic_index_free (self->indexes[i]);
  g_clear_pointer (&self->lines, g_hash_table_unref);
  g_ptr_array_unref (self->matches);
  g_ptr_array_unref (self->all);
  g_free (self);
}

static void
stop_matching (HwHandler *self)
{
  if (!self->is_matching)
    return;
  self->is_matching = FALSE;
  self->set->n_draining -= self->last_pending > 0 ? 1 : 0;
  hw_topic_index_remove_filter (self->set->indexes[self->phase], self->filter, self);
}

/* The order of calls: priority, name, registration. */
static int
compare_handlers (gconstpointer a, gconstpointer b)
{
  const HwHandler *first = *(HwHandler *const *) a;
  const HwHandler *second = *(HwHandler *const *) b;
  int names;

  if (first->priority != second->priority)
    return first->priority < second->priority ? -1 : 1;
  names = strcmp (first->name, second->name);
  if (names != 0)
    return names;
  return (first->number > second->number) - (first->number < second->number);
}

/* Sorts the handlers, and leaves out doubles and those that hw_handler_set_match() has to skip. */
static void
tidy_matches (GPtrArray *matches, guint64 number)
{
  guint n = 0;

  g_ptr_array_sort (matches, compare_handlers);
  for (guint i = 0; i < matches->len; i++)
    {
      HwHandler *handler = g_ptr_array_index (matches, i);

      if ((n > 0 && g_ptr_array_index (matches, n - 1) == handler) ||
          (handler->last_pending > 0 && handler->last_pending < number))
        continue;
      g_ptr_array_index (matches, n++) = handler;
    }
  g_ptr_array_set_size (matches, (gint) n);
}

GPtrArray *
hw_handler_set_match (HwHandlerSet *self, HwPhase phase, const HwEvent *event, guint64 number)
{
  g_ptr_array_set_size (self->matches, 0);
  hw_topic_index_match (self->indexes[phase], hw_event_get_topic (event), self->matches);
  if (self->matches->len > 1 || self->n_draining > 0)
    tidy_matches (self->matches, number);
  return self->matches;
}

/* --- Queues of a handler -------------------------------------------------------------------- */

static HwHandlerQueue *
queue_new (HwPrincipal *principal)
{
  HwHandlerQueue *self = g_new0 (HwHandlerQueue, 1);

  self->principal = hw_principal_ref (principal);
  hw_weight_init (&self->weight, self);
  self->idle_link.data = self;
  self->asked_us = G_MAXINT64;
  self->idle_since_us = -1;
  return self;
}

static void
queue_free (gpointer data)
{
  HwHandlerQueue *self = data;

  g_clear_pointer (&self->gap, hw_gap_free);
  hw_principal_unref (self->principal);
  g_free (self);
}

/* The next call for @self tells the handler that it has lost @event. */
static void
add_loss (HwHandlerQueue *self, HwGapReason reason, const HwEvent *event)
{
  if (self->gap == NULL)
    {
      self->gap = hw_gap_new (reason, event, event->id);
      return;
    }
  hw_gap_add (self->gap, event);
  self->gap->place.id = MIN (self->gap->place.id, event->id);
}

static void
queues_init (HwHandlerQueues *self, const HwLimits *limits, HwPrincipal *system)
{
  self->queue_max = limits->handler_queue;
  self->principals_max = limits->handler_principals;
  self->budget_bytes = MAX (limits->route_budget_bytes, limits->event_max_bytes);
  self->system = hw_principal_ref (system);
  self->queues = g_hash_table_new_full (NULL, NULL, NULL, queue_free);
  self->sharers = g_hash_table_new_full (NULL, NULL, (GDestroyNotify) hw_principal_unref, NULL);
}

/* Precondition: every queue is empty. */
static void
queues_clear (HwHandlerQueues *self)
{
  g_clear_pointer (&self->queues, g_hash_table_unref);
  g_clear_pointer (&self->sharers, g_hash_table_unref);
  g_clear_pointer (&self->gap, hw_gap_free);
  g_clear_pointer (&self->system, hw_principal_unref);
}

static void
set_busy (HwHandlerQueues *self, HwHandlerQueue *queue)
{
  if (queue->idle_since_us < 0)
    return;
  hw_queue_unlink (&self->idle, &queue->idle_link);
  queue->idle_since_us = -1;
}

static void
free_queue (HwHandlerQueues *self, HwHandlerQueue *queue)
{
  set_busy (self, queue);
  g_hash_table_remove (self->queues, queue->principal);
}

/* @principal has no queue yet. FALSE: the handler cannot have another one. */
static gboolean
can_add_queue (HwHandlerQueues *self, HwPrincipal *principal)
{
  if (principal == self->system)
    return TRUE;
  if (g_hash_table_size (self->queues) >= self->principals_max && self->idle.head != NULL)
    free_queue (self, self->idle.head->data);
  return g_hash_table_size (self->queues) < self->principals_max;
}

/* Finds or makes the queue for the next step of @principal. At the limit, the queue that is idle
 * for longest makes room. @is_shared: (out): whether @principal has to share the queue. */
static HwHandlerQueue *
get_queue (HwHandlerQueues *self, HwPrincipal *principal, gboolean *is_shared)
{
  HwHandlerQueue *queue = NULL;

  *is_shared =
    g_hash_table_size (self->sharers) > 0 && g_hash_table_contains (self->sharers, principal);
  if (!*is_shared)
    {
      queue = g_hash_table_lookup (self->queues, principal);
      *is_shared = queue == NULL && !can_add_queue (self, principal);
    }
  if (*is_shared)
    {
      principal = self->system;
      queue = g_hash_table_lookup (self->queues, principal);
    }
  if (queue == NULL)
    {
      queue = queue_new (principal);
      g_hash_table_insert (self->queues, queue->principal, queue);
    }
  set_busy (self, queue);
  return queue;
}

static void
count_sharer (HwHandlerQueues *self, HwPrincipal *principal, gint change)
{
  gint n = GPOINTER_TO_INT (g_hash_table_lookup (self->sharers, principal)) + change;

  if (n == 0)
    g_hash_table_remove (self->sharers, principal);
  else
    g_hash_table_insert (self->sharers, hw_principal_ref (principal), GINT_TO_POINTER (n));
}

/* --- Calls ---------------------------------------------------------------------------------- */

/* The number follows the clock, so that one from an earlier headwayd names no request. */
static void
open_request (HwDispatcher *self, HwHandlerCall *call, HwInstant now)
{
  const HwBatch *batch = call->step->chain->batch;

  if (batch != NULL && batch->is_independent && batch->origin == call->handler->origin)
    call->key = g_strdup (batch->key);
  call->overlaps = call->key != NULL && call->step->chain->overlaps;
  self->last_request = MAX (self->last_request + 1, (guint64) now.real_us);
  call->request = self->last_request;
  call->origin = call->handler->origin;
  call->exempt = call->handler->exempt;
  call->link.data = call;
  hw_queue_push (&self->requests, &call->link);
}

static HwCallRoom
get_room (const HwHandler *self, const HwPrincipal *principal, gsize size)
{
  if (!self->has_room)
    return HW_CALL_ROOM_NONE;
  if (self->transport->get_room == NULL)
    return HW_CALL_ROOM_AMPLE;
  return self->transport->get_room (principal, size, self->user_data);
}

static HwHandlerCall *
call_new (HwDispatcher *dispatcher, HwStep *step, HwGap *gap, HwInstant now)
{
  HwHandlerCall *self = g_new0 (HwHandlerCall, 1);

  self->dispatcher = g_object_ref (dispatcher);
  self->handler = g_object_ref (step->handler);
  self->step = step;
  self->event = hw_event_ref (step->chain->event);
  self->gap = gap;
  if (gap != NULL)
    self->lost = hw_gap_to_event (gap, step->handler->bus->log->system, now);
  self->deadline_us = step->timer.at_us;
  self->is_copy = step->chain->is_copy;
  if (step->handler->phase == HW_PHASE_PRE)
    open_request (dispatcher, self, now);
  return self;
}

static void
call_free (HwHandlerCall *self)
{
  if (self->is_abandoning)
    g_queue_remove (&self->dispatcher->abandoned, self);
  g_clear_pointer (&self->gap, hw_gap_free);
  g_clear_pointer (&self->lost, hw_event_unref);
  hw_event_unref (self->event);
  g_object_unref (self->handler);
  g_object_unref (self->dispatcher);
  g_free (self->key);
  g_free (self);
}

/* Returns: (transfer none): the call. Its transport still has to give it back. */
static HwHandlerCall *
steal_call (HwDispatcher *self, HwStep *step)
{
  HwHandlerCall *call = g_steal_pointer (&step->call);

  call->step = NULL;
  self->in_flight--;
  self->n_of_all -= --step->handler->in_flight < CALLS_OF_ALL ? 1 : 0;
  if (call->request != 0)
    hw_queue_unlink (&self->requests, &call->link);
  update_handler (self, step->handler);
  return call;
}

static void
abandon_call (HwDispatcher *self, HwStep *step)
{
  HwHandlerCall *call = steal_call (self, step);

  if (call->handler->transport->abandon == NULL)
    return;
  call->handler->has_abandoned = TRUE;
  call->is_abandoning = TRUE;
  g_queue_push_tail (&self->abandoned, call);
}

/* --- The end of a handler ------------------------------------------------------------------- */

/* The transport is told by hw_dispatcher_settle(). */
static void
finish_handler (HwHandler *self)
{
  HwDispatcher *dispatcher = self->dispatcher;

  self->state = HW_HANDLER_ENDED;
  hw_timers_unset (&dispatcher->timers, &self->pause);
  hw_timers_unset (&dispatcher->timers, &self->recheck);
  hw_timers_unset (&dispatcher->timers, &self->idle);
  hw_timers_unset (&dispatcher->timers, &self->try);
  update_handler (dispatcher, self);
  dispatcher->n_handlers--;
  g_queue_push_tail (&dispatcher->ended, g_object_ref (self));
}

/* A publish that had to wait before @self drained still asks it. */
static gboolean
is_wanted (const HwHandler *self)
{
  guint64 oldest = self->set->oldest_pending;

  return self->is_matching && oldest > 0 && oldest <= self->last_pending;
}

void
hw_handler_end_if_drained (HwHandler *self)
{
  if (self->state != HW_HANDLER_DRAINING || self->n_unfinished > 0 || is_wanted (self))
    return;
  stop_matching (self);
  finish_handler (self);
}

/* --- Steps in their queues ------------------------------------------------------------------ */

static HwChain *
chain_new (
  HwDispatcher *dispatcher, HwHandler *const *handlers, guint n, HwEvent *event, HwPhase phase)
{
  HwChain *self = g_malloc0 (sizeof (HwChain) + n * sizeof (HwStep));

  self->dispatcher = dispatcher;
  self->event = hw_event_ref (event);
  self->phase = phase;
  self->is_serial = n > 1 && handlers[0]->priority != handlers[n - 1]->priority;
  self->n_steps = self->n_left = n;
  for (guint i = 0; i < n; i++)
    {
      HwStep *step = &self->steps[i];

      step->chain = self;
      step->handler = g_object_ref (handlers[i]);
      step->link.data = step->ready_link.data = step;
      step->timer = (HwTimer){ .owner = step, .kind = TIMER_STEP };
      step->handler->admitted++;
      step->handler->n_unfinished++;
    }
  return self;
}

static gboolean
is_serial_post (const HwChain *self)
{
  return self->is_serial && self->phase == HW_PHASE_POST;
}

/* Charges a security event to the owner of @self. A failure names its program, and a loss the
 * principal that has lost the event. */
static void
add_security (HwStep *self, HwSecurityKind kind, HwInstant now)
{
  HwHandler *handler = self->handler;
  const HwPrincipal *principal = kind == HW_SECURITY_HANDLER_FAILED && handler->program != NULL
                                   ? handler->program
                                   : self->chain->event->principal;

  hw_security_monitor_add (self->chain->dispatcher->security, kind, handler->uid, principal->name,
                           handler->bus->log->name, now);
}

static void
set_deadline (HwStep *self, HwInstant now)
{
  hw_timers_set (&self->chain->dispatcher->timers, &self->timer,
                 now.monotonic_us + self->handler->timeout_us);
}

/* Without room and without a call under way, only a deadline can end the step. */
static void
watch_if_stuck (HwStep *self, HwInstant now)
{
  if (!self->handler->has_room && self->handler->in_flight == 0 && !hw_timer_is_set (&self->timer))
    set_deadline (self, now);
}

static void
heed_room (HwHandler *handler, HwInstant now)
{
  for (GList *l = handler->ready.head; l != NULL; l = l->next)
    {
      HwStep *step = l->data;

      if (!handler->has_room)
        watch_if_stuck (step, now);
      /* Steps of phase `pre` and of serial chains always have a deadline. */
      else if (step->chain->phase == HW_PHASE_POST && !step->chain->is_serial)
        hw_timers_unset (&step->chain->dispatcher->timers, &step->timer);
    }
}

/* Whether the step stays in its queue until the handler is tried again for its principal. It may
 * not do so if a publisher, a chain or other principals would wait for it. */
static inline gboolean
is_parked (const HwStep *self)
{
  const HwChain *chain = self->chain;

  return hw_misses_is_suspended (&self->handler->misses, chain->event->principal) &&
         chain->phase == HW_PHASE_POST && !chain->is_serial && !chain->is_copy && !self->is_sharing;
}

static void
want_call (HwStep *self, HwInstant now)
{
  if (is_parked (self))
    return;
  watch_if_stuck (self, now);
  self->state = HW_STEP_READY;
  add_ready (self->chain->dispatcher, self, FALSE);
}

/* Counts one step more, or one less, that waits to be called. */
static void
count_waiting (HwStep *self, gint change)
{
  HwHandlerQueues *queues = &self->handler->queues;
  guint64 cost = hw_event_get_cost (self->chain->event) * (guint64) change;

  /* For -1 the cost wraps around, and the sums wrap back. */
  self->is_waiting = change > 0;
  self->queue->waiting += (guint) change;
  if (hw_event_get_cost (self->chain->event) > queues->budget_bytes)
    {
      queues->large_bytes += cost;
      return;
    }
  self->queue->weight.bytes += cost;
  queues->bytes += cost;
  hw_weights_update (&queues->weights, &self->queue->weight);
}

/* Returns: whether the step is at the head. */
static gboolean
enter_queue (HwStep *self)
{
  HwHandlerQueue *queue = self->queue;

  set_busy (&self->handler->queues, queue);
  hw_queue_push (&queue->steps, &self->link);
  if (self->is_sharing)
    count_sharer (&self->handler->queues, self->chain->event->principal, 1);
  self->state = HW_STEP_QUEUED;
  if (self->chain->phase == HW_PHASE_POST)
    count_waiting (self, 1);
  return queue->steps.head == &self->link;
}

static gint64
grace_us (HwDispatcher *self)
{
  return self->limits->handler_idle_grace_ms * (gint64) 1000;
}

/* Precondition: @queue is empty. */
static void
set_queue_idle (HwHandler *handler, HwHandlerQueue *queue, HwInstant now)
{
  HwHandlerQueues *queues = &handler->queues;

  if (queue->idle_since_us < 0)
    {
      /* The queue may be freed before it has another call to tell its loss with. */
      queues->gap = hw_gap_merge (queues->gap, g_steal_pointer (&queue->gap));
      queue->idle_since_us = now.monotonic_us;
      hw_queue_push (&queues->idle, &queue->idle_link);
    }
  if (!hw_timer_is_set (&handler->idle) && handler->state != HW_HANDLER_ENDED)
    hw_timers_set (&handler->dispatcher->timers, &handler->idle,
                   now.monotonic_us + grace_us (handler->dispatcher));
}

static void
begin_call (HwStep *self, HwInstant now)
{
  if (self->is_waiting)
    count_waiting (self, -1);
  self->state = HW_STEP_CALLED;
  self->queue->asked_us = MIN (self->queue->asked_us, now.monotonic_us);
  if (!hw_timer_is_set (&self->timer))
    set_deadline (self, now);
}

static void
leave_queue (HwStep *self, HwInstant now)
{
  HwHandlerQueue *queue = self->queue;
  gboolean is_head;

  if (queue == NULL)
    return;
  if (self->is_waiting)
    count_waiting (self, -1);
  self->queue = NULL;
  is_head = queue->steps.head == &self->link;
  hw_queue_unlink (&queue->steps, &self->link);
  if (self->is_sharing)
    count_sharer (&self->handler->queues, self->chain->event->principal, -1);
  if (queue->steps.head == NULL)
    set_queue_idle (self->handler, queue, now);
  else if (is_head)
    head_changed (queue, now);
}

static void
find_queue (HwStep *self, HwInstant now)
{
  self->queue =
    get_queue (&self->handler->queues, self->chain->event->principal, &self->is_sharing);
  if (!self->is_sharing)
    return;
  hw_metrics_add (self->chain->dispatcher->metrics, HW_METRIC_DISPATCH_DEGRADED, 1);
  add_security (self, HW_SECURITY_QUOTA_EXCEEDED, now);
}

/* --- The end of a chain --------------------------------------------------------------------- */

static gboolean
is_over (const HwStep *self)
{
  return self->state == HW_STEP_DONE || self->state == HW_STEP_GONE;
}

static void
finish_step (HwStep *self, HwStepState state)
{
  HwHandler *handler = self->handler;

  if (self->state == HW_STEP_READY)
    remove_ready (self->chain->dispatcher, self);
  else if (self->state == HW_STEP_WITHHELD)
    hw_queue_unlink (&handler->withheld, &self->ready_link);
  hw_timers_unset (&self->chain->dispatcher->timers, &self->timer);
  self->state = state;
  handler->n_unfinished--;
  hw_handler_end_if_drained (handler);
}

/* The step is not needed any more, and its handler has lost nothing. */
static void
spare_step (HwStep *self)
{
  /* end_handler() has counted steps whose turn had not come. */
  if (self->state == HW_STEP_ASIDE && self->handler->state == HW_HANDLER_ENDED)
    {
      self->state = HW_STEP_DONE;
      return;
    }
  finish_step (self, HW_STEP_DONE);
  self->handler->handled++;
}

/* Precondition: no call is in flight. Steps that never ran count as handled. */
static void
chain_free (HwChain *self, HwInstant now)
{
  for (guint i = 0; i < self->n_steps; i++)
    {
      HwStep *step = &self->steps[i];

      if (!is_over (step))
        spare_step (step);
      leave_queue (step, now);
    }
  for (guint i = 0; i < self->n_steps; i++)
    {
      g_clear_pointer (&self->steps[i].event, hw_event_unref);
      g_free (self->steps[i].reason);
      g_object_unref (self->steps[i].handler);
    }
  hw_event_unref (self->event);
  g_free (self);
}

/* @reason: (nullable): why the event is denied. */
static void
chain_finish (HwChain *self, const char *reason, HwInstant now)
{
  g_autoptr (HwEvent) event = self->is_changed ? hw_event_ref (self->event) : NULL;
  g_autofree char *copy = g_strdup (reason);
  HwChainDone done = self->done;
  gpointer data = self->data;

  chain_free (self, now);
  if (done != NULL)
    done (event, copy, now, data);
}

/* --- Handlers that do not answer ------------------------------------------------------------ */

static gboolean
is_suspended (const HwHandler *self, const HwPrincipal *principal)
{
  return self->state == HW_HANDLER_SUSPENDED || hw_misses_is_suspended (&self->misses, principal);
}

/* The event of @self does not wait for the handler (decisions 96, 97). */
static gboolean
is_passed (const HwStep *self)
{
  return self->chain->phase == HW_PHASE_PRE && !self->chain->is_copy &&
         (self->handler->state == HW_HANDLER_GONE ||
          is_suspended (self->handler, self->chain->event->principal));
}

static void
keep_passed (HwHandler *self, HwEvent *event)
{
  HwMissRecord *record = hw_misses_find (&self->misses, event->principal);

  if (hw_misses_is_suspended (&self->misses, event->principal))
    hw_misses_keep (&self->misses, record, event, self->queues.budget_bytes);
  if (self->state != HW_HANDLER_SUSPENDED)
    return;
  /* Probes with the events of a slow principal would keep the handler suspended for all. */
  if (record != NULL && self->passed != NULL &&
      hw_misses_find (&self->misses, self->passed->principal) == NULL)
    return;
  g_clear_pointer (&self->passed, hw_event_unref);
  self->passed = hw_event_ref (event);
}

/* Precondition: phase `pre`. What waits for @self stops waiting at the next hw_dispatcher_run(). */
static void
expire_steps (HwHandler *self, HwInstant now)
{
  GHashTableIter iter;
  gpointer queue;

  g_hash_table_iter_init (&iter, self->queues.queues);
  while (g_hash_table_iter_next (&iter, NULL, &queue))
    for (GList *l = ((HwHandlerQueue *) queue)->steps.head; l != NULL; l = l->next)
      hw_timers_set (&self->dispatcher->timers, &((HwStep *) l->data)->timer, now.monotonic_us);
}

static void
tell_state (const HwHandler *self, const char *what)
{
  g_message ("handler %u (%s) of %s on bus \"%s\", phase %s, %s", self->number, self->name,
             self->program != NULL ? self->program->name : "system", self->bus->log->name,
             hw_phase_names[self->phase], what);
}

void
hw_handler_tell_skipped (HwHandler *self)
{
  if (!self->is_skip_told)
    tell_state (self,
                "was skipped by an event that its own connection published during a request; "
                "to check such events, register it with the option exempt=named (the property "
                "\"strict\" in libheadway)");
  self->is_skip_told = TRUE;
}

static void
tell_principal (const HwMissRecord *record, const char *state, const char *effect)
{
  const char *name = record->principal->name;
  g_autofree char *what =
    g_strdup_printf ("%s for principal \"%s\"%s", state, *name != '\0' ? name : "system", effect);

  tell_state (record->handler, what);
}

static void
tell_suspended_for (HwHandler *self, HwMissRecord *record, HwInstant now)
{
  if (now.monotonic_us - self->principals_told_us >= TELL_SUSPEND_US)
    {
      self->principals_told_us = now.monotonic_us;
      self->n_principals_told = 0;
    }
  if (record->is_told || self->n_principals_told == TELL_PRINCIPALS)
    return;
  self->n_principals_told++;
  record->is_told = TRUE;
  tell_principal (record, "is suspended",
                  self->phase == HW_PHASE_PRE && self->on_error == HW_ON_ERROR_DENY
                    ? ", whose events are denied"
                    : ", whose events do not wait for it");
}

/* Returns: (nullable): the link of the first step in the queue of @principal, or in the one that it
 * has to share. */
static GList *
peek_steps (const HwHandler *self, const HwPrincipal *principal)
{
  const HwHandlerQueues *queues = &self->queues;
  const HwHandlerQueue *queue = g_hash_table_lookup (queues->queues, principal);
  gboolean is_full =
    g_hash_table_size (queues->queues) >= queues->principals_max && queues->idle.head == NULL;

  if (queue == NULL && (is_full || g_hash_table_contains (queues->sharers, principal)))
    queue = g_hash_table_lookup (queues->queues, queues->system);
  return queue != NULL ? queue->steps.head : NULL;
}

static void
set_probe (HwMissRecord *record, gint64 at_us)
{
  record->try.kind = TIMER_PROBE;
  hw_timers_set (&record->handler->dispatcher->timers, &record->try, at_us);
}

static void
suspend_for (HwHandler *self, HwMissRecord *record, HwEvent *event, HwInstant now)
{
  record->may_try = FALSE;
  set_probe (record, now.monotonic_us + TRY_US);
  if (self->phase == HW_PHASE_PRE)
    keep_passed (self, event);
  for (GList *l = peek_steps (self, record->principal); l != NULL; l = l->next)
    {
      HwStep *step = l->data;

      if (is_passed (step))
        hw_timers_set (&self->dispatcher->timers, &step->timer, now.monotonic_us);
      else if (step->state == HW_STEP_READY && is_parked (step))
        {
          remove_ready (self->dispatcher, step);
          hw_timers_unset (&self->dispatcher->timers, &step->timer);
          step->state = HW_STEP_QUEUED;
        }
    }
  tell_suspended_for (self, record, now);
}

/* Lets the handler have the next event of the principal. */
static void
unpark (HwMissRecord *record, HwInstant now)
{
  GList *head = peek_steps (record->handler, record->principal);
  HwStep *step = head != NULL ? head->data : NULL;
  gboolean was_parked = step != NULL && step->state == HW_STEP_QUEUED && is_parked (step);

  record->may_try = TRUE;
  hw_timers_unset (&record->handler->dispatcher->timers, &record->try);
  if (was_parked)
    want_call (step, now);
}

static void
forget_record (HwMissRecord *record, HwInstant now)
{
  unpark (record, now);
  hw_misses_remove (&record->handler->misses, record);
}

static void
trim_misses (HwHandler *self, guint max, HwInstant now)
{
  HwMissRecord *record;

  while ((record = hw_misses_get_excess (&self->misses, max)) != NULL)
    forget_record (record, now);
}

/* @event: (nullable): decided, to try again with. */
static void
suspend (HwHandler *self, HwEvent *event, HwInstant now)
{
  self->state = HW_HANDLER_SUSPENDED;
  self->may_try = FALSE;
  hw_timers_set (&self->dispatcher->timers, &self->try, now.monotonic_us + TRY_US);
  if (self->phase == HW_PHASE_PRE)
    {
      keep_passed (self, event);
      expire_steps (self, now);
    }
  update_handler (self->dispatcher, self);
  if (self->suspended_told_us > 0 && now.monotonic_us - self->suspended_told_us < TELL_SUSPEND_US)
    return;
  self->suspended_told_us = now.monotonic_us;
  self->is_suspension_told = TRUE;
  tell_state (self, self->phase == HW_PHASE_PRE && self->on_error == HW_ON_ERROR_DENY
                      ? "is suspended: it does not answer, and its events are denied"
                      : "is suspended: it does not answer, and events do not wait for it");
}

static void
stop_trying (HwHandler *self, HwHandlerState state)
{
  self->state = state;
  hw_timers_unset (&self->dispatcher->timers, &self->try);
  g_clear_pointer (&self->passed, hw_event_unref);
  update_handler (self->dispatcher, self);
}

/* @is_hanging: the handler has answered for nobody during the whole deadline. */
static void
note_miss (HwHandler *self, HwEvent *event, gboolean is_hanging, HwInstant now)
{
  HwMissRecord *record;

  if (hw_misses_find (&self->misses, event->principal) == NULL)
    trim_misses (self, MAX (self->queues.principals_max, 1) - 1, now);
  record = hw_misses_add (&self->misses, self, event->principal);
  /* A failed probe says nothing about other principals. */
  if (is_hanging && !record->may_try && hw_misses_add_silent (&self->misses, event->principal))
    suspend (self, event, now);
  if (record->count == HW_MISSES_MAX)
    suspend_for (self, record, event, now);
}

static void
note_answer (HwStep *step, HwInstant now)
{
  HwHandler *self = step->handler;
  HwMissRecord *record = hw_misses_find (&self->misses, step->chain->event->principal);

  self->answered_us = now.monotonic_us;
  step->queue->asked_us = G_MAXINT64;
  if (self->misses.n_silent > 0)
    hw_misses_end_silence (&self->misses);
  if (record != NULL && record->is_told)
    tell_principal (record, "is answering again", "");
  if (record != NULL)
    forget_record (record, now);
  if (self->state != HW_HANDLER_SUSPENDED)
    return;
  stop_trying (self, HW_HANDLER_READY);
  for (GList *l = self->misses.suspended.head; l != NULL; l = l->next)
    set_probe (l->data, now.monotonic_us);
  if (self->is_suspension_told)
    tell_state (self, "is answering again");
  self->is_suspension_told = FALSE;
}

/* --- Judges --------------------------------------------------------------------------------- */

/* Returns: (transfer none) (nullable) */
static HwJudge *
find_judge (const GArray *judges, const HwHandler *handler)
{
  for (guint i = 0; i < judges->len; i++)
    {
      HwJudge *judge = &g_array_index (judges, HwJudge, i);

      if (judge->number == handler->number)
        return judge;
    }
  return NULL;
}

/* Tells the publisher what came of the handler. */
static void
note_judge (const HwStep *self, HwVerdict verdict)
{
  GArray *judges = self->chain->batch != NULL ? self->chain->batch->judges : NULL;
  HwHandler *handler = self->handler;
  HwJudge *judge = judges != NULL ? find_judge (judges, handler) : NULL;
  HwJudgePart part = HW_JUDGE_ASKED;

  if (judges == NULL)
    return;
  if (verdict == HW_VERDICT_SKIP || is_passed (self))
    part = HW_JUDGE_SKIPPED;
  else if (verdict == HW_VERDICT_ERROR || verdict == HW_VERDICT_TIMEOUT)
    part = HW_JUDGE_FAILED;
  if (judge == NULL)
    {
      g_array_set_size (judges, judges->len + 1);
      judge = &g_array_index (judges, HwJudge, judges->len - 1);
      judge->number = handler->number;
      judge->name = g_ref_string_acquire (handler->name);
      judge->program = handler->program != NULL ? hw_principal_ref (handler->program) : NULL;
    }
  judge->part = MAX (judge->part, part);
  judge->is_late = judge->is_late || verdict == HW_VERDICT_TIMEOUT;
}

/* --- Phase post ----------------------------------------------------------------------------- */

static const HwGapReason gap_reasons[HW_N_DISPATCH_DROPS] = {
  [HW_DISPATCH_DROP_FULL] = HW_GAP_FULL,         [HW_DISPATCH_DROP_CHAIN_CAP] = HW_GAP_FULL,
  [HW_DISPATCH_DROP_BUDGET] = HW_GAP_BUDGET,     [HW_DISPATCH_DROP_TIMEOUT] = HW_GAP_FULL,
  [HW_DISPATCH_DROP_UNREGISTERED] = HW_GAP_FULL,
};

/* The next call tells the handler that it has lost the event. */
static void
lose_step (HwStep *self, HwDispatchDropReason reason, HwInstant now)
{
  finish_step (self, HW_STEP_GONE);
  /* Nobody has published `session_closed`, and the registration ends without it too. */
  if (hw_event_ignores_filters (self->chain->event))
    return;
  self->handler->dropped++;
  hw_metrics_add (self->chain->dispatcher->metrics, HW_METRIC_DISPATCH_DROPS + (guint) reason, 1);
  add_security (self, HW_SECURITY_EVENTS_LOST, now);
  if (self->queue != NULL)
    add_loss (self->queue, gap_reasons[reason], self->chain->event);
}

static void
chain_lose (HwChain *self, HwDispatchDropReason reason, HwInstant now)
{
  for (guint i = 0; i < self->n_steps; i++)
    if (!is_over (&self->steps[i]))
      lose_step (&self->steps[i], reason, now);
  chain_free (self, now);
}

/* Precondition: the steps have found their queues, but not entered them. */
static void
chain_refuse (HwChain *self, HwDispatchDropReason reason, HwInstant now)
{
  for (guint i = 0; i < self->n_steps; i++)
    {
      HwStep *step = &self->steps[i];

      lose_step (step, reason, now);
      if (step->queue->steps.head == NULL)
        set_queue_idle (step->handler, step->queue, now);
      step->queue = NULL;
    }
  chain_free (self, now);
}

/* Drops the newest event of the heaviest queue until @self fits, so that no principal falls below
 * its share. FALSE: with @self, its own queue would be the heaviest. */
static gboolean
make_room (HwStep *self, HwInstant now)
{
  HwHandlerQueues *queues = &self->handler->queues;
  guint64 cost = hw_event_get_cost (self->chain->event);

  /* An escaped webhook can be larger than the whole budget (decision 9). */
  if (cost > queues->budget_bytes)
    return queues->large_bytes == 0;
  while (queues->bytes + cost > queues->budget_bytes)
    {
      HwHandlerQueue *heaviest = hw_weights_get_heaviest (&queues->weights, 0, NULL, FALSE);

      if (heaviest == NULL || self->queue->weight.bytes + cost >= heaviest->weight.bytes)
        return FALSE;
      chain_lose (((HwStep *) heaviest->steps.tail->data)->chain, HW_DISPATCH_DROP_BUDGET, now);
    }
  return TRUE;
}

static gboolean
has_room (HwChain *self, HwDispatchDropReason *reason, HwInstant now)
{
  gboolean is_full = FALSE;

  for (guint i = 0; i < self->n_steps; i++)
    {
      find_queue (&self->steps[i], now);
      is_full =
        is_full || self->steps[i].queue->waiting >= self->steps[i].handler->queues.queue_max;
    }
  *reason = self->is_serial ? HW_DISPATCH_DROP_CHAIN_CAP : HW_DISPATCH_DROP_FULL;
  if (is_full)
    return FALSE;
  *reason = HW_DISPATCH_DROP_BUDGET;
  for (guint i = 0; i < self->n_steps; i++)
    if (!make_room (&self->steps[i], now))
      return FALSE;
  return TRUE;
}

static void
start_if_first (HwChain *self, HwInstant now)
{
  if (self->is_running || self->n_heads < self->n_queued)
    return;
  self->is_running = TRUE;
  for (guint i = 0; i < self->n_steps; i++)
    if (self->steps[i].is_waiting)
      count_waiting (&self->steps[i], -1);
  take_turn (self, now);
}

static void
post (HwDispatcher *dispatcher, HwHandler *const *handlers, guint n, HwEvent *event, HwInstant now)
{
  HwChain *self = chain_new (dispatcher, handlers, n, event, HW_PHASE_POST);
  HwDispatchDropReason reason;

  if (!has_room (self, &reason, now))
    {
      chain_refuse (self, reason, now);
      return;
    }
  self->n_queued = n;
  for (guint i = 0; i < n; i++)
    self->n_heads += enter_queue (&self->steps[i]) ? 1 : 0;
  if (self->is_serial)
    start_if_first (self, now);
  else if (self->n_heads > 0)
    want_call (&self->steps[0], now);
}

/* --- Phase pre ------------------------------------------------------------------------------ */

/* Precondition: phase `pre`. The deadline covers the wait in the queue too. It is over at once if
 * the event passes without the handler. */
static void
begin_step (HwStep *self, HwInstant now)
{
  find_queue (self, now);
  if (is_passed (self))
    {
      keep_passed (self->handler, self->chain->event);
      enter_queue (self);
      hw_timers_set (&self->chain->dispatcher->timers, &self->timer, now.monotonic_us);
      return;
    }
  set_deadline (self, now);
  if (enter_queue (self))
    want_call (self, now);
}

/* Takes the handlers that have missed a deadline of the same batch out of @matches. Each counts as
 * one more missed deadline. */
static void
leave_out_late (GPtrArray *matches, const GArray *judges)
{
  for (guint i = matches->len; i > 0; i--)
    {
      HwHandler *handler = g_ptr_array_index (matches, i - 1);
      const HwJudge *judge = find_judge (judges, handler);

      if (judge == NULL || !judge->is_late)
        continue;
      handler->admitted++;
      handler->handled++;
      hw_metrics_add (handler->dispatcher->metrics,
                      hw_metric_verdicts (HW_PHASE_PRE, HW_VERDICT_TIMEOUT), 1);
      g_ptr_array_remove_index (matches, i - 1);
    }
}

HwChain *
hw_chain_pre (HwDispatcher *dispatcher,
              GPtrArray *matches,
              HwEvent *event,
              HwInstant now,
              const HwBatch *batch,
              gboolean overlaps,
              HwChainDone done,
              gpointer data)
{
  HwChain *self;

  leave_out_late (matches, batch->judges);
  if (matches->len == 0)
    return NULL;
  self =
    chain_new (dispatcher, (HwHandler *const *) matches->pdata, matches->len, event, HW_PHASE_PRE);
  self->batch = batch;
  self->overlaps = overlaps;
  self->done = done;
  self->data = data;
  for (guint i = 0; i < (self->is_serial ? 1 : self->n_steps); i++)
    begin_step (&self->steps[i], now);
  return self;
}

void
hw_chain_detach (HwChain *self, HwInstant now)
{
  gboolean is_called = FALSE;

  self->done = NULL;
  self->batch = NULL;
  for (guint i = 0; i < self->n_steps; i++)
    {
      HwStep *step = &self->steps[i];

      if (step->state == HW_STEP_CALLED)
        is_called = TRUE;
      else if (!is_over (step))
        {
          spare_step (step);
          leave_queue (step, now);
          self->n_left--;
        }
    }
  if (!is_called)
    chain_free (self, now);
}

/* All steps have run. The first denial counts, else the last change of the data. */
static void
combine (HwChain *self, HwInstant now)
{
  for (guint i = 0; i < self->n_steps; i++)
    if (self->steps[i].verdict == HW_VERDICT_DENY)
      {
        chain_finish (self, self->steps[i].reason, now);
        return;
      }
  for (guint i = self->n_steps; i > 0 && !self->is_changed; i--)
    if (self->steps[i - 1].event != NULL)
      {
        hw_event_unref (self->event);
        self->event = g_steal_pointer (&self->steps[i - 1].event);
        self->is_changed = TRUE;
      }
  chain_finish (self, NULL, now);
}

/* --- Steps ---------------------------------------------------------------------------------- */

static void
head_changed (HwHandlerQueue *queue, HwInstant now)
{
  HwStep *step = queue->steps.head->data;

  if (is_serial_post (step->chain))
    {
      step->chain->n_heads++;
      start_if_first (step->chain, now);
    }
  else if (step->state == HW_STEP_QUEUED && !is_passed (step))
    want_call (step, now);
}

static void
tell_failure (HwStep *self, HwVerdict verdict, const char *reason, HwInstant now)
{
  HwHandler *handler = self->handler;

  if (handler->told_us != 0 && now.monotonic_us - handler->told_us < TELL_US)
    return;
  handler->told_us = now.monotonic_us;
  if (verdict == HW_VERDICT_TIMEOUT)
    g_info ("handler %u (%s) of bus \"%s\", phase %s: timeout: no answer within %" G_GINT64_FORMAT
            " ms",
            handler->number, handler->name, handler->bus->log->name, hw_phase_names[handler->phase],
            handler->timeout_us / 1000);
  else
    g_info ("handler %u (%s) of bus \"%s\", phase %s: error: %s", handler->number, handler->name,
            handler->bus->log->name, hw_phase_names[handler->phase],
            reason != NULL ? reason : "unknown");
}

/* @reason: (nullable): of an error. The journal leaves out why an application denies an event. */
static void
count_verdict (HwStep *self, HwVerdict verdict, const char *reason, HwInstant now)
{
  HwHandler *handler = self->handler;

  note_judge (self, verdict);
  hw_metrics_add (self->chain->dispatcher->metrics, hw_metric_verdicts (handler->phase, verdict),
                  1);
  /* Formatting a message that is then dropped would cost a third of a call. */
  if (!g_log_writer_default_would_drop (G_LOG_LEVEL_DEBUG, G_LOG_DOMAIN))
    g_debug ("handler %u of bus \"%s\", phase %s: %s", handler->number, handler->bus->log->name,
             hw_phase_names[handler->phase], hw_verdict_names[verdict]);
  /* tell_state() has told of the others. */
  if ((verdict != HW_VERDICT_ERROR && verdict != HW_VERDICT_TIMEOUT) ||
      is_suspended (handler, self->chain->event->principal) || handler->state == HW_HANDLER_GONE)
    return;
  tell_failure (self, verdict, reason, now);
  add_security (self, HW_SECURITY_HANDLER_FAILED, now);
}

/* Applies the `on-error` of the handler to a failure. */
static HwVerdict
resolve (const HwStep *self, HwVerdict verdict)
{
  if (verdict != HW_VERDICT_ERROR && verdict != HW_VERDICT_TIMEOUT)
    return verdict;
  return self->handler->on_error == HW_ON_ERROR_DENY ? HW_VERDICT_DENY : HW_VERDICT_CONTINUE;
}

static const char *
reason_for (const HwStep *self, HwVerdict verdict)
{
  if (verdict != HW_VERDICT_ERROR && verdict != HW_VERDICT_TIMEOUT)
    return "denied by a handler";
  if (self->handler->state == HW_HANDLER_GONE)
    return "handler_gone";
  if (is_suspended (self->handler, self->chain->event->principal))
    return "handler_suspended";
  return verdict == HW_VERDICT_TIMEOUT ? "a handler did not answer in time" : "a handler failed";
}

/* The step at `at` is over. @event: (transfer full) (nullable). Returns: TRUE if the next step has
 * its turn; else the chain is gone. */
static gboolean
advance (HwChain *self, HwVerdict verdict, HwEvent *event, const char *reason, HwInstant now)
{
  HwStep *step = &self->steps[self->at];
  HwVerdict resolved = resolve (step, verdict);

  if (event != NULL)
    {
      hw_event_unref (self->event);
      self->event = event;
      self->is_changed = TRUE;
    }
  if (resolved == HW_VERDICT_DENY)
    chain_finish (self,
                  reason != NULL && verdict == HW_VERDICT_DENY ? reason
                                                               : reason_for (step, verdict),
                  now);
  else if (resolved == HW_VERDICT_FINAL || self->at + 1 == self->n_steps ||
           (self->phase == HW_PHASE_PRE && self->done == NULL))
    chain_finish (self, NULL, now);
  else
    {
      self->at++;
      return TRUE;
    }
  return FALSE;
}

/* Begins the step at `at`. Steps whose handlers have left end at once, as errors. So do those of
 * suspended ones in phase `post`; begin_step() ends them in phase `pre`. */
static void
take_turn (HwChain *self, HwInstant now)
{
  for (;;)
    {
      HwStep *step = &self->steps[self->at];

      if (step->state == HW_STEP_ASIDE && step->handler->state == HW_HANDLER_ENDED)
        spare_step (step);
      else if (self->phase == HW_PHASE_POST &&
               is_suspended (step->handler, self->event->principal) && !is_over (step))
        {
          keep_passed (step->handler, self->event);
          lose_step (step, HW_DISPATCH_DROP_TIMEOUT, now);
        }
      if (!is_over (step))
        break;
      count_verdict (step, HW_VERDICT_ERROR, "the handler has disconnected", now);
      if (!advance (self, HW_VERDICT_ERROR, NULL, NULL, now))
        return;
    }
  if (self->phase == HW_PHASE_PRE)
    {
      begin_step (&self->steps[self->at], now);
      return;
    }
  set_deadline (&self->steps[self->at], now);
  want_call (&self->steps[self->at], now);
}

static void
end_fan_out_step (
  HwStep *self, HwVerdict verdict, HwEvent *event, const char *reason, HwInstant now)
{
  HwChain *chain = self->chain;

  self->verdict = resolve (self, verdict);
  self->event = event;
  self->reason =
    g_strdup (reason != NULL && verdict == HW_VERDICT_DENY ? reason : reason_for (self, verdict));
  if (--chain->n_left == 0)
    combine (chain, now);
}

static void
end_step (HwStep *self, HwVerdict verdict, HwEvent *event, char *reason, HwInstant now)
{
  g_autofree char *owned_reason = reason;
  HwChain *chain = self->chain;

  if (self->state == HW_STEP_CALLED)
    steal_call (chain->dispatcher, self);
  count_verdict (self, verdict, reason, now);
  finish_step (self, HW_STEP_DONE);
  self->handler->handled++;
  if (!is_serial_post (chain))
    leave_queue (self, now);
  if (!chain->is_serial && chain->phase == HW_PHASE_PRE)
    end_fan_out_step (self, verdict, event, reason, now);
  else if (advance (chain, verdict, event, reason, now))
    take_turn (chain, now);
}

static void
end_late_step (HwStep *self, HwInstant now)
{
  HwChain *chain = self->chain;

  if (self->state == HW_STEP_CALLED)
    {
      abandon_call (chain->dispatcher, self);
      self->state = HW_STEP_QUEUED;
      heed_room (self->handler, now);
    }
  else if (chain->phase == HW_PHASE_POST)
    {
      /* The handler was never called for the event, and so has lost it. */
      lose_step (self, HW_DISPATCH_DROP_TIMEOUT, now);
      count_verdict (self, HW_VERDICT_TIMEOUT, NULL, now);
      if (advance (chain, HW_VERDICT_TIMEOUT, NULL, NULL, now))
        take_turn (chain, now);
      return;
    }
  end_step (self, HW_VERDICT_TIMEOUT, NULL, NULL, now);
}

static void
time_out_step (HwStep *self, HwInstant now)
{
  g_autoptr (HwHandler) handler = g_object_ref (self->handler);
  g_autoptr (HwEvent) event = hw_event_ref (self->chain->event);
  /* FALSE: the dispatcher had no call left for it, or it was busy with other answers. */
  gboolean is_hanging = (handler->in_flight > 0 || !handler->has_room) &&
                        handler->answered_us <= now.monotonic_us - handler->timeout_us;
  /* A call that began shortly before the deadline shows only that the handler is busy. */
  gboolean is_slow = self->queue->asked_us <= now.monotonic_us - handler->timeout_us / 2 &&
                     (self->state == HW_STEP_CALLED || !self->is_sharing);
  gboolean is_withheld = self->state == HW_STEP_WITHHELD;
  gboolean counts = !self->chain->is_copy && !is_suspended (handler, event->principal);

  end_late_step (self, now);
  if (handler->state == HW_HANDLER_READY && counts && (is_hanging || is_slow || is_withheld))
    note_miss (handler, event, is_hanging, now);
}

static void
send_copy (HwHandler *self, HwEvent *event, HwInstant now)
{
  HwChain *chain = chain_new (self->dispatcher, &self, 1, event, self->phase);

  chain->is_copy = TRUE;
  begin_step (&chain->steps[0], now);
}

/* Tries a handler again for one principal. Unanswered probes add up, so they must leave room for
 * the events of the others. Scarce room is spent only on the principal's next event. */
static void
probe (HwMissRecord *record, HwInstant now)
{
  HwHandler *self = record->handler;
  gboolean is_idle = peek_steps (self, record->principal) == NULL;
  gsize size = record->passed != NULL ? hw_event_get_size (record->passed) : 0;
  HwCallRoom room = get_room (self, record->principal, size);

  set_probe (record, now.monotonic_us + TRY_US + 1);
  if (get_room (self, record->principal, 0) < HW_CALL_ROOM_FOR_PROBE)
    return;
  if (record->passed == NULL || room != HW_CALL_ROOM_AMPLE ||
      (self->phase == HW_PHASE_POST && !is_idle))
    unpark (record, now);
  else if (is_idle && self->state == HW_HANDLER_READY)
    send_copy (self, record->passed, now);
}

/* Lets a suspended handler have one call, with a copy if no event waits for it. */
static void
try_again (HwHandler *self, HwInstant now)
{
  /* A call that is made now may have its deadline first. */
  hw_timers_set (&self->dispatcher->timers, &self->try, now.monotonic_us + TRY_US + 1);
  self->may_try = TRUE;
  update_handler (self->dispatcher, self);
  if (self->passed != NULL && self->ready.length == 0 && self->in_flight == 0)
    send_copy (self, self->passed, now);
}

static void
lose_post (HwStep *self, HwInstant now)
{
  HwChain *chain = self->chain;
  gboolean is_turn = chain->is_running && self == &chain->steps[chain->at];
  gboolean is_head = self->queue->steps.head == &self->link;

  lose_step (self, HW_DISPATCH_DROP_UNREGISTERED, now);
  if (!chain->is_serial)
    {
      chain_free (chain, now);
      return;
    }
  chain->n_queued--;
  chain->n_heads -= is_head ? 1 : 0;
  leave_queue (self, now);
  if (is_turn)
    take_turn (chain, now);
  else if (chain->n_queued == 0)
    chain_free (chain, now);
  else
    start_if_first (chain, now);
}

/* Precondition: the answer to the call is not wanted any more. */
static void
give_up_call (HwStep *self, HwInstant now)
{
  HwChain *chain = self->chain;

  abandon_call (chain->dispatcher, self);
  self->state = HW_STEP_QUEUED;
  spare_step (self);
  leave_queue (self, now);
  if (chain->is_serial || --chain->n_left == 0)
    chain_free (chain, now);
}

static void
lose_handler (HwStep *self, HwInstant now)
{
  if (self->state == HW_STEP_CALLED && self->chain->phase == HW_PHASE_PRE &&
      self->chain->done == NULL)
    give_up_call (self, now);
  else if (self->state == HW_STEP_CALLED)
    {
      abandon_call (self->chain->dispatcher, self);
      self->state = HW_STEP_QUEUED;
      end_step (self, HW_VERDICT_ERROR, NULL, g_strdup ("the handler has disconnected"), now);
    }
  else if (self->chain->phase == HW_PHASE_PRE)
    end_step (self, HW_VERDICT_ERROR, NULL, g_strdup ("the handler has disconnected"), now);
  else if (!is_over (self))
    lose_post (self, now);
}

/* --- Registering ---------------------------------------------------------------------------- */

void
hw_handler_options_init (HwHandlerOptions *options)
{
  *options = (HwHandlerOptions){
    .priority = HW_HANDLER_PRIORITY_DEFAULT,
    .phase = HW_PHASE_POST,
    .on_error = HW_ON_ERROR_CONTINUE,
    .timeout_ms = HW_HANDLER_TIMEOUT_MS_DEFAULT,
    .uid = G_MAXUINT32,
  };
}

static void
hw_handler_finalize (GObject *object)
{
  HwHandler *self = HW_HANDLER (object);

  queues_clear (&self->queues);
  hw_misses_end_silence (&self->misses);
  g_clear_pointer (&self->filter, hw_filter_unref);
  g_clear_object (&self->bus);
  g_clear_pointer (&self->program, hw_principal_unref);
  g_clear_pointer (&self->passed, hw_event_unref);
  g_clear_pointer (&self->name, g_ref_string_release);
  G_OBJECT_CLASS (hw_handler_parent_class)->finalize (object);
}

static void
hw_handler_class_init (HwHandlerClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_handler_finalize;
}

static void
hw_handler_init (HwHandler *self)
{
  self->level = -1;
  self->level_link.data = self;
  self->has_room = TRUE;
  self->answered_us = G_MININT64;
  self->pause = (HwTimer){ .owner = self, .kind = TIMER_PAUSE };
  self->recheck = (HwTimer){ .owner = self, .kind = TIMER_RECHECK };
  self->idle = (HwTimer){ .owner = self, .kind = TIMER_IDLE };
  self->try = (HwTimer){ .owner = self, .kind = TIMER_TRY };
}

static gboolean
check_room (HwBus *bus, const HwHandlerSet *set, GError **error)
{
  guint n = set != NULL ? set->all->len : 0;

  if (bus->is_closing)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_CLOSED, "bus \"%s\" is closed", bus->log->name);
      return FALSE;
    }
  if (n >= HW_HANDLERS_PER_BUS_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, HW_HANDLERS_PER_BUS_MAX,
                               "bus \"%s\" already has %u handlers; the limit is %d",
                               bus->log->name, n, HW_HANDLERS_PER_BUS_MAX);
      return FALSE;
    }
  return TRUE;
}

static HwHandler *
new_from_options (const HwHandlerOptions *options, GError **error)
{
  g_autoptr (HwFilter) filter = options->filter != NULL
                                  ? hw_filter_ref (options->filter)
                                  : hw_filter_new (options->patterns, NULL, error);
  HwHandler *self;

  if (filter == NULL)
    return NULL;
  if (options->timeout_ms < 1 || options->timeout_ms > HW_HANDLER_TIMEOUT_MS_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, HW_HANDLER_TIMEOUT_MS_MAX,
                               "timeout-ms is %u; expected 1 to %d", options->timeout_ms,
                               HW_HANDLER_TIMEOUT_MS_MAX);
      return NULL;
    }
  self = g_object_new (HW_TYPE_HANDLER, NULL);
  self->filter = g_steal_pointer (&filter);
  self->name = g_ref_string_new (options->name != NULL ? options->name : "");
  self->is_named = options->is_named;
  self->priority = options->priority;
  self->phase = options->phase;
  self->on_error = options->on_error;
  self->timeout_us = options->timeout_ms * (gint64) 1000;
  self->uid = options->uid;
  self->program = options->program != NULL ? hw_principal_ref (options->program) : NULL;
  self->origin = options->origin;
  self->exempt = options->exempt;
  return self;
}

/* Whether @self takes the place of @gone (decision 97). */
static gboolean
is_successor (const HwHandler *self, const HwHandler *gone)
{
  if (gone->state != HW_HANDLER_GONE || self->phase != HW_PHASE_PRE)
    return FALSE;
  if (gone->is_named)
    return self->is_named && strcmp (self->name, gone->name) == 0;
  return self->program == gone->program &&
         g_strv_equal (self->filter->patterns, gone->filter->patterns);
}

/* Begins at the tail, so that no step comes to the head on the way. A step may take others with it,
 * such as those of one publish that is denied. A step that is over can only be the head, of a chain
 * that goes on at another handler. */
static void
lose_steps (HwHandlerQueue *queue, HwInstant now)
{
  while (queue->steps.tail != NULL && !is_over (queue->steps.tail->data))
    lose_handler (queue->steps.tail->data, now);
}

static void
end_handler (HwHandler *self, HwInstant now)
{
  g_autoptr (GList) queues = NULL;

  if (self->state == HW_HANDLER_ENDED)
    return;
  stop_matching (self);
  self->state = HW_HANDLER_ENDED;
  /* An ended handler makes and frees no queues, so that the list stays valid. */
  queues = g_hash_table_get_values (self->queues.queues);
  for (GList *at = queues; at != NULL; at = at->next)
    lose_steps (at->data, now);
  trim_misses (self, 0, now);
  /* Steps of phase `pre` whose turn has not come stand in no queue. */
  self->handled += self->n_unfinished;
  self->n_unfinished = 0;
  finish_handler (self);
}

HwHandler *
hw_handler_new (HwDispatcher *dispatcher,
                HwBus *bus,
                const HwHandlerOptions *options,
                const HwHandlerTransport *transport,
                gpointer user_data,
                HwInstant now,
                GError **error)
{
  HwHandler *self;

  if (!check_room (bus, g_hash_table_lookup (dispatcher->sets, bus), error))
    return NULL;
  self = new_from_options (options, error);
  if (self == NULL)
    return NULL;
  self->dispatcher = dispatcher;
  self->set = ensure_set (dispatcher, bus);
  self->bus = g_object_ref (bus);
  self->transport = transport;
  self->user_data = user_data;
  self->number = ++dispatcher->last_number;
  queues_init (&self->queues, dispatcher->limits, bus->log->system);
  dispatcher->n_handlers++;
  g_ptr_array_add (self->set->all, g_object_ref (self));
  self->is_matching = TRUE;
  hw_topic_index_add_filter (self->set->indexes[self->phase], self->filter, self);
  for (guint i = 0; i < self->set->all->len; i++)
    if (is_successor (self, g_ptr_array_index (self->set->all, i)))
      end_handler (g_ptr_array_index (self->set->all, i), now);
  return self;
}

void
hw_handler_unregister (HwHandler *self, HwInstant now)
{
  HwHandlerSet *set = self->set;

  if (self->state >= HW_HANDLER_DRAINING)
    return;
  if (self->state == HW_HANDLER_GONE)
    {
      end_handler (self, now);
      hw_dispatcher_settle (self->dispatcher, now);
      return;
    }
  stop_trying (self, HW_HANDLER_DRAINING);
  trim_misses (self, 0, now);
  if (self->phase == HW_PHASE_PRE && set->oldest_pending > 0)
    {
      self->last_pending = set->last_pending;
      set->n_draining++;
    }
  else
    stop_matching (self);
  hw_handler_end_if_drained (self);
  hw_dispatcher_settle (self->dispatcher, now);
}

void
hw_handler_revoke (HwHandler *self, HwInstant now)
{
  HwDispatcher *dispatcher = self->dispatcher;

  if (self->state == HW_HANDLER_ENDED)
    return;
  self->is_revoked = TRUE;
  end_handler (self, now);
  hw_dispatcher_run (dispatcher, now);
}

void
hw_handler_drop (HwHandler *self, HwInstant now)
{
  g_autoptr (HwHandler) guard = g_object_ref (self);

  if (self->state == HW_HANDLER_ENDED || self->state == HW_HANDLER_GONE)
    return;
  if (self->state < HW_HANDLER_DRAINING && self->phase == HW_PHASE_PRE &&
      self->on_error == HW_ON_ERROR_DENY)
    {
      stop_trying (self, HW_HANDLER_GONE);
      trim_misses (self, 0, now);
      expire_steps (self, now);
      tell_state (self, "disconnected without calling Unregister(); its events are denied");
    }
  else
    end_handler (self, now);
  hw_dispatcher_run (self->dispatcher, now);
}

void
hw_handler_answered_late (HwHandler *self, const HwPrincipal *principal, HwInstant now)
{
  if (!is_suspended (self, principal))
    return;
  if (self->state == HW_HANDLER_SUSPENDED)
    try_again (self, now);
  else
    probe (hw_misses_find (&self->misses, principal), now);
  hw_dispatcher_settle (self->dispatcher, now);
}

void
hw_handler_set_room (HwHandler *self, gboolean has_room, HwInstant now)
{
  if (self->has_room == has_room || self->state == HW_HANDLER_ENDED)
    return;
  self->has_room = has_room;
  heed_room (self, now);
  update_handler (self->dispatcher, self);
  hw_dispatcher_settle (self->dispatcher, now);
}

const char *const hw_handler_state_names[] = { "ready", "suspended", "gone", "leaving", "leaving" };

HwHandlerInfo
hw_handler_get_info (HwHandler *self)
{
  const HwHandlerQueues *queues = &self->queues;
  guint n_suspended = self->state == HW_HANDLER_READY ? self->misses.suspended.length : 0;

  return (HwHandlerInfo){
    .bus = self->bus,
    .number = self->number,
    .patterns = self->filter->patterns,
    .priority = self->priority,
    .phase = self->phase,
    .on_error = self->on_error,
    .state = n_suspended > 0 ? HW_HANDLER_SUSPENDED : self->state,
    .n_suspended = n_suspended,
    .origin = self->origin,
    .exempt = self->exempt,
    .name = self->name,
    .program = self->program,
    .has_ended = self->is_told,
    .is_revoked = self->is_revoked,
    .admitted = self->admitted,
    .handled = self->handled,
    .dropped = self->dropped,
    .pending = self->n_unfinished - self->in_flight,
    .pending_bytes = queues->bytes + queues->large_bytes,
    .in_flight = self->in_flight,
    .active_principals = g_hash_table_size (queues->queues) - queues->idle.length,
    .queues = g_hash_table_size (queues->queues),
  };
}

const char **
hw_handler_list_suspended (HwHandler *self, guint max)
{
  const char **names = g_new0 (const char *, max + 1);
  guint n = 0;

  for (GList *l = self->misses.suspended.tail; l != NULL && n < max; l = l->prev)
    names[n++] = ((HwMissRecord *) l->data)->principal->name;
  return names;
}

/* --- Settling ------------------------------------------------------------------------------- */

/* Abandoned calls take up room until they are answered. Their principal leaves the last call to the
 * others, and before it is suspended, one more for the probe that can resume it. */
static gboolean
must_withhold (const HwStep *step)
{
  const HwHandler *handler = step->handler;
  HwEvent *event = step->chain->event;
  const HwMissRecord *record;
  HwCallRoom room;

  if (G_LIKELY (!handler->has_abandoned) || handler->state != HW_HANDLER_READY)
    return FALSE;
  record = hw_misses_find (&handler->misses, event->principal);
  room = get_room (handler, event->principal, hw_event_get_size (event));
  if (room == HW_CALL_ROOM_FOR_PROBE)
    return record != NULL && record->count == HW_MISSES_MAX - 1;
  return room == HW_CALL_ROOM_FOR_OTHERS;
}

static void
withhold (HwDispatcher *self, HwStep *step, HwInstant now)
{
  remove_ready (self, step);
  step->state = HW_STEP_WITHHELD;
  hw_queue_push (&step->handler->withheld, &step->ready_link);
  if (!hw_timer_is_set (&step->timer))
    set_deadline (step, now);
  if (!hw_timer_is_set (&step->handler->recheck))
    hw_timers_set (&self->timers, &step->handler->recheck, now.monotonic_us + RETRY_US);
}

/* Runs on a timer, because the room also depends on other handlers and connections. */
static void
recheck_withheld (HwHandler *self, HwInstant now)
{
  for (GList *l = self->withheld.head, *next; l != NULL; l = next)
    {
      HwStep *step = l->data;

      next = l->next;
      if (must_withhold (step))
        continue;
      hw_queue_unlink (&self->withheld, l);
      step->state = HW_STEP_READY;
      add_ready (self->dispatcher, step, TRUE);
    }
  if (self->withheld.length > 0)
    hw_timers_set (&self->dispatcher->timers, &self->recheck, now.monotonic_us + RETRY_US);
}

static void
start_call (HwDispatcher *self, HwStep *step, HwInstant now)
{
  HwHandler *handler = step->handler;
  HwGap *gap =
    hw_gap_merge (g_steal_pointer (&handler->queues.gap), g_steal_pointer (&step->queue->gap));

  hw_queue_unlink (&handler->ready, &step->ready_link);
  handler->may_try = FALSE;
  self->in_flight++;
  self->n_of_all += handler->in_flight++ < CALLS_OF_ALL ? 1 : 0;
  update_handler (self, handler);
  begin_call (step, now);
  hw_metrics_add (self->metrics, HW_METRIC_EVENTS_DELIVERED + HW_SUBSCRIBER_DISPATCHER, 1);
  if (gap != NULL)
    hw_metrics_add (self->metrics, HW_METRIC_GAPS_DELIVERED + HW_SUBSCRIBER_DISPATCHER, 1);
  step->call = call_new (self, step, gap, now);
  handler->transport->call (handler, step->call, handler->user_data);
}

/* A handler can be called now if it has fewer calls in flight than this. */
static guint
count_levels (const HwDispatcher *self)
{
  guint n_free = HW_CALLS_MAX - self->in_flight;
  guint n_left =
    MIN (CALLS_OF_ALL * self->n_handlers - MIN (self->n_of_all, CALLS_OF_ALL * self->n_handlers),
         CALLS_LEFT_MAX);

  if (n_free == 0)
    return 0;
  return n_free > n_left ? HW_CALLS_MAX : CALLS_OF_ALL;
}

gboolean
hw_handler_is_busy (HwHandler *self, HwPrincipal *principal, gsize size)
{
  if (self->state == HW_HANDLER_GONE || is_suspended (self, principal))
    return FALSE;
  return peek_steps (self, principal) != NULL || self->ready.length > 0 ||
         self->in_flight >= count_levels (self->dispatcher) ||
         get_room (self, principal, size) == HW_CALL_ROOM_NONE;
}

/* Returns: (transfer none) (nullable): the handler to call next. */
static HwHandler *
next_handler (HwDispatcher *self)
{
  guint n_levels = self->n_ready > 0 ? count_levels (self) : 0;

  for (guint i = 0; i < n_levels; i++)
    if (self->levels[i].head != NULL)
      return self->levels[i].head->data;
  return NULL;
}

static void
tell_abandoned (HwDispatcher *self)
{
  HwHandlerCall *call;

  while ((call = g_queue_pop_head (&self->abandoned)) != NULL)
    {
      HwHandler *handler = call->handler;

      call->is_abandoning = FALSE;
      handler->transport->abandon (handler, call, handler->user_data);
    }
}

static void
tell_ended (HwDispatcher *self)
{
  HwHandler *next;

  while ((next = g_queue_pop_head (&self->ended)) != NULL)
    {
      g_autoptr (HwHandler) handler = next;
      HwHandlerSet *set = g_hash_table_lookup (self->sets, handler->bus);

      handler->is_told = TRUE;
      if (set != NULL)
        g_ptr_array_remove (set->all, handler);
      if (handler->transport->ended != NULL)
        handler->transport->ended (handler, handler->user_data);
    }
}

static gint64
next_deadline_us (HwDispatcher *self)
{
  HwTimer *timer = hw_timers_peek (&self->timers);

  if (self->published.length > 0)
    return 0;
  return timer != NULL ? timer->at_us : -1;
}

static void
announce (HwDispatcher *self)
{
  gint64 next_us = next_deadline_us (self);

  if (next_us >= 0 && (self->announced_us < 0 || next_us < self->announced_us))
    {
      self->announced_us = next_us;
      g_signal_emit (self, signals[SIGNAL_DEADLINE_CHANGED], 0);
    }
}

void
hw_dispatcher_settle (HwDispatcher *self, HwInstant now)
{
  g_autoptr (HwDispatcher) guard = NULL;
  guint budget = HW_DISPATCH_EVENTS;
  gboolean is_busy = TRUE;

  if (self->is_settling)
    return;
  guard = g_object_ref (self);
  self->is_settling = TRUE;
  while (is_busy)
    {
      HwHandler *handler;

      tell_abandoned (self);
      hw_pending_settle (self, &budget, now);
      while ((handler = next_handler (self)) != NULL)
        if (must_withhold (handler->ready.head->data))
          withhold (self, handler->ready.head->data, now);
        else
          start_call (self, handler->ready.head->data, now);
      tell_ended (self);
      is_busy = self->abandoned.length > 0 || next_handler (self) != NULL ||
                self->settled.length > 0 || (self->published.length > 0 && budget > 0) ||
                self->ended.length > 0;
    }
  self->is_settling = FALSE;
  announce (self);
}

/* --- Answers -------------------------------------------------------------------------------- */

/* @event, @reason: (transfer full) (nullable). */
static void
give_back (HwHandlerCall *self, HwVerdict verdict, HwEvent *event, char *reason, HwInstant now)
{
  g_autoptr (HwDispatcher) dispatcher = g_object_ref (self->dispatcher);
  g_autofree char *owned_reason = reason;
  HwStep *step = self->step;

  if (hw_timer_is_set (&self->handler->pause))
    {
      hw_timers_unset (&dispatcher->timers, &self->handler->pause);
      update_handler (dispatcher, self->handler);
    }
  if (step != NULL)
    {
      note_answer (step, now);
      end_step (step, verdict, event, g_steal_pointer (&owned_reason), now);
    }
  call_free (self);
  hw_dispatcher_settle (dispatcher, now);
}

static char *
dup_reason (const char *data, gsize length)
{
  gboolean is_cut = length > REASON_MAX;
  gsize n = is_cut ? REASON_MAX : length;

  if (n == 0)
    return NULL;
  /* A cut never splits a character. */
  while (is_cut && n > 0 && ((guchar) data[n] & 0xc0) == 0x80)
    n--;
  return g_utf8_make_valid (data, (gssize) n);
}

/* New data is for later steps, or for the publisher. */
static gboolean
is_data_used (const HwStep *step)
{
  return step->chain->phase == HW_PHASE_PRE || step->chain->is_serial;
}

/* The body of a webhook can exceed event-max-bytes once it is escaped. If its new data could not,
 * a handler that redacts would fail, and the original might be published. */
static guint64
get_cost_max (const HwHandlerCall *self)
{
  guint64 max = self->dispatcher->limits->event_max_bytes;

  return hw_event_get_cost (self->event) > max ? HW_EVENT_CEILING : max;
}

void
hw_handler_call_finish (
  HwHandlerCall *self, const char *verdict, const char *data, gsize length, HwInstant now)
{
  g_autoptr (GError) error = NULL;
  HwEvent *event = NULL;

  if (self->step == NULL)
    give_back (self, HW_VERDICT_CONTINUE, NULL, NULL, now);
  else if (strcmp (verdict, "continue") == 0)
    {
      if (length > 0 && is_data_used (self->step))
        event =
          hw_event_new_with_data (self->event, data, length,
                                  self->handler->program != NULL ? self->handler->program->name
                                                                 : NULL,
                                  get_cost_max (self), &error);
      if (error != NULL)
        give_back (self, HW_VERDICT_ERROR, NULL, g_strdup (error->message), now);
      else
        give_back (self, HW_VERDICT_CONTINUE, event, NULL, now);
    }
  else if (strcmp (verdict, "final") == 0)
    give_back (self, HW_VERDICT_FINAL, NULL, NULL, now);
  else if (strcmp (verdict, "deny") == 0 || strcmp (verdict, "abort") == 0)
    give_back (self, HW_VERDICT_DENY, NULL, dup_reason (data, length), now);
  else
    give_back (self, HW_VERDICT_ERROR, NULL, g_strdup_printf ("unknown verdict \"%.64s\"", verdict),
               now);
}

void
hw_handler_call_skip (HwHandlerCall *self, HwInstant now)
{
  give_back (self, HW_VERDICT_SKIP, NULL, NULL, now);
}

void
hw_handler_call_fail (HwHandlerCall *self, const char *reason, HwInstant now)
{
  give_back (self, HW_VERDICT_ERROR, NULL, g_strdup (reason), now);
}

void
hw_handler_call_retry (HwHandlerCall *self, HwInstant now)
{
  g_autoptr (HwDispatcher) dispatcher = g_object_ref (self->dispatcher);
  HwStep *step = self->step;

  if (step != NULL)
    {
      steal_call (dispatcher, step);
      /* The handler has not got the event yet. */
      hw_metrics_add (dispatcher->metrics, HW_METRIC_EVENTS_DELIVERED + HW_SUBSCRIBER_DISPATCHER,
                      -1);
      if (self->gap != NULL)
        {
          hw_metrics_add (dispatcher->metrics, HW_METRIC_GAPS_DELIVERED + HW_SUBSCRIBER_DISPATCHER,
                          -1);
          step->queue->gap = hw_gap_merge (g_steal_pointer (&self->gap), step->queue->gap);
        }
      hw_timers_set (&dispatcher->timers, &self->handler->pause, now.monotonic_us + RETRY_US);
      step->state = HW_STEP_READY;
      add_ready (dispatcher, step, TRUE);
    }
  call_free (self);
  hw_dispatcher_settle (dispatcher, now);
}

/* --- Time ----------------------------------------------------------------------------------- */

/* Frees the queues of @handler that have been idle for long enough. */
static void
free_idle (HwDispatcher *self, HwHandler *handler, HwInstant now)
{
  HwHandlerQueues *queues = &handler->queues;

  while (queues->idle.head != NULL)
    {
      HwHandlerQueue *queue = queues->idle.head->data;
      gint64 due_us = queue->idle_since_us + grace_us (self);

      if (due_us > now.monotonic_us)
        {
          if (handler->state != HW_HANDLER_ENDED)
            hw_timers_set (&self->timers, &handler->idle, due_us);
          return;
        }
      free_queue (queues, queue);
    }
}

static void
fire (HwDispatcher *self, HwTimer *timer, HwInstant now)
{
  switch (timer->kind)
    {
    case TIMER_STEP:
      time_out_step (timer->owner, now);
      break;
    case TIMER_PAUSE:
      update_handler (self, timer->owner);
      break;
    case TIMER_IDLE:
      free_idle (self, timer->owner, now);
      break;
    case TIMER_PROBE:
      probe (timer->owner, now);
      break;
    case TIMER_RECHECK:
      recheck_withheld (timer->owner, now);
      break;
    case TIMER_TRY:
      try_again (timer->owner, now);
      break;
    default:
      g_assert_not_reached ();
    }
}

gint64
hw_dispatcher_get_next_deadline_us (HwDispatcher *self)
{
  self->announced_us = next_deadline_us (self);
  return self->announced_us;
}

void
hw_dispatcher_run (HwDispatcher *self, HwInstant now)
{
  HwTimer *timer;

  for (guint n = 0; n < TIMERS_PER_RUN; n++)
    {
      timer = hw_timers_peek (&self->timers);
      if (timer == NULL || timer->at_us > now.monotonic_us)
        break;
      hw_timers_unset (&self->timers, timer);
      fire (self, timer, now);
    }
  hw_dispatcher_settle (self, now);
}

void
hw_dispatcher_tick (HwDispatcher *self, HwInstant now)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->sets);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      GPtrArray *handlers = ((HwHandlerSet *) value)->all;

      for (guint i = 0; i < handlers->len; i++)
        free_idle (self, g_ptr_array_index (handlers, i), now);
    }
  hw_dispatcher_settle (self, now);
}

/* --- Buses ---------------------------------------------------------------------------------- */

void
hw_dispatcher_offer (HwDispatcher *self, HwBus *bus, HwEvent *event, HwInstant now)
{
  HwHandlerSet *set = g_hash_table_lookup (self->sets, bus);
  HwHandler *const *handlers;
  GPtrArray *matches;

  if (set == NULL || hw_topic_index_size (set->indexes[HW_PHASE_POST]) == 0)
    return;
  matches = hw_handler_set_match (set, HW_PHASE_POST, event, G_MAXUINT64);
  if (matches->len == 0)
    return;
  handlers = (HwHandler *const *) matches->pdata;
  /* Handlers of one priority do not wait for each other. */
  if (handlers[0]->priority != handlers[matches->len - 1]->priority)
    post (self, handlers, matches->len, event, now);
  else
    for (guint i = 0; i < matches->len; i++)
      post (self, handlers + i, 1, event, now);
  hw_dispatcher_settle (self, now);
}

const GPtrArray *
hw_dispatcher_get_handlers (HwDispatcher *self, HwBus *bus)
{
  const HwHandlerSet *set = g_hash_table_lookup (self->sets, bus);

  return set != NULL ? set->all : NULL;
}

/* A copy: handlers leave the set as they end. (transfer full) (element-type HwHandler) */
static GPtrArray *
copy_handlers (const HwHandlerSet *set)
{
  GPtrArray *handlers = g_ptr_array_new_with_free_func (g_object_unref);

  for (guint i = 0; i < set->all->len; i++)
    g_ptr_array_add (handlers, g_object_ref (g_ptr_array_index (set->all, i)));
  return handlers;
}

void
hw_dispatcher_close_bus (HwDispatcher *self, HwBus *bus, HwInstant now)
{
  HwHandlerSet *set = g_hash_table_lookup (self->sets, bus);
  g_autoptr (GPtrArray) handlers = NULL;

  if (set == NULL)
    return;
  handlers = copy_handlers (set);
  hw_pending_close_bus (set, now);
  for (guint i = 0; i < handlers->len; i++)
    {
      HwHandler *handler = g_ptr_array_index (handlers, i);

      /* A closed bus has no publishes to decide. */
      if (handler->phase == HW_PHASE_PRE)
        end_handler (handler, now);
      else
        hw_handler_unregister (handler, now);
    }
  hw_dispatcher_settle (self, now);
}

void
hw_dispatcher_forget_bus (HwDispatcher *self, HwBus *bus, HwInstant now)
{
  g_autoptr (HwDispatcher) guard = g_object_ref (self);
  HwHandlerSet *set = g_hash_table_lookup (self->sets, bus);
  g_autoptr (GPtrArray) handlers = NULL;

  if (set == NULL)
    return;
  handlers = copy_handlers (set);
  for (guint i = 0; i < handlers->len; i++)
    end_handler (g_ptr_array_index (handlers, i), now);
  hw_dispatcher_settle (self, now);
  g_hash_table_remove (self->sets, bus);
}

/* --- Metrics -------------------------------------------------------------------------------- */

void
hw_dispatcher_collect (HwDispatcher *self)
{
  guint counts[HW_N_PHASES] = { 0 };
  guint64 n_queued = 0;
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->sets);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      GPtrArray *handlers = ((HwHandlerSet *) value)->all;

      for (guint i = 0; i < handlers->len; i++)
        {
          HwHandler *handler = g_ptr_array_index (handlers, i);

          counts[handler->phase]++;
          n_queued += handler->n_unfinished - handler->in_flight;
        }
    }
  for (guint i = 0; i < HW_N_PHASES; i++)
    hw_metrics_set (self->metrics, HW_METRIC_HANDLERS + i, counts[i]);
  hw_metrics_set (self->metrics, HW_METRIC_HANDLER_QUEUED, (gint64) n_queued);
  hw_metrics_set (self->metrics, HW_METRIC_HANDLER_CALLS, self->in_flight);
  hw_metrics_set (self->metrics, HW_METRIC_UNDECIDED, self->undecided);
}

/* --- Construction --------------------------------------------------------------------------- */

static void
hw_dispatcher_finalize (GObject *object)
{
  HwDispatcher *self = HW_DISPATCHER (object);

  g_clear_pointer (&self->timers.heap, g_ptr_array_unref);
  g_clear_pointer (&self->accounts, g_hash_table_unref);
  g_hash_table_unref (self->sets);
  G_OBJECT_CLASS (hw_dispatcher_parent_class)->finalize (object);
}

static void
hw_dispatcher_class_init (HwDispatcherClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = hw_dispatcher_finalize;
  signals[SIGNAL_DEADLINE_CHANGED] =
    g_signal_new ("deadline-changed", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0, NULL, NULL,
                  NULL, G_TYPE_NONE, 0);
}

static void
hw_dispatcher_init (HwDispatcher *self)
{
  self->sets = g_hash_table_new_full (NULL, NULL, g_object_unref, (GDestroyNotify) set_free);
  self->announced_us = -1;
}

HwDispatcher *
hw_dispatcher_new (const HwLimits *limits, HwMetrics *metrics, HwSecurityMonitor *security)
{
  HwDispatcher *self = g_object_new (HW_TYPE_DISPATCHER, NULL);

  self->limits = limits;
  self->metrics = metrics;
  self->security = security;
  return self;
}
