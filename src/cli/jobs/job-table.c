/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "cli/jobs/job-table.h"

#include "cli/jobs/cells.h"

#include <glib/gi18n.h>

#define GAP "  "

/* In a pipe, a longer cell moves the rest of its own line instead of widening all lines. */
#define PIPE_WIDTH_MAX 60

#define CELL_WIDTH_MIN    6
#define COMMAND_WIDTH_MIN 37 /* with its ellipsis */
/* A TEXT cell keeps the common prefix of its column if that leaves at least this width for the rest
 * of its text. */
#define DIFFERENCE_WIDTH 12

typedef enum
{
  FIXED, /* has the weight 0, so it is not narrowed to make room */
  NAME,  /* the common prefix of names says little, so it is cut first */
  TEXT,  /* keeps its first characters when its common prefix is cut */
} Kind;

typedef struct
{
  HwCliJobFact fact;
  const char *heading; /* marked for translation */
  Kind kind;
  guint weight;    /* the column with the largest width times weight is narrowed first */
  guint width_min; /* 0: CELL_WIDTH_MIN */
} Spec;

typedef struct
{
  const Spec *spec; /* static */
  GPtrArray *cells; /* owned: a text (owned) for each job */
  char *common;     /* owned: the prefix that most of the cells share */
  guint full_width; /* of the widest cell, or of the heading */
  guint width;      /* what fit() has left of `full_width` */
} Column;

static const Spec job_specs[] = {
  { HW_CLI_JOB_BUS, N_ ("BUS"), NAME, 2 },     { HW_CLI_JOB_ID, N_ ("ID") },
  { HW_CLI_JOB_GROUP, N_ ("GROUP"), NAME, 2 }, { HW_CLI_JOB_STATE, N_ ("STATE") },
  { HW_CLI_JOB_TRIES, N_ ("TRIES") },          { HW_CLI_JOB_AGE, N_ ("AGE") },
  { HW_CLI_JOB_TOPIC, N_ ("TOPIC"), NAME, 2 }, { HW_CLI_JOB_DATA, N_ ("DATA"), TEXT, 4 },
  { HW_CLI_JOB_NOTE, N_ ("NOTE"), TEXT, 3 },
};

/* A NAME column has this higher weight, and so is narrowed sooner, while it still shows its common
 * prefix or is wider than NAME_WIDTH. */
#define AMPLE_WEIGHT 5
#define NAME_WIDTH   32

static const Spec command_specs[] = {
  { HW_CLI_JOB_BUS, N_ ("QUEUE"), NAME, 1 },
  { HW_CLI_JOB_ID, N_ ("ID") },
  { HW_CLI_JOB_OUTCOME, N_ ("STATE") },
  { HW_CLI_JOB_RUN_TIME, N_ ("TIME") },
  { HW_CLI_JOB_DATA, N_ ("COMMAND"), TEXT, 1, COMMAND_WIDTH_MIN },
};

/* --- Columns --------------------------------------------------------------------------------- */

static Column *
column_new (const Spec *spec, GPtrArray *jobs)
{
  Column *self = g_new (Column, 1);

  *self = (Column){ spec, g_ptr_array_new_with_free_func (g_free),
                    .full_width = hw_cli_measure (_ (spec->heading)) };
  for (guint i = 0; i < jobs->len; i++)
    {
      char *text = hw_cli_job_dup_fact (jobs->pdata[i], spec->fact);

      g_ptr_array_add (self->cells, text);
      self->full_width = MAX (self->full_width, hw_cli_measure (text));
    }
  self->common = hw_cli_find_common_start (self->cells);
  self->width = self->full_width;
  return self;
}

static void
column_free (gpointer data)
{
  Column *self = data;

  g_ptr_array_unref (self->cells);
  g_free (self->common);
  g_free (self);
}

/* Returns: (transfer full): of Column. */
static GPtrArray *
create_columns (const Spec *specs, gsize n_specs, GPtrArray *jobs)
{
  GPtrArray *columns = g_ptr_array_new_with_free_func (column_free);

  for (gsize i = 0; i < n_specs; i++)
    g_ptr_array_add (columns, column_new (&specs[i], jobs));
  return columns;
}

static gboolean
is_uniform (const Column *self)
{
  for (guint i = 1; i < self->cells->len; i++)
    if (!g_str_equal (self->cells->pdata[0], self->cells->pdata[i]))
      return FALSE;
  return TRUE;
}

/* Returns a rank for fit(), which narrows the column with the highest one. 0 means that the column
 * cannot be narrowed. The `+ 1` is for the ellipsis that replaces the common prefix. */
