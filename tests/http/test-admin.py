# SPDX-License-Identifier: LGPL-2.1-or-later
"""Administration without D-Bus, and what a full server answers."""

import http.client
import json
import os
import resource
import socket
import sqlite3
import tempfile
import urllib.parse

from daemon_case import DaemonCase, main
from support import long, needs

ORIGIN = "https://app.example"
CONTROLS = "".join(map(chr, [*range(1, 0x20), 0x7F, 0x85]))
PRIVILEGED = (
    ("GET", "/tokens"),
    ("POST", "/tokens"),
    ("POST", "/tokens/shop/renew"),
    ("DELETE", "/tokens/shop"),
    ("GET", "/token"),
    ("POST", "/token/renew"),
    ("POST", "/page/link"),
    ("GET", "/backup"),
)


class AdminCase(DaemonCase):
    arguments = ["--no-dbus"]

    def create_token(self, rights="publish,subscribe b", **members):
        return (
            "Bearer "
            + self.ask("POST", "/tokens", {"name": "shop", "rights": rights, **members}, 201)[
                "token"
            ]
        )


class AdminTest(AdminCase):
    def test_a_token_is_created_listed_renewed_and_revoked(self):
        first = self.create_token(expires="1d")
        (listed,) = self.ask("GET", "/tokens")
        self.assertEqual(
            (listed["name"], listed["rights"], type(listed["expiresAt"])),
            ("shop", "publish,subscribe b", int),
        )
        second = "Bearer " + self.ask("POST", "/tokens/shop/renew")["token"]
        self.ask("GET", "/bus", status=401, Authorization=first)
        self.assertIs(
            self.ask("GET", "/access?verb=publish&bus=b", Authorization=second)["allowed"], True
        )
        self.assertIs(self.ask("GET", "/access?who=token:shop&verb=manage&bus=b")["allowed"], False)
        self.ask("DELETE", "/tokens/shop", status=204)
        self.ask("GET", "/bus", status=401, Authorization=second)
        for body in (
            {"name": "x"},
            {"name": "x", "rights": "publish b", "expires": ""},
            {"name": "", "rights": "publish b"},
            {"name": "x", "rights": ""},
        ):
            self.ask("POST", "/tokens", body, 400)

    @needs("curl")
    def test_the_own_token_is_renewed_on_the_unix_socket(self):
        token = json.loads(self.shell("curl -fsS --unix-socket $S -X POST localhost/token/renew"))[
            "token"
        ]
        self.ask("GET", "/token", status=401)
        with open(
            self.ask("GET", "/token", Authorization=f"Bearer {token}")["tokenFile"],
            encoding="ascii",
        ) as file:
            self.assertEqual(file.read().strip(), token)

    @needs("curl")
    def test_named_tokens_tickets_and_other_sites_are_refused(self):
        named = self.create_token("manage,subscribe,publish *")
        ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": ORIGIN})["ticket"]
        page = self.ask(
            "POST", "/page/code?code=" + self.ask("POST", "/page/link")["link"].partition("#")[2]
        )["ticket"]
        for method, path in PRIVILEGED:
            self.ask(method, path, status=403, Authorization=named)
            self.ask(method, f"{path}?ticket={ticket}", status=403, Origin=ORIGIN)
            self.ask(method, f"{path}?ticket={page}", status=403)
            self.assertIn(
                "not_authorized",
                self.shell(
                    f"curl -s --unix-socket $S -X {method} -H 'Authorization: {named}' localhost{path}"
                ),
            )
            self.assertIn(
                "origin_refused",
                self.shell(
                    f"curl -s --unix-socket $S -X {method} -H 'Origin: {ORIGIN}' localhost{path}"
                ),
            )

    @needs("curl")
    def test_a_backup_is_the_response_body(self):
        self.ask("PUT", "/bus/b", {"storage": "durable"}, 201)
        self.publish(*(os.urandom(2000).hex() for _ in range(300)), "the last one")
        before = sorted(self.folder.glob("state/**/*"))
        self.shell(
            "curl -sS --unix-socket $S localhost/backup | head -c 100 > part; curl -fsS --unix-socket $S localhost/backup -o copy"
        )
        self.assertIn(b"the last one", (self.folder / "copy").read_bytes())
        database = sqlite3.connect(self.folder / "copy")
        self.addCleanup(database.close)
        self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
        self.assertEqual(sorted(self.folder.glob("state/**/*")), before)

    def test_a_bus_shows_every_limit_that_can_be_changed(self):
        limits = {
            "ringMaxBytes": 5 << 32,
            "maxSubscribers": 7,
            "maxQueuedBytes": 6 << 32,
            "channelCapacity": 9,
            "replayBudgetBytes": 7 << 32,
        }
        self.assertEqual(self.ask("PUT", "/bus/b", status=201)["replayBudgetBytes"], 0)
        for bus in (
            self.ask("PATCH", "/bus/b", limits),
            self.ask("GET", "/bus/b"),
            *self.ask("GET", "/bus"),
        ):
            self.assertEqual({name: bus.get(name) for name in limits}, limits)
        self.assertFalse(limits.keys() & self.ask("GET", "/session/b").keys())

    def test_health_and_the_description_need_no_token(self):
        self.ask("GET", "/health", Authorization="", Host="10.1.2.3:80")
        self.assertRegex(self.ask("GET", "/openapi.json", Authorization="")["openapi"], r"^3\.1")
        self.assertEqual(self.headwayd.http("GET", "/bus").headers["Vary"], "Origin")


