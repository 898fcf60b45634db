# SPDX-License-Identifier: LGPL-2.1-or-later
"""The processor time that an application's usual calls cost in all processes together.

Each client is a process of call-load.c or call-load.py, and prints `ready` when it has started:

    publish WAY ADDRESS INTERVAL     for each number on its input, publishes that many events,
                                     INTERVAL microseconds apart, and prints `done`
    read WAY ADDRESS WARMING TOTAL   prints `done` after WARMING and after TOTAL events

Events are numbered, and a subscriber fails at one that is out of sequence.
"""
import contextlib
import dataclasses
import importlib.util
import os
import select
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from gi.repository import GLib

from contenders import Failed, Missing, pinned, tool
from defaults import processor_seconds
from durable import Durable
from library_jobs import HERE, find_library
from support.dbus_client import connect
from timed import Numbers, Scale

PATIENCE = 120
WARMING = 10
BURST = 10_000  # within the default rate limit
FLOOD = 60_000
# with the module that each needs
PYTHON_WAYS = {"pygobject": "gi", "package": "httpx", "redis-py": "redis"}
PYTHON_WAYS |= {f"{way}-asyncio": PYTHON_WAYS[way] for way in ("package", "redis-py")}
Client = subprocess.Popen[bytes]


def expect(client: Client, word: str) -> None:
    assert client.stdout is not None
    if not select.select([client.stdout], [], [], PATIENCE)[0]:
        raise Failed(f"{client.args!r} was not {word} within {PATIENCE} s")
    if (line := client.stdout.readline()) != f"{word}\n".encode():
        with contextlib.suppress(subprocess.TimeoutExpired):
            line += client.communicate(timeout=1)[0]
        raise Failed(f"a client failed: {line.decode()[-500:]}")


@contextlib.contextmanager
def start_client(server: Any, role: str, way: str, *amounts: int) -> Iterator[Client]:
    environment, address = dict(os.environ), server.address
    if way not in PYTHON_WAYS:
        command = [tool("call-load")]
    elif importlib.util.find_spec(PYTHON_WAYS[way]) is None:
        raise Missing(f"the Python module {PYTHON_WAYS[way]} is not installed")
    else:
        command = [sys.executable, "-B", os.path.join(HERE, "call-load.py")]
    if way == "pygobject":
        environment |= find_library()
    if way.startswith("package"):
        environment["PYTHONPATH"] = os.path.join(HERE, "../../src/clients/python")
        address = f"http+unix:{server.http_socket}"
    with subprocess.Popen(
        pinned(Durable.cores, *command, role, way, address, *map(str, amounts)),
        env=environment,
        bufsize=0,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as client:
        try:
            expect(client, "ready")
            yield client
        finally:
            client.kill()


def deliver(publisher: Client, readers: list[Client], count: int) -> None:
    assert publisher.stdin is not None
    publisher.stdin.write(b"%d\n" % count)
    for client in publisher, *readers:
        expect(client, "done")


@dataclasses.dataclass
class Run:
    server: Callable[[], Any]
    publisher: str
    reader: str = ""  # without one, the stored events are counted afterwards
    interval_us: int = 0  # 0: one burst
    n_readers: int = 1

    def __call__(self, scale: Scale) -> Numbers:
        count = scale.count(BURST)
        if self.interval_us:
            count = max(int(scale.seconds * 1e6 / self.interval_us), 1)
        total = WARMING + count
        with self.server() as server, contextlib.ExitStack() as stack:
            readers = [
                stack.enter_context(start_client(server, "read", self.reader, WARMING, total))
                for _ in range(scale.count(self.n_readers) if self.reader else 0)
            ]
            publisher = stack.enter_context(
                start_client(server, "publish", self.publisher, self.interval_us)
            )
            groups = {
                "publisher_us": [publisher.pid],
                "servers_us": server.pids,
                "readers_us": [reader.pid for reader in readers],
            }
            deliver(publisher, readers, WARMING)
            before = {name: processor_seconds(pids) for name, pids in groups.items()}
            deliver(publisher, readers, count)
            costs = {
                name: (processor_seconds(pids) - before[name]) * 1e6 / count
                for name, pids in groups.items()
            }
            if not readers and (stored := server.count_stored()) != total:
                raise Failed(f"{stored} of {total} events were stored")
        return {"cpu_us": sum(costs.values()), **costs}


def wait_behind_flood(server: Callable[[], Any], scale: Scale) -> Numbers:
    """The longest wait of a publish to another bus, while a loop awaits no replies."""
    quiet = "org.headway.Headway1", "/org/headway/Headway1", "org.headway.Headway1.Manager"
    arguments = GLib.Variant("(sss)", ("quiet", "t", "1"))
    waits = []
    with server() as running, start_client(running, "publish", "unawaited", 0) as flooder:
        connection = connect(running.address)
        connection.call_sync(*quiet, "Publish", arguments, None, 0, -1, None)
        deliver(flooder, [], WARMING)
        assert flooder.stdin is not None
        flooder.stdin.write(b"%d\n" % scale.count(FLOOD))
        while not waits or not select.select([flooder.stdout], [], [], 0.002)[0]:
            began = time.monotonic()
            connection.call_sync(*quiet, "Publish", arguments, None, 0, -1, None)
            waits.append(time.monotonic() - began)
        expect(flooder, "done")
        connection.close_sync(None)
    return {"longest_ms": max(waits) * 1000}
