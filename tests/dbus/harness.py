# SPDX-License-Identifier: LGPL-2.1-or-later
"""A private message bus, the test server on it, clients, and the list of cases."""
import atexit
import functools
import json
import os
import shutil
import socket
import subprocess
import tempfile
import unittest

from support import IS_LONG, IS_SHORT, MessageBus, require  # noqa: F401
from unittest_tap import run_functions, select_functions

require('module:gi', 'dbus-daemon')
from support.dbus_client import (  # noqa: F401
    BUS, MANAGER, NAME, OBJECT_MANAGER, PROPERTIES, ROOT, SUBSCRIPTION, Connection, Gio, GLib, Refused, iterate_until, refused_from, variants)

MAX_ID = 2 ** 53 - 1
DEADLINE = 90  # seconds; the only timeout of a test


def wait_until(condition, more_seconds=0):
    iterate_until(condition, DEADLINE + more_seconds)


def settle(milliseconds=60):
    """Lets time pass where the claim is that nothing happens."""
    done = []
    GLib.timeout_add(milliseconds, lambda: done.append(True) and False)
    wait_until(lambda: done)


class Client(Connection):
    """A connection to the test server. It runs the main loop during a call, so that the handlers of a test can answer."""

    flags = Gio.DBusCallFlags.NONE
    patience = DEADLINE

    def __init__(self, server):
        super().__init__(server.address)

    def call(self, path, interface, method, signature='()', *values):
        return self.start(path, interface, method, signature, *values).wait()

    def test(self, method, signature='()', *values):
        return self.call('/test', 'org.headway.Test', method, signature, *values)

    def bus(self, name, **options):
        """Creates a bus."""
        return Bus(self, self.create(name, **options))


class Bus:
    """A bus as one client sees it."""

    def __init__(self, client, path):
        self.client = client
        self.path = path

    def of(self, client):
        return Bus(client, self.path)

    def start(self, method, signature='()', *values):
        return self.client.start(self.path, BUS, method, signature, *values)

    def call(self, method, signature='()', *values):
        return self.start(method, signature, *values).wait()

    def publish(self, topic='a.b', data='1', **options):
        return self.call('Publish', '(ssa{sv})', topic, data, variants(options))

    def publish_many(self, events, **options):
        """@events: (topic, data) or (topic, data, options)."""
        events = [(event[0], event[1], variants(event[2] if len(event) > 2 else {})) for event in events]
        return self.call('PublishMany', '(a(ssa{sv})a{sv})', events, variants(options))

    def publish_count(self, count):
        """The events of the cases: type foo, data 1, serverTimestamp 1, topic left out of the envelope."""
        return self.publish_many([('foo', '1', {'type': 'foo', 'meta': '{"serverTimestamp":1}', 'principal': ''})] * count)

    def subscribe(self, patterns=(), **options):
        path, info = self.call('Subscribe', '(asa{sv})', list(patterns), variants(options))
        return Subscription(self.client, path, info)

    def fetch(self, after_id=0, max_events=1024, **options):
        return self.start_fetch(after_id, max_events, **options).wait()[0]

    def start_fetch(self, after_id=0, max_events=1024, **options):
        return self.start('Fetch', '(tua{sv})', after_id, max_events, variants(options))

    def get(self, name):
        return self.client.get(self.path, BUS, name)


class Subscription:
    """A subscription as one client sees it."""

    def __init__(self, client, path, info=None):
        self.client = client
        self.path = path
        self.info = info

    def of(self, client):
        return Subscription(client, self.path)

    def start(self, method, signature='()', *values):
        return self.client.start(self.path, SUBSCRIPTION, method, signature, *values)

    def call(self, method, signature='()', *values):
        return self.start(method, signature, *values).wait()

    def start_receive(self, max_events=1024, timeout_ms=20000):
        return self.start('Receive', '(ui)', max_events, timeout_ms)

    def receive(self, max_events=1024, timeout_ms=0):
        return self.start_receive(max_events, timeout_ms).wait()[0]

    def drain(self, budget):
        return self.call('Drain', '(t)', budget)[0]

    def open_stream(self, stream_format='ndjson', options=None):
        """Returns the reader's end, whose reads have the one timeout."""
        try:
            reply, fds = self.client.connection.call_with_unix_fd_list_sync(
                NAME, self.path, SUBSCRIPTION, 'OpenStream', GLib.Variant('(sa{sv})', (stream_format, options or {})), None,
                Gio.DBusCallFlags.NONE, DEADLINE * 1000, None, None)
        except GLib.Error as error:
            raise refused_from(error) from None
        end = socket.socket(fileno=fds.get(reply.unpack()[0]))
        end.settimeout(DEADLINE)
        return end

    def get(self, name):
        return self.client.get(self.path, SUBSCRIPTION, name)

    def number(self):
        return int(self.path.rsplit('/', 1)[1])


