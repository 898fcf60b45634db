/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/attempts.h"

#include "base/digits.h"

#include <string.h>

static constexpr guint KEPT_MAX = 8;
/* A shared record of so many ids is about as large as a page of the database. */
static constexpr guint64 SHARED_IDS = 64;
static constexpr gint64 UNFINISHED = G_MAXINT64;
/* Sorts the records of unfinished jobs last, so that a group gives them up last. */
static constexpr guint64 UNFINISHED_BIT = (guint64) 1 << 63;

/* The fields of a line, which are separated by tabs. Every line begins with a newline. */
enum
{
  LINE_ID,
  LINE_ENDED_MS,
  LINE_DURATION_MS, /* one more than the duration; 0 if the start is not known */
  LINE_ATTEMPT,
  LINE_OUTCOME,
  LINE_WORKER,
  LINE_REASON,
  N_LINE_FIELDS
};

typedef struct
{
  /* Its number is twice the first id of a shared record, or twice the id of its job plus one. */
  HwGroupRecord record;
  guint64 key;     /* in `records`: the number, with UNFINISHED_BIT while that applies */
  HwGroup *group;  /* borrowed, owns self */
  gint64 ended_ms; /* when the job of the first line has ended, or UNFINISHED */
  gsize length;
  char *lines; /* owned */
} Record;

static guint64
get_own_number (guint64 id)
{
  return 2 * id + 1;
}

static guint64
get_shared_number (guint64 id)
{
  return 2 * (id - id % SHARED_IDS);
}

static Record *
find (const HwGroup *group, guint64 number)
{
  Record *record = g_tree_lookup (group->attempts->records, &number);

  number |= UNFINISHED_BIT;
  return record != NULL ? record : g_tree_lookup (group->attempts->records, &number);
}

static int
compare_ages (gconstpointer a, gconstpointer b)
{
  const Record *first = a, *second = b;

  if (first->ended_ms != second->ended_ms)
    return first->ended_ms < second->ended_ms ? -1 : 1;
  if (first->record.number != second->record.number)
    return first->record.number < second->record.number ? -1 : 1;
  return ((guintptr) a > (guintptr) b) - ((guintptr) a < (guintptr) b);
}

GTree *
hw_attempts_new_index (void)
{
  return g_tree_new (compare_ages);
}

/* --- Records --------------------------------------------------------------------------------- */

static char *
print_record (const HwGroupRecord *record)
{
  const Record *self = (const Record *) record;

  return g_strdup_printf ("%" G_GINT64_FORMAT "%s", self->ended_ms, self->lines);
}

static void
enter (Record *self, gint64 ended_ms)
{
  self->ended_ms = ended_ms;
  self->key = self->record.number | (ended_ms == UNFINISHED ? UNFINISHED_BIT : 0);
  g_tree_insert (self->group->attempts->records, &self->key, self);
  g_tree_insert (self->group->groups->attempts, self, self);
}

static void
leave (Record *self)
{
  g_tree_remove (self->group->attempts->records, &self->key);
  g_tree_remove (self->group->groups->attempts, self);
}

static Record *
add_record (HwGroup *group, guint64 number, gint64 ended_ms)
{
  static const HwGroupRecordKind kind = { HW_ATTEMPTS_RECORD, print_record };
  Record *self = HW_PART (Record, { number, &kind }, .group = group);

  enter (self, ended_ms);
  return self;
}

static void
remove_record (Record *self)
{
  HwGroup *group = self->group;

  hw_group_delete_record (group, &self->record);
  hw_group_touch (group);
  leave (self);
  group->attempts->bytes -= (gint64) self->length;
  g_free (self->lines);
  g_free (self);
}

static void
set_end (Record *self, gint64 ended_ms)
{
  leave (self);
  enter (self, ended_ms);
  hw_group_touch_record (self->group, &self->record);
}

