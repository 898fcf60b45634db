/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The administrative methods of the D-Bus manager, and their equivalents over HTTP. */
#include "config.h"

#include "lib/client.h"
#include "lib/error.h"
#include "lib/event.h"
#include "lib/methods.h"

#include <glib/gi18n-lib.h>

/* --- Answers over HTTP ---------------------------------------------------------------------- */

static GVariant *
read_nothing (const char *body)
{
  return g_variant_ref_sink (g_variant_new ("()"));
}

/* Reads an answer that is an object with one string member. */
static GVariant *
read_string (const char *body)
{
  HwJsonIter iter;
  HwJson name, value;
  g_autofree char *text = NULL;

  if (hw_json_iter_parse (&iter, body) == HW_JSON_OBJECT &&
      hw_json_iter_next (&iter, &name, &value))
    text = hw_json_is (&value, "null") ? g_strdup ("") : hw_json_dup_string (&value, NULL);
  return text != NULL ? g_variant_ref_sink (g_variant_new ("(s)", text)) : NULL;
}

static GVariant *
read_version (const char *body)
{
  HwJson server;

  if (!hw_json_text_get_member (body, "server", &server))
    return NULL;
  return g_variant_ref_sink (g_variant_new ("(@s)", hw_answer_get_text (server, "version")));
}

static GVariant *
read_count (const char *body)
{
  return g_variant_ref_sink (
    g_variant_new ("(u)", (guint32) hw_json_text_get_uint64 (body, "count")));
}

static GVariant *
read_explanation (const char *body)
{
  return g_variant_ref_sink (g_variant_new ("(b@s)", hw_json_text_is_true (body, "allowed"),
                                            hw_answer_get_text (hw_json_parse (body), "text")));
}

static GVariant *
read_tokens (const char *body)
{
  GVariantBuilder tokens = G_VARIANT_BUILDER_INIT (G_VARIANT_TYPE ("a(sssx)"));
  HwJsonIter iter;
  HwJson key, token;

  if (hw_json_iter_parse (&iter, body) != HW_JSON_ARRAY)
    return NULL;
  while (hw_json_iter_next (&iter, &key, &token))
    g_variant_builder_add (&tokens, "(@s@s@sx)", hw_answer_get_text (token, "name"),
                           hw_answer_get_text (token, "rights"),
                           hw_answer_get_text (token, "owner"),
                           (gint64) (hw_answer_get_number (token, "expiresAt") * 1000));
  return g_variant_ref_sink (g_variant_new ("(a(sssx))", &tokens));
}

/* --- Requests ------------------------------------------------------------------------------- */

#define NAME_IN_PATH "{name}"

typedef struct
{
  const char *name;
  const char *in;  /* the D-Bus type of the arguments */
  const char *out; /* the D-Bus signature of the results; "v" if `name` is a property */
  const char *http_method;
  const char *path;       /* NAME_IN_PATH stands for the first argument */
  const char *members[4]; /* the HTTP name of each argument; NULL if it is in the path */
  GVariant *(*read) (const char *body);
} Method;

static const Method methods[] = {
  { "CreateToken", "(sss)", "s", "POST", "/tokens", { "name", "rights", "expires" }, read_string },
  { "RenewToken",
    "(ss)",
    "s",
    "POST",
    "/tokens/" NAME_IN_PATH "/renew",
    { NULL, "expires" },
    read_string },
  { "RevokeToken", "(s)", "", "DELETE", "/tokens/" NAME_IN_PATH, { NULL }, read_nothing },
  { "CountScheduled",
    "(s)",
    "u",
    "GET",
    "/tokens/" NAME_IN_PATH "/scheduled",
    { NULL },
    read_count },
  { "ListTokens", "()", "a(sssx)", "GET", "/tokens", { NULL }, read_tokens },
  { "CreateTicket",
    "(sasss)",
    "s",
    "POST",
    "/tickets",
    { "bus", "topics", "origin", "expires" },
    read_string },
  { "OpenPage", "()", "s", "POST", "/page/link", { NULL }, read_string },
  { "Explain",
    "(ssss)",
    "bs",
    "GET",
    "/access",
    { "who", "verb", "bus", "topic" },
    read_explanation },
  { "HttpTokenFile", "()", "v", "GET", "/token", { NULL }, read_string },
  { "Version", "()", "v", "GET", "/capabilities", { NULL }, read_version },
};

static GVariant *
read_property (GVariant *reply)
{
  g_autoptr (GVariant) value = NULL;

  g_variant_get (reply, "(v)", &value);
  return g_variant_ref_sink (g_variant_new_tuple (&value, 1));
}

static GString *
create_path (const Method *method, GVariant *parameters, GError **error)
{
  GString *path = g_string_new (method->path);
  g_autofree char *escaped = NULL;
  const char *name;

  if (strstr (method->path, NAME_IN_PATH) == NULL)
    return path;
  g_variant_get_child (parameters, 0, "&s", &name);
  /* The empty name stands for the token of headwayd's own user. */
  if (*name == '\0' && g_str_equal (method->name, "RenewToken"))
    return g_string_assign (path, "/token/renew");
  if (!hw_web_check_bus (name, NULL))
    hw_failure_refuse (error, HEADWAY_ERROR_INVALID_NAME, _ ("\"%s\" is not a valid token name"),
                       name);
  escaped = g_uri_escape_string (name, NULL, FALSE);
  g_string_replace (path, NAME_IN_PATH, escaped, 1);
  return path;
}

