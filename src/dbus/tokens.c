/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "dbus/tokens.h"

/* Answers with a token or ticket, with nothing, or with @error. */
static void
answer (const char *text, const GError *error, gpointer call)
{
  if (error != NULL)
    hw_dbus_call_fail (call, g_error_copy (error));
  else
    hw_dbus_call_return (call, text != NULL ? g_variant_new ("(s)", text) : NULL);
}

void
hw_dbus_create_token (HwDBusCall *call)
{
  const char *name, *rights, *expires;

  g_variant_get (call->arguments, "(&s&s&s)", &name, &rights, &expires);
  hw_tokens_create (call->door->tokens, &call->peer->caller, name, rights, expires, answer, call);
}

void
hw_dbus_renew_token (HwDBusCall *call)
{
  const char *name, *expires;

  g_variant_get (call->arguments, "(&s&s)", &name, &expires);
  hw_tokens_renew (call->door->tokens, &call->peer->caller, name, expires, answer, call);
}

void
hw_dbus_revoke_token (HwDBusCall *call)
{
  const char *name;

  g_variant_get (call->arguments, "(&s)", &name);
  hw_tokens_revoke (call->door->tokens, &call->peer->caller, name, answer, call);
}

void
hw_dbus_count_scheduled (HwDBusCall *call)
{
  GError *error = NULL;
  const char *name;
  guint count;

  g_variant_get (call->arguments, "(&s)", &name);
  if (hw_tokens_count_scheduled (call->door->tokens, &call->peer->caller, name, &count, &error))
    hw_dbus_call_return (call, g_variant_new ("(u)", count));
  else
    hw_dbus_call_fail (call, error);
}

void
hw_dbus_list_tokens (HwDBusCall *call)
{
  GVariant *list = hw_tokens_list (call->door->tokens, &call->peer->caller);

  hw_dbus_call_return (call, g_variant_new_tuple (&list, 1));
}

void
hw_dbus_create_ticket (HwDBusCall *call)
{
  g_autofree const char **topics = NULL;
  g_autofree char *ticket = NULL;
  g_autoptr (GError) error = NULL;
  const char *bus, *origin, *expires;

  g_variant_get (call->arguments, "(&s^a&s&s&s)", &bus, &topics, &origin, &expires);
  ticket = hw_tokens_issue_ticket (call->door->tokens, &call->peer->caller, bus, topics, origin,
                                   expires, &error);
  answer (ticket, error, call);
}
