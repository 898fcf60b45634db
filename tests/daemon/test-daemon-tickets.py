#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a ticket may do, what it leaves to its token, and what happens when a secret ends."""
import contextlib
import json
import select
from concurrent.futures import ThreadPoolExecutor

from daemon_harness import ask, main, read_text, wait_until
from support import IS_LONG, long
from timing import stretched
from visitor_case import BUS, ORIGIN, VisitorCase, read_answer


class Methods(VisitorCase):
    def count_rejected(self):
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        name = 'headway_publish_rejected_total{reason="forbidden"}'
        return sum(int(line.split()[1]) for line in lines if line.startswith(name))

    def test_other_methods_are_refused_before_their_body(self):
        paths = f"/bus/{BUS}/events", f"/session/{BUS}", "/presences/p", "/tickets", "/missing"
        for path in paths:
            for method in "POST", "PUT", "PATCH", "DELETE":
                answer = read_answer(self.visit(method, path, "Content-Length: 9"))
                code = json.load(answer)["code"]
                self.assertEqual((answer.status, code), (403, "not_authorized"), (method, path))
                self.assertEqual(answer.headers["Access-Control-Allow-Origin"], ORIGIN)
        self.assertRegex(self.daemon.errors(), f"not.authorized.*{BUS}|{BUS}.*not.authorized")
        self.assertEqual(self.count_rejected(), 1)

    def test_the_same_holds_in_the_header(self):
        with contextlib.closing(self.connect()) as connection:
            headers = {"Authorization": f"Bearer {self.ticket}", "Origin": ORIGIN}
            self.assertEqual(ask(connection, "PUT", "/presences/p", **headers)[0], 403)
            self.assertEqual(ask(connection, "GET", f"/bus/{BUS}", **headers)[0], 200)

    def test_origin_and_expiry_are_checked_first(self):
        foreign = self.make_ticket(origin="https://other.example")
        answer = read_answer(self.visit("POST", f"/bus/{BUS}/events", ticket=foreign))
        self.assertEqual(json.load(answer)["code"], "origin_refused")
        brief = self.make_ticket(expires="1s")
        wait_until(lambda: read_answer(self.visit("PUT", "/bus", ticket=brief)).status == 401)

    def test_a_preflight_and_a_get_with_a_body_are_answered(self):
        preflight = "Access-Control-Request-Method: GET"
        answer = read_answer(self.visit("OPTIONS", f"/bus/{BUS}/events", preflight))
        self.assertEqual(answer.status, 204)
        peer = self.visit("GET", f"/bus/{BUS}/groups", "Content-Length: 2")
        peer.sendall(b"{}")
        plain = read_answer(self.visit("GET", f"/bus/{BUS}/groups"))
        self.assertEqual(read_answer(peer).read(), plain.read())

    def test_the_body_of_a_get_has_its_usual_limit(self):
        peer = self.visit("GET", f"/bus/{BUS}/groups", "Transfer-Encoding: chunked")
        peer.sendall(b"80001\r\n" + b" " * 0x80001)
        self.assertEqual(read_answer(peer).status, 413)

    def test_a_ticket_does_not_end_the_presence_of_its_token(self):
        self.call("PUT", "/presences/p")
        self.call("POST", "/bus/status/topics/on?retain=1&transient=1&presence=p", 1)
        with self.visit("PUT", "/presences/p") as peer:
            self.assertEqual(read_answer(peer).status, 403)
        self.assertEqual(len(self.call("GET", "/bus/status/values")), 1)


class UnreadAnswers(VisitorCase):
    def test_pages_that_have_waited_for_room_leave_the_reserve(self):
        self.fill_bus()
        peers = [self.visit("GET", f"/bus/{BUS}/log") for _ in range(80)]
        self.assert_back_end_works()
        statuses = [read_answer(peer).status for peer in peers]
        self.assertEqual(set(statuses), {200, 503})
        self.assertGreater(statuses.count(200), 50)
        self.assert_back_end_works()
        self.assertEqual(len(self.call("GET", f"/bus/{BUS}/log")["events"]), 100)

    def test_a_crowd_that_reads_is_served(self):
        self.fill_bus()

        def read(peer):
            return len(json.load(read_answer(peer))["events"])

        peers = [self.visit("GET", f"/bus/{BUS}/log") for _ in range(70)]
        with ThreadPoolExecutor(len(peers)) as pool:
            self.assertEqual(set(pool.map(read, peers)), {100})

    @stretched
    def test_pages_that_wait_leave_room_for_the_values(self, _stretch):
        self.fill_bus()
        for _ in range(70):
            self.visit("GET", f"/bus/{BUS}/log")
        self.wait_until_idle()
        self.assertEqual(read_answer(self.visit("GET", f"/bus/{BUS}/values")).status, 200)

    def test_a_revoked_secret_gives_them_back(self):
        self.fill_bus()
        request = "GET", f"/bus/{BUS}/values", None, {"Authorization": f"Bearer {self.token}"}
        for _ in range(70):
            connection = self.enterContext(contextlib.closing(self.daemon.http()))
            connection.request(*request)
            select.select([connection.sock], [], [])
        self.assertEqual(self.ask(*request[:2])[0], 503)
        self.token = self.as_owner("POST", "/tokens/web/renew")["token"]
        wait_until(lambda: self.ask(*request[:2])[0] == 200, "room for the new secret", 15)

    def test_tickets_leave_the_minimum_when_others_fill_the_pool(self):
        self.fill_bus()
        request = f"GET /bus/{BUS}/values HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()
        for _ in range(135):
            owner = self.enterContext(contextlib.closing(self.daemon.http()))
            owner.connect()
            owner.sock.sendall(request)
            select.select([owner.sock], [], [])
        peers = [self.visit("GET", f"/bus/{BUS}/values") for _ in range(4)]
        self.assertEqual([read_answer(peer).status for peer in peers], [200, 200, 503, 503])
        self.assert_back_end_works()


