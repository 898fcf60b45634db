/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwCliLoginEnvironment:
 *
 * The variables that lead to the display and the SSH agent of the current login. A user unit starts
 * before the desktop has exported them, and may outlive it, so a worker asks the service manager
 * for them before each job. The worker owns this for as long as it runs.
 */
typedef struct _HwCliLoginEnvironment HwCliLoginEnvironment;

/* Call this early, while the manager still has the environment with which it started the unit.
 * Returns: (transfer full) (nullable): NULL if this process was not started by a user manager. */
HwCliLoginEnvironment *hw_cli_login_environment_new (void);
void hw_cli_login_environment_free (HwCliLoginEnvironment *self);

/* Updates the variables that the unit neither sets nor unsets. If the manager does not answer, this
 * warns and uses its last answer. @environment: (transfer full). Returns: (transfer full). */
char **hw_cli_login_environment_apply (HwCliLoginEnvironment *self, char **environment);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwCliLoginEnvironment, hw_cli_login_environment_free)

G_END_DECLS
