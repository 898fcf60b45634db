/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The API of libheadway against a real headwayd. Each test has a bus and a client of its own. At
 * its end the client is closed, and must leave no object, source or descriptor. */
#include "config.h"

#include <headway.h>
#include <signal.h>
#include <sys/prctl.h>

#define RATE 200 /* events a second of one principal */

/* Runs the main loop. The test runner ends a test in which @condition never holds. */
#define WAIT_UNTIL(condition)                                                                      \
  while (!(condition))                                                                             \
  g_main_context_iteration (NULL, TRUE)

static char *folder;
static char *uris[2]; /* D-Bus, HTTP */
static GSubprocess *headwayd;

typedef struct
{
  HeadwayClient *client;
  char *bus;
  GString *log;  /* what the callbacks have seen */
  guint n_calls; /* of the callbacks */
  GError *error;
  guint n_fds;
  guint first_source;
} Fixture;

/* --- Fixture -------------------------------------------------------------------------------- */

static void
die_with_parent (gpointer unused)
{
  prctl (PR_SET_PDEATHSIG, SIGKILL);
}

/* @line: (out) (optional): the first line of the output, which tells that the program is ready. */
static GSubprocess *
spawn (const char *const *command, char **line)
{
  g_autoptr (GSubprocessLauncher) launcher = NULL;
  g_autoptr (GDataInputStream) output = NULL;
  g_autofree char *first = NULL;
  GSubprocess *process;

  launcher =
    g_subprocess_launcher_new (G_SUBPROCESS_FLAGS_STDOUT_PIPE | G_SUBPROCESS_FLAGS_STDERR_SILENCE);
  g_subprocess_launcher_set_child_setup (launcher, die_with_parent, NULL, NULL);
  g_subprocess_launcher_set_cwd (launcher, folder);
  process = g_subprocess_launcher_spawnv (launcher, command, NULL);
  output = g_data_input_stream_new (g_subprocess_get_stdout_pipe (process));
  first = g_data_input_stream_read_line (output, NULL, NULL, NULL);
  g_assert_nonnull (first);
  if (line != NULL)
    *line = g_steal_pointer (&first);
  return process;
}

static void
stop (GSubprocess *process, int signal)
{
  g_subprocess_send_signal (process, signal);
  g_subprocess_wait (process, NULL, NULL);
  g_object_unref (process);
}

static void
start_headwayd (void)
{
  const char *command[] = { g_getenv ("HEADWAYD"),
                            "--bus-address",
                            uris[0],
                            "--state-dir=state",
                            "--runtime-dir",
                            folder,
                            "--config=headway.conf",
                            NULL };

  headwayd = spawn (command, NULL);
}

/* g_subprocess_send_signal() returns before the signal is sent. */
static void
signal_headwayd (int signal)
{
  kill (atoi (g_subprocess_get_identifier (headwayd)), signal);
}

static guint
count_fds (void)
{
  g_autoptr (GDir) fds = g_dir_open ("/proc/self/fd", 0, NULL);
  guint n = 0;

  while (g_dir_read_name (fds) != NULL)
    n++;
  return n;
}

static gboolean
never (gpointer unused)
{
  g_assert_not_reached ();
}

static guint
next_source_id (void)
{
  guint id = g_idle_add (never, NULL);

  g_source_remove (id);
  return id;
}

static void
set_up (Fixture *f, gconstpointer uri)
{
  f->n_fds = count_fds ();
  f->first_source = next_source_id ();
  f->client = g_object_new (HEADWAY_TYPE_CLIENT, "uri", uri, "retry-ms", 60000, NULL);
  f->bus = g_uuid_string_random ();
  f->log = g_string_new (NULL);
}

/* The thread of GDBus drops its last references a moment later. */
static void
tear_down (Fixture *f, gconstpointer uri)
{
  headway_client_close (f->client);
  while (g_main_context_iteration (NULL, FALSE))
    continue;
  for (guint i = 0; i < 10000 && count_fds () > f->n_fds; i++)
    g_usleep (1000);
  g_assert_cmpuint (count_fds (), <=, f->n_fds);
  for (guint id = next_source_id (); id > f->first_source; id--)
    g_assert_null (g_main_context_find_source_by_id (NULL, id));
  g_assert_null (g_main_context_get_thread_default ());
  g_assert_finalize_object (f->client);
  g_clear_error (&f->error);
  g_string_free (f->log, TRUE);
  g_free (f->bus);
}

