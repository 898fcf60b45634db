/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/serialize.h"

#include "base/error.h"
#include "base/names.h"

/* --- Requests -------------------------------------------------------------------------------- */

/* A condition is part of the name, so that a leader that does not know it refuses the request. */
static const char *const put_names[] = {
  [HW_UNCONDITIONAL] = "CreateGroup",
  [HW_IF_ABSENT] = "CreateGroupIfAbsent",
  [HW_IF_PRESENT] = "CreateGroupIfPresent",
  NULL,
};

GVariant *
hw_request_serialize (const HwRequest *self)
{
  const HwOperation *operation = &hw_operations[self->operation];
  const char *name =
    self->condition != HW_UNCONDITIONAL ? put_names[self->condition] : operation->name;

  return g_variant_new ("(smsms@a{sv})", name, self->group, self->connection,
                        hw_fields_to_dict (operation->request, self, self->given, NULL));
}

gboolean
hw_request_deserialize (HwRequest *self, GVariant *value, GError **error)
{
  g_autoptr (GVariant) dict = NULL;
  const char *name, *group, *connection;
  HwOperationId id;
  guint condition;

  g_variant_get (value, "(&sm&sm&s@a{sv})", &name, &group, &connection, &dict);
  condition = hw_name_find (put_names, name);
  id = put_names[condition] != NULL ? HW_OPERATION_PUT_GROUP : hw_operation_find (name);
  if (id == HW_N_OPERATIONS || (group != NULL) != hw_operation_has_group (&hw_operations[id]))
    {
      g_set_error (error, HW_ERROR, HW_ERROR_NOT_SUPPORTED,
                   "this version of headwayd does not know the operation \"%.64s\"", name);
      return FALSE;
    }
  hw_request_init (self, id, group);
  if (id == HW_OPERATION_PUT_GROUP)
    self->condition = (HwCondition) condition;
  self->connection = connection;
  return hw_fields_parse (dict, hw_operations[id].request, self, &self->given, error);
}

GVariant *
hw_scheduled_batch_serialize (const HwBatch *self)
{
  g_autofree char *event = hw_event_to_record (self->events->pdata[0], 0);

  if (self->schedule.cron != NULL)
    return g_variant_new (HW_CALENDAR_BATCH_TYPE, self->schedule.at_ms, self->schedule.every_ms,
                          self->schedule.replaces, self->key, event, self->schedule.cron,
                          self->schedule.time_zone);
  return g_variant_new (HW_SCHEDULED_BATCH_TYPE, self->schedule.at_ms, self->schedule.every_ms,
                        self->schedule.replaces, self->key, event);
}

gboolean
hw_scheduled_batch_deserialize (HwBatch *self,
                                GVariant *value,
                                HwPrincipalTable *principals,
                                GError **error)
{
  const char *record;
  HwEvent *event;

  if (g_variant_is_of_type (value, G_VARIANT_TYPE (HW_CALENDAR_BATCH_TYPE)))
    g_variant_get (value, "(xxbms&sss)", &self->schedule.at_ms, &self->schedule.every_ms,
                   &self->schedule.replaces, &self->key, &record, &self->schedule.cron,
                   &self->schedule.time_zone);
  else
    g_variant_get (value, "(xxbms&s)", &self->schedule.at_ms, &self->schedule.every_ms,
                   &self->schedule.replaces, &self->key, &record);
  event = hw_event_from_record (record, principals);
  if (event != NULL)
    hw_batch_add (self, event);
  else
    g_set_error_literal (error, HW_ERROR, HW_ERROR_INVALID_DATA,
                         "the leader cannot read the event");
  return event != NULL;
}

/* --- Callers --------------------------------------------------------------------------------- */

/* Returns: (transfer full): a name for the owner @self that is valid on all machines. A user is
 * identified by name, because uids differ among machines. A declared token is the same everywhere,
 * and a local token is told apart by the microsecond of its creation, which follows a slash in its
 * name. A token from version 0.2 lacks that time, so it gets the suffix "@NODE" instead. */
static char *
name_owner (const HwCaller *self, const char *node)
{
  g_auto (HwOwner) owner = hw_owner_of_caller (self);
  const HwStanding *standing = self->standing;

  if (g_str_has_prefix (owner.name, HW_TOKEN_NAME_PREFIX))
    return g_strconcat (owner.name, strchr (owner.name, '/') == NULL ? "@" : NULL, node, NULL);
  for (; standing != NULL; standing = standing->issuer)
    for (char **name = standing->names; *name != NULL; name++)
      if (g_str_has_prefix (*name, "user:"))
        return g_strdup (*name);
  return g_strdup (owner.name);
}

