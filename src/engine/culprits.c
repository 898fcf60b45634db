/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/culprits.h"

#include "engine/admission.h"

/* Whether @name is the caller's own principal. A ticket does not count: it carries the principal of
 * its issuer, which the bearer of the ticket need not know. */
static gboolean
is_caller (const HwCaller *caller, const char *name)
{
  return caller->principal != NULL && g_str_equal (caller->principal->name, name) &&
         caller->standing != NULL && caller->standing->proof != HW_PROOF_TICKET;
}

static gboolean
may_know (HwEngine *engine, const HwCaller *caller, const HwCulprit *culprit)
{
  if (culprit->kind == HW_CULPRIT_BUS)
    return hw_engine_may_use (engine, caller, culprit->bus);
  if (is_caller (caller, culprit->name) || hw_engine_may_manage (engine, caller, culprit->bus))
    return TRUE;
  return culprit->kind == HW_CULPRIT_PUBLISHER &&
         hw_engine_check_topic (engine, caller, HW_VERB_SUBSCRIBE, culprit->bus, NULL, NULL);
}

/* Returns: (transfer full) (nullable): the text to add to the message, or NULL if @caller may know
 * none of @culprits. */
static char *
describe (HwEngine *engine, const HwCaller *caller, const GArray *culprits)
{
  g_autoptr (GString) text = g_string_new ("; most is held by ");
  gsize known_length = 0;

  for (guint i = 0; i < culprits->len; i++)
    {
      const HwCulprit *culprit = &g_array_index (culprits, HwCulprit, i);
      gboolean is_bus = culprit->kind == HW_CULPRIT_BUS;

      if (i > 0)
        g_string_append (text, ", then ");
      /* A holder that the caller may not know is mentioned without its name. Leaving it out would
       * put the blame on the next holder. */
      if (!may_know (engine, caller, culprit))
        {
          g_string_append (text, is_bus ? "another bus" : "another program");
          continue;
        }
      /* Names have no quotes, because clients search messages for quoted names of options. */
      g_string_append_printf (text, "%s%s (%" G_GUINT64_FORMAT "%s)", is_bus ? "bus " : "",
                              *culprit->name != '\0' ? culprit->name : "the system principal",
                              culprit->amount, culprit->unit);
      known_length = text->len;
    }
  return known_length > 0 ? g_strndup (text->str, known_length) : NULL;
}

GError *
hw_culprits_disclose (HwEngine *engine, const HwCaller *caller, const GError *error)
{
  GError *copy = g_error_copy (error);
  HwErrorDetails *details = hw_error_get_details (copy);
  g_autoptr (GArray) culprits = details != NULL ? g_steal_pointer (&details->culprits) : NULL;
  g_autofree char *clause = culprits != NULL ? describe (engine, caller, culprits) : NULL;
  const char *retry;
  GString *message;

  if (clause == NULL)
    return copy;
  /* D-Bus clients read the retry delay from the end of the message, so the clause goes before
   * it. */
  retry = g_strrstr (error->message, ", retry-after-ms=");
  message = g_string_new (error->message);
  g_string_insert (message, retry != NULL ? retry - error->message : -1, clause);
  g_free (copy->message);
  copy->message = g_string_free (message, FALSE);
  return copy;
}
