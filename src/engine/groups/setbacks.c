/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/groups/setbacks.h"

#include "engine/groups/changes.h"

static constexpr guint PRINCIPALS_MAX = 128;

/* The record has part of the group's key, then the members of HwSetbacks in their order. */
#define RECORD_TYPE "(ttbuuua(uu)u)"

typedef struct
{
  guint32 principal; /* the hash of its name */
  guint32 serial;
} Cancellation;

static guint32
create_loss_token (void)
{
  return g_random_int () | 1;
}

/* A loaded group may lack its record, because a leader of 0.11 has deleted it. The random token
 * then keeps a wait that was under way from succeeding. */
HwSetbacks *
hw_setbacks_new (gboolean is_new)
{
  return HW_PART (HwSetbacks, .loss_token = is_new ? 0 : create_loss_token (),
                  .by_principal = g_array_new (FALSE, FALSE, sizeof (Cancellation)),
                  .is_dirty = TRUE);
}

void
hw_setbacks_free (HwSetbacks *self)
{
  g_array_unref (self->by_principal);
  g_free (self);
}

static HwSetbacks *
change (HwGroup *group)
{
  group->setbacks->is_dirty = TRUE;
  hw_group_touch (group);
  return group->setbacks;
}

/* --- Losses ---------------------------------------------------------------------------------- */

void
hw_group_add_loss (HwGroup *self, guint64 n)
{
  HwSetbacks *setbacks = change (self);

  setbacks->n_lost += n;
  setbacks->has_unknown_loss |= n == 0;
}

guint64
hw_group_discard_losses (HwGroup *self)
{
  guint64 n_lost = self->setbacks->n_lost;

  if (hw_setbacks_has_loss (self->setbacks))
    change (self)->loss_token = create_loss_token ();
  self->setbacks->n_lost = 0;
  self->setbacks->has_unknown_loss = FALSE;
  return n_lost;
}

/* --- Cancellations --------------------------------------------------------------------------- */

guint32
hw_group_begin_cancellation (HwGroup *self)
{
  HwSetbacks *setbacks = change (self);

  setbacks->last_serial = MAX (setbacks->last_serial + 1, 1);
  return setbacks->last_serial;
}

static void
raise_serial (guint32 *highest, guint32 serial)
{
  if (hw_serial_is_after (serial, *highest))
    *highest = serial;
}

/* Returns: (nullable). */
static Cancellation *
find_cancellation (const HwSetbacks *self, const HwPrincipal *principal)
{
  guint32 hash = g_str_hash (principal->name);

  for (guint i = self->by_principal->len; i-- > 0;)
    if (g_array_index (self->by_principal, Cancellation, i).principal == hash)
      return &g_array_index (self->by_principal, Cancellation, i);
  return NULL;
}

/* Returns: the entry for a further principal, which may be that of the longest unchanged one. */
static Cancellation *
add_cancellation (HwSetbacks *self, const HwPrincipal *principal)
{
  GArray *all = self->by_principal;
  Cancellation *entry;

  if (all->len < PRINCIPALS_MAX)
    {
      g_array_set_size (all, all->len + 1);
      entry = &g_array_index (all, Cancellation, all->len - 1);
    }
  else
    {
      entry = &g_array_index (all, Cancellation, 0);
      for (guint i = 1; i < all->len; i++)
        if (hw_serial_is_after (entry->serial, g_array_index (all, Cancellation, i).serial))
          entry = &g_array_index (all, Cancellation, i);
      raise_serial (&self->last_of_others, entry->serial);
    }
  *entry = (Cancellation){ g_str_hash (principal->name), self->last_of_others };
  return entry;
}

void
hw_group_end_cancellation (HwGroup *self, guint64 id, guint32 serial)
{
  HwSetbacks *setbacks = change (self);
  HwUnfinishedEvent event = hw_unfinished_next (&self->groups->unfinished, id);
  Cancellation *entry;

  raise_serial (&setbacks->last_cancelled, serial);
  /* After a restart, the scan may not have found the event yet. */
  if (event.id != id)
    {
      g_array_set_size (setbacks->by_principal, 0);
      setbacks->last_of_others = setbacks->last_cancelled;
      return;
    }
  entry = find_cancellation (setbacks, event.principal);
  if (entry == NULL)
    entry = add_cancellation (setbacks, event.principal);
  raise_serial (&entry->serial, serial);
}

guint32
hw_setbacks_get_last_cancelled (const HwSetbacks *self, const HwPrincipal *principal)
{
  const Cancellation *entry;

  if (principal == NULL)
    return self->last_cancelled;
  entry = find_cancellation (self, principal);
  return entry != NULL ? entry->serial : self->last_of_others;
}

/* --- The record ------------------------------------------------------------------------------ */

void
hw_group_touch_setbacks (HwGroup *self)
{
  change (self);
}

char *
hw_group_save_setbacks (HwGroup *self)
{
  HwSetbacks *setbacks = self->setbacks;
  GVariant *principals =
    g_variant_new_fixed_array (G_VARIANT_TYPE ("(uu)"), setbacks->by_principal->data,
                               setbacks->by_principal->len, sizeof (Cancellation));
  g_autoptr (GVariant) record = g_variant_ref_sink (
    g_variant_new ("(ttbuuu@a(uu)u)", self->key[0], setbacks->n_lost, setbacks->has_unknown_loss,
                   setbacks->loss_token, setbacks->last_serial, setbacks->last_cancelled,
                   principals, setbacks->last_of_others));

  setbacks->is_dirty = FALSE;
  return g_variant_print (record, FALSE);
}

gboolean
hw_group_load_setbacks (HwGroup *self, const char *text)
{
  g_autoptr (GVariant) record =
    g_variant_parse (G_VARIANT_TYPE (RECORD_TYPE), text, NULL, NULL, NULL);
  g_autoptr (GVariant) principals = NULL;
  HwSetbacks loaded = { .by_principal = self->setbacks->by_principal };
  gconstpointer entries;
  guint64 key;
  gsize n;

  if (record == NULL)
    return FALSE;
  g_variant_get (record, "(ttbuuu@a(uu)u)", &key, &loaded.n_lost, &loaded.has_unknown_loss,
                 &loaded.loss_token, &loaded.last_serial, &loaded.last_cancelled, &principals,
                 &loaded.last_of_others);
  if (key != self->key[0])
    return FALSE;
  entries = g_variant_get_fixed_array (principals, &n, sizeof (Cancellation));
  g_array_append_vals (g_array_set_size (loaded.by_principal, 0), entries, (guint) n);
  *self->setbacks = loaded;
  return TRUE;
}
