/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/coordinator.h"

#include "cluster/survey.h"

/* The maximum number of messages that are delivered in one turn of the main loop. */
#define TURN_MAIL 256

void
hw_coordinator_init (HwCoordinator *self, HwMachine *machine)
{
  self->machine = machine;
  hw_heartbeat_init (&self->heartbeat, machine);
  hw_mailbox_init (&self->mailbox, machine);
  hw_responder_init (&self->responder, &self->mailbox);
  hw_forwarder_init (&self->forwarder, &self->mailbox);
}

void
hw_coordinator_clear (HwCoordinator *self)
{
  hw_heartbeat_clear (&self->heartbeat);
  hw_forwarder_clear (&self->forwarder);
  hw_responder_clear (&self->responder);
  hw_mailbox_clear (&self->mailbox);
}

/* --- Running --------------------------------------------------------------------------------- */

void
hw_coordinator_run (HwCoordinator *self)
{
  HwMail *mail;

  for (guint n = 0; n < TURN_MAIL && (mail = g_queue_pop_head (&self->mailbox.incoming)) != NULL;
       n++)
    if (mail->kind >= HW_MAIL_REPLY && mail->kind <= HW_MAIL_RETURNED)
      {
        hw_forwarder_receive (&self->forwarder, mail);
        hw_mail_free (mail);
      }
    else
      hw_responder_receive (&self->responder, mail,
                            hw_machine_find_leader (self->machine, mail->bus));
  if (self->mailbox.incoming.length > 0)
    hw_machine_wake (self->machine);
  hw_responder_run (&self->responder);
}

void
hw_coordinator_tick (HwCoordinator *self, const HwClusterSettings *settings)
{
  for (GList *at = self->machine->members.head; at != NULL; at = at->next)
    {
      hw_leader_review (((HwMember *) at->data)->leader);
      hw_leader_fail_commits (((HwMember *) at->data)->leader);
      hw_ingester_tick (((HwMember *) at->data)->leader);
    }
  hw_survey_tick (self->machine);
  hw_forwarder_review (&self->forwarder, self->machine->trouble);
  hw_heartbeat_tick (&self->heartbeat, settings);
}

void
hw_coordinator_end_session (HwCoordinator *self)
{
  hw_heartbeat_end_session (&self->heartbeat);
  hw_mailbox_reset (&self->mailbox);
  for (GList *at = self->machine->members.head; at != NULL; at = at->next)
    {
      hw_member_take_leader (at->data, NULL);
      hw_leader_step_down (((HwMember *) at->data)->leader);
    }
  while (self->responder.busy.length + self->responder.barriers.length > 0)
    hw_responder_run (&self->responder);
  hw_forwarder_review (&self->forwarder, self->machine->trouble);
}

gboolean
hw_coordinator_drain (HwCoordinator *self, gboolean is_busy)
{
  if (self->machine->session == NULL || self->has_resigned)
    return TRUE;
  if (is_busy || !hw_forwarder_is_idle (&self->forwarder) || self->responder.barriers.length > 0 ||
      self->mailbox.outgoing.length + self->mailbox.incoming.length + self->responder.busy.length >
        0)
    return FALSE;
  for (GList *at = self->machine->members.head; at != NULL; at = at->next)
    if (((HwMember *) at->data)->leader->step == HW_LEADER_LEADING &&
        ((HwMember *) at->data)->leader->wants_commit)
      return FALSE;
  /* Resign now, so that other machines take over without waiting for the last subscribers of this
   * one to leave. */
  self->has_resigned = TRUE;
  hw_coordinator_end_session (self);
  hw_machine_wake (self->machine);
  return TRUE;
}

/* --- Queries --------------------------------------------------------------------------------- */

static HwQuery *
ask_leader (HwLeader *leader)
{
  HwQuery *query = leader->has_fetched ? NULL : hw_ingester_ask (leader);

  leader->has_fetched = query != NULL;
  if (query == NULL)
    query = hw_leader_ask (leader);
  return query != NULL ? query : hw_ingester_ask (leader);
}

HwQuery *
hw_coordinator_ask (HwCoordinator *self, HwMember *member)
{
  HwLeader *leader = member->leader;
  HwQuery *query = hw_forwarder_ask_mark (&self->forwarder, leader);

  if (query != NULL)
    return query;
  query = leader->has_turn ? ask_leader (leader) : NULL;
  leader->has_turn = query == NULL && (query = hw_member_ask (member)) != NULL;
  return query != NULL ? query : ask_leader (leader);
}

