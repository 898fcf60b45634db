# SPDX-License-Identifier: LGPL-2.1-or-later
"""Servers with their default options, on both cores, for the rows that compare processor time."""
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterable

from contenders import PATIENCE, REDIS_CONFIG, Contender, Failed, OnBus, Redis, Unneeded, program
from durable import Durable, SyncedRedis

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
import broker  # noqa: E402

UNIX_SOCKET = "unixsocket {folder}/socket\n"


def processor_seconds(pids: Iterable[int]) -> float:
    """Reads the clocks of clock_getcpuclockid(), because the ticks in /proc are too coarse."""
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


class Broker(Contender):
    def start_bus(self) -> None:
        program("dbus-broker")
        self.write(f"log{len(self.processes)}", "")
        # Without its launcher, dbus-broker has too few descriptors for 100 subscribers.
        process, self.controller = broker.control(f"{self.folder}/bus", "--max-fds=16384")
        self.processes.append(process)
        os.sched_setaffinity(process.pid, map(int, Durable.cores.split(",")))
        self.address = f"unix:path={self.folder}/bus"

    def start(self) -> None:
        self.start_bus()


class DefaultHeadway(Broker, Durable):
    rules = ""

    def __init__(self, storage: str = "memory", config: dict[str, int] | None = None) -> None:
        super().__init__(storage)
        self.config = config or {}

    def start(self) -> None:
        self.start_bus()
        self.http_socket = f"{self.folder}/run/http.sock"
        self.start_daemon()
        status, text = self.ask("PUT", "/bus/bench", self.options)
        if status != 201:
            raise Failed(f"PUT /bus/bench: {status} {text}")

    def count_stored(self) -> int:
        return len(self.command("log", "bench", "--after=0", "--data").splitlines())

    def command(self, *words: str) -> str:
        path = os.path.join(os.path.dirname(os.environ["HEADWAYD"]), "../cli/headway")
        done = subprocess.run(
            [path, f"--bus-address={self.address}", *words],
            capture_output=True,
            text=True,
            timeout=PATIENCE,
        )
        if done.returncode != 0:
            raise Failed(done.stderr)
        return done.stdout.strip()


class DefaultHeadwayOnDaemon(DefaultHeadway):
    def start_bus(self) -> None:
        OnBus.start_bus(self)
        os.sched_setaffinity(self.processes[-1].pid, map(int, Durable.cores.split(",")))


class FormerHeadway(DefaultHeadway):
    def start(self) -> None:
        self.path = os.environ.get("HEADWAYD_FORMER", "")
        if not self.path:
            raise Unneeded("HEADWAYD_FORMER does not name the headwayd of an earlier release")
        super().start()


class LocalRedis(Redis):
    cores = Durable.cores
    config = REDIS_CONFIG + UNIX_SOCKET

    def start(self) -> None:
        super().start()
        self.address = f"{self.folder}/socket"
        # Redis opens its port before its Unix socket, and answers only when it has both.
        self.count_stored()

    def count_stored(self) -> int:
        with socket.create_connection(("127.0.0.1", self.port), PATIENCE) as link:
            link.sendall(b"XLEN bench\r\n")
            with link.makefile("rb") as answers:
                return int(answers.readline()[1:])


class LocalSyncedRedis(LocalRedis):
    config = SyncedRedis.config + UNIX_SOCKET
