# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading with the command: `headway log` on durable buses of several sizes, and `headway sub` over D-Bus and HTTP."""
import os
import statistics
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from contenders import Failed, peak_memory
from durable import LINE, Durable, publish_and_wait

LATEST = 20


def command(server, *words, is_http=False):
    connection = [f'--bus-address={server.address}']
    if is_http:
        connection = [f'--http=http://127.0.0.1:{server.port}', f'--token-file={server.runtime}/token']
    return [os.path.join(os.path.dirname(os.environ['HEADWAYD']), '../cli/headway'), *connection, *words]


def fill(server, count):
    for first in range(0, count, 50_000):
        server.publish_lines([LINE.encode() * min(50_000, count - first)])


def read_all(arguments, expected_lines):
    """Runs a command to its end. Returns its milliseconds, and its peak memory as far as it could be seen while it ran."""
    began, lines, peak, next_look = time.monotonic(), 0, 0, 0.0
    with subprocess.Popen(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0, pipesize=1 << 20) as process:
        while data := process.stdout.read(1 << 20):
            lines += data.count(b'\n')
            if time.monotonic() >= next_look:
                peak, next_look = max(peak, peak_memory(process.pid)), time.monotonic() + 0.02
        errors = process.stderr.read().decode().strip()
    if process.returncode != 0 or lines != expected_lines:
        raise Failed(f'{" ".join(arguments[2:])} printed {lines} of {expected_lines} lines and exited with {process.returncode}: {errors}')
    return 1000 * (time.monotonic() - began), peak


def median_ms(arguments, expected_lines):
    return statistics.median(read_all(arguments, expected_lines)[0] for _ in range(11))


def log(scale, size):
    count = max(scale.count(size), 2 * LATEST)
    with Durable(keepBytes=1 << 30) as server:
        fill(server, count - LATEST)
        # The last second has the same number of events at every size.
        since = int(time.time()) + 1
        time.sleep(since + 0.01 - time.time())
        fill(server, LATEST)
        # A new process has no events in memory, and its peak is not that of the filling.
        server.restart()
        numbers = {'last_ms': median_ms(command(server, 'log', 'bench', '-n', str(LATEST)), LATEST),
                   'since_ms': median_ms(command(server, 'log', 'bench', f'--since=@{since}'), LATEST)}
        numbers['all_ms'], numbers['command_bytes'] = read_all(command(server, 'log', 'bench', '--json'), count)
        return {**numbers, 'daemon_bytes': peak_memory(server.daemon.pid), 'events_per_s': 1000 * count / numbers['all_ms']}


def beside_a_search(scale):
    """A publisher that waits for the disk, alone and while `headway log` searches a million events for a topic that one has."""
    with Durable(keepBytes=1 << 30) as server:
        server.publish_lines([b'{"topic":"rare","data":1}\n'])
        fill(server, scale.count(1_000_000))
        server.ask('PUT', '/bus/quiet', {'storage': 'durable'})
        done = threading.Event()

        def search():
            while not done.is_set():
                read_all(command(server, 'log', 'bench', 'rare', '-n', '1'), 1)

        def p99_us():
            return publish_and_wait(2 * scale.seconds, [server.open_publisher('quiet')])['p99_us']

        alone = p99_us()
        with ThreadPoolExecutor() as pool:
            searching = pool.submit(search)
            try:
                beside = p99_us()
            finally:
                done.set()
            searching.result()
        return {'alone_p99_us': alone, 'beside_p99_us': beside}


def fair_replay(scale, principals):
    count = scale.count(1_000_000)
    lines = [LINE.replace('{', f'{{"principal":"p{n % principals}",').encode() for n in range(10_000)]
    with Durable(keepBytes=1 << 30) as server:
        for first in range(0, count, len(lines)):
            server.publish_lines(lines[:count - first])
        first_ms, all_ms = (read_all(command(server, 'sub', 'bench', '--fair', '--after=0', f'--count={n}'), n)[0] for n in (1, count))
        return {'first_ms': first_ms, 'events_per_s': 1000 * count / all_ms}


def sub(scale, is_http):
    count = scale.count(100_000)
    with Durable('memory', ringSize=100_000, ringMaxBytes=1 << 30) as server:
        fill(server, count)
        milliseconds, _ = read_all(command(server, 'sub', 'bench', '--after=0', f'--count={count}', is_http=is_http), count)
        return {'all_ms': milliseconds, 'events_per_s': 1000 * count / milliseconds}
