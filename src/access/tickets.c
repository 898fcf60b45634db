/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/tickets.h"

#include "access/lifetime.h"
#include "access/origin.h"
#include "access/secret.h"
#include "base/clock.h"
#include "base/error.h"
#include "base/timers.h"
#include "engine/event/topic.h"

#include <string.h>

/* Proxies refuse request lines of more than 8 KiB. */
#define TICKET_LENGTH_MAX  4096
#define TICKET_LIFETIME_US (12 * G_TIME_SPAN_HOUR) /* the default */
/* The longest lifetime of a ticket that a user creates without a token, unless that user is root or
 * runs headwayd. It is short because such a ticket keeps the Unix groups that the user had, and
 * administrators cannot list it. */
#define USER_TICKET_DAYS_MAX 7

/* Expiry, bus, topics, origin, names of the maker; no names where the token itself has made it. */
#define TICKET_TYPE "(xsassas)"

typedef struct
{
  HwStanding *standing; /* owned */
  HwStanding *signer;   /* owned: of the token with which the ticket ends */
  char *origin;         /* owned */
  gint64 expires_us;    /* since 1970 */
  HwTimers *expiries;   /* borrowed */
  HwTimer expiry;
} Ticket;

struct _HwTickets
{
  HwEngine *engine;    /* borrowed, outlives self */
  char *key;           /* owned: signs tickets, together with the digest of their token */
  char *page_key;      /* owned: like `key`, but signs the tickets of the live page */
  GHashTable *tickets; /* owned: digest of the text (owned) → Ticket (owned), while in use */
  HwTimers expiries;   /* the expiry times of `tickets`, in microseconds since 1970 */
  guint timer_id;
};

/* --- Reading ---------------------------------------------------------------------------------- */

