/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"
#include "wire/json-body.h"

G_BEGIN_DECLS

/* Serves `POST /bus/{bus}/events`: publishes an object, an array of them, or NDJSON. */
void hw_http_publish_handle (HwHttpRequest *request);

/* The steps that other publishing routes share. */

/* Checks the headers, and the bus if the path names one. Returns: FALSE if the request has been
 * answered. */
gboolean hw_http_publish_check (HwHttpRequest *request);
gboolean hw_http_publish_is_ndjson (HwHttpRequest *request);
gboolean hw_http_publish_prefers_chains (HwHttpRequest *request);
/* Publishes one event of at most @cost_max bytes as the caller, and responds. Replaces the route's
 * `data` of @request. */
void hw_http_publish_one (HwHttpRequest *request,
                          HwPublication *publication,
                          const HwBatchOptions *options,
                          guint64 cost_max);
/* Responds with @error and counts the refusal. */
void hw_http_publish_refuse (HwHttpRequest *request, const GError *error);

typedef struct _HwHttpPublish HwHttpPublish;

/* Called exactly once, and may free @publish. @error: (nullable). @json: (transfer full): the
 * result or the error, as an object without its closing brace. */
typedef void (*HwHttpPublishAnswer) (HwHttpPublish *publish, const GError *error, GString *json);

/* One batch on its way from JSON to its result: a request to the route of a bus, or a line of
 * `POST /batches`. The route owns it, and keeps it until `answer`. */
struct _HwHttpPublish
{
  HwHttpRequest *request; /* borrowed, with a reference while self waits for the engine */
  const char *bus_name;   /* borrowed, outlives self; nullable until the events are given */
  HwHttpPublishAnswer answer;
  HwBatch *batch; /* owned, NULL once the engine has it */
  gboolean is_array;
};

void hw_http_publish_init (HwHttpPublish *self,
                           HwHttpRequest *request,
                           const char *bus_name,
                           HwHttpPublishAnswer answer);
void hw_http_publish_clear (HwHttpPublish *self);

/* Each of these three leads to `answer`, maybe before it returns. */

/* Publishes @json, an event or an array of events, and creates the bus if necessary. */
void hw_http_publish_events (HwHttpPublish *self, const HwJson *json, HwInstant now);
/* For an @error that the engine has already counted. */
void hw_http_publish_fail (HwHttpPublish *self, const GError *error);
/* Also counts the refusal. */
void hw_http_publish_reject (HwHttpPublish *self, const GError *error);

G_END_DECLS
