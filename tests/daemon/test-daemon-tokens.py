#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tokens, tickets, Host and Origin, and the end of rights (docs/access.md)."""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import pathlib
import resource
import signal
import socket
import subprocess
import sys
import time
from typing import Any

sys.dont_write_bytecode = True
from access_case import IS_LONG, SECOND, AccessCase, bearer, next_event  # noqa: E402
from daemon_harness import PATIENCE, GLib, ask, diagnose, main, wait_until  # noqa: E402
from support import long, needs

PAGE = "https://page.example"


class TokenTest(AccessCase):
    def test_a_token_may_what_it_was_made_for_whatever_everyone_may(self) -> None:
        self.run_system("everyone publish,subscribe,manage *")
        token = self.headway("token", "create", "meter", "publish", "plant", "sensor.*")
        self.assertRegex(token, r"^hw_[\w-]{43}$")
        self.assertEqual([self.post(token, "plant", "sensor.a"), self.post(token, "plant", "alarm"), self.post(token, "other", "sensor.a")], [200, 403, 403])
        for method, path in (("GET", "/bus/plant/events"), ("DELETE", "/bus/plant"), ("GET", "/metrics")):
            self.assertEqual(self.ask(method, path, **bearer(token))[0], 403, path)
        self.assertEqual(next_event(self.get("/bus/plant/events?after=0", **bearer(self.own_token())))["principal"], "token:meter")
        self.assertRegex(self.headway("token", "list"), r"\nmeter +\S+ +never +publish plant sensor\.\*$")

    def test_a_token_for_several_buses(self) -> None:
        self.run_system("uid:1 manage plant", "uid:1 publish *")
        self.headway("token", "create", "web", "publish", "plant", "a", "--allow=publish other b", "--allow", " subscribe\tthird ")
        token = self.headway("token", "renew", "web")
        self.assertEqual([self.post(token, bus, topic) for bus in ("plant", "other", "third") for topic in "ab"], [200, 403, 403, 200, 403, 403])
        self.assertEqual(self.ask("GET", "/bus/third/log", **bearer(token))[0], 404)
        self.assertRegex(self.headway("token", "list"), r"never +publish plant a; publish other b; subscribe third$")
        for allow, status in ("", 2), ("publish a\npublish b", 2), ("publish", 1), ("read a", 1):
            self.headway("token", "create", "bad", "--allow=publish a", f"--allow={allow}", status=status)
        self.assert_refused("NotAuthorized", self.token, "mine", "publish plant\npublish other", "", self.client_of(1))

    def test_a_token_never_may_more_than_its_maker(self) -> None:
        self.run_system("uid:1 manage plant", "uid:1 publish plant a b", "uid:2 publish plant", "token:mine publish *")
        manager = self.client_of(1)
        for rights in ("publish plant", "publish plant c", "subscribe plant a", "publish plant* a", "manage *"):
            self.assert_refused("NotAuthorized", self.token, "mine", rights, "", manager)
        self.assert_refused("NotAuthorized", self.token, "mine", "publish plant", "", self.client_of(2))
        token = self.token("mine", "publish plant a", maker=manager)
        self.assertEqual([self.post(token, "plant", topic) for topic in "abc"], [200, 200, 403])
        self.change_rules("uid:1 manage plant")
        self.assertEqual(self.post(token, "plant"), 403)

    def test_a_user_sees_and_changes_only_his_own_64_tokens(self) -> None:
        self.run_system("everyone manage *")
        self.token("roots", "manage a")
        user = self.client_of(1)
        self.assertEqual(user.manager("ListTokens"), ([],))
        self.assert_refused("InvalidName", user.manager, "RevokeToken", "(s)", "roots")
        self.assert_refused("InvalidName", user.manager, "RenewToken", "(ss)", "roots", "")
        self.assert_refused("NotAuthorized", user.manager, "RenewToken", "(ss)", "", "")
        self.assert_refused("InvalidName", self.token, "roots", "manage a", "", user)
        for number in range(64):
            self.token(f"t{number}", "manage a", maker=user)
        self.assert_refused("QuotaExceeded", self.token, "more", "manage a", "", user)

    def test_at_the_limit_the_longest_expired_token_that_owns_nothing_makes_room(self) -> None:
        self.run_system("everyone publish,subscribe,manage a*")
        user = self.client_of(1)
        self.token("roots", "publish a", "1s")
        for bus in "a", "a-reports":
            self.ask("PUT", f"/bus/{bus}", **bearer(self.own_token()))
        self.ask("PUT", "/bus/a/groups/of-root", {}, **bearer(self.own_token()))
        for name, method, path, body in (("group", "PUT", "/bus/a/groups/g", {}),
                                         ("reporter", "PUT", "/bus/a/groups/of-root", {"reportTo": "a-reports"}),
                                         ("timer", "POST", "/bus/a/events", {"topic": "t", "data": 1, "delayMs": 3_600_000})):
            token = self.token(name, "publish,subscribe,manage a*", "1h", user)
            self.assertLess(self.ask(method, path, body, **bearer(token))[0], 300)
            user.manager("RenewToken", "(ss)", name, "1s")
        for name in "older", "newer":
            self.token(name, "publish a", "1s", user)
        for number in range(59):
            self.token(f"t{number}", "publish a", "1h", user)

        def list_expired() -> set[str]:
            return {row[0] for row in self.root.manager("ListTokens")[0] if row[3] < time.time() * 1e6 - 1000}

        wait_until(lambda: len(list_expired()) == 6, "the expiry")
        self.assert_refused("NotAuthorized", self.token, "more", "publish b", "1h", user)
        self.assert_refused("InvalidName", self.token, "t0", "publish a", "1h", user)
        for name, left in ("one", {"newer"}), ("two", set()):
            self.token(name, "publish a", "1h", user)
            wait_until(lambda left=left: list_expired() == {"roots", "group", "reporter", "timer"} | left, "the revocation")
        self.assert_refused("QuotaExceeded", self.token, "three", "publish a", "1h", user)

    def test_a_token_that_cannot_be_saved_displaces_none(self) -> None:
        pid = self.run_system("everyone manage a", wrapper=["env", "--ignore-signal=XFSZ"]).process.pid
        user = self.client_of(1)
        self.token("old", "manage a", "1s", user)
        for number in range(63):
            self.token(f"t{number}", "manage a", maker=user)
        wait_until(lambda: "token old: expired" in self.daemon.errors(), "the expiry")
        before = resource.prlimit(pid, resource.RLIMIT_FSIZE)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (1, before[1]))
        try:
            self.assert_refused("Unavailable", self.token, "new", "manage a", "", user)
        finally:
            resource.prlimit(pid, resource.RLIMIT_FSIZE, before)
        self.daemon.stop()
        self.run_system("everyone manage a")
        self.assertLessEqual({"old", "t0"}, {row[0] for row in self.root.manager("ListTokens")[0]})

    def test_bad_words_make_no_token(self) -> None:
        self.run_system()
        for word, *arguments in (("InvalidName", "", "publish a"), ("InvalidName", "a b", "publish a"), ("InvalidName", "x" * 65, "publish a"),
                                 ("InvalidOption", "t", "read a"), ("InvalidOption", "t", "publish"), ("InvalidPattern", "t", "publish a b..c"),
                                 ("InvalidOption", "t", "publish a b # not c"), ("TooLarge", "t", "publish a" + " b" * 512),
                                 *(("InvalidOption", "t", "publish a", time) for time in ("0s", "5", "d", "-1d", "1x", "1dd", "36501d"))):
            self.assert_refused(word, self.token, *arguments)
        for topic in ("", "b c"):
            self.headway("token", "create", "t", "publish", "a", topic, status=2)
        self.assertEqual(self.root.manager("ListTokens"), ([],))

    def test_a_token_replaces_the_names_of_a_proxy(self) -> None:
        self.run_system()
        for token, status in ((self.token("t", "publish a"), 403), ("wrong", 401), (self.own_token(), 201)):
            self.assertEqual(ask(self.unix_of(0), "PUT", "/bus/a", **bearer(token))[0], status)

    def test_each_request_of_a_connection_has_the_rights_of_its_own_token(self) -> None:
        self.run_system()
        proxy, strong, weak = self.unix_of(1), bearer(self.token("strong", "subscribe *")), bearer(self.token("weak", "subscribe a"))
        self.assertEqual([ask(proxy, "GET", "/bus/b", **headers)[0] for headers in (strong, {}, strong, weak, bearer("hw_" + "x" * 43), strong)], [404, 403, 404, 403, 401, 404])
        self.headway("token", "revoke", "strong")
        self.assertEqual(ask(proxy, "GET", "/bus/b", **strong)[0], 401)

    def test_a_renewed_token_replaces_the_old_one(self) -> None:
        self.run_system()
        for old, name in ((self.token("t", "publish a"), ["t"]), (self.own_token(), [])):
            new = self.headway("token", "renew", *name)
            self.assertEqual([self.post(old, "a"), self.post(new, "a")], [401, 200])
        self.assertEqual(self.headway("token"), new)

    def test_a_new_token_in_the_file_holds_at_once(self) -> None:
        self.run_system()
        old = self.own_token()
        stream = self.get("/bus/a/events", **bearer(old))
        pathlib.Path(self.daemon.ready["tokenFile"]).write_text("a-token-of-my-own-choice\n", encoding="ascii")
        self.assert_closed(stream, "access")
        self.assertEqual([self.post(old, "a"), self.post(self.own_token(), "a")], [401, 200])

    def test_a_token_file_from_another_system(self) -> None:
        self.run_system()
        path, token = pathlib.Path(self.daemon.ready["tokenFile"]), "a-token-of-my-own-choice"

        def save(contents: bytes) -> None:
            path.with_suffix(".new").write_bytes(contents)
            path.with_suffix(".new").replace(path)

        save(f"{token}\r\n".encode("utf-8-sig"))
        wait_until(lambda: self.post(token, "a") == 200, "the token after the byte order mark")
        save(wide := f"another-{token}\r\n".encode("utf-16"))
        wait_until(lambda: "UTF-16" in self.daemon.errors(), "the name of the encoding")
        self.assertEqual((self.post(token, "a"), path.read_bytes()), (200, wide))

    def test_nothing_empty_widens_a_permission(self) -> None:
        self.run_system("uid:1 publish,subscribe plant a", "uid:2 manage plant", "uid:2 subscribe plant a")
        user, manager = self.client_of(1), self.client_of(2)
        for rights in ("", " ", "subscribe", " plant", ", plant"):
            self.assert_refused("InvalidOption", self.token, "t", rights)
        self.assert_refused("NotAuthorized", self.token, "t", "subscribe plant ", "", manager)
        self.assert_refused("InvalidName", self.root.manager, "RevokeToken", "(s)", "")
        # An empty origin marks the ticket of the live page, which can do everything.
        for word, bus, topics, origin in (("InvalidOption", "plant", [], ""), ("InvalidName", "", [], PAGE), ("InvalidPattern", "plant", [""], PAGE)):
            self.assert_refused(word, self.root.manager, "CreateTicket", "(sasss)", bus, topics, origin, "")
        # An empty list means all topics that the caller may read.
        ticket = user.manager("CreateTicket", "(sasss)", "plant", [], PAGE, "")[0]
        for topic in ("secret", "a"):
            self.post(self.own_token(), "plant", topic)
        self.assertEqual(next_event(self.get(f"/bus/plant/events?after=0&ticket={ticket}", Origin=PAGE))["topic"], "a")
        nothing = {"patterns": GLib.Variant("as", []), "types": GLib.Variant("as", [])}
        self.assertEqual([event[1] for event in user.bus("plant", "Fetch", "(tua{sv})", 0, 10, nothing)[0]], ["a"])
        self.assert_refused("NotAuthorized", user.bus, "plant", "Publish", "(ssa{sv})", "a", "1", {"principal": GLib.Variant("s", "")})
        own = self.own_token()
        for words in (("renew", ""), ("",), ("create", "t", "--expires=", "subscribe", "plant"), ("create", "t", "subscribe", "", "plant")):
            self.headway("token", *words, status=2)
        self.headway("ticket", f"--origin={PAGE}", "--expires=", "plant", status=2)
        self.assertEqual((self.root.manager("ListTokens"), self.own_token()), (([],), own))

    def test_tokens_and_tickets_outlive_a_crash_and_revocations_too(self) -> None:
        self.run_system()
        kept, revoked, replaced = (self.token(name, "publish,subscribe a", "1d") for name in ("kept", "revoked", "replaced"))
        tickets = [self.ask("POST", "/tickets", {"bus": "a", "origin": PAGE}, **bearer(kept))[1]["ticket"], self.headway("ticket", f"--origin={PAGE}", "a")]
        self.headway("token", "revoke", "revoked")
        renewed, listed = self.headway("token", "renew", "replaced"), self.root.manager("ListTokens")
        self.daemon.close()
        self.run_system()
        self.assertEqual([self.post(token, "a") for token in (kept, revoked, replaced, renewed)], [200, 401, 401, 200])
        self.assertEqual([self.ask("GET", f"/bus/a?ticket={ticket}", Origin=PAGE)[0] for ticket in tickets], [200, 200])
        self.assertEqual((self.post(kept, "b"), self.root.manager("ListTokens")), (403, listed))

    def test_no_file_log_argument_or_error_has_a_token(self) -> None:
        self.run_system()
        token, ticket = self.token("wall", "subscribe a"), self.headway("ticket", f"--origin={PAGE}", "a")
        self.ask("GET", f"/bus/{token}", **bearer(token))
        errors = [self.headway("token", "revoke", token, status=1), self.headway("access", f"token:{token}", "subscribe", "a", status=1),
                  self.ask("GET", f"/bus?ticket={token}"), self.ask("GET", f"/bus?token={token}", **bearer(token)), self.ask("GET", f"/bus?ticket={ticket}"),
                  self.ask("PUT", "/bus/b", **bearer(token)), self.ask("GET", "/bus", **bearer(token + "x"))]
        state = b"".join(path.read_bytes() for path in pathlib.Path(self.folder, "state").rglob("*") if path.is_file())
        arguments = subprocess.run("cat /proc/[0-9]*/cmdline", shell=True, capture_output=True, check=False).stdout
        self.assertIn(hashlib.sha256(token.encode()).hexdigest().encode(), state)
        self.assertIn("token wall: created by", self.daemon.errors())
        everything = state + arguments + f"{errors}{self.daemon.errors()}".encode()
        self.assertEqual([secret for secret in (token, ticket, self.own_token()) if secret[-43:].encode() in everything], [])

    def test_one_command_explains_a_refusal(self) -> None:
        self.run_system()
        self.token("t", "subscribe plant sensor.*")
        self.assertIn("sensor.*", self.headway("access", "token:t", "subscribe", "plant", "alarm", status=1))
        self.headway("access", "token:t", "subscribe", "plant", "sensor.a")
        self.assertIn("no such token", self.headway("access", "token:u", "subscribe", "plant", status=1))
        self.assertIn("may do everything", self.headway("access", "manage", "plant"))


