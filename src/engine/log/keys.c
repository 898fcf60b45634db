/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/keys.h"

#include "base/error.h"
#include "base/names.h"

#include <string.h>

/* Keys of one bus. Beyond them the principal that has most loses its oldest. */
#define KEYS_MAX 65536

/* Publishes with one key that may wait for the answer to the first. */
#define REPETITIONS_MAX 16

/* The keys of one principal. */
typedef struct
{
  HwPrincipal *principal; /* owned */
  GQueue keys;            /* Key (borrowed), oldest first; never empty */
} Owner;

typedef struct
{
  HwKeys *table;
  Owner *owner;
  char *text; /* owned */
  guint64 contents;
  gint64 real_us;
  guint64 first_id;   /* 0: the first publish still waits */
  GQueue repetitions; /* HwBatch (owned): wait for the same answer */
  GList link;         /* in `keys` of the owner */
} Key;

struct _HwKeys
{
  GHashTable *keys;      /* Key (owned), by principal and text */
  GHashTable *owners;    /* HwPrincipal → Owner (owned) */
  HwKeySaver watcher;    /* nullable */
  gpointer watcher_data; /* borrowed */
};

/* --- The table ------------------------------------------------------------------------------ */

static guint
key_hash (gconstpointer data)
{
  const Key *key = data;

  return g_str_hash (key->text) * 31 + g_direct_hash (key->owner->principal);
}

static gboolean
key_equal (gconstpointer a, gconstpointer b)
{
  const Key *first = a;
  const Key *second = b;

  return first->owner->principal == second->owner->principal &&
         strcmp (first->text, second->text) == 0;
}

HwKeys *
hw_keys_new (void)
{
  HwKeys *self = g_new0 (HwKeys, 1);

  self->keys = g_hash_table_new (key_hash, key_equal);
  self->owners = g_hash_table_new (NULL, NULL);
  return self;
}

static void
remove_key (HwKeys *self, Key *key)
{
  Owner *owner = key->owner;

  if (self->watcher != NULL && key->first_id > 0)
    self->watcher (key->first_id, NULL, self->watcher_data);
  g_hash_table_remove (self->keys, key);
  g_queue_unlink (&owner->keys, &key->link);
  if (owner->keys.length == 0)
    {
      g_hash_table_remove (self->owners, owner->principal);
      hw_principal_unref (owner->principal);
      g_free (owner);
    }
  g_queue_clear_full (&key->repetitions, (GDestroyNotify) hw_batch_free);
  g_free (key->text);
  g_free (key);
}

void
hw_keys_free (HwKeys *self)
{
  g_autoptr (GList) keys = g_hash_table_get_keys (self->keys);

  for (GList *at = keys; at != NULL; at = at->next)
    remove_key (self, at->data);
  g_hash_table_unref (self->keys);
  g_hash_table_unref (self->owners);
  g_free (self);
}

static Key *
find_key (HwKeys *self, HwPrincipal *principal, const char *text)
{
  Owner owner = { .principal = principal };
  const Key key = { .owner = &owner, .text = (char *) text };

  return g_hash_table_lookup (self->keys, &key);
}

static Key *
add_key (HwKeys *self, HwPrincipal *principal, const char *text, guint64 contents, gint64 real_us)
{
  Owner *owner = g_hash_table_lookup (self->owners, principal);
  Key *key = g_new0 (Key, 1);

  if (owner == NULL)
    {
      owner = g_new0 (Owner, 1);
      owner->principal = hw_principal_ref (principal);
      g_hash_table_insert (self->owners, principal, owner);
    }
  key->table = self;
  key->owner = owner;
  key->text = g_strdup (text);
  key->contents = contents;
  key->real_us = real_us;
  key->link.data = key;
  g_queue_push_tail_link (&owner->keys, &key->link);
  g_hash_table_add (self->keys, key);
  return key;
}

/* --- Forgetting ----------------------------------------------------------------------------- */

/* Keys whose publish still waits stay in any case. */
static gboolean
remove_oldest (HwKeys *self, Owner *owner)
{
  for (GList *at = owner->keys.head; at != NULL; at = at->next)
    if (((Key *) at->data)->first_id > 0)
      {
        remove_key (self, at->data);
        return TRUE;
      }
  return FALSE;
}

