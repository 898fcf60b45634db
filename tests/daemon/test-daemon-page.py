#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway open` and the routes of the live page, without a browser (decision 187)."""

from __future__ import annotations

import hashlib
import os
import pathlib
import socket
import sys

sys.dont_write_bytecode = True
from access_case import AccessCase, bearer, next_event  # noqa: E402
from daemon_harness import MANAGER, ROOT, Client, main  # noqa: E402


class PageTest(AccessCase):
    def code(self, client: Client | None = None) -> str:
        return (client or self.root).manager("OpenPage")[0].partition("#")[2]

    def ticket(self, client: Client | None = None) -> str:
        return self.ask("POST", f"/page/code?code={self.code(client)}")[1]["ticket"]

    def tcp_uris(self) -> list[str]:
        return [uri for uri in self.root.get(ROOT, MANAGER, "HttpUris") if uri.startswith("http:")]

    def test_only_the_files_need_no_token(self) -> None:
        self.run_system()
        for path in ("/", "/page/page.css", "/page/page.js", "/page/jobs.js", "/page/schedule.js"):
            self.assertIn("default-src 'none'", self.get(path).headers["Content-Security-Policy"])
        self.assertEqual([self.get(path).status for path in ("/page/ticket", "/page/other", "/bus/headway/events")], [401] * 3)

    def test_a_code_works_once_and_not_for_another_origin(self) -> None:
        self.run_system()
        path = f"/page/code?code={self.code()}"
        self.assertEqual(self.ask("POST", path, Origin="http://evil.example")[0], 403)
        self.assertEqual(self.ask("POST", "/page/code")[0], 403)
        self.assertEqual([self.ask(method, path)[0] for method in ("GET", "POST", "POST")], [405, 200, 403])

    def test_a_renewed_ticket_may_do_what_its_maker_may(self) -> None:
        self.run_system("uid:1 subscribe headway", "uid:1 publish mine")
        ticket = self.ask("POST", f"/page/ticket?ticket={self.ticket(self.client_of(1))}")[1]["ticket"]
        self.assertEqual([self.post(ticket, bus) for bus in ("mine", "other")], [200, 403])
        self.assertEqual(next_event(self.get(f"/bus/headway/events?ticket={ticket}"))["topic"], "stats.mine")
        self.assertEqual(self.get(f"/bus/mine?ticket={ticket}", Origin="http://evil.example").status, 403)

    def test_a_page_ticket_gets_no_ticket_that_could_outlive_it(self) -> None:
        self.run_system()
        self.assertEqual(self.ask("POST", f"/tickets?ticket={self.ticket(self.root)}", {"bus": "a", "origin": "http://page"})[0], 403)

    def test_headwayd_proves_that_it_knows_a_ticket(self) -> None:
        self.run_system()
        ticket = self.ticket()
        connection = self.tcp()
        self.addCleanup(connection.close)
        connection.request("POST", f"/page/proof?stub={ticket.rpartition('.')[0]}&nonce=n")
        self.assertEqual(connection.getresponse().read().decode(), hashlib.sha256(f"{ticket} 127.0.0.1:{connection.port} n".encode()).hexdigest())
        self.assertEqual(self.ask("POST", "/page/proof?nonce=n")[0], 400)

    def test_a_token_gets_no_page_ticket(self) -> None:
        self.run_system()
        self.assertEqual(self.ask("POST", "/page/ticket", **bearer(self.own_token()))[0], 403)

    def test_a_user_without_the_right_opens_no_port_and_reads_no_report(self) -> None:
        self.run_daemon("--system", f"--config={self.rules('uid:1 subscribe news')}")
        self.assert_refused("NotAuthorized", self.code, self.client_of(1))
        self.assert_refused("NotAuthorized", self.client_of(1).subscribe, "headway")
        self.assertEqual(self.tcp_uris(), [])

    def test_all_links_share_one_port_which_outlives_a_restart(self) -> None:
        daemon = self.run_daemon()
        address, = {self.headway("open", "--print").partition("/#")[0] for _ in range(2)}
        self.assertEqual(self.tcp_uris(), [address])
        self.assert_clean(daemon)
        self.run_daemon()
        self.assertEqual(self.tcp_uris(), [address])

    def test_a_port_that_is_taken_stops_no_start(self) -> None:
        port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
        os.mkdir(f"{self.folder}/run")
        pathlib.Path(self.folder, "run", "page-port").write_text(str(port), encoding="ascii")
        self.assertIn("need a new link", self.run_daemon().errors())
        self.assertNotIn(f":{port}/", self.headway("open", "--print"))

    def test_without_http_it_says_why(self) -> None:
        self.run_daemon("--no-http")
        self.assertIn("--no-http", self.headway("open", status=1))

    def test_without_tokens_it_opens_no_port(self) -> None:
        self.run_daemon("--http-auth=none")
        self.assert_refused("NotSupported", self.code)
        self.assertEqual(self.tcp_uris(), [])


if __name__ == "__main__":
    main()
