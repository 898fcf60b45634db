/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/**
 * HwLeases:
 *
 * The part of a HeadwayWorker that talks to headwayd. It takes jobs, extends their leases and sends
 * their outcomes from a thread of its own, so that none of this depends on what the application is
 * doing. The worker and each of its jobs hold a reference. Any thread may call these functions.
 */
typedef struct _HwLeases HwLeases;

typedef struct
{
  char *bus;   /* owned */
  char *group; /* owned */
  guint batch;
  guint lease_ms;
  gboolean until_empty;
  gboolean stop_on_signals;
} HwLeaseOptions;

/* A job that has been taken from headwayd. */
typedef struct
{
  char *receipt; /* owned */
  guint attempt;
  HeadwayEvent *event;       /* owned */
  GCancellable *cancellable; /* owned */
} HwLease;

typedef struct
{
  gboolean is_connected;
  gboolean is_awaited; /* the worker waits for its bus to be created */
  gboolean has_job;
  gboolean is_over; /* no further job will be taken */
  GError *error;    /* owned, nullable: the error that has ended the worker */
  /* The two members below report each occurrence once. */
  GError *waiting; /* owned, nullable: headwayd has become unavailable */
  gint64 lost;     /* the number of lost jobs; -1: an unknown number */
} HwLeaseStatus;

/* @group_options: an `a{sv}` to create the group with. @listener: becomes ready
 * whenever the status or the result of hw_leases_check_flushed() may have changed. */
HwLeases *hw_leases_new (HeadwayClient *client,
                         const HwLeaseOptions *options,
                         GVariant *group_options,
                         GSource *listener);
HwLeases *hw_leases_ref (HwLeases *self);
/* Dropping the last reference waits, with a time limit, until the remaining outcomes are
 * confirmed. */
void hw_leases_unref (HwLeases *self);

/* Jobs are only taken from headwayd while they are wanted. FALSE also releases the jobs that have
 * been taken but not yet popped. */
void hw_leases_set_wanted (HwLeases *self, gboolean is_wanted);
/* Waits until a job is ready or the worker has ended. Call hw_leases_take_status() afterwards. */
void hw_leases_await (HwLeases *self, gint64 deadline_us);
/* Hands a job to the application. No further jobs are taken until hw_leases_set_wanted() asks for
 * them again. */
gboolean hw_leases_pop (HwLeases *self, HwLease *lease);
HwLeaseStatus hw_leases_take_status (HwLeases *self);

/* Whether the cancellable of a lease was cancelled because the lease has ended. */
gboolean hw_lease_is_lost (GCancellable *cancellable);
/* @progress: valid JSON, which is sent with the next extension of the lease. */
void hw_leases_set_progress (HwLeases *self, const char *receipt, const char *progress);
/* @nack: (transfer floating): the options of Nack(), or NULL to acknowledge. @result: (nullable):
 * valid JSON, for an acknowledgment. */
void hw_leases_settle (HwLeases *self, const char *receipt, GVariant *nack, const char *result);
/* Sends the outcomes so far without delay. It also ends a take that is no longer wanted, because
 * any jobs that it brings have to be released. Returns: TRUE if everything is confirmed, or if
 * waiting is pointless or has taken too long since @start_us; @error tells these cases apart. */
gboolean hw_leases_check_flushed (HwLeases *self, gint64 start_us, GError **error);
/* Whether a flush has failed, and no job has been settled since. */
gboolean hw_leases_has_given_up (HwLeases *self);
/* Returns the time at which hw_leases_check_flushed() gives up. */
gint64 hw_leases_get_deadline (HwLeases *self, gint64 start_us);
/* Stops taking jobs for good, and flushes. Jobs that the application holds keep
 * their leases and can still be settled. */
void hw_leases_close (HwLeases *self);
/* Waits for the confirmation of the outcomes before the client closes, and reports nothing. It does
 * not wait if a flush is under way or has given up, because the program then closes the client in
 * order to stop waiting. */
void hw_leases_send_outcomes (HwLeases *self, gint64 deadline_us);
void hw_leases_drop_listener (HwLeases *self);

G_END_DECLS
