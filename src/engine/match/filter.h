/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/event/event.h"

G_BEGIN_DECLS

/* Which events a reader wants: HwFilter by topic and type, HwScope by publisher. */

/* Bytes of memory, roughly. */
typedef struct
{
  guint own;   /* of the texts */
  guint nodes; /* in a topic index, if no other filter shares any of them */
} HwFilterSize;

/* A node of a topic index with its slots, beside the text of its segment. */
#define HW_FILTER_NODE_BYTES 168

/* A filter up to this size belongs to the fixed memory of its reader, and is never refused. */
#define HW_FILTER_SMALL_BYTES 4096

/* Both arguments are (nullable), and need not have passed their checks. */
HwFilterSize hw_filter_size_of (const char *const *patterns, const char *const *types);

/* Returns: the most that a filter of this size counts toward memory-max-bytes. */
static inline gsize
hw_filter_size_get_charge (HwFilterSize self)
{
  return self.own + self.nodes > HW_FILTER_SMALL_BYTES ? self.own + self.nodes : 0;
}

/**
 * HwFilter:
 *
 * A filter says which events a reader wants: any of the patterns (none: every topic) and any of the
 * types (none: every type). Immutable, counted by references. Everybody may read the members.
 */
struct _HwFilter
{
  guint ref_count;
  const char *const *patterns; /* owned, ended by NULL */
  const char *const *types;    /* owned, ended by NULL */
  HwFilterSize size;
};

/* Copies both arguments, which are (nullable) and ended by NULL. Returns: (nullable): NULL with
 * INVALID_PATTERN, INVALID_TYPE, or INVALID_OPTION when there are more than HW_PATTERNS_MAX
 * patterns or HW_TYPES_MAX types. */
HwFilter *hw_filter_new (const char *const *patterns, const char *const *types, GError **error);
/* The types of @self, (nullable), with other patterns, which have passed their check. */
HwFilter *hw_filter_new_within (const HwFilter *self, const char *const *patterns);
HwFilter *hw_filter_ref (HwFilter *self);
void hw_filter_unref (HwFilter *self);

gboolean hw_filter_matches (HwFilter *self, const HwEvent *event);
gboolean hw_filter_matches_topic (const HwFilter *self, const char *topic);
/* Whether the type is wanted; the topic index has matched the topic already. */
gboolean hw_filter_matches_type (HwFilter *self, const HwEvent *event);

/* TRUE if it lets everything pass. */
static inline gboolean
hw_filter_is_empty (const HwFilter *self)
{
  return self->patterns[0] == NULL && self->types[0] == NULL;
}

typedef enum
{
  HW_SCOPE_ALL,
  HW_SCOPE_EXACT, /* one principal, which may be the system principal */
  HW_SCOPE_PRINCIPAL_OR_SYSTEM,
} HwScopeKind;

/**
 * HwScope:
 * @principal: (nullable): NULL with ALL
 *
 * A scope says whose events a subscription admits (decision 42). Events of others take no room
 * there, and wake nobody. The struct that embeds a scope says who owns @principal.
 */
typedef struct
{
  HwScopeKind kind;
  HwPrincipal *principal;
} HwScope;

/* session_closed passes every scope (decision 2). */
static inline gboolean
hw_scope_admits (const HwScope *self, const HwEvent *event)
{
  HwPrincipal *principal;

  if (self->kind == HW_SCOPE_ALL || hw_event_ignores_filters (event))
    return TRUE;
  principal = event->principal;
  if (principal == self->principal)
    return TRUE;
  return self->kind == HW_SCOPE_PRINCIPAL_OR_SYSTEM && principal->class == HW_PRINCIPAL_SYSTEM;
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwFilter, hw_filter_unref)

G_END_DECLS
