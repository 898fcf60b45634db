#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Publishes that bypass the message bus behave like calls."""

import os
import resource
import signal
import textwrap

from lib_case import Case, main
from support import long, needs

PRELUDE = """
def warm(bus='b'):
    return [client.publish(bus, 't', 0) for _ in range(4)]

def burst(make):
    async def run():
        return await asyncio.gather(*make(), return_exceptions=True)
    return asyncio.run(run())
"""


class ShortcutCase(Case):
    def program(self, text):
        return self.script(PRELUDE + textwrap.dedent(text))

    def check(self, text):
        return self.output(self.program(text))

    def logged(self):
        return list(map(int, self.run_headway("log", "b", "--after=0", "--data")[0].split()))


class Shortcut(ShortcutCase):
    def test_few_publishes_use_the_message_bus(self):
        self.check(
            """
            for n in range(1, 101):
                assert client.publish('a', 't', n) == client.publish('b', 't', n) == n
            assert client.props.connection.get_last_serial() < 100
        """
        )

    def test_a_burst_shares_commits(self):
        self.run_headway("create", "b", "--storage=durable")
        self.check(
            """
            ids = burst(lambda: [client.publish_async('b', 't', n) for n in range(500)])
            assert ids == list(range(1, 501)), ids
            commits = client.get_metrics().split('\\nheadway_store_commits_total ')[1].split()[0]
            assert int(commits) < 250, commits
        """
        )
        self.assertEqual(self.logged(), list(range(500)))

    def test_refusals_keep_the_order(self):
        self.configure("principal-events-per-second=100\n")
        self.run_headway("create", "b", "--storage=durable")
        self.check(
            """
            topic = lambda n: '*' if n == 9 else 't'
            burst(lambda: [client.publish_async('b', topic(n), n) for n in range(160)])
        """
        )
        self.assertEqual(self.logged(), [n for n in range(160) if n != 9])

    def test_events_and_errors_are_those_of_calls(self):
        text = """
            cases = [{}, {'topic': '*'}, {'topic': None, 'event_type': 'x'}, {'event_type': 'a b'},
                     {'principal': 'p'}, {'principal': 'a b'}, {'principal': 'prog:x'},
                     {'key': 'k'}, {'key': 'k'}, {'key': 'k', 'topic': 'u'}, {'key': 'k' * 200},
                     {'originator': 'c'}, {'originator': '?'}, {'ttl_ms': 5}, {'priority': 3},
                     {'meta': '[]'}, {'meta': '{"a": 1}'}, {'retain': True}, {'data': ' [1,\\n2] '},
                     {'data': json.dumps('x' * 9000)}]
            for case in cases:
                event = Headway.Event.new('t', '1')
                for name, value in case.items():
                    event.set_property(name, value)
                try:
                    print(Headway.Client().publish_events('b', [event]))
                except Headway.Error as error:
                    print(error.code, error.message)
        """
        seen = []
        for first_calls in "0", "1000":
            self.env["HEADWAY_TEST_FIRST_CALLS"] = first_calls
            self.flags = "--state-dir", f"{self.folder}/state{first_calls}"
            self.configure("event-max-bytes=8192\n")
            self.run_headway("create", "b")
            seen.append((self.check(text), self.run_headway("log", "b", "--after=0", "--data")[0]))
        self.assertEqual(*seen)

    def test_other_calls_keep_their_place_and_a_closed_bus_returns(self):
        self.check(
            """
            some = lambda: [client.publish_async('b', 't', n) for n in range(8)]
            results = burst(lambda: [*some(), client.close_bus_async('b'), *some()])
            assert results[:8] == list(range(1, 9)), results
            assert results[9:] == list(range(results[9], results[9] + 8)), results
            Headway.Client().close_bus('b')
            warm()
        """
        )

    def test_a_publish_does_not_overtake_a_message_of_its_connection(self):
        self.check(
            """
            warm()
            for _ in range(20):
                last = warm()[-1]
                client.props.connection.call(
                    'org.headway.Headway1', '/org/headway/Headway1', 'org.headway.Headway1.Manager',
                    'Publish', GLib.Variant('(sss)', ('b', 't', '1')), None, 0, -1, None, None)
                assert client.publish('b', 't', 2) == last + 2
        """
        )

    def check_followers(self, first, second):
        """@first leaves the main thread, which reads no answer until @second has returned in
        another. Both threads have a socket."""
        self.check(
            f"""
            import concurrent.futures
            pool = concurrent.futures.ThreadPoolExecutor(1)
            other = Headway.Client(connection=client.open_connection(None))
            publisher = Headway.Publisher(client=client, bus='b')
            publisher.send('t', 0)
            publisher.flush()
            def begin(*data):
                events = [Headway.Event.new('t', str(each)) for each in data]
                client.publish_events_async('b', events, None, None)
            def follow():
                serial = other.props.connection.get_last_serial()
                return {second}, other.props.connection.get_last_serial() > serial
            for _ in range(8):
                pool.submit(lambda: [follow() for _ in range(4)]).result()
                warm()
                {first}
                last, is_call = pool.submit(follow).result()
                # The thread of a publisher may have read the answer already.
                assert is_call or ({"publisher" in first} and publisher.n_published == publisher.n_sent)
                assert client.describe_bus('b').unpack()['last-event-id'] == last
                assert publisher.flush() and publisher.last_id < last
        """
        )

    def test_another_thread_does_not_overtake_a_call(self):
        self.check_followers("begin(1, 2)", "client.publish('b', 't', 3)")

    def test_another_client_of_the_connection_does_not_overtake_a_call(self):
        self.check_followers("begin(1, 2)", "other.publish('b', 't', 3)")

    def test_another_thread_does_not_overtake_a_line(self):
        self.check_followers("begin(1)", "client.publish('b', 't', 3)")

    def test_a_publish_does_not_overtake_a_publisher(self):
        self.check_followers("publisher.send('t', 1)", "other.publish('b', 't', 3)")

    def test_another_thread_does_not_overtake_the_publish_that_creates_a_bus(self):
        self.check(
            """
            import concurrent.futures
            pool = concurrent.futures.ThreadPoolExecutor(1)
            client.publish_async('b', 't', 1)
            assert pool.submit(client.publish, 'b', 't', 2).result() == 2
        """
        )

    def test_a_call_does_not_overtake_the_lines_of_a_burst(self):
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        self.check(
            f"""
            import threading
            context = GLib.MainContext.default()
            for _ in range(3): warm()
            os.kill({self.daemon.pid}, signal.SIGSTOP)
            for n in range(250): client.publish_async('b', 't', 1)
            while context.iteration(False): pass
            follower = threading.Thread(target=client.publish, args=['b', 't', 2])
            follower.start()
            time.sleep(0.1)
            os.kill({self.daemon.pid}, signal.SIGCONT)
            follower.join()
        """
        )
        self.assertEqual(self.logged()[-251:], [1] * 250 + [2])

    def test_only_the_first_publishes_behind_an_unread_answer_are_calls(self):
        self.check(
            """
            import concurrent.futures
            pool = concurrent.futures.ThreadPoolExecutor(1)
            def count_calls(n):
                serial = client.open_connection(None).get_last_serial
                return len({serial()} | {client.publish('b', 't', 0) and serial() for _ in range(n)}) - 1
            for _ in range(3):
                warm()
                client.publish_async('b', 't', 1)
                assert 1 <= pool.submit(count_calls, 20).result() < 10
        """
        )

    def check_beside_blocked(self, first, cancels):
        """While headwayd is stopped, one thread is blocked in @first, or has cancelled it. The
        publish of another thread then has to be a call only in the second case."""
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        self.check(
            f"""
            import concurrent.futures
            one, two = (concurrent.futures.ThreadPoolExecutor(1) for _ in range(2))
            serial = client.open_connection(None).get_last_serial
            def block(*data):
                events = [Headway.Event.new('t', str(each)) for each in data]
                client.publish_events('b', events, stop)
            def is_call():
                before = serial()
                client.publish('b', 't', 3)
                return serial() > before
            calls = []
            for _ in range(4):
                stop = Gio.Cancellable()
                for pool in one, two, one, two:
                    pool.submit(warm).result()
                os.kill({self.daemon.pid}, signal.SIGSTOP)
                blocked = one.submit(lambda: {first})
                time.sleep(0.05)
                if {cancels} and calls:  # the first round gives each thread a lane of its own
                    stop.cancel()
                    assert blocked.exception()
                follower = two.submit(is_call)
                time.sleep(0.05)
                os.kill({self.daemon.pid}, signal.SIGCONT)
                calls.append(follower.result())
                blocked.exception()
            # On a busy machine, a round can miss its moment.
            assert {cancels} in calls[1:], calls
        """
        )

    def test_a_publish_need_not_follow_the_line_of_a_blocked_thread(self):
        self.check_beside_blocked("block(1)", cancels=False)

    def test_a_publish_need_not_follow_the_call_of_a_blocked_thread(self):
        self.check_beside_blocked("block(1, 2)", cancels=False)

    def test_another_thread_does_not_overtake_a_cancelled_blocking_line(self):
        self.check_beside_blocked("block(1)", cancels=True)

    def test_another_thread_does_not_overtake_a_cancelled_blocking_call(self):
        self.check_beside_blocked("block(1, 2)", cancels=True)

    def test_a_publish_after_a_request_on_another_connection_is_a_call(self):
        self.check(
            """
            other = Headway.Client()
            other.open_connection(None)
            for _ in range(3):
                warm()
                serial = client.props.connection.get_last_serial()
                Headway.Subscription(client=other, bus='b').start()
                client.publish('b', 't', 1)
                assert client.props.connection.get_last_serial() > serial
        """
        )

    def test_cancelling_at_once_sends_nothing(self):
        self.check(
            """
            def make():
                stop = Gio.Cancellable()
                calls = [client.publish_async('b', 't', n, cancellable=stop if n == 2 else None)
                         for n in (1, 2, 3)]
                stop.cancel()
                return calls
            warm()
            burst(make)
        """
        )
        self.assertEqual(self.logged()[4:], [1, 3])

    def test_a_lone_publish_is_sent_before_its_main_context_runs(self):
        self.run_headway("create", "b")
        program = self.program(
            """
            for n in range(6):
                done = []
                event = Headway.Event.new('t', str(n))
                client.publish_events_async('b', [event], None, lambda *_: done.append(1))
                input()
                while not done:
                    GLib.MainContext.default().iteration(True)
        """
        )
        for n in range(6):
            self.run_headway("sub", "b", "--after=0", f"--count={n + 1}")
            self.proceed(program)
        self.output(program)
        self.assertEqual(self.logged(), list(range(6)))

    def test_a_lone_publish_is_sent_although_its_socket_has_ended(self):
        self.run_headway("create", "b", "--storage=durable")
        program = self.program(
            """
            print(warm())
            input()
            client.publish_events_async('b', [Headway.Event.new('t', '1')], None, None)
            input()
        """
        )
        program.wait_lines(1)
        self.restart_daemon()
        self.proceed(program)
        self.wait(lambda: self.logged()[4:])
        self.proceed(program)
        self.output(program)
        self.assertEqual(self.logged()[4:], [1])

    def test_order_holds_across_buses(self):
        self.run_headway("create", "b", "--storage=durable")
        self.check(
            """
            buses = [bus for bus in 'abababcdefab' for _ in range(8)]
            burst(lambda: [client.publish_async(bus, 't', n) for n, bus in enumerate(buses)])
            events = [(event.props.timestamp, int(event.props.data)) for bus in 'abcdef'
                      for event in Headway.Subscription(client=client, bus=bus, follow=False)]
            assert [n for _, n in sorted(events)] == list(range(len(buses))), events
        """
        )

    def test_a_child_leaves_the_socket_to_its_parent(self):
        self.check(
            """
            warm()
            for data in '123':
                client.publish_events_async('b', [Headway.Event.new('t', data)], None, None)
            if os.fork() == 0:
                GLib.MainContext.default().iteration(False)
                try:
                    client.publish('b', 't', 9)
                except Headway.Error:
                    sys.exit()
            assert os.wait()[1] == 0
            client.publish('b', 't', 4)
        """
        )
        self.assertEqual(self.logged()[4:], [1, 2, 3, 4])

    def test_scarce_sockets_are_left_to_publishers(self):
        # headwayd keeps 96 descriptors for itself.
        resource.prlimit(self.daemon.pid, resource.RLIMIT_NOFILE, (96 + 64,) * 2)
        self.run_headway("create", "b")
        self.check(
            """
            def open_publisher(options):
                return client.props.connection.call_with_unix_fd_list_sync(
                    'org.headway.Headway1', '/org/headway/Headway1/bus/b',
                    'org.headway.Headway1.Bus', 'OpenPublisher',
                    GLib.Variant('(sa{sv})', ('ndjson', options)), None, 0, -1, None, None)
            client.publish('b', 't', 0)
            try:
                while open_publisher({'as-calls': GLib.Variant('b', True)}):
                    time.sleep(0.1)  # until headwayd has noticed its limit
            except GLib.Error as error:
                assert 'QuotaExceeded' in error.message, error
            warm()
            publishers = [open_publisher({}) for _ in range(64)]
            assert warm('c') == [1, 2, 3, 4]
        """
        )

    def test_a_call_does_not_overtake_cancelled_publishes(self):
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        self.check(
            f"""
            async def run():
                stop = Gio.Cancellable()
                os.kill({self.daemon.pid}, signal.SIGSTOP)
                calls = [client.publish_async('b', 't', n, cancellable=stop) for n in range(250)]
                await asyncio.sleep(0.05)
                stop.cancel()
                await asyncio.gather(*calls, return_exceptions=True)
                start, serial = time.monotonic(), client.props.connection.get_last_serial()
                closing = client.close_bus_async('b')
                assert client.props.connection.get_last_serial() == serial or start > warmed + 2
                os.kill({self.daemon.pid}, signal.SIGCONT)
                await closing
            warmed = time.monotonic()
            warm()
            asyncio.run(run())
        """
        )

    def test_a_restart_between_publishes_needs_no_retry(self):
        program = self.program(
            """
            client = Headway.Client(retry_ms=0)
            for _ in range(2):
                print(warm())
                input()
            warm()
        """
        )
        for count, number in enumerate((signal.SIGTERM, signal.SIGKILL), 1):
            program.wait_lines(count)
            self.restart_daemon(number)
            self.proceed(program)
        self.output(program)

    def test_a_crash_in_a_burst_neither_loses_nor_repeats(self):
        self.run_headway("create", "b", "--storage=durable")
        program = self.program(
            f"""
            client = Headway.Client(retry_ms=60000)
            async def run():
                calls = [client.publish_async('b', 't', n) for n in range(600)]
                for n, call in enumerate(calls):
                    await call
                    if n == 20:
                        print(os.kill({self.daemon.pid}, signal.SIGKILL))
            asyncio.run(run())
        """
        )
        program.wait_lines(1)
        self.restart_daemon(signal.SIGKILL)
        self.output(program)
        self.assertEqual(self.logged(), list(range(600)))

    def test_nothing_passes_an_event_that_the_disk_has_refused(self):
        """The disk works again when the store has given up on the first event only. If each
        of the others paused for that refusal, the program would take minutes."""
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGXFSZ])  # headwayd inherits this
        self.restart_daemon()
        self.run_headway("create", "b", "--storage=durable")
        self.check(
            f"""
            import re, resource
            def limit(size):
                resource.prlimit({self.daemon.pid}, resource.RLIMIT_FSIZE, (size, -1))
            client, watcher = Headway.Client(retry_ms=60000), client
            async def run():
                limit(1)
                first = client.publish_async('b', 't', 1)
                await asyncio.sleep(1.5)
                others = [client.publish_async('b', 't', n) for n in range(2, 200)]
                while not re.search('(?m)^headway_publish_rejected.* [1-9]', watcher.get_metrics()):
                    await asyncio.sleep(0.1)
                limit(-1)
                await asyncio.gather(first, *others)
            warm()
            asyncio.run(run())
        """
        )
        self.assertEqual(self.logged()[4:], list(range(1, 200)))

    def test_ctrl_c_ends_a_publish_which_keeps_its_place(self):
        self.check(
            f"""
            warm()
            os.kill({self.daemon.pid}, signal.SIGSTOP)
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.2)
                client.publish('b', 't', 1)
                time.sleep(60)
            except KeyboardInterrupt:
                os.kill({self.daemon.pid}, signal.SIGCONT)
            client.publish('b', 't', 2)
        """
        )
        self.assertIn(self.logged()[4:], ([1, 2], [2]))

    @long
    def test_a_publish_that_waits_for_the_socket_times_out_like_a_call(self):
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        program = self.program(
            f"""
            client, opener = Headway.Client(retry_ms=0), Headway.Client(retry_ms=0)
            def make():
                stop = Gio.Cancellable()
                cancelled = client.publish_async('b', 't', 1, cancellable=stop)
                stop.cancel()
                return [cancelled, *(each.publish_async('b', 't', 2) for each in (client, opener))]
            warm()
            for _ in range(2):
                opener.publish('b', 't', 0)
            warm()
            os.kill({self.daemon.pid}, signal.SIGSTOP)
            for error in burst(make)[1:]:
                assert 'may or may not' in error.message, error
        """
        )
        program.process.wait(120)  # less than two timeouts
        self.output(program)


@needs("root", "/usr/share/dbus-1/system.conf")
class Rights(ShortcutCase):
    bus_kind = "system"

    def test_each_line_needs_the_right_of_its_time(self):
        os.chmod(self.folder, 0o755)
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = self.bus.address
        self.flags = ("--system",)
        self.configure("[access]\nleast = uid:1 publish b t\n")
        self.run_headway("create", "b")
        program = self.program(
            """
            def is_denied(topic):
                try:
                    return not client.publish('b', topic, 0)
                except Headway.Error as error:
                    assert error.code == Headway.Error.NOT_AUTHORIZED, error
                    return True
            os.setuid(1)
            for _ in range(25):
                warm()
            assert client.props.connection.get_last_serial() < 100
            assert is_denied('other')
            for _ in range(5):
                warm()
            print()
            while not is_denied('t'):
                time.sleep(0.01)
        """
        )
        program.wait_lines(1)
        with open(f"{self.folder}/headway.conf", "w", encoding="utf-8") as file:
            file.write("[headway]\n")
        self.output(program)


if __name__ == "__main__":
    main()
