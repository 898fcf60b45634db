/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/reasons.h"

#include "engine/groups/costs.h"

#include <string.h>

/* Reasons and stacks together may take the byte limit of the bus divided by REASONS_DIVISOR. Beyond
 * that, a new reason is cut to SHORT_REASON_MAX bytes. Once they exceed the limit divided by
 * STACKS_DIVISOR, a new stack is replaced by NO_STACK. */
#define REASONS_DIVISOR  4
#define STACKS_DIVISOR   8
#define SHORT_REASON_MAX 48
#define NO_STACK         "[…]"

#define CUT_MARK " […] "

static gboolean
has_room (HwGroup *group, gsize size, guint divisor, HwPriority priority)
{
  return group->groups->reason_bytes + size <= hw_groups_get_byte_limit (group->groups) / divisor &&
         hw_group_afford (group, HW_COST_JOBS, 0, size, priority, NULL);
}

/* Returns: (transfer full): @text in at most @max bytes. The middle is cut out, because a traceback
 * names its exception at the end. */
static char *
shorten (const char *text, gsize max)
{
  gsize length = strlen (text);
  const char *end, *tail;

  if (length <= max)
    return g_strdup (text);
  max = (max - strlen (CUT_MARK)) / 2;
  /* Move both cuts to the boundaries of UTF-8 characters. */
  g_utf8_validate_len (text, max, &end);
  tail = g_utf8_find_next_char (text + length - max - 1, NULL);
  return g_strdup_printf ("%.*s" CUT_MARK "%s", (int) (end - text), text, tail);
}

char *
hw_reasons_fit_reason (HwGroup *group, const char *reason)
{
  gsize size = reason != NULL ? strnlen (reason, HW_REASON_MAX) : 0;

  if (size > SHORT_REASON_MAX && !has_room (group, size, REASONS_DIVISOR, HW_PRIORITY_NORMAL))
    size = SHORT_REASON_MAX;
  return shorten (reason != NULL ? reason : "", size);
}

char *
hw_reasons_fit_stack (HwGroup *group, const char *stack)
{
  gsize size = stack != NULL ? strnlen (stack, HW_REASON_MAX) : 0;

  if (size > 0 && !has_room (group, size, STACKS_DIVISOR, HW_PRIORITY_OPTIONAL))
    return g_strdup (NO_STACK);
  return shorten (stack != NULL ? stack : "", size);
}

void
hw_reasons_set (HwGroup *group, char **member, const char *text)
{
  gsize length = text != NULL ? strlen (text) : 0;
  gint64 growth = (gint64) length - (gint64) (*member != NULL ? strlen (*member) : 0);

  if (length == 0 && *member == NULL)
    return;
  g_free (*member);
  *member = length > 0 ? g_strdup (text) : NULL;
  hw_costs_add (group->costs, HW_COST_JOBS, 0, growth);
  group->groups->reason_bytes += growth;
}
