/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/gap.h"

/* Readers and dashboards compare these words, so an entry never changes. */
const char *const hw_gap_reason_names[] = {
  [HW_GAP_BUDGET] = "budget",     [HW_GAP_COUNT_CAP] = "count_cap",
  [HW_GAP_OVERSIZE] = "oversize", [HW_GAP_LAGGED] = "lagged",
  [HW_GAP_RING] = "ring",         [HW_GAP_FULL] = "full",
  [HW_GAP_RESTART] = "restart",   [HW_GAP_UNKNOWN_POSITION] = "unknown_position",
  [HW_GAP_DAMAGED] = "damaged",   [HW_GAP_RETENTION] = "retention",
};

static_assert (G_N_ELEMENTS (hw_gap_reason_names) == HW_N_GAP_REASONS);

HwGap *
hw_gap_new (HwGapReason reason, const HwEvent *event, guint64 opened_at)
{
  HwGap *self = g_new0 (HwGap, 1);

  self->place.id = self->last_id = event->id;
  self->count = 1;
  self->bytes = hw_event_get_cost (event);
  self->opened_at = opened_at;
  self->reason = reason;
  self->principal = hw_principal_ref (event->principal);
  return self;
}

void
hw_gap_free (HwGap *self)
{
  g_clear_pointer (&self->principal, hw_principal_unref);
  g_free (self);
}

void
hw_gap_add (HwGap *self, const HwEvent *event)
{
  self->count++;
  self->bytes += hw_event_get_cost (event);
  self->last_id = MAX (self->last_id, event->id);
  if (self->principal != event->principal)
    g_clear_pointer (&self->principal, hw_principal_unref);
}

void
hw_gap_absorb (HwGap *self, const HwGap *other)
{
  self->count += other->count;
  self->bytes += other->bytes;
  self->last_id = MAX (self->last_id, other->last_id);
  if (self->principal != other->principal)
    g_clear_pointer (&self->principal, hw_principal_unref);
  if (other->opened_at >= self->opened_at)
    return;
  self->opened_at = other->opened_at;
  self->reason = other->reason;
}

HwGap *
hw_gap_merge (HwGap *gap, HwGap *other)
{
  if (gap == NULL || other == NULL)
    return gap != NULL ? gap : other;
  hw_gap_absorb (gap, other);
  gap->place.id = MIN (gap->place.id, other->place.id);
  hw_gap_free (other);
  return gap;
}

HwEvent *
hw_gap_to_event (const HwGap *self, HwPrincipal *system, HwInstant now)
{
  g_autoptr (GString) data = g_string_sized_new (256);

  g_string_append_printf (data, "{\"reason\":\"%s\"", hw_gap_reason_names[self->reason]);
  /* JSON needs no escapes here, because principals have none of those characters. */
  if (self->principal != NULL && self->principal->class != HW_PRINCIPAL_SYSTEM)
    g_string_append_printf (data, ",\"principal\":\"%s\"", self->principal->name);
  if (self->count > 0)
    g_string_append_printf (data, ",\"count\":%" G_GUINT64_FORMAT, self->count);
  if (!self->is_brief)
    g_string_append_printf (data, ",\"bytes\":%" G_GUINT64_FORMAT, self->bytes);
  if (self->reason != HW_GAP_UNKNOWN_POSITION)
    g_string_append_printf (data,
                            ",\"firstId\":%" G_GUINT64_FORMAT ",\"lastId\":%" G_GUINT64_FORMAT,
                            self->place.id, self->last_id);
  if (self->resets_values)
    g_string_append (data, ",\"valuesReset\":true");
  g_string_append (data, self->is_filtered ? ",\"filtered\":true}" : "}");
  return hw_event_new_synthetic ("gap", data->str, data->len, system, now);
}
