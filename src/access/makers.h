/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Lets a token lose the names of its maker that the user database no longer has. Only names count
 * that the database has confirmed at the first check, because a process can also get a user or a
 * group from elsewhere. A name that returns counts again, so an outage does no lasting harm.
 *
 * A maker is the `issuer` of a token's standing. */
#pragma once

#include "engine/caller.h"

G_BEGIN_DECLS

gboolean hw_maker_is_exempt (const HwStanding *maker);
/* Adds @maker to a table of hw_accounts_new_table(), unless it is exempt. */
void hw_maker_enter (const HwStanding *maker, GHashTable *table);
/* Applies the answer in @table. @is_first: (out): `confirmed_names` has been set.
 * Returns: whether the rights of @maker may have changed. */
gboolean hw_maker_update (HwStanding *maker, GHashTable *table, gboolean *is_first);
/* Gives the maker of a renewed token the names that @former has lost or can lose. */
void hw_maker_inherit (HwStanding *maker, const HwStanding *former);

G_END_DECLS
