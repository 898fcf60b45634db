/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"
#include "base/json-slice.h"

G_BEGIN_DECLS

/* The state of a handler in the language of the user; "" if all is well. */
const char *hw_cli_describe_handler_state (const char *state);

/**
 * HwCliBusInfo:
 *
 * The state of a bus, as the daemon tells it over D-Bus and over HTTP alike.
 */
typedef struct
{
  char *name;    /* owned, nullable */
  char *epoch;   /* owned, nullable */
  char *storage; /* owned, nullable */
  guint64 last_event_id;
  guint64 first_event_id;
  guint64 ring_size;   /* events */
  guint64 ring_bytes;  /* event size */
  guint64 subscribers; /* now */
  guint64 keep_seconds;
  guint64 keep_bytes; /* this and the next three: not of a bus in memory */
  guint64 store_bytes;
  guint64 first_event_time; /* microseconds since 1970 */
  char *store_state;        /* owned, nullable */
  char *when_full;          /* owned, nullable */
  GVariant *properties;     /* owned, nullable: for info.c */
  GVariant *groups;         /* owned, nullable: for info.c */
  GPtrArray *handlers;      /* owned, nullable: for info.c */
  guint more_handlers;
} HwCliBusInfo;

/* @properties: as of headway_client_describe_bus(). Missing members become 0 or NULL. */
void hw_cli_bus_info_init (HwCliBusInfo *info, GVariant *properties);
void hw_cli_bus_info_clear (HwCliBusInfo *info);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwCliBusInfo, hw_cli_bus_info_clear)

/* Appends the same object as `GET /bus/{bus}` answers, and the handlers if they are known. */
void hw_cli_bus_info_append_json (const HwCliBusInfo *info, GString *json);

/* Asks the daemon for a bus and prints it. Does not create the bus. Returns the exit status. */
int hw_cli_bus_info_show (HwCli *cli, const char *name, gboolean json);

G_END_DECLS
