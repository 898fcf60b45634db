# SPDX-License-Identifier: LGPL-2.1-or-later
"""The routes of consumer groups. tests/groups covers how jobs are scheduled."""

import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor

from daemon_case import DaemonCase, example, main, wait_for
from support import needs

GROUP = "/bus/b/groups/g"
COUNTERS = ("waiting", "inFlight", "retrying", "done", "failed", "lost")


class GroupCase(DaemonCase):
    def take(self, **body):
        return self.ask("POST", f"{GROUP}/take", {"waitMs": 0, **body})["jobs"]

    def settle(self, action, jobs, status=204, **body):
        return self.ask(
            "POST",
            f"{GROUP}/{action}",
            {"receipts": [job["receipt"] for job in jobs], **body},
            status,
        )

    def assert_counts(self, **counts):
        group = self.ask("GET", GROUP)
        self.assertEqual({name: group[name] for name in COUNTERS if group[name]}, counts)

    def begin(self, path, body, **headers):
        """A request that waits, once headwayd has read it."""
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request(
            "POST", path, body, {"Authorization": f"Bearer {self.headwayd.token}", **headers}
        )
        for _ in range(2):
            self.ask("GET", "/health")
        return connection


class RouteTest(GroupCase):
    def test_a_group_is_created_described_and_deleted(self):
        self.publish(1, 2, topic="a.x")
        options = {
            "topics": ["a.*"],
            "types": ["message"],
            "from": "oldest",
            "by": "topic",
            "ordered": True,
            "attempts": 3,
            "retryMs": 5,
        }
        self.assertLessEqual(options.items(), self.ask("PUT", GROUP, options, 201).items())
        self.assertEqual(self.ask("PUT", GROUP, {"attempts": 4})["attempts"], 4)
        self.assertEqual(self.ask("PUT", GROUP, {"by": "principal"}, 409)["code"], "group_exists")
        self.assertEqual(self.ask("PUT", "/bus/b/groups/h", status=201)["topics"], [])
        self.assertEqual([group["name"] for group in self.ask("GET", "/bus/b/groups")], ["g", "h"])
        wait_for(
            lambda: self.ask("GET", "/bus/b")["jobs"]["waiting"] == 4, "the count of both groups"
        )
        self.ask("DELETE", GROUP, status=204)
        self.assertEqual(self.ask("GET", GROUP, status=404)["code"], "no_such_group")
        self.assertEqual(
            self.headwayd.http("DELETE", "/bus/b").headers["Headway-Unfinished-Jobs"], "2"
        )

    def test_jobs_are_taken_and_settled(self):
        self.publish(*range(5))
        (first,) = self.take()
        self.assertEqual(
            (first["attempt"], first["event"]["id"], first["event"]["data"]), (1, 1, 0)
        )
        jobs = self.take(max=9, ack=[first["receipt"]], worker="w")
        self.assert_counts(inFlight=4, done=1)
        self.settle("ack", jobs[:1])
        self.settle("nack", jobs[1:2], delayMs=60_000)
        self.settle("nack", jobs[2:3], release=True)
        self.assertEqual(
            self.settle("extend", jobs[2:], 200, leaseMs=5000, worker="w"),
            {"expired": [jobs[2]["receipt"]], "cancelled": []},
        )
        self.assert_counts(waiting=1, inFlight=1, retrying=1, done=2)
        self.assertEqual(
            [(job["event"]["data"], job["attempt"]) for job in self.take(max=9)], [(3, 1)]
        )

    def test_dead_letters_are_paged_retried_and_discarded(self):
        self.publish(*range(4))
        self.settle("nack", self.take(max=4), retry=False, reason='a "bad"\nday')
        page = self.ask("GET", f"{GROUP}/failed?limit=3")
        self.assertEqual(
            (page["jobs"][0]["reason"], page["jobs"][0]["attempts"], page["next"], page["more"]),
            ('a "bad"\nday', 1, 3, True),
        )
        page = self.ask("GET", f"{GROUP}/failed?after=3")
        self.assertEqual(
            ([job["event"]["data"] for job in page["jobs"]], page["more"]), ([3], False)
        )
        for body in (None, {}, {"all": False}, {"all": True, "ids": [1]}):
            self.ask("POST", f"{GROUP}/failed/discard", body, 400)
        for action, body, count in (
            ("discard", {"ids": []}, 0),
            ("discard", {"ids": [1, 9]}, 1),
            ("retry", {"all": True}, 3),
        ):
            self.assertEqual(self.ask("POST", f"{GROUP}/failed/{action}", body), {"count": count})
        self.assert_counts(waiting=3)
        self.assertEqual(self.ask("GET", GROUP)["cancelled"], 1)

    def test_bad_requests_name_the_cause_and_change_nothing(self):
        self.ask("POST", f"{GROUP}/take", status=404)
        self.publish(1)
        for method, path, body, said in (
            ("PUT", "", {"topic": ["a"]}, "topics"),
            ("PUT", "", {"attempts": "3"}, "integer"),
            ("PUT", "", {"attempts": -1}, "integer"),
            ("PUT", "", {"attempts": 0}, "1000"),
            ("PUT", "", [], "object"),
            ("PUT", "%00x", {}, "name"),
            ("POST", "/take", {"max": 1025}, "1024"),
            ("POST", "/take", {"waitMs": 20_001}, "20000"),
            ("POST", "/take", {"worker": ""}, "96"),
            ("POST", "/take?max=2", {}, "max"),
        ):
            self.assertIn(said, self.ask(method, GROUP + path, body, 400)["error"], (path, body))
        self.assertEqual(self.ask("GET", "/bus/b/groups"), [])
        jobs = self.take()
        self.assertIn("receipts", self.ask("POST", f"{GROUP}/ack", {}, 400)["error"])
        self.settle("ack", jobs + [{"receipt": "junk!"}], 400)
        self.assert_counts(inFlight=1)
        self.assertEqual(
            self.headwayd.http("POST", GROUP).headers["Allow"], "GET, HEAD, PUT, DELETE"
        )
        self.assertEqual(
            self.headwayd.http("POST", "/bus/b/scheduled").headers["Allow"], "GET, HEAD, DELETE"
        )
        self.ask("POST", f"{GROUP}/other", status=404)

    def test_the_description_of_a_group_can_be_put_back(self):
        self.publish(1)
        self.ask("PUT", "/bus/r", status=201)
        for group, options in (
            ("all", {}),
            ("some", {"topics": ["t"], "types": ["message"], "rate": "5/s", "reportTo": "r"}),
        ):
            described = self.ask("PUT", f"/bus/b/groups/{group}", options, 201)
            for name, status in ((group, 200), (f"{group}-copy", 201)):
                answer = self.ask(
                    "PUT", f"/bus/b/groups/{name}", {**described, "attempts": 3, "done": 9}, status
                )
                self.assertEqual(
                    [answer[member] for member in ("name", "topics", "types", "attempts", "done")],
                    [name, described["topics"], described["types"], 3, 0],
                )

    def test_an_empty_list_of_topics_widens_nothing(self):
        self.publish(1)
        token = (
            "Bearer "
            + self.ask("POST", "/tokens", {"name": "w", "rights": "work b t"}, 201)["token"]
        )
        self.ask("PUT", GROUP, {"topics": []}, 403, Authorization=token)
        self.ask("PUT", GROUP, {"topics": ["t"]}, 201, Authorization=token)
        self.ask("PUT", GROUP, {"topics": []}, 409)

    @needs("curl")
    def test_taking_needs_the_permission_to_work(self):
        self.publish(1)
        self.ask("PUT", GROUP, status=201)
        reader, worker = (
            f"Bearer {self.shell(f'headway token create {verb} {verb} b')}"
            for verb in ("subscribe", "work")
        )
        ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": "https://a.example"})["ticket"]
        self.ask("POST", f"{GROUP}/take", status=403, Authorization=reader)
        self.ask("POST", f"{GROUP}/take?ticket={ticket}", status=403, Origin="https://a.example")
        self.assertIn(
            "origin_refused",
            self.shell(
                f"curl -s --unix-socket $S -H 'Origin: https://a.example' -d '' localhost{GROUP}/take"
            ),
        )
        self.assertEqual(len(self.ask("POST", f"{GROUP}/take", Authorization=worker)["jobs"]), 1)
        self.ask("POST", f"{GROUP}/failed/discard", {"all": True}, 403, Authorization=worker)
        waiting = self.begin(f"{GROUP}/take", "", Authorization=worker)
        self.shell("headway token revoke work")
        self.assertEqual(waiting.getresponse().status, 401)


