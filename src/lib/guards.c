/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "lib/guards.h"

#include "lib/process.h"

#include <string.h>

/* A guard remembers the threads that have worked on its requests most recently. */
#define WORKERS_MAX 64

/* A guard is reference-counted, because a request can outlive its handler. */
struct _HwGuard
{
  GDBusConnection *connection; /* only compared, never dereferenced, as are the next two members */
  GMainContext *context;
  GThread *thread; /* atomic */
  const char *bus; /* borrowed */
  char **patterns; /* borrowed, nullable */
  int generation;  /* see hw_process_get_generation() */
  gboolean is_strict;
  gboolean is_required;
  gboolean is_supported;   /* atomic */
  gboolean is_in_callback; /* used only by `thread` */
  GSList *open;            /* GDBusMethodInvocation (weak): the open requests; guarded by `lock` */
  /* GThread (owned, so that no new thread gets its address); guarded by `lock`. */
  GQueue workers;
  HwWaiveFunc waive;
  gpointer handler; /* borrowed */
};

static GMutex lock;
/* HwGuard (borrowed); read atomically, so that a program without guards never takes the lock. */
static GSList *guards;

/* Whether @generation is that of this process. An object that was inherited through fork() must not
 * take the lock, which may be held by a thread that the child does not have. */
static gboolean
is_current (int generation)
{
  return generation == hw_process_get_generation ();
}

static GMainContext *
get_context (void)
{
  GMainContext *context = g_main_context_get_thread_default ();

  return context != NULL ? context : g_main_context_default ();
}

HwGuard *
hw_guard_new (GDBusConnection *connection,
              const char *bus,
              char **patterns,
              gboolean is_strict,
              gboolean is_required,
              HwWaiveFunc waive,
              gpointer handler)
{
  g_autoptr (GMutexLocker) locker = g_mutex_locker_new (&lock);
  HwGuard *self = g_atomic_rc_box_new0 (HwGuard);

  self->connection = connection;
  self->context = get_context ();
  self->thread = g_thread_self ();
  self->bus = bus;
  self->patterns = patterns;
  self->generation = hw_process_get_generation ();
  self->is_strict = is_strict;
  self->is_required = is_required;
  self->waive = waive;
  self->handler = handler;
  g_atomic_pointer_set (&guards, g_slist_prepend (guards, self));
  return self;
}

void
hw_guard_free (HwGuard *self)
{
  if (!is_current (self->generation))
    return;
  g_mutex_lock (&lock);
  g_atomic_pointer_set (&guards, g_slist_remove (guards, self));
  g_mutex_unlock (&lock);
  g_queue_clear_full (&self->workers, (GDestroyNotify) g_thread_unref);
  g_atomic_rc_box_release (self);
}

HwGuard *
hw_guard_ref (HwGuard *self)
{
  return g_atomic_rc_box_acquire (self);
}

void
hw_guard_unref (HwGuard *self)
{
  g_atomic_rc_box_release (self);
}

void
hw_guard_set_supported (HwGuard *self, gboolean is_supported)
{
  if (self != NULL)
    g_atomic_int_set (&self->is_supported, is_supported);
}

void
hw_guard_claim_thread (HwGuard *self)
{
  if (self != NULL)
    g_atomic_pointer_set (&self->thread, g_thread_self ());
}

static void
on_answered (gpointer data, GObject *invocation)
{
  HwGuard *self = data;

  if (!is_current (self->generation))
    return;
  g_mutex_lock (&lock);
  self->open = g_slist_remove (self->open, invocation);
  g_mutex_unlock (&lock);
  g_atomic_rc_box_release (self);
}

void
hw_guard_begin_request (HwGuard *self, GDBusMethodInvocation *invocation)
{
  if (self == NULL)
    return;
  self->is_in_callback = TRUE;
  g_mutex_lock (&lock);
  self->open = g_slist_prepend (self->open, invocation);
  g_mutex_unlock (&lock);
  g_object_weak_ref (G_OBJECT (invocation), on_answered, g_atomic_rc_box_acquire (self));
}

void
hw_guard_end_request (HwGuard *self)
{
  if (self != NULL)
    self->is_in_callback = FALSE;
}

void
hw_guard_add_worker (HwGuard *self)
{
  g_autoptr (GMutexLocker) locker = NULL;
  GThread *thread = g_thread_self ();

  if (self == NULL || g_atomic_pointer_get (&self->thread) == thread ||
      !is_current (self->generation))
    return;
  locker = g_mutex_locker_new (&lock);
  /* If the handler has ended, hw_guard_free() has emptied `workers`, and a new entry would leak. */
  if (g_slist_find (guards, self) == NULL)
    return;
  if (!g_queue_remove (&self->workers, thread))
    g_thread_ref (thread);
  g_queue_push_head (&self->workers, thread);
  if (self->workers.length > WORKERS_MAX)
    g_thread_unref (g_queue_pop_tail (&self->workers));
}

/* --- Queries -------------------------------------------------------------------------------- */

/* Takes the lock. Returns: (nullable): NULL, without locking, if @link cannot have a guard. */
static GMutexLocker *
lock_for (HwLink *link)
{
  if (G_LIKELY (g_atomic_pointer_get (&guards) == NULL) ||
      g_atomic_pointer_get (&link->connection) == NULL || !is_current (link->generation))
    return NULL;
  return g_mutex_locker_new (&lock);
}

static gboolean
is_of (const HwGuard *self, HwLink *link)
{
  return self->connection == g_atomic_pointer_get (&link->connection);
}

