/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "access/rules.h"
#include "daemon/config-file.h"

G_BEGIN_DECLS

/* The folder beside the settings file, whose files have only rules. */
#define HW_ACCESS_FOLDER "access.d"

/**
 * hw_access_load:
 * @settings: (nullable): the setting `access-rules`
 * @lines: (nullable) (element-type HwConfigLine): of the settings file
 * @file: (nullable): the settings file; see HW_ACCESS_FOLDER
 *
 * Blocks. Returns: (transfer full) (nullable): NULL if one rule is wrong (decision 135). The error
 * names its file and line.
 */
HwRules *hw_access_load (
  HwConfigReader *reader, char **settings, GPtrArray *lines, const char *file, GError **error);

G_END_DECLS
