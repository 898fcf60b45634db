# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the client and the journal learn about a refused request."""

import base64
import contextlib
import functools
import gzip
import http.client
import pathlib
import re
import resource
import signal
import socket
import subprocess
import tempfile
from unittest import mock

from daemon_case import DaemonCase, main, wait_for

ORIGIN = "https://app.example"


class TicketTest(DaemonCase):
    def test_a_page_can_read_that_its_ticket_was_revoked(self):
        token = self.ask("POST", "/tokens", {"name": "shop", "rights": "subscribe b"}, 201)["token"]
        ticket = self.ask(
            "POST", "/tickets", {"bus": "b", "origin": ORIGIN}, Authorization=f"Bearer {token}"
        )["ticket"]
        self.ask("DELETE", "/tokens/shop", status=204)
        for route in ("/bus/b/events", "/bus/b/log", "/session/b/events", "/health"):
            path = f"{route}?ticket={ticket}"
            preflight = self.headwayd.http(
                "OPTIONS",
                path,
                Authorization=None,
                Origin=ORIGIN,
                **{"Access-Control-Request-Method": "GET"},
            )
            self.assertEqual(
                (preflight.status, preflight.headers["Access-Control-Allow-Origin"]),
                (204, ORIGIN),
                route,
            )
            # The token that a proxy adds must not open anything to the other origin.
            for token in (None, f"Bearer {self.headwayd.token}"):
                answer = self.headwayd.http("GET", path, Authorization=token, Origin=ORIGIN)
                self.assertEqual(
                    (answer.status, answer.headers["Access-Control-Allow-Origin"], answer.json()),
                    (401, ORIGIN, {"error": "a valid ticket is required"}),
                    route,
                )

    def test_every_answer_to_a_ticket_allows_credentials(self):
        ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": ORIGIN})["ticket"]
        self.publish(1)
        for status, method, path in (
            (200, "GET", f"b/events?follow=0&ticket={ticket}"),
            (200, "GET", f"b/log?ticket={ticket}"),
            (204, "OPTIONS", f"b/events?ticket={ticket}"),
            (400, "GET", f"b/events?last=x&ticket={ticket}"),
            (403, "GET", f"other/events?ticket={ticket}"),
            (401, "GET", "b/events?ticket=hwt_x"),
            (204, "OPTIONS", "b/events?ticket=hwt_x"),
        ):
            headers = {"Origin": ORIGIN, "Access-Control-Request-Method": "GET"}
            answer = self.headwayd.http(method, f"/bus/{path}", **headers)
            self.assertEqual(answer.status, status, path)
            self.assertEqual(answer.headers["Access-Control-Allow-Origin"], ORIGIN, path)
            self.assertEqual(answer.headers["Access-Control-Allow-Credentials"], "true", path)

    def test_without_an_origin_the_host_or_the_referer_decides(self):
        host = f"127.0.0.1:{self.headwayd.port}"
        for origin, referer, matches in (
            (f"http://{host}", None, True),
            (f"http://{host}", ORIGIN, True),
            (ORIGIN, ORIGIN, True),
            (ORIGIN, ORIGIN + "/page?a,b", True),
            (ORIGIN, None, False),
            (ORIGIN, ORIGIN + ".org/", False),
            (ORIGIN, ORIGIN + ":8443/", False),
            (ORIGIN, ORIGIN + "@other.example/", False),
            (ORIGIN, "http://app.example/", False),
            (ORIGIN, "https://other.example/" + ORIGIN, False),
        ):
            ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": origin})["ticket"]
            path = f"/bus?ticket={ticket}"
            self.ask("GET", path, status=403, Referer=referer, Origin="https://other.example")
            for site in None, "same-origin", "same-site", "cross-site", "none":
                headers = {"Referer": referer, "Sec-Fetch-Site": site}
                if matches and site in (None, "same-origin"):
                    self.ask("GET", path, **headers)
                else:
                    error = self.ask("GET", path, status=403, **headers)["error"]
                    self.assertIn(f'Host "{host}"', error)

    def test_another_origin_cannot_read_the_response_to_a_valid_ticket(self):
        ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": ORIGIN})["ticket"]
        answer = self.headwayd.http(
            "GET", f"/bus/b/log?ticket={ticket}", Origin="https://other.example"
        )
        self.assertEqual(
            (answer.status, answer.headers["Access-Control-Allow-Origin"]), (403, None)
        )


