/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The way to headwayd over HTTP: reads the address, and loads the module that has libsoup. */
#include "config.h"

#include "lib/http.h"

#include "base/file.h"
#include "base/json.h"
#include "lib/error.h"
#include "lib/report.h"

#include <dlfcn.h>
#include <glib/gi18n-lib.h>

#define UNIX_SCHEME "http+unix:"
/* headwayd closes an idle connection after 30 s. A proxy may do so sooner, but not within 1 s. */
#define IDLE_MAX_US  (25 * G_TIME_SPAN_SECOND)
#define IDLE_SAFE_US G_TIME_SPAN_SECOND

static const char module_name[] = "libheadway-http.so";

/* The module is in a folder beside the installed library, and right beside a built one. */
static char *
find_module (void)
{
  g_autofree char *folder = NULL;
  g_autofree char *built = NULL;
  Dl_info library;

  dladdr (module_name, &library);
  folder = g_path_get_dirname (library.dli_fname);
  built = g_build_filename (folder, module_name, NULL);
  if (g_file_test (built, G_FILE_TEST_EXISTS))
    return g_steal_pointer (&built);
  return g_build_filename (folder, "headway-1", module_name, NULL);
}

/* libsoup's constructor takes the lock of GModule while dlopen() holds that of the loader. Other
 * threads take them in the opposite order, so the first load has to go through GModule too, and no
 * thread may get to dlopen() before it is complete. */
static void
preload_module (const char *path)
{
  static GIOModule *kept;

  if (g_once_init_enter (&kept))
    {
      GIOModule *module = g_io_module_new (path);

      g_type_module_use (G_TYPE_MODULE (module));
      g_once_init_leave (&kept, module);
    }
}

/* The module stays for good, because it has registered types. */
static const HwWebModule *
load_module (GError **error)
{
  static const HwWebModule *loaded;
  const HwWebModule *module = g_atomic_pointer_get (&loaded);
  g_autofree char *path = NULL;
  void *handle;

  if (module != NULL)
    return module;
  if (dlopen ("libsoup-2.4.so.1", RTLD_LAZY | RTLD_NOLOAD) != NULL)
    {
      hw_failure_refuse (
        error, HEADWAY_ERROR_NOT_SUPPORTED,
        _ ("HTTP requires libsoup 3, but this process has loaded libsoup 2; use D-Bus instead"));
      return NULL;
    }
  hw_report_divert_gio ();
  path = find_module ();
  if (g_file_test (path, G_FILE_TEST_EXISTS))
    preload_module (path);
  handle = dlopen (path, RTLD_NOW | RTLD_LOCAL);
  module = handle != NULL ? dlsym (handle, "headway_http_module") : NULL;
  if (module == NULL)
    hw_failure_refuse (error, HEADWAY_ERROR_NOT_SUPPORTED, _ ("cannot load the HTTP module: %s"),
                       dlerror ());
  g_atomic_pointer_set (&loaded, module);
  return module;
}

const char *
hw_web_get_socket_path (const char *address)
{
  return g_str_has_prefix (address, UNIX_SCHEME "/") ? address + strlen (UNIX_SCHEME) : NULL;
}

/* @socket_path: (out) (nullable): a part of @address. */
static GUri *
create_uri (const char *address, const char *path, const char **socket_path, GError **error)
{
  g_autoptr (GString) text = NULL;
  g_autoptr (GUri) uri = NULL;

  *socket_path = hw_web_get_socket_path (address);
  text = g_string_new (*socket_path != NULL ? "http://localhost" : address);
  while (g_str_has_suffix (text->str, "/"))
    g_string_truncate (text, text->len - 1);
  if ((g_str_has_prefix (text->str, "http://") || g_str_has_prefix (text->str, "https://")) &&
      strpbrk (text->str, "?#") == NULL)
    uri = g_uri_parse (g_string_append (text, path)->str, G_URI_FLAGS_ENCODED, NULL);
  if (uri != NULL && *g_uri_get_host (uri) != '\0')
    return g_steal_pointer (&uri);
  hw_failure_refuse (
    error, HEADWAY_ERROR_INVALID_OPTION,
    _ ("invalid address %s; expected http://HOST:PORT, https://HOST:PORT or http+unix:/PATH"),
    address);
  return NULL;
}

