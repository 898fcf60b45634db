/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "access/caller.h"
#include "access/rules.h"
#include "access/secret.h"
#include "access/tokens.h"

#include <string.h>

/* Whatever content is signed, a ticket never may more than its token, and a
 * ticket with one changed byte is none. The input is content as text, or else its raw bytes. */

#define CONTENT_TYPE G_VARIANT_TYPE ("(xsassas)")
#define KEY          "key"
#define DIGEST       "digest"

const char *const fuzz_seeds[] = {
  "(0,'plant',['sensor.*','alarm'],'https://page.example',[])",
  "(0,'*',[],'',['uid:0','group:root'])",
  "(9000000000000000,'pla*',['*'],'http://[::1]:81',['app:plant'])",
  NULL,
};

static HwEngine *engine;
static HwTokens *tokens;

static void
set_up (void)
{
  g_autoptr (GVariant) record = g_variant_ref_sink (
    g_variant_new_parsed ("(@x 0, @x 0, %s, 'subscribe plant sensor.*', ['uid:0'])", DIGEST));

  engine = hw_engine_new (NULL);
  hw_engine_set_rules (engine, hw_rules_decide, hw_rules_new (0));
  tokens = hw_tokens_new (engine, NULL, NULL);
  hw_tokens_set_keys (tokens, KEY, KEY);
  hw_tokens_restore (tokens, "wall", record);
}

static void
assert_within_token (HwStanding *standing)
{
  g_auto (HwCaller) caller = { 0 };

  hw_caller_init_bearer (&caller, standing, engine->principals);
  g_assert_cmpstr (caller.principal->name, ==, "token:wall");
  g_assert_false (
    hw_engine_check_topic (engine, &caller, HW_VERB_SUBSCRIBE, "plant", "alarm", NULL));
  g_assert_false (
    hw_engine_check_topic (engine, &caller, HW_VERB_PUBLISH, "plant", "sensor.a", NULL));
  g_assert_false (hw_engine_may_use (engine, &caller, "other"));
}

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  g_autofree char *text = g_utf8_make_valid (size > 0 ? (const char *) data : "", (gssize) size);
  g_autoptr (GBytes) bytes = g_bytes_new (data, size);
  g_autoptr (GVariant) content =
    strchr (text, '\\') == NULL ? g_variant_parse (CONTENT_TYPE, text, NULL, NULL, NULL) : NULL;
  g_autofree char *ticket =
    hw_secret_sign ("wall", KEY DIGEST,
                    content != NULL ? content
                                    : g_variant_new_from_bytes (CONTENT_TYPE, bytes, FALSE));
  HwStanding *standing;
  const char *origin;

  if (tokens == NULL)
    set_up ();
  standing = hw_tokens_identify (tokens, ticket, &origin);
  g_assert_true (standing != NULL || !g_strv_contains (fuzz_seeds, text));
  if (standing != NULL)
    assert_within_token (standing);
  ticket[g_bytes_hash (bytes) % strlen (ticket)] ^= (char) (1 + size % 255);
  g_assert_null (hw_tokens_identify (tokens, ticket, &origin));
  hw_tokens_tick (tokens);
  return 0;
}
