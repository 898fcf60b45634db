# SPDX-License-Identifier: LGPL-2.1-or-later
"""The worker of the npm package beside BullMQ's, for rows.py.

Both use loopback TCP, and each worker shares both cores with its server. headwayd commits a job to disk before it confirms the
publish. Redis syncs once a second, so a crash of the machine can lose jobs that it has confirmed.
"""
import json
import os
import subprocess
import sys

from contenders import Failed, Missing, pinned, program
from jobs import Queue, RedisStreams

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(os.path.dirname(HERE), 'packages'))
import node_package  # noqa: E402


def run(peer, address, *arguments, timeout, **variables):
    command = pinned(Queue.cores, program('node'), f'{HERE}/node-jobs.mjs', peer, address, *map(str, arguments))
    done = subprocess.run(command, env={**os.environ, **variables}, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=timeout, check=False)
    if done.returncode:
        raise Failed(f'node-jobs.mjs: {done.stderr[-1000:]}')
    return json.loads(done.stdout)


def build_package():
    program('npm')
    return f'{node_package.built(os.environ["HEADWAY_BENCH_TOOLS"])}/node_modules/headway-client'


def measure(peer, address, scale, concurrency, **variables):
    """The rate at this concurrency, or without one the time from a publish to the start of its handler."""
    count = max(int(scale.seconds * {None: 300, 1: 4000, 32: 20_000}[concurrency]), 100)
    return run(peer, address, 'rate' if concurrency else 'delay', concurrency or 1, count, timeout=120 * max(scale.seconds, 1), **variables)


def headway(scale, concurrency=None):
    package = build_package()
    with Queue() as server:
        server.create_group()
        return measure(package, f'http://127.0.0.1:{server.port}', scale, concurrency, HEADWAY_TOKEN=server.token)


def bullmq(scale, concurrency=None):
    if not os.path.exists(f'{HERE}/node_modules/bullmq'):
        raise Missing('BullMQ is not installed')
    with RedisStreams() as server:
        return measure('bullmq', str(server.port), scale, concurrency)