static gboolean
is_local (const char *host)
{
  g_autoptr (GInetAddress) address = g_inet_address_new_from_string (host);

  return address != NULL ? g_inet_address_get_is_loopback (address)
                         : g_str_equal (host, "localhost");
}

/* Returns: (transfer full): @name without the dot that may end it. */
static char *
dup_undotted (const char *name)
{
  return g_strndup (name, strlen (name) - (g_str_has_suffix (name, ".") ? 1 : 0));
}

static const char *
get_no_proxy (void)
{
  const char *list = g_getenv ("no_proxy");

  if (list == NULL || *list == '\0')
    list = g_getenv ("NO_PROXY");
  return list != NULL ? list : "";
}

/* Reads $no_proxy as curl does. libproxy, which GIO may use for it, understands neither `*` nor a
 * bare IPv6 address, and does not extend a name to its subdomains. */
static gboolean
is_exempt_from_proxy (const char *host)
{
  g_auto (GStrv) entries = g_strsplit_set (get_no_proxy (), ", \t", -1);
  g_autofree char *name = dup_undotted (host);
  g_autofree char *uri = g_uri_join (G_URI_FLAGS_NONE, "http", NULL, name, 80, "", NULL, NULL);
  gboolean is_exempt = g_strv_contains ((const char *const *) entries, "*");

  /* One entry at a time, because an empty name would end the list of a resolver. */
  for (char **at = entries; *at != NULL && !is_exempt; at++)
    {
      g_autofree char *entry = dup_undotted (*at);
      g_autoptr (GProxyResolver) resolver = NULL;
      g_auto (GStrv) proxies = NULL;

      /* curl knows no brackets, ports or schemes, and GIO would log a warning for some of them. */
      if (*entry == '[' ||
          (strchr (entry, ':') != NULL && strchr (entry, ':') == strrchr (entry, ':')))
        continue;
      resolver = g_simple_proxy_resolver_new ("proxy://", (char *[]){ entry, NULL });
      proxies = g_proxy_resolver_lookup (resolver, uri, NULL, NULL);
      is_exempt = proxies != NULL && g_str_equal (proxies[0], "direct://");
    }
  return is_exempt;
}

/* The database itself would read the file only during the handshake, without a limit, and ignore
 * errors. */
static GTlsDatabase *
open_ca_file (const char *path, GError **error)
{
  g_autofree char *absolute = g_canonicalize_filename (path, NULL);
  g_autoptr (GError) failure = NULL;
  g_autolist (GTlsCertificate) certificates = NULL;
  g_autofree char *contents = NULL;
  GTlsDatabase *database = NULL;
  gsize length;

  if (hw_file_read (absolute, HW_CA_FILE_MIB, &contents, &length, &failure))
    certificates = g_tls_certificate_list_new_from_file (absolute, &failure);
  if (certificates != NULL)
    database = g_tls_file_database_new (absolute, &failure);
  if (database == NULL)
    g_set_error (error, HEADWAY_ERROR, HEADWAY_ERROR_FAILED, _ ("cannot use the CA file %s: %s"),
                 path,
                 failure != NULL ? failure->message
                                 : _ ("it contains no certificate in PEM format"));
  return database;
}

static GObject *
create_session (
  const HwWebModule *module, HwLink *link, GUri *uri, const char *socket_path, GError **error)
{
  gboolean is_direct = is_local (g_uri_get_host (uri));
  gboolean is_tls = g_str_equal (g_uri_get_scheme (uri), "https");
  g_autoptr (GTlsDatabase) authorities = NULL;

  if ((!is_direct || is_tls) && !hw_process_claim_thread_pool (error))
    return NULL;
  if (is_tls && link->ca_file != NULL &&
      (authorities = open_ca_file (link->ca_file, error)) == NULL)
    return NULL;
  return module->create_session (socket_path,
                                 !is_direct && !is_exempt_from_proxy (g_uri_get_host (uri)),
                                 authorities);
}

