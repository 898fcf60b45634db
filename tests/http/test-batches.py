# SPDX-License-Identifier: LGPL-2.1-or-later
"""`POST /batches` treats each line like a request to the route of its bus."""

import contextlib
import gzip
import http.client
import json
import pathlib
import re
import signal
import socket
import struct

import harness
from daemon_case import DaemonCase, example, main, wait_for
from support import needs
from support.batches import NDJSON, SLOW_GUARD, batch, encode, has_guard, ids, read, send
from support.headwayd import UnixConnection


class Case(DaemonCase):
    def setUp(self):
        super().setUp()
        self.token = self.create_token("worker", "publish a*\npublish slow\npublish narrow only")

    def create_token(self, name, rights):
        return self.ask("POST", "/tokens", {"name": name, "rights": rights}, 201)["token"]

    def connect(self):
        peer = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=harness.PATIENCE)
        return self.enterContext(contextlib.closing(peer))

    def send(self, body, path="/batches", connection=None, **headers):
        headers = {"Authorization": f"Bearer {self.token}", **headers}
        return self.enterContext(send(connection or self.connect(), body, path, **headers))

    def results(self, *lines, **options):
        results = read(self.send(encode(lines), **options))
        self.assertEqual([*results], [*range(1, len(lines) + 1)])
        return [*results.values()]

    def send_unread(self, body, version="1.1"):
        """Returns a socket with a small buffer, whose answer has not been read."""
        peer = self.enterContext(socket.socket())
        peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        peer.settimeout(harness.PATIENCE)
        peer.connect(("127.0.0.1", self.headwayd.port))
        head = (
            f"POST /batches HTTP/{version}\r\nHost: 127.0.0.1:{self.headwayd.port}\r\n"
            f"Authorization: Bearer {self.token}\r\nContent-Type: {NDJSON}\r\n"
            f"Content-Length: {len(body)}\r\n\r\n"
        )
        peer.sendall(head.encode() + body)
        return peer

    def stored(self, bus):
        return [event["data"] for event in self.ask("GET", f"/bus/{bus}/log")["events"]]

    def metrics(self, pattern):
        text = self.headwayd.http("GET", "/metrics").body.decode()
        found = re.findall(rf"(?m)^(headway_(?:{pattern})\S*) (\S+)$", text)
        return {name: float(value) for name, value in found}

    def start_guard(self, command=SLOW_GUARD):
        self.ask("PUT", "/bus/slow", status=201)
        self.start(command)
        wait_for(lambda: has_guard(UnixConnection(self.environment["S"])), "the guard")

    def open_guard(self):
        (self.folder / "open").touch()


