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
 * Leads one bus while this machine has its term: loads the groups and the schedule, and commits
 * their records behind the fence. It also copies them for a bus that moves in. Whenever its state
 * may differ from that in the database, it discards it and claims a new term (decision 211). Each
 * member has one. Counted by references.
 */
struct _HwLeader
{
  HwMember *member;   /* owned */
  HwMailbox *mailbox; /* borrowed, until the member is gone */
  HwLeaderStep step;
  char *term;           /* owned, nullable */
  guint n_terms;        /* that have ended */
  HwClaimKind claim;    /* to make */
  HwClaimKind claimed;  /* by the last such query */
  char *claimed_term;   /* owned, nullable */
  guint asked_in;       /* `n_terms` at the last query */
  guint64 refresh;      /* see hw_member_refresh() */
  char *loaded;         /* owned, nullable: the name of the last record */
  gboolean has_turn;    /* before the member */
  gboolean has_fetched; /* from the inbox, in its last turn */

  /* The next commit. */
  gboolean wants_commit;
  HwRecords *changes;  /* owned */
  GString *released;   /* owned: pairs of ids, each with a comma in front */
  GHashTable *targets; /* owned: name of a bus → the struct in leader.c (owned) */
  GArray *waiters;     /* owned: of the other struct there */
  guint n_committing;  /* the first of these wait for the commit that is in progress */
  guint64 hold_id;     /* the rows of the log in front of it may go; 0: all may */
  HwLogCache cache;
  HwBundler bundler;
  HwCommitHistory history;
  char *backlogs; /* owned, nullable: as they were last shared */
  gint64 next_share_us;
  gboolean has_news;       /* for the other machines, after the commit */
  gboolean has_reports;    /* likewise */
  gboolean has_copied_all; /* of a bus that moves in */

  HwIngester ingester;
  HwKeyLookup keys;
  gboolean has_asked_for_keys; /* in its last query */
  GQueue requests;             /* for responder.c */
  guint n_unsent;              /* for forwarder.c, as are the next two */
  gboolean wants_mark;
  gpointer
    cancellation;   /* borrowed, nullable: the last call about the schedule that lacks its mark */
  gint64 survey_us; /* for survey.c, as is the next */
  gboolean is_surveyed;
};

HwLeader *hw_leader_new (HwMember *member, HwMailbox *mailbox);
void hw_leader_unref (HwLeader *self);

/* Asks the database who leads, and takes over if nobody does. */
void hw_leader_claim (HwLeader *self, HwClaimKind kind);
/* Ends the term if the member says that it is over. Call this after each of its answers. */
void hw_leader_review (HwLeader *self);
/* Discards the state, and claims a new term if it had one. */
void hw_leader_step_down (HwLeader *self);

/* Returns: (transfer full) (nullable). */
HwQuery *hw_leader_ask (HwLeader *self);
void hw_leader_take_answer (HwLeader *self, HwQueryKind kind, const PGresult *result);

/* These serve HwStoreInterface. Without a term, records are ignored and @done gets an error. */
void hw_leader_put_record (HwLeader *self, const char *name, char *text);
void hw_leader_release (HwLeader *self, HwIdRange range);
void hw_leader_commit (HwLeader *self, HwStoreDone done, gpointer user_data);
/* Calls those `done` that no commit will answer. Call this from the main loop. */
void hw_leader_fail_commits (HwLeader *self);
/* Like hw_leader_commit(), and asks the database whether the bus @target takes reports. */
void hw_leader_probe (HwLeader *self, const char *target, HwStoreDone done, gpointer user_data);
/* Returns: (transfer full) (nullable): INVALID_OPTION if, as that has told, the reports of @target
 * lead back to this bus. */
GError *hw_leader_check_cycle (const HwLeader *self, const char *target);
/* Serves HwRouter. */
void hw_leader_report (HwLeader *self, const char *target, HwBatch *batch);

/* Returns: (transfer full): the error for a request whose outcome is unknown: UNAVAILABLE, or
 * CLOSED if nothing of the bus remains. */
GError *hw_leader_new_lost_error (const HwLeader *self);
/* Returns: (transfer full): for a request that the leader cannot tell from newer jobs. */
GError *hw_leader_new_late_error (void);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwLeader, hw_leader_unref)

G_END_DECLS