static guint
get_pressure (const Column *self)
{
  gboolean is_ample = self->spec->kind == NAME &&
                      (self->width > NAME_WIDTH ||
                       self->width + hw_cli_measure (self->common) > self->full_width + 1);
  guint width_min = MAX (self->spec->width_min, CELL_WIDTH_MIN);

  if (self->width <= width_min)
    return 0;
  return self->width * (is_ample ? AMPLE_WEIGHT : self->spec->weight);
}

/* Narrows @columns until they fit into @width, or none can be narrowed further. Returns: the width
 * that is left over. */
static guint
fit (GPtrArray *columns, guint width)
{
  guint total = (columns->len - 1) * strlen (GAP);

  for (guint i = 0; i < columns->len; i++)
    {
      Column *column = columns->pdata[i];

      total += column->width = MIN (column->width, width);
    }
  for (; total > width; total--)
    {
      Column *widest = columns->pdata[0];

      for (guint i = 1; i < columns->len; i++)
        if (get_pressure (columns->pdata[i]) >= get_pressure (widest))
          widest = columns->pdata[i];
      if (get_pressure (widest) == 0)
        break;
      widest->width--;
    }
  return width - MIN (total, width);
}

/* Appends the cell of @row, cut to @limit and padded to @width, which is 0 for no padding. The
 * common prefix of the column is elided before the end of the text is cut. Each `+ 1` is for the
 * ellipsis. */
static void
append_shortened (GString *line, const Column *column, guint row, guint width, guint limit)
{
  const char *text = column->cells->pdata[row];
  guint n_common = hw_cli_measure (column->common);
  gboolean is_name = column->spec->kind == NAME;
  /* All names are cut at the same place. A text keeps its first characters, which show what kind of
   * text it is. */
  guint full_width = is_name ? column->full_width : hw_cli_measure (text);
  guint n_kept = is_name ? 0 : limit / 4;
  g_autofree char *elided = NULL;

  if (full_width > limit && n_common > n_kept + 1 && g_str_has_prefix (text, column->common) &&
      (is_name || n_common + DIFFERENCE_WIDTH > limit))
    text = elided = hw_cli_elide (text, n_kept, MIN (full_width + 1 - limit, n_common - n_kept));
  hw_cli_append_cell (line, text, width, limit);
}

static void
end_line (GString *out, GString *line, guint width)
{
  hw_cli_append_cell (out, g_strchomp (line->str), 0, width);
  g_string_append_c (out, '\n');
  g_string_truncate (line, 0);
}

static void
append_heading (GString *out, GPtrArray *columns, guint width)
{
  g_autoptr (GString) line = g_string_new (NULL);

  for (guint i = 0; i < columns->len; i++)
    {
      const Column *column = columns->pdata[i];

      hw_cli_append_cell (line, _ (column->spec->heading), column->width, column->width);
      g_string_append (line, GAP);
    }
  end_line (out, line, width);
}

/* Appends the cells of @row in the first @n_columns. */
static void
append_cells (GString *line, GPtrArray *columns, guint n_columns, guint row)
{
  for (guint i = 0; i < n_columns; i++)
    {
      const Column *column = columns->pdata[i];

      append_shortened (line, column, row, column->width, column->width);
      g_string_append (line, GAP);
    }
}

/* --- A terminal ------------------------------------------------------------------------------ */

/* Appends the table for the commands of `headway run`. The first column, QUEUE, is left out if all
 * jobs are in one queue. A job's remark, such as what it waits for, follows the command like a
 * shell comment. The command is cut to make room for it, but not below COMMAND_WIDTH_MIN. */
static void
append_commands (const HwCliJobTable *self, GString *out, GPtrArray *jobs)
{
  g_autoptr (GPtrArray) columns =
    create_columns (command_specs, G_N_ELEMENTS (command_specs), jobs);
  const Column *commands = columns->pdata[columns->len - 1];
  g_autoptr (GString) line = g_string_new (NULL);
  guint room;

  if (is_uniform (columns->pdata[0]))
    g_ptr_array_remove_index (columns, 0);
  room = fit (columns, self->width);
  room += commands->width;
  append_heading (out, columns, self->width);
  for (guint row = 0; row < jobs->len; row++)
    {
      g_autofree char *remark = hw_cli_job_dup_fact (jobs->pdata[row], HW_CLI_JOB_REMARK);
      guint needed = *remark != '\0' ? hw_cli_measure (remark) + strlen (GAP "# ") : 0;

      append_cells (line, columns, columns->len - 1, row);
      append_shortened (line, commands, row, 0,
                        MAX (room - MIN (needed, room), MIN (room, COMMAND_WIDTH_MIN)));
      if (*remark != '\0' && hw_cli_measure (line->str) + CELL_WIDTH_MIN < self->width)
        g_string_append_printf (line, GAP "# %s", remark);
      end_line (out, line, self->width);
    }
}

