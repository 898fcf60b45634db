# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the tests with published clients share: a message bus and a headwayd of their own, publishing, node programs.

Environment: HEADWAYD is the daemon; HEADWAY_TEST_VERBOSE lets its messages through.
"""
import fcntl
import http.client
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import support

support.require('module:gi', 'dbus-daemon')

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(1, os.path.dirname(HERE))
import program  # noqa: E402
from support.dbus_client import NAME, ROOT, Client, Refused, variants  # noqa: E402, F401
from support.headwayd import PATIENCE, Headwayd, wait_until as wait_for  # noqa: E402
from unittest_tap import main  # noqa: E402, F401


def free_port():
    """A port that a daemon can have again after a restart: none of those the kernel gives to port 0 and to clients.

    Other test programs must not choose it while no server listens on it. So this process keeps an abstract socket of that name,
    which belongs to the same network namespace as the port.
    """
    with open('/proc/sys/net/ipv4/ip_local_port_range', encoding='ascii') as file:
        first = int(file.read().split()[0])
    while True:
        port = random.randrange(min(20000, first // 2), first)
        with socket.socket() as probe, socket.socket(socket.AF_UNIX) as lock:
            try:
                lock.bind(f'\0headway-test-port-{port}')
                probe.bind(('127.0.0.1', port))
            except OSError:
                continue
            lock.detach()
            return port


def above_standard(descriptor):
    """Moves @descriptor out of the way of those that a program expects at a certain number."""
    moved = fcntl.fcntl(descriptor, fcntl.F_DUPFD_CLOEXEC, 20)
    os.close(descriptor)
    return moved


class Answer:
    """An HTTP answer, read to its end."""

    def __init__(self, response):
        self.status = response.status
        self.headers = response.headers
        self.body = response.read()

    def json(self):
        return json.loads(self.body)


class Daemon(Headwayd):
    """A headwayd with its state on a message bus of its own. It can be stopped, killed and started again."""

    def __init__(self, settings='', arguments=(), is_activated=False, has_tcp=True, log=None):
        """@is_activated: the listening socket is ours and stays when the daemon goes, as systemd does it. @log: gets its messages."""
        self.has_tcp = has_tcp
        self.journal = log
        self.folder = tempfile.mkdtemp(prefix='headway-clients-')
        if log is None and not os.environ.get('HEADWAY_TEST_VERBOSE'):
            self.log = f'{self.folder}/headwayd.log'
        self.arguments = list(arguments)
        self.process = None
        self.client = None
        self.listener = None
        self.message_bus = support.MessageBus(self.folder, name='bus')
        self.address = self.message_bus.address
        self.environment = dict(os.environ, DBUS_SESSION_BUS_ADDRESS=self.address, LC_ALL='C.UTF-8', HOME=self.folder,
                                XDG_RUNTIME_DIR=self.folder, XDG_STATE_HOME=self.folder, XDG_CONFIG_HOME=self.folder)
        if settings:
            with open(f'{self.folder}/headway.conf', 'w', encoding='utf-8') as file:
                file.write('[headway]\n' + settings)
            self.arguments += ['--config', f'{self.folder}/headway.conf']
        if is_activated:
            self.listener = socket.create_server(('127.0.0.1', 0), backlog=128)
            self.port = self.listener.getsockname()[1]
        else:
            self.port = free_port()
        self.url = f'http://127.0.0.1:{self.port}'
        try:
            self.start()
        except Exception:
            self.tear_down()
            raise

    def start(self, *more):
        command = [os.environ['HEADWAYD'], '--state-dir', f'{self.folder}/state', '--runtime-dir', f'{self.folder}/headway', *self.arguments, *more]
        descriptors = ()
        environment = self.environment
        if self.listener is None:
            command += ['--http-address', f'127.0.0.1:{self.port}'] if self.has_tcp else []
        else:
            inherited = above_standard(os.dup(self.listener.fileno()))
            descriptors = (inherited,)
            environment = dict(environment, LISTEN_FDS='1', LISTEN_FDNAMES='http')
            command = ['bash', '-c', f'export LISTEN_PID=$$; exec "$@" 3<&{inherited} {inherited}<&-', 'bash', *command]
        self.launch(command, environment, descriptors, None if os.environ.get('HEADWAY_TEST_VERBOSE') else self.journal)
        for descriptor in descriptors:
            os.close(descriptor)
        try:
            self.wait_ready()
        except AssertionError:
            self.close()
            raise
        self.token = 'unused'
        if self.ready.get('tokenFile'):
            with open(self.ready['tokenFile'], encoding='ascii') as file:
                self.token = file.read().strip()
        if self.client is None:
            self.client = Client(self.address)

    def restart(self, number=signal.SIGTERM):
        self.end(number)
        self.start()

    def replace(self):
        """Another one takes over, and the old one leaves."""
        old = self.process
        try:
            self.start('--replace')
            old.wait(PATIENCE)
        finally:
            old.kill()
            old.wait()
            old.stdout.close()

    def tear_down(self):
        """Ends everything; the daemon must leave without a complaint, sanitizers say theirs by its status."""
        try:
            if self.process is not None:
                self.kill(signal.SIGCONT)
                self.end()
        finally:
            if self.client is not None and not self.client.connection.is_closed():
                self.client.leave()
            self.message_bus.stop()
            if self.listener is not None:
                self.listener.close()
            shutil.rmtree(self.folder)

    # D-Bus

    def call(self, path, interface, method, signature='()', *values):
        return self.client.call(path, interface, method, signature, *values)

    def bus(self, name, **options):
        """Creates a bus; returns its object path."""
        return self.client.create(name, **options)

    def path(self, name):
        return f'{ROOT}/bus/' + ''.join(c if c.isalnum() else f'_{ord(c):02x}' for c in name)

    def publish(self, bus, topic='foo', data=1, **options):
        """Publishes one event over D-Bus in the name of the system; returns its id."""
        options = {'type': 'foo', 'principal': '', **options}
        return self.call(self.path(bus), f'{NAME}.Bus', 'Publish', '(ssa{sv})', topic, json.dumps(data), variants(options))[0]

    def publish_many(self, bus, values, **options):
        """Publishes these values in one call; returns their ids."""
        events = [('foo', json.dumps(value), variants({'type': 'foo', 'principal': ''})) for value in values]
        first, count, _ = self.call(self.path(bus), f'{NAME}.Bus', 'PublishMany', '(a(ssa{sv})a{sv})', events, variants(options))
        return list(range(first, first + count))

    def get(self, bus, name):
        return self.call(self.path(bus), 'org.freedesktop.DBus.Properties', 'Get', '(ss)', f'{NAME}.Bus', name)[0]

    def subscribers(self, bus):
        return self.get(bus, 'SubscriberCount')

    def wait_subscribers(self, bus, count):
        wait_for(lambda: self.subscribers(bus) == count, f'{count} subscribers')

    # HTTP

    def http(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=PATIENCE)
        headers = {name: value for name, value in {'Authorization': f'Bearer {self.token}', **headers}.items() if value is not None}
        if body is not None:
            headers['Content-Type'] = 'application/json'
            body = json.dumps(body)
        try:
            connection.request(method, path, body, headers)
            return Answer(connection.getresponse())
        finally:
            connection.close()

    def post(self, bus, data, topic='foo', **members):
        """Publishes one event over HTTP in the name of the system; returns its id."""
        answer = self.http('POST', f'/session/{bus}/events', {'data': data, 'type': 'foo', 'topic': topic, 'principal': None, **members})
        if answer.status != 200:
            raise AssertionError(f'{answer.status} {answer.body}')
        return answer.json()['id']

    def open_stream(self, bus):
        """Opens a stream and reads its header; returns the socket."""
        stream = socket.create_connection(('127.0.0.1', self.port), timeout=PATIENCE)
        stream.sendall(f'GET /session/{bus}/events HTTP/1.1\r\nHost: 127.0.0.1:{self.port}\r\nAuthorization: Bearer {self.token}\r\n\r\n'.encode())
        head = b''
        while b'\r\n\r\n' not in head:
            head += stream.recv(4096)
        if not head.startswith(b'HTTP/1.1 200 '):
            raise AssertionError(head)
        return stream

    def connections(self):
        """States of the TCP connections at the daemon's side, as /proc/net/tcp writes them: 01 is established."""
        with open('/proc/net/tcp', encoding='ascii') as file:
            rows = [line.split() for line in file][1:]
        return [row[3] for row in rows if row[1].endswith(f':{self.port:04X}') and row[3] != '0A']


