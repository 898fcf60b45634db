/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/limits/shares.h"

gboolean
hw_share_check (const HwShare *self, gboolean may_all, HwError code, GError **error)
{
  guint64 half = MAX (self->max / 2, 1);
  guint64 common = self->max - self->max / 8;

  if (!may_all && self->own > half)
    hw_set_error_with_limit (error, code, (gint64) half,
                             "one user or token may have at most %" G_GUINT64_FORMAT
                             " %s, which is half of %s (%" G_GUINT64_FORMAT ")",
                             half, self->what, self->setting, self->max);
  else if (self->all > self->max)
    hw_set_error_with_limit (error, code, (gint64) self->max,
                             "the limit of %" G_GUINT64_FORMAT " %s has been reached (%s)",
                             self->max, self->what, self->setting);
  else if (!may_all && self->all > common)
    hw_set_error_with_limit (error, code, (gint64) common,
                             "the limit of %" G_GUINT64_FORMAT
                             " %s has been reached; the last eighth of %s is reserved for root and "
                             "the user that runs headwayd",
                             common, self->what, self->setting);
  else
    return TRUE;
  if (error != NULL)
    hw_error_get_details (*error)->is_capacity = TRUE;
  return FALSE;
}

static guint64
get_token_reserve (guint64 max)
{
  return max >= 4 ? MAX (max / 16, 1) : 0;
}

gboolean
hw_share_check_ticket (HwShare self, HwError code, GError **error)
{
  guint64 reserve = get_token_reserve (self.max);

  self.own += reserve;
  self.all += reserve;
  if (hw_share_check (&self, FALSE, code, error))
    return TRUE;
  g_prefix_error (error,
                  "tickets must leave %" G_GUINT64_FORMAT " %s for tokens and programs: ", reserve,
                  self.what);
  return FALSE;
}

guint64
hw_share_get_ticket_max (guint64 max)
{
  return max / 2 - get_token_reserve (max);
}

/* --- Ledgers --------------------------------------------------------------------------------- */

/* Each bus has several ledgers, and most are never used. Those share this empty table. */
static GHashTable *
get_no_amounts (void)
{
  static GHashTable *none;

  if (none == NULL)
    none = g_hash_table_new (NULL, NULL);
  return none;
}

HwLedger *
hw_ledger_new (void)
{
  HwLedger *self = g_rc_box_new0 (HwLedger);

  self->amounts = g_hash_table_ref (get_no_amounts ());
  return self;
}

static void
ledger_clear (gpointer data)
{
  g_hash_table_unref (((HwLedger *) data)->amounts);
  hw_holdings_clear (&((HwLedger *) data)->programs);
}

void
hw_ledger_unref (HwLedger *self)
{
  g_rc_box_release_full (self, ledger_clear);
}

gsize
hw_ledger_get (const HwLedger *self, guint32 account)
{
  return GPOINTER_TO_SIZE (g_hash_table_lookup (self->amounts, GUINT_TO_POINTER (account)));
}

void
hw_ledger_add (HwLedger *self, guint32 account, gssize change)
{
  gsize amount = hw_ledger_get (self, account) + (gsize) change;

  if (G_UNLIKELY (self->total == 0) && self->amounts == get_no_amounts ())
    {
      g_hash_table_unref (self->amounts);
      self->amounts = g_hash_table_new (NULL, NULL);
    }
  self->total += (gsize) change;
  if (amount > 0)
    g_hash_table_insert (self->amounts, GUINT_TO_POINTER (account), GSIZE_TO_POINTER (amount));
  else
    g_hash_table_remove (self->amounts, GUINT_TO_POINTER (account));
}

/* --- Claims ---------------------------------------------------------------------------------- */

void
hw_claim_foresee (
  const HwClaim *self, const HwLedger *ledger, guint32 account, gsize amount, HwShare *share)
{
  share->all = ledger->total - self->amount + amount;
  share->own =
    hw_ledger_get (ledger, account) - (self->account == account ? self->amount : 0) + amount;
}

void
hw_claim_set (HwClaim *self, HwLedger *ledger, guint32 account, gsize amount)
{
  hw_claim_clear (self);
  hw_ledger_add (ledger, account, (gssize) amount);
  *self = (HwClaim){ g_rc_box_acquire (ledger), account, amount };
}

void
hw_claim_name (HwClaim *self, const HwPrincipal *program)
{
  const char *name = program != NULL ? program->name : NULL;
  HwHoldings *programs = &self->ledger->programs;

  if (g_strcmp0 (name, self->program) == 0)
    return;
  if (self->program != NULL)
    hw_holdings_add (programs, self->program, -(gint64) self->amount);
  self->program = NULL;
  if (name != NULL && self->amount > 0)
    self->program = hw_holdings_add (programs, name, (gint64) self->amount);
}

void
hw_claim_clear (HwClaim *self)
{
  if (self->ledger == NULL)
    return;
  hw_claim_name (self, NULL);
  hw_ledger_add (self->ledger, self->account, -(gssize) self->amount);
  hw_ledger_unref (self->ledger);
  *self = (HwClaim){ 0 };
}
