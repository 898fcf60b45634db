/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The look of `headway top`: tables, one below the other, worst rows first. On a low screen
 * the tables share its lines evenly, and a short table leaves its rest to the others. */
#include "config.h"

#include "cli/top-view.h"

#include "base/json.h"
#include "base/limits.h"
#include "base/text.h"
#include "cli/info.h"
#include "cli/jobs/cells.h"
#include "cli/jobs/group.h"

#include <glib/gi18n.h>
#include <json-glib/json-glib.h>
#include <string.h>

#define BUS_CELLS         20 /* of the name of a bus, before that of a reader */
#define NUMBER_CELLS      3
#define FIRST_WIDTH_LEAST 8

/* --- Tables --------------------------------------------------------------------------------- */

/* The first column takes the width that the others leave. */
typedef struct
{
  const char *heading; /* marked for translation, or "" */
  gboolean is_number;  /* to the right */
} Column;

typedef struct
{
  char **cells; /* owned, harmless: one for each column */
  gboolean is_alarming;
  guint64 weight;
} Row;

typedef struct
{
  const Column *columns; /* static */
  guint n_columns;
  GPtrArray *rows;  /* Row (owned) */
  guint n_unlisted; /* rows that the reports only count */
} Table;

static void
row_free (Row *self)
{
  g_strfreev (self->cells);
  g_free (self);
}

static int
compare_rows (gconstpointer a, gconstpointer b)
{
  const Row *first = *(Row *const *) a;
  const Row *second = *(Row *const *) b;

  if (first->is_alarming != second->is_alarming)
    return first->is_alarming ? -1 : 1;
  return (first->weight < second->weight) - (first->weight > second->weight);
}

/* @is_alarming: shows the row in red. @cells: n_columns texts from anywhere, (transfer full) each.
 */
static void
table_add_row (Table *self, gboolean is_alarming, guint64 weight, char **cells)
{
  Row *row = g_new (Row, 1);

  *row = (Row){ g_new0 (char *, self->n_columns + 1), is_alarming, weight };
  for (guint i = 0; i < self->n_columns; i++)
    {
      row->cells[i] = hw_text_escape (cells[i], -1);
      g_free (cells[i]);
    }
  g_ptr_array_add (self->rows, row);
}

void
hw_cli_top_view_append_fitted (GString *line, const char *text, guint width, gboolean to_the_right)
{
  guint whole = hw_cli_measure (text);
  g_autofree char *cut = NULL;

  if (width == 0)
    return;
  /* A cut text leaves its last column to the "~". */
  if (whole > width)
    text = cut =
      g_strdup_printf ("%.*s~", (int) (hw_cli_skip_cells (text, width - 1) - text), text);
  if (to_the_right && whole < width)
    g_string_append_printf (line, "%*s%s", (int) (width - whole), "", text);
  else
    hw_cli_append_cell (line, text, width, width);
}

/* gettext returns the head of the catalogue for "". */
static const char *
translate (const char *heading)
{
  return *heading != '\0' ? _ (heading) : "";
}

static guint *
choose_widths (Table *self, guint width)
{
  guint *widths = g_new0 (guint, self->n_columns);
  guint others = 0;

  for (guint i = 1; i < self->n_columns; i++)
    {
      widths[i] = hw_cli_measure (translate (self->columns[i].heading));
      for (guint j = 0; j < self->rows->len; j++)
        widths[i] =
          MAX (widths[i], hw_cli_measure (((Row *) g_ptr_array_index (self->rows, j))->cells[i]));
      others += widths[i] + 1;
    }
  widths[0] = width > others + FIRST_WIDTH_LEAST ? width - others : FIRST_WIDTH_LEAST;
  return widths;
}

static char *
create_line (
  Table *self, const char *const *cells, const guint *widths, guint width, const char *attribute)
{
  g_autoptr (GString) plain = g_string_new (NULL);
  GString *line = g_string_new (NULL);

  for (guint i = 0; i < self->n_columns; i++)
    {
      if (i > 0)
        g_string_append_c (plain, ' ');
      hw_cli_top_view_append_fitted (plain, cells[i], widths[i], self->columns[i].is_number);
    }
  if (attribute != NULL)
    g_string_append_printf (line, "\033[%sm", attribute);
  hw_cli_top_view_append_fitted (line, plain->str, width, FALSE);
  while (line->len > 0 && line->str[line->len - 1] == ' ')
    g_string_truncate (line, line->len - 1);
  if (attribute != NULL)
    g_string_append (line, "\033[0m");
  return g_string_free (line, FALSE);
}

