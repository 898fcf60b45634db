# SPDX-License-Identifier: LGPL-2.1-or-later
"""Log handlers and on_error that publish, and Ctrl-C at the exit, with the Python package."""
import logging
import os
import signal
import sys
import textwrap
import threading


import python_flavors as flavors
import rig
from rig import PATIENCE
from support import needs

import headway

# The topic "*" is refused, so whatever is sent to it causes a report.
PRELUDE = """
import asyncio, atexit, logging, os, sys, threading, time, headway
headway._exit.EXIT_SECONDS, headway._losses.WARNING_INTERVAL = 3600, 0
bus, client = sys.argv[1], headway.Client()

def handle(function):
    class Handler(logging.Handler):
        def emit(self, record):
            if record.name == "headway":
                os.write(1, f"{record.getMessage()}\\n".encode())
            function(record.getMessage())
    logging.getLogger().addHandler(Handler())
"""


class Programs(flavors.Case):
    first_lines = ""

    def start(self, script, first_lines=""):
        text = self.first_lines + first_lines + PRELUDE + textwrap.dedent(script)
        command = [sys.executable, "-Wignore", "-c", text, self.bus]
        return self.launch(command, HEADWAY_ADDRESS=self.proxy.address)

    def run_script(self, script, first_lines=""):
        """Returns the warnings that the handler has got, and the lines of standard error."""
        program = self.start(script, first_lines)
        self.assertEqual(program.wait_exit(), 0, program.err)
        self.assertNotIn("Traceback", "".join(program.err))
        return program.out, program.err

    def stored(self):
        return [event.data for event in self.direct.history(self.bus)]