HwGuardRelation
hw_guards_relate (HwLink *link, gboolean is_blocking)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);
  HwGuardRelation relation = { 0 };

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;
      gboolean is_home = g_atomic_pointer_get (&guard->thread) == g_thread_self ();
      gboolean is_in_callback = is_home && guard->is_in_callback;
      /* An asynchronous call in another main context also counts as blocking, because that is how
       * Python makes its blocking calls. */
      gboolean blocks = is_blocking || guard->context != get_context ();

      if (!is_of (guard, link) ||
          (!is_home && g_queue_find (&guard->workers, g_thread_self ()) == NULL))
        continue;
      /* An asynchronous call from the callback counts, because the application may answer the
       * request only when that call has finished. */
      if (!blocks && !is_in_callback)
        continue;
      relation.blocks_required |= guard->is_required && is_in_callback && blocks;
      relation.is_dependent |= !guard->is_strict;
      relation.delays_request |= guard->open != NULL;
      relation.is_in_callback |= is_in_callback;
      relation.cannot_waive |=
        guard->is_strict || !is_home || !g_atomic_int_get (&guard->is_supported);
    }
  return relation;
}

gboolean
hw_guards_is_request_for (GDBusMethodInvocation *invocation,
                          const char *key,
                          gboolean needs_overlap)
{
  GVariant *parameters = g_dbus_method_invocation_get_parameters (invocation);
  g_autoptr (GVariant) context = g_variant_get_child_value (parameters, 1);
  const char *given;

  return g_variant_lookup (context, "key", "&s", &given) && g_strcmp0 (given, key) == 0 &&
         (!needs_overlap || g_variant_lookup (context, "overlaps", "b", NULL));
}

/* Whether headwayd will let the publish of this request skip the handler once an earlier request
 * has used half its time (decision 225). */
static gboolean
may_skip (GDBusMethodInvocation *invocation)
{
  GVariant *parameters = g_dbus_method_invocation_get_parameters (invocation);
  g_autoptr (GVariant) context = g_variant_get_child_value (parameters, 1);

  return g_variant_lookup (context, "may-skip", "b", NULL);
}

gboolean
hw_guards_is_deciding (HwLink *link, const char *key, gboolean is_nested)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);
  gboolean is_found = FALSE;
  gboolean has_other = FALSE;

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;

      if (!is_of (guard, link) || (is_nested && guard->is_strict))
        continue;
      for (GSList *open = guard->open; open != NULL; open = open->next)
        if (hw_guards_is_request_for (open->data, key, is_nested))
          is_found |= !is_nested || !may_skip (open->data);
        else
          has_other = TRUE;
    }
  return is_found && (has_other || !is_nested);
}

void
hw_guards_waive (HwLink *link, const char *key)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);
  g_autoptr (GSList) blocked = NULL;
  gboolean has_open = FALSE;

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;

      if (!is_of (guard, link) || g_atomic_pointer_get (&guard->thread) != g_thread_self ())
        continue;
      has_open |= guard->open != NULL;
      if (!guard->is_strict)
        blocked = g_slist_prepend (blocked, guard);
    }
  /* The guards stay valid without the lock, because only this thread can end their handlers. */
  g_clear_pointer (&locker, g_mutex_locker_free);
  for (GSList *at = blocked; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;

      /* A publish may skip a handler only during a request: one that is open now, or else one that
       * was open when the publish reached headwayd. */
      guard->waive (guard->handler, key, !has_open);
    }
}

gboolean
hw_guards_exist (HwLink *link)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    if (is_of (at->data, link))
      return TRUE;
  return FALSE;
}

gboolean
hw_guards_want_mark (HwLink *link, const char *bus)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;

      if (is_of (guard, link) && !guard->is_strict && g_str_equal (guard->bus, bus) &&
          g_atomic_int_get (&guard->is_supported))
        return TRUE;
    }
  return FALSE;
}

/* Compares only the text before the first wildcard, so it may return TRUE for a topic that does not
 * match. The exact matching is left to headwayd. */
static gboolean
may_match (const HwGuard *self, const char *topic)
{
  if (self->patterns == NULL || self->patterns[0] == NULL)
    return TRUE;
  for (char **pattern = self->patterns; *pattern != NULL; pattern++)
    {
      gsize length = strcspn (*pattern, "*");

      if (strncmp (*pattern, topic, (*pattern)[length] == '*' ? length : length + 1) == 0)
        return TRUE;
    }
  return FALSE;
}

gboolean
hw_guards_may_match (HwLink *link, const char *bus, const char *topic)
{
  g_autoptr (GMutexLocker) locker = lock_for (link);

  for (GSList *at = locker != NULL ? guards : NULL; at != NULL; at = at->next)
    {
      HwGuard *guard = at->data;

      if (is_of (guard, link) && g_str_equal (guard->bus, bus) && may_match (guard, topic))
        return TRUE;
    }
  return FALSE;
}

/* --- Lines of a publisher ------------------------------------------------------------------- */

void
hw_guards_mark_independent (GString *lines)
{
  g_string_append (g_string_truncate (lines, lines->len - 1), ",\"independent\":true}");
}

void
hw_guards_mark_line (
  HwLink *link, const char *bus, const HeadwayEvent *draft, gboolean is_blocking, GString *lines)
{
  HwGuardRelation relation;

  if (G_LIKELY (g_atomic_pointer_get (&guards) == NULL) || hw_link_is_http (link))
    return;
  relation = hw_guards_relate (link, is_blocking);
  if (draft->request != 0 || relation.blocks_required)
    g_string_append_printf (g_string_truncate (lines, lines->len - 1),
                            ",\"request\":%" G_GUINT64_FORMAT "}",
                            MAX (draft->request, HW_CLOSED_REQUEST));
  else if (hw_guards_want_mark (link, bus) && !relation.is_dependent)
    hw_guards_mark_independent (lines);
}