static void
table_append_lines (Table *self, GPtrArray *lines, guint width, guint n_rows, gboolean colour)
{
  g_autofree const char **headings = g_new0 (const char *, self->n_columns);
  g_autofree guint *widths = choose_widths (self, width);

  for (guint i = 0; i < self->n_columns; i++)
    headings[i] = translate (self->columns[i].heading);
  g_ptr_array_add (lines, create_line (self, headings, widths, width, colour ? "1" : NULL));
  for (guint i = 0; i < MIN (n_rows, self->rows->len); i++)
    {
      const Row *row = g_ptr_array_index (self->rows, i);

      g_ptr_array_add (lines, create_line (self, (const char *const *) row->cells, widths, width,
                                           colour && row->is_alarming ? "31" : NULL));
    }
}

/* --- Content -------------------------------------------------------------------------------- */

enum
{
  BUSES,
  PRINCIPALS,
  READERS,
  HANDLERS,
  LOSSES, /* this table and the following ones are shown only if they have rows */
  JOBS,
  STALLED,
  AWAITED,
  N_TABLES
};

static const Column bus_columns[] = {
  { N_ ("BUS"), FALSE },  { N_ ("EVENTS/S"), TRUE }, { N_ ("LAST ID"), TRUE },
  { N_ ("BYTES"), TRUE }, { N_ ("READERS"), TRUE },  { N_ ("LOST"), TRUE },
};
static const Column principal_columns[] = {
  { N_ ("PRINCIPAL"), FALSE },
  { N_ ("EVENTS/S"), TRUE },
  { N_ ("BYTES/S"), TRUE },
  { N_ ("QUEUED"), TRUE },
  { "", FALSE },
};
static const Column reader_columns[] = {
  { N_ ("SUBSCRIPTION"), FALSE }, { N_ ("SINK"), FALSE }, { N_ ("LAG"), TRUE },
  { N_ ("LOST"), TRUE },          { N_ ("WHY"), FALSE },  { "", FALSE },
};
static const Column handler_columns[] = {
  { N_ ("HANDLER"), FALSE }, { N_ ("PROGRAM"), FALSE }, { N_ ("PHASE"), FALSE },
  { N_ ("QUEUED"), TRUE },   { N_ ("LOST"), TRUE },     { "", FALSE },
};
static const Column loss_columns[] = {
  { N_ ("LOST BY"), FALSE },
  { N_ ("EVENTS"), TRUE },
  { N_ ("FROM PRINCIPAL"), FALSE },
};
static const Column job_columns[] = {
  { N_ ("JOBS"), FALSE },    { N_ ("WAITING"), TRUE }, { N_ ("RUNNING"), TRUE },
  { N_ ("RETRYING"), TRUE }, { N_ ("FAILED"), TRUE },  { N_ ("LOST"), TRUE },
  { N_ ("OLDEST"), TRUE },
};
static const Column stalled_columns[] = { { N_ ("STALLED"), FALSE }, { N_ ("WHY"), FALSE } };
static const Column awaited_columns[] = {
  { N_ ("BUS THAT DOES NOT EXIST YET"), FALSE },
  { N_ ("READERS"), TRUE },
  { N_ ("AWAITED BY"), FALSE },
};

/* A member that is missing, or of another type, reads as 0, FALSE, "" or NULL. @object: (nullable).
 */
static JsonNode *
get_member (JsonObject *object, const char *name, JsonNodeType type)
{
  JsonNode *node = object != NULL ? json_object_get_member (object, name) : NULL;

  return node != NULL && JSON_NODE_TYPE (node) == type ? node : NULL;
}

/* json-glib takes TRUE for 1. */
static guint64
get_number (JsonObject *object, const char *name)
{
  JsonNode *node = get_member (object, name, JSON_NODE_VALUE);

  return node != NULL ? (guint64) MAX (json_node_get_int (node), 0) : 0;
}

