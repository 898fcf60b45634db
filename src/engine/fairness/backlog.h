/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A compact list of the ids of events that wait in the log. Consumer groups use it for waiting
 * jobs, and fair subscriptions for the events that they do not hold in memory. */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* An event that stays in the log while it waits. */
typedef struct
{
  guint64 id;
  guint64 size;   /* of its envelope in a group; its cost in a fair subscription */
  gint64 time_ms; /* when it was published, since 1970; 0 in a fair subscription */
} HwBacklogEntry;

/**
 * HwBacklog:
 *
 * A first-in, first-out list of references to events. The id and the time of an entry are stored as
 * differences from the previous entry, and all numbers have variable length (unsigned LEB128), so
 * that a million entries take about 5 MB. A struct of all zeros is an empty list.
 */
typedef struct
{
  guint64 length;
  HwBacklogEntry first; /* `first` and `last` are valid only while `length` > 0 */
  HwBacklogEntry last;
  guint8 *bytes; /* owned, nullable: the entries after `first`, from `start` to `end` */
  gsize start;
  gsize end;
  gsize capacity;
} HwBacklog;

void hw_backlog_clear (HwBacklog *self);
/* Precondition: the id is above all earlier ones. */
void hw_backlog_push (HwBacklog *self, HwBacklogEntry entry);
/* Whether @id is among the first @n entries. */
gboolean hw_backlog_has_within (const HwBacklog *self, guint64 id, guint64 n);
/* Removes `first`. */
void hw_backlog_pop (HwBacklog *self);

G_END_DECLS