class Blocking(Programs):
    def test_a_handler_that_waits_for_room_outlasts_a_failure(self):
        self.proxy.spoil("POST", (401, {}, ""), 3)
        warnings, _ = self.run_script(
            """
            headway._outbox.BUFFER_EVENTS = 1
            publisher = client.publisher(bus)
            handle(lambda text: publisher.send("t", text))
            for number in range(20):
                logging.error("%d", number)"""
        )
        self.assertIn("failed", warnings[0])
        self.assertIn("19", self.stored())

    def test_a_handler_can_flush_its_own_report(self):
        warnings, errors = self.run_script(
            """
            publisher = client.publisher(bus)
            handle(lambda text: (publisher.send("t", text), publisher.flush(), done.set()))
            done = threading.Event()
            publisher.send("*")
            done.wait()
            try:
                publisher.flush()
            except headway.Error as error:
                print(error.code, file=sys.stderr)"""
        )
        self.assertEqual((len(warnings), len(self.stored())), (1, 1))
        self.assertEqual("".join(errors).strip(), "invalid_topic")

    def test_a_handler_can_flush_while_on_error_logs(self):
        self.run_script(
            """
            headway._losses.CALLBACK_PATIENCE = 0.1
            publisher = client.publisher(bus, on_error=lambda _: logging.error("t"))
            def publish(topic):
                publisher.send(topic)
                try:
                    publisher.flush()
                except headway.Error:
                    pass
            handle(publish)
            for _ in range(5):
                logging.error("*")"""
        )
        self.assertEqual(len(self.stored()), 5)

    def test_on_error_can_flush_and_is_done_when_the_flush_of_the_program_raises(self):
        _, errors = self.run_script(
            """
            def on_error(error):
                publisher.send("t")
                publisher.flush()
                seen.append(error.code)
            seen, publisher = [], client.publisher(bus, on_error=on_error)
            headway._losses.CALLBACK_PATIENCE = 3600
            publisher.send("*")
            try:
                publisher.flush()
            except headway.Error:
                print(*seen, file=sys.stderr)"""
        )
        self.assertEqual(("".join(errors).strip(), len(self.stored())), ("invalid_topic", 1))

    def test_a_chain_of_failing_reports_ends_on_standard_error(self):
        for on_error, n_warnings in ("None", 2), ("lambda _: publisher.send('*')", 0):
            warnings, errors = self.run_script(
                f"""
                publisher = client.publisher(bus, on_error={on_error})
                handle(lambda _: publisher.send("*"))
                publisher.send("*")"""
            )
            self.assertEqual((len(warnings), len(errors)), (n_warnings, 1))
            self.assertIn("1 event", errors[0])
        self.assertEqual(len(self.proxy.seen("POST")), 6)

    def test_a_warning_that_a_handler_raises_on_goes_to_standard_error(self):
        warnings, errors = self.run_script(
            """
            handle(lambda _: client.publish(bus, "*"))
            client.publisher(bus).send("*")"""
        )
        self.assertEqual(errors, warnings)
        self.assertEqual(len(errors), 1)

    def test_a_warning_that_its_own_publish_causes_again_has_an_end(self):
        warnings, errors = self.run_script(
            """
            handle(lambda _: client.publish(bus, "t", {1: 0, "1": 0}))
            logging.error("")"""
        )
        self.assertEqual((len(warnings), len(errors)), (2, 1))

    def test_the_warning_of_an_exit_neither_repeats_nor_waits_for_room(self):
        self.proxy.spoil("POST", "silence")
        warnings, errors = self.run_script(
            """
            headway._exit.EXIT_SECONDS, headway._outbox.BUFFER_EVENTS = 0.1, 1
            publisher = headway.Client(retry_for=3600).publisher(bus)
            handle(lambda text: publisher.send("t", text))
            logging.error("")"""
        )
        self.assertEqual((len(warnings), len(errors)), (1, 1))
        self.assertIn("unsent at exit: 1 ", warnings[0])
        self.assertIn("unsent at exit: 2 ", errors[0])

    def test_a_warning_that_was_held_back_until_the_exit_is_published(self):
        warnings, errors = self.run_script(
            """
            headway._losses.WARNING_INTERVAL = 3600
            logs, done = client.publisher(bus), threading.Event()
            handle(lambda text: (logs.send("t", text), done.set()))
            publisher = client.publisher(bus)
            publisher.send("*")
            done.wait()
            publisher.send("*")
            del publisher"""
        )
        self.assertEqual((len(warnings), errors, len(self.stored())), (2, [], 2))

    def test_no_handler_is_called_within_a_send_of_a_late_exit_handler(self):
        self.proxy.spoil("POST", "silence")
        warnings, errors = self.run_script(
            """
            headway._exit.EXIT_SECONDS = 0.1
            publisher, lock = client.publisher(bus), threading.Lock()
            def publish(text):
                with lock:
                    publisher.send("t", text)
            handle(publish)""",
            first_lines="import atexit, logging; atexit.register(logging.error, 'late')",
        )
        self.assertEqual((warnings, len(errors)), ([], 1))

    def test_a_child_prints_its_traceback_before_it_waits_for_its_threads(self):
        program = self.start(
            """
            import multiprocessing, signal
            def send():
                while not signals:
                    time.sleep(0.01)
                client.publisher(bus).send("t")
            def work():
                signal.signal(signal.SIGUSR1, lambda *_: signals.append(1))
                threading.Thread(target=send).start()
                raise ValueError(os.getpid())
            signals = []
            multiprocessing.get_context("fork").Process(target=work).start()"""
        )
        program.wait_error("^ValueError: ")
        os.kill(int(program.err[-1].split()[1]), signal.SIGUSR1)
        self.assertEqual((program.wait_exit(), len(self.stored())), (0, 1))


@needs("module:gevent")
class Gevent(Blocking):
    first_lines = "import gevent.monkey; gevent.monkey.patch_all(ssl=False)\n"


