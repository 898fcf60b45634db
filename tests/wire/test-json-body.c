/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/json-body.h"

#include "base/error.h"

#include <string.h>

static gboolean
parse (const char *text, HwPublishBody *body, GError **error)
{
  HwJson json;

  g_assert_true (hw_json_validate (text, strlen (text), HW_JSON_DEPTH_MAX, &json, NULL));
  return hw_publish_body_parse (body, &json, error);
}

static void
test_all_members (void)
{
  const char *text =
    "{ \"data\" : [1, 2] , \"topic\":\"a.\\u0062\",\"type\":\"t\",\"principal\":\"p\","
    "\"originatorClientId\":\"c\",\"final\":true,\"_meta\":{\"x\":1}}";
  g_auto (HwPublishBody) body = { 0 };
  g_autoptr (GError) error = NULL;

  g_assert_true (parse (text, &body, &error));
  g_assert_no_error (error);
  g_assert_cmpstr (body.publication.topic, ==, "a.b");
  g_assert_cmpstr (body.publication.type, ==, "t");
  g_assert_cmpstr (body.publication.client, ==, "c");
  g_assert_cmpmem (body.publication.data, body.publication.data_length, "[1, 2]", 6);
  g_assert_cmpmem (body.publication.meta, body.publication.meta_length, "{\"x\":1}", 7);
  g_assert_true (body.publication.is_final);
  g_assert_true (body.publication.is_valid_json);
  g_assert_true (body.names_principal);
  g_assert_cmpstr (body.principal, ==, "p");
}

static void
test_few_members (void)
{
  g_auto (HwPublishBody) body = { 0 };

  g_assert_true (parse ("{\"data\":null,\"type\":\"t\"}", &body, NULL));
  g_assert_null (body.publication.topic);
  g_assert_null (body.publication.client);
  g_assert_null (body.publication.meta);
  g_assert_false (body.publication.is_final);
  g_assert_false (body.names_principal);
}

static void
test_null_names_the_system_principal (void)
{
  g_auto (HwPublishBody) body = { 0 };

  g_assert_true (parse ("{\"data\":1,\"type\":\"t\",\"principal\":null}", &body, NULL));
  g_assert_true (body.names_principal);
  g_assert_null (body.principal);
}

static void
test_names_may_be_escaped (void)
{
  g_auto (HwPublishBody) body = { 0 };

  g_assert_true (parse ("{\"d\\u0061ta\":7,\"\\u0074ype\":\"t\"}", &body, NULL));
  g_assert_cmpmem (body.publication.data, body.publication.data_length, "7", 1);
}

static void
test_refusals_name_the_member (void)
{
  static const struct
  {
    const char *text;
    const char *said;
  } cases[] = {
    { "1", "must be a JSON object" },
    { "[]", "must be a JSON object" },
    { "{}", "\"data\" is missing" },
    { "{\"type\":\"t\"}", "\"data\" is missing" },
    { "{\"data\":1}", "\"topic\" or \"type\" is missing" },
    { "{\"data\":1,\"type\":\"t\",\"dta\":1}", "\"dta\"" },
    { "{\"data\":1,\"type\":\"t\",\"data\":1}", "\"data\" is given twice" },
    { "{\"data\":1,\"type\":\"t\",\"d\\u0061ta\":1}", "\"data\" is given twice" },
    { "{\"data\":1,\"type\":7}", "\"type\" must be a string" },
    { "{\"data\":1,\"topic\":null}", "\"topic\" must be a string" },
    { "{\"data\":1,\"type\":\"t\",\"final\":\"true\"}", "\"final\"" },
    { "{\"data\":1,\"type\":\"t\",\"_meta\":7}", "\"_meta\"" },
    { "{\"data\":1,\"type\":\"t\",\"originatorClientId\":{}}", "\"originatorClientId\"" },
  };

  for (guint i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      HwPublishBody body = { 0 };
      g_autoptr (GError) error = NULL;

      g_assert_false (parse (cases[i].text, &body, &error));
      g_assert_error (error, HW_JSON_BODY_ERROR, HW_JSON_BODY_ERROR_INVALID_REQUEST);
      g_assert_nonnull (strstr (error->message, cases[i].said));
    }
}

static void
test_no_string_holds_nul (void)
{
  HwPublishBody body = { 0 };
  g_autoptr (GError) error = NULL;

  g_assert_false (parse ("{\"data\":1,\"topic\":\"a\",\"type\":\"t\\u0000\"}", &body, &error));
  g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_DATA);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/wire/json-body/all-members", test_all_members);
  g_test_add_func ("/wire/json-body/few-members", test_few_members);
  g_test_add_func ("/wire/json-body/null-names-the-system-principal",
                   test_null_names_the_system_principal);
  g_test_add_func ("/wire/json-body/names-may-be-escaped", test_names_may_be_escaped);
  g_test_add_func ("/wire/json-body/refusals-name-the-member", test_refusals_name_the_member);
  g_test_add_func ("/wire/json-body/no-string-holds-nul", test_no_string_holds_nul);
  return g_test_run ();
}
