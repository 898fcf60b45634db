#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The first request for a bus that only other machines have."""
import contextlib
import json
import pathlib
import select
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import PROGRAMS, ClusterCase, Machine, main, wait_until
from id_floor import set_floor
from support import long


class LookupTest(ClusterCase):
    def setUp(self):
        super().setUp()
        settings = f"cluster='{self.servers.address()}'\nstorage='cluster'\n"
        self.a, self.b = Machine(self, "a", settings), Machine(self, "b", settings)

    def create(self, bus):
        self.a.request("POST", f"/bus/{bus}/events", {"topic": "t", "data": 7, "retain": True})
        return bus

    def send(self, bus, token=None, query=""):
        peer = self.enterContext(socket.socket(socket.AF_UNIX))
        peer.connect(self.b.daemon.socket)
        peer.settimeout(30)
        header = f"Authorization: Bearer {token}\r\n" if token else ""
        peer.sendall(f"GET /bus/{bus}{query} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n".encode())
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
        self.b.shell(f"headway scheduled {self.create('scheduled')}")
        refusal = self.b.call("PUT", "", {"keepSeconds": 5}, 409)
        self.assertIn("another keep-seconds", refusal["error"])
        self.assertEqual(self.b.request("GET", "/bus/missing/log")[0], 404)
        self.assertIn("no bus", self.b.shell("headway info missing", 1))

    def test_a_subscriber_gets_a_bus_that_another_machine_creates_later(self):
        frames = self.b.follow("?after=0")
        self.assertEqual(next(frames)["type"], "replay_complete")
        self.create("jobs")
        self.assertEqual(next(frames)["type"], "closed")
        self.assertEqual(self.b.replay(), [1])

    def raise_floor(self, machine, floor):
        machine.stop()
        set_floor(f"{machine.folder}/state", floor)
        machine.start()

    def assert_history(self, bus, ids, truncated=None):
        for machine in self.a, self.b:
            page = machine.request("GET", f"/bus/{bus}/log")[1]
            found = [event["id"] for event in page["events"]], page.get("truncated")
            self.assertEqual(found, (ids, truncated), (machine.name, bus))

    def test_a_new_bus_claims_no_loss_on_any_machine(self):
        self.raise_floor(self.a, 50)
        self.assert_history(self.create("new"), [51])
        self.a.call("PUT", "", {"storage": "memory"}, 201)
        self.create("jobs")
        for change in {"storage": "local"}, {"storage": "cluster"}, {"ringSize": 9}:
            self.a.call("PATCH", "", change)
        self.assert_history("jobs", [51])
        self.raise_floor(self.b, 70)
        self.assert_history("jobs", [51])

    @long
    def test_the_cluster_remembers_a_name_that_the_creator_never_had(self):
        self.b.post({})
        self.b.shell("headway close jobs")
        wait_until(lambda: "closed" in self.sql("SELECT state FROM headway.bus"), "the end")
        self.raise_floor(self.a, 50)
        self.assert_history(self.create("jobs"), [51], True)

    @long
    def test_resting_buses_do_not_slow_down_requests(self):
        def revoke(name):
            self.b.request("POST", "/tokens", {"name": name, "rights": "subscribe a"})
            return self.b.request("DELETE", f"/tokens/{name}")

        def create(name, storage="memory", **options):
            return self.b.request("PUT", f"/bus/{name}", {"storage": storage, **options})

        calls = {
            404: lambda name: self.b.request("GET", "/bus/missing"),
            204: revoke,
            201: lambda name: create(name, "local", keepBytes=1 << 20),
        }

        def measure(status, prefix):
            """Returns the median of the processor time that the main thread needs for a call."""
            clock, times = pathlib.Path(f"/proc/{self.b.daemon.pid}/schedstat"), []
            for n in range(21):
                before = int(clock.read_text().split()[0])
                self.assertEqual(calls[status](f"{prefix}{n}")[0], status)
                times.append(int(clock.read_text().split()[0]) - before)
            return sorted(times)[10]

        self.b.join()
        few = {status: measure(status, "few") for status in calls}
        with ThreadPoolExecutor(32) as pool:
            list(pool.map(create, range(15000)))
        self.b.stop()
        self.b.start()
        for status in calls:
            self.assertLess(measure(status, "many"), 3 * few[status] + 1e6, status)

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
    def test_tickets_leave_their_token_room_to_wait(self):
        self.create("jobs")
        token = self.b.shell("headway token create t --allow='subscribe jobs'").strip()
        order = {"bus": "jobs", "origin": "http://localhost"}
        ticket = self.b.request("POST", "/tickets", order, Authorization=f"Bearer {token}")[1]
        with self.stalled_database():
            self.b.daemon.process.send_signal(signal.SIGSTOP)
            waiting = [self.send("jobs", token, f"?ticket={ticket['ticket']}") for _ in range(512)]
            self.b.daemon.process.send_signal(signal.SIGCONT)
            self.assertTrue(select.select(waiting, [], [], 30)[0])
            began = time.monotonic()
            self.assertIn(b" 404 ", self.send("jobs", token).recv(99))
            self.assertGreaterEqual(time.monotonic() - began, 1)

    @long
    def test_a_history_names_the_database_that_is_away(self):
        self.create("jobs")
        self.b.call("GET")
        with self.stalled_database():
            peer = self.send("jobs/log")
            peer.settimeout(60)
            self.assertRegex(peer.recv(999), b"(?s) 503 .*cluster_away")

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
