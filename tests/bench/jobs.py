# SPDX-License-Identifier: LGPL-2.1-or-later
"""Workers that drain a backlog: consumer groups, Redis streams and JetStream pull consumers.

Each server has both cores and keeps its jobs on disk. None of them syncs an acknowledgment before it answers. After each run
the server must confirm that every job was acknowledged.
"""
import json
import socket
import subprocess
import time

from contenders import NATS_CONFIG, PATIENCE, REDIS_CONFIG, Failed, Nats, Redis, generate, peak_memory, program
from durable import Durable

WORKERS = 4
DATA = 'x' * 100
CHUNK = 10_000


class Queue(Durable):
    def __init__(self):
        super().__init__(keepBytes=1 << 30)

    def fill_group(self, count, principals=1):
        for method, path, body in (('PATCH', '/bus/bench', {'whenFull': 'refuse'}), ('PUT', '/bus/bench/groups/g', {})):
            status, answer = self.ask(method, path, body)
            if status not in (200, 201):
                raise Failed(f'{method} {path}: {status} {answer}')
        lines = [f'{{"type":"t","principal":"p{n % principals}","data":"{DATA}"}}\n'.encode() for n in range(CHUNK)]
        for first in range(0, count, CHUNK):
            self.publish_lines(lines[:count - first])

    def drain(self, batch, count):
        numbers = drain('headway', self.port, batch, count, self.token)
        confirm(lambda: self.ask('GET', '/bus/bench/groups/g')[1], {'done': count, 'waiting': 0, 'inFlight': 0, 'lost': 0})
        return numbers


class RedisStreams(Redis):
    cores = Durable.cores
    config = REDIS_CONFIG + 'dir {folder}\nappendonly yes\nappendfsync everysec\nauto-aof-rewrite-percentage 0\n'

    def ask(self, *words, stdin=''):
        return subprocess.run([program('redis-cli'), '-p', str(self.port), *words], input=stdin, capture_output=True, text=True,
                              timeout=60, check=True).stdout.split()


class JetStream(Nats):
    cores = Durable.cores
    config = NATS_CONFIG + 'jetstream {{ store_dir: "{folder}" }}\n'

    def ask(self, subject, body=None, before=b''):
        """Sends @before and then a request, and returns the JSON of the reply."""
        text = '' if body is None else json.dumps(body)
        with socket.create_connection(('127.0.0.1', self.port), PATIENCE) as connection, connection.makefile('rb') as lines:
            request = f'SUB r 1\r\nPUB {subject} r {len(text)}\r\n{text}\r\n'.encode()
            connection.sendall(b'CONNECT {"verbose":false}\r\n' + before + request)
            answer = json.loads(next(line for line in lines if line.startswith(b'{')))
        if 'error' in answer:
            raise Failed(f'{subject}: {answer}')
        return answer


def drain(protocol, port, batch, count, *token):
    return generate('job-load', protocol, *map(str, (port, WORKERS, batch, count)), *token)


def confirm(read_state, expected):
    deadline = time.monotonic() + PATIENCE
    while not expected.items() <= (state := read_state()).items():
        if time.monotonic() > deadline:
            raise Failed(f'expected {expected} after the run, but the server reports {state}')
        time.sleep(0.02)


def count_for(scale, batch):
    """About as many jobs as take `scale.seconds`, and enough for a batch for each worker."""
    return max(int(scale.seconds * (50_000 if batch == 1 else 300_000)), 2 * WORKERS * batch)


def headway(scale, batch):
    with Queue() as server:
        server.fill_group(count_for(scale, batch))
        return server.drain(batch, count_for(scale, batch))


def redis(scale, batch):
    count = count_for(scale, batch)
    with RedisStreams() as server:
        server.ask('--pipe', stdin='XGROUP CREATE b g 0 MKSTREAM\r\n' + f'XADD b * t {DATA}\r\n' * count)
        numbers = drain('redis', server.port, batch, count)

        def state():
            words = server.ask('XINFO', 'GROUPS', 'b')
            return dict(zip(words[::2], words[1::2]))

        confirm(state, {'pending': '0', 'entries-read': str(count)})
        return numbers


def jetstream(scale, batch):
    count = count_for(scale, batch)
    with JetStream() as server:
        server.ask('$JS.API.STREAM.CREATE.b', {'name': 'b', 'subjects': ['b'], 'storage': 'file'})
        server.ask('$JS.API.CONSUMER.DURABLE.CREATE.b.g', {'stream_name': 'b', 'config': {'durable_name': 'g', 'ack_policy': 'explicit'}})
        for first in range(0, count, CHUNK):
            # The reply to the last publish of a chunk says that the whole chunk is stored.
            server.ask('b', DATA[2:], before=f'PUB b {len(DATA)}\r\n{DATA}\r\n'.encode() * (min(CHUNK, count - first) - 1))
        numbers = drain('nats', server.port, batch, count)
        confirm(lambda: server.ask('$JS.API.CONSUMER.INFO.b.g'), {'num_pending': 0, 'num_ack_pending': 0, 'num_redelivered': 0})
        return numbers


def backlog(scale, principals):
    """A million jobs, interleaved from @principals. The growth is that of the peak, while filling and draining."""
    count = scale.count(1_000_000)
    with Queue() as server:
        before = server.resident()
        server.fill_group(count, principals)
        return {**server.drain(64, count), 'grown_bytes': peak_memory(server.daemon.pid) - before}
