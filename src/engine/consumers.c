/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/consumers.h"

#include "base/error.h"
#include "engine/admission.h"
#include "engine/event/topic.h"
#include "engine/limits/shares.h"

#include <string.h>

/* --- Checks ---------------------------------------------------------------------------------- */

static gboolean
check_name (const char *name, GError **error)
{
  gsize length = strlen (name);

  if (length > HW_GROUP_NAME_MAX)
    {
      hw_set_error_with_limit (error, HW_ERROR_INVALID_NAME, HW_GROUP_NAME_MAX,
                               "the group name is longer than %d characters", HW_GROUP_NAME_MAX);
      return FALSE;
    }
  if (hw_bus_name_check (name, length, error))
    return TRUE;
  g_prefix_error (error, "a group name must be a valid bus name: ");
  return FALSE;
}

/* What every verb checks first. */
static gboolean
check_request (HwEngine *self,
               const HwCaller *caller,
               HwBus *bus,
               const char *name,
               HwInstant now,
               GError **error)
{
  if (!check_name (name, error) ||
      !hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_WORK, now, error))
    return FALSE;
  if (!bus->is_closing)
    return TRUE;
  g_propagate_error (error, hw_bus_new_closed_error (bus, " is closed"));
  return FALSE;
}

static gboolean
check_topics (HwEngine *self,
              const HwCaller *caller,
              HwBus *bus,
              const char *const *topics,
              HwInstant now,
              GError **error)
{
  GError *refusal = NULL;

  return hw_group_check_topics (&self->rights, caller, bus->log, topics, &refusal) ||
         hw_admission_record (self, caller, bus->log->name, HW_VERB_WORK, refusal, now, error);
}

/* A group on a bus that refuses can hold up its publishers, so only a manager has a say there. */
static gboolean
check_manager (
  HwEngine *self, const HwCaller *caller, HwBus *bus, guint32 owner, HwInstant now, GError **error)
{
  if (owner == hw_caller_get_account (caller) &&
      hw_bus_get_next_options (bus)->when_full == HW_WHEN_FULL_DROP)
    return TRUE;
  return hw_engine_check_right (self, caller, bus->log->name, HW_RIGHT_MANAGE_GROUPS, now, error);
}

static gboolean
check_room (const HwCaller *caller, HwBus *bus, GError **error)
{
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (bus, &n);
  HwShare share = { "consumer groups", "the limit per bus", HW_GROUPS_MAX, n + 1, 1 };

  if (!hw_admission_check_queue (&bus->log->options, TRUE, error) ||
      !hw_admission_check_queue (hw_bus_get_next_options (bus), TRUE, error))
    return FALSE;
  for (guint i = 0; i < n; i++)
    share.own += hw_group_get_account (groups[i]) == hw_caller_get_account (caller) ? 1 : 0;
  return hw_share_check (&share, caller->may_all, HW_ERROR_QUOTA_EXCEEDED, error);
}

/* --- Verbs ----------------------------------------------------------------------------------- */

HwGroup *
hw_engine_find_group (HwEngine *self,
                      const HwCaller *caller,
                      HwBus *bus,
                      const char *name,
                      HwGroupAccess access,
                      HwInstant now,
                      GError **error)
{
  HwGroup *group;

  if (!check_request (self, caller, bus, name, now, error))
    return NULL;
  group = bus->groups != NULL ? hw_groups_find (bus->groups, name) : NULL;
  if (group == NULL)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_NO_SUCH_GROUP, "bus \"%s\" has no group \"%s\"",
                   bus->log->name, name);
      return NULL;
    }
  if (!check_topics (self, caller, bus, hw_group_get_options (group)->topics, now, error) ||
      (access == HW_GROUP_ACCESS_MANAGE &&
       !check_manager (self, caller, bus, hw_group_get_account (group), now, error)))
    return NULL;
  return group;
}

HwGroup *
hw_engine_put_group (HwEngine *self,
                     const HwCaller *caller,
                     HwBus *bus,
                     const char *name,
                     const HwGroupOptions *options,
                     guint64 given,
                     HwInstant now,
                     gboolean *is_new,
                     GError **error)
{
  HwGroup *group = bus->groups != NULL ? hw_groups_find (bus->groups, name) : NULL;
  guint32 account = hw_caller_get_account (caller);
  guint64 changed;

  if (is_new != NULL)
    *is_new = group == NULL;
  if (!check_request (self, caller, bus, name, now, error) ||
      (given != 0 && !hw_group_options_check (options, error)))
    return NULL;
  if (group == NULL)
    {
      if (!check_topics (self, caller, bus, options->topics, now, error) ||
          !check_manager (self, caller, bus, account, now, error) ||
          !check_room (caller, bus, error))
        return NULL;
      return hw_groups_add (hw_bus_ensure_groups (bus), name, options, account, now);
    }
  if (!check_topics (self, caller, bus, hw_group_get_options (group)->topics, now, error) ||
      !hw_group_compare (group, options, given, &changed, error) ||
      (changed != 0 &&
       !check_manager (self, caller, bus, hw_group_get_account (group), now, error)))
    return NULL;
  if (changed != 0)
    hw_group_change (group, options, changed);
  return group;
}

gboolean
hw_engine_delete_group (HwEngine *self,
                        const HwCaller *caller,
                        HwBus *bus,
                        const char *name,
                        HwInstant now,
                        GError **error)
{
  HwGroup *group =
    hw_engine_find_group (self, caller, bus, name, HW_GROUP_ACCESS_MANAGE, now, error);

  if (group == NULL)
    return FALSE;
  /* The group would be back after the next start. */
  if (bus->log->store_state != HW_STORE_OK)
    {
      g_propagate_error (error,
                         hw_error_new_unstored (bus->log->store_state, "the group is not deleted"));
      return FALSE;
    }
  hw_groups_delete (bus->groups, group, now);
  return TRUE;
}

GPtrArray *
hw_engine_list_groups (HwEngine *self, const HwCaller *caller, HwBus *bus)
{
  GPtrArray *list = g_ptr_array_new ();
  guint n;
  HwGroup *const *groups = hw_bus_get_groups (bus, &n);

  for (guint i = 0; i < n; i++)
    if (hw_group_check_topics (&self->rights, caller, bus->log,
                               hw_group_get_options (groups[i])->topics, NULL))
      g_ptr_array_add (list, groups[i]);
  return list;
}
