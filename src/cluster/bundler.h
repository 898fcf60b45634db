/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"

G_BEGIN_DECLS

/**
 * HwBundler:
 *
 * Most records of jobs live for a few milliseconds, and a row for each would take most of the time
 * of the database. So those of a large commit share one row, a *bundle*, which goes with the
 * last of them. The database unpacks a bundle that has become old, and all for the next leader. A
 * leader embeds it.
 */
typedef struct
{
  GHashTable *rows;    /* owned: the names of the jobs that have a row of their own */
  GHashTable *bundled; /* owned: name of any other → the struct in bundler.c (borrowed) */
  GQueue bundles;      /* of that struct (owned), the oldest first */
  guint64 n_commits;
} HwBundler;

void hw_bundler_init (HwBundler *self);
void hw_bundler_clear (HwBundler *self);
/* Forgets everything, because the term has ended. */
void hw_bundler_reset (HwBundler *self);

/* The database has a row for the record @name. */
void hw_bundler_load (HwBundler *self, const char *name);
/* Returns: (transfer full): what the next commit has to send in the place of @changes. */
HwRecords *hw_bundler_pack (HwBundler *self, HwRecords *changes);

G_END_DECLS
