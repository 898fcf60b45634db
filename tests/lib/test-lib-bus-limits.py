# SPDX-License-Identifier: LGPL-2.1-or-later
"""libheadway repeats what dbus-daemon refuses because a connection has 128 unanswered calls."""

import textwrap

from lib_case import Case, main

PRELUDE = """
def run_until(condition):
    while not condition():
        GLib.MainContext.default().iteration(True)

def ask(name, path, interface, method, arguments=None):
    return client.props.connection.call_sync(name, path, interface, method, arguments, None, 0, -1)

def ask_driver(method, arguments=None):
    return ask('org.freedesktop.DBus', '/', 'org.freedesktop.DBus', method, arguments)

def on_closed(source, error):
    if error:
        print(error.message, file=sys.stderr)
        os._exit(1)

client.publish('demo', 'old', '1')
name = 'org.headway.Headway1'
pid, = ask_driver('GetConnectionUnixProcessID', GLib.Variant('(s)', (name,)))
# A late subscriber compares times in milliseconds.
time.sleep(0.002)
os.kill(pid, signal.SIGSTOP)
for _ in range(128):
    client.props.connection.call(
        name, '/', 'org.freedesktop.DBus.Peer', 'Ping', None, None, 0, -1, None, lambda *_: None)

def thaw():
    while GLib.MainContext.default().iteration(False):
        pass
    ask_driver('GetId')
    os.kill(pid, signal.SIGCONT)
"""


class LimitTest(Case):
    bus_kind = "small"

    def at_the_limit(self, text, retry_ms=60_000):
        """The message bus refuses all calls of the program until it calls thaw()."""
        client = f"client = Headway.Client(retry_ms={retry_ms})"
        return self.output(self.script(client + PRELUDE + textwrap.dedent(text)))

    def test_subscriptions_miss_nothing(self):
        program = """
            topics = []
            for via in ['stream'] * 140 + ['signals'] * 100 + ['receive'] * 10:
                subscription = Headway.Subscription(client=client, bus='demo', via=via)
                subscription.connect('event', lambda _, event: topics.append(event.props.topic))
                subscription.connect('closed', on_closed)
                subscription.start()
            thaw()
            client.publish('demo', 'new', '1')
            run_until(lambda: len(topics) >= 250)
            print(*set(topics))
        """
        self.assertEqual(self.at_the_limit(program), ["new"])

    def test_no_mode_reports_older_events_as_lost(self):
        self.run_headway("create", "demo", "--ring-size=2")
        for _ in range(3):
            self.run_headway("pub", "demo", "old", "1")
        program = """
            seen = []
            for options in {}, {'fair': True}, {'mode': 'routed'}, {'mode': 'broadcast'}:
                subscription = Headway.Subscription(client=client, bus='demo', **options)
                subscription.connect('event', lambda _, event: seen.append(event.props.topic))
                subscription.connect('lost', lambda _, count: seen.append(count))
                subscription.connect('closed', on_closed)
                subscription.start()
            thaw()
            client.publish('demo', 'new', '1')
            run_until(lambda: len(seen) >= 4)
            print(*seen)
        """
        self.assertEqual(self.at_the_limit(program), ["new new new new"])

    def test_history_is_read(self):
        program = """
            topics = []
            subscription = Headway.Subscription(client=client, bus='demo', follow=False, last=1)
            subscription.connect('event', lambda _, event: topics.append(event.props.topic))
            subscription.connect('closed', on_closed)
            subscription.start()
            thaw()
            run_until(lambda: topics)
            print(*topics)
        """
        self.assertEqual(self.at_the_limit(program), ["old"])

    def test_a_handler_registers(self):
        program = """
            handler = Headway.Handler(client=client, bus='demo')
            handler.connect('closed', on_closed)
            handler.start()
            thaw()
            run_until(lambda: handler.props.registered)
        """
        self.at_the_limit(program)

    def test_a_worker_gets_the_job_of_a_publisher(self):
        self.run_headway("create", "jobs", "--queue")
        program = """
            waiting, jobs = set(), []
            worker = Headway.Worker(client=client, bus='jobs', group='g')
            publisher = Headway.Publisher(client=client, bus='jobs')
            for each in worker, publisher:
                each.connect('waiting', lambda source, *_: waiting.add(source))
            worker.next_async(None, lambda _, result: jobs.append(worker.next_finish(result)))
            publisher.send('a', '1')
            run_until(lambda: len(waiting) == 2)
            thaw()
            run_until(lambda: jobs)
        """
        self.at_the_limit(program)

    def test_a_publish_is_not_in_doubt_at_its_deadline(self):
        program = """
            began = time.monotonic()
            try:
                client.publish('demo', 'new', '1')
            except Headway.Error as error:
                print(error.code == Headway.Error.FAILED, time.monotonic() - began > 0.2)
            finally:
                thaw()
        """
        self.assertEqual(self.at_the_limit(program, retry_ms=300), ["True True"])


if __name__ == "__main__":
    main()