GVariant *
hw_caller_export (const HwCaller *self,
                  const HwPrincipal *principal,
                  const HwRights *rights,
                  const HwLog *log,
                  const char *node)
{
  GVariantBuilder reaches = G_VARIANT_BUILDER_INIT ((const GVariantType *) "a(bas)");
  const HwStanding *standing = self->standing;
  g_autofree char *owner = name_owner (self, node);

  for (guint verb = 0; verb < HW_N_VERBS && !self->may_all; verb++)
    {
      const HwReach *reach = hw_rights_ask (rights, self, verb, log->name);

      g_variant_builder_add (&reaches, "(b@as)", reach->is_all,
                             g_variant_new_strv ((const char *const *) reach->patterns,
                                                 reach->patterns != NULL ? -1 : 0));
    }
  /* A leader of 0.11 ignores a further reach, so that carries the expiry of a token. */
  if (!self->may_all && standing != NULL && hw_standing_get_token (standing)->expires_us > 0)
    {
      g_autofree char *text =
        g_strdup_printf ("%" G_GINT64_FORMAT, hw_standing_get_token (standing)->expires_us);

      g_variant_builder_add_parsed (&reaches, "(false, [%s])", text);
    }
  return g_variant_new (HW_CALLER_TYPE, hw_caller_get_account (self), self->may_all,
                        principal->name, standing != NULL ? hw_standing_get_name (standing) : "",
                        owner, standing != NULL ? hw_standing_get_token (standing)->token_id : 0,
                        &reaches);
}

void
hw_caller_import (HwCaller *self, GVariant *value, HwPrincipalTable *principals)
{
  HwStanding *standing = self->standing = hw_standing_new (g_new0 (char *, 2));
  g_autoptr (GVariantIter) reaches = NULL;
  g_autofree const char **expiry = NULL;
  const char *principal;

  g_variant_get (value, "(ub&sssta(bas))", &self->uid, &self->may_all, &principal, standing->names,
                 &standing->owner, &standing->token_id, &reaches);
  for (HwReach *at = standing->reaches;
       at < standing->reaches + HW_N_VERBS &&
       g_variant_iter_next (reaches, "(b^as)", &at->is_all, &at->patterns);
       at++)
    continue;
  if (g_variant_iter_n_children (reaches) > HW_N_VERBS &&
      g_variant_iter_next (reaches, "(b^a&s)", NULL, &expiry) && expiry[0] != NULL)
    standing->expires_us = g_ascii_strtoll (expiry[0], NULL, 10);
  self->principal = hw_principal_table_intern (principals, principal, NULL);
  if (self->principal == NULL)
    self->principal = hw_principal_ref (principals->system);
}

/* --- Replies --------------------------------------------------------------------------------- */

static GVariant *
save_event (HwEvent *event)
{
  return g_variant_new_take_string (hw_event_to_record (event, event->id));
}

GVariant *
hw_reply_serialize (const HwReply *self, HwOperationId operation, const GError *error)
{
  static const HwEventFormat records = { "s", save_event };
  const HwErrorDetails *details = hw_error_get_details (error);

  if (self != NULL)
    return g_variant_new ("(@a{sv}m@(ss(xxxxxb)))",
                          hw_fields_to_dict (hw_operations[operation].reply, self, HW_FIELDS_ALL,
                                             &records),
                          NULL);
  return g_variant_new (HW_REPLY_TYPE, NULL, TRUE, hw_error_table[error->code].word, error->message,
                        details->position, details->limit, details->index, details->retry_after_ms,
                        details->reason_length, details->is_capacity);
}

/* Owns the memory that a deserialized reply points to. */
typedef struct
{
  HwPrincipalTable *principals; /* borrowed */
  GPtrArray *events;            /* owned, as are the others */
  GPtrArray *lists;
  GPtrArray *vectors;
} Loader;

static gboolean load_fields (Loader *self, const HwField *fields, GVariant *from, gpointer values);

