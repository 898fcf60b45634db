/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cluster/query.h"

G_BEGIN_DECLS

/**
 * HwBundler:
 *
 * Packs the records of jobs into fewer rows of the database. Most of these records live for only a
 * few milliseconds, and a row for each would take most of the database's time. So the job records
 * of a large commit share one row, a *bundle*, which is deleted once the last of them has changed
 * or been deleted.
 *
 * The database unpacks a bundle into ordinary rows when it has become old, and unpacks all bundles
 * for the next leader. HwLeader embeds this struct.
 */
typedef struct
{
  GHashTable *rows;    /* owned: the names of the jobs that have a row of their own */
  GHashTable *bundled; /* owned: name of a bundled job → its Bundle (borrowed) */
  GQueue bundles;      /* Bundle (owned), see bundler.c; the oldest first */
  guint64 n_commits;
} HwBundler;

void hw_bundler_init (HwBundler *self);
void hw_bundler_clear (HwBundler *self);
/* Forgets everything, because the term has ended. */
void hw_bundler_reset (HwBundler *self);

/* Notes that the record @name, which a new leader has loaded, has a row of its own. */
void hw_bundler_load (HwBundler *self, const char *name);
/* Returns: (transfer full): what the next commit has to send in the place of @changes. */
HwRecords *hw_bundler_pack (HwBundler *self, HwRecords *changes);

G_END_DECLS
