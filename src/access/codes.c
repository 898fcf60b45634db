/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "access/codes.h"

#include "access/secret.h"

#include <string.h>

#define LIFETIME_US      (60 * G_USEC_PER_SEC)
#define CODES_OF_ONE_MAX 16

typedef struct
{
  char *digest; /* owned: the time of a comparison must tell nothing about the code */
  char *maker;  /* owned */
  char *ticket; /* owned */
  gint64 expires_us;
} Code;

struct _HwCodes
{
  GArray *codes; /* owned, of Code: the oldest first */
};

static void
code_clear (Code *code)
{
  g_free (code->digest);
  g_free (code->maker);
  g_free (code->ticket);
}

HwCodes *
hw_codes_new (void)
{
  HwCodes *self = g_new0 (HwCodes, 1);

  self->codes = g_array_new (FALSE, FALSE, sizeof (Code));
  g_array_set_clear_func (self->codes, (GDestroyNotify) code_clear);
  return self;
}

void
hw_codes_free (HwCodes *self)
{
  g_array_unref (self->codes);
  g_free (self);
}

char *
hw_codes_add (HwCodes *self, const char *maker, const char *ticket, gint64 now_us)
{
  g_autofree char *token = hw_token_generate ();
  const char *text = token + strlen (HW_TOKEN_PREFIX);
  Code code = { hw_secret_digest (text), g_strdup (maker), g_strdup (ticket),
                now_us + LIFETIME_US };
  guint n_of_maker = 0;

  g_array_append_val (self->codes, code);
  for (guint i = self->codes->len; i-- > 0;)
    {
      const Code *old = &g_array_index (self->codes, Code, i);

      if (old->expires_us <= now_us ||
          (g_str_equal (old->maker, maker) && ++n_of_maker > CODES_OF_ONE_MAX))
        g_array_remove_index (self->codes, i);
    }
  return g_strdup (text);
}

char *
hw_codes_take (HwCodes *self, const char *code, gint64 now_us)
{
  g_autofree char *digest = hw_secret_digest (code);

  for (guint i = 0; i < self->codes->len; i++)
    {
      Code *known = &g_array_index (self->codes, Code, i);
      char *ticket;

      if (!g_str_equal (known->digest, digest) || known->expires_us <= now_us)
        continue;
      ticket = g_steal_pointer (&known->ticket);
      g_array_remove_index (self->codes, i);
      return ticket;
    }
  return NULL;
}
