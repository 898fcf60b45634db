/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/topic.h"

#include "lib/properties.h"

/**
 * HeadwayTopic:
 *
 * An item of a [class@Headway.TopicList]: a topic and its latest event.
 */
G_DEFINE_FINAL_TYPE (HeadwayTopic, headway_topic, G_TYPE_OBJECT)

/* --- Properties ----------------------------------------------------------------------------- */

static void
install_properties (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayTopic:name:
     *
     * The topic.
     */
    { "name", G_TYPE_STRING, offsetof (HeadwayTopic, name), HW_READ_ONLY },
    /**
     * HeadwayTopic:event:
     *
     * The latest event. A change is notified at most once per main loop iteration.
     *
     * When many watched topics change at once, the list spreads their notifications over time to
     * keep the user interface responsive: 200 topics take 0.4 s, and 10 000 take 2.5 s.
     */
    { "event", HEADWAY_TYPE_EVENT, offsetof (HeadwayTopic, event), HW_READ_ONLY },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

/**
 * headway_topic_get_name:
 * @self: a topic
 *
 * Gets [property@Headway.Topic:name].
 *
 * Returns: the value
 */
const char *
headway_topic_get_name (HeadwayTopic *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC (self), NULL);

  return self->name;
}

/**
 * headway_topic_get_event:
 * @self: a topic
 *
 * Gets [property@Headway.Topic:event].
 *
 * Returns: (transfer none): the value
 */
HeadwayEvent *
headway_topic_get_event (HeadwayTopic *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC (self), NULL);

  return self->event;
}

/* --- Construction --------------------------------------------------------------------------- */

static void
headway_topic_finalize (GObject *object)
{
  HeadwayTopic *self = HEADWAY_TOPIC (object);

  g_free (self->name);
  g_clear_object (&self->event);
  G_OBJECT_CLASS (headway_topic_parent_class)->finalize (object);
}

static void
headway_topic_class_init (HeadwayTopicClass *klass)
{
  G_OBJECT_CLASS (klass)->finalize = headway_topic_finalize;
  install_properties (G_OBJECT_CLASS (klass));
}

static void
headway_topic_init (HeadwayTopic *self)
{
  self->link.data = self;
}