class LineTest(Case):
    settings = "event-max-bytes=8000\n"

    def test_lines_publish_to_buses_of_any_storage(self):
        self.ask("PUT", "/bus/a1", {"storage": "durable"}, 201)
        lines = batch("a1", 1, 2), batch("a2", "é\n"), batch("a3")
        self.assertEqual(self.results(*lines), [ids(1, 2), ids(1), {"count": 0}])
        self.assertEqual([self.stored("a1"), self.stored("a2")], [[1, 2], ["é\n"]])
        self.assertEqual(self.ask("GET", "/bus/a2/log")["events"][0]["principal"], "token:worker")

    def test_results_metrics_and_journal_are_those_of_the_route_of_the_bus(self):
        good = {"topic": "t", "data": 1}
        cases = [
            ("a", [good, good]),
            ("a", [good, {"data": 1}]),
            ("a", [good, {**good, "topic": "*"}]),
            ("a", [{**good, "data": "x" * 9000}]),
            ("a", [good] * 4097),
            ("a", [{**good, "principal": "other"}]),
            ("a", [{**good, "retain": True, "transient": True}]),
            ("a", [good, {**good, "delayMs": 60000}]),
            ("narrow", [{**good, "topic": "only"}, good]),
            ("forbidden", [good]),
        ]

        def alone(bus, events):
            answer = self.send(
                json.dumps(events).encode(), f"/bus/{bus}/events", Content_Type="application/json"
            )
            return {
                **json.load(answer),
                **({"status": answer.status} if answer.status > 200 else {}),
            }

        def observe():
            counters = self.metrics("publish_rejected|events_published|access_decisions|security")
            self.headwayd.end()
            journal = pathlib.Path(self.headwayd.log).read_text(encoding="utf-8")
            return counters, sorted(
                re.findall("security: (.*)", re.sub(r"within \S+ \w+", "", journal))
            )

        expected = [alone(*case) for case in cases]
        counters, journal = observe()
        self.assertEqual([result.get("index") for result in expected[:4]], [None, 1, 1, 0])
        self.assertTrue(any("status 400" in line for line in journal), journal)
        self.setUp()
        lines = [{"bus": bus, "events": events} for bus, events in cases]
        self.assertEqual(self.results(*lines), expected)
        self.assertEqual(observe(), (counters, journal))

    def test_a_malformed_line_fails_alone(self):
        malformed = [
            *("{", "[]", "1", '{"bus":"a","bus":"a","events":[]}'),
            *({"bus": "a"}, {"events": []}, {"bus": 1, "events": []}, {"bus": "a", "events": {}}),
            *(batch("a/b", 1), batch("a\0b", 1), batch("a", 1, more=1)),
            *(batch("a", 1, key="a b"), batch("a", 1, key=1)),
            {"bus": "a", "events": [{"topic": "t", "data": 1, "key": "k"}]},
            {"bus": "a", "events": [1]},
        ]
        *refused, last = self.results(*malformed, batch("a", 2))
        self.assertEqual([result["status"] for result in refused], [400] * len(malformed))
        self.assertEqual((last, self.stored("a")), (ids(1), [2]))

    def test_blank_lines_have_no_result_but_count(self):
        body = b"\n" + encode([batch("a", 1)]) + b"\n \r\n" * 300
        self.assertEqual(read(self.send(body)), {2: ids(1)})

    def test_each_line_has_its_own_key_even_after_a_crash(self):
        def send_round(number, **headers):
            return self.results(*(batch(b, number, key=f"k.{number}") for b in buses), **headers)

        buses = "a1", "a2"
        for bus in buses:
            self.ask("PUT", f"/bus/{bus}", {"storage": "durable"}, 201)
        for number in range(3):
            self.assertEqual(send_round(number, Prefer="chained-keys"), [ids(number + 1)] * 2)
        self.headwayd.restart(signal.SIGKILL)
        lines = batch("a1", 2, key="k.2"), batch("a2", 1, key="k.1"), batch("a2", 9, key="k.2")
        repeated, *reused = self.results(*lines, Prefer="chained-keys")
        self.assertEqual(repeated, {**ids(3), "duplicate": True})
        self.assertEqual([result["code"] for result in reused], ["key_reused"] * 2)
        self.assertEqual([*map(self.stored, buses)], [[0, 1, 2]] * 2)

    def test_scheduled_events_and_transient_values_work(self):
        self.ask("PUT", "/presences/p", status=201, Authorization=f"Bearer {self.token}")
        event = {"topic": "t", "data": 1}
        scheduled, transient = self.results(
            {"bus": "a1", "events": [{**event, "delayMs": 60000}]},
            {"bus": "a2", "events": [{**event, "retain": True, "transient": True}]},
            path="/batches?presence=p",
        )
        self.assertEqual(scheduled["at"], self.ask("GET", "/bus/a1/scheduled")["events"][0]["at"])
        self.assertEqual(transient, ids(1))

    def test_rights_follow_the_bus_of_each_line(self):
        lines = [batch(bus, 1) for bus in ("a", "b", "narrow", "a", "narrow", "b", "a")]
        statuses = [result.get("status") for result in self.results(*lines)]
        self.assertEqual(statuses, [None, 403, 403, None, 403, 403, None])

    @needs("curl")
    def test_the_example_of_the_manual(self):
        printed = self.shell(example("http-api.md", "localhost/batches")).splitlines()
        shown = example("http-api.md", '"line":2').splitlines()
        printed = [re.sub(r'"error":".*?(?<!\\)"', '"error":"…"', line) for line in printed]
        self.assertCountEqual(printed, shown)


class RateTest(Case):
    settings = "principal-events-per-second=100\n"

    def test_a_rate_limit_refuses_only_the_lines_of_its_bus(self):
        self.results(batch("a1"), batch("a1", 1), batch("a2", 1))
        *flood, other = self.results(*[batch("a1", *range(90))] * 20, batch("a2", 2))
        self.assertEqual(other, ids(2))
        refused = next(result for result in flood if "status" in result)
        self.assertEqual((refused["status"], refused["code"]), (429, "rate_limited"))
        self.assertEqual((refused["retryAfter"], refused["retryAfterMs"] > 0), (1, True))


class RequestTest(Case):
    def test_a_refused_request_publishes_nothing(self):
        body = encode([batch("a", 1)])
        for status, sent, options in (
            (400, b"", {}),
            (413, body * 1025, {}),
            (413, gzip.compress(body + b" " * (512 << 10)), {"Content_Encoding": "gzip"}),
            (400, body, {"Content_Encoding": "gzip"}),
            (415, body, {"Content_Type": "application/json"}),
            (415, body + b"\xe9", {"Content_Type": f"{NDJSON}; charset=nonesuch"}),
            (400, body, {"Idempotency_Key": "k"}),
            (400, body, {"path": "/batches?seed=1"}),
            (404, body, {"path": "/batches/a"}),
            (401, body, {"Authorization": "Bearer wrong"}),
        ):
            self.assertEqual(self.send(sent, **options).status, status, options)
        self.assertEqual(self.send(b"", Content_Length=str((512 << 10) + 1)).status, 413)
        self.ask("GET", "/batches", status=405)
        self.ask("GET", "/bus/a", status=404)

    def test_a_ticket_is_refused(self):
        origin = "https://example.org"
        ticket = self.ask("POST", "/tickets", {"bus": "a", "origin": origin})["ticket"]
        body = encode([batch("a", 1)])
        for options in {"path": f"/batches?ticket={ticket}"}, {"Authorization": f"Bearer {ticket}"}:
            answer = self.send(body, Origin=origin, **options)
            self.assertEqual((answer.status, json.load(answer)["code"]), (403, "not_authorized"))
        self.assertEqual(sum(self.metrics("publish_rejected").values()), 2)

    def test_the_largest_request_is_published(self):
        line = json.dumps(batch("a", 1)).ljust(511)
        first_ids = [result["firstId"] for result in self.results(*[line] * 1024)]
        self.assertEqual(sorted(first_ids), [*range(1, 1025)])

    def test_compression_a_byte_order_mark_and_any_line_ending_are_accepted(self):
        line = json.dumps(batch("a", 1))
        body = gzip.compress(f"\ufeff{line}\r\n{line}".encode())
        self.assertEqual([*read(self.send(body, Content_Encoding="gzip"))], [1, 2])
        self.assertEqual(self.stored("a"), [1, 1])