#define assert_failed(f, code)                                                                     \
  G_STMT_START                                                                                     \
  {                                                                                                \
    g_assert_error ((f)->error, HEADWAY_ERROR, HEADWAY_ERROR_##code);                              \
    g_clear_error (&(f)->error);                                                                   \
  }                                                                                                \
  G_STMT_END

#define NEW(f, TYPE, ...)                                                                          \
  g_object_new (HEADWAY_TYPE_##TYPE, "client", (f)->client, "bus", (f)->bus, __VA_ARGS__, NULL)

static void
note (Fixture *f, const char *text)
{
  g_string_append_printf (f->log, "%s ", text);
  f->n_calls++;
}

static void
note_number (Fixture *f, guint64 number)
{
  g_autofree char *text = g_strdup_printf ("#%" G_GUINT64_FORMAT, number);

  note (f, text);
}

static void
note_event (Fixture *f, HeadwayEvent *event)
{
  note (f, headway_event_get_data (event));
}

static void
note_end (Fixture *f, const GError *error)
{
  note (f, error != NULL ? headway_error_get_name (error) : "closed");
}

static void
assert_log (Fixture *f, const char *expected)
{
  WAIT_UNTIL (f->log->len >= strlen (expected) || !g_str_has_prefix (expected, f->log->str));
  g_assert_cmpstr (f->log->str, ==, expected);
}

static void
keep_result (GObject *source, GAsyncResult *result, gpointer place)
{
  *(GAsyncResult **) place = g_object_ref (result);
}

static guint64
publish (Fixture *f, const char *topic, const char *data)
{
  return headway_client_publish (f->client, f->bus, topic, data, NULL, &f->error);
}

static void
create_ring (Fixture *f, guint size)
{
  headway_client_create_bus (f->client, f->bus, g_variant_new_parsed ("{'ring-size': <%u>}", size),
                             NULL, &f->error);
  g_assert_no_error (f->error);
}

/* @subscription: (transfer full). Returns: (transfer none): the same, which holds itself. */
static HeadwaySubscription *
start (Fixture *f, HeadwaySubscription *subscription)
{
  g_signal_connect_swapped (subscription, "event", G_CALLBACK (note_event), f);
  g_signal_connect_swapped (subscription, "lost", G_CALLBACK (note_number), f);
  g_signal_connect_swapped (subscription, "closed", G_CALLBACK (note_end), f);
  headway_subscription_start (subscription);
  g_object_unref (subscription);
  return subscription;
}

/* --- Client --------------------------------------------------------------------------------- */

static void
on_numbered (GObject *client, GAsyncResult *result, gpointer number)
{
  g_assert_cmpuint (headway_client_publish_finish (HEADWAY_CLIENT (client), result, NULL), ==,
                    GPOINTER_TO_UINT (number));
}

static void
test_publishes_keep_their_order_over_the_rate (Fixture *f, gconstpointer uri)
{
  const guint n = RATE + 50;
  g_autoptr (HeadwayEvent) event = headway_event_new ("t", "1");
  HeadwayEvent *burst[RATE];

  for (guint i = 0; i < RATE; i++)
    burst[i] = event;
  headway_client_publish_events_async (f->client, f->bus, burst, RATE, NULL, on_numbered,
                                       GUINT_TO_POINTER (1));
  for (guint id = RATE + 1; id < n; id++)
    headway_client_publish_async (f->client, f->bus, "t", "1", NULL, on_numbered,
                                  GUINT_TO_POINTER (id));
  g_assert_cmpuint (publish (f, "t", "1"), ==, n);
}

static void
test_blocking_call_runs_no_callback (Fixture *f, gconstpointer uri)
{
  g_autoptr (GAsyncResult) result = NULL;
  guint source = g_idle_add (never, NULL);

  headway_client_publish_async (f->client, f->bus, "t", "1", NULL, keep_result, &result);
  g_assert_cmpuint (publish (f, "t", "2"), ==, 2);
  g_assert_null (result);
  g_source_remove (source);
  WAIT_UNTIL (result != NULL);
}

static gpointer
publish_from_thread (gpointer data)
{
  Fixture *f = data;

  for (guint i = 0; i < 5; i++)
    {
      headway_client_publish_async (f->client, f->bus, "t", "1", NULL, NULL, NULL);
      g_assert_cmpuint (headway_client_publish (f->client, f->bus, "t", "1", NULL, NULL), >, 0);
    }
  return NULL;
}

static void
test_threads_share_a_client (Fixture *f, gconstpointer uri)
{
  GThread *threads[4];

  start (f, NEW (f, SUBSCRIPTION, "position", "0"));
  for (guint i = 0; i < G_N_ELEMENTS (threads); i++)
    threads[i] = g_thread_new (NULL, publish_from_thread, f);
  WAIT_UNTIL (f->n_calls == 10 * G_N_ELEMENTS (threads));
  for (guint i = 0; i < G_N_ELEMENTS (threads); i++)
    g_thread_join (threads[i]);
}

static void
test_refusals_have_their_codes (Fixture *f, gconstpointer uri)
{
  publish (f, "a..b", "1");
  g_assert_cmpstr (f->error->message, ==, "topic \"a..b\" has an empty segment");
  assert_failed (f, INVALID_TOPIC);
  publish (f, "\377", "1");
  assert_failed (f, INVALID_TOPIC);
  publish (f, "t", "1,\"topic\":\"other\"");
  assert_failed (f, INVALID_DATA);
  headway_client_close_bus (f->client, "missing", NULL, &f->error);
  assert_failed (f, NO_SUCH_BUS);
  headway_client_close_bus (f->client, "..", NULL, &f->error);
  assert_failed (f, INVALID_NAME);
  g_assert_cmpuint (publish (f, "t", "1"), ==, 1);
}

static void
test_cancelled_publish_sends_nothing (Fixture *f, gconstpointer uri)
{
  g_autoptr (GCancellable) cancellable = g_cancellable_new ();

  g_cancellable_cancel (cancellable);
  headway_client_publish (f->client, f->bus, "t", "1", cancellable, &f->error);
  g_assert_error (f->error, G_IO_ERROR, G_IO_ERROR_CANCELLED);
  g_clear_error (&f->error);
  g_assert_cmpuint (publish (f, "t", "1"), ==, 1);
}

static void
test_publish_outlives_a_crash (Fixture *f, gconstpointer uri)
{
  g_autoptr (GAsyncResult) result = NULL;

  signal_headwayd (SIGSTOP);
  headway_client_publish_async (f->client, f->bus, "t", "1", NULL, keep_result, &result);
  while (g_main_context_iteration (NULL, FALSE))
    continue;
  stop (headwayd, SIGKILL);
  start_headwayd ();
  WAIT_UNTIL (result != NULL);
  g_assert_cmpuint (headway_client_publish_finish (f->client, result, NULL), ==, 1);
}

/* The close of this client waits only a second for a stopped headwayd. */
static void
use_impatient_client (Fixture *f, gconstpointer uri)
{
  g_object_unref (f->client);
  f->client = g_object_new (HEADWAY_TYPE_CLIENT, "uri", uri, "retry-ms", 1000, NULL);
}

static void
test_close_ends_all_that_waits (Fixture *f, gconstpointer uri)
{
  g_autoptr (GAsyncResult) result = NULL;
  HeadwaySubscription *subscription;

  use_impatient_client (f, uri);
  subscription = start (f, NEW (f, SUBSCRIPTION, "position", NULL));
  WAIT_UNTIL (headway_subscription_get_state (subscription) == HEADWAY_STATE_LIVE);
  signal_headwayd (SIGSTOP);
  headway_client_publish_async (f->client, f->bus, "t", "1", NULL, keep_result, &result);
  headway_client_close (f->client);
  assert_log (f, "closed ");
  WAIT_UNTIL (result != NULL);
  signal_headwayd (SIGCONT);
  headway_client_publish_finish (f->client, result, &f->error);
  assert_failed (f, CLOSED);
  publish (f, "t", "1");
  assert_failed (f, CLOSED);
}

static void
test_bus_is_described_in_the_spelling_of_options (Fixture *f, gconstpointer uri)
{
  g_autoptr (GVariant) bus = NULL;
  guint32 size, subscribers;
  guint64 last_id;

  create_ring (f, 7);
  publish (f, "t", "1");
  bus = headway_client_describe_bus (f->client, f->bus, NULL, NULL);
  g_assert_true (g_variant_lookup (bus, "ring-size", "u", &size) && size == 7);
  g_assert_true (g_variant_lookup (bus, "subscriber-count", "u", &subscribers) && subscribers == 0);
  g_assert_true (g_variant_lookup (bus, "last-event-id", "t", &last_id) && last_id == 1);
}

/* --- Subscription --------------------------------------------------------------------------- */

static void
test_publish_after_start_reaches_the_subscription (Fixture *f, gconstpointer uri)
{
  publish (f, "t", "1");
  start (f, NEW (f, SUBSCRIPTION, "position", NULL));
  publish (f, "t", "2");
  assert_log (f, "2 ");
}

static void
test_start_without_headwayd_misses_nothing_new (Fixture *f, gconstpointer uri)
{
  HeadwaySubscription *subscription;

  publish (f, "t", "1");
  stop (headwayd, SIGTERM);
  g_usleep (2000);
  subscription = start (f, NEW (f, SUBSCRIPTION, "position", NULL));
  g_signal_connect_swapped (subscription, "waiting", G_CALLBACK (g_nullify_pointer), &headwayd);
  WAIT_UNTIL (headwayd == NULL);
  g_signal_handlers_disconnect_by_data (subscription, &headwayd);
  start_headwayd ();
  publish (f, "t", "2");
  assert_log (f, "2 ");
}

static void
test_loss_is_told_before_the_next_event (Fixture *f, gconstpointer uri)
{
  create_ring (f, 1);
  for (guint i = 0; i < 4; i++)
    publish (f, "t", "1");
  start (f, NEW (f, SUBSCRIPTION, "position", "1"));
  assert_log (f, "#2 1 ");
}

static void
test_refusal_closes_the_subscription (Fixture *f, gconstpointer uri)
{
  const char *patterns[] = { "a..b", NULL };

  start (f, NEW (f, SUBSCRIPTION, "patterns", patterns));
  assert_log (f, "InvalidPattern ");
  start (f, NEW (f, SUBSCRIPTION, "position", "yesterday"));
  assert_log (f, "InvalidPattern InvalidOption ");
  start (f, headway_subscription_new (f->client, "a/b", NULL));
  assert_log (f, "InvalidPattern InvalidOption InvalidName ");
}

static void
test_callback_may_close_the_subscription (Fixture *f, gconstpointer uri)
{
  publish (f, "t", "1");
  publish (f, "t", "2");
  g_signal_connect (start (f, NEW (f, SUBSCRIPTION, "position", "0")), "event",
                    G_CALLBACK (headway_subscription_close), NULL);
  assert_log (f, "1 closed ");
}

static int n_ready_fds;

static int
count_ready_fds (GPollFD *fds, guint n_fds, int timeout_ms)
{
  n_ready_fds = g_poll (fds, n_fds, timeout_ms);
  return n_ready_fds;
}

/* Runs the main loop until another subscription has the second event and the loop could sleep. */
static void
run_nested_loop (HeadwaySubscription *subscription, HeadwayEvent *event, Fixture *f)
{
  g_autoptr (HeadwaySubscription) other = NEW (f, SUBSCRIPTION, "position", "1");
  g_autoptr (GAsyncResult) result = NULL;

  g_signal_handlers_disconnect_by_func (subscription, run_nested_loop, f);
  publish (f, "t", "2");
  headway_subscription_next_async (other, NULL, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  headway_subscription_close (other);
  g_main_context_set_poll_func (NULL, count_ready_fds);
  while (g_main_context_iteration (NULL, FALSE) || n_ready_fds != 0)
    continue;
  g_main_context_set_poll_func (NULL, NULL);
  g_assert_cmpstr (f->log->str, ==, "1 ");
}

static void
test_events_wait_for_a_callback_with_a_nested_loop (Fixture *f, gconstpointer uri)
{
  publish (f, "t", "1");
  g_signal_connect (start (f, NEW (f, SUBSCRIPTION, "position", "0")), "event",
                    G_CALLBACK (run_nested_loop), f);
  assert_log (f, "1 2 ");
  publish (f, "t", "3");
  assert_log (f, "1 2 3 ");
}

static void
test_cancelled_next_loses_no_event (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwaySubscription) subscription = NEW (f, SUBSCRIPTION, "position", "0");
  g_autoptr (GCancellable) cancellable = g_cancellable_new ();
  g_autoptr (GAsyncResult) result = NULL;
  g_autoptr (HeadwayEvent) event = NULL;

  publish (f, "t", "1");
  headway_subscription_next_async (subscription, cancellable, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  g_cancellable_cancel (cancellable);
  g_assert_null (headway_subscription_next_finish (subscription, result, NULL));
  g_assert_cmpstr (headway_subscription_get_position (subscription), ==, "0");
  event = headway_subscription_try_next (subscription);
  g_assert_cmpuint (headway_event_get_id (event), ==, 1);
  g_assert_true (g_str_has_prefix (headway_subscription_get_position (subscription), "1@"));
}

static gpointer
cancel_soon (gpointer cancellable)
{
  g_usleep (20000);
  g_cancellable_cancel (cancellable);
  return NULL;
}

static void
test_another_thread_cancels_next (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwaySubscription) subscription = NEW (f, SUBSCRIPTION, "position", NULL);
  g_autoptr (GCancellable) cancellable = g_cancellable_new ();
  GThread *thread = g_thread_new (NULL, cancel_soon, cancellable);

  g_assert_null (headway_subscription_next (subscription, cancellable, &f->error));
  g_assert_error (f->error, G_IO_ERROR, G_IO_ERROR_CANCELLED);
  g_thread_join (thread);
}

static void
test_signals_come_in_the_context_of_the_start (Fixture *f, gconstpointer uri)
{
  g_autoptr (GMainContext) context = g_main_context_new ();
  HeadwaySubscription *subscription;

  g_main_context_push_thread_default (context);
  subscription = start (f, NEW (f, SUBSCRIPTION, "position", "0"));
  g_main_context_pop_thread_default (context);
  publish (f, "t", "1");
  while (f->n_calls == 0)
    g_main_context_iteration (context, TRUE);
  headway_subscription_close (subscription);
  g_assert_cmpuint (next_source_id (), ==, f->first_source + 1);
}

static void
test_early_close_gives_the_place_back (Fixture *f, gconstpointer uri)
{
  headway_client_create_bus (f->client, f->bus,
                             g_variant_new_parsed ("{'max-subscribers': <@u 1>}"), NULL, NULL);
  headway_subscription_close (start (f, NEW (f, SUBSCRIPTION, "position", NULL)));
  start (f, NEW (f, SUBSCRIPTION, "position", NULL));
  publish (f, "t", "1");
  assert_log (f, "closed 1 ");
}

/* --- Publisher ------------------------------------------------------------------------------ */

static HeadwayPublisher *
send_three (Fixture *f, gboolean stop_on_error, const char *second_topic, const char *second_data)
{
  HeadwayPublisher *publisher = NEW (f, PUBLISHER, "stop-on-error", stop_on_error);

  g_signal_connect_swapped (publisher, "refused", G_CALLBACK (note_number), f);
  headway_publisher_send_async (publisher, "t", "1", NULL, NULL, NULL);
  headway_publisher_send_async (publisher, second_topic, second_data, NULL, NULL, NULL);
  headway_publisher_send_async (publisher, "t", "3", NULL, NULL, NULL);
  headway_publisher_flush (publisher, NULL, &f->error);
  return publisher;
}

static void
test_publisher_goes_on_behind_a_refusal (Fixture *f, gconstpointer uri)
{
  g_autofree char *huge = g_strnfill (3000000, '1');
  g_autoptr (HeadwayPublisher) publisher = send_three (f, FALSE, "t", huge);

  assert_failed (f, TOO_LARGE);
  assert_log (f, "#2 ");
  g_assert_cmpuint (headway_publisher_get_n_published (publisher), ==, 2);
  g_assert_true (headway_publisher_flush (publisher, NULL, NULL));
}

static void
test_publisher_stops_on_error (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPublisher) publisher = send_three (f, TRUE, "a..b", "2");

  assert_failed (f, INVALID_TOPIC);
  assert_log (f, "#2 #3 ");
  g_assert_false (headway_publisher_send (publisher, "t", "4", NULL, NULL));
  g_assert_cmpuint (publish (f, "t", "5"), ==, 2);
}

static void
test_flush_fails_only_for_its_own_events (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPublisher) publisher = headway_publisher_new (f->client, f->bus);
  g_autoptr (GAsyncResult) good = NULL;
  g_autoptr (GAsyncResult) bad = NULL;

  headway_publisher_send_async (publisher, "t", "1", NULL, NULL, NULL);
  headway_publisher_flush_async (publisher, NULL, keep_result, &good);
  headway_publisher_send_async (publisher, "a..b", "2", NULL, NULL, NULL);
  headway_publisher_flush_async (publisher, NULL, keep_result, &bad);
  WAIT_UNTIL (bad != NULL);
  g_assert_true (headway_publisher_flush_finish (publisher, good, NULL));
  g_assert_false (headway_publisher_flush_finish (publisher, bad, NULL));
}

