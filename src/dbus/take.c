/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/take.h"

#include "base/clock.h"
#include "dbus/variant.h"
#include "engine/options.h"

/* A call first waits for jobs, and then, rarely, until its peer has read enough earlier replies. */
typedef struct
{
  HwDBusCall *call; /* owned until it is answered */
  HwDBusCharge charge;
  HwBus *bus;         /* owned */
  char *group;        /* owned */
  HwJobTake *waiting; /* borrowed, NULL once the engine has answered */
  HwTaken taken;      /* points into `jobs` */
  GArray *jobs;       /* owned: HwLeasedJob, with references to the events */
  HwDBusWaiter waiter;
  GList link; /* in the takes of the door */
} Take;

/* A connection that has named a worker. */
typedef struct
{
  HwDBusDoor *door; /* owned */
  HwDBusPeer *peer; /* owned */
  HwDBusCharge charge;
} Worker;

/* --- Answers --------------------------------------------------------------------------------- */

static void
job_clear (gpointer data)
{
  hw_event_unref (((HwLeasedJob *) data)->event);
}

/* Returns: (transfer full): the call, which is still to be answered. */
static HwDBusCall *
take_free (Take *self)
{
  HwDBusCall *call = self->call;

  g_queue_unlink (&call->door->takes, &self->link);
  hw_dbus_charge_release (&self->charge);
  hw_dbus_waiter_cancel (&self->waiter);
  g_array_unref (self->jobs);
  g_object_unref (self->bus);
  g_free (self->group);
  g_free (self);
  return call;
}

static void
send_jobs (Take *self)
{
  GVariantBuilder jobs, info;

  g_variant_builder_init (&jobs, G_VARIANT_TYPE ("a(su" HW_VARIANT_EVENT ")"));
  for (guint i = 0; i < self->jobs->len; i++)
    {
      const HwLeasedJob *job = &g_array_index (self->jobs, HwLeasedJob, i);

      g_variant_builder_add (&jobs, "(su@" HW_VARIANT_EVENT ")", job->receipt, job->attempt,
                             hw_variant_new_event (job->event, 0));
    }
  g_variant_builder_init (&info, G_VARIANT_TYPE_VARDICT);
  hw_dbus_add (&info, "lost", "t", self->taken.lost);
  hw_dbus_add (&info, "lost-unknown", "b", self->taken.lost_unknown);
  hw_dbus_add (&info, "empty", "b", self->taken.is_empty);
  hw_dbus_call_deliver (take_free (self),
                        g_variant_new ("(a(su" HW_VARIANT_EVENT ")a{sv})", &jobs, &info));
}

/* Jobs that the caller has never seen must not lose an attempt. */
static void
give_back (Take *self)
{
  const HwNackOptions release = { .delay_ms = HW_UNSET, .is_release = TRUE };
  g_autofree const char **receipts = g_new0 (const char *, self->jobs->len + 1);
  HwInstant now = hw_clock_now ();
  HwGroup *group;

  if (self->waiting != NULL)
    {
      hw_take_cancel (g_steal_pointer (&self->waiting), now);
      return;
    }
  group = hw_engine_find_group (self->call->door->engine, &self->call->peer->caller, self->bus,
                                self->group, HW_GROUP_ACCESS_WORK, now, NULL);
  for (guint i = 0; i < self->jobs->len; i++)
    receipts[i] = g_array_index (self->jobs, HwLeasedJob, i).receipt;
  if (group != NULL)
    hw_group_nack (group, receipts, &release, now, NULL);
  g_array_set_size (self->jobs, 0);
}

static void
on_room (HwDBusWaiter *waiter)
{
  send_jobs (HW_DBUS_OWNER (waiter, Take, waiter));
}

static void
on_late (HwDBusWaiter *waiter)
{
  Take *self = HW_DBUS_OWNER (waiter, Take, waiter);
  GError *error = hw_dbus_account_new_error (&self->call->peer->account);

  give_back (self);
  hw_dbus_call_fail (take_free (self), error);
}