class Others(Programs):
    def test_a_pipe_warns_without_the_lock_of_its_publisher(self):
        self.run_script(
            """
            publisher = client.publisher(bus)
            def publish(text):
                (thread := threading.Thread(target=publisher.send, args=["t", text])).start()
                thread.join()
            handle(publish)
            publisher.pipe("t", [{1: 0, "1": 0}])"""
        )
        self.assertEqual(len(self.stored()), 2)

    def test_a_handler_in_a_pool_is_not_called_within_its_own_send(self):
        self.proxy.spoil("POST", "silence")
        warnings, _ = self.run_script(
            """
            import multiprocessing
            headway._exit.POOL_SECONDS = 0.1
            publisher, lock, done = client.publisher(bus), threading.Lock(), threading.Event()
            def publish(text):
                with lock:
                    publisher.send("t", text)
                if text:
                    done.set()
            def work():
                handle(publish)
                logging.error("")
                done.wait()
            with multiprocessing.get_context("fork").Pool(1) as pool:
                pool.apply(work)"""
        )
        self.assertEqual("".join(warnings).count("at the end of each task"), 1)

    def test_the_end_of_a_pool_cuts_off_no_report(self):
        self.run_script(
            """
            import multiprocessing, time
            headway._exit.POOL_SECONDS = 3600
            def on_error(error):
                time.sleep(0.2)
                headway.Client().publish(bus, "failed")
            def work():
                client.publisher(bus, on_error=on_error).send("*")
            with multiprocessing.get_context("fork").Pool(1) as pool:
                pool.apply(work)"""
        )
        self.assertEqual([event.topic for event in self.direct.history(self.bus)], ["failed"])

    def test_a_chain_of_failing_reports_ends_under_asyncio(self):
        for on_error, n_warnings in ("None", 2), ("publish", 0):
            warnings, errors = self.run_script(
                f"""
                async def main():
                    publish = lambda _: tasks.append(asyncio.create_task(publisher.send("*")))
                    publisher = headway.AsyncClient().publisher(bus, on_error={on_error})
                    tasks = []
                    handle(publish)
                    await publisher.send("*")
                    while len(tasks) < 2:
                        await asyncio.sleep(0.01)
                    await publisher.pipe("t", [1])
                    await publisher.pipe("t", [2])
                asyncio.run(main())"""
            )
            self.assertEqual((len(warnings), len(errors)), (n_warnings, 1))

    def restart_producer(self, topics, linger=0):
        """on_error starts the producer again, up to four times. Returns how often it has run."""
        runs, _ = self.run_script(
            f"""
            headway._reports.LINGER = {linger}
            async def produce():
                print("run")
                for topic in {topics}:
                    await asyncio.sleep(0.01)
                    await publisher.send(topic)
                    await publisher.flush()
            def restart(_error=None):
                if len(tasks) < 5:
                    tasks.append(asyncio.create_task(produce()))
            async def main():
                restart()
                for task in tasks:
                    await asyncio.wait([task])
                    assert task.exception().code == "invalid_topic"
            tasks, publisher = [], headway.AsyncClient().publisher(bus, on_error=restart)
            asyncio.run(main())"""
        )
        return len(runs)

    def test_on_error_hears_of_each_failure_of_a_producer_that_it_has_restarted(self):
        self.assertEqual(self.restart_producer(["t", "*"]), 5)

    def test_a_chain_ends_if_it_never_succeeds_or_fails_right_after_a_success(self):
        self.assertEqual(self.restart_producer(["*"]), 3)
        self.assertEqual(self.restart_producer(["t", "*"], linger=3600), 3)

    def test_a_chain_ends_although_a_running_on_error_has_published(self):
        _, errors = self.run_script(
            """
            headway._reports.LINGER = 0
            def on_error(_error):
                publisher.send("t")
                publisher.flush()
                if len([*client.history(bus)]) < 5:
                    publisher.send("*")
            publisher = client.publisher(bus, on_error=on_error)
            publisher.send("*")"""
        )
        self.assertEqual((len(self.stored()), len(errors)), (2, 1))

    def test_a_handler_can_wait_for_an_event_loop_in_another_thread(self):
        self.run_script(
            """
            loop, done = asyncio.new_event_loop(), threading.Event()
            threading.Thread(target=loop.run_forever, daemon=True).start()
            call = lambda coroutine: asyncio.run_coroutine_threadsafe(coroutine, loop).result()
            publisher = headway.AsyncClient().publisher(bus)
            handle(lambda _: (call(publisher.send("t")), call(publisher.flush()), done.set()))
            call(publisher.send("*"))
            done.wait()"""
        )
        self.assertEqual(len(self.stored()), 1)

    def interrupt(self, script, presses):
        """Returns the warnings that the handler has got, and standard error."""
        self.proxy.spoil("POST", "silence", 100)
        program = self.start(
            "import signal; signal.signal(signal.SIGINT, signal.default_int_handler)\n"
            "def pause(seconds, sleep=time.sleep):\n"
            "    is_brief = sys._getframe(1).f_code is headway._threads.end_starts.__code__\n"
            "    if threading.current_thread() is threading.main_thread() and not is_brief:\n"
            "        print('waiting', os.getpid(), file=sys.stderr, flush=True)\n"
            "        while True: sleep(0.01)\n"
            "    sleep(seconds)\n"
            "time.sleep = pause\n" + textwrap.dedent(script)
        )
        for count in range(1, presses + 1):
            program.wait_error("^waiting ", count)
            pid = next(line for line in program.err if line.startswith("waiting ")).split()[1]
            os.kill(int(pid), signal.SIGINT)
        program.wait_exit()
        return "".join(program.out), "".join(program.err)

    def test_ctrl_c_ends_the_wait_at_the_exit_with_a_warning(self):
        send = """
            handle(lambda _: None)
            def send():
                client.publisher("one").send("t")
                asyncio.run(headway.AsyncClient().publisher("two").send("t"))
            """
        child = """import multiprocessing
            def work():
                threading.Timer(0.05, send).start()
            multiprocessing.get_context("fork").Process(target=work).start()"""
        for ending in "send()", child:
            warnings, _ = self.interrupt(send + ending, 1)
            for name in "one", "two":
                self.assertEqual(warnings.count(f'"{name}" are unsent at exit: 1 '), 1)

    def test_ctrl_c_within_a_warning_of_the_exit_hides_no_loss(self):
        _, errors = self.interrupt(
            """
            handle(lambda _: time.sleep(0))
            for name in "one", "two":
                client.publisher(name).send("t")""",
            2,
        )
        for name in "one", "two":
            self.assertEqual(errors.count(f'"{name}" are unsent at exit: 1 '), 1)


