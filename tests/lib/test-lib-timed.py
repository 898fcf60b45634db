#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values that expire, transient values and scheduled events in the library."""

import json
import signal
import socket
import sys

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402


class Timed(Case):
    def test_a_value_expires_and_a_scheduled_event_arrives(self):
        program = self.script(
            """
            client.publish('b', 'value', 1, retain=True, ttl_ms=50)
            before, due, after = time.time(), client.schedule('b', 'later', 2, delay_ms=100) / 1e6, time.time()
            print(before - 0.002 < due - 0.1 < after + 0.002)
            with Headway.Publisher(client=client, bus='b') as publisher:
                publisher.send('line', 3, delay_ms=150)
                publisher.send_event(Headway.Event.new_from_json('{"topic":"line","data":4,"delayMs":200}'))
            print(publisher.n_published, publisher.last_id)
            events = Headway.Subscription(client=client, bus='b', position='0')
            print(sorted((event.topic, event.data) for event in (events.next() for _ in range(5))))"""
        )
        self.assertEqual(
            self.output(program, advice="is in memory"),
            [
                "True",
                "2 0",
                "[('later', '2'), ('line', '3'), ('line', '4'), ('value', '1'), ('value', 'null')]",
            ],
        )

    def test_a_fixed_hour_needs_a_zone_unless_the_local_one_is_utc(self):
        fixed = ["30 7 * * *", " */5\t9-17 * * *", "@daily"]
        for zone, refused in ("UTC0", []), ("JST-9", fixed), ("GMT0BST,M3.5.0/1,M10.5.0", fixed):
            self.env["TZ"] = zone
            program = self.script(
                f"""
                publisher = Headway.Publisher(client=client, bus='b')
                for cron in {fixed!r} + ['30 * * * *', '0  */2 * * *', '@hourly']:
                    for send in lambda **more: client.schedule('b', 't', 1, **more), lambda **more: publisher.send('t', 1, **more):
                        send(cron=cron, key='k', time_zone='UTC')
                        try: send(cron=cron, key='k')
                        except Headway.Error as error: print(cron, 'set time-zone' in error.message)
                        publisher.flush()"""
            )
            expected = [f"{cron} True" for cron in refused for _ in range(2)]
            self.assertEqual(self.output(program, advice="is in memory"), expected, zone)

    def test_a_duplicate_is_counted_and_a_time_in_another_unit_is_refused(self):
        program = self.script(
            """
            for _ in range(3): print(client.schedule('b', 't', 1, delay_ms=60000, key='k') > 0, client.get_scheduled_duplicates())
            for factor in 1, 1000:
                event = Headway.Event.new_from_json('{"topic":"t","data":1}')
                event.set_at(int(time.time() + 3600) * factor)
                try: client.schedule('b', event)
                except Headway.Error as error: print('microseconds' in error.message)"""
        )
        self.assertEqual(
            (program.wait_exit(), program.out), (0, ["True 0", "True 1", "True 2", "True", "True"])
        )
        self.assertRegex("\n".join(program.err), r'\A.*nothing was scheduled, because key "k".*\Z')

    def test_a_missing_bus_becomes_durable_also_if_headwayd_starts_later(self):
        self.stop_daemon()
        program = self.script("print(flush=True); client.schedule('b', 't', 1, delay_ms=60000)")
        program.wait_lines(1)
        self.start_daemon()
        self.output(program)
        self.assertEqual(
            json.loads(self.run_headway("info", "b", "--json")[0])["storage"], "durable"
        )

    def test_it_warns_once_of_what_may_be_lost(self):
        program = self.script(
            """
            at = (int(time.time()) // 60 * 60 + 3601) * 10**6
            for bus in 'b', 'lines': client.create_bus(bus, None)
            for each in at, at, at - 7200 * 10**6, at + 10**6:
                print(client.schedule('b', 't', 1, at=each, every_ms=7200000, key='report') == at)
            with Headway.Publisher(client=client, bus='lines') as publisher:
                for _ in range(2): publisher.send('t', 1, delay_ms=60000)
            client.publish('b', 't', 1)
            with Headway.Worker(client=client, bus='b', group='g') as worker:
                worker.next().ack()
                input()"""
        )
        program.wait_error("drops jobs when it is full")
        self.proceed(program)
        self.assertEqual((program.wait_exit(), program.out), (0, ["True"] * 4))
        self.assertRegex(
            "\n".join(program.err),
            r'\A.*"b" is in memory.*\n.*"report" is unchanged.*\n.*"lines" is in memory.*\n.*drops.*\Z',
        )

    def test_it_says_that_a_bus_is_local_while_the_database_is_away(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self.configure(
            f"cluster='postgresql://postgres@127.0.0.1:{closed.getsockname()[1]}/postgres'\nstorage='cluster'\n"
        )
        program = self.script(
            "print(client.create_bus('spool', GLib.Variant('a{sv}', {'storage': GLib.Variant('s', 'durable')})))"
        )
        self.assertEqual(self.output(program, advice="is local"), ["True"])
        self.assertRegex("\n".join(program.err), r'\A.*bus "spool" is local to this machine.*\Z')

    def test_scheduled_events_are_replaced_listed_and_cancelled(self):
        program = self.script(
            """
            at = (int(time.time()) + 3600) * 1000000
            for data in 1, 2: print(client.schedule('b', 'message', data, at=at, key='k', replace=True) == at)
            for _ in range(5): client.schedule('b', 'big', ['x' * 200000], delay_ms=7200000)
            first, *others = client.list_scheduled('b')
            print(first.topic, first.json, first.key, first.at == at, len(others))
            print(client.cancel_scheduled('b', 'k'), client.cancel_scheduled('b', 'k'), client.cancel_scheduled('b', None))
            for call in lambda: client.publish('b', 't', 1, delay_ms=5), lambda: client.schedule('b', 't', 1):
                try: call()
                except Headway.Error as error: print(Headway.Error(error.code).value_nick)"""
        )
        self.assertEqual(
            self.output(program),
            ["True", "True", "message 2 k True 5", "1 0 5", "invalid-option", "invalid-option"],
        )

    def test_closing_the_client_ends_the_scheduled_events_that_wait_for_their_turn(self):
        program = self.script(
            """
            own, results = Headway.Client(uri=client.uri, retry_ms=3600000), []
            print(own.publish('b', 't', 1)); input()
            for bus in range(20):
                event = Headway.Event.new_from_json('{"topic":"t","data":1,"delayMs":60000}')
                own.schedule_async(f'b{bus}', event, None, lambda _, result: results.append(result))
            own.close()
            while len(results) < 20: GLib.MainContext.default().iteration(True)
            for result in results:
                try: print(own.schedule_finish(result))
                except GLib.Error as error: print(error.message)"""
        )
        program.wait_lines(1)
        self.daemon.kill(signal.SIGSTOP)
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        self.proceed(program)
        self.assertEqual(self.output(program)[1:], ["the client is closed"] * 20)


class TimedOverHttp(Timed):
    http = True


class Transient(Case):
    def values(self, bus):
        lines = self.run_headway("get", bus, "--json", status=None)[0].splitlines()
        return {event["topic"]: event["data"] for event in map(json.loads, lines)}

    def count(self, bus, topic):
        return len(self.run_headway("log", bus, topic, "--data")[0].splitlines())

    def test_values_return_after_each_restart_and_end_with_their_program(self):
        self.run_headway("create", "client", "--storage=durable")
        program = self.script(
            """
            publisher = Headway.Publisher(client=Headway.Client(uri=client.uri, retry_ms=100), bus='stream')
            for publish in lambda *a, **k: client.publish('client', *a, **k), publisher.send:
                for topic, data in ('kept', 1), ('kept', 2), ('removed', 1), ('removed', None):
                    publish(topic, data, retain=True, transient=True)
            publisher.flush()
            print('ready'); input()"""
        )
        program.wait_lines(1)
        for number in signal.SIGTERM, signal.SIGKILL:
            self.restart_daemon(number)
            self.wait(lambda: [self.values("client"), self.values("stream")] == [{"kept": 2}] * 2)
        program.kill()
        self.wait(lambda: [self.values("client"), self.values("stream")] == [{}] * 2)
        self.assertEqual(program.err, [])

    def test_restoring_respects_the_time_to_live_and_a_permanent_successor(self):
        for bus in "client", "stream":
            self.run_headway("create", bus, "--storage=durable")
        program = self.script(
            """
            publisher = Headway.Publisher(client=client, bus='stream')
            for publish in lambda *a, **k: client.publish('client', *a, **k), publisher.send:
                for topic, ttl_ms in ('expired', 50), ('replaced', 0), ('timed', 600000):
                    publish(topic, 'false', retain=True, transient=True, ttl_ms=ttl_ms)
            publisher.flush()
            print('ready'); input()
            client.publish('client', 'last', 1, retain=True, transient=True)
            publisher.send('last', 1, retain=True, transient=True); input()"""
        )
        program.wait_lines(1)
        for bus in "client", "stream":
            self.run_headway("pub", bus, "replaced", "true", "--retain")
            self.wait(lambda: "expired" not in self.values(bus))
        self.restart_daemon()
        for bus in "client", "stream":
            # The removal at the start is left out if the restored value is already waiting for the
            # store.
            self.wait(
                lambda: self.run_headway("log", bus, "timed", "--data")[0].split()
                in (["false"] * 2, ["false", "null", "false"])
            )
        self.proceed(program)
        for bus in "client", "stream":
            self.wait(lambda: "last" in self.values(bus))
            self.assertEqual(self.values(bus), {"replaced": True, "timed": False, "last": 1})
            self.assertEqual(self.count(bus, "expired"), 2)
            self.assertLessEqual(
                json.loads(self.run_headway("get", bus, "timed", "--json")[0])["_meta"]["ttlMs"],
                600000 - 50,
            )
        self.assertEqual(program.err, [])

    def test_values_are_published_once_and_end_with_their_publisher_or_client(self):
        program = self.script(
            """
            client = Headway.Client(uri=client.uri, retry_ms=0)
            client.publish('b', 'client', 1, retain=True, transient=True)
            with Headway.Publisher(client=client, bus='b') as publisher:
                publisher.send('publisher', 2, retain=True, transient=True)
                publisher.send('lasting', 3, retain=True)
            print('ready'); input()
            del publisher; input()
            client.close(); input()"""
        )
        program.wait_lines(1)
        self.assertEqual(
            (self.values("b"), self.last_id("b")), ({"client": 1, "publisher": 2, "lasting": 3}, 3)
        )
        for left in {"client": 1, "lasting": 3}, {"lasting": 3}:
            self.proceed(program)
            self.wait(lambda: self.values("b") == left)
        self.assertEqual((self.last_id("b"), program.err), (5, []))


class TransientOverHttp(Transient):
    http = True

    def test_values_return_after_a_broken_connection(self):
        line = self.open_line()
        program = self.python(
            f"client = Headway.Client(uri={line.uri!r})",
            "client.publish('b', 't', 1, retain=True, transient=True); print('ready'); input()",
        )
        program.wait_lines(1)
        line.answers_to_lose = 1
        self.wait(lambda: line.cut() or self.last_id("b") > 1)
        self.wait(lambda: self.values("b") == {"t": 1} and line.answers_to_lose == 0)

    def test_a_proxy_that_does_not_pass_the_poll_is_reported(self):
        program = self.python(
            f"client = Headway.Client(uri={self.tcp_url + '/nowhere'!r}, token={self.token()!r})",
            "try: client.publish('b', 't', 1, retain=True, transient=True)",
            "except Headway.Error: pass",
        )
        self.assertEqual(program.wait_exit(), 0)
        self.assertRegex(
            "".join(program.err), "cannot keep transient values, because PUT /presences/NAME failed"
        )

    def token(self):
        return self.run_headway("token", plain=True)[0].strip()

    def test_a_child_process_has_values_of_its_own(self):
        program = self.script(
            """
            client.publish('b', 'parent', 1, retain=True, transient=True)
            if os.fork() == 0:
                client.publish('b', 'child', 2, retain=True, transient=True)
                print('ready'); input()
                os._exit(0)
            os.wait(); time.sleep(60)"""
        )
        program.wait_lines(1)
        self.assertEqual(self.values("b"), {"parent": 1, "child": 2})
        self.proceed(program)
        self.wait(lambda: self.values("b") == {"parent": 1})


if __name__ == "__main__":
    main()
