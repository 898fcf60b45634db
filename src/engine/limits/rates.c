/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/rates.h"

#include "base/error.h"

#include <stdckdint.h>

/* The limiter judges a charge against every quota that it would touch, and only then makes it. So
 * "all or none" needs no undoing. Quotas that do not exist yet are judged as unused, and made with
 * the charge. */

/* Idle keys that a charge looks at, in return for those it makes (decision 44). */
#define RECLAIM_PER_CHARGE 2

/* Streams need not yield within these parts of their user's rates: each one, and all together. */
#define QUIET_STREAM_PART  32
#define QUIET_STREAMS_PART 4

#define NS_PER_US     G_GUINT64_CONSTANT (1000)
#define NS_PER_MS     G_GUINT64_CONSTANT (1000000)
#define NS_PER_SECOND G_GUINT64_CONSTANT (1000000000)

/* Both factors together are 1e9. A remainder below GCRA_RATE_MAX, times either factor, fits 64
 * bits. */
#define FIRST_FACTOR  G_GUINT64_CONSTANT (100000)
#define SECOND_FACTOR (NS_PER_SECOND / FIRST_FACTOR)

/* --- The generic cell rate algorithm --------------------------------------------------------- */

/* Nanoseconds to wait for an amount over the burst, which never passes. */
#define GCRA_NEVER G_MAXUINT64

/* Higher rates count as this one, as in the settings. */
#define GCRA_RATE_MAX (G_GUINT64_CONSTANT (1) << 40)

/**
 * Gcra:
 * @tat_ns: the theoretical arrival time, in nanoseconds of any clock that starts at 0
 * @rest: and a fraction of a nanosecond, @rest / @rate
 * @rate: of the last charge
 *
 * All that the algorithm remembers of one key (decision 44). All 0 at first, which says the same as
 * a time in the past.
 *
 * The time has no rounding, so a rate of 3 a second lets 3 pass at once. Only a change of the rate
 * rounds the time up to the next nanosecond.
 */
typedef struct
{
  guint64 tat_ns;
  guint64 rest;
  guint64 rate;
} Gcra;

/* @ns and @rest / rate nanoseconds; @rest is below the rate. */
typedef struct
{
  guint64 ns;
  guint64 rest;
} Span;

static guint64
add_saturated (guint64 a, guint64 b)
{
  guint64 sum;

  return ckd_add (&sum, a, b) ? G_MAXUINT64 : sum;
}

static Span
span_add (Span a, Span b, guint64 rate)
{
  guint64 rest = a.rest + b.rest;

  if (rest < rate)
    return (Span){ add_saturated (a.ns, b.ns), rest };
  return (Span){ add_saturated (add_saturated (a.ns, b.ns), 1), rest - rate };
}

/* The time that @amount takes at @rate: @amount x 1e9 / @rate, saturated. */
static Span
span_of (guint64 amount, guint64 rate)
{
  guint64 ns, first, second;

  if (!ckd_mul (&ns, amount, NS_PER_SECOND))
    return (Span){ ns / rate, ns % rate };

  /* Long division, in three steps, is as exact. */
  if (ckd_mul (&ns, amount / rate, NS_PER_SECOND))
    return (Span){ G_MAXUINT64, 0 };
  first = amount % rate * FIRST_FACTOR;
  second = first % rate * SECOND_FACTOR;
  return (Span){ add_saturated (ns, first / rate * SECOND_FACTOR + second / rate), second % rate };
}

/* A fraction that belongs to another rate is rounded up. */
static Span
get_tat (const Gcra *self, guint64 rate)
{
  if (self->rate == rate || self->rest == 0)
    return (Span){ self->tat_ns, self->rest };
  return (Span){ add_saturated (self->tat_ns, 1), 0 };
}

/* TRUE if there is nothing to remember any more. */
static gboolean
gcra_is_idle (const Gcra *self, guint64 now_ns)
{
  return self->tat_ns < now_ns || (self->tat_ns == now_ns && self->rest == 0);
}

