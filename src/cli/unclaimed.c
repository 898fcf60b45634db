/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/unclaimed.h"

#include "base/json-slice.h"
#include "cli/dbus.h"

#include <glib/gi18n.h>

#define PAGE_JOBS 1000
#define STEP_IDS  256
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
  GHashTable *kinds; /* owned: the set of the strings "TYPE TOPIC" */
  GArray *samples;   /* owned, of Sample: in the order of their ids */
  guint64 last_id;
  gboolean has_group;
};

HwCliUnclaimed *
hw_cli_unclaimed_new (HeadwayClient *client, const char *bus)
{
  HwCliUnclaimed *self = g_new (HwCliUnclaimed, 1);

  *self =
    (HwCliUnclaimed){ client, bus, g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
                      g_array_new (FALSE, FALSE, sizeof (Sample)) };
  return self;
}

void
hw_cli_unclaimed_free (HwCliUnclaimed *self)
{
  g_hash_table_unref (self->kinds);
  g_array_unref (self->samples);
  g_free (self);
}

/* An envelope leaves out a topic that equals the type. */
static char *
dup_kind (GVariant *job)
{
  g_autofree char *event = hw_cli_dbus_dup_text (job, "event");
  g_autofree char *type = hw_json_text_dup_string (event, "type");
  g_autofree char *topic = hw_json_text_dup_string (event, "topic");

  return g_strjoin (" ", type != NULL ? type : "?",
                    topic != NULL  ? topic
                    : type != NULL ? type
                                   : "?",
                    NULL);
}

static void
note (HwCliUnclaimed *self, GVariant *job)
{
  g_autofree char *group = hw_cli_dbus_dup_text (job, "group");
  g_autofree char *kind = dup_kind (job);
  const Sample sample = { hw_cli_dbus_get_number (job, "id"), kind };

  self->last_id = sample.id;
  self->has_group |= *group != '\0';
  if (self->has_group || g_hash_table_contains (self->kinds, kind))
    return;
  g_array_append_val (self->samples, sample);
  g_hash_table_add (self->kinds, g_steal_pointer (&kind));
}

gboolean
hw_cli_unclaimed_update (HwCliUnclaimed *self)
{
  for (gsize n_jobs = PAGE_JOBS; n_jobs == PAGE_JOBS && !self->has_group;)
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

          note (self, job);
        }
    }
  return !self->has_group;
}

static gboolean
has_job (GVariant *jobs, guint64 id)
{
  for (gsize i = 0; i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (jobs, i);

      if (hw_cli_dbus_get_number (job, "id") == id)
        return TRUE;
    }
  return FALSE;
}

/* Adds the topics of those of @samples that are no job to the set @topics. */
static gboolean
find_strays (HwCliUnclaimed *self, const Sample *samples, guint n, GTree *topics, GError **error)
{
  g_autoptr (GVariant) jobs = NULL;
  guint64 ids[STEP_IDS];

  for (guint i = 0; i < n; i++)
    ids[i] = samples[i].id;
  jobs = headway_client_list_jobs (self->client, self->bus,
                                   g_variant_new_parsed ("{'ids': <%@at>}",
                                                         hw_cli_ids_to_variant (ids, n)),
                                   NULL, error);
  for (guint i = 0; jobs != NULL && i < n; i++)
    if (!has_job (jobs, ids[i]))
      g_tree_insert (topics, strchr (samples[i].kind, ' ') + 1, NULL);
  return jobs != NULL;
}

gboolean
hw_cli_unclaimed_report (HwCliUnclaimed *self)
{
  g_autoptr (GTree) topics = g_tree_new ((GCompareFunc) strcmp);
  g_autoptr (GString) names = g_string_new (NULL);
  g_autoptr (GError) error = NULL;
  guint n_named = 0;

  for (guint i = 0; i < self->samples->len && error == NULL; i += STEP_IDS)
    find_strays (self, &g_array_index (self->samples, Sample, i),
                 MIN (STEP_IDS, self->samples->len - i), topics, &error);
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