/* A server may close an idle connection just as a request arrives, and the client cannot tell that
 * from a break after the request was executed. libsoup then repeats GET, PUT and DELETE on its own,
 * and fails any other method (decision 171). */
static gboolean
may_reuse (const HwWebRequest *request, gint64 idle_us)
{
  if (g_str_equal (request->method, "GET") || g_str_equal (request->method, "PUT"))
    return TRUE;
  /* A second DELETE would report that nothing was there, or remove what has been created since. */
  if (g_str_equal (request->method, "DELETE"))
    return FALSE;
  return idle_us < (request->is_retried ? IDLE_MAX_US : IDLE_SAFE_US);
}

const HwWebModule *
hw_web_send (HwPump *pump,
             const HwWebRequest *request,
             GCancellable *cancellable,
             GAsyncReadyCallback callback,
             gpointer user_data,
             GError **error)
{
  HwLink *link = hw_pump_get_link (pump);
  GObject **session = hw_pump_get_session (pump);
  const char *socket_path;
  g_autoptr (GUri) uri = create_uri (link->uri, request->path, &socket_path, error);
  g_autofree char *token = uri != NULL ? hw_link_dup_token (link, error) : NULL;
  const HwWebModule *module = token != NULL ? load_module (error) : NULL;

  if (module == NULL)
    return NULL;
  hw_pump_enter (pump);
  if (*session == NULL)
    *session = create_session (module, link, uri, socket_path, error);
  if (*session != NULL)
    {
      gint64 idle_us = hw_pump_note_request (pump);

      module->send (*session, uri, token, request, may_reuse (request, idle_us), cancellable,
                    hw_pump_on_ready, hw_pump_track (pump, cancellable, callback, user_data));
    }
  hw_pump_leave (pump);
  return *session != NULL ? module : NULL;
}

gboolean
hw_web_check_bus (const char *bus, GError **error)
{
  if (*bus != '\0' && strchr (bus, '/') == NULL && !g_str_equal (bus, ".") &&
      !g_str_equal (bus, ".."))
    return TRUE;
  return hw_failure_refuse (error, HEADWAY_ERROR_INVALID_NAME, _ ("\"%s\" is not a valid bus name"),
                            bus);
}

char *
hw_web_dup_bus_path (const char *bus, const char *suffix)
{
  g_autofree char *name = g_uri_escape_string (bus, NULL, FALSE);

  return g_strconcat ("/bus/", name, suffix, NULL);
}

void
hw_web_append_parameter (GString *path, const char *name, const char *value)
{
  if (value == NULL)
    return;
  g_string_append_printf (path, "%c%s=", strchr (path->str, '?') != NULL ? '&' : '?', name);
  g_string_append_uri_escaped (path, value, NULL, FALSE);
}

void
hw_web_append_parameters (GString *path, const char *name, const char *const *values)
{
  for (; values != NULL && *values != NULL; values++)
    hw_web_append_parameter (path, name, *values);
}

static const char *
describe_certificate (GTlsCertificateFlags faults)
{
  if (faults == G_TLS_CERTIFICATE_BAD_IDENTITY)
    return _ ("the server's certificate is for another host; use a host name that it lists");
  if (faults == G_TLS_CERTIFICATE_EXPIRED || faults == G_TLS_CERTIFICATE_NOT_ACTIVATED)
    return _ (
      "the server's certificate has expired or is not valid yet; renew it, or correct the clock");
  return _ ("the server's certificate is not trusted, has expired or is for another host; "
            "for a private certificate authority, use --ca-file or the ca-file property");
}

