/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/mailbox.h"

/* One row of the mail table has all the mail of one query for one session. It is a GVariant of this
 * type, in little-endian byte order. */
#define BUNDLE_TYPE "a(ytssv)"

/* A query takes no further mail once it has so many bytes. */
#define QUERY_BYTES ((gsize) 4 * 1024 * 1024)

#define LOOK_US (250 * G_TIME_SPAN_MILLISECOND)

/* Notifications for the mailbox begin with this character. If the name of a session follows, that
 * session has mail. The character alone asks all machines to poll. */
#define MARK "@"

void
hw_mail_free (HwMail *self)
{
  g_free (self->peer);
  g_free (self->bus);
  g_free (self->term);
  g_variant_unref (self->body);
  hw_claim_clear (&self->claim);
  g_free (self);
}

void
hw_mailbox_init (HwMailbox *self, HwMachine *machine)
{
  *self =
    (HwMailbox){ machine, .news = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL),
                 .alive = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL) };
}

void
hw_mailbox_reset (HwMailbox *self)
{
  g_queue_clear_full (&self->outgoing, (GDestroyNotify) hw_mail_free);
  g_queue_clear_full (&self->incoming, (GDestroyNotify) hw_mail_free);
  g_hash_table_remove_all (self->news);
  self->next_look_us = 0;
}

void
hw_mailbox_clear (HwMailbox *self)
{
  hw_mailbox_reset (self);
  g_hash_table_unref (self->news);
  g_hash_table_unref (self->alive);
}

void
hw_mailbox_send (HwMailbox *self, HwMail mail)
{
  const char *session = self->machine->session;

  mail.peer = g_strdup (mail.peer);
  mail.bus = g_strdup (mail.bus != NULL ? mail.bus : "");
  mail.term = g_strdup (mail.term != NULL ? mail.term : "");
  mail.body = g_variant_ref_sink (mail.body != NULL ? mail.body : g_variant_new ("()"));
  if (session == NULL)
    hw_mail_free (g_memdup2 (&mail, sizeof mail));
  else
    g_queue_push_tail (g_str_equal (mail.peer, session) ? &self->incoming : &self->outgoing,
                       g_memdup2 (&mail, sizeof mail));
  hw_machine_wake (self->machine);
}

void
hw_mailbox_announce (HwMailbox *self, const char *name)
{
  g_hash_table_add (self->news, g_strdup (name != NULL ? name : MARK));
  if (name == NULL)
    self->next_look_us = 0;
  hw_machine_wake (self->machine);
}

gboolean
hw_mailbox_hear (HwMailbox *self, const char *text)
{
  if (*text != *MARK)
    return FALSE;
  if (text[1] == '\0')
    self->next_look_us = 0;
  else if (g_strcmp0 (text + 1, self->machine->session) == 0)
    self->has_mail = TRUE;
  else
    return TRUE;
  hw_machine_wake (self->machine);
  return TRUE;
}

/* --- Queries --------------------------------------------------------------------------------- */

/* Converts between little-endian order and that of this machine, in either direction. @value:
 * (transfer floating). Returns: (transfer full). */
static GVariant *
swap_if_needed (GVariant *value)
{
  g_autoptr (GVariant) owned = g_variant_ref_sink (value);

  return G_BYTE_ORDER == G_LITTLE_ENDIAN ? g_steal_pointer (&owned) : g_variant_byteswap (owned);
}

/* Adds an array of @words, (transfer full), which need no escaping and each end with a comma. */
static void
add_array (HwQuery *query, GString *words)
{
  g_string_truncate (words, MAX (words->len, 1) - 1);
  hw_query_add_string (query, g_string_append_c (g_string_prepend_c (words, '{'), '}'), FALSE);
}

