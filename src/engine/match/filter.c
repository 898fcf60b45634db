/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/match/filter.h"

#include "base/error.h"
#include "engine/event/topic.h"

#include <string.h>

/* Beside its characters, a text has a block of the allocator, a pointer in the filter and one in
 * the index. */
#define TEXT_BYTES 64

typedef gboolean (*CheckFunc) (const char *text, gsize length, GError **error);

static char **
dup_checked (const char *const *texts, guint max, const char *what, CheckFunc check, GError **error)
{
  static const char *const nothing[] = { NULL };

  if (texts == NULL)
    texts = nothing;
  if (g_strv_length ((char **) texts) > max)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_OPTION, max,
                               "%u %s were given; the limit is %u", g_strv_length ((char **) texts),
                               what, max);
      return NULL;
    }
  for (guint i = 0; texts[i] != NULL; i++)
    if (!check (texts[i], strlen (texts[i]), error))
      return NULL;
  return g_strdupv ((char **) texts);
}

/* Refuses types that match nothing. `session_closed` passes every filter. */
static gboolean
check_type (const char *text, gsize length, GError **error)
{
  if (!hw_type_check (text, length, error))
    return FALSE;
  if (!hw_type_is_reserved (text, length) || strcmp (text, "session_closed") == 0)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_TYPE,
               "type \"%s\" is reserved and cannot be used in a filter; every subscriber receives "
               "the notices of headwayd",
               text);
  return FALSE;
}

HwFilterSize
hw_filter_size_of (const char *const *patterns, const char *const *types)
{
  HwFilterSize size = { 0 };

  for (guint i = 0; types != NULL && i < HW_TYPES_MAX && types[i] != NULL; i++)
    size.own += TEXT_BYTES + (guint) strnlen (types[i], HW_TYPE_MAX);
  for (guint i = 0; patterns != NULL && i < HW_PATTERNS_MAX && patterns[i] != NULL; i++)
    {
      guint length = (guint) strnlen (patterns[i], HW_TOPIC_MAX);

      size.own += TEXT_BYTES + length;
      size.nodes += HW_FILTER_NODE_BYTES + length;
      for (guint at = 0; at < length; at++)
        size.nodes += patterns[i][at] == '.' ? HW_FILTER_NODE_BYTES : 0;
    }
  return size;
}

HwFilter *
hw_filter_new (const char *const *patterns, const char *const *types, GError **error)
{
  g_auto (GStrv) checked_patterns = NULL;
  g_auto (GStrv) checked_types = NULL;
  HwFilter *self;

  checked_patterns = dup_checked (patterns, HW_PATTERNS_MAX, "patterns", hw_pattern_check, error);
  if (checked_patterns == NULL)
    return NULL;
  checked_types = dup_checked (types, HW_TYPES_MAX, "types", check_type, error);
  if (checked_types == NULL)
    return NULL;

  self = g_new (HwFilter, 1);
  self->ref_count = 1;
  self->patterns = (const char *const *) g_steal_pointer (&checked_patterns);
  self->types = (const char *const *) g_steal_pointer (&checked_types);
  self->size = hw_filter_size_of (self->patterns, self->types);
  return self;
}

HwFilter *
hw_filter_new_within (const HwFilter *self, const char *const *patterns)
{
  HwFilter *filter = g_new (HwFilter, 1);
  char **types = self != NULL ? g_strdupv ((char **) self->types) : g_new0 (char *, 1);

  *filter = (HwFilter){ 1, (const char *const *) g_strdupv ((char **) patterns),
                        (const char *const *) types };
  filter->size = hw_filter_size_of (filter->patterns, filter->types);
  return filter;
}

HwFilter *
hw_filter_ref (HwFilter *self)
{
  self->ref_count++;
  return self;
}

void
hw_filter_unref (HwFilter *self)
{
  if (--self->ref_count > 0)
    return;
  g_strfreev ((char **) self->patterns);
  g_strfreev ((char **) self->types);
  g_free (self);
}

gboolean
hw_filter_matches_type (HwFilter *self, const HwEvent *event)
{
  if (self->types[0] == NULL || hw_event_ignores_filters (event))
    return TRUE;
  return g_strv_contains (self->types, hw_event_get_type (event));
}

gboolean
hw_filter_matches_topic (const HwFilter *self, const char *topic)
{
  if (self->patterns[0] == NULL)
    return TRUE;
  for (guint i = 0; self->patterns[i] != NULL; i++)
    if (hw_topic_matches (self->patterns[i], topic))
      return TRUE;
  return FALSE;
}

gboolean
hw_filter_matches (HwFilter *self, const HwEvent *event)
{
  return hw_event_ignores_filters (event) ||
         (hw_filter_matches_type (self, event) &&
          hw_filter_matches_topic (self, hw_event_get_topic (event)));
}
