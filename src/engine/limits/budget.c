/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/budget.h"

/* An account is small if it has at most 1/SMALL_DIVISOR of a limit. Its additions above
 * HW_PRIORITY_NORMAL are accepted even if other accounts have filled the budget, so that its jobs
 * go on. */
#define SMALL_DIVISOR 256

#define WHAT "bytes of retained values, snapshots, scheduled events, keys and jobs"

HwBudget *
hw_budget_new (const HwLimits *limits)
{
  HwBudget *self = g_rc_box_new (HwBudget);

  *self = (HwBudget){
    .limits = limits,
    .memory = hw_ledger_new (),
    .overdraft = hw_ledger_new (),
    .evictable = { hw_ledger_new (), hw_ledger_new () },
    .loaded = { hw_ledger_new (), hw_ledger_new () },
    .memory_left = G_MAXINT64,
    .history = hw_ledger_new (),
    .debtor = HW_UID_NOBODY,
    .keys = hw_ledger_new (),
  };
  return self;
}

static void
budget_clear (gpointer data)
{
  HwBudget *self = data;

  hw_ledger_unref (self->memory);
  hw_ledger_unref (self->overdraft);
  hw_ledger_unref (self->evictable.memory);
  hw_ledger_unref (self->evictable.overdraft);
  hw_ledger_unref (self->loaded.memory);
  hw_ledger_unref (self->loaded.overdraft);
  hw_ledger_unref (self->history);
  hw_ledger_unref (self->keys);
  g_clear_pointer (&self->oldest_keys, g_tree_unref);
  for (guint i = 0; i < HW_N_RESOURCES; i++)
    hw_holdings_clear (&self->buses[i]);
}

void
hw_budget_unref (HwBudget *self)
{
  g_rc_box_release_full (self, budget_clear);
}

gboolean
hw_budget_blame (const HwBudget *self, HwResource resource, GError **error)
{
  return hw_holdings_blame (&self->buses[resource], HW_CULPRIT_BUS, NULL, " bytes", error);
}

/* --- Charging -------------------------------------------------------------------------------- */

static void
hold (HwUsage *self, HwResource resource, gint64 change)
{
  hw_holdings_set (&self->budget->buses[resource], &self->held[resource],
                   self->held[resource].amount + (guint64) change);
}

static void
add_overdraft (HwUsage *self, guint32 account, gssize change)
{
  hw_ledger_add (self->budget->overdraft, account, change);
  hold (self, HW_RESOURCE_OVERDRAFT, change);
  hold (self, HW_RESOURCE_DISK, change);
}

/* Returns: the part of `disk` that would exceed the reservation with @more bytes added. */
static guint64
get_overdraft (const HwUsage *self, guint64 more)
{
  guint64 bytes = self->disk->total + more;

  return self->is_durable ? bytes - MIN (bytes, self->reserved) : 0;
}

void
hw_usage_init (HwUsage *self, HwBudget *budget)
{
  *self = (HwUsage){ budget != NULL ? g_rc_box_acquire (budget) : hw_budget_new (NULL),
                     hw_ledger_new (), hw_ledger_new () };
}

void
hw_usage_set_name (HwUsage *self, const char *bus)
{
  for (guint i = 0; i < HW_N_RESOURCES; i++)
    self->held[i].name = bus;
}

void
hw_usage_clear (HwUsage *self)
{
  hw_usage_configure (self, NULL);
  for (guint i = 0; i < HW_N_RESOURCES; i++)
    hw_holdings_set (&self->budget->buses[i], &self->held[i], 0);
  g_clear_pointer (&self->disk, hw_ledger_unref);
  g_clear_pointer (&self->overdraft, hw_ledger_unref);
  g_clear_pointer (&self->budget, hw_budget_unref);
}

/* Adds to or removes from the overdraft of @account, so that the recorded overdraft of the bus
 * approaches its true size. The overdraft of an account stays between 0 and its own state on the
 * disk. Returns: whether the total is now correct. */