class WaitTest(GroupCase):
    def test_a_client_that_leaves_gets_no_job(self):
        self.ask("PUT", "/bus/b", status=201)
        gone, half, patient = (self.begin(f"{GROUP}/take", "") for _ in range(3))
        gone.close()
        half.sock.shutdown(socket.SHUT_WR)
        self.assertEqual(json.load(half.getresponse()), {"jobs": [], "lost": 0})
        self.publish(1, 2)
        self.assertEqual(
            [job["event"]["data"] for job in json.load(patient.getresponse())["jobs"]], [1]
        )
        self.assert_counts(waiting=1, inFlight=1)

    def ask_and_half_close(self, path):
        peer = self.enterContext(socket.create_connection(("127.0.0.1", self.headwayd.port), 20))
        # With TCP_CORK, the request and the end of the input arrive together.
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        peer.sendall(
            f"GET {path} HTTP/1.0\r\nAuthorization: Bearer {self.headwayd.token}\r\n\r\n".encode()
        )
        peer.shutdown(socket.SHUT_WR)
        answer = http.client.HTTPResponse(peer)
        answer.begin()
        return answer.status, json.load(answer)

    def test_a_client_that_half_closes_gets_its_list_but_does_not_wait(self):
        self.ask("PUT", "/bus/b", status=201)
        self.ask("PUT", GROUP, status=201)
        for _ in range(3):
            self.ask("POST", "/bus/b/events", [{"topic": "a", "data": 1}] * 4000)
        self.publish(1, topic="b.x")
        for path in "/bus/b/jobs?topic=b.*", "/bus/b/jobs?topic=b.x":
            self.assertEqual(self.ask_and_half_close(path), (200, self.ask("GET", path)))
        status, answer = self.ask_and_half_close("/bus/b/jobs?id=1&wait=60s")
        self.assertEqual((status, answer["finished"]), (200, False))

    def test_the_option_json_of_d_bus_is_no_parameter(self):
        self.ask("PUT", "/bus/b", status=201)
        self.assertIn('"json"', self.ask("GET", "/bus/b/jobs?json=1", status=400)["error"])

    def test_a_wait_ends_with_the_group_the_bus_or_headwayd(self):
        self.ask("PUT", "/bus/b", status=201)
        self.assertIs(self.ask("POST", f"{GROUP}/take", {"untilEmpty": True})["empty"], True)
        for end, status in (
            (lambda: self.headwayd.http("DELETE", GROUP), 404),
            (self.headwayd.restart, 503),
            (lambda: self.headwayd.http("DELETE", "/bus/b"), 410),
        ):
            waiting = self.begin(f"{GROUP}/take", "")
            end()
            self.assertEqual(waiting.getresponse().status, status)


