/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/group-methods.h"

#include "lib/error.h"

#include <glib/gi18n-lib.h>

#define GROUP_INTERFACE HW_DBUS_NAME ".Group"

/* headwayd checks the name. These few would select another route. */
static gboolean
check_group (const char *group, GError **error)
{
  if (hw_web_check_bus (group, NULL))
    return TRUE;
  return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_NAME,
                            _ ("\"%s\" is not a valid group name"), group);
}

/* @route: follows the path of the group. */
static HwCall *
create_call (const char *bus, const char *group, const char *http_method, const char *route)
{
  g_autofree char *name = g_uri_escape_string (group, NULL, FALSE);
  g_autofree char *path = g_strconcat ("/groups/", name, route, NULL);
  HwCall *call = hw_call_new (bus, http_method, path);

  call->group = g_utf8_make_valid (group, -1);
  if (call->error == NULL)
    check_group (call->group, &call->error);
  return call;
}

static HwCall *
set_method (HwCall *call, const char *method, GVariant *parameters, const char *signature)
{
  return hw_call_set_method (call, GROUP_INTERFACE, method, parameters, signature);
}

/* --- Groups --------------------------------------------------------------------------------- */

static GVariant *
read_created (GVariant *reply)
{
  return g_variant_get_child_value (reply, 1);
}

HwCall *
hw_method_create_group (const char *bus, const char *group, GVariant *options)
{
  HwCall *call = create_call (bus, group, "PUT", "");
  g_autoptr (GVariant) dict = hw_call_take_options (call, options);

  call->dbus.read = read_created;
  call->http.read = hw_read_json_object;
  return hw_call_set_method (call, HW_DBUS_BUS_INTERFACE, "CreateGroup",
                             g_variant_new ("(s@a{sv})", call->group, dict), "oa{sv}");
}

HwCall *
hw_method_describe_group (const char *bus, const char *group)
{
  HwCall *call = create_call (bus, group, "GET", "");

  call->dbus.read = hw_read_properties;
  call->http.read = hw_read_json_object;
  return hw_call_set_method (call, HW_DBUS_PROPERTIES_INTERFACE, "GetAll",
                             g_variant_new ("(s)", GROUP_INTERFACE), "a{sv}");
}

HwCall *
hw_method_list_groups (const char *bus)
{
  HwCall *call = hw_call_new (bus, "GET", "/groups");

  call->dbus.read = hw_read_first;
  call->http.read = hw_read_json_objects;
  return hw_call_set_method (call, HW_DBUS_BUS_INTERFACE, "ListGroups", NULL, "aa{sv}");
}

HwCall *
hw_method_delete_group (const char *bus, const char *group)
{
  return set_method (create_call (bus, group, "DELETE", ""), "Delete", NULL, "");
}

/* --- Dead letters --------------------------------------------------------------------------- */

static GVariant *
read_failed (GVariant *reply)
{
  GVariantBuilder jobs = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a(usxv)"));
  g_autoptr (GVariantIter) iter = NULL;
  const char *reason;
  GVariant *event;
  guint attempts;
  gint64 time_us;

  g_variant_get (reply, "(a(usx" HW_EVENT_TUPLE "))", &iter);
  while (
    g_variant_iter_loop (iter, "(u&sx@" HW_EVENT_TUPLE ")", &attempts, &reason, &time_us, &event))
    g_variant_builder_add (&jobs, "(usxv)", attempts, reason, time_us, event);
  return g_variant_ref_sink (g_variant_builder_end (&jobs));
}

static GVariant *
read_json_failed (const char *body)
{
  GVariantBuilder jobs = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a(usxv)"));
  HwJsonSliceIter iter;
  HwJsonSlice key, job;

  if (!hw_json_slice_iter_init (&iter, hw_answer_get_member (hw_json_slice_of (body), "jobs")))
    return NULL;
  while (hw_json_slice_iter_next (&iter, &key, &job))
    g_variant_builder_add (&jobs, "(u@sxv)", (guint) hw_answer_get_number (job, "attempts"),
                           hw_answer_get_text (job, "reason"),
                           (gint64) (hw_answer_get_number (job, "failedAt") * 1000),
                           hw_answer_get_envelope (job));
  return g_variant_ref_sink (g_variant_builder_end (&jobs));
}

HwCall *
hw_method_list_failed (const char *bus, const char *group, guint64 after_id)
{
  g_autofree char *route = g_strdup_printf ("/failed?after=%" G_GUINT64_FORMAT, after_id);
  HwCall *call = create_call (bus, group, "GET", route);

  call->dbus.read = read_failed;
  call->http.read = read_json_failed;
  return set_method (call, "ListFailed", g_variant_new ("(tu)", after_id, HW_REPLY_EVENTS),
                     "a(usx" HW_EVENT_TUPLE ")");
}

