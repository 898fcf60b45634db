/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/jobs/job.h"

#include "base/json.h"
#include "lib/error.h"
#include "lib/jobs/operations.h"
#include "lib/properties.h"

#include <glib/gi18n-lib.h>

/* Only this many bytes from each end of a long reason are sent, because the whole text could exceed
 * the size limit of a request. headwayd also cuts out the middle, and keeps 4096 bytes in all. */
#define REASON_END_BYTES ((gsize) 4096)
/* The longest delay after a failed attempt, which equals the longest retry delay of a group. */
#define DELAY_MAX_MS (60 * 60 * 1000)

/**
 * HeadwayJob:
 *
 * An event that a consumer group has handed to a [class@Headway.Worker].
 *
 * Settle each job with [method@Headway.Job.ack], [method@Headway.Job.nack],
 * [method@Headway.Job.fail], [method@Headway.Job.release] or [method@Headway.Job.postpone]. Only
 * the first of these calls has an effect. They never block and can be made from any thread. Until
 * then the library keeps the lease of the job alive, and freeing an unsettled job counts as a
 * failed attempt.
 *
 * A long job should watch [property@Headway.Job:cancellable], and can report
 * [method@Headway.Job.set_progress].
 *
 * [method@Headway.Client.list_failed] also returns jobs. Those are failed jobs, and settling them
 * has no effect.
 *
 * Since: 0.2
 */
struct _HeadwayJob
{
  GObject parent_instance;

  HeadwayEvent *event; /* owned */
  guint attempt;
  char *reason; /* owned, nullable */
  gint64 failed_at;
  GCancellable *cancellable; /* owned */

  char *receipt;    /* owned; NULL in a job from headway_client_list_failed(), as is `leases` */
  GMutex lock;      /* guards `leases` */
  HwLeases *leases; /* owned; NULL once the job is settled */
};

G_DEFINE_FINAL_TYPE (HeadwayJob, headway_job, G_TYPE_OBJECT)

/* --- Properties ------------------------------------------------------------------------------- */

static void
install_properties (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayJob:event:
     *
     * The event to process.
     *
     * Since: 0.2
     */
    { "event", HEADWAY_TYPE_EVENT, offsetof (HeadwayJob, event), HW_READ_ONLY },
    /**
     * HeadwayJob:attempt:
     *
     * The number of this attempt, starting at 1. For a failed job, the number of attempts that
     * were made.
     *
     * Since: 0.2
     */
    { "attempt", G_TYPE_UINT, offsetof (HeadwayJob, attempt), HW_READ_ONLY },
    /**
     * HeadwayJob:reason:
     *
     * The reason of the last attempt of a failed job, or `NULL` for any other job.
     *
     * Since: 0.2
     */
    { "reason", G_TYPE_STRING, offsetof (HeadwayJob, reason), HW_READ_ONLY },
    /**
     * HeadwayJob:failed-at:
     *
     * When the job failed for good, in microseconds since 1970, or 0 for any other job.
     *
     * Since: 0.2
     */
    { "failed-at", G_TYPE_INT64, offsetof (HeadwayJob, failed_at), HW_READ_ONLY },
    /**
     * HeadwayJob:cancellable:
     *
     * Is cancelled within two seconds after someone has cancelled the job or its lease has ended;
     * [method@Headway.Job.is_lease_lost] tells which. Stop working then, and settle the job. In
     * both cases, an acknowledgment still makes the job `done`.
     *
     * This needs no main loop, so handlers of the cancellable run in a thread of the library. In
     * GJS they run in the main loop.
     *
     * Since: 0.3
     */
    { "cancellable", G_TYPE_CANCELLABLE, offsetof (HeadwayJob, cancellable), HW_READ_ONLY },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

/**
 * headway_job_get_event:
 * @self: a job
 *
 * Gets [property@Headway.Job:event].
 *
 * Returns: (transfer none): the value
 *
 * Since: 0.2
 */
HeadwayEvent *
headway_job_get_event (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), NULL);

  return self->event;
}

/**
 * headway_job_get_attempt:
 * @self: a job
 *
 * Gets [property@Headway.Job:attempt].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
guint
headway_job_get_attempt (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), 0);

  return self->attempt;
}

/**
 * headway_job_get_reason:
 * @self: a job
 *
 * Gets [property@Headway.Job:reason].
 *
 * Returns: (nullable): the value
 *
 * Since: 0.2
 */
const char *
headway_job_get_reason (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), NULL);

  return self->reason;
}

/**
 * headway_job_get_failed_at:
 * @self: a job
 *
 * Gets [property@Headway.Job:failed-at].
 *
 * Returns: the value
 *
 * Since: 0.2
 */