/* Removes the columns that have the same value in every row, other than ID and STATE. Appends those
 * values to @shared, except for the note, which may be long and goes to @note. A table with a
 * single job keeps its topic, data and note (the facts from HW_CLI_JOB_TOPIC on), because they show
 * what the job is. */
static void
remove_uniform (GPtrArray *columns, GString *shared, GString *note)
{
  for (guint i = 0; i < columns->len; i++)
    {
      const Column *column = columns->pdata[i];
      HwCliJobFact fact = column->spec->fact;
      const char *text = column->cells->pdata[0];
      gboolean is_blank = *text == '\0' || g_str_equal (text, "-");

      if (fact == HW_CLI_JOB_ID || fact == HW_CLI_JOB_STATE || !is_uniform (column) ||
          (column->cells->len == 1 && fact >= HW_CLI_JOB_TOPIC && !is_blank))
        continue;
      if (!is_blank)
        g_string_append_printf (fact == HW_CLI_JOB_NOTE ? note : shared, GAP "%s %s",
                                _ (column->spec->heading), text);
      g_ptr_array_remove_index (columns, i--);
    }
}

static void
append_shared (GString *out, GString *values, guint width)
{
  if (values->len > 0)
    end_line (out, g_string_prepend (values, _ ("every row:")), width);
}

static void
append_jobs (const HwCliJobTable *self, GString *out, GPtrArray *jobs)
{
  g_autoptr (GPtrArray) columns = create_columns (job_specs, G_N_ELEMENTS (job_specs), jobs);
  g_autoptr (GString) line = g_string_new (NULL);
  g_autoptr (GString) shared = g_string_new (NULL);
  g_autoptr (GString) note = g_string_new (NULL);

  if (jobs->len > 0)
    remove_uniform (columns, shared, note);
  else if (!self->has_bus)
    g_ptr_array_remove_index (columns, 0);
  fit (columns, self->width);
  append_heading (out, columns, self->width);
  for (guint row = 0; row < jobs->len; row++)
    {
      append_cells (line, columns, columns->len, row);
      end_line (out, line, self->width);
    }
  append_shared (out, shared, self->width);
  append_shared (out, note, self->width);
}

static void
append_to_terminal (const HwCliJobTable *self, GString *out, GPtrArray *jobs)
{
  g_autoptr (GPtrArray) commands = g_ptr_array_new ();
  g_autoptr (GPtrArray) others = g_ptr_array_new ();

  for (guint i = 0; i < jobs->len; i++)
    g_ptr_array_add (hw_cli_job_is_command (jobs->pdata[i]) ? commands : others, jobs->pdata[i]);
  if (commands->len > 0 || (jobs->len == 0 && self->has_commands && !self->has_heading))
    append_commands (self, out, commands);
  if (others->len > 0 || (jobs->len == 0 && !self->has_commands && !self->has_heading))
    append_jobs (self, g_string_append (out, commands->len > 0 ? "\n" : ""), others);
}

/* --- A pipe ---------------------------------------------------------------------------------- */

static void
append_to_pipe (HwCliJobTable *self, GString *out, GPtrArray *jobs)
{
  const guint n = G_N_ELEMENTS (job_specs);
  g_autoptr (GPtrArray) cells = g_ptr_array_new_with_free_func (g_free);
  g_autoptr (GString) line = g_string_new (NULL);

  for (guint i = 0; i < n && !self->has_heading; i++)
    g_ptr_array_add (cells, g_strdup (_ (job_specs[i].heading)));
  for (guint i = 0; i < jobs->len * n; i++)
    g_ptr_array_add (cells, hw_cli_job_dup_fact (jobs->pdata[i / n], job_specs[i % n].fact));
  for (guint i = 0; i < cells->len; i++)
    if (self->widths[i % n] < PIPE_WIDTH_MAX)
      self->widths[i % n] =
        MIN (MAX (self->widths[i % n], hw_cli_measure (cells->pdata[i])), PIPE_WIDTH_MAX);
  for (guint first = 0; first < cells->len; first += n)
    {
      for (guint i = self->has_bus ? 0 : 1; i < n; i++)
        {
          hw_cli_append_cell (line, cells->pdata[first + i], self->widths[i], G_MAXUINT);
          g_string_append (line, GAP);
        }
      g_string_append_c (g_string_append (out, g_strchomp (line->str)), '\n');
      g_string_truncate (line, 0);
    }
}

void
hw_cli_job_table_append (HwCliJobTable *self, GString *out, GPtrArray *jobs)
{
  if (self->width > 0)
    append_to_terminal (self, out, jobs);
  else
    append_to_pipe (self, out, jobs);
  self->has_heading = TRUE;
}
