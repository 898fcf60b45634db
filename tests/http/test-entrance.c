/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/entrance.h"
#include "http/request.h"

#include "access/origin.h"

#include <string.h>

static void
test_loopback_listeners_have_three_names (void)
{
  const HwListenerKind place = { .is_loopback = TRUE, .port = 8787 };
  static const char *const good[] = { "127.0.0.1:8787", "localhost:8787", "LOCALHOST:8787",
                                      "[::1]:8787" };
  static const char *const bad[] = { "",
                                     ":",
                                     "127.0.0.1",
                                     "127.0.0.1:",
                                     "127.0.0.1:80",
                                     "127.0.0.2:8787",
                                     "evil.example:8787",
                                     "[::1]",
                                     "[::1",
                                     "[]:8787",
                                     "::1:8787",
                                     "localhost:08787x",
                                     "localhost:8787:8787",
                                     "localhost.:8787" };

  for (guint i = 0; i < G_N_ELEMENTS (good); i++)
    g_assert_true (hw_http_entrance_is_host (good[i], &place));
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    g_assert_false (hw_http_entrance_is_host (bad[i], &place));
}

static void
test_port_80_needs_no_mention (void)
{
  const HwListenerKind place = { .is_loopback = TRUE, .port = 80 };

  g_assert_true (hw_http_entrance_is_host ("localhost", &place));
  g_assert_true (hw_http_entrance_is_host ("localhost:80", &place));
  g_assert_true (hw_http_entrance_is_host ("[::1]", &place));
}

static void
test_other_listeners_have_addresses_but_no_foreign_names (void)
{
  const HwListenerKind place = { .port = 8787, .address = "192.0.2.1" };
  g_autofree char *own = g_strdup_printf ("%s:8787", g_get_host_name ());

  g_assert_true (hw_http_entrance_is_host ("192.0.2.1:8787", &place));
  g_assert_false (hw_http_entrance_is_host ("[2001:db8::1]:8787", &place));
  g_assert_false (hw_http_entrance_is_host ("localhost:8787", &place));
  g_assert_true (hw_http_entrance_is_host (own, &place));
  g_assert_false (hw_http_entrance_is_host ("evil.example:8787", &place));
  g_assert_false (hw_http_entrance_is_host ("192.0.2.1.evil.example:8787", &place));
}

static void
test_bearer (void)
{
  g_assert_cmpstr (hw_http_get_bearer ("Bearer abc"), ==, "abc");
  g_assert_cmpstr (hw_http_get_bearer ("bEARER   abc"), ==, "abc");
  g_assert_cmpstr (hw_http_get_bearer ("Bearer "), ==, "");
  g_assert_null (hw_http_get_bearer (NULL));
  g_assert_null (hw_http_get_bearer (""));
  g_assert_null (hw_http_get_bearer ("Bearer"));
  g_assert_null (hw_http_get_bearer ("Bearerabc"));
  g_assert_null (hw_http_get_bearer ("Bearer\tabc"));
  g_assert_null (hw_http_get_bearer ("Basic abc"));
}

static void
test_origins_that_no_browser_sends_are_refused (void)
{
  static const char *const good[] = { "https://localhost:8443", "http://[::1]:8080",
                                      "http://example.org", "moz-extension://0f-a1",
                                      "https://xn--mnchen-3ya.example" };
  static const struct
  {
    const char *text;
    const char *says;
  } bad[] = {
    { "https://example.org/", "origin as \"https://example.org\"" },
    { "HTTPS://Example.org/page?x#y", "origin as \"https://example.org\"" },
    { "https://example.org:443", "origin as \"https://example.org\"" },
    { "http://example.org:80", "origin as \"http://example.org\"" },
    { "https://me@example.org:444", "origin as \"https://example.org:444\"" },
    { "https://münchen.example", "origin as \"https://xn--mnchen-3ya.example\"" },
    { "example.org", "such as" },
    { "example.org:8443", "such as" },
    { "https://*.example.org", "such as" },
    { "*", "such as" },
    { "null", "such as" },
    { "", "such as" },
    { "file://", "such as" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (good); i++)
    {
      g_autoptr (GError) error = NULL;

      g_assert_true (hw_origin_check (good[i], &error));
      g_assert_no_error (error);
    }
  for (guint i = 0; i < G_N_ELEMENTS (bad); i++)
    {
      g_autoptr (GError) error = NULL;

      g_assert_false (hw_origin_check (bad[i].text, &error));
      g_test_message ("%s", error->message);
      g_assert_nonnull (strstr (error->message, bad[i].says));
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/http/entrance/loopback-listeners-have-three-names",
                   test_loopback_listeners_have_three_names);
  g_test_add_func ("/http/entrance/port-80-needs-no-mention", test_port_80_needs_no_mention);
  g_test_add_func ("/http/entrance/other-listeners-have-addresses-but-no-foreign-names",
                   test_other_listeners_have_addresses_but_no_foreign_names);
  g_test_add_func ("/http/entrance/bearer", test_bearer);
  g_test_add_func ("/http/entrance/origins-that-no-browser-sends-are-refused",
                   test_origins_that_no_browser_sends_are_refused);
  return g_test_run ();
}
