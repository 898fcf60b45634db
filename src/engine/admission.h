/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "engine/engine.h"

G_BEGIN_DECLS

/* Admission control: the permission and quota checks behind the verbs of engine.h. Only the engine
 * includes this header. */

/* Counts and reports @refusal, (transfer full) (nullable). Returns: TRUE if there is none. */
gboolean hw_admission_record (HwEngine *self,
                              const HwCaller *caller,
                              const char *bus,
                              HwVerb verb,
                              GError *refusal,
                              HwInstant now,
                              GError **error);

gboolean hw_admission_check_batch (
  HwEngine *self, const HwCaller *caller, const char *bus, const HwBatch *batch, GError **error);

/* Checks the @patterns of a subscriber. @narrowed: (out) (transfer none) (nullable): if it asks for
 * everything but may read only some topics, the patterns to use instead. */
gboolean hw_admission_narrow (HwEngine *self,
                              const HwCaller *caller,
                              HwBus *bus,
                              const char *const *patterns,
                              const char *const **narrowed,
                              GError **error);

gboolean hw_admission_check_subscriber (HwEngine *self,
                                        const HwCaller *caller,
                                        HwBus *bus,
                                        const HwSubscribeOptions *options,
                                        GError **error);

gboolean hw_admission_check_handler (HwEngine *self,
                                     const HwCaller *caller,
                                     HwBus *bus,
                                     GError **error);

/* A batch that only removes values always passes. */
gboolean hw_admission_check_values (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBatch *batch, GError **error);

/* Whether the storage of @options goes with `when-full`, and with consumer groups. */
gboolean hw_admission_check_queue (const HwBusOptions *options,
                                   gboolean has_groups,
                                   GError **error);

gboolean hw_admission_check_bus_options (HwEngine *self,
                                         const HwCaller *caller,
                                         const HwBusOptions *options,
                                         GError **error);

/* A new bus counts for its caller. A caller that may only publish gains no permission by it. */
guint32 hw_admission_choose_creator (HwEngine *self, const HwCaller *caller, const char *name);

/* A caller that may only read does not create a bus. */
gboolean hw_admission_may_create (HwEngine *self, const HwCaller *caller, const char *name);

gboolean hw_admission_check_change (
  HwEngine *self, const HwCaller *caller, HwBus *bus, const HwBusOptions *options, GError **error);

/* Returns: @options as the bus gets them. A queue never loses a job, so its room is reserved. */
HwBusOptions hw_admission_complete_options (const HwBusOptions *options);

/* Checks max-buses and the disk quota for one more bus of @creator. */
gboolean hw_admission_check_new_bus (
  HwEngine *self, const HwBusOptions *options, guint32 creator, gboolean may_all, GError **error);

G_END_DECLS
