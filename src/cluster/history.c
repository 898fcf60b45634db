/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cluster/history.h"

/* Only commits that add scheduled events are kept, and few of those happen while a request is on
 * its way, so this many are enough. */
#define COMMITS_MAX 1024

typedef struct
{
  guint64 transaction; /* 0 for the start of the term, which every snapshot includes */
  guint64 last_scheduled;
} Commit;

void
hw_commit_history_init (HwCommitHistory *self)
{
  self->commits = g_array_new (FALSE, FALSE, sizeof (Commit));
  hw_commit_history_reset (self, 0);
}

void
hw_commit_history_clear (HwCommitHistory *self)
{
  g_array_unref (self->commits);
}

void
hw_commit_history_reset (HwCommitHistory *self, guint64 last_scheduled)
{
  g_array_set_size (self->commits, 1);
  g_array_index (self->commits, Commit, 0) = (Commit){ 0, last_scheduled };
}

void
hw_commit_history_add (HwCommitHistory *self, guint64 transaction)
{
  const Commit commit = { transaction, self->pending };

  if (self->pending <= g_array_index (self->commits, Commit, self->commits->len - 1).last_scheduled)
    return;
  if (self->commits->len == COMMITS_MAX)
    g_array_remove_index (self->commits, 0);
  g_array_append_val (self->commits, commit);
}

gboolean
hw_commit_history_locate (const HwCommitHistory *self, HwRequest *request)
{
  for (guint i = self->commits->len; i-- > 0;)
    {
      const Commit *commit = &g_array_index (self->commits, Commit, i);

      request->last_scheduled = commit->last_scheduled;
      if (hw_request_follows (request, commit->transaction))
        return TRUE;
    }
  return FALSE;
}
