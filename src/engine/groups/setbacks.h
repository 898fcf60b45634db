/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* What a verdict (verdict.h) needs to know beyond the counters of a group: the losses that nobody
 * has discarded, and when jobs were cancelled. Each request to cancel a job gets the next serial
 * number. A wait notes the latest number when it begins, and so can tell the later cancellations
 * from the earlier ones, even if the job of an earlier one is still running. */
#pragma once

#include "engine/groups/private.h"

typedef struct _HwSetbacks
{
  guint64 n_lost;            /* the lost jobs that have not been discarded */
  gboolean has_unknown_loss; /* likewise */
  /* Changes whenever losses are discarded or forgotten. It is 0 in a new group. */
  guint32 loss_token;
  guint32 last_serial;
  guint32 last_cancelled; /* the highest serial number that has ended a job */
  /* The same number for each of the latest principals, whose jobs those were. */
  GArray *by_principal;   /* owned, of Cancellation in setbacks.c */
  guint32 last_of_others; /* an upper bound for all other principals */
  gboolean is_dirty;      /* the record has to be written */
} HwSetbacks;

/* Serial numbers wrap around. */
static inline gboolean
hw_serial_is_after (guint32 serial, guint32 other)
{
  return (gint32) (serial - other) > 0;
}

static inline gboolean
hw_setbacks_has_loss (const HwSetbacks *self)
{
  return self->n_lost > 0 || self->has_unknown_loss;
}

/* @is_new: the group is being created, and not loaded. */
HwSetbacks *hw_setbacks_new (gboolean is_new);
void hw_setbacks_free (HwSetbacks *self);

/* @n: 0 for a loss of unknown size. */
void hw_group_add_loss (HwGroup *self, guint64 n);
/* Returns: how many lost jobs it has discarded, as far as that is known. */
guint64 hw_group_discard_losses (HwGroup *self);

/* Returns: the serial number for a request to cancel a job, which is never 0. */
guint32 hw_group_begin_cancellation (HwGroup *self);
/* Notes that the request @serial ends the job @id, which must still be unfinished. */
void hw_group_end_cancellation (HwGroup *self, guint64 id, guint32 serial);
/* @principal: (nullable): only its jobs count. Returns: the highest serial number that has ended a
 * job, or an upper bound. */
guint32 hw_setbacks_get_last_cancelled (const HwSetbacks *self, const HwPrincipal *principal);

/* Notes that the record has to be written with the next flush. */
void hw_group_touch_setbacks (HwGroup *self);
/* Returns: (transfer full): the text of the record, which then counts as written. */
char *hw_group_save_setbacks (HwGroup *self);
/* FALSE if @text is damaged, or belongs to an earlier group of this name. */
gboolean hw_group_load_setbacks (HwGroup *self, const char *text);
