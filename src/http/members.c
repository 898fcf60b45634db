/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "http/members.h"

#include "base/error.h"

/* Bytes of an unknown name that a message shows. */
#define SHOWN_MAX 64

static const char *const type_names[] = {
  [HW_MEMBER_STRING] = "a string",
  [HW_MEMBER_STRINGS] = "an array of strings",
  [HW_MEMBER_NUMBER] = "a non-negative integer",
  [HW_MEMBER_NUMBERS] = "an array of non-negative integers",
  [HW_MEMBER_BOOLEAN] = "true or false",
};

static gboolean
read_strings (const HwJson *array, GStrv *strings)
{
  g_autoptr (GStrvBuilder) builder = g_strv_builder_new ();
  HwJsonIter iter;
  HwJson element;

  hw_json_iter_init (&iter, array);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      g_autofree char *text = hw_json_dup_string (&element, NULL);

      if (text == NULL)
        return FALSE;
      g_strv_builder_add (builder, text);
    }
  *strings = g_strv_builder_end (builder);
  return TRUE;
}

static gboolean
read_numbers (const HwJson *array, GArray **numbers)
{
  HwJsonIter iter;
  HwJson element;
  guint64 number;

  *numbers = g_array_new (FALSE, FALSE, sizeof number);
  hw_json_iter_init (&iter, array);
  while (hw_json_iter_next (&iter, NULL, &element))
    {
      if (!hw_json_get_uint (&element, G_MAXINT64, &number))
        return FALSE;
      g_array_append_val (*numbers, number);
    }
  return TRUE;
}

static gboolean
read_value (const HwMember *member, const HwJson *value)
{
  switch (member->type)
    {
    case HW_MEMBER_STRING:
      *(char **) member->target = hw_json_dup_string (value, NULL);
      return *(char **) member->target != NULL;
    case HW_MEMBER_STRINGS:
      return value->type == HW_JSON_ARRAY && read_strings (value, member->target);
    case HW_MEMBER_NUMBER:
      return hw_json_get_uint (value, G_MAXINT64, member->target);
    case HW_MEMBER_NUMBERS:
      return value->type == HW_JSON_ARRAY && read_numbers (value, member->target);
    case HW_MEMBER_BOOLEAN:
    default:
      return hw_json_get_boolean (value, member->target);
    }
}

/* @problem: such as "the body is not an object". Returns: FALSE. */
static gboolean
refuse (const HwMember *members, const char *problem, GError **error)
{
  g_autoptr (GString) names = g_string_new (NULL);

  for (const HwMember *member = members; member->name != NULL; member++)
    g_string_append_printf (names, "%s%s", member == members ? "" : ", ", member->name);
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "%s; valid members: %s", problem,
               names->str);
  return FALSE;
}

/* @seen: (inout): a bit for each of @members. */
static gboolean
read_member (
  const HwMember *members, const HwJson *name, const HwJson *value, guint32 *seen, GError **error)
{
  guint i = 0;

  while (members[i].name != NULL && !hw_json_string_equals (name, members[i].name))
    i++;
  if (members[i].name == NULL)
    {
      g_autofree char *problem =
        g_strdup_printf ("unknown member %.*s", (int) MIN (name->length, SHOWN_MAX), name->text);

      return refuse (members, problem, error);
    }
  if ((*seen & 1U << i) != 0)
    {
      g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "\"%s\" is given twice",
                   members[i].name);
      return FALSE;
    }
  *seen |= 1U << i;
  if (read_value (&members[i], value))
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION, "\"%s\" must be %s", members[i].name,
               type_names[members[i].type]);
  return FALSE;
}

gboolean
hw_http_members_read (const HwHttpRequest *request, const HwMember *members, GError **error)
{
  HwJson json, name, value;
  guint32 seen = 0;
  HwJsonIter iter;
  const char *text;
  gsize length;

  if (!hw_http_request_get_text (request, &text, &length, error))
    return FALSE;
  if (length == 0)
    return TRUE;
  if (!hw_json_validate (text, length, HW_JSON_DEPTH_MAX, &json, error))
    return FALSE;
  if (json.type != HW_JSON_OBJECT)
    return refuse (members, "the body must be a JSON object", error);

  hw_json_iter_init (&iter, &json);
  while (hw_json_iter_next (&iter, &name, &value))
    if (!read_member (members, &name, &value, &seen, error))
      return FALSE;
  return TRUE;
}

gboolean
hw_http_members_check_filter (const char *name, char **list, GError **error)
{
  if (list == NULL || list[0] != NULL)
    return TRUE;
  g_set_error (error, HW_ERROR, HW_ERROR_INVALID_OPTION,
               "\"%s\" is empty; list at least one, or omit the member to select all %s", name,
               name);
  return FALSE;
}

gboolean
hw_http_members_check_expires (const char *expires, GError **error)
{
  if (expires == NULL || *expires != '\0')
    return TRUE;
  g_set_error_literal (
    error, HW_ERROR, HW_ERROR_INVALID_OPTION,
    "\"expires\" is empty; give a duration such as \"1h\", or omit it for the default");
  return FALSE;
}