gint64
headway_job_get_failed_at (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), 0);

  return self->failed_at;
}

/**
 * headway_job_get_cancellable:
 * @self: a job
 *
 * Gets [property@Headway.Job:cancellable].
 *
 * Returns: (transfer none): the value
 *
 * Since: 0.3
 */
GCancellable *
headway_job_get_cancellable (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), NULL);

  return self->cancellable;
}

/**
 * headway_job_is_lease_lost:
 * @self: a job
 *
 * Tells why [property@Headway.Job:cancellable] was cancelled.
 *
 * Returns: `TRUE` if the lease has expired or the attempt has timed out, so that another worker may
 *   have the job; `FALSE` if the job was cancelled, or neither has happened
 *
 * Since: 0.3
 */
gboolean
headway_job_is_lease_lost (HeadwayJob *self)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self), FALSE);

  return hw_lease_is_lost (self->cancellable);
}

/* --- Progress --------------------------------------------------------------------------------- */

/* Checks a result or a progress value before it is sent. headwayd would refuse the whole call for
 * an invalid value, and that call carries the updates of other jobs too. */
static gboolean
check_value (const char *name, const char *json, guint max_bytes, GError **error)
{
  const HwField limit = { .type = HW_FIELD_JSON, .maximum = max_bytes };
  g_autoptr (GError) cause = NULL;

  if (!g_utf8_validate (json, -1, NULL))
    return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION, _ ("\"%s\" is not valid UTF-8"),
                              name);
  return (hw_field_check_range (&limit, name, strlen (json), &cause) &&
          hw_json_validate (json, strlen (json), HW_RESULT_DEPTH_MAX, NULL, &cause)) ||
         hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION, "%s", cause->message);
}

/**
 * headway_job_set_progress:
 * @self: a job
 * @progress: the text of any JSON value, with at most 1024 bytes
 * @error: return location for an error
 *
 * Sets what [method@Headway.Client.list_jobs] shows as the progress of this job. It never blocks,
 * and can be called often: the latest value is sent once a second.
 *
 * Returns: `FALSE` if @progress is too long or not JSON
 *
 * Since: 0.3
 */
gboolean
headway_job_set_progress (HeadwayJob *self, const char *progress, GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self) && progress != NULL, FALSE);

  if (!check_value ("progress", progress, HW_PROGRESS_BYTES_MAX, error))
    return FALSE;
  g_mutex_lock (&self->lock);
  if (self->leases != NULL)
    hw_leases_set_progress (self->leases, self->receipt, progress);
  g_mutex_unlock (&self->lock);
  return TRUE;
}

/* --- Outcomes --------------------------------------------------------------------------------- */

/* Passes the outcome to the leases, unless the job is already settled. @nack: (transfer floating):
 * the options of the D-Bus method Nack(), or NULL to acknowledge. @result: (nullable): JSON, for an
 * acknowledgment. */
static void
settle (HeadwayJob *self, GVariant *nack, const char *result)
{
  g_autoptr (GVariant) options = nack != NULL ? g_variant_ref_sink (nack) : NULL;
  HwLeases *leases;

  g_return_if_fail (HEADWAY_IS_JOB (self));

  g_mutex_lock (&self->lock);
  leases = g_steal_pointer (&self->leases);
  g_mutex_unlock (&self->lock);
  if (leases == NULL)
    return;
  hw_leases_settle (leases, self->receipt, options, result);
  hw_leases_unref (leases);
}

static char *
shorten_reason (const char *reason)
{
  g_autoptr (GString) text = g_string_new (reason);

  if (text->len > 2 * REASON_END_BYTES)
    g_string_erase (text, REASON_END_BYTES, (gssize) (text->len - 2 * REASON_END_BYTES));
  /* A GVariant string must be valid UTF-8, and the cut may have split a character. */
  return g_utf8_make_valid (text->str, -1);
}

/* @terms: (transfer floating) (nullable): the options of Nack() besides the reason. */
static void
nack (HeadwayJob *self, const char *reason, GVariant *terms)
{
  g_autoptr (GVariant) held = terms != NULL ? g_variant_ref_sink (terms) : NULL;
  g_auto (GVariantDict) options = G_VARIANT_DICT_INIT (held);

  if (reason != NULL)
    g_variant_dict_insert_value (&options, "reason",
                                 g_variant_new_take_string (shorten_reason (reason)));
  settle (self, g_variant_dict_end (&options), NULL);
}

/**
 * headway_job_ack:
 * @self: a job
 *
 * Marks the job as done. The acknowledgment is sent in the background;
 * [method@Headway.Worker.flush] waits until headwayd has it.
 *
 * Since: 0.2
 */
