/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/session.h"

G_BEGIN_DECLS

#define HW_MIGRATION_ADVICE "run schema.sql of this version as the owner of the schema headway"

/* Creates the schema `headway` or brings it up to date, in one transaction, and sets `revision` and
 * `needs_migration` of @session. Blocks. A schema that Headway has not created, or that has another
 * protocol version, is refused. A schema of a later revision is used as it is, and so is an older
 * one that the user may not change or that open transactions keep busy. Without @may_change,
 * nothing is changed, and a missing schema is the error NO_SUCH_BUS. */
gboolean hw_migration_run (HwSession *session, gboolean may_change, GError **error);

G_END_DECLS
