# SPDX-License-Identifier: LGPL-2.1-or-later
"""The npm package beside BullMQ, for rows.py.

Both use loopback TCP, and each client shares both cores with its server. headwayd commits a job to
disk before it confirms the publish, and so does the Redis of SYNCED_PEERS. That of PEERS syncs once
a second, so a crash of the machine can lose jobs that it has confirmed.
"""
import functools
import json
import os
import subprocess
import sys

from contenders import REDIS_KINDS, Failed, Missing, pinned, program
from jobs import Queue, RedisStreams
from timed import drain_long_enough

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(os.path.dirname(HERE), "packages"))
import node_package  # noqa: E402

TIMEOUT = 240
# The jobs a second for which a first run is sized, by measurement and concurrency. They are about
# those of the slowest contender, because a run that ends too early is repeated with more jobs.
EXPECTED_RATES = {
    "add": {1: 1000, 8: 4000, 64: 9000},
    "bulk": {1: 10_000},
    "rate": {1: 1000, 10: 4000, 100: 8000},
    "slow": {10: 1200},
}


class SyncedRedisStreams(RedisStreams):
    config = RedisStreams.config.replace("appendfsync everysec", "appendfsync always")


def run(peer, address, *arguments, timeout, **variables):
    command = pinned(
        Queue.cores, program("node"), f"{HERE}/node-jobs.mjs", peer, address, *map(str, arguments)
    )
    done = subprocess.run(
        command,
        env={**os.environ, **variables},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=timeout,
        check=False,
    )
    if done.returncode:
        raise Failed(f"node-jobs.mjs: {done.stderr[-1000:]}")
    return json.loads(done.stdout)


def build_package():
    program("npm")
    return f'{node_package.built(os.environ["HEADWAY_BENCH_TOOLS"])}/node_modules/headway-client'


def headway(*arguments):
    package = build_package()
    with Queue() as server:
        server.create_group()
        return run(
            package,
            f"http://127.0.0.1:{server.port}",
            *arguments,
            timeout=TIMEOUT,
            HEADWAY_TOKEN=server.token,
        )


def bullmq(server_type, kind, *arguments):
    if not os.path.exists(f"{HERE}/node_modules/bullmq"):
        raise Missing("BullMQ is not installed")
    with server_type(kind) as server:
        return run("bullmq", str(server.port), *arguments, timeout=TIMEOUT)


PEERS = tuple(f"bullmq-{kind}" for kind in REDIS_KINDS)
SYNCED_PEERS = tuple(f"{name}-synced" for name in PEERS)
SYSTEMS = {
    "headway": headway,
    **{
        name: functools.partial(bullmq, server_type, kind)
        for names, server_type in ((SYNCED_PEERS, SyncedRedisStreams), (PEERS, RedisStreams))
        for name, kind in zip(names, REDIS_KINDS)
    },
}


def rate(scale, system, measurement, concurrency):
    return drain_long_enough(
        scale,
        ("node", system, measurement, concurrency),
        EXPECTED_RATES[measurement][concurrency],
        lambda count: SYSTEMS[system](measurement, concurrency, count),
    )


def delay(scale, system):
    """From a publish to the start of its handler."""
    return SYSTEMS[system]("delay", 1, max(int(scale.seconds * 300), 100))