static char *
dup_text (JsonObject *object, const char *name)
{
  JsonNode *node = get_member (object, name, JSON_NODE_VALUE);

  return g_strdup (node != NULL && json_node_get_string (node) != NULL ? json_node_get_string (node)
                                                                       : "");
}

static guint
count_rows (JsonObject *object, const char *name)
{
  JsonNode *list = get_member (object, name, JSON_NODE_ARRAY);

  return list != NULL ? json_array_get_length (json_node_get_array (list)) : 0;
}

/* Precondition: @index is below count_rows(). */
static JsonObject *
get_row (JsonObject *object, const char *name, guint index)
{
  JsonNode *node = json_array_get_element (json_object_get_array_member (object, name), index);

  return JSON_NODE_HOLDS_OBJECT (node) ? json_node_get_object (node) : NULL;
}

/* Returns: (transfer full): the strings of the array @name, joined by @separator. */
static char *
join_texts (JsonObject *object, const char *name, const char *separator)
{
  GString *text = g_string_new (NULL);

  for (guint i = 0; i < count_rows (object, name); i++)
    {
      JsonNode *node = json_array_get_element (json_object_get_array_member (object, name), i);

      if (json_node_get_value_type (node) == G_TYPE_STRING)
        g_string_append_printf (text, "%s%s", i > 0 ? separator : "", json_node_get_string (node));
    }
  return g_string_free (text, FALSE);
}

/* Returns: (transfer full) (nullable): NULL unless @text is an object. */
static JsonObject *
parse_report (const char *text)
{
  g_autoptr (JsonNode) node = hw_json_validate (text, strlen (text), HW_JSON_DEPTH_MAX, NULL, NULL)
                                ? json_from_string (text, NULL)
                                : NULL;

  return node != NULL && JSON_NODE_HOLDS_OBJECT (node) ? json_node_dup_object (node) : NULL;
}

static char *
format_short (double value, double step)
{
  const char *const prefixes[] = { "", "K", "M", "G", "T", "P" };
  char number[32];
  gsize i = 0;

  while (value >= (i == 0 ? 10000 : 999.95) && i + 1 < G_N_ELEMENTS (prefixes))
    {
      value /= step;
      i++;
    }
  return g_strconcat (g_ascii_formatd (number, sizeof number, i == 0 ? "%.0f" : "%.1f", value),
                      prefixes[i], NULL);
}

static char *
format_count (JsonObject *object, const char *name)
{
  return format_short ((double) get_number (object, name), 1000);
}

static char *
format_bytes (JsonObject *object, const char *name)
{
  return format_short ((double) get_number (object, name), 1024);
}

static char *
dup_principal (JsonObject *row)
{
  g_autofree char *name = dup_text (row, "principal");

  return g_strdup (*name != '\0' ? name : "system");
}

/* Cuts the name of the bus and the number, because its last digits and @name tell the rows apart.
 */
static char *
name_row (const char *bus, JsonObject *row, const char *name)
{
  gboolean is_long = strlen (bus) > BUS_CELLS;
  guint64 number = get_number (row, "number");
  const char *digits = HW_CLI_NUMBER (number);

  if (strlen (digits) > NUMBER_CELLS)
    digits += strlen (digits) - NUMBER_CELLS;
  return g_strdup_printf ("%.*s%s%s%s %s", is_long ? BUS_CELLS - 1 : BUS_CELLS, bus,
                          is_long ? "~" : "", number > 0 ? "/" : "", number > 0 ? digits : "",
                          name);
}

static void
add_principal (Table *table, const char *bus, JsonObject *row)
{
  g_autofree char *name = dup_principal (row);
  gboolean floods = get_number (row, "floods") > 0;
  const char *state = get_number (row, "limited") > 0 ? _ ("flooding, limited") : _ ("flooding");
  char *cells[] = { name_row (bus, row, name), format_count (row, "events"),
                    format_bytes (row, "bytes"), format_count (row, "queued"),
                    g_strdup (floods ? state : "") };

  table_add_row (table, floods, get_number (row, "bytes"), cells);
}

