#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Transient values while headwayd restarts."""
import contextlib
import json
import pathlib
import signal
import time

from cli_case import Case, main, wait_until
from program import Program
from timing import stretched

BUSES = "memory", "durable"
WAIT_SECONDS = 5


class Restart(Case):
    def setUp(self) -> None:
        super().setUp()
        self.note = pathlib.Path(self.folder, "run", "last-stop")
        for bus in BUSES:
            self.run_headway("create", bus, f"--storage={bus}")

    def serve(self, bus: str, topic: str, *options: str) -> Program:
        service = self.start("pub", bus, topic, "--lines", "--retain", "--transient", *options)
        print("running", file=service.process.stdin, flush=True)
        wait_until(lambda: self.history(bus, topic), "the value")
        return service

    def history(self, bus: str, topic: str) -> list[str]:
        """The values of @topic, and for a removal its cause."""
        events = map(json.loads, self.run_headway("log", bus, topic, "--json")[0].splitlines())
        return [e["data"] or e["_meta"]["expired"] for e in events if e.get("topic") == topic]

    def test_only_a_publisher_that_stays_away_is_reported(self) -> None:
        for bus in BUSES:
            self.serve(bus, "dbus")
            self.serve(bus, "http", f"--http={self.unix_url}")
        gone = [self.serve(bus, "gone") for bus in BUSES]
        self.stop_daemon()
        for service in gone:
            service.process.kill()
        started = time.monotonic()
        self.start_daemon()
        for bus in BUSES:
            wait_until(lambda: self.history(bus, "gone")[-1] == "disconnected", "the removal")
            self.assertGreaterEqual(time.monotonic() - started, WAIT_SECONDS)
            for topic in "dbus", "http":
                self.assertEqual(self.history(bus, topic), ["running"] * 2, (bus, topic))

    def test_a_value_outlasts_a_replacement(self) -> None:
        for bus in BUSES:
            self.serve(bus, "dbus")
            self.serve(bus, "http", f"--http={self.unix_url}")
        with contextlib.closing(self.daemon) as old:
            self.flags = ("--replace",)
            self.start_daemon()
            old.wait()
        for bus in BUSES:
            for topic in "dbus", "http":
                wait_until(lambda: len(self.history(bus, topic)) > 1, "the restored value")
                # The bus name changes its owner twice, and each change can cause a restore.
                self.assertEqual(set(self.history(bus, topic)), {"running"}, (bus, topic))

    def leave_value(self, *options: str) -> None:
        service = self.serve("durable", "t", *options)
        self.stop_daemon()
        service.process.kill()

    def assert_removed_at_once(self) -> None:
        self.start_daemon()
        # This is committed behind a removal that was due at the start.
        self.run_headway("pub", "durable", "later", "1")
        self.assertEqual(self.history("durable", "t"), ["running", "disconnected"])

    @stretched
    def test_a_time_to_live_ends_during_the_wait(self, factor: int) -> None:
        self.leave_value(f"--ttl={2 * factor}s")
        time.sleep(2 * (factor - 1))
        self.start_daemon()
        wait_until(lambda: len(self.history("durable", "t")) == 2, "the removal")
        self.assertEqual(self.history("durable", "t"), ["running", "ttl"])

    def test_no_wait_after_a_crash_that_follows_a_clean_restart(self) -> None:
        self.restart_daemon()
        service = self.serve("durable", "t")
        self.stop_daemon(signal.SIGKILL)
        service.process.kill()
        self.assert_removed_at_once()

    def test_no_wait_after_ten_seconds(self) -> None:
        self.leave_value()
        boot, stop_us = self.note.read_text().split()
        self.note.write_text(f"{boot}\n{int(stop_us) - 10_000_000}")
        self.assert_removed_at_once()

    def test_no_wait_after_a_reboot(self) -> None:
        self.leave_value()
        boot, stop_us = self.note.read_text().split()
        self.note.write_text(f"{boot[::-1]}\n{stop_us}")
        self.assert_removed_at_once()


if __name__ == "__main__":
    main()
