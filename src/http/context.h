/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/codes.h"
#include "access/tokens.h"
#include "engine/engine.h"
#include "http/header.h"
#include "wire/hub.h"
#include "wire/tls.h"

G_BEGIN_DECLS

/* Settings of the HTTP side. Limits of events come from the engine. */
typedef struct
{
  char **allowed_origins; /* owned, nullable: "https://app.example", exactly as browsers say it */
  char **host_names;      /* owned, nullable: further names of this server, "NAME" or "NAME:PORT" */
  HwTokens *tokens;       /* owned */
  gboolean needs_token;   /* over TCP; FALSE for --http-auth=none */
  gboolean is_session;    /* session instance: only its own user and root may use the Unix socket */
  guint max_connections;  /* open sockets of TCP, and as many Unix sockets; streams included */
  guint heartbeat_ms;     /* 0: none */
  guint writer_idle_timeout_ms; /* 0: off */
  guint drain_window_ms;
  HwTlsIdentity *tls;     /* owned, nullable: for new connections to https:// addresses */
  const char *state_dir;  /* borrowed, nullable: has room for a backup */
  const char *token_file; /* borrowed, nullable: has the token of headwayd's user */
  /* (nullable): returns a link to the live page. */
  char *(*open_page) (const HwCaller *caller, gpointer user_data, GError **error);
  gpointer open_page_data;
} HwHttpSettings;

/* Defaults of the settings schema, without `tokens`. */
void hw_http_settings_init (HwHttpSettings *self);
/* @self is uninitialised or cleared. */
void hw_http_settings_copy (HwHttpSettings *self, const HwHttpSettings *from);
void hw_http_settings_clear (HwHttpSettings *self);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwHttpSettings, hw_http_settings_clear)

/**
 * HwHttpContext:
 *
 * The state that the requests of a server share. Each request holds a reference, because a route
 * may answer when the server is gone already.
 */
typedef struct
{
  HwEngine *engine;      /* owned */
  HwStreamHub *hub;      /* owned */
  HwCodes *codes;        /* owned: of links to the live page */
  SoupServer *soup;      /* owned, nullable: until the first subscriber; see soup.h */
  guint n_soup_requests; /* each takes long enough to end the turn of its connection */
  char *socket_path;     /* owned, nullable: of the first Unix socket */
  GHashTable *presences; /* owned: account → its table of presences (owned); see presences.c */
  HwLedger *unread;      /* owned: bytes of large answers that the sockets have not taken yet */
  HwLedger *growing;     /* owned: bytes that the pages of /log which are being filled may reach */
  HwHttpSettings settings;
  gboolean is_stopping;
  gint64 date_s; /* seconds since 1970 that `date` is made of */
  char *date;    /* owned, nullable */
} HwHttpContext;

HwHttpContext *hw_http_context_new (HwEngine *engine, HwStreamHub *hub);
HwHttpContext *hw_http_context_ref (HwHttpContext *self);
void hw_http_context_unref (HwHttpContext *self);

/* The value of a `Date` header, valid until the next call. */
const char *hw_http_context_get_date (HwHttpContext *self);

G_END_DECLS