static gboolean
adjust_overdraft (HwUsage *self, guint32 account)
{
  gssize missing = (gssize) (get_overdraft (self, 0) - self->overdraft->total);
  gssize own, change;

  if (missing == 0)
    return TRUE;
  own = (gssize) hw_ledger_get (self->overdraft, account);
  change = CLAMP (missing, -own, MAX ((gssize) hw_ledger_get (self->disk, account) - own, 0));
  hw_ledger_add (self->overdraft, account, change);
  add_overdraft (self, account, change);
  return change == missing;
}

/* Divides a change of the bus's overdraft among the accounts, beginning with @first, which has
 * caused the change. The rest of an increase goes to any accounts with state on the disk, and the
 * rest of a decrease to any that have an overdraft. */
static void
balance (HwUsage *self, guint32 first)
{
  g_autoptr (GList) accounts = NULL;

  if (adjust_overdraft (self, first))
    return;
  accounts = g_hash_table_get_keys (
    (get_overdraft (self, 0) > self->overdraft->total ? self->disk : self->overdraft)->amounts);
  for (GList *at = accounts; at != NULL && !adjust_overdraft (self, GPOINTER_TO_UINT (at->data));)
    at = at->next;
}

void
hw_usage_configure (HwUsage *self, const HwBusOptions *options)
{
  self->budget->reserved -= self->reserved;
  hold (self, HW_RESOURCE_DISK, -(gint64) self->reserved);
  self->is_durable = options != NULL && options->storage == HW_STORAGE_DURABLE;
  self->reserved = self->is_durable && !options->is_unreserved ? options->keep_bytes : 0;
  self->budget->reserved += self->reserved;
  hold (self, HW_RESOURCE_DISK, (gint64) self->reserved);
  balance (self, self->creator);
}

void
hw_usage_charge (HwUsage *self, guint32 account, HwCost cost)
{
  HwBudget *budget = self->budget;

  budget->event_bytes += cost.events;
  if (cost.memory != 0)
    {
      hw_ledger_add (budget->memory, account, cost.memory);
      hold (self, HW_RESOURCE_MEMORY, cost.memory);
    }
  if (cost.bus_disk != 0)
    add_overdraft (self, account, cost.bus_disk);
  if (cost.disk == 0)
    return;
  hw_ledger_add (self->disk, account, cost.disk);
  balance (self, account);
}

void
hw_usage_refund (HwUsage *self, guint32 account, HwCost cost)
{
  hw_usage_charge (self, account, hw_cost_subtract ((HwCost){ 0 }, cost));
}

void
hw_usage_charge_evictable (HwUsage *self, guint32 account, HwCost cost)
{
  hw_ledger_add (self->budget->evictable.memory, account, cost.memory);
  hw_ledger_add (self->budget->evictable.overdraft, account, cost.bus_disk);
}

guint64
hw_usage_measure_overdraft (const HwUsage *self, guint64 bytes)
{
  return get_overdraft (self, bytes) - get_overdraft (self, 0);
}

static void
set_amount (HwLedger *ledger, guint32 account, gsize amount)
{
  hw_ledger_add (ledger, account, (gssize) (amount - hw_ledger_get (ledger, account)));
}

void
hw_usage_note_loaded (HwUsage *self, guint32 account)
{
  HwBudget *budget = self->budget;

  set_amount (budget->loaded.memory, account, hw_ledger_get (budget->memory, account));
  set_amount (budget->loaded.overdraft, account, hw_ledger_get (budget->overdraft, account));
}

/* --- Checking -------------------------------------------------------------------------------- */

/* The whole budget is 11/16 of memory-max-bytes, so HW_PRIORITY_NORMAL gets half of the setting. */
static HwShare
get_memory_share (const HwBudget *self, guint32 account, guint64 bytes, HwPriority priority)
{
  return (HwShare){
    .what = WHAT,
    .setting = "the part of memory-max-bytes available for them",
    .max = self->limits->memory_max_bytes / 16 * priority,
    .all = self->memory->total + bytes,
    .own = hw_ledger_get (self->memory, account) + bytes,
  };
}