class ListOfBuses(VisitorCase):
    def list_buses(self, ticket=None):
        return json.load(read_answer(self.visit("GET", "/bus/", ticket=ticket)))

    def test_it_has_the_bus_of_the_ticket_while_that_exists(self):
        self.assertEqual(self.list_buses(), [self.call("GET", f"/bus/{BUS}")])
        self.assertEqual(self.list_buses(self.make_ticket(bus="missing")), [])
        self.assertEqual(self.list_buses(self.make_ticket(bus="headway")), [])
        self.call("DELETE", f"/bus/{BUS}")
        self.assertEqual(self.list_buses(), [])

    @long(also_small=True)
    def test_it_costs_the_same_among_many_buses(self):
        def measure(path):
            """Returns the median of the main thread's processor time for a request."""
            clock, times = f"/proc/{self.daemon.pid}/schedstat", []
            for _ in range(21):
                self.wait_until_idle()
                before = int(read_text(clock).split()[0])
                read_answer(self.visit("GET", path)).read()
                self.wait_until_idle()
                times.append(int(read_text(clock).split()[0]) - before)
            return sorted(times)[10]

        def create(first):
            with contextlib.closing(self.daemon.http()) as connection:
                for number in range(first, 8000 if IS_LONG else 3000, 32):
                    self.assertEqual(ask(connection, "PUT", f"/bus/b{number}")[0], 201)

        with ThreadPoolExecutor(32) as pool:
            list(pool.map(create, range(32)))
        for path in "/bus/", "/session":
            self.assertLess(measure(path), 3 * measure(f"/bus/{BUS}"), path)


class EndedSecrets(VisitorCase):
    settings = ("http-max-connections=32",)

    def hold_connections(self, count, path, **headers):
        held = [self.enterContext(contextlib.closing(self.connect())) for _ in range(count)]
        for connection in held:
            wait_until(lambda: ask(connection, "GET", path, **headers)[0] == 200, "room")
        return held

    def test_a_renewed_token_gets_the_connections_of_its_old_secret(self):
        old = {"Authorization": f"Bearer {self.token}"}
        held = self.hold_connections(16, "/bus", **old)
        self.assertEqual(self.ask("GET", "/bus")[0], 429)
        self.token = self.as_owner("POST", "/tokens/web/renew")["token"]

        def is_served():
            # The other half stays silent.
            self.assertEqual({ask(each, "GET", "/bus", **old)[0] for each in held[:8]}, {401})
            return self.ask("GET", "/bus")[0] == 200

        wait_until(is_served, "room for the new secret", 10)
        self.hold_connections(16, "/bus", Authorization=f"Bearer {self.token}")

    def test_an_expired_ticket_gives_way_to_others(self):
        brief = self.make_ticket(expires="8s")
        held = self.hold_connections(1, f"/bus?ticket={brief}", Origin=ORIGIN)
        self.hold_connections(13, f"/bus?ticket={self.ticket}", Origin=ORIGIN)
        wait_until(lambda: read_answer(self.visit("GET", "/bus")).status == 200, "room", 25)
        self.assertEqual(ask(held[0], "GET", f"/bus?ticket={brief}", Origin=ORIGIN)[0], 401)

    @stretched
    def test_a_long_poll_gets_401_when_its_ticket_expires(self, stretch):
        brief = self.make_ticket(expires=f"{round(2 * stretch)}s")
        answer = read_answer(self.visit("GET", f"/bus/{BUS}/log?wait=60", ticket=brief))
        self.assertEqual(answer.status, 401)
        self.assertEqual(answer.headers["Access-Control-Allow-Origin"], ORIGIN)
        self.assertIn(
            "the ticket expired or was revoked during the request", json.load(answer)["error"]
        )

    def test_long_polls_get_401_when_their_token_is_renewed(self):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        polls = [self.enterContext(contextlib.closing(self.connect())) for _ in range(2)]
        polls[0].request("GET", f"/bus/{BUS}/log?wait=25", None, headers)
        polls[1].request("POST", "/bus/work/groups/g/take", '{"waitMs":20000}', headers)
        peer = self.visit("GET", f"/bus/{BUS}/log?wait=25")
        self.wait_until_idle()
        self.as_owner("POST", "/tokens/web/renew")
        statuses = [poll.getresponse().status for poll in polls] + [read_answer(peer).status]
        self.assertEqual(statuses, [401] * 3)


class WithdrawnPermission(VisitorCase):
    rights = "publish,subscribe,manage user.*\npublish,manage work"

    def start(self, *options, **arguments):
        rules = self.config("[access]\nnews = token:web subscribe news\n")
        return super().start(f"--config={rules}", *options, **arguments)

    def test_a_long_poll_with_a_valid_ticket_keeps_its_403(self):
        self.as_owner("PUT", "/bus/news")
        peer = self.visit("GET", "/bus/news/log?wait=25", ticket=self.make_ticket(bus="news"))
        self.wait_until_idle()
        self.config("")
        answer = read_answer(peer)
        self.assertEqual((answer.status, json.load(answer)["code"]), (403, "not_authorized"))


if __name__ == "__main__":
    main()