/* Returns 0 if @amount may pass at @now_ns, else nanoseconds until it may, rounded up, if nothing
 * else comes in between; GCRA_NEVER if @amount is over @burst. An amount of 0 may always.
 *
 * @rate: of @amount a second, from 1; over GCRA_RATE_MAX it counts as that. @burst: may come at
 * once, in units of @amount. */
static guint64
gcra_wait_ns (const Gcra *self, guint64 now_ns, guint64 amount, guint64 rate, guint64 burst)
{
  Span needed, allowed;

  g_return_val_if_fail (rate > 0, GCRA_NEVER);

  if (amount > burst)
    return GCRA_NEVER;
  /* Most publishers stay below their rate, so their quota is idle and needs no division. */
  if (amount == 0 || gcra_is_idle (self, now_ns))
    return 0;
  allowed = burst == rate ? (Span){ NS_PER_SECOND, 0 } : span_of (burst, MIN (rate, GCRA_RATE_MAX));
  rate = MIN (rate, GCRA_RATE_MAX);

  needed = get_tat (self, rate);
  needed = needed.ns >= now_ns ? (Span){ needed.ns - now_ns, needed.rest } : (Span){ 0, 0 };
  needed = span_add (needed, span_of (amount, rate), rate);
  if (needed.ns < allowed.ns || (needed.ns == allowed.ns && needed.rest <= allowed.rest))
    return 0;
  /* GCRA_NEVER is kept for amounts over the burst. */
  return MIN (needed.ns - allowed.ns + (needed.rest > allowed.rest ? 1 : 0), GCRA_NEVER - 1);
}

/* Remembers @amount; to be called when gcra_wait_ns() has said 0. */
static void
gcra_charge (Gcra *self, guint64 now_ns, guint64 amount, guint64 rate)
{
  Span tat;

  g_return_if_fail (rate > 0);

  if (amount == 0)
    return;
  rate = MIN (rate, GCRA_RATE_MAX);
  tat = get_tat (self, rate);
  if (tat.ns < now_ns)
    tat = (Span){ now_ns, 0 };
  tat = span_add (tat, span_of (amount, rate), rate);
  *self = (Gcra){ tat.ns, tat.rest, rate };
}

/* --- Quotas ---------------------------------------------------------------------------------- */

/* All that one key has charged. */
typedef struct
{
  Gcra bytes;
  Gcra events;
  guint64 streams_ns; /* of a user: the theoretical arrival time of its quiet streams */
} Quota;

/**
 * QuotaTable:
 *
 * The quotas of many keys. A key is two pointers that are only compared. An idle quota says the
 * same as none, so the table forgets idle keys without loss. The key charged longest ago goes first
 * (decision 44). When the table is full, new keys share one quota, and nobody else suffers.
 */
typedef struct
{
  guint max_keys;
  GHashTable *index;  /* Key (scope and who) → the same Key (owned) */
  GQueue keys;        /* Key (borrowed), the one charged last in front */
  GHashTable *scopes; /* scope → Scope (owned) */
  Quota common;       /* of the keys that find the table full */
} QuotaTable;

/* A scope lists its keys, and goes with the last one. */
typedef struct
{
  gconstpointer scope;
  GQueue keys; /* Key (borrowed) */
} Scope;

typedef struct
{
  Quota quota; /* first: a quota leads back to its key */
  gconstpointer scope;
  gconstpointer who;
  HwPrincipal *principal; /* owned, nullable */
  GList link;             /* in `keys` */
  Scope *siblings;        /* borrowed: has this key */
  GList sibling_link;     /* in the keys of `siblings` */
} Key;

static guint
key_hash (gconstpointer data)
{
  const Key *key = data;
  guint64 mixed = (guint64) (guintptr) key->scope * G_GUINT64_CONSTANT (0x9e3779b97f4a7c15) ^
                  (guint64) (guintptr) key->who * G_GUINT64_CONSTANT (0xc2b2ae3d27d4eb4f);

  return (guint) (mixed >> 32) ^ (guint) mixed;
}

static gboolean
key_equal (gconstpointer a, gconstpointer b)
{
  const Key *left = a;
  const Key *right = b;

  return left->scope == right->scope && left->who == right->who;
}