/* The store deletes history when it is more than four fifths full, so the budget is what the
 * reservations leave of those four fifths. They count for at most three quarters of the store,
 * which always leaves a twentieth.
 *
 * @reserved: the sum of all reservations. @bytes: the addition that no reservation covers. */
static HwShare
get_overdraft_share (
  const HwBudget *self, guint32 account, guint64 reserved, guint64 bytes, HwPriority priority)
{
  guint64 max = self->limits->store_max_bytes;

  return (HwShare){
    .what = WHAT " on disk beyond the keep-bytes that their bus has reserved",
    .setting = "the part of store-max-bytes available for them",
    .max = (max / 5 * 4 - MIN (reserved, max / 4 * 3)) / HW_PRIORITY_LEASE * priority,
    .all = self->overdraft->total + bytes,
    .own = hw_ledger_get (self->overdraft, account) + bytes,
  };
}

static gboolean
check_share (HwBudget *self, HwShare share, guint32 account, HwPriority priority, GError **error)
{
  return (priority > HW_PRIORITY_NORMAL && share.own <= share.max / SMALL_DIVISOR) ||
         hw_share_check (&share, account == 0 || account == self->own_uid, HW_ERROR_QUOTA_EXCEEDED,
                         error);
}

/* State that was loaded beyond a limit can shrink only if its jobs finish. So when a job is to be
 * started, an account counts as small if it has added little since its state was loaded. If that
 * state has shrunk meanwhile, this function lowers the account's amount in @loaded to match. */
static gboolean
check_growth_since_load (
  HwLedger *loaded, HwShare share, guint32 account, guint64 bytes, HwPriority priority)
{
  guint64 before = priority >= HW_PRIORITY_JOB ? hw_ledger_get (loaded, account) : 0;

  if (before > share.own - bytes)
    set_amount (loaded, account, before = share.own - bytes);
  return before > 0 && share.own - before <= share.max / SMALL_DIVISOR;
}

/* Whether the state of @account leaves the history of other accounts alone. Beyond an allowance of
 * an eighth of the limit, state may take only memory that is free or that holds the account's own
 * history. @all: the memory that the state of all accounts would take after the addition. */
static gboolean
spares_history (
  const HwBudget *self, HwShare share, guint32 account, guint64 all, HwPriority priority)
{
  guint64 left = self->memory_left + hw_ledger_get (self->history, account);

  return share.own <= share.max / 8 || all <= left / HW_PRIORITY_LEASE * priority;
}

static gboolean
check_memory (HwBudget *self, guint32 account, guint64 bytes, HwPriority priority, GError **error)
{
  HwShare share = get_memory_share (self, account, bytes, priority);
  guint64 all = hw_budget_get_memory (self) + bytes;

  if (check_growth_since_load (self->loaded.memory, share, account, bytes, priority))
    return TRUE;
  if (!check_share (self, share, account, priority, error))
    return hw_budget_blame (self, HW_RESOURCE_MEMORY, error);
  if (all > self->memory_left)
    self->debtor = account;
  /* The account's own evictable state is left out, because it can be dropped to make room. */
  if (spares_history (self, share, account, all - hw_ledger_get (self->evictable.memory, account),
                      priority))
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, (gint64) share.max / 8,
                           "while the events of others fill memory-max-bytes, one user or token "
                           "may have at most %" G_GUINT64_FORMAT " " WHAT,
                           share.max / 8);
  if (error != NULL)
    hw_error_get_details (*error)->is_capacity = TRUE;
  return hw_budget_blame (self, HW_RESOURCE_MEMORY, error);
}