class Workers(flavors.Case):
    def handle(self, function):
        handler = logging.Handler()
        handler.emit = function
        logging.getLogger("headway").addHandler(handler)
        self.addCleanup(logging.getLogger("headway").removeHandler, handler)

    def setUp(self):
        super().setUp()
        self.direct.create_bus(self.bus, queue=True)
        self.direct.publish_many(self.bus, [("t", 1), ("t", 2)])

    def test_a_handler_whose_publish_fails_does_not_end_a_worker(self):
        def work(job):
            seen.append(job.data)
            raise headway.PermanentFailure("no")

        seen = []
        self.handle(lambda _: self.direct.publish(self.bus, "*"))
        with self.assertRaises(headway.JobFailed):
            self.call(self.direct.work, self.bus, "g", work, until_empty=True)
        self.assertEqual(seen, [1, 2])

    def test_a_handler_that_waits_does_not_hold_up_the_cancellation_of_a_job(self):
        def work(job):
            self.daemon.call("DELETE", f"/bus/{self.bus}")
            job.cancelled.wait(PATIENCE)
            cancelled.set()
            raise RuntimeError("cancelled")  # a return would be logged too

        cancelled, outcomes = threading.Event(), []
        self.handle(lambda _: outcomes.append(cancelled.wait(PATIENCE / 2)))
        self.call(self.direct.work, self.bus, "g", work, lease=1)
        self.assertEqual(outcomes, [True])


if __name__ == "__main__":
    rig.main()