class Server:
    """The test server on a message bus of its own."""

    def __init__(self, *arguments, policy='', is_stock=False, system_bus=None, program='dbus-daemon'):
        """@policy: more of the message bus's rules, or other limits; @is_stock: those of a session as they are delivered;
        @system_bus: the program of a system bus instead."""
        self.folder = tempfile.mkdtemp(prefix='headway-dbus-')
        os.chmod(self.folder, 0o755)
        if system_bus is None:
            started = MessageBus(self.folder, 'stock' if is_stock else 'session', program, rules=policy, name='bus')
        else:
            started = MessageBus(self.folder, 'system', system_bus)
        self.message_bus = started
        self.daemon, self.socket, self.address = started.process, started.socket, started.address
        self.is_stopped = False
        atexit.register(self.stop)
        self.environment = dict(os.environ, DBUS_SESSION_BUS_ADDRESS=self.address, XDG_RUNTIME_DIR=self.folder)
        self.process = subprocess.Popen([os.environ['HEADWAY_DBUS_TEST_SERVER'], *arguments], env=self.environment,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self.process.stdout.readline() != 'ready\n':
            raise AssertionError('the test server did not start')

    def client(self):
        return Client(self)

    def run(self, *command):
        """Runs a program on this message bus; returns its output."""
        done = subprocess.run(command, env=self.environment, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        return done.stdout

    def stop(self):
        """Returns the exit status of the server, which must be 0: sanitizers say what they found by it."""
        if self.is_stopped:
            return 0
        self.is_stopped = True
        status = 1
        if hasattr(self, 'process'):
            self.process.stdin.close()
            status = self.process.wait(DEADLINE)
        self.daemon.terminate()
        self.daemon.wait(DEADLINE)
        shutil.rmtree(self.folder)
        return status


class Suite:
    """Tests of one program. Each gets the shared server and a name for a bus of its own, and may return why it is skipped."""

    def __init__(self, *arguments):
        self.arguments = arguments
        self.tests = []

    def test(self, function):
        self.tests.append(function)
        return function

    def main(self):
        """The suite `long` repeats all tests at their full size, and adds those with @long."""
        tests = select_functions(self.tests, default=True)
        server = Server(*self.arguments)

        def run(test, bus):
            if reason := test(server, bus):
                raise unittest.SkipTest(str(reason))

        cases = {name: functools.partial(run, test, f'bus{number}') for number, (name, test) in enumerate(tests.items(), 1)}
        run_functions({**cases, 'the server leaves without a complaint': lambda: same(server.stop(), 0)})


def expect(name, function, *arguments, says=(), **options):
    """Asserts that a call is refused with the error @name, whose message has all of @says."""
    try:
        value = function(*arguments, **options)
    except Refused as error:
        assert error.word == name, f'{error}, not {name}'
        for text in [says] if isinstance(says, str) else says:
            assert text in error.message, f'"{text}" is not in "{error.message}"'
        return error
    raise AssertionError(f'{value}, not {name}')


def same(found, wanted):
    assert found == wanted, f'{repr(found)[:1000]}, not {repr(wanted)[:1000]}'


def ids(events):
    return [event[0] for event in events]


def short(events):
    """Events as the cases write them: ids of real ones, (type, data) of synthetic ones."""
    return [event[0] if event[0] else (event[2], json.loads(event[5])) for event in events]


# Synthetic events in the notation of the cases.

def resync(reason, last, earliest, **more):
    return 'state_resync_required', {'reason': reason, 'lastDeliveredId': last, 'earliestAvailableId': earliest, **more}


def complete(count, last=None, **more):
    if last is not None:
        more.update(lastReplayedEventId=last, lastEventId=last)
    return 'replay_complete', {'replayedCount': count, **more}


def gap(reason, first, last, count=None, **more):
    """Of a reader without a queue, which knows no bytes."""
    return 'gap', {'reason': reason, **({} if count is None else {'count': count}), 'firstId': first, 'lastId': last, **more}


# Of a reader whose position the bus never had.
UNKNOWN_POSITION = 'gap', {'reason': 'unknown_position'}


def over(reason):
    """The last word of every reader without a queue."""
    return 'closed', {'reason': reason}


BYTE_CAP = 2097152


def warn(queued, cap, last, size, byte_cap=BYTE_CAP, threshold='frames'):
    return 'slow_client_warning', {'queueSize': queued, 'maxQueued': cap, 'lastEventId': last, 'queuedBytes': size,
                                   'maxQueuedBytes': byte_cap, 'threshold': threshold}


def evict(reason, dropped, queued, cap, size, last_delivered, byte_cap=BYTE_CAP, **more):
    return 'client_evicted', {'reason': reason, 'droppedAfter': dropped, 'queueSize': queued, 'maxQueued': cap,
                              'queuedBytes': size, 'maxQueuedBytes': byte_cap, 'lastDeliveredId': last_delivered, **more}