static void
test_close_leaves_sent_events_in_doubt (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPublisher) publisher = NULL;

  use_impatient_client (f, uri);
  publisher = send_three (f, FALSE, "t", "2");
  signal_headwayd (SIGSTOP);
  headway_publisher_send (publisher, "t", "4", NULL, NULL);
  headway_client_close (f->client);
  signal_headwayd (SIGCONT);
  headway_publisher_flush (publisher, NULL, &f->error);
  assert_failed (f, IN_DOUBT);
}

static void
test_publisher_heeds_keys (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPublisher) publisher = headway_publisher_new (f->client, f->bus);
  g_autoptr (HeadwayEvent) event = headway_event_new ("t", "1");
  g_autoptr (GAsyncResult) result = NULL;

  headway_event_set_key (event, "once");
  for (guint i = 0; i < 3; i++)
    headway_publisher_send_event_async (publisher, event, NULL, NULL, NULL);
  headway_publisher_flush_async (publisher, NULL, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  g_assert_true (headway_publisher_flush_finish (publisher, result, NULL));
  g_assert_cmpuint (publish (f, "t", "2"), ==, 2);
}

static void
test_publisher_holds_its_caller_at_8192_events (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPublisher) publisher = headway_publisher_new (f->client, f->bus);
  g_autoptr (GCancellable) cancellable = g_cancellable_new ();
  GThread *thread;

  signal_headwayd (SIGSTOP);
  for (guint i = 0; i < 8192; i++)
    g_assert_true (headway_publisher_send (publisher, "t", "1", NULL, NULL));
  thread = g_thread_new (NULL, cancel_soon, cancellable);
  headway_publisher_send (publisher, "t", "1", cancellable, &f->error);
  g_assert_error (f->error, G_IO_ERROR, G_IO_ERROR_CANCELLED);
  g_thread_join (thread);
  headway_client_close (f->client);
  signal_headwayd (SIGCONT);
  g_test_expect_message ("Headway", G_LOG_LEVEL_WARNING, "* not confirmed: the client is closed*");
  g_clear_object (&publisher);
  g_test_assert_expected_messages ();
}

