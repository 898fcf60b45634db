/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "daemon/settings-watch.h"

#include "daemon/access.h"
#include "daemon/settings.h"

#include <errno.h>
#include <glib-unix.h>
#include <poll.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

/* The signs that somebody has written a file in place, or moved one here. */
#define FILE_EVENTS   (IN_MODIFY | IN_CLOSE_WRITE | IN_MOVED_TO)
#define FOLDER_EVENTS (IN_MOVE_SELF | IN_DELETE_SELF)
/* Files of rules, and their folder, may also come and go. */
#define NAME_EVENTS (IN_CREATE | IN_MOVED_FROM | IN_DELETE)

struct _HwSettingsWatch
{
  GSettings *settings; /* owned, nullable: a file is watched */
  char *name;          /* owned, nullable: of the file, in its folder */
  char *rules;         /* owned, nullable: the folder with rules, beside the file */
  int rules_watch;     /* of inotify; -1: there is no such folder */
  int fd;              /* owned: of inotify; -1: none */
  guint source_id;
  gboolean is_writing;  /* somebody has written, and not closed yet */
  gboolean is_in_place; /* a file was written in place since the settings file was last replaced */
  gboolean is_due;      /* `changed` must be called when nobody writes */
  GSourceOnceFunc changed;
  gpointer user_data; /* borrowed, outlives self */
};

static gboolean
on_change_event (GSettings *settings, gpointer keys, int n_keys, HwSettingsWatch *self)
{
  self->changed (self->user_data);
  return TRUE;
}

static void
watch_rules (HwSettingsWatch *self)
{
  self->rules_watch = inotify_add_watch (self->fd, self->rules, FILE_EVENTS | NAME_EVENTS);
}

static gboolean
is_about_settings (HwSettingsWatch *self, const struct inotify_event *event)
{
  /* A new file is still empty, and its writer will close it. A new symbolic link is complete. */
  if (event->wd == self->rules_watch && (event->mask & IN_CREATE) != 0)
    {
      g_autofree char *path = g_build_filename (self->rules, event->name, NULL);

      return g_file_test (path, G_FILE_TEST_IS_SYMLINK);
    }
  /* After an overflow the last events are unknown. */
  if ((event->mask & IN_Q_OVERFLOW) != 0 || event->wd == self->rules_watch)
    return TRUE;
  if (event->len > 0 && strcmp (event->name, HW_ACCESS_FOLDER) == 0)
    {
      watch_rules (self);
      return TRUE;
    }
  return event->len > 0 && strcmp (event->name, self->name) == 0 &&
         (event->mask & FILE_EVENTS) != 0;
}

static void
take_event (HwSettingsWatch *self, const struct inotify_event *event)
{
  if ((event->mask & FOLDER_EVENTS) != 0)
    g_warning ("the directory of %s was moved or deleted; changes are now read only on SIGHUP",
               self->name);
  if (!is_about_settings (self, event))
    return;
  self->is_writing = (event->mask & IN_MODIFY) != 0;
  if ((event->mask & IN_MOVED_TO) != 0 && event->wd != self->rules_watch)
    self->is_in_place = FALSE;
  if ((event->mask & (IN_CLOSE_WRITE | IN_Q_OVERFLOW)) != 0)
    self->is_in_place = TRUE;
  self->is_due = TRUE;
}

static void
read_events (HwSettingsWatch *self)
{
  alignas (struct inotify_event) char buffer[4096];
  gssize length = read (self->fd, buffer, sizeof buffer);
  const struct inotify_event *event;

  for (gssize i = 0; i < length; i += (gssize) (sizeof *event + event->len))
    {
      event = (const struct inotify_event *) (buffer + i);
      take_event (self, event);
    }
}

static gboolean
on_readable (int fd, GIOCondition condition, gpointer user_data)
{
  HwSettingsWatch *self = user_data;

  g_source_set_ready_time (g_main_current_source (), -1);
  read_events (self);
  if (self->is_due && !self->is_writing)
    {
      self->is_due = FALSE;
      self->changed (self->user_data);
    }
  return G_SOURCE_CONTINUE;
}

static void
watch_file (HwSettingsWatch *self, const char *file)
{
  g_autofree char *folder = g_path_get_dirname (file);

  self->name = g_path_get_basename (file);
  self->fd = inotify_init1 (IN_CLOEXEC | IN_NONBLOCK);
  if (self->fd < 0 ||
      inotify_add_watch (self->fd, folder, FILE_EVENTS | FOLDER_EVENTS | NAME_EVENTS) < 0)
    {
      g_message ("cannot watch the directory of %s, so changes are read only on SIGHUP: %s", file,
                 g_strerror (errno));
      return;
    }
  self->rules = g_build_filename (folder, HW_ACCESS_FOLDER, NULL);
  watch_rules (self);
  self->source_id = g_unix_fd_add (self->fd, G_IO_IN, on_readable, self);
}

HwSettingsWatch *
hw_settings_watch_new (const char *file, GSourceOnceFunc changed, gpointer user_data)
{
  g_autoptr (HwSettingsWatch) self = g_new0 (HwSettingsWatch, 1);
  g_autoptr (GSettingsSchema) schema = hw_settings_find_schema ();

  self->fd = self->rules_watch = -1;
  self->changed = changed;
  self->user_data = user_data;
  if (file != NULL)
    watch_file (self, file);
  else if (schema != NULL)
    {
      self->settings = g_settings_new_full (schema, NULL, NULL);
      g_signal_connect (self->settings, "change-event", G_CALLBACK (on_change_event), self);
    }
  return g_steal_pointer (&self);
}

void
hw_settings_watch_free (HwSettingsWatch *self)
{
  if (self->settings != NULL)
    g_signal_handlers_disconnect_by_data (self->settings, self);
  g_clear_object (&self->settings);
  g_clear_handle_id (&self->source_id, g_source_remove);
  if (self->fd >= 0)
    close (self->fd);
  g_free (self->name);
  g_free (self->rules);
  g_free (self);
}

gboolean
hw_settings_watch_confirm (HwSettingsWatch *self)
{
  struct pollfd poll_fd = { .fd = self->fd, .events = POLLIN };

  /* Other files of the directory do not count. One may be the log, to which each reading adds. */
  if (self->fd >= 0)
    read_events (self);
  if (!self->is_writing && !self->is_due && poll (&poll_fd, 1, 0) <= 0)
    return TRUE;
  self->is_due = TRUE;
  g_source_set_ready_time (g_main_context_find_source_by_id (NULL, self->source_id), 0);
  return FALSE;
}

void
hw_settings_watch_accept (HwSettingsWatch *self)
{
  if (self->fd >= 0)
    read_events (self);
  self->is_in_place = FALSE;
  self->is_due = self->is_writing;
}

gboolean
hw_settings_watch_is_in_place (const HwSettingsWatch *self)
{
  return self->is_in_place;
}