static void
key_free (gpointer data)
{
  Key *key = data;

  g_clear_pointer (&key->principal, hw_principal_unref);
  g_free (key);
}

/* @max_keys: from 1 */
static QuotaTable *
quota_table_new (guint max_keys)
{
  QuotaTable *self = g_new0 (QuotaTable, 1);

  g_assert (max_keys > 0);
  self->max_keys = max_keys;
  self->index = g_hash_table_new_full (key_hash, key_equal, NULL, key_free);
  g_queue_init (&self->keys);
  self->scopes = g_hash_table_new_full (NULL, NULL, NULL, g_free);
  return self;
}

static void
quota_table_free (QuotaTable *self)
{
  g_hash_table_unref (self->index);
  g_hash_table_unref (self->scopes);
  g_free (self);
}

/* Returns: (transfer none) (nullable): until the table changes. */
static Quota *
quota_table_lookup (QuotaTable *self, gconstpointer scope, gconstpointer who)
{
  const Key wanted = { .scope = scope, .who = who };

  return g_hash_table_lookup (self->index, &wanted);
}

static void
join_scope (QuotaTable *self, Key *key)
{
  Scope *siblings = g_hash_table_lookup (self->scopes, key->scope);

  if (siblings == NULL)
    {
      siblings = g_new0 (Scope, 1);
      siblings->scope = key->scope;
      g_queue_init (&siblings->keys);
      g_hash_table_insert (self->scopes, (gpointer) key->scope, siblings);
    }
  key->siblings = siblings;
  key->sibling_link.data = key;
  g_queue_push_tail_link (&siblings->keys, &key->sibling_link);
}

/* Precondition: @scope and @who have no quota yet. @principal: (nullable): lives as long as the
 * key, so that no other principal gets its address. Returns: (transfer none): maybe the common
 * quota. */
static Quota *
quota_table_add (QuotaTable *self, gconstpointer scope, gconstpointer who, HwPrincipal *principal)
{
  Key *key;

  if (self->keys.length >= self->max_keys)
    return &self->common;
  key = g_new0 (Key, 1);
  key->scope = scope;
  key->who = who;
  key->principal = principal != NULL ? hw_principal_ref (principal) : NULL;
  key->link.data = key;
  g_queue_push_head_link (&self->keys, &key->link);
  g_hash_table_add (self->index, key);
  join_scope (self, key);
  return &key->quota;
}

/* Makes the key of @quota the one charged last. */
static void
quota_table_touch (QuotaTable *self, Quota *quota)
{
  Key *key = (Key *) quota;

  if (quota == &self->common || self->keys.head == &key->link)
    return;
  g_queue_unlink (&self->keys, &key->link);
  g_queue_push_head_link (&self->keys, &key->link);
}

static void
remove_key (QuotaTable *self, Key *key)
{
  Scope *siblings = key->siblings;

  g_queue_unlink (&siblings->keys, &key->sibling_link);
  if (g_queue_is_empty (&siblings->keys))
    g_hash_table_remove (self->scopes, siblings->scope);
  g_queue_unlink (&self->keys, &key->link);
  g_hash_table_remove (self->index, key);
}

/* Takes out the idle ones among the @n keys charged longest ago. @spares_newest: keeps the key
 * charged last, which a lone publisher would lose and get back with each event. */
static void
quota_table_reclaim (QuotaTable *self, guint n, guint64 now_ns, gboolean spares_newest)
{
  const GList *first = spares_newest ? self->keys.head : NULL;
  GList *at = self->keys.tail;

  for (; n > 0 && at != first; n--)
    {
      Key *key = at->data;

      at = at->prev;
      if (gcra_is_idle (&key->quota.bytes, now_ns) && gcra_is_idle (&key->quota.events, now_ns))
        remove_key (self, key);
    }
}

/* Takes out all keys of @scope. */
static void
quota_table_forget (QuotaTable *self, gconstpointer scope)
{
  Scope *siblings = g_hash_table_lookup (self->scopes, scope);
  guint n = siblings != NULL ? siblings->keys.length : 0;

  /* remove_key() frees the scope with its last key. */
  for (; n > 0; n--)
    remove_key (self, g_queue_peek_head (&siblings->keys));
}

