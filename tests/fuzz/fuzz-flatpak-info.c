/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "fixture-process.h"

/* No content of `.flatpak-info` gives a process the rights of its user. */

const char *const fuzz_seeds[] = {
  "[Application]\nname=org.example.Player\nruntime=runtime/a/x86_64/"
  "1\n\n[Instance]\ninstance-id=7\n",
  "# a\n[Runtime]\nname[de]=b\nname = a\\sb\\n\n",
  "[Application]\nname=\n",
  NULL,
};

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_auto (GStrv) names = process_fixture_read ("root/.flatpak-info", data, size, TRUE);

  g_assert_true (names == NULL || (g_str_has_prefix (names[0], "app:") && names[1] == NULL));
  return 0;
}
