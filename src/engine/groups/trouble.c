/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/trouble.h"

#define LOG_INTERVAL_US ((gint64) 60 * G_USEC_PER_SEC)

void
hw_trouble_note (HwTrouble *self, HwTroubleKind kind, guint64 n, const GError *cause)
{
  self->n[kind] += n;
  if (self->causes[kind] == NULL && cause != NULL)
    self->causes[kind] = g_strdup (cause->message);
}

/* Returns: (transfer full). */
static char *
describe (const HwGroup *self, HwTroubleKind kind, guint64 n, const char *cause)
{
  if (kind == HW_TROUBLE_UNKNOWN_LOSS)
    return g_strdup ("may have lost jobs: the bus has lost events that the group had not finished");
  if (kind == HW_TROUBLE_LOST_JOBS)
    return g_strdup_printf ("has lost %" G_GUINT64_FORMAT " job%s because %s; a durable bus with "
                            "when-full \"refuse\" keeps them",
                            n, n > 1 ? "s" : "",
                            self->groups->is_durable
                              ? "the events were removed first"
                              : "the bus is in memory, and was full or went through a reboot");
  if (kind == HW_TROUBLE_QUOTA)
    return g_strdup_printf ("starts no further job until others are finished or discarded: %s",
                            cause);
  return g_strdup_printf ("has dropped %" G_GUINT64_FORMAT " report%s: %s", n, n > 1 ? "s" : "",
                          cause);
}

void
hw_group_log_trouble (HwGroup *self, gboolean is_last)
{
  HwTrouble *trouble = self->trouble;
  gint64 now_us = hw_groups_get_time (self->groups).monotonic_us;
  gboolean is_due = is_last || now_us >= trouble->next_log_us;

  for (HwTroubleKind kind = 0; kind < HW_N_TROUBLES && is_due; kind++)
    if (trouble->n[kind] > 0)
      {
        g_autofree char *cause = g_steal_pointer (&trouble->causes[kind]);
        g_autofree char *text = describe (self, kind, trouble->n[kind], cause);

        g_warning ("group \"%s\" of bus \"%s\" %s", self->name, self->groups->log->name, text);
        trouble->n[kind] = 0;
        trouble->next_log_us = now_us + LOG_INTERVAL_US;
      }
}