static const char *
describe_reader (const char *state)
{
  if (g_str_equal (state, "loses"))
    return _ ("losing");
  if (g_str_equal (state, "slow"))
    return _ ("slow");
  if (g_str_equal (state, "evicted"))
    return _ ("evicted");
  return g_str_equal (state, "ended") ? _ ("disconnected") : "";
}

/* Returns: (transfer full). While a reader is there, the reason of its stall replaces its state. */
static char *
describe_stall (JsonObject *row, const char *state)
{
  g_autofree char *stall = dup_text (row, "stalled");
  const char *reason =
    g_str_equal (stall, "never_read") ? _ ("never read") : _ ("not acknowledged");

  if (*stall == '\0')
    return g_strdup (describe_reader (state));
  if (!g_str_equal (state, "evicted") && !g_str_equal (state, "ended"))
    return g_strdup (reason);
  return g_strdup_printf ("%s, %s", describe_reader (state), reason);
}

/* Returns: how many lost events of @reader have no known principal. */
static guint64
count_unnamed_losses (JsonObject *reader)
{
  guint64 n = get_number (reader, "lost");

  for (guint i = 0; i < count_rows (reader, "lostFrom"); i++)
    n -= MIN (n, get_number (get_row (reader, "lostFrom", i), "lost"));
  return n;
}

/* A principal with less than a quarter of the losses is not the one that floods. */
static gboolean
has_lost_only_floods (JsonObject *reader)
{
  for (guint i = 0; i < count_rows (reader, "lostFrom"); i++)
    if (4 * get_number (get_row (reader, "lostFrom", i), "lost") < get_number (reader, "lost"))
      return FALSE;
  return count_unnamed_losses (reader) == 0;
}

static char *
mark_as_fair (const char *state)
{
  return *state != '\0' ? g_strdup_printf ("%s, %s", _ ("fair"), state) : g_strdup (_ ("fair"));
}

static void
add_reader (Table *table, const char *bus, JsonObject *row)
{
  g_autofree char *program = dup_principal (row);
  g_autofree char *patterns = join_texts (row, "patterns", " ");
  g_autofree char *name =
    *patterns != '\0' ? g_strdup_printf ("%s [%s]", program, patterns) : g_strdup (program);
  g_autofree char *state = dup_text (row, "state");
  g_autofree char *description = describe_stall (row, state);
  gboolean is_fair = get_number (row, "fair") > 0;
  gboolean is_behind = g_str_equal (state, "loses") || g_str_equal (state, "slow");
  /* A fair subscriber falls behind the heaviest principals first, as it has asked to. */
  gboolean is_explained =
    is_fair && has_lost_only_floods (row) && get_member (row, "stalled", JSON_NODE_VALUE) == NULL;
  char *cells[] = {
    name_row (bus, row, name), dup_text (row, "way"),
    format_count (row, "lag"), format_count (row, "lost"),
    dup_text (row, "reason"),  is_fair ? mark_as_fair (description) : g_strdup (description)
  };

  table_add_row (table, is_behind && !is_explained,
                 get_number (row, "lost") + get_number (row, "lag"), cells);
}

/* @principal: (transfer full). */
static void
add_loss (Table *table, const char *bus, JsonObject *reader, guint64 n, char *principal)
{
  g_autofree char *name = dup_principal (reader);
  char *cells[] = { name_row (bus, reader, name), format_short ((double) n, 1000), principal };

  table_add_row (table, FALSE, n, cells);
}

static void
add_losses (Table *table, JsonObject *report, const char *list)
{
  g_autofree char *bus = dup_text (report, "bus");

  for (guint i = 0; i < count_rows (report, list); i++)
    {
      JsonObject *reader = get_row (report, list, i);
      guint n_principals = count_rows (reader, "lostFrom");

      for (guint j = 0; j < n_principals; j++)
        {
          JsonObject *loss = get_row (reader, "lostFrom", j);

          add_loss (table, bus, reader, get_number (loss, "lost"), dup_principal (loss));
        }
      if (n_principals > 0 && count_unnamed_losses (reader) > 0)
        add_loss (table, bus, reader, count_unnamed_losses (reader), g_strdup (_ ("(not known)")));
    }
}

