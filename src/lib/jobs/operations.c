/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/jobs/operations.h"

#include "base/fields-json.h"
#include "lib/error.h"

#include <glib/gi18n-lib.h>

static gboolean
has_group_options (HwOperationId operation)
{
  return operation == HW_OPERATION_PUT_GROUP || operation == HW_OPERATION_JOIN_GROUP;
}

gboolean
hw_call_lists_json (const HwCall *call)
{
  gboolean is_json;

  return call->operation == HW_OPERATION_LIST_JOBS &&
         g_variant_lookup (call->request, "json", "b", &is_json) && is_json;
}

/* --- D-Bus ----------------------------------------------------------------------------------- */

static GVariant *
convert_reply (HwCall *call, GVariant *reply)
{
  const HwOperation *operation = &hw_operations[call->operation];

  if ((operation->flags & HW_OPERATION_PROPERTIES) != 0)
    return hw_read_properties (reply);
  return g_variant_ref_sink (hw_arguments_unpack (operation->out, reply));
}

/* An operation with HW_OPERATION_PROPERTIES is the GetAll() of the group's properties. The
 * signature of a reply is interned, because the call only borrows it. */
static void
write_arguments (HwCall *call, GVariant *request)
{
  const HwOperation *operation = &hw_operations[call->operation];
  g_autofree char *signature = hw_arguments_dup_signature (operation->out, operation->reply);

  g_clear_pointer (&call->dbus.parameters, g_variant_unref);
  if ((operation->flags & HW_OPERATION_PROPERTIES) != 0)
    hw_call_set_method (call, HW_DBUS_PROPERTIES_INTERFACE, operation->name,
                        g_variant_new ("(s)", HW_DBUS_GROUP_INTERFACE), "a{sv}");
  else
    hw_call_set_method (call,
                        hw_operation_is_of_group (operation) ? HW_DBUS_GROUP_INTERFACE
                                                             : HW_DBUS_BUS_INTERFACE,
                        operation->name,
                        hw_arguments_pack (operation->in, operation->request, call->group, request),
                        g_intern_string (signature));
}

/* --- HTTP ------------------------------------------------------------------------------------ */

/* Adds what only the reply on D-Bus has, namely `created` and the object paths, so that the result
 * is the same on both transports. Returns: (transfer full): NULL for a malformed @body. */
static GVariant *
convert_body (HwCall *call, const char *body)
{
  GVariant *reply =
    hw_dict_from_json (hw_call_lists_json (call) ? hw_json_jobs_reply
                                                 : hw_operations[call->operation].reply,
                       body);

  if (reply != NULL && has_group_options (call->operation))
    reply = hw_dict_add (reply, "created", g_variant_new_boolean (call->http.status == 201));
  return reply != NULL ? hw_operation_add_paths (call->operation, call->bus, reply) : NULL;
}

/* A list is written as one parameter for each element, all with the same name. */
static void
append_parameter (GString *path, const char *name, GVariant *value)
{
  g_autofree char *text = NULL;

  if (g_variant_is_of_type (value, G_VARIANT_TYPE_ARRAY))
    for (gsize i = 0; i < g_variant_n_children (value); i++)
      {
        g_autoptr (GVariant) element = g_variant_get_child_value (value, i);

        append_parameter (path, name, element);
      }
  else if (g_variant_is_of_type (value, G_VARIANT_TYPE_BOOLEAN))
    text = g_strdup (g_variant_get_boolean (value) ? "1" : "0");
  else if (g_variant_is_of_type (value, G_VARIANT_TYPE_STRING))
    text = g_variant_dup_string (value, NULL);
  else
    text = g_variant_print (value, FALSE);
  hw_web_append_parameter (path, name, text);
}

/* Every key of @request must be in @fields. */
static void
append_parameters (GString *path, const HwField *fields, GVariant *request)
{
  GVariantIter iter;
  const char *key;
  GVariant *value;

  g_variant_iter_init (&iter, request);
  while (g_variant_iter_loop (&iter, "{&sv}", &key, &value))
    {
      const HwField *field = hw_fields_find (fields, key);

      if ((field->flags & HW_FIELD_NO_JSON) == 0)
        append_parameter (path, hw_field_get_json_name (field), value);
    }
}

static void
write_route (HwCall *call, GVariant *request)
{
  const HwOperation *operation = &hw_operations[call->operation];
  g_autoptr (GString) route = g_string_append (g_string_new ("/"), operation->path);
  g_autofree char *group =
    call->group != NULL ? g_uri_escape_string (call->group, NULL, FALSE) : NULL;

  if (group != NULL)
    g_string_replace (route, "*", group, 1);
  if (hw_operation_has_body (operation))
    hw_call_set_body (call, operation->request, request);
  else
    append_parameters (route, operation->request, request);
  g_free (call->http.path);
  call->http.path = hw_web_dup_bus_path (call->bus, route->str);
}

/* --- Calls ----------------------------------------------------------------------------------- */

/* @group: (nullable). */
static HwCall *
create_call (const char *bus, const char *group, const char *http_method)
{
  HwCall *call = hw_call_new (bus, http_method, "");

  call->group = group != NULL ? g_utf8_make_valid (group, -1) : NULL;
  /* headwayd validates the group name. Only names that would turn the URL into that of another
   * route are refused here. As for a bus, those are "", ".", ".." and names with a slash. */
  if (call->error == NULL && group != NULL && !hw_web_check_bus (call->group, NULL))
    hw_failure_refuse (&call->error, HEADWAY_ERROR_INVALID_NAME,
                       _ ("\"%s\" is not a valid group name"), call->group);
  return call;
}

