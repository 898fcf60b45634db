/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Signs and verifies tickets. It holds the signing keys and the tickets that are in use. HwTokens
 * owns it, and passes the signing token to each function that needs one.
 *
 * An ordinary ticket lets pages of one web origin subscribe to one bus. A page ticket is for
 * headwayd's own live page: it has an empty origin, may do what its maker may do, and can be used
 * to request the next page ticket. Each kind has its own key. That key is combined with the digest
 * of the signing token, so a ticket cannot be verified once its token is gone (decision 151). */
typedef struct _HwTickets HwTickets;

/* The token that signs a ticket. The ticket is valid only as long as that token is. All members are
 * borrowed. */
typedef struct
{
  const char *name; /* "" for the token of headwayd's own user */
  const char *digest;
  HwStanding *standing;
} HwTicketSigner;

/* Starts with random keys. @engine: borrowed, outlives the result. */
HwTickets *hw_tickets_new (HwEngine *engine);
void hw_tickets_free (HwTickets *self);
/* Replaces the keys of ordinary tickets and of page tickets. If a key has changed, the tickets that
 * the old key signed are revoked. */
void hw_tickets_set_keys (HwTickets *self, const char *key, const char *page_key);

/* Verifies the ticket @text and keeps it under @digest, the hash of @text. Returns: FALSE unless
 * @signer has signed it. */
gboolean hw_tickets_add (HwTickets *self,
                         HwTicketSigner signer,
                         const char *text,
                         const char *digest);
/* @origin: (out) (transfer none): set only if the ticket is found. Returns: (transfer none)
 * (nullable): the standing of a ticket that was added, with its validity up to date. */
HwStanding *hw_tickets_lookup (HwTickets *self, const char *digest, const char **origin);
/* Forgets the tickets whose standing has no reference outside @self, and invalidates those whose
 * signer has expired or was revoked. This does not end their subscriptions, so call
 * hw_engine_review_rights() afterwards if a token has become invalid. */
void hw_tickets_sweep (HwTickets *self);
/* Marks the tickets whose time is up as expired, and ends the subscriptions that use them. */
void hw_tickets_expire (HwTickets *self);

/* These implement hw_tokens_issue_ticket(), hw_tokens_issue_page_ticket() and hw_tokens_prove(),
 * which tokens.h describes. The members of @signer may be NULL if the standing of @caller is no
 * longer valid, because the request is then refused before @signer is used. */
char *hw_tickets_issue (HwTickets *self,
                        HwTicketSigner signer,
                        const HwCaller *caller,
                        const char *bus,
                        const char *const *topics,
                        const char *origin,
                        const char *expires,
                        GError **error);
char *hw_tickets_issue_for_page (HwTickets *self,
                                 HwTicketSigner signer,
                                 const HwCaller *caller,
                                 gint64 lifetime_us,
                                 GError **error);
char *hw_tickets_prove (HwTickets *self,
                        HwTicketSigner signer,
                        const char *stub,
                        const char *challenge);

G_END_DECLS
