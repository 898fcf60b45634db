/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* This file decides who floods and who is slow, so that `headway top` and the live page agree. A
 * loss counts as soon as the event is gone, even if the subscriber hangs and has not been told. */
#include "config.h"

#include "engine/stats.h"

#include "base/names.h"
#include "base/token.h"
#include "engine/handlers/dispatcher.h"

#include <string.h>

/* A list ends at the first of these bounds, which keeps a report under 64 KiB. */
#define LIST_ROWS          100
#define LIST_BYTES         (17 * 1024)
#define HANDLER_NAME_CHARS HW_PRINCIPAL_MAX
#define PATTERNS_BYTES     512
#define DEPARTED_MAX       5

/* Limits for the row of an awaited bus: the programs named, and the waiters examined. */
#define WAITERS_NAMED    3
#define WAITERS_EXAMINED 100

/* One program must not push the awaited names of all others out of the list. */
#define AWAITED_PER_PROGRAM 10

/* A report looks at so many publishers, and at so many queues of routed readers. */
#define PUBLISHERS_MAX 10000
/* A quiet publisher stays listed for so many rounds. */
#define QUIET_ROUNDS 60

#define ROUND_LEAST_US (G_USEC_PER_SEC / 2)

/* A publisher floods from these rates on, if it also sends a quarter of all on its bus. */
#define FLOOD_EVENTS 100
#define FLOOD_BYTES  (1024 * 1024)

/* Negative if @a is larger, so that the heaviest row comes first. */
#define DESCENDING(a, b) (((a) < (b)) - ((a) > (b)))

typedef struct
{
  HwPrincipal *principal; /* owned; NULL in the row that sums up unlisted ones */
  guint64 events;
  guint64 bytes;
  guint64 queued;
  guint quiet_rounds;
  gboolean is_limited;
} Publisher;

typedef struct
{
  guint number;
  HwPrincipal *program; /* owned, nullable */
  HwFilter *filter;     /* owned; NULL in the row that sums up unlisted ones */
  const char *way;      /* static: how the reader gets its events, such as "sse" */
  const char *state;    /* static */
  guint64 lag;
  guint64 lost;
  HwLoss loss;
  HwLossTally lost_from;
  HwStall stall;
  gboolean is_fair;
  gboolean is_behind;
  gboolean is_catching_up; /* which `lag` does not show if only retained values wait */
} Reader;

/* The sums over one bus, or over all. JSON gets events and bytes as rates. */
typedef struct
{
  guint64 events;
  guint64 bytes;
  guint64 subscribers;
  guint64 behind;
  guint64 lost;
} Sums;

struct _HwStats
{
  HwBus *bus;               /* borrowed, outlives self */
  HwDispatcher *dispatcher; /* borrowed, outlives self */
  HwInstant now;            /* when the round began */
  gint64 elapsed_us;        /* since the round before */
  Sums totals;              /* of the round */
  GHashTable *topics;       /* owned set of strings: the reports of this round */
  GHashTable *stale_topics; /* owned, during a round: those of the last one, until renewed */
  HwPrincipal *flooder;     /* owned, nullable: has the backlog */
  guint n_backlog;          /* calls; 0: none for this round */
  GString *awaited;         /* owned: the rows of this round */
  GPtrArray *waiters;       /* owned: the first program of each; (nullable), only compared */
  GPtrArray
    *handlers; /* owned: HwHandler (owned): those of prefixes and awaited buses in this round */
  guint n_unlisted; /* awaited buses without a row */
  guint n_unlisted_subscribers;
};

/* --- Counting ------------------------------------------------------------------------------- */

static void
publisher_free (Publisher *self)
{
  hw_principal_unref (self->principal);
  g_free (self);
}

/* Returns: (transfer none) (nullable): NULL beyond PUBLISHERS_MAX. */
static Publisher *
touch_publisher (HwTally *self, HwPrincipal *principal)
{
  Publisher *publisher;

  if (self->publishers == NULL)
    self->publishers = g_hash_table_new_full (NULL, NULL, NULL, (GDestroyNotify) publisher_free);
  publisher = g_hash_table_lookup (self->publishers, principal);
  if (publisher == NULL)
    {
      if (g_hash_table_size (self->publishers) >= PUBLISHERS_MAX)
        return NULL;
      publisher = g_new0 (Publisher, 1);
      publisher->principal = hw_principal_ref (principal);
      g_hash_table_insert (self->publishers, principal, publisher);
    }
  publisher->quiet_rounds = 0;
  return publisher;
}

