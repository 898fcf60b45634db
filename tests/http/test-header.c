/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/header.h"

#include <string.h>

static void
test_block_ends_at_an_empty_line (void)
{
  static const struct
  {
    const char *text;
    gsize length;
  } cases[] = {
    { "", 0 },
    { "GET / HTTP/1.1", 0 },
    { "GET / HTTP/1.1\r\n", 0 },
    { "GET / HTTP/1.1\r\n\r", 0 },
    { "GET / HTTP/1.1\r\n\r\n", 18 },
    { "GET / HTTP/1.1\r\n\r\nrest\r\n\r\n", 18 },
    { "a\n\n", 3 },
    { "a\n\r\n", 4 },
    { "a\r\nb\n\nc", 6 },
    { "a\r\r\n\r\n", 6 },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_assert_cmpuint (hw_http_find_block (cases[i].text, strlen (cases[i].text)), ==,
                        cases[i].length);
      /* No byte less is a whole block. */
      for (gsize n = 0; n < cases[i].length; n++)
        g_assert_cmpuint (hw_http_find_block (cases[i].text, n), ==, 0);
    }
}

static guint
parse_status (const char *block, gsize length)
{
  g_auto (HwHttpHeader) header = { 0 };

  return hw_http_header_parse (&header, block, length);
}

static void
parse (HwHttpHeader *header, const char *block)
{
  g_assert_cmpuint (hw_http_header_parse (header, block, strlen (block)), ==, 0);
}

static void
test_bodies_of_uncertain_length_are_refused (void)
{
  static const struct
  {
    const char *headers;
    guint status;
  } cases[] = {
    { "", 0 },
    { "Content-Length: 0\r\n", 0 },
    { "content-length:5\r\n", 0 },
    { "Content-Length: \t 5 \r\n", 0 },
    { "Transfer-Encoding: chunked\r\n", 0 },
    { "TRANSFER-ENCODING: Chunked\r\n", 0 },
    { "X-Content-Length: x\r\nContent-Lengthy: x\r\n", 0 },
    { "Content-Length: x\r\n", 400 },
    { "Content-Length:\r\n", 400 },
    { "Content-Length: -1\r\n", 400 },
    { "Content-Length: +1\r\n", 400 },
    { "Content-Length: 1,1\r\n", 400 },
    { "Content-Length: 9999999999999999999\r\n", 400 },
    { "Content-Length: 1\r\nContent-Length: 1\r\n", 400 },
    { "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n", 400 },
    { "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n", 400 },
    { "Transfer-Encoding: identity\r\nContent-Length: 1\r\n", 400 },
    { "Transfer-Encoding: gzip, chunked\r\n", 501 },
    { "Transfer-Encoding:\r\n", 501 },
    { "A: b\r\n c\r\n", 400 },
    { "Content-Length : 1\r\n", 400 },
    { "Transfer-Encoding\t: chunked\r\n", 400 },
    { "A : b\r\n", 400 },
    { "A: b : c\r\n", 0 },
    { ": b\r\n", 0 },
    { "A: b\nContent-Length: x\n", 400 },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autofree char *block =
        g_strdup_printf ("POST / HTTP/1.1\r\nHost: x\r\n%s\r\n", cases[i].headers);

      g_assert_cmpuint (parse_status (block, strlen (block)), ==, cases[i].status);
    }
  g_assert_cmpuint (parse_status ("GET / HTTP/1.1\r\nA: \0b\r\n\r\n", 25), ==, 400);
}

