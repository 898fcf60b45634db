#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The library in real programs: exit, fork, signals, loops, asyncio, and servers that ask for
patience.
"""

import email.utils
import http.client
import http.server
import itertools
import json
import re
import signal
import socket
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
from lib_case import HEADWAYD, Case, main, topic_lines  # noqa: E402
from support import faketime_library, needs  # noqa: E402
from support.headwayd import start_headwayd  # noqa: E402

# A child inherits the locks of GObject that another thread holds, as that of GDBus does while it
# closes a connection. So this waits until no other thread has run between two looks.
QUIET_FORK = """
def look():
    others = sorted(set(os.listdir('/proc/self/task')) - {str(os.getpid())})
    try: return [line for task in others for line in open(f'/proc/self/task/{task}/status')
                 if line.startswith(('State', 'voluntary_ctxt'))]
    except OSError: return ['running']
def quiet_fork():
    while (seen := look()) != look() or 'running' in str(seen): time.sleep(0.001)
    return os.fork()
"""


class Programs(Case):
    def test_sent_events_leave_while_the_program_blocks(self):
        program = self.script(
            """
            publishers = [Headway.Publisher(client=client, bus=f'b{count}') for count in (17, 3000)]
            for publisher in publishers:
                for n in range(int(publisher.bus[1:])): publisher.send('t', n)
            input()"""
        )
        self.wait(lambda: (self.last_id("b17"), self.last_id("b3000")) == (17, 3000))
        self.proceed(program)
        self.output(program)

    def test_dropping_the_publisher_and_exit_flush(self):
        program = self.script(
            """
            import ctypes
            for bus in 'dropped', 'kept':
                publisher = Headway.Publisher(client=client, bus=bus)
                for n in range(3000): publisher.send('t', n)
            print(client.describe_bus('dropped')['last-event-id'])
            for n in range(3000): publisher.send('t', n)
            ctypes.CDLL(None).exit(0)"""
        )
        self.assertEqual((self.output(program), self.last_id("kept")), (["3000"], 6000))

    def test_exit_completes_asynchronous_publishes(self):
        python = self.script(
            """
            async def main():
                for n in range(200): client.publish_async('python', 't', n)
            asyncio.run(main())"""
        )
        javascript = self.gjs("for (let n = 0; n < 200; n++) client.publish_async('gjs', 't', n);")
        self.assertEqual(
            (
                self.output(python),
                self.output(javascript),
                self.last_id("python"),
                self.last_id("gjs"),
            ),
            ([], [], 200, 200),
        )
        refused = self.gjs(
            "for (const topic of ['t', 't', 'a..b', 't']) client.publish_async('b', topic, 1);"
        )
        self.assertEqual((refused.wait_exit(), self.last_id("b")), (0, 3))
        self.assertRegex("\n".join(refused.err), "1 of the asynchronous publishes.*topic")

    def fail_during_a_call(self, arguments, end=""):
        """The publish fails while the program is in a blocking call, whose error it handles."""
        return self.script(
            f"""
            import ctypes
            def finish_and_exit(client, result):
                try: client.publish_events_finish(result)
                except GLib.Error: ctypes.CDLL(None).exit(0)
            cancellable = Gio.Cancellable()
            client.publish_async('b', 'a..b', 1, {arguments})
            try: client.publish('no bus', 't', 1)
            except GLib.Error: pass
            {end}"""
        )

    def test_exit_reports_a_failure_whose_callback_has_not_run(self):
        self.env["G_DEBUG"] = "fatal-warnings"
        for program in (
            self.fail_during_a_call("None, None"),
            self.fail_during_a_call("None, print"),
            self.fail_during_a_call(
                "None, None",
                "Headway.Client.prepare_exit(); loop = GLib.MainLoop(); GLib.idle_add(loop.quit); "
                "loop.run()",
            ),
            self.fail_during_a_call(
                "None, None",
                f"exec({QUIET_FORK!r}); client.close(); os.wait() if quiet_fork() else "
                "client.publish_async('b', 't', 1, cancellable.cancel() or cancellable, None)",
            ),
        ):
            self.assertEqual((program.wait_exit(), program.out), (0, []), program.err)
            reports = [line for line in program.err if "asynchronous publishes" in line]
            self.assertRegex("\n".join(reports), r'\A.* 1 of the .*topic "a..b".*\Z')

    def test_a_log_handler_that_fails_to_publish_that_report_causes_no_warning(self):
        self.env["G_DEBUG"] = "fatal-warnings"
        program = self.fail_during_a_call(
            "None, None",
            "GLib.log_set_handler('Headway', GLib.LogLevelFlags.LEVEL_MESSAGE, "
            "lambda *_: client.publish_async('b', 'log..', 1))",
        )
        self.assertEqual(program.wait_exit(), 0, program.err)
        self.assertRegex("\n".join(program.err), r'1 of the .*topic "log\.\."')

    def test_exit_reports_no_failure_that_was_heard_or_cancelled(self):
        for program in (
            self.fail_during_a_call("None, finish_and_exit", "GLib.MainLoop().run()"),
            self.fail_during_a_call("cancellable, print", "cancellable.cancel()"),
        ):
            self.assertEqual((program.wait_exit(), program.err), (0, []))

    def counts_of_failures(self, program):
        pattern = r"(\d+) of the asynchronous publishes have failed"
        return [int(count) for count in re.findall(pattern, "\n".join(program.err))]

    def test_asyncio_logs_the_failures_that_nobody_awaits_while_it_runs(self):
        program = self.script(
            """
            async def main():
                for n in range(50): client.publish_async('b', 'a..b', n)
                client.publish_async('b', 't', 1)
                await asyncio.to_thread(input)
            asyncio.run(main())"""
        )
        self.wait(lambda: self.counts_of_failures(program) == [1] and self.last_id("b") == 1)
        self.wait(lambda: self.counts_of_failures(program) == [1, 49])
        self.proceed(program)
        self.assertEqual((program.wait_exit(), self.counts_of_failures(program)), (0, [1, 49]))

    def test_asyncio_logs_no_failure_that_is_awaited_or_cancelled(self):
        program = self.script(
            """
            async def main():
                cancellable = Gio.Cancellable()
                cancellable.cancel()
                client.publish_async('b', 't', 1, cancellable)
                client.publish_async('b', 't', 1).close()
                client.describe_bus_async('missing')
                late = client.publish_async('b', 'late..', 1)
                for call in client.publish_async('b', 'prompt..', 1), late:
                    try: await call
                    except Headway.Error: print('failed')
            asyncio.run(main())"""
        )
        self.assertEqual((self.output(program), program.err), (["failed", "failed"], []))

    def test_each_process_logs_the_failures_that_it_has_kept_without_awaiting_them(self):
        for end, counts in (
            ("", [3]),
            ("raise KeyboardInterrupt", [3]),
            ("Headway.Client.prepare_exit(); os._exit(0)", [3]),
            ("os.wait() if os.fork() else client.close()", [3]),
            ("child.start(); child.join()", [3, 3]),
        ):
            program = self.script(
                f"""
                import multiprocessing
                kept = []
                async def main():
                    own = Headway.Client(uri=client.uri)
                    kept.extend(own.publish_async('b', 'a..b', n) for n in range(3))
                    await own.publish_async('b', 't', 1)
                child = multiprocessing.get_context('fork').Process(target=lambda: asyncio.run(main()))
                asyncio.run(main())
                {end}"""
            )
            program.wait_exit()
            self.assertEqual(self.counts_of_failures(program), counts, (end, program.err))

    def test_a_failure_is_logged_once_if_the_callback_does_not_ask_for_it(self):
        for callback in (
            "None",
            "lambda *_: None",
            "lambda *call: kept.append(call)",
            "lambda *_: ctypes.CDLL(None).exit(0)",
        ):
            program = self.fail_during_a_call(
                f"None, {callback}",
                "kept = []; loop = GLib.MainLoop(); GLib.idle_add(loop.quit); loop.run()",
            )
            self.assertEqual((program.wait_exit(), self.counts_of_failures(program)), (0, [1]))
            self.assertNotIn("WARNING", "".join(program.err))

    def test_a_daemon_logs_the_failure_that_its_parent_has_left_to_it(self):
        program = self.fail_during_a_call(
            "None, None",
            "os.fork() and os.wait() and os._exit(0); "
            "loop = GLib.MainLoop(); GLib.idle_add(loop.quit); loop.run()",
        )
        self.assertEqual((program.wait_exit(), self.counts_of_failures(program)), (0, [1]))

    def test_a_pending_message_does_not_keep_a_client_alive_after_its_loop(self):
        program = self.script(
            """
            import gc
            async def main():
                own = Headway.Client(uri=client.uri)
                for n in range(3): own.publish_async('b', 'a..b', n)
                await own.publish_async('b', 't', 1)
                return own.weak_ref()
            reference = asyncio.run(main())
            while reference() is not None: gc.collect()
            input()"""
        )
        self.wait(lambda: self.counts_of_failures(program) == [1, 2])
        self.proceed(program)
        self.assertEqual((program.wait_exit(), self.counts_of_failures(program)), (0, [1, 2]))

    def test_a_coroutine_that_is_still_waiting_at_exit_causes_no_traceback(self):
        program = self.script(
            """
            async def publish(): await client.publish_async('b', 't', 1)
            waiting = publish()
            async def main():
                waiting.send(None)
                await publish()
            asyncio.run(main())"""
        )
        self.assertEqual((self.output(program), program.err, self.last_id("b")), ([], [], 2))

    def test_ctrl_c_and_multiprocessing_complete_asynchronous_publishes(self):
        program = self.script(
            """
            import multiprocessing
            def publish(bus):
                own = Headway.Client(uri=client.uri)
                for n in range(50): own.publish_async(bus, 't', n)
            child = multiprocessing.get_context('fork').Process(target=publish, args=['child'])
            child.start()
            child.join()
            publish('parent')
            raise KeyboardInterrupt"""
        )
        self.assertEqual(
            (program.wait_exit(), self.last_id("child"), self.last_id("parent")),
            (-signal.SIGINT, 50, 50),
        )

    def test_ctrl_c_waits_for_publishers_and_the_events_of_exit_handlers(self):
        program = self.script(
            """
            import atexit
            atexit.register(lambda: [client.publish_async('late', 't', n) for n in range(50)])
            publisher = Headway.Publisher(client=client, bus='b')
            for n in range(300): publisher.send_async('t', n)
            raise KeyboardInterrupt"""
        )
        self.assertEqual(
            (program.wait_exit(), self.last_id("late"), self.last_id("b")),
            (-signal.SIGINT, 50, 300),
        )

    def test_an_exit_warns_once_about_unconfirmed_events(self):
        self.daemon.kill(signal.SIGSTOP)
        programs = [
            self.script(
                f"""
                publisher = Headway.Publisher(client=Headway.Client(uri=client.uri, retry_ms=100), bus='b')
                publisher.{method}('t', 1)
                raise {exception}"""
            )
            for method in ("send", "send_async")
            for exception in ("KeyboardInterrupt", "SystemExit")
        ]
        for program in programs:
            program.wait_exit()
            self.assertEqual("".join(program.err).count("1 of the events"), 1, program.err)

    def test_a_child_completes_the_publishes_of_a_thread_that_outlasts_its_target(self):
        program = self.script(
            """
            import multiprocessing, threading
            def publish_later():
                threading.main_thread().join()
                for n in range(50): client.publish_async('b', 't', n)
            def run():
                client.publish_async('b', 't', 0)
                threading.Thread(target=publish_later).start()
            child = multiprocessing.get_context('fork').Process(target=run)
            child.start()
            child.join()"""
        )
        self.assertEqual((self.output(program), self.last_id("b")), ([], 51))

    def test_a_log_handler_can_publish_the_warning_of_an_exit(self):
        program = self.script(
            """
            GLib.log_set_handler('Headway', GLib.LogLevelFlags.LEVEL_WARNING, lambda *_: client.publish('log', 't', 1))
            client.publish_async('b', 'a..b', 1)"""
        )
        self.assertEqual((self.output(program), self.last_id("log")), ([], 1))

    def test_with_blocks_flush_the_publishers(self):
        program = self.script(
            """
            async def main():
                async with Headway.Publisher(client=client, bus='async') as publisher:
                    for n in range(500): await publisher.send_async('t', n)
                print(publisher.n_published)
            asyncio.run(main())
            with client:
                publisher = Headway.Publisher(client=client, bus='b')
                for n in range(500): publisher.send('t', n)"""
        )
        self.assertEqual((self.output(program), self.last_id("b")), (["500"], 500))

    def test_a_final_flush_that_fails_is_logged(self):
        program = self.script(
            """
            Headway.Publisher(client=client, bus='b').send('a..b', 1)
            print('refused'); input()
            Headway.Publisher(client=Headway.Client(uri=client.uri, retry_ms=100), bus='b').send('t', 1)"""
        )
        program.wait_lines(1)
        self.stop_daemon()
        self.proceed(program)
        program.wait_exit()
        self.assertRegex(
            "\n".join(program.err),
            '(?s)1 of the events sent to bus "b" were not confirmed: [^\n]*topic.*1 of the events',
        )

    def test_a_child_works_or_is_told_of_the_fork(self):
        program = self.script(
            """
            publisher = Headway.Publisher(client=client, bus='b')
            events, worker = Headway.Subscription(client=client, bus='b', position='0'), Headway.Worker(client=client, bus='b', group='g')
            client.publish('b', 't', 0)
            events.next()
            job = worker.next()
            for n in range(100): publisher.send('t', n)
            if os.fork() == 0:
                for call in (lambda: client.publish('c', 't', 1), lambda: Headway.Client(uri=client.uri).publish('c', 't', 1),
                             lambda: (publisher.send('t', 1), client.uri.startswith('http') and publisher.flush()),
                             events.next, worker.next):
                    try: call(); print('works')
                    except Headway.Error as error: print('told' if 'fork()' in error.message else error.message)
                sys.exit()
            print(os.wait()[1])
            publisher.flush(); job.ack(); worker.flush()
            print(events.next().id, client.describe_bus('b')['last-event-id'], client.describe_group('b', 'g')['done'])"""
        )
        expected = ["works" if self.http else "told"] * 3 + [
            "told",
            "told",
            "0",
            f"2 {102 if self.http else 101} 1",
        ]
        self.assertEqual(self.output(program, advice="drops jobs"), expected)

    def test_a_client_that_was_not_used_before_the_fork_works_in_a_pool(self):
        program = self.script(
            """
            import multiprocessing
            def publish(topic): return client.publish('b', topic, 1)
            with multiprocessing.get_context('fork').Pool(2) as pool:
                print(sorted(pool.map(publish, 'abcd')))
                try: pool.map(publish, ['a..b'])
                except Headway.Error as error: print(error.code == Headway.Error.INVALID_TOPIC)"""
        )
        self.assertEqual(self.output(program), ["[1, 2, 3, 4]", "True"])

    def test_a_process_of_multiprocessing_flushes_when_it_ends(self):
        program = self.script(
            """
            import multiprocessing
            def publish():
                global publisher
                publisher = Headway.Publisher(client=client, bus='b')
                for n in range(3017): publisher.send('t', n)
            child = multiprocessing.get_context('fork').Process(target=publish)
            child.start(); child.join()
            try: client.publish('b', 't', '1' + chr(0) + 'junk')
            except ValueError: print('refused')"""
        )
        self.assertEqual((self.output(program), self.last_id("b")), (["refused"], 3017))

    def test_signal_handlers_interrupt_every_wait(self):
        self.run_headway("create", "b", "--queue")
        program = self.script(
            f"""
            def stop(*_): raise InterruptedError
            def interrupt(call):
                try: signal.setitimer(signal.ITIMER_REAL, 0.05); call()
                except InterruptedError: print('left')
            signal.signal(signal.SIGALRM, stop)
            events, worker = Headway.Subscription(client=client, bus='b'), Headway.Worker(client=client, bus='b', group='g')
            for call in events.next, lambda: next(events), lambda: list(events), worker.next, lambda: list(worker):
                interrupt(call)
            os.kill({self.daemon.pid}, signal.SIGSTOP)
            publisher = Headway.Publisher(client=client, bus='c')
            for call in lambda: client.publish('c', 't', 1), lambda: any(not publisher.send('t', 1) for _ in range(9000)), publisher.flush:
                interrupt(call)
            os.kill({self.daemon.pid}, signal.SIGCONT)
            publisher.flush()
            signal.signal(signal.SIGALRM, lambda *_: None)
            signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(7))
            try:
                print('waiting')
                list(events)
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
                print('finally')"""
        )
        program.wait_lines(9)
        self.wait(lambda: self.subscribers("b") == 1)
        program.process.terminate()
        self.assertEqual(
            (program.wait_exit(), program.out, program.err),
            (7, ["left"] * 8 + ["waiting", "finally"], []),
        )

    def test_leaving_a_loop_frees_the_subscription_and_keeps_the_position(self):
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(4)))
        python = self.script(
            """
            def wait_until_free():
                while client.describe_bus('b')['subscriber-count']: time.sleep(0.01)
            events = Headway.Subscription(client=client, bus='b', position='0')
            for event in events: break
            wait_until_free()
            async def main():
                async for event in events: break
                await asyncio.to_thread(wait_until_free)
                print(event.json)
            asyncio.run(main())
            print(events.next().json)"""
        )
        self.assertEqual(self.output(python), ["1", "2"])
        javascript = self.gjs(
            """
            const events = new Headway.Subscription({client, bus: 'b', position: '0'});
            for (let i = 0; i < 2; i++) {
                for await (const event of events) { print(event.json); break; }
                while ((await client.describe_bus_async('b')).recursiveUnpack()['subscriber-count'] > 0);
            }"""
        )
        self.assertEqual(self.output(javascript), ["0", "1"])

    def test_a_loop_ends_if_its_bus_was_closed_after_the_last_loop(self):
        # A closed bus is deleted only when its last reader has finished.
        for bus in "deleted", "draining":
            self.run_headway("pub", bus, "--ndjson", stdin=topic_lines(range(4)))
        program = self.script(
            """
            import warnings
            slow = Headway.Subscription(bus='draining', position='0', via='receive')
            slow.next()
            client.publish('draining', 't', 4)
            for bus in 'deleted', 'draining':
                events = Headway.Subscription(client=client, bus=bus, position='0')
                for event in events: break
                while client.describe_bus(bus)['subscriber-count'] > (bus == 'draining'): pass
                client.close_bus(bus)
                events.connect('waiting', lambda _, reason: print(reason.message))
                with warnings.catch_warnings(record=True) as losses:
                    print(list(events), [loss.message.count for loss in losses])"""
        )
        self.assertEqual(self.output(program), ["[] [-1]"] * 2)

    def test_a_paused_subscription_still_waits_for_a_bus_that_it_has_never_seen(self):
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', position='0')
            events.connect('notify::awaited', lambda *_: events.awaited and cancellable.cancel())
            try: events.next(cancellable := Gio.Cancellable())
            except GLib.Error: events.pause()
            events.connect('notify::state', lambda *_: events.state == Headway.State.REPLAYING and print('subscribed'))
            print(events.next().json)"""
        )
        program.wait_lines(1)
        self.run_headway("pub", "b", "t", "7")
        self.assertEqual(self.output(program), ["subscribed", "7"])

    def read_beside_a_main_loop(self, first_round):
        """Another thread runs GLib's main loop, starting before this round of the loops."""
        self.run_headway("create", "b", "--queue")
        program = self.script(
            f"""
            import threading
            def start_main_loop():
                is_running = threading.Event()
                GLib.idle_add(is_running.set)
                threading.Thread(target=GLib.MainLoop().run, daemon=True).start()
                is_running.wait()
            def publish():
                for n in range(1, 101):
                    client.publish('b', 't', n)
                    if n == {first_round}: is_started.wait()
            def note_thread(*_): threads.add(threading.current_thread().name)
            threads, is_started = set(), threading.Event()
            events = Headway.Subscription(client=client, bus='b', position='0')
            worker = Headway.Worker(client=client, bus='b', group='g')
            for source in events, worker: source.connect('notify', note_thread)
            if {first_round} == 0: start_main_loop()
            threading.Thread(target=publish).start()
            for n, job, event in zip(range(1, 101), jobs := iter(worker), loop := iter(events)):
                assert job.event.id == event.id == n
                job.ack()
                if n == {first_round}: start_main_loop(); is_started.set()
            worker.flush(); client.close_bus('b')
            print(n, list(jobs), [event.event_type for event in loop], *threads)"""
        )
        self.assertEqual(self.output(program), ["100 [] ['session_closed'] MainThread"])

    def test_loops_work_while_another_thread_runs_the_main_loop(self):
        self.read_beside_a_main_loop(0)

    def test_loops_continue_when_another_thread_begins_to_run_the_main_loop(self):
        self.read_beside_a_main_loop(3)

    def test_a_subscription_that_starts_in_an_outage_gets_no_old_event(self):
        self.run_headway("create", "b", "--storage=durable")
        self.run_headway("pub", "b", "old", "--lines", "--principal=a", stdin="1\n" * 100)
        self.stop_daemon()
        program = self.script(
            """
            got = {}
            def on_event(events, event):
                got[events].append(event.topic if events.position else 'no position')
                if all('last' in topics for topics in got.values()): loop.quit()
            for options in {}, {'fair': True}, {'mode': 'routed'}:
                events = Headway.Subscription(client=client, bus='b', **options)
                events.connect('event', on_event)
                waiting = events.connect('waiting', lambda *_: loop.quit())
                got[events] = []
                events.start()
                (loop := GLib.MainLoop()).run()
                events.disconnect(waiting)
            print('waiting'); input()
            while any(events.state != Headway.State.LIVE for events in got): GLib.MainContext.default().iteration(True)
            client.publish('b', 'last', 1, principal='a')
            loop.run()
            for events, topics in got.items(): print(*topics, events.position.split('@')[0])"""
        )
        program.wait_lines(1)
        self.start_daemon()
        new = int(self.run_headway("pub", "b", "new", "1", "--principal=b")[0])
        self.proceed(program)
        # Over HTTP, a subscription starts only when it has reached headwayd.
        expected = f"{'' if self.http else 'new '}last {new + 1}"
        self.assertEqual(self.output(program)[1:], [expected] * 3)

    def test_a_reader_that_is_behind_after_the_drain_window_waits_for_a_new_bus(self):
        self.configure("drain-window-ms=100\n")
        self.run_headway("pub", "b", "t", "--lines", stdin=("x" * 4000 + "\n") * 600)
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', position='0')
            events.connect('lost', lambda _, count: print('lost', count))
            for event in events:
                if event.topic == 'new': print('new', event.lost); break
                if event.id == 1: print('behind'); input()"""
        )
        program.wait_lines(1)
        self.run_headway("close", "b")
        # The name is free only once the drain window is over.
        self.wait(lambda: not self.run_headway("create", "b", status=None, plain=True)[1])
        self.run_headway("close", "b")
        self.proceed(program)
        program.wait_lines(2)
        self.run_headway("pub", "b", "new", "1")
        self.assertEqual(self.output(program), ["behind", "lost -1", "new -1"])

    def test_the_builtin_next_reads_one_event(self):
        self.run_headway("pub", "b", "t", "1")
        program = self.script(
            """
            events = Headway.Subscription(client=client, bus='b', position='0', follow=False)
            print(next(events).json, next(events, 'end'))"""
        )
        self.assertEqual(self.output(program), ["1 end"])

    def test_data_that_json_cannot_express_is_refused(self):
        python = self.script(
            """
            for data, options in (float('nan'), {}), ('calm', {}), (1, {'retained': True}):
                try: client.publish('b', 't', data, **options)
                except Exception as error: print(type(error).__name__, error)"""
        )
        for line, said in zip(
            self.output(python),
            ("ValueError", "quotes", "TypeError.*retained.*retain,"),
            strict=True,
        ):
            self.assertRegex(line, said)
        javascript = self.gjs(
            """
            for (const data of [NaN, {a: [Infinity]}, undefined, new Map([[1, 2]]), [new Set([1])]])
                try { client.publish('b', 't', data); } catch (error) { print(error.name); }"""
        )
        self.assertEqual((self.output(javascript), self.last_id("b")), (["TypeError"] * 5, 0))

    def test_a_loop_learns_of_a_loss_that_no_event_follows(self):
        self.run_headway("pub", "b", "t", "1")
        program = self.script(
            """
            import warnings
            warnings.simplefilter('error', Headway.LossWarning)
            first, second = (Headway.Subscription(client=client, bus='b', position='0') for _ in range(2))
            print(first.next().id, second.next().id)
            async def read():
                async for event in second: pass
            for call in lambda: list(first), lambda: asyncio.run(read()):
                try: call()
                except Headway.LossWarning as loss: print(loss.count)"""
        )
        program.wait_lines(1)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(self.output(program), ["1 1", "-1", "-1"])

    def test_python_has_objects_attributes_with_and_exceptions(self):
        program = self.script(
            """
            print(client.publish('b', 't', {'a': 'ü'}, retain=True, key='k', meta={'m': 1}, event_type='x'),
                  client.publish('b', 't', {'a': 'ü'}, retain=True, key='k', meta={'m': 1}, event_type='x'),
                  client.publish('b', 't', '"text"', None), client.publish('b', 't', None))
            event, = client.get_values('b')
            print(event.topic, event.json, event.event_type, json.loads(event.meta)['m'])
            for data, options in ('text', {}), (float('nan'), {}), (1, {'retian': True}):
                try: client.publish('b', 't', data, **options)
                except Headway.Error as error: print(error.matches(Headway.Error.quark(), Headway.Error.INVALID_DATA))
                except (ValueError, TypeError) as error: print(type(error).__name__)
            cancellable = Gio.Cancellable(); cancellable.cancel()
            try: client.publish('b', 't', 1, cancellable=cancellable)
            except GLib.Error as error: print(isinstance(error, Headway.Error), isinstance(Headway.Error.BUSY, Headway.Error))
            loop = GLib.MainLoop()
            def on_published(_, result, data): print(client.publish_finish(result), data); loop.quit()
            client.publish_async('b', 't', [1], None, on_published, 'mine')
            loop.run()
            with client: pass
            try: client.list_buses()
            except Headway.Error as error: print(error.code == Headway.Error.CLOSED)"""
        )
        self.assertEqual(
            self.output(program),
            [
                "1 1 2 3",
                "t {'a': 'ü'} x 1",
                "True",
                "ValueError",
                "TypeError",
                "False True",
                "4 mine",
                "True",
            ],
        )

    def test_asyncio_awaits_cancels_and_hears_ctrl_c(self):
        program = self.script(
            """
            async def main():
                events = Headway.Subscription(client=client, bus='b', position='0')
                try: await asyncio.wait_for(events.next_async(), 0.05)
                except asyncio.TimeoutError: print('timeout')
                print(await asyncio.gather(*(client.publish_async('b', 't', n) for n in range(3))),
                      await asyncio.create_task(client.publish_async('b', 't', 3, retain=True)))
                try: await client.describe_bus_async('missing')
                except Headway.Error as error: print(error.code == Headway.Error.NO_SUCH_BUS)
                publisher = Headway.Publisher(client=client, bus='b')
                await publisher.send_async('t', 4)
                await publisher.flush_async()
                try:
                    async for event in events: print(event.json)
                finally:
                    print('finally')
            asyncio.run(main())"""
        )
        program.wait_lines(8)
        program.process.send_signal(signal.SIGINT)
        self.assertEqual(
            (program.wait_exit(), program.out),
            (-signal.SIGINT, ["timeout", "[1, 2, 3] 4", "True", *"01234", "finally"]),
        )

    def test_administration_is_the_same_on_both_transports(self):
        self.run_headway("create", "b", "--storage=durable")
        program = self.script(
            f"""
            def call(method, signature='()', *arguments): return client.call_manager(method, GLib.Variant(signature, arguments)).unpack()
            first, = call('CreateToken', '(sss)', 'app', 'publish b', '1h')
            print(call('RenewToken', '(ss)', 'app', '')[0] != first, [(name, rights) for name, rights, *_ in call('ListTokens')[0]])
            print(call('RevokeToken', '(s)', 'app'), call('ListTokens'), call('Explain', '(ssss)', '', 'publish', 'b', '')[0])
            print(call('CreateTicket', '(sasss)', 'b', [], 'https://example.org', '')[0][:4], call('OpenPage')[0][:5])
            print(call('RenewToken', '(ss)', '', '')[0] == open(call('HttpTokenFile')[0]).read().strip())
            for arguments in ('RevokeToken', '(s)', '..'), ('Explain',):
                try: call(*arguments)
                except Headway.Error as error: print(Headway.Error(error.code).value_nick)
            with open('{self.folder}/backup', 'w+b') as file:
                print(client.backup(file.fileno()), os.pread(file.fileno(), 6, 0))
            try: Headway.Client(uri='{self.tcp_url}', token='wrong').backup(1)
            except Headway.Error as error: print(Headway.Error(error.code).value_nick)"""
        )
        self.assertEqual(
            self.output(program),
            [
                "True [('app', 'publish b')]",
                "() ([],) True",
                "hwt_ http:",
                "True",
                "invalid-name",
                "not-supported",
                "True b'SQLite'",
                "not-authorized",
            ],
        )

    def test_gjs_has_objects_optional_arguments_and_promises(self):
        program = self.gjs(
            """
            print(client.publish('b', 't', {a: 1}, {retain: true, key: 'k', ttlMs: undefined}),
                  await client.publish_async('b', 't', '"text"'));
            print((await client.get_values_async('b'))[0].json.a, client.get_values('b').length);
            await client.publish_async('b', 'a..b', 1).catch(error => print(error.matches(Headway.Error, Headway.Error.INVALID_TOPIC)));
            print(client.publish_finish(await new Promise(done => client.publish_async('b', 't', '1', null, (_, result) => done(result)))));
            const publisher = new Headway.Publisher({client, bus: 'b'});
            for (let n = 0; n < 1000; n++) publisher.send('t', [n]);"""
        )
        self.assertEqual(
            (self.output(program), self.last_id("b")), (["1 2", "1 1", "true", "3"], 1003)
        )


class ProgramsOverHttp(Programs):
    http = True

    def test_a_token_file_may_come_from_windows(self):
        token = self.run_headway("token", plain=True)[0].strip()
        for encoding, expected in ("utf-8-sig", "^1$"), ("utf-16", "UTF-16"):
            with open(f"{self.folder}/token.txt", "w", encoding=encoding, newline="\r\n") as file:
                print(token, file=file)
            program = self.script(
                f"""
                try: print(Headway.Client(uri={self.tcp_url!r}, token_file={file.name!r}).publish('b', 't', 1))
                except Headway.Error as error: print(error.message)"""
            )
            self.assertRegex(self.output(program)[0], expected)

    def serve_tls(self, *wrapper):
        """Returns the port. The certificate is made under @wrapper."""
        subprocess.run(
            [
                *wrapper,
                *"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -keyout key.pem "
                "-out cert.pem -addext subjectAltName=DNS:localhost".split(),
            ],
            cwd=self.folder,
            check=True,
            capture_output=True,
        )
        self.stop_daemon()
        command = [
            HEADWAYD,
            f"--state-dir={self.folder}/state",
            f"--runtime-dir={self.folder}/run",
            "--http-auth=none",
            "--http-address=https://127.0.0.1:0",
            f"--set=tls-certificate={self.folder}/cert.pem",
            f"--set=tls-key={self.folder}/key.pem",
        ]
        self.daemon = start_headwayd(command, self.env, errors=subprocess.DEVNULL)
        uris = self.daemon.ready["http"]
        return next(uri for uri in uris if uri.startswith("https:")).rpartition(":")[2]

    @needs("libfaketime")
    def test_an_expired_certificate_is_named(self):
        port = self.serve_tls("env", f"LD_PRELOAD={faketime_library()}", "FAKETIME=-60d")
        program = self.script(
            f"""
            try: Headway.Client(uri='https://localhost:{port}', ca_file='{self.folder}/cert.pem').publish('b', 't', 7)
            except Headway.Error as error: print(error.message)"""
        )
        self.assertRegex(self.output(program)[0], "has expired.*correct the clock$")

    def test_a_certificate_is_verified(self):
        port = self.serve_tls()
        program = self.script(
            f"""
            os.chdir({self.folder!r})
            for host, ca_file in ('localhost', None), ('127.0.0.1', 'cert.pem'), ('localhost', 'key.pem'), ('localhost', 'cert.pem'):
                client = Headway.Client(uri=f'https://{{host}}:{port}', ca_file=ca_file)
                try: print(client.publish('b', 't', 7), Headway.Subscription(client=client, bus='b', position='0').next().json)
                except Headway.Error as error: print(error.message)"""
        )
        self.assertRegex(
            "\n".join(self.output(program)),
            "^.*not trusted.*--ca-file.*\n.*another host; use a host name that it lists\n.*key.pem.*no certificate.*\n1 7$",
        )


class Handlers(Case):
    def test_a_handler_waits_for_its_bus_and_reports_what_a_restart_cost(self):
        program = self.script(
            """
            handler, held = Headway.Handler(client=client, bus='b', wait_for_bus=True), []
            for name in 'awaited', 'registered':
                handler.connect('notify::' + name, lambda _, spec: handler.get_property(spec.name) and print(spec.name))
            handler.connect('lost', lambda _, count: print('lost', count))
            handler.connect('request', lambda _, request: (request.defer(), held.append(request), print('request')))
            handler.start()
            GLib.MainLoop().run()"""
        )
        self.assertCountEqual(program.wait_lines(2), ["awaited", "registered"])
        self.run_headway("create", "b", "--storage=durable")
        self.restart_daemon()
        program.wait_lines(3)
        self.run_headway("pub", "b", "--ndjson", stdin=topic_lines(range(3)))
        program.wait_lines(4)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(
            program.wait_lines(6)[2:], ["registered", "request", "registered", "lost -1"]
        )


class Patience(Case):
    """A proxy answers every request itself."""

    def serve(self, status, headers, *bodies):
        """The last of @bodies answers all further requests."""
        times = []

        class Proxy(http.server.BaseHTTPRequestHandler):
            def answer(self):
                body = bodies[min(len(times), len(bodies) - 1)]
                times.append(time.monotonic())
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                lines = [
                    f"HTTP/1.0 {status} X",
                    *headers(),
                    f"Content-Length: {len(body)}",
                    "",
                    body,
                ]
                self.wfile.write("\r\n".join(lines).encode())

            do_GET = do_POST = do_PUT = answer

        server = http.server.HTTPServer(("127.0.0.1", 0), Proxy)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"Headway.Client(uri='http://127.0.0.1:{server.server_port}')", times

    def test_the_next_request_comes_no_sooner_than_asked(self):
        publish, subscribe, work = (
            "{}.publish('b', 't', 1)",
            "Headway.Subscription(client={}, bus='b').next()",
            "Headway.Worker(client={}, bus='b', group='g').next()",
        )
        cases = [
            (call, status, lambda: ["Retry-After: 1"], "busy")
            for call in (publish, subscribe, work)
            for status in (429, 503)
        ]
        cases += [
            (
                publish,
                429,
                lambda: ["Retry-After: " + email.utils.formatdate(time.time() + 2.1, usegmt=True)],
                "busy",
            ),
            (subscribe, 200, lambda: ["Content-Type: text/event-stream"], "retry: 1000\n\n"),
        ]
        servers = [(call, *self.serve(*answer)) for call, *answer in cases]
        self.python(
            "import threading",
            *(
                f"threading.Thread(target=lambda: {call.format(client)}).start()"
                for call, client, _ in servers
            ),
        )
        for call, _, times in servers:
            self.wait(lambda: len(times) >= 2)
            self.assertGreaterEqual(
                min(later - earlier for earlier, later in itertools.pairwise(times)), 1, call
            )

    def test_a_poll_that_is_answered_at_once_is_not_repeated_at_once(self):
        client, times = self.serve(200, list, '{"id":1}')
        self.python(
            f"client = {client}",
            "client.publish('b', 't', 1, retain=True, transient=True); input()",
        )
        self.wait(lambda: len(times) >= 4)
        self.assertGreater(times[3] - times[0], 0.9)

    def test_a_publish_fails_at_once_if_the_wait_would_pass_its_deadline(self):
        for status, seconds, code in (429, 3600, "rate-limited"), (503, 60, "unavailable"):
            client, times = self.serve(status, lambda: [f"Retry-After: {seconds}"], "busy")
            program = self.python(
                f"try: {client}.publish('b', 't', 1)",
                "except Headway.Error as error: print(Headway.Error(error.code).value_nick)",
            )
            self.assertEqual((self.output(program), len(times)), ([code], 1))

    def test_a_later_error_does_not_hide_that_an_event_may_be_stored(self):
        for reason, later_code in (
            ("cluster_away", "in-doubt"),
            ("io_error", "in-doubt"),
            ("disk_full", "unavailable"),
        ):
            first = json.dumps(
                {
                    "code": "unavailable",
                    "error": f"storage is unavailable: x, reason={reason}",
                    "reason": reason,
                }
            )
            for later, code in (first, "unavailable"), ("busy", later_code):
                client, _ = self.serve(503, list, first, later)
                program = self.python(
                    f"try: {client[:-1]}, retry_ms=300).publish('b', 't', 1)",
                    "except Headway.Error as error: print(Headway.Error(error.code).value_nick)",
                )
                self.assertEqual(self.output(program), [code], (first, later))

    def test_queued_publishes_share_one_deadline_across_other_calls(self):
        client, times = self.serve(503, lambda: [], "busy")
        program = self.python(
            f"client, ends = {client[:-1]}, retry_ms=300), []",
            "for _ in range(10):",
            "    client.publish_async('b', 't', '1', None, lambda *_: ends.append(1))",
            "    client.describe_bus_async('b', None, lambda *_: ends.append(1))",
            "while len(ends) < 20: GLib.MainContext.default().iteration(True)",
        )
        self.assertEqual(program.wait_exit(), 0, program.err)
        # Only the first publish is repeated, after 0.1 s and around its deadline.
        self.assertIn(len(times), range(20, 25))


class FullServer(Case):
    """Other clients hold all the HTTP connections that headwayd allows."""

    def setUp(self):
        super().setUp()
        self.configure("http-max-connections=32\n")
        self.held = []
        self.addCleanup(self.make_room)

    def fill(self):
        status = 200
        while status == 200:
            self.held.append(connection := http.client.HTTPConnection("localhost"))
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(self.unix_url.removeprefix("unix:"))
            connection.request(
                "POST",
                "/bus/b/events",
                '{"topic":"t","data":1}',
                {"Content-Type": "application/json"},
            )
            status = connection.getresponse().status
        self.assertEqual(status, 429)

    def make_room(self):
        while self.held:
            self.held.pop().close()

    def try_publish(self, uri, retry_ms):
        return self.python(
            f"try: Headway.Client(uri={uri!r}, retry_ms={retry_ms}).publish('b', 't', 1)",
            "except Headway.Error as error: print(Headway.Error(error.code).value_nick)",
        )

    def test_every_call_that_waits_for_headwayd_waits_for_a_connection(self):
        calls = [
            "client.publish('b', 't', 1)",
            "client.publish('b', 't', 1, retain=True, transient=True)",
            "client.schedule('b', 't', 1, delay_ms=1)",
            "(one := Headway.Publisher(client=client, bus='b')).send('t', 1); one.flush()",
            "Headway.Worker(client=client, bus='b', group='g').next().ack()",
            # headwayd asks a subscriber to stay away for up to 30 s, so this one ends as soon
            # as it waits.
            "one, loop = Headway.Subscription(client=client, bus='b'), GLib.MainLoop()\n"
            "one.connect('waiting', lambda *_: loop.quit()); one.start(); loop.run()",
        ]
        self.fill()
        lines = [self.open_line() for _ in calls]
        programs = [
            self.python(f"client = Headway.Client(uri={line.uri!r}, retry_ms=60000)", call)
            for call, line in zip(calls, lines)
        ]
        self.wait(lambda: all(line.pauses for line in lines))
        self.make_room()
        self.assertEqual(
            [
                (call, program.err)
                for call, program in zip(calls, programs)
                if program.wait_exit() != 0
            ],
            [],
        )

    def test_the_command_work_waits_for_its_first_connection(self):
        self.run_headway("pub", "b", "t", "7")
        self.fill()
        work = self.start(f"--http={self.unix_url}", "work", "b", "g", "--until-empty", "--", "cat")
        self.wait(lambda: "http-max-connections" in "".join(work.err))
        self.make_room()
        self.assertEqual((work.wait_exit(), work.out[0]), (0, "7"))

    def test_a_publisher_over_http_waits_at_other_quotas_too(self):
        self.configure("max-buses=1\n")
        self.run_headway("create", "other")
        line = self.open_line()
        program = self.python(
            f"one = Headway.Publisher(client=Headway.Client(uri={line.uri!r}), bus='b')",
            "one.send('t', 1); one.flush()",
        )
        self.wait(lambda: line.pauses)
        self.run_headway("close", "other")
        self.assertEqual(program.wait_exit(), 0, program.err)

    def test_an_ack_waits_for_a_connection(self):
        self.run_headway("pub", "b", "t", "1")
        line = self.open_line()
        program = self.python(
            f"client = Headway.Client(uri={line.uri!r}, retry_ms=60000)",
            "worker = Headway.Worker(client=client, bus='b', group='g')",
            "job = worker.next(); print('taken'); input()",
            "job.ack(); worker.flush()",
        )
        program.wait_lines(1)
        self.restart_daemon()
        self.fill()
        self.proceed(program)
        self.wait(lambda: line.pauses)
        self.make_room()
        self.assertEqual(self.output(program, advice="drops jobs"), ["taken"])
        self.run_headway("wait", "b", "1", "--timeout=0")

    def test_a_publish_gives_up_after_retry_ms_and_other_calls_at_once(self):
        self.fill()
        line = self.open_line()
        self.assertEqual(
            (self.output(self.try_publish(line.uri, 500)), line.pauses), (["quota-exceeded"], 1)
        )
        program = self.python(
            f"try: Headway.Client(uri={line.uri!r}).list_buses()",
            "except Headway.Error as error: print(error.message)",
        )
        self.assertRegex(self.output(program)[0], "http-max-connections")
        self.assertEqual(line.pauses, 2)

    def test_a_refusal_after_a_lost_answer_leaves_the_publish_in_doubt(self):
        self.fill()
        line = self.open_line()
        line.answers_to_lose = 1
        self.assertEqual(self.output(self.try_publish(line.uri, 1000)), ["in-doubt"])


if __name__ == "__main__":
    # A shell starts programs in the background with SIGINT ignored, and children would inherit
    # that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    main()
