/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/survey.h"

#include "base/clock.h"
#include "engine/requests.h"

#define INTERVAL_US (G_USEC_PER_SEC / 2)

/* Each request costs the leader a few statements, so their number per tick is limited. A machine
 * with many buses therefore asks about each one less often. */
#define SURVEYS_PER_TICK 8
#define TICK_US          (200 * G_TIME_SPAN_MILLISECOND)

/* A leader that is silent for this long may be frozen, and its last answer is no longer shown. */
#define SILENCE_US (3 * G_USEC_PER_SEC)

typedef struct
{
  HwLeader *leader; /* owned */
  HwReplyTo reply_to;
} Survey;

static void
on_groups (const HwReply *reply, const GError *error, gpointer user_data)
{
  g_autofree Survey *self = user_data;
  g_autoptr (HwLeader) leader = self->leader;
  HwLog *log = leader->member->log;

  leader->is_surveyed = FALSE;
  g_clear_pointer (&log->cluster.led_groups, g_array_unref);
  if (reply == NULL)
    return;
  log->cluster.led_groups = g_array_new (FALSE, FALSE, sizeof (HwGroupInfo));
  for (guint i = 0; reply->items != NULL && i < reply->items->len; i++)
    {
      const HwGroupInfo *group = &g_array_index (reply->items, HwGroupInfo, i);
      const HwGroupInfo kept = {
        .options.is_paused = group->options.is_paused,
        .counts = group->counts,
        .n_workers = group->n_workers,
        .blocked = g_intern_string (group->blocked != NULL ? group->blocked : ""),
      };

      g_array_append_val (log->cluster.led_groups, kept);
    }
}

static void
ask (HwLeader *leader)
{
  HwLog *log = leader->member->log;
  Survey *self = g_new (Survey, 1);

  *self = (Survey){ g_rc_box_acquire (leader), { on_groups, self } };
  leader->is_surveyed = TRUE;
  leader->survey_us = g_get_monotonic_time ();
  hw_engine_request (leader->member->machine->engine,
                     &(HwCaller){ .principal = log->system, .may_all = TRUE }, log->bus,
                     &(HwRequest){ .operation = HW_OPERATION_LIST_GROUPS }, hw_clock_now (),
                     &self->reply_to);
}

void
hw_survey_tick (HwMachine *machine)
{
  gint64 interval_us = MAX (INTERVAL_US, machine->members.length / SURVEYS_PER_TICK * TICK_US);
  guint n = 0;

  for (GList *at = machine->members.head; at != NULL; at = at->next)
    {
      HwMember *member = at->data;
      gint64 age_us = g_get_monotonic_time () - member->leader->survey_us;
      gboolean is_needed = machine->engine->stats != NULL && member->step == HW_MEMBER_FOLLOWING &&
                           member->log->cluster.leader != NULL && !member->log->bus->is_closing &&
                           member->leader->step != HW_LEADER_LEADING;

      if (!is_needed || (member->leader->is_surveyed && age_us >= SILENCE_US))
        g_clear_pointer (&member->log->cluster.led_groups, g_array_unref);
      else if (!member->leader->is_surveyed && age_us >= interval_us && n++ < SURVEYS_PER_TICK)
        ask (member->leader);
    }
}
