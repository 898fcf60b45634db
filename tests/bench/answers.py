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
import random
import re
import socket
import subprocess
import sys
import time
import uuid
from collections.abc import Callable, Iterator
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
# With a bus each, the warm-up and the timed span are this many times as long as a run of other
# rows. The store begins to file the events of a bus only when it has staged some megabytes, so a
# shorter run would leave out the cost of filing.
WARM_FACTOR = 4.5
SPAN_FACTOR = 9
FULL_BUS_BYTES = 2**20
# What a full bus lacks at the start. It differs between the buses, so that they do not all trim
# in the same commit, and the warm-up uses it up.
FULL_BUS_ROOM = (1000, 17_000)
CONNECTIONS_MAX = 16_000
# The budgets of the answers with a bus each.
COMMITS_PER_SECOND_MAX = 100
EVENT_WRITTEN_BYTES_MAX = 1500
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


def create(server: Durable, method: str, path: str, body: dict[str, Any]) -> Any:
    status, answer = server.ask(method, path, body)
    if status != 201:
        raise Failed(f"{method} {path}: {status} {answer}")
    return answer


def connect(server: Durable) -> contextlib.closing[http.client.HTTPConnection]:
    return contextlib.closing(
        http.client.HTTPConnection("127.0.0.1", server.port, timeout=PATIENCE)
    )


def publish(link: http.client.HTTPConnection, token: str, bus: str, data: list[str]) -> None:
    headers = {
        "Authorization": f"Bearer {token}",
        "Content-Type": "application/json",
        "Idempotency-Key": os.urandom(16).hex(),
    }
    batch = json.dumps([{"topic": bus, "data": each} for each in data]).encode()
    link.request("POST", f"/bus/{bus}/events", batch, headers)
    answer = link.getresponse()
    text = answer.read()
    if answer.status != 200:
        raise Failed(f"the history of {bus}: {answer.status} {text!r}")


def publish_batches(
    link: http.client.HTTPConnection, token: str, batches: list[dict[str, Any]]
) -> None:
    """In one request, as the packages send them."""
    headers = {
        "Authorization": f"Bearer {token}",
        "Content-Type": "application/x-ndjson",
        "Prefer": "chained-keys",
    }
    body = "".join(json.dumps(batch) + "\n" for batch in batches).encode()
    link.request("POST", "/batches", body, headers)
    answer = link.getresponse()
    text = answer.read()
    if text.count(b'"firstId"') != len(batches) or b'"duplicate"' in text:
        raise Failed(f"POST /batches: {answer.status} {text[:1000]!r}")


def prepare_buses(server: Durable, token: str, buses: list[str]) -> None:
    """Creates @buses with their history."""

    def fill(share: list[str]) -> None:
        for bus in share:
            create(server, "PUT", f"/bus/{bus}", server.options)
        with connect(server) as link:
            for bus in share * HISTORY_BATCHES:
                publish(link, token, bus, [HISTORY_DATA] * BATCH_EVENTS)

    shares = [buses[first::HISTORY_CONNECTIONS] for first in range(HISTORY_CONNECTIONS)]
    with ThreadPoolExecutor(HISTORY_CONNECTIONS) as pool:
        list(pool.map(fill, shares))