HwCall *
hw_method_resolve_failed (const char *bus,
                          const char *group,
                          gboolean is_retry,
                          const guint64 *ids,
                          gsize n_ids,
                          gboolean all)
{
  HwCall *call = create_call (bus, group, "POST", is_retry ? "/failed/retry" : "/failed/discard");
  g_autoptr (GVariant) list = g_variant_ref_sink (
    g_variant_new_fixed_array (G_VARIANT_TYPE_UINT64, ids, n_ids, sizeof *ids));
  g_auto (GVariantDict) body = G_VARIANT_DICT_INIT (NULL);

  if (all)
    g_variant_dict_insert (&body, "all", "b", TRUE);
  if (!all || n_ids > 0)
    g_variant_dict_insert_value (&body, "ids", list);
  g_variant_unref (hw_call_take_options (call, g_variant_dict_end (&body)));
  call->dbus.read = hw_read_first;
  call->http.read = hw_read_json_count;
  return set_method (call, is_retry ? "RetryFailed" : "DiscardFailed",
                     g_variant_new_parsed ("(%@at, {'all': <%b>})", list, all), "t");
}

/* --- Jobs ----------------------------------------------------------------------------------- */

static GVariant *
read_taken (GVariant *reply)
{
  GVariantBuilder jobs = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a(suv)"));
  g_autoptr (GVariantIter) iter = NULL;
  g_autoptr (GVariant) info = NULL;
  const char *receipt;
  GVariant *event;
  guint attempt;

  g_variant_get (reply, "(a(su" HW_EVENT_TUPLE ")@a{sv})", &iter, &info);
  while (g_variant_iter_loop (iter, "(&su@" HW_EVENT_TUPLE ")", &receipt, &attempt, &event))
    g_variant_builder_add (&jobs, "(suv)", receipt, attempt, event);
  return g_variant_ref_sink (g_variant_new ("(a(suv)@a{sv})", &jobs, info));
}

static GVariant *
read_json_taken (const char *body)
{
  GVariantBuilder jobs = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a(suv)"));
  g_autoptr (GVariant) info = NULL;
  HwJsonSliceIter iter;
  HwJsonSlice key, job;

  if (!hw_json_slice_iter_init (&iter, hw_answer_get_member (hw_json_slice_of (body), "jobs")) ||
      (info = hw_read_json_object (body)) == NULL)
    return NULL;
  while (hw_json_slice_iter_next (&iter, &key, &job))
    g_variant_builder_add (&jobs, "(@suv)", hw_answer_get_text (job, "receipt"),
                           (guint) hw_answer_get_number (job, "attempt"),
                           hw_answer_get_envelope (job));
  return g_variant_ref_sink (g_variant_new ("(a(suv)@a{sv})", &jobs, info));
}

HwCall *
hw_method_take (const char *bus, const char *group, GVariant *options)
{
  HwCall *call = create_call (bus, group, "POST", "/take");
  g_autoptr (GVariant) dict = hw_call_take_options (call, options);

  call->dbus.read = read_taken;
  call->http.read = read_json_taken;
  return set_method (call, "Take", g_variant_new ("(@a{sv})", dict),
                     "a(su" HW_EVENT_TUPLE ")a{sv}");
}

HwCall *
hw_method_cancel_take (const char *bus, const char *group)
{
  return set_method (create_call (bus, group, NULL, ""), "CancelTake", NULL, "");
}

HwCall *
hw_method_update_leases (
  const char *bus, const char *group, HwLeaseAction action, GPtrArray *receipts, GVariant *options)
{
  const char *const routes[] = {
    [HW_LEASE_ACK] = "/ack", [HW_LEASE_NACK] = "/nack", [HW_LEASE_EXTEND] = "/extend"
  };
  HwCall *call = create_call (bus, group, "POST", routes[action]);
  g_autoptr (GVariant) dict =
               g_variant_ref_sink (options != NULL ? options : g_variant_new ("a{sv}", NULL));
  GVariant *list = g_variant_new_strv ((const char *const *) receipts->pdata, receipts->len);
  g_autoptr (GVariantDict) body = g_variant_dict_new (dict);

  if (action == HW_LEASE_ACK)
    set_method (call, "Ack", g_variant_new ("(@as)", list), "");
  else
    set_method (call, action == HW_LEASE_NACK ? "Nack" : "Extend",
                g_variant_new ("(@as@a{sv})", list, dict), action == HW_LEASE_NACK ? "" : "as");
  g_variant_dict_insert_value (body, "receipts", list);
  g_variant_unref (hw_call_take_options (call, g_variant_dict_end (body)));
  return call;
}
