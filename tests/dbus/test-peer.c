/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/peers.h"

#include "base/error.h"

#include <string.h>

typedef struct
{
  HwDBusCharge charge;
  guint n_left;
} Thing;

static void
on_left (HwDBusCharge *charge)
{
  Thing *thing = (Thing *) charge;

  g_assert_null (charge->peer);
  thing->n_left++;
}

static void
check_limit (HwDBusChargeKind kind, guint limit, gint64 stated_limit)
{
  g_autoptr (HwDBusPeer) peer = hw_dbus_peer_new (":1.1");
  g_autofree HwDBusCharge *charges = g_new0 (HwDBusCharge, limit + 1);
  g_autoptr (GError) error = NULL;
  g_autofree char *text = g_strdup_printf ("%u", limit);

  for (guint i = 0; i < limit; i++)
    g_assert_true (hw_dbus_charge_take (&charges[i], peer, kind, 0, NULL, NULL));
  g_assert_false (hw_dbus_charge_take (&charges[limit], peer, kind, 0, NULL, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_nonnull (strstr (error->message, text));
  g_assert_cmpint (hw_error_get_details (error)->limit, ==, stated_limit);
  hw_dbus_charge_release (&charges[limit]);
  hw_dbus_charge_release (&charges[7]);
  hw_dbus_charge_release (&charges[7]);
  g_assert_true (hw_dbus_charge_take (&charges[limit], peer, kind, 0, NULL, NULL));
  for (guint i = 0; i <= limit; i++)
    hw_dbus_charge_release (&charges[i]);
  g_assert_cmpuint (peer->counts[kind], ==, 0);
}

static void
test_limits (void)
{
  check_limit (HW_DBUS_CHARGE_SUBSCRIPTION, 256, 256);
  check_limit (HW_DBUS_CHARGE_CALL, 64, 64);
  check_limit (HW_DBUS_CHARGE_PUBLISH, 1024 + 16384, HW_DBUS_BACKLOG_BYTES);
}

static void
test_bytes (void)
{
  g_autoptr (HwDBusPeer) peer = hw_dbus_peer_new (":1.1");
  HwDBusCharge charges[3] = { 0 };
  g_autoptr (GError) error = NULL;

  g_assert_true (hw_dbus_charge_take (&charges[0], peer, HW_DBUS_CHARGE_PUBLISH, 1, NULL, NULL));
  g_assert_false (
    hw_dbus_charge_take (&charges[1], peer, HW_DBUS_CHARGE_PUBLISH, G_MAXUINT64, NULL, NULL));
  g_assert_false (hw_dbus_charge_take (&charges[1], peer, HW_DBUS_CHARGE_PUBLISH,
                                       HW_DBUS_BACKLOG_BYTES, NULL, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_QUOTA_EXCEEDED);
  g_assert_true (hw_dbus_charge_take (&charges[1], peer, HW_DBUS_CHARGE_PUBLISH,
                                      HW_DBUS_BACKLOG_BYTES - 1, NULL, NULL));
  g_assert_false (hw_dbus_charge_take (&charges[2], peer, HW_DBUS_CHARGE_PUBLISH, 1, NULL, NULL));
  hw_dbus_charge_release (&charges[0]);
  hw_dbus_charge_release (&charges[1]);
  g_assert_cmpuint (peer->publish_bytes, ==, 0);
  /* The first one is let in whatever it has. */
  g_assert_true (hw_dbus_charge_take (&charges[0], peer, HW_DBUS_CHARGE_PUBLISH, G_MAXUINT32 * 2ull,
                                      NULL, NULL));
  g_assert_false (hw_dbus_charge_take (&charges[1], peer, HW_DBUS_CHARGE_PUBLISH, 1, NULL, NULL));
  hw_dbus_charge_release (&charges[0]);
}

static void
test_leave (void)
{
  g_autoptr (HwDBusPeer) peer = hw_dbus_peer_new (":1.1");
  Thing things[3] = { 0 };
  HwDBusCharge silent = { 0 };
  HwDBusCharge late = { 0 };
  g_autoptr (GError) error = NULL;

  for (guint i = 0; i < 3; i++)
    g_assert_true (
      hw_dbus_charge_take (&things[i].charge, peer, HW_DBUS_CHARGE_SUBSCRIPTION, 0, on_left, NULL));
  g_assert_true (hw_dbus_charge_take (&silent, peer, HW_DBUS_CHARGE_CALL, 0, NULL, NULL));
  hw_dbus_charge_release (&things[1].charge);
  hw_dbus_peer_leave (peer);
  g_assert_cmpuint (things[0].n_left, ==, 1);
  g_assert_cmpuint (things[1].n_left, ==, 0);
  g_assert_cmpuint (things[2].n_left, ==, 1);
  g_assert_null (silent.peer);
  g_assert_false (hw_dbus_charge_take (&late, peer, HW_DBUS_CHARGE_CALL, 0, NULL, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_UNAVAILABLE);
}

int
main (int argc, char *argv[])
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/dbus/peer/both-sides-of-each-limit", test_limits);
  g_test_add_func ("/dbus/peer/bytes-of-publishes", test_bytes);
  g_test_add_func ("/dbus/peer/leaving-releases-everything", test_leave);
  return g_test_run ();
}