void
hw_tally_add_event (HwTally *self, const HwEvent *event)
{
  Publisher *publisher = touch_publisher (self, event->principal);

  self->events++;
  self->bytes += hw_event_get_cost (event);
  if (publisher == NULL)
    return;
  publisher->events++;
  publisher->bytes += hw_event_get_cost (event);
}

void
hw_tally_add_limit (HwTally *self, HwPrincipal *principal)
{
  Publisher *publisher = touch_publisher (self, principal);

  if (publisher != NULL)
    publisher->is_limited = TRUE;
}

/* Counts, for each publisher, its events that wait in the queues of routed readers. */
static void
count_queued (HwTally *self, HwBus *bus)
{
  guint n_seen = 0;

  for (guint i = 0; i < bus->subscriptions->len && n_seen < PUBLISHERS_MAX; i++)
    {
      HwSubscription *subscription = g_ptr_array_index (bus->subscriptions, i);
      guint n_queues = hw_subscription_get_stats (subscription).route.active_principals;
      g_autoptr (GArray) queues = NULL;

      if (n_queues == 0)
        continue;
      n_seen += n_queues;
      queues = hw_subscription_list_principals (subscription);
      for (guint j = 0; j < queues->len; j++)
        {
          const HwPrincipalStat *queue = &g_array_index (queues, HwPrincipalStat, j);
          Publisher *publisher = touch_publisher (self, queue->principal);

          if (publisher != NULL)
            publisher->queued += queue->events;
        }
    }
}

static Reader *
reader_new (HwSubscription *subscription)
{
  HwSubscriptionStats stats = hw_subscription_get_stats (subscription);
  Reader *self = g_new (Reader, 1);

  *self = (Reader){
    .number = subscription->number,
    .program = subscription->program != NULL ? hw_principal_ref (subscription->program) : NULL,
    .filter = hw_filter_ref (subscription->filter),
    .way = hw_subscriber_names[subscription->subscriber],
    .state = hw_state_names[stats.state],
    .lag = stats.lag,
    .lost = subscription->dropped + stats.overrun,
    .loss = stats.loss,
    .stall = hw_subscription_get_stall (subscription),
    .is_fair = subscription->is_fair,
    .is_catching_up = subscription->has_opening,
  };
  if (stats.lost_from != NULL)
    self->lost_from = hw_loss_tally_copy (stats.lost_from);
  return self;
}

static void
reader_free (Reader *self)
{
  g_clear_pointer (&self->program, hw_principal_unref);
  hw_filter_unref (self->filter);
  hw_loss_tally_clear (&self->lost_from);
  g_free (self);
}
G_DEFINE_AUTOPTR_CLEANUP_FUNC (Reader, reader_free)

void
hw_tally_add_departure (HwTally *self, HwSubscription *subscription)
{
  g_autoptr (Reader) reader = reader_new (subscription);

  if (reader->number == 0 || (reader->lost == 0 && !subscription->is_evicted))
    return;
  self->departed_lost += reader->lost;
  g_queue_push_head (&self->departed, g_steal_pointer (&reader));
  if (self->departed.length > DEPARTED_MAX)
    reader_free (g_queue_pop_tail (&self->departed));
}

void
hw_tally_forget_publishers (HwTally *self)
{
  g_clear_pointer (&self->publishers, g_hash_table_unref);
  self->events = self->bytes = 0;
}

void
hw_tally_clear (HwTally *self)
{
  hw_tally_forget_publishers (self);
  g_queue_clear_full (&self->departed, (GDestroyNotify) reader_free);
}

/* --- JSON ----------------------------------------------------------------------------------- */

/* Each value ends with a comma, and close_with() takes the last one away. */
static void
add_number (GString *json, const char *name, guint64 value)
{
  g_string_append_printf (json, "\"%s\":%" G_GUINT64_FORMAT ",", name, value);
}

static void
add_boolean (GString *json, const char *name, gboolean value)
{
  g_string_append_printf (json, "\"%s\":%s,", name, value ? "true" : "false");
}

