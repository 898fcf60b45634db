/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <glib.h>

G_BEGIN_DECLS

/**
 * HwSettingsWatch:
 *
 * Tells when the settings may have changed: GSettings, or a file that somebody has written and
 * closed, or moved into place. The same goes for files of the folder with rules beside it. The file
 * need not exist yet, but its folder must. A file behind a symbolic link changes unseen.
 */
typedef struct _HwSettingsWatch HwSettingsWatch;

/* @file: (nullable): NULL: GSettings. */
HwSettingsWatch *hw_settings_watch_new (const char *file,
                                        GSourceOnceFunc changed,
                                        gpointer user_data);
void hw_settings_watch_free (HwSettingsWatch *self);

/* Call this after reading the file. FALSE: somebody writes it, so forget what was read. `changed`
 * comes when it is whole. */
gboolean hw_settings_watch_confirm (HwSettingsWatch *self);
/* The administrator vouches for the files as they are now, and the caller is about to read them.
 * That also holds if the read has to be repeated. */
void hw_settings_watch_accept (HwSettingsWatch *self);
/* Whether a file was written in place, which a writer that dies can leave incomplete. */
gboolean hw_settings_watch_is_in_place (const HwSettingsWatch *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwSettingsWatch, hw_settings_watch_free)

G_END_DECLS
