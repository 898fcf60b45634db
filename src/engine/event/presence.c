/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/event/presence.h"

HwPresence *
hw_presence_new (const HwCaller *caller)
{
  HwPresence *self = g_rc_box_new0 (HwPresence);

  self->caller = (HwCaller){ .uid = caller->uid, .may_all = caller->may_all };
  if (caller->standing != NULL)
    self->caller.standing = hw_standing_ref (caller->standing);
  g_hook_list_init (&self->watchers, sizeof (GHook));
  return self;
}

HwPresence *
hw_presence_ref (HwPresence *self)
{
  return g_rc_box_acquire (self);
}

static void
presence_clear (gpointer data)
{
  HwPresence *self = data;

  g_hook_list_clear (&self->watchers);
  g_clear_pointer (&self->caller.standing, hw_standing_unref);
}

void
hw_presence_unref (HwPresence *self)
{
  g_rc_box_release_full (self, presence_clear);
}

void
hw_presence_end (HwPresence *self)
{
  self->has_ended = TRUE;
  g_hook_list_invoke (&self->watchers, FALSE);
  hw_presence_unref (self);
}