static char *
describe_handler (JsonObject *row, const char *state)
{
  guint n = (guint) get_number (row, "suspendedPrincipals");

  if (n == 0)
    return g_strdup (hw_cli_describe_handler_state (state));
  return g_strdup_printf (_ ("suspended (principals: %u)"), n);
}

static void
add_handler (Table *table, const char *bus, JsonObject *row)
{
  g_autofree char *name = dup_text (row, "name");
  g_autofree char *state = dup_text (row, "state");
  g_autofree char *scope = dup_text (row, "bus");
  char *cells[] = { name_row (*bus != '\0' ? bus : scope, row, name),
                    dup_principal (row),
                    dup_text (row, "phase"),
                    format_count (row, "queued"),
                    format_count (row, "missed"),
                    describe_handler (row, state) };

  table_add_row (table, !g_str_equal (state, "ready"), get_number (row, "queued"), cells);
}

static void
add_jobs (Table *table, JsonObject *report, JsonObject *jobs)
{
  guint64 n_waiting = get_number (jobs, "waiting");
  guint64 n_troubled =
    get_number (jobs, "failed") + get_number (jobs, "lost") + get_number (jobs, "withoutWorker");
  char *cells[] = { dup_text (report, "bus"),
                    format_count (jobs, "waiting"),
                    format_count (jobs, "inFlight"),
                    format_count (jobs, "retrying"),
                    format_count (jobs, "failed"),
                    format_count (jobs, "lost"),
                    n_waiting > 0 ? hw_cli_format_age (get_number (jobs, "oldestWaitingMs"))
                                  : g_strdup ("-") };

  table_add_row (table, n_troubled > 0, n_waiting, cells);
}

static void
add_stalled (Table *table, JsonObject *report, JsonObject *jobs)
{
  guint64 n_jobs = get_number (jobs, "withoutWorker");
  guint64 n_paused = get_number (jobs, "pausedGroups");
  g_autofree char *trouble = dup_text (report, "trouble");

  if (*trouble != '\0')
    table_add_row (table, TRUE, G_MAXUINT64,
                   (char *[]){ dup_text (report, "bus"),
                               g_str_equal (trouble, "jobs_unknown")
                                 ? g_strdup (_ ("waiting for its leader"))
                                 : g_strdup_printf (_ ("cannot store events: %s"), trouble) });
  if (n_jobs > 0)
    table_add_row (table, TRUE, n_jobs,
                   (char *[]){
                     dup_text (report, "bus"),
                     g_strdup_printf (ngettext ("%s job is waiting with no worker",
                                                "%s jobs are waiting with no worker", n_jobs),
                                      HW_CLI_NUMBER (n_jobs)) });
  if (n_paused > 0)
    table_add_row (table, FALSE, n_paused,
                   (char *[]){ dup_text (report, "bus"),
                               g_strdup_printf (ngettext ("%s group is paused",
                                                          "%s groups are paused", n_paused),
                                                HW_CLI_NUMBER (n_paused)) });
}

static void
add_awaited (Table *table, const char *bus, JsonObject *row)
{
  char *cells[] = { dup_text (row, "name"), format_count (row, "subscribers"),
                    join_texts (row, "principals", ", ") };

  table_add_row (table, FALSE, get_number (row, "subscribers"), cells);
}

static void
add_list (Table *table,
          JsonObject *report,
          const char *name,
          void (*add) (Table *table, const char *bus, JsonObject *row))
{
  g_autofree char *bus = dup_text (report, "bus");

  for (guint i = 0; i < count_rows (report, name); i++)
    {
      JsonObject *row = get_row (report, name, i);

      table->n_unlisted += (guint) get_number (row, "more");
      if (get_number (row, "more") == 0)
        add (table, bus, row);
    }
}

