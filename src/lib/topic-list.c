/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/advice.h"
#include "lib/client.h"
#include "lib/properties.h"
#include "lib/subscription.h"
#include "lib/topic.h"

/* Input, timers and drawing come first, so that no flood freezes the window. */
/* GTK never draws while a flood keeps a source of the default priority ready. */
#define PRIORITY G_PRIORITY_DEFAULT_IDLE

/* GTK lays out all changed rows in one go. So within STEP_US the list notifies only STEP_TOPICS, or
 * one in STEP_SHARE of the changed topics if that is more. */
#define STEP_US     (32 * 1000)
#define STEP_TOPICS 16
#define STEP_SHARE  16

/**
 * HeadwayTopicList:
 *
 * A list model of [class@Headway.Topic] items that holds the latest event of each topic, for
 * display in a user interface.
 *
 * The list starts reading as soon as it is created, beginning with the retained values and all
 * stored events, and stops when its last reference is dropped. It has no items until it has read
 * those events or is closed. Each topic remains the same item, so its row keeps its widget, focus
 * and selection. New topics are appended. After a loss, the list catches up with the retained
 * values, so only a topic without a retained value can be out of date.
 *
 * The list runs at `G_PRIORITY_DEFAULT_IDLE`, after input, timers and drawing.
 */
struct _HeadwayTopicList
{
  GObject parent_instance;

  HeadwayClient *client; /* owned */
  char *bus;             /* owned */
  char **patterns;       /* owned, nullable */
  guint max_topics;
  gboolean ready;
  gboolean has_caught_up; /* `ready` follows once the first items are shown */

  HeadwaySubscription *subscription; /* owned */
  GPtrArray *topics;                 /* HeadwayTopic (owned) */
  guint n_shown;                     /* the topics behind these are new, and no items yet */
  GHashTable *by_name;               /* HeadwayTopic (borrowed) */
  GQueue by_activity;                /* HeadwayTopic (borrowed); the first was quiet for longest */
  GQueue changed;                    /* HeadwayTopic (owned): to be notified, oldest first */
  gint64 step_end_us;
  guint allowance;      /* notifications that this step has left */
  GSource *show_source; /* owned: ready while there are changes */
};

enum
{
  SIGNAL_CLOSED,
  N_SIGNALS
};

static guint signals[N_SIGNALS];

/* The two parts of `notify::event`, which is_watched() needs for each event. */
static guint notify_signal;
static GQuark event_detail;

static void list_model_init (GListModelInterface *interface);

G_DEFINE_FINAL_TYPE_WITH_CODE (HeadwayTopicList,
                               headway_topic_list,
                               G_TYPE_OBJECT,
                               G_IMPLEMENT_INTERFACE (G_TYPE_LIST_MODEL, list_model_init))

/* --- Properties ----------------------------------------------------------------------------- */

static void
install_properties (GObjectClass *object_class)
{
  const HwProperty properties[] = {
    /**
     * HeadwayTopicList:client:
     *
     * The client that connects to headwayd.
     */
    { "client", HEADWAY_TYPE_CLIENT, offsetof (HeadwayTopicList, client), HW_CONSTRUCT },
    /**
     * HeadwayTopicList:bus:
     *
     * The name of the bus, which does not have to exist yet.
     */
    { "bus", G_TYPE_STRING, offsetof (HeadwayTopicList, bus), HW_CONSTRUCT },
    /**
     * HeadwayTopicList:patterns:
     *
     * Topic patterns, such as `weather.*`, or `NULL` for all topics.
     */
    { "patterns", G_TYPE_STRV, offsetof (HeadwayTopicList, patterns), HW_CONSTRUCT },
    /**
     * HeadwayTopicList:max-topics:
     *
     * The maximum number of topics. Beyond it, the topic that has been inactive longest is removed.
     * The default is 10000.
     */
    { "max-topics", G_TYPE_UINT, offsetof (HeadwayTopicList, max_topics), HW_CONSTRUCT, 10000 },
    /**
     * HeadwayTopicList:ready:
     *
     * Whether the list has read all the events that were stored when it started.
     */
    { "ready", G_TYPE_BOOLEAN, offsetof (HeadwayTopicList, ready), HW_READ_ONLY },
    /**
     * HeadwayTopicList:subscription:
     *
     * The subscription that feeds the list. Its state and signals show whether headwayd is
     * available and whether events were lost.
     *
     * Since: 0.1
     */
    { "subscription", HEADWAY_TYPE_SUBSCRIPTION, offsetof (HeadwayTopicList, subscription),
      HW_READ_ONLY },
  };

  hw_properties_install (object_class, properties, G_N_ELEMENTS (properties));
}