/* Removes the first @n_cut bytes of the lines, and appends @text. */
static void
splice (Record *self, gsize n_cut, const char *text)
{
  gsize n_kept = self->length - n_cut, n_added = strlen (text);

  if (n_cut > 0)
    memmove (self->lines, self->lines + n_cut, n_kept);
  self->length = n_kept + n_added;
  self->lines = g_realloc (self->lines, self->length + 1);
  memcpy (self->lines + n_kept, text, n_added + 1);
  self->group->attempts->bytes += (gint64) n_added - (gint64) n_cut;
}

/* Returns: the field @index of @line, or the end of the text. */
static char *
find_field (char *line, guint index)
{
  for (line++; index > 0 && *line != '\0'; line++)
    index -= *line == '\t' ? 1 : 0;
  return line;
}

static gint64
get_end_ms (char *line)
{
  return g_ascii_strtoll (find_field (line, LINE_ENDED_MS), NULL, 10);
}

/* --- Adding ---------------------------------------------------------------------------------- */

static void
append_number (GString *line, guint64 number)
{
  char digits[HW_DIGITS_MAX];
  const char *first = hw_digits_write_before (digits + sizeof digits, number);

  g_string_append_c (g_string_append_len (line, first, digits + sizeof digits - first), '\t');
}

/* @text: (nullable). */
static void
append_text (GString *line, const char *text)
{
  gsize start = line->len;

  if (text != NULL)
    hw_record_escape (g_string_append (line, text)->str + start);
}

static gint64
get_time_ms (const HwGroup *group)
{
  return hw_groups_get_time (group->groups).real_us / 1000;
}

void
hw_group_put_attempt (HwGroup *self, guint64 id, const HwAttempt *attempt)
{
  g_autoptr (GString) line = g_string_append_c (g_string_sized_new (120), '\n');
  gint64 now_ms = get_time_ms (self);
  Record *record = find (self, get_own_number (id));
  guint n_lines = 0;

  append_number (line, id);
  append_number (line, (guint64) now_ms);
  append_number (line, attempt->started_ms > 0 ? attempt->duration_ms + 1 : 0);
  append_number (line, attempt->attempt);
  append_number (line, attempt->outcome);
  append_text (line, attempt->worker);
  append_text (g_string_append_c (line, '\t'), attempt->reason);

  if (record != NULL)
    for (const char *at = record->lines; (at = strchr (at, '\n')) != NULL; at++)
      n_lines++;
  else if (attempt->outcome != HW_STATUS_DONE)
    record = add_record (self, get_own_number (id), UNFINISHED);
  else if ((record = find (self, get_shared_number (id))) == NULL)
    record = add_record (self, get_shared_number (id), now_ms);
  splice (record, n_lines >= KEPT_MAX ? 1 + strcspn (record->lines + 1, "\n") : 0, line->str);
  hw_group_touch_record (self, &record->record);
}

void
hw_group_end_attempts (HwGroup *self, guint64 id)
{
  Record *record = find (self, get_own_number (id));

  if (record != NULL)
    set_end (record, get_time_ms (self));
}

void
hw_group_amend_attempt (HwGroup *self, guint64 id)
{
  Record *record = find (self, get_own_number (id));
  char *outcome = record != NULL ? find_field (strrchr (record->lines, '\n'), LINE_OUTCOME) : NULL;

  if (outcome == NULL || *outcome == '\0')
    return;
  *outcome = '0' + HW_STATUS_DONE;
  hw_group_touch_record (self, &record->record);
}

gboolean
hw_group_load_attempts (HwGroup *self, guint64 number, const char *text, gboolean is_unfinished)
{
  char *lines;
  gint64 ended_ms = g_ascii_strtoll (text, &lines, 10);
  Record *record;

  if (*lines != '\n' || find (self, number) != NULL || (ended_ms == UNFINISHED && !is_unfinished))
    return FALSE;
  record = add_record (self, number, ended_ms);
  splice (record, 0, lines);
  hw_group_load_record (self, &record->record);
  return TRUE;
}

