/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/cells.h"

#include <string.h>

static guint
measure_character (const char *at)
{
  gunichar c = g_utf8_get_char (at);

  if (g_unichar_iszerowidth (c))
    return 0;
  return g_unichar_iswide (c) ? 2 : 1;
}

guint
hw_cli_measure (const char *text)
{
  guint width = 0;

  /* Most cells are ASCII, which needs no Unicode tables. */
  while (text[width] != '\0' && (guchar) text[width] < 0x80)
    width++;
  for (text += width; *text != '\0'; text = g_utf8_next_char (text))
    width += measure_character (text);
  return width;
}

const char *
hw_cli_skip_cells (const char *text, guint width)
{
  for (; *text != '\0' && measure_character (text) <= width; text = g_utf8_next_char (text))
    width -= measure_character (text);
  return text;
}

void
hw_cli_append_cell (GString *line, const char *text, guint width, guint limit)
{
  gsize start = line->len;
  guint used = hw_cli_measure (text);

  if (used <= limit)
    g_string_append (line, text);
  else
    {
      g_string_append_len (line, text, hw_cli_skip_cells (text, MAX (limit, 1) - 1) - text);
      used = hw_cli_measure (g_string_append (line, "…")->str + start);
    }
  for (; used < width; used++)
    g_string_append_c (line, ' ');
}

static gsize
count_common_bytes (const char *a, const char *b)
{
  gsize n = 0;

  while (a[n] != '\0' && a[n] == b[n])
    n++;
  while (n > 0 && !g_ascii_ispunct (a[n - 1]) && a[n - 1] != ' ')
    n--;
  return n;
}

static int
compare_texts (const void *a, const void *b)
{
  return strcmp (*(const char *const *) a, *(const char *const *) b);
}

/* If two texts in a sorted list share a prefix, so do all texts between them. So it is enough to
 * compare each text with the one that is half the list further on. */
char *
hw_cli_find_common_start (GPtrArray *texts)
{
  g_autoptr (GHashTable) set = g_hash_table_new (g_str_hash, g_str_equal);
  g_autofree const char **sorted = NULL;
  const char *found = "";
  gsize length = 0;
  guint n;

  for (guint i = 0; i < texts->len; i++)
    if (*(char *) texts->pdata[i] != '\0')
      g_hash_table_add (set, texts->pdata[i]);
  sorted = (const char **) g_hash_table_get_keys_as_array (set, &n);
  qsort (sorted, n, sizeof *sorted, compare_texts);
  for (guint i = 0; n > 1 && i + n / 2 < n; i++)
    if (count_common_bytes (sorted[i], sorted[i + n / 2]) > length)
      length = count_common_bytes (found = sorted[i], sorted[i + n / 2]);
  return g_strndup (found, length);
}

char *
hw_cli_elide (const char *text, guint n_kept, guint n_cells)
{
  const char *gap = hw_cli_skip_cells (text, n_kept);

  return g_strdup_printf ("%.*s…%s", (int) (gap - text), text, hw_cli_skip_cells (gap, n_cells));
}
