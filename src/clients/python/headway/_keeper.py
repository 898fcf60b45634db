# SPDX-License-Identifier: LGPL-2.1-or-later
"""A child process that extends leases while the threads of its parent cannot run.

That happens when a task of Celery keeps the interpreter lock, or does not yield to other greenlets.
The parent writes a line of JSON to a pipe whenever its set of receipts changes. The child ends with
the parent, so the jobs of a killed worker return to their group after one lease.
"""
from __future__ import annotations

import collections
import contextlib
import os
import pathlib
import subprocess
import sys
import threading
import time
from typing import Any, Callable

from ._endpoint import Endpoint
from ._group import EXTEND_MAX, Group
from ._pool import connect
from ._protocol import Request
from ._threads import start_thread
from ._types import Error, Json, decode, encode, warn_once

# The child ignores the signals that stop a worker, because they often go to all its processes, and
# the running tasks still need their leases during the stop.
_PROGRAM = """import signal, sys
for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT:
    signal.signal(number, signal.SIG_IGN)
sys.path[:] = sys.argv[2:]
from headway._keeper import serve
serve(int(sys.argv[1]))"""


class Keeper:
    """Tells the child which leases to extend, and starts it when it is first needed.

    Nothing watches the child. If it dies, it is replaced at the next change of the receipts.

    `settings` returns the address, the token and the CA file for the child's Endpoint. The token is
    a secret, so they go through the pipe instead of the command line. `settings` is a function
    because the address is final only after the first connection.
    """

    def __init__(self, settings: Callable[[], tuple[str, str, str | None]]) -> None:
        self.settings = settings
        self.lock = threading.Lock()
        self.receipts: dict[Group, set[str]] = collections.defaultdict(set)
        self.child: subprocess.Popen[bytes] | None = None
        self.pipe = -1

    def add(self, group: Group, receipts: list[str]) -> None:
        with self.lock:
            self.receipts[group].update(receipts)
            self._tell(group, "add", receipts)

    def remove(self, group: Group, receipts: list[str] | None) -> None:
        """Stops extending the leases of `receipts`, or with None, all leases of `group`."""
        with self.lock:
            kept = self.receipts.pop(group, set()) if receipts is None else self.receipts[group]
            if removed := list(kept if receipts is None else kept.intersection(receipts)):
                kept.difference_update(removed)
                self._tell(group, "remove", removed)

    def _write(self, value: object) -> None:
        rest = memoryview(encode(value) + b"\n")
        while rest:
            rest = rest[os.write(self.pipe, rest) :]

    def _tell(self, group: Group, action: str, receipts: list[str]) -> None:
        """Sends a change to the child. Without a living child, it starts one instead, which gets
        all current receipts.
        """
        with contextlib.suppress(BrokenPipeError):
            if self.child is not None:
                return self._write([group.path, group.identity, action, receipts])
        try:
            self._spawn()
        except OSError as error:
            # The warning gets its own thread, because a log handler may call into this package,
            # and this thread holds both `lock` and the lock of the Leases.
            start_thread(
                warn_once,
                f"cannot start the process that extends leases, so a task that blocks the interpreter may run twice: {error}",
            )

    def _spawn(self) -> None:
        if self.child is not None:
            os.close(self.pipe)
            self.child.poll()  # reaps the dead child
            self.child = None
        reader, self.pipe = os.pipe()
        try:
            self.child = subprocess.Popen(
                [sys.executable, "-c", _PROGRAM, str(os.getpid()), *map(str, sys.path)],
                stdin=reader,
                stdout=subprocess.DEVNULL,
            )
        except OSError:
            os.close(self.pipe)
            raise
        finally:
            os.close(reader)
        self._write(self.settings())
        for group, receipts in self.receipts.items():
            self._write([group.path, group.identity, "add", list(receipts)])


def _is_suspended(pid: int) -> bool:
    """Returns whether a signal such as SIGSTOP has suspended the process.

    It may never continue, so its leases are left to run out and its jobs go to other workers.
    """
    try:
        # The state follows the command name, which is in parentheses and may itself contain ")".
        return pathlib.Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[0] == b"T"
    except (OSError, IndexError):
        return False


class _Child:
    def __init__(self, endpoint: Endpoint, parent: int) -> None:
        self.connection, self.parent = connect(endpoint), parent
        self.lock = threading.Lock()
        # Maps (path of a group, name of a worker) to that worker's Group.identity and receipts.
        self.members: dict[tuple[str, str], tuple[Json, set[str]]] = {}
        # The seconds between two extensions: a quarter of the lease, which is the same for all
        # queues of Celery. It comes with the first change, so run() waits for `has_changed`.
        self.period = 1.0
        self.has_changed = threading.Event()

    def apply(self, path: str, identity: Json, action: str, receipts: list[str]) -> None:
        with self.lock:
            _, kept = self.members.setdefault((path, identity["worker"]), (identity, set()))
            (kept.update if action == "add" else kept.difference_update)(receipts)
            if not kept:
                del self.members[path, identity["worker"]]
        self.period = identity["leaseMs"] / 4000
        self.has_changed.set()

    def _extend(self) -> None:
        with self.lock:
            members = [
                (path, identity, list(receipts))
                for (path, _), (identity, receipts) in self.members.items()
            ]
        for path, identity, receipts in members:
            for first in range(0, len(receipts), EXTEND_MAX):
                body: dict[str, Any] = {
                    **identity,
                    "receipts": receipts[first : first + EXTEND_MAX],
                }
                with contextlib.suppress(Error):  # the parent meets the same error, and reports it
                    self.connection.send(
                        Request("POST", f"{path}/extend", encode(body), timeout=max(self.period, 1))
                    )

    def run(self) -> None:
        """Extends the leases until the parent has ended.

        The end of the pipe is not a reliable sign of that, because a process that a task has forked
        keeps the pipe open. The loop therefore checks the parent's pid too.
        """
        self.has_changed.wait()
        while os.getppid() == self.parent:
            if not _is_suspended(self.parent):
                self._extend()
            time.sleep(self.period)
        os._exit(0)


def serve(parent: int) -> None:
    """The main function of the child. It skips a line that the parent's death has cut off."""
    lines = (decode(line) for line in sys.stdin.buffer if line.endswith(b"\n"))
    if (settings := next(lines, None)) is not None:
        child = _Child(Endpoint(*settings), parent)
        threading.Thread(target=child.run, daemon=True).start()
        for change in lines:
            child.apply(*change)