static void
add_report (Table *tables, JsonObject *report)
{
  char *cells[] = { dup_text (report, "bus"),
                    format_count (report, "events"),
                    g_strdup (HW_CLI_NUMBER (get_number (report, "lastId"))),
                    format_bytes (report, "ringBytes"),
                    format_count (report, "subscribers"),
                    format_count (report, "lost") };
  JsonNode *node = get_member (report, "jobs", JSON_NODE_OBJECT);
  JsonObject *jobs = node != NULL ? json_node_get_object (node) : NULL;

  if (jobs != NULL)
    add_jobs (&tables[JOBS], report, jobs);
  add_stalled (&tables[STALLED], report, jobs);
  table_add_row (&tables[BUSES], FALSE, get_number (report, "events"), cells);
  add_list (&tables[PRINCIPALS], report, "principals", add_principal);
  add_list (&tables[READERS], report, "readers", add_reader);
  add_list (&tables[READERS], report, "departed", add_reader);
  add_losses (&tables[LOSSES], report, "readers");
  add_losses (&tables[LOSSES], report, "departed");
  add_list (&tables[HANDLERS], report, "handlers", add_handler);
}

/* --- The screen ----------------------------------------------------------------------------- */

/* Deals out @n_lines one by one to the tables that want more. */
static void
share_lines (guint n_lines, const guint *wanted, guint *given)
{
  gboolean was_given = TRUE;

  while (n_lines > 0 && was_given)
    {
      was_given = FALSE;
      for (guint i = 0; i < N_TABLES && n_lines > 0; i++)
        {
          if (given[i] == wanted[i])
            continue;
          given[i]++;
          n_lines--;
          was_given = TRUE;
        }
    }
}

void
hw_cli_top_view_add_note (GPtrArray *lines, const char *note, guint width)
{
  g_autofree char *harmless = hw_text_escape (note, -1);
  GString *line = g_string_new (NULL);

  hw_cli_top_view_append_fitted (line, harmless, width, FALSE);
  g_ptr_array_add (lines, g_strchomp (g_string_free (line, FALSE)));
}

static guint64
count_subscriptions (JsonObject *totals)
{
  guint64 n = get_number (totals, "subscribers");

  for (guint i = 0; i < count_rows (totals, "awaited"); i++)
    n += get_number (get_row (totals, "awaited", i), "subscribers");
  return n;
}

static void
add_title (GPtrArray *lines, JsonObject *totals, guint width)
{
  g_autofree char *events = format_count (totals, "events");
  g_autofree char *bytes = format_bytes (totals, "bytes");
  g_autofree char *title = g_strdup_printf (
    _ ("Headway: %s events/s and %s bytes/s published; buses: %s, subscriptions: %s"), events,
    bytes, HW_CLI_NUMBER (get_number (totals, "buses")),
    HW_CLI_NUMBER (count_subscriptions (totals)));

  hw_cli_top_view_add_note (lines, title, width);
}

static void
add_memory (GPtrArray *lines, JsonObject *totals, guint width)
{
  g_autofree char *used = format_bytes (totals, "memoryBytes");
  g_autofree char *max = format_bytes (totals, "memoryMaxBytes");
  g_autofree char *text =
    g_strdup_printf (_ ("Memory: %s of %s bytes (memory-max-bytes)"), used, max);

  if (get_number (totals, "memoryMaxBytes") > 0)
    hw_cli_top_view_add_note (lines, text, width);
}

static void
add_backlog (GPtrArray *lines, JsonObject *totals, guint width)
{
  JsonNode *backlog = get_member (totals, "dbusBacklog", JSON_NODE_OBJECT);
  g_autofree char *name = NULL;
  g_autofree char *text = NULL;

  if (backlog == NULL)
    return;
  name = dup_principal (json_node_get_object (backlog));
  text = g_strdup_printf (_ ("%s floods D-Bus: %s calls of one connection are waiting"), name,
                          HW_CLI_NUMBER (get_number (json_node_get_object (backlog), "calls")));
  hw_cli_top_view_add_note (lines, text, width);
}

static void
add_hidden (GPtrArray *lines, guint count, guint width)
{
  g_autofree char *text = g_strdup_printf (ngettext ("… %u more", "… %u more", count), count);

  hw_cli_top_view_add_note (lines, text, width);
}

static gboolean
is_shown (const Table *tables, guint index)
{
  return index < LOSSES || tables[index].rows->len + tables[index].n_unlisted > 0;
}

