/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/credentials.h"

#include "access/key-files.h"
#include "access/secret.h"
#include "access/tokens.h"
#include "base/token.h"
#include "daemon/settings-watch.h"
#include "http/listener.h"

#include <errno.h>
#include <sys/stat.h>

struct _HwCredentials
{
  const HwDaemonOptions *options; /* borrowed, outlives self */
  HwHttpSettings *http;           /* borrowed, outlives self */
  char *token_file;               /* owned, nullable: clients need no token */
  HwSettingsWatch *token_watch;   /* owned, nullable: of `token_file` */
  gboolean has_told_of_token;     /* a warning has said that the token cannot be stored */
};

static HwTlsIdentity *
load_tls (const HwSettings *settings, GError **error)
{
  return hw_tls_identity_load (hw_settings_get_string (settings, "tls-certificate"),
                               hw_settings_get_string (settings, "tls-key"), error);
}

/* Logs a warning if the certificate has a fault. @consequence: ends the message. Returns: whether
 * it has a fault. */
static gboolean
warn_about_tls (const HwTlsIdentity *tls, const char *consequence)
{
  g_autofree char *description = hw_tls_identity_describe (tls);
  const char *fault = hw_tls_identity_find_fault (tls);

  if (fault != NULL)
    g_warning ("the TLS certificate %s in tls-certificate %s; %s", description, fault, consequence);
  return fault != NULL;
}

/* Returns: (nullable): the file of the ticket key; NULL if that key is in the state directory. */
static const char *
get_key_file (const HwSettings *settings)
{
  const char *path = hw_settings_get_string (settings, "ticket-key-file");

  return *path != '\0' ? path : NULL;
}

/* Checks that a secret can be read from @path, unless @path is NULL. @name: the option or setting
 * that names the file, for the error message. */
static gboolean
check_secret (const char *name, const char *path, GError **error)
{
  g_autofree char *secret = path != NULL ? hw_secret_read (path, error) : NULL;

  if (path == NULL || secret != NULL)
    return TRUE;
  g_prefix_error (error, "%s: ", name);
  return FALSE;
}

gboolean
hw_credentials_check (const HwDaemonOptions *options, const HwSettings *settings, GError **error)
{
  g_autoptr (HwTlsIdentity) tls = NULL;

  if (hw_daemon_options_has_address (options, settings, HW_HTTP_TLS) &&
      (tls = load_tls (settings, error)) == NULL)
    return FALSE;
  if (tls != NULL)
    warn_about_tls (tls, "clients will refuse it");
  return !options->has_http || !options->has_auth ||
         (check_secret ("--token-file", options->token_file, error) &&
          check_secret ("ticket-key-file", get_key_file (settings), error));
}

/* A faulty certificate, such as an expired one, does not replace a valid one. That case logs a
 * warning and returns TRUE. */
static gboolean
read_tls (HwCredentials *self, const HwSettings *settings, GError **error)
{
  g_autoptr (HwTlsIdentity) tls = load_tls (settings, error);
  const HwTlsIdentity *old = self->http->tls;
  gboolean is_old_valid = old != NULL && hw_tls_identity_find_fault (old) == NULL;
  g_autofree char *description = NULL;

  if (tls == NULL)
    return FALSE;
  /* There is no previous certificate at startup, and hw_credentials_check() has already given the
   * warning then. */
  if (old != NULL &&
      warn_about_tls (tls, is_old_valid ? "the previous one remains in use"
                                        : "clients will refuse it") &&
      is_old_valid)
    return TRUE;
  description = hw_tls_identity_describe (tls);
  g_message ("using the TLS certificate %s", description);
  g_clear_pointer (&self->http->tls, hw_tls_identity_unref);
  self->http->tls = g_steal_pointer (&tls);
  return TRUE;
}

static gboolean
read_keys (HwCredentials *self, const HwSettings *settings, GError **error)
{
  return hw_key_files_read (self->http->tokens, self->options->runtime_dir,
                            self->options->state_dir, get_key_file (settings), error);
}

