#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Bursts: 20 000 events of 60 bytes at once, to readers that read all the time. Does each get all of them, in order, none twice?

    meson test -C build --setup=full bench/burst      or, with HEADWAYD and HEADWAY set:  tests/bench/burst.py --runs=10

headwayd runs as it comes, without a single option. All ways to read it read at the same time. Redis and NATS get the same events,
one reader each. Ends with 1 if a reader of headwayd missed anything.
"""
import argparse
import json
import os
import re
import socket
import statistics
import subprocess
import sys
import threading
import time

from contenders import Headway, Missing, Nats, Redis, program

EVENTS = 20000
PATIENCE = 30
EVENT = re.compile(rb'([0-9]{8})x{50}')


def texts(run):
    """With their quotes 60 bytes of JSON each."""
    return [f'{number:08}' + 'x' * 50 for number in range(run * EVENTS, (run + 1) * EVENTS)]


class Reader:
    """Reads @read() to its end in a thread, and notes the number of each event."""

    def __init__(self, read):
        self.read = read
        self.numbers = []
        self.ended = 0.0
        self.changed = threading.Condition()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        rest = b''
        while piece := self.read(1 << 20):
            data = rest + piece
            end = 0
            found = []
            for match in EVENT.finditer(data):
                found.append(int(match[1]))
                end = match.end()
            rest = data[max(end, len(data) - 60):]
            with self.changed:
                self.numbers += found
                self.ended = time.monotonic()
                self.changed.notify_all()

    def finish(self, run):
        """Whether it got all events of @run, once and in order; and when it had the last."""
        last = (run + 1) * EVENTS - 1
        with self.changed:
            self.changed.wait_for(lambda: self.numbers and self.numbers[-1] >= last, PATIENCE)
            numbers, self.numbers = self.numbers, []
            return numbers == list(range(run * EVENTS, last + 1)), self.ended


def connect(port, hello):
    connection = socket.create_connection(('127.0.0.1', port))
    connection.sendall(hello)
    return connection


def measure(name, publish, readers, runs):
    """Prints a row for each of @readers: way → Reader."""
    took = {way: [] for way in readers}
    whole = dict.fromkeys(readers, 0)
    for run in runs:
        lines = texts(run)
        started = time.monotonic()
        publish(lines)
        for way, reader in readers.items():
            is_whole, ended = reader.finish(run)
            whole[way] += is_whole
            took[way].append(ended - started)
    for way in readers:
        print(f'| {way} | {name} | {whole[way]} of {len(runs)} | {statistics.median(took[way]) * 1000:.0f} ms |', flush=True)
    return all(count == len(runs) for count in whole.values())


def measure_headway(n_runs):
    server = Headway()
    server.config = {}
    with server:
        env = {**os.environ, 'DBUS_SESSION_BUS_ADDRESS': server.address}
        command = [os.environ['HEADWAY']]
        ways = {'headway sub': [], 'the same, --via=signals': ['--via=signals'], 'the same, --via=receive': ['--via=receive']}
        processes = {way: subprocess.Popen([*command, 'sub', 'bench', '--json', *options], env=env, stdout=subprocess.PIPE, bufsize=0)
                     for way, options in ways.items()}
        readers = {way: Reader(process.stdout.read) for way, process in processes.items()}
        head = f'GET /bus/bench/events HTTP/1.1\r\nHost: localhost:{server.port}\r\nAuthorization: Bearer {server.token}\r\n\r\n'
        stream = connect(server.port, head.encode())
        readers['GET /bus/bench/events'] = Reader(stream.recv)
        while server.ask('GET', '/bus/bench')[1]['subscribers'] < len(readers):
            time.sleep(0.01)

        def publish_request(lines):
            server.publish_lines([json.dumps({'topic': 'a', 'data': line}).encode() + b'\n' for line in lines])

        def publish_lines(lines):
            subprocess.run([*command, 'pub', 'bench', 'a', '--lines'], env=env, input='\n'.join(lines).encode() + b'\n', check=True,
                           stdout=subprocess.DEVNULL)

        is_whole = measure('one request', publish_request, readers, range(n_runs))
        is_whole &= measure('`headway pub --lines`', publish_lines, readers, range(n_runs, 2 * n_runs))
        for process in processes.values():
            process.terminate()
            process.wait()
        return is_whole


def measure_peer(name, server, subscribe, publish, last_answer, n_runs):
    """@publish makes the command for an event; @last_answer ends what the server says to all of them."""
    try:
        with server:
            reader = Reader(connect(server.port, subscribe).recv)
            publisher = connect(server.port, b'')
            time.sleep(0.2)  # neither server tells a publisher who has subscribed

            def publish_all(lines):
                publisher.sendall(b''.join(publish(line.encode()) for line in lines) + b'PING\r\n')
                answer = b''
                while not answer.endswith(last_answer):
                    answer = (answer + publisher.recv(1 << 20))[-20:]

            measure('one write', publish_all, {name: reader}, range(n_runs))
    except Missing as missing:
        print(f'| {name} | {missing} | | |')


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--runs', type=int, default=100)
    n_runs = parser.parse_args().runs
    program('dbus-daemon')
    print('| reader | published by | got all 20 000 in order | until the last |\n| --- | --- | ---: | ---: |')
    is_whole = measure_headway(n_runs)
    measure_peer('Redis', Redis(), b'SUBSCRIBE a\r\n', lambda text: b'PUBLISH a ' + text + b'\r\n', b'+PONG\r\n', n_runs)
    measure_peer('NATS', Nats(), b'CONNECT {"verbose":false}\r\nSUB a 1\r\n', lambda text: b'PUB a %d\r\n%b\r\n' % (len(text), text),
                 b'PONG\r\n', n_runs)
    return 0 if is_whole else 1


if __name__ == '__main__':
    sys.exit(main())
