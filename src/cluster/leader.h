/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/bundler.h"
#include "cluster/history.h"
#include "cluster/ingester.h"
#include "cluster/key-lookup.h"
#include "cluster/mailbox.h"
#include "engine/log/cache.h"

G_BEGIN_DECLS

typedef enum
{
  HW_LEADER_NONE, /* another machine leads, or none */
  HW_LEADER_CATCHING_UP,
  HW_LEADER_LOADING,
  HW_LEADER_LEADING,
} HwLeaderStep;

typedef enum
{
  HW_CLAIM_NONE,
  HW_CLAIM_IF_NEEDED, /* if the bus has jobs */
  HW_CLAIM_ALWAYS,
} HwClaimKind;

/**
 * HwLeader:
 *
 * Runs the groups and the schedule of one bus while this machine is its leader. Each period of
 * leadership is a *term* with a random name. At the start of a term, the leader catches up with the
 * log and loads the records of the groups and the schedule. It then commits their changes together
 * with the name of the term, which acts as a fencing token: the database rejects the writes of a
 * term that is over.
 *
 * Whenever the state in memory may differ from that in the database, the leader discards it and
 * claims a new term. It also copies the records of a bus that moves into the cluster. Every member
 * has an HwLeader, even while another machine leads. It is reference-counted.
 */
struct _HwLeader
{
  HwMember *member;   /* owned */
  HwMailbox *mailbox; /* borrowed, until the member is gone */
  HwLeaderStep step;
  char *term;           /* owned, nullable: NULL unless this machine leads */
  guint n_terms;        /* the number of terms that have ended */
  HwClaimKind claim;    /* the claim to send next */
  HwClaimKind claimed;  /* the claim that was sent last */
  char *claimed_term;   /* owned, nullable: the term that this claim has proposed */
  guint asked_in;       /* `n_terms` at the last query */
  guint64 refresh;      /* see hw_member_refresh() */
  char *loaded;         /* owned, nullable: the name of the last record loaded so far */
  gboolean has_turn;    /* its next query goes before that of the member */
  gboolean has_fetched; /* its last turn went to the ingester */

  /* The next commit. */
  gboolean wants_commit;
  HwRecords *changes;  /* owned */
  GString *released;   /* owned: pairs of ids, each with a comma in front */
  GHashTable *targets; /* owned: name of a bus that gets reports → Target (owned) */
  GArray *waiters;     /* owned: Waiter; both structs are in leader.c */
  guint n_committing;  /* so many of the first `waiters` wait for the commit in progress */
  guint64 kept_id;     /* the database keeps the rows from this id on; see HoldState */
  HwLogCache cache;
  HwBundler bundler;
  HwCommitHistory history;
  char *backlogs; /* owned, nullable: as they were last shared */
  gint64 next_share_us;
  gboolean has_news;       /* the other machines must hear of new backlogs after the commit */
  gboolean has_reports;    /* likewise of new reports in the inboxes */
  gboolean has_copied_all; /* all records of a bus that moves in have been copied */

  HwIngester ingester;
  HwKeyLookup keys;
  gboolean has_asked_for_keys; /* its last query was for keys, so a commit goes next */
  GQueue requests;             /* the requests that responder.c has yet to serve */
  guint n_unsent;              /* for forwarder.c, as are the next two */
  gboolean wants_mark;
  gpointer
    cancellation;   /* borrowed, nullable: the last call on the schedule that awaits its mark */
  gint64 survey_us; /* for survey.c, as is the next */
  gboolean is_surveyed;
};

HwLeader *hw_leader_new (HwMember *member, HwMailbox *mailbox);
void hw_leader_unref (HwLeader *self);

/* Asks the database who leads, and takes over if nobody does. */
void hw_leader_claim (HwLeader *self, HwClaimKind kind);
/* Steps down if the member has seen another term, or is unsure of the state in the database. Call
 * this after each answer for the member. */
void hw_leader_review (HwLeader *self);
/* Ends the term, if there is one: discards the groups and the schedule in memory, fails the waiting
 * commits, and claims a new term if the bus needs a leader. */
void hw_leader_step_down (HwLeader *self);

/* Returns: (transfer full) (nullable). */
HwQuery *hw_leader_ask (HwLeader *self);
void hw_leader_take_answer (HwLeader *self, HwQueryKind kind, const PGresult *result);

/* These implement HwStoreInterface. Without a term, records are ignored and @done gets an error. */
void hw_leader_put_record (HwLeader *self, const char *name, char *text);
void hw_leader_release (HwLeader *self, HwIdRange range);
void hw_leader_commit (HwLeader *self, HwStoreDone done, gpointer user_data);
/* Fails the callers of hw_leader_commit() if there is no term in which to commit. Call this from
 * the main loop. */
void hw_leader_fail_commits (HwLeader *self);
/* Like hw_leader_commit(), and asks the database whether the bus @target takes reports. */
void hw_leader_probe (HwLeader *self, const char *target, HwStoreDone done, gpointer user_data);
/* Call this after hw_leader_probe(). Returns: (transfer full) (nullable): INVALID_OPTION if the
 * reports of @target lead back to this bus. */
GError *hw_leader_check_cycle (const HwLeader *self, const char *target);
/* Implements HwRouter.report(). */
void hw_leader_report (HwLeader *self, const char *target, HwBatch *batch);

/* Returns: (transfer full): the error for a request whose outcome is unknown: UNAVAILABLE, or
 * CLOSED if nothing of the bus remains. */
GError *hw_leader_new_lost_error (const HwLeader *self);
/* Returns: (transfer full): the error for a request that has arrived so late that the leader can no
 * longer tell which jobs existed when it was made. */
GError *hw_leader_new_late_error (void);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLeader, hw_leader_unref)

G_END_DECLS
