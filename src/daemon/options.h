/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "daemon/settings.h"

G_BEGIN_DECLS

/* The command line of headwayd, as headwayd(8) describes it. Strings are owned. */
typedef struct
{
  gboolean is_system;
  gboolean is_verbose;
  gboolean is_version;
  gboolean is_check; /* --check-config */
  gboolean may_replace;
  gboolean has_dbus;
  gboolean has_http;
  gboolean has_auth;
  HwSettingsSource settings;
  char *bus_address;     /* nullable: the session or system bus */
  char *token_file;      /* nullable: `token` in the runtime directory */
  char **http_addresses; /* nullable: as the settings say */
  char *http_socket;     /* nullable: in the runtime directory */
  char *checked_backup;  /* nullable: --check-backup */
  char *restored_file;   /* nullable: --restore */
  char *restored_tokens; /* nullable: --tokens, "present" or "backup" */
  gboolean allows_damage;
  char *state_dir;
  char *state_parent; /* nullable: where other machine ids may have their state */
  char *runtime_dir;
  guint idle_exit_seconds; /* 0: never */
} HwDaemonOptions;

/* Parses @argv and fills in the directories. Errors are one line for the user; all but
 * those of G_FILE_ERROR mean that the command line is wrong. */
gboolean hw_daemon_options_parse (HwDaemonOptions *self, int *argc, char ***argv, GError **error);
void hw_daemon_options_clear (HwDaemonOptions *self);

/* Whether headwayd only runs a check or a restore, and then exits. */
gboolean hw_daemon_options_is_one_shot (const HwDaemonOptions *self);
/* Returns: (transfer full) (nullable). */
char *hw_daemon_options_dup_bus_address (const HwDaemonOptions *self, GError **error);
/* Returns: (transfer full): the TCP addresses to listen on. */
char **hw_daemon_options_list_addresses (const HwDaemonOptions *self, const HwSettings *settings);
/* Whether one of them starts with @scheme. */
gboolean hw_daemon_options_has_address (const HwDaemonOptions *self,
                                        const HwSettings *settings,
                                        const char *scheme);

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC (HwDaemonOptions, hw_daemon_options_clear)

G_END_DECLS