class TicketTest(AccessCase):
    def setUp(self) -> None:
        super().setUp()
        self.run_system("uid:1 subscribe plant a.*", settings="http-allowed-origins=['https://listed.example']\n")
        self.server = self.token("server", "publish,subscribe plant a.* b")

    def order(self, **members: Any) -> tuple[int, Any]:
        return self.ask("POST", "/tickets", {"bus": "plant", "origin": PAGE, **members}, **bearer(self.server))

    def read(self, ticket: str, query: str = "") -> http.client.HTTPResponse:
        return self.get(f"/bus/plant/events?ticket={ticket}{query}", Origin=PAGE)

    def test_a_ticket_reads_its_topics_and_does_nothing_else(self) -> None:
        self.root.create("plant")
        for topic in ("c", "b", "a.x"):
            self.root.publish("plant", topic=topic)
        for ticket in (self.order(topics=["a.*"])[1]["ticket"], self.headway("ticket", f"--origin={PAGE}", "plant", "a.*"),
                       self.client_of(1).manager("CreateTicket", "(sasss)", "plant", [], PAGE, "")[0]):
            stream = self.read(ticket, "&after=0")
            self.assertEqual((stream.headers["Access-Control-Allow-Origin"], next_event(stream)["topic"]), (PAGE, "a.x"))
            self.assertEqual(self.read(ticket, "&topic=b").status, 403)
            for method, path, body in (("GET", "/bus/other/events", None), ("POST", "/bus/plant/events", {"topic": "a.x", "data": 1}), ("GET", "/metrics", None),
                                       ("DELETE", "/bus/plant", None), ("POST", "/tickets", {"bus": "plant", "origin": PAGE})):
                self.assertEqual(self.ask(method, f"{path}?ticket={ticket}", body, Origin=PAGE)[0], 403, path)

    def test_a_ticket_holds_from_its_origin_only(self) -> None:
        path = "/bus?ticket=" + self.order()[1]["ticket"]
        for origin in ("https://listed.example", "http://%s:%d" % self.daemon.tcp_address(), "http://page.example", "null", None):
            for connection in (self.tcp(), self.daemon.http()):
                self.assertEqual(json.load(self.get(path, connection, **({"Origin": origin} if origin else {})))["code"], "origin_refused")
        for host, status in (("page.example", 200), ("other.example", 403)):
            self.assertEqual(self.get(path, self.daemon.http(), Host=host, **{"Sec-Fetch-Site": "same-origin"}, **bearer(self.own_token())).status, status)

    def test_a_ticket_on_the_unix_socket_needs_the_token_of_a_proxy(self) -> None:
        ticket = self.order(origin="http://localhost")[1]["ticket"]
        for path, headers in (f"/bus?ticket={ticket}", {}), ("/bus", bearer(ticket)):
            answer = self.get(path, self.daemon.http(), **headers)
            self.assertEqual(answer.status, 401)
            self.assertRegex(json.load(answer)["error"], "must add a token.*a ticket")
        self.assertEqual(self.get(f"/bus?ticket={ticket}", self.daemon.http(), **bearer(self.own_token())).status, 200)

    def test_bad_orders_get_no_ticket(self) -> None:
        for status, members in ((403, {"topics": ["c"]}), (403, {"bus": "other"}), (400, {"bus": "*"}), (400, {"topic": ["b"]}), (400, {"topics": "b"}),
                                (400, {"topics": ["a..x"]}), (400, {"origin": ""}), (400, {"origin": PAGE + "/"}), (400, {"expires": 5}),
                                (413, {"topics": ["a." + "x" * 200] * 20})):
            self.assertEqual(self.order(**members)[0], status, members)

    def test_a_blank_does_not_part_a_topic(self) -> None:
        ticket = self.order(topics=["a.x b"])[1]["ticket"]
        self.assertEqual([self.read(ticket, f"&topic={topic}").status for topic in ("a.x+b", "b")], [200, 403])

    def page_ticket(self) -> str:
        return self.ask("POST", f"/page/code?code={self.root.manager('OpenPage')[0].partition('#')[2]}")[1]["ticket"]

    def test_a_ticket_survives_a_reboot_but_not_that_of_the_live_page(self) -> None:
        token = pathlib.Path(self.folder, "known-token")
        token.write_text("the-same-token-after-a-reboot\n", encoding="ascii")
        self.assert_clean(self.daemon)
        self.run_system(options=[f"--token-file={token}"])
        tickets = [self.order()[1]["ticket"], self.headway("ticket", f"--origin={PAGE}", "plant")]
        page = self.page_ticket()
        self.assertEqual(self.ask("GET", f"/bus?ticket={page}")[0], 200)
        self.assert_clean(self.daemon)
        self.run_system(options=[f"--token-file={token}"], runtime="other")
        self.assertEqual([*(self.read(ticket).status for ticket in tickets), self.ask("GET", f"/bus?ticket={page}")[0]], [200, 200, 401])
        self.assertEqual(os.stat(f"{self.folder}/state/ticket-key").st_mode & 0o777, 0o600)

    def test_an_upgrade_adopts_the_key_once(self) -> None:
        ticket, key = self.order()[1]["ticket"], pathlib.Path(self.folder, "state", "ticket-key")
        self.assert_clean(self.daemon)
        key.rename(f"{self.folder}/run/ticket-key")
        self.run_system()
        self.assertEqual(self.read(ticket).status, 200)
        self.assert_clean(self.daemon)
        key.unlink()
        self.run_system()
        self.assertEqual([self.read(ticket).status, self.order()[0]], [401, 200])

    def test_machines_that_share_key_and_token_share_tickets_until_the_key_changes(self) -> None:
        key, token = pathlib.Path(self.folder, "shared-key"), pathlib.Path(self.folder, "shared-token")
        for path in (key, token):
            path.write_text(f"the-secret-of-{path.name}\n", encoding="ascii")
        tickets = []
        for machine in ("one", "two"):
            self.assert_clean(self.daemon)
            self.run_system(settings=f"ticket-key-file={key}\n", options=[f"--token-file={token}"], state=machine, runtime=f"{machine}-run")
            tickets.append(self.headway("ticket", f"--origin={PAGE}", "plant"))
        stream = self.read(tickets[0])
        self.assertEqual((stream.status, os.path.exists(f"{self.folder}/two/ticket-key")), (200, False))
        key.write_text("a-new-secret-for-all-machines\n", encoding="ascii")
        self.daemon.kill(signal.SIGHUP)
        self.assert_closed(stream, "access")
        self.assertEqual(self.read(tickets[1]).status, 401)

    def test_the_ticket_of_a_user_lasts_a_week_at_most(self) -> None:
        order = (self.client_of(1).manager, "CreateTicket", "(sasss)", "plant", [], PAGE)
        self.assert_refused("InvalidOption", *order, "169h")
        self.assertEqual(self.read(order[0](*order[1:], "7d")[0]).status, 200)

    def test_a_token_does_not_hold_in_a_url(self) -> None:
        self.assertEqual(self.ask("GET", f"/bus?ticket={self.server}")[0], 401)

    def test_a_ticket_ends_with_its_token_for_good(self) -> None:
        ticket = self.order()[1]["ticket"]
        stream = self.read(ticket)
        self.headway("token", "revoke", "server")
        self.assert_closed(stream, "access")
        self.token("server", "subscribe plant")
        self.assertEqual(self.read(ticket).status, 401)

    def test_an_expired_ticket_is_told_by_an_event(self) -> None:
        ticket = self.order(expires="1s")[1]["ticket"]
        for _ in ("while it reads", "when it comes back"):
            stream = self.read(ticket)
            self.assertEqual((stream.status, stream.headers["Access-Control-Allow-Origin"]), (200, PAGE))
            self.assert_closed(stream, "expired")