void
hw_coordinator_take_answer (HwCoordinator *self,
                            HwMember *member,
                            HwQueryKind kind,
                            const PGresult *result,
                            const GError *refusal)
{
  HwLeader *leader = member->leader;

  /* In HwQueryKind, the queries of a member come before those of its leader. */
  if (kind < HW_QUERY_CLAIM)
    hw_member_take_answer (member, result, refusal);
  if (leader == NULL || self->machine->session == NULL)
    return;
  if (kind == HW_QUERY_FETCH_INBOX)
    hw_ingester_take_answer (leader, result);
  else if (kind == HW_QUERY_MARK)
    hw_forwarder_take_mark (&self->forwarder, leader, result);
  else if (kind >= HW_QUERY_CLAIM)
    hw_leader_take_answer (leader, kind, result);
  hw_leader_review (leader);
  if (leader->n_unsent > 0 && kind == HW_QUERY_CLAIM)
    hw_forwarder_flush (&self->forwarder, leader);
}

void
hw_coordinator_take_exchange (HwCoordinator *self, const PGresult *result)
{
  GHashTable *alive = self->mailbox.alive;
  HwLeader *leader;

  if (self->machine->session == NULL || !hw_mailbox_take_answer (&self->mailbox, result))
    return;
  self->heartbeat.has_expired |= !g_hash_table_contains (alive, self->machine->session);
  /* The answer that reports a leader as gone may also carry its last replies. Deliver those first,
   * or their calls would be failed as lost. */
  while (self->mailbox.incoming.length > 0)
    hw_coordinator_run (self);
  for (GList *at = self->machine->members.head; at != NULL; at = at->next)
    {
      HwMember *member = at->data;

      if (member->row.session != NULL && !g_hash_table_contains (alive, member->row.session))
        hw_member_take_leader (member, NULL);
    }
  for (HwAnswer at = { result, "wanted" }; hw_answer_next (&at);)
    if ((leader = hw_machine_find_leader (self->machine, at.text)) != NULL &&
        leader->member->row.session == NULL)
      hw_leader_claim (leader, HW_CLAIM_ALWAYS);
    else if (leader != NULL)
      hw_ingester_wake (leader, HW_ROWS_READY);
  hw_responder_review (&self->responder);
  hw_forwarder_review (&self->forwarder, self->machine->trouble);
}

/* --- HwRouter -------------------------------------------------------------------------------- */

static gpointer
route_request (gpointer data,
               const HwCaller *caller,
               HwBus *bus,
               const HwRequest *request,
               HwReplyFunc done,
               gpointer user_data)
{
  HwLeader *leader = hw_machine_get_leader (((HwCoordinator *) data)->machine, bus->log);
  g_autoptr (GError) error = NULL;

  if (leader != NULL)
    return hw_forwarder_request (&((HwCoordinator *) data)->forwarder, leader, caller, request,
                                 done, user_data);
  done (NULL, error = hw_bus_new_closed_error (bus, " is closed"), user_data);
  return NULL;
}

static void
route_cancel (gpointer data, gpointer call)
{
  hw_forwarder_cancel (&((HwCoordinator *) data)->forwarder, call);
}

static void
route_schedule (gpointer data, const HwCaller *caller, HwBus *bus, HwBatch *batch)
{
  hw_forwarder_schedule (&((HwCoordinator *) data)->forwarder,
                         hw_machine_get_leader (((HwCoordinator *) data)->machine, bus->log),
                         caller, batch);
}

static void
route_abandon (gpointer data, const char *connection)
{
  hw_forwarder_abandon (&((HwCoordinator *) data)->forwarder, connection);
}

static void
route_review (gpointer data)
{
  hw_forwarder_review_callers (&((HwCoordinator *) data)->forwarder);
}

static void
route_report (gpointer data, HwBus *source, const char *target, HwBatch *batch)
{
  hw_leader_report (hw_machine_get_leader (((HwCoordinator *) data)->machine, source->log), target,
                    batch);
}

const HwRouter hw_coordinator_router = { .request = route_request,
                                         .cancel = route_cancel,
                                         .schedule = route_schedule,
                                         .abandon = route_abandon,
                                         .review = route_review,
                                         .report = route_report,
                                         .leave = hw_forwarder_leave };