class JournalTest(DaemonCase):
    def setUp(self):
        """logged() starts headwayd."""

    def logged(self, path="/bus", status=403, **headers):
        """The message about one refused request.

        Each needs a new headwayd, which sums up later ones.
        """
        log = self.enterContext(tempfile.NamedTemporaryFile("r", encoding="utf-8"))
        with open(log.name, "ab") as output:
            self.headwayd = self.daemon(log=output)
        if path.endswith("ticket="):
            path += self.ask("POST", "/tickets", {"bus": "b", "origin": ORIGIN})["ticket"]
        self.ask(
            "GET", path, status=status, **{"Host": f"localhost:{self.headwayd.port}", **headers}
        )
        lines = []
        wait_for(
            lambda: lines.extend(line for line in log if "security: " in line) or lines,
            "the message",
        )
        return lines[0].partition("security: ")[2].rstrip("\n")

    def test_a_host_is_named_with_its_setting(self):
        said = 'host_refused: the host "events.example:8080" is not in the setting http-host-names'
        self.assertEqual(self.logged(Host="events.example:8080"), said)

    def test_the_host_of_the_target_is_named_without_its_password(self):
        self.assertIn(
            'the host "events.example" is', self.logged("http://me:secret@events.example/bus")
        )

    def test_several_hosts_have_no_setting(self):
        self.assertEqual(
            self.logged(status=400, Host="a, b"),
            "host_refused: the request must have exactly one Host header",
        )

    def test_an_origin_is_named_with_its_setting(self):
        self.assertEqual(
            self.logged(Origin=ORIGIN),
            f'origin_refused: the origin "{ORIGIN}" is not in the setting http-allowed-origins',
        )

    def test_no_setting_helps_a_ticket_of_another_origin(self):
        self.assertEqual(
            self.logged("/bus?ticket=", Origin="https://other.example"),
            'origin_refused: the origin "https://other.example" is not that of the ticket',
        )
        self.assertEqual(
            self.logged("/bus?ticket="), 'origin_refused: the origin "" is not that of the ticket'
        )

    def test_a_webhook_that_cannot_log_in_is_named_with_its_bus(self):
        for path, token, said in (
            ("hooks", None, ' on bus "hooks": the token is missing'),
            ("hooks", "Basic Ong=", ' on bus "hooks": the token is not valid'),
            ("a%0Ab", None, ": the token is missing"),
        ):
            self.assertEqual(
                self.logged(f"/bus/{path}/topics/t", 401, Authorization=token),
                "authentication_failed" + said,
            )

    def test_an_expired_token_is_named(self):
        log = self.enterContext(tempfile.NamedTemporaryFile())
        self.headwayd = self.daemon(log=log)
        token = self.ask(
            "POST", "/tokens", {"name": "shop", "rights": "publish hooks", "expires": "1s"}, 201
        )["token"]
        wait_for(
            lambda: self.headwayd.http(
                "GET", "/bus/hooks/topics/t", Authorization=f"Bearer {token}"
            ).status
            == 401,
            "the expiry",
        )
        self.assertIn(
            'for principal "token:shop" on bus "hooks": the token has expired',
            pathlib.Path(log.name).read_text(),
        )

    def test_the_text_is_escaped_and_bounded(self):
        self.assertIn(r'"\u001b[2J\"\\%s" is', self.logged(Origin='\x1b[2J"\\%s'))
        self.assertIn(f'"{"x" * 64}" is', self.logged(Host="x" * 64))
        self.assertIn(f'"{"x" * 64}…" is', self.logged(Host="x" * 65))


