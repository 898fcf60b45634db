/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/member.h"
#include "engine/serialize.h"

G_BEGIN_DECLS

/* The kinds of mail, with the content of their bodies. Machines of different versions exchange
 * these numbers, so they must not change. */
typedef enum
{
  HW_MAIL_REQUEST,  /* the caller and a request */
  HW_MAIL_SCHEDULE, /* the caller and a scheduled batch */
  HW_MAIL_ABANDON, /* the connection of a worker that has died, and whether it used several buses */
  HW_MAIL_CANCEL,  /* asks for the reply to a long poll now */
  HW_MAIL_RECALL,  /* the group and the number of a take whose jobs have reached no worker */
  HW_MAIL_REPLY,
  HW_MAIL_SCHEDULED, /* the reply to a scheduled batch: its time, and whether it is a repetition */
  HW_MAIL_RECALLED,
  HW_MAIL_RETURNED, /* the recipient does not hold the term, and has done nothing */
} HwMailKind;

#define HW_MAIL_REQUEST_TYPE  "(" HW_CALLER_TYPE HW_REQUEST_TYPE ")"
#define HW_MAIL_SCHEDULE_TYPE "(" HW_CALLER_TYPE HW_SCHEDULED_BATCH_TYPE ")"
#define HW_MAIL_CALENDAR_TYPE "(" HW_CALLER_TYPE HW_CALENDAR_BATCH_TYPE ")"

/* A request that changes a selection of jobs carries its mark (see HwForwarder) as the text `END_ID
 * LAST_ROW SNAPSHOT`. The text takes the place of the connection. */
#define HW_MAIL_MARK_FORMAT "%" G_GUINT64_FORMAT " %" G_GUINT64_FORMAT " "

/* A message between two sessions. All members are owned. */
typedef struct
{
  HwMailKind kind;
  guint64 number; /* of the call; each process counts from a random one */
  char *peer;     /* the session of the recipient or, in received mail, of the sender */
  char *bus;
  char *term;
  GVariant *body;
  HwClaim claim; /* accounts for the size of a reply until it has left this machine */
} HwMail;

void hw_mail_free (HwMail *self);

static inline gboolean
hw_mail_has_type (const HwMail *self, const char *type)
{
  return g_variant_is_of_type (self->body, G_VARIANT_TYPE (type));
}

/**
 * HwMailbox:
 *
 * Carries mail between the sessions of machines through the database, in order and at most once.
 * Mail to this machine's own session does not go through the database. Several times a second, the
 * same query also polls which sessions are alive and which buses need attention; the members of
 * this struct call such a poll a `look`. HwCoordinator embeds it.
 */
typedef struct
{
  HwMachine *machine; /* borrowed */
  GQueue outgoing;    /* HwMail (owned) */
  GQueue incoming;    /* HwMail (owned); the coordinator delivers it */
  GHashTable *news;   /* owned: the set of notifications to send */
  gboolean has_mail;  /* mail for this session waits in the database */
  gint64 next_look_us;
  guint64 n_looks;
  GHashTable *alive; /* owned: the set of sessions that were alive at the last poll */
} HwMailbox;

void hw_mailbox_init (HwMailbox *self, HwMachine *machine);
void hw_mailbox_clear (HwMailbox *self);
/* Drops all mail, because the session has ended. */
void hw_mailbox_reset (HwMailbox *self);

/* Queues a copy of @mail, or drops it if there is no session. This takes over the claim, and only
 * borrows the other members. The body may be floating or NULL. */
void hw_mailbox_send (HwMailbox *self, HwMail mail);
/* Notifies the other machines that they should fetch the state of the bus @name again. If @name is
 * NULL, all machines poll the inboxes at once instead. */
void hw_mailbox_announce (HwMailbox *self, const char *name);
/* Returns: whether the notification @text was for the mailbox. */
gboolean hw_mailbox_hear (HwMailbox *self, const char *text);

/* Returns: (transfer full) (nullable). */
HwQuery *hw_mailbox_ask (HwMailbox *self);
/* Returns: whether the query has polled the sessions, so that `alive` was refreshed. */
gboolean hw_mailbox_take_answer (HwMailbox *self, const PGresult *result);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwMail, hw_mail_free)

G_END_DECLS
