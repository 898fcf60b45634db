/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/line-buffer.h"
#include "base/poller.h"
#include "engine/engine.h"
#include "wire/json-body.h"

G_BEGIN_DECLS

/* How a refused line affects the lines behind it, from the least strict to the strictest. */
typedef enum
{
  HW_REFUSAL_SKIPS, /* the next line is taken */
  HW_REFUSAL_STOPS, /* no further line is taken; lines that are under way are published */
  HW_REFUSAL_ENDS,  /* no line behind it is published or answered */
  HW_REFUSAL_CALLS, /* each line is judged alone, and none behind it is published */
} HwRefusal;

/* How a turn of the main loop ended. */
typedef enum
{
  HW_LINES_BUSY,     /* the next turn follows at once */
  HW_LINES_WAITING,  /* lines under way have to end first */
  HW_LINES_HUNGRY,   /* all lines are taken: more bytes may come */
  HW_LINES_FINISHED, /* the last answer is given */
} HwLinesState;

/**
 * HwLinePublisher:
 *
 * Publishes lines of NDJSON, an event each, and answers them in their order. A body of HTTP and the
 * socket of OpenPublisher() both use it: they bring bytes and get answers. Lines that came together
 * are published in one batch. The publisher takes no further line while the rates, a handler,
 * missing ids or unread answers hold some up.
 */
typedef struct _HwLinePublisher HwLinePublisher;

/**
 * HwLinePublisherOptions:
 * @bus: (nullable): not kept alive; NULL: the first event opens the bus @bus_name
 * @bus_name: (nullable): copied; without @bus
 * @caller: borrowed, outlives the publisher
 * @principal: (nullable): of lines that name none; referenced. NULL: the caller's own
 * @client: (nullable): `originatorClientId` of lines without one; copied
 * @origin: (nullable): see HwBatch
 * @refuses_over_rate: lines over the rates are refused; else they wait
 * @is_dbus: see HwEventMaker
 */
typedef struct
{
  HwEngine *engine;
  HwBus *bus;
  const char *bus_name;
  const HwCaller *caller;
  HwPrincipal *principal;
  const char *client;
  gconstpointer origin;
  gboolean refuses_over_rate;
  HwRefusal refusal;
  gboolean is_dbus;
} HwLinePublisherOptions;

/**
 * HwLinePublisherClass:
 * @read: (nullable): no whole line is left. Puts more bytes into the input, or returns FALSE
 * @has_room: (nullable): FALSE while too many answers wait for their reader: no line is taken until
 *   the user calls hw_line_publisher_run() again
 * @answer: line @line, from 1, has become event @id, or was refused with @error. Blank lines count,
 *   and have no answer
 * @turn_done: the last call of each turn: the time to send answers, and maybe to free the publisher
 * @scheduled: (nullable): replaces @answer for a line that was scheduled for @at_ms, and has no id
 *
 * The functions of a user.
 */
typedef struct
{
  gboolean (*read) (HwLinePublisher *publisher, gpointer user_data);
  gboolean (*has_room) (gpointer user_data);
  void (*answer) (
    gpointer user_data, guint64 line, guint64 id, gboolean is_repetition, const GError *error);
  void (*turn_done) (gpointer user_data, HwLinesState state);
  void (*scheduled) (gpointer user_data,
                     gint64 at_ms,
                     gboolean is_repetition,
                     gboolean is_volatile);
} HwLinePublisherClass;

HwLinePublisher *hw_line_publisher_new (const HwLinePublisherOptions *options,
                                        const HwLinePublisherClass *klass,
                                        gpointer user_data);
/* Takes no further line and calls no function of the user. Lines under way are still published,
 * and transient values end. */
void hw_line_publisher_free (HwLinePublisher *self);

/* (transfer none): to add bytes to. */
HwLineBuffer *hw_line_publisher_get_input (HwLinePublisher *self);
/* (transfer none): runs the turns. A user may set the socket that its bytes come from. */
HwPolled *hw_line_publisher_get_polled (HwLinePublisher *self);
/* Once a refusal has ended the input: the line after which none is published. Until then 0. */
guint64 hw_line_publisher_get_last_line (HwLinePublisher *self);

/* Takes a turn now, because bytes have come. */
void hw_line_publisher_run (HwLinePublisher *self);
/* No byte follows. @is_whole: what stands behind the last LF is a line too. */
void hw_line_publisher_end (HwLinePublisher *self, gboolean is_whole);
/* The client has left: from now on, lines over the rates are refused. */
void hw_line_publisher_hurry (HwLinePublisher *self);
/* Takes no further line. Lines under way are answered. */
void hw_line_publisher_drain (HwLinePublisher *self);
/* Lines under way are answered, and the next one is refused with @reason, (transfer full), which
 * has the code UNAVAILABLE. */
void hw_line_publisher_stop (HwLinePublisher *self, GError *reason);
/* Returns: (transfer full): the reason to stop if hw_memory_claim_body() refuses the input. */
GError *hw_line_publisher_new_shortage_error (void);

G_END_DECLS
