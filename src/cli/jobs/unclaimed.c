/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/unclaimed.h"

#include "base/json.h"
#include "cli/dbus.h"
#include "cli/jobs/unmatched.h"

#include <glib/gi18n.h>

#define PAGE_JOBS 1000
#define STEP_IDS  256 /* the samples that one request checks */
#define NAMED_MAX 10

typedef struct
{
  guint64 id;
  const char *kind; /* borrowed from `kinds` */
} Sample;

struct _HwCliUnclaimed
{
  HeadwayClient *client; /* borrowed, outlives self, as does the next */
  const char *bus;
  GHashTable *kinds;  /* owned: the set of the strings "TYPE TOPIC" */
  GArray *samples;    /* owned, of Sample: in the order of their ids */
  gint64 deadline_us; /* 0: none */
  guint64 last_id;    /* the last event that was noted */
  gboolean has_group; /* a listed job has belonged to a group */
};

HwCliUnclaimed *
hw_cli_unclaimed_new (HeadwayClient *client, const char *bus, gint64 deadline_us)
{
  HwCliUnclaimed *self = g_new (HwCliUnclaimed, 1);

  *self = (HwCliUnclaimed){ .client = client,
                            .bus = bus,
                            .kinds = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
                            .samples = g_array_new (FALSE, FALSE, sizeof (Sample)),
                            .deadline_us = deadline_us };
  return self;
}

void
hw_cli_unclaimed_free (HwCliUnclaimed *self)
{
  g_hash_table_unref (self->kinds);
  g_array_unref (self->samples);
  g_free (self);
}

/* @type and @topic: (nullable). */
static void
note (HwCliUnclaimed *self, guint64 id, const char *type, const char *topic)
{
  const char *shown_type = type != NULL ? type : "?";
  /* An envelope leaves out a topic that equals the type. */
  g_autofree char *kind = g_strjoin (" ", shown_type, topic != NULL ? topic : shown_type, NULL);
  const Sample sample = { id, kind };

  self->last_id = id;
  if (g_hash_table_contains (self->kinds, kind))
    return;
  g_array_append_val (self->samples, sample);
  g_hash_table_add (self->kinds, g_steal_pointer (&kind));
}

static void
note_job (HwCliUnclaimed *self, GVariant *job)
{
  g_autofree char *group = hw_cli_dbus_dup_text (job, "group");
  g_autofree char *event = hw_cli_dbus_dup_text (job, "event");
  g_autofree char *type = hw_json_text_dup_string (event, "type");
  g_autofree char *topic = hw_json_text_dup_string (event, "topic");

  self->has_group |= *group != '\0';
  if (!self->has_group)
    note (self, hw_cli_dbus_get_number (job, "id"), type, topic);
}

static gboolean
has_time (const HwCliUnclaimed *self)
{
  return self->deadline_us == 0 || g_get_monotonic_time () < self->deadline_us;
}

/* Notes the remaining events by reading the bus. An event that arrived between the last update and
 * the creation of the first group appears in no list of jobs unless that group takes it. If the
 * caller may not read the bus, such events go unnoticed. */
static void
note_log (HwCliUnclaimed *self)
{
  g_autoptr (GVariant) bus = headway_client_describe_bus (self->client, self->bus, NULL, NULL);
  guint64 end_id = bus != NULL ? hw_cli_dbus_get_number (bus, "last-event-id") : 0;
  g_autoptr (HeadwaySubscription) log =
    g_object_new (HEADWAY_TYPE_SUBSCRIPTION, "client", self->client, "bus", self->bus, "position",
                  HW_CLI_NUMBER (self->last_id), "follow", FALSE, NULL);

  while (self->last_id < end_id && has_time (self))
    {
      g_autoptr (HeadwayEvent) event = headway_subscription_next (log, NULL, NULL);

      if (event == NULL)
        break;
      note (self, headway_event_get_id (event), headway_event_get_event_type (event),
            headway_event_get_topic (event));
    }
}

