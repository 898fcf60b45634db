/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/selection.h"

#include "base/error.h"
#include "base/names.h"
#include "base/timestamp.h"
#include "base/trees.h"
#include "base/units.h"
#include "engine/groups/unfinished.h"

#include <string.h>

#define WAIT_SECONDS_MAX 60
#define BUCKET_BYTES     (HW_UNFINISHED_BUCKETS / 8)

#define UNFINISHED (1u << HW_STATUS_WAITING | 1u << HW_STATUS_RUNNING | 1u << HW_STATUS_RETRYING)
#define FAILED     (1u << HW_STATUS_FAILED)

/* @lists: each string is a comma-separated list of states. */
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
        return HW_REFUSE (
          error, HW_ERROR_INVALID_OPTION,
          "invalid state; expected waiting, running, retrying, done, failed, cancelled "
          "or unknown");
      *states |= 1u << status;
    }
  return TRUE;
}

static gboolean
parse_topics (HwSelection *self, const char *const *patterns, GError **error)
{
  self->topics = hw_filter_new (patterns, NULL, error);
  if (self->topics == NULL)
    return FALSE;
  self->buckets = g_malloc0 (BUCKET_BYTES);
  for (; *patterns != NULL && self->buckets != NULL; patterns++)
    {
      guint16 bucket = hw_unfinished_get_bucket (*patterns, 0);

      self->buckets[bucket / 8] |= 1u << bucket % 8;
      if (strchr (*patterns, '*') != NULL)
        g_clear_pointer (&self->buckets, g_free);
    }
  return TRUE;
}

static gboolean
parse_after (HwSelection *self, const char *text, GError **error)
{
  g_auto (GStrv) parts = g_strsplit (text, ".", 2);

  if (parts[0] == NULL ||
      !g_ascii_string_to_unsigned (parts[0], 10, 0, HW_ID_MAX, &self->after_id, NULL))
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "invalid value for \"after\"; expected an id, or the \"next\" of a page");
  self->after_group = g_strdup (parts[1]);
  return TRUE;
}

static gboolean
parse_wait (HwSelection *self, const char *text, GError **error)
{
  if (!hw_duration_parse (text, G_TIME_SPAN_SECOND, &self->wait_us) ||
      self->wait_us > WAIT_SECONDS_MAX * G_TIME_SPAN_SECOND)
    return HW_REFUSE (
      error, HW_ERROR_INVALID_OPTION,
      "invalid value for \"wait\"; expected a duration of at most %d seconds, such as 30 or 500ms",
      WAIT_SECONDS_MAX);
  return self->wait_us == 0 || self->ids != NULL ||
         (self->topics == NULL && self->principal == NULL) ||
         HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "\"wait\" applies to ids or to whole groups, not to a topic or principal");
}

/* Returns: the states that the operation applies to. @default_states: (out): those of them that it
 * selects if the request names none. */
static guint
get_states (const HwRequest *request, guint *default_states)
{
  guint all = FAILED;

  if (request->operation == HW_OPERATION_LIST_JOBS)
    all |= UNFINISHED | HW_STATUSES_WITHOUT_JOB;
  else if (request->operation == HW_OPERATION_CANCEL_JOBS)
    all |= UNFINISHED;
  else if (request->operation == HW_OPERATION_RETRY_JOBS)
    all |= 1u << HW_STATUS_RETRYING;

  if (request->ids != NULL)
    *default_states = all;
  else if (request->operation == HW_OPERATION_CANCEL_JOBS)
    *default_states = UNFINISHED;
  else
    *default_states = all & ~HW_STATUSES_WITHOUT_JOB;
  return all;
}

static gboolean
parse_postponed (HwSelection *self, const HwRequest *request, GError **error)
{
  self->skips_postponed = !request->is_postponed;
  self->skips_others = request->is_postponed;
  return self->states == 1u << HW_STATUS_RETRYING ||
         HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                    "\"postponed\" selects among retrying jobs; give that as the only state");
}

