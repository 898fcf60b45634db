#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Subscriptions in each way of reading and over each transport, while things break.

Environment: READER: the program of reader.c. HEADWAY_LONG: many rounds in place of a few.
"""

import contextlib
import itertools
import os
import random
import signal
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
from lib_case import HEADWAYD, PATIENCE, Case, main  # noqa: E402
from support import IS_LONG, SEED, long
from support.headwayd import start_headwayd

ROUNDS, KILLS, STOP_SECONDS, EVENTS_A_SECOND = (20, 50, 10, 2000) if IS_LONG else (2, 3, 0, 100)
WAYS = "start", "async", "next"


def ids(reader):
    return [int(line.split()[0]) for line in reader.out]


@long(also_small=True)
class Breaks(Case):
    def read(self, *uris, max_queued=0):
        self.readers += [self.launch(os.environ["READER"], way, uri, "b", str(max_queued))
                         for uri in uris or ("session", "http+" + self.unix_url) for way in WAYS]
        self.catch_up()

    def create(self, *options):
        self.readers = []
        self.run_headway("create", "b", *options)

    def catch_up(self):
        last = int(self.run_headway("pub", "b", "t", "0")[0])
        for reader in self.readers:
            reader.wait_until(lambda: reader.out and int(reader.out[-1].split()[0]) >= last, f"event {last}")

    @contextlib.contextmanager
    def load(self):
        writer = self.start("pub", "b", "t", "--json-lines")
        is_over = threading.Event()
        self.steps = threading.Semaphore(0)

        def write():
            while not is_over.wait(0.01):
                # A slow machine would never catch up with a load that has no end.
                if self.steps.acquire(blocking=False):
                    print("1\n" * (EVENTS_A_SECOND // 100), end="", file=writer.process.stdin, flush=True)
            writer.process.stdin.close()

        threading.Thread(target=write, daemon=True).start()
        try:
            yield
        finally:
            is_over.set()
        self.assertEqual(writer.wait_exit(), 0, writer.err)

    def under_load(self, trouble):
        first = self.readers[0]
        with self.load():
            for _ in range(ROUNDS):
                count = len(first.out)
                self.steps.release(100)
                first.wait_until(lambda: len(first.out) > count + EVENTS_A_SECOND / 20, "the load")
                trouble()
                self.catch_up()

    def losses(self):
        """Ends the readers. Each has all ids in order, but where it was told of a loss. Returns the losses of each."""
        self.catch_up()
        self.run_headway("close", "b")
        told = []
        for reader in self.readers:
            self.assertEqual((reader.wait_exit(), reader.err), (0, []))
            lost = [int(line.split()[1]) for line in reader.out]
            for (before, own), number in zip(itertools.pairwise([0, *ids(reader)]), lost):
                self.assertGreater(own, before)
                self.assertIn(number, (own - before - 1, -1), (reader.process.args, own))
            told.append([number for number in lost if number])
        return told

    def assert_losses(self, expected):
        self.assertEqual(self.losses(), [expected] * len(self.readers))

    def test_a_clean_restart_loses_nothing(self):
        self.create()
        self.read()
        self.under_load(self.restart_daemon)
        self.assert_losses([])

    def test_a_crash_is_a_loss_without_a_number(self):
        self.create()
        self.read()
        self.read("session", max_queued=16)
        self.under_load(lambda: self.restart_daemon(signal.SIGKILL))
        self.assert_losses([-1] * ROUNDS)

    def test_a_crash_loses_nothing_of_a_durable_bus(self):
        self.create("--storage=durable")
        self.read()
        self.under_load(lambda: self.restart_daemon(signal.SIGKILL))
        self.assert_losses([])

    def replace_daemon(self):
        with contextlib.closing(self.daemon) as old:
            command = [HEADWAYD, "--replace", "--state-dir", f"{self.folder}/state", "--runtime-dir", f"{self.folder}/run"]
            self.daemon = start_headwayd(command, self.env, errors=subprocess.DEVNULL)
            self.assertEqual(old.wait(PATIENCE), 0)

    def test_a_replacement_loses_nothing(self):
        self.create()
        self.read()
        self.under_load(self.replace_daemon)
        self.assert_losses([])

    def test_a_broken_tcp_connection_loses_nothing(self):
        self.create()
        line = self.open_line()
        self.read(line.uri)
        self.under_load(line.cut)
        self.assert_losses([])

    def test_a_silent_connection_is_replaced(self):
        self.configure("heartbeat-ms=100\n")
        self.create()
        line = self.open_line()
        self.read(line.uri)
        self.wait(lambda: sum(count >= 3 for count in list(line.heartbeats.values())) >= len(WAYS))
        line.silent.update(line.ends)
        self.assert_losses([])

    def flood_stopped_readers(self, seconds):
        for reader in self.readers:
            reader.process.send_signal(signal.SIGSTOP)
        end = time.monotonic() + seconds
        while True:
            self.run_headway("pub", "b", "t", "--lines", stdin=("x" * 2000 + "\n") * 600)
            if time.monotonic() > end:
                break
        for reader in self.readers:
            reader.process.send_signal(signal.SIGCONT)

    def test_a_stopped_reader_is_told_how_many_it_lost(self):
        self.create("--ring-size=50")
        self.read()
        self.read("session", max_queued=16)
        self.flood_stopped_readers(STOP_SECONDS)
        for told in self.losses():
            self.assertGreater(min(told), 0)

    def test_an_evicted_reader_loses_nothing(self):
        self.create()
        self.read(max_queued=16)
        self.flood_stopped_readers(0)
        self.assertRegex(self.run_headway("metrics")[0], r"(?m)^headway_\w*evict\S* [1-9]")
        self.assert_losses([])

    def test_a_killed_reader_repeats_one_event_at_most(self):
        self.run_headway("pub", "b", "t", "--json-lines", stdin="1\n" * KILLS * 1000)
        dice = random.Random(SEED)
        for way in WAYS:
            last = 0
            for uri in itertools.islice(itertools.cycle(("session", "http+" + self.unix_url)), KILLS):
                reader = self.launch(os.environ["READER"], way, uri, "b", "0", f"{self.folder}/{way}")
                reader.wait_lines(dice.randint(1, 10))
                time.sleep(dice.random() / 500)
                reader.stop()
                got = ids(reader)
                self.assertIn(got[0], (last, last + 1))
                self.assertEqual(got, list(range(got[0], got[-1] + 1)))
                last = got[-1]


if __name__ == "__main__":
    main()