gboolean
hw_cli_unclaimed_update (HwCliUnclaimed *self)
{
  gsize n_jobs;

  do
    {
      g_autoptr (GVariant) jobs =
        headway_client_list_jobs (self->client, self->bus,
                                  g_variant_new_parsed ("{'after': <%s>, 'limit': <%u>}",
                                                        HW_CLI_NUMBER (self->last_id), PAGE_JOBS),
                                  NULL, NULL);

      n_jobs = jobs != NULL ? g_variant_n_children (jobs) : 0;
      for (gsize i = 0; i < n_jobs; i++)
        {
          g_autoptr (GVariant) job = g_variant_get_child_value (jobs, i);

          note_job (self, job);
        }
    }
  while (n_jobs == PAGE_JOBS && !self->has_group && has_time (self));
  /* If there is no sample, no event was seen waiting for the first group, so there is nothing to
   * complete. */
  if (self->has_group && self->samples->len > 0)
    note_log (self);
  return !self->has_group;
}

/* Whether the event of @sample has become a job, according to the list @jobs, which omits the
 * events that no group has taken. But once an event has left the bus, it is listed as `unknown`
 * whether or not it was a job. The filters of @groups, (nullable), decide then. If the caller can
 * see no group, such an event counts as taken. */
static gboolean
is_taken (const Sample *sample, GVariant *jobs, GVariant *groups)
{
  g_auto (GStrv) kind = g_strsplit (sample->kind, " ", 2);

  for (gsize i = 0; i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (jobs, i);

      if (hw_cli_dbus_get_number (job, "id") == sample->id &&
          (!hw_cli_dbus_has_text (job, "state", "unknown") || groups == NULL ||
           g_variant_n_children (groups) == 0 || hw_cli_groups_take (groups, kind[1], kind[0])))
        return TRUE;
    }
  return FALSE;
}

/* Checks up to STEP_IDS samples from index @first on, and adds the topics of those that have not
 * become jobs to the set @topics. */
static gboolean
find_strays (HwCliUnclaimed *self, guint first, GVariant *groups, GTree *topics, GError **error)
{
  const Sample *samples = &g_array_index (self->samples, Sample, first);
  guint n = MIN (STEP_IDS, self->samples->len - first);
  g_autoptr (GVariant) jobs = NULL;
  guint64 ids[STEP_IDS] = { 0 };

  for (guint i = 0; i < n; i++)
    ids[i] = samples[i].id;
  jobs = headway_client_list_jobs (self->client, self->bus,
                                   g_variant_new_parsed ("{'ids': <%@at>}",
                                                         hw_cli_ids_to_variant (ids, n)),
                                   NULL, error);
  for (guint i = 0; jobs != NULL && i < n; i++)
    if (!is_taken (&samples[i], jobs, groups))
      g_tree_insert (topics, (char *) strchr (samples[i].kind, ' ') + 1, NULL);
  return jobs != NULL;
}

gboolean
hw_cli_unclaimed_report (HwCliUnclaimed *self)
{
  g_autoptr (GTree) topics = g_tree_new ((GCompareFunc) strcmp);
  g_autoptr (GString) names = g_string_new (NULL);
  g_autoptr (GError) error = NULL;
  g_autoptr (GVariant) groups = NULL;
  guint n_named = 0;

  if (self->samples->len == 0)
    return FALSE;
  /* hw_cli_unclaimed_update() reads the bus only once it has seen a job of a group. It has seen
   * none if the group took no event, or finished its jobs between two updates. */
  if (!self->has_group)
    note_log (self);
  groups = headway_client_list_groups (self->client, self->bus, NULL, NULL);
  for (guint i = 0; i < self->samples->len && error == NULL; i += STEP_IDS)
    find_strays (self, i, groups, topics, &error);
  for (GTreeNode *at = g_tree_node_first (topics); at != NULL && n_named <= NAMED_MAX;
       at = g_tree_node_next (at), n_named++)
    g_string_append_printf (names, "%s%s", n_named > 0 ? ", " : "",
                            n_named < NAMED_MAX ? (const char *) g_tree_node_key (at) : "…");
  if (n_named > 0)
    hw_cli_say (_ ("no group of bus \"%s\" has taken the waiting events of these topics, so they "
                   "have not run: %s"),
                self->bus, names->str);
  if (error != NULL)
    hw_cli_say (_ ("cannot tell whether all events that were waiting have become jobs: %s"),
                error->message);
  return n_named > 0 || error != NULL;
}
