/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "lib/error.h"
#include "lib/event.h"
#include "lib/line-window.h"
#include "lib/pump.h"

G_BEGIN_DECLS

/* A publisher is told that its bus is full after waiting this long. */
#define HW_FULL_NOTICE_MS 1000

typedef struct _HwOutlet HwOutlet;

/**
 * HwOutlet:
 *
 * The way of a HeadwayPublisher to headwayd. The outlet sends the lines of a window, and reports
 * the answer to each, in order. The publisher fills the first members, and owns the outlet.
 */
struct _HwOutlet
{
  HwPump *pump; /* borrowed, outlives self, as do the next three members */
  HwLineWindow *window;
  const char *bus;
  gpointer publisher;
  gboolean stop_on_error;
  gboolean has_scheduled;
  GSource *hold;     /* owned by the publisher, nullable: no line leaves while this is set */
  guint64 doubt_end; /* lines below this number were sent before a break, and may be published */

  /* The line @number has left the window, with @id (0 if it is scheduled) or with @error. */
  void (*answered) (gpointer publisher, guint64 number, guint64 id, const GError *error);
  /* The signals of the same names. */
  void (*waiting) (gpointer publisher, const GError *reason);
  void (*resumed) (gpointer publisher, guint n_in_doubt);

  /* Call this for each retained event before it enters the window, so that the outlet can restore
   * transient values after a break. */
  void (*note_value) (HwOutlet *self, const HeadwayEvent *draft);
  /* (nullable): whether the pump has to run even while the window is empty. */
  gboolean (*is_watching) (HwOutlet *self);
  /* Sends what can be sent now. Returns: whether all lines have left. */
  gboolean (*push) (HwOutlet *self);
  void (*free) (HwOutlet *self);
};

HwOutlet *hw_dbus_outlet_new (const HwOutlet *outlet);
HwOutlet *hw_http_outlet_new (const HwOutlet *outlet);

/* Answers the first line. Precondition: it is sent. */
static inline void
hw_outlet_answer (HwOutlet *self, guint64 id, const GError *error)
{
  guint64 number = hw_line_window_get_number (self->window);

  if (hw_line_window_pop (self->window))
    self->answered (self->publisher, number, id, error);
}

/* The number after those of the lines that are sent. */
static inline guint64
hw_outlet_get_sent_end (HwOutlet *self)
{
  return hw_line_window_get_number (self->window) + hw_line_window_get_n_sent (self->window);
}

/* No answer will come for the lines that are sent. */
static inline void
hw_outlet_doubt_sent (HwOutlet *self)
{
  self->doubt_end = MAX (self->doubt_end, hw_outlet_get_sent_end (self));
}

/* Refuses all lines; with IN_DOUBT those that may be published. */
static inline void
hw_outlet_give_up (HwOutlet *self, const GError *error)
{
  g_autoptr (GError) doubt = g_error_copy (error);
  gsize length;

  doubt->code = HEADWAY_ERROR_IN_DOUBT;
  hw_line_window_get_unsent (self->window, &length);
  hw_line_window_add_sent (self->window, length);
  while (hw_line_window_get_n_lines (self->window) > 0)
    hw_outlet_answer (self, 0,
                      hw_line_window_get_number (self->window) < self->doubt_end ? doubt : error);
}

G_END_DECLS