static void
add_text (GString *json, const char *name, const char *text)
{
  g_string_append_printf (json, "\"%s\":", name);
  hw_json_append_string (json, text, strlen (text));
  g_string_append_c (json, ',');
}

static void
close_with (GString *json, const char *end)
{
  if (json->str[json->len - 1] == ',')
    g_string_truncate (json, json->len - 1);
  g_string_append (json, end);
}

/* Returns: the length of @json at which the list is full. */
static gsize
open_list (GString *json, const char *name)
{
  g_string_append_printf (json, "\"%s\":[", name);
  return json->len + LIST_BYTES;
}

/* @principal: (nullable). @n_more: the number of rows that this one sums up, or 0. */
static void
open_row (GString *json, const HwPrincipal *principal, guint n_more)
{
  g_string_append_c (json, '{');
  if (n_more > 0)
    add_number (json, "more", n_more);
  add_text (json, "principal", principal != NULL ? principal->name : "");
}

/* --- Publishers ----------------------------------------------------------------------------- */

static guint64
per_second (const HwStats *self, guint64 amount)
{
  return (guint64) ((double) amount * G_USEC_PER_SEC / (double) self->elapsed_us + 0.5);
}

static gboolean
floods (const HwStats *self, const Publisher *row, const HwTally *tally)
{
  return row->is_limited ||
         (per_second (self, row->events) >= FLOOD_EVENTS && row->events >= tally->events / 4) ||
         (per_second (self, row->bytes) >= FLOOD_BYTES && row->bytes >= tally->bytes / 4);
}

/* Events weigh too, so that a flood of tiny ones gets a row. */
static guint64
weigh (const Publisher *row)
{
  return row->bytes + row->events * (FLOOD_BYTES / FLOOD_EVENTS);
}

static int
compare_publishers (gconstpointer a, gconstpointer b)
{
  const Publisher *first = a;
  const Publisher *second = b;

  if (first->is_limited != second->is_limited)
    return DESCENDING (first->is_limited, second->is_limited);
  if (weigh (first) != weigh (second))
    return DESCENDING (weigh (first), weigh (second));
  if (first->queued != second->queued)
    return DESCENDING (first->queued, second->queued);
  return strcmp (first->principal->name, second->principal->name);
}

static void
add_publisher (
  const HwStats *self, GString *json, const Publisher *row, const HwTally *tally, guint n_more)
{
  open_row (json, row->principal, n_more);
  add_number (json, "events", per_second (self, row->events));
  add_number (json, "bytes", per_second (self, row->bytes));
  add_number (json, "queued", row->queued);
  add_boolean (json, "limited", row->is_limited);
  add_boolean (json, "floods", n_more == 0 && floods (self, row, tally));
  close_with (json, "},");
}

/* Also resets each publisher. Unlisted ones leave the tally, so that new ones find room. */
static void
add_publishers (const HwStats *self, GString *json, HwTally *tally)
{
  g_autoptr (GList) rows = NULL;
  Publisher rest = { .events = tally->events, .bytes = tally->bytes };
  gsize length_max = open_list (json, "principals");
  guint n_rows = 0;
  guint n_more = 0;

  if (tally->publishers != NULL)
    rows = g_list_sort (g_hash_table_get_values (tally->publishers), compare_publishers);
  for (GList *at = rows; at != NULL; at = at->next)
    {
      Publisher *row = at->data;

      if (n_rows++ < LIST_ROWS && json->len < length_max)
        {
          add_publisher (self, json, row, tally, 0);
          rest.events -= row->events;
          rest.bytes -= row->bytes;
        }
      else
        {
          n_more++;
          rest.queued += row->queued;
          rest.is_limited |= row->is_limited;
        }
      *row = (Publisher){ .principal = row->principal, .quiet_rounds = row->quiet_rounds + 1 };
      if (n_more > 0 || row->quiet_rounds > QUIET_ROUNDS)
        g_hash_table_remove (tally->publishers, row->principal);
    }
  if (n_more > 0)
    add_publisher (self, json, &rest, tally, n_more);
  close_with (json, "],");
}

/* --- Readers -------------------------------------------------------------------------------- */

