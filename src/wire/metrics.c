/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/metrics.h"

/* @quotes: inside a label value, where quotes are escaped too. */
static void
append_escaped (GString *text, const char *string, gboolean quotes)
{
  for (; *string != '\0'; string++)
    {
      if (*string == '\n')
        g_string_append (text, "\\n");
      else if (*string == '\\' || (quotes && *string == '"'))
        g_string_append_printf (text, "\\%c", *string);
      else
        g_string_append_c (text, *string);
    }
}

static void
append_head (const HwMetricFamily *family, GString *text)
{
  g_string_append_printf (text, "# HELP %s ", family->name);
  append_escaped (text, family->help, FALSE);
  g_string_append_printf (text, "\n# TYPE %s %s\n", family->name,
                          family->type == HW_METRIC_COUNTER ? "counter" : "gauge");
}

static guint
count_samples (const GArray *more)
{
  return HW_N_METRICS + (more != NULL ? more->len : 0);
}

static HwMetricSample
get_sample (const HwMetrics *metrics, const GArray *more, guint index)
{
  if (index >= HW_N_METRICS)
    return g_array_index (more, HwMetricSample, index - HW_N_METRICS);
  return (HwMetricSample){ hw_metric_describe (index), hw_metrics_get (metrics, index) };
}

void
hw_metrics_append_text (const HwMetrics *metrics, const GArray *more, GString *text)
{
  const HwMetricFamily *family = NULL;

  for (guint i = 0; i < count_samples (more); i++)
    {
      HwMetricSample sample = get_sample (metrics, more, i);
      HwMetricSeries series = sample.series;
      gint64 value = sample.value;

      if (series.family != family)
        append_head (series.family, text);
      family = series.family;
      g_string_append (text, series.family->name);
      for (guint j = 0; j < series.n_labels; j++)
        {
          g_string_append_printf (text, "%s%s=\"", j == 0 ? "{" : ",",
                                  series.family->labels[j]->name);
          append_escaped (text, series.values[j], TRUE);
          g_string_append_c (text, '"');
        }
      g_string_append (text, series.n_labels > 0 ? "} " : " ");
      if (series.family->is_microseconds && value != 0)
        g_string_append_printf (text, "%" G_GINT64_FORMAT ".%06d\n", value / G_USEC_PER_SEC,
                                (int) (value % G_USEC_PER_SEC));
      else
        g_string_append_printf (text, "%" G_GINT64_FORMAT "\n", value);
    }
}

GVariant *
hw_metrics_to_variant (const HwMetrics *metrics, const GArray *more)
{
  GVariantBuilder builder;

  g_variant_builder_init (&builder, G_VARIANT_TYPE ("a(sa{ss}d)"));
  for (guint i = 0; i < count_samples (more); i++)
    {
      HwMetricSample sample = get_sample (metrics, more, i);
      HwMetricSeries series = sample.series;
      gint64 value = sample.value;

      g_variant_builder_open (&builder, G_VARIANT_TYPE ("(sa{ss}d)"));
      g_variant_builder_add (&builder, "s", series.family->name);
      g_variant_builder_open (&builder, G_VARIANT_TYPE ("a{ss}"));
      for (guint j = 0; j < series.n_labels; j++)
        g_variant_builder_add (&builder, "{ss}", series.family->labels[j]->name, series.values[j]);
      g_variant_builder_close (&builder);
      g_variant_builder_add (&builder, "d",
                             (double) value /
                               (series.family->is_microseconds ? G_USEC_PER_SEC : 1));
      g_variant_builder_close (&builder);
    }
  return g_variant_builder_end (&builder);
}