def fill_buses(server: Durable, token: str, buses: list[str], events: int) -> None:
    """Fills @buses up to their `keep-bytes`.

    The oldest @events of each are written as those of an answer are, because the cost of deleting
    an event depends on that. Large events, which a run does not reach, take the remaining room.
    """
    dice = random.Random(1)
    chains = {bus: uuid.uuid4().hex for bus in buses}
    with connect(server) as link:
        for number in range(events):
            batches = [
                {
                    "bus": bus,
                    "key": f"{chain}.{number}",
                    "events": [{"topic": bus, "data": HISTORY_DATA}],
                }
                for bus, chain in chains.items()
            ]
            publish_batches(link, token, batches)
        for bus in buses:
            status, info = server.ask("PATCH", f"/bus/{bus}", {"keepBytes": FULL_BUS_BYTES})
            if status != 200:
                raise Failed(f"PATCH /bus/{bus}: {status} {info}")
            room = FULL_BUS_BYTES - info["storeBytes"] - dice.randrange(*FULL_BUS_ROOM)
            publish(link, token, bus, ["x" * (room // 4)] * 4)


def file_and_stop(server: Durable) -> None:
    """headwayd files all staged events when it stops."""
    server.daemon.terminate()
    if server.daemon.wait(PATIENCE) != 0:
        raise Failed(f"headwayd did not stop cleanly: {server.errors()}")
    server.daemon.stdout.close()
    server.processes.remove(server.daemon)


def count_commits(server: Durable) -> int:
    with connect(server) as link:
        link.request("GET", "/metrics", headers={"Authorization": f"Bearer {server.token}"})
        return find_number("headway_store_commits_total ", link.getresponse().read().decode())


def count_redis_commits(server: SyncedRedis) -> int:
    """Redis does not count its syncs, but one follows each write that does not go to a client."""
    link = socket.create_connection(("127.0.0.1", server.port), PATIENCE)
    with link, link.makefile("rb") as replies:
        link.sendall(b"INFO stats\r\n")
        info = replies.read(int(replies.readline()[1:])).decode()
        calls = pathlib.Path(f"/proc/{server.pids[0]}/io").read_text("utf-8")
    return find_number("syscw: ", calls) - find_number("total_writes_processed:", info)


def find_number(prefix: str, text: str) -> int:
    if found := re.search(rf"(?m)^{prefix}(\d+)", text):
        return int(found[1])
    raise Failed(f"no line begins with {prefix!r} in {text[:1000]!r}")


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


def describe_load(
    seconds: float, join_ms: int, has_own_buses: bool, warm_seconds: float = WARM_SECONDS
) -> dict[str, Any]:
    return {
        "answers": ANSWERS,
        "tokens": round((warm_seconds + seconds) * TOKENS_PER_SECOND),
        "periodUs": 1e6 / TOKENS_PER_SECOND,
        "warmUs": round(warm_seconds * TOKENS_PER_SECOND) * 1e6 / TOKENS_PER_SECOND,
        "joinMs": join_ms,
        "hasOwnBuses": has_own_buses,
    }


@dataclasses.dataclass
class Site:
    """The servers of a run, and what its producer and its readers add to the load to reach them."""

    server: Contender
    producer: dict[str, Any]
    readers: dict[str, Any]
    count_commits: Callable[[], int]
    add_buses: Callable[[list[str]], None]  # or streams, each with a history


@contextlib.contextmanager
def headway_site(buses: list[str], events_to_drop: int = 0) -> Iterator[Site]:
    """With @events_to_drop, the buses of the answers are full, for a run of that many events."""
    server = Durable()
    server.config["http-max-connections"] = CONNECTIONS_MAX
    with server:
        token = server.token
        if buses:
            worker = {"name": "worker", "rights": "publish answer*"}
            token = create(server, "POST", "/tokens", worker)["token"]
            prepare_buses(server, token, buses)
            if events_to_drop:
                active = [bus for bus in buses if ".idle" not in bus]
                fill_buses(server, token, active, events_to_drop)
            file_and_stop(server)
            server.start_daemon()
        yield Site(
            server,
            {"port": server.port, "token": token},
            {"port": server.port, "token": server.token},
            functools.partial(count_commits, server),
            functools.partial(prepare_buses, server, token),
        )


@contextlib.contextmanager
def redis_site(kind: str, streams: list[str]) -> Iterator[Site]:
    if not os.path.exists(f"{HERE}/node_modules/ioredis"):
        raise Missing("ioredis is not installed")
    server = SyncedRedis(kind)
    server.config += f"maxclients {CONNECTIONS_MAX}\n"
    with server:
        prepare_streams(server, streams)
        relay = server.run(*node("relay"), json.dumps({"port": server.port}))
        yield Site(
            server,
            {"port": server.port},
            {"port": int(server.first_line(relay))},
            functools.partial(count_redis_commits, server),
            functools.partial(prepare_streams, server),
        )


def start(*processes: subprocess.Popen[str]) -> None:
    start_us = time.monotonic_ns() // 1000
    for process in processes:
        print(start_us, file=process.stdin, flush=True)


def measure(
    scale: Scale, site: Site, command: list[str], join_ms: int, has_own_buses: bool
) -> Numbers:
    def count() -> list[float]:
        return [
            processor_seconds([producer.pid]),
            processor_seconds(servers),
            count_written_bytes(servers),
            site.count_commits(),
        ]

    span = scale.seconds * (SPAN_FACTOR if has_own_buses else 1)
    warm = scale.seconds * WARM_FACTOR if has_own_buses else WARM_SECONDS
    load = describe_load(span, join_ms, has_own_buses, warm)
    with (
        started(node("read"), load | site.readers) as readers,
        started(command, load | site.producer) as producer,
    ):
        servers = site.server.pids
        start(readers, producer)
        end = time.monotonic() + warm + span
        time.sleep(warm)
        before = count()
        time.sleep(max(end - time.monotonic(), 0))
        producing, serving, written, commits = (now - then for now, then in zip(count(), before))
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
        "token_cpu_us": 1e6 * (producing + serving) / tokens,
        "producer_cpu_us": 1e6 * producing / tokens,
        "commits_per_s": commits / span,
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


def on_full_buses(scale: Scale) -> Numbers:
    package = build_package()
    events = round((WARM_FACTOR + SPAN_FACTOR) * scale.seconds * 1000 / JOIN_MS)
    with headway_site(list_buses(scale), events) as site:
        site.producer["package"] = package
        numbers = measure(scale, site, node("headway"), JOIN_MS, True)
        for index in range(ANSWERS):
            if site.server.ask("GET", f"/bus/answer.{index}")[1]["firstEventId"] == 1:
                raise Failed(f"the bus answer.{index} has dropped no event")
        return numbers


def on_full_streams(kind: str, scale: Scale) -> Numbers:
    with redis_site(kind, list_buses(scale)) as site:
        site.producer["maxLength"] = HISTORY_BATCHES * BATCH_EVENTS
        return measure(scale, site, node("redis"), JOIN_MS, True)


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
RUNS_WITH_FULL_BUSES = {
    "node": on_full_buses,
    **{kind: functools.partial(on_full_streams, kind) for kind in REDIS_KINDS},
}