class WebhookTest(DaemonCase):
    settings = "event-max-bytes=100\nauto-create-buses=false\n"

    def daemon(self, *arguments, **options):
        self.log = self.enterContext(tempfile.NamedTemporaryFile())
        return super().daemon(*arguments, log=self.log, **options)

    def refuse(self, path, status, body=1, count=1, kind="webhook_refused", **headers):
        """The messages about these requests.

        A restart flushes the summaries, and resets the rate limit of the journal.
        """
        start = pathlib.Path(self.log.name).stat().st_size
        for _ in range(count):
            self.ask(
                "POST",
                f"/bus/{path}",
                body,
                status,
                Authorization=f"Bearer {self.token}",
                **headers,
            )
        self.headwayd.restart()
        return re.findall(
            f"security: {kind} (.*)",
            pathlib.Path(self.log.name).read_bytes()[start:].decode(),
        )

    def setUp(self):
        super().setUp()
        self.ask("PUT", "/bus/hooks", {"storage": "durable"}, 201)
        self.token = self.ask(
            "POST", "/tokens", {"name": "shop", "rights": "publish hook* t"}, 201
        )["token"]

    def test_bus_token_and_cause_are_named(self):
        for path, status, options, cause in (
            (
                "hooks/topics/t?raw=1",
                413,
                {"body": "x" * 100},
                "larger than 100 bytes; see the setting event-max-bytes",
            ),
            ("hooks/topics/u", 403, {}, "publish"),
            ("hook/topics/t", 404, {}, "bus"),
            ("hooks/topics/t", 415, {"Content-Encoding": "br"}, "gzip or deflate"),
            (
                "hooks/topics/t?a%0Ab%E2%80%AE%E2%80%A8%C3%A9",
                400,
                {},
                r"unknown parameter \"a\nb\u202e\u2028é\"",
            ),
        ):
            (said,) = self.refuse(path, status, **options)
            self.assertIn(
                f'for principal "token:shop" on bus "{path.partition("/")[0]}": status {status}: ',
                said,
            )
            self.assertIn(cause, said.partition(f"{status}: ")[2])
        self.assertEqual(self.refuse("hooks/events", 400), [])

    def test_an_invalid_post_of_events_is_summed_up_under_its_own_kind(self):
        batch = [{"topic": "t", "data": "payload"}, {"topic": f"{self.token}..", "data": 1}]
        first, summary = self.refuse("hooks/events", 400, batch, 3, "publish_refused")
        self.assertRegex(first, 'for principal "token:shop" on bus "hooks": status 400: .*topic')
        self.assertIn("2 more times", summary)
        (said,) = self.refuse(
            "hooks/events", 413, {"topic": "t", "data": "payload" * 20}, kind="publish_refused"
        )
        self.assertIn("event-max-bytes", said)
        self.assertNotRegex(pathlib.Path(self.log.name).read_text(), "hw_|payload")
        for path, status in ("hooks/topics/t?a", 400), ("hooks/events", 403):
            body = {"topic": "u", "data": 1}
            self.assertEqual(self.refuse(path, status, body, kind="publish_refused"), [])

    def test_an_invalid_line_of_a_shipper_is_reported(self):
        lines = b'{"topic":"t","data":1}\n{"topic":"t..","data":1}\n'
        headers = {"Content-Type": "application/x-ndjson", "Authorization": f"Bearer {self.token}"}
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request("POST", "/bus/hooks/events", lines, headers)
        self.assertEqual(connection.getresponse().status, 400)
        self.assertRegex(
            pathlib.Path(self.log.name).read_text(), "publish_refused .*has an empty segment"
        )

    def test_a_token_in_the_wrong_place_is_told_the_right_one(self):
        basic = base64.b64encode(f"shop:{self.token}".encode()).decode()
        for query, authorization, is_advised in (
            ("", f"Basic {basic}", True),
            ("", self.token, True),
            ("", None, True),
            (f"?ticket={self.token}", None, True),
            ("?ticket=hwt_x", None, False),
        ):
            answer = self.headwayd.http(
                "POST", f"/bus/hooks/events{query}", {}, Authorization=authorization
            )
            self.assertEqual(
                (answer.status, "Authorization: Bearer" in answer.json()["error"]),
                (401, is_advised),
                (query, authorization),
            )

    def test_neither_a_token_nor_the_reason_of_a_handler_is_logged(self):
        self.assertRegex(
            self.refuse(f"hooks/topics/t?{self.token}", 400)[0],
            r'unknown parameter \\"\[redacted\]\\"; valid',
        )
        self.assertNotIn("hw_", self.refuse(f"hooks/topics/t?{'a' * 33}{self.token}", 400)[0])
        self.assertRegex(self.refuse("hooks/topics/hw_alerts", 403)[0], "hw_alerts.*allowed topics")
        self.start("headway handle hooks --phase=pre --name=guard -- sh -c 'cat >&2; exit 1'")
        wait_for(
            lambda: self.headwayd.http("POST", "/bus/hooks/topics/t", "payload").status == 403,
            "the handler",
        )
        self.assertRegex(
            pathlib.Path(self.log.name).read_text(), "webhook_refused .*: status 403: denied\n"
        )
        self.assertNotIn("payload", pathlib.Path(self.log.name).read_text())

    def send_head(self, path):
        peer = self.enterContext(
            socket.create_connection(("127.0.0.1", self.headwayd.port), timeout=20)
        )
        peer.sendall(
            f"POST /bus/{path} HTTP/1.1\r\nHost: localhost:{self.headwayd.port}\r\nAuthorization: Bearer {self.token}\r\n"
            "Content-Length: 9\r\nExpect: 100-continue\r\n\r\n".encode()
        )
        return peer, int(peer.recv(4096).split()[1])

    def test_the_topic_is_checked_before_the_body_is_read(self):
        self.assertEqual(
            [self.send_head(f"hooks/topics/{topic}")[1] for topic in ("t", "u", "a..b")],
            [100, 403, 400],
        )

    def test_neither_a_challenge_nor_another_token_hides_a_refusal(self):
        other = self.ask("POST", "/tokens", {"name": "other", "rights": "publish hooks t"}, 201)[
            "token"
        ]
        for token, status in ((None, 401), (f"Bearer {self.token}", 403)) * 3 + (
            ("Bearer x", 401),
            (f"Bearer {other}", 403),
        ):
            self.ask("POST", "/bus/hooks/topics/u", 1, status, Authorization=token)
        for said in (
            'webhook_challenged on bus "hooks": the token is missing',
            'authentication_failed on bus "hooks": the token is not',
            'webhook_refused for principal "token:other"',
        ):
            self.assertIn(said, pathlib.Path(self.log.name).read_text())

    def test_a_body_that_is_cut_off_is_logged(self):
        self.send_head("hooks/topics/t")[0].close()
        wait_for(
            lambda: "in the middle of the body" in pathlib.Path(self.log.name).read_text(),
            "the message",
        )

    def connect(self):
        return self.enterContext(
            contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.headwayd.port))
        )

    def send_packed(self, peer, body):
        peer.request(
            "POST",
            "/bus/hooks/events",
            body,
            {
                "Authorization": f"Bearer {self.token}",
                "Content-Encoding": "gzip",
                "Content-Type": "application/json",
            },
        )

    def test_a_compressed_array_can_have_the_full_size(self):
        peer = self.connect()
        self.send_packed(peer, gzip.compress(b'[{"topic":"t","data":1}]'.ljust(16 * 1024 * 1024)))
        self.assertEqual(peer.getresponse().status, 200)

    def test_compressed_bodies_that_exceed_the_share_together_do_not_all_fail(self):
        body = gzip.compress(b'[{"topic":"t","data":1}]'.ljust(500000))
        peers = [self.connect() for _ in range(60)]
        self.headwayd.process.send_signal(signal.SIGSTOP)
        for peer in peers:
            self.send_packed(peer, body)
        self.headwayd.process.send_signal(signal.SIGCONT)
        self.assertGreater([peer.getresponse().status for peer in peers].count(200), 20)

    def test_the_cause_of_a_storage_failure_is_logged(self):
        # Python ignores SIGXFSZ. If headwayd inherits that, a write beyond the limit fails instead
        # of ending it.
        with mock.patch(
            "subprocess.Popen", functools.partial(subprocess.Popen, restore_signals=False)
        ):
            self.headwayd.restart()
        self.ask("POST", "/bus/hooks/topics/t", 1)
        pid = self.headwayd.process.pid
        limits = resource.prlimit(pid, resource.RLIMIT_FSIZE)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (4096, limits[1]))
        self.ask("POST", "/bus/hooks/topics/t", 1, 503)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, limits)
        self.assertRegex(
            pathlib.Path(self.log.name).read_text(),
            "webhook_refused .*: status 503: storage is unavailable: ",
        )

    def test_repeated_refusals_are_summed_up(self):
        first, *summaries = self.refuse("hooks/topics/t?x", 400, count=100)
        self.assertLess(len(summaries), 10)
        self.assertEqual(sum(int(summary.split()[0]) for summary in summaries), 99)


class EscapedBodyTest(DaemonCase):
    settings = "event-max-bytes=1000\nprincipal-bytes-per-second=1500\n"

    def test_the_rate_counts_the_escaped_size(self):
        token = self.ask("POST", "/tokens", {"name": "shop", "rights": "publish b"}, 201)["token"]

        def send(n_quotes):
            return self.headwayd.http(
                "POST", "/bus/b/topics/t?raw=1", '"' * n_quotes, Authorization=f"Bearer {token}"
            )

        self.assertEqual(send(373).status, 200)
        wait_for(lambda: send(373).headers["Retry-After"] == "1", "the rate limit")
        self.assertEqual(send(374).json()["code"], "quota_exceeded")


if __name__ == "__main__":
    main()