static gboolean
check_overdraft (HwBudget *self,
                 guint32 account,
                 guint64 reserved,
                 guint64 bytes,
                 HwPriority priority,
                 GError **error)
{
  HwShare share = get_overdraft_share (self, account, reserved, bytes, priority);

  return bytes == 0 ||
         check_growth_since_load (self->loaded.overdraft, share, account, bytes, priority) ||
         check_share (self, share, account, priority, error) ||
         hw_budget_blame (self, HW_RESOURCE_OVERDRAFT, error);
}

gboolean
hw_usage_check (HwUsage *self, guint32 account, HwCost cost, HwPriority priority, GError **error)
{
  HwBudget *budget = self->budget;
  guint64 memory = (guint64) MAX (cost.memory, 0);
  guint64 overdraft = hw_usage_measure_overdraft (self, (guint64) MAX (cost.disk, 0)) +
                      (guint64) MAX (cost.bus_disk, 0);

  if (budget->limits == NULL)
    return TRUE;
  if (memory == 0 || check_memory (budget, account, memory, priority, NULL))
    return check_overdraft (budget, account, budget->reserved, overdraft, priority, error);
  /* An exchange for keys leaves the account's memory as it was, so it needs no second check. */
  if (error != NULL && account == budget->publisher && budget->reclaim != NULL &&
      check_overdraft (budget, account, budget->reserved, overdraft, priority, NULL) &&
      budget->reclaim (budget, account, memory))
    return TRUE;
  return error != NULL && check_memory (budget, account, memory, priority, error);
}

/* Several limits apply at once, so this does a binary search with hw_usage_check() instead of
 * repeating their rules. Nothing is added, so `debtor` is restored after those checks. */
guint
hw_usage_count_room (HwUsage *self, guint32 account, HwCost cost)
{
  guint32 debtor = self->budget->debtor;
  gint64 n = 0;

  for (gint64 step = 1 << 30; step > 0; step /= 2)
    if (hw_usage_check (self, account,
                        (HwCost){ .memory = cost.memory * (n + step),
                                  .events = cost.events * (n + step),
                                  .disk = cost.disk * (n + step),
                                  .bus_disk = cost.bus_disk * (n + step) },
                        HW_PRIORITY_NORMAL, NULL))
      n += step;
  self->budget->debtor = debtor;
  return (guint) n;
}

static HwShare
add_ledger (HwShare share, const HwLedger *ledger, guint32 account)
{
  share.all += ledger->total;
  share.own += hw_ledger_get (ledger, account);
  return share;
}

gboolean
hw_usage_check_evictable (HwUsage *self, guint32 account, HwCost cost, HwPriority priority)
{
  HwBudget *budget = self->budget;
  HwShare other, memory, disk;

  if (budget->limits == NULL)
    return TRUE;
  other = get_memory_share (budget, account, (guint64) cost.memory, priority);
  memory = add_ledger (other, budget->evictable.memory, account);
  disk = add_ledger (get_overdraft_share (budget, account, budget->reserved,
                                          (guint64) cost.bus_disk, priority),
                     budget->evictable.overdraft, account);
  if (cost.memory > 0 && memory.all > budget->memory_left)
    budget->debtor = account;
  /* Evictable state that exists already has to yield to the account's other state, but not to the
   * history of other accounts. So it counts against the allowance in spares_history() only when
   * more is added. Otherwise that function gets `other`, the share without evictable state. */
  return check_share (budget, memory, account, priority, NULL) &&
         spares_history (budget, cost.memory > 0 ? memory : other, account, memory.all, priority) &&
         (cost.bus_disk == 0 || check_share (budget, disk, account, priority, NULL));
}

gboolean
hw_usage_check_move (HwUsage *self, const HwBusOptions *options, GError **error)
{
  guint64 reserved = options->is_unreserved ? 0 : options->keep_bytes;

  return self->is_durable || options->storage != HW_STORAGE_DURABLE ||
         self->budget->limits == NULL ||
         check_overdraft (self->budget, self->creator, self->budget->reserved + reserved,
                          self->disk->total - MIN (self->disk->total, reserved), HW_PRIORITY_NORMAL,
                          error);
}
