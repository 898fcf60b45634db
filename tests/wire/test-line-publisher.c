/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/line-publisher.h"

#include "access/caller.h"
#include "base/error.h"

#include <string.h>

/* A user without a socket: it brings lines as text, and writes the answers down. */
typedef struct
{
  HwEngine *engine;
  HwCaller caller;
  HwLinePublisher *lines;
  GString *answers; /* `1=7` for event 7 of line 1, `2!invalid_topic` for a refusal */
  HwLinesState state;
  guint turns;
  gboolean is_full;
} Fixture;

static gboolean
has_room (gpointer user_data)
{
  return !((Fixture *) user_data)->is_full;
}

static void
add_answer (
  gpointer user_data, guint64 line, guint64 id, gboolean is_repetition, const GError *error)
{
  GString *answers = ((Fixture *) user_data)->answers;

  if (error == NULL)
    g_string_append_printf (answers, "%u=%u ", (guint) line, (guint) id);
  else
    g_string_append_printf (answers, "%u!%s ", (guint) line, hw_error_json_get_code (error));
}

static void
turn_done (gpointer user_data, HwLinesState state)
{
  Fixture *self = user_data;

  self->state = state;
  self->turns++;
}

static const HwLinePublisherClass klass = { NULL, has_room, add_answer, turn_done };

static void
set_up (Fixture *self, gconstpointer data)
{
  HwLinePublisherOptions options = {
    .bus_name = "b",
    .caller = &self->caller,
    .refusal = (HwRefusal) GPOINTER_TO_INT (data),
  };

  options.engine = self->engine = hw_engine_new (NULL);
  self->caller = (HwCaller){
    .uid = 1000,
    .principal = hw_principal_table_intern (self->engine->principals, "uid:1000", NULL),
    .may_all = TRUE,
  };
  self->answers = g_string_new (NULL);
  self->lines = hw_line_publisher_new (&options, &klass, self);
}

static void
tear_down (Fixture *self, gconstpointer data)
{
  hw_line_publisher_free (self->lines);
  g_string_free (self->answers, TRUE);
  hw_caller_clear (&self->caller);
  hw_engine_shut_down (self->engine);
  g_object_unref (self->engine);
}

static void
bring (Fixture *self, const char *text)
{
  hw_line_buffer_append (hw_line_publisher_get_input (self->lines), text, strlen (text));
  hw_line_publisher_run (self->lines);
}

static void
run_turns (Fixture *self)
{
  while (self->state == HW_LINES_BUSY)
    g_main_context_iteration (NULL, TRUE);
}

#define GOOD "{\"topic\":\"t\",\"data\":1}\n"
#define BAD  "{\"topic\":\"..\",\"data\":1}\n"

static void
test_answers_keep_the_order (Fixture *self, gconstpointer data)
{
  bring (self, GOOD "\n" BAD GOOD "{\"topic\"");
  g_assert_cmpstr (self->answers->str, ==, "1=1 3!invalid_topic 4=2 ");
  g_assert_cmpint (self->state, ==, HW_LINES_HUNGRY);
  bring (self, ":\"t\",\"data\":1}");
  hw_line_publisher_end (self->lines, TRUE);
  hw_line_publisher_run (self->lines);
  g_assert_cmpstr (self->answers->str, ==, "1=1 3!invalid_topic 4=2 5=3 ");
  g_assert_cmpint (self->state, ==, HW_LINES_FINISHED);
}

static void
test_a_refusal_ends_it (Fixture *self, gconstpointer data)
{
  bring (self, GOOD GOOD BAD GOOD);
  g_assert_cmpstr (self->answers->str, ==, "1=1 2=2 3!invalid_topic ");
  g_assert_cmpint (self->state, ==, HW_LINES_FINISHED);
  g_assert_cmpuint (hw_engine_lookup (self->engine, NULL, "b", NULL)->log->last_id, ==, 2);
}

static void
test_a_refused_line_opens_no_bus (Fixture *self, gconstpointer data)
{
  bring (self, BAD);
  g_assert_cmpstr (self->answers->str, ==, "1!invalid_topic ");
  g_assert_cmpuint (g_hash_table_size (self->engine->entries), ==, 0);
}

static void
test_a_bus_that_cannot_open_refuses_the_line (Fixture *self, gconstpointer data)
{
  self->engine->limits.auto_create_buses = FALSE;
  bring (self, GOOD GOOD);
  g_assert_cmpstr (self->answers->str, ==, "1!session_not_found ");
  g_assert_cmpint (self->state, ==, HW_LINES_FINISHED);
}

static void
test_a_turn_is_bounded (Fixture *self, gconstpointer data)
{
  g_autoptr (GString) text = g_string_new (NULL);

  for (guint i = 0; i < 1000; i++)
    g_string_append (text, GOOD);
  bring (self, text->str);
  g_assert_cmpint (self->state, ==, HW_LINES_BUSY);
  g_assert_cmpuint (hw_engine_lookup (self->engine, NULL, "b", NULL)->log->last_id, <=, 128);
  run_turns (self);
  g_assert_cmpint (self->state, ==, HW_LINES_HUNGRY);
  g_assert_true (g_str_has_suffix (self->answers->str, " 1000=1000 "));
  g_assert_cmpuint (self->turns, >=, 1000 / 128);
}

static void
test_unread_answers_hold_lines_up (Fixture *self, gconstpointer data)
{
  self->is_full = TRUE;
  bring (self, GOOD);
  g_assert_cmpstr (self->answers->str, ==, "");
  g_assert_cmpint (self->state, ==, HW_LINES_WAITING);
  self->is_full = FALSE;
  hw_line_publisher_run (self->lines);
  g_assert_cmpstr (self->answers->str, ==, "1=1 ");
}

static void
test_a_stop_refuses_the_next_line (Fixture *self, gconstpointer data)
{
  bring (self, GOOD);
  self->is_full = TRUE;
  bring (self, GOOD GOOD);
  hw_line_publisher_stop (self->lines, hw_error_new_stopping ());
  self->is_full = FALSE;
  self->state = HW_LINES_BUSY;
  run_turns (self);
  g_assert_cmpstr (self->answers->str, ==, "1=1 2!unavailable ");
  g_assert_cmpint (self->state, ==, HW_LINES_FINISHED);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
#define ADD(name, refusal, function)                                                               \
  g_test_add ("/wire/line-publisher/" name, Fixture, GINT_TO_POINTER (refusal), set_up, function,  \
              tear_down)
  ADD ("answers-keep-the-order", HW_REFUSAL_SKIPS, test_answers_keep_the_order);
  ADD ("a-refusal-ends-it", HW_REFUSAL_ENDS, test_a_refusal_ends_it);
  ADD ("a-refused-line-opens-no-bus", HW_REFUSAL_SKIPS, test_a_refused_line_opens_no_bus);
  ADD ("a-bus-that-cannot-open-refuses-the-line", HW_REFUSAL_ENDS,
       test_a_bus_that_cannot_open_refuses_the_line);
  ADD ("a-turn-is-bounded", HW_REFUSAL_SKIPS, test_a_turn_is_bounded);
  ADD ("unread-answers-hold-lines-up", HW_REFUSAL_SKIPS, test_unread_answers_hold_lines_up);
  ADD ("a-stop-refuses-the-next-line", HW_REFUSAL_SKIPS, test_a_stop_refuses_the_next_line);
#undef ADD
  return g_test_run ();
}