/**
 * headway_topic_list_get_client:
 * @self: a topic list
 *
 * Gets [property@Headway.TopicList:client].
 *
 * Returns: (transfer none): the value
 */
HeadwayClient *
headway_topic_list_get_client (HeadwayTopicList *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self), NULL);

  return self->client;
}

/**
 * headway_topic_list_get_bus:
 * @self: a topic list
 *
 * Gets [property@Headway.TopicList:bus].
 *
 * Returns: the value
 */
const char *
headway_topic_list_get_bus (HeadwayTopicList *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self), NULL);

  return self->bus;
}

/**
 * headway_topic_list_get_patterns:
 * @self: a topic list
 *
 * Gets [property@Headway.TopicList:patterns].
 *
 * Returns: (transfer none) (array zero-terminated=1) (nullable): the value
 */
const char *const *
headway_topic_list_get_patterns (HeadwayTopicList *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self), NULL);

  return (const char *const *) self->patterns;
}

/**
 * headway_topic_list_get_max_topics:
 * @self: a topic list
 *
 * Gets [property@Headway.TopicList:max-topics].
 *
 * Returns: the value
 */
guint
headway_topic_list_get_max_topics (HeadwayTopicList *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self), 0);

  return self->max_topics;
}

/**
 * headway_topic_list_get_ready:
 * @self: a topic list
 *
 * Gets [property@Headway.TopicList:ready].
 *
 * Returns: the value
 */
gboolean
headway_topic_list_get_ready (HeadwayTopicList *self)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self), FALSE);

  return self->ready;
}

/* --- The model ------------------------------------------------------------------------------ */

static GType
get_item_type (GListModel *model)
{
  return HEADWAY_TYPE_TOPIC;
}

static guint
get_n_items (GListModel *model)
{
  return HEADWAY_TOPIC_LIST (model)->n_shown;
}

static gpointer
get_item (GListModel *model, guint position)
{
  HeadwayTopicList *self = HEADWAY_TOPIC_LIST (model);

  return position < self->n_shown ? g_object_ref (self->topics->pdata[position]) : NULL;
}

static void
list_model_init (GListModelInterface *interface)
{
  interface->get_item_type = get_item_type;
  interface->get_n_items = get_n_items;
  interface->get_item = get_item;
}

/**
 * headway_topic_list_lookup:
 * @self: a topic list
 * @name: a topic
 *
 * Looks up the item for a topic.
 *
 * Returns: (transfer none) (nullable): the item, if the list has one
 */
HeadwayTopic *
headway_topic_list_lookup (HeadwayTopicList *self, const char *name)
{
  g_return_val_if_fail (HEADWAY_IS_TOPIC_LIST (self) && name != NULL, NULL);

  return g_hash_table_lookup (self->by_name, name);
}

/* --- Changes -------------------------------------------------------------------------------- */

static void
drop_quietest (HeadwayTopicList *self)
{
  HeadwayTopic *topic = g_queue_pop_head_link (&self->by_activity)->data;
  guint position = 0;

  while (self->topics->pdata[position] != topic)
    position++;
  g_hash_table_remove (self->by_name, topic->name);
  g_ptr_array_remove_index (self->topics, position);
  if (position >= self->n_shown)
    return;
  self->n_shown--;
  g_list_model_items_changed (G_LIST_MODEL (self), position, 1, 0);
}

static void
notify_oldest (HeadwayTopicList *self)
{
  g_autoptr (HeadwayTopic) topic = g_queue_pop_head (&self->changed);

  topic->is_changed = FALSE;
  g_object_notify (G_OBJECT (topic), "event");
}