/* Precondition: @value has the type of @field. */
static gboolean
load_field (Loader *self, const HwField *field, GVariant *value, gpointer values)
{
  gpointer *member = G_STRUCT_MEMBER_P (values, field->offset);
  gboolean is_valid = TRUE;
  GArray *items;

  if (field->type == HW_FIELD_TIME)
    hw_field_set_number (field, values, (guint64) (g_variant_get_int64 (value) / 1000));
  else if (field->type == HW_FIELD_STRV)
    g_ptr_array_add (self->vectors, *member = g_variant_get_strv (value, NULL));
  else if (field->type == HW_FIELD_EVENT)
    {
      *member = hw_event_from_record (g_variant_get_string (value, NULL), self->principals);
      is_valid = *member != NULL;
      if (is_valid)
        g_ptr_array_add (self->events, *member);
    }
  else if (field->fields == NULL)
    is_valid = hw_field_set (field, field->key, value, values, NULL);
  else
    {
      *member = items = g_array_new (FALSE, TRUE, (guint) field->size);
      g_ptr_array_add (self->lists, g_array_set_size (items, (guint) g_variant_n_children (value)));
      for (gsize i = 0; i < items->len && is_valid; i++)
        {
          g_autoptr (GVariant) item = g_variant_get_child_value (value, i);

          is_valid = load_fields (self, field->fields, item, items->data + i * field->size);
        }
    }
  return is_valid;
}

/* @from: a tuple or a dictionary. A field that an older version lacks stays zero. */
static gboolean
load_fields (Loader *self, const HwField *fields, GVariant *from, gpointer values)
{
  gboolean is_valid = TRUE;

  for (const HwField *at = fields; at->key != NULL && is_valid; at++)
    {
      g_autoptr (GString) type = g_string_new (NULL);
      g_autoptr (GVariant) value = NULL;

      if (at->type == HW_FIELD_STRUCT)
        {
          is_valid = load_fields (self, at->fields, from, G_STRUCT_MEMBER_P (values, at->offset));
          continue;
        }
      hw_field_append_signature (at, "s", type);
      value = g_variant_is_of_type (from, G_VARIANT_TYPE_VARDICT)
                ? g_variant_lookup_value (from, at->key, NULL)
                : g_variant_get_child_value (from, (gsize) (at - fields));
      is_valid = value == NULL || (g_str_equal (g_variant_get_type_string (value), type->str) &&
                                   load_field (self, at, value, values));
    }
  return is_valid;
}

/* Returns: (transfer full) (nullable). */
static GError *
load_error (GVariant *reply)
{
  const char *word, *message;
  HwErrorDetails details = { 0 };
  gboolean is_error;
  GError *error;
  int code = 0;

  g_variant_get_child (reply, 1, "m(&s&s(xxxxxb))", &is_error, &word, &message, &details.position,
                       &details.limit, &details.index, &details.retry_after_ms,
                       &details.reason_length, &details.is_capacity);
  if (!is_error)
    return NULL;
  while (code < HW_N_ERRORS && !g_str_equal (hw_error_table[code].word, word))
    code++;
  error = g_error_new_literal (HW_ERROR, code < HW_N_ERRORS ? code : HW_ERROR_UNAVAILABLE, message);
  details.reason_length = MIN (details.reason_length, (gint64) strlen (message));
  *hw_error_get_details (error) = details;
  return error;
}

void
hw_reply_deserialize (GVariant *value,
                      HwOperationId operation,
                      HwPrincipalTable *principals,
                      HwReplyFunc func,
                      gpointer user_data)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new_with_free_func ((GDestroyNotify) hw_event_unref);
  g_autoptr (GPtrArray) lists = g_ptr_array_new_with_free_func ((GDestroyNotify) g_array_unref);
  g_autoptr (GPtrArray) vectors = g_ptr_array_new_with_free_func (g_free);
  g_autoptr (GVariant) dict = g_variant_get_child_value (value, 0);
  g_autoptr (GError) error = load_error (value);
  Loader loader = {
    .principals = principals, .events = events, .lists = lists, .vectors = vectors
  };
  HwReply reply = { 0 };

  if (error == NULL && !load_fields (&loader, hw_operations[operation].reply, dict, &reply))
    g_set_error_literal (&error, HW_ERROR, HW_ERROR_UNAVAILABLE,
                         "the reply cannot be read, so the outcome of the request is unknown");
  func (error == NULL ? &reply : NULL, error, user_data);
}