/* --- Worker --------------------------------------------------------------------------------- */

static guint64
get_counter (Fixture *f, const char *name)
{
  g_autoptr (GVariant) group = headway_client_describe_group (f->client, f->bus, "g", NULL, NULL);
  guint64 count = G_MAXUINT64;

  g_variant_lookup (group, name, "t", &count);
  return count;
}

static gpointer
acknowledge (gpointer job)
{
  headway_job_ack (job);
  g_object_unref (job);
  return NULL;
}

static void
test_job_outlives_its_worker_and_changes_threads (Fixture *f, gconstpointer uri)
{
  HeadwayWorker *worker = NEW (f, WORKER, "group", "g", "batch", 3);
  g_autoptr (GPtrArray) failed = NULL;
  HeadwayJob *kept, *bad;

  for (guint i = 0; i < 3; i++)
    publish (f, "t", "1");
  kept = headway_worker_next (worker, NULL, NULL);
  bad = headway_worker_try_next (worker);
  headway_job_fail (bad, "not UTF-8: \xff");
  headway_job_ack (bad);
  g_assert_finalize_object (bad);
  g_assert_finalize_object (worker);
  g_assert_cmpuint (get_counter (f, "waiting"), ==, 1);
  g_thread_join (g_thread_new (NULL, acknowledge, kept));
  g_assert_cmpuint (get_counter (f, "done"), ==, 1);
  failed = headway_client_list_failed (f->client, f->bus, "g", 0, NULL, NULL);
  g_assert_cmpstr (headway_job_get_reason (failed->pdata[0]), ==, "not UTF-8: \xef\xbf\xbd");
  g_assert_cmpuint (headway_client_retry_failed (f->client, f->bus, "g", NULL, 0, TRUE, NULL, NULL),
                    ==, 1);
}