class FullBusTest(GroupCase):
    def setUp(self):
        super().setUp()
        bus = self.ask(
            "PUT", "/bus/b", {"storage": "durable", "whenFull": "refuse", "keepBytes": 2**20}, 201
        )
        self.assertEqual(bus["whenFull"], "refuse")
        self.ask("PUT", GROUP, status=201)

    def test_a_publish_is_refused_until_jobs_are_done(self):
        self.ask("POST", "/bus/b/topics/t", "x" * 400_000)
        answer = self.headwayd.http("POST", "/bus/b/topics/t", "x" * 400_000)
        self.assertEqual(
            (answer.status, answer.json()["code"], answer.headers["Retry-After"]),
            (429, "bus_full", "1"),
        )
        self.assertRegex(answer.json()["error"], 'group "g".*keep-bytes')
        self.ask("POST", "/bus/b/topics/t", "x" * (2**20 - 10), 413)
        self.settle("ack", self.take())
        self.ask("POST", "/bus/b/topics/t", "x" * 400_000)

    def test_lines_wait_for_room(self):
        lines = "".join(
            json.dumps({"topic": "t", "data": [number, "x" * 3000]}) + "\n" for number in range(600)
        )
        publisher = self.begin("/bus/b/events", lines, **{"Content-Type": "application/x-ndjson"})
        wait_for(lambda: self.ask("GET", GROUP)["waiting"] > 100, "a backlog")
        self.assertLess(self.ask("GET", GROUP)["waiting"], 200)
        jobs, seen = [], []
        while len(seen) < 600:
            jobs = self.take(max=1024, waitMs=10_000, ack=[job["receipt"] for job in jobs])
            self.assertTrue(jobs)
            seen += [job["event"]["data"][0] for job in jobs]
        self.assertEqual(
            (seen, json.load(publisher.getresponse())["count"]), (list(range(600)), 600)
        )


