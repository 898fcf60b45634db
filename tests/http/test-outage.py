# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the proxies of the manual answer while headwayd is down."""

import contextlib
import os
import pathlib
import re
import socket
import tempfile

import harness
from daemon_case import DOCS, example, main, wait_for
from support.headwayd import UnixConnection
from support import long, needs
from support.requirements import find_program

ORIGIN = "https://app.example"
EVENT_SOURCE = {"Accept": "text/event-stream", "Last-Event-ID": "1"}
HTMX = {"Accept": "text/html, text/event-stream", "HX-Request": "true", "HX-Source": "span#cpu"}
DATASTAR = {"Accept": "text/event-stream", "Datastar-Request": "true"}


class OutageTest(harness.Case):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.address = f"{self.folder}/proxy"

    def is_listening(self):
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(self.address) == 0

    def send(self, method, headers):
        with contextlib.closing(UnixConnection(self.address)) as connection:
            connection.request(method, "/bus/b/events", headers={"Origin": ORIGIN, **headers})
            return connection.getresponse()

    def ask(self, method, status, **headers):
        answer = self.send(method, headers)
        self.assertEqual(answer.status, status)
        self.assertEqual(answer.headers.get_all("Access-Control-Allow-Origin"), [ORIGIN])
        self.assertEqual(answer.headers["Access-Control-Allow-Credentials"], "true")
        self.assertEqual(answer.headers["Cache-Control"], "no-store")
        return answer.headers

    def check(self, configuration, *command, passes_post=True):
        (self.folder / "conf").write_text(configuration)
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder)}
        harness.Program(self, command, environment, self.folder)
        wait_for(self.is_listening, "the proxy")
        for headers in EVENT_SOURCE, HTMX:
            stream = self.ask("GET", 200, **headers)
            self.assertEqual(
                (stream["Content-Type"], stream["Retry-After"]), ("text/event-stream", "1")
            )
            self.assertEqual(stream["Access-Control-Expose-Headers"], "Retry-After")
        self.assertRaises(ConnectionError, self.ask, "GET", None, **DATASTAR)
        self.ask("GET", 502, Accept="*/*")
        for headers in EVENT_SOURCE, HTMX, DATASTAR:
            names = ",".join(headers).lower()
            preflight = self.ask("OPTIONS", 204, **{"Access-Control-Request-Headers": names})
            self.assertEqual(preflight["Access-Control-Allow-Headers"], names)
            # htmx and Datastar accept a stream in every request, and 200 would confirm a publish.
            if passes_post:
                self.assertIsNone(self.ask("POST", 502, **headers)["Retry-After"])
            else:
                self.assertEqual(self.send("POST", headers).status, 403)

    def check_nginx(self, text, passes_post):
        text = text.replace("127.0.0.1:8080", f"unix:{self.address}")
        text = text.replace("127.0.0.1:8787", f"unix:{self.folder}/absent")
        command = find_program("nginx"), "-p", self.folder, "-c", "conf", "-e", "stderr"
        self.check(text, *command, passes_post=passes_post)

    @needs("nginx")
    def test_the_nginx_of_the_chat(self):
        self.check_nginx((DOCS / "examples/chat/nginx.conf").read_text(), passes_post=False)

    @needs("nginx")
    def test_the_file_that_the_other_nginx_sites_include(self):
        site = (DOCS / "examples/chat/nginx.conf").read_text()
        site = re.sub(r".*return 403.*\n", "", site)
        away = example("proxies.md", "location @away")
        self.check_nginx(site[: site.index("location @away")] + away + "}}", passes_post=True)

    @long
    @needs("caddy")
    def test_caddy(self):
        site = example("proxies.md", "handle_errors").replace("/run/headway", str(self.folder))
        start = f"{{\nadmin off\nauto_https off\n}}\nhttp:// {{\nbind unix/{self.address}"
        site = re.sub(r"^.*\{", start, site)
        self.check(site, "caddy", "run", "--adapter", "caddyfile", "--config", "conf")


if __name__ == "__main__":
    main()
