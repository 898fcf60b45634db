/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/leader.h"
#include "engine/requests.h"

G_BEGIN_DECLS

typedef struct _HwBarrier HwBarrier;

/**
 * HwBarrier:
 *
 * Has the engine of a leader serve a request as if it knew the whole database. A committed row of
 * the inbox is a job, so requests that count, list, await or cancel jobs wait for passes over the
 * inbox (decision 214). The request embeds it, and fills in the first five members.
 */
struct _HwBarrier
{
  HwLeader *leader; /* borrowed, as are the next four */
  GQueue *list;     /* has it while it waits */
  const HwCaller *caller;
  const HwRequest *request;
  HwReplyTo *reply_to;

  GList link;
  gboolean (*resume) (HwBarrier *self); /* returns FALSE to go on waiting */
  guint n_terms;
  gint64 start_us;
  HwRowKind kind;
  guint64 pass;     /* the first one that counts */
  guint64 last_row; /* later rows are newer than the request; 0: not known yet */

  /* Of a confirmation. */
  void (*confirmed) (gboolean is_empty, gpointer user_data);
  guint64 refresh;
  guint64 n_jobs;

  /* Of a cancellation. */
  HwReplyTo step;
  HwInboxPass seen;
  guint n_steps;
  guint64 next_event; /* in `published` of the ingester, counting the forgotten ones */
  gint64 progress_us;
  HwReply total;
};

/* Like hw_engine_request(). */
void hw_barrier_serve (HwBarrier *self);
/* Like hw_reply_to_cancel(). */
gboolean hw_barrier_cancel (HwBarrier *self);

/* Whether @reply, (nullable), says that no job is left, and hw_barrier_confirm() has to agree. */
gboolean hw_barrier_must_confirm (const HwBarrier *self, const HwReply *reply);
/* Calls @confirmed later, with the `user_data` of `reply_to`. */
void hw_barrier_confirm (HwBarrier *self,
                         void (*confirmed) (gboolean is_empty, gpointer user_data));

/* Resumes those in @list whose wait is over. */
void hw_barriers_run (GQueue *list);

G_END_DECLS