/* The token of the last run stays valid, so that clients survive a restart. A file that was named
 * with --token-file is never written, because other machines or a secret store may share it. */
static gboolean
read_token (HwCredentials *self, GError **error)
{
  g_autofree char *token = NULL;

  if (self->options->token_file == NULL)
    return hw_tokens_read_own (self->http->tokens, self->token_file, error);
  token = hw_secret_read (self->token_file, error);
  if (token != NULL)
    hw_tokens_set_own (self->http->tokens, token);
  return token != NULL;
}

/* If the generated file is missing, the daemon calls hw_credentials_renew_token() at its next tick,
 * so there is nothing to do here. */
static void
reload_token (gpointer self)
{
  g_autoptr (GError) error = NULL;

  if (!hw_credentials_lack_token (self) && !read_token (self, &error))
    g_warning ("cannot reload the token file, the previous token remains valid: %s",
               error->message);
}

HwCredentials *
hw_credentials_new (const HwDaemonOptions *options,
                    const HwSettings *settings,
                    HwHttpSettings *http,
                    GError **error)
{
  g_autoptr (HwCredentials) self = g_new0 (HwCredentials, 1);

  self->options = options;
  self->http = http;
  http->needs_token = options->has_auth;
  if (hw_daemon_options_has_address (options, settings, HW_HTTP_TLS) &&
      !read_tls (self, settings, error))
    return NULL;
  if (!http->needs_token)
    return g_steal_pointer (&self);
  self->token_file = options->token_file != NULL
                       ? g_canonicalize_filename (options->token_file, NULL)
                       : g_build_filename (options->runtime_dir, "token", NULL);
  self->token_watch = hw_settings_watch_new (self->token_file, reload_token, self);
  if (!read_keys (self, settings, error))
    return NULL;
  if (hw_credentials_lack_token (self))
    hw_credentials_renew_token (self);
  else if (!read_token (self, error))
    return NULL;
  http->token_file = self->token_file;
  return g_steal_pointer (&self);
}

void
hw_credentials_free (HwCredentials *self)
{
  self->http->token_file = NULL;
  g_clear_pointer (&self->token_watch, hw_settings_watch_free);
  g_free (self->token_file);
  g_free (self);
}

void
hw_credentials_reload (HwCredentials *self, const HwSettings *settings)
{
  g_autoptr (GError) error = NULL;

  if (self->http->tls != NULL && !read_tls (self, settings, &error))
    g_warning ("cannot reload the TLS certificate, the previous one remains in use: %s",
               error->message);
  g_clear_error (&error);
  if (self->token_file == NULL)
    return;
  if (!read_keys (self, settings, &error))
    g_warning ("cannot reload the ticket key, the previous one remains in use: %s", error->message);
  /* The token is reloaded here too, because its watch does not see a change behind a symbolic
   * link. */
  reload_token (self);
}

gboolean
hw_credentials_lack_token (HwCredentials *self)
{
  struct stat status;

  return self->token_file != NULL && self->options->token_file == NULL &&
         lstat (self->token_file, &status) < 0 && (errno == ENOENT || errno == ENOTDIR);
}

void
hw_credentials_renew_token (HwCredentials *self)
{
  g_autoptr (GError) error = NULL;
  g_autofree char *unknown = hw_token_generate ();

  if (!read_token (self, &error))
    {
      /* Whoever has removed the file expects its token to stop working, so replace it with one that
       * nobody knows. */
      hw_tokens_set_own (self->http->tokens, unknown);
      if (!self->has_told_of_token)
        g_warning ("TCP clients need a named token until the token file can be created: %s",
                   error->message);
      self->has_told_of_token = TRUE;
      return;
    }
  self->has_told_of_token = FALSE;
  /* The watch is set up again, because the folder of the file may have been created anew. */
  hw_settings_watch_free (self->token_watch);
  self->token_watch = hw_settings_watch_new (self->token_file, reload_token, self);
}
