/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/cursor.h"

/* In ranges of ids: eight times the events that a routed subscription holds by default. Beyond
 * that, an event may be given twice after a break, but none is lost. */
#define SEEN_MAX (8 * 65536)

gboolean
hw_read_cursor_init (HwReadCursor *self, const char *position)
{
  const char *epoch;
  guint64 id;

  *self = (HwReadCursor){ .seen = hw_id_set_new (SEEN_MAX) };
  if (!hw_position_parse (position, &id, &epoch))
    return position == NULL;
  hw_read_cursor_move (self, id, epoch != NULL ? epoch : "");
  return TRUE;
}

void
hw_read_cursor_clear (HwReadCursor *self)
{
  g_clear_pointer (&self->seen, hw_id_set_free);
}

void
hw_read_cursor_move (HwReadCursor *self, guint64 id, const char *epoch)
{
  self->is_set = TRUE;
  self->id = id;
  if (strcmp (self->epoch, epoch) != 0)
    g_strlcpy (self->epoch, epoch, sizeof self->epoch);
  if (!self->is_held)
    hw_id_set_remove_up_to (self->seen, id);
}

void
hw_read_cursor_hold (HwReadCursor *self, gboolean is_held)
{
  if (is_held && !self->is_held)
    {
      self->held_is_set = self->is_set;
      self->held_id = self->id;
      memcpy (self->held_epoch, self->epoch, sizeof self->epoch);
    }
  self->is_held = is_held;
}

void
hw_read_cursor_rewind (HwReadCursor *self)
{
  if (!self->is_held)
    return;
  hw_read_cursor_move (self, self->held_id, self->held_epoch);
  self->is_set = self->held_is_set;
}

gboolean
hw_read_cursor_has_seen (HwReadCursor *self, HeadwayEvent *event)
{
  return hw_id_set_contains (self->seen, event->id);
}

/* A crash skips thousands of ids, so only `count` says something about events. */
gint64
hw_count_gap (const char *data)
{
  guint64 count = hw_json_text_get_uint64 (data, "count");

  return count > 0 ? (gint64) count : -1;
}

static gint64
pass_gap (HwReadCursor *self, HeadwayEvent *gap, const char *epoch)
{
  g_autofree char *reason = hw_json_text_dup_string (gap->data, "reason");

  /* The ids that follow are of another run, and may be lower. */
  if (g_strcmp0 (reason, "unknown_position") == 0)
    {
      hw_id_set_remove_up_to (self->seen, G_MAXUINT64);
      self->id = 0;
    }
  hw_read_cursor_move (self, MAX (self->id, gap->resume_id), epoch);
  return hw_count_gap (gap->data);
}

/* Readers with `max-queued` get this notice in place of a gap, also where nothing is missing. */
static gint64
pass_resync (HwReadCursor *self, HeadwayEvent *resync, const char *epoch)
{
  g_autofree char *reason = hw_json_text_dup_string (resync->data, "reason");
  guint64 had = hw_json_text_get_uint64 (resync->data, "lastDeliveredId");
  guint64 next = hw_json_text_get_uint64 (resync->data, "earliestAvailableId");
  gboolean has_epoch = *self->epoch != '\0';

  if (next == 0 || g_strcmp0 (reason, "replay_budget_exceeded") == 0)
    return -1;
  hw_read_cursor_move (self, next - 1, epoch);
  if (next == had + 1 || (had == 0 && !has_epoch))
    return 0;
  return has_epoch && g_strcmp0 (reason, "ring_evicted") == 0 ? (gint64) (next - had - 1) : -1;
}

gint64
hw_read_cursor_pass (HwReadCursor *self, HeadwayEvent *event, const char *epoch)
{
  if (event->id == 0 && g_str_equal (event->event_type, "gap"))
    return pass_gap (self, event, epoch);
  if (event->id == 0 && g_str_equal (event->event_type, "state_resync_required"))
    return pass_resync (self, event, epoch);
  if (event->id > event->resume_id || (self->is_held && event->id != 0))
    hw_id_set_add (self->seen, (HwIdRange){ event->id, event->id });
  /* A new epoch counts only behind the gap that tells of it. `closed` may come before that gap. */
  if (event->resume_id > self->id)
    hw_read_cursor_move (self, event->resume_id, epoch);
  /* An event that overtakes event 1 has no position. Without one, a reconnect would start anew. */
  else if (event->id != 0 && self->id == 0 && *self->epoch == '\0')
    hw_read_cursor_move (self, 0, epoch);
  return 0;
}

void
hw_read_cursor_print (const HwReadCursor *self, char *position)
{
  char digits[HW_DIGITS_MAX + 1] = "";

  position = stpcpy (position, hw_digits_write_before (digits + HW_DIGITS_MAX, self->id));
  if (*self->epoch != '\0')
    stpcpy (stpcpy (position, "@"), self->epoch);
}
