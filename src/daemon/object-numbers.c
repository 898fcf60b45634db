/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/object-numbers.h"

#include <glib/gstdio.h>

/* So many numbers are reserved at a time, and the reservation is renewed when half of them are
 * used. That half is far more than clients can use between two ticks. */
#define RESERVED 1000000

/* Without a saved number, counting starts at random in this range, so that it is unlikely to repeat
 * the numbers of the last run. The range avoids the low numbers, because releases before 0.7 count
 * from 1. */
#define START_MIN        1000000
#define RANDOM_START_MAX 9000000
/* A higher saved number is ignored. Numbers have 32 bits and determine the order of handlers, so a
 * run needs room to count up without wrapping around. */
#define START_MAX (1 << 30)

struct _HwObjectNumbers
{
  HwEngine *engine; /* owned */
  char *path;       /* owned */
  guint base;       /* the last number that was used when the reservation was made */
};

/* Returns: 0 if the file has no usable number. */
static guint
load (const HwObjectNumbers *self)
{
  g_autofree char *text = NULL;
  guint64 number = 0;

  if (g_file_get_contents (self->path, &text, NULL, NULL))
    g_ascii_string_to_unsigned (text, 10, START_MIN, START_MAX, &number, NULL);
  return (guint) number;
}

/* The file is not synced to disk, because no D-Bus connection survives a crash of the machine.
 * Returns: whether the file was written. */
static gboolean
save (const HwObjectNumbers *self, guint number)
{
  g_autofree char *text = g_strdup_printf ("%u", number);
  g_autoptr (GError) error = NULL;

  /* GLib 2.74 does not truncate a file that it writes in place, so a shorter number would keep the
   * last digit of the old one. */
  g_unlink (self->path);
  if (g_file_set_contents_full (self->path, text, -1, G_FILE_SET_CONTENTS_NONE, 0600, &error))
    return TRUE;
  g_info ("object paths will begin at a random number after a restart: %s", error->message);
  return FALSE;
}

static gboolean
reserve (HwObjectNumbers *self, guint base)
{
  self->base = base;
  return save (self, base + RESERVED);
}

HwObjectNumbers *
hw_object_numbers_new (HwEngine *engine, const char *runtime_dir)
{
  HwObjectNumbers *self = g_new0 (HwObjectNumbers, 1);
  guint saved;

  self->engine = g_object_ref (engine);
  self->path = g_build_filename (runtime_dir, "object-number", NULL);
  saved = load (self);
  /* The saved number is used only if the file can be updated. Otherwise every run would use the
   * same numbers. */
  if (saved == 0 || !reserve (self, saved))
    reserve (self, (guint) g_random_int_range (START_MIN, RANDOM_START_MAX));
  hw_engine_set_last_number (engine, self->base);
  return self;
}

void
hw_object_numbers_tick (HwObjectNumbers *self)
{
  guint last = hw_engine_get_last_number (self->engine);

  if (last - self->base >= RESERVED / 2)
    reserve (self, last);
}

void
hw_object_numbers_free (HwObjectNumbers *self)
{
  save (self, hw_engine_get_last_number (self->engine));
  g_object_unref (self->engine);
  g_free (self->path);
  g_free (self);
}