/* A slow reader still lacks an event that came before the @n_events of this round. */
static void
judge_reader (const HwStats *self, Reader *reader, guint64 n_events)
{
  gboolean loses = reader->lost > 0 && reader->loss.real_us >= self->now.real_us - self->elapsed_us;

  reader->is_behind = loses || reader->lag > n_events;
  if (reader->is_behind)
    reader->state = loses ? "loses" : "slow";
  else if (!reader->is_catching_up)
    reader->stall = HW_STALL_NONE; /* nothing waits for it */
}

static int
compare_readers (gconstpointer a, gconstpointer b)
{
  const Reader *first = *(Reader *const *) a;
  const Reader *second = *(Reader *const *) b;

  if (first->is_behind != second->is_behind)
    return DESCENDING (first->is_behind, second->is_behind);
  if (first->lost != second->lost)
    return DESCENDING (first->lost, second->lost);
  if (first->is_behind && first->lag != second->lag)
    return DESCENDING (first->lag, second->lag);
  return DESCENDING (second->number, first->number);
}

/* Patterns that are too long together are left out, because a part of them would mislead. */
static void
add_patterns (GString *json, const char *const *patterns)
{
  gsize start = json->len;

  open_list (json, "patterns");
  for (; *patterns != NULL; patterns++)
    {
      hw_json_append_string (json, *patterns, strlen (*patterns));
      g_string_append_c (json, ',');
    }
  close_with (json, "],");
  if (json->len - start > PATTERNS_BYTES)
    g_string_truncate (json, start);
}

static void
add_loss_tally (GString *json, const HwLossTally *tally)
{
  open_list (json, "lostFrom");
  for (guint i = 0; i < HW_LOSS_TALLY_SLOTS && tally->slots[i].count > 0; i++)
    {
      open_row (json, tally->slots[i].principal, 0);
      add_number (json, "lost", tally->slots[i].count);
      close_with (json, "},");
    }
  close_with (json, "],");
}

static void
add_reader (GString *json, const Reader *row, guint n_more)
{
  open_row (json, row->program, n_more);
  add_number (json, "number", row->number);
  add_text (json, "way", row->way);
  add_text (json, "state", row->state);
  if (row->stall != HW_STALL_NONE)
    add_text (json, "stalled",
              row->stall == HW_STALL_NEVER_READ ? "never_read" : "not_acknowledged");
  add_number (json, "lag", row->lag);
  add_number (json, "lost", row->lost);
  if (row->filter != NULL && row->filter->patterns[0] != NULL)
    add_patterns (json, row->filter->patterns);
  if (row->loss.real_us > 0)
    {
      add_text (json, "reason", hw_gap_reason_names[row->loss.reason]);
      add_number (json, "lostAt", (guint64) row->loss.real_us / 1000);
    }
  if (row->is_fair)
    add_boolean (json, "fair", TRUE);
  if (row->lost_from.slots[0].count > 0)
    add_loss_tally (json, &row->lost_from);
  close_with (json, "},");
}

static void
add_readers (const HwStats *self, GString *json, HwBus *bus, Sums *sums)
{
  g_autoptr (GPtrArray) subscriptions = hw_bus_list_subscriptions (bus);
  g_autoptr (GPtrArray) rows = g_ptr_array_new_with_free_func ((GDestroyNotify) reader_free);
  Reader rest = { .way = "", .state = "" };
  gsize length_max = open_list (json, "readers");
  guint n = 0;

  for (guint i = 0; i < subscriptions->len; i++)
    {
      Reader *row = reader_new (g_ptr_array_index (subscriptions, i));

      judge_reader (self, row, sums->events);
      sums->behind += row->is_behind ? 1 : 0;
      sums->lost += row->lost;
      g_ptr_array_add (rows, row);
    }
  g_ptr_array_sort (rows, compare_readers);
  for (; n < MIN (rows->len, LIST_ROWS) && json->len < length_max; n++)
    add_reader (json, g_ptr_array_index (rows, n), 0);
  for (guint i = n; i < rows->len; i++)
    {
      const Reader *row = g_ptr_array_index (rows, i);

      rest.lag += row->lag;
      rest.lost += row->lost;
    }
  if (n < rows->len)
    add_reader (json, &rest, rows->len - n);
  close_with (json, "],");
}