/* --- Listing --------------------------------------------------------------------------------- */

static void
attempt_clear (gpointer data)
{
  HwAttempt *self = data;

  g_free ((char *) self->worker);
  g_free ((char *) self->reason);
}

/* Skips a damaged line. */
static void
parse_line (const char *line, gboolean has_worker, GArray *list)
{
  g_autofree char *text = g_strndup (line + 1, strcspn (line + 1, "\n"));
  g_auto (GStrv) fields = g_strsplit (text, "\t", N_LINE_FIELDS);
  guint64 numbers[LINE_WORKER];
  HwAttempt attempt = {};

  if (g_strv_length (fields) != N_LINE_FIELDS)
    return;
  for (guint i = 0; i < LINE_WORKER; i++)
    numbers[i] = g_ascii_strtoull (fields[i], NULL, 10);
  if (numbers[LINE_DURATION_MS] > 0)
    {
      attempt.duration_ms = numbers[LINE_DURATION_MS] - 1;
      attempt.started_ms = (gint64) (numbers[LINE_ENDED_MS] - attempt.duration_ms);
    }
  attempt.attempt = (guint) numbers[LINE_ATTEMPT];
  attempt.outcome = (guint) MIN (numbers[LINE_OUTCOME], HW_STATUS_UNKNOWN);
  attempt.worker = has_worker ? g_strdup (hw_record_unescape (fields[LINE_WORKER])) : NULL;
  attempt.reason = g_strdup (hw_record_unescape (fields[LINE_REASON]));
  g_array_append_val (list, attempt);
}

GArray *
hw_group_list_attempts (const HwGroup *self, guint64 id, gboolean has_workers)
{
  const Record *record = find (self, get_own_number (id));
  g_autoptr (GArray) list = NULL;
  char start[HW_DIGITS_MAX + sizeof "\n\t"];

  if (record == NULL && (record = find (self, get_shared_number (id))) == NULL)
    return NULL;
  list = g_array_new (FALSE, FALSE, sizeof (HwAttempt));
  g_array_set_clear_func (list, attempt_clear);
  g_snprintf (start, sizeof start, "\n%" G_GUINT64_FORMAT "\t", id);
  for (const char *at = record->lines; (at = strstr (at, start)) != NULL; at++)
    parse_line (at, has_workers, list);
  return list->len > 0 ? g_steal_pointer (&list) : NULL;
}

gboolean
hw_group_has_done_attempt (const HwGroup *self, guint64 id)
{
  g_autoptr (GArray) list = hw_group_list_attempts (self, id, FALSE);

  return list != NULL && g_array_index (list, HwAttempt, list->len - 1).outcome == HW_STATUS_DONE;
}

/* --- Removing -------------------------------------------------------------------------------- */

gboolean
hw_group_remove_attempts (HwGroup *self)
{
  Record *record = hw_tree_peek (self->attempts->records);

  if (record != NULL)
    remove_record (record);
  return record != NULL;
}

HwGroup *
hw_groups_expire_attempts (HwGroups *self, gint64 until_ms)
{
  Record *oldest = hw_tree_peek (self->attempts);
  HwGroup *group;
  char *kept;

  if (oldest == NULL || oldest->ended_ms > until_ms)
    return NULL;
  group = oldest->group;
  /* The lines of a shared record are in the order in which their jobs have ended. */
  kept = oldest->record.number % 2 == 0 ? strchr (oldest->lines + 1, '\n') : NULL;
  while (kept != NULL && get_end_ms (kept) <= until_ms)
    kept = strchr (kept + 1, '\n');
  if (kept == NULL)
    {
      remove_record (oldest);
      return group;
    }
  set_end (oldest, get_end_ms (kept));
  splice (oldest, (gsize) (kept - oldest->lines), "");
  return group;
}