static void
on_taken (const HwTaken *taken, const GError *error, gpointer user_data)
{
  Take *self = user_data;
  HwDBusAccount *account = &self->call->peer->account;
  gsize bytes = 0;

  self->waiting = NULL;
  if (taken == NULL)
    {
      hw_dbus_call_fail (take_free (self), g_error_copy (error));
      return;
    }
  g_array_append_vals (self->jobs, taken->jobs, taken->n_jobs);
  self->taken = *taken;
  self->taken.jobs = (const HwLeasedJob *) self->jobs->data;
  for (guint i = 0; i < taken->n_jobs; i++)
    bytes += hw_event_get_size (hw_event_ref (taken->jobs[i].event));
  if (bytes == 0 || hw_dbus_account_get_room (account, bytes) > 0)
    send_jobs (self);
  else
    hw_dbus_waiter_wait (&self->waiter, account, bytes, 0);
}

/* --- Calls that end early -------------------------------------------------------------------- */

/* @peer, @path: (nullable): NULL for any. Returns: (transfer none) (nullable). */
static Take *
find_take (HwDBusDoor *door, const HwDBusPeer *peer, const char *path)
{
  for (GList *at = door->takes.head; at != NULL; at = at->next)
    {
      Take *take = at->data;

      if ((peer == NULL || take->call->peer == peer) &&
          (path == NULL || g_str_equal (take->call->object->path, path)))
        return take;
    }
  return NULL;
}

static void
end_without_jobs (Take *self)
{
  give_back (self);
  send_jobs (self);
}

static void
on_peer_left (HwDBusCharge *charge)
{
  end_without_jobs (HW_DBUS_OWNER (charge, Take, charge));
}

void
hw_dbus_take_cancel (HwDBusCall *call)
{
  Take *take;

  while ((take = find_take (call->door, call->peer, call->object->path)) != NULL)
    end_without_jobs (take);
}

void
hw_dbus_take_stop_all (HwDBusDoor *door)
{
  Take *take;

  while ((take = find_take (door, NULL, NULL)) != NULL)
    {
      give_back (take);
      hw_dbus_call_refuse (take_free (take), HW_ERROR_UNAVAILABLE, "headwayd is stopping");
    }
}

/* --- Workers --------------------------------------------------------------------------------- */

static void
abandon_jobs (HwEngine *engine, HwDBusPeer *peer)
{
  g_autoptr (GPtrArray) buses = hw_engine_list (engine, NULL);

  for (guint i = 0; i < buses->len; i++)
    {
      g_autoptr (GPtrArray) groups = hw_engine_list_groups (engine, &peer->caller, buses->pdata[i]);

      for (guint j = 0; j < groups->len; j++)
        hw_group_abandon (groups->pdata[j], peer->name, hw_clock_now ());
    }
}

static void
on_worker_left (HwDBusCharge *charge)
{
  Worker *self = HW_DBUS_OWNER (charge, Worker, charge);
  Take *take;

  while ((take = find_take (self->door, self->peer, NULL)) != NULL)
    end_without_jobs (take);
  /* A stopping headwayd drops all peers, but their jobs go on, and the leases outlive it. */
  if (!self->door->is_shut_down)
    abandon_jobs (self->door->engine, self->peer);
  hw_dbus_peer_unref (self->peer);
  hw_dbus_door_unref (self->door);
  g_free (self);
}

/* The name that the client chose is not used: the workers of one process die together, so a job
 * that may have killed it has to be alone on the whole connection. */