static void
add_departed (GString *json, const HwTally *tally)
{
  open_list (json, "departed");
  for (const GList *at = tally->departed.head; at != NULL; at = at->next)
    add_reader (json, at->data, 0);
  close_with (json, "],");
}

/* --- Handlers ------------------------------------------------------------------------------- */

typedef struct
{
  HwHandler *handler; /* borrowed; NULL in the row that sums up unlisted ones */
  HwHandlerInfo info;
  const char *trouble; /* static, nullable */
} HandlerRow;

/* A prefix comes first, because its handler concerns many buses. */
static int
compare_handlers (gconstpointer a, gconstpointer b)
{
  const HandlerRow *first = a;
  const HandlerRow *second = b;
  int prefixes = DESCENDING (hw_bus_is_prefix (first->info.bus->log->name),
                             hw_bus_is_prefix (second->info.bus->log->name));

  if (prefixes != 0)
    return prefixes;
  if (first->info.state != second->info.state)
    return DESCENDING (first->info.state, second->info.state);
  if ((first->trouble != NULL) != (second->trouble != NULL))
    return first->trouble != NULL ? -1 : 1;
  if (first->info.dropped != second->info.dropped)
    return DESCENDING (first->info.dropped, second->info.dropped);
  return DESCENDING (first->info.pending, second->info.pending);
}

static void
add_denials (const HwStats *self, GString *json, const HandlerRow *row)
{
  add_boolean (json, "guard", row->info.is_guard);
  add_boolean (json, "stored", row->info.is_stored);
  add_patterns (json, row->info.patterns);
  if (row->trouble != NULL)
    add_text (json, "trouble", row->trouble);
  g_string_append (json, "\"denied\":{");
  for (guint i = 0; i < HW_N_DENIALS; i++)
    add_number (json, hw_denial_cause_names[i],
                hw_handler_count_recent_denials (row->handler, i, self->now));
  close_with (json, "},");
}

static void
add_handler (const HwStats *self, GString *json, const HandlerRow *row, guint n_more)
{
  const HwHandlerInfo *info = &row->info;
  g_autofree char *name =
    g_utf8_substring (info->name, 0, MIN (g_utf8_strlen (info->name, -1), HANDLER_NAME_CHARS));

  open_row (json, info->program, n_more);
  add_number (json, "number", info->number);
  add_text (json, "name", name);
  add_text (json, "phase", n_more == 0 ? hw_phase_names[info->phase] : "");
  add_text (json, "state", n_more == 0 ? hw_handler_state_names[info->state] : "");
  if (n_more == 0)
    add_text (json, "bus", info->bus->log->name);
  if (n_more == 0 && info->phase == HW_PHASE_PRE)
    add_denials (self, json, row);
  if (info->n_suspended > 0)
    add_number (json, "suspendedPrincipals", info->n_suspended);
  add_number (json, "queued", info->pending);
  add_number (json, "missed", info->dropped);
  close_with (json, "},");
}

/* @handlers: (nullable). */
static void
add_handlers (const HwStats *self, GString *json, const GPtrArray *handlers, Sums *sums)
{
  g_autoptr (GArray) rows = g_array_new (FALSE, FALSE, sizeof (HandlerRow));
  HandlerRow rest = { .info.name = "" };
  gsize length_max = open_list (json, "handlers");
  guint n = 0;

  for (guint i = 0; handlers != NULL && i < handlers->len; i++)
    {
      HwHandler *handler = g_ptr_array_index (handlers, i);
      HandlerRow row = { .handler = handler,
                         .info = hw_handler_get_info (handler),
                         .trouble = hw_handler_get_trouble (handler, self->now) };

      sums->lost += row.info.dropped;
      g_array_append_val (rows, row);
    }
  g_array_sort (rows, compare_handlers);
  for (; n < MIN (rows->len, LIST_ROWS) && json->len < length_max; n++)
    add_handler (self, json, &g_array_index (rows, HandlerRow, n), 0);
  for (guint i = n; i < rows->len; i++)
    {
      rest.info.pending += g_array_index (rows, HandlerRow, i).info.pending;
      rest.info.dropped += g_array_index (rows, HandlerRow, i).info.dropped;
    }
  if (n < rows->len)
    add_handler (self, json, &rest, rows->len - n);
  close_with (json, "],");
}