/* @text: (nullable). */
static gboolean
parse_time (const char *name, const char *text, gint64 now_us, gint64 *time_us, GError **error)
{
  if (text == NULL || hw_timestamp_parse (text, now_us, NULL, time_us, error))
    return TRUE;
  g_prefix_error (error, "invalid value for \"%s\": ", name);
  return FALSE;
}

gboolean
hw_selection_parse (HwSelection *self, const HwRequest *request, gint64 now_us, GError **error)
{
  guint applicable = get_states (request, &self->states);
  gboolean is_narrowed = request->ids != NULL || request->states != NULL ||
                         request->topics != NULL || request->principal != NULL;

  self->groups = g_ptr_array_new ();
  self->tracked = g_ptr_array_new ();
  if (request->ids != NULL)
    {
      self->ids = g_array_append_vals (g_array_new (FALSE, FALSE, sizeof (guint64)),
                                       g_variant_get_data (request->ids),
                                       (guint) g_variant_n_children (request->ids));
      g_array_sort (self->ids, hw_id_compare);
    }
  self->principal = g_strdup (request->principal);
  self->after_id = MIN (request->after_id, HW_ID_MAX);
  if ((request->operation == HW_OPERATION_CANCEL_JOBS ||
       request->operation == HW_OPERATION_RETRY_JOBS) &&
      request->is_all == is_narrowed)
    return HW_REFUSE (
      error, HW_ERROR_INVALID_OPTION,
      "expected either \"all\" or some of \"ids\", \"states\", \"topics\" and \"principal\"");
  if ((request->states != NULL && !parse_states (request->states, &self->states, error)) ||
      (request->topics != NULL && !parse_topics (self, request->topics, error)))
    return FALSE;
  if (hw_request_has (request, "postponed") && !parse_postponed (self, request, error))
    return FALSE;
  self->states &= applicable;
  self->is_descending = request->order == HW_NEWEST_FIRST;
  if (self->is_descending && (request->ids != NULL || request->wait != NULL))
    return HW_REFUSE (error, HW_ERROR_INVALID_OPTION,
                      "the order \"newest\" cannot be combined with ids or \"wait\"");
  return parse_time ("since", request->since, now_us, &self->since_us, error) &&
         parse_time ("until", request->until, now_us, &self->until_us, error) &&
         (request->after == NULL || parse_after (self, request->after, error)) &&
         (request->wait == NULL || parse_wait (self, request->wait, error));
}

void
hw_selection_clear (HwSelection *self)
{
  g_clear_pointer (&self->groups, g_ptr_array_unref);
  g_clear_pointer (&self->tracked, g_ptr_array_unref);
  g_clear_pointer (&self->ids, g_array_unref);
  g_clear_pointer (&self->topics, hw_filter_unref);
  g_clear_pointer (&self->buckets, g_free);
  g_clear_pointer (&self->principal, g_free);
  g_clear_pointer (&self->after_group, g_free);
}

gboolean
hw_selection_has_topic (const HwSelection *self, const char *topic)
{
  return self->topics == NULL ||
         hw_reach_covers (&(HwReach){ FALSE, (char **) self->topics->patterns }, topic);
}

gboolean
hw_selection_has_bucket (const HwSelection *self, guint16 bucket)
{
  return self->buckets == NULL || (self->buckets[bucket / 8] & 1u << bucket % 8) != 0;
}

gsize
hw_selection_measure (const HwSelection *self)
{
  gsize bytes = self->groups->len * sizeof (gpointer) + (self->buckets != NULL ? BUCKET_BYTES : 0) +
                (self->ids != NULL ? self->ids->len * sizeof (guint64) : 0);

  for (guint i = 0; self->topics != NULL && self->topics->patterns[i] != NULL; i++)
    bytes += strlen (self->topics->patterns[i]) + sizeof (gpointer);
  return bytes;
}