/* --- The limiter ----------------------------------------------------------------------------- */

struct _HwRateLimiter
{
  QuotaTable *principals; /* owned: by bus and principal */
  QuotaTable *uids;       /* owned: by uid */
  guint64 now_ns;         /* the latest time it was told */

  /* Scratch, which each call clears. */
  HwCharge only;      /* of a batch with one principal */
  GArray *charges;    /* HwCharge, one for each principal of a batch */
  GHashTable *places; /* HwPrincipal (borrowed) → index in `charges` + 1 */
  GPtrArray *quotas;  /* Quota (borrowed), NULL: to be made; parallel to the charges */
};

/* The rates of one level, 0: no limit. */
typedef struct
{
  guint64 bytes_rate;
  guint64 events_rate;
  const char *bytes_setting;
  const char *events_setting;
} Level;

/* A charge that is being judged. */
typedef struct
{
  Level principal_level;
  Level uid_level;
  gconstpointer bus;
  guint32 uid;
  HwCharges charges;
  guint64 bytes; /* of all charges */
  guint64 events;
  Quota *uid_quota; /* borrowed, nullable: to be made, or not limited */
} Request;

/* The quota that a charge would have to wait for longest. */
typedef struct
{
  guint64 wait_ns; /* 0: nothing does */
  guint64 amount;
  guint64 rate;
  const char *unit;
  const char *setting;
  HwPrincipal *principal; /* NULL: the uid */
} Obstacle;

HwRateLimiter *
hw_rate_limiter_new (void)
{
  HwRateLimiter *self = g_new0 (HwRateLimiter, 1);

  self->principals = quota_table_new (HW_RATE_KEYS_MAX);
  self->uids = quota_table_new (HW_RATE_KEYS_MAX);
  self->charges = g_array_new (FALSE, FALSE, sizeof (HwCharge));
  self->places = g_hash_table_new (NULL, NULL);
  self->quotas = g_ptr_array_new ();
  return self;
}

void
hw_rate_limiter_free (HwRateLimiter *self)
{
  quota_table_free (self->principals);
  quota_table_free (self->uids);
  g_array_unref (self->charges);
  g_hash_table_unref (self->places);
  g_ptr_array_unref (self->quotas);
  g_free (self);
}

/* The limiter's time never goes backwards, and never over what 64 bits hold. */
static void
advance (HwRateLimiter *self, HwInstant now)
{
  gint64 us = CLAMP (now.monotonic_us, 0, G_MAXINT64 / (gint64) NS_PER_US);

  self->now_ns = MAX (self->now_ns, (guint64) us * NS_PER_US);
}

static gboolean
level_is_limited (const Level *level)
{
  return level->bytes_rate > 0 || level->events_rate > 0;
}

static void
request_init (
  Request *request, const HwLimits *limits, gconstpointer bus, guint32 uid, HwCharges charges)
{
  *request = (Request){
    .principal_level = { limits->principal_bytes_per_second, limits->principal_events_per_second,
                         "principal-bytes-per-second", "principal-events-per-second" },
    .uid_level = { limits->uid_bytes_per_second, limits->uid_events_per_second,
                   "uid-bytes-per-second", "uid-events-per-second" },
    .bus = bus,
    .uid = uid,
    .charges = charges,
  };
  for (guint i = 0; i < charges.n; i++)
    {
      request->bytes += charges.items[i].bytes;
      request->events += charges.items[i].events;
    }
}

/* --- Judging -------------------------------------------------------------------------------- */

static void
keep_worst (Obstacle *worst,
            guint64 wait_ns,
            guint64 amount,
            guint64 rate,
            const char *unit,
            const char *setting,
            HwPrincipal *principal)
{
  if (wait_ns > worst->wait_ns)
    *worst = (Obstacle){ wait_ns, amount, rate, unit, setting, principal };
}

