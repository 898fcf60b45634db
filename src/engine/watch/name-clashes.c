/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/watch/name-clashes.h"

#include "base/text.h"

/* Bounds the memory. A clash is missed if its name has been forgotten to make room, and all further
 * clashes are missed once this many names have been reported. */
#define NAMES_MAX 256

typedef struct
{
  char *name; /* owned */
  char *file; /* owned; NULL once the name has been reported */
} Entry;

static void
entry_free (gpointer data)
{
  Entry *self = data;

  g_free (self->name);
  g_free (self->file);
  g_free (self);
}

static void
report (Entry *entry, const char *file)
{
  g_autofree char *first = hw_text_escape (entry->file, -1);
  g_autofree char *second = hw_text_escape (file, -1);

  g_message ("\"%s\" and \"%s\" both publish as %s, so they share their turns, rate limits and "
             "idempotency keys; to tell them apart, start each with its own HEADWAY_PROGRAM=NAME",
             first, second, entry->name);
  g_clear_pointer (&entry->file, g_free);
}

/* Removes the oldest name that has not been reported. Reported names stay, so that no name is
 * reported twice. Returns: FALSE if all names have been reported. */
static gboolean
forget_oldest (HwNameClashes *self)
{
  for (GList *link = self->names.head; link != NULL; link = link->next)
    if (((Entry *) link->data)->file != NULL)
      {
        entry_free (link->data);
        g_queue_delete_link (&self->names, link);
        return TRUE;
      }
  return FALSE;
}

void
hw_name_clashes_add (HwNameClashes *self, const char *name, char *file)
{
  g_autofree char *path = file;
  Entry *entry;

  for (GList *link = self->names.head; link != NULL; link = link->next)
    {
      entry = link->data;
      if (!g_str_equal (entry->name, name))
        continue;
      if (entry->file != NULL && !g_str_equal (entry->file, path))
        report (entry, path);
      return;
    }
  if (self->names.length == NAMES_MAX && !forget_oldest (self))
    return;
  entry = g_new (Entry, 1);
  *entry = (Entry){ g_strdup (name), g_steal_pointer (&path) };
  g_queue_push_tail (&self->names, entry);
}

void
hw_name_clashes_clear (HwNameClashes *self)
{
  g_queue_clear_full (&self->names, entry_free);
}
