/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/weights.h"

#include "base/links.h"

/* The heaviest of so many queues in one list is chosen. */
#define LOOKS 8

void
hw_weight_init (HwWeight *self, gpointer queue)
{
  *self = (HwWeight){ .link.data = self, .power = -1, .queue = queue };
}

static gint
power_of (guint64 bytes)
{
  return bytes > 0 ? 63 - __builtin_clzll (bytes) : -1;
}

void
hw_weights_update (HwWeights *self, HwWeight *weight)
{
  gint old = weight->power;
  gint new = power_of (weight->bytes);

  if (old == new)
    return;
  if (old >= 0)
    {
      hw_queue_unlink (&self->lists[old], &weight->link);
      if (self->lists[old].length == 0)
        self->used &= ~(G_GUINT64_CONSTANT (1) << old);
    }
  if (new >= 0)
    {
      hw_queue_push (&self->lists[new], &weight->link);
      self->used |= G_GUINT64_CONSTANT (1) << new;
    }
  weight->power = new;
}

static gboolean
is_heavier (const HwWeight *weight, const HwWeight *than)
{
  if (than == NULL || weight->bytes != than->bytes)
    return than == NULL || weight->bytes > than->bytes;
  return weight->first_id < than->first_id;
}

/* Queues that do not qualify go to the end of the list as the search passes them. So the next
 * search finds at once what this one found. */
static HwWeight *
heaviest_of_list (GQueue *list, guint64 share, const HwWeight *except, gboolean wants_ordinary)
{
  HwWeight *best = NULL;
  guint length = list->length;
  GList *link = list->head;

  for (guint i = 0, looks = 0; i < length && looks < LOOKS; i++)
    {
      HwWeight *weight = link->data;
      GList *next = link->next;

      if (weight == except || weight->bytes <= share ||
          (wants_ordinary && weight->bytes == weight->spared_bytes))
        {
          hw_queue_unlink (list, link);
          hw_queue_push (list, link);
        }
      else
        {
          looks++;
          best = is_heavier (weight, best) ? weight : best;
        }
      link = next;
    }
  return best;
}

gpointer
hw_weights_get_heaviest (HwWeights *self,
                         guint64 share,
                         const HwWeight *except,
                         gboolean wants_ordinary)
{
  gint lowest = MAX (power_of (share), 0);

  for (guint64 left = self->used >> lowest; left != 0;)
    {
      gint power = power_of (left);
      HwWeight *best =
        heaviest_of_list (&self->lists[lowest + power], share, except, wants_ordinary);

      if (best != NULL)
        return best->queue;
      left &= ~(G_GUINT64_CONSTANT (1) << power);
    }
  return NULL;
}
