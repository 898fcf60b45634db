#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A publisher whose socket ends reports as in doubt the events that may be published."""

import signal
import sys

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402

PROGRAM = """
    def run_until(condition):
        while not condition(): GLib.MainContext.default().iteration(True)
    def hold(client, topic):
        handler = Headway.Handler(client=client, bus='b', patterns=[topic], name=topic, phase=Headway.Phase.PRE, timeout_ms=60000)
        handler.connect('request', lambda _, request: (request.defer(), held[topic].append(request)))
        handler.start()
        run_until(lambda: handler.props.registered)
        return handler
    def send(publisher, topic, principal=None, calls=0, request=None):
        event = Headway.Event(topic=topic, data='0', principal=principal)
        event.set_request(request)
        publisher.send_event_async(event, None, None)
        run_until(lambda: len(held.get(topic, ())) >= calls)

    held = dict(held=[], own=[])
    own = Headway.Client(uri=client.props.uri, retry_ms={retry_ms})
    handlers = hold(client, 'held'), hold(own, 'own')
    other = Headway.Publisher(client=client, bus='b')
    publisher = Headway.Publisher(client=own, bus='b', stop_on_error={stops})
    publisher.connect('published', lambda _, number, id: print(number, 'id', id))
    publisher.connect('refused', lambda _, number, error: print(number, Headway.Error(error.code).value_nick))
    publisher.connect('resumed', lambda _, number, count: print(count, 'in doubt'))
    {sends}
    GLib.io_add_watch(0, GLib.PRIORITY_DEFAULT, GLib.IO_IN, lambda *_: held['held'][0].{verdict} and False)
    GLib.MainLoop().run()"""


class SeveralPrincipals(Case):
    sends = "send(publisher, 'held', 'p1', 1), send(publisher, 'held', 'p2', 2), send(publisher, 'free')"

    def overtake(self, retry_ms=30000, stops=False, verdict="accept(None)"):
        """Returns when event 1 is answered, event 2 waits for a handler, and event 3 is stored."""
        self.run_headway("create", "b", "--storage=durable")
        program = self.script(
            PROGRAM.format(sends=self.sends, retry_ms=retry_ms, stops=stops, verdict=verdict)
        )
        self.wait(lambda: self.last_id("b") == 1)
        self.proceed(program)
        program.wait_lines(1)
        return program

    def test_crash(self):
        program = self.overtake()
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(program.wait_lines(2)[:2], ["1 id 2", "2 in doubt"])

    def test_restart(self):
        program = self.overtake()
        self.restart_daemon()
        self.assertEqual(program.wait_lines(2)[:2], ["1 id 2", "2 in doubt"])

    def test_stop(self):
        program = self.overtake(retry_ms=0)
        self.stop_daemon()
        self.assertEqual(program.wait_lines(3)[2], "3 in-doubt")

    def test_closed_bus(self):
        program = self.overtake(retry_ms=0)
        self.run_headway("close", "b")
        self.assertEqual(program.wait_lines(3)[2], "3 in-doubt")

    def test_crash_after_a_refusal(self):
        program = self.overtake(stops=True, verdict="deny('no')")
        self.stop_daemon(signal.SIGKILL)
        self.assertEqual(program.wait_lines(3), ["1 denied", "2 in-doubt", "3 in-doubt"])


class OnePrincipal(SeveralPrincipals):
    """An event that names a request overtakes the other events of its principal."""

    sends = (
        "send(publisher, 'held', calls=1), send(publisher, 'held'), send(other, 'own', 'p', 1), "
        "send(publisher, 'free', request=held['own'][0])"
    )


class Command(Case):
    def hold_lines(self):
        """Returns a command whose line 1 is stored, and whose other lines wait for a handler."""
        self.run_headway("create", "b", "--storage=durable")
        writer = self.start("pub", "b", "t", "--lines")
        print("first", file=writer.process.stdin, flush=True)
        self.wait(lambda: self.last_id("b") == 1)
        handler = self.handle("request.defer(), held.append(request), print('held')")
        print("second", file=writer.process.stdin, flush=True)
        handler.wait_lines(2)
        print("more\n" * 150, end="", file=writer.process.stdin, flush=True)
        # An id of another publisher leaves only the replies to tell what was published.
        self.run_headway("pub", "b", "other", "0")
        return writer, handler

    def handle(self, action):
        handler = self.script(
            f"""
            held = []
            handler = Headway.Handler(client=client, bus='b', patterns=['t'], name='g', phase=Headway.Phase.PRE, timeout_ms=60000)
            handler.connect('request', lambda _, request: ({action}))
            handler.start()
            while not handler.props.registered: GLib.MainContext.default().iteration(True)
            print('registered')
            GLib.MainLoop().run()"""
        )
        handler.wait_lines(1)
        return handler

    def test_lines_that_only_waited_are_not_in_doubt_after_a_restart(self):
        writer, _ = self.hold_lines()
        self.restart_daemon()
        writer.wait_error("resuming at line 2$")

    def test_lines_that_only_waited_are_not_in_doubt_on_a_closed_bus(self):
        writer, _ = self.hold_lines()
        self.run_headway("close", "b")
        writer.wait_error('line 2: NoSuchBus: there is no bus "b"$')

    def test_a_refusal_of_the_second_attempt_leaves_the_first_in_doubt(self):
        writer, handler = self.hold_lines()
        writer.process.send_signal(signal.SIGSTOP)
        self.stop_daemon(signal.SIGKILL)
        handler.process.kill()
        self.start_daemon()
        self.handle("request.deny('seen')")
        writer.process.send_signal(signal.SIGCONT)
        writer.wait_error("line 2: Denied: seen; the event may or may not have been published$")


if __name__ == "__main__":
    main()
