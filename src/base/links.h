/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/* These do what g_queue_push_tail_link(), g_queue_push_head_link() and g_queue_unlink() do. They
 * are inline, because an event of a `routed` subscription takes six of these steps. As calls into
 * GLib they would be a third of its cost. */

static inline void
hw_queue_push (GQueue *queue, GList *link)
{
  link->next = NULL;
  link->prev = queue->tail;
  if (queue->tail != NULL)
    queue->tail->next = link;
  else
    queue->head = link;
  queue->tail = link;
  queue->length++;
}

static inline void
hw_queue_push_head (GQueue *queue, GList *link)
{
  link->prev = NULL;
  link->next = queue->head;
  if (queue->head != NULL)
    queue->head->prev = link;
  else
    queue->tail = link;
  queue->head = link;
  queue->length++;
}

static inline void
hw_queue_unlink (GQueue *queue, GList *link)
{
  if (link->prev != NULL)
    link->prev->next = link->next;
  else
    queue->head = link->next;
  if (link->next != NULL)
    link->next->prev = link->prev;
  else
    queue->tail = link->prev;
  queue->length--;
}

/* Moves @link from the list @from, (inout) (nullable), to the end of @to, (nullable). */
static inline void
hw_link_move (GList *link, GQueue **from, GQueue *to)
{
  if (*from != NULL)
    hw_queue_unlink (*from, link);
  if ((*from = to) != NULL)
    hw_queue_push (to, link);
}

G_END_DECLS
