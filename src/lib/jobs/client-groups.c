/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The methods of HeadwayClient that manage consumer groups. */
#include "config.h"

#include "lib/client.h"
#include "lib/jobs/job.h"
#include "lib/jobs/operations.h"

static HwCall *
create_list_failed (const char *bus, const char *group, guint64 after_id)
{
  return hw_method_operation (HW_OPERATION_LIST_FAILED, bus, group,
                              g_variant_new_parsed ("{'after': <%t>}", after_id));
}

/* Makes the call that retries or discards failed jobs. If the application gives both @all and @ids,
 * both are sent, so that headwayd refuses the call. */
static HwCall *
create_resolve (HwOperationId operation,
                const char *bus,
                const char *group,
                const guint64 *ids,
                gsize n_ids,
                gboolean all)
{
  GVariant *request = g_variant_new_parsed ("{'all': <%b>}", all);

  if (!all || n_ids > 0)
    request =
      hw_dict_add (request, "ids",
                   g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, ids, n_ids, sizeof *ids));
  return hw_method_operation (operation, bus, group, request);
}

/* Turns @call into the request that sets the options, now that @reply, (transfer full), has shown
 * that the group exists. Returns: TRUE, so that the call is sent again. */
static gboolean
put_options (HwCall *call, GVariant *reply)
{
  g_variant_unref (reply);
  call->take_reply = NULL;
  hw_call_set_operation (call, HW_OPERATION_PUT_GROUP);
  hw_call_set_request (call, call->pending);
  return TRUE;
}

/* The operation that sets options also creates a missing group, so the call first gets the group,
 * and fails if there is none. A group that is deleted between the two requests is created again. */
static HwCall *
create_change (const char *bus, const char *group, GVariant *options)
{
  HwCall *call = hw_method_operation (HW_OPERATION_GET_GROUP, bus, group, NULL);

  call->pending = g_variant_ref_sink (hw_options_normalize (hw_group_option_fields, options));
  call->take_reply = put_options;
  return call;
}

/* @result: (transfer full) (nullable). */
static GPtrArray *
to_jobs (GVariant *result)
{
  g_autoptr (GVariant) entries = hw_result_get_field (result, "jobs");
  GPtrArray *jobs = entries != NULL ? g_ptr_array_new_with_free_func (g_object_unref) : NULL;

  for (gsize i = 0; entries != NULL && i < g_variant_n_children (entries); i++)
    {
      g_autoptr (GVariant) entry = g_variant_get_child_value (entries, i);

      g_ptr_array_add (jobs, hw_job_new_failed (entry));
    }
  return jobs;
}

/**
 * headway_client_create_group:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: (nullable): an `a{sv}` with the options of `CreateGroup()`
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Creates a consumer group, or changes the given options of an existing one. The options `topics`
 * and `types` (`as`), `by` (`s`), `lane-depth` (`u`), and `ordered` and `newest-only` (`b`) are
 * fixed when the group is created, and a different value is an error. `from` (`s`) is ignored for
 * an existing group. `attempts` and `retry-ms` (`u`) can change, and since 0.3 so can `paused`
 * (`b`), `max-running`, `max-running-per-queue` and `timeout-ms` (`u`), and `rate` and `report-to`
 * (`s`). An empty list counts as not given. A [class@Headway.Worker] creates its group by itself.
 *
 * Returns: (transfer full): the group, as from [method@Headway.Client.describe_group]
 *
 * Since: 0.2
 */
GVariant *
headway_client_create_group (HeadwayClient *self,
                             const char *bus,
                             const char *group,
                             GVariant *options,
                             GCancellable *cancellable,
                             GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, NULL);
  g_return_val_if_fail (options == NULL || g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT),
                        NULL);

  return hw_lanes_run (hw_lanes_of (self),
                       hw_method_operation (HW_OPERATION_PUT_GROUP, bus, group, options),
                       cancellable, error);
}

/**
 * headway_client_create_group_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: (nullable): an `a{sv}` with the options of `CreateGroup()`
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.create_group].
 *
 * Since: 0.2
 */
void
headway_client_create_group_async (HeadwayClient *self,
                                   const char *bus,
                                   const char *group,
                                   GVariant *options,
                                   GCancellable *cancellable,
                                   GAsyncReadyCallback callback,
                                   gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);
  g_return_if_fail (options == NULL || g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT));

  hw_lanes_run_async (hw_lanes_of (self),
                      hw_method_operation (HW_OPERATION_PUT_GROUP, bus, group, options),
                      cancellable, callback, user_data);
}

/**
 * headway_client_create_group_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.create_group_async].
 *
 * Returns: (transfer full): the group, as from [method@Headway.Client.describe_group]
 *
 * Since: 0.2
 */