class SlowTest(Case):
    def test_a_slow_guard_holds_only_its_own_line(self):
        self.start_guard()
        self.ask("PUT", "/bus/a1", {"storage": "durable"}, 201)
        connection = self.connect()
        lines = batch("slow", 1), batch("a1", 1), batch("forbidden", 1), batch("a2", 1)
        answer = self.send(encode(lines), connection=connection)
        self.assertEqual([*read(answer, 3)], [2, 3, 4])
        self.assertEqual(self.results(batch("a1", 2)), [ids(2)])
        self.open_guard()
        self.assertEqual(read(answer), {1: ids(1)})
        self.assertEqual(self.results(batch("a1", 3), connection=connection), [ids(3)])

    def test_http_1_0_gets_results_as_they_come(self):
        self.start_guard()
        peer = self.send_unread(encode([batch("slow", 1), batch("a", 1)]), "1.0")
        answer = self.enterContext(http.client.HTTPResponse(peer))
        answer.begin()
        self.assertEqual((answer.chunked, read(answer, 1)), (False, {2: ids(1)}))
        self.open_guard()
        self.assertEqual(read(answer), {1: ids(1)})

    def test_a_guard_denies_only_its_own_line(self):
        self.start_guard("exec headway handle slow --phase=pre --name=guard -- false")
        denied, other = self.results(batch("slow", 1), batch("a", 1))
        self.assertEqual((denied["code"], other, self.stored("slow")), ("denied", ids(1), []))

    def test_a_stop_answers_the_lines_that_wait(self):
        self.start_guard()
        answer = self.send(encode([batch("slow", 1), batch("a", 1)]))
        self.assertEqual(read(answer, 1), {2: ids(1)})
        self.headwayd.end()
        self.assertEqual(read(answer)[1]["status"], 503)

    def test_a_slow_line_does_not_keep_the_charge_of_its_request(self):
        self.start_guard()
        body = encode([batch("slow", 1), json.dumps(batch("a", 1)).ljust(500_000)])
        # Together, these bodies are larger than the 16 MiB that a token may have.
        for number in range(40):
            self.assertEqual(read(self.send(body), 1), {2: ids(number + 1)})

    def test_waiting_lines_stay_charged_after_their_client_has_left(self):
        self.start_guard()
        body = encode([json.dumps(batch("slow", 1)).ljust(500_000), batch("a", 1)])
        for _ in range(33):
            peer = self.send_unread(body)
            self.assertIn(b" 200 ", peer.recv(4096))
            peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            peer.close()
        # The body fits, but not with the charge for its lines.
        many = encode([batch("a", 1)] * 1024)
        refused = self.send(many)
        self.assertEqual((refused.status, refused.headers["Retry-After"]), (503, "1"))
        self.assertEqual(len(self.stored("a")), 33)
        other = self.create_token("other", "publish a")
        self.assertEqual(len(read(self.send(many, Authorization=f"Bearer {other}"))), 1024)
        self.open_guard()
        wait_for(lambda: self.send(many).status == 200, "room for the request")


class UnreadTest(Case):
    def test_results_that_are_not_read_are_charged(self):
        topics = " ".join(f"{number}{'t' * 200}" for number in range(3))
        self.token = self.create_token("narrow", f"publish * {topics}")
        # Each refusal names the bus and the allowed topics. A Unix socket has a small buffer.
        body = encode([batch("b" * 255, 1)] * 1024)
        answers = []
        while not answers or answers[-1].status == 200:
            self.assertLess(len(answers), 120, "64 MiB of results have not been charged")
            connection = self.enterContext(
                contextlib.closing(UnixConnection(self.environment["S"]))
            )
            answers.append(self.send(body, connection=connection))
        refused = answers.pop()
        self.assertEqual(refused.status, 503)
        self.assertIn("unread answers", json.load(refused)["error"])
        # In a slow run, headwayd may have closed the oldest connections for being idle.
        for answer in answers[-8:]:
            self.assertEqual(len(read(answer)), 1024)
        self.assertEqual(self.send(body).status, 200)


if __name__ == "__main__":
    main()
