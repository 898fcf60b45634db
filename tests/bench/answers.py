# SPDX-License-Identifier: LGPL-2.1-or-later
"""Many answers that are streamed at once, each to its own SSE reader, for rows.py.

All processes share both cores. The processor time is that of the producer and the servers.
With `hasOwnBuses` in the load, each answer has a publisher, and a bus with the name of its topic.
These buses are among those of other users, and all of them have a history, because a store in
which every bus fits into the same few pages writes much less than that of a real site.
"""
import contextlib
import dataclasses
import functools
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from contenders import PATIENCE, REDIS_KINDS, Contender, Failed, Missing, pinned, program
from durable import Durable, SyncedRedis, count_written_bytes
from node_jobs import HERE, build_package
from timed import Numbers, Scale

ANSWERS = 200
TOKENS_PER_SECOND = 100
JOIN_MS = 50
# V8 compiles the hot paths during the first seconds.
WARM_SECONDS = 2
BUSES_PER_ANSWER = 8
# The history of each bus, and the data of its events, which is that of five joined tokens.
HISTORY_BATCHES = 10
BATCH_EVENTS = 10
HISTORY_DATA = "1000000 " * 5
HISTORY_CONNECTIONS = 16
# With a bus each, the timed span is this many times as long. The store writes deferred records
# only once in thousands of events, and the span has to include several of those commits.
SPAN_FACTOR = 5
PYTHON_PRODUCER = [sys.executable, "-B", f"{HERE}/python-answers.py"]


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


def list_buses(scale: Scale) -> list[str]:
    """In the order of creation, in which the buses of the answers are evenly spread."""
    suffixes = ["", *(f".idle{number}" for number in range(1, scale.count(BUSES_PER_ANSWER)))]
    return [f"answer.{index}{suffix}" for index in range(ANSWERS) for suffix in suffixes]


def prepare_buses(server: Durable, buses: list[str]) -> str:
    """Creates @buses with their history, and returns a token like that of the chat's worker."""

    def create(method: str, path: str, body: dict[str, Any]) -> Any:
        status, answer = server.ask(method, path, body)
        if status != 201:
            raise Failed(f"{method} {path}: {status} {answer}")
        return answer

    def fill(share: list[str]) -> None:
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        link = http.client.HTTPConnection("127.0.0.1", server.port, timeout=PATIENCE)
        with contextlib.closing(link):
            for bus in share * HISTORY_BATCHES:
                batch = json.dumps([{"topic": bus, "data": HISTORY_DATA}] * BATCH_EVENTS).encode()
                key = {"Idempotency-Key": os.urandom(16).hex()}
                link.request("POST", f"/bus/{bus}/events", batch, headers | key)
                answer = link.getresponse()
                text = answer.read()
                if answer.status != 200:
                    raise Failed(f"the history of {bus}: {answer.status} {text!r}")

    token: str = create("POST", "/tokens", {"name": "worker", "rights": "publish answer*"})["token"]
    for bus in buses:
        create("PUT", f"/bus/{bus}", server.options)
    shares = [buses[first::HISTORY_CONNECTIONS] for first in range(HISTORY_CONNECTIONS)]
    with ThreadPoolExecutor(HISTORY_CONNECTIONS) as pool:
        list(pool.map(fill, shares))
    return token


def prepare_streams(server: SyncedRedis, streams: list[str]) -> None:
    """Gives @streams the history that prepare_buses() gives to buses."""
    commands = "".join(
        f'XADD {name} * data "{HISTORY_DATA}"\r\n' * BATCH_EVENTS for name in streams
    )
    link = socket.create_connection(("127.0.0.1", server.port), PATIENCE)
    with link, link.makefile("rb") as replies:
        for _ in range(HISTORY_BATCHES):
            link.sendall(commands.encode())
            for _ in range(BATCH_EVENTS * len(streams)):
                if not (reply := replies.readline()).startswith(b"$") or not replies.readline():
                    raise Failed(f"the reply to XADD is {reply!r}")