GVariant *
headway_client_create_group_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_client_finish (self, result, error);
}

/**
 * headway_client_join_group:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: (nullable): an `a{sv}` with the options of `JoinGroup()`
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Like [method@Headway.Client.create_group], but first creates a missing bus as a queue, if the
 * caller may. It does not do so if the options have `topics` or start from `now`, which suggests
 * that the bus belongs to another program. A [class@Headway.Worker] joins its group by itself.
 *
 * Returns: (transfer full): the group, with `warnings` (`as`) for the user
 *
 * Since: 0.12
 */
GVariant *
headway_client_join_group (HeadwayClient *self,
                           const char *bus,
                           const char *group,
                           GVariant *options,
                           GCancellable *cancellable,
                           GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, NULL);
  g_return_val_if_fail (options == NULL || g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT),
                        NULL);

  return hw_lanes_run (hw_lanes_of (self),
                       hw_method_operation (HW_OPERATION_JOIN_GROUP, bus, group, options),
                       cancellable, error);
}

/**
 * headway_client_join_group_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: (nullable): an `a{sv}` with the options of `JoinGroup()`
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.join_group].
 *
 * Since: 0.12
 */
void
headway_client_join_group_async (HeadwayClient *self,
                                 const char *bus,
                                 const char *group,
                                 GVariant *options,
                                 GCancellable *cancellable,
                                 GAsyncReadyCallback callback,
                                 gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);
  g_return_if_fail (options == NULL || g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT));

  hw_lanes_run_async (hw_lanes_of (self),
                      hw_method_operation (HW_OPERATION_JOIN_GROUP, bus, group, options),
                      cancellable, callback, user_data);
}

/**
 * headway_client_join_group_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.join_group_async].
 *
 * Returns: (transfer full): the group, with `warnings` (`as`) for the user
 *
 * Since: 0.12
 */
GVariant *
headway_client_join_group_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_client_finish (self, result, error);
}

/**
 * headway_client_change_group:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: an `a{sv}` with the options to change
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Like [method@Headway.Client.create_group], but fails if the group does not exist.
 *
 * Returns: (transfer full): the group, as from [method@Headway.Client.describe_group]
 *
 * Since: 0.3
 */
GVariant *
headway_client_change_group (HeadwayClient *self,
                             const char *bus,
                             const char *group,
                             GVariant *options,
                             GCancellable *cancellable,
                             GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL &&
                          g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT),
                        NULL);

  return hw_lanes_run (hw_lanes_of (self), create_change (bus, group, options), cancellable, error);
}

/**
 * headway_client_change_group_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @options: an `a{sv}` with the options to change
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.change_group].
 *
 * Since: 0.3
 */
void
headway_client_change_group_async (HeadwayClient *self,
                                   const char *bus,
                                   const char *group,
                                   GVariant *options,
                                   GCancellable *cancellable,
                                   GAsyncReadyCallback callback,
                                   gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL &&
                    g_variant_is_of_type (options, G_VARIANT_TYPE_VARDICT));

  hw_lanes_run_async (hw_lanes_of (self), create_change (bus, group, options), cancellable,
                      callback, user_data);
}

/**
 * headway_client_change_group_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.change_group_async].
 *
 * Returns: (transfer full): the group, as from [method@Headway.Client.describe_group]
 *
 * Since: 0.3
 */
GVariant *
headway_client_change_group_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_client_finish (self, result, error);
}

/**
 * headway_client_describe_group:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Gets the `name` (`s`), the options and the counters of a consumer group. The counters are
 * `waiting`, `in-flight`, `retrying`, `done`, `failed`, `lost` and `oldest-waiting-ms` (`t`).
 * `lost-unknown` (`b`) is true if an unknown number of jobs was lost as well. Since 0.3,
 * `workers` (`u`) counts the workers, and `blocked` (`s`) says why no waiting job starts.
 * `cancelled`, `reports-waiting` and `reports-dropped` (`t`) are further counters. Since 0.4,
 * `shared-queues` (`u`) counts the lanes that several principals or topics share. Since 0.5,
 * `backlog-bytes` (`t`) is the size of the unfinished events of the bus, and `spare-jobs` (`u`)
 * estimates how many more jobs can be postponed or fail before the creator's quota runs short.
 *
 * Returns: (transfer full): an `a{sv}`
 *
 * Since: 0.2
 */
GVariant *
headway_client_describe_group (HeadwayClient *self,
                               const char *bus,
                               const char *group,
                               GCancellable *cancellable,
                               GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, NULL);

  return hw_lanes_run (hw_lanes_of (self),
                       hw_method_operation (HW_OPERATION_GET_GROUP, bus, group, NULL), cancellable,
                       error);
}

