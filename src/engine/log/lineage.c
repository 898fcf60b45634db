/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "engine/log/lineage.h"

#include <string.h>

/* The first character of a tag is never a hexadecimal digit, so that a tag cannot be mistaken for
 * the start of a plain UUID or for NO_CLUSTER. */
#define NOT_HEX    "ghijklmnopqrstuvwxyzGHIJKLMNOPQRSTUVWXYZ"
#define ALPHABET   NOT_HEX "0123456789abcdefABCDEF"
#define NO_CLUSTER "00"

#define TAGS_LENGTH (HW_LINEAGE_FOLDER_LENGTH + HW_LINEAGE_CLUSTER_LENGTH)
#define UUID_LENGTH 36

/* An epoch that continues a closed bus ends with this mark and the short epoch of that bus. */
#define CLOSED_MARK '_'

/* Writes a hash of @identity as @length characters. Tags are computed again at each start and
 * compared with those in older epochs, so the hash must not change. */
static void
write_tag (char *tag, gsize length, const char *identity)
{
  g_autofree char *digest = g_compute_checksum_for_string (G_CHECKSUM_SHA256, identity, -1);
  guint hash = g_str_hash (digest);

  for (gsize i = 0; i < length; i++)
    {
      guint base = i == 0 ? sizeof NOT_HEX - 1 : sizeof ALPHABET - 1;

      tag[i] = ALPHABET[hash % base];
      hash /= base;
    }
}

void
hw_lineage_set_folder (HwLineage *self, const char *identity)
{
  write_tag (self->folder, HW_LINEAGE_FOLDER_LENGTH, identity);
}

void
hw_lineage_set_cluster (HwLineage *self, const char *identity)
{
  write_tag (self->cluster, HW_LINEAGE_CLUSTER_LENGTH, identity);
}

char *
hw_lineage_new_epoch (const HwLineage *self, const char *closed_epoch)
{
  const char *cluster = *self->cluster != '\0' ? self->cluster : NO_CLUSTER;
  char *epoch = g_uuid_string_random ();
  char *tail = epoch + UUID_LENGTH - HW_EPOCH_SHORT;

  memcpy (epoch, self->folder, HW_LINEAGE_FOLDER_LENGTH);
  memcpy (epoch + HW_LINEAGE_FOLDER_LENGTH, cluster, HW_LINEAGE_CLUSTER_LENGTH);
  for (gsize i = TAGS_LENGTH; i < HW_EPOCH_SHORT; i++)
    epoch[i] = ALPHABET[g_random_int_range (0, sizeof ALPHABET - 1)];
  if (hw_epoch_is_valid (closed_epoch))
    {
      tail[-1] = CLOSED_MARK;
      g_strlcpy (tail, closed_epoch, HW_EPOCH_SHORT + 1);
    }
  return epoch;
}

void
hw_lineage_pin_epoch (char *epoch, const char *name, guint64 last_id)
{
  g_autofree char *identity = g_strdup_printf ("%s %" G_GUINT64_FORMAT, name, last_id);

  write_tag (epoch + TAGS_LENGTH, HW_EPOCH_SHORT - TAGS_LENGTH, identity);
}

gboolean
hw_lineage_is_predecessor (const char *epoch, const char *bus_epoch)
{
  const char *mark = strchr (bus_epoch, CLOSED_MARK);

  return mark != NULL && g_str_has_prefix (epoch, mark + 1);
}

gboolean
hw_lineage_is_foreign (const HwLineage *self,
                       const char *epoch,
                       const char *bus_epoch,
                       gboolean is_in_cluster)
{
  const char *cluster;

  /* A plain UUID does not say where it was made. */
  if (!hw_epoch_is_tagged (epoch))
    return FALSE;
  /* The predecessor is never foreign, whatever its tags say, because it may have got its epoch
   * before its machine had reached the cluster. */
  if (hw_lineage_is_predecessor (epoch, bus_epoch))
    return FALSE;
  /* Until the cluster has answered, there is no tag to compare with. */
  if (is_in_cluster && *self->cluster == '\0')
    return FALSE;
  cluster = epoch + HW_LINEAGE_FOLDER_LENGTH;
  if (is_in_cluster && !g_str_has_prefix (cluster, NO_CLUSTER))
    return !g_str_has_prefix (cluster, self->cluster);
  /* Only the folder can tell. The tag in @bus_epoch is accepted too, because another machine of the
   * cluster may have made that epoch. */
  return !g_str_has_prefix (epoch, self->folder) &&
         strncmp (epoch, bus_epoch, HW_LINEAGE_FOLDER_LENGTH) != 0;
}

gboolean
hw_lineage_is_after_close (const char *epoch, const char *bus_epoch)
{
  return strchr (bus_epoch, CLOSED_MARK) != NULL && !hw_lineage_is_predecessor (epoch, bus_epoch);
}
