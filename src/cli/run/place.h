/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A caller in another mount namespace, as in a toolbox, can mean another folder by the same path
 * than the worker does. It often cannot look into the worker's namespace, so it asks through files
 * in the directory of the queue:
 *
 *   worker.ns     the namespace of the latest worker
 *   probe.RECORD  a question, which the worker removes if the folder is the same, or else fills
 */
#pragma once

#include "cli/run/queue.h"

G_BEGIN_DECLS

#define HW_RUN_PROBE_PREFIX "probe."

/* Describes the current folder of this process. */
HwRunPlace hw_run_place_get (void);
/* Whether the folder of @command is another one here than where it was queued. One that has been
 * replaced within the same namespace counts as the same. */
gboolean hw_run_place_differs (const HwRunCommand *command);

/* For the caller: fails if the worker has another folder than the command of @record. */
gboolean hw_run_place_check (HwRunQueue *queue,
                             const char *record,
                             const HwRunCommand *command,
                             GError **error);

/* For the worker. @name: that of a probe. */
void hw_run_place_announce (HwRunQueue *queue);
void hw_run_place_answer (HwRunQueue *queue, const char *name);

G_END_DECLS