static void
notify_due (HeadwayTopicList *self)
{
  gint64 now_us = g_get_monotonic_time ();

  if (now_us >= self->step_end_us)
    {
      self->step_end_us = now_us + STEP_US;
      self->allowance = MAX (STEP_TOPICS, self->changed.length / STEP_SHARE);
    }
  for (; self->changed.length > 0 && self->allowance > 0; self->allowance--)
    notify_oldest (self);
  if (self->changed.length > 0)
    g_source_set_ready_time (self->show_source, self->step_end_us);
}

static gboolean
is_closed (HeadwayTopicList *self)
{
  return headway_subscription_get_state (self->subscription) == HEADWAY_STATE_CLOSED;
}

static gboolean
show_changes (gpointer user_data)
{
  g_autoptr (HeadwayTopicList) self = g_object_ref (user_data);
  guint n_before;

  g_source_set_ready_time (self->show_source, -1);
  while (self->topics->len > self->max_topics)
    drop_quietest (self);
  /* Items that appeared earlier would play the history on the screen. */
  if (!self->has_caught_up && !is_closed (self))
    return G_SOURCE_CONTINUE;
  n_before = self->n_shown;
  self->n_shown = self->topics->len;
  if (self->n_shown > n_before)
    g_list_model_items_changed (G_LIST_MODEL (self), n_before, 0, self->n_shown - n_before);
  notify_due (self);
  if (!self->ready && self->has_caught_up)
    {
      self->ready = TRUE;
      g_object_notify (G_OBJECT (self), "ready");
    }
  return G_SOURCE_CONTINUE;
}

static void
show_soon (HeadwayTopicList *self)
{
  g_source_set_ready_time (self->show_source, 0);
}

static gboolean
is_watched (HeadwayTopic *topic)
{
  return g_signal_has_handler_pending (topic, notify_signal, event_detail, TRUE) ||
         g_signal_has_handler_pending (topic, notify_signal, 0, TRUE);
}

/* A topic that nobody watches needs no notification, so it holds up no row on the screen. */
static void
notify_later (HeadwayTopicList *self, HeadwayTopic *topic)
{
  if (topic->is_changed || !is_watched (topic))
    return;
  topic->is_changed = TRUE;
  g_queue_push_tail (&self->changed, g_object_ref (topic));
  show_soon (self);
}

static void
on_event (HeadwayTopicList *self, HeadwayEvent *event)
{
  HeadwayTopic *topic = headway_topic_list_lookup (self, headway_event_get_topic (event));

  if (g_str_equal (headway_event_get_event_type (event), "session_closed"))
    return;
  if (topic == NULL)
    {
      topic = g_object_new (HEADWAY_TYPE_TOPIC, NULL);
      topic->name = g_strdup (headway_event_get_topic (event));
      g_ptr_array_add (self->topics, topic);
      g_hash_table_insert (self->by_name, topic->name, topic);
      show_soon (self);
    }
  else
    {
      g_queue_unlink (&self->by_activity, &topic->link);
      notify_later (self, topic);
    }
  g_queue_push_tail_link (&self->by_activity, &topic->link);
  g_set_object (&topic->event, event);
}

static void
on_state_changed (HeadwayTopicList *self)
{
  if (headway_subscription_get_state (self->subscription) == HEADWAY_STATE_LIVE)
    self->has_caught_up = TRUE;
  show_soon (self);
}

static void
on_closed (HeadwayTopicList *self, const GError *error)
{
  show_changes (self);
  while (self->changed.length > 0)
    notify_oldest (self);
  g_source_destroy (self->show_source);
  if (error != NULL && !g_signal_has_handler_pending (self, signals[SIGNAL_CLOSED], 0, TRUE))
    hw_advice_warn_subscription_ended (hw_link_of (self->client), self->bus, error);
  g_signal_emit (self, signals[SIGNAL_CLOSED], 0, error);
}

/* --- Construction --------------------------------------------------------------------------- */

