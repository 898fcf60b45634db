/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/session.h"

G_BEGIN_DECLS

#define HW_MIGRATION_ADVICE "run schema.sql of this version as the owner of the schema headway"

/* Creates the schema `headway`, or brings it up to date, in one transaction. A schema that Headway
 * has not created, or that is too new for this version, is refused and left as it is. Without
 * @may_change, this only finds out the revision, and fails with NO_SUCH_BUS if there is no schema.
 * Blocks. */
gboolean hw_migration_run (HwSession *session, gboolean may_change, GError **error);

G_END_DECLS