class NoAuthenticationTest(AdminCase):
    arguments = ["--no-dbus", "--http-auth=none"]

    @needs("curl")
    def test_tcp_without_a_token_is_refused(self):
        for method, path in PRIVILEGED:
            self.assertEqual(self.ask(method, path, status=403)["code"], "not_authorized")
        self.assertEqual(self.shell("curl -fsS --unix-socket $S localhost/tokens"), "[]")


class FullServerTest(AdminCase):
    settings = "http-max-connections=32\n"

    def get(self, path, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=20)
        self.addCleanup(connection.close)
        connection.request("GET", path, headers=headers)
        return connection.getresponse()

    def test_pages_leave_connections_to_their_token(self):
        token = self.create_token()
        ticket = self.ask("POST", "/tickets", {"bus": "b", "origin": ORIGIN}, Authorization=token)[
            "ticket"
        ]
        pages = [self.get(f"/bus/b/events?ticket={ticket}", Origin=ORIGIN) for _ in range(20)]
        refused = [page for page in pages if page.headers["Retry-After"]]
        self.assertIn(len(refused), (6, 7))
        self.assertRegex(
            refused[-1].read(),
            rb'"reason":"limit","message":"tickets must leave 2 .*http-max-connections \(32\)',
        )
        self.ask("POST", "/bus/b/topics/t", 1, Authorization=token)
        self.assertIn(
            'kind="connection_limit"} ' + str(len(refused)),
            self.headwayd.http("GET", "/metrics").body.decode(),
        )

    def test_a_connection_too_many_is_told_to_retry(self):
        token = self.create_token()
        last = [self.get("/bus", Authorization=token) for _ in range(17)][-1]
        self.assertEqual(
            (last.status, last.headers["Retry-After"], json.load(last)["code"]),
            (429, "1", "quota_exceeded"),
        )

    def test_only_a_reservation_that_could_fit_is_told_to_retry(self):
        self.ask("PUT", "/bus/a", {"storage": "durable", "keepBytes": 2 << 30}, 201)
        self.ask("PUT", "/bus/b", {"storage": "durable"}, 201)
        for method, path in (("PUT", "/bus/c"), ("PATCH", "/bus/b")):
            for size, status, retry in ((3 << 30, 429, "1"), ((3 << 30) + 1, 413, None)):
                answer = self.headwayd.http(method, path, {"storage": "durable", "keepBytes": size})
                self.assertEqual(
                    (
                        answer.status,
                        answer.headers["Retry-After"],
                        answer.json()["code"],
                        answer.json()["limit"],
                    ),
                    (status, retry, "quota_exceeded", 3 << 30),
                    (method, size),
                )

    def test_a_refused_subscriber_learns_the_limit_and_gets_in_once_it_is_raised(self):
        self.ask("PUT", "/bus/b", {"maxSubscribers": 1}, 201)
        own = {"Authorization": f"Bearer {self.headwayd.token}"}
        streams = [self.get("/bus/b/events", **own) for _ in range(2)]
        self.assertIn(b"max-subscribers", streams[1].read())
        self.ask("PATCH", "/bus/b", {"maxSubscribers": 2})
        self.assertIsNone(self.get("/bus/b/events", **own).headers["Retry-After"])