static void
make_room (HwKeys *self)
{
  Owner *heaviest = NULL;
  GHashTableIter iter;
  gpointer value;

  if (g_hash_table_size (self->keys) < KEYS_MAX)
    return;
  g_hash_table_iter_init (&iter, self->owners);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    if (heaviest == NULL || ((Owner *) value)->keys.length > heaviest->keys.length)
      heaviest = value;
  remove_oldest (self, heaviest);
}

static gboolean
is_expired (const Key *self, guint seconds, HwInstant now)
{
  return self->first_id > 0 && now.real_us - self->real_us > seconds * (gint64) G_USEC_PER_SEC;
}

/* Each claim removes up to two expired keys of its principal, so their number goes down. */
static void
remove_expired (HwKeys *self, HwPrincipal *principal, guint seconds, HwInstant now)
{
  for (guint i = 0; i < 2; i++)
    {
      Owner *owner = g_hash_table_lookup (self->owners, principal);

      if (owner == NULL || !is_expired (g_queue_peek_head (&owner->keys), seconds, now))
        return;
      remove_key (self, g_queue_peek_head (&owner->keys));
    }
}

/* --- Claims --------------------------------------------------------------------------------- */

gboolean
hw_key_check (const char *text, GError **error)
{
  gsize length = strlen (text);

  if (length > 0 && length <= HW_KEY_MAX && strspn (text, HW_KEY_CHARACTERS) == length)
    return TRUE;
  g_set_error (
    error, HW_ERROR, HW_ERROR_INVALID_OPTION,
    "invalid idempotency key: expected 1 to %d characters from A-Z a-z 0-9 . _ : @ / - + =",
    HW_KEY_MAX);
  return FALSE;
}

static void
add_text (GChecksum *checksum, const char *text)
{
  /* The NUL keeps one text from running into the next one. */
  g_checksum_update (checksum, (const guchar *) (text != NULL ? text : ""),
                     text != NULL ? (gssize) strlen (text) + 1 : 1);
}

/* A server time that headwayd has added differs each time, and does not count. */
static void
add_meta (GChecksum *checksum, const HwEvent *event)
{
  HwJson meta = { .type = HW_JSON_OBJECT };
  HwJsonIter iter;
  HwJson name, value;

  meta.text = hw_event_get_meta (event, &meta.length);
  if (meta.text == NULL)
    return;
  hw_json_iter_init (&iter, &meta);
  while (hw_json_iter_next (&iter, &name, &value))
    if (!hw_json_string_equals (&name, "serverTimestamp"))
      {
        g_checksum_update (checksum, (const guchar *) name.text, (gssize) name.length);
        g_checksum_update (checksum, (const guchar *) value.text, (gssize) value.length);
      }
}

/* Returns: a hash of all that the publisher has said. */
static guint64
hash_contents (const HwBatch *batch)
{
  g_autoptr (GChecksum) checksum = g_checksum_new (G_CHECKSUM_SHA256);
  guint8 digest[32];
  gsize length = sizeof digest;
  guint64 hash;

  for (guint i = 0; i < batch->events->len; i++)
    {
      const HwEvent *event = g_ptr_array_index (batch->events, i);
      gsize data_length;
      const char *data = hw_event_get_data (event, &data_length);

      add_text (checksum, hw_event_get_topic (event));
      add_text (checksum, hw_event_get_type (event));
      add_text (checksum, hw_event_get_client (event));
      add_text (checksum, event->principal->name);
      g_checksum_update (checksum, (const guchar *) data, (gssize) data_length);
      add_meta (checksum, event);
      add_text (checksum, hw_event_is_retained (event) ? "retained" : NULL);
    }
  g_checksum_get_digest (checksum, digest, &length);
  memcpy (&hash, digest, sizeof hash);
  return GUINT64_FROM_LE (hash);
}

static void
answer_repetition (HwBatch *batch, guint64 first_id, const GError *error)
{
  batch->first_id = first_id;
  batch->is_repetition = error == NULL;
  hw_batch_finish (batch, error);
}

/* The first publish has its answer. A refused one does not use its key. */
static void
on_settled (HwBatch *batch, const GError *error)
{
  Key *key = g_steal_pointer (&batch->claim);
  GQueue repetitions = key->repetitions;

  g_queue_init (&key->repetitions);
  key->first_id = batch->first_id;
  if (error != NULL)
    remove_key (key->table, key);
  while (!g_queue_is_empty (&repetitions))
    answer_repetition (g_queue_pop_head (&repetitions), batch->first_id, error);
}

