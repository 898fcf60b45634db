/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwPolled:
 *
 * Something that takes turns on the main loop: when it asks for one, at a given time, or when its
 * socket is ready. One source with one epoll descriptor serves all of them. GLib looks at each of
 * its sources in each iteration, so with a source for each client the idle ones would cost time.
 *
 * A dispatch gives each at most one turn. A turn that wakes another HwPolled usually has it run in
 * the same dispatch, so the steps of a publish do not each cost an iteration of the main loop.
 */
typedef struct
{
  void (*take_turn) (gpointer data);
  gpointer data;           /* borrowed */
  GList link;              /* among those that are due; its `data` is NULL elsewhere */
  gint64 due_us;           /* of a later turn; 0: none */
  guint64 last_dispatch;   /* that has given it a turn */
  int fd;                  /* borrowed; -1: none */
  GIOCondition watched;    /* of `fd` */
  GIOCondition registered; /* with epoll; may include more than `watched` */
  gboolean is_ready;       /* epoll has reported `fd` since the last read */
} HwPolled;

void hw_polled_init (HwPolled *self, void (*take_turn) (gpointer data), gpointer data);
/* Precondition: the socket is still open. A turn may call this. */
void hw_polled_clear (HwPolled *self);

/* Sets the monotonic time of the next turn, which may come 1 ms later. 0: at once. -1: never. */
void hw_polled_set_due (HwPolled *self, gint64 due_us);

/* Gives the turns that are due without waiting for the next iteration of the main loop. It is for
 * the end of another source's dispatch. */
void hw_poller_run_due (void);

/* Watches @fd for input. After FALSE, with HW_ERROR_UNAVAILABLE, the socket causes no turn. */
gboolean hw_polled_set_socket (HwPolled *self, int fd, GError **error);
/* @condition: G_IO_IN, G_IO_OUT, both or none. */
void hw_polled_watch (HwPolled *self, GIOCondition condition);

/* Whether the socket may have input: epoll has said so since the last call, or does not watch for
 * input. After FALSE, input causes a turn. */
gboolean hw_polled_take_readable (HwPolled *self);

G_END_DECLS
