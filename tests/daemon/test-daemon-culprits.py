# SPDX-License-Identifier: LGPL-2.1-or-later
"""A refusal at a shared limit names the largest holders, as far as its caller may know them."""

import json

from daemon_harness import NO_RATES, Case, GLib, ask, main

LATER = {"delayMs": 3_600_000}


class Culprits(Case):
    def begin(self, settings=""):
        self.options = ["--config", self.config(NO_RATES + settings)]
        self.daemon = self.run_daemon(*self.options)
        self.http = self.daemon.http()
        self.addCleanup(self.http.close)
        self.least = self.token("least", "publish mine*")

    def tearDown(self):
        if self.daemon.is_running():
            self.assert_clean(self.daemon)

    def do(self, *request, **headers):
        status, answer = ask(self.http, *request, **headers)
        self.assertLess(status, 300, answer)
        return answer

    def refusal(self, *request, **headers):
        status, answer = ask(self.http, *request, **headers)
        self.assertIn(status, (413, 429), answer)
        return answer["error"]

    def token(self, name, rights):
        answer = self.do("POST", "/tokens", {"name": name, "rights": rights})
        return {"Authorization": "Bearer " + answer["token"]}

    def event(self, size=1, bus="mine", **members):
        return "POST", f"/bus/{bus}/events", {"topic": "a", "data": "x" * size, **members}

    def assert_told(self, pattern, *request):
        """The owner is told, and a token that may only publish is not."""
        self.assertRegex(self.refusal(*request), "; most is held by " + pattern)
        self.assertNotIn("held by", self.refusal(*request, **self.least))

    def test_queue(self):
        self.begin()
        self.do(
            "PUT", "/bus/mine", {"storage": "durable", "whenFull": "refuse", "keepBytes": 2**20}
        )
        self.do(*self.event(700_000, principal="hog"))
        large = self.event(400_000)
        told = r"hog \(700\d+ bytes\), retry-after-ms=500$"
        self.assert_told(told, *large)
        self.assertRegex(self.refusal(*large, **self.token("all", "publish,subscribe mine")), told)
        self.assertNotIn("hog", self.refusal(*large, **self.token("a", "publish,subscribe mine a")))
        data = json.dumps(large[2]["data"])
        self.assertRegex(
            self.assert_refused("QuotaExceeded", self.client().publish, "mine", data).message, told
        )
        self.do(*self.event(), **self.least)
        self.assertIn("by another program, then token:least (", self.refusal(*large, **self.least))

    def test_buses(self):
        self.begin("max-buses=8\n")
        hog = self.token("hog", "publish job*")
        for number in range(8):
            self.do(*self.event(bus=f"job-{number}"), **(hog if number < 3 else {}))
        self.assert_told(r"prog:\S+ \(5\), then token:hog \(3\)$", *self.event())
        self.http.close()
        self.assert_clean(self.daemon)
        self.daemon = self.run_daemon(*self.options)
        self.assert_told(r"buses named job\* \(8\)$", *self.event())

    def test_reserved_space(self):
        self.begin("store-max-bytes=64M\n")
        for bus, size in ("mine", 4), ("hog", 40):
            self.do("PUT", f"/bus/{bus}", {"storage": "durable", "keepBytes": size * 2**20})
        request = "PUT", "/bus/mine2", {"storage": "durable", "keepBytes": 8 * 2**20}
        self.assertIn("by bus hog (41943040 bytes), then bus mine (", self.refusal(*request))
        manager = self.token("manager", "manage mine*")
        self.assertIn("by another bus, then bus mine (", self.refusal(*request, **manager))

    def test_state_in_memory(self):
        self.begin("memory-max-bytes=16M\nvalues-max-bytes=64M\n")
        for number in range(100):
            if (
                ask(self.http, *self.event(500_000, "hog", topic=f"t{number}", retain=True))[0]
                > 299
            ):
                break
        for members in {"retain": True}, LATER:
            self.assert_told(r"bus hog \(\d+ bytes\)$", *self.event(900_000, **members))

    def test_values(self):
        self.begin("values-max=6\n")
        for number, principal in enumerate("abbccc"):
            self.do(*self.event(topic=f"t{number}", principal=principal, retain=True))
        method, path, body = self.event(retain=True)
        self.assert_told(r"c \(3 topics\), then b \(2 topics\), then a ", method, path, body)
        line = json.dumps(body).encode() + b"\n"
        self.assertIn(
            "held by c ", self.refusal(method, path, line, Content_Type="application/x-ndjson")
        )

    def test_scheduled_events(self):
        self.begin()
        self.do("PUT", "/bus/mine", {"ringMaxBytes": 4_000_000})
        for principal, size in ("other", 400_000), ("hog", 490_000):
            self.do(*self.event(size, principal=principal, **LATER))
        self.assert_told(r"hog \(490\d+ bytes\), then other ", *self.event(200_000, **LATER))

    def test_subscribers(self):
        self.begin()
        client = self.client()
        client.create("mine", max_subscribers=GLib.Variant("u", 2))
        client.subscribe("mine")
        client.subscribe("mine")
        refused = self.assert_refused("SubscriberLimit", client.subscribe, "mine")
        self.assertRegex(refused.message, r"held by prog:\S+ \(2\)$")
        reader = self.token("reader", "subscribe mine")
        for headers in {}, reader:
            self.http.close()
            self.http.request("GET", "/bus/mine/events", headers=headers)
            text = self.http.getresponse().read().decode()
            self.assertIn("max-subscribers", text)
            self.assertEqual("held by" in text, not headers, text)

    def test_groups(self):
        self.begin()
        self.do("PUT", "/bus/mine", {})
        for number in range(256):
            self.do("PUT", f"/bus/mine/groups/g{number}", {})
        request = "PUT", "/bus/mine/groups/last", {}
        self.assertRegex(self.refusal(*request), r"held by uid:\d+ \(256\)$")
        self.assertNotIn("held by", self.refusal(*request, **self.token("worker", "work mine")))

    def test_connections(self):
        self.begin("http-max-connections=16\n")
        self.do(*self.event())
        for _ in range(15):
            self.stream(self.daemon, "mine")
            # Keeps the sixteenth connection from being closed as idle.
            self.do("GET", "/bus/mine")
        self.http = self.daemon.http()
        self.addCleanup(self.http.close)
        self.assert_told(r"prog:\S+ \(16\)$", "GET", "/bus/mine")
        self.assert_clean(self.daemon)
        self.assertIn("held by prog:", self.daemon.errors())


if __name__ == "__main__":
    main()
