/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Listing dead letters has to read their events, and retrying or discarding them works in slices.
 * So these requests take several turns of the main loop, and wait in line at their group. */
#include "config.h"

#include "base/error.h"
#include "engine/groups/private.h"

#include <string.h>

typedef struct
{
  HwOperationId operation;
  GArray *ids;   /* owned, nullable, of guint64: NULL selects all */
  guint next;    /* index in `ids` */
  guint limit;   /* of a list */
  gsize bytes;   /* likewise */
  HwReply reply; /* owns its `items`; `next_id` is the last job so far */
  guint64 flush; /* has the last change; 0: there may be more */
  HwReplyFunc done;
  gpointer user_data; /* borrowed */
} Request;

static void
letter_clear (gpointer data)
{
  HwDeadLetter *self = data;

  g_free ((char *) self->reason);
  hw_event_unref (self->event);
}

/* Ends the first request. @error: (nullable). */
static void
end_request (HwGroup *group, const GError *error)
{
  g_autofree Request *self = g_queue_pop_head (&group->requests);
  g_autoptr (GError) failure = error != NULL ? g_error_copy (error) : NULL;

  if (failure != NULL && self->reply.count > 0)
    g_prefix_error (&failure,
                    "%" G_GUINT64_FORMAT " jobs may have been changed; repeat the request: ",
                    self->reply.count);
  self->done (error == NULL ? &self->reply : NULL, failure, self->user_data);
  g_clear_pointer (&self->ids, g_array_unref);
  g_array_unref (self->reply.items);
}

/* Returns: (nullable). */
static HwJob *
find_next (const HwGroup *group, const Request *self)
{
  GTreeNode *node = g_tree_upper_bound (group->failed, &self->reply.next_id);

  return node != NULL ? g_tree_node_value (node) : NULL;
}

/* The next two return whether the request is complete. */

static gboolean
list (HwGroup *group, Request *self, GError **error)
{
  GArray *letters = self->reply.items;
  HwJob *job;

  for (guint i = 0; (job = find_next (group, self)) != NULL && letters->len < self->limit; i++)
    {
      HwDeadLetter letter = { job->attempts, job->reason != NULL ? job->reason : "", job->time_ms };
      gboolean is_lost;

      if (i == HW_SLICE_JOBS)
        {
          hw_groups_end_slice (group->groups);
          return FALSE;
        }
      letter.event = hw_group_load_event (group, job->id, 1, &is_lost);
      if (is_lost)
        {
          hw_job_lose (job);
          continue;
        }
      if (letter.event == NULL)
        return !hw_log_reader_check (&group->cache.reader, error);
      self->bytes += hw_event_get_size (letter.event) + strlen (letter.reason);
      if (letters->len > 0 && self->bytes > (gsize) HW_REPLY_BYTES)
        break;
      letter.reason = g_strdup (letter.reason);
      hw_event_ref (letter.event);
      g_array_append_val (letters, letter);
      self->reply.next_id = job->id;
    }
  self->reply.has_more = job != NULL;
  return TRUE;
}

static gboolean
resolve (HwGroup *group, Request *self, GError **error)
{
  HwGroups *groups = group->groups;
  gboolean is_last = FALSE;

  if (!hw_groups_may_slice (groups))
    return FALSE;
  if (self->flush > 0)
    {
      if (groups->n_committed < self->flush)
        *error = hw_error_new_unstored (MAX (groups->log->store_state, HW_STORE_DISK_FULL),
                                        "the outcome is unknown");
      return TRUE;
    }
  for (guint i = 0; i < HW_SLICE_JOBS && !is_last; i++)
    {
      HwJob *job = self->ids == NULL ? find_next (group, self) : NULL;

      is_last = self->ids != NULL ? self->next == self->ids->len : job == NULL;
      if (self->ids != NULL && !is_last)
        job = g_tree_lookup (group->failed, &g_array_index (self->ids, guint64, self->next++));
      if (job == NULL)
        continue;
      self->reply.next_id = job->id;
      self->reply.count++;
      job->attempts = 0;
      if (self->operation == HW_OPERATION_RETRY_FAILED)
        hw_job_set_state (job, HW_JOB_WAITING);
      else
        hw_job_finish (job);
    }
  hw_groups_end_slice (groups);
  self->flush = is_last ? groups->slice_flush : 0;
  return FALSE;
}

void
hw_group_run_requests (HwGroup *self)
{
  Request *request = g_queue_peek_head (&self->requests);
  g_autoptr (GError) error = NULL;

  if (request == NULL ||
      !(request->operation == HW_OPERATION_LIST_FAILED ? list (self, request, &error)
                                                       : resolve (self, request, &error)))
    return;
  if (self->requests.length > 1)
    hw_groups_end_slice (self->groups);
  end_request (self, error);
}

void
hw_group_end_requests (HwGroup *self, const GError *error)
{
  while (self->requests.length > 0)
    end_request (self, error);
}

void
hw_group_serve_dead_letters (
  HwGroup *self, const HwRequest *request, HwInstant now, HwReplyFunc done, gpointer user_data)
{
  Request *pending = g_new (Request, 1);

  *pending = (Request){
    .operation = request->operation,
    .limit = request->limit,
    .reply = { .items = g_array_new (FALSE, FALSE, sizeof (HwDeadLetter)),
               .next_id = request->after_id },
    .done = done,
    .user_data = user_data,
  };
  g_array_set_clear_func (pending->reply.items, letter_clear);
  if (request->ids != NULL)
    {
      gsize n;
      const guint64 *ids = g_variant_get_fixed_array (request->ids, &n, sizeof *ids);

      pending->ids = g_array_append_vals (g_array_new (FALSE, FALSE, sizeof *ids), ids, (guint) n);
    }
  self->groups->tasks->now = now;
  g_queue_push_tail (&self->requests, pending);
  if (self->requests.length == 1)
    hw_group_run_requests (self);
}