GError *
hw_web_convert_error (const GError *error)
{
  const GIOErrorEnum unconnected[] = { G_IO_ERROR_CONNECTION_REFUSED, G_IO_ERROR_NOT_FOUND,
                                       G_IO_ERROR_PERMISSION_DENIED, G_IO_ERROR_NETWORK_UNREACHABLE,
                                       G_IO_ERROR_WOULD_BLOCK };
  gboolean has_faults = error->domain == HW_WEB_CERTIFICATE_ERROR;
  gboolean is_too_large = g_error_matches (error, G_IO_ERROR, G_IO_ERROR_MESSAGE_TOO_LARGE);
  gboolean is_lasting = has_faults || is_too_large ||
                        (error->domain == G_TLS_ERROR && error->code != G_TLS_ERROR_EOF &&
                         error->code != G_TLS_ERROR_MISC);
  GError *converted =
    g_error_new (HEADWAY_ERROR, is_lasting ? HEADWAY_ERROR_FAILED : HEADWAY_ERROR_UNAVAILABLE,
                 _ ("the HTTP request failed: %s"), error->message);
  gboolean was_sent = !is_lasting && error->domain != G_RESOLVER_ERROR;

  if (has_faults || g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_BAD_CERTIFICATE))
    {
      g_free (converted->message);
      converted->message =
        g_strdup (describe_certificate (has_faults ? (GTlsCertificateFlags) error->code : 0));
    }
  if (is_too_large)
    {
      g_free (converted->message);
      converted->message = g_strdup (_ ("the response is larger than 256 MiB; ask for less, or "
                                        "check that the address belongs to headwayd"));
    }
  if (g_error_matches (error, G_TLS_ERROR, G_TLS_ERROR_NOT_TLS))
    {
      g_free (converted->message);
      converted->message = g_strdup_printf (
        _ ("the TLS connection failed; if the server does not use TLS on this port, try http:// "
           "(%s)"),
        error->message);
    }
  for (gsize i = 0; i < G_N_ELEMENTS (unconnected); i++)
    was_sent &= !g_error_matches (error, G_IO_ERROR, (int) unconnected[i]);
  hw_failure_of (converted)->is_unanswered = was_sent;
  return converted;
}

void
hw_web_note_reached (HwPump *pump)
{
  g_atomic_int_set (&hw_pump_get_link (pump)->was_reached, TRUE);
}

static gboolean
is_error_of_headwayd (const char *body)
{
  g_autofree char *code = hw_json_text_dup_string (body, "code");
  g_autofree char *text = hw_json_text_dup_string (body, "error");

  return code != NULL && text != NULL;
}

/* A proxy such as Traefik has no route while the container of headwayd is replaced. Before any
 * answer of headwayd, a wrong address is the likelier cause. */
static GError *
convert_foreign_404 (HwLink *link)
{
  GError *error = hw_failure_from_json (404, "");

  if (g_atomic_int_get (&link->was_reached))
    error->code = HEADWAY_ERROR_UNAVAILABLE;
  return error;
}

GError *
hw_web_convert_refusal (HwPump *pump, guint status, const char *body)
{
  HwLink *link = hw_pump_get_link (pump);
  g_autofree char *token =
    status == 401 && link->token_file != NULL ? hw_link_dup_token (link, NULL) : NULL;
  GError *error;

  if (is_error_of_headwayd (body))
    hw_web_note_reached (pump);
  else if (status == 404)
    return convert_foreign_404 (link);
  error = hw_failure_from_json (status, body);
  if (g_strcmp0 (token, "") == 0)
    g_prefix_error (&error, _ ("the token file %s is empty: "), link->token_file);
  return error;
}

GError *
hw_web_convert_stream_refusal (HwPump *pump, guint status, const char *body)
{
  g_autofree char *code = hw_json_text_dup_string (body, "code");
  GError *error;

  if (status < 500 || is_error_of_headwayd (body))
    return hw_web_convert_refusal (pump, status, body);
  /* A code of the proxy must not pass for one of headwayd. */
  error = hw_failure_from_json (status, code == NULL ? body : "");
  error->code = HEADWAY_ERROR_UNAVAILABLE;
  return error;
}
