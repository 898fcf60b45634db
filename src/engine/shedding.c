/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/shedding.h"

#define LARGE_BYTES ((guint64) 4 * 1024 * 1024)
#define TINY_BYTES  ((guint64) 16 * 1024)

/* Small steps shorten equal rings evenly. Events of the same age are neighbours in memory, so their
 * holes then join to whole pages. */
#define STEP_PART 64

#define SLACK_PART 64

/* This is added to the age key of a ring that is in use, so that it sorts after all unused
 * rings. */
#define IN_USE_KEY (G_MAXINT64 / 2)

/* The rings of one account; there is at least one. */
typedef struct
{
  HwTimers by_size;   /* the key is the negative size */
  HwTimers by_age[2]; /* indexed by the result of is_tiny() */
  guint64 bytes;
  guint64 tiny_bytes;
  guint64 tiny_max; /* see update_tiny_max() */
} Account;

static void
account_free (gpointer data)
{
  Account *self = data;

  g_ptr_array_unref (self->by_size.heap);
  for (guint i = 0; i < G_N_ELEMENTS (self->by_age); i++)
    g_clear_pointer (&self->by_age[i].heap, g_ptr_array_unref);
  g_free (self);
}

void
hw_shedding_init (HwShedding *self, guint64 (*measure) (const HwBus *bus))
{
  *self = (HwShedding){ g_hash_table_new_full (NULL, NULL, NULL, account_free), measure };
}

void
hw_shedding_clear (HwShedding *self)
{
  g_clear_pointer (&self->accounts, g_hash_table_unref);
}

void
hw_shedding_set_limit (HwShedding *self, guint64 max_bytes, guint n_buses)
{
  self->small_bytes = max_bytes / 4 / MAX (n_buses, 1);
  self->large_bytes = MAX (MIN (LARGE_BYTES, max_bytes / 4), self->small_bytes);
}

/* --- Places ---------------------------------------------------------------------------------- */

static Account *
find_account (const HwShedding *self, guint32 account)
{
  return g_hash_table_lookup (self->accounts, GUINT_TO_POINTER (account));
}

static gboolean
is_tiny (const Account *account, const HwRingPlace *ring)
{
  return ring->bytes <= account->tiny_max;
}

/* Whether emptying @ring could cost jobs, or the events that its subscribers are just reading. */
static gboolean
is_busy (const HwRingPlace *ring)
{
  guint n_groups;

  hw_bus_get_groups (ring->bus, &n_groups);
  return n_groups > 0 || (ring->is_running && ring->bus->n_subscribers > 0);
}

void
hw_shedding_remove (HwShedding *self, HwRingPlace *ring)
{
  Account *account;

  if (ring->bytes == 0)
    return;
  account = find_account (self, ring->account);
  hw_timers_unset (&account->by_size, &ring->by_size);
  hw_timers_unset (&account->by_age[is_tiny (account, ring)], &ring->by_age);
  account->tiny_bytes -= is_tiny (account, ring) ? ring->bytes : 0;
  account->bytes -= ring->bytes;
  self->bytes -= ring->bytes;
  ring->bytes = 0;
  if (account->bytes == 0)
    g_hash_table_remove (self->accounts, GUINT_TO_POINTER (ring->account));
}

void
hw_shedding_put (HwShedding *self, HwRingPlace *ring, gint64 now_us)
{
  const HwBus *bus = ring->bus;
  gboolean is_in_use = !bus->is_resting && now_us - bus->last_used_us < HW_RECENT_US;
  Account *account;

  hw_shedding_remove (self, ring);
  if (bus->log->ring.length == 0 && bus->log->jobs.held_bytes == 0 &&
      hw_reserve_next (bus->log->reserve, 0) == NULL)
    return;
  ring->bytes = self->measure (bus);
  ring->account = bus->log->usage.creator;
  ring->is_running = is_in_use && now_us - bus->last_event_us < HW_RECENT_US;
  ring->by_size.owner = ring->by_age.owner = ring;
  account = find_account (self, ring->account);
  if (account == NULL)
    {
      account = g_new0 (Account, 1);
      g_hash_table_insert (self->accounts, GUINT_TO_POINTER (ring->account), account);
    }
  account->tiny_bytes += is_tiny (account, ring) ? ring->bytes : 0;
  account->bytes += ring->bytes;
  self->bytes += ring->bytes;
  hw_timers_set (&account->by_size, &ring->by_size, -(gint64) ring->bytes);
  if (!is_busy (ring))
    hw_timers_set (&account->by_age[is_tiny (account, ring)], &ring->by_age,
                   is_in_use ? IN_USE_KEY + bus->last_event_us : bus->last_used_us);
}

/* --- Accounts -------------------------------------------------------------------------------- */

/* Returns: (nullable). */
static HwRingPlace *
peek (const HwTimers *heap)
{
  const HwTimer *first = hw_timers_peek (heap);

  return first != NULL ? first->owner : NULL;
}

/* An account whose rings are all small has the weight 0, and so gives up nothing. All small rings
 * together take at most a quarter of the limit. */
static guint64
weigh (const HwShedding *self, const Account *account)
{
  guint64 largest = peek (&account->by_size)->bytes;
  guint64 allowance = account->by_size.heap->len * self->small_bytes;

  return MAX (account->bytes - MIN (account->bytes, allowance),
              largest - MIN (largest, self->small_bytes));
}

