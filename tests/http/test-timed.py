# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values that expire and scheduled events, in each way of publishing over HTTP."""

import http.client
import json
import os
import select
import signal
import time

from daemon_case import DaemonCase, example, main, wait_for
from support import needs

HOUR = 3_600_000


class TimedTest(DaemonCase):
    def post(self, status=200, **members):
        return self.ask("POST", "/bus/b/events", {"topic": "t", "data": 1, **members}, status)

    def values(self):
        answer = self.headwayd.http("GET", "/bus/b/values")
        return {value["topic"] for value in answer.json()} if answer.status == 200 else set()

    def open_lines(self, *lines):
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.putrequest("POST", "/bus/b/events")
        connection.putheader("Authorization", f"Bearer {self.headwayd.token}")
        connection.putheader("Content-Type", "application/x-ndjson")
        connection.putheader("Transfer-Encoding", "chunked")
        text = "".join(json.dumps({"data": 1, **line}) + "\n" for line in lines).encode()
        connection.endheaders(b"%x\r\n%s\r\n" % (len(text), text))
        return connection

    def test_the_answer_says_if_the_token_expires_before_the_event_is_due(self):
        token = self.ask(
            "POST", "/tokens", {"name": "app", "rights": "publish b", "expires": "1h"}, 201
        )["token"]
        expiry = self.ask("GET", "/tokens")[0]["expiresAt"]
        header = {"Authorization": f"Bearer {token}"}
        for at, wanted in (expiry - 1, None), (expiry, expiry):
            event = {"topic": "t", "data": 1, "at": at}
            answers = [
                self.ask("POST", "/bus/b/events", event, **header),
                self.ask("POST", f"/bus/b/topics/t?at={at}", 1, **header),
                self.ask(
                    "POST",
                    "/bus/b/events",
                    event,
                    **header,
                    **{"Content-Type": "application/x-ndjson"},
                ),
            ]
            self.assertEqual([answer.get("tokenExpiresAt") for answer in answers], [wanted] * 3)
        self.assertNotIn("tokenExpiresAt", self.post(at=expiry))
        self.assertEqual(self.ask("GET", "/tokens/app/scheduled"), {"count": 6})
        self.ask("GET", "/tokens/app/scheduled", status=403, **header)

    def test_a_value_expires_after_its_time(self):
        self.post(topic="stays", retain=True, ttlMs=HOUR)
        self.post(retain=True, ttlMs=20)
        self.ask("POST", "/bus/b/topics/u?retain=1&ttlMs=20", 1)
        wait_for(lambda: self.values() == {"stays"}, "the expiry")
        removals = [
            event for event in self.ask("GET", "/bus/b/log")["events"] if event["data"] is None
        ]
        self.assertEqual([event["_meta"]["expired"] for event in removals], ["ttl", "ttl"])

    def test_a_transient_value_ends_with_its_stream(self):
        lines = self.open_lines(
            {"topic": "stays", "retain": True},
            *({"topic": name, "retain": True, "transient": True} for name in "ab"),
        )
        wait_for(lambda: self.values() == {"stays", "a", "b"}, "three values")
        lines.close()
        wait_for(lambda: self.values() == {"stays"}, "the removal")

    def test_events_are_scheduled_listed_replaced_and_cancelled(self):
        self.ask("PUT", "/bus/b", {}, 201)
        now = int(time.time() * 1000)
        self.assertEqual(
            self.post(at=now + HOUR, data="first", key="k", replace=True),
            {"at": now + HOUR, "inMemory": True},
        )
        self.ask(
            "POST",
            f"/bus/b/topics/t?at={now + 3 * HOUR}&replace=1",
            "second",
            **{"Idempotency-Key": "k"},
        )
        self.assertAlmostEqual(
            self.post(delayMs=2 * HOUR, data="keyless")["at"], now + 2 * HOUR, delta=30_000
        )
        first = self.ask("GET", "/bus/b/scheduled?limit=1")
        second = self.ask("GET", f"/bus/b/scheduled?after={first['next']}")
        self.assertEqual(
            [
                (entry.get("key"), entry["event"]["data"])
                for entry in first["events"] + second["events"]
            ],
            [(None, "keyless"), ("k", "second")],
        )
        self.assertEqual((first["more"], second["more"]), (True, False))
        for query in ("", "key=", "all=0", "key=k&all=1"):
            self.ask("DELETE", f"/bus/b/scheduled?{query}", status=400)
        self.assertEqual(
            [
                self.ask("DELETE", f"/bus/b/scheduled?{query}")["count"]
                for query in ("key=k", "key=k", "all=1")
            ],
            [1, 0, 1],
        )

    def test_a_scheduled_line_is_published_when_it_is_due(self):
        lines = self.open_lines(
            {"topic": "later", "delayMs": 300},
            {"topic": "now"},
            {"topic": "never", "delayMs": HOUR},
            {"topic": "too"},
        )
        lines.send(b"0\r\n\r\n")
        answer = json.load(lines.getresponse())
        self.assertEqual(
            (answer["count"], answer["scheduled"], answer["lastId"] - answer["firstId"]), (4, 2, 1)
        )
        self.assertEqual(len(self.ask("GET", "/bus/b/log?topic=later&wait=20")["events"]), 1)

    def test_bad_options_name_the_cause(self):
        for members, said in (
            ({"retain": True, "transient": True}, "ttlMs"),
            ({"ttlMs": 5}, "retain"),
            ({"retain": True, "ttlMs": 0}, "at least 1"),
            ({"delayMs": "4m"}, "milliseconds"),
            ({"delayMs": 1, "at": 1}, "both"),
            ({"delayMs": 2**53 - 1}, "year"),
            ({"replace": True}, "delay"),
        ):
            self.assertIn(said, self.post(400, **members)["error"], members)
        self.ask(
            "POST",
            "/bus/b/events",
            [{"topic": "t", "data": 1, "delayMs": 5}, {"topic": "t", "data": 2}],
            400,
        )
        self.ask("GET", "/bus/b/scheduled?after=x", status=400)
        self.assertEqual(
            self.ask("GET", "/bus/b/log")["events"] + self.ask("GET", "/bus/b/scheduled")["events"],
            [],
        )


