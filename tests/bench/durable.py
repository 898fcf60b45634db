# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs with events on the disk, for rows.py. Each returns numbers by name.

The servers have both cores here, because headwayd writes and reads the disk in a second thread.
"""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time

from gi.repository import Gio, GLib

from contenders import GENERATOR_CORE, REDIS_CONFIG, SERVER_CORE, Failed, Headway, Missing, Redis, generate, pinned, tool
from timed import Numbers, Scale, duration, repeat

DATA = 'x' * 200
LINE = f'{{"type":"t","data":"{DATA}"}}\n'
XADD = f'*5\r\n$4\r\nXADD\r\n$1\r\nb\r\n$1\r\n*\r\n$1\r\nt\r\n$200\r\n{DATA}\r\n'
IMPORTED = 100_000


class Durable(Headway):
    cores = f'{SERVER_CORE},{GENERATOR_CORE}'

    def __init__(self, storage='durable', **options):
        super().__init__(options={'storage': storage, **options})
        self.connections = []

    def __exit__(self, *_):
        for connection in self.connections:
            connection.close_sync(None)
        super().__exit__()

    def open_publisher(self, bus='bench'):
        flags = Gio.DBusConnectionFlags.AUTHENTICATION_CLIENT | Gio.DBusConnectionFlags.MESSAGE_BUS_CONNECTION
        self.connections.append(Gio.DBusConnection.new_for_address_sync(self.address, flags, None, None))
        _, fds = self.connections[-1].call_with_unix_fd_list_sync(
            'org.headway.Headway1', f'/org/headway/Headway1/bus/{bus}', 'org.headway.Headway1.Bus', 'OpenPublisher',
            GLib.Variant('(sa{sv})', ('ndjson', {})), None, 0, -1, None, None)
        return socket.socket(fileno=fds.steal_fds()[0])

    def fill(self, count):
        for first in range(0, count, 50_000):
            self.publish_lines([LINE.encode() * min(50_000, count - first)])

    def restart(self, *wrapper):
        """After kill -9. Returns the seconds until headwayd is ready."""
        self.daemon.kill()
        self.daemon.wait()
        began = time.monotonic()
        self.start_daemon(*wrapper)
        return time.monotonic() - began

    def rate_beside(self, seconds, bus):
        """The rate of the bus `bench`, while a publish on @bus is in progress."""
        with self.open_publisher(bus) as slow:
            slow.sendall(LINE.encode())
            return publish_and_wait(seconds, [self.open_publisher() for _ in range(16)])

    def info_beside(self, seconds, bus):
        """The median milliseconds from the start of `headway info` to its answer, while a publish on @bus is in progress."""
        command = [os.path.join(os.path.dirname(os.environ['HEADWAYD']), '../cli/headway'), f'--bus-address={self.address}', 'info', bus]
        with self.open_publisher(bus) as slow:
            def info():
                slow.sendall(LINE.encode())
                return time_to_first_line(command)

            return 1000 * statistics.median(repeat(seconds, info))

    def open_replay(self, query='after=0'):
        stream = socket.create_connection(('127.0.0.1', self.port))
        stream.sendall(f'GET /bus/bench/events?{query} HTTP/1.0\r\nHost: localhost:{self.port}\r\nAuthorization: Bearer {self.token}\r\n\r\n'.encode())
        return stream


class SyncedRedis(Redis):
    cores = Durable.cores
    config = REDIS_CONFIG + 'dir {folder}\nappendonly yes\nappendfsync always\n'


def time_to_first_line(arguments):
    began = time.monotonic()
    with subprocess.Popen(arguments, stdout=subprocess.PIPE) as command:
        if not command.stdout.readline():
            raise Failed(f'{arguments} does not answer')
        seconds = time.monotonic() - began
        command.stdout.read()
    return seconds


def publish_and_wait(seconds, sockets, request=LINE, answer='{"id"'):
    with contextlib.ExitStack() as stack:
        fds = [stack.enter_context(connected).fileno() for connected in sockets]
        return generate('wait-load', str(seconds), request, answer, *map(str, fds), pass_fds=fds)


def waiting(scale, publishers, buses=1):
    with Durable() as server:
        for number in range(buses):
            server.ask('PUT', f'/bus/b{number}', server.options)
        return publish_and_wait(scale.seconds, [server.open_publisher(f'b{number % buses}') for number in range(publishers)])


def posting(scale: Scale, publishers: int) -> Numbers:
    with Durable() as server:
        sockets = [socket.create_connection(('127.0.0.1', server.port)) for _ in range(publishers)]
        request = (f'POST /bus/bench/events HTTP/1.1\r\nHost: localhost:{server.port}\r\nAuthorization: Bearer {server.token}\r\n'
                   f'Content-Type: application/json\r\nIdempotency-Key: {"k" * 32}\r\nContent-Length: {len(LINE)}\r\n\r\n{LINE}')
        return publish_and_wait(scale.seconds, sockets, request, 'HTTP/1.1 200')


def importing(scale: Scale, has_keys: bool) -> Numbers:
    """One request of NDJSON."""
    lines = [json.dumps({'type': 't', 'data': os.urandom(100).hex(), **({'key': os.urandom(16).hex()} if has_keys else {})}).encode() + b'\n'
             for _ in range(scale.count(IMPORTED))]
    with Durable() as server:
        seconds = duration(lambda: server.publish_lines(lines, '/bus'))
        if (stored := server.ask('GET', '/bus/bench')[1]['lastEventId']) != len(lines):
            raise Failed(f'{stored} of {len(lines)} events were stored')
    return {'events_per_s': len(lines) / seconds}


def importing_into_redis(scale: Scale, kind: str) -> Numbers:
    """One pipeline. Redis keeps the replies until they are read."""
    def load() -> None:
        connection.sendall(b''.join(commands))
        for _ in commands:
            if not (first := replies.readline()).startswith(b'$') or not replies.readline():
                raise Failed(f'the reply is {first!r}')

    commands = [XADD.replace(DATA, os.urandom(100).hex()).encode() for _ in range(scale.count(IMPORTED))]
    with SyncedRedis(kind) as server, socket.create_connection(('127.0.0.1', server.port)) as connection, connection.makefile('rb') as replies:
        return {'events_per_s': len(commands) / duration(load)}


def count_written_bytes(pids: list[int]) -> int:
    """What these processes have caused the kernel to send to a disk."""
    lines = [line for pid in pids for line in pathlib.Path(f'/proc/{pid}/io').read_text('utf-8').splitlines()]
    return sum(int(line.split()[1]) for line in lines if line.startswith('write_bytes:'))


def bytes_written(scale: Scale, has_key: bool) -> Numbers:
    """What the kernel sends to the disk for each event of one publisher, whose keys are as long as those of the packages."""
    with Durable() as server, contextlib.closing(http.client.HTTPConnection('localhost', server.port)) as connection:
        count, before = scale.count(3000), count_written_bytes([server.daemon.pid])
        for _ in range(count):
            connection.request('POST', '/bus/bench/events', LINE, {'Authorization': f'Bearer {server.token}', 'Content-Type': 'application/json',
                                                                   **({'Idempotency-Key': os.urandom(16).hex()} if has_key else {})})
            with connection.getresponse() as answer:
                if answer.status != 200:
                    raise Failed(f'the answer is {answer.read()!r}')
                answer.read()
        if (written := count_written_bytes([server.daemon.pid]) - before) == 0:
            raise Missing('the temporary directory is on no disk')
        return {'bytes_per_event': written / count}


def waiting_for_redis(scale, publishers, kind):
    with SyncedRedis(kind) as server:
        sockets = [socket.create_connection(('127.0.0.1', server.port)) for _ in range(publishers)]
        return publish_and_wait(scale.seconds, sockets, XADD, '$')


def waiting_for_bare_server(scale, publishers, name, *arguments):
    """The program @name inherits a socket for each publisher."""
    ours, theirs = zip(*(socket.socketpair() for _ in range(publishers)))
    with contextlib.ExitStack() as stack:
        fds = [stack.enter_context(end).fileno() for end in theirs]
        stack.enter_context(subprocess.Popen(pinned(Durable.cores, tool(name), *arguments, *map(str, fds)), pass_fds=fds))
        return publish_and_wait(scale.seconds, ours)


def waiting_for_sqlite(scale, publishers):
    with tempfile.TemporaryDirectory(prefix='headway-bench-') as folder:
        return waiting_for_bare_server(scale, publishers, 'bare-store', f'{folder}/db')


def beside_a_disk(scale, mode):
    """A bus in memory and `headway info`, while a durable bus writes to the disk of tests/daemon/disk.c."""
    with Durable('memory') as server:
        server.ask('PUT', '/bus/slow', {'storage': 'durable'})
        server.restart('env', f'LD_PRELOAD={tool("../daemon/libfailing-disk.so")}', f'HEADWAY_DISK={server.folder}')
        # A bus reserves ids for the rate that it has seen, and gets no more while the disk hangs.
        server.rate_beside(2 * scale.seconds, 'slow')
        server.write('mode', mode)
        numbers = {'info_ms': server.info_beside(scale.seconds if mode == 'slow' else scale.seconds / 10, 'slow'), **server.rate_beside(scale.seconds, 'slow')}
        server.write('mode', 'well')
        return numbers