/**
 * headway_client_describe_group_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.describe_group].
 *
 * Since: 0.2
 */
void
headway_client_describe_group_async (HeadwayClient *self,
                                     const char *bus,
                                     const char *group,
                                     GCancellable *cancellable,
                                     GAsyncReadyCallback callback,
                                     gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);

  hw_lanes_run_async (hw_lanes_of (self),
                      hw_method_operation (HW_OPERATION_GET_GROUP, bus, group, NULL), cancellable,
                      callback, user_data);
}

/**
 * headway_client_describe_group_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.describe_group_async].
 *
 * Returns: (transfer full): an `a{sv}`
 *
 * Since: 0.2
 */
GVariant *
headway_client_describe_group_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_client_finish (self, result, error);
}

/**
 * headway_client_list_groups:
 * @self: a client
 * @bus: the name of a bus
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Lists the consumer groups of a bus, each in the format of [method@Headway.Client.describe_group].
 *
 * Returns: (transfer full): an `aa{sv}`
 *
 * Since: 0.2
 */
GVariant *
headway_client_list_groups (HeadwayClient *self,
                            const char *bus,
                            GCancellable *cancellable,
                            GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL, NULL);

  return hw_result_get_field (hw_lanes_run (hw_lanes_of (self),
                                            hw_method_operation (HW_OPERATION_LIST_GROUPS, bus,
                                                                 NULL, NULL),
                                            cancellable, error),
                              "groups");
}

/**
 * headway_client_list_groups_async:
 * @self: a client
 * @bus: the name of a bus
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.list_groups].
 *
 * Since: 0.2
 */
void
headway_client_list_groups_async (HeadwayClient *self,
                                  const char *bus,
                                  GCancellable *cancellable,
                                  GAsyncReadyCallback callback,
                                  gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL);

  hw_lanes_run_async (hw_lanes_of (self),
                      hw_method_operation (HW_OPERATION_LIST_GROUPS, bus, NULL, NULL), cancellable,
                      callback, user_data);
}

/**
 * headway_client_list_groups_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.list_groups_async].
 *
 * Returns: (transfer full): an `aa{sv}`
 *
 * Since: 0.2
 */
GVariant *
headway_client_list_groups_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_result_get_field (hw_client_finish (self, result, error), "groups");
}

/**
 * headway_client_delete_group:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Deletes a consumer group with its position in the bus and its failed jobs.
 *
 * Returns: `TRUE` if the group was deleted
 *
 * Since: 0.2
 */
gboolean
headway_client_delete_group (HeadwayClient *self,
                             const char *bus,
                             const char *group,
                             GCancellable *cancellable,
                             GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, FALSE);

  return hw_result_to_success (
    hw_lanes_run (hw_lanes_of (self),
                  hw_method_operation (HW_OPERATION_DELETE_GROUP, bus, group, NULL), cancellable,
                  error));
}

/**
 * headway_client_delete_group_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.delete_group].
 *
 * Since: 0.2
 */
void
headway_client_delete_group_async (HeadwayClient *self,
                                   const char *bus,
                                   const char *group,
                                   GCancellable *cancellable,
                                   GAsyncReadyCallback callback,
                                   gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);

  hw_lanes_run_async (hw_lanes_of (self),
                      hw_method_operation (HW_OPERATION_DELETE_GROUP, bus, group, NULL),
                      cancellable, callback, user_data);
}

/**
 * headway_client_delete_group_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.delete_group_async].
 *
 * Returns: `TRUE` if the group was deleted
 *
 * Since: 0.2
 */
gboolean
headway_client_delete_group_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_result_to_success (hw_client_finish (self, result, error));
}

/**
 * headway_client_list_failed:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @after_id: list only failed jobs whose event id is greater than this
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Gets one page of the failed jobs of a group, in id order. Start with 0, and call it again with
 * the id of the last event until the result is empty.
 *
 * Returns: (transfer container) (element-type HeadwayJob): the failed jobs
 *
 * Since: 0.2
 */
GPtrArray *
headway_client_list_failed (HeadwayClient *self,
                            const char *bus,
                            const char *group,
                            guint64 after_id,
                            GCancellable *cancellable,
                            GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, NULL);

  return to_jobs (hw_lanes_run (hw_lanes_of (self), create_list_failed (bus, group, after_id),
                                cancellable, error));
}

/**
 * headway_client_list_failed_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @after_id: list only failed jobs whose event id is greater than this
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.list_failed].
 *
 * Since: 0.2
 */
