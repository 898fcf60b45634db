/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/reports.h"

#include "base/error.h"
#include "base/names.h"
#include "engine/groups/costs.h"
#include "engine/groups/trouble.h"

#include <string.h>

/* Reports without a guarantee are left out while this many are waiting. */
#define OPTIONAL_MAX (HW_REPORTS_MAX / 2)

/* Both are indexed by HwReportType. */
const char *const hw_report_types[] = { "job_started", "job_progress", "job_retrying",
                                        "job_done",    "job_failed",   "job_cancelled",
                                        NULL };
static const char *const details[] = { NULL, "progress", "reason", "result", "reason", "reason" };

/* A line with type and topic, and then the data. */
static char *
print_report (const HwGroupRecord *record)
{
  const HwReport *self = (const HwReport *) record;

  return g_strdup_printf ("%s\t%s\n%s", hw_report_types[self->type], self->topic, self->data);
}

static gsize
measure (const HwReport *self)
{
  return strlen (self->topic) + strlen (self->data);
}

static HwReport *
add (HwGroup *group, guint64 number, HwReportType type, const char *topic, const char *data)
{
  static const HwGroupRecordKind kind = { "report", print_report };
  HwReport *self = g_new (HwReport, 1);

  *self = (HwReport){
    { number, type >= HW_REPORT_DONE ? &kind : NULL }, type, 0, g_strdup (topic), g_strdup (data)
  };
  g_tree_insert (group->reports->waiting, &self->record.number, self);
  group->reports->last_number = MAX (group->reports->last_number, number);
  hw_costs_add (group->costs, HW_COST_TEXTS, 1, (gint64) measure (self));
  return self;
}

void
hw_group_remove_first_report (HwGroup *self, const GError *error)
{
  HwReport *first = hw_tree_peek (self->reports->waiting);

  if (error != NULL)
    hw_group_count_dropped_report (self, error);
  hw_group_delete_record (self, &first->record);
  hw_group_touch (self);
  g_tree_remove (self->reports->waiting, &first->record.number);
  hw_costs_add (self->costs, HW_COST_TEXTS, -1, -(gint64) measure (first));
  g_free (first->topic);
  g_free (first->data);
  g_free (first);
}

void
hw_group_count_dropped_report (HwGroup *self, const GError *error)
{
  self->reports->n_dropped++;
  hw_trouble_note (self->trouble, HW_TROUBLE_DROPPED_REPORTS, 1, error);
  if (!self->groups->is_stopped)
    hw_metrics_add (self->groups->metrics, HW_METRIC_REPORTS_DROPPED, 1);
  hw_group_touch (self);
}

gboolean
hw_group_load_report (HwGroup *self, guint64 number, const char *text)
{
  g_auto (GStrv) parts = g_strsplit_set (text, "\t\n", 3);
  guint type = g_strv_length (parts) == 3 ? hw_name_find (hw_report_types, parts[0]) : 0;

  if (type < HW_REPORT_DONE || hw_report_types[type] == NULL)
    return FALSE;
  hw_group_load_record (self, &add (self, number, type, parts[1], parts[2])->record);
  return TRUE;
}

void
hw_reports_load (HwReports *self, const guint64 *head)
{
  self->n_dropped = head[HW_HEAD_DROPPED_REPORTS];
}

/* --- New reports ----------------------------------------------------------------------------- */

/* Returns: (transfer full): the data up to its closing brace. */
static GString *
begin_data (const HwGroup *group, const HwJobFacts *job)
{
  const char *principal = job->origin.principal != NULL ? job->origin.principal->name : "";
  GString *data = g_string_new (NULL);

  /* The names of buses and groups need no escaping. */
  g_string_printf (data,
                   "{\"bus\":\"%s\",\"group\":\"%s\",\"id\":%" G_GUINT64_FORMAT ",\"principal\":",
                   group->groups->log->name, group->name, job->id);
  hw_json_append_string (data, principal, strlen (principal));
  g_string_append_printf (data, ",\"attempts\":%u", job->attempts);
  return data;
}

static gboolean
afford (HwGroup *group, HwReportType type, const GString *data, GError **error)
{
  return hw_group_afford (group, HW_COST_TEXTS, 1, data->len,
                          type >= HW_REPORT_DONE ? HW_PRIORITY_LEASE : HW_PRIORITY_OPTIONAL, error);
}

/* A report is better without its detail than not at all. */
static void
append_detail (HwGroup *group, GString *data, HwReportType type, const char *detail)
{
  const HwLimits *limits = group->groups->log->usage.budget->limits;
  gsize length = data->len;

  g_string_append_printf (data, ",\"%s\":", details[type]);
  if (g_str_equal (details[type], "reason"))
    hw_json_append_string (data, detail, strlen (detail));
  else
    g_string_append (data, detail);
  if ((limits == NULL || data->len + HW_TOPIC_MAX < limits->event_max_bytes) &&
      afford (group, type, data, NULL))
    return;
  g_string_append (g_string_truncate (data, length),
                   type == HW_REPORT_DONE ? ",\"resultExpired\":true" : "");
}

void
hw_group_report (HwGroup *self, const HwJobFacts *job, HwReportType type, const char *detail)
{
  g_autoptr (GString) data = NULL;
  g_autoptr (GError) error = NULL;
  HwReport *report;

  if (!hw_group_reports (self) || self->is_deleted ||
      (type < HW_REPORT_DONE && hw_group_count_reports (self) >= OPTIONAL_MAX))
    return;
  data = begin_data (self, job);
  /* The report of a job that has run takes the place of that job, so it is always affordable. */
  if ((type < HW_REPORT_DONE || job->attempts == 0) && !afford (self, type, data, &error))
    {
      if (type >= HW_REPORT_DONE)
        hw_group_count_dropped_report (self, error);
      return;
    }
  if (detail != NULL)
    append_detail (self, data, type, detail);
  report = add (self, self->reports->last_number + 1, type,
                job->origin.topic != NULL ? job->origin.topic : hw_report_types[type],
                g_string_append_c (data, '}')->str);
  /* A leader commits the report and the outcome together. */
  if (type >= HW_REPORT_DONE && self->groups->is_durable && !hw_log_is_led_here (self->groups->log))
    report->flush = self->groups->flushes->n_begun + 1;
  hw_group_touch_record (self, &report->record);
  hw_groups_wake (self->groups);
}