/* --- Awaited buses -------------------------------------------------------------------------- */

/* @program: (nullable). */
static void
name_waiter (GString *json, GPtrArray *named, const HwPrincipal *program)
{
  if (program == NULL || named->len == WAITERS_NAMED || g_ptr_array_find (named, program, NULL))
    return;
  g_ptr_array_add (named, (gpointer) program);
  hw_json_append_string (json, program->name, strlen (program->name));
  g_string_append_c (json, ',');
}

void
hw_stats_note_awaited (HwStats *self, HwBus *bus)
{
  const GPtrArray *handlers = hw_dispatcher_get_handlers (self->dispatcher, bus);
  guint n_handlers = handlers != NULL ? handlers->len : 0;
  const char *name = bus->log->name;
  g_autoptr (GPtrArray) named = g_ptr_array_new ();
  GString *json = self->awaited;
  const HwPrincipal *first = NULL;
  guint n_listed = 0;

  for (guint i = 0; i < n_handlers && !hw_token_is_like_one (name); i++)
    g_ptr_array_add (self->handlers, g_object_ref (handlers->pdata[i]));
  if (bus == self->bus || (bus->n_subscribers == 0 && n_handlers == 0) || hw_bus_is_prefix (name))
    return;
  if (bus->subscriptions->len > 0)
    first = ((HwSubscription *) bus->subscriptions->pdata[0])->program;
  else if (n_handlers > 0)
    first = hw_handler_get_info (handlers->pdata[0]).program;
  for (guint i = 0; i < self->waiters->len; i++)
    n_listed += self->waiters->pdata[i] == first;
  /* A script that mixes up its arguments sends its token as the name of a bus. */
  if (self->waiters->len == LIST_ROWS || n_listed == AWAITED_PER_PROGRAM ||
      json->len >= LIST_BYTES || hw_token_is_like_one (name))
    {
      self->n_unlisted++;
      self->n_unlisted_subscribers += bus->n_subscribers;
      return;
    }
  g_ptr_array_add (self->waiters, (gpointer) first);
  g_string_append_c (json, '{');
  add_text (json, "name", name);
  add_number (json, "subscribers", bus->n_subscribers);
  open_list (json, "principals");
  for (guint i = 0; i < MIN (bus->subscriptions->len, WAITERS_EXAMINED); i++)
    name_waiter (json, named, ((HwSubscription *) bus->subscriptions->pdata[i])->program);
  for (guint i = 0; i < MIN (n_handlers, WAITERS_EXAMINED); i++)
    name_waiter (json, named, hw_handler_get_info (handlers->pdata[i]).program);
  close_with (json, "]},");
}

static void
add_awaited (HwStats *self, GString *json)
{
  open_list (json, "awaited");
  g_string_append (json, self->awaited->str);
  if (self->n_unlisted > 0)
    g_string_append_printf (json, "{\"more\":%u,\"subscribers\":%u}", self->n_unlisted,
                            self->n_unlisted_subscribers);
  close_with (json, "],");
  g_string_truncate (self->awaited, 0);
  g_ptr_array_set_size (self->waiters, 0);
  self->n_unlisted = self->n_unlisted_subscribers = 0;
}

/* --- Rounds --------------------------------------------------------------------------------- */

/* An escaped name may be too long for a topic. Its hash keeps the topic unique then. */
static char *
create_topic (const char *bus)
{
  g_autofree char *topic = hw_dbus_path_encode ("stats.", bus);
  g_autofree char *hash = NULL;

  if (strlen (topic) <= HW_TOPIC_MAX)
    return g_steal_pointer (&topic);
  hash = g_compute_checksum_for_string (G_CHECKSUM_SHA256, bus, -1);
  return g_strconcat ("stats.__", hash, NULL);
}

static void
publish (HwStats *self, const char *topic, const char *data)
{
  const HwPublication publication = {
    .topic = topic,
    .principal = self->bus->log->system,
    .data = data,
    .data_length = strlen (data),
    .is_retained = TRUE,
  };
  HwEvent *event = hw_event_new (&publication, HW_EVENT_CEILING, self->now, NULL);
  HwBatch *batch = hw_batch_new (1, NULL, NULL);

  g_assert (event != NULL);
  hw_batch_add (batch, event);
  hw_bus_publish (self->bus, batch, self->now);
}