void
headway_job_ack (HeadwayJob *self)
{
  settle (self, NULL, NULL);
}

/**
 * headway_job_ack_with_result:
 * @self: a job
 * @result: the text of any JSON value, with at most 64 KiB
 * @error: return location for an error
 *
 * Like [method@Headway.Job.ack], but headwayd keeps @result for those who list or await the job.
 *
 * Returns: `FALSE` if @result is too long or not JSON; the job is then not settled
 *
 * Since: 0.3
 */
gboolean
headway_job_ack_with_result (HeadwayJob *self, const char *result, GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_JOB (self) && result != NULL, FALSE);

  if (!check_value ("result", result, HW_RESULT_BYTES_MAX, error))
    return FALSE;
  settle (self, NULL, result);
  return TRUE;
}

/**
 * headway_job_nack:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the failed job
 *
 * Reports that this attempt failed. The job is delivered again after the retry delay of its group,
 * or fails for good if it has no attempts left.
 *
 * Since: 0.2
 */
void
headway_job_nack (HeadwayJob *self, const char *reason)
{
  nack (self, reason, NULL);
}

/**
 * headway_job_nack_with_delay:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the failed job
 * @delay_ms: the delay before the next attempt; values above one hour count as one hour
 *
 * Like [method@Headway.Job.nack], but with a delay of your own.
 *
 * Since: 0.2
 */
void
headway_job_nack_with_delay (HeadwayJob *self, const char *reason, guint delay_ms)
{
  nack (self, reason, g_variant_new_parsed ("{'delay-ms': <%u>}", MIN (delay_ms, DELAY_MAX_MS)));
}

/**
 * headway_job_fail:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the failed job
 *
 * Fails the job for good, because another attempt would not help.
 *
 * Since: 0.2
 */
void
headway_job_fail (HeadwayJob *self, const char *reason)
{
  nack (self, reason, g_variant_new_parsed ("{'retry': <false>}"));
}

/**
 * headway_job_release:
 * @self: a job
 *
 * Returns the job to its group immediately, without counting this attempt.
 *
 * Since: 0.2
 */
void
headway_job_release (HeadwayJob *self)
{
  nack (self, NULL, g_variant_new_parsed ("{'release': <true>}"));
}

/**
 * headway_job_postpone:
 * @self: a job
 * @reason: (nullable): why the job has to wait; lists of jobs show this while it waits
 * @delay_ms: the delay before the job starts again; values above one day count as one day
 *
 * Returns the job to its group for later, without counting this attempt. It is meant for a job
 * that cannot run yet, such as one that has met the rate limit of a remote service.
 *
 * Since: 0.5
 */
void
headway_job_postpone (HeadwayJob *self, const char *reason, guint delay_ms)
{
  /* headwayd limits `delay-ms` to the length of the longest lease, and refuses a higher value. */
  nack (self, reason,
        g_variant_new_parsed ("{'release': <true>, 'delay-ms': <%u>}",
                              (guint) MIN (delay_ms, HW_LEASE_MS_MAX)));
}

/* --- Construction ----------------------------------------------------------------------------- */

static void
headway_job_finalize (GObject *object)
{
  HeadwayJob *self = HEADWAY_JOB (object);

  if (self->leases != NULL)
    headway_job_nack (self, "the worker dropped the job without acknowledging it");
  g_clear_object (&self->event);
  g_clear_object (&self->cancellable);
  g_mutex_clear (&self->lock);
  g_free (self->reason);
  g_free (self->receipt);
  G_OBJECT_CLASS (headway_job_parent_class)->finalize (object);
}

static void
headway_job_class_init (HeadwayJobClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = headway_job_finalize;
  install_properties (G_OBJECT_CLASS (klass));
}

static void
headway_job_init (HeadwayJob *self)
{
  g_mutex_init (&self->lock);
}

HeadwayJob *
hw_job_new (HwLeases *leases, const HwLease *lease)
{
  HeadwayJob *self = g_object_new (HEADWAY_TYPE_JOB, NULL);

  self->leases = hw_leases_ref (leases);
  self->receipt = lease->receipt;
  self->attempt = lease->attempt;
  self->event = lease->event;
  self->cancellable = lease->cancellable;
  return self;
}

HeadwayJob *
hw_job_new_failed (GVariant *entry)
{
  HeadwayJob *self = g_object_new (HEADWAY_TYPE_JOB, NULL);
  g_autoptr (GVariant) event = NULL;

  g_variant_get (entry, "(usx@*)", &self->attempt, &self->reason, &self->failed_at, &event);
  self->event = hw_received_from_result (event);
  self->cancellable = g_cancellable_new ();
  return self;
}