@long(also_small=True)
class EndTest(AccessCase):
    STREAMS = 1000 if IS_LONG else 50
    SETTINGS = "max-subscribers=4096\nhttp-max-connections=4096\n"

    def open_streams(self, path: str, **headers: str) -> None:
        self.other = self.get("/bus/plant/events", **bearer(self.token("other", "subscribe plant")))
        self.streams = [self.get(path, **headers) for _ in range(self.STREAMS)]

    def assert_streams_end(self, since: float, reason: str) -> None:
        for stream in self.streams:
            self.assert_closed(stream, reason)
        diagnose(f"{self.STREAMS} streams ended within {time.time() - since:.3f} s")
        self.assertLess(time.time() - since, SECOND)
        self.assertEqual(self.post(self.own_token(), "plant"), 200)
        self.assertEqual(next_event(self.other)["topic"], "a")

    def test_streams_end_with_their_rule(self) -> None:
        self.run_system("token:t subscribe plant", settings=self.SETTINGS)
        self.open_streams("/bus/plant/events", **bearer(self.token("t", "subscribe elsewhere")))
        self.rules(settings=self.SETTINGS)
        self.assert_streams_end(time.time(), "access")

    def test_streams_end_with_a_revoked_token(self) -> None:
        self.run_system(settings=self.SETTINGS)
        self.open_streams("/bus/plant/events", **bearer(self.token("t", "subscribe plant")))
        since = time.time()
        self.root.manager("RevokeToken", "(s)", "t")
        self.assert_streams_end(since, "access")

    def test_streams_end_with_an_expired_token(self) -> None:
        self.run_system(settings=self.SETTINGS)
        # On a loaded machine the token may expire before the streams are open: then a longer one is tried.
        for seconds in (1, 5, 25):
            token = self.token(f"t{seconds}", "subscribe plant", f"{seconds}s")
            self.open_streams("/bus/plant/events", **bearer(token))
            if self.streams[-1].status == 200:
                break
            self.root.manager("RevokeToken", "(s)", "other")
        self.assert_streams_end(max(row[3] for row in self.root.manager("ListTokens")[0]) / 1e6, "expired")
        self.assertEqual(self.ask("GET", "/bus", **bearer(token)), (401, {"error": "the token has expired"}))

    def test_waiting_events_go_with_the_right_in_every_mode(self) -> None:
        self.run_system("uid:1 subscribe plant")
        self.root.create("plant")
        self.root.publish("plant")
        user = self.client_of(1)
        ending = [user.bus("plant", "Subscribe", "(asa{sv})", [], options)[0] for options in (
            {}, {"max-queued": GLib.Variant("u", 16)}, {"last-event-id": GLib.Variant("t", 0)},
            {"mode": GLib.Variant("s", "routed")}, {"mode": GLib.Variant("s", "broadcast")})]
        staying = user.bus("plant", "Subscribe", "(asa{sv})", ["a.b"], {})[0]
        self.root.publish("plant")
        self.change_rules("uid:1 subscribe plant a.*")
        for subscription in ending:
            self.assertEqual([event[5] for event in user.receive(subscription, 0)], ['{"reason":"access"}'])
        self.assertEqual([event[0] for event in user.receive(staying, 0)], [2])

    def test_the_command_fails_when_its_right_ends(self) -> None:
        self.run_system()
        reader = self.enterContext(subprocess.Popen([os.environ["HEADWAY"], "--http=http://%s:%d" % self.daemon.tcp_address(), "sub", "a"],
                                                    env={**os.environ, "HEADWAY_TOKEN": self.token("t", "subscribe a")}))
        self.addCleanup(reader.kill)
        wait_until(lambda: self.root.metrics()["headway_subscriptions", ("mode", "stream")], "the reader")
        self.headway("token", "revoke", "t")
        self.assertEqual(reader.wait(PATIENCE), 1)

    def test_handlers_end_with_their_right(self) -> None:
        self.run_system("uid:1 subscribe,manage plant")
        self.root.create("plant")
        user = self.client_of(1)
        user.bus("plant", "RegisterHandler", "(asoa{sv})", [], "/post", {})
        user.bus("plant", "RegisterHandler", "(asoa{sv})", [], "/pre", {"phase": GLib.Variant("s", "pre"), "on-error": GLib.Variant("s", "continue")})
        for rules, left in ((["uid:1 subscribe plant"], [0, 1]), ([], [0, 0])):
            self.change_rules(*rules)
            self.assertEqual([self.root.metrics()["headway_handlers", ("phase", phase)] for phase in ("pre", "post")], left)
        self.assertEqual(self.root.publish("plant"), 1)

    def test_a_body_of_lines_ends_with_its_token(self) -> None:
        self.run_system()
        self.root.create("a")
        line = b'{"topic":"a","data":1}\n'
        connection = self.tcp()
        self.addCleanup(connection.close)
        connection.request("POST", "/bus/a/events", line, {"Content-Type": "application/x-ndjson", "Content-Length": "1000", **bearer(self.own_token())})
        wait_until(lambda: self.root.list_buses()["a"]["LastEventId"] == 1, "the first line")
        self.headway("token", "renew")
        connection.send(line)
        self.assertEqual((connection.getresponse().status, self.root.publish("a")), (401, 2))


