#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""libheadway from Python, GJS, Vala and C: the programs of the documents as they stand, and what only a binding can show.

Environment: LIBRARY_DIR: the folder of the built library. The variables of the interpreters lead there too.
"""

import ctypes.util
import functools
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
from lib_case import TESTS, Case, look, main, topic_lines  # noqa: E402

PAGES = "".join(pathlib.Path(TESTS, "..", "docs", name).read_text("utf-8") for name in ("clients.md", "desktop.md", "handlers.md", "library/behavior.md"))
PROGRAMS = dict(re.findall(r"(?ms)^<!-- (\w+\.\w+) -->\n```\w+\n(.*?)^```$", PAGES))
FOLDER = tempfile.TemporaryDirectory(prefix="headway-programs-")
WIND = 'weather.wind {"knots": 17}'
# Prints each change of the progress bar of a window.
WATCH_THE_BAR = r"""
#include <gtk/gtk.h>
static void print_bar (GtkProgressBar *bar)
{
  g_print ("%s %.1f\n", gtk_progress_bar_get_text (bar), gtk_progress_bar_get_fraction (bar));
}
static void watch (GtkWindow *window)
{
  GtkWidget *bar = gtk_window_get_child (window);
  g_assert_true (gtk_widget_get_mapped (bar));
  g_signal_connect (bar, "notify::text", G_CALLBACK (print_bar), NULL);
  g_signal_connect (bar, "notify::fraction", G_CALLBACK (print_bar), NULL);
}
#define gtk_window_present(window) (gtk_window_present (window), watch (window))
"""


@functools.cache
def build(name, prelude="", packages=""):
    """Returns the command that runs a program of the documents."""
    path = pathlib.Path(FOLDER.name, name)
    if path.suffix == ".vala" and not any(pathlib.Path(os.environ["LIBRARY_DIR"]).glob("*.vapi")):
        raise unittest.SkipTest("the Vala binding is missing")
    path.write_text(prelude + PROGRAMS[name])
    compilers = {".c": f"cc -Wall -Werror $0 -o $0.out $(pkg-config --cflags --libs headway-1 {packages})",
                 ".vala": "valac --quiet -X -w -X -Wno-incompatible-pointer-types --vapidir $LIBRARY_DIR --pkg headway-1 $0 -o $0.out"}
    if path.suffix not in compilers:
        return {".py": [sys.executable, "-u", path], ".js": ["gjs", "-m", path]}[path.suffix]
    subprocess.run(["sh", "-c", compilers[path.suffix], name], cwd=FOLDER.name, stdout=sys.stderr, check=True)
    return [f"{path}.out"]


class Programs(Case):
    """On a bus that does not exist."""

    def interrupt(self, program):
        program.process.send_signal(signal.SIGINT)
        self.assertEqual(program.wait_exit(), -signal.SIGINT, program.err)

    def wind(self, data='{"knots": 17}', status=0):
        return self.run_headway("pub", "news", "weather.wind", data, status=status)[1]

    def expect(self, program, line):
        self.assertEqual((program.wait_lines(1), program.err), ([line], []))
        self.interrupt(program)

    def test_hello_py(self):
        self.expect(self.launch(*build("hello.py")), WIND.replace(": ", ":"))

    def test_hello_js(self):
        self.expect(self.launch(*build("hello.js")), WIND.replace(": ", ":"))

    def test_hello_vala(self):
        self.expect(self.launch(*build("hello.vala")), WIND)

    def test_hello_c(self):
        self.expect(self.launch(*build("hello.c")), WIND)

    def wait_for_metric(self, name):
        self.wait(lambda: re.search(rf"(?m)^headway_{name}\S* 1$", self.run_headway("metrics")[0]))

    def test_extension_js(self):
        """In place of GNOME Shell, this disables the extension after its first notification."""
        shell = """
            const Main = {notify(...words) { print(...words); extension.disable(); }};
            const extension = new Weather();
            extension.enable();
            const kept = extension.subscription;
            new imports.gi.GLib.MainLoop(null, false).run();
        """
        path = pathlib.Path(FOLDER.name, "extension.js")
        path.write_text(re.sub(r"import \* as Main .*", "", PROGRAMS[path.name]) + shell)
        program = self.launch("gjs", "-m", path)
        self.wait_for_metric("subscri")
        self.wind()
        self.wait(lambda: "news" in (info := self.run_headway("info", "news", "--json")[0]) and '"subscribers":0' in info)
        self.expect(program, WIND)

    def test_read_py(self):
        program = self.launch(*build("read.py"))
        self.wait_for_metric("subscri")
        self.wind()
        self.expect(program, "1 weather.wind {'knots': 17}")

    def test_many_py(self):
        program = self.launch(*build("many.py"))
        self.assertEqual((program.wait_exit(), program.out, program.err), (0, ["1 1000"], []))

    def work(self, name):
        self.run_headway("create", "news", "--queue")
        self.wind()
        self.expect(self.launch(*build(name)), WIND)

    def test_worker_py(self):
        self.work("worker.py")

    def test_worker_js(self):
        self.work("worker.js")

    def test_worker_vala(self):
        self.work("worker.vala")

    def export(self, worker):
        self.run_headway("create", "exports", "--queue")
        self.launch(*build(worker))
        result, state = self.output(self.launch(*build("export.py")))
        self.assertEqual((result.replace(" ", ""), state), ('{"pages":3}', "cancelled"))

    def test_steps_py(self):
        self.export("steps.py")

    def test_steps_vala(self):
        self.export("steps.vala")

    test_export_py = None  # runs beside steps.vala

    def test_history_py(self):
        self.wind()
        self.assertEqual(self.output(self.launch(*build("history.py"))), [WIND])

    def test_asyncio_hello_py(self):
        self.expect(self.launch(*build("asyncio_hello.py")), "weather.wind 17")

    def test_guard_py(self):
        program = self.launch(*build("guard.py"))
        self.wait_for_metric("handlers")
        self.wind()
        self.assertIn("Denied: 100 knots is no weather", self.wind('{"knots": 100}', 1))
        self.assertEqual(program.err, [])
        self.assertIn("Denied: ", self.wind("{}", 1))
        program.wait_error("KeyError")
        self.interrupt(program)

    def test_topics_py(self):
        self.open_screen()
        program = self.launch(*build("topics.py"))
        self.wait_for_metric("subscri")
        self.wind()
        self.wait_for_metric("events_delivered")
        self.interrupt(program)
        self.assertNotRegex("\n".join(program.err), "CRITICAL|Error|Headway-")

    def test_window_c(self):
        def wait_until_shown(text):
            self.wait(lambda: window.out[-1:] == [text])

        self.open_screen()
        service = self.launch(*build("service.c"))
        self.wait(lambda: "done" in self.run_headway("get", "backup", status=None)[0])
        window = self.launch(*build("window.c", WATCH_THE_BAR, "gtk4 json-glib-1.0"))
        wait_until_shown("done 1.0")
        self.assertEqual(window.out, ["not running 1.0", "done 1.0"])
        for number in signal.SIGTERM, signal.SIGKILL:
            self.restart_daemon(number)
            self.wait(lambda: self.run_headway("get", "backup", status=None)[0].count("\n") == 2 and self.subscribers("backup") == 1)
            wait_until_shown("done 1.0")
        self.interrupt(service)
        wait_until_shown("not running 0.0")
        self.launch(*build("service.c"))
        self.wait(lambda: "copying 0.5" in window.out)
        wait_until_shown("done 1.0")
        self.run_headway("close", "backup")
        wait_until_shown("the bus was closed 1.0")
        self.assertNotRegex("\n".join(window.err + service.err), "CRITICAL|Error|Headway-")

    test_service_c = None  # runs beside window.c


class ProgramsOnABus(Programs):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "news")

    # These publish first, so the bus makes no difference to them.
    test_worker_py = test_worker_js = test_worker_vala = test_history_py = test_asyncio_hello_py = test_steps_py = test_steps_vala = None
    test_window_c = None
    # tests/clients/test-docs-qt.py runs these.
    test_reader_cpp = test_qt_reader_py = None

    def test_every_program_has_a_test(self):
        self.assertEqual([name for name in PROGRAMS if not hasattr(self, "test_" + name.replace(".", "_"))], [])


class Bindings(Case):
    def try_publish(self, client, *before):
        return self.output(self.python(*before, f"try: print({client}.publish('b', 't', '1'))",
                                       "except GLib.Error as error: print(Headway.Error(error.code).value_nick)"))

    def test_blocking_calls_share_a_main_context(self):
        program = self.script("""
            used, push = [], GLib.MainContext.push_thread_default
            GLib.MainContext.push_thread_default = lambda self: used.append(self) or push(self)
            client.publish('b', 't', 1)
            print(any(client.publish('b', 't', 1) and used[-1] is used[-2] for _ in range(1000)))
        """)
        self.assertEqual(self.output(program), ["True"])

    def test_ctrl_c_ends_an_iteration_whose_loop_is_about_to_run(self):
        program = self.python("import signal", "set_wakeup_fd = signal.set_wakeup_fd",
                              "signal.set_wakeup_fd = lambda fd: (fd < 0 or signal.raise_signal(signal.SIGINT), set_wakeup_fd(fd))[1]",
                              "for event in Headway.Subscription(bus='b'): pass")
        self.assertEqual(program.wait_exit(), -signal.SIGINT, program.err)

    @unittest.skipUnless(ctypes.util.find_library("soup-2.4"), "only with libsoup 2")
    def test_beside_libsoup_2_only_http_fails(self):
        soup = "gi.require_version('Soup', '2.4'); from gi.repository import Soup; Soup.get_major_version()"
        self.assertEqual(self.try_publish("Headway.Client()", soup), ["1"])
        self.assertEqual(self.try_publish(f"Headway.Client(uri='http+{self.unix_url}')", soup), ["not-supported"])

    def test_a_request_can_be_cancelled_at_each_step_of_a_prompt_answer(self):
        program = self.script(f"""
            import select, socket
            listener = socket.create_server('{self.folder}/prompt', family=socket.AF_UNIX)
            for steps in range(12):
                client, peers = Headway.Client(uri='http+unix:{self.folder}/prompt'), []
                subscription = Headway.Subscription(client=client, bus='b')
                subscription.start()
                client.describe_bus_async('b', None, lambda *_: None)
                for _ in range(steps):
                    GLib.MainContext.default().iteration(False)
                    while select.select([listener], [], [], 0)[0]:
                        peers.append(listener.accept()[0])
                        try: peers[-1].send(b'HTTP/1.1 200 OK\\r\\nContent-Type: text/event-stream\\r\\n\\r\\n')
                        except BrokenPipeError: pass
                subscription.close(); client.close()
                del subscription, client
                while GLib.MainContext.default().iteration(False): pass
            print(*sorted(peer.recv(11).decode().strip() for peer in peers))""")
        self.assertEqual(self.output(program), ["GET /bus/b GET /bus/b/"])

    def test_a_publish_whose_answer_is_lost_is_there_once(self):
        line = self.open_line()
        line.answers_to_lose = 2
        self.assertEqual(self.try_publish(f"Headway.Client(uri='{line.uri}')"), ["1"])
        self.assertEqual((line.answers_to_lose, self.run_headway("pub", "b", "t", "2")[0]), (0, "2\n"))

    def test_only_a_publish_that_was_sent_is_in_doubt(self):
        line = self.open_line()
        line.answers_to_lose = 1000
        self.assertEqual(self.try_publish(f"Headway.Client(uri='{line.uri}', retry_ms=150)"), ["in-doubt"])
        self.stop_daemon()
        self.assertEqual(self.try_publish("Headway.Client(retry_ms=150)"), ["unavailable"])

    def test_publishes_wait_for_headwayd_together(self):
        self.stop_daemon()
        many = "client = Headway.Client(retry_ms=300)", "for _ in range(200): client.publish_async('b', 't', '1')"
        program = self.python(*many, "try: client.publish('b', 't', '1')",
                              "except GLib.Error as error: print(Headway.Error(error.code).value_nick)")
        self.assertEqual((program.wait_exit(), program.out), (0, ["unavailable"]), program.err)
        self.assertRegex("\n".join(program.err), "200 of the asynchronous publishes.*not running")

    def test_a_handler_is_told_why_its_bus_cannot_be_made(self):
        program = self.python("handler = Headway.Handler(bus='a b')", "handler.start()",
                              "handler.connect('closed', lambda _, error: print(Headway.Error(error.code).value_nick))", "GLib.MainLoop().run()")
        self.assertEqual(program.wait_lines(1), ["invalid-name"])

    def test_events_come_where_no_descriptors_pass(self):
        self.run_headway("pub", "b", "t", "7")
        line = self.open_bus_line()
        program = self.python(f"client = Headway.Client(uri='{line.uri}')",
                              "print(Headway.Subscription(client=client, bus='b', position='0').next().props.data)")
        self.assertEqual(self.output(program), ["7"])

    def test_values_are_a_list_of_events(self):
        program = self.python("client = Headway.Client()", "client.publish_events('b', [Headway.Event(topic=t, data='1', retain=True) for t in 'xy'])",
                              "print(*(event.props.topic for event in client.get_values('b')))")
        self.assertEqual(self.output(program), ["x y"])

    def test_a_new_token_counts_from_the_next_request(self):
        client = f"client = Headway.Client(uri='{self.tcp_url}', token='wrong')"
        self.assertEqual(self.try_publish("client", client), ["not-authorized"])
        self.assertEqual(self.try_publish("client", client, f"client.props.token = {self.run_headway('token')[0]!r}"), ["1"])

    def test_the_shared_connection_is_left_alone(self):
        program = self.python("shared, client = Gio.bus_get_sync(Gio.BusType.SESSION), Headway.Client()", "client.publish('b', 't', '1')",
                              "client.close()", "print(shared.is_closed(), shared.get_exit_on_close(), shared.get_last_serial())")
        self.assertEqual(self.output(program), ["False True 1"])

    def test_the_end_of_the_message_bus_closes_and_does_not_exit(self):
        program = self.python("for one in Headway.Subscription(bus='b'), Headway.Subscription(bus='b', via='signals'), Headway.Handler(bus='b'):",
                              "    one.connect('closed', lambda _, error: print(error.message)); one.start()",
                              "one.connect('notify::registered', lambda *_: one.props.registered and print())", "GLib.MainLoop().run()")
        program.wait_lines(1)
        self.bus.stop()
        self.assertEqual((program.wait_lines(4)[1:], program.err), (["the connection to the message bus was lost"] * 3, []))

    def test_a_thread_iterates_to_the_end_of_the_bus(self):
        self.run_headway("pub", "b", "t", "1")
        program = self.python("import threading", "events = Headway.Subscription(bus='b', position='0')",
                              "threading.Thread(target=lambda: [print(event.props.topic) for event in events]).start()")
        program.wait_lines(1)
        self.run_headway("close", "b")
        self.assertEqual(self.output(program), ["t", "session_closed"])

    def test_a_loop_goes_on_after_ctrl_c(self):
        self.run_headway("create", "b")
        program = self.python("events = Headway.Subscription(bus='b')", "try: list(events)", "except KeyboardInterrupt: print('again')",
                              "print(next(iter(events)).props.data)")
        self.wait(lambda: self.subscribers("b") == 1)
        program.process.send_signal(signal.SIGINT)
        program.wait_lines(1)
        self.run_headway("pub", "b", "t", "7")
        self.assertEqual(self.output(program), ["again", "7"])

    def test_the_garbage_collector_silences_no_subscription(self):
        program = self.launch("gjs", "-c", """
            const {GLib, Headway} = imports.gi;
            (() => {
                const subscription = new Headway.Subscription({client: new Headway.Client(), bus: 'b', position: '0'});
                subscription.connect('event', (_, event) => print(event.data));
                subscription.start();
            })();
            setTimeout(() => { imports.system.gc(); print('collected'); });
            new GLib.MainLoop(null, false).run();""")
        program.wait_lines(1)
        self.run_headway("pub", "b", "t", "7")
        self.assertEqual((program.wait_lines(2), program.err), (["collected", "7"], []))

    def test_a_list_notifies_a_sixteenth_of_many_changed_topics_in_a_step(self):
        self.run_headway("pub", "news", "--ndjson", stdin=topic_lines(range(1000)))
        program = self.python(
            "import time", "from gi.repository import GLib",
            "topics, notified, loop = Headway.TopicList(bus='news'), [], GLib.MainContext.default()",
            "while len(topics) < 1000: loop.iteration(True)",
            "for topic in topics: topic.connect('notify::event', lambda *_: notified.append(1))",
            "print('watching'); input()",
            "while topics[999].props.event.props.id < 2000: loop.iteration(True)",
            "left = 1000 - len(notified); notified.clear(); time.sleep(0.032); loop.iteration(False)",
            "print(len(notified) == max(min(left, 16), left // 16))")
        program.wait_lines(1)
        self.run_headway("pub", "news", "--ndjson", stdin=topic_lines(range(1000)))
        print(file=program.process.stdin, flush=True)
        self.assertEqual(self.output(program), ["watching", "True"])

    def test_a_list_tells_a_loss_and_fetches_the_values_that_it_missed(self):
        self.run_headway("create", "news", "--ring-size=10")
        self.run_headway("pub", "news", "door", "1", "--retain")
        program = self.python(
            "from gi.repository import GLib",
            "topics, losses, loop = Headway.TopicList(bus='news'), [], GLib.MainContext.default()",
            "topics.props.subscription.connect('lost', lambda _, number: losses.append(number))",
            "while not topics.props.ready: loop.iteration(True)",
            "print('ready'); input()",
            "while topics.lookup('door').props.event.props.data != '2': loop.iteration(True)",
            "print(len(losses))")
        program.wait_lines(1)
        flood = topic_lines(range(10000))
        self.run_headway("pub", "news", "--ndjson", stdin=flood + '{"topic":"door","data":2,"retain":true}\n' + flood)
        print(file=program.process.stdin, flush=True)
        self.assertEqual(self.output(program), ["ready", "1"])

    def test_the_selected_row_stays_selected_and_follows_its_topic(self):
        screen = self.show_topics()
        self.run_headway("pub", "news", "--ndjson", stdin=topic_lines(range(1000, 11000)))
        self.wait(lambda: look(screen)["texts"] == ["10003"])
        self.assertEqual(look(screen)["topic"], "t.3")


if __name__ == "__main__":
    # A shell starts programs in the background with SIGINT ignored, and children would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    main()
