/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "wire/frame.h"

G_BEGIN_DECLS

/* The frames of `format=data`: the `event:` line has the topic, and the `data:` lines have the data
 * without its envelope. Notices are named `headway.TYPE`, and no topic may begin like that. */

/* Returns: (transfer full): the frame that all readers of @event share. @cache: holds only frames
 * of this format. */
HwFrame *hw_data_frame_get (HwFrameCache *cache, HwEvent *event, const char *epoch);

/* Returns: (transfer full): a frame that shares the data of @shared, but has another position or
 * name. @epoch: (nullable): NULL keeps the position of @shared. @name: (nullable): for the `event:`
 * line: a valid event type, NULL for the topic, or "" to leave the line out. */
HwFrame *hw_data_frame_new_headed (
  HwFrame *shared, const HwEvent *event, guint64 resume_id, const char *epoch, const char *name);

/* Returns: (transfer full): a copy of @ordinary, the frame of a notice or of `session_closed`, with
 * the line `event: headway.TYPE` in front. */
HwFrame *hw_data_frame_new_notice (HwFrame *ordinary, const HwEvent *event);

G_END_DECLS