class HostTest(AccessCase):
    @needs("curl", "ip", "mount namespace")
    def test_hosts_and_origins(self) -> None:
        config = self.config(f"http-host-names=['events.example', 'box:81']\nhttp-allowed-origins=['{PAGE}']\n")
        # A network of its own has no way out, and its address outside loopback is ours to choose.
        network = ["unshare", "--net", "sh", "-c", 'ip link set lo up && ip address add 192.0.2.1 dev lo && exec "$@"', "sh"]
        self.daemon = self.run_daemon("--http-address=plain://0.0.0.0:80", f"--config={config}", wrapper=network)
        both = {"events.example": True, "events.example:8443": True, "box:81": True, "box": False, "events.example.evil": False, "6.6.6.6": False, "0.0.0.0": False}
        for address, hosts in (("127.0.0.1", {"127.0.0.1": True, "localhost:80": True, "localhost:81": False, "192.0.2.1": False}),
                               ("192.0.2.1", {"192.0.2.1": True, "localhost": False, "127.0.0.1": False, socket.gethostname(): True})):
            table = [(host, origin, None if is_host and is_origin else "origin_refused" if is_host else "host_refused")
                     for host, is_host in (hosts | both).items()
                     for origin, is_origin in (("", True), (f"http://{host}", True), (PAGE, True), ("http://6.6.6.6", False), (f"http://{address}:81", False), ("null", False))]
            requests = [word for host, origin, _ in table for word in ("--next", "-s", "--noproxy", "*", "-w", "\n", f"-HHost:{host}", f"-HOrigin:{origin}", f"-HAuthorization:Bearer {self.own_token()}", f"http://{address}/capabilities")]
            answers = subprocess.check_output(["nsenter", f"--net=/proc/{self.daemon.pid}/ns/net", "curl", *requests[1:]]).splitlines()
            self.assertEqual([(host, origin, json.loads(answer).get("code")) for (host, origin, _), answer in zip(table, answers)], table)

    def test_plain_tcp_outside_loopback_ends_the_start(self) -> None:
        self.assert_fails(self.start("--http-address=0.0.0.0:0"), 1, "plain://0.0.0.0:0")

    def test_a_system_instance_needs_tokens(self) -> None:
        self.assertEqual(self.start("--system", "--http-auth=none").wait(), 2)


if __name__ == "__main__":
    main()
