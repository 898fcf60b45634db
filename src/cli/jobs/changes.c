/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/changes.h"

#include "cli/dbus.h"

#include <glib/gi18n.h>

static gboolean
is_suitable (const HwCliChange *self, GVariant *job)
{
  const char *const retried[] = { "retrying", "failed", NULL };
  const char *const cancelled[] = { "waiting", "running", "retrying", "failed", NULL };
  g_autofree char *state = hw_cli_dbus_dup_text (job, "state");

  return g_strv_contains (self->is_retry ? retried : cancelled, state) &&
         (self->states == NULL || g_strv_contains (self->states, state));
}

/* Returns: (transfer full): the set of the serialized descriptions of the failed @jobs. */
static GHashTable *
collect_failed (GVariant *jobs)
{
  GHashTable *failed =
    g_hash_table_new_full (g_bytes_hash, g_bytes_equal, (GDestroyNotify) g_bytes_unref, NULL);

  for (gsize i = 0; jobs != NULL && i < g_variant_n_children (jobs); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (jobs, i);

      if (hw_cli_dbus_has_text (job, "state", "failed"))
        g_hash_table_add (failed, g_variant_get_data_as_bytes (job));
    }
  return failed;
}

/* Returns: (transfer full): the set of the ids that had a suitable job, of which there were
 * @n_jobs. A failed job that is the same afterwards does not count, because headwayd has passed
 * over it: the caller has only the permission `track`, or a newer job has replaced it. */
static GHashTable *
collect_ids (const HwCliChange *self, guint64 *n_jobs)
{
  g_autoptr (GHashTable) failed = collect_failed (self->after);
  GHashTable *ids = g_hash_table_new_full (g_int64_hash, g_int64_equal, g_free, NULL);

  *n_jobs = 0;
  for (gsize i = 0; self->before != NULL && i < g_variant_n_children (self->before); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (self->before, i);
      g_autoptr (GBytes) description = g_variant_get_data_as_bytes (job);
      guint64 id = hw_cli_dbus_get_number (job, "id");

      if (!is_suitable (self, job) || g_hash_table_contains (failed, description))
        continue;
      g_hash_table_add (ids, g_memdup2 (&id, sizeof id));
      (*n_jobs)++;
    }
  return ids;
}

guint64
hw_cli_change_count_ids (const HwCliChange *self, guint64 n_changed)
{
  guint64 n_jobs;
  g_autoptr (GHashTable) ids = collect_ids (self, &n_jobs);

  /* Further jobs can have become suitable after they were listed. Each counts as another id. */
  return MIN (n_changed, g_hash_table_size (ids)) + (n_changed - MIN (n_changed, n_jobs));
}

static gboolean
has_id_at (GVariant *jobs, gsize index, guint64 id)
{
  g_autoptr (GVariant) job =
    index < g_variant_n_children (jobs) ? g_variant_get_child_value (jobs, index) : NULL;

  return job != NULL && hw_cli_dbus_get_number (job, "id") == id;
}

void
hw_cli_change_say_unchanged (const HwCliChange *self)
{
  guint64 n_jobs;
  g_autoptr (GHashTable) ids = collect_ids (self, &n_jobs);

  for (gsize i = 0; self->before != NULL && i < g_variant_n_children (self->before); i++)
    {
      g_autoptr (GVariant) job = g_variant_get_child_value (self->before, i);
      g_autofree char *state = hw_cli_dbus_dup_text (job, "state");
      g_autofree char *group = hw_cli_dbus_dup_text (job, "group");
      guint64 id = hw_cli_dbus_get_number (job, "id");
      gboolean has_several =
        (i > 0 && has_id_at (self->before, i - 1, id)) || has_id_at (self->before, i + 1, id);

      if (g_hash_table_contains (ids, &id) || is_suitable (self, job))
        continue;
      if (!has_several || *group == '\0')
        hw_cli_say (self->is_retry ? _ ("job %s cannot be retried, because its state is %s")
                                   : _ ("job %s cannot be cancelled, because its state is %s"),
                    HW_CLI_NUMBER (id), state);
      else
        hw_cli_say (self->is_retry
                      ? _ ("job %s cannot be retried in group \"%s\", where its state is %s")
                      : _ ("job %s cannot be cancelled in group \"%s\", where its state is %s"),
                    HW_CLI_NUMBER (id), group, state);
    }
}