gboolean
hw_keys_claim (HwKeys *self, HwBatch *batch, guint seconds, HwInstant now, GError **error)
{
  HwPrincipal *principal = hw_batch_get_principal (batch);
  guint64 contents = hash_contents (batch);
  Key *key;

  remove_expired (self, principal, seconds, now);
  key = find_key (self, principal, batch->key);
  if (key != NULL && is_expired (key, seconds, now))
    {
      remove_key (self, key);
      key = NULL;
    }
  if (key == NULL)
    {
      make_room (self);
      batch->claim = add_key (self, principal, batch->key, contents, now.real_us);
      batch->settled = on_settled;
      return TRUE;
    }
  if (key->contents != contents)
    g_set_error (error, HW_ERROR, HW_ERROR_KEY_REUSED,
                 "idempotency key \"%s\" was already used for different events in the last %u "
                 "seconds (setting key-seconds); use a new key",
                 batch->key, seconds);
  else if (key->first_id > 0)
    answer_repetition (batch, key->first_id, NULL);
  else if (key->repetitions.length < REPETITIONS_MAX)
    g_queue_push_tail (&key->repetitions, batch);
  else
    hw_set_error_with_limit (
      error, HW_ERROR_UNAVAILABLE, REPETITIONS_MAX,
      "%d retries with idempotency key \"%s\" are already waiting for the first "
      "publish to complete",
      REPETITIONS_MAX, batch->key);
  return FALSE;
}

/* --- For the store -------------------------------------------------------------------------- */

/* Neither keys nor principals have blanks, but the system principal has no name. */
static void
save_key (const Key *key, guint64 first_id, HwKeySaver saver, gpointer user_data)
{
  char *line =
    g_strdup_printf ("%s %" G_GUINT64_FORMAT " %" G_GINT64_FORMAT " %016" G_GINT64_MODIFIER "x %s",
                     key->text, first_id, key->real_us, key->contents, key->owner->principal->name);

  saver (first_id, line, user_data);
}

void
hw_keys_save (const HwBatch *batch, guint64 first_id, HwKeySaver saver, gpointer user_data)
{
  if (batch->claim != NULL)
    save_key (batch->claim, first_id, saver, user_data);
}

void
hw_keys_watch (HwKeys *self, HwKeySaver saver, gpointer user_data)
{
  self->watcher = saver;
  self->watcher_data = user_data;
}

void
hw_keys_save_all (HwKeys *self, HwKeySaver saver, gpointer user_data)
{
  GHashTableIter iter;
  gpointer owner;

  g_hash_table_iter_init (&iter, self->owners);
  while (g_hash_table_iter_next (&iter, NULL, &owner))
    for (GList *at = ((Owner *) owner)->keys.head; at != NULL; at = at->next)
      if (((Key *) at->data)->first_id > 0)
        save_key (at->data, ((Key *) at->data)->first_id, saver, user_data);
}

static void
load_line (HwKeys *self, const char *line, HwPrincipalTable *principals)
{
  g_auto (GStrv) words = g_strsplit (line, " ", 5);
  g_autoptr (HwPrincipal) principal = NULL;
  guint64 first_id, real_us, contents;
  Key *key;

  if (g_strv_length (words) != 5 ||
      !g_ascii_string_to_unsigned (words[1], 10, 1, HW_ID_MAX, &first_id, NULL) ||
      !g_ascii_string_to_unsigned (words[2], 10, 0, G_MAXINT64, &real_us, NULL) ||
      !g_ascii_string_to_unsigned (words[3], 16, 0, G_MAXUINT64, &contents, NULL))
    return;
  principal = *words[4] != '\0' ? hw_principal_table_intern (principals, words[4], NULL)
                                : hw_principal_ref (principals->system);
  if (principal == NULL)
    return;
  /* A key that was forgotten may have been used again. */
  key = find_key (self, principal, words[0]);
  if (key != NULL && key->first_id == 0)
    return;
  if (key != NULL)
    remove_key (self, key);
  make_room (self);
  key = add_key (self, principal, words[0], contents, (gint64) real_us);
  key->first_id = first_id;
}

void
hw_keys_load (HwKeys *self, const char *lines, HwPrincipalTable *principals)
{
  g_auto (GStrv) split = g_strsplit (lines, "\n", -1);

  for (char **line = split; *line != NULL; line++)
    load_line (self, *line, principals);
}