static void
on_job_cancelled (GCancellable *cancellable, gpointer job)
{
  g_assert_false (headway_job_is_lease_lost (job));
  g_assert_true (headway_job_ack_with_result (job, "[1]", NULL));
}

static void
test_cancelled_job_can_still_have_a_result (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayWorker) worker = headway_worker_new (f->client, f->bus, "g");
  g_autoptr (GVariant) first = g_variant_ref_sink (g_variant_new_parsed ("{'ids': <[uint64 1]>}"));
  g_autoptr (HeadwayJob) job = NULL;
  g_autoptr (GVariant) jobs = NULL;
  g_autoptr (GVariant) done = NULL;
  const char *result;
  gulong handler;

  publish (f, "t", "1");
  job = headway_worker_next (worker, NULL, NULL);
  g_assert_false (headway_job_set_progress (job, "\"\xff\"", NULL));
  g_assert_true (headway_job_set_progress (job, "40", NULL));
  handler = g_cancellable_connect (headway_job_get_cancellable (job), G_CALLBACK (on_job_cancelled),
                                   job, NULL);
  g_assert_cmpuint (headway_client_cancel_jobs (f->client, f->bus, first, NULL, NULL), ==, 1);
  jobs = headway_client_wait_for_jobs (f->client, f->bus, first, -1, NULL, NULL);
  g_cancellable_disconnect (headway_job_get_cancellable (job), handler);
  done = g_variant_get_child_value (jobs, 0);
  g_assert_true (g_variant_lookup (done, "result", "&s", &result));
  g_assert_cmpstr (result, ==, "[1]");
}

static void
test_worker_runs_in_a_foreign_loop_and_close_ends_its_wait (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayPoller) poller = headway_poller_new (NULL);
  g_autoptr (HeadwayWorker) worker = headway_worker_new (f->client, f->bus, "g");
  GPollFD wanted = { headway_poller_get_fd (poller), G_IO_IN };

  publish (f, "t", "1");
  for (guint round = 0; round < 2; round++)
    {
      g_autoptr (GAsyncResult) result = NULL;
      g_autoptr (HeadwayJob) job = NULL;
      int timeout_ms = 0;

      g_main_context_push_thread_default (headway_poller_get_context (poller));
      headway_worker_next_async (worker, NULL, keep_result, &result);
      g_main_context_pop_thread_default (headway_poller_get_context (poller));
      if (round == 1)
        headway_worker_close (worker);
      while (result == NULL)
        {
          g_poll (&wanted, 1, timeout_ms);
          timeout_ms = headway_poller_dispatch (poller);
        }
      job = headway_worker_next_finish (worker, result, &f->error);
      g_assert_no_error (f->error);
      g_assert_cmpint (job != NULL, ==, round == 0);
      if (job != NULL)
        headway_job_ack (job);
    }
  g_assert_cmpuint (get_counter (f, "done"), ==, 1);
}

/* --- Values and scheduled events ------------------------------------------------------------ */

static void
test_scheduled_event_is_listed_and_cancelled (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayEvent) event = headway_event_new ("t", "1");
  g_autoptr (GPtrArray) events = NULL;
  gint64 at;

  headway_event_set_delay_ms (event, 3600000);
  at = headway_client_schedule (f->client, f->bus, event, NULL, NULL);
  events = headway_client_list_scheduled (f->client, f->bus, NULL, NULL);
  g_assert_cmpint (headway_event_get_at (events->pdata[0]), ==, at);
  g_assert_cmpuint (headway_client_cancel_scheduled (f->client, f->bus,
                                                     headway_event_get_key (events->pdata[0]), NULL,
                                                     NULL),
                    ==, 1);
}

