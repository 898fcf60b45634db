#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The first request for a bus that only other machines have."""
import contextlib
import json
import select
import signal
import socket
import subprocess
import time

from cluster_harness import PROGRAMS, ClusterCase, Machine, main, wait_until
from support import long


class LookupTest(ClusterCase):
    def setUp(self):
        super().setUp()
        settings = f"cluster='{self.servers.address()}'\nstorage='cluster'\n"
        self.a, self.b = Machine(self, "a", settings), Machine(self, "b", settings)

    def create(self, bus):
        self.a.request("POST", f"/bus/{bus}/events", {"topic": "t", "data": 7, "retain": True})
        return bus

    def send(self, bus, token=None):
        peer = self.enterContext(socket.socket(socket.AF_UNIX))
        peer.connect(self.b.daemon.socket)
        peer.settimeout(30)
        header = f"Authorization: Bearer {token}\r\n" if token else ""
        peer.sendall(f"GET /bus/{bus} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n".encode())
        return peer

    @contextlib.contextmanager
    def stalled_database(self):
        command = [f"{PROGRAMS}/psql", "-XqAt", self.servers.first.address()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as psql:
            psql.stdin.write(b"BEGIN; LOCK headway.bus; SELECT 1;\n")
            psql.stdin.flush()
            psql.stdout.readline()
            yield

    def test_the_first_reader_gets_the_events(self):
        self.create("jobs")
        self.assertEqual(self.b.replay(), [1])
        for n, path in enumerate(("/bus/{}", "/bus/{}/log", "/bus/{}/values", "/session/{}")):
            status, answer = self.b.request("GET", path.format(self.create(f"http{n}")))
            self.assertEqual(status, 200, path)
            self.assertRegex(json.dumps(answer), '"data": 7|"lastEventId": 1')
        for command in "log", "info", "get":
            self.assertRegex(
                self.b.shell(f"headway {command} {self.create(command)} --json"),
                '"data":7|"lastEventId":1',
            )
        self.assertEqual(self.b.request("GET", "/bus/missing/log")[0], 404)
        self.assertIn("no bus", self.b.shell("headway info missing", 1))

    def test_a_subscriber_gets_a_bus_that_another_machine_creates_later(self):
        frames = self.b.follow("?after=0")
        self.assertEqual(next(frames)["type"], "replay_complete")
        self.create("jobs")
        self.assertEqual(next(frames)["type"], "closed")
        self.assertEqual(self.b.replay(), [1])

    @long
    def test_requests_wait_for_a_bounded_time_and_in_bounded_numbers(self):
        self.create("jobs")
        token = self.b.shell("headway token create t --allow='subscribe jobs'").strip()
        with self.stalled_database():
            self.b.daemon.process.send_signal(signal.SIGSTOP)
            waiting = [self.send("jobs", token) for _ in range(513)]
            self.b.daemon.process.send_signal(signal.SIGCONT)
            self.assertTrue(select.select(waiting, [], [], 30)[0])
            began, other = time.monotonic(), self.send("jobs")
            self.assertEqual(len(select.select(waiting, [], [], 0)[0]), 1)
            waiting.pop().close()
            for peer in other, *waiting:
                self.assertIn(b" 404 ", peer.recv(99))
                self.assertGreaterEqual(time.monotonic() - began, 1)
        wait_until(lambda: self.b.ask("GET")[0] == 200, "the bus")

    @long
    def test_a_stop_does_not_call_the_bus_missing(self):
        self.create("jobs")
        with self.stalled_database():
            peer = self.send("jobs")
            self.b.request("GET", "/health")
            self.b.daemon.process.send_signal(signal.SIGTERM)
            self.assertIn(b" 503 ", peer.recv(99))
            self.assertEqual(self.b.daemon.process.wait(30), 0)


if __name__ == "__main__":
    main()
