/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/holders.h"

#include "engine/handlers/dispatcher.h"

#define HOLDER_KEY "headway-holder"

HwHolders *
hw_holders_new (void)
{
  HwHolders *self = g_rc_box_new0 (HwHolders);

  self->numbered = g_hash_table_new (NULL, NULL);
  self->ledgers = g_hash_table_new (NULL, NULL);
  self->filters = hw_ledger_new ();
  return self;
}

static void
holders_clear (gpointer data)
{
  g_hash_table_unref (((HwHolders *) data)->numbered);
  g_hash_table_unref (((HwHolders *) data)->ledgers);
  hw_ledger_unref (((HwHolders *) data)->filters);
}

void
hw_holders_unref (HwHolders *self)
{
  g_rc_box_release_full (self, holders_clear);
}

HwSubscription *
hw_holders_find (const HwHolders *self, guint number)
{
  return g_hash_table_lookup (self->numbered, GUINT_TO_POINTER (number));
}

static void
leave_place (HwHolder *holder)
{
  if (holder->place != NULL && holder->claim.ledger->total == 1)
    g_hash_table_remove (holder->holders->ledgers, holder->place);
  hw_claim_clear (&holder->claim);
}

static void
holder_free (gpointer data)
{
  HwHolder *holder = data;

  g_queue_unlink (&holder->holders->all, &holder->link);
  if (holder->standing != NULL)
    g_queue_unlink (&holder->standing->holders, &holder->standing_link);
  /* Numbers repeat once their counter has wrapped around. */
  if (hw_holders_find (holder->holders, holder->number) == holder->object)
    g_hash_table_remove (holder->holders->numbered, GUINT_TO_POINTER (holder->number));
  leave_place (holder);
  hw_ledger_add (holder->holders->filters, holder->account, -(gssize) holder->filter_charge);
  hw_holders_unref (holder->holders);
  g_clear_pointer (&holder->standing, hw_standing_unref);
  g_free (holder);
}

static void
claim_place (HwHolder *holder, gconstpointer place, const HwPrincipal *program)
{
  HwLedger *found = g_hash_table_lookup (holder->holders->ledgers, place);
  g_autoptr (HwLedger) ledger = found != NULL ? g_rc_box_acquire (found) : hw_ledger_new ();

  g_hash_table_insert (holder->holders->ledgers, (gpointer) place, ledger);
  holder->place = place;
  hw_claim_set (&holder->claim, ledger, holder->account, 1);
  hw_claim_name (&holder->claim, program);
}

void
hw_holders_blame (const HwHolders *self, const HwBus *bus, gboolean is_handler, GError **error)
{
  const HwLedger *ledger =
    g_hash_table_lookup (self->ledgers, is_handler ? (gconstpointer) bus : bus->log);
  int code = is_handler ? HW_ERROR_QUOTA_EXCEEDED : HW_ERROR_SUBSCRIBER_LIMIT;

  if (ledger != NULL && g_error_matches (*error, HW_ERROR, code))
    hw_holdings_blame (&ledger->programs, HW_CULPRIT_CLIENT, bus->log->name, "", error);
}

void
hw_holders_add (HwHolders *self, gpointer object, const HwCaller *caller)
{
  HwHolder *holder = g_new0 (HwHolder, 1);

  holder->link.data = holder;
  holder->standing_link.data = holder;
  holder->holders = g_rc_box_acquire (self);
  holder->object = object;
  holder->account = hw_caller_get_account (caller);
  holder->standing = hw_caller_ref_revocable (caller);
  g_queue_push_tail_link (&self->all, &holder->link);
  if (holder->standing != NULL)
    g_queue_push_tail_link (&holder->standing->holders, &holder->standing_link);
  holder->number = HW_IS_HANDLER (object) ? 0 : HW_SUBSCRIPTION (object)->number;
  if (holder->number > 0)
    g_hash_table_insert (self->numbered, GUINT_TO_POINTER (holder->number), object);
  if (HW_IS_HANDLER (object))
    claim_place (holder, hw_handler_get_info (object).bus, caller->principal);
  else if (holder->number > 0)
    claim_place (holder, HW_SUBSCRIPTION (object)->log, caller->principal);
  holder->filter_charge =
    hw_filter_size_get_charge (HW_IS_HANDLER (object) ? hw_handler_get_info (object).filter->size
                                                      : HW_SUBSCRIPTION (object)->filter->size);
  hw_ledger_add (self->filters, holder->account, (gssize) holder->filter_charge);
  g_object_set_data_full (object, HOLDER_KEY, holder, holder_free);
}

guint
hw_holders_count (const GPtrArray *handlers, const HwCaller *caller)
{
  guint32 account = hw_caller_get_account (caller);
  guint n = 0;

  for (guint i = 0; i < handlers->len; i++)
    {
      const HwHolder *holder = g_object_get_data (handlers->pdata[i], HOLDER_KEY);

      if (holder != NULL && holder->account == account)
        n++;
    }
  return n;
}

/* --- The end --------------------------------------------------------------------------------- */

void
hw_holders_end (gpointer object, HwClosedReason reason, HwInstant now)
{
  if (HW_IS_HANDLER (object))
    hw_handler_revoke (object, now);
  else if (!hw_subscription_is_finished (object))
    hw_subscription_revoke (object, reason);
}

/* @patterns: empty: every topic. */
static gboolean
may (const HwRights *rights,
     const HwHolder *holder,
     HwVerb verb,
     const HwLog *log,
     const char *const *patterns)
{
  return hw_rights_check_topics (rights, &(HwCaller){ .standing = holder->standing }, verb,
                                 log->name, patterns, NULL);
}

static gboolean
has_right (const HwRights *rights, const HwHolder *holder)
{
  const HwSubscription *subscription = holder->object;
  HwHandlerInfo info;

  if (holder->standing == NULL)
    return TRUE;
  if (!HW_IS_HANDLER (holder->object))
    return may (rights, holder, HW_VERB_SUBSCRIBE, subscription->log,
                subscription->filter->patterns);
  info = hw_handler_get_info (holder->object);
  return may (rights, holder, info.phase == HW_PHASE_PRE ? HW_VERB_MANAGE : HW_VERB_SUBSCRIBE,
              info.bus->log, info.patterns);
}

void
hw_holders_move (gpointer guard, const HwRights *rights, HwInstant now)
{
  HwHolder *holder = g_object_get_data (guard, HOLDER_KEY);
  HwHandlerInfo info = hw_handler_get_info (guard);

  leave_place (holder);
  claim_place (holder, info.bus, info.program);
  if (!has_right (rights, holder))
    hw_handler_revoke (guard, now);
}

void
hw_holders_review (const GQueue *holders, const HwRights *rights, HwInstant now)
{
  /* An end may free other objects, so the list is read to its end first. */
  g_autoptr (GPtrArray) ending = g_ptr_array_new_with_free_func (g_object_unref);

  for (GList *at = holders->head; at != NULL; at = at->next)
    if (!has_right (rights, at->data))
      g_ptr_array_add (ending, g_object_ref (((HwHolder *) at->data)->object));
  for (guint i = 0; i < ending->len; i++)
    {
      const HwHolder *holder = g_object_get_data (ending->pdata[i], HOLDER_KEY);

      hw_holders_end (holder->object,
                      holder->standing->validity == HW_EXPIRED ? HW_CLOSED_EXPIRED
                                                               : HW_CLOSED_ACCESS,
                      now);
    }
}
