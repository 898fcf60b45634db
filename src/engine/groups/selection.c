/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/selection.h"

#include "base/error.h"
#include "base/names.h"
#include "base/units.h"

#include <string.h>

#define WAIT_SECONDS_MAX 60

#define UNFINISHED (1u << HW_STATUS_WAITING | 1u << HW_STATUS_RUNNING | 1u << HW_STATUS_RETRYING)
#define FAILED     (1u << HW_STATUS_FAILED)

static gboolean
refuse (const char *message, GError **error)
{
  g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_OPTION, message);
  return FALSE;
}

static int
compare_ids (gconstpointer a, gconstpointer b)
{
  return (*(const guint64 *) a > *(const guint64 *) b) -
         (*(const guint64 *) a < *(const guint64 *) b);
}

static GArray *
sort_ids (GVariant *list)
{
  gsize n;
  const guint64 *given = g_variant_get_fixed_array (list, &n, sizeof *given);
  GArray *ids = g_array_append_vals (g_array_new (FALSE, FALSE, sizeof *given), given, (guint) n);

  g_array_sort (ids, compare_ids);
  return ids;
}

/* @lists: each may have commas. */
static gboolean
parse_states (const char *const *lists, guint *states, GError **error)
{
  g_autofree char *list = g_strjoinv (",", (char **) lists);
  g_auto (GStrv) names = g_strsplit (*list != '\0' ? list : ",", ",", -1);

  *states = 0;
  for (char **name = names; *name != NULL; name++)
    {
      guint status = hw_name_find (hw_job_status_names, g_strstrip (*name));

      if (hw_job_status_names[status] == NULL)
        return refuse (
          "invalid state; expected waiting, running, retrying, done, failed, cancelled "
          "or unknown",
          error);
      *states |= 1u << status;
    }
  return TRUE;
}

static gboolean
parse_after (HwSelection *self, const char *text, GError **error)
{
  g_auto (GStrv) parts = g_strsplit (text, ".", 2);

  if (parts[0] == NULL ||
      !g_ascii_string_to_unsigned (parts[0], 10, 0, HW_ID_MAX, &self->after_id, NULL))
    return refuse ("invalid value for \"after\"; expected an id, or the \"next\" of a page", error);
  self->after_group = g_strdup (parts[1]);
  return TRUE;
}

static gboolean
parse_wait (HwSelection *self, const char *text, GError **error)
{
  if (!hw_duration_parse (text, G_TIME_SPAN_SECOND, &self->wait_us) ||
      self->wait_us > WAIT_SECONDS_MAX * G_TIME_SPAN_SECOND)
    return refuse ("invalid value for \"wait\"; expected a duration of at most " G_STRINGIFY (
                     WAIT_SECONDS_MAX) " seconds, such as 30 or 500ms",
                   error);
  return self->wait_us == 0 || self->ids != NULL ||
         (self->topics == NULL && self->principal == NULL) ||
         refuse ("\"wait\" applies to ids or to whole groups, not to a topic or principal", error);
}

/* Returns: the states that the operation applies to. @default_states: (out): those of them that it
 * selects if the request names none. */
static guint
get_states (const HwRequest *request, guint *default_states)
{
  gboolean has_ids = request->ids != NULL;
  guint all = request->operation == HW_OPERATION_LIST_JOBS
                ? UNFINISHED | FAILED | HW_STATUSES_WITHOUT_JOB
              : request->operation == HW_OPERATION_CANCEL_JOBS ? UNFINISHED | FAILED
              : request->operation == HW_OPERATION_RETRY_JOBS  ? 1u << HW_STATUS_RETRYING | FAILED
                                                               : FAILED;

  *default_states = has_ids ? all
                    : request->operation == HW_OPERATION_CANCEL_JOBS
                      ? UNFINISHED
                      : all & ~HW_STATUSES_WITHOUT_JOB;
  return all;
}

gboolean
hw_selection_parse (HwSelection *self, const HwRequest *request, GError **error)
{
  guint applicable = get_states (request, &self->states);
  gboolean is_narrowed = request->ids != NULL || request->states != NULL ||
                         request->topics != NULL || request->principal != NULL;

  self->groups = g_ptr_array_new ();
  self->tracked = g_ptr_array_new ();
  self->ids = request->ids != NULL ? sort_ids (request->ids) : NULL;
  self->principal = g_strdup (request->principal);
  self->after_id = MIN (request->after_id, HW_ID_MAX);
  if ((request->operation == HW_OPERATION_CANCEL_JOBS ||
       request->operation == HW_OPERATION_RETRY_JOBS) &&
      request->is_all == is_narrowed)
    return refuse (
      "expected either \"all\" or some of \"ids\", \"states\", \"topics\" and \"principal\"",
      error);
  if ((request->states != NULL && !parse_states (request->states, &self->states, error)) ||
      (request->topics != NULL &&
       (self->topics = hw_filter_new (request->topics, NULL, error)) == NULL))
    return FALSE;
  self->states &= applicable;
  return (request->after == NULL || parse_after (self, request->after, error)) &&
         (request->wait == NULL || parse_wait (self, request->wait, error));
}

void
hw_selection_clear (HwSelection *self)
{
  g_clear_pointer (&self->groups, g_ptr_array_unref);
  g_clear_pointer (&self->tracked, g_ptr_array_unref);
  g_clear_pointer (&self->ids, g_array_unref);
  g_clear_pointer (&self->topics, hw_filter_unref);
  g_clear_pointer (&self->principal, g_free);
  g_clear_pointer (&self->after_group, g_free);
}

gsize
hw_selection_measure (const HwSelection *self)
{
  gsize bytes = self->groups->len * sizeof (gpointer) +
                (self->ids != NULL ? self->ids->len * sizeof (guint64) : 0);

  for (guint i = 0; self->topics != NULL && self->topics->patterns[i] != NULL; i++)
    bytes += strlen (self->topics->patterns[i]) + sizeof (gpointer);
  return bytes;
}