static void
test_crash_removes_a_value_and_a_transient_one_returns (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwaySubscription) values = NEW (f, SUBSCRIPTION, "values", TRUE);
  g_autoptr (HeadwayEvent) event = headway_event_new ("plain", "1");
  g_autoptr (GHashTable) seen = g_hash_table_new_full (g_str_hash, g_str_equal, g_free, NULL);

  headway_event_set_retain (event, TRUE);
  headway_client_publish_events (f->client, f->bus, &event, 1, NULL, NULL);
  g_object_set (event, "topic", "transient", "transient", TRUE, NULL);
  headway_client_publish_events (f->client, f->bus, &event, 1, NULL, NULL);
  for (guint i = 0; i < 2; i++)
    g_object_unref (headway_subscription_next (values, NULL, NULL));
  stop (headwayd, SIGKILL);
  start_headwayd ();
  while (!g_hash_table_contains (seen, "plainnull") || !g_hash_table_contains (seen, "transient1"))
    {
      g_autoptr (HeadwayEvent) next = headway_subscription_next (values, NULL, NULL);

      g_hash_table_add (seen, g_strconcat (headway_event_get_topic (next),
                                           headway_event_get_data (next), NULL));
    }
  g_assert_false (g_hash_table_contains (seen, "plain1"));
}

/* --- Handler -------------------------------------------------------------------------------- */

static gboolean
accept_late (gpointer request)
{
  headway_request_accept (request, "\"late\"");
  return G_SOURCE_REMOVE;
}

/* The topic says what to do. */
static void
on_request (HeadwayHandler *handler, HeadwayRequest *request)
{
  const char *topic = headway_event_get_topic (headway_request_get_event (request));

  if (g_str_equal (topic, "deny"))
    headway_request_deny (request, "no");
  else if (g_str_equal (topic, "rewrite"))
    headway_request_accept (request, "\"new\"");
  else if (g_str_equal (topic, "conclude"))
    headway_request_conclude (request);
  else if (g_str_equal (topic, "audit"))
    {
      /* This handler would deny the event if it were called for it. */
      if (headway_client_publish (headway_handler_get_client (handler),
                                  headway_handler_get_bus (handler), "deny", "2", NULL, NULL) > 0)
        headway_request_accept (request, NULL);
    }
  else if (g_str_equal (topic, "remove"))
    g_assert_true (headway_handler_remove (handler, NULL, NULL));
  else if (g_str_equal (topic, "defer"))
    {
      headway_request_defer (request);
      g_timeout_add_full (G_PRIORITY_DEFAULT, 10, accept_late, g_object_ref (request),
                          g_object_unref);
    }
}

static HeadwayHandler *
start_guard (Fixture *f, guint timeout_ms)
{
  HeadwayHandler *handler =
    NEW (f, HANDLER, "phase", HEADWAY_PHASE_PRE, "name", "guard", "timeout-ms", timeout_ms);

  g_signal_connect (handler, "request", G_CALLBACK (on_request), NULL);
  g_signal_connect_swapped (handler, "closed", G_CALLBACK (note_end), f);
  headway_handler_start (handler);
  WAIT_UNTIL (headway_handler_get_registered (handler) || f->n_calls > 0);
  return handler;
}

static guint64
publish_as_stranger (Fixture *f, const char *topic)
{
  g_autoptr (HeadwayClient) client = headway_client_new (uris[0]);
  g_autoptr (GAsyncResult) result = NULL;

  headway_client_publish_async (client, f->bus, topic, "1", NULL, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  return headway_client_publish_finish (client, result, &f->error);
}

static void
test_handler_gives_each_verdict (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);

  publish_as_stranger (f, "deny");
  g_assert_cmpstr (f->error->message, ==, "no");
  assert_failed (f, DENIED);
  publish_as_stranger (f, "forget");
  assert_failed (f, DENIED);
  publish_as_stranger (f, "rewrite");
  publish_as_stranger (f, "defer");
  publish_as_stranger (f, "conclude");
  start (f, NEW (f, SUBSCRIPTION, "position", "0"));
  assert_log (f, "\"new\" \"late\" 1 ");
}

static void
test_handler_registers_with_the_next_headwayd (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);

  stop (headwayd, SIGKILL);
  WAIT_UNTIL (!headway_handler_get_registered (handler));
  start_headwayd ();
  WAIT_UNTIL (headway_handler_get_registered (handler));
  publish_as_stranger (f, "deny");
  assert_failed (f, DENIED);
}

static void
test_guard_of_a_closed_client_denies (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 50);

  headway_client_close (f->client);
  assert_log (f, "closed ");
  publish_as_stranger (f, "conclude");
  g_assert_nonnull (f->error);
  g_assert_nonnull (strstr (f->error->message, headway_handler_get_name (handler)));
  assert_failed (f, UNAVAILABLE);
}

static void
test_closed_guard_denies_until_it_is_removed (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 50);

  headway_handler_close (handler);
  publish_as_stranger (f, "conclude");
  assert_failed (f, UNAVAILABLE);
  g_assert_true (headway_handler_remove (handler, NULL, NULL));
  g_assert_cmpuint (publish_as_stranger (f, "deny"), ==, 1);
  g_assert_false (headway_handler_remove (handler, NULL, &f->error));
  assert_failed (f, INVALID_NAME);
}

static void
test_guard_is_removed_in_its_callback (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);

  publish_as_stranger (f, "remove");
  g_clear_error (&f->error);
  assert_log (f, "closed ");
  g_assert_cmpuint (publish_as_stranger (f, "deny"), >, 0);
}

static void
test_only_its_callback_skips_a_guard (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);
  g_autoptr (GAsyncResult) result = NULL;

  g_assert_cmpuint (publish_as_stranger (f, "audit"), ==, 2);
  headway_client_publish_async (f->client, f->bus, "deny", "1", NULL, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  headway_client_publish_finish (f->client, result, &f->error);
  assert_failed (f, DENIED);
}

