/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/bundler.h"

#include <string.h>

/* A commit with fewer job records than this gets no bundle. */
#define BUNDLE_MIN 8

/* The number of bundled records is limited, because the next leader has to wait until all of them
 * are unpacked. */
#define BUNDLED_MAX 16384

/* A bundle is unpacked at this age. Otherwise one long job would keep the obsolete records of all
 * the other jobs of its bundle in the database. */
#define BUNDLE_US (10 * G_USEC_PER_SEC)

/* See put_bundles() in leaders.sql. */
#define GROUP_KEY  "group/"
#define BUNDLE_KEY HW_QUERY_RECORDS "bundle/%" G_GUINT64_FORMAT
#define UNPACK_KEY HW_QUERY_RECORDS "unpack/%" G_GUINT64_FORMAT

typedef struct
{
  guint64 number;
  gint64 since_us;
  guint n_left;
  GString *changes; /* owned, nullable: the start of a JSON object for the next commit */
} Bundle;

void
hw_bundler_init (HwBundler *self)
{
  *self = (HwBundler){ g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
                       g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL) };
}

void
hw_bundler_reset (HwBundler *self)
{
  g_hash_table_remove_all (self->rows);
  g_hash_table_remove_all (self->bundled);
  g_queue_clear_full (&self->bundles, g_free);
}

void
hw_bundler_clear (HwBundler *self)
{
  hw_bundler_reset (self);
  g_hash_table_unref (self->rows);
  g_hash_table_unref (self->bundled);
}

static gboolean
is_job (const char *name)
{
  return g_str_has_prefix (name + strcspn (name, " "), " job ");
}

void
hw_bundler_load (HwBundler *self, const char *name)
{
  if (is_job (name))
    g_hash_table_add (self->rows, g_strconcat (GROUP_KEY, name, NULL));
}

/* Adds a change of the record @name to the next commit. @text: (nullable): NULL removes the record
 * from the bundle. */
static void
add_change (Bundle *self, const char *name, const char *text)
{
  self->changes =
    self->changes != NULL ? g_string_append_c (self->changes, ',') : g_string_new ("{");
  hw_json_append_string (self->changes, name, strlen (name));
  g_string_append (self->changes, text != NULL ? ":" : ":null");
  if (text != NULL)
    hw_json_append_string (self->changes, text, strlen (text));
}

static void
unpack_oldest (HwBundler *self, HwRecords *packed)
{
  g_autofree Bundle *oldest = g_queue_pop_head (&self->bundles);
  GHashTableIter iter;
  gpointer name, bundle;

  g_hash_table_iter_init (&iter, self->bundled);
  while (g_hash_table_iter_next (&iter, &name, &bundle))
    if (bundle == oldest)
      {
        g_hash_table_iter_steal (&iter);
        g_hash_table_add (self->rows, name);
      }
  hw_records_put (packed, g_strdup (""), UNPACK_KEY, oldest->number);
}

static gboolean
lacks_row (const HwBundler *self, const HwRecordIter *at)
{
  return at->text != NULL && g_str_has_prefix (at->name, GROUP_KEY) && is_job (at->name) &&
         !g_hash_table_contains (self->rows, at->name);
}

/* Creates a bundle for the jobs in @changes that have no row of their own. Returns: (transfer none)
 * (nullable): NULL if they are too few, or too many records are bundled already. */
static Bundle *
add_bundle (HwBundler *self, HwRecords *changes)
{
  Bundle bundle = { self->n_commits, g_get_monotonic_time () };

  for (HwRecordIter at = { changes, HW_QUERY_RECORDS }; hw_record_iter_next (&at);)
    bundle.n_left += lacks_row (self, &at) ? 1 : 0;
  if (bundle.n_left < BUNDLE_MIN || g_hash_table_size (self->bundled) + bundle.n_left > BUNDLED_MAX)
    return NULL;
  g_queue_push_tail (&self->bundles, g_memdup2 (&bundle, sizeof bundle));
  return g_queue_peek_tail (&self->bundles);
}

/* Decides where the changed job record @at is stored. It leaves its old bundle, and joins @fresh,
 * (nullable), unless it is deleted or has a row of its own. Returns: whether the change also has to
 * be written to the table of records. */
static gboolean
place_job (HwBundler *self, const HwRecordIter *at, Bundle *fresh)
{
  Bundle *old = g_hash_table_lookup (self->bundled, at->name);
  Bundle *new = fresh != NULL && lacks_row (self, at) ? fresh : NULL;

  if (old != NULL)
    {
      add_change (old, at->name, NULL);
      old->n_left--;
      g_hash_table_remove (self->bundled, at->name);
    }
  if (new != NULL)
    {
      add_change (new, at->name, at->text);
      g_hash_table_insert (self->bundled, g_strdup (at->name), new);
    }
  else if (at->text != NULL)
    g_hash_table_add (self->rows, g_strdup (at->name));
  else
    g_hash_table_remove (self->rows, at->name);
  return at->text != NULL ? new == NULL : old == NULL;
}

static void
put_bundles (HwBundler *self, HwRecords *packed)
{
  for (GList *at = self->bundles.head, *next; at != NULL; at = next)
    {
      Bundle *bundle = at->data;
      g_autoptr (GString) changes = g_steal_pointer (&bundle->changes);

      next = at->next;
      if (bundle->n_left == 0)
        {
          hw_records_put (packed, NULL, BUNDLE_KEY, bundle->number);
          g_queue_delete_link (&self->bundles, at);
          g_free (bundle);
        }
      else if (changes != NULL)
        hw_records_put (packed, g_strconcat (changes->str, "}", NULL),
                        BUNDLE_KEY "/%" G_GUINT64_FORMAT, bundle->number, self->n_commits);
    }
}

HwRecords *
hw_bundler_pack (HwBundler *self, HwRecords *changes)
{
  const Bundle *oldest = g_queue_peek_head (&self->bundles);
  HwRecords *packed = hw_records_new ();
  Bundle *fresh;

  self->n_commits++;
  if (oldest != NULL && g_get_monotonic_time () - oldest->since_us >= BUNDLE_US)
    unpack_oldest (self, packed);
  fresh = add_bundle (self, changes);
  for (HwRecordIter at = { changes, HW_QUERY_RECORDS }; hw_record_iter_next (&at);)
    if (!g_str_has_prefix (at.name, GROUP_KEY) || !is_job (at.name) || place_job (self, &at, fresh))
      hw_records_put (packed, g_strdup (at.text), HW_QUERY_RECORDS "%s", at.name);
  put_bundles (self, packed);
  return packed;
}
