# SPDX-License-Identifier: LGPL-2.1-or-later
"""The machines and the database of the life cycle test, and the history of what they were asked."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import signal
import subprocess
import threading
import time
from typing import Any, NamedTuple

import ageing
from cluster_harness import SCRIPT, Daemon, Machine, ask
from leader_case import JobsCase
from support import find_program
from support.headwayd import PATIENCE

FAILING_DISK = os.path.join(os.environ["G_TEST_BUILDDIR"], "daemon", "libfailing-disk.so")
# A request can wait 15 s for the database, and for a stalled disk before and after that.
REQUEST_SECONDS = 2 * PATIENCE
NO_CONNECTION = 0  # in the place of an HTTP status


class History:
    """The requests, notices and faults of a round, in the order in which they ended."""

    def __init__(self) -> None:
        self.began = time.monotonic()
        self.lines: list[str] = []

    def now(self) -> float:
        return time.monotonic() - self.began

    def note(self, *words: object) -> None:
        self.lines.append(f"{self.now():7.3f} " + " ".join(map(str, words))[:400])


class Row(NamedTuple):
    """A row of headway.bus. A name has one for each bus that has had it."""

    number: int
    name: str
    state: str
    epoch: str
    start: int
    last: int
    holder: str | None
    creator: str


class Database:
    """One session that all threads share, because a psql for each query would cost too much."""

    def __init__(self, case: JobsCase) -> None:
        self.run = case.open_session()
        self.lock = threading.Lock()
        # The column `holder` names the machine that has created a bus only until it is closed.
        assert case.run_file(SCRIPT).stderr == b""
        self.sql(
            """ALTER TABLE headway.bus ADD creator text;
               CREATE FUNCTION headway.note_creator() RETURNS trigger LANGUAGE plpgsql
               AS 'BEGIN NEW.creator := NEW.holder; RETURN NEW; END';
               CREATE TRIGGER note_creator BEFORE INSERT ON headway.bus
               FOR EACH ROW EXECUTE FUNCTION headway.note_creator()"""
        )

    def sql(self, statement: str) -> str:
        with self.lock:
            text = self.run(statement)
        assert "ERROR" not in text, text
        return text

    def rows(self, condition: str = "true") -> list[Row]:
        text = self.sql(
            "SELECT json_build_array(number, name, state, epochs[1], start, last, holder, creator) "
            f"FROM headway.bus WHERE {condition} ORDER BY number"
        )
        return [Row(*json.loads(line)) for line in text.splitlines()]

    def skip_day(self, name: str) -> None:
        ageing.skip(self.sql, ageing.DAY, f"name = '{name}'")

    def count_shared_commits(self) -> int:
        """The transactions that have appended to more than one bus, as far as their rows are left."""
        shared = "SELECT FROM headway.commit GROUP BY xmin::text HAVING count(DISTINCT bus) > 1"
        return int(self.sql(f"SELECT count(*) FROM ({shared}) shared"))


class FaultyMachine(Machine):
    """A machine whose disk can fail, and which may be down when a request comes."""

    def __init__(self, case: JobsCase, history: History, name: str, settings: str) -> None:
        self.history = history
        # A fault holds this lock while it keeps the process from answering.
        self.process_lock = threading.Lock()
        self.disk = pathlib.Path(case.folder, f"{name}-disk")
        self.disk.mkdir()
        # With the last two variables, the use of freed memory is likely to crash.
        wrapper = ["env", f"LD_PRELOAD={FAILING_DISK}", f"HEADWAY_DISK={self.disk}"]
        wrapper += ["MALLOC_PERTURB_=165", "G_SLICE=always-malloc"]
        super().__init__(case, name, f"cluster='{case.servers.address()}'\n{settings}", wrapper)

    def set_disk(self, mode: str) -> None:
        """tests/daemon/disk.c lists the modes. The empty mode is a healthy disk."""
        (self.disk / "mode").write_text(mode)

    def launch(self) -> None:
        """Starts headwayd without waiting until it is ready."""
        config = f"--config={self.folder}/conf"
        self.daemon = Daemon(self.folder, self.message_bus.address, config, wrapper=self.wrapper)
        self.case.addCleanup(self.daemon.close)

    def end(self, number: int = signal.SIGTERM) -> int:
        """Sends a signal that must end headwayd, and returns the exit status."""
        self.daemon.kill(number)
        try:
            return self.daemon.wait()
        except subprocess.TimeoutExpired:
            raise self.report_hang("does not stop") from None

    def report_hang(self, symptom: str) -> AssertionError:
        stack = ""
        if find_program("gdb"):
            command = ["gdb", "-batch", "-nx", "-ex", "backtrace 12", "-p", str(self.daemon.pid)]
            output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
            stack = "".join(f"\n{line}" for line in output.splitlines() if line.startswith("#"))
        return AssertionError(f"headwayd on {self.name} hangs: it {symptom}{stack}")

    def assert_alive(self) -> None:
        try:
            self.request("GET", "/health")
        except TimeoutError:
            raise self.report_hang("answers nobody") from None
        except (OSError, http.client.HTTPException):
            status = self.daemon.wait()
            raise AssertionError(f"headwayd on {self.name} has ended with {status}") from None

    def attempt(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Makes a request that may be refused, but must get an answer if headwayd keeps running."""
        request = f"{self.name} {method} {path} {body or ''} (sent at {self.history.now():.3f})"
        try:
            with contextlib.closing(self.daemon.http()) as connection:
                connection.connect()
                connection.sock.settimeout(REQUEST_SECONDS)
                status, answer = ask(connection, method, path, body)
        except TimeoutError:
            raise AssertionError(f"no answer within {REQUEST_SECONDS} s: {request}") from None
        except (OSError, http.client.HTTPException):
            status, answer = NO_CONNECTION, None
        self.history.note(request, "->", status, answer)
        assert status != 500, f"internal error: {request}: {answer}"
        return status, answer

    def describe(self, name: str) -> dict[str, Any] | None:
        """Reads the list of all buses, because a request for one bus would start a join."""
        return next((bus for bus in self.request("GET", "/bus")[1] if bus["name"] == name), None)