static void
test_no_call_waits_for_a_guard_of_its_thread (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);
  g_autoptr (HeadwayPublisher) publisher = headway_publisher_new (f->client, f->bus);
  g_autoptr (GAsyncResult) result = NULL;

  headway_client_publish (f->client, f->bus, "conclude", "1", NULL, &f->error);
  assert_failed (f, NOT_SUPPORTED);
  g_assert_true (headway_publisher_send (publisher, "conclude", "1", NULL, NULL));
  headway_publisher_flush (publisher, NULL, &f->error);
  assert_failed (f, NOT_SUPPORTED);
  headway_publisher_flush_async (publisher, NULL, keep_result, &result);
  WAIT_UNTIL (result != NULL);
  g_assert_true (headway_publisher_flush_finish (publisher, result, NULL));
  g_assert_cmpuint (headway_publisher_get_last_id (publisher), ==, 1);
}

static void
test_deny_on_error_is_fixed_at_the_start (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);

  g_test_expect_message ("Headway", G_LOG_LEVEL_CRITICAL, "*set_property*");
  g_object_set (handler, "deny-on-error", FALSE, NULL);
  g_test_assert_expected_messages ();
  g_assert_true (headway_handler_get_deny_on_error (handler));
}

static void
test_handler_needs_dbus (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayHandler) handler = start_guard (f, 60000);

  assert_log (f, "NotSupported ");
}

/* --- Topic list ----------------------------------------------------------------------------- */

static void
note_items (Fixture *f, guint position, guint removed, guint added)
{
  g_string_append_printf (f->log, "%u-%u+%u ", position, removed, added);
}

static void
test_list_begins_with_values_and_log (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayEvent) value = headway_event_new ("value", "1");
  g_autoptr (HeadwayTopicList) list = NULL;

  create_ring (f, 1);
  headway_event_set_retain (value, TRUE);
  headway_client_publish_events (f->client, f->bus, &value, 1, NULL, NULL);
  publish (f, "gone", "2");
  publish (f, "kept", "3");
  list = headway_topic_list_new (f->client, f->bus, NULL);
  WAIT_UNTIL (headway_topic_list_get_ready (list));
  g_assert_cmpuint (g_list_model_get_n_items (G_LIST_MODEL (list)), ==, 2);
  g_assert_nonnull (headway_topic_list_lookup (list, "value"));
  g_assert_nonnull (headway_topic_list_lookup (list, "kept"));
}

static void
test_quietest_topic_leaves_a_full_list (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayTopicList) list = NEW (f, TOPIC_LIST, "max-topics", 2);
  HeadwayTopic *first;

  publish (f, "a", "1");
  publish (f, "b", "2");
  WAIT_UNTIL (g_list_model_get_n_items (G_LIST_MODEL (list)) == 2);
  first = headway_topic_list_lookup (list, "a");
  g_signal_connect_swapped (list, "items-changed", G_CALLBACK (note_items), f);
  publish (f, "a", "3");
  publish (f, "c", "4");
  assert_log (f, "1-1+0 1-0+1 ");
  g_assert_cmpstr (headway_event_get_data (headway_topic_get_event (first)), ==, "3");
}

#define N_TOPICS        90
#define REDRAW_PRIORITY (G_PRIORITY_HIGH_IDLE + 20) /* of GTK */

static void
count_call (Fixture *f)
{
  f->n_calls++;
}

/* Returns: the last id. */
static guint64
publish_all_topics (Fixture *f)
{
  g_autoptr (GPtrArray) events = g_ptr_array_new_with_free_func (g_object_unref);

  for (guint i = 0; i < N_TOPICS; i++)
    {
      g_autofree char *topic = g_strdup_printf ("t.%u", i);

      g_ptr_array_add (events, headway_event_new (topic, "1"));
    }
  return headway_client_publish_events (f->client, f->bus, (HeadwayEvent **) events->pdata,
                                        N_TOPICS, NULL, NULL) +
         N_TOPICS - 1;
}

/* Makes a list of N_TOPICS, and counts the emissions of @signal by the topics from @first on. */
static HeadwayTopicList *
watch_topics (Fixture *f, guint first, const char *signal)
{
  HeadwayTopicList *list = headway_topic_list_new (f->client, f->bus, NULL);

  publish_all_topics (f);
  WAIT_UNTIL (g_list_model_get_n_items (G_LIST_MODEL (list)) == N_TOPICS);
  for (guint i = first; i < N_TOPICS; i++)
    {
      g_autoptr (HeadwayTopic) topic = g_list_model_get_item (G_LIST_MODEL (list), i);

      g_signal_connect_swapped (topic, signal, G_CALLBACK (count_call), f);
    }
  return list;
}

/* Returns in the turn in which @list has read the last event. */
static void
change_all_topics (Fixture *f, HeadwayTopicList *list)
{
  g_autoptr (HeadwayTopic) last = g_list_model_get_item (G_LIST_MODEL (list), N_TOPICS - 1);
  guint64 id = publish_all_topics (f);

  WAIT_UNTIL (headway_event_get_id (headway_topic_get_event (last)) == id);
}

static void
test_list_notifies_16_topics_in_32_ms (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayTopicList) list = watch_topics (f, 0, "notify::event");
  gint64 begun_us = g_get_monotonic_time ();

  change_all_topics (f, list);
  WAIT_UNTIL (f->n_calls == N_TOPICS);
  /* The first step may have begun earlier. */
  g_assert_cmpint (g_get_monotonic_time () - begun_us, >=, (N_TOPICS / 16 - 1) * 32000);
}

static void
test_unwatched_topics_delay_no_notification (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayTopicList) list = watch_topics (f, N_TOPICS - 16, "notify");

  change_all_topics (f, list);
  g_main_context_iteration (NULL, FALSE);
  g_assert_cmpuint (f->n_calls, ==, 16);
}

static gboolean
draw (gpointer data)
{
  Fixture *f = data;

  g_string_append (f->log, "drawn ");
  return G_SOURCE_REMOVE;
}