void
headway_client_list_failed_async (HeadwayClient *self,
                                  const char *bus,
                                  const char *group,
                                  guint64 after_id,
                                  GCancellable *cancellable,
                                  GAsyncReadyCallback callback,
                                  gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);

  hw_lanes_run_async (hw_lanes_of (self), create_list_failed (bus, group, after_id), cancellable,
                      callback, user_data);
}

/**
 * headway_client_list_failed_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.list_failed_async].
 *
 * Returns: (transfer container) (element-type HeadwayJob): the failed jobs
 *
 * Since: 0.2
 */
GPtrArray *
headway_client_list_failed_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return to_jobs (hw_client_finish (self, result, error));
}

/**
 * headway_client_retry_failed:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @ids: (array length=n_ids) (nullable): the event ids of failed jobs
 * @n_ids: the number of ids
 * @all: whether to select every failed job; @ids must then be empty
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Turns failed jobs into waiting jobs, with a full set of attempts.
 *
 * Returns: the number of failed jobs that were found, or 0 on error
 *
 * Since: 0.2
 */
guint64
headway_client_retry_failed (HeadwayClient *self,
                             const char *bus,
                             const char *group,
                             const guint64 *ids,
                             gsize n_ids,
                             gboolean all,
                             GCancellable *cancellable,
                             GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, 0);

  return hw_result_to_count (
    hw_lanes_run (hw_lanes_of (self),
                  create_resolve (HW_OPERATION_RETRY_FAILED, bus, group, ids, n_ids, all),
                  cancellable, error));
}

/**
 * headway_client_retry_failed_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @ids: (array length=n_ids) (nullable): the event ids of failed jobs
 * @n_ids: the number of ids
 * @all: whether to select every failed job; @ids must then be empty
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.retry_failed].
 *
 * Since: 0.2
 */
void
headway_client_retry_failed_async (HeadwayClient *self,
                                   const char *bus,
                                   const char *group,
                                   const guint64 *ids,
                                   gsize n_ids,
                                   gboolean all,
                                   GCancellable *cancellable,
                                   GAsyncReadyCallback callback,
                                   gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);

  hw_lanes_run_async (hw_lanes_of (self),
                      create_resolve (HW_OPERATION_RETRY_FAILED, bus, group, ids, n_ids, all),
                      cancellable, callback, user_data);
}

/**
 * headway_client_retry_failed_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.retry_failed_async].
 *
 * Returns: the number of failed jobs that were found, or 0 on error
 *
 * Since: 0.2
 */
guint64
headway_client_retry_failed_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_result_to_count (hw_client_finish (self, result, error));
}

/**
 * headway_client_discard_failed:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @ids: (array length=n_ids) (nullable): the event ids of failed jobs
 * @n_ids: the number of ids
 * @all: whether to select every failed job; @ids must then be empty
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Deletes failed jobs.
 *
 * Returns: the number of failed jobs that were found, or 0 on error
 *
 * Since: 0.2
 */
guint64
headway_client_discard_failed (HeadwayClient *self,
                               const char *bus,
                               const char *group,
                               const guint64 *ids,
                               gsize n_ids,
                               gboolean all,
                               GCancellable *cancellable,
                               GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL, 0);

  return hw_result_to_count (
    hw_lanes_run (hw_lanes_of (self),
                  create_resolve (HW_OPERATION_DISCARD_FAILED, bus, group, ids, n_ids, all),
                  cancellable, error));
}

/**
 * headway_client_discard_failed_async:
 * @self: a client
 * @bus: the name of a bus
 * @group: the name of a consumer group
 * @ids: (array length=n_ids) (nullable): the event ids of failed jobs
 * @n_ids: the number of ids
 * @all: whether to select every failed job; @ids must then be empty
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.discard_failed].
 *
 * Since: 0.2
 */
void
headway_client_discard_failed_async (HeadwayClient *self,
                                     const char *bus,
                                     const char *group,
                                     const guint64 *ids,
                                     gsize n_ids,
                                     gboolean all,
                                     GCancellable *cancellable,
                                     GAsyncReadyCallback callback,
                                     gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && bus != NULL && group != NULL);

  hw_lanes_run_async (hw_lanes_of (self),
                      create_resolve (HW_OPERATION_DISCARD_FAILED, bus, group, ids, n_ids, all),
                      cancellable, callback, user_data);
}

/**
 * headway_client_discard_failed_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.discard_failed_async].
 *
 * Returns: the number of failed jobs that were found, or 0 on error
 *
 * Since: 0.2
 */
guint64
headway_client_discard_failed_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_result_to_count (hw_client_finish (self, result, error));
}