static void
add_tables (GPtrArray *lines, Table *tables, guint width, guint height, gboolean colour)
{
  guint wanted[N_TABLES];
  guint given[N_TABLES] = { 0 };
  guint n_fixed = lines->len;

  for (guint i = 0; i < N_TABLES; i++)
    {
      wanted[i] = tables[i].rows->len + (tables[i].n_unlisted > 0 ? 1 : 0);
      /* Each table has a blank line and its headings. */
      if (is_shown (tables, i))
        n_fixed += 2;
    }
  if (height == 0)
    share_lines (G_MAXUINT, wanted, given);
  else if (height > n_fixed)
    share_lines (height - n_fixed, wanted, given);
  for (guint i = 0; i < N_TABLES; i++)
    {
      Table *table = &tables[i];
      /* The last line of a cut table tells how many rows are missing. */
      gboolean is_cut = given[i] > 0 && (given[i] < wanted[i] || table->n_unlisted > 0);
      guint n_shown = given[i] - (is_cut ? 1 : 0);

      if (!is_shown (tables, i))
        continue;
      g_ptr_array_sort (table->rows, compare_rows);
      g_ptr_array_add (lines, g_strdup (""));
      table_append_lines (table, lines, width, n_shown, colour);
      if (is_cut)
        add_hidden (lines, table->rows->len - n_shown + table->n_unlisted, width);
    }
}

GPtrArray *
hw_cli_top_view_create_lines (const GPtrArray *reports, guint width, guint height, gboolean colour)
{
  GPtrArray *lines = g_ptr_array_new_with_free_func (g_free);
  Table tables[N_TABLES] = {
    [BUSES] = { bus_columns, G_N_ELEMENTS (bus_columns) },
    [PRINCIPALS] = { principal_columns, G_N_ELEMENTS (principal_columns) },
    [READERS] = { reader_columns, G_N_ELEMENTS (reader_columns) },
    [HANDLERS] = { handler_columns, G_N_ELEMENTS (handler_columns) },
    [LOSSES] = { loss_columns, G_N_ELEMENTS (loss_columns) },
    [JOBS] = { job_columns, G_N_ELEMENTS (job_columns) },
    [STALLED] = { stalled_columns, G_N_ELEMENTS (stalled_columns) },
    [AWAITED] = { awaited_columns, G_N_ELEMENTS (awaited_columns) },
  };

  for (guint i = 0; i < N_TABLES; i++)
    tables[i].rows = g_ptr_array_new_with_free_func ((GDestroyNotify) row_free);
  for (guint i = 0; i < reports->len; i++)
    {
      g_autoptr (JsonObject) report = parse_report (g_ptr_array_index (reports, i));

      if (report == NULL)
        continue;
      if (i + 1 < reports->len)
        add_report (tables, report);
      else
        {
          add_title (lines, report, width);
          add_memory (lines, report, width);
          add_backlog (lines, report, width);
          add_list (&tables[AWAITED], report, "awaited", add_awaited);
          add_list (&tables[HANDLERS], report, "handlers", add_handler);
        }
    }
  add_tables (lines, tables, width, height, colour);
  for (guint i = 0; i < N_TABLES; i++)
    g_ptr_array_unref (tables[i].rows);
  if (height > 0 && lines->len > height)
    g_ptr_array_set_size (lines, (int) height);
  return lines;
}

GPtrArray *
hw_cli_top_view_describe_awaited (const char *totals)
{
  GPtrArray *lines = g_ptr_array_new_with_free_func (g_free);
  g_autoptr (JsonObject) report = parse_report (totals);

  for (guint i = 0; i < count_rows (report, "awaited"); i++)
    {
      JsonObject *row = get_row (report, "awaited", i);
      guint n_more = (guint) get_number (row, "more");
      g_autofree char *name = dup_text (row, "name");
      g_autofree char *programs = join_texts (row, "principals", ", ");

      g_ptr_array_add (lines,
                       n_more > 0
                         ? g_strdup_printf (ngettext ("%u more bus is awaited",
                                                      "%u more buses are awaited", n_more),
                                            n_more)
                         : g_strdup_printf (_ ("bus \"%s\" does not exist yet; awaited by %s"),
                                            name, programs));
    }
  return lines;
}