class Program(program.Program):
    """A client under test; it goes with its test, and takes along all that it started."""

    patience = PATIENCE

    def __init__(self, test, command, environment, folder=None):
        super().__init__(command, environment, cwd=folder, stdin=subprocess.DEVNULL, start_new_session=True)
        test.addCleanup(self.stop)

    @property
    def lines(self):
        return self.out

    @property
    def errors(self):
        return [f'{line}\n' for line in self.err]

    def wait(self, condition, what):
        self.wait_until(condition, what)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: self.state() == 'T', 'stopping the reader')

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def state(self):
        with open(f'/proc/{self.process.pid}/stat', encoding='ascii') as file:
            return file.read().rpartition(')')[2].split()[0]

    def kill(self):
        os.killpg(self.process.pid, signal.SIGKILL)


class Node(Program):
    """A running program of node that prints one JSON object a line."""

    def __init__(self, test, script, *arguments):
        environment = {key: value for key, value in os.environ.items() if not key.lower().endswith('_proxy')}
        super().__init__(test, [shutil.which('node'), os.path.join(HERE, script), *map(str, arguments)], environment)

    def take_line(self, line):
        try:
            self.out.append(json.loads(line))
        except ValueError:
            self.err.append(f'no JSON: {line[:200]}')

    def of(self, kind, **members):
        """The lines of that kind, and with those members."""
        with self.changed:
            lines = list(self.lines)
        return [line for line in lines if line['kind'] == kind and all(line.get(key) == value for key, value in members.items())]

    def wait_lines(self, kind, count=1, **members):
        self.wait(lambda: len(self.of(kind, **members)) >= count, f'{count} lines of {kind} {members}')
        return self.of(kind, **members)


class Case(unittest.TestCase):
    """A test with daemons that go when it is over."""

    maxDiff = 4000

    def daemon(self, *arguments, **options):
        daemon = Daemon(*arguments, **options)
        self.addCleanup(daemon.tear_down)
        return daemon


class SharedCase(Case):
    """Tests that share one daemon; each has buses of its own."""

    settings = ''

    @classmethod
    def setUpClass(cls):
        cls.shared = Daemon(cls.settings)
        cls.addClassCleanup(cls.shared.tear_down)


def missing(*programs, has_packages=False):
    """Says what a machine lacks of what these tests need, else an empty string."""
    return support.missing(*(name for name, _ in programs), *['npm packages'] * has_packages)
