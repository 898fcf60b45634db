/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fixture-bus.h"

#include "base/error.h"
#include "engine/log/keys.h"

/* Publishing once (decision 105). */

#define SECONDS 600

typedef struct
{
  HwUsage usage;
  HwKeys *keys;                 /* owned */
  HwPrincipalTable *principals; /* owned */
  HwInstant now;
} Fixture;

static void
set_up (Fixture *self)
{
  hw_usage_init (&self->usage, NULL);
  self->keys = hw_keys_new (&self->usage);
  self->principals = hw_principal_table_new ();
  self->now = test_instant (0);
}

static void
tear_down (Fixture *self)
{
  hw_keys_free (self->keys);
  hw_usage_clear (&self->usage);
  hw_principal_table_unref (self->principals);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (Fixture, tear_down)

static void
on_done (HwBatch *batch, const GError *error, gpointer user_data)
{
  TestResult *result = user_data;

  result->n_calls++;
  result->first_id = batch->first_id;
  /* Only the key says here whether it was published. */
  result->outcome.refused = batch->is_repetition ? 1 : 0;
  result->error = error != NULL ? g_error_copy (error) : NULL;
}

static HwBatch *
make (Fixture *self, const char *key, const char *principal, const char *data, TestResult *result)
{
  g_autoptr (HwPrincipal) who = hw_principal_table_intern (self->principals, principal, NULL);
  HwBatch *batch = hw_batch_new (1, on_done, result);

  hw_batch_add (batch, test_event (who, data));
  batch->key = g_strdup (key);
  return batch;
}

/* Claims the key of a new batch. Returns: (transfer full) (nullable): what is to be published. */
static HwBatch *
claim (Fixture *self, const char *key, const char *principal, const char *data, TestResult *result)
{
  HwBatch *batch = make (self, key, principal, data, result);
  g_autoptr (GError) error = NULL;

  if (hw_keys_claim (self->keys, batch, NULL, SECONDS, self->now, &error))
    return batch;
  if (error != NULL)
    hw_batch_finish (batch, error);
  return NULL;
}

static void
publish (HwBatch *batch, guint64 first_id)
{
  batch->first_id = first_id;
  hw_batch_finish (batch, NULL);
}

static void
test_repetition (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };

  set_up (&f);
  publish (claim (&f, "k", "alice", "1", &first), 7);
  g_assert_null (claim (&f, "k", "alice", "1", &second));
  g_assert_cmpuint (first.outcome.refused, ==, 0);
  g_assert_cmpuint (second.first_id, ==, 7);
  g_assert_cmpuint (second.outcome.refused, ==, 1);
}

static void
test_repetition_while_the_first_waits (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };
  HwBatch *batch;

  set_up (&f);
  batch = claim (&f, "k", "alice", "1", &first);
  g_assert_null (claim (&f, "k", "alice", "1", &second));
  g_assert_cmpuint (second.n_calls, ==, 0);
  publish (batch, 7);
  g_assert_cmpuint (second.n_calls, ==, 1);
  g_assert_cmpuint (second.first_id, ==, 7);
}

static void
test_too_many_repetitions (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  TestResult waiting[16] = { 0 };
  g_auto (TestResult) refused = { 0 };
  HwBatch *batch;

  set_up (&f);
  batch = claim (&f, "k", "alice", "1", &first);
  for (guint i = 0; i < G_N_ELEMENTS (waiting); i++)
    g_assert_null (claim (&f, "k", "alice", "1", &waiting[i]));
  g_assert_null (claim (&f, "k", "alice", "1", &refused));
  g_assert_error (refused.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  publish (batch, 7);
  g_assert_cmpuint (waiting[15].first_id, ==, 7);
}

static void
test_other_contents (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };

  set_up (&f);
  publish (claim (&f, "k", "alice", "1", &first), 7);
  g_assert_null (claim (&f, "k", "alice", "2", &second));
  g_assert_error (second.error, HW_ERROR, HW_ERROR_KEY_REUSED);
}

static void
test_other_principal (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };

  set_up (&f);
  publish (claim (&f, "k", "alice", "1", &first), 7);
  publish (claim (&f, "k", "bob", "2", &second), 8);
  g_assert_cmpuint (second.first_id, ==, 8);
}

static void
test_refused_publish_uses_no_key (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };
  g_auto (TestResult) third = { 0 };
  g_autoptr (GError) error = g_error_new_literal (HW_ERROR, HW_ERROR_UNAVAILABLE, "disk_full");
  HwBatch *batch;

  set_up (&f);
  batch = claim (&f, "k", "alice", "1", &first);
  g_assert_null (claim (&f, "k", "alice", "1", &second));
  hw_batch_finish (batch, error);
  g_assert_error (second.error, HW_ERROR, HW_ERROR_UNAVAILABLE);
  publish (claim (&f, "k", "alice", "2", &third), 7);
}

static void
test_expires (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };
  g_auto (TestResult) third = { 0 };

  set_up (&f);
  publish (claim (&f, "k", "alice", "1", &first), 7);
  f.now.real_us += SECONDS * G_USEC_PER_SEC;
  g_assert_null (claim (&f, "k", "alice", "1", &second));
  f.now.real_us++;
  publish (claim (&f, "k", "alice", "1", &third), 8);
}

static void
append_line (guint64 first_id, char *line, gpointer lines)
{
  g_string_append (lines, line);
  g_free (line);
}

static void
test_saved (void)
{
  g_auto (Fixture) f = { 0 };
  g_auto (TestResult) first = { 0 };
  g_auto (TestResult) second = { 0 };
  g_autoptr (GString) lines = g_string_new ("damaged 1\n");
  g_autoptr (GString) all = g_string_new (NULL);
  HwBatch *batch;

  set_up (&f);
  batch = claim (&f, "k", "uid:5", "1", &first);
  hw_keys_save (batch, 7, append_line, lines);
  publish (batch, 7);
  g_assert_true (hw_keys_save_some (f.keys, TRUE, G_MAXUINT, append_line, all));
  g_assert_true (g_str_has_suffix (lines->str, all->str));
  hw_keys_free (f.keys);
  f.keys = hw_keys_new (&f.usage);
  hw_keys_load (f.keys, lines->str, f.principals);
  g_assert_null (claim (&f, "k", "uid:5", "1", &second));
  g_assert_cmpuint (second.first_id, ==, 7);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);

  g_test_add_func ("/keys/repetition/gets-the-first-answer", test_repetition);
  g_test_add_func ("/keys/repetition/waits-with-the-first", test_repetition_while_the_first_waits);
  g_test_add_func ("/keys/repetition/sixteen-may-wait", test_too_many_repetitions);
  g_test_add_func ("/keys/refused/other-contents", test_other_contents);
  g_test_add_func ("/keys/refused/uses-no-key", test_refused_publish_uses_no_key);
  g_test_add_func ("/keys/belongs-to-its-principal", test_other_principal);
  g_test_add_func ("/keys/expires", test_expires);
  g_test_add_func ("/keys/saved", test_saved);

  return g_test_run ();
}