/* @quota: (nullable): nothing charged yet. */
static void
judge (const Level *level,
       const Quota *quota,
       guint64 now_ns,
       guint64 bytes,
       guint64 events,
       HwPrincipal *principal,
       Obstacle *worst)
{
  static const Quota unused;

  if (quota == NULL)
    quota = &unused;
  if (level->bytes_rate > 0)
    keep_worst (worst,
                gcra_wait_ns (&quota->bytes, now_ns, bytes, level->bytes_rate, level->bytes_rate),
                bytes, level->bytes_rate, "bytes", level->bytes_setting, principal);
  if (level->events_rate > 0)
    keep_worst (worst,
                gcra_wait_ns (&quota->events, now_ns, events, level->events_rate,
                              level->events_rate),
                events, level->events_rate, "events", level->events_setting, principal);
}

static void
judge_principals (HwRateLimiter *self, const Request *request, Obstacle *worst)
{
  const Level *level = &request->principal_level;
  guint room = self->principals->max_keys - self->principals->keys.length;
  HwCharge common = { 0 };
  guint64 common_events = 0;

  g_ptr_array_set_size (self->quotas, (int) request->charges.n);
  for (guint i = 0; i < request->charges.n; i++)
    {
      const HwCharge *charge = &request->charges.items[i];
      Quota *quota = quota_table_lookup (self->principals, request->bus, charge->principal);

      g_ptr_array_index (self->quotas, i) = quota;
      judge (level, quota, self->now_ns, charge->bytes, charge->events, charge->principal, worst);
      if (quota != NULL)
        continue;
      if (room > 0)
        {
          room--;
          continue;
        }
      common.principal = charge->principal;
      common.bytes += charge->bytes;
      common_events += charge->events;
    }
  /* Newcomers of one batch share the common quota. Their sum counts as one second of the rate at
   * most, so the batch may have to wait but can always pass. */
  if (common.principal != NULL)
    judge (level, &self->principals->common, self->now_ns,
           level->bytes_rate > 0 ? MIN (common.bytes, level->bytes_rate) : 0,
           level->events_rate > 0 ? MIN (common_events, level->events_rate) : 0, common.principal,
           worst);
}

static Obstacle
judge_request (HwRateLimiter *self, Request *request)
{
  Obstacle worst = { 0 };

  if (level_is_limited (&request->principal_level))
    judge_principals (self, request, &worst);
  if (level_is_limited (&request->uid_level))
    {
      request->uid_quota = quota_table_lookup (self->uids, NULL, GUINT_TO_POINTER (request->uid));
      if (request->uid_quota == NULL && self->uids->keys.length >= self->uids->max_keys)
        request->uid_quota = &self->uids->common;
      judge (&request->uid_level, request->uid_quota, self->now_ns, request->bytes, request->events,
             NULL, &worst);
    }
  return worst;
}

/* --- Charging ------------------------------------------------------------------------------- */

static void
charge_quota (QuotaTable *table,
              Quota *quota,
              const Level *level,
              guint64 now_ns,
              guint64 bytes,
              guint64 events)
{
  if (level->bytes_rate > 0)
    gcra_charge (&quota->bytes, now_ns, bytes, level->bytes_rate);
  if (level->events_rate > 0)
    gcra_charge (&quota->events, now_ns, events, level->events_rate);
  quota_table_touch (table, quota);
}

static void
charge_principals (HwRateLimiter *self, const Request *request)
{
  for (guint i = 0; i < request->charges.n; i++)
    {
      const HwCharge *charge = &request->charges.items[i];
      Quota *quota = g_ptr_array_index (self->quotas, i);

      if (quota == NULL)
        quota =
          quota_table_add (self->principals, request->bus, charge->principal, charge->principal);
      charge_quota (self->principals, quota, &request->principal_level, self->now_ns, charge->bytes,
                    charge->events);
    }
}

static void
charge_uid (HwRateLimiter *self, const Request *request)
{
  Quota *quota = request->uid_quota;

  if (quota == NULL)
    quota = quota_table_add (self->uids, NULL, GUINT_TO_POINTER (request->uid), NULL);
  charge_quota (self->uids, quota, &request->uid_level, self->now_ns, request->bytes,
                request->events);
}

