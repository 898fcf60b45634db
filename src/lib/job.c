/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/job.h"

#include "lib/operations.h"
#include "lib/properties.h"

/* headwayd keeps less than this, and a longer text could exceed the limit of a request. */
#define REASON_BYTES_MAX 4096
#define DELAY_MAX_MS     (60 * 60 * 1000)

/**
 * HeadwayJob:
 *
 * An event that a consumer group has handed to a [class@Headway.Worker].
 *
 * Settle each job with [method@Headway.Job.ack], [method@Headway.Job.nack],
 * [method@Headway.Job.fail] or [method@Headway.Job.release]. Only the first of these calls has an
 * effect. They never block and can be made from any thread. Until then the library keeps the lease
 * of the job alive, and freeing an unsettled job counts as a failed attempt.
 *
 * [method@Headway.Client.list_failed] also returns jobs. Those are dead letters, and settling them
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

  char *receipt;    /* owned, nullable */
  HwLeases *leases; /* owned, atomic; NULL once the job is settled */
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
     * The number of this attempt, starting at 1. For a dead letter, the number of attempts that
     * were made.
     *
     * Since: 0.2
     */
    { "attempt", G_TYPE_UINT, offsetof (HeadwayJob, attempt), HW_READ_ONLY },
    /**
     * HeadwayJob:reason:
     *
     * Why the last attempt of a dead letter failed, or `NULL` for any other job.
     *
     * Since: 0.2
     */
    { "reason", G_TYPE_STRING, offsetof (HeadwayJob, reason), HW_READ_ONLY },
    /**
     * HeadwayJob:failed-at:
     *
     * When a dead letter failed, in microseconds since 1970, or 0 for any other job.
     *
     * Since: 0.2
     */
    { "failed-at", G_TYPE_INT64, offsetof (HeadwayJob, failed_at), HW_READ_ONLY },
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

/* --- Outcomes --------------------------------------------------------------------------------- */

/* @nack: (transfer floating): NULL acknowledges. */
static void
settle (HeadwayJob *self, GVariant *nack)
{
  g_autoptr (GVariant) options = nack != NULL ? g_variant_ref_sink (nack) : NULL;
  HwLeases *leases;

  g_return_if_fail (HEADWAY_IS_JOB (self));

  leases = g_atomic_pointer_exchange (&self->leases, NULL);
  if (leases == NULL)
    return;
  hw_leases_settle (leases, self->receipt, options);
  hw_leases_unref (leases);
}

/* @key: (nullable): a further option, with the floating @value. */
static void
nack (HeadwayJob *self, const char *reason, const char *key, GVariant *value)
{
  g_auto (GVariantDict) options = G_VARIANT_DICT_INIT (NULL);

  if (reason != NULL)
    g_variant_dict_insert_value (&options, "reason",
                                 g_variant_new_take_string (g_utf8_make_valid (
                                   reason, (gssize) strnlen (reason, REASON_BYTES_MAX))));
  if (key != NULL)
    g_variant_dict_insert_value (&options, key, value);
  settle (self, g_variant_dict_end (&options));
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
  settle (self, NULL);
}

/**
 * headway_job_nack:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the dead letter
 *
 * Reports that this attempt failed. The job is delivered again after the retry delay of its group,
 * or becomes a dead letter if it has no attempts left.
 *
 * Since: 0.2
 */
void
headway_job_nack (HeadwayJob *self, const char *reason)
{
  nack (self, reason, NULL, NULL);
}

/**
 * headway_job_nack_with_delay:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the dead letter
 * @delay_ms: the delay before the next attempt; values above one hour count as one hour
 *
 * Like [method@Headway.Job.nack], but with a delay of your own.
 *
 * Since: 0.2
 */
void
headway_job_nack_with_delay (HeadwayJob *self, const char *reason, guint delay_ms)
{
  nack (self, reason, "delay-ms", g_variant_new_uint32 (MIN (delay_ms, DELAY_MAX_MS)));
}

/**
 * headway_job_fail:
 * @self: a job
 * @reason: (nullable): why the attempt failed; it is kept with the dead letter
 *
 * Makes the job a dead letter immediately, because another attempt would not help.
 *
 * Since: 0.2
 */
void
headway_job_fail (HeadwayJob *self, const char *reason)
{
  nack (self, reason, "retry", g_variant_new_boolean (FALSE));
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
  nack (self, NULL, "release", g_variant_new_boolean (TRUE));
}

/* --- Construction ----------------------------------------------------------------------------- */

static void
headway_job_finalize (GObject *object)
{
  HeadwayJob *self = HEADWAY_JOB (object);

  if (self->leases != NULL)
    headway_job_nack (self, "the worker dropped the job without acknowledging it");
  g_clear_object (&self->event);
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
}

HeadwayJob *
hw_job_new (HwLeases *leases, const HwLease *lease)
{
  HeadwayJob *self = g_object_new (HEADWAY_TYPE_JOB, NULL);

  self->leases = hw_leases_ref (leases);
  self->receipt = lease->receipt;
  self->attempt = lease->attempt;
  self->event = lease->event;
  return self;
}

HeadwayJob *
hw_job_new_failed (GVariant *entry)
{
  HeadwayJob *self = g_object_new (HEADWAY_TYPE_JOB, NULL);
  g_autoptr (GVariant) event = NULL;

  g_variant_get (entry, "(usx@*)", &self->attempt, &self->reason, &self->failed_at, &event);
  self->event = hw_received_from_result (event);
  return self;
}