class ConditionTest(GroupCase):
    ABSENT = {"If-None-Match": "*"}
    PRESENT = {"If-Match": "*"}

    def refuse(self, method, path, body, headers):
        self.assertEqual(
            self.ask(method, path, body, 412, **headers)["code"], "precondition_failed"
        )

    def test_a_put_can_demand_that_its_target_is_absent_or_present(self):
        for path, body, created, kept in (
            ("/bus/b", {}, 201, 200),
            ("/bus/d", {"storage": "durable"}, 201, 200),
            ("/session/s", {}, 201, 200),
            (GROUP, {}, 201, 200),
            ("/bus/d/groups/g", {}, 201, 200),
            ("/bus/b/snapshot", {"a": 1}, 204, 204),
            ("/presences/p?wait=0", None, 201, 204),
        ):
            with self.subTest(path):
                self.refuse("PUT", path, body, self.PRESENT)
                self.refuse("PUT", path, body, self.PRESENT | self.ABSENT)
                self.ask("PUT", path, body, created, **self.ABSENT)
                self.refuse("PUT", path, body, self.ABSENT)
                self.ask("PUT", path, body, kept, **self.PRESENT)
                self.ask("PUT", path, body, kept, **{"If-None-Match": '"*"'})

    def test_a_failed_condition_changes_nothing(self):
        self.ask("PUT", "/bus/b", {"ringSize": 9}, 201)
        self.ask("PUT", GROUP, {"attempts": 3}, 201)
        before = self.ask("GET", "/bus/b"), self.ask("GET", GROUP)
        tagged = {"If-Match": '"a", W/"*"'}
        for request in (
            ("PUT", GROUP, {"attempts": 9}),
            ("PUT", GROUP, {"topics": ["other"]}),
            ("DELETE", GROUP, None),
            ("PUT", "/bus/b", {"ringSize": 8}),
            ("PATCH", "/bus/b", {"ringSize": 8}),
            ("DELETE", "/bus/b", None),
            ("PUT", "/bus/b/topics/t?retain=1", 1),
        ):
            for headers in self.ABSENT, tagged:
                self.refuse(*request, headers)
        for path in "/bus/b/events", "/batches", f"{GROUP}/take", "/tokens", "/tickets":
            self.refuse("POST", path, {"topic": "t", "data": 1}, tagged)
        self.assertEqual((self.ask("GET", "/bus/b", **tagged), self.ask("GET", GROUP)), before)
        self.assertEqual(self.ask("PUT", GROUP, {"attempts": 9}, **self.PRESENT)["attempts"], 9)
        self.ask("DELETE", GROUP, None, 204, **self.PRESENT)

    def test_a_condition_hides_no_missing_route_or_bus(self):
        self.publish(1)
        for method, path, status in (
            ("DELETE", "/bus/missing", 404),
            ("PUT", "/bus/missing/snapshot", 404),
            ("DELETE", "/bus/missing/groups/g", 404),
            ("PUT", "/bus/b/nothing", 404),
            ("PUT", "/nothing", 404),
            ("OPTIONS", "/bus/b/events", 200),
        ):
            answer = self.headwayd.http(method, path, **{"If-Match": '"1"'})
            self.assertEqual(answer.status, status, path)

    def test_only_one_of_several_creators_wins(self):
        def put(path, body):
            return self.headwayd.http("PUT", path, body, **self.ABSENT).status

        self.publish(1)
        with ThreadPoolExecutor(8) as pool:
            statuses = list(pool.map(lambda _: put("/bus/d", {"storage": "durable"}), range(8)))
            self.assertEqual(sorted(statuses), [201] + [412] * 7)
            # The first group of the bus b waits for a move to the disk.
            for path in GROUP, "/bus/d/groups/g":
                statuses = list(pool.map(put, [path] * 8, [{"attempts": n + 1} for n in range(8)]))
                self.assertEqual(sorted(statuses), [201] + [412] * 7)
                self.assertEqual(self.ask("GET", path)["attempts"], statuses.index(201) + 1)

    @needs("curl")
    def test_the_example_of_the_manual_creates_only_once(self):
        self.ask("PUT", "/bus/builds", {}, 201)
        script = example("http-api.md", "-H 'If-None-Match")
        self.assertEqual(json.loads(self.shell(script))["attempts"], 3)
        self.assertEqual(json.loads(self.shell(script))["code"], "precondition_failed")


if __name__ == "__main__":
    main()