static char *
describe_who (const Request *request, const Obstacle *obstacle)
{
  if (obstacle->principal == NULL && request->uid == G_MAXUINT32)
    return g_strdup ("all anonymous TCP clients together may publish");
  if (obstacle->principal == NULL)
    return g_strdup_printf ("user %u may publish", request->uid);
  if (obstacle->principal->class == HW_PRINCIPAL_SYSTEM)
    return g_strdup ("the system principal may publish on this bus");
  return g_strdup_printf ("principal \"%s\" may publish on this bus", obstacle->principal->name);
}

static void
set_refusal (const Request *request, const Obstacle *obstacle, GError **error)
{
  guint64 retry_ms = obstacle->wait_ns / NS_PER_MS + (obstacle->wait_ns % NS_PER_MS != 0 ? 1 : 0);
  gint64 limit = (gint64) MIN (obstacle->rate, (guint64) G_MAXINT64);
  g_autofree char *who = NULL;

  if (error == NULL)
    return;
  who = describe_who (request, obstacle);
  if (obstacle->wait_ns == GCRA_NEVER)
    {
      hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, limit,
                               "%s %" G_GUINT64_FORMAT " %s per second (%s), so %" G_GUINT64_FORMAT
                               " in one call can never be accepted",
                               who, obstacle->rate, obstacle->unit, obstacle->setting,
                               obstacle->amount);
      return;
    }
  hw_set_error_with_limit (error, HW_ERROR_RATE_LIMITED, limit,
                           "%s %" G_GUINT64_FORMAT " %s per second (%s), and %" G_GUINT64_FORMAT
                           " more would exceed that, retry-after-ms=%" G_GUINT64_FORMAT,
                           who, obstacle->rate, obstacle->unit, obstacle->setting, obstacle->amount,
                           retry_ms);
  hw_error_get_details (*error)->retry_after_ms = (gint64) retry_ms;
}

gboolean
hw_rate_limiter_charge (HwRateLimiter *self,
                        const HwLimits *limits,
                        gconstpointer bus,
                        guint32 uid,
                        HwCharges charges,
                        HwInstant now,
                        GError **error)
{
  Obstacle obstacle;
  Request request;

  request_init (&request, limits, bus, uid, charges);
  advance (self, now);
  quota_table_reclaim (self->principals, RECLAIM_PER_CHARGE, self->now_ns, TRUE);
  quota_table_reclaim (self->uids, RECLAIM_PER_CHARGE, self->now_ns, TRUE);
  obstacle = judge_request (self, &request);
  if (obstacle.wait_ns > 0)
    {
      set_refusal (&request, &obstacle, error);
      return FALSE;
    }
  if (level_is_limited (&request.principal_level))
    charge_principals (self, &request);
  if (level_is_limited (&request.uid_level))
    charge_uid (self, &request);
  return TRUE;
}

gint64
hw_rate_limiter_wait_us (HwRateLimiter *self,
                         const HwLimits *limits,
                         gconstpointer bus,
                         guint32 uid,
                         HwCharges charges,
                         HwInstant now)
{
  Obstacle obstacle;
  Request request;

  request_init (&request, limits, bus, uid, charges);
  advance (self, now);
  obstacle = judge_request (self, &request);
  if (obstacle.wait_ns == GCRA_NEVER)
    return HW_RATE_NEVER;
  return (gint64) (obstacle.wait_ns / NS_PER_US) + (obstacle.wait_ns % NS_PER_US != 0 ? 1 : 0);
}

static guint64
wait_for_half_ns (const Gcra *gcra, guint64 now_ns, guint64 amount, guint64 rate)
{
  return rate > 1 ? gcra_wait_ns (gcra, now_ns, MIN (amount, rate / 2), rate, rate / 2) : 0;
}

/* Returns: how long @amount takes at one @part of @rate, but at most a second. */
static guint64
get_duration_ns (guint64 amount, guint64 rate, guint part)
{
  return rate > 0 ? span_of (MIN (amount * part, rate), MIN (rate, GCRA_RATE_MAX)).ns : 0;
}

