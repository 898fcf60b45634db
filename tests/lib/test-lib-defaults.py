#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a client does without being told: it places its subscriptions before a publish, sends what
is pending before it closes, and takes its address from the environment.
"""

import os
import signal
import sys
import urllib.parse

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402
from timing import limit, stretched  # noqa: E402


class Placement(Case):
    """A lookup has one second, which a busy machine can exceed. Those cases are then repeated."""

    @stretched
    def test_a_subscription_gets_what_its_client_publishes_later(self, _):
        program = self.script(
            """
            loop = GLib.MainLoop()
            def start(subscription, publish):
                seen = []
                subscription.connect('event', lambda _, event: (seen.append(event), loop.quit()))
                subscription.start(), publish(), loop.run(), subscription.close()
                return seen[0]
            def read_later(subscription, publish):
                publish()
                client.describe_bus(bus), publisher.flush()
                return subscription.next()
            ways = [lambda: client.publish(bus, 't', 2), lambda: client.publish_async(bus, 't', 2),
                    lambda: publisher.send('t', 2),
                    lambda: publisher.send_async('t', 2, None, lambda *_: None)]
            for number, (read, publish) in enumerate((r, p) for r in (start, read_later) for p in ways):
                bus = f'b{number}'
                publisher = Headway.Publisher(client=client, bus=bus)
                publisher.send('t', 1), publisher.flush()
                with Headway.Subscription(client=client, bus=bus) as subscription:
                    event = read(subscription, publish)
                print(event.json, event.lost)"""
        )
        self.assertEqual(self.output(program), ["2 0"] * 8)

    @stretched
    def test_replies_on_many_other_buses_arrive_even_if_those_are_new(self, _):
        program = self.script(
            """
            other = Headway.Client(uri=client.uri)
            buses = [f'b{number % 18}' for number in range(20)]
            other.publish('b0', 't', 1)
            replies = [Headway.Subscription(client=client, bus=bus) for bus in buses]
            client.publish('requests', 'ask', 0)
            for bus in buses: other.publish(bus, 't', 2)
            events = [subscription.next() for subscription in replies]
            print({event.json for event in events}, sum(event.lost for event in events))"""
        )
        self.assertEqual(self.output(program), ["{2} 0"])

    @stretched
    def test_all_values_come_first(self, _):
        program = self.script(
            """
            for topic in 'abc': client.publish('b', topic, 1, retain=True)
            client.publish('b', 'old', 1)
            subscription = Headway.Subscription(client=client, bus='b', values=True)
            client.publish('b', 'new', 2), client.publish('b', 'b', 2, retain=True)
            for event in (subscription.next() for _ in range(4)):
                print(event.topic, event.json, event.lost)"""
        )
        self.assertEqual(self.output(program), ["a 1 0", "c 1 0", "new 2 0", "b 2 0"])

    @stretched
    def test_the_lookup_leaves_no_subscriber(self, _):
        program = self.script(
            """
            subscription = Headway.Subscription(client=client, bus='b')
            client.publish('b', 't', 1)
            while client.describe_bus('b')['subscriber-count']: time.sleep(0.01)
            print(subscription.next().json)"""
        )
        self.assertEqual(self.output(program), ["1"])

    @stretched
    def test_the_close_of_the_bus_before_the_first_read_is_a_loss(self, _):
        program = self.script(
            """
            client.publish('b', 't', 1)
            subscription = Headway.Subscription(client=client, bus='b')
            subscription.connect('lost', lambda *_: None)
            client.publish('b', 't', 2), client.close_bus('b')
            print(list(subscription), subscription.lost)"""
        )
        self.assertEqual(self.output(program), ["[] -1"])

    @stretched
    def test_a_bus_that_was_closed_earlier_causes_no_loss(self, _):
        program = self.script(
            """
            for values in False, True:
                client.publish('b', 'old', 1), client.close_bus('b')
                with Headway.Subscription(client=client, bus='b', values=values) as subscription:
                    client.publish('b', 'new', 2)
                    event = subscription.next()
                print(event.topic, event.lost)"""
        )
        self.assertEqual(self.output(program), ["new 0"] * 2)

    @stretched
    def test_the_subscriptions_to_one_bus_share_one_lookup(self, _):
        self.run_headway("create", "b", "--max-subscribers=1")
        program = self.script(
            """
            subscriptions = [Headway.Subscription(client=client, bus='b') for _ in range(16)]
            client.publish('b', 't', 1)
            for subscription in subscriptions:
                while client.describe_bus('b')['subscriber-count']: time.sleep(0.01)
                with subscription: print(subscription.next().lost)"""
        )
        self.assertEqual(self.output(program), ["0"] * 16)
        refusals = [
            line
            for line in self.run_headway("metrics")[0].splitlines()
            if "subscriber_limit" in line and not line.endswith(" 0")
        ]
        self.assertEqual(refusals, [])

    def test_a_stalled_headwayd_blocks_no_asynchronous_publish_and_causes_a_loss(self):
        program = self.script(
            """
            def is_looking_up():
                names = []
                for task in os.listdir('/proc/self/task'):
                    try: names.append(open(f'/proc/self/task/{task}/comm').read())
                    except OSError: pass
                return 'headway-place\\n' in names
            client.publish('b', 't', 1), print('ready'), input()
            subscription = Headway.Subscription(client=client, bus='b')
            subscription.connect('lost', lambda *_: None)
            start = time.monotonic()
            client.publish_async('b', 't', 2)
            seconds = time.monotonic() - start
            time.sleep(1)
            while is_looking_up(): time.sleep(0.01)
            print(seconds), input()
            print(client.publish('b', 't', 3))
            subscription.connect('notify::state', lambda *_: client.publish('b', 't', 4)
                                 if subscription.state == Headway.State.LIVE else None)
            event = subscription.next()
            print(event.json, event.lost)"""
        )
        program.wait_lines(1)
        self.daemon.process.send_signal(signal.SIGSTOP)
        try:
            self.proceed(program)
            program.wait_lines(2)
        finally:
            self.daemon.process.send_signal(signal.SIGCONT)
        self.proceed(program)
        self.assertEqual(self.output(program)[2:], ["3", "4 -1"])
        self.assertLess(float(program.out[1]), limit(0.5))


class PlacementOverHttp(Placement):
    http = True

    @stretched
    def test_a_fork_during_the_lookup_leaves_both_processes_working(self, _):
        program = self.script(
            """
            subscription = Headway.Subscription(client=client, bus='b')
            client.publish_async('b', 'parent', 1)
            if os.fork() == 0:
                own = Headway.Subscription(client=client, bus='c')
                client.publish('c', 'child', 1)
                print(own.next().topic)
                os._exit(0)
            os.wait()
            client.describe_bus('b')
            print(subscription.next().topic)"""
        )
        self.assertEqual(self.output(program), ["child", "parent"])


class Closing(Case):
    def test_close_sends_events_and_outcomes(self):
        program = self.script(
            """
            client.create_bus('q', GLib.Variant('a{sv}', {'storage': GLib.Variant('s', 'durable')}))
            client.publish('q', 't', 1)
            worker = Headway.Worker(client=client, bus='q', group='g')
            job = worker.next()
            publisher = Headway.Publisher(client=client, bus='sent')
            for n in range(1000): publisher.send('t', n)
            for n in range(10): client.publish_async('async', 't', n)
            job.ack()
            client.close()
            print([job['state'] for job in Headway.Client(uri=client.uri).list_jobs('q', {'ids': [1]}).unpack()])
            os._exit(0)"""
        )
        self.assertEqual(self.output(program, advice="drop"), ["['done']"])
        self.assertEqual((self.last_id("sent"), self.last_id("async")), (1000, 10))

    def test_close_gives_up_without_headwayd_and_the_calls_fail(self):
        program = self.script(
            """
            client.publish('b', 't', 1), print('ready'), input()
            client, results = Headway.Client(uri=client.uri, retry_ms=1), []
            client.publish_async('b', 't', 2, None, lambda _, result: results.append(result))
            client.close()
            while not results: GLib.MainContext.default().iteration(True)
            try: client.publish_finish(results[0])
            except GLib.Error as error: print(error.code == Headway.Error.CLOSED)"""
        )
        program.wait_lines(1)
        self.daemon.process.send_signal(signal.SIGSTOP)
        try:
            self.proceed(program)
            self.assertEqual(self.output(program), ["ready", "True"])
        finally:
            self.daemon.process.send_signal(signal.SIGCONT)


class ClosingOverHttp(Closing):
    http = True


class Environment(Case):
    def test_each_form_of_the_command_selects_headwayd(self):
        path = self.unix_url.removeprefix("unix:")
        forms = [f"unix:{path}", f"unix://{path}", f"http+unix:{path}", "session"]
        forms += ["http+unix://" + urllib.parse.quote(path, safe=""), self.open_line().uri]
        forms += [f"unix:path={self.bus_socket}", ""]
        program = self.python(
            "import os",
            f"for os.environ['HEADWAY_ADDRESS'] in {forms!r}:",
            "    client = Headway.Client()",
            "    print(client.publish('b', 't', 1), client.connection is None)",
        )
        over_http = [True, True, True, False, True, True, False, False]
        self.assertEqual(self.output(program), [f"{n} {h}" for n, h in enumerate(over_http, 1)])

    def test_the_token_goes_only_with_that_address(self):
        self.env.update(HEADWAY_ADDRESS=self.unix_url, HEADWAY_TOKEN="secret")
        program = self.python(
            "shared = Gio.bus_get_sync(Gio.BusType.SESSION)",
            "for given in {}, {'token': 'own'}, {'token_file': 'f'}, {'uri': 'session'}, {'connection': shared}:",
            "    client = Headway.Client(**given)",
            "    print(client.token, str(client.uri)[:4], client.retry_ms)",
        )
        expected = ["secret http", "own http", "None http", "None sess", "None None"]
        self.assertEqual(self.output(program), [f"{line} 30000" for line in expected])

    def test_errors_name_the_variable(self):
        program = self.python(
            "import os",
            f"for os.environ['HEADWAY_ADDRESS'] in 'nonsense', {self.unix_url!r}:",
            "    try: Headway.Client().open_connection()",
            "    except GLib.Error as error: print(error.message.split('=')[0])",
        )
        self.assertEqual(self.output(program), ["HEADWAY_ADDRESS"] * 2)

    def test_the_option_session_of_the_command_overrides_the_variable(self):
        self.env.update(HEADWAY_ADDRESS=f"unix:{self.folder}/missing")
        self.run_headway("--session", "pub", "b", "t", "1")


class NotInstalled(Case):
    """The message bus of these tests cannot start headwayd."""

    def publish(self, arguments="", before=""):
        program = self.python(
            f"client = Headway.Client({arguments})",
            before,
            "print('ready'), input()",
            "try: print(client.publish('b', 't', 1) > 0)",
            "except GLib.Error as error: print(error.message)",
        )
        program.wait_lines(1)
        return program

    def test_only_a_client_without_any_sign_of_headwayd_gives_up_early(self):
        patient = [self.publish(before="client.publish('b', 't', 1)")]
        self.stop_daemon()
        patient += [self.publish("uri='session'"), self.publish("retry_ms=30000")]
        optional = self.publish()
        leaving = self.python("Headway.Publisher(bus='b').send('t', 1)")
        self.env["XDG_RUNTIME_DIR"] = f"{self.folder}/used"
        os.makedirs(f"{self.folder}/used/headway")
        patient.append(self.publish())
        for program in *patient, optional:
            self.proceed(program)
        self.assertEqual(self.output(optional)[1], "headwayd is not running on this message bus")
        leaving.wait_exit()
        self.assertIn("1 of the events", "".join(leaving.err))
        self.start_daemon()
        self.assertEqual([self.output(program)[1] for program in patient], ["True"] * 4)


if __name__ == "__main__":
    main()