static void
ticket_free (Ticket *ticket)
{
  hw_timers_unset (ticket->expiries, &ticket->expiry);
  hw_standing_unref (ticket->standing);
  hw_standing_unref (ticket->signer);
  g_free (ticket->origin);
  g_free (ticket);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (Ticket, ticket_free)

/* Returns: (transfer full). A backup has the digests but not the key, so it opens nothing. */
static char *
make_key (HwTickets *self, HwTicketSigner signer, gboolean is_for_page)
{
  return g_strconcat (is_for_page ? self->page_key : self->key, signer.digest, NULL);
}

/* The matcher relies on checked patterns, even if the key has leaked. */
static gboolean
is_sound (const Ticket *ticket)
{
  g_autoptr (HwFilter) filter =
    hw_filter_new ((const char *const *) ticket->standing->grant.topics, NULL, NULL);

  return filter != NULL && (*ticket->origin == '\0' || hw_origin_check (ticket->origin, NULL));
}

/* Checks the signature of the ticket @text against both keys. Each key is accepted only for its own
 * kind of ticket, and a ticket with an empty origin is one for the live page. Returns: (transfer
 * full) (nullable): the signed content. */
static GVariant *
verify (HwTickets *self, const char *text, HwTicketSigner signer)
{
  for (int is_for_page = FALSE; is_for_page <= TRUE; is_for_page++)
    {
      g_autofree char *key = make_key (self, signer, is_for_page);
      g_autoptr (GVariant) content = hw_secret_verify (text, key, TICKET_TYPE);
      const char *origin;

      if (content == NULL)
        continue;
      g_variant_get_child (content, 3, "&s", &origin);
      if ((*origin == '\0') == is_for_page)
        return g_steal_pointer (&content);
    }
  return NULL;
}

/* Returns: (transfer full) (nullable): NULL unless @signer has signed @text. */
static Ticket *
ticket_new (HwTickets *self, const char *text, HwTicketSigner signer)
{
  g_autoptr (GVariant) content = verify (self, text, signer);
  g_autoptr (Ticket) ticket = NULL;
  g_auto (GStrv) maker = NULL;
  HwStanding *issuer;
  HwGrant grant = { 0 };

  if (content == NULL)
    return NULL;
  ticket = g_new0 (Ticket, 1);
  g_variant_get (content, "(xs^ass^as)", &ticket->expires_us, &grant.bus, &grant.topics,
                 &ticket->origin, &maker);
  ticket->expiries = &self->expiries;
  ticket->expiry.owner = ticket;
  if (ticket->expires_us != 0)
    hw_timers_set (&self->expiries, &ticket->expiry, ticket->expires_us);
  /* Only headwayd's own token vouches for the names of others. */
  if (maker[0] != NULL && *signer.name == '\0')
    issuer = hw_standing_new (g_steal_pointer (&maker));
  else
    issuer = hw_standing_ref (signer.standing);
  ticket->signer = hw_standing_ref (signer.standing);
  ticket->standing = hw_standing_new (g_strdupv (issuer->names));
  ticket->standing->issuer = issuer;
  ticket->standing->proof = *ticket->origin != '\0' ? HW_PROOF_TICKET : HW_PROOF_PAGE_TICKET;
  grant.verbs = *ticket->origin != '\0' ? 1u << HW_VERB_SUBSCRIBE : (1u << HW_N_VERBS) - 1;
  ticket->standing->grant = grant;
  return is_sound (ticket) ? g_steal_pointer (&ticket) : NULL;
}

gboolean
hw_tickets_add (HwTickets *self, HwTicketSigner signer, const char *text, const char *digest)
{
  Ticket *ticket = ticket_new (self, text, signer);

  if (ticket != NULL)
    g_hash_table_insert (self->tickets, g_strdup (digest), ticket);
  return ticket != NULL;
}

/* --- Ends ------------------------------------------------------------------------------------- */

static void
on_timer (gpointer user_data)
{
  HwTickets *self = user_data;

  self->timer_id = 0;
  hw_tickets_expire (self);
}

static gboolean
watch_expiry (HwTickets *self, gint64 expires_us)
{
  return hw_lifetime_watch (expires_us, &self->timer_id, on_timer, self);
}

/* Updates the validity of @ticket from its expiry time and its signer. If it has become invalid,
 * this ends the subscriptions that use it. */
static void
update_ticket (HwTickets *self, Ticket *ticket)
{
  if (ticket->standing->validity != HW_VALID)
    return;
  ticket->standing->validity =
    watch_expiry (self, ticket->expires_us) ? HW_EXPIRED : ticket->signer->validity;
  if (ticket->standing->validity != HW_VALID && ticket->standing->ref_count > 1)
    hw_engine_review_ticket (self->engine, ticket->standing, hw_clock_now ());
}

HwStanding *
hw_tickets_lookup (HwTickets *self, const char *digest, const char **origin)
{
  Ticket *ticket = g_hash_table_lookup (self->tickets, digest);

  if (ticket == NULL)
    return NULL;
  update_ticket (self, ticket);
  *origin = ticket->origin;
  return ticket->standing;
}

/* The loop meets a valid ticket twice: it first marks the ticket as expired, and then removes its
 * timer. It stops at the first expiry in the future, for which watch_expiry() starts the main loop
 * timer if that time is near. */
void
hw_tickets_expire (HwTickets *self)
{
  HwTimer *next;

  while ((next = hw_timers_peek (&self->expiries)) != NULL && watch_expiry (self, next->at_us))
    {
      Ticket *ticket = next->owner;

      if (ticket->standing->validity == HW_VALID)
        update_ticket (self, ticket);
      else
        hw_timers_unset (&self->expiries, next);
    }
}

void
hw_tickets_sweep (HwTickets *self)
{
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->tickets);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      Ticket *ticket = value;

      if (ticket->standing->ref_count == 1)
        g_hash_table_iter_remove (&iter);
      else if (ticket->standing->validity == HW_VALID)
        ticket->standing->validity = ticket->signer->validity;
    }
}

void
hw_tickets_set_keys (HwTickets *self, const char *key, const char *page_key)
{
  gboolean has_ended = FALSE;
  GHashTableIter iter;
  gpointer value;

  g_hash_table_iter_init (&iter, self->tickets);
  while (g_hash_table_iter_next (&iter, NULL, &value))
    {
      Ticket *ticket = value;

      if (*ticket->origin != '\0' ? g_str_equal (key, self->key)
                                  : g_str_equal (page_key, self->page_key))
        continue;
      ticket->standing->validity = HW_REVOKED;
      g_hash_table_iter_remove (&iter);
      has_ended = TRUE;
    }
  g_free (self->key);
  g_free (self->page_key);
  self->key = g_strdup (key);
  self->page_key = g_strdup (page_key);
  if (has_ended)
    hw_engine_review_rights (self->engine, hw_clock_now ());
}

/* --- Signing ---------------------------------------------------------------------------------- */