/* Over D-Bus an empty string or list means that an argument is not given, and over HTTP the member
 * is left out instead. The first argument is always sent, because it is a name that headwayd checks
 * even if it is empty. */
static HwCall *
create_http_call (const Method *method, GVariant *parameters)
{
  g_auto (GVariantDict) body = G_VARIANT_DICT_INIT (NULL);
  GError *error = NULL;
  g_autoptr (GString) path = create_path (method, parameters, &error);
  g_autoptr (GVariant) dict = NULL;
  gboolean has_body = g_str_equal (method->http_method, "POST");
  HwCall *call;

  for (gsize i = 0; i < g_variant_n_children (parameters); i++)
    {
      g_autoptr (GVariant) value = g_variant_get_child_value (parameters, i);
      gboolean is_empty = g_variant_is_container (value)
                            ? g_variant_n_children (value) == 0
                            : *g_variant_get_string (value, NULL) == '\0';

      if (method->members[i] == NULL || (is_empty && i > 0))
        continue;
      if (has_body)
        g_variant_dict_insert_value (&body, method->members[i], value);
      else
        hw_web_append_parameter (path, method->members[i], g_variant_get_string (value, NULL));
    }
  call = hw_call_new (NULL, method->http_method, path->str);
  call->error = error;
  call->http.read = method->read;
  dict = g_variant_ref_sink (g_variant_dict_end (&body));
  if (has_body)
    hw_call_set_body (call, NULL, dict);
  return call;
}

/* @parameters: (transfer floating) (nullable). */
static HwCall *
create_manager_call (const char *name, GVariant *parameters)
{
  g_autoptr (GVariant) tuple =
    g_variant_ref_sink (parameters != NULL ? parameters : g_variant_new ("()"));
  const Method *method = NULL;
  HwCall *call;

  for (gsize i = 0; i < G_N_ELEMENTS (methods); i++)
    if (g_str_equal (methods[i].name, name) &&
        g_variant_is_of_type (tuple, G_VARIANT_TYPE (methods[i].in)))
      method = &methods[i];
  if (method == NULL)
    {
      call = hw_call_new (NULL, NULL, "");
      hw_failure_refuse (&call->error, HEADWAY_ERROR_NOT_SUPPORTED,
                         _ ("there is no administrative method %s%s"), name,
                         g_variant_get_type_string (tuple));
      return call;
    }
  call = create_http_call (method, tuple);
  if (!g_str_equal (method->out, "v"))
    return hw_call_set_method (call, HW_DBUS_MANAGER_INTERFACE, method->name, tuple, method->out);
  call->dbus.read = read_property;
  return hw_call_set_method (call, HW_DBUS_PROPERTIES_INTERFACE, "Get",
                             g_variant_new ("(ss)", HW_DBUS_MANAGER_INTERFACE, name), "v");
}

/**
 * headway_client_call_manager:
 * @self: a client
 * @method: the name of the method
 * @parameters: (nullable): a tuple with its arguments
 * @cancellable: (nullable): a cancellable
 * @error: return location for an error
 *
 * Calls an administrative method of `org.headway.Headway1.Manager`, with the same arguments and
 * results over D-Bus and HTTP: `CreateToken`, `RenewToken`, `RevokeToken`, `ListTokens`,
 * `CreateTicket`, `OpenPage`, `Explain` or, since 0.3, `CountScheduled`. `HttpTokenFile` and, since
 * 0.11, `Version` take no arguments and return that property as `(s)`.
 *
 * Returns: (transfer full): a tuple with the results
 *
 * Since: 0.2
 */
GVariant *
headway_client_call_manager (HeadwayClient *self,
                             const char *method,
                             GVariant *parameters,
                             GCancellable *cancellable,
                             GError **error)
{
  g_return_val_if_fail (HEADWAY_IS_CLIENT (self) && method != NULL, NULL);

  return hw_lanes_run (hw_lanes_of (self), create_manager_call (method, parameters), cancellable,
                       error);
}

/**
 * headway_client_call_manager_async:
 * @self: a client
 * @method: the name of the method
 * @parameters: (nullable): a tuple with its arguments
 * @cancellable: (nullable): a cancellable
 * @callback: (scope async) (nullable): called when the operation is complete
 * @user_data: data to pass to @callback
 *
 * Asynchronous version of [method@Headway.Client.call_manager].
 *
 * Since: 0.2
 */
void
headway_client_call_manager_async (HeadwayClient *self,
                                   const char *method,
                                   GVariant *parameters,
                                   GCancellable *cancellable,
                                   GAsyncReadyCallback callback,
                                   gpointer user_data)
{
  g_return_if_fail (HEADWAY_IS_CLIENT (self) && method != NULL);

  hw_lanes_run_async (hw_lanes_of (self), create_manager_call (method, parameters), cancellable,
                      callback, user_data);
}

/**
 * headway_client_call_manager_finish:
 * @self: a client
 * @result: the result passed to the callback
 * @error: return location for an error
 *
 * Finishes [method@Headway.Client.call_manager_async].
 *
 * Returns: (transfer full): a tuple with the results
 *
 * Since: 0.2
 */
GVariant *
headway_client_call_manager_finish (HeadwayClient *self, GAsyncResult *result, GError **error)
{
  return hw_client_finish (self, result, error);
}