class PresenceTest(DaemonCase):
    settings = "http-max-connections=32\n"
    values = TimedTest.values

    def hold(self, topic="t", name="p", status=200, **headers):
        return self.ask(
            "POST",
            f"/bus/b/events?presence={name}",
            {"topic": topic, "data": 1, "retain": True, "transient": True},
            status,
            **headers,
        )

    def poll(self, name="p", token=None):
        """Returns a connection whose poll is waiting.

        Of two polls, the one that headwayd reads first is answered.
        """
        connections = [
            http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
            for _ in range(2)
        ]
        for connection in connections:
            self.addCleanup(connection.close)
            connection.request(
                "PUT",
                f"/presences/{name}?wait=60",
                headers={"Authorization": f"Bearer {token or self.headwayd.token}"},
            )
        ready = select.select([connection.sock for connection in connections], [], [], 10)[0]
        answered, waiting = connections if connections[0].sock in ready else reversed(connections)
        self.assertEqual(answered.getresponse().status, 204)
        return waiting

    @needs("curl")
    def test_the_example_keeps_a_value_until_it_is_stopped(self):
        script = self.start(example("http-api.md", "presences/player"))
        wait_for(
            lambda: self.headwayd.http("GET", "/bus/bar/values").body.count(b"playing"), "the value"
        )
        os.killpg(script.process.pid, signal.SIGKILL)
        wait_for(lambda: self.ask("GET", "/bus/bar/values") == [], "the removal")

    def test_values_end_at_once_with_a_waiting_poll_or_soon_after_the_last_one(self):
        for name in "aborted", "abandoned", "kept":
            self.ask("PUT", f"/presences/{name}", status=201)
            self.hold(name, name)
        self.poll("kept")
        self.ask("PUT", "/presences/abandoned?wait=0.05", status=204)
        self.poll("aborted").close()
        wait_for(lambda: self.values() == {"abandoned", "kept"}, "the first removal")
        wait_for(lambda: self.values() == {"kept"}, "the second removal")
        self.assertIn("PUT /presences", self.hold("t", "abandoned", 503)["error"])
        self.ask(
            "POST",
            "/bus/b/events?presence=abandoned",
            {"topic": "t", "data": 1, "retain": True, "ttlMs": HOUR},
        )
        self.ask("PUT", "/presences/abandoned", status=201)

    def test_a_presence_is_private_and_ends_with_its_token(self):
        token = self.ask("POST", "/tokens", {"name": "player", "rights": "publish b"}, 201)["token"]
        header = {"Authorization": f"Bearer {token}"}
        self.ask("PUT", "/bus/b", status=201)
        self.ask("PUT", "/presences/p", status=201, **header)
        self.hold(**header)
        self.hold("other", status=503)
        poll = self.poll(token=token)
        header["Authorization"] = "Bearer " + self.ask("POST", "/tokens/player/renew")["token"]
        self.assertEqual(poll.getresponse().status, 401)
        wait_for(lambda: self.values() == set(), "the removal")
        for _ in range(2):
            self.ask("PUT", "/presences/p?wait=0", status=201, **header)
            header["Authorization"] = "Bearer " + self.ask("POST", "/tokens/player/renew")["token"]

    def test_a_restored_value_replaces_only_a_transient_one(self):
        self.ask("PUT", "/presences/p", status=201)
        event = {"topic": "t", "data": 1, "retain": True}
        restored = {**event, "transient": True, "restore": True}
        self.assertEqual(
            [
                self.ask("POST", "/bus/b/events?presence=p", body)
                for body in (restored, restored, event, restored)
            ],
            [{"id": 1}, {"id": 2}, {"id": 3}, {"id": 3, "duplicate": True}],
        )
        for body in {**event, "restore": True}, [restored, restored]:
            self.assertIn(
                "restore", self.ask("POST", "/bus/b/events?presence=p", body, 400)["error"]
            )

    def test_a_waiting_poll_does_not_delay_a_stop(self):
        self.ask("PUT", "/presences/p", status=201)
        poll = self.poll()
        self.headwayd.process.terminate()
        self.assertEqual(poll.getresponse().status, 503)

    def test_limits_and_bad_requests(self):
        for path, said in (
            ("a%20b", "1 to 128"),
            ("a:b", "1 to 128"),
            ("x" * 129, "1 to 128"),
            ("p?wait=61", "0 to 60"),
        ):
            self.assertIn(said, self.ask("PUT", f"/presences/{path}", status=400)["error"])
        self.ask("GET", "/presences/p", status=405)
        self.hold(name="", status=400)
        for number in range(32):
            self.ask("PUT", f"/presences/{number}", status=201)
        self.assertIn(
            "http-max-connections", self.ask("PUT", "/presences/more", status=429)["error"]
        )
        self.poll("0").close()
        wait_for(lambda: self.headwayd.http("PUT", "/presences/more").status == 201, "room")


if __name__ == "__main__":
    main()