guint64
hw_shedding_weigh (const HwShedding *self, guint32 account)
{
  const Account *found = find_account (self, account);

  return found != NULL ? weigh (self, found) : 0;
}

HwLedger *
hw_shedding_weigh_all (const HwShedding *self)
{
  HwLedger *weights = hw_ledger_new ();
  GHashTableIter iter;
  gpointer key, account;

  g_hash_table_iter_init (&iter, self->accounts);
  while (g_hash_table_iter_next (&iter, &key, &account))
    hw_ledger_add (weights, GPOINTER_TO_UINT (key), (gssize) weigh (self, account));
  return weights;
}

guint64
hw_shedding_find_heaviest (const HwShedding *self, guint32 *account)
{
  GHashTableIter iter;
  gpointer key, each;
  guint64 most = 0;

  g_hash_table_iter_init (&iter, self->accounts);
  while (g_hash_table_iter_next (&iter, &key, &each))
    if (weigh (self, each) > most)
      {
        most = weigh (self, each);
        *account = GPOINTER_TO_UINT (key);
      }
  return most;
}

/* --- Taking ---------------------------------------------------------------------------------- */

/* A ring is tiny if it has at most `small_bytes`, or TINY_BYTES if that is more. `small_bytes`
 * changes with the number of buses, so the threshold has some slack, which avoids sorting all rings
 * again for each new bus. */
static void
update_tiny_max (const HwShedding *self, Account *account)
{
  guint64 wanted = MAX (self->small_bytes, TINY_BYTES);
  guint64 slack = wanted > TINY_BYTES ? wanted / SLACK_PART : 0;
  guint64 former = account->tiny_max;

  if (former >= wanted && former <= wanted + 2 * slack)
    return;
  account->tiny_max = wanted + slack;
  account->tiny_bytes = 0;
  for (guint i = 0; i < account->by_size.heap->len; i++)
    {
      HwRingPlace *ring = ((HwTimer *) g_ptr_array_index (account->by_size.heap, i))->owner;
      gboolean was_tiny = ring->bytes <= former;
      gint64 age = ring->by_age.at_us;

      account->tiny_bytes += is_tiny (account, ring) ? ring->bytes : 0;
      if (was_tiny == is_tiny (account, ring) || !hw_timer_is_set (&ring->by_age))
        continue;
      hw_timers_unset (&account->by_age[was_tiny], &ring->by_age);
      hw_timers_set (&account->by_age[!was_tiny], &ring->by_age, age);
    }
}

/* Returns: (nullable): the ring to empty next. Tiny rings are normally spared. Once they make up
 * more than a quarter of the account's bytes, they are chosen by age like the others, because they
 * could otherwise pile up until no other ring had room. */
static HwRingPlace *
find_oldest (const Account *account)
{
  HwRingPlace *usual = peek (&account->by_age[FALSE]);
  HwRingPlace *tiny = peek (&account->by_age[TRUE]);

  if (tiny == NULL || account->tiny_bytes <= account->bytes / 4)
    return usual;
  return usual != NULL && usual->by_age.at_us <= tiny->by_age.at_us ? usual : tiny;
}

/* Returns: the ring to take from. @wanted: (out): the bytes to take from it. */
static HwRingPlace *
choose (const HwShedding *self, const Account *account, guint64 excess, guint64 *wanted)
{
  HwRingPlace *largest = peek (&account->by_size);
  HwRingPlace *oldest = find_oldest (account);
  guint64 step = MIN (excess, MAX (largest->bytes, excess) / STEP_PART + 1);

  if (largest->bytes > self->large_bytes)
    {
      *wanted = MIN (step, largest->bytes - self->large_bytes);
      return largest;
    }
  if (oldest == NULL || (oldest->is_running && is_busy (largest)))
    {
      *wanted = MIN (step, largest->bytes - self->small_bytes);
      return largest;
    }
  /* An idle ring is emptied completely, because the end of a finished conversation is of no use
   * without its beginning. A ring that still gets events keeps its newest ones, unless that
   * remainder would be almost tiny, and would then outlast complete rings. */
  *wanted = oldest->is_running && oldest->bytes > excess + account->tiny_max + TINY_BYTES
              ? excess
              : oldest->bytes;
  return oldest;
}

HwRingPlace *
hw_shedding_take (HwShedding *self, guint32 account, guint64 excess, gint64 now_us, guint64 *freed)
{
  guint64 wanted;
  Account *payer = find_account (self, account);
  HwRingPlace *ring;
  const HwLog *log;
  gboolean had_ring;

  update_tiny_max (self, payer);
  ring = choose (self, payer, excess, &wanted);
  log = ring->bus->log;
  had_ring = log->ring.length > 0;
  *freed = 0;
  while (*freed < wanted && hw_bus_shed (ring->bus))
    {
      *freed = ring->bytes - MIN (ring->bytes, self->measure (ring->bus));
      /* Stop once the ring is empty. The bus is then ranked again by the size of its reserve alone,
       * so that the reserve does not pay for a flood. */
      if (had_ring && *freed > 0 && log->ring.length == 0 && log->reserve != NULL)
        break;
    }
  if (*freed > 0)
    hw_shedding_put (self, ring, now_us);
  else
    hw_shedding_remove (self, ring);
  return ring;
}