static void
add_sums (const HwStats *self, GString *json, const Sums *sums)
{
  add_number (json, "events", per_second (self, sums->events));
  add_number (json, "bytes", per_second (self, sums->bytes));
  add_number (json, "subscribers", sums->subscribers);
  add_number (json, "behind", sums->behind);
  add_number (json, "lost", sums->lost);
}

gboolean
hw_stats_begin_round (HwStats *self, HwInstant now)
{
  if (now.monotonic_us - self->now.monotonic_us < ROUND_LEAST_US)
    return FALSE;
  self->elapsed_us = now.monotonic_us - self->now.monotonic_us;
  self->now = now;
  self->totals = (Sums){ 0 };
  self->stale_topics = self->topics;
  self->topics = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  return TRUE;
}

/* Returns: (transfer full) (nullable): HwGroupInfo; NULL while the leader has not told them. */
static GArray *
list_groups (const HwStats *self, HwBus *bus)
{
  const HwLog *log = bus->log;
  GArray *list;
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (bus, &n);

  if (hw_log_is_in_cluster (log) && log->cluster.leader != NULL &&
      (!hw_log_is_led_here (log) || hw_groups_is_paused (bus->groups)))
    return log->cluster.led_groups != NULL ? g_array_ref (log->cluster.led_groups) : NULL;
  list = g_array_new (FALSE, FALSE, sizeof (HwGroupInfo));
  for (guint i = 0; i < n; i++)
    g_array_append_vals (list, (HwGroupInfo[]){ hw_group_describe (groups[i], self->now) }, 1);
  return list;
}

/* The report has no names of groups, because not everybody who reads it may know them. */
static void
add_jobs (const HwStats *self, GString *json, HwBus *bus, const GArray *groups)
{
  gboolean is_queue = bus->log->options.when_full == HW_WHEN_FULL_REFUSE;
  guint64 first_id = hw_log_get_first_id (bus->log);
  guint64 n_workers = 0, n_paused = 0, n_without_worker = 0;
  HwGroupCounts counts = { 0 };

  if (groups->len == 0 && (!is_queue || first_id == 0))
    return;
  /* The events of a queue wait for its first worker, which creates the group. */
  if (groups->len == 0)
    {
      n_without_worker = counts.waiting = bus->log->last_id - first_id + 1;
      counts.oldest_waiting_ms =
        (guint64) MAX (0, self->now.real_us - hw_log_get_first_time (bus->log)) / 1000;
    }
  for (guint i = 0; i < groups->len; i++)
    {
      const HwGroupInfo *info = &g_array_index (groups, HwGroupInfo, i);

      hw_group_counts_add (&counts, info->counts);
      n_workers += info->n_workers;
      n_paused += info->options.is_paused ? 1 : 0;
      n_without_worker += g_str_equal (info->blocked, "no-worker") ? info->counts.waiting : 0;
    }
  g_string_append (json, "\"jobs\":{");
  add_number (json, "groups", groups->len);
  add_number (json, "waiting", counts.waiting);
  add_number (json, "inFlight", counts.in_flight);
  add_number (json, "retrying", counts.retrying);
  add_number (json, "done", counts.done);
  add_number (json, "failed", counts.failed);
  add_number (json, "lost", counts.lost);
  add_number (json, "oldestWaitingMs", counts.oldest_waiting_ms);
  add_number (json, "cancelled", counts.cancelled);
  add_number (json, "discarded", counts.discarded);
  add_number (json, "postponed", counts.postponed);
  add_boolean (json, "queue", is_queue);
  add_number (json, "workers", n_workers);
  add_number (json, "pausedGroups", n_paused);
  add_number (json, "withoutWorker", n_without_worker);
  close_with (json, "},");
}