static void
test_list_lets_the_window_draw_first (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayTopicList) list = watch_topics (f, 0, "notify::event");

  publish_all_topics (f);
  WAIT_UNTIL (f->n_calls > 0);
  g_idle_add_full (REDRAW_PRIORITY, draw, f, NULL);
  g_main_context_iteration (NULL, FALSE);
  g_assert_cmpstr (f->log->str, ==, "drawn ");
}

static void
note_calls (Fixture *f)
{
  g_string_append_printf (f->log, "%u ", f->n_calls);
}

static void
test_list_notifies_all_topics_before_it_closes (Fixture *f, gconstpointer uri)
{
  g_autoptr (HeadwayTopicList) list = watch_topics (f, 0, "notify::event");

  g_signal_connect_swapped (list, "closed", G_CALLBACK (note_calls), f);
  change_all_topics (f, list);
  headway_client_close (f->client);
  assert_log (f, G_STRINGIFY (N_TOPICS) " ");
}

/* --- Main ----------------------------------------------------------------------------------- */

/* @transports: "dbus", "http" or "both". */
static void
add (const char *transports, const char *name, void (*test) (Fixture *, gconstpointer))
{
  const char *const names[] = { "dbus", "http" };

  for (guint i = 0; i < G_N_ELEMENTS (names); i++)
    {
      g_autofree char *path = g_strdup_printf ("/lib/%s/%s", names[i], name);

      if (!g_str_equal (transports, names[1 - i]))
        g_test_add (g_strdelimit (path, "_", '-'), Fixture, uris[i], set_up, test, tear_down);
    }
}

#define ADD(transports, name) add (transports, #name, test_##name)

/* GLib opens some descriptors once and for good. */
static void
warm_up (const char *uri)
{
  g_autoptr (HeadwayClient) client = headway_client_new (uri);

  next_source_id ();
  g_assert_cmpuint (headway_client_publish (client, "warm", "t", "1", NULL, NULL), >, 0);
}

int
main (int argc, char **argv)
{
  g_autofree char *bus_config = NULL;
  g_autofree char *settings = NULL;
  GSubprocess *message_bus;
  int status;

  g_test_init (&argc, &argv, NULL);
  folder = g_dir_make_tmp ("headway-lib-XXXXXX", NULL);
  settings = g_build_filename (folder, "headway.conf", NULL);
  g_file_set_contents (settings,
                       "[headway]\ndrain-window-ms=100\nprincipal-events-per-second=" G_STRINGIFY (
                         RATE) "\n",
                       -1, NULL);
  bus_config = g_test_build_filename (G_TEST_DIST, "session.conf", NULL);
  message_bus =
    spawn ((const char *[]){ "dbus-daemon", "--config-file", bus_config, "--print-address", NULL },
           &uris[0]);
  uris[1] = g_strdup_printf ("http+unix:%s/http.sock", folder);
  start_headwayd ();
  warm_up (uris[0]);
  warm_up (uris[1]);
  ADD ("both", publishes_keep_their_order_over_the_rate);
  ADD ("both", blocking_call_runs_no_callback);
  ADD ("both", threads_share_a_client);
  ADD ("both", refusals_have_their_codes);
  ADD ("both", cancelled_publish_sends_nothing);
  ADD ("both", publish_outlives_a_crash);
  ADD ("both", close_ends_all_that_waits);
  ADD ("both", bus_is_described_in_the_spelling_of_options);
  ADD ("dbus", publish_after_start_reaches_the_subscription);
  ADD ("dbus", start_without_headwayd_misses_nothing_new);
  ADD ("both", loss_is_told_before_the_next_event);
  ADD ("both", refusal_closes_the_subscription);
  ADD ("both", callback_may_close_the_subscription);
  ADD ("both", events_wait_for_a_callback_with_a_nested_loop);
  ADD ("both", cancelled_next_loses_no_event);
  ADD ("both", another_thread_cancels_next);
  ADD ("both", signals_come_in_the_context_of_the_start);
  ADD ("dbus", early_close_gives_the_place_back);
  ADD ("both", publisher_goes_on_behind_a_refusal);
  ADD ("both", publisher_stops_on_error);
  ADD ("both", flush_fails_only_for_its_own_events);
  ADD ("both", close_leaves_sent_events_in_doubt);
  ADD ("both", publisher_heeds_keys);
  ADD ("both", publisher_holds_its_caller_at_8192_events);
  ADD ("both", job_outlives_its_worker_and_changes_threads);
  ADD ("both", cancelled_job_can_still_have_a_result);
  ADD ("both", worker_runs_in_a_foreign_loop_and_close_ends_its_wait);
  ADD ("both", scheduled_event_is_listed_and_cancelled);
  ADD ("dbus", crash_removes_a_value_and_a_transient_one_returns);
  ADD ("dbus", handler_gives_each_verdict);
  ADD ("dbus", handler_registers_with_the_next_headwayd);
  ADD ("dbus", guard_of_a_closed_client_denies);
  ADD ("dbus", closed_guard_denies_until_it_is_removed);
  ADD ("dbus", guard_is_removed_in_its_callback);
  ADD ("dbus", only_its_callback_skips_a_guard);
  ADD ("dbus", no_call_waits_for_a_guard_of_its_thread);
  ADD ("dbus", deny_on_error_is_fixed_at_the_start);
  ADD ("http", handler_needs_dbus);
  ADD ("both", list_begins_with_values_and_log);
  ADD ("dbus", quietest_topic_leaves_a_full_list);
  ADD ("dbus", list_notifies_16_topics_in_32_ms);
  ADD ("dbus", unwatched_topics_delay_no_notification);
  ADD ("dbus", list_lets_the_window_draw_first);
  ADD ("dbus", list_notifies_all_topics_before_it_closes);
  status = g_test_run ();
  stop (headwayd, SIGTERM);
  stop (message_bus, SIGTERM);
  g_spawn_sync (NULL, (char **) (const char *[]){ "rm", "-r", folder, NULL }, NULL,
                G_SPAWN_SEARCH_PATH, NULL, NULL, NULL, NULL, NULL, NULL);
  return status;
}
