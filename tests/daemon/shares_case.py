# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the tests of the shares of callers and of wear have in common."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from access_case import SECOND, AccessCase
from daemon_harness import PATIENCE, GLib, Refused, diagnose, read_text
from support import IS_LONG
from timing import SOAK

MIB = 1024 * 1024
OPEN = "everyone publish,subscribe,manage u*"
ROUTED = {"mode": GLib.Variant("s", "routed")}


def text_of(size: int) -> str:
    return json.dumps("x" * size)


class SharesCase(AccessCase):
    def take_all(self, take: Callable[[int], Any], word: str, setting: str) -> int:
        """How often @take works before a refusal that names @setting."""
        for number in range(100_000):
            try:
                take(number)
            except Refused as refused:
                self.assertEqual((refused.word, setting in refused.message), (word, True), refused)
                return number
        self.fail("no limit")

    @contextlib.contextmanager
    def owner_at_work(self) -> Iterator[Callable[[], bool]]:
        """The owner publishes over TCP and D-Bus meanwhile. Yields whether his time still runs."""
        token, client, is_over = self.own_token(), self.client(), threading.Event()
        end = time.monotonic() + (6 * SOAK if IS_LONG else 0.2)
        client.create("own")

        def work() -> list[float]:
            times: list[float] = []
            while not times or not is_over.is_set() or time.monotonic() < end:
                began = time.monotonic()
                self.assertEqual(self.post(token, "own"), 200)
                client.publish("own")
                times.append(time.monotonic() - began)
                time.sleep(0.05)
            return times

        with ThreadPoolExecutor() as pool:
            result = pool.submit(work)
            try:
                yield lambda: time.monotonic() < end
            finally:
                is_over.set()
        diagnose(
            f"the owner's slowest of {len(result.result())} rounds took {max(result.result()):.3f} s"
        )
        self.assertLess(max(result.result()), SECOND)

    def status_bytes(self, key: str) -> int:
        return (
            int(read_text(f"/proc/{self.daemon.pid}/status").split(f"{key}:")[1].split()[0]) * 1024
        )

    def descriptors(self) -> int:
        return len(os.listdir(f"/proc/{self.daemon.pid}/fd"))

    def total(self, name: str) -> float:
        return sum(value for key, value in self.root.metrics().items() if key[0] == name)

    def silent(self) -> socket.socket:
        return socket.create_connection(self.daemon.tcp_address(), PATIENCE)
