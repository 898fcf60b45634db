/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "fixture-process.h"

/* A user names the units below his own slice. No such name is one that a system instance trusts. */

const char *const fuzz_seeds[] = {
  "0::/system.slice/sensord.service\n",
  "1:name=systemd:/system.slice/snap.a.b.service\n0::/\n",
  "../../system.slice/a@b\\x2d.service/c.scope",
  "app.slice/snap.firefox.firefox-1.scope",
  NULL,
};

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autoptr (GString) own = g_string_new ("0::/user.slice/user-7.slice/user@7.service/");
  g_auto (GStrv) names = NULL;

  g_strfreev (process_fixture_read ("cgroup", data, size, size % 2 == 0));
  g_string_append_len (own, (const char *) data, (gssize) size);
  /* The kernel allows no line end in the name of a control group. */
  g_strdelimit (own->str, "\n", '_');
  names = process_fixture_read ("cgroup", (const guint8 *) own->str, own->len, FALSE);
  g_assert_true (names == NULL || g_str_equal (names[0], "uid:7"));
  return 0;
}
