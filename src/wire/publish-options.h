/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The options of a publish on D-Bus and in a URL. json-body.c reads them from JSON by itself,
 * because that is the hot path. */
#pragma once

#include "wire/json-body.h"

G_BEGIN_DECLS

/* All strings are borrowed and nullable. */
typedef struct
{
  HwPublication publication; /* the members that are options, without `meta_length` */
  const char *principal;
  HwBatchOptions batch;
  gboolean is_seed;       /* see HwBatch */
  gboolean is_raw;        /* the body becomes a string even if it is JSON */
  const char *key_header; /* the name of the HTTP header that has the idempotency key */
} HwPublishOptions;

#define HW_PUBLISH_OPTIONS_INIT ((HwPublishOptions) { .batch = HW_BATCH_OPTIONS_INIT })

/* The options of Publish(), of PublishMany() as a whole, and of the routes `…/events` and
 * `…/topics/`, in this order. */
extern const HwField hw_publish_fields[];
extern const HwField hw_publish_many_fields[];
extern const HwField hw_publish_events_fields[];
extern const HwField hw_publish_topic_fields[];
/* The options of `…/topics/` with `raw=1`, which is for webhooks. Their senders may add query
 * parameters of their own, so an unknown parameter is kept in `_meta.query` instead of refused. */
extern const HwField hw_publish_raw_fields[];

G_END_DECLS