static gboolean
dispatch (GSource *source, GSourceFunc callback, gpointer user_data)
{
  return callback (user_data);
}

static void
headway_topic_list_constructed (GObject *object)
{
  static GSourceFuncs funcs = { .dispatch = dispatch };
  HeadwayTopicList *self = HEADWAY_TOPIC_LIST (object);

  G_OBJECT_CLASS (headway_topic_list_parent_class)->constructed (object);
  hw_client_fill_in (&self->client, &self->bus);
  self->show_source = g_source_new (&funcs, sizeof (GSource));
  g_source_set_callback (self->show_source, show_changes, self, NULL);
  g_source_set_priority (self->show_source, PRIORITY);
  g_source_attach (self->show_source, g_main_context_get_thread_default ());
  self->subscription =
    g_object_new (HEADWAY_TYPE_SUBSCRIPTION, "client", self->client, "bus", self->bus, "patterns",
                  self->patterns, "position", "0", "values", TRUE, NULL);
  hw_subscription_start_with_priority (self->subscription, PRIORITY);
  g_signal_connect_object (self->subscription, "event", G_CALLBACK (on_event), self,
                           G_CONNECT_SWAPPED);
  g_signal_connect_object (self->subscription, "notify::state", G_CALLBACK (on_state_changed), self,
                           G_CONNECT_SWAPPED);
  g_signal_connect_object (self->subscription, "closed", G_CALLBACK (on_closed), self,
                           G_CONNECT_SWAPPED);
}

static void
headway_topic_list_finalize (GObject *object)
{
  HeadwayTopicList *self = HEADWAY_TOPIC_LIST (object);

  headway_subscription_close (self->subscription);
  g_object_unref (self->subscription);
  g_source_destroy (self->show_source);
  g_source_unref (self->show_source);
  g_queue_clear_full (&self->changed, g_object_unref);
  g_hash_table_unref (self->by_name);
  g_ptr_array_unref (self->topics);
  g_strfreev (self->patterns);
  g_free (self->bus);
  g_object_unref (self->client);
  G_OBJECT_CLASS (headway_topic_list_parent_class)->finalize (object);
}

static void
headway_topic_list_class_init (HeadwayTopicListClass *klass)
{
  GObjectClass *object_class = G_OBJECT_CLASS (klass);

  /* GtkBuilder looks these types up by their names. */
  g_type_ensure (HEADWAY_TYPE_TOPIC);
  g_type_ensure (HEADWAY_TYPE_EVENT);
  object_class->constructed = headway_topic_list_constructed;
  object_class->finalize = headway_topic_list_finalize;
  install_properties (object_class);
  notify_signal = g_signal_lookup ("notify", G_TYPE_OBJECT);
  event_detail = g_quark_from_static_string ("event");

  /**
   * HeadwayTopicList::closed:
   * @self: the topic list
   * @error: (nullable): the error, or `NULL` if the bus or the client was closed
   *
   * Emitted when the list has stopped updating for good.
   */
  signals[SIGNAL_CLOSED] = g_signal_new ("closed", G_TYPE_FROM_CLASS (klass), G_SIGNAL_RUN_LAST, 0,
                                         NULL, NULL, NULL, G_TYPE_NONE, 1, G_TYPE_ERROR);
}

static void
headway_topic_list_init (HeadwayTopicList *self)
{
  self->topics = g_ptr_array_new_with_free_func (g_object_unref);
  self->by_name = g_hash_table_new (g_str_hash, g_str_equal);
}

/**
 * headway_topic_list_new:
 * @client: a client
 * @bus: the name of a bus
 * @patterns: (nullable) (array zero-terminated=1): topic patterns, such as `weather.*`, or `NULL`
 *   for all events
 *
 * Creates a list, which starts reading in the thread-default main context.
 *
 * Returns: (transfer full): the list
 */
HeadwayTopicList *
headway_topic_list_new (HeadwayClient *client, const char *bus, const char *const *patterns)
{
  return g_object_new (HEADWAY_TYPE_TOPIC_LIST, "client", client, "bus", bus, "patterns", patterns,
                       NULL);
}
