# SPDX-License-Identifier: LGPL-2.1-or-later
"""Machines of a cluster: each is a headwayd with a message bus and folders of its own."""

from __future__ import annotations

import atexit
import contextlib
import functools
import itertools
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterable, Iterator
from typing import Any

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../daemon"))
from daemon_harness import BUS, NAME, NO_RATES, Case, Client, Daemon, MessageBus, Stream, ask, diagnose, main, path_of_bus, read_text, start_thread, wait_until  # noqa: E402, F401
from servers import PROGRAMS, Servers  # noqa: E402
from support import require

require(os.path.join(PROGRAMS, "initdb"))

HERE = pathlib.Path(__file__).resolve().parent
SCRIPT = pathlib.Path(os.environ["HEADWAYD"]).parent / "../cluster/schema.sql"


def enter_own_network() -> None:
    """Runs the program again in a network namespace of its own."""
    if "HEADWAY_OWN_NETWORK" not in os.environ:
        os.environ["HEADWAY_OWN_NETWORK"] = "1"
        os.environ["PATH"] += ":/usr/sbin"
        os.execvp("unshare", ["unshare", "--net", *(["--map-current-user", "--keep-caps"] if os.geteuid() else []),
                              "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, *sys.argv])


def on_failing_disk(folder: str) -> tuple[str, ...]:
    """A wrapper for a Machine, whose disk then behaves as the file `mode` in the folder says."""
    module = os.path.join(os.environ["G_TEST_BUILDDIR"], "daemon", "libfailing-disk.so")
    return "env", f"LD_PRELOAD={module}", f"HEADWAY_DISK={folder}"


@functools.cache
def get_servers() -> Servers:
    """All tests of a program share the servers."""
    servers = Servers().__enter__()
    atexit.register(servers.__exit__)
    return servers


class Machine:
    """Its calls go to the bus `jobs`."""

    def __init__(self, case: Case, name: str, settings: str, wrapper: Iterable[str] = (), flags: Iterable[str] = ()):
        self.case, self.name, self.wrapper, self.flags = case, name, wrapper, flags
        self.folder = os.path.join(case.folder, name)
        os.mkdir(self.folder)
        self.message_bus = MessageBus(self.folder, "small")
        case.addCleanup(self.message_bus.stop)
        with open(f"{self.folder}/conf", "w", encoding="utf-8") as file:
            file.write(f"[headway]\ncluster-node='{name}'\n{NO_RATES}{settings}")
        self.environment = {**os.environ, "LC_ALL": "C.UTF-8", "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
                            "PATH": os.path.dirname(os.environ["HEADWAY"]) + ":" + os.environ["PATH"]}
        self.start()
        case.addCleanup(self.stop)

    def start(self) -> None:
        self.daemon = Daemon(self.folder, self.message_bus.address, f"--config={self.folder}/conf", *self.flags, wrapper=self.wrapper)
        self.case.addCleanup(self.daemon.close)
        self.daemon.wait_ready()

    def stop(self) -> None:
        if self.daemon.process.returncode is None:
            self.case.assert_clean(self.daemon)

    def shell(self, command: str, status: int = 0) -> str:
        done = subprocess.run(["sh", "-ec", command], env=self.environment, capture_output=True, text=True, timeout=60, check=False)
        self.case.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout

    def request(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, Any]:
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, method, path, body, **headers)

    def ask(self, method: str, path: str = "", body: Any = None, **headers: str) -> tuple[int, Any]:
        return self.request(method, "/bus/jobs" + path, body, **headers)

    def call(self, method: str, path: str = "", body: Any = None, status: int = 200, **headers: str) -> Any:
        got, answer = self.ask(method, path, body, **headers)
        self.case.assertEqual(got, status, (answer, self.daemon.errors()[-1000:]))
        return answer

    def join(self, **options: Any) -> Machine:
        # An earlier request for the name may have made the machine join already.
        status, answer = self.ask("PUT", "", {"storage": "cluster", **options})
        self.case.assertIn(status, (200, 201), (answer, self.daemon.errors()[-1000:]))
        return self

    def post(self, *events: dict[str, Any], status: int = 200) -> Any:
        lines = "".join(json.dumps({"topic": "t", "data": 1, **event}) + "\n" for event in events)
        return self.call("POST", "/events", lines.encode(), status, Content_Type="application/x-ndjson")

    def follow(self, query: str = "") -> Iterator[dict[str, Any]]:
        return self.case.stream(self.daemon, "jobs", root="bus", query=query).follow()

    def replay(self, query: str = "?after=0") -> list[Any]:
        # An open stream would hold up the next stop.
        with contextlib.closing(self.case.stream(self.daemon, "jobs", root="bus", query=query)) as stream:
            return tell(itertools.takewhile(lambda frame: frame["type"] != "replay_complete", stream.follow()))

    def values(self) -> dict[str, Any]:
        return {event["topic"]: (event["id"], event["data"]) for event in self.call("GET", "/values")}

    def wait_for(self, last_id: int) -> None:
        wait_until(lambda: self.call("GET")["lastEventId"] >= last_id, f"event {last_id}")

    def wait_for_state(self, state: str) -> None:
        wait_until(lambda: self.call("GET")["storeState"] == state, state)


def tell(frames: Iterator[dict[str, Any]], count: int | None = None) -> list[Any]:
    """The ids of the events, and in their place the reasons of gaps and ends."""
    news = (frame for frame in frames if frame["type"] not in ("position", "replay_complete"))
    return [frame.get("id") or frame["data"]["reason"] for frame in itertools.islice(news, count)]


class ClusterCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.servers = get_servers()
        self.sql("SET client_min_messages = warning; DROP SCHEMA IF EXISTS headway CASCADE")

    def sql(self, text: str) -> str:
        return self.servers.first.sql(text)

    def add_user(self, name: str) -> str:
        """Returns the address for a user who may use the schema, but not change it."""
        self.sql(f"CREATE USER {name}; GRANT USAGE ON SCHEMA headway TO {name}; GRANT ALL ON ALL TABLES IN SCHEMA headway TO {name}")
        return self.servers.address(user=name)

    def run_file(self, path: pathlib.Path) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([f"{PROGRAMS}/psql", "-Xq", self.servers.first.address()], input=path.read_bytes(), capture_output=True)

    def machine(self, name: str, address: str | None = None) -> Machine:
        return Machine(self, name, f"cluster='{self.servers.address() if address is None else address}'\n")

    def pair(self, **options: Any) -> tuple[Machine, Machine]:
        return self.machine("a").join(**options), self.machine("b").join()
