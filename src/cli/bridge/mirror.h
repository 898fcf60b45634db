/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>

G_BEGIN_DECLS

/**
 * HwMirror:
 *
 * A copy of the properties of one running D-Bus service, which follows their changes and passes on
 * its signals. After a signal, it reads that interface again, because services do not announce all
 * changes. GDBusProxy is not used, because it limits neither its memory nor the number of its
 * pending calls.
 */
typedef struct _HwMirror HwMirror;

/**
 * HwMirrorListener:
 * @started: says what to mirror, with hw_mirror_explore() or hw_mirror_follow(); it is called again
 *   for each retry, and after a flood of signals
 * @changed: @properties: (nullable): an `a{sv}` sorted by name; NULL once the interface is gone
 * @signaled: (nullable): @info: (nullable): the signal as introspection describes it
 * @settled: (nullable): the copy may have changed, and no reply is outstanding, so the objects can
 *   be compared with each other. With this function, a `PropertiesChanged` has the interface read
 *   again without delay, so that the comparison includes the changes that were not announced
 * @reports_errors: the user is told once if a call hangs, keeps failing or finds no properties;
 *   leave this unset if it is normal for an object to be missing
 */
typedef struct
{
  void (*started) (HwMirror *mirror, gpointer user_data);
  void (*changed) (HwMirror *mirror,
                   const char *path,
                   const char *interface,
                   GVariant *properties,
                   gpointer user_data);
  void (*signaled) (HwMirror *mirror,
                    const char *path,
                    const char *interface,
                    const char *member,
                    GVariant *arguments,
                    const GDBusSignalInfo *info,
                    gpointer user_data);
  void (*settled) (HwMirror *mirror, gpointer user_data);
  gboolean reports_errors;
} HwMirrorListener;

/* @owner: the unique name behind @name. @listener outlives the mirror. */
HwMirror *hw_mirror_new (GDBusConnection *connection,
                         const char *name,
                         const char *owner,
                         const HwMirrorListener *listener,
                         gpointer user_data);
/* Reports every interface as gone, and frees the mirror. */
void hw_mirror_free (HwMirror *self);
/* Keeps the copy although the owner has left. If there is a new @owner, which is "" otherwise, this
 * reads everything again, so that the listener gets the differences. */
void hw_mirror_set_owner (HwMirror *self, const char *owner);

const char *hw_mirror_get_name (const HwMirror *self);

/* Mirrors all interfaces of the objects at @paths or, if there are none, of all objects. */
void hw_mirror_explore (HwMirror *self, const char *const *paths);
/* Mirrors one interface of one object, without introspection, or reads it again. */
void hw_mirror_follow (HwMirror *self, const char *path, const char *interface);

/* @reply: a tuple of any type. */
typedef void (*HwMirrorReply) (HwMirror *self,
                               const char *path,
                               const char *interface,
                               GVariant *reply);
/* Calls a method without arguments. @method is static. @on_reply is not called after an error.
 * If it is NULL, the outcome is ignored, and an error causes no retry. */
void hw_mirror_call (HwMirror *self,
                     const char *path,
                     const char *interface,
                     const char *method,
                     HwMirrorReply on_reply);

/* Returns: (transfer container): the properties of @interface by path, for each object that has it.
 */
GHashTable *hw_mirror_list (HwMirror *self, const char *interface);

G_END_DECLS