static void
test_framing_is_read (void)
{
  g_auto (HwHttpHeader) plain = { 0 };
  g_auto (HwHttpHeader) chunked = { 0 };
  g_auto (HwHttpHeader) none = { 0 };

  parse (&plain, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 12\r\n\r\n");
  g_assert_false (plain.is_chunked);
  g_assert_cmpuint (plain.body_length, ==, 12);
  parse (&chunked, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: CHUNKED\r\n\r\n");
  g_assert_true (chunked.is_chunked);
  parse (&none, "GET / HTTP/1.0\n\n");
  g_assert_true (none.is_old);
  g_assert_false (none.is_chunked);
  g_assert_cmpuint (none.body_length, ==, 0);
}

static void
assert_target (const char *target, const char *authority, const char *path, const char *query)
{
  g_autofree char *block = g_strdup_printf ("GET %s HTTP/1.1\r\nHost: x\r\n\r\n", target);
  g_auto (HwHttpHeader) header = { 0 };

  parse (&header, block);
  g_assert_cmpstr (header.method, ==, "GET");
  g_assert_cmpstr (header.authority, ==, authority);
  g_assert_cmpstr (header.path, ==, path);
  g_assert_cmpstr (header.query, ==, query);
}

static void
test_targets_are_split (void)
{
  assert_target ("/a", NULL, "/a", NULL);
  assert_target ("/a?", NULL, "/a", "");
  assert_target ("/a?b=c?d#e?f", NULL, "/a", "b=c?d");
  assert_target ("/a#b?c", NULL, "/a", NULL);
  assert_target ("//a", NULL, "//a", NULL);
  assert_target ("http://x:80/a?b", "x:80", "/a", "b");
  assert_target ("HTTP://x", "x", "", NULL);
  assert_target ("https://x/a", "x", "/a", NULL);
  assert_target ("http://x?b", "x", "", "b");
  /* No escape is looked at here, and no byte beyond ASCII. */
  assert_target ("/%zz%?%", NULL, "/%zz%", "%");
  assert_target ("/\xe2\x82\xac?\xff", NULL, "/\xe2\x82\xac", "\xff");
  assert_target ("*", NULL, NULL, NULL);
  assert_target ("a/b", NULL, NULL, NULL);
  assert_target ("ftp://x/a", NULL, NULL, NULL);
}

static void
test_request_lines (void)
{
  static const struct
  {
    const char *block;
    guint status;
  } cases[] = {
    { "GET / HTTP/1.1\n\n", 0 },
    { "GET\t / \tHTTP/1.0 \r\n\r\n", 0 },
    { "nonsense\r\n\r\n", 400 },
    { "GET /\r\n\r\n", 400 },
    { "GET / http/1.1\r\n\r\n", 400 },
    { "GET / HTTP/1.1x\r\n\r\n", 400 },
    { "GET / HTTP/1.2\r\n\r\n", 505 },
    { "GET / HTTP/2.0\r\n\r\n", 505 },
    { "GET /\nA: b HTTP/1.1\r\n\r\n", 400 },
    { "GET\r\nA: /b HTTP/1.1\r\n\r\n", 400 },
    { "GET / HTTP/1.1\r\nExpect: much\r\n\r\n", 417 },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    g_assert_cmpuint (parse_status (cases[i].block, strlen (cases[i].block)), ==, cases[i].status);
}

static void
test_a_new_request_without_host_has_no_path (void)
{
  g_auto (HwHttpHeader) old = { 0 };
  g_auto (HwHttpHeader) new = { 0 };

  parse (&old, "GET /a HTTP/1.0\r\n\r\n");
  g_assert_cmpstr (old.path, ==, "/a");
  parse (&new, "GET /a HTTP/1.1\r\n\r\n");
  g_assert_null (new.path);
}

/* libsoup 3.6 logs a warning for a second Host, and older versions join the two with a comma. */
static void
test_libsoup_sees_only_the_first_host (void)
{
  g_auto (HwHttpHeader) one = { 0 };
  g_auto (HwHttpHeader) two = { 0 };

  parse (&one, "GET / HTTP/1.1\r\nHost: a\r\nX-Host: b\r\n\r\n");
  parse (&two, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: o\r\nhOST:b\r\n\r\n");
  g_assert_false (one.has_several_hosts);
  g_assert_true (two.has_several_hosts);
  g_assert_cmpstr (soup_message_headers_get_list (two.fields, "Host"), ==, "a");
}

static void
test_phrases (void)
{
  g_assert_cmpstr (hw_http_get_phrase (200), ==, "OK");
  g_assert_cmpstr (hw_http_get_phrase (429), ==, "Too Many Requests");
  g_assert_cmpstr (hw_http_get_phrase (431), ==, "Request Header Fields Too Large");
}

static void
test_only_the_same_block_is_reused (void)
{
  static const char first[] = "POST /a?q HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\n";
  static const char other[] = "POST /a?q HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n";
  static const char get[] = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n";
  const char *const blocks[] = { first, first, other, get };
  HwHttpHeader headers[G_N_ELEMENTS (blocks)] = { 0 };
  HwHttpHeaderCache *cache = NULL;

  for (gsize i = 0; i < G_N_ELEMENTS (blocks); i++)
    g_assert_cmpuint (hw_http_header_parse_cached (&headers[i], blocks[i], strlen (blocks[i]),
                                                   &cache),
                      ==, 0);
  g_assert_true (headers[1].fields == headers[0].fields);
  g_assert_cmpstr (headers[1].query, ==, "q");
  g_assert_cmpuint (headers[1].body_length, ==, 1);
  g_assert_cmpuint (headers[2].body_length, ==, 2);
  g_assert_null (cache);
  for (gsize i = 0; i < G_N_ELEMENTS (blocks); i++)
    hw_http_header_clear (&headers[i]);
}

#define KEYED(lines) "POST /a?q HTTP/1.1\r\nHost: h\r\n" lines "\r\n"

static const char *const keyed_blocks[] = {
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1\r\n"),
  KEYED ("Idempotency-Key: \"b-c\"\r\nContent-Length: 20\r\n"),
  KEYED ("Idempotency-Key: \r\nContent-Length: 007\r\n"),
  KEYED ("Idempotency-Key: \xff\r\nContent-Length: 0\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: \r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: +1\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1,1\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1 2\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1234567890123456789\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n"),
  KEYED ("Idempotency-Key: a b\r\nContent-Length: 1\r\n"),
  KEYED ("Idempotency-Key: c b\r\nContent-Length: 1\r\n"),
  KEYED ("Idempotency-Key: a\rb\r\nContent-Length: 1\r\n"),
  KEYED ("Idempotency-Key: a \r\nContent-Length: 1 \r\n"),
  KEYED ("Idempotency-Key:  b\r\nContent-Length:  2\r\n"),
  KEYED ("Idempotency-Key: a\r\nIdempotency-Key: b\r\n"),
  KEYED ("Idempotency-Key: c\r\nIdempotency-Key: b\r\n"),
  KEYED ("Idempotency-Key: \r\nIdempotency-Key: b\r\n"),
  KEYED ("idempotency-key:a\ncontent-length:1\n"),
  KEYED ("idempotency-key:b\ncontent-length:2\n"),
  KEYED ("Idempotency-Key: a\r\nTransfer-Encoding: chunked\r\n"),
  KEYED ("Idempotency-Key: b\r\nTransfer-Encoding: chunked\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1\r\nAuthorization: Bearer x\r\n"),
  KEYED ("Idempotency-Key: a\r\nContent-Length: 1\r\nAuthorization: Bearer y\r\n"),
  KEYED ("Content-Length: 3\r\n"),
  KEYED (""),
};

static void
test_key_and_length_may_differ (void)
{
  HwHttpHeaderCache *cache = NULL;
  g_auto (HwHttpHeader) first = { 0 }, second = { 0 };
  g_autofree char *field = NULL;

  hw_http_header_parse_cached (&first, keyed_blocks[0], strlen (keyed_blocks[0]), &cache);
  hw_http_header_parse_cached (&second, keyed_blocks[1], strlen (keyed_blocks[1]), &cache);
  hw_http_header_cache_free (cache);
  g_assert_true (second.fields == first.fields);
  g_assert_cmpstr (first.key, ==, "a");
  g_assert_cmpuint (first.body_length, ==, 1);
  g_assert_cmpstr (second.key, ==, "\"b-c\"");
  g_assert_cmpuint (second.body_length, ==, 20);
  field = hw_http_header_dup_field (&second, "Idempotency-Key");
  g_assert_cmpstr (field, ==, second.key);
}

static void
assert_cache_changes_nothing (const char *earlier, const char *block, gsize length)
{
  g_auto (HwHttpHeader) first = { 0 }, cached = { 0 }, fresh = { 0 };
  HwHttpHeaderCache *cache = NULL;

  hw_http_header_parse_cached (&first, earlier, strlen (earlier), &cache);
  g_assert_cmpuint (hw_http_header_parse_cached (&cached, block, length, &cache), ==,
                    hw_http_header_parse (&fresh, block, length));
  g_clear_pointer (&cache, hw_http_header_cache_free);
  g_assert_cmpstr (cached.key, ==, fresh.key);
  g_assert_cmpstr (cached.block, ==, fresh.block);
  g_assert_cmpuint (cached.body_length, ==, fresh.body_length);
  g_assert_cmpint (cached.is_chunked, ==, fresh.is_chunked);
  if (fresh.fields != NULL)
    g_assert_cmpstr (soup_message_headers_get_list (cached.fields, "Authorization"), ==,
                     soup_message_headers_get_list (fresh.fields, "Authorization"));
}

static void
test_the_cache_changes_no_result (void)
{
  static const char nul[] = KEYED ("Idempotency-Key: a\0b\r\nContent-Length: 1\r\n");

  for (gsize i = 0; i < G_N_ELEMENTS (keyed_blocks); i++)
    {
      for (gsize j = 0; j < G_N_ELEMENTS (keyed_blocks); j++)
        assert_cache_changes_nothing (keyed_blocks[i], keyed_blocks[j], strlen (keyed_blocks[j]));
      assert_cache_changes_nothing (keyed_blocks[i], nul, sizeof nul - 1);
    }
}

/* Compares all pairs of values that consist of up to @length bytes of @alphabet. */
static void
compare_values (const char *field, const char *alphabet, gsize length)
{
  g_autoptr (GPtrArray) values = g_ptr_array_new_with_free_func (g_free);
  g_autoptr (GPtrArray) blocks = g_ptr_array_new_with_free_func (g_free);

  g_ptr_array_add (values, g_strdup (""));
  for (guint i = 0; i < values->len; i++)
    {
      const char *value = values->pdata[i];

      g_ptr_array_add (blocks, g_strdup_printf (KEYED ("%s:%s\r\n"), field, value));
      for (const char *byte = alphabet; *byte != '\0' && strlen (value) < length; byte++)
        g_ptr_array_add (values, g_strdup_printf ("%s%c", value, *byte));
    }
  for (guint i = 0; i < blocks->len; i++)
    for (guint j = 0; j < blocks->len; j++)
      assert_cache_changes_nothing (blocks->pdata[i], blocks->pdata[j], strlen (blocks->pdata[j]));
}

static void
test_the_cache_agrees_on_odd_bytes (void)
{
  static const char *const fields[] = { "Content-Length", "Idempotency-Key" };

  for (gsize i = 0; i < G_N_ELEMENTS (fields); i++)
    {
      compare_values (fields[i], "1 \r\n", 3);
      for (int byte = 1; byte <= G_MAXUINT8; byte++)
        compare_values (fields[i], (const char[]){ '1', (char) byte, '\0' },
                        g_ascii_iscntrl (byte) ? 3 : 2);
    }
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/http/header/block-ends-at-an-empty-line", test_block_ends_at_an_empty_line);
  g_test_add_func ("/http/header/bodies-of-uncertain-length-are-refused",
                   test_bodies_of_uncertain_length_are_refused);
  g_test_add_func ("/http/header/framing-is-read", test_framing_is_read);
  g_test_add_func ("/http/header/targets-are-split", test_targets_are_split);
  g_test_add_func ("/http/header/request-lines", test_request_lines);
  g_test_add_func ("/http/header/a-new-request-without-host-has-no-path",
                   test_a_new_request_without_host_has_no_path);
  g_test_add_func ("/http/header/libsoup-sees-only-the-first-host",
                   test_libsoup_sees_only_the_first_host);
  g_test_add_func ("/http/header/only-the-same-block-is-reused",
                   test_only_the_same_block_is_reused);
  g_test_add_func ("/http/header/phrases", test_phrases);
  g_test_add_func ("/http/header/key-and-length-may-differ", test_key_and_length_may_differ);
  g_test_add_func ("/http/header/the-cache-changes-no-result", test_the_cache_changes_no_result);
  g_test_add_func ("/http/header/the-cache-agrees-on-odd-bytes",
                   test_the_cache_agrees_on_odd_bytes);
  return g_test_run ();
}
