/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/header.h"

G_BEGIN_DECLS

/* The SoupServer of all HTTPS connections. */
typedef struct _HwSoupServer HwSoupServer;

HwSoupServer *hw_soup_server_new (void);
/* Precondition: no exchange is left. */
void hw_soup_server_free (HwSoupServer *self);

/**
 * HwSoupExchange:
 *
 * One request and its response on an HTTPS connection. SoupServer decodes the body of the request
 * and writes the response. It has no timeouts and no limit on connections, so it does not get
 * the socket: the connection feeds it decrypted bytes, at the pace that the route allows. Every
 * function returns once SoupServer has done all that it can, and none calls back.
 */
typedef struct _HwSoupExchange HwSoupExchange;

/* Returns: (nullable): NULL if SoupServer refuses it. */
HwSoupExchange *hw_soup_exchange_new (HwSoupServer *server, const HwHttpHeader *header);
void hw_soup_exchange_free (HwSoupExchange *self);

/* @input: the next bytes of the body, and none of the next request. @body: gets the decoded bytes
 * appended. Returns: FALSE if SoupServer has given up. */
gboolean hw_soup_exchange_feed (HwSoupExchange *self,
                                const char *input,
                                gsize length,
                                GByteArray *body);
/* Whether the whole request has been read. */
gboolean hw_soup_exchange_is_complete (const HwSoupExchange *self);

/* @answer: (transfer full): the response of a route, header block included. Precondition: the
 * request is complete. Returns: (transfer full): the bytes that SoupServer writes for it. */
GString *hw_soup_exchange_respond (HwSoupExchange *self, GString *answer);

G_END_DECLS
