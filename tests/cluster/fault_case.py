# SPDX-License-Identifier: LGPL-2.1-or-later
"""Loads and lost answers, for the tests in which the database fails."""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import re
import signal
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from cluster_harness import Client, ClusterCase, Machine, Stream, diagnose, wait_until

EVENT = re.compile(rb'^data: (\{"id":(\d+),.*"data":"([^"]*)".*)$', re.MULTILINE)
OURS = "FROM pg_stat_activity WHERE application_name = 'headwayd'"
NEWEST_SESSION = f"SELECT pid {OURS} ORDER BY backend_start DESC LIMIT 1"


class Load:
    """Publishers that wait for each batch, and one reader on each machine."""

    def __init__(self, batch: int, n_publishers: int):
        self.batch = batch
        self.accepted: dict[int, str] = {}  # first id → data of each event of the batch
        self.answered = [0.0] * n_publishers  # when each publisher had its last answer
        self.is_over = threading.Event()

    def publish(self, machine: Machine, number: int) -> None:
        client = Client(machine.message_bus.address)
        for data in (f"{number}/{count}" for count in itertools.count()):
            self.accepted[client.publish_many("jobs", self.batch, f'"{data}"')] = data
            self.answered[number] = time.monotonic()
            if self.is_over.is_set():
                return

    def read(self, stream: Stream) -> tuple[dict[int, str], str]:
        """Returns the batches as in `accepted`, and a digest of all envelopes."""
        batches, digest, ids = {}, hashlib.sha256(), itertools.count(1)
        while stream.read():
            whole, _, stream.body = stream.body.rpartition(b"\n\n")
            for envelope, text, data in EVENT.findall(whole):
                assert int(text) == next(ids), envelope
                if data == b"end":
                    return batches, digest.hexdigest()
                assert (
                    batches.setdefault(int(text) - (int(text) - 1) % self.batch, data.decode())
                    == data.decode()
                ), envelope
                digest.update(envelope)
        raise AssertionError("a stream has ended")

    def wait_for_answers(self) -> float:
        """Returns the seconds until each publisher has had one."""
        began = time.monotonic()
        wait_until(lambda: min(self.answered) > began, "an answer for each publisher")
        return time.monotonic() - began


class LoadCase(ClusterCase):
    @contextlib.contextmanager
    def load(
        self, batch: int, publishing_machines: int = 4, n_publishers: int = 16
    ) -> Iterator[Load]:
        """Afterwards each machine has shown each accepted batch once, whole, and with the same ids."""
        machines, load = [self.machine(name).join(keepBytes=16 << 20) for name in "abcd"], Load(
            batch, n_publishers
        )
        with ThreadPoolExecutor(n_publishers + 4) as pool:
            readers = [
                pool.submit(load.read, self.stream(machine.daemon, "jobs", root="bus"))
                for machine in machines
            ]
            publishers = [
                pool.submit(load.publish, machines[number % publishing_machines], number)
                for number in range(n_publishers)
            ]
            try:
                yield load
            finally:
                load.is_over.set()
                failures = [publisher.exception() for publisher in publishers]
                machines[0].post({"data": "end"})
                self.assertEqual(failures, [None] * n_publishers)
        for reader in readers:
            self.assertTrue(reader.result() == (load.accepted, readers[0].result()[1]))
        diagnose(f"{len(load.accepted) * batch} events")


class LostAnswerCase(ClusterCase):
    @contextlib.contextmanager
    def lose_answer(self, machine: Machine) -> Iterator[Future[Any]]:
        """Yields a publish whose append is committed, but has lost its answer. @machine is stopped until it gets SIGCONT."""
        self.servers.second.signal_all(signal.SIGSTOP)
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        self.addCleanup(machine.daemon.process.send_signal, signal.SIGCONT)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(machine.post, {})
            waiting = f"{OURS} AND wait_event = 'SyncRep' AND query = 'COMMIT'"
            wait_until(lambda: self.sql(f"SELECT pid {waiting}"), "the commit")
            machine.daemon.process.send_signal(signal.SIGSTOP)
            self.sql(f"SELECT pg_terminate_backend(pid, 10000) {waiting}")
            self.servers.second.signal_all(signal.SIGCONT)
            yield answer
