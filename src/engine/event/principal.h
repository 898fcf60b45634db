/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "base/types.h"

G_BEGIN_DECLS

/* Metrics know principals by class only (decision 47). */
typedef enum
{
  HW_PRINCIPAL_SYSTEM,
  HW_PRINCIPAL_AGENT,
  HW_PRINCIPAL_USER,
} HwPrincipalClass;

/* For tables by HwPrincipalClass. */
#define HW_N_PRINCIPAL_CLASSES (HW_PRINCIPAL_USER + 1)

/**
 * HwPrincipal:
 *
 * The identity that an event acts for. A table interns principals, so equal principals have equal
 * pointers. Counted by references, on the thread of the engine only. Everybody may read the members
 * of both structs; only principal.c changes them, unless a member says otherwise.
 */
struct _HwPrincipal
{
  guint ref_count;
  HwPrincipalClass class;
  HwPrincipalTable *table; /* weak: NULL once the table is gone */
  gint64 restored_us;      /* monotonic: its last publish with `restore`; engine.c sets it */
  char name[];             /* "" for the system principal */
};

/* The table holds its principals weakly, so a principal without references leaves it. */
struct _HwPrincipalTable
{
  guint ref_count;
  GHashTable *principals; /* name (owned by the value) → HwPrincipal (weak), without `system` */
  HwPrincipal *system;    /* owned: the system principal, which has no name */
  HwPrincipal *last;      /* weak, nullable: interned last, because publishers come in runs */
  gsize event_bytes;      /* memory of all events of these principals; event.c counts it */
};

static inline HwPrincipal *
hw_principal_ref (HwPrincipal *self)
{
  self->ref_count++;
  return self;
}

void hw_principal_unref (HwPrincipal *self);

HwPrincipalTable *hw_principal_table_new (void);
HwPrincipalTable *hw_principal_table_ref (HwPrincipalTable *self);
void hw_principal_table_unref (HwPrincipalTable *self);

/* Returns: (transfer full) (nullable): NULL with INVALID_PRINCIPAL. The empty name is invalid here;
 * adapters turn it into the system principal. */
HwPrincipal *hw_principal_table_intern (HwPrincipalTable *self, const char *name, GError **error);
/* The same for a stored @name, which is empty for the system principal. */
HwPrincipal *hw_principal_table_restore (HwPrincipalTable *self, const char *name);
/* Returns: (transfer full): an entry called `BUS/PRINCIPAL`, which stands for that pair wherever
 * principals are compared. Precondition: @self has only such entries. */
HwPrincipal *hw_principal_table_intern_pair (HwPrincipalTable *self,
                                             const char *bus,
                                             const HwPrincipal *principal);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwPrincipal, hw_principal_unref)
G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwPrincipalTable, hw_principal_table_unref)

G_END_DECLS
