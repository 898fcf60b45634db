/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/budget.h"

/* The jobs of an account that has less than this fraction of a budget always go on. */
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
    .memory_left = G_MAXINT64,
    .history = hw_ledger_new (),
    .debtor = HW_UID_NOBODY,
  };
  return self;
}

static void
budget_clear (gpointer data)
{
  HwBudget *self = data;

  hw_ledger_unref (self->memory);
  hw_ledger_unref (self->overdraft);
  hw_ledger_unref (self->history);
}

void
hw_budget_unref (HwBudget *self)
{
  g_rc_box_release_full (self, budget_clear);
}

/* --- Charging -------------------------------------------------------------------------------- */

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
hw_usage_clear (HwUsage *self)
{
  hw_usage_configure (self, NULL);
  g_clear_pointer (&self->disk, hw_ledger_unref);
  g_clear_pointer (&self->overdraft, hw_ledger_unref);
  g_clear_pointer (&self->budget, hw_budget_unref);
}

/* Moves the overdraft of the bus toward its true size, as far as @account can take part in that.
 * Returns: whether it has arrived. */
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
  hw_ledger_add (self->budget->overdraft, account, change);
  return change == missing;
}

/* @first: the account that has caused the change. */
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
  self->is_durable = options != NULL && options->storage == HW_STORAGE_DURABLE;
  self->reserved = self->is_durable && !options->is_unreserved ? options->keep_bytes : 0;
  self->budget->reserved += self->reserved;
  balance (self, self->creator);
}

void
hw_usage_charge (HwUsage *self, guint32 account, HwCost cost)
{
  HwBudget *budget = self->budget;

  budget->event_bytes += cost.events;
  if (cost.memory != 0)
    hw_ledger_add (budget->memory, account, cost.memory);
  if (cost.bus_disk != 0)
    hw_ledger_add (budget->overdraft, account, cost.bus_disk);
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

/* --- Checking -------------------------------------------------------------------------------- */

static gboolean
check_share (
  HwBudget *self, const HwShare *share, guint32 account, HwPriority priority, GError **error)
{
  return (priority > HW_PRIORITY_NORMAL && share->own <= share->max / SMALL_DIVISOR) ||
         hw_share_check (share, account == 0 || account == self->own_uid, HW_ERROR_QUOTA_EXCEEDED,
                         error);
}

/* Beyond a small allowance, state takes only memory that is free or holds the account's own
 * history. */
static gboolean
check_memory (HwBudget *self, guint32 account, guint64 bytes, HwPriority priority, GError **error)
{
  const HwShare share = {
    .what = WHAT,
    .setting = "the part of memory-max-bytes available for them",
    .max = self->limits->memory_max_bytes / 16 * priority,
    .all = self->memory->total + bytes,
    .own = hw_ledger_get (self->memory, account) + bytes,
  };
  guint64 left;

  if (!check_share (self, &share, account, priority, error))
    return FALSE;
  left = self->memory_left + hw_ledger_get (self->history, account);
  if (share.all > self->memory_left)
    self->debtor = account;
  if (share.own <= share.max / 8 || share.all <= left / HW_PRIORITY_LEASE * priority)
    return TRUE;
  hw_set_error_with_limit (error, HW_ERROR_QUOTA_EXCEEDED, (gint64) share.max / 8,
                           "while the events of others fill memory-max-bytes, one user or token "
                           "may have at most %" G_GUINT64_FORMAT " " WHAT,
                           share.max / 8);
  if (error != NULL)
    hw_error_get_details (*error)->is_capacity = TRUE;
  return FALSE;
}

/* The store deletes history above four fifths of its limit, so that much is safe to promise.
 * @reserved: the sum of all reservations. @bytes: that none of them covers. */
static gboolean
check_overdraft (HwBudget *self,
                 guint32 account,
                 guint64 reserved,
                 guint64 bytes,
                 HwPriority priority,
                 GError **error)
{
  guint64 max = self->limits->store_max_bytes;
  const HwShare share = {
    .what = WHAT " on disk beyond the keep-bytes that their bus has reserved",
    .setting = "the part of store-max-bytes available for them",
    .max = (max / 5 * 4 - MIN (reserved, max / 4 * 3)) / HW_PRIORITY_LEASE * priority,
    .all = self->overdraft->total + bytes,
    .own = hw_ledger_get (self->overdraft, account) + bytes,
  };

  return bytes == 0 || check_share (self, &share, account, priority, error);
}

gboolean
hw_usage_check (HwUsage *self, guint32 account, HwCost cost, HwPriority priority, GError **error)
{
  HwBudget *budget = self->budget;
  guint64 overdraft = get_overdraft (self, (guint64) MAX (cost.disk, 0)) - get_overdraft (self, 0);

  return budget->limits == NULL ||
         ((cost.memory <= 0 ||
           check_memory (budget, account, (guint64) cost.memory, priority, error)) &&
          check_overdraft (budget, account, budget->reserved,
                           overdraft + (guint64) MAX (cost.bus_disk, 0), priority, error));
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
