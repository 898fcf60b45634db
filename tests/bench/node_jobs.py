# SPDX-License-Identifier: LGPL-2.1-or-later
"""The worker of the npm package beside BullMQ's, for rows.py.

Both use loopback TCP, and each worker shares both cores with its server. headwayd commits a job to
disk before it confirms the publish. Redis syncs once a second, so a crash of the machine can lose
jobs that it has confirmed.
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


def bullmq(kind, *arguments):
    if not os.path.exists(f"{HERE}/node_modules/bullmq"):
        raise Missing("BullMQ is not installed")
    with RedisStreams(kind) as server:
        return run("bullmq", str(server.port), *arguments, timeout=TIMEOUT)


SYSTEMS = {
    "headway": headway,
    **{f"bullmq-{kind}": functools.partial(bullmq, kind) for kind in REDIS_KINDS},
}
PEERS = tuple(SYSTEMS)[1:]


def rate(scale, system, concurrency):
    expected = 5000 if concurrency == 1 else 10_000 if system in PEERS else 45_000
    return drain_long_enough(
        scale,
        ("node", system, concurrency),
        expected,
        lambda count: SYSTEMS[system]("rate", concurrency, count),
    )


def delay(scale, system):
    """From a publish to the start of its handler."""
    return SYSTEMS[system]("delay", 1, max(int(scale.seconds * 300), 100))