void
hw_stats_report (HwStats *self, HwBus *bus, HwTally *tally, guint n_waiting, guint n_refused)
{
  g_autoptr (GString) json = g_string_new ("{");
  g_autofree char *topic = create_topic (bus->log->name);
  g_autoptr (GArray) groups = list_groups (self, bus);
  Sums sums = { tally->events, tally->bytes, bus->n_subscribers, 0, tally->departed_lost };

  add_text (json, "bus", bus->log->name);
  add_text (json, "storage", hw_storage_names[bus->log->options.storage]);
  add_number (json, "lastId", bus->log->last_id);
  add_number (json, "ringBytes", bus->log->ring.bytes);
  count_queued (tally, bus);
  add_publishers (self, json, tally);
  add_readers (self, json, bus, &sums);
  add_departed (json, tally);
  add_handlers (self, json, hw_dispatcher_get_handlers (self->dispatcher, bus), &sums);
  if (groups != NULL)
    add_jobs (self, json, bus, groups);
  if (n_waiting + n_refused > 0)
    add_number (json, "scheduled", n_waiting + n_refused);
  if (n_refused > 0)
    add_number (json, "scheduledRefused", n_refused);
  if (bus->log->store_state != HW_STORE_OK)
    add_text (json, "trouble", hw_store_state_names[bus->log->store_state]);
  else if (groups == NULL)
    add_text (json, "trouble", "jobs_unknown");
  add_sums (self, json, &sums);
  close_with (json, "}");
  publish (self, topic, json->str);

  tally->events = tally->bytes = 0;
  self->totals.events += sums.events;
  self->totals.bytes += sums.bytes;
  self->totals.subscribers += sums.subscribers;
  self->totals.behind += sums.behind;
  self->totals.lost += sums.lost;
  g_hash_table_remove (self->stale_topics, topic);
  g_hash_table_add (self->topics, g_steal_pointer (&topic));
}

void
hw_stats_note_backlog (HwStats *self, HwPrincipal *principal, guint n_calls)
{
  g_clear_pointer (&self->flooder, hw_principal_unref);
  self->flooder = principal != NULL ? hw_principal_ref (principal) : NULL;
  self->n_backlog = n_calls;
}

static void
add_backlog (HwStats *self, GString *json)
{
  g_string_append (json, "\"dbusBacklog\":");
  open_row (json, self->flooder, 0);
  add_number (json, "calls", self->n_backlog);
  close_with (json, "},");
  hw_stats_note_backlog (self, NULL, 0);
}

void
hw_stats_end_round (HwStats *self)
{
  g_autoptr (GString) json = g_string_new ("{");
  g_autoptr (GList) closed = g_hash_table_get_keys (self->stale_topics);
  guint64 memory_bytes = 0;

  for (GList *at = closed; at != NULL; at = at->next)
    publish (self, at->data, "null");
  g_clear_pointer (&self->stale_topics, g_hash_table_unref);
  add_number (json, "buses", g_hash_table_size (self->topics));
  if (self->handlers->len > 0)
    add_handlers (self, json, self->handlers, &self->totals);
  g_ptr_array_set_size (self->handlers, 0);
  add_sums (self, json, &self->totals);
  for (guint kind = 0; kind < HW_N_MEMORY_KINDS; kind++)
    memory_bytes +=
      (guint64) hw_metrics_get (self->dispatcher->metrics, HW_METRIC_MEMORY_BYTES + kind);
  add_number (json, "memoryBytes", memory_bytes);
  add_number (json, "memoryMaxBytes", self->dispatcher->limits->memory_max_bytes);
  if (self->n_backlog > 0)
    add_backlog (self, json);
  if (self->waiters->len + self->n_unlisted > 0)
    add_awaited (self, json);
  close_with (json, "}");
  publish (self, HW_STATS_TOTALS, json->str);
}

HwStats *
hw_stats_new (HwBus *bus, HwDispatcher *dispatcher, HwInstant now)
{
  HwStats *self = g_new0 (HwStats, 1);

  self->bus = bus;
  self->dispatcher = dispatcher;
  self->awaited = g_string_new (NULL);
  self->waiters = g_ptr_array_new ();
  self->handlers = g_ptr_array_new_with_free_func (g_object_unref);
  self->now = now;
  self->topics = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);
  return self;
}

void
hw_stats_free (HwStats *self)
{
  g_clear_pointer (&self->stale_topics, g_hash_table_unref);
  g_hash_table_unref (self->topics);
  g_string_free (self->awaited, TRUE);
  g_ptr_array_unref (self->waiters);
  g_ptr_array_unref (self->handlers);
  g_clear_pointer (&self->flooder, hw_principal_unref);
  g_free (self);
}
