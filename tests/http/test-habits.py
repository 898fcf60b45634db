# SPDX-License-Identifier: LGPL-2.1-or-later
"""What headwayd does under /bus/, and not under /session/, for the habits of stock clients."""

import re

from daemon_case import DaemonCase, main

ORIGIN = "https://app.example"


class HabitsTest(DaemonCase):
    settings = f"http-allowed-origins={ORIGIN}\n"

    def header(self, name, method, path, **headers):
        return self.headwayd.http(method, path, **headers).headers.get(name)

    def test_only_a_client_that_is_no_browser_is_told_the_charset(self):
        self.publish(1)
        for path, headers, charset in (
            ("/bus", {}, "; charset=utf-8"),
            ("/bus", {"Sec-Fetch-Mode": "cors"}, ""),
            ("/bus", {"Origin": ORIGIN}, ""),
            ("/bus", {"Referer": ORIGIN + "/"}, ""),
            ("/session", {}, ""),
        ):
            found = self.header("Content-Type", "HEAD", f"{path}/b/events", **headers)
            self.assertEqual(found, "text/event-stream" + charset, (path, headers))

    def test_a_preflight_permits_the_headers_that_it_asks_for(self):
        def ask(root, origin, names="datastar-request,hx-request"):
            headers = {
                "Origin": origin,
                "Access-Control-Request-Method": "GET",
                "Access-Control-Request-Headers": names,
            }
            path = f"/{root}/b/events"
            return self.header("Access-Control-Allow-Headers", "OPTIONS", path, **headers) or ""

        self.assertRegex(ask("bus", ORIGIN), "Last-Event-ID.*, datastar-request,hx-request$")
        self.assertNotIn("hx-request", ask("session", ORIGIN))
        self.assertNotIn("odd", ask("bus", ORIGIN, "odd\x0b: 1"))
        self.assertEqual(ask("bus", "https://other.example"), "")

    def test_last_event_id_in_the_url_yields_only_to_the_header(self):
        def read(query, **headers):
            answer = self.headwayd.http("GET", f"/bus/b/events?follow=0&{query}", **headers)
            return [int(number) for number in re.findall(rb'{"id":(\d+)', answer.body)]

        self.publish(1, 2, 3)
        self.assertEqual(read("after=0&lastEventId=1"), [2, 3])
        self.assertEqual(read("after=1&lastEventId="), [2, 3])
        self.assertEqual(read("lastEventId=x", **{"Last-Event-ID": "2"}), [3])
        self.assertEqual(read("datastar=%7B%22a%22%3A1%7D&datastar=%ff"), [1, 2, 3])
        for query in "lastEventId=x", "lastEventId=1&lastEventId=2", "idLast=1":
            error = self.ask("GET", f"/bus/b/events?{query}", status=400)["error"]
            self.assertIn(query.split("=")[0], error)
        for query in "lastEventId=1", "datastar=1":
            self.ask("GET", f"/bus/b/log?{query}", status=400)

    def test_no_error_may_be_stored(self):
        for method, path, headers in (
            ("GET", "/bus/none", {}),
            ("GET", "/bus/b/events?unknown=1", {}),
            ("GET", "/bus/b/log", {"Origin": "https://other.example"}),
            ("GET", "/bus/b/log", {"Authorization": "Bearer wrong"}),
            ("PATCH", "/bus/b", {}),
            ("HEAD", "/bus/b/topics/headway.t", {}),
        ):
            answer = self.headwayd.http(method, path, **headers)
            self.assertGreaterEqual(answer.status, 400)
            self.assertEqual(answer.headers.get("Cache-Control"), "no-store", path)
        self.assertIsNone(self.header("Cache-Control", "GET", "/session/none"))


if __name__ == "__main__":
    main()