/* Creates a signed ticket. @signer is the token of @caller, or headwayd's own token if @caller is a
 * local process without a token. An empty @origin makes a page ticket.
 *
 * A ticket that headwayd's own token signs for an ordinary user carries the names of that user, so
 * that it gets only that user's permissions. Any other ticket carries no names, and its signer
 * limits its permissions. */
static char *
sign (HwTickets *self,
      HwTicketSigner signer,
      const HwCaller *caller,
      const char *bus,
      const char *const *topics,
      const char *origin,
      gint64 lifetime_us,
      GError **error)
{
  const HwStanding *maker = caller->standing;
  gboolean has_token = g_str_has_prefix (maker->names[0], HW_TOKEN_NAME_PREFIX);
  char *no_names[] = { NULL };
  g_autofree char *key = NULL;
  g_autofree char *text = NULL;

  if (maker->proof == HW_PROOF_TICKET ||
      (maker->proof == HW_PROOF_PAGE_TICKET && *origin != '\0') || maker->validity != HW_VALID)
    {
      g_set_error_literal (error, HW_ERROR, HW_ERROR_NOT_AUTHORIZED,
                           "only a valid token or a local process can request a ticket");
      return NULL;
    }
  if (!has_token && !caller->may_all && lifetime_us > USER_TICKET_DAYS_MAX * G_TIME_SPAN_DAY)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
                   "a ticket created by a user is valid for at most %dd; create it with a token if "
                   "it must last longer",
                   USER_TICKET_DAYS_MAX);
      return NULL;
    }
  key = make_key (self, signer, *origin == '\0');
  text =
    hw_secret_sign (signer.name, key,
                    g_variant_new ("(xs^ass^as)", g_get_real_time () + lifetime_us, bus, topics,
                                   origin, has_token || caller->may_all ? no_names : maker->names));
  return hw_secret_check_length ("the ticket", text, TICKET_LENGTH_MAX, error)
           ? g_steal_pointer (&text)
           : NULL;
}

char *
hw_tickets_issue (HwTickets *self,
                  HwTicketSigner signer,
                  const HwCaller *caller,
                  const char *bus,
                  const char *const *topics,
                  const char *origin,
                  const char *expires,
                  GError **error)
{
  g_autoptr (HwFilter) filter = hw_filter_new (topics, NULL, error);
  gint64 lifetime_us = TICKET_LIFETIME_US;

  if (filter == NULL || !hw_bus_name_check (bus, strlen (bus), error) ||
      !hw_origin_check (origin, error) || !hw_lifetime_parse (expires, &lifetime_us, error) ||
      !hw_engine_check_right (self->engine, caller, bus, HW_RIGHT_SUBSCRIBE, hw_clock_now (),
                              error))
    return NULL;
  for (guint i = 0; topics[i] != NULL; i++)
    if (!hw_engine_check_topic (self->engine, caller, HW_VERB_SUBSCRIBE, bus, topics[i], error))
      return NULL;
  return sign (self, signer, caller, bus, topics, origin, lifetime_us, error);
}

char *
hw_tickets_issue_for_page (HwTickets *self,
                           HwTicketSigner signer,
                           const HwCaller *caller,
                           gint64 lifetime_us,
                           GError **error)
{
  static const char *const every_topic[] = { NULL };

  return sign (self, signer, caller, "*", every_topic, "", lifetime_us, error);
}

char *
hw_tickets_prove (HwTickets *self, HwTicketSigner signer, const char *stub, const char *challenge)
{
  g_autofree char *key = make_key (self, signer, TRUE);
  g_autofree char *ticket = hw_secret_complete (stub, key);
  g_autofree char *text = g_strconcat (ticket, " ", challenge, NULL);

  return hw_secret_digest (text);
}

/* --- Construction ----------------------------------------------------------------------------- */

HwTickets *
hw_tickets_new (HwEngine *engine)
{
  HwTickets *self = g_new0 (HwTickets, 1);

  self->engine = engine;
  self->key = hw_token_generate ();
  self->page_key = hw_token_generate ();
  self->tickets =
    g_hash_table_new_full (g_str_hash, g_str_equal, g_free, (GDestroyNotify) ticket_free);
  return self;
}

void
hw_tickets_free (HwTickets *self)
{
  g_clear_handle_id (&self->timer_id, g_source_remove);
  g_hash_table_unref (self->tickets);
  g_clear_pointer (&self->expiries.heap, g_ptr_array_unref);
  g_free (self->key);
  g_free (self->page_key);
  g_free (self);
}
