#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What libheadway logs: to handlers that publish, and when Ctrl-C ends its last wait.

Environment: LOG_FORWARDER: the program of log-forwarder.c.
"""

import itertools
import os
import signal
import sys
import textwrap

from lib_case import PYTHON, Case, Program, main
from support import long

LOSS = "of the (events sent|asynchronous publishes)"
WAYS = "send", "publish", "async", "drop"
LOGGING = """
import logging
class Forwarder(logging.Handler):
    def emit(self, record):
        print(os.linesep + record.getMessage())
        forward()
logging.basicConfig(handlers=[Forwarder()])
for domain in 'Headway', 'Headway-Advice':
    GLib.log_set_handler(domain, GLib.LogLevelFlags(0xfc), lambda *them: logging.error(them[2]))
"""
INTERRUPTER = """
import ctypes, threading
def get_handler():
    action = (ctypes.c_void_p * 32)()
    ctypes.CDLL(None).sigaction(signal.SIGINT, None, action)
    return action[0]
def interrupt(original):
    while get_handler() == original: time.sleep(0.02)
    os.kill(os.getpid(), signal.SIGINT)
threading.Thread(target=interrupt, args=[get_handler()], daemon=True).start()
client = Headway.Client(retry_ms=60000)
"""


class Handled(Program):
    """GLib itself prints the debug messages of a connection that a log handler opens."""

    def take_line(self, line):
        if line and "(recursed)" not in line:
            super().take_line(line)


class Handlers(Case):
    def forward(self, way, topic="t", hook="default"):
        return self.launch(os.environ["LOG_FORWARDER"], self.uri, hook, way, topic)

    def launch(self, *command):
        program = Handled(command, self.env)
        self.programs.append(program)
        return program

    def tell(self, program, *lines):
        print(*lines, sep="\n", file=program.process.stdin, flush=True)

    def end(self, programs):
        for program in programs:
            program.process.stdin.close()
        for program in programs:
            self.assertEqual(program.wait_exit(), 0, (program.process.args, program.err))

    def with_logging(self, text):
        return self.script(LOGGING + textwrap.dedent(text))

    def test_a_refused_message_is_reported_to_the_handler_once(self):
        programs = [
            self.forward(way, "a..b", hook)
            for way, hook in itertools.product(WAYS, ("default", "domain", "writer"))
        ]
        for program in programs:
            self.tell(program, "first")
            program.wait_lines(1 if "publish" in program.process.args else 2)
        self.end(programs)
        for program in programs:
            if "publish" not in program.process.args:
                self.assertRegex("\n".join(program.out), rf"\Afirst\n1 {LOSS}.*\Z")
                self.assertRegex("\n".join(program.err), f"1 {LOSS}")

    @long
    def test_the_failure_of_a_report_ends_the_reports(self):
        programs = [self.forward(way, "a..b") for way in ("send", "async")]
        for program in programs:
            self.tell(program, "first")
        for program in programs:
            program.wait_error(f"Message.*1 {LOSS}")
        self.end(programs)
        self.assertEqual([(len(each.out), len(each.err)) for each in programs], [(2, 1)] * 2)

    def test_a_handler_outlasts_an_outage(self):
        programs = [self.forward(way) for way in WAYS]
        for program in programs:
            self.tell(program, "before")
        self.wait(lambda: self.last_id("log") == len(WAYS))
        self.stop_daemon()
        for program in programs:
            self.tell(program, "during", "during")
        self.end(programs)
        self.assertEqual([program.out.count("during") for program in programs], [2] * len(WAYS))

    def test_an_exit_waits_for_the_event_of_its_report(self):
        programs = [self.forward(way) for way in WAYS]
        for program in programs:
            self.tell(program, "lose")
        self.end(programs)
        self.assertEqual([(len(each.out), each.err) for each in programs], [(1, [])] * len(WAYS))
        self.assertEqual(self.last_id("log"), len(WAYS))

    def test_a_handler_may_end_the_program(self):
        for way in "send", "async":
            program = self.forward(way, "a..b")
            self.tell(program, "exit")
            self.assertEqual(program.wait_exit(), 0, program.err)
            self.assertRegex(program.out[1], f"1 {LOSS}")

    def test_python_logs_on_while_its_publisher_is_full(self):
        self.stop_daemon()
        program = self.with_logging(
            """
            publisher = Headway.Publisher(client=Headway.Client(uri=client.uri, retry_ms=100), bus='log')
            def forward(): publisher.send('t', '"%s"' % ('x' * 30000))
            for _ in range(150): logging.error('line')"""
        )
        self.assertEqual((program.wait_exit(), program.out.count("line")), (0, 150), program.err)
        self.assertRegex("\n".join(program.out), LOSS)

    def test_advice_can_be_published(self):
        for bus in "b", "log":
            self.run_headway("create", bus)
        program = self.with_logging(
            """
            publisher = Headway.Publisher(client=client, bus='log')
            def forward(): publisher.send('t', 1, delay_ms=3600000); publisher.flush()
            client.schedule('b', 't', 1, delay_ms=3600000)"""
        )
        self.assertEqual(program.wait_exit(), 0, program.err)
        self.assertRegex("\n".join(program.out), r'\Abus "b" is in memory.*\Z')
        self.assertRegex("\n".join(program.err), 'bus "log" is in memory')

    def test_a_refusal_that_nobody_listens_for_is_logged(self):
        program = self.with_logging(
            """
            loop = GLib.MainLoop()
            def forward(): GLib.idle_add(loop.quit)
            heard = Headway.Subscription.new(client, 'heard', ['a..b'])
            heard.connect('closed', lambda *_: loop.quit())
            heard.start()
            loop.run()
            Headway.Subscription.new(client, 'plain', ['a..b']).start()
            loop.run()
            topics = Headway.TopicList.new(client, 'listed', ['a..b'])
            loop.run()"""
        )
        self.assertRegex(
            "\n".join(filter(None, self.output(program))),
            r'\Athe subscription to bus "plain" gets no events: .*pattern.*\n.*"listed".*\Z',
        )

    def test_advice_is_logged_before_its_call_returns(self):
        self.run_headway("create", "b")
        program = self.with_logging(
            """
            def forward(): time.sleep(0.1); print('handled')
            client.schedule('b', 't', 1, delay_ms=3600000)
            os._exit(0)"""
        )
        self.assertRegex("\n".join(self.output(program)), r'\Abus "b" is in memory.*\nhandled\Z')

    def test_a_handler_has_the_signal_mask_of_the_program(self):
        program = self.with_logging(
            """
            signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR1])
            def forward(): print(signal.pthread_sigmask(signal.SIG_BLOCK, []) == {signal.SIGUSR1})
            Headway.Publisher(client=client, bus='b').send('a..b', 1)"""
        )
        self.assertEqual(self.output(program)[1:], ["True"])

    def test_a_loss_after_the_end_of_python_goes_to_standard_error(self):
        program = self.launch(
            sys.executable,
            "-c",
            "import atexit\natexit.register(lambda: publisher.send('a..b', 1))\n"
            + PYTHON
            + "GLib.log_set_handler('Headway', GLib.LogLevelFlags(0xfc), print)\n"
            + f"publisher = Headway.Publisher(client=Headway.Client(uri={self.uri!r}), bus='b')",
        )
        self.assertEqual(program.wait_exit(), 0, program.err)
        self.assertRegex("\n".join(program.err), f"1 {LOSS}")

    def test_a_publisher_that_is_dropped_reports_before_it_returns(self):
        program = self.with_logging(
            """
            def forward(): client.publish_async('log', 't', 1)
            Headway.Publisher(client=client, bus='b').send('a..b', 1)
            print('dropped')"""
        )
        self.assertRegex("\n".join(self.output(program)), rf"\A1 {LOSS}.*\ndropped\Z")
        self.assertEqual(self.last_id("log"), 1)

    def test_gjs_gets_reports_in_its_main_loop(self):
        for install in (
            "GLib.log_set_handler('Headway', 0xfc, forward)",
            # A writer also gets the debug messages of GJS and GIO.
            """GLib.log_set_writer_func(level => {
                if (level !== GLib.LogLevelFlags.LEVEL_DEBUG) forward();
                return GLib.LogWriterOutput.HANDLED;
            })""",
        ):
            program = self.gjs(
                f"""
                import GLib from 'gi://GLib';
                const loop = new GLib.MainLoop(null, false);
                const publisher = new Headway.Publisher({{client, bus: 'log'}});
                function forward() {{
                    print('report');
                    publisher.send('a..b', 1);
                    loop.quit();
                }}
                {install};
                publisher.send('a..b', 1);
                loop.run();"""
            )
            self.assertEqual((program.wait_exit(), program.out), (0, ["report"]), program.err)
            self.assertRegex("\n".join(program.err), f"1 {LOSS}")


class HandlersOverHttp(Handlers):
    http = True


class CtrlC(Case):
    """headwayd is stopped, and each program would wait for longer than the test does."""

    def setUp(self):
        super().setUp()
        self.daemon.kill(signal.SIGSTOP)

    def interrupt(self, text):
        """The program has a thread that sends the signal as soon as the library has put a handler
        of its own in the place of Python's, which it does only while it waits."""
        program = self.script(INTERRUPTER + textwrap.dedent(text))
        program.wait_exit()
        return program

    def check_report(self, lines):
        reports = [line for line in lines if "not confirmed" in line]
        self.assertRegex("\n".join(reports), rf"\A(.* )?3 {LOSS}.*was interrupted.*\Z")

    def test_it_ends_the_wait_of_an_exit(self):
        for send, end in itertools.product(
            ("client.publish_async('b', 't', n)", "publisher.send_async('t', n)"),
            ("pass", "raise KeyboardInterrupt"),
        ):
            program = self.interrupt(
                f"""
                publisher = Headway.Publisher(client=client, bus='b')
                for n in range(3): {send}
                {end}"""
            )
            self.check_report(program.err)

    def test_it_ends_the_wait_for_a_handler_that_publishes(self):
        for forward in "client.publish('log', 't', 1)", "client.publish_async('log', 't', 1)":
            program = self.interrupt(
                LOGGING
                # The wait of this function for the handler's lock is Python's; see the next test.
                + "import atexit; atexit.unregister(logging.shutdown)\n"
                + f"def forward(): {forward}\n"
                + "for n in range(3): client.publish_async('b', 't', n)"
            )
            self.check_report(program.out)

    def test_a_second_one_ends_the_wait_of_logging_for_that_handler(self):
        """A module that is imported before Headway has its exit handler run later."""
        text = f"""import logging, os, signal, sys, time\n{PYTHON}{INTERRUPTER}{LOGGING}
def forward(): client.publish('log', 't', 1)
def interrupt_logging():
    main = threading.main_thread().ident
    while 'code acquire' not in repr(sys._current_frames().get(main)): time.sleep(0.02)
    while True:
        signal.pthread_kill(main, signal.SIGINT)
        time.sleep(1)
threading.Thread(target=interrupt_logging, daemon=True).start()
for n in range(3): client.publish_async('b', 't', n)"""
        program = self.launch(sys.executable, "-u", "-c", text)
        program.wait_exit()
        self.check_report(program.err)
        self.assertIn("in shutdown", "".join(program.err))

    def test_an_event_that_follows_the_interrupted_wait_needs_no_second_one(self):
        """A slow log handler publishes between the exit handlers of Python and those of C."""
        program = self.interrupt(
            """
            client.publish_async('b', 't', 0)
            try:
                Headway.Client.prepare_exit()
                while True: time.sleep(0.05)
            except KeyboardInterrupt:
                for n in range(3): client.publish_async('b', 't', n)"""
        )
        self.assertEqual("".join(program.err).count("the wait was interrupted"), 2, program.err)

    def test_it_ends_the_wait_of_a_dropped_publisher_and_reaches_the_program(self):
        program = self.interrupt(
            """
            publisher = Headway.Publisher(client=client, bus='b')
            for n in range(3): publisher.send('t', n)
            try:
                del publisher
                while True: time.sleep(0.05)
            except KeyboardInterrupt:
                print('interrupted')"""
        )
        self.check_report(program.err)
        self.assertEqual(program.out, ["interrupted"])


if __name__ == "__main__":
    # A shell ignores it in a background job, and the programs would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    main()