static void
write_request (HwCall *call, gboolean is_http)
{
  (is_http ? write_route : write_arguments) (call, call->request);
}

void
hw_call_set_request (HwCall *call, GVariant *request)
{
  g_clear_pointer (&call->request, g_variant_unref);
  call->request = g_variant_ref_sink (request);
  call->write = write_request;
}

/* Makes @call ask for the page after @next. The items of @page are in the first field of the reply.
 * Returns: FALSE if they reach the `limit` of the request, which applies to all pages together. */
static gboolean
write_next_request (HwCall *call, GVariant *page, const char *next)
{
  g_auto (GVariantDict) request = G_VARIANT_DICT_INIT (call->request);
  g_autoptr (GVariant) items =
    g_variant_lookup_value (page, hw_operations[call->operation].reply->key, NULL);
  guint32 limit;

  if (g_variant_dict_lookup (&request, "limit", "u", &limit))
    {
      if (g_variant_n_children (items) >= limit)
        return FALSE;
      g_variant_dict_insert (&request, "limit", "u",
                             limit - (guint32) g_variant_n_children (items));
    }
  g_variant_dict_insert (&request, "after", "s", next);
  hw_call_set_request (call, g_variant_dict_end (&request));
  return TRUE;
}

gboolean
hw_call_add_page (HwCall *call, GVariant *page)
{
  /* g_variant_lookup() would serialize the whole page, and so slow down every access to it. */
  g_auto (GVariantDict) fields = G_VARIANT_DICT_INIT (page);
  g_autofree char *next = NULL;
  gboolean has_more = TRUE;

  if (call->pages == NULL)
    call->pages = g_ptr_array_new_with_free_func ((GDestroyNotify) g_variant_unref);
  g_ptr_array_add (call->pages, page);
  /* A list of jobs has a `next` even on its last page, where `more` is false. On D-Bus, a list of
   * scheduled events has no `more`, and ends with an empty `next`. */
  g_variant_dict_lookup (&fields, "next", "s", &next);
  g_variant_dict_lookup (&fields, "more", "b", &has_more);
  if (next != NULL && *next != '\0' && has_more && write_next_request (call, page, next))
    return TRUE;
  call->result = g_variant_ref_sink (
    g_variant_new_array (NULL, (GVariant **) call->pages->pdata, call->pages->len));
  return FALSE;
}

/* Stores @reply, (transfer full), which is NULL for a malformed answer. The list of failed jobs has
 * a numeric `next` and is not continued here, because the application asks for each page itself.
 * Returns: whether to call again. */
static gboolean
take_reply (HwCall *call, GVariant *reply)
{
  const HwField *next = hw_fields_find (hw_operations[call->operation].reply, "next");

  if (reply != NULL && call->take_reply != NULL)
    return call->take_reply (call, reply);
  if (reply != NULL && next != NULL && next->type == HW_FIELD_STRING)
    return hw_call_add_page (call, reply);
  g_clear_pointer (&call->result, g_variant_unref);
  call->result = reply;
  return FALSE;
}

static gboolean
read_reply (HwCall *call, GVariant *reply)
{
  return take_reply (call, convert_reply (call, reply));
}

static gboolean
read_body (HwCall *call, const char *body)
{
  return take_reply (call, convert_body (call, body));
}

HwCall *
hw_method_operation (HwOperationId operation, const char *bus, const char *group, GVariant *request)
{
  HwCall *call = create_call (bus, group, hw_operations[operation].http_method);

  call->operation = operation;
  call->dbus.read_page = read_reply;
  call->http.read_page = read_body;
  if (has_group_options (operation))
    request = hw_options_normalize (hw_operations[operation].request, request);
  hw_call_set_request (call, request != NULL ? request : g_variant_new ("a{sv}", NULL));
  return call;
}

void
hw_call_set_operation (HwCall *call, HwOperationId operation)
{
  call->operation = operation;
  call->http.method = hw_operations[operation].http_method;
  call->write = write_request; /* call.c clears this each time it has written the request */
}

HwCall *
hw_method_cancel_take (const char *bus, const char *group)
{
  return hw_call_set_method (create_call (bus, group, NULL), HW_DBUS_GROUP_INTERFACE, "CancelTake",
                             NULL, "");
}

/* --- Checks ---------------------------------------------------------------------------------- */

gboolean
hw_operation_check (const HwField *fields, GVariant *dict, GError **error)
{
  HwRequest request = { 0 };
  g_autoptr (GError) cause = NULL;
  gboolean is_valid = hw_fields_parse (dict, fields, &request, NULL, &cause);

  hw_fields_clear (fields, &request);
  return is_valid || hw_failure_refuse (error, HEADWAY_ERROR_INVALID_OPTION, "%s", cause->message);
}

/* --- Results --------------------------------------------------------------------------------- */

GVariant *
hw_result_get_field (GVariant *result, const char *key)
{
  g_autoptr (GVariant) reply = result;

  return reply != NULL ? g_variant_lookup_value (reply, key, NULL) : NULL;
}

guint64
hw_result_to_count (GVariant *result)
{
  g_autoptr (GVariant) count = hw_result_get_field (result, "count");

  if (count == NULL)
    return 0;
  return g_variant_is_of_type (count, G_VARIANT_TYPE_UINT32) ? g_variant_get_uint32 (count)
                                                             : g_variant_get_uint64 (count);
}
