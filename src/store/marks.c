/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "store/marks.h"

#include <string.h>

/* Beyond so many closed buses the lowest mark becomes the floor. */
#define CLOSED_MAX 4096

void
hw_marks_init (HwMarks *self, HwRecords *records, HwRecords *changes)
{
  *self = (HwMarks){ changes, hw_records_new (), hw_records_new (),
                     hw_records_get_number (records, "floor") };
  for (HwRecordIter at = { records, "closed/" }; hw_record_iter_next (&at);)
    hw_records_put (self->closed, g_strdup (at.text), "%s", at.name);
  hw_records_put_number (changes, "", "floor", self->floor);
}

void
hw_marks_clear (HwMarks *self)
{
  g_clear_pointer (&self->open, g_tree_unref);
  g_clear_pointer (&self->closed, g_tree_unref);
}

guint64
hw_marks_get (HwMarks *self, const char *name)
{
  HwRecords *marks = g_tree_lookup (self->open, name) != NULL ? self->open : self->closed;

  return g_tree_lookup (marks, name) != NULL ? hw_records_get_number (marks, name) : self->floor;
}

static void
remove_closed (HwMarks *self, const char *name)
{
  hw_records_put (self->changes, NULL, "closed/%s", name);
  g_tree_remove (self->closed, name);
}

void
hw_marks_put (HwMarks *self, const HwLog *log, guint64 number, guint64 mark)
{
  remove_closed (self, log->name);
  hw_records_put_number (self->open, "", log->name, mark);
  hw_records_put_bus (self->changes, log, &log->options, number, mark);
}

static void
raise_floor (HwMarks *self, guint64 mark)
{
  self->floor = MAX (self->floor, mark);
  hw_records_put_number (self->changes, "", "floor", self->floor);
}

static void
fold_into_floor (HwMarks *self, const char *name)
{
  raise_floor (self, hw_records_get_number (self->closed, name));
  remove_closed (self, name);
}

static const char *
find_lowest (HwRecords *marks)
{
  guint64 lowest = G_MAXUINT64;
  const char *name = NULL;

  for (HwRecordIter at = { marks, "" }; hw_record_iter_next (&at);)
    {
      guint64 mark = g_ascii_strtoull (at.text, NULL, 10);

      name = mark < lowest ? at.name : name;
      lowest = MIN (lowest, mark);
    }
  return name;
}

void
hw_marks_close (HwMarks *self, const HwLog *log)
{
  if (g_tree_nnodes (self->closed) >= CLOSED_MAX)
    fold_into_floor (self, find_lowest (self->closed));
  g_tree_remove (self->open, log->name);
  hw_records_put_number (self->closed, "", log->name, log->last_id);
  hw_records_put_number (self->changes, "closed/", log->name, log->last_id);
  hw_records_put (self->changes, NULL, "bus/%s", log->name);
}

void
hw_marks_raise (HwMarks *self)
{
  gint64 now_us = g_get_real_time ();

  raise_floor (self, (guint64) CLAMP (now_us, 0, (gint64) HW_ID_MAX));
  while (g_tree_nnodes (self->closed) > 0)
    fold_into_floor (self, g_tree_node_key (g_tree_node_first (self->closed)));
}

/* --- The file of earlier versions ------------------------------------------------------------ */

/* A line has 16 digits of the SHA-256 of its rest, then `floor MARK`, `closed NAME MARK`,
 * `bus NAME EPOCH CREATOR MARK OPTIONS` or `end COUNT`. */
static gboolean
import_line (const char *line, HwRecords *records)
{
  g_auto (GStrv) words = g_strsplit (line, " ", 4);
  g_autofree char *checksum = NULL;

  if (g_strv_length (words) < 3 || strlen (words[0]) != 16)
    return FALSE;
  checksum = g_compute_checksum_for_string (G_CHECKSUM_SHA256, strchr (line, ' ') + 1, -1);
  if (!g_str_has_prefix (checksum, words[0]))
    return FALSE;
  if (g_str_equal (words[1], "floor"))
    hw_records_put (records, g_strdup (words[2]), "floor");
  else if (words[3] != NULL)
    hw_records_put (records,
                    g_strconcat (g_str_equal (words[1], "bus") ? "0 0 " : "", words[3], NULL),
                    "%s/%s", words[1], words[2]);
  return TRUE;
}

gboolean
hw_marks_import (const char *text, HwRecords *records)
{
  g_auto (GStrv) lines = g_strsplit (text, "\n", -1);
  g_autofree char *end = NULL;
  guint n_good = 0;

  for (guint i = 0; lines[i] != NULL; i++)
    n_good += import_line (lines[i], records) ? 1 : 0;
  end = g_strdup_printf (" end %u\n", n_good - 1);
  return g_str_has_suffix (text, end);
}
