/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/context.h"

#include <libsoup/soup.h>

/* --- Settings ------------------------------------------------------------------------------- */

void
hw_http_settings_init (HwHttpSettings *self)
{
  *self = (HwHttpSettings){
    .needs_token = TRUE,
    .is_session = TRUE,
    .max_connections = 1024,
    .heartbeat_ms = 15000,
    .writer_idle_timeout_ms = 60000,
    .drain_window_ms = 5000,
  };
}

void
hw_http_settings_copy (HwHttpSettings *self, const HwHttpSettings *from)
{
  *self = *from;
  self->allowed_origins = g_strdupv (from->allowed_origins);
  self->host_names = g_strdupv (from->host_names);
  self->tokens = g_object_ref (from->tokens);
  self->tls = from->tls != NULL ? hw_tls_identity_ref (from->tls) : NULL;
}

void
hw_http_settings_clear (HwHttpSettings *self)
{
  g_clear_pointer (&self->allowed_origins, g_strfreev);
  g_clear_pointer (&self->host_names, g_strfreev);
  g_clear_object (&self->tokens);
  g_clear_pointer (&self->tls, hw_tls_identity_unref);
}

/* --- Context -------------------------------------------------------------------------------- */

HwHttpContext *
hw_http_context_new (HwEngine *engine, HwStreamHub *hub)
{
  HwHttpContext *self = g_rc_box_new0 (HwHttpContext);

  self->codes = hw_codes_new ();
  self->presences = g_hash_table_new_full (NULL, NULL, NULL, (GDestroyNotify) g_hash_table_unref);
  self->unread = hw_ledger_new ();
  self->growing = hw_ledger_new ();
  self->engine = g_object_ref (engine);
  self->hub = g_object_ref (hub);
  return self;
}

HwHttpContext *
hw_http_context_ref (HwHttpContext *self)
{
  return g_rc_box_acquire (self);
}

static void
context_clear (gpointer data)
{
  HwHttpContext *self = data;

  hw_http_settings_clear (&self->settings);
  g_hash_table_unref (self->presences);
  hw_ledger_unref (self->unread);
  hw_ledger_unref (self->growing);
  g_clear_object (&self->hub);
  g_clear_object (&self->engine);
  g_clear_object (&self->soup);
  hw_codes_free (self->codes);
  g_free (self->socket_path);
  g_free (self->date);
}

void
hw_http_context_unref (HwHttpContext *self)
{
  g_rc_box_release_full (self, context_clear);
}

const char *
hw_http_context_get_date (HwHttpContext *self)
{
  gint64 now_s = g_get_real_time () / G_USEC_PER_SEC;
  g_autoptr (GDateTime) now = NULL;

  if (self->date != NULL && self->date_s == now_s)
    return self->date;

  now = g_date_time_new_from_unix_utc (now_s);
  g_free (self->date);
  self->date = soup_date_time_to_string (now, SOUP_DATE_HTTP);
  self->date_s = now_s;
  return self->date;
}
