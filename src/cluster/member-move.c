/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A member moves its bus into or out of the cluster (decision 116). */
#include "config.h"

#include "cluster/member-private.h"

#include "base/error.h"

void
hw_member_change (HwMember *self, const HwBusOptions *options, HwStoreDone done, gpointer user_data)
{
  self->options = *options;
  self->done = done;
  self->user_data = user_data;
  hw_member_wake (self);
}

void
hw_member_end_change (HwMember *self, const GError *error)
{
  HwStoreDone done = g_steal_pointer (&self->done);

  hw_log_reader_clear (&self->reader);
  self->log->cluster.is_shared = self->log->options.storage == HW_STORAGE_CLUSTER;
  self->must_enter = TRUE;
  if (!self->log->cluster.is_shared && self->log->bus != NULL && self->log->bus->groups != NULL)
    hw_groups_unpause (self->log->bus->groups);
  if (self->step != HW_MEMBER_GONE)
    self->step = self->log->cluster.is_shared ? HW_MEMBER_FOLLOWING : HW_MEMBER_DISCARDING;
  hw_member_wake (self);
  done (error, self->user_data);
}

static void
on_switched (const GError *error, gpointer user_data)
{
  g_autoptr (HwMember) self = user_data;
  g_autoptr (GError) moved =
    g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "the bus has moved; try again");

  if (error == NULL && self->options.storage == HW_STORAGE_CLUSTER && self->log->bus != NULL)
    {
      hw_bus_unload (self->log->bus, moved);
      hw_log_release (self->log, (HwIdRange){ 1, G_MAXUINT64 });
    }
  /* Other machines can join a bus that has moved in only after the next `enter`. */
  if (error == NULL && self->step != HW_MEMBER_GONE && self->options.storage == HW_STORAGE_CLUSTER)
    {
      self->step = HW_MEMBER_ANNOUNCING;
      hw_member_wake (self);
    }
  else
    hw_member_end_change (self, error);
}

void
hw_member_switch_locally (HwMember *self)
{
  self->step = HW_MEMBER_SWITCHING;
  hw_store_change (self->machine->local, self->log, &self->options, on_switched,
                   g_rc_box_acquire (self));
}

HwQuery *
hw_member_ask_import (HwMember *self)
{
  g_autoptr (GArray) rows = hw_rows_new ();
  g_autoptr (HwRecords) records = hw_records_new ();
  g_autoptr (GError) error = NULL;
  g_autoptr (GPtrArray) events = NULL;
  HwHead head = { .omits_ids = TRUE };
  gboolean is_last = self->import == HW_IMPORT_DONE;

  if (self->import == HW_IMPORT_COPYING)
    return NULL;
  if (hw_rows_copy (rows, &head, &self->reader, &self->next_id, HW_APPEND_BYTES) && !is_last)
    self->import = HW_IMPORT_COPYING;
  /* The local events are deleted after the move, so the copy must not lack any. */
  if (!hw_log_reader_check (&self->reader, &error))
    {
      hw_member_end_change (self, error);
      return NULL;
    }
  if (is_last)
    hw_log_records_put_all (&(HwLogRecords){ records, 0 }, self->log);
  else if (rows->len == 0 && self->import == HW_IMPORT_WAITING)
    return NULL;
  self->sent.sequence = ++self->sequence;
  events = hw_rows_load (rows, self->machine->engine->principals);
  return hw_member_ask_append (self, head.last_id, rows, events, records,
                               is_last ? "imported" : "importing");
}

gboolean
hw_member_go_on_importing (HwMember *self, const HwSharedBus *bus, GError **error)
{
  if (g_str_equal (bus->state, "imported"))
    hw_member_switch_locally (self);
  else if (g_str_equal (bus->state, "importing"))
    self->step = HW_MEMBER_IMPORTING;
  else
    g_set_error_literal (error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                         "the move into the cluster timed out; try again");
  return *error == NULL;
}
