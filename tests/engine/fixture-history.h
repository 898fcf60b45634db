/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "fixture-bus.h"

#include "engine/reading/request.h"

/* A bus whose older events are in a store that answers reads when the test lets it. */

#define TEST_TYPE_DISK (test_disk_get_type ())
G_DECLARE_FINAL_TYPE (TestDisk, test_disk, TEST, DISK, GObject)

struct _TestDisk
{
  GObject parent_instance;

  GPtrArray *events; /* owned: HwEvent by id, which may have holes */
  GArray *reads;     /* owned: those that wait */
  guint last_read;
  guint piece_events; /* of one answer, at most */
  guint n_answered;
};

typedef struct
{
  TestBus t;
  TestDisk *disk; /* owned, nullable: the ring is all that the bus has */
  HwLimits limits;
} TestHistory;

TestHistory test_history_new (guint ring_size, gboolean is_durable);
void test_history_clear (TestHistory *self);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (TestHistory, test_history_clear)

/* Publishes an event with the timestamp of `t.now`. @value: (nullable): data to retain. Returns:
 * (transfer none): valid until the next publish, or for ever on a durable bus. */
HwEvent *test_history_publish (TestHistory *self,
                               const char *principal,
                               const char *topic,
                               const char *value);
/* Publishes @event, (transfer full). */
HwEvent *test_history_add (TestHistory *self, HwEvent *event);
/* Leaves out @n ids, as a crash does. */
void test_history_skip (TestHistory *self, guint64 n);

/* @options: of Subscribe(), as the text of a GVariant. */
HwSubscription *test_history_subscribe (TestHistory *self, const char *options, ...)
  G_GNUC_PRINTF (2, 3);

/* Takes the next event or notice, and answers reads meanwhile. FALSE: nothing waits. */
gboolean test_history_next (TestHistory *self, HwSubscription *subscription, HwDelivery *delivery);

/* Returns: (transfer full): up to @n deliveries, as `#id` or `type{data}`. The resume id follows as
 * `@id` unless it is the id of the event, or none. */
char *test_history_read (TestHistory *self, HwSubscription *subscription, guint n);

#define assert_history(self, subscription, n, expected)                                            \
  G_STMT_START                                                                                     \
  {                                                                                                \
    g_autofree char *read_ = test_history_read ((self), (subscription), (n));                      \
    g_assert_cmpstr (read_, ==, (expected));                                                       \
  }                                                                                                \
  G_STMT_END

/* Returns: whether @event is a notice whose data contain @text. */
gboolean test_notice_has (const HwEvent *event, const char *text);
