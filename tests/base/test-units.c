/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/error.h"
#include "base/units.h"

#define ROUNDS 5000

typedef struct
{
  const char *text;
  HwUnit unit;
  guint64 value;
} Case;

static void
test_accepts_usual_forms (void)
{
  static const Case cases[] = {
    { "20", HW_UNIT_COUNT, 20 },
    { "20.0", HW_UNIT_COUNT, 20 },
    { "1e+06", HW_UNIT_BYTES, 1000000 },
    { "90.00", HW_UNIT_SECONDS, 90 },
    { "18446744073709551615", HW_UNIT_BYTES, G_MAXUINT64 },
    { "1G", HW_UNIT_BYTES, 1073741824 },
    { " 512 MiB ", HW_UNIT_BYTES, 536870912 },
    { "64kb", HW_UNIT_BYTES, 65536 },
    { "1.5G", HW_UNIT_BYTES, 1610612736 },
    { "0.1K", HW_UNIT_BYTES, 102 },
    { "90", HW_UNIT_SECONDS, 90 },
    { "7d", HW_UNIT_SECONDS, 604800 },
    { "2 Weeks", HW_UNIT_SECONDS, 1209600 },
    { "1h30m", HW_UNIT_SECONDS, 5400 },
    { "1h30", HW_UNIT_SECONDS, 5400 },
    { "2m15", HW_UNIT_SECONDS, 135 },
    { "1h 30 min", HW_UNIT_SECONDS, 5400 },
    { "2000ms", HW_UNIT_SECONDS, 2 },
    { "250", HW_UNIT_MILLISECONDS, 250 },
    { "250ms", HW_UNIT_MILLISECONDS, 250 },
    { ".3s", HW_UNIT_MILLISECONDS, 300 },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      guint64 value = 0;

      g_assert_true (hw_unit_parse (cases[i].text, cases[i].unit, 0, G_MAXUINT64, &value, NULL));
      g_assert_cmpuint (value, ==, cases[i].value);
    }
}

static void
test_refuses_ambiguous_forms (void)
{
  static const Case cases[] = {
    { "", HW_UNIT_COUNT },         { "1K", HW_UNIT_COUNT },
    { "-1", HW_UNIT_BYTES },       { "G", HW_UNIT_BYTES },
    { "1.000", HW_UNIT_BYTES },    { "1,5G", HW_UNIT_BYTES },
    { "1 000", HW_UNIT_BYTES },    { "16777216T", HW_UNIT_BYTES },
    { "7d", HW_UNIT_BYTES },       { "18446744073709551616", HW_UNIT_BYTES },
    { "1M", HW_UNIT_SECONDS },     { "1d30", HW_UNIT_SECONDS },
    { "250ms", HW_UNIT_SECONDS },  { "1.000", HW_UNIT_MILLISECONDS },
    { "1month", HW_UNIT_SECONDS }, { "999999999d", HW_UNIT_SECONDS },
    { "2.5", HW_UNIT_COUNT },      { "1.000", HW_UNIT_COUNT },
  };

  for (gsize i = 0; i < G_N_ELEMENTS (cases); i++)
    {
      g_autoptr (GError) error = NULL;
      guint64 value = 7;

      g_assert_false (hw_unit_parse (cases[i].text, cases[i].unit, 0, G_MAXUINT64, &value, &error));
      g_assert_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION);
      g_assert_cmpuint (value, ==, 7);
    }
}

static void
test_error_shows_range (void)
{
  g_autoptr (GError) error = NULL;
  guint64 value;

  g_assert_true (hw_unit_parse ("1M", HW_UNIT_BYTES, 1048576, 5242880, &value, NULL));
  g_assert_true (hw_unit_parse ("5M", HW_UNIT_BYTES, 1048576, 5242880, &value, NULL));
  g_assert_false (hw_unit_parse ("5242881", HW_UNIT_BYTES, 1048576, 5242880, &value, NULL));
  g_assert_false (hw_unit_parse ("1048575", HW_UNIT_BYTES, 1048576, 5242880, &value, &error));
  g_assert_cmpstr (error->message, ==, "expected a size from 1M to 5M, such as 5M");
}

static void
test_format_round_trips (void)
{
  static const guint64 factors[] = { 1, 60, 1000, 1024, 3600, 86400, 1048576, 86400000 };
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());

  for (guint i = 0; i < ROUNDS; i++)
    {
      HwUnit unit = (HwUnit) g_rand_int_range (rand, 0, HW_UNIT_MILLISECONDS + 1);
      guint64 value = (guint64) (g_rand_int (rand) >> g_rand_int_range (rand, 0, 32)) *
                      factors[g_rand_int_range (rand, 0, G_N_ELEMENTS (factors))];
      g_autofree char *text = hw_unit_format (value, unit);
      guint64 parsed = 0;

      g_assert_true (hw_unit_parse (text, unit, value, value, &parsed, NULL));
      g_assert_cmpuint (parsed, ==, value);
    }
}

static void
test_terms_add_up (void)
{
  g_autoptr (GRand) rand = g_rand_new_with_seed (g_test_rand_int ());

  for (guint i = 0; i < ROUNDS; i++)
    {
      gint64 ms = g_rand_int (rand);
      g_autofree char *text =
        g_strdup_printf ("%dh %dmin%d.%03ds", (int) (ms / 3600000), (int) (ms / 60000 % 60),
                         (int) (ms / 1000 % 60), (int) (ms % 1000));
      gint64 duration_us = 0;

      g_assert_true (hw_duration_parse (text, 0, &duration_us));
      g_assert_cmpint (duration_us, ==, ms * 1000);
    }
}

static void
test_name_implies_unit (void)
{
  g_assert_cmpint (hw_unit_from_name ("uid-bytes-per-second"), ==, HW_UNIT_BYTES);
  g_assert_cmpint (hw_unit_from_name ("uid-events-per-second"), ==, HW_UNIT_COUNT);
  g_assert_cmpint (hw_unit_from_name ("keep-seconds"), ==, HW_UNIT_SECONDS);
  g_assert_cmpint (hw_unit_from_name ("handler-idle-grace-ms"), ==, HW_UNIT_MILLISECONDS);
}

int
main (int argc, char **argv)
{
  g_test_init (&argc, &argv, NULL);
  g_test_add_func ("/units/parse/accepts-usual-forms", test_accepts_usual_forms);
  g_test_add_func ("/units/parse/refuses-ambiguous-forms", test_refuses_ambiguous_forms);
  g_test_add_func ("/units/parse/error-shows-range", test_error_shows_range);
  g_test_add_func ("/units/format/round-trips", test_format_round_trips);
  g_test_add_func ("/units/duration/terms-add-up", test_terms_add_up);
  g_test_add_func ("/units/name/implies-unit", test_name_implies_unit);
  return g_test_run ();
}
