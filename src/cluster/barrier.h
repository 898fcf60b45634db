/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"
#include "engine/requests.h"

G_BEGIN_DECLS

typedef struct _HwBarrier HwBarrier;

/**
 * HwBarrier:
 *
 * Delays a request on the leader until its answer can take the inbox into account. A row that an
 * application has committed to the inbox is already a job, but the engine does not know it until
 * the ingester has published it. So a request that counts, lists, awaits or cancels jobs first
 * waits for a pass of the ingester over the inbox (decision 214).
 *
 * The request in responder.c embeds this struct, and fills in the first five members.
 */
struct _HwBarrier
{
  HwLeader *leader; /* borrowed, as are the next four */
  GQueue *list;     /* the queue that the barrier is in while it waits */
  const HwCaller *caller;
  const HwRequest *request;
  HwReplyTo *reply_to;

  GList link;
  gboolean (*resume) (HwBarrier *self); /* returns FALSE to go on waiting */
  /* `n_terms` of the leader when the request began; it differs once that term has ended. */
  guint n_terms;
  gint64 start_us;
  HwRowKind kind;
  guint64 pass;     /* the number of the first pass that began after the wait did */
  guint64 last_row; /* later rows are newer than the request; 0: not known yet */

  /* These are used by hw_barrier_confirm(). */
  void (*confirmed) (gboolean is_empty, gpointer user_data);
  guint64 refresh; /* see hw_member_refresh() */
  guint64 n_jobs;  /* `n_jobs` of the Tally when the confirmation began */

  /* These are used by a request that cancels jobs or scheduled events. */
  HwReplyTo step;   /* gets the engine's reply to each step; `total` is their sum */
  HwInboxPass seen; /* the last pass that the request has waited for */
  guint n_steps;
  guint64 next_event; /* the next index in `published` of the ingester, plus its `n_forgotten` */
  gint64 progress_us;
  HwReply total;
};

/* Like hw_engine_request(), but first waits for the inbox if the request depends on it. */
void hw_barrier_serve (HwBarrier *self);
/* Ends a long poll without a reply, whether it waits here or in the engine. Returns: FALSE if it
 * waits in neither place. */
gboolean hw_barrier_cancel (HwBarrier *self);

/* Whether @reply, (nullable), says that no job is left. Such a reply must not be sent until
 * hw_barrier_confirm() has checked it against the database. */
gboolean hw_barrier_must_confirm (const HwBarrier *self, const HwReply *reply);
/* Checks that the inbox and the log in the database have no jobs that the engine has yet to see.
 * Calls @confirmed later with the result and the `user_data` of `reply_to`. */
void hw_barrier_confirm (HwBarrier *self,
                         void (*confirmed) (gboolean is_empty, gpointer user_data));

/* Resumes each barrier in @list whose wait is over. */
void hw_barriers_run (GQueue *list);

G_END_DECLS
