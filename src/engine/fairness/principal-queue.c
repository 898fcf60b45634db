/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/fairness/principal-queue.h"

G_DEFINE_ABSTRACT_TYPE (HwPrincipalQueue, hw_principal_queue, G_TYPE_OBJECT)

static void
hw_principal_queue_class_init (HwPrincipalQueueClass *klass)
{
}

static void
hw_principal_queue_init (HwPrincipalQueue *self)
{
  self->link.data = self;
}

HwPrincipalStat
hw_principal_queue_get_stat (const HwPrincipalQueue *self)
{
  return G_TYPE_INSTANCE_GET_CLASS (self, HW_TYPE_PRINCIPAL_QUEUE, HwPrincipalQueueClass)
    ->get_stat (self);
}

gpointer
hw_queue_pool_take (HwQueuePool *self)
{
  GList *link = self->first;

  if (link == NULL)
    return NULL;
  self->first = link->next;
  self->length--;
  return link->data;
}

void
hw_queue_pool_add (HwQueuePool *self, HwPrincipalQueue *queue)
{
  if (self->length == HW_QUEUE_POOL_MAX)
    {
      g_object_unref (queue);
      return;
    }
  queue->link.next = self->first;
  self->first = &queue->link;
  self->length++;
}

void
hw_queue_pool_trim (HwQueuePool *self, guint length)
{
  while (self->length > length)
    g_object_unref (hw_queue_pool_take (self));
}