/* Returns: @tat_ns after @batch, for a quota of one @part of the rates of a user. */
static guint64
add_batch (
  HwRateLimiter *self, const HwLimits *limits, guint64 tat_ns, const HwBatch *batch, guint part)
{
  return MAX (tat_ns, self->now_ns) +
         MAX (get_duration_ns (batch->cost, limits->uid_bytes_per_second, part),
              get_duration_ns (batch->events->len, limits->uid_events_per_second, part));
}

gint64
hw_rate_limiter_yield_us (HwRateLimiter *self,
                          const HwLimits *limits,
                          guint32 uid,
                          const HwBatch *batch,
                          guint64 *stream_ns,
                          HwInstant now)
{
  Quota *quota = quota_table_lookup (self->uids, NULL, GUINT_TO_POINTER (uid));
  guint64 own_ns, all_ns, bytes_ns, events_ns;

  if (quota == NULL)
    return 0;
  advance (self, now);
  own_ns = add_batch (self, limits, *stream_ns, batch, QUIET_STREAM_PART);
  all_ns = add_batch (self, limits, quota->streams_ns, batch, QUIET_STREAMS_PART);
  if (MAX (own_ns, all_ns) <= self->now_ns + NS_PER_SECOND)
    {
      *stream_ns = own_ns;
      quota->streams_ns = all_ns;
      return 0;
    }
  bytes_ns =
    wait_for_half_ns (&quota->bytes, self->now_ns, batch->cost, limits->uid_bytes_per_second);
  events_ns = wait_for_half_ns (&quota->events, self->now_ns, batch->events->len,
                                limits->uid_events_per_second);
  return (gint64) ((MAX (bytes_ns, events_ns) + NS_PER_US - 1) / NS_PER_US);
}

/* --- Batches -------------------------------------------------------------------------------- */

static HwCharge *
get_charge (HwRateLimiter *self, HwPrincipal *principal)
{
  const HwCharge charge = { .principal = principal };
  guint place;

  place = GPOINTER_TO_UINT (g_hash_table_lookup (self->places, principal));
  if (place == 0)
    {
      g_array_append_val (self->charges, charge);
      place = self->charges->len;
      g_hash_table_insert (self->places, principal, GUINT_TO_POINTER (place));
    }
  return &g_array_index (self->charges, HwCharge, place - 1);
}

static gboolean
has_one_principal (const HwBatch *batch)
{
  for (guint i = 1; i < batch->events->len; i++)
    if (((HwEvent *) g_ptr_array_index (batch->events, i))->principal !=
        hw_batch_get_principal (batch))
      return FALSE;
  return batch->events->len > 0;
}

HwCharges
hw_rate_limiter_collect (HwRateLimiter *self, const HwBatch *batch)
{
  /* Nearly all batches have one principal, and need no table. */
  if (has_one_principal (batch))
    {
      self->only = (HwCharge){ .principal = hw_batch_get_principal (batch),
                               .bytes = batch->cost,
                               .events = batch->events->len };
      return (HwCharges){ &self->only, 1 };
    }
  g_array_set_size (self->charges, 0);
  g_hash_table_remove_all (self->places);
  for (guint i = 0; i < batch->events->len; i++)
    {
      const HwEvent *event = g_ptr_array_index (batch->events, i);
      HwCharge *charge = get_charge (self, event->principal);

      charge->bytes += hw_event_get_cost (event);
      charge->events++;
    }
  return (HwCharges){ (const HwCharge *) (gpointer) self->charges->data, self->charges->len };
}

/* --- Idle keys ------------------------------------------------------------------------------ */

void
hw_rate_limiter_reclaim (HwRateLimiter *self, guint n, HwInstant now)
{
  advance (self, now);
  quota_table_reclaim (self->principals, n, self->now_ns, FALSE);
  quota_table_reclaim (self->uids, n, self->now_ns, FALSE);
}

void
hw_rate_limiter_forget_bus (HwRateLimiter *self, gconstpointer bus)
{
  quota_table_forget (self->principals, bus);
}

guint
hw_rate_limiter_size (const HwRateLimiter *self)
{
  return self->principals->keys.length;
}

guint
hw_rate_limiter_n_uids (const HwRateLimiter *self)
{
  return self->uids->keys.length;
}
