/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "cli/cli.h"
#include "base/json.h"

G_BEGIN_DECLS

/* The state of a handler in the language of the user; "" if all is well. */
const char *hw_cli_describe_handler_state (const char *state);

/* Appends the object of `GET /bus/{bus}`. @bus: from headway_client_describe_bus(). */
void hw_cli_bus_append_json (GVariant *bus, GString *json);

/* Returns: the size of the events of @bus on disk: its history, reserve and held events. */
guint64 hw_cli_bus_get_disk_bytes (GVariant *bus);

/* Asks the daemon for a bus and prints it. Does not create the bus. Returns the exit status. */
int hw_cli_bus_info_show (HwCli *cli, const char *name, gboolean json);

/* Returns: (transfer full): the shell command that removes @guard from the bus or prefix @scope of
 * this instance. */
char *hw_cli_dup_removal_command (HwCli *cli, const char *scope, const char *guard);

/* Tells the user of each guard of the closed @bus, and how to remove it. */
void hw_cli_say_guards_stay (HwCli *cli, const char *bus);

G_END_DECLS
