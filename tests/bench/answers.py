# SPDX-License-Identifier: LGPL-2.1-or-later
"""Many answers that are streamed at once, each to its own SSE reader, for rows.py.

All processes share both cores. The processor time is that of the producer and the servers.
With `hasOwnBuses` in the load, each answer has a publisher, and a bus with the name of its topic.
"""
import contextlib
import functools
import json
import os
import pathlib
import subprocess
import sys
import time

from contenders import REDIS_KINDS, Failed, Missing, pinned, program
from durable import Durable, SyncedRedis
from node_jobs import HERE, build_package

ANSWERS = 200
TOKENS_PER_SECOND = 100
JOIN_MS = 50
# V8 compiles the hot paths during the first seconds.
WARM_SECONDS = 2


def processor_seconds(pids):
    lines = [pathlib.Path(f"/proc/{pid}/stat").read_text("utf-8") for pid in pids]
    ticks = sum(int(word) for line in lines for word in line.rpartition(")")[2].split()[11:13])
    return ticks / os.sysconf("SC_CLK_TCK")


def node(role):
    return [program("node"), f"{HERE}/node-answers.mjs", role]


def read_line(process):
    if line := process.stdout.readline():
        return line
    raise Failed(process.stderr.read()[-1000:])


@contextlib.contextmanager
def started(command, load):
    with subprocess.Popen(
        pinned(Durable.cores, *command, json.dumps(load)),
        env={**os.environ, "PYTHONPATH": f"{HERE}/../../src/clients/python"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        try:
            read_line(process)
            yield process
        finally:
            process.kill()


def measure(scale, server, command, stream_port, **load):
    load.update(
        answers=ANSWERS,
        tokens=round((WARM_SECONDS + scale.seconds) * TOKENS_PER_SECOND),
        periodUs=1e6 / TOKENS_PER_SECOND,
        warmUs=1e6 * WARM_SECONDS,
    )
    with (
        started(node("read"), {**load, "port": stream_port}) as readers,
        started(command, {**load, "port": server.port}) as producer,
    ):
        pids = [producer.pid, *server.pids]
        start_us = time.monotonic_ns() // 1000
        for process in readers, producer:
            print(start_us, file=process.stdin, flush=True)
        time.sleep(WARM_SECONDS)
        before = processor_seconds(pids)
        time.sleep(scale.seconds)
        seconds = processor_seconds(pids) - before
        if producer.poll():
            raise Failed(producer.stderr.read()[-1000:])
        numbers = json.loads(read_line(readers))
    count = numbers.pop("count")
    return {**numbers, "tokens_per_s": count / scale.seconds, "token_cpu_us": 1e6 * seconds / count}


def on_headway(scale, command, **load):
    with Durable() as server:
        for index in range(ANSWERS if load["hasOwnBuses"] else 0):
            server.ask("PUT", f"/bus/answer.{index}", server.options)
        return measure(scale, server, command, server.port, token=server.token, **load)


def from_node(scale, join_ms=0, has_own_buses=False):
    load = {"joinMs": join_ms, "hasOwnBuses": has_own_buses}
    return on_headway(scale, node("headway"), package=build_package(), **load)


def from_python(scale, has_own_buses=False):
    command = [sys.executable, "-B", f"{HERE}/python-answers.py"]
    return on_headway(scale, command, joinMs=JOIN_MS, hasOwnBuses=has_own_buses)


def on_redis(kind, scale):
    if not os.path.exists(f"{HERE}/node_modules/ioredis"):
        raise Missing("ioredis is not installed")
    with SyncedRedis(kind) as server:
        relay = server.run(*node("relay"), json.dumps({"port": server.port}))
        return measure(scale, server, node("redis"), int(server.first_line(relay)))


RUNS = {
    "node": from_node,
    "node-joined": functools.partial(from_node, join_ms=JOIN_MS),
    "python-joined": from_python,
    "node-buses": functools.partial(from_node, join_ms=JOIN_MS, has_own_buses=True),
    "python-buses": functools.partial(from_python, has_own_buses=True),
    **{kind: functools.partial(on_redis, kind) for kind in REDIS_KINDS},
}
