/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* A caller in another mount namespace, as in a toolbox, can mean another folder by the same path
 * than the worker does. It often cannot look into the worker's namespace, so it asks through files
 * in the directory of the queue:
 *
 *   worker.ns     the namespace of the latest worker
 *   probe.RECORD  an empty file that asks about the folder of RECORD; the worker removes the file
 *                 if it sees the same folder, and otherwise writes a byte into it
 */
#pragma once

#include "cli/jobs/run/queue.h"

G_BEGIN_DECLS

#define HW_RUN_PROBE_PREFIX "probe."

/* Describes the current folder of this process. */
HwRunPlace hw_run_place_get (void);
/* Whether the working directory of @command is a different directory in this mount namespace than
 * in the caller's. A directory that was replaced within one namespace counts as the same. */
gboolean hw_run_place_differs (const HwRunCommand *command);

/* For the caller: fails if the worker sees a different directory at the path `command->folder`. */
gboolean hw_run_place_check (HwRunQueue *queue,
                             const char *record,
                             const HwRunCommand *command,
                             GError **error);

/* For the worker: these write `worker.ns`, and answer the probe file @name. */
void hw_run_place_announce (HwRunQueue *queue);
void hw_run_place_answer (HwRunQueue *queue, const char *name);

G_END_DECLS