static void
add_mail (HwMailbox *self, HwQuery *query)
{
  g_autoptr (GHashTable) bundles = g_hash_table_new_full (g_str_hash, g_str_equal, g_free,
                                                          (GDestroyNotify) g_variant_builder_unref);
  GString *peers = g_string_new (NULL), *lengths = g_string_new (NULL),
          *bodies = g_string_new (NULL);
  GHashTableIter iter;
  gpointer peer, bundle;

  for (gsize bytes = 0; bytes < QUERY_BYTES && self->outgoing.length > 0;)
    {
      g_autoptr (HwMail) mail = g_queue_pop_head (&self->outgoing);

      bundle = g_hash_table_lookup (bundles, mail->peer);
      if (bundle == NULL)
        g_hash_table_insert (bundles, g_strdup (mail->peer),
                             bundle = g_variant_builder_new (G_VARIANT_TYPE (BUNDLE_TYPE)));
      g_variant_builder_add (bundle, "(ytssv)", mail->kind, mail->number, mail->bus, mail->term,
                             mail->body);
      bytes += g_variant_get_size (mail->body) + sizeof *mail;
    }
  g_hash_table_iter_init (&iter, bundles);
  while (g_hash_table_iter_next (&iter, &peer, &bundle))
    {
      g_autoptr (GVariant) value = swap_if_needed (g_variant_builder_end (bundle));

      g_string_append_printf (peers, "%s,", (const char *) peer);
      g_string_append_printf (lengths, "%" G_GSIZE_FORMAT ",", g_variant_get_size (value));
      g_string_append_len (bodies, g_variant_get_data (value), (gssize) g_variant_get_size (value));
    }
  add_array (query, peers);
  add_array (query, lengths);
  hw_query_add_string (query, bodies, TRUE);
}

HwQuery *
hw_mailbox_ask (HwMailbox *self)
{
  gint64 now_us = g_get_monotonic_time ();
  gboolean looks = now_us >= self->next_look_us;
  GString *news;
  GHashTableIter iter;
  HwQuery *query;
  gpointer name;

  if (self->machine->session == NULL ||
      (!looks && !self->has_mail && self->outgoing.length + g_hash_table_size (self->news) == 0))
    return NULL;
  query = hw_query_new (HW_QUERY_EXCHANGE, NULL);
  hw_query_add (query, self->machine->session);
  add_mail (self, query);
  news = g_string_new (NULL);
  g_hash_table_iter_init (&iter, self->news);
  for (; g_hash_table_iter_next (&iter, &name, NULL); g_hash_table_iter_remove (&iter))
    g_string_append_printf (news, "\"%s\",", (const char *) name);
  add_array (query, news);
  hw_query_add_number (query, (guint64) looks);
  self->has_mail = FALSE;
  if (looks)
    self->next_look_us = now_us + LOOK_US;
  return query;
}

static void
take_bundle (HwMailbox *self, const HwAnswer *row)
{
  g_autoptr (GBytes) bytes = g_bytes_new (row->data, row->length);
  g_autoptr (GVariant) bundle =
    swap_if_needed (g_variant_new_from_bytes (G_VARIANT_TYPE (BUNDLE_TYPE), bytes, FALSE));

  for (gsize i = 0; i < g_variant_n_children (bundle); i++)
    {
      HwMail *mail = g_new0 (HwMail, 1);
      guint8 kind;

      g_variant_get_child (bundle, i, "(ytssv)", &kind, &mail->number, &mail->bus, &mail->term,
                           &mail->body);
      mail->kind = kind;
      mail->peer = g_strdup (row->text);
      g_queue_push_tail (&self->incoming, mail);
    }
}

gboolean
hw_mailbox_take_answer (HwMailbox *self, const PGresult *result)
{
  for (HwAnswer at = { result, "mail" }; hw_answer_next (&at);)
    take_bundle (self, &at);
  self->has_mail |= hw_answer_has (result, "more");
  if (!hw_answer_has (result, "looked"))
    return FALSE;
  self->n_looks++;
  g_hash_table_remove_all (self->alive);
  for (HwAnswer at = { result, "session" }; hw_answer_next (&at);)
    g_hash_table_add (self->alive, g_strdup (at.text));
  return TRUE;
}
