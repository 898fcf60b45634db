/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <headway.h>

G_BEGIN_DECLS

/* HeadwayTopicList writes these members. */
struct _HeadwayTopic
{
  GObject parent_instance;

  char *name;          /* owned */
  HeadwayEvent *event; /* owned */
  GList link;          /* in the list's order of activity */
  gboolean is_changed; /* `event` is not notified yet */
};

G_END_DECLS
