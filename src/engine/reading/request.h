/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Parses and checks the options of a subscription, for both D-Bus and HTTP. */
#pragma once

#include "engine/reading/subscription.h"

G_BEGIN_DECLS

/* The longest time that Fetch() waits for an event. */
#define HW_FETCH_WAIT_MAX_MS 20000

/* The calls that take subscribe options. Each accepts some rows of the table in request.c. */
typedef enum
{
  HW_READ_SUBSCRIBE = 1 << 0, /* D-Bus Subscribe() */
  HW_READ_FETCH = 1 << 1,     /* D-Bus Fetch() */
  HW_READ_EVENTS = 1 << 2,    /* GET …/events */
  HW_READ_LOG = 1 << 3,       /* GET …/log: a fetch that ends its replay with `replay_complete` */
  HW_READ_VALUES = 1 << 4,    /* GET …/values */
} HwReadCall;

/**
 * HwSubscribeRequest:
 *
 * Turns what a client sent into HwSubscribeOptions, with the same ranges and errors on every
 * transport. An adapter initializes a request, sets options, finishes it and passes `options` to
 * hw_engine_subscribe(). It may set members of `options` that are not up to the client, such as
 * `owner`, at any time. The request owns the filter, the scope and the strings that it has parsed.
 * Pointers that the adapter supplies, such as `gate` and `owner`, are borrowed.
 */
typedef struct
{
  HwSubscribeOptions options;
  const char *gate; /* nullable: the adapter looks it up and sets `options.gate` */
  guint timeout_ms; /* of Fetch() */

  /* Private. */
  HwReadCall call;
  guint64 given;         /* one bit for each row of the table */
  GPtrArray *variants;   /* owned: GVariant that the strings point into */
  const char **patterns; /* owned array, nullable */
  const char **types;    /* owned array, nullable */
  const char *scope;     /* nullable */
  gboolean scope_system;
  gboolean follow;
} HwSubscribeRequest;

void hw_subscribe_request_init (HwSubscribeRequest *self, HwReadCall call, const HwLimits *limits);
/* Also accepts a request that is all zeros. */
void hw_subscribe_request_clear (HwSubscribeRequest *self);

/* Sets the options of a D-Bus call. @dictionary: an `a{sv}`. FALSE with INVALID_OPTION. */
gboolean hw_subscribe_request_set_dict (HwSubscribeRequest *self,
                                        GVariant *dictionary,
                                        GError **error);

/* Sets the patterns that Subscribe() has as an argument. @patterns: an `as`. */
void hw_subscribe_request_set_patterns (HwSubscribeRequest *self, GVariant *patterns);

/* Returns: (transfer container): the names of the URL parameters of @call, ended by NULL. */
const char **hw_subscribe_request_list_parameters (HwReadCall call);

/**
 * hw_subscribe_request_set_text:
 * @parameter: one of hw_subscribe_request_list_parameters()
 * @text: (nullable): UTF-8; NULL if the parameter has no valid value
 * @now: for times such as `10m`
 *
 * Sets one parameter of a URL. Only `topic` and `types` may be repeated.
 *
 * Returns: FALSE with INVALID_OPTION.
 */
gboolean hw_subscribe_request_set_text (
  HwSubscribeRequest *self, const char *parameter, const char *text, HwInstant now, GError **error);

/* Makes a client that reconnects resume after @id, whatever `after`, `last` and `since` in its URL
 * say. A plain 0 replaces only `after`. Call this after setting the options.
 * @epoch: (nullable): borrowed. */
void hw_subscribe_request_resume (HwSubscribeRequest *self, guint64 id, const char *epoch);

/* Checks that the options fit together, and completes `options`. FALSE with INVALID_OPTION,
 * INVALID_PATTERN, INVALID_TYPE or INVALID_PRINCIPAL. */
gboolean hw_subscribe_request_finish (HwSubscribeRequest *self,
                                      HwPrincipalTable *principals,
                                      GError **error);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwSubscribeRequest, hw_subscribe_request_clear)

G_END_DECLS
