/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "fuzz.h"

#include "http/entrance.h"
#include "http/request.h"

/* An Authorization header names somebody exactly if it has his token. */

#define TOKEN "hw_0123456789012345678901234567890123456789012"

const char *const fuzz_seeds[] = { "Bearer " TOKEN,    "bEARER   " TOKEN,
                                   "Basic " TOKEN,     "Bearer hwt_.AAAA.0123456789abcdef",
                                   "Bearer hwt_a.b..", NULL };

int
LLVMFuzzerTestOneInput (const uint8_t *data, size_t size)
{
  static HwTokens *tokens;
  g_autofree char *header = g_strndup ((const char *) data, size);
  const char *text = hw_http_get_bearer (header);
  const char *origin;

  if (tokens == NULL)
    {
      g_autoptr (HwEngine) engine = hw_engine_new (NULL);

      tokens = hw_tokens_new (engine, NULL, NULL);
      hw_tokens_set_own (tokens, TOKEN);
    }
  if (text != NULL)
    g_assert_cmpint (hw_tokens_identify (tokens, text, &origin) != NULL, ==,
                     g_str_equal (text, TOKEN));
  return 0;
}