class ControlCharacterTest(AdminCase):
    """json.loads() refuses a control character that is not escaped."""

    def test_paths_are_escaped_in_the_ready_line_and_in_answers(self):
        folder = f'{self.enterContext(tempfile.TemporaryDirectory())}/{CONTROLS}"\\\x1f\x1f'
        self.headwayd = self.daemon(arguments=["--no-dbus", "--runtime-dir", folder])
        self.assertIn(f"unix:{folder}/http.sock", self.headwayd.ready["http"])
        self.assertEqual(self.headwayd.ready["tokenFile"], f"{folder}/token")
        self.assertEqual(self.ask("GET", "/token"), {"tokenFile": f"{folder}/token"})
        code = self.ask("POST", "/page/link")["link"].partition("#")[2]
        page = self.ask("POST", f"/page/code?code={code}", Authorization=None)
        self.assertEqual(page["socket"], f"{folder}/http.sock")

    def test_a_question_about_access_gets_valid_json(self):
        for character in CONTROLS:
            query = urllib.parse.urlencode({"who": f"prog:0:a{character}z"})
            text = self.ask("GET", f"/access?{query}&verb=publish&bus=b")["text"]
            self.assertIn(f"prog:0:a{character}z", text)
            for name in "who", "verb", "bus", "topic":
                question = {"who": "prog:0:a", "verb": "publish", "bus": "b", "topic": "t"}
                question[name] += f"{character}z"
                answer = self.headwayd.http("GET", f"/access?{urllib.parse.urlencode(question)}")
                self.assertIn("text" if answer.status == 200 else "error", answer.json())

    def test_a_token_is_refused_or_listed_as_it_was_given(self):
        accepted = {}
        for number, character in enumerate(CONTROLS):
            for name, rights in (
                (f"name{character}", "publish b"),
                (f"bus{number}", f"publish b{character}"),
                (f"topic{number}", f"publish b t{character}"),
            ):
                answer = self.headwayd.http("POST", "/tokens", {"name": name, "rights": rights})
                if "token" in answer.json():
                    accepted[name] = rights
        self.assertIn("publish b\n", accepted.values())
        self.assertEqual({t["name"]: t["rights"] for t in self.ask("GET", "/tokens")}, accepted)


@long
class ManyPagesTest(AdminCase):
    def test_5000_pages_read_with_the_default_settings_while_their_token_publishes(self):
        resource.setrlimit(
            resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2
        )
        token = self.create_token()
        self.ask("POST", "/bus/b/topics/t", "first", Authorization=token)
        pages = []
        for _ in range(5000):
            ticket = self.ask(
                "POST", "/tickets", {"bus": "b", "origin": ORIGIN}, Authorization=token
            )["ticket"]
            pages.append(
                self.enterContext(socket.create_connection(("127.0.0.1", self.headwayd.port), 20))
            )
            pages[-1].sendall(
                f"GET /bus/b/events?after=1&ticket={ticket} HTTP/1.0\r\nOrigin: {ORIGIN}\r\n\r\n".encode()
            )
        self.ask("POST", "/bus/b/topics/t", "to all", Authorization=token)
        for page in pages:
            with page.makefile("rb") as stream:
                self.assertTrue(any(b"to all" in line for line in stream))


if __name__ == "__main__":
    main()
