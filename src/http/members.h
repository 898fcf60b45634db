/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "http/request.h"

G_BEGIN_DECLS

/* The JSON type of a member, and the C type that its `target` points to. */
typedef enum
{
  HW_MEMBER_STRING,  /* char *, owned by the caller */
  HW_MEMBER_STRINGS, /* GStrv, owned by the caller */
  HW_MEMBER_NUMBER,  /* gint64, not negative */
  HW_MEMBER_NUMBERS, /* GArray * of guint64, owned by the caller */
  HW_MEMBER_BOOLEAN, /* int */
} HwMemberType;

typedef struct
{
  const char *name;
  HwMemberType type;
  gpointer target; /* unchanged if the member is absent */
} HwMember;

/**
 * hw_http_members_read:
 * @members: at most 32, followed by one without a name
 *
 * Decodes a collected body that is a JSON object, or empty. An unknown member is an error, because
 * a misspelled `topics` would select the whole bus.
 *
 * Returns: FALSE with INVALID_DATA or INVALID_OPTION. Some targets may have been set.
 */
gboolean hw_http_members_read (const HwHttpRequest *request,
                               const HwMember *members,
                               GError **error);

/* Refuses an empty list of topics or types. On D-Bus it stands for an omitted one, which selects
 * everything. In JSON it is more likely the computed list of somebody who may read nothing.
 * @list: (nullable). */
gboolean hw_http_members_check_filter (const char *name, char **list, GError **error);
/* Refuses an empty lifetime, so that an unset variable does not select a longer one than intended.
 * @expires: (nullable). */
gboolean hw_http_members_check_expires (const char *expires, GError **error);

G_END_DECLS