def describe_load(seconds: float, join_ms: int, has_own_buses: bool) -> dict[str, Any]:
    return {
        "answers": ANSWERS,
        "tokens": round((WARM_SECONDS + seconds) * TOKENS_PER_SECOND),
        "periodUs": 1e6 / TOKENS_PER_SECOND,
        "warmUs": 1e6 * WARM_SECONDS,
        "joinMs": join_ms,
        "hasOwnBuses": has_own_buses,
    }


@dataclasses.dataclass
class Site:
    """The servers of a run, and what its producer and its readers add to the load to reach them."""

    server: Contender
    producer: dict[str, Any]
    readers: dict[str, Any]


@contextlib.contextmanager
def headway_site(buses: list[str]) -> Iterator[Site]:
    with Durable() as server:
        owner = {"port": server.port, "token": server.token}
        worker = {**owner, "token": prepare_buses(server, buses)} if buses else owner
        yield Site(server, worker, owner)


@contextlib.contextmanager
def redis_site(kind: str, streams: list[str]) -> Iterator[Site]:
    if not os.path.exists(f"{HERE}/node_modules/ioredis"):
        raise Missing("ioredis is not installed")
    with SyncedRedis(kind) as server:
        prepare_streams(server, streams)
        relay = server.run(*node("relay"), json.dumps({"port": server.port}))
        yield Site(server, {"port": server.port}, {"port": int(server.first_line(relay))})


def measure(
    scale: Scale, site: Site, command: list[str], join_ms: int, has_own_buses: bool
) -> Numbers:
    span = scale.seconds * (SPAN_FACTOR if has_own_buses else 1)
    load = describe_load(span, join_ms, has_own_buses)
    with (
        started(node("read"), load | site.readers) as readers,
        started(command, load | site.producer) as producer,
    ):
        servers = site.server.pids
        pids = [producer.pid, *servers]
        start_us = time.monotonic_ns() // 1000
        for process in readers, producer:
            print(start_us, file=process.stdin, flush=True)
        time.sleep(WARM_SECONDS)
        seconds_before, written_before = processor_seconds(pids), count_written_bytes(servers)
        time.sleep(span)
        seconds = processor_seconds(pids) - seconds_before
        written = count_written_bytes(servers) - written_before
        if producer.poll():
            raise Failed(producer.stderr.read()[-1000:])
        numbers = json.loads(read_line(readers))
    if has_own_buses and written == 0:
        raise Missing("the temporary directory is on no disk")
    tokens, events = numbers.pop("tokens"), numbers.pop("events")
    return {
        **numbers,
        "tokens_per_s": tokens / span,
        "events_per_s": events / span,
        "token_cpu_us": 1e6 * seconds / tokens,
        "event_written_bytes": written / events,
    }


def from_node(scale: Scale, join_ms: int = 0, has_own_buses: bool = False) -> Numbers:
    package = build_package()
    with headway_site(list_buses(scale) if has_own_buses else []) as site:
        site.producer["package"] = package
        return measure(scale, site, node("headway"), join_ms, has_own_buses)


def from_python(scale: Scale, has_own_buses: bool = False) -> Numbers:
    with headway_site(list_buses(scale) if has_own_buses else []) as site:
        return measure(scale, site, PYTHON_PRODUCER, JOIN_MS, has_own_buses)


def on_redis(kind: str, scale: Scale, join_ms: int = 0, has_own_buses: bool = False) -> Numbers:
    with redis_site(kind, list_buses(scale) if has_own_buses else []) as site:
        return measure(scale, site, node("redis"), join_ms, has_own_buses)


RUNS = {
    "node": from_node,
    "node-joined": functools.partial(from_node, join_ms=JOIN_MS),
    "python-joined": from_python,
    **{kind: functools.partial(on_redis, kind) for kind in REDIS_KINDS},
}
RUNS_WITH_OWN_BUSES = {
    "node": functools.partial(from_node, join_ms=JOIN_MS, has_own_buses=True),
    "python": functools.partial(from_python, has_own_buses=True),
    **{
        kind: functools.partial(on_redis, kind, join_ms=JOIN_MS, has_own_buses=True)
        for kind in REDIS_KINDS
    },
}
