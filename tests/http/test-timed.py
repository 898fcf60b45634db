# SPDX-License-Identifier: LGPL-2.1-or-later
"""Values that expire and scheduled events, in each way of publishing over HTTP."""

import http.client
import json
import time

from daemon_case import DaemonCase, main, wait_for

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

    def test_a_value_expires_after_its_time(self):
        self.post(topic="stays", retain=True, ttlMs=HOUR)
        self.post(retain=True, ttlMs=20)
        self.ask("POST", "/bus/b/topics/u?retain=1&ttlMs=20", 1)
        wait_for(lambda: self.values() == {"stays"}, "the expiry")
        removals = [event for event in self.ask("GET", "/bus/b/log")["events"] if event["data"] is None]
        self.assertEqual([event["_meta"]["expired"] for event in removals], ["ttl", "ttl"])

    def test_a_transient_value_ends_with_its_stream(self):
        lines = self.open_lines({"topic": "stays", "retain": True}, *({"topic": name, "retain": True, "transient": True} for name in "ab"))
        wait_for(lambda: self.values() == {"stays", "a", "b"}, "three values")
        lines.close()
        wait_for(lambda: self.values() == {"stays"}, "the removal")

    def test_events_are_scheduled_listed_replaced_and_cancelled(self):
        now = int(time.time() * 1000)
        self.assertEqual(self.post(at=now + HOUR, data="first", key="k", replace=True), {"at": now + HOUR})
        self.ask("POST", f"/bus/b/topics/t?at={now + 3 * HOUR}&replace=1", "second", **{"Idempotency-Key": "k"})
        self.assertAlmostEqual(self.post(delayMs=2 * HOUR, data="keyless")["at"], now + 2 * HOUR, delta=30_000)
        first = self.ask("GET", "/bus/b/scheduled?limit=1")
        second = self.ask("GET", f"/bus/b/scheduled?after={first['next']}")
        self.assertEqual([(entry.get("key"), entry["event"]["data"]) for entry in first["events"] + second["events"]],
                         [(None, "keyless"), ("k", "second")])
        self.assertEqual((first["more"], second["more"]), (True, False))
        for query in ("", "key=", "all=0", "key=k&all=1"):
            self.ask("DELETE", f"/bus/b/scheduled?{query}", status=400)
        self.assertEqual([self.ask("DELETE", f"/bus/b/scheduled?{query}")["count"] for query in ("key=k", "key=k", "all=1")], [1, 0, 1])

    def test_a_scheduled_line_is_published_when_it_is_due(self):
        lines = self.open_lines({"topic": "later", "delayMs": 300}, {"topic": "now"}, {"topic": "never", "delayMs": HOUR}, {"topic": "too"})
        lines.send(b"0\r\n\r\n")
        answer = json.load(lines.getresponse())
        self.assertEqual((answer["count"], answer["scheduled"], answer["lastId"] - answer["firstId"]), (4, 2, 1))
        self.assertEqual(len(self.ask("GET", "/bus/b/log?topic=later&wait=20")["events"]), 1)

    def test_bad_options_name_the_cause(self):
        for members, said in (({"retain": True, "transient": True}, "ttlMs"), ({"ttlMs": 5}, "retain"),
                              ({"retain": True, "ttlMs": 0}, "at least 1"), ({"delayMs": "4m"}, "milliseconds"),
                              ({"delayMs": 1, "at": 1}, "both"), ({"delayMs": 2**53 - 1}, "year"), ({"replace": True}, "delay")):
            self.assertIn(said, self.post(400, **members)["error"], members)
        self.ask("POST", "/bus/b/events", [{"topic": "t", "data": 1, "delayMs": 5}, {"topic": "t", "data": 2}], 400)
        self.ask("GET", "/bus/b/scheduled?after=x", status=400)
        self.assertEqual(self.ask("GET", "/bus/b/log")["events"] + self.ask("GET", "/bus/b/scheduled")["events"], [])


if __name__ == "__main__":
    main()