const char *
hw_dbus_watch_worker (HwDBusCall *call, const char *option)
{
  HwDBusPeer *peer = call->peer;
  Worker *self;

  if (option == NULL || peer->has_left)
    return NULL;
  if (peer->counts[HW_DBUS_CHARGE_WORKER] == 0)
    {
      self = g_new0 (Worker, 1);
      self->door = hw_dbus_door_ref (call->door);
      self->peer = hw_dbus_peer_ref (peer);
      hw_dbus_charge_take (&self->charge, peer, HW_DBUS_CHARGE_WORKER, 0, on_worker_left, NULL);
    }
  return peer->name;
}

/* --- Take() ---------------------------------------------------------------------------------- */

typedef struct
{
  guint max;
  guint wait_ms;
  guint lease_ms;
  const char **ack; /* owned array, nullable */
  gboolean until_empty;
  const char *worker; /* nullable */
} Options;

#define AT(member) G_STRUCT_OFFSET (Options, member)

static const HwOptionSpec specs[] = {
  { "max", HW_OPTION_UINT32, AT (max), 1, HW_TAKE_JOBS_MAX },
  { "wait-ms", HW_OPTION_UINT32, AT (wait_ms), 0, HW_TAKE_WAIT_MS_MAX },
  { "lease-ms", HW_OPTION_UINT32, AT (lease_ms), 1, HW_LEASE_MS_MAX },
  { "ack", HW_OPTION_STRV, AT (ack), 0, HW_RECEIPTS_MAX },
  { "until-empty", HW_OPTION_BOOLEAN, AT (until_empty) },
  { "worker", HW_OPTION_STRING, AT (worker), 1, HW_DBUS_WORKER_MAX },
  { NULL },
};

static gboolean
ask_engine (Take *self, const Options *given, GError **error)
{
  HwTakeOptions options = { .max = given->max,
                            .wait_ms = given->wait_ms,
                            .lease_ms = given->lease_ms,
                            .until_empty = given->until_empty };
  HwEngine *engine = self->call->door->engine;
  const HwCaller *caller = &self->call->peer->caller;
  HwInstant now = hw_clock_now ();
  HwGroup *group;

  if (!hw_take_options_check (&options, error))
    return FALSE;
  /* A worker has created its group with options, which a deleted group must not come back without.
   */
  if (given->worker != NULL)
    group = hw_engine_find_group (engine, caller, self->bus, self->group, HW_GROUP_ACCESS_WORK, now,
                                  error);
  else
    group = hw_engine_put_group (engine, caller, self->bus, self->group, NULL, now, NULL, error);
  if (group == NULL || (given->ack != NULL && !hw_group_ack (group, given->ack, now, error)))
    return FALSE;
  options.worker = hw_dbus_watch_worker (self->call, given->worker);
  self->waiting = hw_group_take (group, caller, &options, now, on_taken, self, error);
  return self->waiting != NULL;
}

void
hw_dbus_take_start (HwDBusCall *call, HwBus *bus, const char *name)
{
  g_autoptr (GVariant) dictionary = g_variant_get_child_value (call->arguments, 0);
  Options options = { .max = 1, .wait_ms = HW_TAKE_WAIT_MS_MAX, .lease_ms = HW_LEASE_MS_DEFAULT };
  Take *self = g_new (Take, 1);
  GError *error = NULL;

  *self = (Take){
    .call = call,
    .bus = g_object_ref (bus),
    .group = g_strdup (name),
    .jobs = g_array_new (FALSE, FALSE, sizeof (HwLeasedJob)),
    .waiter = { .go = on_room, .expire = on_late },
    .link = { .data = self },
  };
  g_array_set_clear_func (self->jobs, job_clear);
  g_queue_push_tail_link (&call->door->takes, &self->link);
  if (!hw_options_parse (dictionary, specs, &options, NULL, &error) ||
      !hw_dbus_charge_take (&self->charge, call->peer, HW_DBUS_CHARGE_CALL, 0, on_peer_left,
                            &error) ||
      !ask_engine (self, &options, &error))
    hw_dbus_call_fail (take_free (self), error);
  g_free (options.ack);
}
